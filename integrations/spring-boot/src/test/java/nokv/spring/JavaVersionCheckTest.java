package nokv.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class JavaVersionCheckTest {
  private static final int CLASS_FILE_OF_JAVA_17 = 61;

  @Test
  void anOlderJavaIsExplainedWithoutAStackTrace() {
    var failure = assertThrows(IllegalStateException.class, () -> JavaVersionCheck.require(21));
    assertTrue(new JavaVersionCheck().analyze(failure).getDescription()
        .startsWith("NoKV needs Java 25 or later, but this is Java 21"));
    assertNull(new JavaVersionCheck().analyze(new IllegalStateException()));
  }

  /** An IDE compiles all classes for one version. */
  @EnabledIfSystemProperty(named = "expected.boot", matches = ".+")
  @ParameterizedTest
  @ValueSource(strings = {"JavaVersionCheck", "test/InMemoryByDefault"})
  void whatSpringLoadsUpToTheCheckRunsOnJava17(String name) throws IOException {
    try (var file = getClass().getResourceAsStream(name + ".class")) {
      assertEquals(CLASS_FILE_OF_JAVA_17, file.readNBytes(8)[7]);
    }
  }
}

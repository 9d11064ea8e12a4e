package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import nokv.testkit.Program;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: the scripts run the Java of {@code JAVA_HOME}, else of the {@code PATH}, and explain a wrong one. */
final class JavaChoiceTest {
  @TempDir
  Path directory;

  private String home(String version) throws IOException {
    Path bin = Files.createDirectories(directory.resolve("java " + version).resolve("bin"));
    String program = "#!/bin/sh\necho 'openjdk full version \"" + version + "\"' >&2\n";
    assertTrue(Files.writeString(bin.resolve("java"), program).toFile().setExecutable(true));
    return bin.getParent().toString();
  }

  private static Program.Result choose(String javaHome, String onPath) throws IOException, InterruptedException {
    var builder = new ProcessBuilder("/bin/sh", "-eu", "-c", ". src/main/dist/bin/java.sh; echo $java_version");
    builder.environment().putAll(Map.of("JAVA_HOME", javaHome, "PATH", onPath + "/bin"));
    return Program.run(builder);
  }

  @Test
  void javaHomeComesBeforeThePath() throws Exception {
    assertEquals("25\n", choose(home("25.0.3+9-LTS"), home("26+35")).successfulOutput());
    assertEquals("27\n", choose("", home("27-ea+5")).successfulOutput());
  }

  @Test
  void theVersionOfARealJavaIsRead() throws Exception {
    assertEquals(Runtime.version().feature() + "\n", choose(System.getProperty("java.home"), "").successfulOutput());
  }

  @ParameterizedTest
  @CsvSource({"21.0.5+11, 21", "1.8.0_402-b06, 8"})
  void anOldJavaIsOneLine(String version, int major) throws Exception {
    String old = home(version);
    assertRefused(old + "/bin/java is Java " + major, choose(old, home("25+36")));
    assertRefused(old + "/bin/java is Java " + major, choose("", old));
  }

  @Test
  void aMissingJavaIsOneLine() throws Exception {
    assertRefused(directory + "/bin/java is missing", choose(directory.toString(), home("25+36")));
    assertRefused("java is missing", choose("", directory.toString()));
  }

  private static void assertRefused(String problem, Program.Result result) {
    assertEquals(1, result.code());
    assertEquals("nokv: Java 25 or newer is needed, but " + problem
        + "; install one, and set JAVA_HOME to its folder.\n", result.errors());
  }
}

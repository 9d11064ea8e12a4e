package nokv.spring.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import nokv.api.KvStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.test.context.MergedContextConfiguration;

/** Goal: a test uses only a directory that it names itself. */
@SpringBootTest
final class InMemoryByDefaultTest {
  @Test
  void aPlainTestCreatesNoDirectory(@Autowired KvStore store) {
    store.put(new byte[1], new byte[1]);
    assertFalse(Files.exists(Path.of("nokv-data")));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      test/shop/target/classes | application.properties      | nokv.directory=d     | x=y                  | true
      build/resources/main     | application.properties      | nokv.config=f        | x=y                  | true
      target/classes           | application.properties      | nokv.in-memory=false | x=y                  | true
      target/classes           | application-prod.properties | nokv.directory=d     | x=y                  | true
      target/classes           | application-it.properties   | nokv.directory=d     | x=y                  | false
      target/test-classes      | application.properties      | nokv.directory=d     | x=y                  | false
      build/resources/test     | application.properties      | nokv.config=f        | x=y                  | false
      target/classes           | application.properties      | nokv.directory=d     | nokv.directory=e     | false
      target/classes           | application.properties      | nokv.directory=d     | nokv.in-memory=false | false
      """)
  void onlyTheTestsOwnPropertiesNameADirectory(String root, String file, String inFile, String inTest, boolean inMemory,
      @TempDir Path work) throws IOException {
    Files.writeString(Files.createDirectories(work.resolve(root)).resolve(file), inFile);
    ClassLoader before = Thread.currentThread().getContextClassLoader();
    try (var classes = new URLClassLoader(new URL[] {work.resolve(root).toUri().toURL()}, before);
        var context = new GenericApplicationContext()) {
      Thread.currentThread().setContextClassLoader(classes);
      context.getEnvironment().setActiveProfiles("it", "prod");
      ConfigDataEnvironmentPostProcessor.applyTo(context.getEnvironment());
      new InMemoryByDefault().createContextCustomizer(getClass(), null).customizeContext(context,
          new MergedContextConfiguration(getClass(), null, null, new String[] {"it"}, null));
      TestPropertyValues.of(inTest).applyTo(context);
      assertEquals(inMemory, Binder.get(context.getEnvironment()).bind("nokv.in-memory", Boolean.class).orElse(false));
    } finally {
      Thread.currentThread().setContextClassLoader(before);
    }
  }
}

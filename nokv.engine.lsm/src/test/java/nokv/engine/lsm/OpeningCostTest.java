package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.testkit.Program;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A small program that opens a store starts quickly. Its processor time cannot be measured on a busy machine, but it
 * depends on the number of classes, and most of all on those that the JVM makes at run time: for lambdas, switches over
 * types and variable handles.
 */
@Tag("extended")
final class OpeningCostTest {
  private static final int MAX_CLASSES = 2100;
  private static final int MAX_GENERATED_CLASSES = 230;

  /** Opens a store, and writes one entry. */
  static final class Application {
    private Application() {}

    public static void main(String[] args) {
      try (KvStore store = NoKV.open(Path.of(args[0]))) {
        store.put("key".getBytes(StandardCharsets.UTF_8), new byte[] {1});
      }
    }
  }

  private static void openAndCountClasses(Path directory) throws Exception {
    Path log = directory.resolve("classes.log");
    ProcessBuilder program = Program.java(Application.class, directory.resolve("data").toString());
    program.command().add(1, "-Xlog:class+load:file=" + log);
    Program.run(program).successfulOutput();
    List<String> classes = Files.readAllLines(log);
    long generated = classes.stream().filter(line -> line.contains("/0x")).count();
    String found = classes.size() + " classes, " + generated + " of them made at run time";
    assertTrue(classes.size() <= MAX_CLASSES && generated <= MAX_GENERATED_CLASSES, found);
  }

  @Test
  void openingANewAndAnExistingStoreLoadsFewClasses(@TempDir Path directory) throws Exception {
    openAndCountClasses(directory);
    openAndCountClasses(directory);
  }
}

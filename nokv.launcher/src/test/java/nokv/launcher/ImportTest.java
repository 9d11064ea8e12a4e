package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
final class ImportTest {
  @TempDir
  Path folder;

  @Test
  void aStoppedNodeGetsTheKeysOfAnRdbFile() throws IOException {
    Path file = Files.write(folder.resolve("dump.rdb"),
        "REDIS0010\0\u0001k\u00011\u00ff\0\0\0\0\0\0\0\0".getBytes(StandardCharsets.ISO_8859_1));
    String workdir = folder.resolve("data").toString();
    assertTrue(InProcessLauncher.run("import", "--rdb", file.toString(), "--workdir", workdir).contains("keys      1"));
    String refusal = InProcessLauncher.fail(2, "import", "--rdb", file.toString(), "--workdir", workdir);
    assertTrue(refusal.contains("key \"k\" of database 0 exists; repeat with --skip"), refusal);
    assertTrue(InProcessLauncher.run("count", "--family", "redis", "--workdir", workdir).contains("1"));
  }

  @Test
  void aDirectoryThatLacksKeysOfTheFileOpensOnlyAfterThatIsAccepted() throws IOException {
    String file = Files.write(folder.resolve("dump.rdb"), // with a key in database 20
        "REDIS0010\0\1a\1v\u00fe\24\0\1b\1v\u00ff\0\0\0\0\0\0\0\0".getBytes(StandardCharsets.ISO_8859_1)).toString();
    String workdir = folder.resolve("data").toString();
    String failure = InProcessLauncher.fail(1, "import", "--rdb", file, "--workdir", workdir);
    assertTrue(failure.contains("left out 1 keys of databases above 15"), failure);
    InProcessLauncher.fail(1, "import", "--rdb", file, "--skip", "--db", "0", "--workdir", workdir);
    assertTrue(Files.exists(Path.of(workdir, "UNFINISHED-import")));
    InProcessLauncher.run("import", "--accept", "--workdir", workdir);
    assertTrue(InProcessLauncher.run("count", "--family", "redis", "--workdir", workdir).contains("1"));
    String result = InProcessLauncher.run("import", "--rdb", file, "--accept", "--workdir", workdir + "2");
    assertTrue(result.contains("keys of databases above 15"), result);
  }
}

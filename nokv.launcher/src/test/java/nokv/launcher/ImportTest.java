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
}

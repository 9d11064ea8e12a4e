package nokv.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.spi.Vfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class OwnerOnlyTest {
  private final Vfs vfs = new OsVfs();
  @TempDir
  Path directory;

  private String mode(String name) throws IOException {
    return Integer.toOctalString((Integer) Files.getAttribute(directory.resolve(name), "unix:mode") & 07777);
  }

  private void chmod(String name, String mode) throws IOException {
    Files.setAttribute(directory.resolve(name), "unix:mode", Integer.parseInt(mode, 8));
  }

  private void createStore() throws Exception {
    vfs.createDirectories(directory + "/store/sst");
    vfs.lock(directory + "/store/LOCK").close();
    vfs.open(directory + "/store/sst/1.sst", Vfs.Mode.CREATE).close();
  }

  @Test
  void newFilesAndDirectoriesAreForTheirOwnerAndExistingOnesKeepTheirMode() throws Exception {
    chmod(".", "755");
    createStore();
    vfs.createDirectories(directory.toString());
    vfs.lock(directory + "/LOCK").close();
    assertEquals(List.of("755", "700", "700", "600", "600"),
        List.of(mode("."), mode("store"), mode("store/sst"), mode("store/LOCK"), mode("store/sst/1.sst")));
  }

  @Test
  void aStoreThatAllCanReadIsRestrictedWhenItOpensForWriting() throws Exception {
    createStore();
    chmod("store", "755");
    chmod("store/LOCK", "644");
    vfs.lockForReading(directory + "/store/LOCK").close();
    assertEquals("755", mode("store"));
    vfs.lock(directory + "/store/LOCK").close();
    assertEquals("700", mode("store"));
  }

  @Test
  void aDirectoryThatAllAccountsShareStaysOpen() throws Exception {
    createStore();
    chmod("store", "1777");
    chmod("store/LOCK", "644");
    vfs.lock(directory + "/store/LOCK").close();
    assertEquals("1777", mode("store"));
  }

  @Test
  void whatRootCreatesInTheDirectoryOfAServerBelongsToTheServer() throws Exception {
    assumeTrue(Files.getAttribute(directory, "unix:uid").equals(0), "needs root");
    Files.setAttribute(directory, "unix:uid", 999);
    Files.setAttribute(directory, "unix:gid", 998);
    createStore();
    try (var all = Files.walk(directory)) {
      for (Path each : all.toList()) {
        assertEquals(Map.of("uid", 999, "gid", 998), Files.readAttributes(each, "unix:uid,gid"), each::toString);
      }
    }
  }
}

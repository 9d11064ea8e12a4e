package nokv.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Goal: the holder of a lock never touches another directory. Method: give its name to one with the same files. */
final class LockedDirectoriesTest {
  private final OsVfs vfs = new OsVfs();
  @TempDir
  Path root;

  @BeforeEach
  void createTwoStores() throws IOException {
    for (String store : List.of("a", "b")) {
      Files.createFile(Files.createDirectories(root.resolve(store + "/tables")).resolve("1"));
    }
    pointLinkAt("a");
  }

  private void pointLinkAt(String target) throws IOException {
    Files.deleteIfExists(root.resolve("current"));
    Files.createSymbolicLink(root.resolve("current"), Path.of(target));
  }

  private String at(String path) {
    return root + "/" + path;
  }

  private List<Executable> operations(String store) {
    String tables = at(store + "/tables");
    return List.of(() -> vfs.open(tables + "/1", Vfs.Mode.READ).close(),
        () -> vfs.open(tables + "/2", Vfs.Mode.CREATE).close(), () -> vfs.rename(tables + "/2", tables + "/3"),
        () -> vfs.link(tables + "/3", tables + "/4"), () -> vfs.delete(tables + "/1"),
        () -> vfs.createDirectories(tables + "/5"), () -> vfs.syncDirectory(at(store)), () -> vfs.freeBytes(at(store)),
        () -> assertTrue(vfs.exists(tables + "/4")), () -> assertEquals(List.of("3", "4", "5"), vfs.list(tables)));
  }

  @Test
  void aSwitchedLinkHasNoEffectUntilTheLastLockIsReleased() throws Throwable {
    try (AutoCloseable _ = vfs.lock(at("current/LOCK"))) {
      AutoCloseable second = vfs.lock(at("current/OTHER"));
      second.close();
      second.close();
      assertThrows(VfsException.class, () -> vfs.lock(at("current/LOCK")));
      pointLinkAt("b");
      for (Executable operation : operations("current")) operation.execute();
    }
    assertEquals(List.of("3", "4", "5"), vfs.list(at("a/tables")));
    assertEquals(List.of("1"), vfs.list(at("current/tables")));
  }

  @Test
  void everyOperationFailsInAnExchangedDirectory() throws Exception {
    try (AutoCloseable _ = vfs.lockForReading(at("a/LOCK"))) {
      Files.move(root.resolve("a"), root.resolve("old"));
      Files.move(root.resolve("b"), root.resolve("a"));
      for (Executable operation : operations("a")) {
        String message = assertThrows(VfsException.class, operation).getMessage();
        assertTrue(message.contains("was moved or replaced"), message);
      }
    }
    assertEquals(List.of("1"), vfs.list(at("a/tables")));
  }

  @Test
  void aMovedDirectoryIsNotCreatedAgainAndIsFoundByAnAdjustedLink() throws Throwable {
    try (AutoCloseable _ = vfs.lock(at("current/LOCK"))) {
      Files.move(root.resolve("a"), root.resolve("old"));
      assertThrows(VfsException.class, () -> vfs.createDirectories(at("current/tables")));
      assertFalse(vfs.exists(at("current")));
      pointLinkAt("old");
      for (Executable operation : operations("current")) operation.execute();
    }
    assertFalse(Files.exists(root.resolve("a")));
  }
}

package nokv.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import nokv.api.NoKVException;
import nokv.runtime.Node;
import nokv.testkit.StoredFiles;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a backup fails before it takes the space that a store on its disk needs. Method: a disk in memory with little
 * more than that space. Its directories exist on the real disk too, from which the size of the disk is taken.
 */
final class SharedDiskTest {
  private static final int MIB = 1 << 20;

  private final TestMachine machine = new TestMachine();
  private final Node node = machine.node(TestMachine.config("data"));
  @TempDir
  private Path folder;

  @BeforeEach
  void fill() {
    var value = new byte[MIB];
    new Random(1).nextBytes(value);
    for (byte key = 0; key < 4; key++) node.store().put(new byte[] {key}, value);
  }

  @AfterEach
  void close() {
    machine.close();
  }

  private void leaveForBackups(long bytes) {
    long ofStores = Math.min(512 * MIB, folder.toFile().getTotalSpace() / 4);
    machine.disk.capacity(1L << 40);
    machine.disk.capacity((1L << 40) - machine.disk.freeBytes("/") + ofStores + bytes);
  }

  private static void assertRefused(Executable backup) {
    String message = assertThrows(NoKVException.class, backup).getMessage();
    assertTrue(message.contains("are left for stores"), message);
  }

  @Test
  void aBackupThatDoesNotFitReturnsItsSpace() {
    leaveForBackups(2 * MIB);
    assertRefused(() -> machine.writer(node).write(folder.toString(), null));
    assertEquals(List.of(), StoredFiles.list(machine.disk, folder.toString()));
    leaveForBackups(6 * MIB);
    machine.writer(node).write(folder.toString(), null);
  }

  @Test
  void smallBackupsOfASeriesDoNotAddUp() {
    try (var series = BackupSeries.start(node.store(), machine.writer(node), folder.toString(), null, notice -> {})) {
      series.addBackup();
      node.store().put(new byte[] {9}, new byte[0]);
      leaveForBackups(-MIB);
      assertRefused(series::addBackup);
      leaveForBackups(2 * MIB);
      series.addBackup();
    }
  }
}

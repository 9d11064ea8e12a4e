package nokv.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.BackupChain;
import nokv.spi.NodeConfig;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.testkit.StoredFiles;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: every moment of the kept time can be restored, and older backups go. Method: one write and backup a day. */
final class RetentionTest {
  private static final int KEPT_DAYS = 4;
  private static final String FLAKY = "flaky:///series";

  private final TestMachine machine = new TestMachine();
  private Node node = machine.node(TestMachine.config("data"));
  private final List<Long> versions = new ArrayList<>();
  private final List<String> notices = new ArrayList<>();

  @AfterEach
  void close() {
    machine.close();
  }

  private BackupSeries start(String location) {
    return BackupSeries.start(node.store(), machine.writer(node), location, Duration.ofDays(KEPT_DAYS), notices::add);
  }

  private void passDay() {
    machine.clock.advance(Duration.ofDays(1).plusMinutes(1));
    versions.add(node.store().put(new byte[] {(byte) versions.size()}, new byte[0]));
  }

  private void backUpDays(BackupSeries series, int days) {
    for (int day = 0; day < days; day++) {
      passDay();
      series.addBackup();
      assertFalse(series.deleteExpired(machine.clock));
    }
  }

  private void assertRestores(int day) {
    assertEquals(IntStream.rangeClosed(0, day).boxed().toList(),
        machine.restoredKeys(TestMachine.config("restored"), versions.get(day), "/series"));
  }

  private Map<String, Object> verify() {
    return BackupCatalog.verify(node, List.of("/series"), Steps.SILENT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"/series", FLAKY})
  void everyKeptMomentIsRestoredAndNoMoreThanOneAndAHalfTimesAsMany(String location) {
    // An interrupted deletion leaves whole chains.
    machine.onChange = change -> {
      if (versions.size() > 1) assertEquals(true, verify().get("ok"), change);
    };
    for (int start = 0; start < 3; start++) {
      try (BackupSeries series = start(location)) {
        backUpDays(series, 4);
      }
    }
    for (int day = versions.size() - 1 - KEPT_DAYS; day < versions.size(); day++) assertRestores(day);
    assertThrows(InvalidArgumentException.class, () -> assertRestores(versions.size() - 1 - KEPT_DAYS * 3 / 2 - 1));
    assertEquals(1, ((List<?>) verify().get("restorable")).size(), verify()::toString);
    assertEquals(List.of(), notices);
  }

  @ParameterizedTest
  @ValueSource(strings = {"before .*4/BACKUP", "after .*4/BACKUP", "before .*3/BACKUP", "after .*3/BACKUP"})
  void theMomentsBeforeAFullBackupSurviveAnInterruption(String lost) {
    try (BackupSeries series = start(FLAKY)) {
      backUpDays(series, 2);
      passDay();
      machine.onChange = change -> {
        if (change.matches(lost)) throw TestMachine.lost();
      };
      assertThrows(VfsException.class, series::addBackup);
      machine.onChange = change -> {};
      if (lost.startsWith("after")) series.addBackup();
    }
    try (BackupSeries series = start(FLAKY)) {
      backUpDays(series, 1);
      series.addBackup();
    }
    assertRestores(2);
    assertRestores(3);
    assertEquals(List.of(), notices);
  }

  @Test
  void whatWasWrittenDuringTheLastFullBackupIsRestored() {
    try (BackupSeries series = start(FLAKY)) {
      backUpDays(series, 2);
      passDay();
      machine.onChange = change -> {
        if (change.matches("after .*4/BACKUP")) passDay();
      };
      series.addBackup();
    }
    assertRestores(2);
    assertRestores(3);
    assertEquals(List.of(0, 1, 2, 3), machine.restoredKeys(TestMachine.config("restored"), 0, "/series"));
  }

  @Test
  void aRestoreIsRefusedIfADamagedDescriptorMayHideALaterState() {
    try (BackupSeries series = start("/series")) {
      backUpDays(series, 3);
      StoredFiles.flipBit(machine.disk, "/series/000002/BACKUP", 20);
      assertEquals(List.of(0, 1, 2), restoredKeys(0));
      StoredFiles.flipBit(machine.disk, "/series/000003/BACKUP", 20);
      String message = assertThrows(CorruptException.class, () -> restoredKeys(0)).getMessage();
      assertTrue(message.startsWith("/series/000003/BACKUP"), message);
      assertEquals(List.of(0, 1, 2), restoredKeys(Long.parseLong(message.replaceFirst(".*--at (\\d+).*", "$1"))));
      backUpDays(series, 1);
      assertEquals(List.of(0, 1, 2, 3), restoredKeys(0));
    }
  }

  private List<Integer> restoredKeys(long at) {
    return machine.restoredKeys(TestMachine.config("restored"), at, "/series");
  }

  private static String firstTable(Vfs disk, String backup) {
    return Backup.read(disk, backup).paths(disk, backup).getFirst();
  }

  /** The full backup has number 4. Number 3 continues the previous chain beyond it. */
  @Test
  void theLastStateNeedsNoBackupThatEndsBeforeTheLastFullOne() {
    try (BackupSeries series = start(FLAKY)) {
      backUpDays(series, 2);
      passDay();
      machine.onChange = change -> {
        if (!change.matches("after .*4/BACKUP")) return;
        passDay();
        node.store().delete(new byte[] {0});
      };
      series.addBackup();
    }
    NodeConfig restored = TestMachine.config("restored");
    StoredFiles.flipBit(machine.disk, firstTable(machine.disk, "/series/000001"), 20);
    assertEquals(List.of(1, 2, 3), machine.restoredKeys(restored, 0, "/series"));
    assertRestores(3);
    machine.disk.delete("/series/000002/BACKUP");
    assertEquals(List.of(1, 2, 3), machine.restoredKeys(restored, 0, "/series"));

    StoredFiles.flipBit(machine.disk, firstTable(machine.disk, "/series/000003"), 20);
    String advice = assertThrows(CorruptException.class, () -> machine.restoredKeys(restored, 0, "/series"))
        .getMessage();
    long end = Backup.read(machine.disk, "/series/000004").to() - 1;
    assertTrue(advice.contains("--at " + end), advice);
    assertEquals(List.of(0, 1, 2), machine.restoredKeys(restored, end, "/series"));
  }

  /** Restarts an encrypted store with these master keys. */
  private void backUpDays(String location, String keys, int days) {
    node.close();
    node = machine.node(TestMachine.encrypted("secret", keys));
    try (BackupSeries series = start(location)) {
      backUpDays(series, days);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"/series", FLAKY})
  void noFileOfASeriesNeedsAnEarlierMasterKeyOnceItsBackupsHaveExpired(String location) {
    String earlier = "a1".repeat(32);
    String current = "b2".repeat(32);
    backUpDays(location, earlier, 1);
    backUpDays(location, current + "," + earlier, 8);
    NodeConfig config = TestMachine.encrypted("restored", current);
    Vfs withCurrent = machine.node(config).vfs();
    for (String path : StoredFiles.list(machine.disk, "/series")) StoredFiles.read(withCurrent, path);
    try (BackupSeries series = BackupSeries.start(node.store(), machine.closeLater(
        new BackupWriter(machine.node(config), BackupSource.of(node), Steps.SILENT, null)), location, null,
        notices::add)) {
      backUpDays(series, 1);
    }
    assertEquals(10, machine.restoredKeys(config, 0, location).size());
    assertEquals(List.of(), notices);
  }

  @Test
  void aNightlyJobKeepsOneChainForLongerThanAFeedMayLag() {
    for (int day = 0; day < 5; day++) {
      try (BackupSeries series = start("/series")) {
        backUpDays(series, 1);
      }
    }
    assertEquals(List.of(), notices);
    assertEquals(1, ((List<?>) verify().get("restorable")).size(), verify()::toString);
  }

  @Test
  void nothingExpiresWhileNoBackupIsAdded() {
    try (BackupSeries series = start("/series")) {
      backUpDays(series, 3);
      machine.clock.advance(Duration.ofDays(100));
      series.deleteExpired(machine.clock);
    }
    assertRestores(1);
  }

  @Test
  void aFullBackupWithoutItsTableReplacesNoEarlierOne() {
    try (BackupSeries series = start("/series")) {
      backUpDays(series, 5);
      machine.disk.delete("/series/000004/000001.sst");
      backUpDays(series, 2);
    }
    assertRestores(1);
  }

  @Test
  void verifyNamesEachDamagedAndMissingBackup() {
    try (BackupSeries series = BackupSeries.start(node.store(), machine.writer(node), "/series", null, notices::add)) {
      backUpDays(series, 5);
    }
    machine.disk.createDirectories("/series/000006/unfinished");
    assertEquals(true, verify().get("ok"));
    List<String> backups = BackupChain.numbered(machine.disk, "/series");
    StoredFiles.flipBit(machine.disk, backups.get(1) + "/000001.sst", 20);
    machine.disk.delete(backups.get(3) + "/BACKUP");
    List<?> problems = (List<?>) verify().get("problems");
    assertEquals(2, problems.size(), problems::toString);
    assertTrue(problems.get(0).toString().contains("000002/000001.sst"), problems::toString);
    assertTrue(problems.get(1).toString().contains("before /series/000005 is missing"), problems::toString);
  }

  @Test
  void aSeriesWithTheKeyOfAnotherProcessSaysWhatAllOfThemNeed() {
    backUpDays("/series", "a1".repeat(32), 1);
    node = machine.node(TestMachine.encrypted("other", "b2".repeat(32)));
    String message = assertThrows(ConfigException.class, () -> start("/series")).getMessage();
    assertTrue(message.contains("needs the keys of the others"), message);
  }
}

package nokv.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.VfsException;
import nokv.spi.VfsFiles;
import nokv.testkit.StoredFiles;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a backup in a storage exists only when it is complete, whatever fails and whichever other writer there is. */
@Tag("extended")
final class UploadTest {
  private static final String TARGET = "flaky:///bucket/full";
  private static final NodeConfig PLAIN = TestMachine.config("plain");

  private final TestMachine machine = new TestMachine();

  @AfterEach
  void close() {
    machine.close();
  }

  private Node store(NodeConfig config, int key) {
    Node node = machine.node(config);
    node.store().put(new byte[] {(byte) key}, new byte[0]);
    return node;
  }

  private Node store(String name, int key) {
    return store(TestMachine.config(name), key);
  }

  private void interrupt(Node node, String target, String change) {
    machine.onChange = each -> {
      if (each.matches(change)) throw TestMachine.lost();
    };
    assertThrows(VfsException.class, () -> machine.writer(node).write(target, null));
    machine.onChange = each -> {};
  }

  private void assertNothingIsLeftOver() {
    assertEquals(2, machine.disk.list("/bucket/full").size(), () -> machine.disk.list("/bucket/full").toString());
    assertEquals(List.of(), StoredFiles.list(machine.disk, "/staging"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"before .*sst", "after .*sst", "before .*/BACKUP", "after .*/BACKUP"})
  void anInterruptedUploadIsNoBackupAndContinues(String change) {
    Node node = store("data", 1);
    interrupt(node, TARGET, change);
    if (!change.equals("after .*/BACKUP")) {
      var refusal = assertThrows(InvalidArgumentException.class, () -> machine.restoredKeys(PLAIN, 0, TARGET));
      assertTrue(refusal.getMessage().endsWith("repeat it"), refusal::getMessage);
      assertEquals(false, BackupCatalog.verify(node, List.of(TARGET), Steps.SILENT).get("ok"));
    }
    assertTrue(machine.writer(node).write(TARGET, null).containsKey("continued_from"));
    assertEquals(List.of(1), machine.restoredKeys(PLAIN, 0, TARGET));
    assertNothingIsLeftOver();
  }

  @ParameterizedTest
  @ValueSource(strings = {"0s", "1h"})
  void aRepeatedBackupHasTheChangesSinceTheInterruption(String keepVersions) {
    Node node = store(TestMachine.config("data").with("txn", "keep_versions", keepVersions), 1);
    interrupt(node, TARGET, "after .*sst");
    node.store().put(new byte[] {2}, new byte[0]);
    interrupt(node, TARGET, "before .*/BACKUP");
    node.store().delete(new byte[] {1});
    assertFalse(machine.writer(node).write(TARGET, null).containsKey("continued_from"));
    assertEquals(List.of(2), machine.restoredKeys(PLAIN, 0, TARGET));
    assertNothingIsLeftOver();
  }

  @Test
  void aBackupWhoseLastAnswerWasLostDoesNotPassForALaterOne() {
    Node node = store("data", 1);
    interrupt(node, TARGET, "after .*/BACKUP");
    node.store().put(new byte[] {2}, new byte[0]);
    assertThrows(InvalidArgumentException.class, () -> machine.writer(node).write(TARGET, null));
    assertEquals(List.of(1), machine.restoredKeys(PLAIN, 0, TARGET));
    assertEquals(List.of(), StoredFiles.list(machine.disk, "/staging"));
  }

  @Test
  void aPartIsSentOnceAndTheCopyInADirectoryIsABackupToo() {
    Node node = machine.node(TestMachine.config("data").with("engine", "sync", "none"));
    var value = new byte[100 << 10];
    new Random(1).nextBytes(value);
    for (int key = 0; key < 90; key++) node.store().put(new byte[] {(byte) key}, value);
    interrupt(node, TARGET, "before .* part 2");
    long bytes = (Long) machine.writer(node).write(TARGET, null).get("bytes");
    assertTrue(bytes > 8 << 20 && machine.sentBytes.get() < bytes + 1000, machine.sentBytes + " of " + bytes);
    assertEquals(90, machine.restoredKeys(PLAIN, 0, TARGET).size());
    assertEquals(true, BackupCatalog.verify(node, List.of("/bucket/full"), Steps.SILENT).get("ok"));
    assertNothingIsLeftOver();
  }

  @ParameterizedTest
  @ValueSource(strings = {"s3:/bucket/full", "s3:bucket/full", "S3:/bucket"})
  void aMistypedBucketIsNotTakenForADirectory(String target) {
    BackupWriter writer = machine.writer(store("data", 1));
    assertThrows(ConfigException.class, () -> writer.write(target, null));
  }

  @Test
  void ofTwoWritersTheFirstToFinishWins() {
    Node fast = store("fast", 2);
    machine.onChange = change -> {
      if (change.matches("before .*/BACKUP")) machine.writer(fast).write("file:///bucket/full", null);
    };
    assertThrows(InvalidArgumentException.class, () -> machine.writer(store("slow", 1)).write(TARGET, null));
    assertEquals(List.of(2), machine.restoredKeys(PLAIN, 0, TARGET));
    assertNothingIsLeftOver();
    assertThrows(InvalidArgumentException.class, () -> machine.writer(fast).write(TARGET, null));
  }

  /** Method: a whole backup runs at each step of another one. */
  @ParameterizedTest
  @ValueSource(strings = {"after .*sst", "before .*claim", "after .*claim", "before .*/BACKUP", "after .*/BACKUP"})
  void withoutConditionalWritesOnlyTheBackupThatRemainsSucceeds(String step) {
    machine.conditional = false;
    var succeeded = new ArrayList<Integer>();
    IntConsumer backUp = key -> {
      try {
        machine.writer(store("store" + key, key)).write(TARGET, null);
        succeeded.add(key);
      } catch (InvalidArgumentException e) {
        assertTrue(e.getMessage().contains("give a new location"), e::getMessage);
      }
    };
    machine.onChange = change -> {
      if (!change.matches(step)) return;
      machine.onChange = later -> {};
      backUp.accept(2);
    };
    backUp.accept(1);
    assertEquals(succeeded, machine.restoredKeys(PLAIN, 0, TARGET));
    assertEquals(List.of(), machine.disk.list("/bucket/full").stream()
        .filter(name -> !name.endsWith(".sst") && !name.equals("BACKUP")).toList());
  }

  /** Method: a writer that stores no claim replaces the descriptor. */
  @Test
  void aBackupWhoseDescriptorIsReplacedFails() {
    machine.conditional = false;
    machine.onChange = change -> {
      if (change.matches("after .*/BACKUP")) Backup.writeEmpty(machine.disk, "/bucket/full", 0, 0);
    };
    assertThrows(InvalidArgumentException.class, () -> machine.writer(store("data", 1)).write(TARGET, null));
  }

  /** Method: the other writer stores its file just before this one gives its own the name. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aDirectoryKeepsAnExistingFileAtomicallyOrNotAtAll(boolean hasLinks) {
    var disk = new ForwardingVfs(machine.disk) {
      @Override
      public void link(String existing, String link) {
        if (!hasLinks) throw TestMachine.lost();
        overtake(link);
        super.link(existing, link);
      }

      @Override
      public void rename(String from, String to) {
        overtake(to);
        super.rename(from, to);
      }

      private void overtake(String path) {
        if (path.equals("/bucket/file") && !exists(path)) open(path, Mode.CREATE).close();
      }
    };
    var storage = new DirectoryStorage(disk, () -> 1);
    var content = new BackupStorage.Content(new MemoryFile("", new byte[1], bytes -> {}), 0, 1);
    for (int i = 0; i < 2; i++) assertEquals(!hasLinks, storage.put("/bucket/file", content, false));
    assertEquals(List.of("file"), disk.list("/bucket"));
  }

  /** Method: ever more room, until the restore succeeds. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRestoreOnAFullDiskSaysWhatToDoAndLeavesNoStore(boolean inPart) {
    Node node = store(TestMachine.config("data").with("txn", "keep_versions", "1h"), 1);
    var value = new byte[200 << 10];
    new Random(1).nextBytes(value);
    node.store().put(new byte[] {2}, value);
    machine.writer(node).write(TARGET, null);
    long version = node.store().put(new byte[] {3}, value);
    node.store().put(new byte[] {4}, new byte[0]);
    machine.writer(node).write("flaky:///bucket/later", TARGET);
    node.close();
    NodeConfig target = PLAIN.with("vlog", "segment_size", "256KiB");
    for (long room = 0;; room += 48 << 10) {
      assertTrue(room < 4 << 20, "the restore never has enough room");
      machine.disk.capacity(1L << 40);
      machine.disk.capacity((1L << 40) - machine.disk.freeBytes("/") + room);
      try (Node restored = machine.node(target)) {
        Restore.run(restored, false, List.of(TARGET, "flaky:///bucket/later"), inPart ? version : 0, Steps.SILENT);
        break;
      } catch (DiskFullException e) {
        String advice = machine.disk.exists("/plain/UNFINISHED-restore") ? "Delete /plain, make room" : "Make room";
        assertTrue(e.getMessage().contains(advice), room + ": " + e.getMessage());
      }
      machine.disk.capacity(1L << 40);
      try (Node served = machine.node(target)) {
        if (machine.disk.exists("/plain/CURRENT")) assertThrows(NoKVException.class, served::store, "room " + room);
      }
      if (machine.disk.exists("/plain")) VfsFiles.deleteTree(machine.disk, "/plain");
    }
    machine.disk.capacity(1L << 40);
    assertEquals(inPart ? 3 : 4, machine.node(target).store().count(ColumnFamily.DEFAULT, KeyRange.ALL));
  }

  @Test
  void theStagedBackupOfAnotherStoreIsNotContinued() {
    interrupt(store("first", 1), TARGET, "before .*/BACKUP");
    Node second = store(TestMachine.config("first").withDirectory("/second"), 2);
    assertFalse(machine.writer(second).write(TARGET, null).containsKey("continued_from"));
    assertEquals(List.of(2), machine.restoredKeys(PLAIN, 0, TARGET));
    assertNothingIsLeftOver();
  }

  @Test
  void aStagedBackupIsGivenUpAfterADay() {
    Node node = store("data", 1);
    for (String target : List.of(TARGET, "flaky:///bucket/never again")) interrupt(node, target, "before .*/BACKUP");
    machine.clock.advance(Duration.ofHours(25));
    node.store().put(new byte[] {2}, new byte[0]);
    machine.writer(node).write(TARGET, null);
    assertEquals(List.of(1, 2), machine.restoredKeys(PLAIN, 0, TARGET));
    assertNothingIsLeftOver();
  }

  @Test
  void aBackupWithoutRoomToBeStagedLeavesNothing() {
    Node node = store("data", 1);
    node.store().put(new byte[] {2}, new byte[1 << 20]);
    machine.disk.capacity(1L << 40);
    machine.disk.capacity((1L << 40) - machine.disk.freeBytes("/") + (100 << 10));
    String message = assertThrows(VfsException.class, () -> machine.writer(node).write(TARGET, null)).getMessage();
    machine.disk.capacity(1L << 40);
    assertTrue(message.contains("backup_upload.staging_directory"), message);
    assertEquals(List.of(), StoredFiles.list(machine.disk, "/staging"));
    assertEquals(List.of(), StoredFiles.list(machine.disk, "/bucket"));
  }

  @Test
  void anIncrementalBackupContinuesOnlyOneOfTheSameStore() {
    Node node = store(TestMachine.config("data").with("txn", "keep_versions", "1h"), 1);
    Node other = store(TestMachine.config("other").with("txn", "keep_versions", "1h"), 9);
    machine.writer(node).write(TARGET + "/", null);
    other.store().put(new byte[] {9}, new byte[0]);
    assertThrows(NoKVException.class, () -> machine.writer(other).write("flaky:///bucket/later", TARGET));
    long second = node.store().put(new byte[] {2}, new byte[0]);
    node.store().put(new byte[] {3}, new byte[0]);
    machine.writer(node).write("flaky:///bucket/later", TARGET);
    assertEquals(List.of(1, 2), machine.restoredKeys(PLAIN, second, TARGET, "flaky:///bucket/later"));
    Map<String, Object> listed = BackupCatalog.list(node, List.of("flaky:///bucket"));
    assertEquals(2, ((List<?>) listed.get("backups")).size());
    assertEquals(1, ((List<?>) listed.get("restorable")).size());
  }

  @Test
  void theBackupsOfAnEncryptedStoreStayEncrypted() {
    NodeConfig config = TestMachine.encrypted("data", "a1".repeat(32));
    Node node = machine.node(config);
    byte[] secret = "a secret".getBytes(ISO_8859_1);
    Runnable search = () -> {
      for (String path : Stream.of("/bucket", "/staging").filter(machine.disk::exists)
          .flatMap(directory -> StoredFiles.list(machine.disk, directory).stream()).toList()) {
        String content = new String(StoredFiles.read(machine.disk, path), ISO_8859_1);
        assertFalse(content.contains("a secret") || content.contains("NoKV backup"), path);
      }
    };
    machine.onChange = change -> search.run();
    try (var series = BackupSeries.start(node.store(), machine.writer(node), TARGET, null, notice -> {})) {
      node.store().put(new byte[] {1}, secret);
      // The last two find no change.
      for (int i = 0; i < 3; i++) series.addBackup();
      node.store().put(new byte[] {2}, secret);
      series.addBackup();
    }
    assertEquals(List.of(1, 2), machine.restoredKeys(config, 0, TARGET));
    String message = assertThrows(ConfigException.class, () -> machine.restoredKeys(PLAIN, 0, TARGET)).getMessage();
    assertTrue(message.contains("encryption key is missing"), message);
  }

  @ParameterizedTest
  @ValueSource(strings = {"flaky://", "flaky:///", "flaky://a//b", "flaky://a/../b", "flaky://id:pass/word@a", "gs://a",
      "s3://a"})
  void aLocationThatLeadsNowhereIsRefused(String location) {
    BackupWriter writer = machine.writer(machine.node(PLAIN));
    assertFalse(assertThrows(ConfigException.class, () -> writer.write(location, null)).getMessage().contains("pass"));
  }

  @Test
  void anEmptyStagingDirectoryIsTheDefaultAndNotTheRoot() {
    var config = TestMachine.config("cleared").with("backup_upload", "staging_directory", "");
    try (var files = new BackupFiles(machine.node(config)); var staging = new Staging(files, "file:///full")) {
      assertTrue(staging.ready().contains("/nokv-staging-"), staging.ready());
    }
  }
}

package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.admin.client.AdminClient;
import nokv.admin.client.CheckpointReader;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.NodeConfig;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a backup or check that is killed keeps no disk space and stops no later one. Method: take checkpoints as such a
 * process does, and do not delete them.
 */
@Tag("extended")
final class ReaderCheckpointsTest {
  private static final byte[] KEY = "k".getBytes();

  @TempDir
  Path directory;

  private Set<String> checkpoints() throws IOException {
    try (var left = Files.list(directory.resolve("data/checkpoints"))) {
      return new TreeSet<>(left.map(each -> each.getFileName().toString()).toList());
    }
  }

  private static void make(RunningNode node, String name) throws IOException, InterruptedException {
    assertEquals("200", node.ask("/checkpoint?name=" + name, "").substring(0, 3));
  }

  private void check(RunningNode node) {
    InProcessLauncher.run("check", "--workdir", directory.resolve("data").toString(), "-Dmetrics.listen_addr="
        + node.address());
  }

  /** Opens a node and leaves a checkpoint whose reader has had its time to lock it. */
  private String leaveOldCheckpoint() throws Exception {
    String name = CheckpointReader.newName();
    try (var node = new RunningNode(directory.resolve("data"))) {
      node.store().put(KEY, KEY);
      make(node, name);
    }
    return name;
  }

  @Test
  void readersThatStartTogetherKeepTheirCheckpoints() throws Exception {
    var names = Set.of(CheckpointReader.newName(), CheckpointReader.newName());
    try (var node = new RunningNode(directory.resolve("data"))) {
      for (String name : names) make(node, name);
      check(node);
      assertEquals(names, checkpoints());
    }
  }

  @Test
  void aCheckpointStaysWhileItIsReadAndIsThenDeletedBeforeTheNextOneIsMade() throws Exception {
    String name = leaveOldCheckpoint();
    try (var node = new RunningNode(directory.resolve("data"))) {
      try (KvStore reader = NoKV.options().directory(directory.resolve("data/checkpoints").resolve(name)).readOnly()
          .open()) {
        check(node);
        assertEquals(Set.of(name), checkpoints());
        assertArrayEquals(KEY, reader.get(KEY));
      }
      check(node);
      assertEquals(Set.of(), checkpoints());
    }
  }

  @Test
  void aReaderWhoseCheckpointIsDeletedReportsWhatItFindsInAnother() throws Exception {
    try (var node = new RunningNode(directory.resolve("data"))) {
      var client = AdminClient.of(node.address(), "", Duration.ofMinutes(1));
      var first = new AtomicBoolean(true);
      String found = CheckpointReader.read(NodeConfig.embedded("unused"), client, files -> {
        Path checkpoint = Path.of(files.directory());
        if (first.getAndSet(false)) client.deleteCheckpoint(String.valueOf(checkpoint.getFileName()));
        return Files.exists(checkpoint.resolve("CURRENT")) ? "whole" : "damaged";
      });
      assertEquals("whole", found);
      assertEquals(Set.of(), checkpoints());
    }
  }

  /** So nothing is left, however the backup ends. */
  @Test
  void aBackupDeletesItsCheckpointBeforeItReadsTheData() throws Exception {
    Path target = directory.resolve("backup");
    try (var node = new RunningNode(directory.resolve("data"))) {
      byte[] value = new byte[300_000];
      new SplittableRandom(1).nextBytes(value);
      node.store().put(KEY, value);
      var backup = CompletableFuture
          .supplyAsync(() -> InProcessLauncher.run("backup", "--to", target.toString(), "--rate",
              "100KiB", "--workdir", directory.resolve("data").toString(), "-Dmetrics.listen_addr=" + node.address()));
      Await.until("the backup has a table", () -> Files.exists(target.resolve("000001.sst")) || backup.isDone());
      assertEquals(Set.of(), checkpoints());
      assertFalse(backup.isDone());
      backup.join();
    }
    NoKV.restore(directory.resolve("restored"), List.of(target));
  }

  @Test
  void theCheckpointsOfAnOperatorStay() throws Exception {
    var names = List.of("monday", "read-1", "read-only", "read-20261221-120000");
    try (var node = new RunningNode(directory.resolve("data"))) {
      for (String name : names) make(node, name);
      check(node);
      assertEquals(new TreeSet<>(names), checkpoints());
    }
  }
}

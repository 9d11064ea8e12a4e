package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.FeedEndedException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.config.HoconTopologyReader;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: no reader mixes two histories, and none is refused after a mere restart. Method: read key 1, keep the state,
 * read key 2, go back to that state, write key 3, and continue in each way of the table in docs/guide/changes.md.
 */
@Tag("extended")
final class GoneBackTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final String KEY = "7".repeat(64);

  @TempDir
  private Path directory;
  /** What the feeds have returned last, before and after the state was kept. */
  private ChangeBatch early;
  private ChangeBatch late;

  private static long put(KvStore store, int key) {
    return store.put(new byte[] {(byte) key}, new byte[] {1});
  }

  private static Feed feed(KvStore store, String name) {
    return store.feed(name, FAMILY, KeyRange.ALL);
  }

  /** Reads up to a version, and returns the keys with the last position. */
  private static ChangeBatch read(ChangeStream stream, long version) {
    var changes = new ArrayList<Change>();
    ChangeBatch batch;
    do {
      batch = stream.next();
      changes.addAll(batch.changes());
    } while (batch.resolved() < version);
    return new ChangeBatch(changes, batch.resolved(), batch.position());
  }

  private static List<Integer> keys(ChangeStream stream, long version) {
    try (stream) {
      return read(stream, version).changes().stream().map(change -> (int) change.key()[0]).toList();
    }
  }

  private static ChangeBatch writeAndRead(KvStore store, int key) {
    long version = put(store, key);
    try (Feed feed = feed(store, "in transactions")) {
      ChangeBatch batch = read(feed, version);
      store.transact(transaction -> feed.acknowledge(batch, transaction));
      feed.acknowledge(read(feed, store.put(ColumnFamily.of(99, "other"), new byte[] {1}, new byte[] {1})));
    }
    try (Feed feed = feed(store, "plain")) {
      ChangeBatch batch = read(feed, version);
      feed.acknowledge(batch);
      return batch;
    }
  }

  private static Feed seek(KvStore store, ChangeBatch batch) {
    Feed feed = feed(store, "plain");
    feed.seek(batch.position());
    return feed;
  }

  private static void assertEnded(Feed feed) {
    try (feed) {
      for (int i = 0; i < 2; i++) assertThrows(FeedEndedException.class, feed::next);
    }
  }

  private static void assertLost(KvStore store, long version) {
    assertTrue(assertThrows(SnapshotTooOldException.class, () -> keys(store.changes(FAMILY, KeyRange.ALL, version), 1))
        .getMessage().contains("is not in the history"));
  }

  private static void assertLost(String... command) {
    var ended = InProcessLauncher.call(command);
    assertTrue(ended.code() != 0 && ended.errors().contains("is not in the history"), ended::toString);
  }

  private String path(String name) {
    return directory.resolve(name).toString();
  }

  private KvStore open(String name) {
    return NoKV.options().directory(directory.resolve(name)).set("txn.keep_versions", "1h")
        .set("engine.wal_segment_size", "64KiB").set("engine.reserve_size", "0").open();
  }

  private void copy(String from, String to) throws IOException {
    Path source = directory.resolve(from);
    try (var files = Files.walk(source)) {
      for (Path file : files.toList()) Files.copy(file, directory.resolve(to).resolve(source.relativize(file)));
    }
  }

  private static void awaitClock(long version) {
    Await.until("the clock has passed a version",
        () -> System.currentTimeMillis() > Timestamp.physicalMillis(version) + 2);
  }

  @Test
  void afterACheckpointOnlyReadersContinueThatHaveNothingOfTheLostHistory() {
    try (KvStore store = open("data")) {
      early = writeAndRead(store, 1);
      store.checkpoint(directory.resolve("back"));
      late = writeAndRead(store, 2);
      assertEquals(List.of(2), keys(store.changes(FAMILY, KeyRange.ALL, early.resolved()), late.resolved()));
    }
    awaitClock(late.resolved());
    // Reading a checkpoint changes nothing.
    InProcessLauncher.run("count", "--workdir", path("back"));
    for (int starts = 1; starts <= 2; starts++) {
      try (KvStore store = open("back")) {
        long version = put(store, 3);
        List<Integer> written = starts == 1 ? List.of(3) : List.of(3, 3);
        assertLost(store, late.resolved());
        assertEnded(feed(store, "plain"));
        assertEnded(seek(store, late));
        assertEquals(written, keys(seek(store, early), version));
        assertEquals(written, keys(feed(store, "in transactions"), version));
        assertEquals(written, keys(store.changes(FAMILY, KeyRange.ALL, early.resolved()), version));
        assertEquals(List.of(1, 3), keys(feed(store, "new " + starts), version));
      }
    }
    assertLost("watch", "--workdir", path("back"), "--from", String.valueOf(late.resolved()));
    try (KvStore store = open("back")) {
      try (Feed feed = seek(store, early)) {
        feed.acknowledge(read(feed, put(store, 4)));
      }
      assertEquals(List.of(5), keys(feed(store, "plain"), put(store, 5)));
    }
  }

  @Test
  void aFeedThatNoLongerAcknowledgesInTransactionsEnds() {
    try (KvStore store = open("data")) {
      writeAndRead(store, 1);
      try (Feed feed = feed(store, "in transactions")) {
        feed.acknowledge(read(feed, put(store, 2)));
      }
      store.checkpoint(directory.resolve("back"));
    }
    try (KvStore store = open("back")) {
      assertEnded(feed(store, "in transactions"));
    }
  }

  @Test
  void aCopyRefusesALostPositionAndARestartRefusesNothing() throws IOException {
    long stopped;
    try (KvStore store = open("data")) {
      early = writeAndRead(store, 1);
    }
    copy("data", "back");
    awaitClock(Timestamp.of(System.currentTimeMillis(), 0));
    try (KvStore reading = NoKV.options().directory(directory.resolve("data")).readOnly().open();
        var snapshot = reading.snapshot()) {
      stopped = snapshot.timestamp();
    }
    awaitClock(stopped);
    try (KvStore store = open("data")) {
      late = writeAndRead(store, 2);
      assertEquals(List.of(2), keys(store.changes(FAMILY, KeyRange.ALL, stopped), late.resolved()));
      assertEquals(List.of(2), keys(seek(store, early), late.resolved()));
    }
    awaitClock(late.resolved());
    try (KvStore store = open("back")) {
      assertEnded(seek(store, late));
      assertEquals(List.of(3), keys(seek(store, early), put(store, 3)));
    }
  }

  /** The copy returns to the place of the original, and is itself restarted. */
  @Test
  void aCopiedDirectoryEndsAFeedThatCannotShowHowFarItIs() throws IOException {
    assumeCreationTimes();
    try (KvStore store = open("data")) {
      early = writeAndRead(store, 1);
    }
    copy("data", "kept");
    try (KvStore store = open("data")) {
      late = writeAndRead(store, 2);
    }
    awaitClock(late.resolved());
    Files.move(directory.resolve("data"), directory.resolve("lost"));
    copy("kept", "data");
    for (int starts = 1; starts <= 2; starts++) {
      try (KvStore store = open("data")) {
        assertEnded(feed(store, "plain"));
        assertLost(store, late.resolved());
        assertEquals(starts, keys(feed(store, "in transactions"), put(store, 3)).size());
      }
    }
  }

  @Test
  void aRenamedOrMovedDirectoryKeepsItsFeeds() throws IOException {
    try (KvStore store = open("data")) {
      writeAndRead(store, 1);
    }
    Files.move(directory.resolve("data"), directory.resolve("renamed"));
    open("renamed").close();
    copy("renamed", "moved");
    NoKV.options().directory(directory.resolve("moved")).set("engine.moved", true).open().close();
    try (KvStore store = open("moved")) {
      assertEquals(List.of(2), keys(feed(store, "plain"), put(store, 2)));
    }
  }

  private void changeEncryption(String command, String name) {
    InProcessLauncher.run("encryption", command, "--workdir", path(name), "-Dplugins.vfs=encrypted",
        "-Dencrypted.master_key=" + KEY);
  }

  private KvStore openEncrypted(String name) {
    return NoKV.options().directory(directory.resolve(name)).vfs("encrypted").set("encrypted.master_key", KEY).open();
  }

  @Test
  void aDirectoryKeepsItsFeedsWhenItIsEncryptedOrDecrypted() {
    try (KvStore store = open("data")) {
      writeAndRead(store, 1);
    }
    changeEncryption("convert", "data");
    try (KvStore store = openEncrypted("data")) {
      assertEquals(List.of(2), keys(feed(store, "plain"), put(store, 2)));
    }
    for (String command : List.of("remove", "convert", "remove")) changeEncryption(command, "data");
    try (KvStore store = open("data")) {
      assertEquals(List.of(2, 3), keys(feed(store, "plain"), put(store, 3)));
    }
    for (String command : List.of("convert", "remove")) changeEncryption(command, "data");
    try (KvStore store = open("data")) {
      assertEquals(List.of(2, 3, 4), keys(feed(store, "plain"), put(store, 4)));
    }
  }

  @Test
  void aCopyEndsItsFeedsAlsoIfItIsEncryptedFirst() throws IOException {
    assumeCreationTimes();
    try (KvStore store = open("data")) {
      writeAndRead(store, 1);
    }
    copy("data", "back");
    changeEncryption("convert", "back");
    try (KvStore store = openEncrypted("back")) {
      assertEnded(feed(store, "plain"));
    }
  }

  private void assumeCreationTimes() throws IOException {
    Path probe = Files.createFile(directory.resolve("probe"));
    Files.setLastModifiedTime(probe, FileTime.from(Instant.now().plusSeconds(60)));
    var times = Files.readAttributes(probe, BasicFileAttributes.class);
    assumeTrue(times.creationTime().toMillis() > 0 && !times.creationTime().equals(times.lastModifiedTime()));
  }

  @Test
  void aRedisClientCannotContinueAtALostId() throws IOException {
    int port = FreePorts.free();
    String id = "";
    for (String name : List.of("data", "back")) {
      NodeConfig config = NodeConfig.embedded(path(name)).with("metrics", "listen_addr", "127.0.0.1:0")
          .with("resp", "listen_addr", "127.0.0.1:" + port).with("txn", "keep_versions", "1h");
      var store = new KvStore[1];
      var service = new ServiceLifecycle();
      try {
        NodeServices.openNode(service, config, PluginRegistry.installed(), List.of("resp"), each -> store[0] = each);
        try (var client = new RawClient(new InetSocketAddress("127.0.0.1", port))) {
          if (id.isEmpty()) store[0].checkpoint(directory.resolve("back"));
          awaitClock(Timestamp.of(System.currentTimeMillis(), 0));
          String before = store[0].now() - 1 + "-0";
          client.call("SET " + name + " 1");
          String reply = client.call("XREAD STREAMS __keychanges@0__:* " + (id.isEmpty() ? before : id));
          if (id.isEmpty()) id = reply.lines().filter(line -> line.matches("\\d+-\\d+")).findFirst().orElseThrow();
          else assertTrue(reply.startsWith("-ERR changes after " + id + " may be missing"), reply);
        }
      } finally {
        service.close();
      }
    }
  }

  private String cluster() throws IOException {
    return Files.writeString(directory.resolve("cluster.conf"), """
        txn.keep_versions = 1h
        engine { wal_segment_size = 64KiB, reserve_size = 0 }
        metrics.listen_addr = "127.0.0.1:0"
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%d" }]
        regions = [{ id = 1, start_key = "", end_key = "", epoch { version = 1, conf_version = 1 },
          peers = [{ store_id = 1, peer_id = 101 }], leader_store_id = 1 }]
        """.formatted(FreePorts.free(FreePorts.STANDBY_OFFSET))).toString();
  }

  private RunningNode startStore(String file, String name) {
    return new RunningNode(new HoconTopologyReader().read(Path.of(file), Map.of(), PluginRegistry.installed())
        .withStoreId(1L).withDirectory(path(name)));
  }

  @Test
  void aClusterOnCopiesRefusesTheVersionsThatItHasNotIssued() throws IOException {
    String file = cluster();
    try (var node = startStore(file, "data")) {
      early = writeAndRead(node.store(), 1);
      InProcessLauncher.run("backup", "--config", file, "--to", path("early"));
    }
    copy("data", "back");
    try (var node = startStore(file, "data")) {
      late = writeAndRead(node.store(), 2);
      InProcessLauncher.run("backup", "--config", file, "--to", path("between"), "--after", path("early"));
      // It has no entry that could show its history.
      InProcessLauncher.run("backup", "--config", file, "--to", path("late"), "--after", path("between"));
    }
    try (var node = startStore(file, "back")) {
      long version = put(node.store(), 3);
      assertLost("backup", "--config", file, "--to", path("mixed"), "--after", path("late"));
      InProcessLauncher.run("backup", "--config", file, "--to", path("next"), "--after", path("early"));
      assertEnded(seek(node.store(), late));
      assertEquals(List.of(3), keys(seek(node.store(), early), version));
      assertLost("watch", "--config", file, "--limit", "1", "--from", String.valueOf(late.resolved()));
      InProcessLauncher.run("watch", "--config", file, "--limit", "1", "--from",
          Instant.ofEpochMilli(Timestamp.physicalMillis(late.resolved())).toString());
    }
  }

  /** One reader is away during the revert, and a client keeps the other open. */
  @Test
  void aClusterOnCopiesEndsItsFeedsOnce() throws IOException {
    assumeCreationTimes();
    String file = cluster();
    try (KvStore client = NoKV.fromConfig(Path.of(file))) {
      Feed open;
      try (var node = startStore(file, "data")) {
        writeAndRead(node.store(), 1);
        open = feed(client, "open");
        open.acknowledge(read(open, put(client, 1)));
      }
      copy("data", "back");
      try (var node = startStore(file, "data")) {
        writeAndRead(node.store(), 2);
      }
      try (var node = startStore(file, "back")) {
        put(node.store(), 3);
        assertEnded(feed(node.store(), "plain"));
        Await.until("the open feed ends", () -> open.nextAsync()
            .handle((_, error) -> error instanceof FeedEndedException).toCompletableFuture().join());
        assertEnded(open);
        assertThrows(FeedEndedException.class, () -> feed(client, "open"));
        node.store().dropFeed("plain");
        writeAndRead(node.store(), 4);
      }
    }
    try (var node = startStore(file, "back")) {
      assertEquals(List.of(5), keys(feed(node.store(), "plain"), put(node.store(), 5)));
    }
  }

  @Test
  void aClusterOnCheckpointsEndsItsFeedsOnce() throws IOException {
    String file = cluster();
    try (var node = startStore(file, "data")) {
      writeAndRead(node.store(), 1);
    }
    InProcessLauncher.run("checkpoint", "--config", file, "--store-id", "1", "--workdir", path("data"), "--name",
        "back");
    Files.move(directory.resolve("data/checkpoints/back"), directory.resolve("back"));
    try (var node = startStore(file, "data")) {
      awaitClock(writeAndRead(node.store(), 2).resolved());
    }
    try (var node = startStore(file, "back")) {
      put(node.store(), 3);
      assertEnded(feed(node.store(), "plain"));
      node.store().dropFeed("plain");
      writeAndRead(node.store(), 4);
    }
    try (var node = startStore(file, "back")) {
      assertEquals(List.of(5), keys(feed(node.store(), "plain"), put(node.store(), 5)));
    }
  }

  @Tag("long")
  @Test
  void aRecoveredOrRestoredClusterContinuesNoEarlierReader() throws IOException {
    String file = cluster();
    try (var node = startStore(file, "data")) {
      early = writeAndRead(node.store(), 1);
      InProcessLauncher.run("backup", "--config", file, "--to", path("early"));
    }
    InProcessLauncher.run("recover", "--config", file, "--store-id", "1", "--workdir", path("data"));
    try (var node = startStore(file, "data")) {
      long version = put(node.store(), 3);
      assertLost(node.store(), early.resolved());
      assertLost("backup", "--config", file, "--to", path("mixed"), "--after", path("early"));
      assertEnded(feed(node.store(), "plain"));
      assertEnded(seek(node.store(), early));
      assertEquals(List.of(3), keys(feed(node.store(), "in transactions"), version));
      assertEquals(List.of(1, 3), keys(feed(node.store(), "new"), version));
    }
    try (var node = startStore(file, "restored")) {
      InProcessLauncher.run("restore", "--config", file, path("early"));
      assertLost(node.store(), early.resolved());
      long version = put(node.store(), 4);
      assertEquals(List.of(4), keys(node.store().changes(FAMILY, KeyRange.ALL, version - 1), version));
      assertEquals(List.of(1, 4), keys(feed(node.store(), "new"), version));
    }
  }
}

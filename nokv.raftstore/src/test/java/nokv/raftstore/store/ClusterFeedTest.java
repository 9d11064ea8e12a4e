package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.txn.client.ClusterChangeSource;
import nokv.runtime.feed.ChangeSource;
import nokv.runtime.feed.Feeds;
import nokv.runtime.feed.LastStates;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Goal: a stream of changes has all of them, whatever the regions of its range are like. */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class ClusterFeedTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }

  private static long put(ScriptedCluster script, String key, byte[] value) {
    return script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, bytes(key), value)));
  }

  /** Returns the changes up to a version. */
  private static List<Change> read(ScriptedCluster script, ChangeStream stream, long version) {
    var changes = new ArrayList<Change>();
    ChangeBatch batch;
    do {
      batch = script.get(stream.nextAsync());
      changes.addAll(batch.changes());
    } while (batch.resolved() < version);
    return changes;
  }

  private static String text(Change change) {
    return new String(change.key(), StandardCharsets.US_ASCII) + ":" + text(change.previous()) + ">"
        + text(change.value());
  }

  private static String text(byte[] value) {
    return value == null ? "" : new String(value, StandardCharsets.US_ASCII);
  }

  @Test
  void aTransactionOverSeveralRegionsHasOneNumber() {
    var script = new ScriptedCluster(1, 3, "g", "p");
    long begin = put(script, "a", bytes("0"));
    for (int round = 1; round <= 2; round++) {
      var transaction = script.get(script.client.beginAsync(TransactionOptions.READ_WRITE));
      for (String key : List.of("a", "h", "z")) transaction.put(FAMILY, bytes(key), bytes("" + round));
      script.get(transaction.commitAsync());
    }
    long last = script.get(script.client.writeAsync(
        new WriteBatch().deleteRange(FAMILY, new KeyRange(bytes("b"), bytes("q")))));
    try (var stream = script.client.changes(FAMILY, KeyRange.ALL, begin, ChangeOption.PREVIOUS_VALUES)) {
      List<Change> changes = read(script, stream, last);
      assertEquals(List.of("a:0>1", "h:>1", "z:>1", "a:1>2", "h:1>2", "z:1>2", "h:2>"),
          changes.stream().map(ClusterFeedTest::text).toList());
      for (int i = 0; i < 6; i++) {
        assertEquals(changes.get(i / 3 * 3).transaction(), changes.get(i).transaction());
        assertNotEquals(changes.get(6).transaction(), changes.get(i).transaction());
      }
      assertNotEquals(changes.get(0).transaction(), changes.get(3).transaction());
    }
  }

  /** The key is between others, and its versions fill several pages. */
  @Test
  void aKeyCanHaveMoreVersionsThanAPage() {
    var script = new ScriptedCluster(2, 3, "m");
    long begin = put(script, "a", bytes("0"));
    put(script, "c", bytes("1"));
    for (int i = 0; i < 40; i++) put(script, "b", new byte[100_000 + i]);
    long last = put(script, "x", bytes("2"));
    try (var stream = script.client.changes(FAMILY, KeyRange.ALL, begin)) {
      List<Change> changes = read(script, stream, last);
      assertEquals(42, changes.size());
      var versions = changes.stream().filter(change -> change.key()[0] == 'b').map(change -> change.value().length)
          .toList();
      assertEquals(IntStream.range(100_000, 100_040).boxed().toList(), versions);
    }
  }

  @Test
  void aStreamFailsWhileARegionIsSilentAndThenContinues() {
    var script = new ScriptedCluster(3, 3, "m");
    long begin = put(script, "a", bytes("0"));
    try (var stream = script.client.changes(FAMILY, KeyRange.ALL, begin)) {
      long last = put(script, "z", bytes("1"));
      assertEquals(1, read(script, stream, last).size());
      script.partition(List.of(Set.of(1L), Set.of(2L), Set.of(3L)));
      script.pass(Duration.ofSeconds(2));
      // Only a request makes the sleeping leader step down.
      script.client.getAsync(FAMILY, bytes("a"));
      script.pass(Duration.ofSeconds(3));
      var failure = assertThrows(CompletionException.class, () -> {
        while (true) script.get(stream.nextAsync());
      });
      assertInstanceOf(UnavailableException.class, failure.getCause());
      script.cluster.network.brokenLinks.clear();
      last = put(script, "a", bytes("2"));
      assertEquals(List.of("a:>2"), read(script, stream, last).stream().map(ClusterFeedTest::text).toList());
    }
  }

  /** A request takes two to three milliseconds here, so a hundred in turn would take a quarter of a second. */
  @Test
  void aChangeInOneOfManyRegionsArrivesSoon() {
    String[] bounds = IntStream.range(100, 199).mapToObj(String::valueOf).toArray(String[]::new);
    var script = new ScriptedCluster(4, 1, bounds);
    script.cluster.network.delayMillis = 2;
    long begin = put(script, "1", bytes("0"));
    try (var stream = script.client.changes(FAMILY, KeyRange.ALL, begin)) {
      for (int i = 0; i < 5; i++) {
        var next = stream.nextAsync();
        script.pass(Duration.ofMillis(300));
        long began = script.cluster.world.nanos();
        long last = put(script, String.valueOf(110 + 20 * i), bytes("1"));
        assertEquals(1, script.get(next).changes().size());
        long millis = (script.cluster.world.nanos() - began) / 1_000_000;
        assertTrue(millis < 60, () -> "the change at " + last + " took " + millis + " ms");
      }
    }
  }

  @Test
  void changesGatherForALimitedTimeWhileWritesKeepComingButNotAfterAPause() {
    var script = new ScriptedCluster(5, 1, "m");
    try (var stream = script.client.changes(FAMILY, KeyRange.ALL, put(script, "a", bytes("0")))) {
      int batches = 0;
      var next = stream.nextAsync().toCompletableFuture();
      long end = script.cluster.world.nanos() + Duration.ofSeconds(2).toNanos();
      for (int i = 0; script.cluster.world.nanos() < end; i++) {
        var _ = script.client.writeAsync(new WriteBatch().put(FAMILY, bytes("a" + i), bytes("1")));
        script.pass(Duration.ofMillis(1));
        if (!next.isDone()) continue;
        batches++;
        next = stream.nextAsync().toCompletableFuture();
      }
      assertTrue(batches >= 18 && batches <= 28, batches + " batches in two seconds");
      while (!script.get(next).changes().isEmpty()) next = stream.nextAsync().toCompletableFuture();
      for (int i = 0; i < 5; i++) {
        next = stream.nextAsync().toCompletableFuture();
        long began = script.cluster.world.nanos();
        put(script, "b", bytes("1"));
        assertEquals(1, script.get(next).changes().size());
        long millis = (script.cluster.world.nanos() - began) / 1_000_000;
        assertTrue(millis < 50, "a single change took " + millis + " ms");
      }
    }
  }

  /** Reads batches for some time, and returns the last resolved version. */
  private static long idle(ScriptedCluster script, ChangeStream stream, Duration time) {
    long end = script.cluster.world.nanos() + time.toNanos();
    long resolved = 0;
    while (script.cluster.world.nanos() < end) resolved = script.get(stream.nextAsync()).resolved();
    return resolved;
  }

  @Test
  void anIdleStreamLetsRegionsSleepAndFollowsTheirLeadersAfterACrash() {
    var script = new ScriptedCluster(6, 3, "b", "c", "d", "e", "f", "g", "h", "i");
    try (var stream = script.client.changes(FAMILY, KeyRange.ALL, put(script, "a", bytes("0")))) {
      idle(script, stream, Duration.ofSeconds(6));
      var requests = new ArrayList<Request.CommandCase>();
      script.cluster.network.filter = (from, to, said) -> {
        if (from > 3 && said instanceof Request request) requests.add(request.getCommandCase());
        return false;
      };
      assertTrue(ageMillis(script, idle(script, stream, Duration.ofSeconds(10))) < 100);
      assertTrue(requests.size() <= 3 * 13, requests::toString);
      for (long region = 1; region <= 9; region++) assertTrue(script.peer(1, region).ticker.isAsleep());

      script.store(1).crash();
      script.cluster.network.breakConnections(1);
      var next = stream.nextAsync();
      script.runUntil("new leaders", () -> LongStream.rangeClosed(1, 9).allMatch(region -> script.leader(region) != 0));
      long moved = script.cluster.world.millis();
      script.get(next);
      while (Timestamp.physicalMillis(script.get(stream.nextAsync()).resolved()) < moved) {
        assertTrue(script.cluster.world.millis() - moved < 3_000);
      }
      assertTrue(script.cluster.world.millis() - moved < 3_000);

      next = stream.nextAsync();
      script.pass(Duration.ofMillis(300));
      put(script, "a", bytes("1"));
      long written = script.cluster.world.millis();
      assertEquals(1, script.get(next).changes().size());
      assertTrue(script.cluster.world.millis() - written < 50);
    }
  }

  private static long ageMillis(ScriptedCluster script, long version) {
    return script.cluster.world.millis() - Timestamp.physicalMillis(version);
  }

  /** The old leader sleeps, so it does not notice that it is cut off. It answers before the others. */
  @Test
  void aDeposedLeaderCannotConfirmThatNothingHasChanged() {
    var script = new ScriptedCluster(7, 3);
    try (var stream = script.client.changes(FAMILY, KeyRange.ALL, put(script, "a", bytes("0")))) {
      idle(script, stream, Duration.ofSeconds(5));
      script.partition(List.of(Set.of(1L), Set.of(2L, 3L)));
      script.elect(2, 1, (from, to, said) -> to == 1 && said instanceof Request request && !request.hasFindChanges()
          || from > 1 && said instanceof Response response && response.getFindChanges().getPeersCount() > 0
              && response.getFindChanges().getPeers(0).hasLed());
      long last = put(script, "b", bytes("1"));
      assertEquals(List.of("b:>1"), read(script, stream, last).stream().map(ClusterFeedTest::text).toList());
      assertTrue(script.peer(1, 1).leads());
    }
  }

  @Test
  void theWritesBetweenTwoSnapshotsAreTheLastStatesInTheOrderOfTheKeys() {
    var script = new ScriptedCluster(8, 1, "g", "p");
    put(script, "h", bytes("0"));
    Snapshot earlier = script.get(script.client.snapshotAsync());
    put(script, "z", bytes("1"));
    for (int i = 1; i <= 3; i++) put(script, "b", bytes("" + i));
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, bytes("a"), bytes("1"), 1)));
    script.get(script.client.writeAsync(new WriteBatch().deleteRange(FAMILY, KeyRange.prefix(bytes("h")))));
    Snapshot later = script.get(script.client.snapshotAsync());
    var source = new ClusterChangeSource(script.client);
    var writes = new ArrayList<String>();
    new LastStates(KeyRange.ALL, later.timestamp(),
        rest -> script.get(source.read(FAMILY, rest, earlier.timestamp(), later, ChangeSource.Detail.LAST_VERSION)))
        .forEachRemaining(write -> writes.add(write instanceof WriteBatch.Put put
            ? text(put.key()) + "=" + text(put.value())
            : text(((WriteBatch.Delete) write).key())));
    assertEquals(List.of("a", "b=3", "h", "z=1"), writes);
  }

  /** Method: one item loses its elements, and another one its head too. */
  @Test
  void onlyAReaderThatAsksForItIsSparedTheDeletedElementsOfAnItem() {
    var script = new ScriptedCluster(8, 1, "g");
    var items = new WriteBatch();
    for (String name : List.of("a", "b")) {
      items.put(ColumnFamily.REDIS, bytes(name + "\0\1\0\0"), bytes("head"));
      for (int i = 0; i < 100; i++) items.put(ColumnFamily.REDIS, bytes(name + "\0\1\0\1" + i), bytes("element"));
    }
    script.get(script.client.writeAsync(items));
    script.store(script.leader(1)).store.recentWrites().want();
    Snapshot earlier = script.get(script.client.snapshotAsync());
    script.get(script.client.writeAsync(new WriteBatch()
        .deleteRange(ColumnFamily.REDIS, KeyRange.prefix(bytes("a\0\1\0\1")))
        .deleteRange(ColumnFamily.REDIS, KeyRange.prefix(bytes("b\0\1\0")))));
    Snapshot later = script.get(script.client.snapshotAsync());
    var source = new ClusterChangeSource(script.client);
    for (boolean skips : new boolean[] {false, true}) {
      var states = new LastStates(KeyRange.ALL, later.timestamp(),
          (rest, detail) -> script.get(source.read(ColumnFamily.REDIS, rest, earlier.timestamp(), later, detail)));
      if (skips) states.skipDeletedTails();
      var writes = new ArrayList<WriteBatch.Write>();
      states.forEachRemaining(writes::add);
      assertEquals(skips ? 101 : 201, writes.size());
    }
  }

  /**
   * Counts what the stores send. Each interruption loses a batch that was not acknowledged, up to 1 MiB. {@code
   * -Dnokv.copy_mib} is the size of the data.
   */
  @Tag("long")
  @Test
  void aFirstCopyThatIsInterruptedTenTimesReadsLittleMoreThanTheData() {
    int entries = Integer.getInteger("nokv.copy_mib", 160) * 16;
    var script = new ScriptedCluster(9, 1, "2", "4", "6", "8");
    for (int i = 0; i < entries; i++) put(script, i % 10 + "-" + i, new byte[64 << 10]);
    var sent = new AtomicLong();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Response response) sent.addAndGet(response.getScan().getSerializedSize());
      return false;
    };
    var feeds = new Feeds(SteppingStore.of(script.client, script::get), new ClusterChangeSource(script.client),
        script.cluster.world.start().environment());
    var copied = new HashSet<String>();
    for (int run = 1; run <= 11; run++) {
      try (Feed feed = feeds.open("copy", FAMILY, KeyRange.ALL)) {
        while (copied.size() < (long) entries * run / 11) {
          ChangeBatch batch = script.get(feed.nextAsync());
          batch.changes().forEach(change -> copied.add(text(change.key())));
          feed.acknowledge(batch);
        }
        script.get(feed.nextAsync());
      }
    }
    double read = (double) sent.get() / ((long) entries << 16);
    System.out.printf("the copy has read %.3f times the data%n", read);
    assertTrue(read >= 1 && read <= 1.1, read + " times the data");
  }
}

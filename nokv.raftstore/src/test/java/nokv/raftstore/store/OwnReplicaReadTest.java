package nokv.raftstore.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Commit;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.SplitRegion;
import nokv.raftstore.txn.client.RaftStore;
import nokv.runtime.fetch.FetchWaits;
import nokv.runtime.fetch.FollowerReplica;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a follower reads its own replica, shows every acknowledged write, and never waits long for that replica.
 * Method: a client in the process of store 2 reads in {@link MemoryOnly}, where a request to the leader would throw.
 */
@Execution(ExecutionMode.CONCURRENT)
final class OwnReplicaReadTest {
  private final ScriptedCluster script = new ScriptedCluster(1, 3, store -> Map.of("leaders", "together"));
  private final RaftStore follower = script.readingFollower(2);

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  private CompletionStage<Long> put(String key, String value) {
    return script.client.writeAsync(new WriteBatch().put(ColumnFamily.DEFAULT, bytes(key), bytes(value)));
  }

  private Snapshot snapshot() {
    return script.get(follower.snapshotAsync());
  }

  private static String readHere(Reader reader, String key) {
    return new String(MemoryOnly.call(() -> reader.get(bytes(key))), UTF_8);
  }

  private static String scanHere(Reader reader, String from, String to) {
    var range = new KeyRange(bytes(from), bytes(to));
    return MemoryOnly.call(() -> values(reader.scan(ColumnFamily.DEFAULT, range, Direction.FORWARD)));
  }

  private String readAnywhere(Reader reader, String key) {
    return new String(script.get(reader.getAsync(ColumnFamily.DEFAULT, bytes(key))), UTF_8);
  }

  private boolean isReadable() {
    return follower.unwrap(FollowerReplica.class).orElseThrow().isReadable();
  }

  private static void assertAsksLeader(Runnable read) {
    assertEquals(RerunException.Reason.REMOTE_MISS, assertThrows(RerunException.class, read::run).reason());
  }

  @Test
  void bothFollowersOfABusyLeaderShowEachWriteAtOnce() {
    RaftStore other = script.readingFollower(3);
    for (int i = 0; i < 200; i++) {
      script.get(put("a", "v" + i));
      try (Snapshot snapshot = script.get((i % 2 == 0 ? follower : other).snapshotAsync())) {
        assertEquals("v" + i, readHere(snapshot, "a"));
        assertEquals("v" + i, scanHere(snapshot, "a", "b"));
      }
    }
  }

  @Test
  void transactionsThatWaitShareARequestButNoTimestamp() {
    var requests = new AtomicInteger();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && request.hasSafeIndex()) requests.incrementAndGet();
      return false;
    };
    var begun = Stream.generate(() -> follower.beginAsync(TransactionOptions.READ_WRITE)).limit(50).toList();
    assertEquals(50, begun.stream().map(each -> script.get(each).startTimestamp()).distinct().count());
    assertEquals(2, requests.get());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 1000})
  void onlyReadsOfItsKeysWaitForACommitInProgress(int keys) {
    script.get(put("a0", "old"));
    script.get(put("b", "other"));
    script.pass(Duration.ofMillis(200));
    for (SimulatedStore store : script.cluster.stores) store.slowLog(Duration.ofMillis(40));
    var batch = new WriteBatch();
    for (int i = 0; i < keys; i++) batch.put(ColumnFamily.DEFAULT, bytes("a" + i), bytes("new"));
    var commit = script.client.writeAsync(batch).toCompletableFuture();
    script.pass(Duration.ofMillis(10));
    Snapshot snapshot = snapshot();
    assertFalse(commit.isDone());
    assertEquals("other", readHere(snapshot, "b"));
    assertEquals("other", scanHere(snapshot, "b", "c"));
    assertThrows(RerunException.class, () -> scanHere(snapshot, "A", "c"));
    RerunException pending = assertThrows(RerunException.class, () -> readHere(snapshot, "a0"));
    assertEquals(RerunException.Reason.PENDING_COMMIT, pending.reason());
    script.get(pending.fetch());
    assertEquals("new", readHere(snapshot, "a0"));
  }

  @Test
  void aFollowerWhoseLogHangsAsksTheLeaderUntilItHasCaughtUp() {
    script.store(2).hangLog(true);
    script.get(put("a", "1"));
    long began = script.cluster.world.nanos();
    for (int i = 0; i < 5; i++) assertEquals("1", readAnywhere(snapshot(), "a"));
    assertTrue(script.cluster.world.nanos() - began < 50_000_000, "only the first read waits, and briefly");
    assertFalse(isReadable());
    script.store(2).hangLog(false);
    script.runUntil("a successful probe", this::isReadable);
    assertEquals("1", readHere(snapshot(), "a"));
  }

  @Test
  void aPrimaryThatGivesNoSafeIndexAnswersTheReadsItself() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasSafeIndex();
    script.get(put("a", "1"));
    assertEquals("1", readAnywhere(snapshot(), "a"));
    assertFalse(isReadable());
  }

  @Test
  void aLockedKeyIsReadAtTheLeader() {
    script.get(put("a", "old"));
    script.get(put("b", "other"));
    lock("a");
    Snapshot snapshot = snapshot();
    assertAsksLeader(() -> readHere(snapshot, "a"));
    assertAsksLeader(() -> scanHere(snapshot, "a", "c"));
    assertEquals("other", readHere(snapshot, "b"));
  }

  /** A follower could apply that commit before the leader does, and show it. */
  @Test
  void theLeaderDoesNotReadPastALockWhoseCommitIsUnderWay() {
    script.get(put("a", "old"));
    Commit.Builder commit = lock("a").setCommitVersion(script.get(script.cluster.oracle.next()));
    for (SimulatedStore store : script.cluster.stores) store.slowLog(Duration.ofMillis(40));
    script.router.send(bytes("a"), Request.newBuilder().setCommit(commit));
    script.pass(Duration.ofMillis(10));
    assertEquals("new", readAnywhere(script.client, "a"));
  }

  private Commit.Builder lock(String name) {
    Key key = new RegionOrderedKey(0, bytes(name)).toProto();
    long start = script.get(script.cluster.oracle.next());
    script.get(script.router.send(bytes(name), Request.newBuilder().setPrewrite(Prewrite.newBuilder()
        .addMutations(Mutation.newBuilder().setKey(key).setValue(ByteString.copyFromUtf8("new"))).setPrimary(key)
        .setStartVersion(start).setLockTtlMillis(60_000))));
    return Commit.newBuilder().addKeys(key).setStartVersion(start);
  }

  @Test
  void aSnapshotBelowTheSafePointOfTheFollowerIsReadAtTheLeader() {
    script.get(put("a", "1"));
    Snapshot snapshot = snapshot();
    script.get(script.store(2).store.safePoint().raise(snapshot.timestamp() + 1));
    assertAsksLeader(() -> readHere(snapshot, "a"));
    assertAsksLeader(() -> scanHere(snapshot, "a", "b"));
    assertEquals("1", readAnywhere(snapshot, "a"));
  }

  @Test
  void bothHalvesOfASplitAreReadHere() {
    script.get(put("a", "1"));
    script.cluster.administer(1, region -> Request.newBuilder().setSplitRegion(SplitRegion.newBuilder()
        .setKey(ByteString.copyFromUtf8("m")).setNewRegionId(9).addAllNewPeerIds(List.of(91L, 92L, 93L))));
    script.get(put("z", "2"));
    assertEquals("2", readAnywhere(snapshot(), "z"));
    script.runUntil("a successful probe", this::isReadable);
    Snapshot snapshot = snapshot();
    assertEquals("12", readHere(snapshot, "a") + readHere(snapshot, "z"));
    assertAsksLeader(() -> scanHere(snapshot, "a", "zz"));
  }

  @ParameterizedTest
  @EnumSource
  void aCursorContinuesAtTheLeaderWhenItsReplicaIsErased(Direction direction) {
    for (String key : List.of("a", "b", "c", "d")) script.get(put(key, key));
    Cursor cursor = snapshot().scan(ColumnFamily.DEFAULT, KeyRange.ALL, direction);
    for (int i = 0; i < 2; i++) assertTrue(MemoryOnly.call(cursor::next));
    eraseReplica("a");
    String rest = waiting(() -> values(cursor));

    assertEquals(direction == Direction.FORWARD ? "cd" : "ba", rest);
    assertFalse(isReadable());
  }

  private void eraseReplica(String withKey) {
    Peer removed = script.peer(2, 1).self();
    script.cluster.administer(1, region -> Request.newBuilder()
        .setChangePeer(ChangePeer.newBuilder().setChange(ChangePeer.Change.REMOVE).setPeer(removed)));
    script.runUntil("the erasure", () -> script.store(2).engine.find(0, bytes(withKey), Timestamp.MAX) == null);
  }

  @ParameterizedTest
  @CsvSource({"FORWARD, 0", "FORWARD, 64", "FORWARD, 65", "FORWARD, 130", "REVERSE, 1", "REVERSE, 65", "REVERSE, 70"})
  void theLeaderContinuesAfterASeekAndAnyNumberOfEntries(Direction direction, int passed) {
    List<String> keys = IntStream.range(100, 250).mapToObj(i -> "k" + i).toList();
    for (String key : keys) script.get(put(key, key));
    List<String> ordered = direction == Direction.FORWARD ? keys : keys.reversed();
    Cursor cursor = snapshot().scan(ColumnFamily.DEFAULT, KeyRange.ALL, direction);
    assertTrue(MemoryOnly.call(cursor::next));
    cursor.seek(bytes(ordered.get(5)));
    for (int i = 0; i < passed; i++) assertTrue(MemoryOnly.call(cursor::next));
    eraseReplica("k100");

    assertEquals(String.join("", ordered.subList(5 + passed, keys.size())), waiting(() -> values(cursor)));
  }

  @ParameterizedTest
  @CsvSource({"true, true, 1", "true, false, 1", "true, true, 1000", "false, true, 1", "false, false, 1000"})
  void onlyAWriterAsksTheLeaderInsteadOfWaitingForTheDisk(boolean writes, boolean scans, int valueBytes) {
    String value = "v".repeat(valueBytes);
    script.get(put("a", value));
    // Keeps the key out of the blocks that a start reads.
    for (int i = 0; i < 200; i++) script.get(put("z" + i + "z".repeat(100), ""));
    RaftStore cold = restartWithColdDisk();
    Reader reader = writes
        ? script.get(cold.beginAsync(TransactionOptions.READ_WRITE))
        : script.get(cold.snapshotAsync());
    AtomicInteger requests = countReadRequests();

    assertEquals(value, waiting(() -> scans
        ? values(reader.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD))
        : new String(reader.get(bytes("a")), UTF_8)));

    assertEquals(writes, requests.get() > 0);
  }

  @Test
  void openReadersContinueAtTheLeaderWhenTheDiskHangs() {
    for (String key : List.of("a", "b", "c")) script.get(put(key, key));
    Snapshot snapshot = snapshot();
    Cursor cursor = snapshot.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD);
    assertTrue(cursor.next());
    SimulatedStore slow = script.store(2);
    slow.environment.metrics().remove("cache.fetch_millis");
    slow.environment.metrics().registerGauge("cache.fetch_millis", () -> script.cluster.world.nanos() / 1_000_000);

    for (int i = 0; i < 2; i++) {
      script.pass(Duration.ofSeconds(2));
      slow.store.diskMonitor().measure();
    }
    slow.store.diskMonitor().onPrimaryAnswer(true);

    AtomicInteger requests = countReadRequests();
    assertEquals("bc", waiting(() -> values(cursor)));
    assertTrue(requests.get() > 0);
    assertAsksLeader(() -> readHere(snapshot, "a"));
    assertFalse(isReadable());
    assertEquals("reads-forwarded", slow.environment.events().after(0).getLast().kind());
  }

  private RaftStore restartWithColdDisk() {
    SimulatedStore store = script.store(3);
    script.settle();
    script.get(store.engine.flush());
    store.crash(1);
    store.hasPageCache = false;
    store.start();
    return script.readingFollower(3);
  }

  private AtomicInteger countReadRequests() {
    var requests = new AtomicInteger();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && (request.hasGet() || request.hasScan())) requests.incrementAndGet();
      return false;
    };
    return requests;
  }

  /** Runs blocking reads, and the simulation while they wait. */
  private String waiting(Supplier<String> reads) {
    return new FetchWaits(() -> script.pass(Duration.ofMillis(100)), () -> {}).observe(reads);
  }

  private static String values(Cursor cursor) {
    try (cursor) {
      var values = new StringBuilder();
      while (cursor.next()) values.append(new String(cursor.value(), UTF_8));
      return values.toString();
    }
  }
}

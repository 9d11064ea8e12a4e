package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.raft.Message;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.TransactionCursor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a client learns the correct outcome of its transaction, and no reader sees a part of it, for every kind of
 * commit. Method: a {@link ScriptedCluster} that drops certain requests or responses.
 */
@Execution(ExecutionMode.CONCURRENT)
class TransactionCommitTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] A = {'a'};
  private static final byte[] Z = {'z'};
  private static final byte[] ONE = {1};

  private static WriteBatch both() {
    return new WriteBatch().put(FAMILY, A, ONE).put(FAMILY, Z, ONE);
  }

  private static List<byte[]> read(ScriptedCluster script) {
    return script.get(script.client.multiGetAsync(FAMILY, List.of(A, Z)));
  }

  private static boolean isPrewriteOfZ(Object said) {
    return said instanceof Request request
        && request.getPrewrite().getMutationsList().stream()
            .anyMatch(mutation -> mutation.getKey().getKey().byteAt(0) == 'z');
  }

  @Test
  void aCommitOverTwoRegionsIsVisibleAfterOneRound() {
    var script = new ScriptedCluster(1, 3, "m");
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasCommit();
    long version = script.get(script.client.writeAsync(both()));
    long asked = script.cluster.world.nanos();
    for (byte[] value : read(script)) assertArrayEquals(ONE, value);
    assertTrue(script.cluster.world.nanos() - asked < Duration.ofMillis(500).toNanos(),
        "the reader waited for a transaction that was already finished");
    for (byte[] key : List.of(A, Z)) {
      assertEquals(version, Objects.requireNonNull(script.get(script.client.getEntryAsync(FAMILY, key))).version());
    }
    script.settle();
  }

  @Test
  void locksShowTheCommitIfTheLastResponseIsLost() {
    var script = new ScriptedCluster(2, 3, "m");
    var lost = new AtomicInteger();
    script.cluster.network.filter = (from, to, said) -> said instanceof Response response && response.hasPrewrite()
        && lost.incrementAndGet() > 0;
    long version = script.get(script.client.writeAsync(both()));
    assertTrue(lost.get() > 1);
    assertEquals(version, Objects.requireNonNull(script.get(script.client.getEntryAsync(FAMILY, Z))).version());
    script.settle();
  }

  @Test
  void nothingIsCommittedIfALockIsMissing() {
    var script = new ScriptedCluster(3, 3, "m");
    script.cluster.network.filter = (from, to, said) -> isPrewriteOfZ(said);
    var transaction = script.get(script.client.beginAsync(TransactionOptions.READ_WRITE));
    transaction.put(FAMILY, A, ONE);
    transaction.put(FAMILY, Z, ONE);
    var failed = assertThrows(CompletionException.class, () -> script.get(transaction.commitAsync()));
    assertTrue(failed.getCause() instanceof UnavailableException, failed::toString);
    script.cluster.network.filter = null;
    for (byte[] value : read(script)) assertNull(value);
    script.settle();
  }

  /** On a slow disk, the syncs of the losers would leave a contended key no time for a winner. */
  @Test
  void aConflictInOnePhaseWritesNothingAndALateCopyFailsToo() {
    var script = new ScriptedCluster(4, 3);
    var loser = script.get(script.client.beginAsync(TransactionOptions.READ_WRITE));
    loser.put(FAMILY, A, Z);
    script.get(script.client.writeAsync(both()));
    var sent = new ArrayList<Request>();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && request.hasPrewrite()) sent.add(request);
      return false;
    };
    long leader = script.leader(1);
    long lastIndex = script.peer(leader, 1).node.lastIndex();
    var failed = assertThrows(CompletionException.class, () -> script.get(loser.commitAsync()));
    assertTrue(failed.getCause() instanceof ConflictException, failed::toString);
    Response late = script.get(script.cluster.network.of(97).call(leader, sent.getLast(), Duration.ofSeconds(1)));
    assertTrue(late.getPrewrite().getErrors(0).hasConflict(), late::toString);
    assertEquals(lastIndex, script.peer(leader, 1).node.lastIndex());
    assertArrayEquals(ONE, read(script).getFirst());
  }

  @Test
  void aRepeatedOnePhaseCommitAfterASplitReturnsTheSameVersion() {
    var script = new ScriptedCluster(4, 3);
    var done = new AtomicBoolean();
    script.cluster.network.filter = (from, to, said) -> {
      if (!(said instanceof Response response) || !response.hasPrewrite()) return false;
      done.set(true);
      return true;
    };
    var commit = script.client.writeAsync(both());
    script.runUntil("the commit", done::get);
    script.cluster.administer(1, region -> RegionChangeTest.split("m", 9, 91L, 92L, 93L));
    script.cluster.network.filter = null;
    long version = script.get(commit);
    for (byte[] key : List.of(A, Z)) {
      assertEquals(version, Objects.requireNonNull(script.get(script.client.getEntryAsync(FAMILY, key))).version());
    }
    script.settle();
  }

  @ParameterizedTest
  @CsvSource({"b, false", "z, true"})
  void serializableCommitsTakeOnePhaseWithinARegionAndNeverSkipTheirReads(String read, boolean twoPhases) {
    var script = new ScriptedCluster(6, 3, "m");
    var commits = new AtomicInteger();
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasCommit()
        && commits.incrementAndGet() < 0;
    byte[] key = {(byte) read.charAt(0)};
    for (boolean changed : new boolean[] {true, false}) {
      var transaction = script.get(script.client.beginAsync(TransactionOptions.SERIALIZABLE));
      script.get(transaction.getAsync(FAMILY, key));
      transaction.put(FAMILY, A, ONE);
      if (changed) {
        script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, key, ONE)));
        var failed = assertThrows(CompletionException.class, () -> script.get(transaction.commitAsync()));
        assertTrue(failed.getCause() instanceof ConflictException, failed::toString);
        assertNull(read(script).getFirst());
      } else {
        script.get(transaction.commitAsync());
        assertArrayEquals(ONE, read(script).getFirst());
      }
    }
    assertEquals(twoPhases, commits.get() > 0);
    script.settle();
  }

  @Test
  void aReaderOfARangeLearnsOfItsConflictWhileAnotherCommitIsPendingThere() {
    var script = new ScriptedCluster(6, 3);
    var transaction = script.get(script.client.beginAsync(TransactionOptions.SERIALIZABLE));
    readEmptyRange(transaction, FAMILY, new KeyRange(A, Z));
    transaction.put(FAMILY, Z, ONE);
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, ONE)));
    script.cluster.network.filter = (from, to, said) -> said instanceof Message.Append;
    var pending = script.client.writeAsync(new WriteBatch().put(FAMILY, new byte[] {'b'}, ONE)).toCompletableFuture();
    script.pass(Duration.ofMillis(20));
    var failed = assertThrows(CompletionException.class, () -> script.get(transaction.commitAsync()));
    assertTrue(failed.getCause() instanceof ConflictException, failed::toString);
    assertFalse(pending.isDone());
  }

  /** A real cursor would block the simulation. */
  private void readEmptyRange(Transaction transaction, ColumnFamily family, KeyRange range) {
    Footprint footprint = transaction.unwrap(Footprint.class).orElseThrow();
    var empty = (Cursor) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {Cursor.class},
        (proxy, method, arguments) -> false);
    try (var cursor = new TransactionCursor(empty, footprint.writes(), () -> {}, 0, family.id(), range,
        Direction.FORWARD, footprint.reads())) {
      assertFalse(cursor.next());
    }
  }

  /** @param end of the range that is read; beyond "m", the commit takes two phases */
  @ParameterizedTest
  @CsvSource({"c, element, false", "z, element, false", "c, range, false", "z, absent, false", "c, head, true",
      "z, head, true", "c, all, true"})
  void aReaderOfHeadsConflictsOnlyWithWhatItCanSee(char end, String deleted, boolean conflicts) {
    var script = new ScriptedCluster(6, 3, "m");
    ColumnFamily redis = ColumnFamily.REDIS;
    byte[] head = {'b', 0, 1, 0, 0};
    byte[] element = {'b', 0, 1, 0, 5, 7};
    script.get(script.client.writeAsync(new WriteBatch().put(redis, head, ONE).put(redis, element, ONE)));
    var transaction = script.get(script.client.beginAsync(TransactionOptions.SERIALIZABLE));
    transaction.unwrap(Footprint.class).orElseThrow().reads().keepHeads();
    readEmptyRange(transaction, redis, new KeyRange(A, new byte[] {(byte) end}));
    transaction.put(FAMILY, A, ONE);
    script.get(script.client.writeAsync(switch (deleted) {
      case "element" -> new WriteBatch().delete(redis, element);
      case "range" -> new WriteBatch().deleteRange(redis, KeyRange.prefix(element));
      case "absent" -> new WriteBatch().delete(redis, new byte[] {'b', 0, 1, 1, 0});
      case "head" -> new WriteBatch().delete(redis, head);
      default -> new WriteBatch().deleteRange(redis, KeyRange.ALL);
    }));
    assertEquals(conflicts, script.get(transaction.commitAsync().handle((version, failure) -> failure != null)));
    script.settle();
  }

  @Test
  void theHistoryShowsThatAnAbsentKeyHasExisted() {
    var script = new ScriptedCluster(7, 3, "m");
    long before = script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, new byte[] {'b'}, ONE)));
    long flushed = script.get(script.client.writeAsync(new WriteBatch().deleteRange(FAMILY, KeyRange.ALL)));
    assertFalse(script.get(script.client.wasChanged(FAMILY, A, before, flushed)));
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, ONE)));
    long deleted = script.get(script.client.writeAsync(new WriteBatch().delete(FAMILY, A)));
    long now = script.get(script.client.snapshotAsync()).timestamp();
    assertTrue(script.get(script.client.wasChanged(FAMILY, A, before, now)));
    assertFalse(script.get(script.client.wasChanged(FAMILY, A, deleted, now)));
  }

  @Test
  void moreKeysThanALockShouldNameAreCommittedInTwoPhases() {
    var script = new ScriptedCluster(5, 3, "m");
    var asynchronous = new AtomicInteger();
    var commits = new AtomicInteger();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && request.getPrewrite().getAsyncCommit()) asynchronous.incrementAndGet();
      if (said instanceof Request request && request.hasCommit()) commits.incrementAndGet();
      return false;
    };
    var batch = both();
    for (int i = 0; i < 300; i++) batch.put(FAMILY, new byte[] {'b', (byte) (i >> 8), (byte) i}, ONE);
    script.get(script.client.writeAsync(batch));
    assertEquals(0, asynchronous.get());
    assertTrue(commits.get() > 0);
    for (byte[] value : read(script)) assertArrayEquals(ONE, value);
    script.settle();
  }

  /** The refusal of a write outside a transaction depends on the leader's timestamps, so a delayed copy can pass. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWriteThatWasRefusedTakesEffectOnceEvenIfADelayedCopyCommits(boolean copyIsFirst) {
    var script = new ScriptedCluster(4, 3);
    var held = new ArrayList<Request>();
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasPrewrite()
        && held.isEmpty() && held.add(request);
    var write = script.client.writeAsync(new WriteBatch().put(FAMILY, A, ONE));
    script.runUntil("the first copy", () -> !held.isEmpty());
    // This write gets a version that the oracle has not reached when the next copy arrives, so that one is refused.
    Network other = script.cluster.network.of(97);
    Request.Builder newer = held.getFirst().toBuilder();
    long start = script.get(script.cluster.oracle.next());
    long ahead = start + Timestamp.of(3100, 0);
    newer.getPrewriteBuilder().setStartVersion(start).setMinCommitVersion(ahead).getMutationsBuilder(0)
        .setValue(ByteString.copyFrom(Z));
    script.get(other.call(1, newer.build(), Duration.ofSeconds(1)));
    var isRefused = new AtomicBoolean();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Response response && response.getPrewrite().getErrorsCount() > 0) isRefused.set(true);
      return copyIsFirst && said instanceof Request request
          && (request.hasBatchRollback() || request.hasCheckTxnStatus());
    };
    script.runUntil("the refusal", isRefused::get);
    if (!copyIsFirst) script.get(write);
    script.runUntil("that version", () -> script.get(script.cluster.oracle.next()) > ahead);
    script.get(script.get(script.client.snapshotAsync()).getAsync(FAMILY, Z));
    long late = script.get(other.call(1, held.getFirst(), Duration.ofSeconds(1))).getPrewrite().getCommitVersion();
    script.cluster.network.filter = null;
    long version = script.get(write);
    assertEquals(copyIsFirst ? version : 0, late);
    assertEquals(version, Objects.requireNonNull(script.get(script.client.getEntryAsync(FAMILY, A))).version());
  }
}

package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.Counter;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.store.SimulatedNetwork.NetworkLink;
import nokv.spi.EventLog;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a cluster whose disks are all full still reads, elects leaders and removes data, and then writes again. Method:
 * a client fills the small disks of a simulated cluster.
 */
@Tag("extended")
final class FullClusterTest {
  private static final ColumnFamily DATA = ColumnFamily.DEFAULT;
  private static final int VALUE_BYTES = 8000;
  private static final long DISK_BYTES = 8 << 20;

  private enum Cause {
    WRITES, WRITES_AND_RESTART, ANOTHER_PROGRAM
  }

  private final ScriptedCluster script = new ScriptedCluster(3, 3, "h");
  private int keys;

  /** Returns the failure; null = there was none. */
  private Throwable outcome(CompletionStage<?> write) {
    return script.get(write.handle((version, error) -> error == null ? null : Stages.cause(error)));
  }

  private static byte[] key(int number) {
    return ((number % 2 == 0 ? "a" : "z") + number).getBytes();
  }

  private Throwable add() {
    var value = new byte[VALUE_BYTES];
    script.cluster.world.random().nextBytes(value);
    Throwable failure = outcome(script.client.writeAsync(new WriteBatch().put(DATA, key(keys), value)));
    if (failure == null) keys++;
    return failure;
  }

  /** Replaces a value in each region by a shorter one, as a pop does. */
  private Throwable shorten(int first, boolean marked) {
    Transaction transaction = script.get(script.client.beginAsync(TransactionOptions.READ_WRITE));
    for (int i = first; i < first + 2; i++) transaction.put(DATA, key(i), new byte[1]);
    if (marked) transaction.unwrap(Footprint.class).orElseThrow().markAsRemoval();
    return outcome(transaction.commitAsync());
  }

  private void fill() {
    for (int refusals = 0; refusals < 5;) {
      assertTrue(keys < 5000, "the disks never fill");
      Throwable failure = add();
      assertTrue(failure == null || failure instanceof DiskFullException, String.valueOf(failure));
      refusals = failure == null ? 0 : refusals + 1;
      // That is twice the reserve of these disks in a second.
      if (refusals < 5) script.pass(Duration.ofMillis(refusals == 0 ? 16 : 3000));
    }
  }

  /** Removals may use up their space before the safe point has passed the first of them. */
  private void retry(Supplier<Throwable> removal) {
    for (int seconds = 0; removal.get() instanceof Throwable failure; seconds++) {
      assertInstanceOf(DiskFullException.class, failure);
      assertTrue(seconds < 60, failure.getMessage());
      moveSafePoint();
      script.pass(Duration.ofSeconds(1));
    }
  }

  /** Stands for placement, which needs a write for it. */
  private void moveSafePoint() {
    assertNull(outcome(script.client.writeAsync(new WriteBatch().put(ColumnFamily.REDIS_SYSTEM, key(0), key(0)))));
    for (SimulatedStore store : script.cluster.stores) {
      if (store.isUp()) store.engine.retain(KeyRange.ALL, store.engine.maxVersion());
    }
  }

  @ParameterizedTest
  @EnumSource(Cause.class)
  void removalsAreAcceptedAndFreeTheDisks(Cause cause) {
    script.cluster.stores.forEach(store -> store.limitDisk(DISK_BYTES));
    if (cause == Cause.ANOTHER_PROGRAM) {
      while (keys < 200) assertNull(add());
      script.pass(Duration.ofSeconds(10));
      script.cluster.stores.forEach(store -> store.limitDisk(0));
    }
    fill();
    if (cause == Cause.WRITES_AND_RESTART) {
      for (SimulatedStore store : script.cluster.stores) store.crash(1);
      for (SimulatedStore store : script.cluster.stores) store.start();
      script.pass(Duration.ofSeconds(10));
      fill();
    }
    assertEquals(VALUE_BYTES, script.get(script.client.getAsync(DATA, key(0))).length);
    assertInstanceOf(DiskFullException.class, shorten(0, false));
    for (int i = 0; i + 2 < keys; i += 3) {
      int first = i;
      retry(() -> shorten(first, true));
      retry(() -> outcome(script.client.writeAsync(new WriteBatch().delete(DATA, key(first + 2)))));
    }
    moveSafePoint();
    script.pass(Duration.ofSeconds(30));
    for (int i = 0; i < 20; i++) assertNull(add());
    assertEquals(1, script.get(script.client.getAsync(DATA, key(0))).length);
    assertNull(script.get(script.client.getAsync(DATA, key(2))));
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 60})
  void consumersLeaveRoomForTheMoveOfTheSafePointHoweverFastTheyAre(int keysInBatch) {
    script.cluster.stores.forEach(store -> store.limitDisk(DISK_BYTES));
    // The tombstone of a long key is as large as the entry that it hides.
    var stored = new ArrayDeque<byte[]>();
    for (int refusals = 0; refusals < 5;) {
      var key = new byte[500];
      script.cluster.world.random().nextBytes(key);
      ByteBuffer.wrap(key).put(key(stored.size() / 1000)[0]).putInt(stored.size());
      boolean added = outcome(script.client.writeAsync(new WriteBatch().put(DATA, key, new byte[1]))) == null;
      if (added) stored.add(key);
      refusals = added ? 0 : refusals + 1;
      script.pass(Duration.ofMillis(added ? 1 : 3000));
    }
    for (int moves = 0; !stored.isEmpty(); moves++) {
      assertTrue(moves < 40, stored.size() + " keys are left");
      for (int refusals = 0; refusals < 20 && !stored.isEmpty();) {
        var batch = new WriteBatch();
        stored.stream().limit(keysInBatch).forEach(key -> batch.delete(DATA, key));
        if (outcome(script.client.writeAsync(batch)) instanceof Throwable failure) {
          assertInstanceOf(DiskFullException.class, failure);
          assertNull(
              outcome(script.client.writeAsync(new WriteBatch().put(ColumnFamily.REDIS_SYSTEM, key(0), key(0)))));
          script.pass(Duration.ofSeconds(1));
          refusals++;
        } else {
          for (int i = 0; i < keysInBatch; i++) stored.poll();
        }
      }
      moveSafePoint();
    }
    script.pass(Duration.ofSeconds(30));
    assertNull(add());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void refusedWritesTakeNoSpace(int regions) {
    script.cluster.stores.forEach(store -> store.limitDisk(DISK_BYTES));
    fill();
    Counter logged = script.store(1).environment.metrics().counter("wal.bytes");
    long before = logged.getCount();
    for (int i = 0; i < 200; i++) {
      var batch = new WriteBatch();
      for (int k = 0; k < regions; k++) batch.put(DATA, Arrays.copyOf(key(k), 1000 + i), key(k));
      assertInstanceOf(DiskFullException.class, outcome(script.client.writeAsync(batch)));
    }
    assertTrue(logged.getCount() - before < 1000, logged.getCount() - before + " bytes were logged");
  }

  @Test
  void aRefusedTransactionLeavesNoLockInARegionThatHasAcceptedItsPart() {
    script.cluster.stores.forEach(store -> store.limitDisk(DISK_BYTES));
    fill();
    var batch = new WriteBatch().delete(DATA, key(0)).put(DATA, key(1), new byte[VALUE_BYTES]);
    assertInstanceOf(DiskFullException.class, outcome(script.client.writeAsync(batch)));
    assertEquals(VALUE_BYTES, script.get(script.client.getAsync(DATA, key(0))).length);
    // A lock would delay the delete until it has expired.
    var delete = script.client.writeAsync(new WriteBatch().delete(DATA, key(0))).toCompletableFuture();
    script.pass(Duration.ofSeconds(1));
    assertTrue(delete.isDone() && !delete.isCompletedExceptionally(), delete::toString);
  }

  @Test
  void aFollowerThatRestartsCatchesUpFromTheLog() {
    script.cluster.stores.forEach(store -> store.limitDisk(DISK_BYTES));
    fill();
    long away = script.leader(1) % 3 + 1;
    long peerId = script.peer(away, 1).peerId;
    script.store(away).crash(1);
    deleteHalf();
    script.store(away).start();
    script.runUntil("it has caught up", () -> Stream.of(1L, 2L)
        .allMatch(id -> script.peer(away, id).appliedIndex() == script.peer(away % 3 + 1, id).appliedIndex()));
    assertEquals(peerId, script.peer(away, 1).peerId);
  }

  @Test
  void aFollowerThatCannotStoreTheDeletesGivesUpItsCopy() {
    SimulatedStore small = script.store(3);
    small.limitDisk(4 << 20);
    while (small.store.disk.problem() == null) assertNull(add());
    for (int i = 0; i < 50; i++) assertNull(add());
    script.pass(Duration.ofMinutes(2));
    assertEquals(3, script.region(1).getPeersCount(), "an erasure would not help yet");
    deleteHalf();
    for (int second = 0; second < 60; second++) {
      moveSafePoint();
      script.pass(Duration.ofSeconds(1));
    }
    assertTrue(script.region(1).getPeersCount() + script.region(2).getPeersCount() < 6);
    assertNull(small.store.disk.problem());
  }

  /** Compactions make equal disks differ. Method: the safe point moves only after a removal was refused. */
  @Test
  void removalsDoNotUseUpTheLogOfALeaderWithLessRoomThanTheOthers() {
    script.cluster.stores.forEach(store -> store.limitDisk(DISK_BYTES));
    fill();
    long term = script.peer(1, 1).node.term();
    script.store(1).limitDisk(0);
    for (int i = 0; i < 400; i++) {
      var batch = new WriteBatch().delete(DATA, key(2 * i));
      for (int absent = 0; absent < 10; absent++) batch.delete(DATA, ("b" + i + absent + "-".repeat(200)).getBytes());
      retry(() -> outcome(script.client.writeAsync(batch)));
    }
    assertEquals(term, script.peer(1, 1).node.term());
  }

  private void deleteHalf() {
    for (int i = 0; i < keys / 2; i++) {
      byte[] key = key(i);
      retry(() -> outcome(script.client.writeAsync(new WriteBatch().delete(DATA, key))));
    }
  }

  @Test
  void aFullMinorityStopsNoWrites() {
    SimulatedStore full = script.store(3);
    full.limitDisk(4 << 20);
    while (full.store.disk.problem() == null) assertNull(add());
    for (int second = 0; second < 10; second++) {
      script.pass(Duration.ofSeconds(1));
      assertNull(add());
      assertFalse(full.store.disk.space.isLacking());
    }
  }

  @Test
  void aLeaderWithSpaceReportsThatItRefusesWritesAndWhy() {
    script.store(3).crash(1);
    script.store(2).limitDisk(DISK_BYTES);
    fill();
    assertInstanceOf(DiskFullException.class, outcome(script.client.writeAsync(new WriteBatch().put(key(0), key(0)))));
    script.pass(Duration.ofSeconds(1));
    assertEquals(1, script.leader(1));
    Store leader = script.store(1).store;
    String stats = leader.stats().toString();
    assertTrue(stats.contains("full stores: [2], absent stores: [3]"), stats);
    assertTrue(stats.contains("refused within the last 30 s"), "the warning outlasts its cause, and says so");
    script.store(2).freeDisk();
    script.pass(Duration.ofSeconds(60));
    assertEquals(Map.of(), leader.stats());
    assertEquals(List.of("writes-accepted", "writes-refused"), script.store(1).environment.events().after(0).stream()
        .map(EventLog.Event::kind).filter(kind -> kind.startsWith("writes-")).limit(2).toList());
  }

  @Test
  void aBatchWhoseKeysAreRefusedAfterItsRangeWasDeletedDoesNotClaimToHaveHadNoEffect() {
    script.cluster.stores.forEach(store -> store.limitDisk(DISK_BYTES));
    fill();
    var range = KeyRange.prefix(key(0));
    assertInstanceOf(DiskFullException.class, outcome(script.client.writeAsync(
        new WriteBatch().deleteRange(DATA, range).put(DATA, key(2), new byte[10 * VALUE_BYTES]))));
    assertNotNull(script.get(script.client.getAsync(DATA, key(0))));
    assertInstanceOf(OutcomeUnknownException.class, outcome(script.client.writeAsync(
        new WriteBatch().deleteRange(DATA, range).put(DATA, key(1), new byte[10 * VALUE_BYTES]))));
    assertNull(script.get(script.client.getAsync(DATA, key(0))));
  }

  /** The disk is still far above the floor at which a leader leaves in any case. */
  @Test
  void aFullLeaderThatHearsOnlyOneFollowerMakesWayForTheOthers() {
    script.cluster.network.brokenLinks.addAll(List.of(new NetworkLink(1, 3), new NetworkLink(3, 1)));
    script.store(1).limitDisk(DISK_BYTES);
    for (int refusals = 0; script.leader(1) <= 1; script.pass(Duration.ofMillis(100))) {
      refusals = add() == null ? 0 : refusals + 1;
      assertTrue(refusals < 100, "the leader stays");
    }
    assertNull(add());
    script.cluster.network.brokenLinks.clear();
  }

  @Test
  void aFullStoreAndOneWithSpaceRemoveDataWithoutTheThird() {
    script.store(3).crash(1);
    script.store(2).limitDisk(DISK_BYTES);
    fill();
    retry(() -> shorten(0, true));
    script.store(2).freeDisk();
    script.pass(Duration.ofSeconds(10));
    assertNull(add());
  }
}

package nokv.txn.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.OutcomeUnknownException;
import nokv.api.ReadOnlyException;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.TransactionTooLargeException;
import nokv.api.WriteBatch;
import nokv.conformance.InMemoryEngine;
import nokv.spi.txn.CommitDeadline;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The store's guarantees one by one: visibility, conflicts with commits in flight, expiry, limits, closing. */
final class LocalStoreTest {
  private final ManualEnvironment world = new ManualEnvironment();
  private final InMemoryEngine engine = new InMemoryEngine();
  private ManualEnvironment.Opened opened = world.open(engine);
  private KvStore store = opened.store();

  @AfterEach
  void close() {
    engine.makeVisible();
    opened.close();
  }

  private void openWith(Map<String, Object> options) {
    opened.close();
    opened = world.open(engine, options);
    store = opened.store();
  }

  // Changes

  @Test
  void theChangesSinceASnapshotLeadToTheLaterOne() {
    for (String key : List.of("a", "b", "c", "d")) store.put(bytes(key), bytes("old"));
    try (Snapshot earlier = store.snapshot()) {
      store.put(bytes("a"), bytes("between"));
      store.put(bytes("a"), bytes("new"));
      store.delete(bytes("b"));
      store.deleteRange(ColumnFamily.DEFAULT, new KeyRange(bytes("c"), bytes("d")));
      store.put(ColumnFamily.DEFAULT, bytes("e"), bytes("short"), Duration.ofMillis(1));
      world.advance(Duration.ofMillis(1));
      store.put(ColumnFamily.of(20, "other"), bytes("f"), bytes("1"));
      try (Snapshot later = store.snapshot()) {
        store.put(bytes("d"), bytes("too late"));
        var changes = new ArrayList<String>();
        for (WriteBatch.Write write : later.changesSince(earlier, ColumnFamily.DEFAULT, KeyRange.ALL)) {
          changes.add(write instanceof WriteBatch.Put put
              ? new String(put.key(), UTF_8) + "=" + new String(put.value(), UTF_8)
              : new String(((WriteBatch.Delete) write).key(), UTF_8));
        }
        assertEquals(List.of("a=new", "b", "c", "e"), changes);
        assertThrows(InvalidArgumentException.class,
            () -> earlier.changesSince(later, ColumnFamily.DEFAULT, KeyRange.ALL));
      }
    }
  }

  @Test
  void aSlowLoopKeepsItsStateAndAnAbandonedOneFailsInsteadOfMixingStates() {
    for (long key = 0; key < 100; key++) store.put(Codec.LONG.encode(key), bytes("old"));
    var loop = store.entries(ColumnFamily.DEFAULT, KeyRange.ALL).iterator();
    for (long key = 0; key < 100; key++) store.put(Codec.LONG.encode(key), bytes("new"));
    for (int i = 0; i < 30; i++) {
      world.advance(Duration.ofSeconds(29));
      engine.compact(KeyRange.ALL);
      assertArrayEquals(bytes("old"), loop.next().value());
    }
    for (int i = 0; i < 65; i++) world.advance(Duration.ofSeconds(1));
    engine.compact(KeyRange.ALL);
    assertThrows(SnapshotTooOldException.class,
        () -> loop.forEachRemaining(entry -> assertArrayEquals(bytes("old"), entry.value())));
  }

  // Time to live

  @Test
  void anEntryIsReadableUntilTheMillisecondItExpires() {
    store.put(ColumnFamily.DEFAULT, bytes("b"), bytes("2"), Duration.ofSeconds(5));
    world.advance(Duration.ofMillis(4999));
    assertArrayEquals(bytes("2"), store.get(bytes("b")));
    world.advance(Duration.ofMillis(1));
    assertNull(store.get(bytes("b")));
    assertNull(store.getEntry(ColumnFamily.DEFAULT, bytes("b")));
  }

  @Test
  void anIdleStoreThatKeepsVersionsDropsExpiredEntriesAfterThatTime() {
    openWith(Map.of("keep_versions", "1m"));
    store.put(ColumnFamily.DEFAULT, bytes("b"), bytes("2"), Duration.ofSeconds(5));
    for (int left : new int[] {1, 0}) {
      world.advance(Duration.ofSeconds(40));
      engine.compact(KeyRange.ALL);
      assertEquals(left, engine.size());
    }
  }

  @Test
  void timeToLiveIgnoresClockSteps() {
    var keys = List.of("before", "after", "within");
    for (int seconds : new int[] {-3600, 3600, -60, 60, 86_400}) {
      store.put(ColumnFamily.DEFAULT, bytes("before"), bytes("1"), Duration.ofSeconds(100));
      world.stepWallClock(Duration.ofSeconds(seconds));
      store.put(ColumnFamily.DEFAULT, bytes("after"), bytes("1"), Duration.ofSeconds(100));
      try (var transaction = store.begin()) {
        transaction.put(ColumnFamily.DEFAULT, bytes("within"), bytes("1"), Duration.ofSeconds(100));
        transaction.commit();
      }
      world.advance(Duration.ofSeconds(99));
      for (String key : keys) assertNotNull(store.get(bytes(key)), key + ", " + seconds);
      world.advance(Duration.ofSeconds(2));
      for (String key : keys) assertNull(store.get(bytes(key)), key + ", " + seconds);
    }
  }

  @Test
  void timeToLiveContinuesThroughARestart() {
    store.put(ColumnFamily.DEFAULT, bytes("before"), bytes("1"), Duration.ofSeconds(2));
    openWith(Map.of());
    store.put(ColumnFamily.DEFAULT, bytes("after"), bytes("1"), Duration.ofSeconds(2));
    world.advance(Duration.ofMillis(1_900));
    assertNotNull(store.get(bytes("before")));
    assertNotNull(store.get(bytes("after")));
    world.advance(Duration.ofMillis(200));
    assertNull(store.get(bytes("before")));
    assertNull(store.get(bytes("after")));
  }

  /** By then the newest visible version is hours old. */
  @Test
  void transactionsReadAtThePresentDuringTheFirstWriteForHours() {
    store.put(ColumnFamily.DEFAULT, bytes("lock"), bytes("1"), Duration.ofSeconds(3));
    world.advance(Duration.ofHours(5));
    engine.delayVisibility();
    var write = store.writeAsync(new WriteBatch().put(bytes("a"), bytes("1")));
    try (var transaction = store.begin()) {
      assertNull(transaction.get(bytes("lock")), "it expired hours ago");
      assertNull(transaction.get(bytes("a")));
      transaction.put(ColumnFamily.DEFAULT, bytes("lock"), bytes("2"), Duration.ofSeconds(3));
      var commit = transaction.commitAsync();
      engine.makeVisible();
      value(write);
      value(commit);
    }
    assertEquals("2", text(store.get(bytes("lock"))));
  }

  /** While an earlier commit waits for the disk, a new attempt would still see the entry, and be late again. */
  @Test
  void aCommitPastItsDeadlineConflictsOnceNewTransactionsSeeTheExpiry() {
    long expiry = store.now() + 500;
    store.put(ColumnFamily.DEFAULT, bytes("session"), bytes("1"), expiry);
    engine.delayVisibility();
    var slow = store.writeAsync(new WriteBatch().put(bytes("a"), bytes("1")));
    world.advance(Duration.ofMillis(499));
    var inTime = renewing("other", expiry).commitAsync();
    Transaction renewal = renewing("session", expiry);
    world.advance(Duration.ofMillis(1));
    var late = renewal.commitAsync().toCompletableFuture();
    assertFalse(late.isDone());
    engine.makeVisible();
    value(slow);
    value(inTime);
    assertThrows(ConflictException.class, () -> Stages.await(late));
    assertNull(store.get(bytes("session")));
    assertThrows(ConflictException.class, renewing("session", expiry)::commit);
  }

  private Transaction renewing(String key, long expiry) {
    Transaction transaction = store.begin();
    transaction.put(bytes(key), bytes("2"));
    transaction.unwrap(CommitDeadline.class).orElseThrow().commitBefore(expiry);
    return transaction;
  }

  /** Snapshots cannot pass a commit that waits for the disk, so a plain read must not pass it either. */
  @Test
  void allReadsAgreeAboutAnExpiryWhileACommitIsInFlight() {
    store.put(ColumnFamily.DEFAULT, bytes("lock"), bytes("1"), Duration.ofSeconds(1));
    engine.delayVisibility();
    var write = store.writeAsync(new WriteBatch().put(bytes("a"), bytes("1")));
    world.advance(Duration.ofSeconds(2));
    String seen = text(store.get(bytes("lock")));
    assertEquals(seen, text(store.multiGet(ColumnFamily.DEFAULT, List.of(bytes("lock"))).getFirst()));
    try (var transaction = store.begin()) {
      assertEquals(seen, text(transaction.get(bytes("lock"))));
    }
    engine.makeVisible();
    value(write);
    assertNull(store.get(bytes("lock")));
  }

  @Test
  void aCommitInTheMillisecondOfAnExpiryDoesNotBringTheEntryBack() {
    store.put(ColumnFamily.DEFAULT, bytes("lock"), bytes("1"), Duration.ofMillis(100));
    world.advance(Duration.ofMillis(100));
    assertNull(store.get(bytes("lock")));
    engine.delayVisibility();
    var write = store.writeAsync(new WriteBatch().put(bytes("a"), bytes("1")));
    try (var snapshot = store.snapshot()) {
      assertNull(snapshot.get(bytes("lock")));
    }
    engine.makeVisible();
    value(write);
  }

  // Commits in flight

  @Test
  void aBatchInFlightIsInvisibleToConcurrentSnapshots() {
    store.put(bytes("a"), bytes("1"));
    engine.delayVisibility();
    var write = store.writeAsync(new WriteBatch().put(bytes("a"), bytes("2")));
    assertFalse(write.toCompletableFuture().isDone());
    assertEquals("1", text(store.get(bytes("a"))));
    try (var snapshot = store.snapshot()) {
      assertEquals("1", text(snapshot.get(bytes("a"))));
      engine.makeVisible();
      assertEquals("2", text(store.get(bytes("a"))));
      assertEquals("1", text(snapshot.get(bytes("a"))));
      assertTrue(value(write) > snapshot.timestamp());
    }
  }

  @Test
  void keyArraysCanBeReusedDuringAnAsyncRead() {
    var tasks = new ArrayDeque<Runnable>();
    try (var waiting = new ManualEnvironment(tasks::add).open(new InMemoryEngine())) {
      waiting.store().writeAsync(new WriteBatch().put(bytes("a"), bytes("1")));
      while (!tasks.isEmpty()) tasks.remove().run();
      byte[] key = bytes("a");
      var one = waiting.store().getAsync(ColumnFamily.DEFAULT, key);
      var entry = waiting.store().getEntryAsync(ColumnFamily.DEFAULT, key);
      var several = waiting.store().multiGetAsync(ColumnFamily.DEFAULT, List.of(key));
      var old = waiting.store().getAtAsync(ColumnFamily.DEFAULT, key, Long.MAX_VALUE);
      key[0] = 'b';
      while (!tasks.isEmpty()) tasks.remove().run();
      assertEquals("1", text(value(one)));
      assertEquals("1", text(value(entry).value()));
      assertEquals("1", text(value(several).getFirst()));
      assertEquals("1", text(value(old).value()));
    }
  }

  @Test
  void timestampsOfSnapshotsNeverGoBack() {
    try (var before = store.snapshot()) {
      engine.delayVisibility();
      var write = store.writeAsync(new WriteBatch().put(bytes("a"), bytes("1")));
      try (var during = store.snapshot()) {
        assertTrue(during.timestamp() >= before.timestamp());
        engine.makeVisible();
        assertTrue(value(write) > during.timestamp());
        assertNull(during.get(bytes("a")));
      }
    }
  }

  @Test
  void aTransactionConflictsWithABatchInFlightOnItsKeyAndNotWithOthers() {
    var touched = begin();
    var untouched = begin();
    touched.put(bytes("a"), bytes("mine"));
    untouched.put(bytes("c"), bytes("mine"));
    engine.delayVisibility();
    store.writeAsync(new WriteBatch().put(bytes("a"), bytes("theirs")).put(bytes("b"), bytes("theirs")));
    assertInstanceOf(ConflictException.class, failure(touched.commitAsync()));
    var commit = untouched.commitAsync();
    engine.makeVisible();
    assertTrue(value(commit) > 0);
  }

  /** No transaction was open when the batch got its version, so the sequencer has not recorded its keys. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aTransactionConflictsWithABatchThatWasInFlightWhenItBegan(boolean stillInFlight) {
    store.put(bytes("y"), bytes("1"));
    engine.delayVisibility();
    store.writeAsync(new WriteBatch().put(bytes("a"), bytes("theirs")).deleteRange(ColumnFamily.DEFAULT,
        new KeyRange(bytes("m"), bytes("n"))));
    var conflicting = new ArrayList<Transaction>();
    for (String key : List.of("a", "m1")) {
      Transaction writer = begin();
      writer.put(bytes(key), bytes("mine"));
      Transaction reader = store.begin(TransactionOptions.SERIALIZABLE);
      assertNull(reader.get(bytes(key)));
      reader.put(bytes("of the reader of " + key), bytes("mine"));
      conflicting.addAll(List.of(writer, reader));
    }
    Transaction untouched = store.begin(TransactionOptions.SERIALIZABLE);
    assertEquals("1", text(untouched.get(bytes("y"))));
    untouched.put(bytes("z"), bytes("mine"));
    if (!stillInFlight) engine.makeVisible();
    for (Transaction each : conflicting) assertInstanceOf(ConflictException.class, failure(each.commitAsync()));
    var commit = untouched.commitAsync();
    engine.makeVisible();
    assertTrue(value(commit) > 0);
  }

  @Test
  void aTransactionConflictsWithARangeDeleteThatCoversItsKey() {
    var inFlight = begin();
    var visible = begin();
    var outside = begin();
    inFlight.put(bytes("b"), bytes("1"));
    visible.put(bytes("b"), bytes("2"));
    outside.put(bytes("x"), bytes("3"));
    engine.delayVisibility();
    store.writeAsync(new WriteBatch().deleteRange(ColumnFamily.DEFAULT, new KeyRange(bytes("a"), bytes("c"))));
    assertInstanceOf(ConflictException.class, failure(inFlight.commitAsync()));
    engine.makeVisible();
    assertThrows(ConflictException.class, visible::commit);
    outside.commit();
  }

  @Test
  void serializableTransactionsConflictWithWritesIntoScannedRanges() {
    store.put(bytes("b"), bytes("1"));
    store.put(bytes("m"), bytes("1"));
    for (boolean inFlight : new boolean[] {true, false}) {
      for (String phantom : List.of("a", "b", "c", "m", "n")) {
        var reader = store.begin(TransactionOptions.SERIALIZABLE);
        try (Cursor cursor = reader.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD)) {
          assertTrue(cursor.next());
          assertTrue(cursor.next());
          assertEquals("m", text(cursor.key()));
        }
        reader.put(bytes("z"), bytes("1"));
        engine.delayVisibility();
        store.writeAsync(new WriteBatch().put(bytes(phantom), bytes("2")));
        if (!inFlight) engine.makeVisible();
        var commit = reader.commitAsync();
        engine.makeVisible();
        if (phantom.equals("n")) assertTrue(value(commit) > 0, "the cursor had not come to n");
        else assertInstanceOf(ConflictException.class, failure(commit), phantom);
        store.write(new WriteBatch().delete(bytes("a")).delete(bytes("c")).delete(bytes("n")).delete(bytes("z")));
      }
    }
  }

  @Test
  void aFailedBatchDoesNotBlockLaterSnapshots() {
    engine.failWrites(new DiskFullException("full"));
    var failed = begin();
    failed.put(bytes("a"), bytes("1"));
    assertThrows(DiskFullException.class, failed::commit);
    assertThrows(DiskFullException.class, () -> store.put(bytes("a"), bytes("1")));
    engine.failWrites(null);
    var again = begin();
    again.put(bytes("a"), bytes("2"));
    assertTrue(again.commit() > again.startTimestamp());
  }

  @Test
  void aWriteDuringWhichTheLogFailsHasAnUnknownOutcome() {
    engine.failWrites(new ReadOnlyException("the sync failed"));
    for (boolean async : new boolean[] {false, true}) {
      var transaction = begin();
      transaction.put(bytes("a"), bytes("1"));
      if (async) assertInstanceOf(OutcomeUnknownException.class, failure(transaction.commitAsync()));
      else assertThrows(OutcomeUnknownException.class, transaction::commit);
    }
    var batch = new WriteBatch().put(ColumnFamily.DEFAULT, bytes("a"), bytes("1"));
    assertInstanceOf(OutcomeUnknownException.class, failure(store.writeAsync(batch)));
    assertThrows(OutcomeUnknownException.class, () -> store.write(batch));
    assertThrows(OutcomeUnknownException.class, () -> store.put(bytes("a"), bytes("1")));
    assertThrows(OutcomeUnknownException.class, () -> store.delete(bytes("a")));
    assertThrows(OutcomeUnknownException.class, () -> store.deleteRange(ColumnFamily.DEFAULT, KeyRange.ALL));
  }

  // Managed transactions

  @Test
  void aManagedTransactionReadsAndWritesAtTheCallersVersions() {
    long base = store.put(bytes("a"), bytes("1"));
    long later = base + (1L << 40);
    var transaction = store.begin(TransactionOptions.managed(base));
    transaction.put(bytes("a"), bytes("2"));
    assertThrows(InvalidArgumentException.class, transaction::commit);
    assertInstanceOf(InvalidArgumentException.class, failure(transaction.commitAt(base)));
    assertEquals(later, value(transaction.commitAt(later)));
    assertEquals("2", text(store.get(bytes("a"))));
    try (var snapshot = store.snapshot()) {
      assertTrue(snapshot.timestamp() >= later);
    }
    assertTrue(store.put(bytes("a"), bytes("3")) > later, "later versions are above the caller's");
    assertEquals("3", text(store.get(bytes("a"))));
    var stale = store.begin(TransactionOptions.managed(base + 1));
    stale.put(bytes("a"), bytes("4"));
    assertInstanceOf(ConflictException.class, failure(stale.commitAt(base + 2)));
  }

  @Test
  void aManagedTransactionThatStartedBeforeARestartStillConflicts() {
    openWith(Map.of("keep_versions", "1h"));
    long base = store.put(bytes("a"), bytes("1"));
    store.put(bytes("a"), bytes("2"));
    store.put(bytes("b"), bytes("1"));
    openWith(Map.of("keep_versions", "1h"));
    var stale = store.begin(TransactionOptions.managed(base));
    stale.put(bytes("a"), bytes("3"));
    assertInstanceOf(ConflictException.class, failure(stale.commitAt(base + (1L << 30))));
    var fine = store.begin(TransactionOptions.managed(base));
    fine.put(bytes("c"), bytes("3"));
    assertEquals(base + (1L << 30), value(fine.commitAt(base + (1L << 30))));
  }

  // Old versions

  @Test
  void unneededVersionsAreDroppedAndReadingThemFails() {
    long first = store.put(bytes("a"), bytes("1"));
    try (var snapshot = store.snapshot()) {
      store.put(bytes("a"), bytes("2"));
      store.put(bytes("a"), bytes("3"));
      world.advance(Duration.ofSeconds(3));
      engine.compact(KeyRange.ALL);
      assertEquals(3, engine.size(), "above the snapshot all versions stay");
      assertEquals("1", text(snapshot.get(bytes("a"))));
      assertThrows(SnapshotTooOldException.class, () -> store.getAt(ColumnFamily.DEFAULT, bytes("a"), first - 1));
    }
    world.advance(Duration.ofSeconds(3));
    engine.compact(KeyRange.ALL);
    assertEquals(1, engine.size());
    assertThrows(SnapshotTooOldException.class, () -> store.getAt(ColumnFamily.DEFAULT, bytes("a"), first));
    assertThrows(SnapshotTooOldException.class, () -> store.begin(TransactionOptions.managed(first)));
  }

  @Test
  void versionsStayReadableForAsLongAsTheOptionSays() {
    openWith(Map.of("keep_versions", "10s"));
    long first = store.put(bytes("a"), bytes("1"));
    world.advance(Duration.ofMillis(500));
    store.put(bytes("a"), bytes("2"));
    world.advance(Duration.ofSeconds(8));
    engine.compact(KeyRange.ALL);
    assertEquals("1", text(store.getAt(ColumnFamily.DEFAULT, bytes("a"), first).value()));
    openWith(Map.of("keep_versions", "10s"));
    assertEquals("1", text(store.getAt(ColumnFamily.DEFAULT, bytes("a"), first).value()), "also after a restart");
    openWith(Map.of("keep_versions", "0s"));
    assertThrows(SnapshotTooOldException.class, () -> store.getAt(ColumnFamily.DEFAULT, bytes("a"), first));
    openWith(Map.of("keep_versions", "10s"));
    assertThrows(SnapshotTooOldException.class, () -> store.getAt(ColumnFamily.DEFAULT, bytes("a"), first),
        "what a shorter setting let go does not come back");
  }

  @Test
  void anIncrementalBackupIsRefusedIfVersionsMayBeMissing() {
    long first = store.put(bytes("a"), bytes("1"));
    store.delete(bytes("a"));
    world.advance(Duration.ofSeconds(5));
    var refused = assertThrows(SnapshotTooOldException.class, () -> store.backup(Path.of("backup"),
        first + 1, bytes -> {}));
    assertTrue(refused.getMessage().contains("take a full backup"), refused.getMessage());
  }

  /** Returns false if the store lacks versions for a backup. This engine refuses only later, when it has to write. */
  private boolean canBackUpFrom(long version) {
    var refusal = assertThrows(RuntimeException.class, () -> store.backup(Path.of("backup"), version, bytes -> {}));
    if (refusal instanceof SnapshotTooOldException) return false;
    assertInstanceOf(InvalidArgumentException.class, refusal);
    return true;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aBackupOfAnIdleStoreCanBeContinuedForTheKeptTimeAfterTheNextWrite(boolean restarts) {
    Map<String, Object> options = Map.of("keep_versions", "1m");
    openWith(options);
    long early = store.put(bytes("a"), bytes("0"));
    long evening = store.put(bytes("a"), bytes("1"));
    world.advance(Duration.ofMinutes(5));
    if (restarts) openWith(options);
    store.delete(bytes("a"));
    world.advance(Duration.ofSeconds(50));
    store.put(bytes("b"), bytes("1"));
    world.advance(Duration.ofSeconds(2));
    if (restarts) openWith(options);
    assertTrue(canBackUpFrom(evening + 1));
    assertFalse(canBackUpFrom(early + 1));
    assertFalse(canBackUpFrom(evening + 2), "no backup of this store ends within a pause");
    world.advance(Duration.ofSeconds(20));
    assertFalse(canBackUpFrom(evening + 1));
  }

  @Test
  void aBackupFromAFutureVersionIsRefused() {
    long first = store.put(bytes("a"), bytes("1"));
    long future = first + (1L << 40);
    var refused = assertThrows(InvalidArgumentException.class,
        () -> store.backup(Path.of("backup"), future,
            bytes -> {}));
    assertTrue(refused.getMessage().contains("after the present"), refused.getMessage());
  }

  @Test
  void anExpiredSnapshotIsEndedAndPinsNothing() {
    openWith(Map.of("max_snapshot_age", "1m"));
    store.put(bytes("a"), bytes("1"));
    var snapshot = store.snapshot();
    var transaction = begin();
    transaction.put(bytes("b"), bytes("1"));
    var cursor = snapshot.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD);
    store.put(bytes("a"), bytes("2"));
    world.advance(Duration.ofSeconds(59));
    assertEquals("1", text(snapshot.get(bytes("a"))));
    world.advance(Duration.ofSeconds(3));
    assertThrows(SnapshotTooOldException.class, () -> snapshot.get(bytes("a")));
    assertThrows(SnapshotTooOldException.class, cursor::next);
    assertThrows(SnapshotTooOldException.class, transaction::commit);
    engine.compact(KeyRange.ALL);
    assertEquals(1, engine.size());
    assertEquals(0, figure("open"));
    cursor.close();
    snapshot.close();
    transaction.close();
  }

  // Reading own writes

  @Test
  void aCursorSeesTheWritesOfTheMomentItWasOpened() {
    store.write(new WriteBatch().put(bytes("a"), bytes("1")).put(bytes("c"), bytes("1")).put(bytes("e"), bytes("1")));
    try (var transaction = begin()) {
      transaction.put(bytes("b"), bytes("2"));
      transaction.delete(bytes("c"));
      try (Cursor cursor = transaction.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.REVERSE)) {
        transaction.put(bytes("d"), bytes("3"));
        transaction.delete(bytes("b"));
        assertEquals("e b a", keys(cursor));
      }
      try (Cursor cursor = transaction.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD)) {
        assertEquals("a d e", keys(cursor));
      }
    }
    assertEquals("1", text(store.get(bytes("c"))), "rolled back");
  }

  @Test
  void arraysPassedToATransactionCanBeReused() {
    byte[] key = bytes("a");
    byte[] value = bytes("1");
    try (var transaction = begin()) {
      transaction.put(key, value);
      key[0] = 'x';
      value[0] = 'x';
      transaction.get(bytes("a"))[0] = 'y';
      transaction.commit();
    }
    assertEquals("1", text(store.get(bytes("a"))));
  }

  // Limits and closing

  @Test
  void valuesAboveALimitAreRefused() {
    byte[] longKey = new byte[KvStore.MAX_KEY_BYTES + 1];
    for (Reader reader : List.of(store, store.snapshot(), begin())) {
      assertThrows(InvalidArgumentException.class, () -> reader.get(ColumnFamily.DEFAULT, longKey));
      assertInstanceOf(InvalidArgumentException.class, failure(reader.getAsync(ColumnFamily.DEFAULT, longKey)));
    }
    assertThrows(InvalidArgumentException.class, () -> store.put(longKey, bytes("1")));
    assertThrows(InvalidArgumentException.class, () -> store.put(ColumnFamily.DEFAULT, bytes("a"), bytes("1"), -1));
    assertThrows(InvalidArgumentException.class, () -> store.put(ColumnFamily.DEFAULT, bytes("a"), bytes("1"),
        Duration.ZERO));
    assertInstanceOf(InvalidArgumentException.class, failure(store.writeAsync(new WriteBatch().delete(longKey))));
    assertThrows(InvalidArgumentException.class, () -> store.begin(TransactionOptions.READ_ONLY)
        .put(bytes("a"), bytes("1")));
    store.put(new byte[KvStore.MAX_KEY_BYTES], new byte[0]);
    assertNotNull(store.get(new byte[KvStore.MAX_KEY_BYTES]));
  }

  @Test
  void aTransactionCanCommitAfterAWriteAboveTheLimitWasRefused() {
    openWith(Map.of("max_transaction_size", "2KiB"));
    var transaction = begin();
    transaction.put(bytes("a"), new byte[1000]);
    assertThrows(TransactionTooLargeException.class, () -> transaction.put(bytes("b"), new byte[1000]));
    transaction.put(bytes("a"), new byte[1100]);
    transaction.commit();
    assertEquals(1100, store.get(bytes("a")).length);
    assertThrows(TransactionTooLargeException.class, () -> store.write(new WriteBatch().put(bytes("a"), new byte[1500])
        .put(bytes("b"), new byte[1500])));
    store.put(bytes("large"), new byte[5000]);
  }

  @Test
  void afterCloseEverythingIsClosed() {
    store.put(bytes("a"), bytes("1"));
    var snapshot = store.snapshot();
    var transaction = begin();
    var cursor = store.scan(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD);
    store.close();
    for (Reader reader : List.of(store, snapshot, transaction)) {
      assertThrows(ClosedException.class, () -> reader.get(bytes("a")));
      assertInstanceOf(ClosedException.class, failure(reader.getAsync(ColumnFamily.DEFAULT, bytes("a"))));
    }
    assertThrows(ClosedException.class, cursor::next);
    assertThrows(ClosedException.class, transaction::commit);
    assertThrows(ClosedException.class, () -> store.put(bytes("a"), bytes("1")));
    assertInstanceOf(ClosedException.class, failure(store.writeAsync(new WriteBatch().put(bytes("a"), bytes("1")))));
    assertInstanceOf(ClosedException.class, failure(store.snapshotAsync()));
    assertInstanceOf(ClosedException.class, failure(store.beginAsync(TransactionOptions.READ_WRITE)));
    cursor.close();
    snapshot.close();
    transaction.close();
    store.close();
  }

  @Test
  void asyncMethodsRunNothingOnTheCallersThread() {
    var tasks = new ArrayDeque<Runnable>();
    var queued = new ManualEnvironment(tasks::add);
    try (var other = queued.open(new InMemoryEngine())) {
      var begun = other.store().beginAsync(TransactionOptions.READ_WRITE);
      assertFalse(begun.toCompletableFuture().isDone(), "the first ceiling is not stored yet");
      for (Runnable task; (task = tasks.poll()) != null;) task.run();
      var transaction = value(begun);
      transaction.put(bytes("a"), bytes("1"));
      assertTrue(value(transaction.commitAsync()) > 0);
      var get = other.store().getAsync(ColumnFamily.DEFAULT, bytes("a"));
      var scan = other.store().scanAsync(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.FORWARD, 10);
      var many = other.store().multiGetAsync(ColumnFamily.DEFAULT, List.of(bytes("a"), bytes("b")));
      assertFalse(get.toCompletableFuture().isDone());
      for (Runnable task; (task = tasks.poll()) != null;) task.run();
      assertEquals("1", text(value(get)));
      assertEquals(1, value(scan).size());
      assertNull(value(many).get(1));
    }
  }

  @Test
  void metricsCountTransactionsAndConflicts() {
    long conflicts = (Long) txn().get("conflicts");
    letTwoWritersConflict();
    assertEquals(conflicts + 1, (Long) txn().get("conflicts"));
    try (var snapshot = store.snapshot()) {
      world.advance(Duration.ofSeconds(2));
      assertEquals(1, figure("open"));
      assertEquals(2000, figure("oldest_snapshot_age_millis"));
      assertNotNull(world.environment.metrics().getMetrics().get("txn.open"));
      assertTrue(snapshot.timestamp() < Timestamp.MAX);
    }
    opened.close();
    assertTrue(world.environment.metrics().getMetrics().keySet().stream().noneMatch(name -> name.startsWith("txn.")));
  }

  /**
   * Goal: a flush of hot keys need not keep versions that were overwritten a moment ago. Method: megabytes of writes
   * while the clock stands still, without and with a reader in the past.
   */
  @Test
  void overwrittenVersionsAreReleasedAfterSomeMegabytesOfWrites() {
    long before = engine.retained();
    for (int i = 0; i < 5; i++) store.put(bytes("a"), new byte[1 << 20]);
    long after = engine.retained();
    assertTrue(after > before, before + " to " + after);
    try (var snapshot = store.snapshot()) {
      for (int i = 0; i < 5; i++) store.put(bytes("a"), new byte[i]);
      for (int i = 0; i < 5; i++) store.put(bytes("b"), new byte[1 << 20]);
      assertTrue(engine.retained() <= snapshot.timestamp());
      assertEquals(1 << 20, snapshot.get(bytes("a")).length);
    }
  }

  private void letTwoWritersConflict() {
    var first = begin();
    var second = begin();
    first.put(bytes("a"), bytes("1"));
    second.put(bytes("a"), bytes("2"));
    first.commit();
    assertThrows(ConflictException.class, second::commit);
    assertThrows(ClosedException.class, () -> second.get(bytes("a")));
    assertEquals("1", text(store.get(bytes("a"))));
  }

  private Transaction begin() {
    return store.begin();
  }

  @SuppressWarnings("unchecked")
  private Map<String, Object> txn() {
    return (Map<String, Object>) opened.replicator().stats().get("txn");
  }

  private long figure(String name) {
    return ((Number) txn().get(name)).longValue();
  }

  private static String keys(Cursor cursor) {
    var keys = new StringBuilder();
    while (cursor.next()) keys.append(keys.isEmpty() ? "" : " ").append(text(cursor.key()));
    return keys.toString();
  }

  private static <T> T value(CompletionStage<T> stage) {
    assertTrue(stage.toCompletableFuture().isDone());
    return stage.toCompletableFuture().join();
  }

  /** The exception itself, not a wrapper, as a dependent stage sees it. */
  private static Throwable failure(CompletionStage<?> stage) {
    var seen = new Throwable[1];
    stage.whenComplete((value, error) -> seen[0] = error);
    assertFalse(seen[0] instanceof CompletionException);
    return seen[0];
  }

  static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  static String text(byte[] bytes) {
    return bytes == null ? "none" : new String(bytes, UTF_8);
  }
}

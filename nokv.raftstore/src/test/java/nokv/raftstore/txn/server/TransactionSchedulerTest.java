package nokv.raftstore.txn.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import java.util.concurrent.TimeUnit;
import nokv.api.ColumnFamily;
import nokv.api.Timestamp;
import nokv.raftstore.proto.CheckSecondaryLocks;
import nokv.raftstore.proto.CheckTxnStatus;
import nokv.raftstore.proto.Commit;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.FindChanges;
import nokv.raftstore.proto.Get;
import nokv.raftstore.proto.GetResult;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Mutation.Op;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.PrewriteResult;
import nokv.raftstore.proto.Refresh;
import nokv.raftstore.proto.RegisterAccess;
import nokv.raftstore.proto.RegisterResult;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.ResolveLock;
import nokv.raftstore.proto.Scan;
import nokv.raftstore.proto.ScanLocks;
import nokv.raftstore.proto.ScanResult;
import nokv.raftstore.proto.TxnStatus;
import nokv.testkit.Await;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class TransactionSchedulerTest {
  private final SingleRegionStore store = new SingleRegionStore();

  @AfterEach
  void close() {
    store.close();
  }

  private static Key key(String key) {
    return Key.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
  }

  private static Prewrite.Builder prewrite(long start, String value, String... keys) {
    var prewrite = Prewrite.newBuilder().setStartVersion(start).setPrimary(key(keys[0])).setLockTtlMillis(1000);
    for (String key : keys)
      prewrite.addMutations(
          Mutation.newBuilder().setOp(Op.PUT).setKey(key(key)).setValue(ByteString.copyFromUtf8(value)));
    return prewrite;
  }

  private PrewriteResult ask(Prewrite.Builder prewrite) {
    var response = store.ask(Request.newBuilder().setPrewrite(prewrite));
    assertTrue(response.hasPrewrite(), response.toString());
    return response.getPrewrite();
  }

  private long put(String key, String value) {
    return ask(prewrite(store.timestamp(), value, key).setOnePhase(true).setBlind(true)).getCommitVersion();
  }

  private static Request.Builder read(String key, long version) {
    return Request.newBuilder().setGet(Get.newBuilder().setKey(key(key)).setVersion(version));
  }

  private GetResult get(String key, long version) {
    return store.ask(read(key, version)).getGet();
  }

  private String value(String key, long version) {
    GetResult result = get(key, version);
    assertFalse(result.hasError(), result.toString());
    return result.hasEntry() ? result.getEntry().getValue().toStringUtf8() : "";
  }

  @Test
  void onePhaseIsRefusedUntilTheGreatestReadTimestampIsRenewed() {
    var request = Request.newBuilder().setPrewrite(
        prewrite(store.timestamp(), "v", "a").setOnePhase(true).setBlind(true));
    assertTrue(store.ask(request).getRegionError().hasServerIsBusy());
    store.lead();
    assertTrue(put("a", "v") > 0);
    assertEquals("v", value("a", 0));
  }

  /** The lock could be committed below the safe point that the sweep prepares. */
  @Test
  void aSweepForLocksWaitsForAPrewriteThatHasChosenItsVersion() throws InterruptedException {
    store.lead();
    store.hold();
    var locked = store
        .send(Request.newBuilder().setPrewrite(prewrite(store.timestamp(), "v", "a").setAsyncCommit(true)));
    store.awaitHeld();
    long version = store.timestamp();
    var scan = store.send(Request.newBuilder().setScanLocks(ScanLocks.newBuilder().setMaxVersion(version).setLimit(9)));
    assertFalse(store.ask(Request.newBuilder()
        .setFindChanges(FindChanges.newBuilder().setFamily(ColumnFamily.LOCK.id()).setVersion(version)))
        .getFindChanges().getPeers(0).getUnchanged());
    store.releaseHeld();
    assertEquals(0, locked.join().getPrewrite().getErrorsCount());
    assertEquals(1, scan.join().getScanLocks().getLocksCount());
  }

  @Test
  void aOnePhaseCommitIsAboveEveryRead() {
    store.lead();
    put("a", "1");
    long late = store.timestamp();
    long read = store.timestamp();
    assertEquals("1", value("a", read));
    long committed = ask(prewrite(late, "2", "a").setOnePhase(true).setBlind(true)).getCommitVersion();
    assertTrue(committed > read, committed + " and read at " + read);
    assertEquals("1", value("a", read));
    assertEquals("2", value("a", store.timestamp()));
  }

  @Test
  void aCommitVersionIsAtMostOneAboveTheOraclesTimestamps() {
    store.lead();
    long early = store.timestamp();
    long late = store.timestamp();
    long first = ask(prewrite(late, "1", "a").setOnePhase(true).setBlind(true)).getCommitVersion();
    assertEquals(late + 1, first);
    long second = ask(prewrite(early, "2", "a").setOnePhase(true).setBlind(true)).getCommitVersion();
    assertTrue(second > first, second + " over " + first);
    assertTrue(second <= store.clock.get() + 1, "the leader has taken a timestamp for it");
    assertEquals("2", value("a", store.timestamp()));
  }

  /** Returns a commit in one phase that has read a key, or all keys that begin with it. */
  private static Prewrite.Builder withRead(long start, String written, String read, boolean range) {
    var reads = Refresh.newBuilder().setFrom(start).setStartVersion(start);
    if (range) reads.addRangesBuilder().setStartKey(key(read).getKey()).setEndKey(key(read + "~").getKey());
    else reads.addKeys(key(read));
    return prewrite(start, "v", written).setOnePhase(true).setReads(reads).addMutations(
        Mutation.newBuilder().setOp(Op.DELETE_RANGE).setKey(key(written)).setValue(key(written).getKey()));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aOnePhaseCommitFailsIfItsReadsAreChangedOrLocked(boolean range) {
    store.lead();
    long start = store.timestamp();
    put("b", "1");
    assertTrue(ask(withRead(start, "a", "b", range)).getErrors(0).hasConflict());
    ask(prewrite(store.timestamp(), "2", "c"));
    assertTrue(ask(withRead(store.timestamp(), "a", "c", range)).getErrors(0).hasLocked());
    assertEquals("", value("a", 0));
    assertTrue(ask(withRead(store.timestamp(), "a", "b", range)).getCommitVersion() > 0);
    assertEquals("v", value("a", 0));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void ofTwoOnePhaseCommitsThatReadEachOthersWritesOneFails(boolean range) throws InterruptedException {
    store.lead();
    var second = Request.newBuilder().setPrewrite(withRead(store.timestamp(), "b", "a", range));
    store.hold();
    var first = store.send(Request.newBuilder().setPrewrite(withRead(store.timestamp(), "a", "b", range)));
    store.awaitHeld();
    var early = store.send(second);
    // A range has no latch to wait for: the request is refused until the first commit is applied.
    if (range) assertTrue(early.join().getRegionError().hasServerIsBusy());
    store.releaseHeld();
    assertTrue(first.join().getPrewrite().getCommitVersion() > 0);
    assertTrue((range ? store.ask(second) : early.join()).getPrewrite().getErrors(0).hasConflict());
  }

  @Test
  void aRepeatedPrewriteTakesEffectOnce() {
    store.lead();
    var once = prewrite(store.timestamp(), "1", "a").setOnePhase(true).setBlind(true);
    long committed = ask(once).getCommitVersion();
    put("a", "2");
    assertEquals(committed, ask(once).getCommitVersion());
    assertEquals("2", value("a", 0));
  }

  @Test
  void aOnePhaseCommitRepeatedInTwoPhasesReturnsItsVersion() {
    store.lead();
    long start = store.timestamp();
    long committed = ask(prewrite(start, "1", "a", "b").setOnePhase(true)).getCommitVersion();
    put("b", "2");
    // The region was split meanwhile: each half receives a request with its own keys.
    assertEquals(committed, ask(prewrite(start, "1", "a")).getCommitVersion());
    assertEquals(
        committed, ask(prewrite(start, "1", "a").setMutations(0, prewrite(start, "1", "b").getMutations(0)))
            .getCommitVersion());
  }

  /** The record keeps the next leader from accepting a late prewrite, even if its safe point is lower. */
  @Test
  void aRollbackBelowTheSafePointIsRecordedAndStaysInDoubt() {
    store.lead();
    long start = store.timestamp();
    store.safePoint.raise(store.timestamp()).toCompletableFuture().join();
    var check = Request.newBuilder().setCheckTxnStatus(
        CheckTxnStatus.newBuilder().setPrimary(key("a")).setStartVersion(start).setCurrentVersion(store.timestamp()));
    for (int i = 0; i < 2; i++) assertTrue(store.ask(check).getCheckTxnStatus().getForgotten());
    var look = CheckSecondaryLocks.newBuilder().addKeys(key("a")).setStartVersion(start).setLook(true);
    assertTrue(store.ask(Request.newBuilder().setCheckSecondaryLocks(look)).getCheckSecondaryLocks().getRolledBack());
    var commit = Commit.newBuilder().addKeys(key("a")).setStartVersion(start).setCommitVersion(store.timestamp());
    assertTrue(store.ask(Request.newBuilder().setCommit(commit)).getCommit().getError().hasSnapshotTooOld());
  }

  @Test
  void readsAndWritesBelowTheSafePointAreRefused() {
    store.lead();
    put("a", "1");
    long start = store.timestamp();
    put("a", "2");
    long safePoint = store.timestamp();
    store.safePoint.raise(safePoint).toCompletableFuture().join();
    assertTrue(get("a", start).getError().hasSnapshotTooOld());
    assertTrue(ask(prewrite(start, "3", "b")).getErrors(0).hasSnapshotTooOld());
    assertTrue(ask(prewrite(start, "3", "b").setOnePhase(true).setBlind(true)).getErrors(0).hasSnapshotTooOld());
    var again = Request.newBuilder().setContext(Context.newBuilder().setAgain(true))
        .setPrewrite(prewrite(start, "3", "b").setOnePhase(true));
    assertTrue(store.ask(again).getRegionError().hasUndetermined(), "it may have been done, and be forgotten");
    assertEquals("2", value("a", safePoint));
    assertTrue(
        store.ask(
            Request.newBuilder()
                .setCommit(
                    Commit.newBuilder().addKeys(key("b")).setStartVersion(start).setCommitVersion(safePoint + 1)))
            .getCommit().getError().hasSnapshotTooOld());
  }

  @Test
  void aScanIsBlockedOnlyByLocksWithinItsPage() {
    store.lead();
    for (String key : new String[] {"a", "b", "c", "d"}) put(key, key);
    assertEquals(0, ask(prewrite(store.timestamp(), "locked", "c")).getErrorsCount());
    var forward = Scan.newBuilder().setLimit(10).setMaxBytes(1 << 20).setVersion(store.timestamp());
    assertEquals("ab+", page(forward));
    assertEquals("a+", page(forward.setLimit(1)));
    assertEquals("c is locked", page(forward.setLimit(10).setStartKey(ByteString.copyFromUtf8("c"))));
    assertEquals("d", page(forward.setStartKey(ByteString.copyFromUtf8("d"))));
    var reverse = Scan.newBuilder().setReverse(true).setLimit(10).setMaxBytes(1 << 20).setVersion(store.timestamp());
    assertEquals("d+", page(reverse));
    assertEquals("c is locked", page(reverse.setEndKey(ByteString.copyFromUtf8("d"))));
    assertEquals("ba", page(reverse.setEndKey(ByteString.copyFromUtf8("c"))));
  }

  /** Returns the keys of a page, followed by + if the range may hold more. */
  private String page(Scan.Builder scan) {
    ScanResult result = store.ask(Request.newBuilder().setScan(scan)).getScan();
    if (result.hasError()) return result.getError().getLocked().getKey().getKey().toStringUtf8() + " is locked";
    var keys = new StringBuilder();
    for (var entry : result.getEntriesList()) keys.append(entry.getKey().toStringUtf8());
    return keys + (result.getMore() ? "+" : "");
  }

  @Test
  void commandsBeyondTheMemoryLimitAreRefusedAsBusy() throws Exception {
    store.lead();
    store.hold();
    var large = Request.newBuilder().setPrewrite(
        prewrite(store.timestamp(), "x".repeat(SingleRegionStore.COMMAND_BYTES), "a").setOnePhase(true).setBlind(true));
    var under = store.send(large);
    store.awaitHeld();
    assertTrue(store.ask(read("b", 0)).getRegionError().getServerIsBusy().getBackoffMillis() > 0);
    store.releaseHeld();
    under.join();
    assertEquals("", value("b", 0));
  }

  @Test
  void aRegisterIsSetOnlyFromTheExpectedValue() {
    var access = RegisterAccess.newBuilder().setName(ByteString.copyFromUtf8("r"));
    assertEquals(0, register(access).getValue());
    assertTrue(register(access.setSet(true).setNext(7)).getDone());
    RegisterResult refused = register(access.setNext(9));
    assertFalse(refused.getDone());
    assertEquals(7, refused.getValue());
    assertTrue(register(access.setExpected(7)).getDone());
    assertEquals(9, register(access.setSet(false)).getValue());
  }

  @Test
  void aRegisterIsReadWhileItsWriteWaitsForTheDisk() throws InterruptedException {
    var name = RegisterAccess.newBuilder().setName(ByteString.copyFromUtf8("r"));
    store.hold();
    var set = store.send(Request.newBuilder().setRegister(name.clone().setSet(true).setNext(7)));
    store.awaitHeld();
    assertEquals(0, store.send(Request.newBuilder().setRegister(name)).orTimeout(30, TimeUnit.SECONDS).join()
        .getRegister().getValue());
    store.releaseHeld();
    assertTrue(set.join().getRegister().getDone());
    assertEquals(7, register(name).getValue());
  }

  /** With one round for each, the reads whose callers had given up kept all later ones late for ever. */
  @Test
  void theReadsOfARegisterWaitForTheirQuorumTogether() {
    var read = Request.newBuilder().setRegister(RegisterAccess.newBuilder().setName(ByteString.copyFromUtf8("r")));
    store.quorum = new CompletableFuture<>();
    var answers = Stream.generate(() -> store.send(read)).limit(10).toList();
    Await.until("all reads ask the quorum", () -> store.confirmations.get() == 10);
    store.quorum.complete(true);
    for (var answer : answers) assertTrue(answer.join().hasRegister());
  }

  @Test
  void aRepeatedSetReportsSuccess() {
    var name = RegisterAccess.newBuilder().setName(ByteString.copyFromUtf8("r")).setSet(true);
    var first = name.clone().setNext(7).setId(11);
    var second = name.clone().setExpected(7).setNext(9).setId(12);
    assertTrue(register(first).getDone());
    assertTrue(register(second).getDone());
    assertTrue(register(first).getDone());
    assertFalse(register(name.clone().setNext(7).setId(13)).getDone());
    assertEquals(9, register(name.clone().setSet(false)).getValue());
  }

  private RegisterResult register(RegisterAccess.Builder access) {
    return store.ask(Request.newBuilder().setRegister(access)).getRegister();
  }

  @Test
  void aReaderWaitsForACommitBelowItThatIsNotApplied() throws Exception {
    store.lead();
    put("a", "1");
    store.hold();
    CompletableFuture<?> write = store.send(
        Request.newBuilder().setPrewrite(prewrite(store.timestamp(), "2", "a").setOnePhase(true).setBlind(true)));
    store.awaitHeld();
    var read = store.send(read("a", store.timestamp() + 1));
    assertEquals("1", value("a", 0));
    assertFalse(read.isDone());
    store.releaseHeld();
    write.join();
    assertEquals("2", read.join().getGet().getEntry().getValue().toStringUtf8());
  }

  @Test
  void aReaderFailsIfLeadershipIsLostDuringAWriteBelowIt() throws Exception {
    store.lead();
    put("a", "1");
    store.hold();
    var write = store.send(
        Request.newBuilder().setPrewrite(prewrite(store.timestamp(), "2", "a").setOnePhase(true).setBlind(true)));
    store.awaitHeld();
    var read = store.send(read("a", store.timestamp() + 1));
    assertFalse(read.isDone());
    store.loseLeadership();
    assertTrue(write.join().getRegionError().hasUndetermined());
    assertTrue(read.join().getRegionError().hasNotLeader(),
        "the write may be committed by the next leader, at a version that this reader must see");
  }

  @Test
  void aRepeatedAsynchronousPrewriteReturnsTheMinimumVersionOfItsLocks() {
    store.lead();
    var prewrite = prewrite(store.timestamp(), "1", "a", "b").setAsyncCommit(true);
    long least = ask(prewrite).getMinCommitVersion();
    store.timestamp();
    assertEquals("", value("c", store.timestamp()));
    assertEquals(least, ask(prewrite).getMinCommitVersion(), "another would commit it at the first");
  }

  @Test
  void aRepeatedPrewriteReturnsTheVersionChosenByAnotherClient() {
    store.lead();
    long start = store.timestamp();
    var prewrite = prewrite(start, "1", "a").setAsyncCommit(true);
    assertTrue(ask(prewrite).getMinCommitVersion() > start);
    long committed = store.timestamp() + 100;
    store.ask(
        Request.newBuilder().setResolveLock(
            ResolveLock.newBuilder().setStartVersion(start).setCommitVersion(committed).addKeys(key("a"))));
    assertEquals(committed, ask(prewrite).getMinCommitVersion());
  }

  @Test
  void aPrewriteIsRefusedAfterItsLockWasResolved() {
    store.lead();
    put("a", "1");
    put("b", "1");
    long start = store.timestamp();
    var prewrite = prewrite(start, "2", "a", "b");
    assertEquals(0, ask(prewrite).getErrorsCount());
    assertEquals(0, ask(prewrite).getErrorsCount());
    assertEquals("1", value("a", 0));
    assertTrue(get("b", 0).getError().hasLocked());
    assertTrue(get("a", store.timestamp()).getError().hasLocked());
    assertTrue(ask(prewrite(store.timestamp(), "3", "b").setOnePhase(true)).getErrors(0).hasLocked());

    long later = Timestamp.of(5000, 0);
    var check = CheckTxnStatus.newBuilder().setPrimary(key("a")).setStartVersion(start).setCurrentVersion(later)
        .setRollbackIfMissing(true);
    assertEquals(TxnStatus.State.ROLLED_BACK,
        store.ask(Request.newBuilder().setCheckTxnStatus(check)).getCheckTxnStatus().getState());
    store.ask(Request.newBuilder().setResolveLock(ResolveLock.newBuilder().setStartVersion(start).addKeys(key("b"))));
    assertEquals("1", value("b", 0));
    assertTrue(ask(prewrite).getErrors(0).hasAlreadyRolledBack());
  }

  @Test
  void aReaderRaisesTheMinimumCommitVersionOfALock() {
    store.lead();
    put("a", "1");
    long start = store.timestamp();
    ask(prewrite(start, "2", "a"));
    long early = store.timestamp();
    long read = store.timestamp();
    var check = CheckTxnStatus.newBuilder().setPrimary(key("a")).setStartVersion(start).setCallerStartVersion(read)
        .setCurrentVersion(read);
    assertEquals(
        read + 1, store.ask(Request.newBuilder().setCheckTxnStatus(check)).getCheckTxnStatus().getLock()
            .getMinCommitVersion());
    assertEquals("1", value("a", read));
    var commit = Commit.newBuilder().addKeys(key("a")).setStartVersion(start);
    assertTrue(
        store.ask(Request.newBuilder().setCommit(commit.setCommitVersion(early))).getCommit().getError()
            .hasCommitVersionTooOld());
    long committed = store.timestamp();
    for (int i = 0; i < 2; i++)
      assertFalse(store.ask(Request.newBuilder().setCommit(commit.setCommitVersion(committed))).getCommit().hasError());
    assertEquals("1", value("a", read));
    assertEquals("2", value("a", committed));
    assertTrue(ask(prewrite(read, "3", "a")).getErrors(0).hasConflict());
  }

  @Test
  void aRepeatedRangeDeleteTakesEffectOnce() {
    store.lead();
    put("a", "1");
    put("b", "1");
    var delete = prewrite(store.timestamp(), "", "a").setOnePhase(true).setBlind(true).clearMutations()
        .addMutations(
            Mutation.newBuilder().setOp(Op.DELETE_RANGE).setKey(key("a")).setValue(ByteString.copyFromUtf8("c")));
    long committed = ask(delete).getCommitVersion();
    assertTrue(committed > 0);
    assertEquals("", value("b", 0));
    put("b", "2");
    assertEquals(committed, ask(delete).getCommitVersion());
    assertEquals("2", value("b", 0));
  }

  @Test
  void aRangeDeleteHoldsOnlyTheWritersAndReadersOfItsRange() throws InterruptedException {
    store.lead();
    var delete = prewrite(store.timestamp(), "d", "b").setOnePhase(true).setBlind(true);
    delete.getMutationsBuilder(0).setOp(Op.DELETE_RANGE);
    store.hold();
    var deleted = store.send(Request.newBuilder().setPrewrite(delete));
    store.awaitHeld();
    store.stopHolding();
    var inside = store.send(
        Request.newBuilder().setPrewrite(prewrite(store.timestamp(), "v", "c").setOnePhase(true).setBlind(true)));
    assertTrue(put("a", "v") > 0 && put("d", "v") > 0);
    assertTrue(store.ask(Request.newBuilder().setPrewrite(withRead(store.timestamp(), "e", "cc", true)))
        .getRegionError().hasServerIsBusy());
    assertFalse(inside.isDone());
    store.releaseHeld();
    assertTrue(inside.join().getPrewrite().getCommitVersion() > deleted.join().getPrewrite().getCommitVersion());
    assertEquals("v", value("c", 0));
  }

  @Test
  void aSmallWriteOvertakesTheWaitingWritesOfABulkLoad() throws InterruptedException {
    store.lead();
    store.hold();
    var load = Stream.of("a", "b", "c").map(key -> store.send(Request.newBuilder()
        .setPrewrite(prewrite(store.timestamp(), "x".repeat(200_000), key).setOnePhase(true)))).toList();
    store.awaitHeld();
    store.stopHolding();
    assertTrue(put("small", "v") > 0);
    assertFalse(load.get(1).isDone());
    assertTrue(load.get(2).join().getRegionError().hasServerIsBusy(), "the queue has a limit");
    store.releaseHeld();
    assertTrue(load.get(1).join().getPrewrite().getCommitVersion() > 0);
  }
}

package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.List;
import nokv.raftstore.store.DefectInjector.CallSite;
import nokv.raftstore.store.apply.Applier;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.liveness.LeasePromise;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.peer.PeerTicker;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Goal: the simulation finds the defects it was written for. Method: the product, with one defect inserted, runs until
 * a checker reports a violation. Most defects show only in a rare sequence of events, which a
 * {@link DefectScenarios scenario} plays directly; each scenario ends well with the unchanged product.
 */
@Execution(ExecutionMode.CONCURRENT)
class DefectDetectionTest {
  private static final int SEEDS = 8;

  private static String place(Class<?> type) {
    return type.getName().substring(DefectInjector.OWN.length());
  }

  /** Possible defects of the implementation. */
  enum DefectKind {
    VOTE_SENT_BEFORE_IT_IS_STORED(DefectScenarios.ONE_VOTE_A_TERM,
        new CallSite("raft.Outbox", "send", "add", "voteAtOnce")),
    ENTRY_ACKNOWLEDGED_BEFORE_IT_IS_STORED(DefectScenarios.ACKNOWLEDGED_IS_DURABLE,
        new CallSite("raft.Outbox", "send", "add", "acknowledgeAtOnce")),
    DIRECTORY_NOT_CHECKED(DefectScenarios.A_LOST_DISK_DOES_NOT_VOTE,
        new CallSite(place(StoreIdentities.class), "accepts", "isHere", "anyDirectory")),
    LEASE_KEPT_TOO_LONG(DefectScenarios.A_LEASE_ENDS,
        new CallSite("raft.Leader", "onRoundAnswered", "extendLease", "forEver")),
    LEASE_LONGER_THAN_GRANTED(DefectScenarios.A_LEASE_LASTS_AS_GRANTED,
        new CallSite(place(RegionPeer.class), "onLeaseGranted", "limitLease", "notLimited")),
    PROMISE_SHORTENED_BY_A_RESTART(DefectScenarios.A_PROMISE_OUTLASTS_ITS_OPTION,
        new CallSite(place(LeasePromise.class), "load", "metadata", "noRecord")),
    READER_IGNORES_THE_WALL_CLOCK(DefectScenarios.A_LEASE_ENDS_IN_A_SUSPENSION,
        new CallSite(place(Lease.class), "isValid", "nanos", "monotonic")),
    LEADER_IGNORES_THE_WALL_CLOCK(DefectScenarios.A_LEASE_ENDS_IN_A_SUSPENSION,
        new CallSite(place(PeerTicker.class), "tick", "endLeaseAfterLeap", "nothing")),
    LEASE_NOT_WITHDRAWN_BEFORE_A_TRANSFER(DefectScenarios.A_TRANSFER_ENDS_THE_LEASE,
        new CallSite(place(RegionPeer.class), "publishLease", "setEnd", "neverWithdrawn")),
    LEASE_NOT_WITHDRAWN_BEFORE_A_SPLIT(DefectScenarios.A_SPLIT_ENDS_THE_LEASE,
        new CallSite(place(RegionPeer.class), "publishLease", "isChangingRegion", "never")),
    EARLIER_TICKS_SHORTEN_A_PROMISE(DefectScenarios.A_PROMISE_OUTLASTS_THE_LEASE,
        new CallSite(place(PeerTicker.class), "onMessage", "passMissedTicks", "nothing")),
    READ_NOT_CHECKED_AFTERWARDS(DefectScenarios.A_STALLED_READ_FINDS_ITS_KEY,
        new CallSite("txn.server.TransactionScheduler", "registerAndRead", "stillLeads", "leadsForEver")),
    LOCAL_READ_NOT_CHECKED_AFTERWARDS(DefectScenarios.A_STALLED_LOCAL_READ_FINDS_ITS_KEY,
        new CallSite("txn.server.LocalReader", "get", "hasEnded", "never")),
    SAFE_INDEX_NOT_AWAITED(DefectScenarios.A_FOLLOWER_READS_WHAT_WAS_ACKNOWLEDGED,
        new CallSite("txn.client.SafeIndexClient", "awaitApplied", "getIndex", "zero")),
    NEW_LOCK_NOT_NOTICED(DefectScenarios.A_LOCAL_READ_MEETS_A_NEW_LOCK,
        new CallSite("txn.server.LockFreeRegions", "around", "newestOutcome", "zero")),
    OUTCOMES_NOT_SEARCHED(DefectScenarios.A_SEARCH_FOR_LOCKS_KEEPS_ROLLBACKS,
        new CallSite("txn.server.MvccRecords", "newestOutcomeWithoutLocks", "next", "never")),
    LEASE_SURVIVES_SLEEP(DefectScenarios.A_LEASE_ENDS_IN_SLEEP,
        new CallSite("raft.Leader", "resume", "skip", "notSkipped")),
    STALE_LEADER_CONFIRMS_NO_LOCKS(DefectScenarios.A_SWEEP_FINDS_THE_LOCKS_OF_A_NEW_LEADER,
        new CallSite("client.UnchangedRegions$Answers", "add", "isConfirmed", "anyLeader")),
    READ_CONFIRMED_WITHOUT_A_MAJORITY(DefectScenarios.A_READ_NEEDS_A_MAJORITY,
        new CallSite("raft.Leader", "onHeartbeatResponse", "confirmed", "byAnyAnswer")),
    ENTRY_OF_AN_EARLIER_TERM_COMMITTED_BY_COUNTING(DefectScenarios.EARLIER_TERMS_ARE_NOT_COUNTED,
        new CallSite("raft.Leader", "maybeCommit", "term", "sameTerm"),
        new CallSite("raft.Leader", "maybeCommit", "term", "sameTermOfEntry")),
    APPLIED_INDEX_AHEAD_OF_DATA(DefectScenarios.APPLIED_MEANS_THERE,
        new CallSite(place(Applier.class), "addState", "addTo", "ahead")),
    EPOCH_NOT_CHECKED(DefectScenarios.A_WRITE_IS_FOR_ONE_EPOCH,
        new CallSite(place(Applier.class), "command", "getVersion", "sameEpoch"),
        new CallSite(place(Applier.class), "command", "epochVersion", "sameEpochOfCommand")),
    GREATEST_READ_TIMESTAMP_NOT_RENEWED(DefectScenarios.A_SNAPSHOT_STAYS,
        new CallSite("txn.server.MaxReadTimestamp", "fetch", "raise", "notRaised")),
    ROLLBACK_NOT_RECORDED(DefectScenarios.WHAT_WAS_ROLLED_BACK_STAYS_SO,
        new CallSite("txn.server.TransactionActions", "reportOutcome", "outcome", "noOutcome")),
    LOCK_RESOLVED_BY_ITS_AGE(DefectScenarios.THE_PRIMARY_DECIDES,
        new CallSite("txn.client.LockResolver", "resolve", "getState", "expired"));

    final DefectScenarios scenario;
    final List<CallSite> places;

    DefectKind(DefectScenarios scenario, CallSite... places) {
      this.scenario = scenario;
      this.places = List.of(places);
    }
  }

  @ParameterizedTest
  @EnumSource
  void endsWell(DefectScenarios scenario) {
    for (long seed = 1; seed <= LongRun.choose(2, SEEDS); seed++) scenario.run(seed);
  }

  @Tag("slow")
  @ParameterizedTest
  @EnumSource
  void isFound(DefectKind variant) throws ReflectiveOperationException {
    var classes = new DefectInjector(variant.places);
    var scenarios = Class.forName(DefectScenarios.class.getName(), true, classes);
    Object scenario = scenarios.getEnumConstants()[variant.scenario.ordinal()];
    Method run = scenarios.getDeclaredMethod("run", long.class);
    run.setAccessible(true);
    find(classes, variant.toString(), SEEDS, seed -> run.invoke(scenario, seed));
  }

  @FunctionalInterface
  private interface SeedRun {
    void of(long seed) throws ReflectiveOperationException;
  }

  /** Runs seeds until a checker reports a violation. */
  private static void find(DefectInjector classes, String what, int seeds, SeedRun run)
      throws ReflectiveOperationException {
    for (long seed = 1; seed <= seeds; seed++) {
      try {
        run.of(seed);
      } catch (InvocationTargetException found) {
        assertTrue(found.getCause() instanceof AssertionError,
            () -> "not a violation reported by a checker: " + found.getCause());
        assertTrue(classes.edits() > 0);
        System.out.println(what + ": " + found.getCause().getMessage());
        return;
      }
      assertTrue(classes.edits() > 0, "no call was replaced; the method or the called method has been renamed");
    }
    fail(what + " was not found with seeds 1 to " + seeds);
  }
}

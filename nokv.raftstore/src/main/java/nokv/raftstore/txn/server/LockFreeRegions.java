package nokv.raftstore.txn.server;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.raftstore.key.LockKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * Why a leader knows that a region has no locks
 *
 * Every key that is read or written needs a lookup of its lock, and a written one also of its transaction's outcome.
 * That is more than half of the work for a key, yet a region whose commits all have one phase has neither. So after many
 * lookups the leader searches the region once. The result holds until it proposes a lock. All locks and outcomes
 * pass here first, and a search counts only if none was in flight during it.
 *
 * The knowledge ends with the term or the bounds. A read checks these afterwards, and a proposal fails with them.
 */
/** The led regions that are known to have no locks. Thread-safe. */
final class LockFreeRegions implements RegionAccess.LeadershipListener {
  /** A scan for locks passes all that were removed lately, so it counts as so many lookups. */
  static final int LOOKUPS_PER_SCAN = 1024;
  /** Lookups without a new lock that pay for a search. A slow search raises their number. */
  private static final long LOOKUPS_PER_SEARCH = 64;
  private static final long SEARCH_NANOS_PER_LOOKUP = 100;
  private static final long UNKNOWN = Long.MAX_VALUE;

  private final Environment environment;
  private final MvccRecords records;
  private final Map<Long, Led> regions = new ConcurrentHashMap<>();

  LockFreeRegions(Environment environment, MvccRecords records) {
    this.environment = environment;
    this.records = records;
  }

  @Override
  public void onLeading(Region region, long term) {
    regions.put(region.getId(), new Led(region));
  }

  @Override
  public void onNotLeading(long regionId) {
    regions.remove(regionId);
  }

  /** Returns true if a region has no lock. */
  boolean hasNoLocks(long region, int keys) {
    return hasNoLockOrOutcome(region, UNKNOWN, keys);
  }

  /**
   * Returns true if a region has no lock, and no outcome of the transaction with a start version.
   *
   * @param keys the number of keys that the caller looks up otherwise
   */
  boolean hasNoLockOrOutcome(long region, long start, int keys) {
    Led led = regions.get(region);
    if (led == null) return false;
    long newestOutcome = led.newestOutcome;
    if (newestOutcome == UNKNOWN) led.onLookups(keys);
    return newestOutcome < start;
  }

  /** Runs a proposal of writes to a region. */
  CompletionStage<Void> around(long region, List<EngineBatch.Entry> writes, Supplier<CompletionStage<Void>> proposal) {
    Led led = regions.get(region);
    long newest = newestOutcome(writes);
    if (led == null || newest == 0) return proposal.get();
    led.onProposal(1, newest);
    return proposal.get().whenComplete((done, failure) -> led.onProposal(-1, newest));
  }

  /** Returns the greatest start version of the outcomes among writes, or 0; {@link #UNKNOWN} = they change a lock. */
  private static long newestOutcome(List<EngineBatch.Entry> writes) {
    long newest = 0;
    for (EngineBatch.Entry write : writes) {
      if (write.family() != ColumnFamily.LOCK.id()) continue;
      long start = LockKey.decode(write.key()).start();
      if (start == 0) return UNKNOWN;
      newest = Math.max(newest, start);
    }
    return newest;
  }

  /** One region, in one term and with the same bounds. */
  private final class Led {
    private final Region region;
    /** The greatest start version of an outcome, or 0; {@link #UNKNOWN} = there may be locks. */
    volatile long newestOutcome = UNKNOWN;
    private long lookups;
    private long lookupsPerSearch = LOOKUPS_PER_SEARCH;
    private int inFlight;
    private boolean searching;
    private boolean proposedSinceSearch;

    Led(Region region) {
      this.region = region;
    }

    synchronized void onProposal(int change, long outcome) {
      inFlight += change;
      newestOutcome = Math.max(newestOutcome, outcome);
      proposedSinceSearch = true;
      lookups = 0;
    }

    void onLookups(int keys) {
      synchronized (this) {
        lookups += keys;
        if (lookups < lookupsPerSearch || searching || inFlight > 0) return;
        searching = true;
        proposedSinceSearch = false;
      }
      long began = environment.clock().nanos();
      var _ = Stages.on(environment.io(), () -> records.newestOutcomeWithoutLocks(RegionRange.of(region)))
          .whenComplete((found, failure) -> onSearched(found, environment.clock().nanos() - began));
    }

    private synchronized void onSearched(@Nullable Long found, long nanos) {
      searching = false;
      lookups = 0;
      lookupsPerSearch = Math.max(LOOKUPS_PER_SEARCH, nanos / SEARCH_NANOS_PER_LOOKUP);
      if (found != null && !proposedSinceSearch) newestOutcome = found;
    }
  }
}

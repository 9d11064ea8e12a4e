package nokv.raftstore.txn.server;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.region.RegionErrors;
import nokv.spi.Environment;
import nokv.spi.Oracle;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * Why a leader tracks the greatest read timestamp
 *
 * One-phase and asynchronous commits take their version from the leader, not from the oracle. The version must be above
 * every timestamp at which a key of the region was already read; otherwise that reader has missed the commit. Each read
 * therefore raises the greatest read timestamp before it reads, and each such commit chooses a version above it.
 *
 * A new leader does not know the read timestamps of earlier leaders, or of a region merged into its own. All of them
 * came from the oracle, so a fresh timestamp of the oracle is above them. After an election or a change of its bounds,
 * a region refuses such commits until this fresh timestamp has been taken into account.
 */
/**
 * Tracks the greatest oracle timestamp seen on this store. It is at or above every timestamp at which a key was read.
 * Thread-safe.
 */
final class MaxReadTimestamp implements RegionAccess.LeadershipListener {
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  private final Environment environment;
  private final AtomicLong greatest = new AtomicLong();
  /** The current term of each region that this store leads. */
  private final ConcurrentHashMap<Long, LeaderTerm> leaderTerms = new ConcurrentHashMap<>();
  /** The terms for which {@link #greatest} is known to cover the timestamps of earlier leaders. */
  private final ConcurrentHashMap<Long, LeaderTerm> coveredTerms = new ConcurrentHashMap<>();
  private volatile @Nullable Oracle oracle;

  /**
   * A region's leadership by this store.
   *
   * @param version version part of the region's epoch, which changes with the bounds
   */
  private record LeaderTerm(long term, long version) {}

  MaxReadTimestamp(Environment environment) {
    this.environment = environment;
  }

  /** Starts to fetch timestamps from the oracle, first for the regions that this store already leads. */
  void start(Oracle given) {
    oracle = given;
    leaderTerms.forEach((region, reign) -> fetch(region, reign, given));
  }

  void raise(long timestamp) {
    if (greatest.get() < timestamp) greatest.accumulateAndGet(timestamp, Math::max);
  }

  long greatest() {
    return greatest.get();
  }

  /** Returns the store's time in milliseconds; 0 = the oracle has to be asked for it. */
  long tryNow() {
    Oracle given = oracle;
    return given == null ? 0 : given.tryNow();
  }

  /**
   * Completes with the store's time in milliseconds, asking the oracle if necessary. Fails with an error that can be
   * sent to the client.
   */
  CompletionStage<Long> now() {
    return ask(Oracle::now);
  }

  /** Completes with a new timestamp. Fails like {@link #now}. */
  CompletionStage<Long> next() {
    return ask(Oracle::next);
  }

  /** Completes with new timestamps, in ascending order. Fails like {@link #now}. */
  CompletionStage<long[]> next(int count) {
    return ask(given -> Timestamps.next(given, count));
  }

  private <T> CompletionStage<T> ask(Function<Oracle, CompletionStage<T>> question) {
    Oracle given = oracle;
    if (given == null)
      return CompletableFuture.failedFuture(RegionErrors.busy("this store is not connected to an oracle yet"));
    return question.apply(given).exceptionallyCompose(error -> CompletableFuture.failedFuture(
        RegionErrors.busy("this store cannot determine the time: " + Stages.cause(error).getMessage())));
  }

  /** Returns true if the greatest timestamp covers the reads at the earlier leaders of a region. */
  boolean covers(long regionId) {
    return coveredTerms.containsKey(regionId);
  }

  boolean isKnown(RegionAccess.Leadership lead) {
    return new LeaderTerm(lead.term(), lead.region().getEpoch().getVersion())
        .equals(coveredTerms.get(lead.region().getId()));
  }

  @Override
  public void onLeading(Region region, long term) {
    coveredTerms.remove(region.getId());
    var reign = new LeaderTerm(term, region.getEpoch().getVersion());
    leaderTerms.put(region.getId(), reign);
    Oracle given = oracle;
    if (given != null) fetch(region.getId(), reign, given);
  }

  @Override
  public void onNotLeading(long regionId) {
    leaderTerms.remove(regionId);
    coveredTerms.remove(regionId);
  }

  private void fetch(long region, LeaderTerm reign, Oracle from) {
    from.next().whenComplete((timestamp, error) -> {
      if (!reign.equals(leaderTerms.get(region))) return;
      if (timestamp == null) {
        environment.timer().schedule(RETRY_DELAY, () -> fetch(region, reign, from));
        return;
      }
      raise(timestamp);
      coveredTerms.put(region, reign);
    });
  }
}

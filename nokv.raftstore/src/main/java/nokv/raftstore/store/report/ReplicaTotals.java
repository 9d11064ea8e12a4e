package nokv.raftstore.store.report;

import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import nokv.raftstore.proto.ReplicaProgress;
import nokv.raftstore.proto.ReplicationReport;

/** Sums and minimums over the {@link RegionReplicas} of a store, kept current region by region. Not thread-safe. */
final class ReplicaTotals {
  /** The least of some numbers, which can also be removed. */
  private static final class Minimum {
    private final TreeMap<Long, Integer> counts = new TreeMap<>();

    void add(long value, int times) {
      if (counts.merge(value, times, Integer::sum) == 0) counts.remove(value);
    }

    int countBelow(long limit) {
      int sum = 0;
      for (int count : counts.headMap(limit).values()) sum += count;
      return sum;
    }

    long orElse(long none) {
      return counts.isEmpty() ? none : counts.firstKey();
    }
  }

  /** The voters on one store. */
  private static final class StoreTotals {
    final Minimum caughtUpTick = new Minimum();
    int voters;
    int down;
    int lagging;
    long lagEntries;
  }

  private final Map<Long, StoreTotals> stores = new TreeMap<>();
  private final Minimum voters = new Minimum();
  private final Minimum inSync = new Minimum();
  private final Minimum mayFail = new Minimum();
  private final Minimum sleepingFollowers = new Minimum();
  private int hearingMajority;
  private long coverage;
  private long committed;

  /** @param times 1 to add a region, -1 to remove it again */
  void add(RegionReplicas region, int times) {
    voters.add(region.voterCount(), times);
    if (region.hearsMajority()) hearingMajority += times;
    if (region.voters().isEmpty()) return;
    coverage += times * region.coverage();
    committed += times * region.committed();
    int synced = 0;
    for (RegionReplicas.Voter voter : region.voters()) {
      StoreTotals store = stores.computeIfAbsent(voter.store(), first -> new StoreTotals());
      store.voters += times;
      store.lagEntries += times * voter.lagEntries();
      if (voter.lagEntries() > 0) store.caughtUpTick.add(voter.caughtUpTick(), times);
      if (voter.down()) store.down += times;
      if (voter.inSync()) synced++;
      else store.lagging += times;
      if (store.voters == 0) stores.remove(voter.store());
    }
    inSync.add(synced, times);
    mayFail.add(Math.max(0, synced - region.voterCount() / 2 - 1), times);
    if (!region.awake()) sleepingFollowers.add(Math.max(0, synced - 1), times);
  }

  /** Returns the number of served regions with fewer voters in sync. */
  int regionsBelow(int replicas) {
    return inSync.countBelow(replicas);
  }

  long coverage() {
    return coverage;
  }

  /** Returns the fewest followers that have the whole log of a served region that sleeps. */
  int sleepingFollowers() {
    return (int) sleepingFollowers.orElse(Integer.MAX_VALUE);
  }

  ReplicationReport.Builder toReport(long nowTick, Duration tick) {
    var report = ReplicationReport.newBuilder().setVoters((int) voters.orElse(0)).setHearsMajority(hearingMajority > 0)
        .setCoverage(coverage).setCommitted(committed).setInSync((int) inSync.orElse(0))
        .setMayFail((int) mayFail.orElse(0));
    stores.forEach((id, store) -> report.addStores(ReplicaProgress.newBuilder().setStoreId(id).setDown(store.down > 0)
        .setLagging(store.lagging > 0).setLagEntries(store.lagEntries)
        .setLagMillis(tick.toMillis() * (nowTick - store.caughtUpTick.orElse(nowTick)))));
    return report;
  }
}

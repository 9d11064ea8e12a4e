package nokv.raftstore.health;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import nokv.raftstore.key.KeyCoverage;
import nokv.raftstore.proto.ReplicaProgress;
import nokv.raftstore.proto.ReplicationReport;
import nokv.raftstore.proto.StoreStatus;
import nokv.runtime.health.StoreHealth;
import org.jspecify.annotations.Nullable;

/** What the reports of the stores that answer say together. Immutable. */
public final class HealthSummary {
  private static final int MAX_DISK_WARNINGS = 3;

  private final Map<Long, StoreStatus> answers;
  private final List<ReplicationReport> leaders;
  /** By store: the worst that any leader says about it. */
  private final Map<Long, ReplicaProgress> progress = new HashMap<>();

  /** @param answers by store id */
  public HealthSummary(Map<Long, StoreStatus> answers) {
    this.answers = new TreeMap<>(answers);
    leaders = reports().filter(report -> report.getStoresCount() > 0).toList();
    for (ReplicationReport leader : leaders) {
      for (ReplicaProgress each : leader.getStoresList()) progress.merge(each.getStoreId(), each, HealthSummary::merge);
    }
  }

  private static ReplicaProgress merge(ReplicaProgress one, ReplicaProgress other) {
    return one.toBuilder().setDown(one.getDown() || other.getDown()).setLagging(one.getLagging() || other.getLagging())
        .setLagEntries(one.getLagEntries() + other.getLagEntries())
        .setLagMillis(Math.max(one.getLagMillis(), other.getLagMillis())).build();
  }

  private Stream<ReplicationReport> reports() {
    return answers.values().stream().map(StoreStatus::getReplication);
  }

  private List<Long> storesWith(Predicate<StoreStatus> answer) {
    return answers.entrySet().stream().filter(each -> answer.test(each.getValue())).map(Map.Entry::getKey).toList();
  }

  /** Returns true if exactly one leader has reported on each region. */
  boolean isComplete() {
    return leaders.stream().mapToLong(ReplicationReport::getCoverage).sum() == KeyCoverage.ALL;
  }

  /** Returns the stores that serve regions. */
  List<Long> leaders() {
    return storesWith(answer -> answer.getReplication().getStoresCount() > 0);
  }

  /** Returns true if some region has a leader or can elect one. The own store may hear others that do not hear it. */
  boolean reachesMajority(long ownStore) {
    return !leaders.isEmpty()
        || storesWith(answer -> answer.getReplication().getHearsMajority()).stream().anyMatch(id -> id != ownStore);
  }

  /** Returns the minimum of a figure over all regions; 0 unless all have reported. */
  int least(ToIntFunction<ReplicationReport> figure) {
    return isComplete() ? leaders.stream().mapToInt(figure).min().orElse(0) : 0;
  }

  /** See {@link nokv.runtime.health.ClusterHealth#storesMayFail}. */
  public int storesMayFail() {
    return least(ReplicationReport::getMayFail);
  }

  /** Returns the fewest voters of a region. */
  OptionalInt voters() {
    if (isComplete()) return OptionalInt.of(least(ReplicationReport::getVoters));
    return reports().mapToInt(ReplicationReport::getVoters).filter(count -> count > 0).min();
  }

  long term() {
    return reports().mapToLong(ReplicationReport::getTerm).max().orElse(0);
  }

  /** See {@link nokv.runtime.health.ClusterHealth#primary}. */
  public long primary() {
    return storesWith(answer -> answer.getReplication().getPrimary() && answer.getReplication().getTerm() == term())
        .stream().findFirst().orElse(0L);
  }

  /** Returns true if the store that would be the primary spreads the leaders instead. */
  boolean isSpread() {
    return reports().anyMatch(report -> report.getSpread() && report.getTerm() == term());
  }

  long committedEntries() {
    return leaders.stream().mapToLong(ReplicationReport::getCommitted).sum();
  }

  /** The leaders' word counts, so that all processes agree. Without it, a store is down if it does not answer. */
  StoreHealth.State state(long store) {
    ReplicaProgress known = progress.get(store);
    if (known == null) return answers.containsKey(store) ? StoreHealth.State.NOT_VOTING : StoreHealth.State.DOWN;
    if (known.getDown()) return StoreHealth.State.DOWN;
    return known.getLagging() ? StoreHealth.State.LAGGING : StoreHealth.State.IN_SYNC;
  }

  StoreHealth describe(long store, String address, long quietMillis) {
    ReplicaProgress known = progress.getOrDefault(store, ReplicaProgress.getDefaultInstance());
    return new StoreHealth(store, address, state(store), answers.containsKey(store), quietMillis, known.getLagEntries(),
        known.getLagMillis());
  }

  /** Returns a warning about replicas, followed by those of the stores about their disks; null if there is none. */
  public @Nullable String withDiskWarnings(@Nullable String warning) {
    var disks = answers.values().stream().map(StoreStatus::getDiskWarning).filter(text -> !text.isEmpty()).toList();
    if (disks.isEmpty()) return warning;
    var text = new StringJoiner("; ");
    if (warning != null) text.add(warning);
    disks.stream().limit(MAX_DISK_WARNINGS).forEach(text::add);
    if (disks.size() > MAX_DISK_WARNINGS) text.add(disks.size() + " disks have warnings in all");
    return text.toString();
  }

  /**
   * See {@link nokv.runtime.health.ClusterHealth#warning}.
   *
   * @param replicas the number that each region should have
   */
  public @Nullable String warning(List<Long> stores, int replicas) {
    int mayFail = storesMayFail();
    int inSync = least(ReplicationReport::getInSync);
    if (inSync >= Math.max(replicas, voters().orElse(0))) return null;
    var text = new StringJoiner("; ");
    text.add(isComplete()
        ? "a region has only " + inSync + (inSync == 1 ? " replica" : " replicas") + " in sync"
        : "a region has no leader that answers");
    for (long store : stores) {
      StoreHealth.State state = state(store);
      if (state == StoreHealth.State.LAGGING) text.add("store " + store + " lags");
      if (state == StoreHealth.State.NOT_VOTING && isComplete() && stores.size() <= replicas) {
        text.add("store " + store + " does not vote yet");
      }
      if (state != StoreHealth.State.DOWN) continue;
      text.add("store " + store + (answers.containsKey(store)
          ? " runs, but acknowledges no writes: check its disk, and that the other stores reach it"
          : " does not answer"));
    }
    return text.add(mayFail == 0 ? "stop no other store" : "stop at most " + mayFail + " more").toString();
  }
}

package nokv.raftstore.health;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.ReplicationQuery;
import nokv.raftstore.proto.ReplicationReport;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.runtime.health.ClusterHealth;
import nokv.runtime.health.ClusterMonitor;
import nokv.runtime.health.StoreHealth;
import nokv.spi.Environment;
import nokv.spi.OwnMetrics;
import nokv.spi.Timer;
import nokv.spi.Timer.Cancellable;
import org.jspecify.annotations.Nullable;

/*
 * How a process learns the health of its cluster
 *
 * It asks every store for its report, in rounds. That needs neither a leader nor a majority, and works alike in a store
 * and in a gateway. A round is evaluated when all stores have answered, or else when the next one begins.
 *
 * The reports are not of one instant, so a region that moves or splits can be missing or appear twice. While all stores
 * answer, the last complete round therefore stands for a moment. Otherwise no store may fail. The same holds for
 * replicas that seem to lag: a new leader has not heard from its followers yet, and a new voter lacks a few entries.
 *
 * An election does not cut a process off, however long it takes: only the lack of a majority does. Time is counted in
 * rounds, so neither does a pause of this process.
 */
/** Polls the stores for the health of the cluster, and publishes it as metrics. Thread-safe. */
public final class HealthPoller implements ClusterMonitor, AutoCloseable {
  private static final long ROUND_MILLIS = 500;
  /** While a leader is missing, so that its return is noticed soon. */
  private static final long SHORT_ROUND_MILLIS = 100;
  /** Limits a process to 50 requests a second in a large cluster. */
  private static final long MILLIS_PER_STORE = 20;
  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  /** Time for the answer of a leader that has waited for its followers. */
  private static final Duration ANSWER_TIME = Duration.ofMillis(250);
  private static final long TIMEOUT_MILLIS = 2_000;
  /** Below the time limit of the probe for {@code /health}, which must not take a frozen leader for a slow one. */
  private static final long FRESH_NANOS = 1_500_000_000;
  private static final Request POLL = request(ReplicationQuery.newBuilder());

  /** What this process knows about one store. */
  private final class Contact {
    String address = "";
    long answeredNanos = environment.clock().nanos();
  }

  private final Environment environment;
  private final Network network;
  private final KnownStores stores;
  private final long ownStore;
  private final Consumer<String> announce;
  private final OwnMetrics metrics;
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
  private volatile HealthSummary summary = new HealthSummary(Map.of());
  private volatile ClusterHealth health = ClusterHealth.UNKNOWN;
  private volatile boolean caughtUp;
  private volatile boolean spread;

  // Guarded by this object.
  private final Map<Long, Contact> contacts = new HashMap<>();
  private final Map<Long, StoreStatus> answers = new HashMap<>();
  private final Set<Long> awaited = new HashSet<>();
  private Timer.@Nullable Cancellable nextRound;
  private long elapsedMillis;
  /** When the last round was published that was complete. */
  private long completeMillis = -TIMEOUT_MILLIS;
  /** True if the last round was not published. */
  private boolean withheld;
  private long majorityMillis;
  private boolean closed;

  /**
   * Sends nothing before {@link #start}.
   *
   * @param ownStore the store of this process; 0 = none
   * @param announce gives that store the address of the frontend
   */
  public HealthPoller(Environment environment, Network network, KnownStores stores, long ownStore,
      Consumer<String> announce) {
    this.environment = environment;
    this.network = network;
    this.stores = stores;
    this.ownStore = ownStore;
    this.announce = announce;
    metrics = new OwnMetrics(environment.metrics());
  }

  private static Request request(ReplicationQuery.Builder query) {
    return Request.newBuilder()
        .setStoreStatus(StoreStatusRequest.newBuilder().setReplication(query))
        .build();
  }

  /** Begins the rounds, unless they have begun. */
  public synchronized void start() {
    if (nextRound != null || closed) return;
    metrics.gauge("cluster.stores_may_fail", () -> health.storesMayFail());
    metrics.gauge("cluster.lag_millis",
        () -> health.stores().stream().mapToLong(StoreHealth::lagMillis).max().orElse(0));
    schedule(0);
  }

  @Override
  public void attach(String address, Runnable listener) {
    announce.accept(address);
    listeners.add(listener);
    start();
  }

  @Override
  public ClusterHealth health() {
    return health;
  }

  @Override
  public boolean areLeadersSpread() {
    return spread;
  }

  private void schedule(long millis) {
    nextRound = environment.timer().schedule(Duration.ofMillis(millis), () -> beginRound(millis));
  }

  private void beginRound(long passedMillis) {
    List<Long> ids = stores.ids();
    var asked = new ArrayList<Long>();
    boolean overdue;
    synchronized (this) {
      if (closed) return;
      elapsedMillis += passedMillis;
      overdue = !awaited.isEmpty();
      for (long store : ids) if (awaited.add(store)) asked.add(store);
      boolean settled = summary.isComplete() && !withheld;
      schedule(Math.max(settled ? ROUND_MILLIS : SHORT_ROUND_MILLIS, MILLIS_PER_STORE * ids.size()));
    }
    if (overdue) publish();
    for (long store : asked) {
      network.call(store, POLL, TIMEOUT)
          .whenComplete(environment.failStop().guard("the poll of the stores", (response, failure) -> {
            if (onAnswer(store, failure == null && response.hasStoreStatus() ? response.getStoreStatus() : null))
              publish();
          }));
    }
  }

  /** Returns true if the round is over. */
  private synchronized boolean onAnswer(long store, @Nullable StoreStatus answer) {
    if (answer == null) {
      answers.remove(store);
    } else {
      answers.put(store, answer);
      contact(store).answeredNanos = environment.clock().nanos();
      contact(store).address = answer.getReplication().getAddress();
    }
    awaited.remove(store);
    return awaited.isEmpty() && !closed;
  }

  private Contact contact(long store) {
    return contacts.computeIfAbsent(store, first -> new Contact());
  }

  private void publish() {
    evaluate();
    listeners.forEach(Runnable::run);
  }

  private synchronized void evaluate() {
    List<Long> ids = stores.ids();
    answers.keySet().removeIf(stores::isRemoved);
    var found = new HealthSummary(answers);
    summary = found;
    spread = found.primary() == 0 && (spread || found.isSpread());
    boolean reaches = found.reachesMajority(ownStore);
    int silent = ids.size() - answers.size();
    if (reaches) majorityMillis = elapsedMillis;
    boolean worse = !found.isComplete() || found.storesMayFail() < health.storesMayFail()
        || health.warning() == null && found.warning(ids, stores.replicas()) != null;
    withheld = worse && reaches && elapsedMillis - completeMillis < TIMEOUT_MILLIS && !hasLostStore(found, ids);
    if (withheld) return;
    if (found.isComplete()) completeMillis = elapsedMillis;

    int voters = found.voters().orElse(health.voters());
    ClusterHealth.State state = ClusterHealth.State.UNAVAILABLE;
    if (found.isComplete() || reaches && 2 * silent < voters) state = ClusterHealth.State.AVAILABLE;
    else if (elapsedMillis - majorityMillis >= TIMEOUT_MILLIS) state = ClusterHealth.State.CUT_OFF;
    long now = environment.clock().nanos();
    List<StoreHealth> described = ids.stream()
        .map(id -> found.describe(id, contact(id).address, Math.max(0, now - contact(id).answeredNanos) / 1_000_000))
        .toList();
    health = new ClusterHealth(state, found.storesMayFail(), voters, found.primary(),
        Math.max(health.term(), found.term()),
        found.isComplete() ? found.committedEntries() : health.committedEntries(),
        described, found.warning(ids, stores.replicas()));
    if (health.warning() == null || found.isComplete() && found.state(ownStore) == StoreHealth.State.IN_SYNC
        && found.least(ReplicationReport::getVoters) >= Math.min(stores.replicas(), answers.size())) {
      caughtUp = true;
    }
  }

  /** Returns true if a store is down that the published health may rely on. One that has just joined is not. */
  private boolean hasLostStore(HealthSummary found, List<Long> ids) {
    return health.stores().stream().filter(StoreHealth::replicates).map(StoreHealth::id)
        .anyMatch(id -> ids.contains(id) && (!answers.containsKey(id) || found.state(id) == StoreHealth.State.DOWN));
  }

  /** Returns true if every region has a leader that reaches a majority, and that has just answered. */
  public synchronized boolean allLeadersAnswer() {
    long now = environment.clock().nanos();
    return summary.isComplete()
        && summary.leaders().stream().allMatch(store -> now - contact(store).answeredNanos < FRESH_NANOS);
  }

  /** Returns true once the own store has been in sync with all replicas that it needs to hold, or none was missing. */
  public boolean hasCaughtUp() {
    return caughtUp;
  }

  @Override
  public CompletionStage<OptionalInt> awaitFollowers(int wanted, Duration limit) {
    HealthSummary known = summary;
    if (known.storesMayFail() < 0) return CompletableFuture.completedFuture(OptionalInt.empty());
    Request request = request(
        ReplicationQuery.newBuilder().setFollowers(wanted).setWaitMillis(Math.toIntExact(limit.toMillis())));
    var counts = new ConcurrentHashMap<Long, StoreStatus>();
    var calls = known.leaders().stream()
        .map(store -> network.call(store, request, limit.plus(ANSWER_TIME))
            .thenAccept(response -> counts.put(store, response.getStoreStatus())).toCompletableFuture())
        .toArray(CompletableFuture<?>[]::new);
    // A failed call leaves a gap among the regions.
    return CompletableFuture.allOf(calls)
        .handle((all, failure) -> OptionalInt.of(new HealthSummary(counts).least(ReplicationReport::getAcknowledged)));
  }

  /** Returns the group {@code cluster} of the statistics; empty while nothing is known. */
  public Map<String, Object> stats() {
    ClusterHealth known = health;
    if (known.storesMayFail() < 0) return Map.of();
    var stats = new LinkedHashMap<String, Object>();
    stats.put("state", known.state().name().toLowerCase(Locale.ROOT));
    stats.put("stores_may_fail", known.storesMayFail());
    if (known.primary() != 0) stats.put("primary", known.primary());
    stats.put("stores", known.stores().stream().map(HealthPoller::row).toList());
    if (summary.withDiskWarnings(known.warning()) instanceof String warning) stats.put("warning", warning);
    return stats;
  }

  private static Map<String, Object> row(StoreHealth store) {
    var row = new LinkedHashMap<String, Object>();
    row.put("store", store.id());
    if (!store.address().isEmpty()) row.put("address", store.address());
    row.put("state", store.state().name().toLowerCase(Locale.ROOT));
    row.put("lag_entries", store.lagEntries());
    row.put("lag_millis", store.lagMillis());
    return row;
  }

  @Override
  public synchronized void close() {
    closed = true;
    if (nextRound != null) nextRound.cancel();
    metrics.close();
  }
}

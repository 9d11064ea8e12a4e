package nokv.standby;

import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.runtime.Node;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.standby.StandbyRecord.Position;
import nokv.runtime.standby.StandbyStore;
import nokv.runtime.version.FormatLevel;
import nokv.service.Failures;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.OwnMetrics;
import nokv.spi.txn.Stages;
import nokv.standby.SourceWatch.Ports;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The role of a node or gateway as a standby: its start, its state for operators, and its promotion. Thread-safe. */
final class Standby implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger("nokv.standby");
  /** A start waits this long to find out if the source is the right one. */
  private static final Duration START_LIMIT = Duration.ofSeconds(5);
  private static final Duration CATCH_UP_LIMIT = Duration.ofSeconds(10);
  private static final Duration DROP_LIMIT = Duration.ofSeconds(5);

  private final Node node;
  private final Environment environment;
  private final StandbyStore store;
  private final RoundApplier applier;
  private final SourceWatch facts;
  private final Ports ports;
  private final OwnMetrics gauges;
  /** Both null without the option {@code standby.source}. */
  private final @Nullable Source source;
  private final @Nullable StandbyFollower follower;
  /** Null for a single node. */
  private volatile @Nullable RecordWatch watch;

  private Standby(Node node, StandbyStore store, @Nullable Source source, String name, Ports ports) {
    this.node = node;
    this.environment = node.environment();
    this.store = store;
    this.source = source;
    applier = new RoundApplier(store, isCluster(node)
        ? new ClusterDestination(store, node.oracle(), environment)
        : new NodeDestination(store, () -> Stages.await(node.engine().flush())), name);
    this.ports = ports;
    facts = new SourceWatch(store, applier, ports);
    follower = source == null ? null : new StandbyFollower(store, applier, facts, source, name, environment);
    gauges = new OwnMetrics(environment.metrics());
  }

  private static boolean isCluster(Node node) {
    return !node.config().topology().embedded();
  }

  static String describe(Node node) {
    return isCluster(node)
        ? "the cluster configured by " + node.config().source()
        : "the store in " + node.config().directory();
  }

  /**
   * Begins to follow the source that the options name. Call it before the node's store is passed to any part.
   *
   * @return null if the node is no standby, or a store of a cluster that is no gateway
   * @throws ConfigException if the store has other data, or is the copy of another source
   */
  static @Nullable Standby open(Node node, Ports ports) {
    if (node.config().storeId() != null && !node.isStoreAndGateway()) return null;
    return open(node, StandbyOptions.of(node.config()).source(), ports);
  }

  /** @param name of the source; empty = none */
  static @Nullable Standby open(Node node, String name, Ports ports) {
    Optional<StandbyStore> known = node.store().unwrap(StandbyStore.class);
    if (name.isEmpty() && known.isEmpty()) return null;
    KvStore data = known.map(StandbyStore::unguarded).orElse(node.store());
    // In this order, because another gateway may begin the first copy meanwhile.
    boolean hasData = storedRecord(data) == null && !CopiedData.isEmpty(data);
    byte[] stored = storedRecord(data);
    if (stored == null && hasData) {
      String remedy = isCluster(node) ? "as a new cluster" : "with an empty directory (--workdir DIR)";
      throw new ConfigException("standby.source is set, but " + describe(node) + " has data of its own; start the "
          + "standby " + remedy + ", or remove the option");
    }
    if (stored != null && StandbyRecord.unpromoted(stored) == null) {
      LOG.warn("standby.source is ignored, because {} was promoted; remove the option", describe(node));
      return null;
    }
    Source source = name.isEmpty() ? null : connect(name, node);
    Standby standby = null;
    try {
      StandbyStore store = stored == null
          ? node.makeStandby(
              new StandbyRecord(Phase.COPYING, node.environment().random().getAsLong(), name, Position.NONE))
          : known.orElseThrow();
      store.refresh();
      standby = new Standby(node, store, source, name.isEmpty() ? store.record().source() : name, ports);
      standby.start(name);
      return standby;
    } catch (RuntimeException e) {
      if (standby != null) standby.close();
      else if (source != null) source.close();
      throw e;
    }
  }

  private static byte @Nullable [] storedRecord(KvStore data) {
    byte[] stored = data.get(ColumnFamily.STANDBY, StandbyRecord.key());
    return FormatLevel.hasStandbyRecord(stored) ? stored : null;
  }

  private static Source connect(String name, Node node) {
    return SourceLocation.of(name, node.config(), node.plugins()).connect(node.environment(),
        CopyEncryption.wouldExpose(node));
  }

  private void start(String name) {
    if (follower == null) {
      if (!isCluster(node) && applier.recover(false)) facts.onTakeOver();
      environment.events().report(EventLog.Level.WARNING, "standby-link-down", notFollowing());
    } else {
      var first = follower.start();
      if (StandbyFollower.await(first, START_LIMIT) && first.join() instanceof InvalidArgumentException refusal) {
        throw new ConfigException(describe(node) + " cannot follow " + name + ": " + refusal.getMessage());
      }
    }
    store.setFollowing(() -> problem() == null);
    gauges.gauge("standby.lag_millis", this::lagMillis);
    gauges.gauge("standby.loading", () -> store.record().phase() == Phase.FOLLOWING ? 0 : 1);
    gauges.gauge("standby.link_down", () -> problem() == null ? 0 : 1);
    gauges.gauge("standby.feed_ended", () -> follower != null && follower.hasEnded() ? 1 : 0);
    if (isCluster(node)) watch = new RecordWatch(store, environment, this::onPromoted);
  }

  /** Waits for a command of this process, which still needs the source to drop the feed. */
  private synchronized void onPromoted() {
    reportPromotion();
    stopFollowing();
  }

  private String notFollowing() {
    return "this standby does not follow " + store.record().source() + ", because standby.source is not set; set it, "
        + "or run nokv-launcher standby promote";
  }

  private @Nullable String problem() {
    return follower == null ? notFollowing() : follower.problem();
  }

  /** Returns the age of the source's state that the standby has or is loading; 0 before the first answer. */
  private long lagMillis() {
    long version = store.record().position().version();
    long now = store.now() + (follower == null ? 0 : follower.offsetMillis());
    return version == 0 ? 0 : Math.max(0, now - Timestamp.physicalMillis(version));
  }

  /** Returns the statistics, by which {@code /health} also answers; none after the promotion. */
  Map<String, Object> stats() {
    StandbyRecord record = store.record();
    if (record.phase() == Phase.PROMOTED) return Map.of();
    var own = new LinkedHashMap<String, Object>();
    own.put("source", record.source());
    own.put("feed", record.feed());
    own.put("version", String.valueOf(record.position().version()));
    own.putAll(gauges.stats("standby"));
    String problem = problem();
    if (problem != null) own.put("warning", problem);
    if (record.phase() != Phase.FOLLOWING) {
      own.put("waits_for", (record.phase() == Phase.COPYING ? "the first copy of " : "the rest of a backlog of ")
          + record.source() + (problem == null ? "" : "; " + problem));
    } else if (store.facts().refusal() instanceof String refusal) {
      own.put("waits_for", "an operator: " + refusal + (problem == null ? "" : "; " + problem));
    }
    return own;
  }

  /**
   * Promotes the standby, and describes what it has of the source.
   *
   * @param asIs true = the operator accepts the loss of the changes that have not arrived yet
   * @param ifCurrent true = a refusal for missing changes is the result, so that the caller can ask the operator
   * @throws NoKVException if the source's last changes cannot be fetched
   */
  synchronized Map<String, Object> promote(boolean asIs, boolean ifCurrent) {
    store.refresh();
    if (store.record().phase() == Phase.PROMOTED) throw promotedAlready();
    applier.checkPromotable();
    if (!asIs && catchUp() instanceof String reason) {
      Instant time = timeOf(store.record());
      if (ifCurrent) {
        return Map.of("promoted", false, "state_of", time.toString(), "lag_seconds", lagMillis() / 1000, "warning",
            reason);
      }
      throw new NoKVException("not promoted, because the source's writes after " + time + " would be lost: " + reason
          + ". Repeat this when the source answers, or accept the loss with the option " + Promotion.AS_IS);
    }
    // The source may be gone for good, so that nothing can show that the clocks agree again.
    boolean acceptable = asIs && !(ports == Ports.OPEN && store.facts().loginBypassed());
    if (!acceptable && store.facts().refusal() instanceof String refusal) {
      throw new NoKVException("not promoted: " + refusal);
    }
    String clock = store.facts().clockBehind() ? ". The standby's time was ahead, so entries have expired early" : "";
    if (!applier.promote()) throw promotedAlready();
    if (follower != null) follower.stop();
    StandbyRecord record = store.record();
    // In a cluster, the watch of each gateway does that.
    if (!isCluster(node)) reportPromotion();
    String kept = dropFeed(record);
    stopFollowing();
    // So that all gateways take writes when the command ends.
    if (isCluster(node)) Stages.await(environment.timer().completeAfter(RecordWatch.INTERVAL.multipliedBy(3)));
    var result = new LinkedHashMap<String, Object>();
    result.put("promoted", true);
    result.put("version", String.valueOf(record.position().version()));
    result.put("state_of", timeOf(record).toString());
    result.put("caught_up", !asIs);
    if (asIs) result.put("warning", "later writes of the source are missing, because they were not fetched" + clock);
    result.put("feed_dropped", kept == null);
    if (kept != null) {
      result.put("next", "if the source has the feed and no other standby reads it, run nokv-launcher "
          + "feed drop " + record.feed() + " there; it was kept: " + kept);
    }
    return result;
  }

  /** Returns null if all changes have arrived, otherwise why not. Without the option, asks the last source. */
  private @Nullable String catchUp() {
    if (follower != null) return follower.catchUp(CATCH_UP_LIMIT);
    String name = store.record().source();
    Source last;
    try {
      last = connect(name, node);
    } catch (NoKVException e) {
      return Failures.describe(e);
    }
    var once = new StandbyFollower(store, applier, facts, last, name, environment);
    var _ = once.start();
    try {
      return once.catchUp(CATCH_UP_LIMIT);
    } finally {
      once.stop();
      last.close();
      once.awaitEnd();
    }
  }

  private static Instant timeOf(StandbyRecord record) {
    return Instant.ofEpochMilli(Timestamp.physicalMillis(record.position().version()));
  }

  private void reportPromotion() {
    environment.events().report(EventLog.Level.INFO, "standby-promoted",
        "promoted with the state of " + store.record().source() + " at " + timeOf(store.record())
            + "; clients may write");
  }

  private InvalidArgumentException promotedAlready() {
    return new InvalidArgumentException(describe(node) + " was promoted already");
  }

  /** Returns null if the feed is gone, otherwise why it may not be. */
  private @Nullable String dropFeed(StandbyRecord record) {
    try (Source stored = source == null ? connect(record.source(), node) : null) {
      Source used = stored == null ? Objects.requireNonNull(source) : stored;
      var dropped = CompletableFuture.runAsync(() -> used.dropFeed(record), environment.io());
      if (!StandbyFollower.await(dropped, DROP_LIMIT))
        return "it did not answer within " + DROP_LIMIT.toSeconds() + " s";
      Stages.await(dropped);
      return null;
    } catch (RuntimeException e) {
      return Failures.describe(e);
    }
  }

  @Override
  public void close() {
    stopFollowing();
    if (watch instanceof RecordWatch running) running.close();
  }

  private void stopFollowing() {
    gauges.close();
    if (follower != null) follower.stop();
    if (source != null) source.close();
    if (follower != null) follower.awaitEnd();
  }
}

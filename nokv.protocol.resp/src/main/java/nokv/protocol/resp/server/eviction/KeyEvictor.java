package nokv.protocol.resp.server.eviction;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongConsumer;
import nokv.api.ClosedException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.AccessSketch;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.DataSize;
import nokv.protocol.resp.commands.storage.data.Growth;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ChangesName;
import nokv.protocol.resp.server.eviction.KeyScan.ScannedKey;
import nokv.protocol.resp.server.gateways.DataReport;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.settings.EvictionPolicy;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.spi.Environment;
import nokv.spi.OwnMetrics;
import nokv.spi.PeriodicTask;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How keys are evicted
 *
 * Beyond `maxmemory`, a task goes round all keys, a thousand records at a time, until the data are a little below the
 * limit again; it then stops there. This costs a fraction of a microsecond for each key, while looking up random keys
 * would cost a search each. A round takes small ranges of keys in random order, so a key's name does not decide how
 * soon it is passed.
 *
 * Which of the keys it passes are evicted? Redis draws `maxmemory-samples` keys and evicts the best of them. Here, the
 * task keeps the scores of a thousand keys, spread over the last round, and evicts keys whose score is in the best
 * 1 / `maxmemory-samples` of these. So the choice does not depend on which keys are neighbours.
 *
 * The size of the data is an estimate, and an eviction cannot be undone. So the same task first measures the data if
 * the estimate may be too high (`DataMeter`). If the policy evicts only keys that expire, a round skips all others.
 *
 * Commands that add data are refused if the policy evicts no key, and if a whole round has found none to evict. Writers
 * that are faster than the task wait for it.
 *
 * In a cluster, the limit holds for the data of all gateways, and one of them runs the task: that with the lowest
 * number. `DataLimit` keeps the size the same at all of them, `CandidateScores` asks them for accesses. If the gateway
 * stops, the next one continues as soon as their link is lost. Two tasks at the same time do no harm, because a key is
 * deleted only if it has not changed since it was scanned.
 */

/** Deletes keys when the data exceed {@code maxmemory}. Thread-safe. */
public final class KeyEvictor {
  private static final Logger LOG = LoggerFactory.getLogger(KeyEvictor.class);
  /** Eviction frees the limit divided by this, beyond the excess, so that it does not start for every write. */
  private static final int RESERVE_DIVISOR = 128;
  /** While a pass checks the estimate, keys are evicted only if the excess is above the limit divided by this. */
  private static final int PASS_EXCESS_DIVISOR = 32;
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final ServerSettings settings;
  private final DataSize size;
  private final DataMeter meter;
  private final DataLimit limit;
  private final AccessSketch accesses;
  private final KeyDeleter deleter;
  private final GatewayLinks links;
  private final Environment environment;
  private final OwnMetrics gauges;
  private final AtomicBoolean running = new AtomicBoolean();
  private final PeriodicTask checks;
  private final LongConsumer onCorrection = bytes -> onDataGrown(bytes, DataSize.NEVER);
  private volatile boolean closed;
  private volatile long pausedUntilNanos;

  // Used by the running task only
  private final KeyScan scan;
  private final CandidateScores scores;
  /** True if this round passes only the keys that expire. */
  private boolean onlyExpiring;
  /** Time spent in this round; it may stand still in between. */
  private long roundNanos;

  public KeyEvictor(KvStore store, ServerSettings settings, DataSize size, AccessSketch accesses, KeyDeleter deleter,
      GatewayLinks links, ServerMetrics metrics, Environment environment) {
    this.settings = settings;
    this.size = size;
    this.meter = new DataMeter(settings, size, new KeyScan(new Keyspace(store, environment.clock())),
        environment.clock());
    this.limit = new DataLimit(settings, size, meter::isTrusted, links, environment.timer(), metrics);
    this.accesses = accesses;
    this.deleter = deleter;
    this.links = links;
    this.environment = environment;
    this.checks = PeriodicTask.onDemand(environment, "eviction", CHECK_INTERVAL, this::check);
    this.scan = new KeyScan(new Keyspace(store, environment.clock()));
    this.scores = new CandidateScores(accesses, links, environment);
    this.gauges = new OwnMetrics(environment.metrics());
    gauges.gauge("resp.data_bytes", size::bytes);
    gauges.gauge("resp.data_measured", () -> limit.isKnown() ? 1L : 0L);
    this.pausedUntilNanos = environment.clock().nanos();
  }

  /** Starts to enforce the limit. */
  public void start() {
    settings.enforceMaxMemory(this::refusesData, this::applySettings);
    applySettings();
  }

  /** Counts the data that a commit has added. */
  public void onCommitted(ChangeSet changes) {
    Growth growth = changes.growth;
    if (growth.bytes() != 0 || growth.shrinksMillis() != DataSize.NEVER) {
      addGrowth(growth.bytes(), growth.shrinksMillis());
    }
    if (growth.bytes() > 0) wake();
    growth.forEachCorrection(changes.commitVersion(), onCorrection);
  }

  private void addGrowth(long bytes, long shrinksMillis) {
    limit.expectDecrease(shrinksMillis);
    limit.correct(bytes);
    // New keys are counted exactly. A pass would only count those twice that a gateway has yet to report.
    if (bytes < 0) meter.onDecrease(bytes);
    if ((bytes < 0 || shrinksMillis == DataSize.NOW) && !links.isActive() && meter.hasDrifted()) checks.wake();
  }

  public void close() {
    closed = true;
    checks.close();
    gauges.close();
  }

  private void applySettings() {
    long bytes = settings.maxMemoryBytes();
    EvictionPolicy.Order order = settings.evictionPolicy().order();
    size.measureFor(bytes);
    if (bytes > 0 && (order == EvictionPolicy.Order.LRU || order == EvictionPolicy.Order.LFU)) {
      accesses.open(bytes, order == EvictionPolicy.Order.LFU, settings.number("lfu-log-factor"),
          settings.number("lfu-decay-time"));
    } else {
      accesses.close();
    }
    if (bytes == 0) {
      limit.setKnown(false);
      meter.reset();
      size.set(0);
      size.forgetDecreases();
    }
    limit.setFull(false);
    pausedUntilNanos = environment.clock().nanos();
    wake();
    if (check()) checks.wake();
  }

  /** Notices once a second a stale estimate, changes by others, and the end of the gateway that evicted. */
  private boolean check() {
    if (closed || settings.maxMemoryBytes() == 0) return false;
    if (!links.isComplete()) meter.onUnreportedWrites();
    boolean exceeds = limit.excessBytes() > 0;
    if (!exceeds && limit.isFull() && links.isEvicting()) limit.setFull(false);
    limit.report(0); // The last report may have been lost with a link, or overtaken by an older one.
    wake();
    return exceeds || meter.hasDrifted() || links.isActive();
  }

  private boolean refusesData() {
    boolean refuses = limit.refusesData();
    if (refuses) { // keys may have expired since the last round
      limit.report(0);
      wake();
    }
    return refuses;
  }

  /** Returns true while writers must wait, because keys are measured or evicted more slowly than data are added. */
  public boolean lags() {
    return !closed && limit.lags();
  }

  // Reports of other gateways

  /** Counts bytes that another gateway has added to the data, or that were known only after their commit. */
  public void onDataGrown(long bytes, long shrinksMillis) {
    addGrowth(bytes, shrinksMillis);
    wake();
  }

  /** Another gateway evicts keys. */
  public void onDataReported(DataReport report) {
    limit.onReported(report);
  }

  /** Returns the accesses of keys by the clients here, see {@link CandidateScores}. */
  public byte[] accesses(byte[] hashes) {
    return scores.ownAccesses(ByteBuffer.wrap(hashes));
  }

  /** A link was opened or lost: another gateway may evict keys from now on. */
  public void onLinksChanged() {
    if (!running.get()) limit.setEvicting(false);
    wake();
  }

  // The task

  private boolean isResponsible() {
    return settings.maxMemoryBytes() > 0 && !settings.isReplica() && !closed && links.isEvicting();
  }

  private boolean mustMeasure() {
    return !limit.isKnown() || meter.isDue(limit.excessBytes() > 0, limit.refusesData());
  }

  /** @param reserve bytes below the limit */
  private boolean mustEvict(long reserve) {
    long excess = limit.excessBytes() + reserve;
    return excess > 0 && settings.evictionPolicy().order() != EvictionPolicy.Order.NONE && limit.isKnown()
        && environment.clock().nanos() - pausedUntilNanos >= 0 && meter.wasNearLimit() && meter.isTrusted()
        && (!meter.isPassing() || excess > settings.maxMemoryBytes() / PASS_EXCESS_DIVISOR);
  }

  /** Starts the task if it has work. */
  private void wake() {
    if (running.get() || !isResponsible() || !mustMeasure() && !mustEvict(0)) return;
    if (!running.compareAndSet(false, true)) return;
    limit.setEvicting(true);
    environment.io().execute(this::run);
  }

  private void run() {
    boolean done = false;
    try {
      while (isResponsible() && step()) Thread.yield();
      if (!isResponsible()) meter.reset();
      done = true;
    } catch (ClosedException e) {
      LOG.debug("server stopped while keys were evicted");
    } catch (NoKVException e) {
      LOG.warn("cannot evict keys, will retry with the next write: {}", e.getMessage());
    } finally {
      limit.setEvicting(false);
      running.set(false);
    }
    if (!done) return;
    wake(); // data written since the last step did not start the task
    if (limit.excessBytes() > 0 && !links.isActive()) checks.wake(); // keys may expire
  }

  /** Returns false if there was nothing to do. */
  private boolean step() {
    boolean measures = mustMeasure();
    if (measures && meter.step(links.isComplete())) {
      meter.endPass(limit);
      limit.setKnown(settings.maxMemoryBytes() > 0); // the limit may have been lifted during this step
    }
    boolean evicts = mustEvict(reserveBytes());
    if (evicts) evictSome(settings.evictionPolicy());
    return measures || evicts;
  }

  private long reserveBytes() {
    return settings.maxMemoryBytes() / RESERVE_DIVISOR;
  }

  /** Passes the next keys, and evicts some of them. */
  private void evictSome(EvictionPolicy policy) {
    if (policy.order() == EvictionPolicy.Order.NONE) return; // it was changed just now
    long start = environment.clock().nanos();
    if (onlyExpiring && !policy.onlyExpiring()) scan.restart();
    if (scan.isAtStart()) {
      onlyExpiring = policy.onlyExpiring();
      roundNanos = 0;
      scores.beginRound(scan.shuffle(onlyExpiring, environment.random()::getAsLong));
    }
    var candidates = new ArrayList<ScannedKey>();
    for (ScannedKey key : scan.next(onlyExpiring)) {
      // Without its groups, a reader of changes would miss some.
      if ((!policy.onlyExpiring() || key.expiryMillis() != 0) && !ChangesName.isOne(key.key())) candidates.add(key);
    }
    if (!candidates.isEmpty()) evictBest(candidates, scores.add(candidates, policy.order()));
    roundNanos += environment.clock().nanos() - start;
    if (scan.isAtStart()) endRound();
  }

  private void evictBest(List<ScannedKey> candidates, long[] scored) {
    if (!scores.areRepresentative()) return;
    long threshold = scores.threshold(settings.number("maxmemory-samples"));
    long excess = limit.excessBytes() + reserveBytes();
    var chosen = new ArrayList<ScannedKey>();
    for (int i = 0; i < scored.length && excess > 0; i++) {
      if (scored[i] < threshold) continue;
      chosen.add(candidates.get(i));
      excess -= candidates.get(i).bytes();
    }
    if (chosen.isEmpty()) return;
    List<ScannedKey> deleted = deleter.delete(chosen);
    long bytes = deleted.stream().mapToLong(ScannedKey::bytes).sum();
    limit.addEvicted(deleted.size(), bytes);
    meter.onEvicted(bytes);
  }

  private void endRound() {
    limit.setFull(scores.keysInRound() == 0 && limit.excessBytes() > 0);
    if (scores.keysInRound() > 0) return;
    long pauseNanos = DataMeter.PAUSE * roundNanos;
    pausedUntilNanos = environment.clock().nanos() + pauseNanos;
    // keys may get an expiry without a write that adds data
    if (limit.isFull()) environment.timer().schedule(Duration.ofNanos(pauseNanos), this::wake);
  }
}

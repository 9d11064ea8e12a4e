package nokv.protocol.resp.server.eviction;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.DoubleAdder;
import nokv.api.ClosedException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.AccessSketch;
import nokv.protocol.resp.commands.data.ChangeSet;
import nokv.protocol.resp.commands.data.DataSize;
import nokv.protocol.resp.commands.data.Keyspace;
import nokv.protocol.resp.commands.record.ChangesName;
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
 * Beyond `maxmemory`, a task goes round all keys in the order of the store, a thousand records at a time, until the
 * data are a little below the limit again; it then stops there. This costs a fraction of a microsecond for each key,
 * while looking up random keys would cost a search each.
 *
 * Which of the keys it passes are evicted? Redis draws `maxmemory-samples` keys and evicts the best of them. Here, the
 * task keeps the scores of a thousand keys, spread over the last round, and evicts keys whose score is in the best
 * 1 / `maxmemory-samples` of these. So the choice does not depend on which keys are neighbours.
 *
 * A round also measures the data: its sum corrects the estimate of `DataSize`, which expired keys make too high. If the
 * policy evicts only keys that expire, the rounds skip all others, and those that measure take a tenth of the time
 * at most. The errors of samples add up like a random walk, also below the limit. So another round follows when they
 * may have reached 2 % of it.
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
  /** The task starts at the limit and stops this share of it below, so that it does not start for every write. */
  private static final int RESERVE = 128;
  /** A round that finds no key to evict, or only measures, is followed by a pause of so many times its duration. */
  private static final int PAUSE = 9;
  /** The data are measured again when the estimate may be wrong by this share of the limit. */
  private static final int DRIFT = 50;
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final ServerSettings settings;
  private final DataSize size;
  private final DataLimit limit;
  private final AccessSketch accesses;
  private final KeyDeleter deleter;
  private final GatewayLinks links;
  private final Environment environment;
  private final OwnMetrics gauges;
  private final AtomicBoolean running = new AtomicBoolean();
  private final PeriodicTask checks;
  private volatile boolean closed;
  private volatile long pausedUntilNanos;
  /** True if other processes may have written without a report since the last round began. */
  private volatile boolean unreported;
  /** The sum of the squares of all decreases since then: about the variance that samples have added. */
  private final DoubleAdder variance = new DoubleAdder();
  /** True while one of these requires another round. */
  private volatile boolean outdated;
  private volatile long outdatedFromNanos;

  // Used by the running task only
  private final KeyScan scan;
  private final CandidateScores scores;
  /** False if this round passes only the keys that expire. */
  private boolean measures;
  private long roundBytes;
  private long bytesAtStart;
  private long evictedBytesInRound;
  /** Time spent in this round; it may stand still in between. */
  private long roundNanos;

  public KeyEvictor(KvStore store, ServerSettings settings, DataSize size, AccessSketch accesses, KeyDeleter deleter,
      GatewayLinks links, ServerMetrics metrics, Environment environment) {
    this.settings = settings;
    this.size = size;
    this.limit = new DataLimit(settings, size, links, environment.timer(), metrics);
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
    this.outdatedFromNanos = pausedUntilNanos;
  }

  /** Starts to enforce the limit. */
  public void start() {
    settings.enforceMaxMemory(this::refusesData, this::applySettings);
    applySettings();
  }

  /** Counts the data that a commit has added. */
  public void onCommitted(ChangeSet changes) {
    long growth = changes.growthBytes();
    if (growth != 0) addGrowth(growth);
    if (growth > 0) wake();
    for (CompletionStage<Long> late : changes.lateGrowth()) late.thenAccept(this::onDataGrown);
  }

  private void addGrowth(long bytes) {
    limit.correct(bytes);
    // New keys are counted exactly. A round would only count those twice that a gateway has yet to report.
    if (bytes >= 0) return;
    variance.add((double) bytes * bytes);
    if (!links.isActive() && mayHaveDrifted()) checks.wake();
  }

  private boolean mayHaveDrifted() {
    return DRIFT * Math.sqrt(variance.sum()) > settings.maxMemoryBytes();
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
    if (bytes == 0) limit.setKnown(false);
    limit.setFull(false);
    pausedUntilNanos = environment.clock().nanos();
    wake();
    if (links.isActive() && check()) checks.wake();
  }

  /** Notices once a second a drift of the estimate, changes by others, and the end of the gateway that evicted. */
  private boolean check() {
    if (closed || settings.maxMemoryBytes() == 0) return false;
    unreported |= !links.isGrowthComplete();
    boolean drifted = mayHaveDrifted();
    outdated |= (unreported || drifted) && environment.clock().nanos() - outdatedFromNanos >= 0;
    limit.report(0); // The last report may have been lost with a link, or overtaken by an older one.
    wake();
    return drifted || links.isActive();
  }

  private boolean refusesData() {
    boolean refuses = limit.refusesData();
    if (refuses) { // keys may have expired since the last round
      limit.report(0);
      wake();
    }
    return refuses;
  }

  /** Returns true while writers must wait, because keys are evicted more slowly than data are added. */
  public boolean lags() {
    return !closed && limit.lags();
  }

  // Reports of other gateways

  /** Counts bytes that another gateway has added to the data, or that were known only after their commit. */
  public void onDataGrown(long bytes) {
    addGrowth(bytes);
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

  private long reserveBytes() {
    return settings.evictionPolicy().order() == EvictionPolicy.Order.NONE ? 0 : settings.maxMemoryBytes() / RESERVE;
  }

  private boolean isPaused() {
    return environment.clock().nanos() - pausedUntilNanos < 0;
  }

  /** @param reserve bytes below the limit */
  private boolean isNeeded(long reserve) {
    return settings.maxMemoryBytes() > 0 && !settings.isReplica() && !closed && links.isEvicting()
        && (!limit.isKnown() || outdated || limit.excessBytes() + reserve > 0) && !isPaused();
  }

  /** Starts the task if the data exceed the limit. */
  private void wake() {
    if (!isNeeded(0) || !running.compareAndSet(false, true)) return;
    limit.setEvicting(true);
    environment.io().execute(this::run);
  }

  private void run() {
    boolean done = false;
    try {
      while (isNeeded(reserveBytes())) {
        step();
        Thread.yield();
      }
      if (!links.isEvicting()) scan.restart(); // the sum of this round would be wrong when it continues
      done = true;
    } catch (ClosedException e) {
      LOG.debug("server stopped while keys were evicted");
    } catch (NoKVException e) {
      LOG.warn("cannot evict keys, will retry with the next write: {}", e.getMessage());
    } finally {
      limit.setEvicting(false);
      running.set(false);
    }
    if (done) wake(); // data written since the last check did not start the task
  }

  /** Passes the next keys, and evicts some of them. */
  private void step() {
    long start = environment.clock().nanos();
    EvictionPolicy policy = settings.evictionPolicy();
    if (!measures && !(policy.onlyExpiring() && limit.isKnown())) scan.restart();
    if (scan.isAtStart()) beginRound(policy);
    var candidates = new ArrayList<ScannedKey>();
    for (ScannedKey key : scan.next(!measures)) {
      roundBytes += key.bytes();
      // Without its groups, a reader of changes would miss some.
      if (policy.order() != EvictionPolicy.Order.NONE && (!policy.onlyExpiring() || key.expiryMillis() != 0)
          && !ChangesName.isOne(key.key())) {
        candidates.add(key);
      }
    }
    if (!candidates.isEmpty()) evictBest(candidates, scores.add(candidates, policy.order()));
    roundNanos += environment.clock().nanos() - start;
    if (scan.isAtStart()) endRound();
  }

  private void evictBest(List<ScannedKey> candidates, long[] scored) {
    if (!limit.isKnown() || !scores.areRepresentative()) return;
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
    roundBytes -= bytes;
    evictedBytesInRound += bytes;
  }

  private void beginRound(EvictionPolicy policy) {
    measures = !policy.onlyExpiring() || !limit.isKnown() || environment.clock().nanos() - outdatedFromNanos >= 0;
    if (measures) {
      unreported = !links.isGrowthComplete();
      variance.reset();
    }
    roundNanos = 0;
    scores.beginRound();
    roundBytes = 0;
    evictedBytesInRound = 0;
    bytesAtStart = size.bytes();
  }

  private void endRound() {
    boolean wasKnown = limit.isKnown();
    long now = environment.clock().nanos();
    long pauseNanos = PAUSE * roundNanos;
    if (measures) correctSize(now + pauseNanos);
    if (!wasKnown) return;
    limit.setFull(scores.keysInRound() == 0 && limit.excessBytes() > 0);
    if (scores.keysInRound() > 0) return;
    pausedUntilNanos = now + pauseNanos;
    // keys may expire, or get an expiry, without a write that adds data
    if (limit.isFull()) environment.timer().schedule(Duration.ofNanos(pauseNanos), this::wake);
  }

  private void correctSize(long validUntilNanos) {
    // The sum contains what was written since the start to keys that were passed later, so the estimate may differ by
    // that much. It replaces the estimate only beyond that.
    long written = size.bytes() + evictedBytesInRound - bytesAtStart;
    long least = roundBytes + Math.min(0, written);
    long most = roundBytes + Math.max(0, written);
    limit.correct(size.distanceTo(least, most));
    limit.setKnown(true);
    outdated = false;
    outdatedFromNanos = validUntilNanos;
  }
}

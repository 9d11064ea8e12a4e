package nokv.protocol.resp.server.eviction;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import nokv.protocol.resp.commands.storage.data.DataSize;
import nokv.protocol.resp.server.gateways.DataReport;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.settings.EvictionPolicy;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.spi.Timer;

/**
 * Compares the size of the data with {@code maxmemory} and decides whether writers must wait or are refused.
 *
 * <p>All gateways of a cluster decide alike. Each reports how its commands change the size to the gateway that evicts
 * keys, which reports the sum to all. Reports are sent 100 ms after a change, or at once if they differ from the last
 * by 1 % of the limit, and otherwise once a second. Thread-safe.
 */
final class DataLimit {
  /** An empty server counts as so many bytes, so that a limit of 1 refuses all data, as in Redis. */
  static final long BASE_BYTES = 1 << 10;
  /** Writers wait for the eviction while the excess of the data is above the limit divided by this. */
  private static final int LAG_DIVISOR = 16;
  private static final Duration REPORT_DELAY = Duration.ofMillis(100);
  private static final int REPORT_DIVISOR = 100;

  private final ServerSettings settings;
  private final DataSize size;
  private final BooleanSupplier trusted;
  private final GatewayLinks links;
  private final Timer timer;
  private final ServerMetrics metrics;
  /** Changes since the last report. */
  private final AtomicLong unreportedBytes = new AtomicLong();
  private final AtomicLong unreportedKeys = new AtomicLong();
  private final AtomicLong unreportedShrinksMillis = new AtomicLong(DataSize.NEVER);
  private final AtomicBoolean scheduled = new AtomicBoolean();
  private volatile boolean known;
  private volatile boolean evicting;
  private volatile boolean full;
  private volatile boolean reportedStale;

  /** @param trusted see {@link DataMeter#isTrusted}; asked only while this gateway evicts keys */
  DataLimit(ServerSettings settings, DataSize size, BooleanSupplier trusted, GatewayLinks links, Timer timer,
      ServerMetrics metrics) {
    this.trusted = trusted;
    this.settings = settings;
    this.size = size;
    this.links = links;
    this.timer = timer;
    this.metrics = metrics;
  }

  /** Returns by how many bytes the data exceed the limit; negative = they do not. */
  long excessBytes() {
    return size.bytes() + BASE_BYTES - settings.maxMemoryBytes();
  }

  /** Returns true if commands that add data must be refused. */
  boolean refusesData() {
    if (excessBytes() <= 0 || !full && settings.evictionPolicy().order() != EvictionPolicy.Order.NONE) return false;
    // A pass may just have ended: it corrects the size before the size becomes trusted.
    return !isStale() && excessBytes() > 0;
  }

  private boolean isStale() {
    return links.isEvicting() ? !trusted.getAsBoolean() : reportedStale;
  }

  /** Returns true while writers must wait, because keys are measured or evicted more slowly than data are added. */
  boolean lags() {
    // Without a limit, the evicting gateway does not report that it has stopped.
    return evicting && settings.maxMemoryBytes() > 0 && excessBytes() > settings.maxMemoryBytes() / LAG_DIVISOR
        && !refusesData();
  }

  /** Returns true if the data were measured. */
  boolean isKnown() {
    return known;
  }

  boolean isFull() {
    return full;
  }

  // Changes by the gateway that evicts keys

  /** Sets whether the size of the data is known. */
  void setKnown(boolean is) {
    known = is;
  }

  void setEvicting(boolean is) {
    evicting = is;
    report(0);
  }

  /** Sets whether the policy allows to evict none of the keys. */
  void setFull(boolean is) {
    full = is;
    report(0);
  }

  void addEvicted(int keys, long bytes) {
    metrics.evictedKeys.inc(keys);
    unreportedKeys.addAndGet(keys);
    correct(-bytes);
  }

  /** Corrects the size by something else than a command. */
  void correct(long change) {
    size.add(change);
    report(change);
  }

  /** See {@link DataSize#expectDecrease}. */
  void expectDecrease(long millis) {
    if (millis == DataSize.NEVER) return;
    size.expectDecrease(millis);
    unreportedShrinksMillis.accumulateAndGet(millis, Math::min);
    report(0);
  }

  // Reports

  /** Reports a change of the size soon. */
  void report(long change) {
    if (!links.isActive() || settings.maxMemoryBytes() == 0) return;
    long changed = unreportedBytes.addAndGet(change);
    if (Math.abs(changed) > settings.maxMemoryBytes() / REPORT_DIVISOR) {
      send();
    } else if (scheduled.compareAndSet(false, true)) {
      timer.schedule(REPORT_DELAY, () -> {
        scheduled.set(false);
        send();
      });
    }
  }

  private void send() {
    if (links.isEvicting()) {
      if (!known) return;
      unreportedBytes.set(0);
      unreportedShrinksMillis.set(DataSize.NEVER);
      boolean stale = isStale(); // before the size, as in refusesData
      links.reportData(new DataReport(size.bytes(), unreportedKeys.getAndSet(0), evicting, full, stale));
    } else {
      long bytes = unreportedBytes.getAndSet(0);
      long shrinksMillis = unreportedShrinksMillis.getAndSet(DataSize.NEVER);
      if (links.reportGrowth(bytes, shrinksMillis)) return;
      unreportedBytes.addAndGet(bytes);
      unreportedShrinksMillis.accumulateAndGet(shrinksMillis, Math::min);
    }
  }

  /** Takes over what the gateway that evicts keys has reported. */
  void onReported(DataReport report) {
    metrics.evictedElsewhere.inc(report.evictedKeys());
    if (links.isEvicting()) return; // both do, for a moment
    size.set(report.bytes() + unreportedBytes.get());
    known = true;
    evicting = report.evicting();
    full = report.full();
    reportedStale = report.stale();
  }
}

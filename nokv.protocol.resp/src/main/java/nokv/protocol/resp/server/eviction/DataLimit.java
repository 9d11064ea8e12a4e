package nokv.protocol.resp.server.eviction;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import nokv.protocol.resp.commands.data.DataSize;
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
  private static final long BASE_BYTES = 1 << 10;
  /** Writers wait for the eviction while the data exceed the limit by more than this share of it. */
  private static final int LAG = 16;
  private static final Duration REPORT_DELAY = Duration.ofMillis(100);
  private static final int REPORTED_SHARE = 100;

  private final ServerSettings settings;
  private final DataSize size;
  private final GatewayLinks links;
  private final Timer timer;
  private final ServerMetrics metrics;
  /** Changes since the last report. */
  private final AtomicLong unreportedBytes = new AtomicLong();
  private final AtomicLong unreportedKeys = new AtomicLong();
  private final AtomicBoolean scheduled = new AtomicBoolean();
  private volatile boolean known;
  private volatile boolean evicting;
  private volatile boolean full;

  DataLimit(ServerSettings settings, DataSize size, GatewayLinks links, Timer timer, ServerMetrics metrics) {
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
    return excessBytes() > 0 && (full || settings.evictionPolicy().order() == EvictionPolicy.Order.NONE);
  }

  /** Returns true while writers must wait, because keys are evicted more slowly than data are added. */
  boolean lags() {
    // Without a limit, the evicting gateway does not report that it has stopped.
    return evicting && !full && settings.maxMemoryBytes() > 0
        && settings.evictionPolicy().order() != EvictionPolicy.Order.NONE
        && excessBytes() > settings.maxMemoryBytes() / LAG;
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

  // Reports

  /** Reports a change of the size soon. */
  void report(long change) {
    if (!links.isActive() || settings.maxMemoryBytes() == 0) return;
    long changed = unreportedBytes.addAndGet(change);
    if (Math.abs(changed) > settings.maxMemoryBytes() / REPORTED_SHARE) {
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
      links.reportData(new DataReport(size.bytes(), unreportedKeys.getAndSet(0), evicting, full));
    } else {
      long bytes = unreportedBytes.getAndSet(0);
      if (!links.reportGrowth(bytes)) unreportedBytes.addAndGet(bytes);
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
  }
}

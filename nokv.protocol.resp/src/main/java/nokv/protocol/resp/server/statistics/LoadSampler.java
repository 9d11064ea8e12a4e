package nokv.protocol.resp.server.statistics;

import java.time.Duration;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;

/** Samples the command and network rates and the peak heap usage once a second. Thread-safe. */
public final class LoadSampler implements AutoCloseable {
  private static final Duration SECOND = Duration.ofSeconds(1);

  /** Rates per second. */
  public record Rates(double commands, double bytesIn, double bytesOut) {}

  private record Totals(long nanos, long commands, long bytesIn, long bytesOut) {
    Rates since(Totals before) {
      double seconds = Math.max(1, nanos - before.nanos) / 1e9;
      return new Rates((commands - before.commands) / seconds, (bytesIn - before.bytesIn) / seconds,
          (bytesOut - before.bytesOut) / seconds);
    }
  }

  private final ServerMetrics metrics;
  private final Environment environment;
  private Totals totals;
  private Rates rates = new Rates(0, 0, 0);
  private long peakBytes;
  private @Nullable PeriodicTask samples;

  public LoadSampler(ServerMetrics metrics, Environment environment) {
    this.metrics = metrics;
    this.environment = environment;
    this.totals = totals();
  }

  private Totals totals() {
    return new Totals(environment.clock().nanos(), metrics.commands.getCount(), metrics.bytesIn.getCount(),
        metrics.bytesOut.getCount());
  }

  public synchronized void start() {
    samples = PeriodicTask.start(environment, "load", SECOND, this::sample);
  }

  private synchronized void sample() {
    Totals now = totals();
    rates = now.since(totals);
    totals = now;
    peakBytes(ServerSettings.usedMemoryBytes());
  }

  public synchronized Rates rates() {
    return rates;
  }

  /** Returns the peak heap usage, after taking the current one into account. */
  public synchronized long peakBytes(long usedBytes) {
    peakBytes = Math.max(peakBytes, usedBytes);
    return peakBytes;
  }

  @Override
  public synchronized void close() {
    if (samples != null) samples.close();
  }
}

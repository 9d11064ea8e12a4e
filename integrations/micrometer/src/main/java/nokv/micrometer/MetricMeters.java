package nokv.micrometer;

import com.codahale.metrics.Counting;
import com.codahale.metrics.Metric;
import com.codahale.metrics.Sampling;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.ToDoubleFunction;
import nokv.runtime.metrics.Series;
import nokv.spi.LatencyHistogram;
import org.jspecify.annotations.Nullable;

/** The meters that show one metric with one set of labels. They can be read by any thread. */
final class MetricMeters {
  private static final double NANOS_PER_SECOND = 1e9;

  private final MeterRegistry target;
  private final Runnable beforeRead;
  private final List<Meter> meters = new ArrayList<>();
  private volatile Metric metric;
  private @Nullable LongConsumer recorder;

  private MetricMeters(MeterRegistry target, Metric metric, Runnable beforeRead) {
    this.target = target;
    this.metric = metric;
    this.beforeRead = beforeRead;
  }

  /** Registers the meters. Micrometer refers to the result weakly, so the caller keeps it until it closes it. */
  static MetricMeters register(MeterRegistry target, Series series, Tags tags, Metric metric, Runnable beforeRead) {
    var shown = new MetricMeters(target, metric, beforeRead);
    switch (series.kind()) {
      case GAUGE -> shown.addGauge(series.name(), tags, MetricMeters::value);
      case COUNTER -> shown.addCounter(series.name(), tags);
      case HISTOGRAM -> shown.addTimer(series.name(), tags);
      case SUMMARY -> shown.addSummary(series.fullName(), tags, 1);
      case DURATION_SUMMARY -> shown.addSummary(series.fullName(), tags, NANOS_PER_SECOND);
    }
    return shown;
  }

  private void addGauge(String name, Tags tags, ToDoubleFunction<Metric> value) {
    meters.add(Gauge.builder(name, this, shown -> value.applyAsDouble(shown.read())).tags(tags).register(target));
  }

  private void addCounter(String name, Tags tags) {
    meters.add(FunctionCounter.builder(name, this, shown -> value(shown.read())).tags(tags).register(target));
  }

  /** Micrometer cannot read the buckets of another library, so its timer gets each duration. */
  private void addTimer(String name, Tags tags) {
    Timer timer = Timer.builder(name).tags(tags).serviceLevelObjectives(Series.BOUNDS.toArray(Duration[]::new))
        .register(target);
    meters.add(timer);
    recorder = nanos -> timer.record(nanos, TimeUnit.NANOSECONDS);
    Objects.requireNonNull(Series.latencies(metric)).addListener(recorder);
  }

  /** Gauges have the names of a summary's series. A counter would get a suffix. */
  private void addSummary(String name, Tags tags, double unit) {
    for (double quantile : Series.QUANTILES) {
      addGauge(name, tags.and("quantile", Double.toString(quantile)),
          sampled -> ((Sampling) sampled).getSnapshot().getValue(quantile) / unit);
    }
    addGauge(name + ".count", tags, counted -> (double) ((Counting) counted).getCount());
  }

  private Metric read() {
    beforeRead.run();
    return metric;
  }

  private static double value(Metric metric) {
    return Objects.requireNonNullElse(Series.value(metric), Double.NaN);
  }

  /**
   * Shows another object from now on: a family may create its members anew each time it lists them.
   *
   * @return false if it needs other meters
   */
  boolean follow(Metric successor) {
    if (successor.equals(metric)) return true;
    if (recorder != null || !Objects.equals(Series.of("", successor), Series.of("", metric))) return false;
    metric = successor;
    return true;
  }

  void close() {
    if (recorder != null && Series.latencies(metric) instanceof LatencyHistogram latencies) {
      latencies.removeListener(recorder);
    }
    meters.forEach(target::remove);
  }
}

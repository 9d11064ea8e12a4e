package nokv.runtime.metrics;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.Meter;
import com.codahale.metrics.Metric;
import com.codahale.metrics.Timer;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import nokv.spi.CumulativeGauge;
import nokv.spi.HistogramTimer;
import nokv.spi.LatencyHistogram;
import nokv.spi.UpDownCounter;
import org.jspecify.annotations.Nullable;

/**
 * Name and kind under which a metric is exported, as {@code docs/reference/metrics.md} describes them. Immutable.
 *
 * @param name the name with dots, such as {@code nokv.wal.bytes}, without the suffix of its kind
 * @param kind the kind
 */
public record Series(String name, Kind kind) {
  /** The quantiles of a summary. */
  public static final List<Double> QUANTILES = List.of(0.5, 0.75, 0.95, 0.99, 0.999);
  /** Number of the first bucket of a {@link LatencyHistogram} that is exported; it includes the ones before. */
  public static final int FIRST_BUCKET = 3;
  /** The ends of the exported buckets, from 8 microseconds to 67 seconds. */
  public static final List<Duration> BOUNDS = IntStream.rangeClosed(FIRST_BUCKET, 26)
      .mapToObj(bucket -> Duration.ofNanos(1000L << bucket)).toList();

  private static final String PREFIX = "nokv.";
  private static final String SECONDS = "_seconds";
  private static final String TOTAL = "_total";

  /** Kind of a series. */
  public enum Kind {
    /** A present value. */
    GAUGE(""),
    /** A value that only increases. */
    COUNTER(TOTAL),
    /** Durations in the buckets of {@link Series#BOUNDS}. */
    HISTOGRAM(SECONDS),
    /** Quantiles and count of numbers. */
    SUMMARY(""),
    /** Quantiles and count of durations. */
    DURATION_SUMMARY(SECONDS);

    private final String suffix;

    Kind(String suffix) {
      this.suffix = suffix;
    }
  }

  /**
   * Returns the series of a metric.
   *
   * @param name the name in the registry, {@code group.name}
   * @param metric the metric; of a family with labels, one of its members
   * @return the series; null for an unknown class of metrics
   */
  public static @Nullable Series of(String name, Metric metric) {
    return switch (metric) {
      case HistogramTimer _,LatencyHistogram _ -> named(withoutSeconds(name) + ".distribution", Kind.HISTOGRAM);
      case Timer _ -> named(name, Kind.DURATION_SUMMARY);
      case Histogram _ -> named(name, Kind.SUMMARY);
      case UpDownCounter _ -> named(name, Kind.GAUGE);
      case Counter _,Meter _,CumulativeGauge<?> _ -> named(name, Kind.COUNTER);
      case Gauge<?> _ -> named(name, Kind.GAUGE);
      default -> null;
    };
  }

  /**
   * Returns a series of a given kind.
   *
   * @param name the name in the registry, {@code group.name}
   * @param kind the kind
   * @return the series
   */
  public static Series named(String name, Kind kind) {
    return new Series(PREFIX + name, kind);
  }

  /**
   * Returns the value of a gauge, counter or meter.
   *
   * @param metric the metric
   * @return 1 or 0 for a boolean; null for text and for a gauge that fails, so that the others can still be exported
   */
  public static @Nullable Double value(Metric metric) {
    try {
      Object value = switch (metric) {
        case Gauge<?> gauge -> gauge.getValue();
        case Counter counter -> counter.getCount();
        case Meter meter -> meter.getCount();
        default -> null;
      };
      if (value instanceof Number number) return number.doubleValue();
      return value instanceof Boolean truth ? Double.valueOf(truth ? 1 : 0) : null;
    } catch (RuntimeException e) {
      return null;
    }
  }

  /**
   * Returns the buckets of a timer.
   *
   * @param metric the metric
   * @return null unless the metric is of the kind {@link Kind#HISTOGRAM}
   */
  public static @Nullable LatencyHistogram latencies(Metric metric) {
    if (metric instanceof HistogramTimer timer) return timer.latencies();
    return metric instanceof LatencyHistogram latencies ? latencies : null;
  }

  /**
   * Returns the name with the suffix of its kind.
   *
   * @return the name with dots, such as {@code nokv.wal.bytes_total}
   */
  public String fullName() {
    return name.endsWith(kind.suffix) ? name : name + kind.suffix;
  }

  /**
   * Returns the name in Prometheus.
   *
   * @return the name, such as {@code nokv_wal_bytes_total}
   */
  public String prometheusName() {
    return fullName().replaceAll("[^a-zA-Z0-9_]", "_");
  }

  private static String withoutSeconds(String name) {
    return name.endsWith(SECONDS) ? name.substring(0, name.length() - SECONDS.length()) : name;
  }
}

package nokv.admin;

import com.codahale.metrics.Counting;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.Snapshot;
import com.codahale.metrics.Timer;
import java.math.BigDecimal;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import nokv.runtime.metrics.Series;
import nokv.spi.LabelledMetrics;
import nokv.spi.LatencyHistogram;

/** Writes the metrics of a registry in Prometheus's text format 0.0.4, each as its {@link Series}. */
final class PrometheusText {
  static final String CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";
  private static final double NANOS_PER_SECOND = 1e9;
  private static final String[] BOUNDS = Series.BOUNDS.stream()
      .map(bound -> BigDecimal.valueOf(bound.toNanos(), 9).stripTrailingZeros().toPlainString())
      .toArray(String[]::new);

  private final StringBuilder out = new StringBuilder(32 << 10);
  private final Set<String> writtenNames = new HashSet<>();

  private PrometheusText() {}

  static String write(MetricRegistry registry) {
    var text = new PrometheusText();
    new TreeMap<>(registry.getMetrics()).forEach((name, metric) -> text.writeFamily(name,
        metric instanceof LabelledMetrics family ? family.metrics() : Map.of("", metric)));
    return text.out.toString();
  }

  /** @param metrics metrics of the same kind, by their labels */
  private void writeFamily(String name, Map<String, Metric> metrics) {
    Series series = metrics.isEmpty() ? null : Series.of(name, metrics.values().iterator().next());
    if (series == null) return;
    String full = series.prometheusName();
    int start = out.length();
    if (!writeHeader(series, name)) return;
    int samples = out.length();
    metrics.forEach((labels, metric) -> {
      if (Series.latencies(metric) instanceof LatencyHistogram latencies) writeHistogram(full, labels, latencies);
      else if (metric instanceof Timer timer) writeSummary(full, timer.getSnapshot(), timer, NANOS_PER_SECOND);
      else if (metric instanceof Histogram histogram) writeSummary(full, histogram.getSnapshot(), histogram, 1);
      else if (Series.value(metric) instanceof Double value) writeSample(full, labels, number(value));
    });
    // A gauge of a text has no sample, and so needs no header.
    if (out.length() == samples) out.setLength(start);
  }

  /** Summaries have no {@code _sum}, because the registry does not record it. */
  private void writeSummary(String full, Snapshot snapshot, Counting counting, double unit) {
    for (double quantile : Series.QUANTILES) {
      writeSample(full, "quantile=\"" + quantile + "\"", number(snapshot.getValue(quantile) / unit));
    }
    writeSample(full + "_count", "", number(counting.getCount()));
  }

  private void writeHistogram(String full, String labels, LatencyHistogram latencies) {
    String prefix = labels.isEmpty() ? "le=\"" : labels + ",le=\"";
    long count = 0;
    for (int bucket = 0; bucket < LatencyHistogram.BUCKETS; bucket++) {
      count += latencies.count(bucket);
      int shown = bucket - Series.FIRST_BUCKET;
      if (shown >= 0 && shown < BOUNDS.length) {
        writeSample(full + "_bucket", prefix + BOUNDS[shown] + "\"", number(count));
      }
    }
    writeSample(full + "_bucket", prefix + "+Inf\"", number(count));
    writeSample(full + "_sum", labels, number(latencies.sum(TimeUnit.NANOSECONDS) / NANOS_PER_SECOND));
    writeSample(full + "_count", labels, number(count));
  }

  private void writeSample(String full, String labels, String value) {
    out.append(full);
    if (!labels.isEmpty()) out.append('{').append(labels).append('}');
    out.append(' ').append(value).append('\n');
  }

  /**
   * Writes HELP and TYPE.
   *
   * @return false if a metric of this name was already written, because two names differ only in unsupported characters
   */
  private boolean writeHeader(Series series, String name) {
    String full = series.prometheusName();
    if (!writtenNames.add(full)) return false;
    String type = switch (series.kind()) {
      case GAUGE -> "gauge";
      case COUNTER -> "counter";
      case HISTOGRAM -> "histogram";
      case SUMMARY, DURATION_SUMMARY -> "summary";
    };
    out.append("# HELP ").append(full).append(' ').append(name.replace("\\", "\\\\").replace("\n", "\\n")).append('\n');
    out.append("# TYPE ").append(full).append(' ').append(type).append('\n');
    return true;
  }

  private static String number(double value) {
    if (Double.isNaN(value)) return "NaN";
    if (Double.isInfinite(value)) return value > 0 ? "+Inf" : "-Inf";
    return value == Math.rint(value) && Math.abs(value) < 1e15 ? Long.toString((long) value) : Double.toString(value);
  }
}

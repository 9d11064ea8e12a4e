package nokv.admin;

import com.codahale.metrics.Counting;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.Snapshot;
import com.codahale.metrics.Timer;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import nokv.service.AdminRequest;
import nokv.service.AdminResponse;
import nokv.service.JsonTrees;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;

/**
 * The metrics of the last hour, one value every ten seconds, so that a page opened now shows the past. A counter is
 * kept as its count. A timer {@code disk.sync_latency} is kept as its count, and as {@code disk.sync_latency.p50} and
 * {@code .p99} in microseconds, without a value while it was not used. Takes at most 0.9 MB. Thread-safe.
 */
final class MetricsHistory implements AutoCloseable {
  /** The hour of all metrics has some hundred thousand numbers. */
  static final RouteNeeds NEEDS = RouteNeeds.parameters("names", "after").withHeap(16 << 20);
  static final Duration INTERVAL = Duration.ofSeconds(10);
  private static final int SAMPLES = 361;
  private static final int MAX_SERIES = 300;
  private static final double NANOS_PER_MICRO = 1e3;

  private final Environment environment;
  private final MetricRegistry registry;
  /** Rings, in which sample {@code n} has the index {@code n % SAMPLES}. NaN = no value. */
  private final Map<String, double[]> series = new TreeMap<>();
  private final long[] times = new long[SAMPLES];
  private long next;
  private final PeriodicTask sampling;

  MetricsHistory(Environment environment) {
    this.environment = environment;
    this.registry = environment.metrics();
    sampling = PeriodicTask.paced(environment, "history of metrics", INTERVAL, () -> {
      sample();
      return INTERVAL;
    });
  }

  /** Takes the first sample and schedules the others. */
  void start() {
    sample();
    sampling.wake();
  }

  synchronized void sample() {
    int index = (int) (next % SAMPLES);
    times[index] = environment.clock().millis();
    series.values().forEach(ring -> ring[index] = Double.NaN);
    registry.getMetrics().forEach((name, metric) -> sample(index, name, metric));
    next++;
  }

  private void sample(int index, String name, Metric metric) {
    if (metric instanceof Gauge<?> gauge) {
      Object value;
      try {
        value = gauge.getValue();
      } catch (RuntimeException e) {
        return; // the part is closing
      }
      if (value instanceof Number number) put(index, name, number.doubleValue());
      return;
    }
    if (!(metric instanceof Counting counting)) return;
    boolean used = counting.getCount() > countBefore(name);
    put(index, name, counting.getCount());
    if (used && metric instanceof Timer timer) {
      Snapshot latest = timer.getSnapshot();
      put(index, name + ".p50", latest.getMedian() / NANOS_PER_MICRO);
      put(index, name + ".p99", latest.get99thPercentile() / NANOS_PER_MICRO);
    }
  }

  /** Returns the count of the previous sample; 0 = none. */
  private double countBefore(String name) {
    double[] ring = series.get(name);
    double before = ring == null || next == 0 ? 0 : ring[(int) ((next - 1) % SAMPLES)];
    return Double.isNaN(before) ? 0 : before;
  }

  private void put(int index, String name, double value) {
    double[] ring = series.get(name);
    if (ring == null) {
      if (series.size() == MAX_SERIES) return;
      ring = new double[SAMPLES];
      Arrays.fill(ring, Double.NaN);
      series.put(name, ring);
    }
    ring[index] = value;
  }

  /**
   * Answers {@code /history?names=A,B&after=MILLIS} with the samples taken later than that, oldest first; null = no
   * value. Without names, all metrics are returned.
   */
  AdminResponse respond(AdminRequest request) {
    var parameters = request.parameters();
    String names = parameters.getOrDefault("names", "");
    String after = parameters.getOrDefault("after", "0");
    if (!after.matches("\\d{1,18}")) {
      return AdminResponse.text(400, "after is \"" + after + "\", expected milliseconds since 1970\n");
    }
    var tree = new LinkedHashMap<String, Object>(Map.of("interval_millis", INTERVAL.toMillis()));
    synchronized (this) {
      long first = Math.max(0, next - SAMPLES);
      while (first < next && times[(int) (first % SAMPLES)] <= Long.parseLong(after)) first++;
      List<Integer> indexes = LongStream.range(first, next).mapToObj(sample -> (int) (sample % SAMPLES)).toList();
      tree.put("times", indexes.stream().map(index -> times[index]).toList());
      var asked = new LinkedHashMap<String, Object>();
      for (String name : names.isEmpty() ? series.keySet() : List.of(names.split(","))) {
        double[] ring = series.get(name);
        if (ring != null) asked.put(name, indexes.stream().map(index -> shortened(ring[index])).toList());
      }
      tree.put("series", asked);
    }
    return AdminResponse.of(200, "application/json", JsonTrees.line(tree) + "\n");
  }

  private static Number shortened(double value) {
    if (value == Math.rint(value) && Math.abs(value) < 1e15) return (long) value;
    return (float) value;
  }

  @Override
  public void close() {
    sampling.close();
  }
}

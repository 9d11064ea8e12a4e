package nokv.spi;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;

/**
 * Scoped metrics: metrics that are unregistered when their owner closes. The registry may belong to the application and
 * outlive the owner, and a gauge that remained there would keep a closed store in memory. New metrics replace those of
 * an earlier owner with the same name. Thread-safe.
 */
public final class OwnMetrics implements AutoCloseable {
  private final MetricRegistry registry;
  private final Map<String, Metric> metrics = new ConcurrentSkipListMap<>();

  /**
   * Creates an empty scope.
   *
   * @param registry the registry for all metrics of the scope
   */
  public OwnMetrics(MetricRegistry registry) {
    this.registry = registry;
  }

  /**
   * Registers a gauge.
   *
   * @param name {@code group.name}
   * @param gauge returns the value quickly; it must not fail after the owner is closed, because a reader of the
   *     registry may still hold it
   */
  public void gauge(String name, Gauge<?> gauge) {
    put(name, gauge);
  }

  /**
   * Registers a counter that starts at 0.
   *
   * @param name {@code group.name}
   * @return the counter
   */
  public Counter counter(String name) {
    var counter = new Counter();
    put(name, counter);
    return counter;
  }

  /**
   * Returns the counter with these labels, which starts at 0 when it is first requested. Keep it, instead of calling
   * this method for each event.
   *
   * @param name {@code group.name}
   * @param labels names and values in turn, such as {@code "route", "/cart"}. The values should be few: after
   *     {@value LabelledMetrics#MAX_METRICS} combinations, further ones are counted together
   * @return the counter
   */
  public Counter counter(String name, String... labels) {
    return (Counter) family(name).get(labels, Counter::new);
  }

  /**
   * Returns the histogram with these labels, which is empty when it is first requested. Keep it, too.
   *
   * @param name {@code group.name}
   * @param labels names and values in turn, as for {@link #counter(String, String...)}; may be empty
   * @return the histogram
   */
  public LatencyHistogram latencies(String name, String... labels) {
    return (LatencyHistogram) family(name).get(labels, LatencyHistogram::new);
  }

  /**
   * Registers a gauge with labels.
   *
   * @param name {@code group.name}
   * @param gauge returns the value quickly
   * @param labels names and values in turn, such as {@code "level", "0"}
   */
  public void gauge(String name, Gauge<?> gauge, String... labels) {
    family(name).put(labels, gauge);
  }

  /**
   * Registers metrics that come and go, such as those of regions.
   *
   * @param name {@code group.name}
   * @param label name of the label
   * @param current returns the current metrics by value of the label. Only the first
   *     {@value LabelledMetrics#MAX_METRICS} are exported
   */
  public void family(String name, String label, Supplier<? extends Map<?, ? extends Metric>> current) {
    put(name, new LabelledMetrics(label, current));
  }

  private synchronized LabelledMetrics family(String name) {
    if (metrics.get(name) instanceof LabelledMetrics known) return known;
    var created = new LabelledMetrics();
    put(name, created);
    return created;
  }

  private void put(String name, Metric metric) {
    metrics.put(name, metric);
    synchronized (registry) {
      registry.remove(name);
      registry.register(name, metric);
    }
  }

  /**
   * Returns the current values of one group, without those that have labels.
   *
   * @param group the part of the metric names before the dot
   * @return values by the part of the name after the dot; a copy
   */
  public Map<String, Object> stats(String group) {
    var stats = new TreeMap<String, Object>();
    metrics.forEach((name, metric) -> {
      if (name.startsWith(group + ".") && !(metric instanceof LabelledMetrics))
        stats.put(name.substring(group.length() + 1), metric instanceof Counter counter
            ? counter.getCount()
            : ((Gauge<?>) metric).getValue());
    });
    return stats;
  }

  /** Unregisters the metrics of this scope that a later owner has not replaced. */
  @Override
  @SuppressWarnings("ReferenceEquality")
  public void close() {
    if (metrics.isEmpty()) return;
    registry.removeMatching((name, metric) -> metrics.get(name) == metric);
  }
}

package nokv.spi;

import com.codahale.metrics.Counting;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Metric;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Metrics that differ only in their labels, such as the bytes of each level. Together they are one entry of the
 * registry, a gauge whose value is a map; {@code /metrics} exports a series for each. {@link OwnMetrics} creates them.
 * Thread-safe.
 */
public final class LabelledMetrics implements Gauge<Map<String, Object>> {
  /** Maximum number of metrics of one name. */
  public static final int MAX_METRICS = 1000;

  private final Supplier<Map<String, Metric>> source;
  private final Map<String, Metric> added;
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

  /** Creates an empty family to which metrics are added. */
  LabelledMetrics() {
    added = new ConcurrentSkipListMap<>();
    source = () -> added;
  }

  /**
   * Creates a family with one label.
   *
   * @param label name of the label
   * @param metrics returns the current metrics by value of the label. Only the first {@value #MAX_METRICS} are exported
   */
  LabelledMetrics(String label, Supplier<? extends Map<?, ? extends Metric>> metrics) {
    added = Map.of();
    source = () -> {
      var current = new LinkedHashMap<String, Metric>();
      for (var metric : metrics.get().entrySet()) {
        if (current.size() == MAX_METRICS) break;
        current.put(text(label, String.valueOf(metric.getKey())), metric.getValue());
      }
      return current;
    };
  }

  /**
   * Returns the metric with these labels, or adds it. If there are too many, all further ones share one whose values
   * are {@code other}: the values may come from clients.
   */
  Metric get(String[] labels, Supplier<Metric> create) {
    String text = text(labels, value -> value);
    Metric known = added.get(text);
    if (known != null) return known;
    String key = added.size() < MAX_METRICS - 1 ? text : text(labels, value -> "other");
    Metric shared = added.get(key);
    if (shared != null) return shared;
    Metric metric = added.computeIfAbsent(key, absent -> create.get());
    listeners.forEach(Runnable::run);
    return metric;
  }

  void put(String[] labels, Metric metric) {
    added.put(text(labels, value -> value), metric);
    listeners.forEach(Runnable::run);
  }

  /**
   * Calls a listener after each metric that is added. The metrics of {@link OwnMetrics#family} come and go without a
   * call.
   *
   * @param listener runs on the thread that adds the metric; it must not throw
   */
  public void addListener(Runnable listener) {
    listeners.add(listener);
  }

  /**
   * Removes a listener. Has no effect if it was not added.
   *
   * @param listener the listener
   */
  public void removeListener(Runnable listener) {
    listeners.remove(listener);
  }

  /**
   * Splits labels into names and values.
   *
   * @param labels a key of {@link #metrics}, such as {@code level="0"}
   * @return the values by name, without quotes and escapes
   */
  public static Map<String, String> parse(String labels) {
    var values = new LinkedHashMap<String, String>();
    int at = 0;
    while (at < labels.length()) {
      int equals = labels.indexOf('=', at);
      String name = labels.substring(at, equals);
      var value = new StringBuilder();
      for (at = equals + "=\"".length(); labels.charAt(at) != '"'; at++) {
        boolean escaped = labels.charAt(at) == '\\';
        if (escaped) at++;
        value.append(escaped && labels.charAt(at) == 'n' ? '\n' : labels.charAt(at));
      }
      values.put(name, value.toString());
      at += "\",".length();
    }
    return values;
  }

  private static String text(String[] labels, Function<String, String> value) {
    if (labels.length % 2 != 0)
      throw new IllegalArgumentException("a label has no value: " + String.join(", ", labels));
    var text = new StringBuilder();
    for (int i = 0; i < labels.length; i += 2) {
      text.append(i == 0 ? "" : ",").append(text(labels[i], value.apply(labels[i + 1])));
    }
    return text.toString();
  }

  private static String text(String label, String value) {
    if (!label.matches("[a-z_][a-z0-9_]*")) {
      throw new IllegalArgumentException("invalid label \"" + label + "\", expected lower snake case");
    }
    return label + "=\"" + value.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n") + "\"";
  }

  /**
   * Returns the current metrics.
   *
   * @return by labels as Prometheus writes them, such as {@code level="0"}; at most {@value #MAX_METRICS}
   */
  public Map<String, Metric> metrics() {
    return source.get();
  }

  /** Returns the current values and counts by labels. */
  @Override
  public Map<String, Object> getValue() {
    var values = new TreeMap<String, Object>();
    metrics().forEach((labels, metric) -> {
      Object value = value(metric);
      if (value != null) values.put(labels, value);
    });
    return values;
  }

  private static @Nullable Object value(Metric metric) {
    return switch (metric) {
      case Gauge<?> gauge -> gauge.getValue();
      case Counting counting -> counting.getCount();
      case LatencyHistogram latencies -> latencies.count();
      default -> null;
    };
  }
}

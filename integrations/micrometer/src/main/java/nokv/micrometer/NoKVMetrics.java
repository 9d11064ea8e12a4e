package nokv.micrometer;

import com.codahale.metrics.MetricRegistry;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.IdentityHashMap;
import java.util.Map;

/**
 * Shows the metrics of a store in registries of Micrometer, also those that the store registers later.
 * <pre>{@code
 * var source = new MetricRegistry();
 * var metrics = new NoKVMetrics(source);
 * metrics.bindTo(meterRegistry);
 * KvStore store = NoKV.options().directory(Path.of("data")).metrics(source).open();
 * }</pre>
 *
 * <p>{@code wal.bytes} becomes the meter {@code nokv.wal.bytes}. In Prometheus, it has the name that a server's
 * {@code /metrics} gives it; {@code docs/reference/metrics.md} lists them. Timers count the durations from
 * {@link #bindTo} on. Thread-safe; starts no thread.
 */
public final class NoKVMetrics implements MeterBinder, AutoCloseable {
  private final MetricRegistry source;
  private final Tags tags;
  private final Map<MeterRegistry, Binding> bindings = new IdentityHashMap<>();
  private boolean closed;

  /**
   * Creates a binder for the only store of a registry.
   *
   * @param source the registry given to {@link nokv.api.NoKV.OpenOptions#metrics}, with the metrics of one store only
   */
  public NoKVMetrics(MetricRegistry source) {
    this(source, Tags.empty());
  }

  /**
   * Creates a binder for one of several stores.
   *
   * @param source the registry given to {@link nokv.api.NoKV.OpenOptions#metrics}, with the metrics of one store only
   * @param tags are added to each meter, such as {@code Tags.of("name", "users")}. All stores of a registry need the
   *     same keys, with different values
   */
  public NoKVMetrics(MetricRegistry source, Iterable<Tag> tags) {
    this.source = source;
    this.tags = Tags.of(tags);
  }

  /**
   * Registers the meters. Has no effect if this binder is bound to the registry already.
   *
   * @param registry the application's registry
   * @throws IllegalStateException if this binder is closed, or the registry shows another store with the same tags
   */
  @Override
  public synchronized void bindTo(MeterRegistry registry) {
    if (closed) throw new IllegalStateException("these metrics are closed; create a new NoKVMetrics");
    bindings.computeIfAbsent(registry, target -> Binding.open(source, target, tags));
  }

  /** Removes all meters of this binder from all registries. The store stays open. */
  @Override
  public synchronized void close() {
    closed = true;
    bindings.values().forEach(Binding::close);
    bindings.clear();
  }
}

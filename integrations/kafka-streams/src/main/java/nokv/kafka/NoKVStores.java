package nokv.kafka;

import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.state.DslKeyValueParams;
import org.apache.kafka.streams.state.DslSessionParams;
import org.apache.kafka.streams.state.DslStoreSuppliers;
import org.apache.kafka.streams.state.DslWindowParams;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;

/**
 * Supplies Kafka Streams with persistent state stores on NoKV. One setting selects them for all operators of the DSL:
 * <pre>{@code
 * properties.put("dsl.store.suppliers.class", "nokv.kafka.NoKVStores");
 * }</pre>
 *
 * <p>The static methods return the supplier of a single store, for the Processor API or {@code Materialized.as}:
 * <pre>{@code
 * Stores.keyValueStoreBuilder(NoKVStores.keyValue("counts", DslStoreFormat.PLAIN), Serdes.String(), Serdes.Long());
 * }</pre>
 *
 * <p>Stores read their options from the application's configuration, see {@code docs/guide/kafka-streams.md}. Keys have
 * at most 65,000 bytes. Thread-safe.
 */
public final class NoKVStores implements DslStoreSuppliers {
  /**
   * Setting whose value is a {@link nokv.spi.MemoryBudget}, for an application that shares it with other stores. It
   * replaces the setting {@code nokv.engine.memory_budget}.
   */
  public static final String MEMORY_CONFIG = "nokv.memory";

  /** Creates the suppliers. Kafka Streams calls this constructor. */
  public NoKVStores() {}

  /**
   * Returns the supplier of a key-value store.
   *
   * @param name the store's name
   * @param format what is stored with each value. It must match the builder: {@code PLAIN} for
   *     {@code Stores.keyValueStoreBuilder}, {@code TIMESTAMPED} for {@code timestampedKeyValueStoreBuilder} and
   *     {@code Materialized.as}, {@code HEADERS} for {@code timestampedKeyValueStoreWithHeadersBuilder}
   * @return the supplier
   */
  public static KeyValueBytesStoreSupplier keyValue(String name, DslStoreFormat format) {
    return KeyValueSupplier.of(Objects.requireNonNull(name, "name cannot be null"), format);
  }

  /**
   * Returns the supplier of a window store.
   *
   * @param name the store's name
   * @param retention how long a window is kept after its start, in stream time; at least its size and grace period
   * @param windowSize the length of a window
   * @param retainDuplicates true = keep every value of a key and window, as joins need; false = keep the last one
   * @param format what is stored with each value; it must match the builder, see {@link #keyValue}
   * @return the supplier
   * @throws IllegalArgumentException if the size is negative or exceeds the retention
   */
  public static WindowBytesStoreSupplier window(String name, Duration retention, Duration windowSize,
      boolean retainDuplicates, DslStoreFormat format) {
    return window(name, retention, windowSize, retainDuplicates, format, false);
  }

  private static WindowBytesStoreSupplier window(String name, Duration retention, Duration windowSize,
      boolean retainDuplicates, DslStoreFormat format, boolean emitsOnClose) {
    Objects.requireNonNull(name, "name cannot be null");
    if (windowSize.isNegative() || windowSize.compareTo(retention) > 0) {
      throw new IllegalArgumentException("store " + name + " has windows of " + windowSize.toMillis()
          + " ms; expected a size from 0 to its retention of " + retention.toMillis() + " ms");
    }
    return WindowSupplier.of(name, retention.toMillis(), windowSize.toMillis(), retainDuplicates, format, emitsOnClose);
  }

  /**
   * Returns the supplier of a session store.
   *
   * @param name the store's name
   * @param retention how long a session is kept after its end, in stream time; at least the gap and grace period
   * @param format {@code HEADERS} for {@code Stores.sessionStoreWithHeadersBuilder}, otherwise {@code PLAIN}.
   *     {@code TIMESTAMPED} equals {@code PLAIN}, because the end of a session is its timestamp
   * @return the supplier
   * @throws IllegalArgumentException if the retention is negative
   */
  public static SessionBytesStoreSupplier session(String name, Duration retention, DslStoreFormat format) {
    Objects.requireNonNull(name, "name cannot be null");
    if (retention.isNegative()) {
      throw new IllegalArgumentException(
          "store " + name + " has a retention of " + retention.toMillis() + " ms; expected 0 or more");
    }
    return SessionSupplier.of(name, retention.toMillis(), format);
  }

  /**
   * Checks the settings that begin with {@code nokv.}, so that a mistake is reported before the application starts.
   *
   * @throws org.apache.kafka.common.config.ConfigException if a setting is unknown or has an invalid value
   */
  @Override
  public void configure(Map<String, ?> configs) {
    var _ = StoreSettings.of(configs);
  }

  @Override
  public KeyValueBytesStoreSupplier keyValueStore(DslKeyValueParams params) {
    return keyValue(params.name(), params.dslStoreFormat());
  }

  @Override
  public WindowBytesStoreSupplier windowStore(DslWindowParams params) {
    return window(params.name(), params.retentionPeriod(), params.windowSize(), params.retainDuplicates(),
        Objects.requireNonNullElse(params.dslStoreFormat(), DslStoreFormat.TIMESTAMPED),
        params.emitStrategy().type() == EmitStrategy.StrategyType.ON_WINDOW_CLOSE);
  }

  @Override
  public SessionBytesStoreSupplier sessionStore(DslSessionParams params) {
    return session(params.name(), params.retentionPeriod(), params.storeFormat());
  }
}

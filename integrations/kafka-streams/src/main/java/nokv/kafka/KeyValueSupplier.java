package nokv.kafka;

import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.state.HeadersBytesStore;
import org.apache.kafka.streams.state.HeadersBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.TimestampedBytesStore;

/** Creates key-value stores. They have several classes for the reason that {@link WindowSupplier} gives. */
sealed class KeyValueSupplier implements KeyValueBytesStoreSupplier {
  private final String name;
  private final ValueFormat format;

  private KeyValueSupplier(String name, ValueFormat format) {
    this.name = name;
    this.format = format;
  }

  static KeyValueBytesStoreSupplier of(String name, ValueFormat format) {
    if (format == ValueFormat.HEADERS) return new WithHeaders(name);
    return new KeyValueSupplier(name, format);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public String metricsScope() {
    return "nokv";
  }

  @Override
  public KeyValueStore<Bytes, byte[]> get() {
    var state = new StoreLifecycle(name, new Layout(Layout.Kind.KEY_VALUE, format, 0), null);
    if (format == ValueFormat.HEADERS) return new HeadersStore(state);
    if (format == ValueFormat.TIMESTAMPED) return new TimestampedStore(state);
    return new NoKVKeyValueStore(state, false);
  }

  private static final class WithHeaders extends KeyValueSupplier implements HeadersBytesStoreSupplier {
    WithHeaders(String name) {
      super(name, ValueFormat.HEADERS);
    }
  }

  private static final class TimestampedStore extends NoKVKeyValueStore implements TimestampedBytesStore {
    TimestampedStore(StoreLifecycle state) {
      super(state, false);
    }
  }

  private static final class HeadersStore extends NoKVKeyValueStore implements HeadersBytesStore {
    HeadersStore(StoreLifecycle state) {
      super(state, false);
    }
  }
}

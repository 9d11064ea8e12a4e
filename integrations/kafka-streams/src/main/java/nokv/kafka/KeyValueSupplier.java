package nokv.kafka;

import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.state.HeadersBytesStore;
import org.apache.kafka.streams.state.HeadersBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.TimestampedBytesStore;

/** Creates key-value stores. Kafka learns the format of their values from marker interfaces. */
sealed class KeyValueSupplier implements KeyValueBytesStoreSupplier {
  private final String name;
  private final DslStoreFormat format;

  private KeyValueSupplier(String name, DslStoreFormat format) {
    this.name = name;
    this.format = format;
  }

  static KeyValueSupplier of(String name, DslStoreFormat format) {
    return format == DslStoreFormat.HEADERS ? new WithHeaders(name) : new KeyValueSupplier(name, format);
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
    var state = new StoreState(name, new Layout(Layout.Kind.KEY_VALUE, format, 0), null);
    return switch (format) {
      case PLAIN -> new NoKVKeyValueStore(state, false);
      case TIMESTAMPED -> new TimestampedStore(state);
      case HEADERS -> new HeadersStore(state);
    };
  }

  private static final class WithHeaders extends KeyValueSupplier implements HeadersBytesStoreSupplier {
    WithHeaders(String name) {
      super(name, DslStoreFormat.HEADERS);
    }
  }

  private static final class TimestampedStore extends NoKVKeyValueStore implements TimestampedBytesStore {
    TimestampedStore(StoreState state) {
      super(state, false);
    }
  }

  private static final class HeadersStore extends NoKVKeyValueStore implements HeadersBytesStore {
    HeadersStore(StoreState state) {
      super(state, false);
    }
  }
}

package nokv.kafka;

import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.state.HeadersBytesStore;
import org.apache.kafka.streams.state.HeadersBytesStoreSupplier;
import org.apache.kafka.streams.state.TimestampedBytesStore;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowStore;
import org.apache.kafka.streams.state.internals.WithRetentionPeriod;

/**
 * Creates window stores. Kafka learns the format of their values and their retention from interfaces, some of which its
 * older versions lack. So each combination is a class, which is loaded only if it is used. Each has a return
 * statement of its own, because the JVM loads the classes in both branches of a conditional expression to verify it.
 */
sealed class WindowSupplier implements WindowBytesStoreSupplier {
  private final String name;
  private final long retention;
  private final long windowSize;
  private final boolean retainDuplicates;
  private final ValueFormat format;
  private final boolean emitsOnClose;

  private WindowSupplier(String name, long retention, long windowSize, boolean retainDuplicates, ValueFormat format,
      boolean emitsOnClose) {
    this.name = name;
    this.retention = retention;
    this.windowSize = windowSize;
    this.retainDuplicates = retainDuplicates;
    this.format = format;
    this.emitsOnClose = emitsOnClose;
  }

  /** @param emitsOnClose true if the operator reads a window at the moment it closes, when its retention may end */
  static WindowBytesStoreSupplier of(String name, long retention, long windowSize, boolean retainDuplicates,
      ValueFormat format, boolean emitsOnClose) {
    if (format == ValueFormat.HEADERS)
      return new WithHeaders(name, retention, windowSize, retainDuplicates, emitsOnClose);
    return new WindowSupplier(name, retention, windowSize, retainDuplicates, format, emitsOnClose);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public String metricsScope() {
    return "nokv-window";
  }

  @Override
  public long segmentIntervalMs() {
    return Segments.interval(retention);
  }

  @Override
  public long windowSize() {
    return windowSize;
  }

  @Override
  public boolean retainDuplicates() {
    return retainDuplicates;
  }

  @Override
  public long retentionPeriod() {
    return retention;
  }

  @Override
  public WindowStore<Bytes, byte[]> get() {
    long kept = emitsOnClose && retention < Long.MAX_VALUE ? retention + 1 : retention;
    var segments = new Segments(kept, segmentIntervalMs(), NoKVWindowStore.SUFFIX_BYTES);
    var state = new StoreLifecycle(name, new Layout(Layout.Kind.WINDOW, format, segmentIntervalMs()), segments);
    var windows = new NoKVWindowStore.Windows(segments, windowSize, retainDuplicates);
    if (KafkaVersion.ASKS_FOR_RETENTION) {
      if (format == ValueFormat.HEADERS) return new HeadersWithRetention(state, windows);
      if (format == ValueFormat.TIMESTAMPED) return new TimestampedWithRetention(state, windows);
      return new PlainWithRetention(state, windows);
    }
    if (format == ValueFormat.HEADERS) return new HeadersStore(state, windows);
    if (format == ValueFormat.TIMESTAMPED) return new TimestampedStore(state, windows);
    return new NoKVWindowStore(state, windows, false);
  }

  private static final class WithHeaders extends WindowSupplier implements HeadersBytesStoreSupplier {
    WithHeaders(String name, long retention, long windowSize, boolean retainDuplicates, boolean emitsOnClose) {
      super(name, retention, windowSize, retainDuplicates, ValueFormat.HEADERS, emitsOnClose);
    }
  }

  private static class TimestampedStore extends NoKVWindowStore implements TimestampedBytesStore {
    TimestampedStore(StoreLifecycle state, Windows windows) {
      super(state, windows, false);
    }
  }

  private static class HeadersStore extends TimestampedStore implements HeadersBytesStore {
    HeadersStore(StoreLifecycle state, Windows windows) {
      super(state, windows);
    }
  }

  private static final class PlainWithRetention extends NoKVWindowStore implements WithRetentionPeriod {
    PlainWithRetention(StoreLifecycle state, Windows windows) {
      super(state, windows, false);
    }
  }

  private static final class TimestampedWithRetention extends TimestampedStore implements WithRetentionPeriod {
    TimestampedWithRetention(StoreLifecycle state, Windows windows) {
      super(state, windows);
    }
  }

  private static final class HeadersWithRetention extends HeadersStore implements WithRetentionPeriod {
    HeadersWithRetention(StoreLifecycle state, Windows windows) {
      super(state, windows);
    }
  }
}

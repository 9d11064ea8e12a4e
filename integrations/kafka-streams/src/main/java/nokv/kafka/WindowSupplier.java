package nokv.kafka;

import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.state.HeadersBytesStore;
import org.apache.kafka.streams.state.HeadersBytesStoreSupplier;
import org.apache.kafka.streams.state.TimestampedBytesStore;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowStore;

/** Creates window stores. Kafka learns the format of their values from marker interfaces. */
sealed class WindowSupplier implements WindowBytesStoreSupplier {
  private final String name;
  private final long retention;
  private final long windowSize;
  private final boolean retainDuplicates;
  private final DslStoreFormat format;
  private final boolean emitsOnClose;

  private WindowSupplier(String name, long retention, long windowSize, boolean retainDuplicates, DslStoreFormat format,
      boolean emitsOnClose) {
    this.name = name;
    this.retention = retention;
    this.windowSize = windowSize;
    this.retainDuplicates = retainDuplicates;
    this.format = format;
    this.emitsOnClose = emitsOnClose;
  }

  /** @param emitsOnClose true if the operator reads a window at the moment it closes, when its retention may end */
  static WindowSupplier of(String name, long retention, long windowSize, boolean retainDuplicates,
      DslStoreFormat format, boolean emitsOnClose) {
    return format == DslStoreFormat.HEADERS
        ? new WithHeaders(name, retention, windowSize, retainDuplicates, emitsOnClose)
        : new WindowSupplier(name, retention, windowSize, retainDuplicates, format, emitsOnClose);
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
    var state = new StoreState(name, new Layout(Layout.Kind.WINDOW, format, segmentIntervalMs()), segments);
    var windows = new NoKVWindowStore.Windows(segments, windowSize, retainDuplicates);
    return switch (format) {
      case PLAIN -> new NoKVWindowStore(state, windows, false);
      case TIMESTAMPED -> new TimestampedStore(state, windows);
      case HEADERS -> new HeadersStore(state, windows);
    };
  }

  private static final class WithHeaders extends WindowSupplier implements HeadersBytesStoreSupplier {
    WithHeaders(String name, long retention, long windowSize, boolean retainDuplicates, boolean emitsOnClose) {
      super(name, retention, windowSize, retainDuplicates, DslStoreFormat.HEADERS, emitsOnClose);
    }
  }

  private static class TimestampedStore extends NoKVWindowStore implements TimestampedBytesStore {
    TimestampedStore(StoreState state, Windows windows) {
      super(state, windows, false);
    }
  }

  private static final class HeadersStore extends TimestampedStore implements HeadersBytesStore {
    HeadersStore(StoreState state, Windows windows) {
      super(state, windows);
    }
  }
}

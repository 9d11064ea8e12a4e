package nokv.kafka;

import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.state.HeadersBytesStore;
import org.apache.kafka.streams.state.HeadersBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.internals.WithRetentionPeriod;

/** Creates session stores. They have several classes for the reason that {@link WindowSupplier} gives. */
sealed class SessionSupplier implements SessionBytesStoreSupplier {
  private final String name;
  private final long retention;
  private final boolean headers;

  private SessionSupplier(String name, long retention, boolean headers) {
    this.name = name;
    this.retention = retention;
    this.headers = headers;
  }

  static SessionBytesStoreSupplier of(String name, long retention, ValueFormat format) {
    if (format == ValueFormat.HEADERS) return new WithHeaders(name, retention);
    return new SessionSupplier(name, retention, false);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public String metricsScope() {
    return "nokv-session";
  }

  @Override
  public long segmentIntervalMs() {
    return Segments.interval(retention);
  }

  @Override
  public long retentionPeriod() {
    return retention;
  }

  @Override
  public SessionStore<Bytes, byte[]> get() {
    var layout = new Layout(Layout.Kind.SESSION, headers ? ValueFormat.HEADERS : ValueFormat.PLAIN,
        segmentIntervalMs());
    var segments = new Segments(retention, segmentIntervalMs(), NoKVSessionStore.SUFFIX_BYTES);
    var state = new StoreLifecycle(name, layout, segments);
    if (KafkaVersion.ASKS_FOR_RETENTION) {
      if (headers) return new HeadersWithRetention(state, segments);
      return new PlainWithRetention(state, segments);
    }
    if (headers) return new HeadersStore(state, segments);
    return new NoKVSessionStore(state, segments, false);
  }

  private static final class WithHeaders extends SessionSupplier implements HeadersBytesStoreSupplier {
    WithHeaders(String name, long retention) {
      super(name, retention, true);
    }
  }

  private static class HeadersStore extends NoKVSessionStore implements HeadersBytesStore {
    HeadersStore(StoreLifecycle state, Segments segments) {
      super(state, segments, false);
    }
  }

  private static final class PlainWithRetention extends NoKVSessionStore implements WithRetentionPeriod {
    PlainWithRetention(StoreLifecycle state, Segments segments) {
      super(state, segments, false);
    }
  }

  private static final class HeadersWithRetention extends HeadersStore implements WithRetentionPeriod {
    HeadersWithRetention(StoreLifecycle state, Segments segments) {
      super(state, segments);
    }
  }
}

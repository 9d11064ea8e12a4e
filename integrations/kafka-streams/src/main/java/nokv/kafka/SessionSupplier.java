package nokv.kafka;

import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.state.HeadersBytesStore;
import org.apache.kafka.streams.state.HeadersBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionStore;

/** Creates session stores. Kafka learns the format of their values from marker interfaces. */
sealed class SessionSupplier implements SessionBytesStoreSupplier {
  private final String name;
  private final long retention;

  private SessionSupplier(String name, long retention) {
    this.name = name;
    this.retention = retention;
  }

  static SessionSupplier of(String name, long retention, DslStoreFormat format) {
    return format == DslStoreFormat.HEADERS ? new WithHeaders(name, retention) : new SessionSupplier(name, retention);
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
    boolean headers = this instanceof WithHeaders;
    var layout = new Layout(Layout.Kind.SESSION, headers ? DslStoreFormat.HEADERS : DslStoreFormat.PLAIN,
        segmentIntervalMs());
    var segments = new Segments(retention, segmentIntervalMs(), NoKVSessionStore.SUFFIX_BYTES);
    var state = new StoreState(name, layout, segments);
    return headers ? new HeadersStore(state, segments) : new NoKVSessionStore(state, segments, false);
  }

  private static final class WithHeaders extends SessionSupplier implements HeadersBytesStoreSupplier {
    WithHeaders(String name, long retention) {
      super(name, retention);
    }
  }

  private static final class HeadersStore extends NoKVSessionStore implements HeadersBytesStore {
    HeadersStore(StoreState state, Segments segments) {
      super(state, segments, false);
    }
  }
}

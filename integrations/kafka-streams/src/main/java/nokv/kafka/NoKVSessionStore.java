package nokv.kafka;

import nokv.api.Direction;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.ReadOnlySessionStore;
import org.apache.kafka.streams.state.SessionStore;
import org.jspecify.annotations.Nullable;

/** A session store. {@link Segments} describes its keys. */
class NoKVSessionStore extends AbstractStore implements SessionStore<Bytes, byte[]> {
  static final int SUFFIX_BYTES = 2 * Long.BYTES;

  private final Segments segments;

  NoKVSessionStore(StoreLifecycle state, Segments segments, boolean committed) {
    super(state, committed);
    this.segments = segments;
  }

  @Override
  public ReadOnlySessionStore<Bytes, byte[]> readOnly(IsolationLevel level) {
    return new NoKVSessionStore(state, segments, isCommitted(level));
  }

  /** Implements Kafka's {@code WithRetentionPeriod} for the subclasses that declare it. */
  public long retentionPeriod() {
    return segments.retention;
  }

  @Override
  public void put(Windowed<Bytes> session, byte @Nullable [] value) {
    state.put(storedKey(checked(session.key()), session.window().start(), session.window().end()), value);
  }

  @Override
  public void remove(Windowed<Bytes> session) {
    state.removeSession(storedKey(checked(session.key()), session.window().start(), session.window().end()));
  }

  private byte[] storedKey(byte[] key, long start, long end) {
    byte[] stored = segments.storedKey(key, end);
    Segments.putLong(stored, stored.length - Long.BYTES, start);
    return stored;
  }

  @Override
  public byte @Nullable [] fetchSession(Bytes key, long start, long end) {
    byte[] value = state.get(storedKey(bytes(key), start, end), committed);
    return end < segments.firstLiveTime() ? null : value;
  }

  /** Also returns sessions whose retention has just ended, because an operator emits them when they close. */
  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> findSessions(long earliestEnd, long latestEnd) {
    return iterator(segments.scan(null, null, earliestEnd, latestEnd, Long.MAX_VALUE, Direction.FORWARD));
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> findSessions(Bytes key, long earliestEnd, long latestStart) {
    return find(bytes(key), bytes(key), earliestEnd, latestStart, Direction.FORWARD);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFindSessions(Bytes key, long earliestEnd, long latestStart) {
    return find(bytes(key), bytes(key), earliestEnd, latestStart, Direction.REVERSE);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> findSessions(@Nullable Bytes keyFrom, @Nullable Bytes keyTo,
      long earliestEnd, long latestStart) {
    return findInRange(keyFrom, keyTo, earliestEnd, latestStart, Direction.FORWARD);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFindSessions(@Nullable Bytes keyFrom, @Nullable Bytes keyTo,
      long earliestEnd, long latestStart) {
    return findInRange(keyFrom, keyTo, earliestEnd, latestStart, Direction.REVERSE);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> fetch(Bytes key) {
    return findSessions(key, 0, Long.MAX_VALUE);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFetch(Bytes key) {
    return backwardFindSessions(key, 0, Long.MAX_VALUE);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> fetch(@Nullable Bytes keyFrom, @Nullable Bytes keyTo) {
    return findSessions(keyFrom, keyTo, 0, Long.MAX_VALUE);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFetch(@Nullable Bytes keyFrom, @Nullable Bytes keyTo) {
    return backwardFindSessions(keyFrom, keyTo, 0, Long.MAX_VALUE);
  }

  private KeyValueIterator<Windowed<Bytes>, byte[]> findInRange(@Nullable Bytes keyFrom, @Nullable Bytes keyTo,
      long earliestEnd, long latestStart, Direction direction) {
    if (isReversed(keyFrom, keyTo)) return iterator(Scan.EMPTY);
    return find(keyFrom == null ? null : keyFrom.get(), keyTo == null ? null : keyTo.get(), earliestEnd, latestStart,
        direction);
  }

  private KeyValueIterator<Windowed<Bytes>, byte[]> find(byte @Nullable [] keyFrom, byte @Nullable [] keyTo,
      long earliestEnd, long latestStart, Direction direction) {
    return iterator(segments.scan(keyFrom, keyTo, Math.max(earliestEnd, segments.firstLiveTime()), Long.MAX_VALUE,
        latestStart, direction));
  }

  private KeyValueIterator<Windowed<Bytes>, byte[]> iterator(Scan scan) {
    return new StoreIterator<>(this, scan, this::windowed);
  }

  private Windowed<Bytes> windowed(byte[] stored) {
    long start = Segments.getLong(stored, stored.length - Long.BYTES);
    return new Windowed<>(Bytes.wrap(segments.key(stored)), new SessionWindow(start, segments.time(stored)));
  }
}

package nokv.kafka;

import java.nio.ByteBuffer;
import nokv.api.Direction;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.TimeWindow;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.ReadOnlyWindowStore;
import org.apache.kafka.streams.state.WindowStore;
import org.apache.kafka.streams.state.WindowStoreIterator;
import org.jspecify.annotations.Nullable;

/** A window store. {@link Segments} describes its keys. */
class NoKVWindowStore extends AbstractStore implements WindowStore<Bytes, byte[]> {
  static final int SUFFIX_BYTES = Long.BYTES + Integer.BYTES;

  /** What a store has in common with its views. */
  static final class Windows {
    private final Segments segments;
    private final long size;
    private final boolean retainDuplicates;
    /**
     * Number of the last duplicate. It is not stored: Kafka numbers the records of the changelog by a counter that
     * begins at 0 too, so a restored record replaces its own entry.
     */
    private volatile int duplicate;

    Windows(Segments segments, long size, boolean retainDuplicates) {
      this.segments = segments;
      this.size = size;
      this.retainDuplicates = retainDuplicates;
    }
  }

  private final Windows windows;
  private final Segments segments;

  NoKVWindowStore(StoreLifecycle state, Windows windows, boolean committed) {
    super(state, committed);
    this.windows = windows;
    segments = windows.segments;
  }

  @Override
  public ReadOnlyWindowStore<Bytes, byte[]> readOnly(IsolationLevel level) {
    return new NoKVWindowStore(state, windows, isCommitted(level));
  }

  /** Implements Kafka's {@code WithRetentionPeriod} for the subclasses that declare it. */
  public long retentionPeriod() {
    return segments.retention;
  }

  @Override
  public void put(Bytes key, byte @Nullable [] value, long start) {
    byte[] bytes = checked(key);
    if (windows.retainDuplicates) {
      // Duplicates cannot be deleted.
      if (value == null) return;
      windows.duplicate = (windows.duplicate + 1) & Integer.MAX_VALUE;
    }
    state.put(storedKey(bytes, start), value);
  }

  private byte[] storedKey(byte[] key, long start) {
    byte[] stored = segments.storedKey(key, start);
    if (windows.retainDuplicates) ByteBuffer.wrap(stored).putInt(stored.length - Integer.BYTES, windows.duplicate);
    return stored;
  }

  @Override
  public byte @Nullable [] fetch(Bytes key, long start) {
    byte[] value = state.get(storedKey(bytes(key), start), committed);
    return start < segments.firstLiveTime() ? null : value;
  }

  @Override
  public WindowStoreIterator<byte[]> fetch(Bytes key, long timeFrom, long timeTo) {
    return new TimeIterator(this, scan(bytes(key), bytes(key), timeFrom, timeTo, Direction.FORWARD));
  }

  @Override
  public WindowStoreIterator<byte[]> backwardFetch(Bytes key, long timeFrom, long timeTo) {
    return new TimeIterator(this, scan(bytes(key), bytes(key), timeFrom, timeTo, Direction.REVERSE));
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> fetch(@Nullable Bytes keyFrom, @Nullable Bytes keyTo, long timeFrom,
      long timeTo) {
    return fetch(keyFrom, keyTo, timeFrom, timeTo, Direction.FORWARD);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFetch(@Nullable Bytes keyFrom, @Nullable Bytes keyTo,
      long timeFrom, long timeTo) {
    return fetch(keyFrom, keyTo, timeFrom, timeTo, Direction.REVERSE);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> fetchAll(long timeFrom, long timeTo) {
    return fetch(null, null, timeFrom, timeTo);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFetchAll(long timeFrom, long timeTo) {
    return backwardFetch(null, null, timeFrom, timeTo);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> all() {
    return fetchAll(0, Long.MAX_VALUE);
  }

  @Override
  public KeyValueIterator<Windowed<Bytes>, byte[]> backwardAll() {
    return backwardFetchAll(0, Long.MAX_VALUE);
  }

  private KeyValueIterator<Windowed<Bytes>, byte[]> fetch(@Nullable Bytes keyFrom, @Nullable Bytes keyTo, long timeFrom,
      long timeTo, Direction direction) {
    Scan scan = isReversed(keyFrom, keyTo)
        ? Scan.EMPTY
        : scan(keyFrom == null ? null : keyFrom.get(), keyTo == null ? null : keyTo.get(), timeFrom, timeTo, direction);
    return new StoreIterator<>(this, scan, this::windowed);
  }

  private Scan scan(byte @Nullable [] keyFrom, byte @Nullable [] keyTo, long timeFrom, long timeTo,
      Direction direction) {
    return segments.scan(keyFrom, keyTo, Math.max(timeFrom, segments.firstLiveTime()), timeTo, Long.MAX_VALUE,
        direction);
  }

  private Windowed<Bytes> windowed(byte[] stored) {
    long start = segments.time(stored);
    long end = start + Math.min(windows.size, Long.MAX_VALUE - start);
    return new Windowed<>(Bytes.wrap(segments.key(stored)), new TimeWindow(start, end));
  }

  private static final class TimeIterator extends StoreIterator<Long> implements WindowStoreIterator<byte[]> {
    TimeIterator(NoKVWindowStore store, Scan scan) {
      super(store, scan, store.segments::time);
    }
  }
}

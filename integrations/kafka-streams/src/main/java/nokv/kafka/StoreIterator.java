package nokv.kafka;

import java.util.NoSuchElementException;
import java.util.function.Function;
import nokv.spi.EngineCursor;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.jspecify.annotations.Nullable;

/** Returns the entries of a scan as they were when it began. Not thread-safe. */
class StoreIterator<K> implements KeyValueIterator<K, byte[]> {
  private final StoreLifecycle state;
  private final StoreEngine storage;
  private final Scan scan;
  private final EngineCursor cursor;
  private final Function<byte[], K> decodeKey;
  private @Nullable KeyValue<K, byte[]> next;
  private boolean ended;
  private boolean closed;

  StoreIterator(AbstractStore store, Scan scan, Function<byte[], K> decodeKey) {
    state = store.state;
    storage = state.storage();
    this.scan = scan;
    this.decodeKey = decodeKey;
    cursor = state.scan(storage, scan.range, scan.direction, store.committed);
  }

  @Override
  public final boolean hasNext() {
    if (storage.isClosed()) throw state.closed();
    if (closed) throw new InvalidStateStoreException("this iterator of store " + state.name + " is closed");
    if (next != null || ended) return !ended;
    try {
      byte[] key = scan.nextKey(cursor);
      if (key == null) ended = true;
      else next = KeyValue.pair(decodeKey.apply(key), cursor.value());
    } catch (RuntimeException e) {
      throw state.readFailure(storage, e);
    }
    return !ended;
  }

  private KeyValue<K, byte[]> peek() {
    if (!hasNext() || next == null) throw new NoSuchElementException();
    return next;
  }

  @Override
  public final KeyValue<K, byte[]> next() {
    KeyValue<K, byte[]> entry = peek();
    next = null;
    return entry;
  }

  @Override
  public final K peekNextKey() {
    return peek().key;
  }

  @Override
  public final void close() {
    if (closed) return;
    closed = true;
    cursor.close();
  }
}

package nokv.kafka;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import nokv.api.Direction;
import nokv.api.KeyRange;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.ReadOnlyKeyValueStore;
import org.jspecify.annotations.Nullable;

/** A key-value store. Keys and values are stored as they are. */
class NoKVKeyValueStore extends AbstractStore implements KeyValueStore<Bytes, byte[]> {
  NoKVKeyValueStore(StoreLifecycle state, boolean committed) {
    super(state, committed);
  }

  @Override
  public ReadOnlyKeyValueStore<Bytes, byte[]> readOnly(IsolationLevel level) {
    return new NoKVKeyValueStore(state, isCommitted(level));
  }

  @Override
  public void put(Bytes key, byte @Nullable [] value) {
    state.put(checked(key), value);
  }

  @Override
  public byte @Nullable [] putIfAbsent(Bytes key, byte @Nullable [] value) {
    byte[] existing = get(key);
    if (existing == null && value != null) put(key, value);
    return existing;
  }

  @Override
  public void putAll(List<KeyValue<Bytes, byte[]>> entries) {
    for (KeyValue<Bytes, byte[]> entry : entries) checked(entry.key);
    state.putAll(entries);
  }

  @Override
  public byte @Nullable [] delete(Bytes key) {
    byte[] existing = get(key);
    put(key, null);
    return existing;
  }

  @Override
  public byte @Nullable [] get(Bytes key) {
    return state.get(bytes(key), committed);
  }

  @Override
  public KeyValueIterator<Bytes, byte[]> range(@Nullable Bytes from, @Nullable Bytes to) {
    return range(from, to, Direction.FORWARD);
  }

  @Override
  public KeyValueIterator<Bytes, byte[]> reverseRange(@Nullable Bytes from, @Nullable Bytes to) {
    return range(from, to, Direction.REVERSE);
  }

  @Override
  public KeyValueIterator<Bytes, byte[]> all() {
    return range(null, null);
  }

  @Override
  public KeyValueIterator<Bytes, byte[]> reverseAll() {
    return reverseRange(null, null);
  }

  @Override
  public <S extends Serializer<P>, P> KeyValueIterator<Bytes, byte[]> prefixScan(P prefix, S serializer) {
    Objects.requireNonNull(prefix, "prefix cannot be null");
    return iterator(new Scan(KeyRange.prefix(serializer.serialize(null, prefix)), Direction.FORWARD));
  }

  private KeyValueIterator<Bytes, byte[]> range(@Nullable Bytes from, @Nullable Bytes to, Direction direction) {
    if (isReversed(from, to)) return iterator(Scan.EMPTY);
    byte[] end = to == null ? null : Arrays.copyOf(to.get(), to.get().length + 1);
    return iterator(new Scan(new KeyRange(from == null ? new byte[0] : from.get(), end), direction));
  }

  private KeyValueIterator<Bytes, byte[]> iterator(Scan scan) {
    return new StoreIterator<>(this, scan, Bytes::wrap);
  }

  @Override
  public long approximateNumEntries() {
    StoreEngine storage = state.storage();
    try {
      return storage.approximateEntries(committed);
    } catch (RuntimeException e) {
      throw state.readFailure(storage, e);
    }
  }
}

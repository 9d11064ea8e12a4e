package nokv.spi;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Reader;
import org.jspecify.annotations.Nullable;

/**
 * Base class for readers that wrap another one, such as a {@link nokv.api.Snapshot}. It forwards the basic reads; all
 * others are built on these.
 *
 * <p>Preview.
 *
 * @param <R> the type of the wrapped reader
 */
public abstract class ForwardingReader<R extends Reader> implements Reader {
  /** The wrapped reader. */
  protected final R inner;

  /**
   * Wraps a reader.
   *
   * @param inner the reader to forward to
   */
  protected ForwardingReader(R inner) {
    this.inner = inner;
  }

  /**
   * Chooses where a method of {@link Reader} reads. Override it to redirect or observe all of them. An exception is
   * thrown to the caller, also by the non-blocking methods.
   *
   * @param family the column family that is read
   * @return by default {@link #inner}
   */
  protected Reader reader(ColumnFamily family) {
    return inner;
  }

  @Override
  public <T> Optional<T> unwrap(Class<T> type) {
    return type.isInstance(this) ? Optional.of(type.cast(this)) : inner.unwrap(type);
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return reader(family).get(family, key);
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    return reader(family).getEntry(family, key);
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    reader(family).prefetch(family, keys);
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    return reader(family).multiGet(family, keys);
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return reader(family).scan(family, range, direction);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return reader(family).getAsync(family, key);
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return reader(family).getEntryAsync(family, key);
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return reader(family).multiGetAsync(family, keys);
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return reader(family).scanAsync(family, range, direction, limit);
  }
}

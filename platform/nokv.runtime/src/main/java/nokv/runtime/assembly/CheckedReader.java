package nokv.runtime.assembly;

import static java.util.Objects.requireNonNull;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.spi.ForwardingReader;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Checks the arguments of an application's reads, so that a store, a snapshot and a transaction answer alike under
 * every replicator. A read that outlasts its call gets copies of the keys. A non-blocking method never throws: its
 * stage fails with the original exception. Frontends use the replicator's store directly, and pay for none of this.
 *
 * @param <R> the type of the wrapped reader
 */
class CheckedReader<R extends Reader> extends ForwardingReader<R> {
  private static final KeyRange NO_KEYS = new KeyRange(new byte[0], new byte[0]);

  CheckedReader(R reader) {
    super(reader);
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return inner.get(checked(family), checked(key));
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    // An engine may put the array into the entry.
    return inner.getEntry(checked(family), copy(key));
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    var copies = new ArrayList<byte[]>(keys.size());
    for (byte[] key : keys) if (key.length <= KvStore.MAX_KEY_BYTES) copies.add(key.clone());
    try {
      inner.prefetch(checked(family), copies);
    } catch (ClosedException e) {
      // Only a hint: the reads that follow report it.
    }
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    keys.forEach(CheckedReader::checked);
    return inner.multiGet(checked(family), keys);
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return inner.scan(checked(family), withinLimits(range), requireNonNull(direction, "direction"));
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return start(() -> inner.getAsync(checked(family), copy(key)));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return start(() -> inner.getEntryAsync(checked(family), copy(key)));
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return start(() -> inner.multiGetAsync(checked(family), keys.stream().map(CheckedReader::copy).toList()));
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return start(() -> {
      if (limit < 0) throw new InvalidArgumentException("a scan of " + limit + " entries; the limit must be 0 or more");
      return inner.scanAsync(checked(family), withinLimits(range), requireNonNull(direction, "direction"), limit);
    });
  }

  static ColumnFamily checked(ColumnFamily family) {
    return requireNonNull(family, "family");
  }

  static byte[] checked(byte[] key) {
    Limits.checkKey(requireNonNull(key, "key"));
    return key;
  }

  static byte[] copy(byte[] key) {
    return checked(key).clone();
  }

  /** Returns a range with the same keys, whose bounds are not longer than {@link Limits#checkRange} allows. */
  static KeyRange withinLimits(KeyRange range) {
    int max = KvStore.MAX_KEY_BYTES;
    byte[] start = range.start();
    byte[] end = range.end();
    if (start.length <= max && (end == null || end.length <= max + 1)) return range;
    byte[] first = start.length <= max ? start : KeyRange.prefixEnd(Arrays.copyOf(start, max));
    if (end != null && end.length > max + 1) end = Arrays.copyOf(end, max + 1);
    if (first == null || (end != null && Arrays.compareUnsigned(first, end) > 0)) return NO_KEYS;
    return new KeyRange(first, end);
  }

  /** Starts a non-blocking call. Every failure arrives through the stage, without a wrapper. */
  static <T extends @Nullable Object> CompletionStage<T> start(Supplier<CompletionStage<T>> call) {
    try {
      return Stages.plain(call.get());
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** Like {@link #start}, for a call that opens something. Closes that if the caller has given up the stage. */
  static <T> CompletionStage<T> open(Supplier<CompletionStage<T>> call, Function<T, T> wrap, Consumer<T> close) {
    var result = new CompletableFuture<T>();
    start(call).whenComplete((opened, error) -> {
      if (error != null) result.completeExceptionally(error);
      else if (!result.complete(wrap.apply(opened))) close.accept(opened);
    });
    return result;
  }
}

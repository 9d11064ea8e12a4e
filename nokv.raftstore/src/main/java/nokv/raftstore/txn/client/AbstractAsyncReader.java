package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.raftstore.txn.server.LocalReader;
import nokv.runtime.fetch.FetchWaits;
import nokv.spi.internal.LoopCursor;
import nokv.spi.internal.LoopEntries;
import nokv.spi.internal.LoopScan;
import nokv.spi.txn.Limits;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Base class of the store, its snapshots and its transactions: implements the blocking methods with the asynchronous
 * ones.
 */
public abstract class AbstractAsyncReader implements Reader {
  private static final int PREFETCHED_KEYS = 1024;

  final ClusterReader clusterReader;

  AbstractAsyncReader(ClusterReader reads) {
    this.clusterReader = reads;
  }

  /**
   * Throws an exception if the reader can no longer be used.
   *
   * @throws nokv.api.NoKVException if the reader or its store is closed
   */
  abstract void check();

  /** Reads a key as this reader sees it, from the store of this process. See {@link LocalReader#get}. */
  abstract @Nullable Entry getHere(LocalReader local, ColumnFamily family, byte[] key);

  /** Reads a checked key as this reader sees it. */
  abstract CompletionStage<@Nullable Entry> readEntry(ColumnFamily family, byte[] key);

  /** Starts an asynchronous read of some entries at or near keys, by default at once. */
  <T extends @Nullable Object> CompletionStage<T> inTurn(List<byte[]> keys, int entries,
      Supplier<CompletionStage<T>> read) {
    return read.get();
  }

  /** Reads several keys at one version, which stays readable until the work is done. */
  abstract <T> CompletionStage<T> atVersion(LongFunction<CompletionStage<T>> work);

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return getEntry(family, key) instanceof Entry entry ? entry.value() : null;
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    if (clusterReader.local() instanceof LocalReader local) {
      check();
      Limits.checkKey(key);
      Entry here = getHere(local, family, key.clone());
      if (ClusterReader.isKnown(here)) return here;
    }
    return FetchWaits.await(checked(() -> {
      Limits.checkKey(key);
      return readEntry(family, key);
    }));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return checked(() -> {
      Limits.checkKey(key);
      byte[] copy = key.clone();
      return this.<@Nullable Entry>inTurn(List.of(copy), 1, () -> readEntry(family, copy));
    });
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    return FetchWaits.await(checked(() -> readValues(family, checkedCopies(keys))));
  }

  /** Reads keys from the store of this process; null = one needs a request. Only for a reader with one version. */
  final @Nullable List<byte @Nullable []> multiGetHere(ColumnFamily family, List<byte[]> keys) {
    check();
    keys.forEach(Limits::checkKey);
    if (!(clusterReader.local() instanceof LocalReader local)) return null;
    var values = new ArrayList<byte @Nullable []>(keys.size());
    for (int from = 0; from < keys.size(); from += PREFETCHED_KEYS) {
      List<byte[]> part = keys.subList(from, Math.min(keys.size(), from + PREFETCHED_KEYS));
      if (!clusterReader.prefetchHere(family.id(), part)) return null;
      for (byte[] key : part) {
        Entry here = getHere(local, family, key);
        if (!ClusterReader.isKnown(here)) return null;
        values.add(here == null ? null : here.value());
      }
    }
    return values;
  }

  /** Opens a cursor over the stored entries, for a reader that pins its version. */
  final Cursor scanAt(int family, KeyRange range, Direction direction, long version) {
    check();
    Limits.checkRange(range);
    return LoopScan.accept()
        ? openLoop(family, range, direction, version)
        : openCursor(family, range, direction, version, 0, () -> {});
  }

  final LoopCursor openLoop(int family, KeyRange range, Direction direction, long version) {
    return new LoopCursor(range, direction,
        (rest, entries) -> openCursor(family, rest, direction, version, entries, () -> {}), this::check);
  }

  /**
   * Opens a cursor over the stored entries: on the replica in this process if possible, otherwise on the leaders.
   *
   * @param expected see {@link PagedCursor}
   */
  final Cursor openCursor(int family, KeyRange range, Direction direction, long version, int expected,
      Runnable onClose) {
    if (clusterReader.local() instanceof LocalReader local
        && local.scan(family, range, direction, version) instanceof LocalReader.Scan here) {
      return new ReplicaCursor(this, here,
          () -> new PagedCursor(this, family, range, direction, version, expected, () -> {}), onClose);
    }
    return new PagedCursor(this, family, range, direction, version, expected, onClose);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return getEntryAsync(family, key).thenApply(entry -> entry == null ? null : entry.value());
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return checked(() -> {
      List<byte[]> copies = checkedCopies(keys);
      return inTurn(copies, copies.size(), () -> readValues(family, copies));
    });
  }

  private static List<byte[]> checkedCopies(List<byte[]> keys) {
    keys.forEach(Limits::checkKey);
    return keys.stream().map(byte[]::clone).toList();
  }

  /** Reads checked keys as this reader sees them. */
  CompletionStage<List<byte @Nullable []>> readValues(ColumnFamily family, List<byte[]> keys) {
    return atVersion(version -> clusterReader.multiGet(family.id(), keys, version)).thenApply(entries -> {
      var values = new ArrayList<byte @Nullable []>(entries.size());
      for (Entry entry : entries) values.add(entry == null ? null : entry.value());
      return values;
    });
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(
      ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return checked(() -> {
      Limits.checkRange(range);
      LoopEntries.checkLimit(limit);
      byte[] end = range.end();
      var copy = new KeyRange(range.start().clone(), end == null ? null : end.clone());
      return inTurn(end == null ? List.of(copy.start()) : List.of(copy.start(), end), limit,
          () -> atVersion(version -> readPages(new RangeScan(clusterReader, family.id(), copy, direction, version),
              copy, limit, new ArrayList<>())));
    });
  }

  private static CompletionStage<List<Entry>> readPages(RangeScan scan, KeyRange range, int limit,
      List<Entry> entries) {
    if (entries.size() >= limit) return CompletableFuture.completedFuture(entries);
    return scan.page(range, limit - entries.size(), false)
        .thenCompose(RequestDeadline.inherit(page -> {
          entries.addAll(page.entries());
          KeyRange rest = page.rest();
          return rest == null
              ? CompletableFuture.completedFuture(entries)
              : readPages(scan, rest, limit, entries);
        }));
  }

  /**
   * Runs {@link #check} and starts an asynchronous read or write. Converts an exception thrown directly to a failed
   * stage, and unwraps the exceptions of failed stages.
   */
  final <T extends @Nullable Object> CompletionStage<T> checked(Supplier<CompletionStage<T>> work) {
    try {
      check();
      return Stages.plain(work.get());
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(Stages.cause(e));
    }
  }
}

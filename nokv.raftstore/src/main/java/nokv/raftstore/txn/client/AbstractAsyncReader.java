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
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.raftstore.txn.server.LocalReader;
import nokv.runtime.fetch.FetchWaits;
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
    return FetchWaits.await(getEntryAsync(family, key));
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    return FetchWaits.await(multiGetAsync(family, keys));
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

  /** Opens a cursor over the stored entries: on the replica in this process if possible, otherwise on the leaders. */
  final Cursor openCursor(int family, KeyRange range, Direction direction, long version, Runnable onClose) {
    if (clusterReader.local() instanceof LocalReader local
        && local.scan(family, range, direction, version) instanceof LocalReader.Scan here) {
      return new ReplicaCursor(this, here, () -> new PagedCursor(this, family, range, direction, version, () -> {}),
          onClose);
    }
    return new PagedCursor(this, family, range, direction, version, onClose);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return getEntryAsync(family, key).thenApply(entry -> entry == null ? null : entry.value());
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return checked(() -> {
      keys.forEach(Limits::checkKey);
      List<byte[]> copies = keys.stream().map(byte[]::clone).toList();
      return atVersion(version -> clusterReader.multiGet(family.id(), copies, version)).thenApply(entries -> {
        var values = new ArrayList<byte @Nullable []>(entries.size());
        for (Entry entry : entries) values.add(entry == null ? null : entry.value());
        return values;
      });
    });
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(
      ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return checked(() -> {
      Limits.checkRange(range);
      if (limit < 0) throw new InvalidArgumentException("a scan of " + limit + " entries; the limit must be 0 or more");
      return atVersion(version -> readPages(new RangeScan(clusterReader, family.id(), range, direction, version), range,
          limit, new ArrayList<>()));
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

package nokv.txn.local;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.spi.StorageEngine;
import nokv.spi.internal.LoopCursor;
import nokv.spi.internal.LoopEntries;
import nokv.spi.internal.LoopScan;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Base class of the three readers. The asynchronous methods run the blocking ones as I/O tasks, since only the engine
 * can detect if a read needs a file.
 */
abstract class AbstractLocalReader implements Reader {
  /** Keys of {@link #multiGet} that load together. The blocks of more might leave a small cache unread. */
  static final int PREFETCHED_KEYS = 128;

  final StorageEngine engine;
  final Executor io;

  AbstractLocalReader(StorageEngine engine, Executor io) {
    this.engine = engine;
    this.io = io;
  }

  /** @throws nokv.api.NoKVException the reader was closed or has expired */
  abstract void check();

  /** Returns the reader for a read that is called now and runs later. */
  Reader forLater() {
    return this;
  }

  private <T extends @Nullable Object> CompletionStage<T> later(Function<Reader, T> read) {
    Reader reader = forLater();
    return Stages.on(io, () -> read.apply(reader));
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    engine.prefetch(family.id(), keys);
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    check();
    var values = new ArrayList<byte @Nullable []>(keys.size());
    for (int from = 0; from < keys.size(); from += PREFETCHED_KEYS) {
      List<byte[]> part = keys.subList(from, Math.min(keys.size(), from + PREFETCHED_KEYS));
      prefetch(family, part);
      for (byte[] key : part) values.add(get(family, key));
    }
    return values;
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    byte[] copy = key.clone();
    return later(reader -> reader.get(family, copy));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    byte[] copy = key.clone();
    return later(reader -> reader.getEntry(family, copy));
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    List<byte[]> copies = keys.stream().map(byte[]::clone).toList();
    return later(reader -> reader.multiGet(family, copies));
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction,
      int limit) {
    return later(reader -> {
      LoopEntries.checkLimit(limit);
      return LoopEntries.take(reader.scan(family, range, direction), limit);
    });
  }

  /** Opens a cursor over the stored entries of a reader that pins its timestamp. */
  final Cursor scanAt(ColumnFamily family, KeyRange range, Direction direction, long timestamp) {
    check();
    LoopCursor.Pages pages = (rest, _) -> openAt(family, rest, direction, timestamp, this::check);
    return LoopScan.accept() ? new LoopCursor(range, direction, pages, this::check) : pages.open(range, 0);
  }

  /** @param checkKept throws unless the versions at the timestamp were still kept when the engine began to read */
  final Cursor openAt(ColumnFamily family, KeyRange range, Direction direction, long timestamp, Runnable checkKept) {
    var entries = engine.scan(family.id(), range, direction, timestamp, null);
    try {
      checkKept.run();
    } catch (RuntimeException e) {
      entries.close();
      throw e;
    }
    return new LocalCursor(this, entries);
  }
}

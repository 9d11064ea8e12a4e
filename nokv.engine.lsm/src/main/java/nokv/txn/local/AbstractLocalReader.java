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
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.spi.StorageEngine;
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
      if (limit < 0) throw new InvalidArgumentException("a scan of " + limit + " entries; the limit must be 0 or more");
      var entries = new ArrayList<Entry>(Math.min(limit, 256));
      try (Cursor cursor = reader.scan(family, range, direction)) {
        while (entries.size() < limit && cursor.next()) entries.add(cursor.entry());
      }
      return entries;
    });
  }
}

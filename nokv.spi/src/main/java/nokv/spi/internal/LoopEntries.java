package nokv.spi.internal;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.SnapshotTooOldException;
import nokv.spi.txn.Stages;

/** Implements {@link Reader#entries} with one cursor of the reader, so that a loop sees what a cursor does. */
public final class LoopEntries implements Iterator<Entry> {
  private final Cursor cursor;
  /** True if the cursor is at an entry that was not returned yet. */
  private boolean moved;
  private boolean ended;

  public LoopEntries(Reader reader, ColumnFamily family, KeyRange range, Direction direction) {
    cursor = LoopScan.open(() -> reader.scan(family, range, direction)) instanceof Cursor own
        ? own
        : new LoopCursor(range, direction, (rest, _) -> reader.scan(family, rest, direction), () -> {});
  }

  @Override
  public boolean hasNext() {
    if (moved || ended) return moved;
    try {
      moved = cursor.next();
    } catch (SnapshotTooOldException e) {
      throw new SnapshotTooOldException("this loop has outlasted its state. Outside a snapshot or transaction, a loop "
          + "may rest for at most 30 s; run a slower one on a snapshot. Cause: " + e.getMessage());
    }
    ended = !moved;
    if (ended) cursor.close();
    return moved;
  }

  @Override
  public Entry next() {
    if (!hasNext()) throw new NoSuchElementException();
    moved = false;
    return cursor.entry();
  }

  /** Refuses the limit of {@link Reader#scanAsync} if it is negative. */
  public static void checkLimit(int limit) {
    if (limit < 0) throw new InvalidArgumentException("a scan of " + limit + " entries; the limit must be 0 or more");
  }

  /** Reads the first entries of a cursor, and closes it. */
  public static List<Entry> take(Cursor cursor, int limit) {
    try (cursor) {
      var entries = new ArrayList<Entry>(Math.min(limit, 256));
      while (entries.size() < limit && cursor.next()) entries.add(cursor.entry());
      return entries;
    }
  }

  /**
   * Implements {@link Reader#scanAsync} of a transaction. The cursor is opened at once, which reads nothing, so that it
   * sees the own writes as they are at the call.
   */
  public static CompletionStage<List<Entry>> takeLater(Executor io, Supplier<Cursor> scan, int limit) {
    try {
      checkLimit(limit);
      Cursor cursor = Objects.requireNonNull(LoopScan.open(scan));
      return Stages.on(io, () -> take(cursor, limit));
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }
}

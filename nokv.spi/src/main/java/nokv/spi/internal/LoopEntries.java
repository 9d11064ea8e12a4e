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
import org.jspecify.annotations.Nullable;

/** Implements {@link Reader#entries} with one cursor of the reader, so that a loop sees what a cursor does. */
public final class LoopEntries implements Iterator<Entry> {
  private final Reader reader;
  private final ColumnFamily family;
  private final KeyRange range;
  private final Direction direction;
  private Cursor cursor;
  /** True if the cursor is at an entry that was not returned yet. */
  private boolean moved;
  private boolean ended;
  private byte @Nullable [] lastKey;

  public LoopEntries(Reader reader, ColumnFamily family, KeyRange range, Direction direction) {
    this.reader = reader;
    this.family = family;
    this.range = range;
    this.direction = direction;
    cursor = open(range);
  }

  private Cursor open(KeyRange part) {
    if (LoopScan.open(() -> reader.scan(family, part, direction)) instanceof Cursor own) return own;
    return new LoopCursor(part, direction, (rest, _) -> reader.scan(family, rest, direction), () -> {});
  }

  @Override
  public boolean hasNext() {
    if (moved || ended) return moved;
    try {
      moved = cursor.next();
    } catch (SnapshotTooOldException e) {
      // A store has taken the loop for abandoned, and continues with its present state. Any other reader fails again.
      cursor = open(lastKey == null ? range : LoopCursor.behind(range, direction, lastKey));
      moved = cursor.next();
    }
    ended = !moved;
    if (ended) cursor.close();
    return moved;
  }

  @Override
  public Entry next() {
    if (!hasNext()) throw new NoSuchElementException();
    Entry entry = cursor.entry();
    lastKey = entry.key().clone();
    moved = false;
    return entry;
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

package nokv.spi.txn;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Objects;
import nokv.api.ClosedException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import org.jspecify.annotations.Nullable;

/**
 * Cursor over stored entries merged with the transaction's own writes, which take precedence. Records the keys that it
 * passes in the read set, if there is one.
 */
public final class TransactionCursor implements Cursor, KeyGroups.Narrowable {
  private final Runnable checkTransaction;
  private final long startTimestamp;
  private final Cursor stored;
  private final WriteSet writes;
  private final SortedWrites.View view;
  private final int family;
  private final KeyRange range;
  private final Direction direction;
  private final @Nullable ReadSet reads;
  private ReadSet.@Nullable Passed passed;

  /** Next stored key and next write; null = no more. */
  private byte @Nullable [] nextStored;
  private byte @Nullable [] nextWrite;
  private boolean advanceStored = true;
  private boolean advanceWrites = true;
  private boolean atStored;
  private WriteSet.@Nullable Write currentWrite;
  private boolean closed;

  /**
   * Creates a cursor before the first entry.
   *
   * @param stored cursor over the stored entries at the transaction's start; closed with this cursor
   * @param writes the transaction's write set
   * @param check called before each access; throws if the transaction has ended
   * @param startTimestamp the transaction's start timestamp
   * @param family ID of the column family
   * @param range the user keys
   * @param direction ascending or descending
   * @param reads the transaction's read set; null = do not record reads
   */
  public TransactionCursor(Cursor stored, WriteSet writes, Runnable check, long startTimestamp, int family,
      KeyRange range, Direction direction, @Nullable ReadSet reads) {
    this.stored = stored;
    this.writes = writes;
    this.checkTransaction = check;
    this.startTimestamp = startTimestamp;
    this.view = writes.openView(family, range, direction);
    this.family = family;
    this.range = range;
    this.direction = direction;
    this.reads = reads;
    if (reads != null) passed = reads.addRange(family, range, direction);
  }

  @Override
  public boolean next() {
    checkOpen();
    atStored = false;
    currentWrite = null;
    while (true) {
      // Advance only the source whose entry was consumed, or both if their keys were equal.
      if (advanceStored) nextStored = stored.next() ? stored.key() : null;
      if (advanceWrites) nextWrite = view.next();
      advanceStored = false;
      advanceWrites = false;
      if (nextStored == null && nextWrite == null) {
        if (passed != null) passed.finish();
        return false;
      }
      if (selectNext()) {
        if (passed != null) passed.advanceTo(key());
        return true;
      }
    }
  }

  /** Selects the next of both entries. Returns false if it is a deleted or expired write. */
  private boolean selectNext() {
    byte[] storedKey = nextStored;
    byte[] ownWrite = nextWrite;
    int order = storedKey == null ? 1 : ownWrite == null ? -1 : compare(storedKey, ownWrite);
    WriteSet.Write write = ownWrite == null || order < 0 ? null : view.write();
    // Before the sources are marked as consumed, because it may fail.
    if (ownWrite != null && write != null && write.isAddition()) {
      Entry sum = write.addTo(ownWrite, order == 0 ? stored.entry() : null);
      write = new WriteSet.Write(sum.value(), sum.expiryMillis());
    }
    advanceStored = order <= 0;
    advanceWrites = order >= 0;
    atStored = order < 0;
    if (write == null) return true;
    if (write.value() == null || Timestamp.expired(write.expiryMillis(), startTimestamp)) return false;
    currentWrite = write;
    return true;
  }

  private int compare(byte[] a, byte[] b) {
    return direction == Direction.FORWARD ? Arrays.compareUnsigned(a, b) : Arrays.compareUnsigned(b, a);
  }

  @Override
  public void seek(byte[] key) {
    checkOpen();
    Limits.checkKey(key);
    stored.seek(key);
    boolean beforeStart = direction == Direction.FORWARD
        ? Arrays.compareUnsigned(key, range.start()) < 0
        : isAtOrAbove(key, range.end());
    KeyRange rest = beforeStart ? range : range.contains(key) ? rangeFrom(key) : null;
    if (rest != null) view.restart(rest);
    if (reads != null) passed = rest == null ? null : reads.addRange(family, rest, direction);
    nextWrite = null;
    advanceStored = true;
    advanceWrites = rest != null;
    atStored = false;
    currentWrite = null;
  }

  @Override
  public void narrow(int groups) {
    if (stored instanceof KeyGroups.Narrowable narrowable) narrowable.narrow(groups);
  }

  private static boolean isAtOrAbove(byte[] key, byte @Nullable [] end) {
    return end != null && Arrays.compareUnsigned(key, end) >= 0;
  }

  /** Returns the part of the range at or beyond a key within it. */
  private KeyRange rangeFrom(byte[] key) {
    return direction == Direction.FORWARD
        ? new KeyRange(key.clone(), range.end())
        : new KeyRange(range.start(), ReadSet.behind(key));
  }

  @Override
  public byte[] key() {
    return isAtStoredEntry() ? stored.key() : Objects.requireNonNull(nextWrite).clone();
  }

  @Override
  public byte[] value() {
    if (isAtStoredEntry()) return stored.value();
    byte[] value = currentWrite().value();
    return value == null ? new byte[0] : value.clone();
  }

  @Override
  public MemorySegment valueView() {
    return isAtStoredEntry() ? stored.valueView() : Cursor.super.valueView();
  }

  /** Returns the version of the current entry; 0 for the transaction's own write, which has none yet. */
  @Override
  public long version() {
    return isAtStoredEntry() ? stored.version() : 0;
  }

  @Override
  public long expiryMillis() {
    return isAtStoredEntry() ? stored.expiryMillis() : currentWrite().expiryMillis();
  }

  @Override
  public Entry entry() {
    return isAtStoredEntry() ? stored.entry() : Cursor.super.entry();
  }

  private boolean isAtStoredEntry() {
    checkOpen();
    if (!atStored && currentWrite == null)
      throw new IllegalStateException("the cursor is at no entry: the last next() was not true");
    return atStored;
  }

  private WriteSet.Write currentWrite() {
    return Objects.requireNonNull(currentWrite);
  }

  private void checkOpen() {
    if (closed) throw new ClosedException("the cursor was closed");
    checkTransaction.run();
  }

  @Override
  public void close() {
    if (closed) return;
    closed = true;
    writes.closeView(view);
    stored.close();
  }
}

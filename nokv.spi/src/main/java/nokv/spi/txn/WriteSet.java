package nokv.spi.txn;

import java.util.NavigableMap;
import java.util.TreeMap;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import org.jspecify.annotations.Nullable;

/**
 * Write set of a transaction, ordered by key. A cursor over it sees the writes at the time when it was opened: while a
 * cursor is open, the next write copies the map. Not thread-safe.
 */
public final class WriteSet {
  /** Estimated size of an entry without key and value. */
  static final int OVERHEAD_BYTES = 64;

  private TreeMap<FamilyKey, Write> writes = new TreeMap<>();
  private int openViews;
  private long byteSize;

  /** Creates an empty write set. */
  public WriteSet() {}

  /**
   * Last write of a key.
   *
   * @param value the value; null = a delete
   * @param expiryMillis expiry time in milliseconds of the store's time; 0 = never
   */
  public record Write(byte @Nullable [] value, long expiryMillis) {
    /** Deletion of a key. */
    public static final Write DELETE = new Write(null, 0);

    /**
     * Returns the entry that the transaction itself reads.
     *
     * @param key the user key
     * @param startTimestamp the transaction's start timestamp
     * @return the entry with version 0, because it is not committed; null if the write is a delete or has expired
     */
    public @Nullable Entry read(byte[] key, long startTimestamp) {
      return value == null || Timestamp.expired(expiryMillis, startTimestamp)
          ? null
          : new Entry(key.clone(), value.clone(), 0, expiryMillis);
    }

    private int bytes() {
      return OVERHEAD_BYTES + (value == null ? 0 : value.length);
    }
  }

  /**
   * Returns true if nothing was written.
   *
   * @return true if the set is empty
   */
  public boolean isEmpty() {
    return writes.isEmpty();
  }

  /**
   * Returns the number of written keys.
   *
   * @return the number of keys
   */
  public int size() {
    return writes.size();
  }

  /**
   * Returns the approximate size of the write set.
   *
   * @return bytes
   */
  public long byteSize() {
    return byteSize;
  }

  /** Returns an upper bound of {@link #byteSizeWith}, without looking for the write that is replaced. */
  long maxByteSizeWith(FamilyKey key, Write write) {
    return byteSize + write.bytes() + key.key().length;
  }

  /**
   * Returns the value of {@link #byteSize} after another write.
   *
   * @param key the key
   * @param write the write
   * @return bytes
   */
  public long byteSizeWith(FamilyKey key, Write write) {
    Write replaced = writes.get(key);
    return byteSize + write.bytes() + (replaced == null ? key.key().length : -replaced.bytes());
  }

  /**
   * Adds a write. It replaces an earlier one of the same key.
   *
   * @param key the key; not copied
   * @param write the write
   * @throws nokv.api.InvalidArgumentException if the column family is reserved, see {@link Limits#checkFamily}
   */
  public void set(FamilyKey key, Write write) {
    // A feed adds its position to the application's transaction.
    if (key.family() != ColumnFamily.FEED.id()) Limits.checkFamily(key.family());
    detachViews();
    Write replaced = writes.put(key, write);
    byteSize += write.bytes() + (replaced == null ? key.key().length : -replaced.bytes());
  }

  /**
   * Takes back the write of a key, if there is one. {@link nokv.api.Reader#unwrap} finds the set of a transaction.
   * Preview: this method may change in any release.
   *
   * @param key the key
   */
  public void remove(FamilyKey key) {
    detachViews();
    if (writes.remove(key) instanceof Write removed) byteSize -= removed.bytes() + key.key().length;
  }

  private void detachViews() {
    if (openViews == 0) return;
    writes = new TreeMap<>(writes);
    openViews = 0;
  }

  /**
   * Returns the last write of a key.
   *
   * @param family ID of the column family
   * @param key the user key
   * @return the write; null if the transaction has not written the key
   */
  public @Nullable Write get(int family, byte[] key) {
    return writes.isEmpty() ? null : writes.get(new FamilyKey(family, key));
  }

  /**
   * Returns all writes.
   *
   * @return the writes by key; do not change the map
   */
  public NavigableMap<FamilyKey, Write> all() {
    return writes;
  }

  /** Opens a view of a range as it is now. Pass it to {@link #closeView} when done. */
  SharedView openView(int family, KeyRange range, Direction direction) {
    openViews++;
    byte[] end = range.end();
    FamilyKey to = end == null ? new FamilyKey(family + 1, new byte[0]) : new FamilyKey(family, end);
    NavigableMap<FamilyKey, Write> view = writes.subMap(new FamilyKey(family, range.start()), true, to, false);
    return new SharedView(writes, direction == Direction.FORWARD ? view : view.descendingMap());
  }

  /** Closes a view. Without open views, writes change the map in place. */
  @SuppressWarnings("ReferenceEquality")
  void closeView(SharedView shared) {
    if (shared.source == writes) openViews--;
  }

  /**
   * View of a range.
   *
   * @param source the map that contains the range
   * @param view the range, in scan order
   */
  record SharedView(TreeMap<FamilyKey, Write> source, NavigableMap<FamilyKey, Write> view) {}

  /** Removes all writes. */
  public void clear() {
    writes = new TreeMap<>();
    openViews = 0;
    byteSize = 0;
  }
}

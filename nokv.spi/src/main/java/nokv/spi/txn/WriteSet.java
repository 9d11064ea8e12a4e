package nokv.spi.txn;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.internal.Counters;
import org.jspecify.annotations.Nullable;

/**
 * Write set of a transaction, ordered by key. A cursor over it sees the writes at the time when it was opened. Only one
 * thread at a time may change it. The asynchronous reads of its transaction may use it meanwhile.
 */
public final class WriteSet {
  /** Estimated size of an entry without key and value. */
  static final int OVERHEAD_BYTES = 64;

  /** In the order of their IDs; mostly one. */
  private final List<SortedWrites> families = new ArrayList<>();
  /** The result of {@link #all}, which shows later writes too; null = it was not called. */
  private @Nullable NavigableMap<FamilyKey, Write> map;
  private int size;
  private long byteSize;

  /** Creates an empty write set. */
  public WriteSet() {}

  /**
   * Last write of a key.
   *
   * @param value the value; null = a delete
   * @param expiryMillis expiry time in milliseconds of the store's time; 0 = never; or {@link #ADDITION}
   */
  public record Write(byte @Nullable [] value, long expiryMillis) {
    /** Deletion of a key. */
    public static final Write DELETE = new Write(null, 0);
    /** Stands for the expiry if the value is a number that is added to the stored one, see {@link Footprint#add}. */
    public static final long ADDITION = -1;

    /**
     * Returns true if the result of this write depends on the stored entry. Preview.
     *
     * @return true for an addition
     */
    public boolean isAddition() {
      return expiryMillis == ADDITION;
    }

    /**
     * Returns the entry that this addition leaves. Preview.
     *
     * @param key the user key
     * @param stored the entry before it; null = the key is absent
     * @return the entry with version 0, because it is not committed
     * @throws nokv.api.InvalidArgumentException if the stored value is no number, or the sum is too large
     */
    public Entry addTo(byte[] key, @Nullable Entry stored) {
      byte[] sum = Counters.sum(stored == null ? null : stored.value(), Objects.requireNonNull(value));
      return new Entry(key.clone(), sum, 0, stored == null ? 0 : stored.expiryMillis());
    }

    /**
     * Returns the entry that the transaction itself reads. For an addition, see {@link #addTo}.
     *
     * @param key the user key
     * @param startTimestamp the transaction's start timestamp
     * @return the entry with version 0, because it is not committed; null if the write is a delete or has expired
     */
    public @Nullable Entry read(byte[] key, long startTimestamp) {
      assert !isAddition();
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
    return size == 0;
  }

  /**
   * Returns the number of written keys.
   *
   * @return the number of keys
   */
  public int size() {
    return size;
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
    Write replaced = get(key.family(), key.key());
    return byteSize + write.bytes() + (replaced == null ? key.key().length : -replaced.bytes());
  }

  /**
   * Adds a write. It replaces an earlier one of the same key.
   *
   * @param key the key; not copied
   * @param write the write
   * @throws nokv.api.InvalidArgumentException if the column family is reserved, see {@link Limits#checkFamily}
   */
  public synchronized void set(FamilyKey key, Write write) {
    // A feed adds its position to the application's transaction.
    if (key.family() != ColumnFamily.FEED.id()) Limits.checkFamily(key.family());
    Write replaced = of(key.family()).put(key.key(), write);
    if (map != null) map.put(key, write);
    if (replaced == null) size++;
    byteSize += write.bytes() + (replaced == null ? key.key().length : -replaced.bytes());
  }

  /**
   * Takes back the write of a key, if there is one. {@link nokv.api.Reader#unwrap} finds the set of a transaction.
   * Preview.
   *
   * @param key the key
   */
  public synchronized void remove(FamilyKey key) {
    if (!(of(key.family()).remove(key.key()) instanceof Write removed)) return;
    if (map != null) map.remove(key);
    size--;
    byteSize -= removed.bytes() + key.key().length;
  }

  private SortedWrites of(int family) {
    int at = 0;
    while (at < families.size() && families.get(at).family < family) at++;
    if (at == families.size() || families.get(at).family != family) families.add(at, new SortedWrites(family));
    return families.get(at);
  }

  /**
   * Returns the last write of a key.
   *
   * @param family ID of the column family
   * @param key the user key
   * @return the write; null if the transaction has not written the key
   */
  public synchronized @Nullable Write get(int family, byte[] key) {
    return size == 0 ? null : of(family).get(key);
  }

  /**
   * Returns all writes. The first call builds the map, which {@link #forEach} avoids.
   *
   * @return the writes by key; do not change the map
   */
  public synchronized NavigableMap<FamilyKey, Write> all() {
    if (map != null) return map;
    var built = new TreeMap<FamilyKey, Write>();
    forEach(built::put);
    map = built;
    return built;
  }

  /**
   * Passes all writes to an action, in the order of their keys. Preview.
   *
   * @param action must change neither this set nor the arrays
   */
  public synchronized void forEach(BiConsumer<FamilyKey, Write> action) {
    for (SortedWrites each : families) each.forEach(action);
  }

  /** Opens a view of a range as it is now. Pass it to {@link #closeView} when done. */
  synchronized SortedWrites.View openView(int family, KeyRange range, Direction direction) {
    return of(family).new View(range, direction);
  }

  synchronized void closeView(SortedWrites.View view) {
    view.close();
  }

  /** Removes all writes. */
  public synchronized void clear() {
    families.clear();
    map = null;
    size = 0;
    byteSize = 0;
  }
}

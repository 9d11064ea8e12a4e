package nokv.spi.txn;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiPredicate;
import nokv.api.Direction;
import nokv.api.KeyRange;
import org.jspecify.annotations.Nullable;

/**
 * Read set of a serializable transaction: keys, and the parts of ranges that its cursors passed, including absent keys.
 * The asynchronous reads of a transaction may add to it at the same time; otherwise not thread-safe.
 */
public final class ReadSet {
  private static final int OVERHEAD_BYTES = 64;

  private final Set<FamilyKey> keys = new HashSet<>();
  private final List<Passed> ranges = new ArrayList<>();
  private long byteSize;
  private boolean headsOnly;
  private int excludedFamily;
  private @Nullable BiPredicate<byte[], byte[]> excluded;

  /** Creates an empty read set. */
  public ReadSet() {}

  /**
   * Leaves out some of the following reads, for which the caller reads another key that changes with them. Preview.
   *
   * @param family ID of the column family
   * @param reads tests the start and the end of a range; a single key is both
   */
  public void exclude(int family, BiPredicate<byte[], byte[]> reads) {
    excludedFamily = family;
    excluded = reads;
  }

  /**
   * Validates only the heads of grouped keys, see {@link KeyGroups}: the caller reads the head of each item that it
   * reads, and every change of an item writes its head. Preview.
   */
  public void keepHeads() {
    headsOnly = true;
    exclude(KeyGroups.FAMILY, KeyGroups::isWithinTail);
  }

  /**
   * Returns true if only the heads in the ranges of a family have to be unchanged. Preview.
   *
   * @param family ID of the column family
   * @return true for the grouped family after {@link #keepHeads}
   */
  public boolean hasHeadsOnly(int family) {
    return headsOnly && family == KeyGroups.FAMILY;
  }

  private boolean isExcluded(int family, byte[] start, byte @Nullable [] end) {
    return excluded != null && family == excludedFamily && end != null && excluded.test(start, end);
  }

  /**
   * Adds a key.
   *
   * @param family ID of the column family
   * @param key the user key; copied
   */
  public synchronized void addKey(int family, byte[] key) {
    if (isExcluded(family, key, key)) return;
    if (keys.add(new FamilyKey(family, key.clone()))) byteSize += key.length + OVERHEAD_BYTES;
  }

  /**
   * Adds a range whose keys the caller knows without a cursor of the transaction. Preview.
   *
   * @param family ID of the column family
   * @param range the user keys
   */
  public void addRange(int family, KeyRange range) {
    if (addRange(family, range, Direction.FORWARD) instanceof Passed passed) passed.finish();
  }

  /** Adds the range of a cursor. The cursor reports its position to the returned object; null = it is excluded. */
  synchronized @Nullable Passed addRange(int family, KeyRange range, Direction direction) {
    if (isExcluded(family, range.start(), range.end())) return null;
    var passed = new Passed(family, range, direction);
    ranges.add(passed);
    byteSize += range.start().length + 2 * OVERHEAD_BYTES;
    return passed;
  }

  /**
   * Returns the approximate size of the read set.
   *
   * @return bytes
   */
  public long byteSize() {
    return byteSize;
  }

  /**
   * Returns the keys read.
   *
   * @return the set itself; do not change it
   */
  public Set<FamilyKey> keys() {
    return keys;
  }

  /**
   * Returns the ranges that cursors passed.
   *
   * @return the list itself; do not change it
   */
  public List<Passed> ranges() {
    return ranges;
  }

  /** Part of a range between the start of a cursor and its current position. */
  public static final class Passed {
    private final int family;
    private final KeyRange whole;
    private final Direction direction;
    private @Nullable KeyRange range;

    private Passed(int family, KeyRange whole, Direction direction) {
      this.family = family;
      this.whole = whole;
      this.direction = direction;
    }

    /**
     * Returns the column family.
     *
     * @return ID of the family
     */
    public int family() {
      return family;
    }

    /** Extends the range to the cursor's current key. */
    void advanceTo(byte[] key) {
      range = direction == Direction.FORWARD
          ? new KeyRange(whole.start(), behind(key))
          : new KeyRange(key, whole.end());
    }

    /** Extends the range to its end, because the cursor found no further entry. */
    void finish() {
      range = whole;
    }

    /**
     * Returns the part that was read.
     *
     * @return the user keys; null if the cursor has not moved
     */
    public @Nullable KeyRange range() {
      return range;
    }
  }

  /**
   * Returns the successor of a key.
   *
   * @param key the user key
   * @return the smallest key above {@code key}
   */
  public static byte[] behind(byte[] key) {
    return Arrays.copyOf(key, key.length + 1);
  }
}

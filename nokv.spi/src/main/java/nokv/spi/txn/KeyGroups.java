package nokv.spi.txn;

import java.util.Arrays;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/**
 * Lets a store find and count the keys of one Redis database without reading those of the others. The store knows only
 * this much about the layout of such a key:
 * <pre>
 *  name | 00 01 | group (1 byte) | rest
 * </pre>
 * The name ends at the first {@code 00 01}. A <em>group</em> is a database. An <em>item</em> is a Redis key: all keys
 * with the same name and group. Its <em>head</em> is its metadata record, whose rest is {@code 00}. A set of groups is
 * an {@code int} with one bit for each.
 *
 * <p>Preview.
 */
public final class KeyGroups {
  /** The ID of the column family whose keys are grouped. */
  public static final int FAMILY = ColumnFamily.REDIS.id();
  /** The number of groups. It also names a further one: the items with a value that expires. */
  public static final int COUNT = 16;
  /** The set of the groups 0 to 15. */
  public static final int ALL = (1 << COUNT) - 1;
  /** The set of the group that expires. */
  public static final int EXPIRING = 1 << COUNT;

  private KeyGroups() {}

  /**
   * Returns where the item of a key ends, unless the key is its head.
   *
   * @param key a key of the grouped family, or the start of a range
   * @return a key above all of the item and below the next head; null if the key is a head, or belongs to no item
   */
  public static byte @Nullable [] endOfTail(byte[] key) {
    for (int i = 0; i + 3 < key.length; i++) {
      if (key[i] != 0 || key[i + 1] != 1) continue;
      return key[i + 3] == 0 ? null : KeyRange.prefixEnd(Arrays.copyOf(key, i + 3));
    }
    return null;
  }

  /**
   * Returns true if a range lies within one item, after its head.
   *
   * @param start the first key of the range
   * @param end its end; null = none
   * @return false if the range may contain a head
   */
  public static boolean isWithinTail(byte[] start, byte @Nullable [] end) {
    return end != null && endOfTail(start) instanceof byte[] limit && Arrays.compareUnsigned(end, limit) <= 0;
  }

  /** A cursor that can skip other groups. */
  public interface Narrowable {
    /** Lets the following moves leave out keys that are in none of a set of groups. Some may still appear. */
    void narrow(int groups);
  }

  /**
   * A live head.
   *
   * @param key its key in the store
   * @param expiryMillis 0 = none
   * @param weight the number of items that it stands for
   */
  public record Sample(byte[] key, long expiryMillis, double weight) {}

  /** A store that can estimate its items; {@link nokv.api.Reader#unwrap} finds it. */
  public interface Sampler {
    /** Returns {@code StorageEngine.sampleKeys} of the present. Blocks, but wakes no region of a cluster. */
    @Nullable
    List<Sample> sampleKeys();
  }
}

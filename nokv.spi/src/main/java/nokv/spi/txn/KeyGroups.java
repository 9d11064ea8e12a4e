package nokv.spi.txn;

import java.util.List;
import nokv.api.ColumnFamily;
import org.jspecify.annotations.Nullable;

/**
 * Groups of keys that a store finds and counts without reading the others. A grouped key is a name, the first
 * {@code 00 01}, a byte for the group, and a rest. The keys with one name and group are an <em>item</em>, and that with
 * the rest {@code 00} is its <em>head</em>. A set of groups is an {@code int} with one bit for each.
 *
 * <p>Preview: this class and its members may change in any release.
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
    /** Returns {@link nokv.spi.StorageEngine#sampleKeys} of the present. Blocks, but wakes no region of a cluster. */
    @Nullable
    List<Sample> sampleKeys();
  }
}

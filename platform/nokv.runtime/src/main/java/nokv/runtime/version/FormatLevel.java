package nokv.runtime.version;

import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.TooNewException;
import org.jspecify.annotations.Nullable;

/**
 * The entry that says which layouts a store may contain, see {@code docs/reference/formats/level.md}.
 * <pre>
 *  0       1
 *  +-------+--------------------------------------------+
 *  | level | the rest of a standby's record, or nothing |
 *  +-------+--------------------------------------------+
 * </pre>
 */
public final class FormatLevel {
  /** The level that this release writes, and the highest that it reads. */
  public static final int CURRENT = 2;
  /** The level of a store without the entry. */
  private static final int FIRST = 1;

  private FormatLevel() {}

  /** Returns the key of the entry in {@link ColumnFamily#STANDBY}, as a new array. */
  public static byte[] key() {
    return new byte[] {0};
  }

  /** Returns the stored level. Blocks. */
  public static int read(Reader store) {
    return decode(store.get(ColumnFamily.STANDBY, key()));
  }

  /** Stores the current level, unless the store has it. Blocks. */
  public static void raise(KvStore store) {
    if (read(store) == CURRENT) return;
    store.transact(transaction -> transaction.put(ColumnFamily.STANDBY, key(),
        raised(transaction.get(ColumnFamily.STANDBY, key()))));
  }

  /**
   * Returns the level in a value of the entry.
   *
   * @throws TooNewException if a later release has raised it
   */
  public static int decode(byte @Nullable [] stored) {
    int level = stored == null || stored.length == 0 ? FIRST : stored[0] & 0xff;
    if (level <= CURRENT) return level;
    throw new TooNewException("the store has format level " + level + ", and this release reads up to " + CURRENT
        + "; use the newer release");
  }

  /** Returns a copy of the entry's value with the current level. */
  public static byte[] raised(byte @Nullable [] stored) {
    byte[] value = stored == null ? new byte[1] : stored.clone();
    value[0] = (byte) Math.max(CURRENT, decode(stored));
    return value;
  }

  /** Returns true if a value of the entry has more than a level: the store is a standby, or was one. */
  public static boolean hasStandbyRecord(byte @Nullable [] stored) {
    return stored != null && (decode(stored) <= FIRST || stored.length > 1);
  }
}

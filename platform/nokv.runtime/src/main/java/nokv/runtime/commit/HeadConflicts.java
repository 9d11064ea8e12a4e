package nokv.runtime.commit;

import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;
import nokv.spi.txn.KeyGroups;

/** Validates a read of only the heads of {@link KeyGroups}. */
public final class HeadConflicts {
  private HeadConflicts() {}

  /**
   * Returns true if a version changes nothing for a reader of heads: it is not that of a head, or deletes one that the
   * reader has not seen. May move the cursor past the rest of the item then.
   *
   * @param cursor at a version of the grouped family
   * @param engine has opened the cursor
   * @param readTimestamp that of the reader
   * @return false if the version is a conflict
   */
  public static boolean skipIfInvisible(EngineCursor cursor, StorageEngine engine, long readTimestamp) {
    byte[] key = cursor.key();
    if (KeyGroups.endOfTail(key) instanceof byte[] end) {
      cursor.seek(end);
      return true;
    }
    return cursor.kind() == Kind.DELETE && engine.get(KeyGroups.FAMILY, key, readTimestamp) == null;
  }
}

package nokv.protocol.resp.commands.storage.record;

import nokv.api.ColumnFamily;
import nokv.api.Reader;
import nokv.runtime.backup.RestoredRecords;

/*
 * How a replica stores the expiry of keys
 *
 * The store hides a key when its expiry has passed. A replica must not lose it then: the primary decides when a key
 * ends, and the next commands of its stream, which arrive late, may still extend its life. So a replica stores expiries
 * so far in the future that the store never acts on them, and recognizes them by that. `Keyspace` shows the true expiry
 * and hides such keys from clients in time. Only the commands of the primary see them until the primary deletes them.
 *
 * A small hash has the expiries of its fields in its own record, where the store does not act on them. For a large
 * hash, see `KeptFields`.
 *
 * The import of an append-only file needs the same, because its commands are old.
 *
 * After the end of the replication or import, all of them are replaced by true ones. Until then, reads of metadata
 * records have to look at the expiry, which `exists` tells.
 */
public final class PrimaryExpiry {
  private static final long SHIFT = 1L << 62;
  /** True expiries above this limit, in the year 3084, are stored as they are. */
  private static final long LIMIT = 1L << 45;

  private volatile boolean exists;

  /** Sets whether the store may have keys with such an expiry. */
  public void setExists(boolean is) {
    exists = is;
  }

  public boolean exists() {
    return exists;
  }

  /** Returns true if a state of the store has the record of a replication or import. Blocks. */
  public static boolean isInUse(Reader state) {
    return state.get(ColumnFamily.REDIS_SYSTEM, RestoredRecords.replicaKey()) != null;
  }

  public static boolean isShifted(long stored) {
    return stored >= SHIFT && stored < SHIFT + LIMIT;
  }

  public static long shift(long expiryMillis) {
    return expiryMillis == 0 || expiryMillis >= LIMIT ? expiryMillis : SHIFT + Math.max(1, expiryMillis);
  }

  /**
   * Returns a true expiry that cannot be taken for a shifted one. An expiry in that range, 146 million years from now,
   * moves to its end, by up to 1,115 years.
   */
  public static long unambiguous(long expiryMillis) {
    return isShifted(expiryMillis) ? SHIFT + LIMIT : expiryMillis;
  }

  /** Returns the true expiry. */
  public static long of(long stored) {
    return isShifted(stored) ? stored - SHIFT : stored;
  }
}

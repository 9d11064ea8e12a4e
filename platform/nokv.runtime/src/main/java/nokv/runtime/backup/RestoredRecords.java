package nokv.runtime.backup;

import java.nio.ByteBuffer;
import java.util.Arrays;
import nokv.api.ColumnFamily;
import nokv.runtime.feed.FeedRecord;
import nokv.runtime.standby.StandbyRecord;

/**
 * The records that a restore changes, see docs/reference/formats/backup.md.
 *
 * <p>Preview.
 */
public final class RestoredRecords {
  private static final int REPLICA_FORMAT = 1;
  /** Database, offset, port, the lengths of host and stream ID, and the follower. */
  private static final int REPLICA_POSITION_BYTES = 4 * Integer.BYTES + 2 * Long.BYTES;

  private RestoredRecords() {}

  /**
   * Returns the value that an entry of a backup has in the restored store. Feeds end, and so do the roles as a standby
   * and as the replica of a Redis.
   *
   * @param oldest a version above 0; the store has no changes up to it
   */
  public static byte[] value(int family, byte[] key, byte[] value, long oldest) {
    if (family == ColumnFamily.FEED.id()) return FeedRecord.decode(value).ended(oldest).encode();
    if (family == ColumnFamily.STANDBY.id()) return StandbyRecord.restoredValue(key, value);
    return family == ColumnFamily.REDIS_SYSTEM.id() ? redisValue(key, value) : value;
  }

  /** Returns the key in {@link ColumnFamily#REDIS_SYSTEM} of the record of the followed Redis. */
  public static byte[] replicaKey() {
    return new byte[] {7};
  }

  /**
   * Ends the replication like REPLICAOF NO ONE, because the Redis would replay what the restore is meant to undo. A
   * store with only a part of the snapshot goes on loading.
   */
  static byte[] redisValue(byte[] key, byte[] value) {
    boolean isWholeReplica = Arrays.equals(key, replicaKey()) && value.length > 2 && value[0] == REPLICA_FORMAT
        && value[1] == 1;
    if (!isWholeReplica) return value;
    int termOffset = 2 + REPLICA_POSITION_BYTES;
    return ByteBuffer.allocate(termOffset + Long.BYTES).put(value, 0, 2).putLong(termOffset, 1).array();
  }
}

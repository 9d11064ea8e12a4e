package nokv.spi.history;

import java.nio.ByteBuffer;
import java.util.Arrays;
import nokv.api.ColumnFamily;

/** The records of the Redis front that a restore changes. See docs/reference/formats/redis.md. */
public final class RestoredRecords {
  private static final int REPLICA_FORMAT = 1;
  /** Database, offset, port, the lengths of host and stream ID, and the follower. */
  private static final int REPLICA_POSITION_BYTES = 4 * Integer.BYTES + 2 * Long.BYTES;

  private RestoredRecords() {}

  /**
   * Returns the key in {@link ColumnFamily#REDIS_SYSTEM} of the record of the followed Redis.
   *
   * @return a new array
   */
  public static byte[] replicaKey() {
    return new byte[] {7};
  }

  /**
   * Ends the replication like REPLICAOF NO ONE, because the Redis would replay what the restore is meant to undo. A
   * store with only a part of the snapshot goes on loading.
   *
   * @param key of an entry of {@link ColumnFamily#REDIS_SYSTEM}
   * @param value its value in the backup
   * @return its value in the restored store
   */
  public static byte[] redisValue(byte[] key, byte[] value) {
    boolean isWholeReplica = Arrays.equals(key, replicaKey()) && value.length > 2 && value[0] == REPLICA_FORMAT
        && value[1] == 1;
    if (!isWholeReplica) return value;
    int termOffset = 2 + REPLICA_POSITION_BYTES;
    return ByteBuffer.allocate(termOffset + Long.BYTES).put(value, 0, 2).putLong(termOffset, 1).array();
  }
}

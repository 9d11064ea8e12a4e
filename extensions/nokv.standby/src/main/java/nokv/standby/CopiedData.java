package nokv.standby;

import java.util.List;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.runtime.fence.ClusterFence;
import nokv.spi.txn.Limits;

/** What a standby gets of its source: everything but the records that a store or its servers keep about themselves. */
final class CopiedData {
  /** In the order of the first copy. The users of the Redis front come first, so that they apply from the start. */
  static final List<ColumnFamily> FAMILIES = IntStream
      .concat(IntStream.of(ColumnFamily.REDIS_SYSTEM.id()), IntStream.range(0, 256)).distinct()
      .filter(id -> !Limits.isInternal(id) && id != ColumnFamily.FEED.id() && id != ColumnFamily.STANDBY.id())
      .mapToObj(CopiedData::family).toList();

  private CopiedData() {}

  static ColumnFamily family(int id) {
    return new ColumnFamily(id, "copied");
  }

  /** Returns true if a key of one of the {@link #FAMILIES} is copied. */
  static boolean contains(ColumnFamily family, byte[] key) {
    return ClusterFence.isData(family.id(), key);
  }

  /** Returns true if a store has none of these data. */
  static boolean isEmpty(Reader store) {
    for (ColumnFamily family : FAMILIES) {
      try (Cursor cursor = store.scan(family, KeyRange.ALL, Direction.FORWARD)) {
        while (cursor.next()) if (contains(family, cursor.key())) return false;
      }
    }
    return true;
  }
}

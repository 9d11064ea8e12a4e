package nokv.engine.lsm.space;

import java.util.Locale;
import nokv.api.ColumnFamily;
import nokv.runtime.commit.WriteEffect;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;

/**
 * The classes of writers. Each must leave its floor of space to the classes below it. R is the size of the reserve, and
 * M that of the memtables, whose tables are still to be written. F is the space for the next flush: M, up to R/4.
 *
 * <pre>
 *  class        floor                 writers
 *  NEW_DATA     3 R + M               writes that add or change data. Below this floor, the disk is full
 *  LARGE_JOB    3/2 R + M             compactions, snapshots and imports; the end of one large write
 *  REMOVAL      5/8 R + F             writes that remove data, but also put
 *  DELETE       1/2 R + F             writes that only delete
 *  UPKEEP       5/16 R + F            the store's own records; votes, timestamps and other entries of a raft log
 *  FREEING_JOB  1/8 R + F             purges, erasures, requested compactions; on a full disk, all jobs for garbage
 *  FLUSH        0                     flushes, the manifest, the truncation of a raft log, and the opening
 * </pre>
 */
public enum DiskWriter {
  NEW_DATA(48), LARGE_JOB(24), REMOVAL(10), DELETE(8), UPKEEP(5), FREEING_JOB(2), FLUSH(0);

  /** While space is scarce, a memtable is limited to the reserve divided by this, so that its flush always fits. */
  static final int MEMTABLES_PER_RESERVE = 4;

  private final int sixteenths;

  DiskWriter(int sixteenths) {
    this.sixteenths = sixteenths;
  }

  /** Returns the class of a batch. */
  public static DiskWriter of(EngineBatch batch) {
    var finder = new WriteEffect.Finder();
    for (EngineBatch.Entry entry : batch.entries()) {
      boolean deletes = entry.kind() == Kind.DELETE || entry.kind() == Kind.DELETE_RANGE;
      // The records of a replicator are its upkeep, also when they go.
      if (deletes && entry.family() != ColumnFamily.LOCAL.id()) finder.onDelete();
      else finder.onPut(entry.family(), entry.value().length);
    }
    return switch (finder.effect(batch.isRemoval(), batch.byteSize())) {
      case NEW_DATA -> NEW_DATA;
      case REMOVAL -> REMOVAL;
      case DELETE -> DELETE;
      case UPKEEP -> UPKEEP;
    };
  }

  /** Returns its name in the statistics. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }

  long floor(long reserveBytes, long memtableBytes) {
    return reserveBytes / 16 * sixteenths + switch (this) {
      case NEW_DATA, LARGE_JOB -> memtableBytes;
      case REMOVAL, DELETE, UPKEEP, FREEING_JOB -> flushBytes(reserveBytes, memtableBytes);
      case FLUSH -> 0;
    };
  }

  static long flushBytes(long reserveBytes, long memtableBytes) {
    return Math.min(memtableBytes, reserveBytes / MEMTABLES_PER_RESERVE);
  }
}

package nokv.engine.lsm.read;

import java.util.ArrayList;
import java.util.List;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.wal.BatchRecord;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;

/**
 * The range deletes of a batch that follow the current entry. An entry that they cover never enters a memtable, so
 * nothing keeps its value in the value store, although the log still points to it. Not thread-safe.
 */
public final class BatchRangeDeletes {
  private RangeTombstoneIndex tombstones = RangeTombstoneIndex.NONE;
  private int count;
  private int position;

  BatchRangeDeletes() {}

  /** Reads the range deletes of a logged batch, and rewinds it. */
  static BatchRangeDeletes of(BatchRecord batch) {
    var deletes = new BatchRangeDeletes();
    batch.rewind();
    while (batch.next()) {
      if (batch.kind() == Kind.DELETE_RANGE) deletes.add(batch.family(), batch.key(), batch.value(), batch.version());
    }
    batch.rewind();
    return deletes;
  }

  /** Returns the pointers that the replay of a logged batch needs, and leaves the batch at its last entry. */
  public static List<ValuePointer> survivingPointers(BatchRecord batch) {
    var later = of(batch);
    var pointers = new ArrayList<ValuePointer>();
    while (batch.next()) {
      ValuePointer pointer = batch.pointer();
      if (batch.kind() == Kind.DELETE_RANGE) later.advance();
      else if (pointer != null && !later.covers(batch.family(), batch.key(), batch.version())) pointers.add(pointer);
    }
    return pointers;
  }

  /** Adds a range delete, with its negative position in place of the sequence: later ones have lower numbers. */
  void add(int family, byte[] start, byte[] end, long version) {
    tombstones = tombstones.with(new RangeTombstone(family, start, end, version, -count++));
  }

  void advance() {
    position++;
  }

  boolean covers(int family, byte[] key, long version) {
    RangeTombstone newest = tombstones.newestCovering(family, key, version, -position);
    return newest != null && newest.version() == version;
  }
}

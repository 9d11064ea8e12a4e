package nokv.engine.lsm.read;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import nokv.api.KeyRange;
import nokv.engine.lsm.level.RefCounted;
import nokv.engine.lsm.level.ValueSegmentRefCounts;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.memtable.Memtable;
import nokv.engine.lsm.memtable.MemtablePool;
import nokv.engine.lsm.memtable.WriteOrderIterator;
import nokv.engine.lsm.memtable.WrittenKeys;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.PointLookup;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.wal.BatchRecord;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;
import org.jspecify.annotations.Nullable;

/**
 * A reference-counted memtable with its range deletes, its first log segment and its references to the value store. One
 * thread writes at a time, until the memtable is sealed; any thread reads.
 *
 * <p>All entries of a batch have the batch's sequence. If a batch writes a key twice, the memtable puts the last write
 * first. If a batch writes a key and deletes a range over it later, the write is left out, because the sequences could
 * not order the two.
 */
public final class FlushableMemtable extends RefCounted {
  private static final byte[] NOTHING = {};

  /** The first log segment that may hold batches of this memtable. */
  public final long firstSegment;
  private final MemtablePool memtables;
  private final Memtable memtable;
  private final ValueSegmentRefCounts segmentRefCounts;
  private final EmptyRangeCache emptyRanges;
  private final Set<SegmentId> referencedSegments = new HashSet<>();
  private long maxSequence;

  private FlushableMemtable(MemtablePool memtables, Memtable memtable, long firstSegment,
      ValueSegmentRefCounts segmentRefCounts, EmptyRangeCache emptyRanges) {
    this.memtables = memtables;
    this.memtable = memtable;
    this.firstSegment = firstSegment;
    this.segmentRefCounts = segmentRefCounts;
    this.emptyRanges = emptyRanges;
  }

  public FlushableMemtable(MemtablePool memtables, long firstSegment, ValueSegmentRefCounts use) {
    this(memtables, memtables.newMemtable(), firstSegment, use, new EmptyRangeCache());
  }

  /** A new, empty memtable that follows this one. */
  public FlushableMemtable newSuccessor(long ofSegment) {
    return new FlushableMemtable(memtables, memtables.newMemtable(), ofSegment, segmentRefCounts, emptyRanges);
  }

  /** A memtable for log replay. Readable only after {@link #sort}. */
  public static FlushableMemtable unsorted(MemtablePool memtables, long firstSegment, ValueSegmentRefCounts use) {
    return new FlushableMemtable(memtables, Memtable.unsorted(), firstSegment, use, new EmptyRangeCache());
  }

  public void sort() {
    memtable.sort();
  }

  /**
   * Adds a committed batch.
   *
   * @param pointers by entry; null for inline values
   */
  public void apply(EngineBatch batch, @Nullable ValuePointer @Nullable [] pointers, long sequence) {
    if (batch.outOfOrder()) memtable.setOutOfOrder();
    List<EngineBatch.Entry> entries = batch.entries();
    var later = new BatchRangeDeletes();
    for (EngineBatch.Entry e : entries) {
      if (e.kind() == Kind.DELETE_RANGE) later.add(e.family(), e.key(), e.value(), batch.versionOf(e));
    }
    for (int i = 0; i < entries.size(); i++) {
      memtable.prefetch(entries, i);
      EngineBatch.Entry e = entries.get(i);
      ValuePointer pointer = pointers == null ? null : pointers[i];
      if (e.kind() == Kind.DELETE_RANGE) later.advance();
      else if (later.covers(e.family(), e.key(), batch.versionOf(e))) continue;
      add(e.family(), e.key(), batch.versionOf(e), sequence, e.kind(), e.startTimestamp(), e.expiryMillis(),
          e.value(), pointer);
    }
    maxSequence = sequence;
  }

  /**
   * Applies a batch that was read from the log.
   *
   * @param batch iterated to its end
   * @param deletesRanges true if the batch contains a range delete
   */
  public void apply(BatchRecord batch, boolean deletesRanges) {
    if (batch.outOfOrder()) memtable.setOutOfOrder();
    if (batch.count() == 1 && !deletesRanges) {
      // Common case: one entry, and the reader is still positioned on it.
      add(batch, batch.key());
    } else {
      var later = deletesRanges ? BatchRangeDeletes.of(batch) : new BatchRangeDeletes();
      batch.rewind();
      while (batch.next()) {
        byte[] key = batch.key();
        if (batch.kind() == Kind.DELETE_RANGE) later.advance();
        else if (later.covers(batch.family(), key, batch.version())) continue;
        add(batch, key);
      }
    }
    maxSequence = batch.sequence();
  }

  private void add(BatchRecord at, byte[] key) {
    ValuePointer pointer = at.pointer();
    if (pointer == null && at.kind() != Kind.DELETE_RANGE) {
      memtable.add(at.family(), key, at.version(), at.sequence(), at.kind(), at.startTimestamp(), at.expiryMillis(),
          at.bytes(), at.valueOffset(), at.valueLength());
    } else {
      byte[] value = pointer == null ? at.value() : NOTHING;
      add(at.family(), key, at.version(), at.sequence(), at.kind(), at.startTimestamp(), at.expiryMillis(),
          value, pointer);
    }
  }

  private void add(int family, byte[] key, long version, long sequence, Kind kind, long start, long expiry,
      byte[] value, @Nullable ValuePointer pointer) {
    if (kind == Kind.DELETE_RANGE) {
      memtable.addRangeTombstone(family, key, value, version, sequence);
    } else if (pointer == null) {
      memtable.add(family, key, version, sequence, kind, start, expiry, value);
    } else {
      memtable.addPointer(family, key, version, sequence, kind, start, expiry, pointer);
      var segment = new SegmentId(pointer.bucket(), pointer.segment());
      if (referencedSegments.add(segment)) segmentRefCounts.add(segment);
    }
  }

  /** See {@link Memtable#mayHave}. */
  boolean mayHave(int family) {
    return memtable.mayHave(family);
  }

  public boolean get(PointLookup lookup) {
    return memtable.get(lookup);
  }

  public InternalIterator iterator() {
    return memtable.iterator();
  }

  WrittenKeys writtenKeys() {
    return memtable.writtenKeys();
  }

  /** See {@link Memtable#inWriteOrder}. */
  @Nullable
  WriteOrderIterator inWriteOrder(long after) {
    return memtable.inWriteOrder(after);
  }

  /** The empty ranges found by scans. They belong to the whole store, so each memtable passes them to the next. */
  public EmptyRangeCache emptyRanges() {
    return emptyRanges;
  }

  public RangeTombstoneIndex rangeTombstones() {
    return memtable.rangeTombstones();
  }

  public boolean outOfOrder() {
    return memtable.outOfOrder();
  }

  /** Memory in use, in bytes. */
  public long bytes() {
    return memtable.usedBytes();
  }

  /** See {@link Memtable#bytes(int, KeyRange)}. */
  public long bytes(int family, KeyRange range) {
    return memtable.bytes(family, range);
  }

  public boolean isEmpty() {
    return maxSequence == 0;
  }

  /** The greatest sequence, or 0 if empty. */
  public long maxSequence() {
    return maxSequence;
  }

  public long maxVersion() {
    return memtable.maxVersion();
  }

  public long entries() {
    return memtable.entries();
  }

  @Override
  public void free() {
    for (SegmentId segment : referencedSegments) segmentRefCounts.remove(segment);
    memtable.close();
  }
}

package nokv.engine.lsm.level;

import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.manifest.ValueSegmentReference;
import nokv.engine.lsm.table.GarbageForecast;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.InternalKey;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.KeyRuns;
import nokv.engine.lsm.table.PointLookup;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.table.TableReader;
import org.jspecify.annotations.Nullable;

/**
 * An open live table. After a manifest edit has removed the table, its file is deleted when the last reference is
 * released. Thread-safe.
 */
public final class TableFile extends RefCounted {
  private static final long MIN_AGE_MILLIS = 60_000;

  public final TableMeta meta;
  public final RangeTombstoneIndex rangeTombstones;
  private final TableReader reader;
  private final TableFileManager fileManager;
  private final LongAdder skippedEntries = new LongAdder();
  private final AtomicLong scanCost = new AtomicLong();
  private volatile boolean obsolete;
  private volatile boolean lacksKeyRuns;

  TableFile(TableMeta meta, TableReader reader, TableFileManager fileManager) {
    this.meta = meta;
    this.reader = reader;
    this.fileManager = fileManager;
    this.rangeTombstones = RangeTombstoneIndex.of(reader.rangeTombstones());
    for (ValueSegmentReference value : meta.valueReferences())
      fileManager.valueRefCounts().add(new SegmentId(value.bucket(), value.segment()));
    fileManager.onOpened(this);
  }

  /** See {@link TableReader#get}. */
  public boolean get(PointLookup lookup) {
    return reader.get(lookup);
  }

  /** See {@link TableReader#mayContain}. */
  public boolean mayContain(byte[] from, byte @Nullable [] to) {
    return reader.mayContain(from, to);
  }

  /**
   * Returns an iterator over all entries.
   *
   * @param cached true if blocks should enter the cache
   */
  public InternalIterator iterator(boolean cached) {
    return iterator(cached, new IteratorEntry());
  }

  /** @param entry the object that {@link InternalIterator#entry} returns */
  InternalIterator iterator(boolean cached, IteratorEntry entry) {
    return cached ? reader.iterator(entry) : reader.uncachedIterator(entry);
  }

  boolean endsAtOrBefore(byte[] internalKey) {
    KeyBound end = meta.span().end();
    int family = internalKey[InternalKey.FAMILY_OFFSET] & 0xff;
    if (end.family() != family) return end.family() < family;
    return Arrays.compareUnsigned(end.key(), 0, end.key().length, internalKey, InternalKey.USER_KEY_OFFSET,
        internalKey.length - InternalKey.TRAILER_BYTES) <= 0;
  }

  /**
   * Estimated size of a range of user keys over all families, including values in the value store. Based on the range's
   * share of the data blocks, and on what the table knows about its values.
   */
  public long approximateBytes(KeyRange range) {
    if (range.start().length == 0 && range.end() == null) {
      return meta.bytes() + reader.properties().storedBytes().total();
    }
    return approximateBytes(0, 255, range);
  }

  /** Like {@link #approximateBytes(KeyRange)}, for the families from one ID to another, both included. */
  public long approximateBytes(int firstFamily, int lastFamily, KeyRange range) {
    long inside = 0;
    long values = 0;
    int last = Math.min(lastFamily, meta.span().end().family());
    for (int family = Math.max(firstFamily, meta.span().start().family()); family <= last; family++) {
      var start = new KeyBound(family, range.start());
      KeyBound end = KeyBound.endOf(family, range.end());
      inside += bytesBefore(end) - bytesBefore(start);
      values += storedBytesBefore(end) - storedBytesBefore(start);
    }
    return values + (inside == reader.dataBytes()
        ? meta.bytes()
        : (long) ((double) inside / Math.max(1, reader.dataBytes()) * meta.bytes()));
  }

  /** Returns where the grouped keys lie; null = an earlier release has written the table, which is then rewritten. */
  public @Nullable KeyRuns keyRuns() {
    KeyRuns runs = reader.properties().groupedKeys();
    if (runs == null) lacksKeyRuns = true;
    return runs;
  }

  /** Estimated part of the table inside a span, by data blocks. */
  public double share(Span span) {
    if (span.contains(meta.span())) return 1;
    return (double) (bytesBefore(span.end()) - bytesBefore(span.start())) / Math.max(1, reader.dataBytes());
  }

  /** Size of the entries without any compression. */
  public long rawBytes() {
    return reader.properties().keyBytes() + reader.properties().valueBytes();
  }

  /** Size of the table's values in the value store. */
  public long storedBytes() {
    return reader.properties().storedBytes().total();
  }

  /** Estimated part of {@link #storedBytes()} inside a span. */
  public long storedBytes(Span span) {
    if (span.contains(meta.span())) return storedBytes();
    return Math.max(0, storedBytesBefore(span.end()) - storedBytesBefore(span.start()));
  }

  /** The retention watermark from which a rewrite at the last level is worthwhile, or {@link GarbageForecast#NEVER}. */
  public long rewriteAt() {
    long recorded = reader.properties().rewriteAt();
    return Math.min(recorded == 0 ? GarbageForecast.NEVER : recorded,
        meta.rangeTombstones() > 0 ? meta.maxVersion() : GarbageForecast.NEVER);
  }

  private long bytesBefore(KeyBound bound) {
    return bound.family() > 255 ? reader.dataBytes() : reader.bytesBefore(internalKey(bound));
  }

  private long storedBytesBefore(KeyBound bound) {
    return bound.family() > 255
        ? reader.properties().storedBytes().total()
        : reader.storedBytesBefore(internalKey(bound));
  }

  private static byte[] internalKey(KeyBound bound) {
    return InternalKey.of(bound.family(), bound.key(), Long.MAX_VALUE, Long.MAX_VALUE);
  }

  /** Counts entries that a scan skipped here without finding a live one. */
  void recordSkippedEntries(long entries) {
    skippedEntries.add(entries);
  }

  /**
   * Returns true if enough of the table can be dropped to justify a rewrite: half of it, or an eighth if scans have
   * skipped as many entries without a live one as a merge would read. Deletes and expired entries count as droppable.
   * Without such scans, the table must also have no entry younger than {@value #MIN_AGE_MILLIS} ms, so that a burst of
   * deletes is not compacted flush by flush. A table whose {@link #keyRuns} were missed is rewritten too.
   *
   * @param retained the oldest version that readers of its keys may still need
   * @param ignoreAge true to skip that rest period
   */
  public boolean isMostlyGarbage(long retained, boolean ignoreAge) {
    if (retained < 0) return false;
    if (lacksKeyRuns && !ignoreAge) return true;
    long now = Timestamp.physicalMillis(retained);
    long halfExpiry = reader.properties().halfExpired();
    boolean expired = halfExpiry != 0 && halfExpiry <= now;
    boolean costly = skippedEntries.sum() >= meta.entries() && meta.maxVersion() <= retained;
    if (costly && (8 * meta.deletes() >= meta.entries() || expired)) return true;
    if (ignoreAge ? meta.maxVersion() > retained : Timestamp.physicalMillis(meta.maxVersion()) + MIN_AGE_MILLIS > now) {
      return false;
    }
    return 2 * meta.deletes() >= meta.entries() || meta.rangeTombstones() > 0 || expired;
  }

  /** Adds to {@link #scanCost}. */
  public void addScanCost(long bytes) {
    scanCost.addAndGet(bytes);
  }

  /** The time that scans have lost to this table as a further source, in bytes that a compaction writes meanwhile. */
  public long scanCost() {
    return scanCost.get();
  }

  /** See {@link TableReader#indexBytes}. */
  public long indexBytes() {
    return reader.indexBytes();
  }

  public long pinnedBytes() {
    return reader.pinnedBytes();
  }

  /** Marks the table as removed from the manifest. */
  public void markObsolete() {
    if (!obsolete) fileManager.obsoleteBytes.addAndGet(meta.bytes());
    obsolete = true;
  }

  /** Closes the file; readers that still hold the table fail from then on. Returns true if the table is obsolete. */
  boolean closeFile() {
    if (obsolete) reader.evict();
    reader.close();
    return obsolete;
  }

  @Override
  public void free() {
    for (ValueSegmentReference value : meta.valueReferences())
      fileManager.valueRefCounts().remove(new SegmentId(value.bucket(), value.segment()));
    fileManager.onReleased(this);
  }

  @Override
  public String toString() {
    return meta.fileName();
  }
}

package nokv.engine.lsm.memtable;

import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.KeyRange;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.InternalKey;
import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.PointLookup;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * The most recently written versions, in off-heap memory. Writers take turns, each with a happens-before edge to the
 * next; any number of readers run concurrently without locks. An entry is visible to every read that starts after its
 * {@code add} returned, and may be visible to earlier reads: readers limit what they see by sequence. {@link #close}
 * frees the memory; no reader may be active then.
 */
public final class Memtable implements AutoCloseable {
  /** The maximum length of a user key in bytes. */
  public static final int MAX_USER_KEY_BYTES = SkipList.MAX_KEY_BYTES - InternalKey.OVERHEAD_BYTES;

  /** Heap memory that a range tombstone takes besides its keys. */
  private static final int RANGE_TOMBSTONE_BYTES = 200;

  private final MemtableIndex index;
  private final WrittenKeys writtenKeys = new WrittenKeys();
  private byte[] key = new byte[128];

  private volatile RangeTombstoneIndex rangeTombstones = RangeTombstoneIndex.NONE;
  private volatile long rangeBytes;

  private final AtomicLong entries = new AtomicLong();
  /** A bit for each family with an entry, modulo 64. It is set before the entry is added. */
  private volatile long families;
  private final AtomicLong maxVersion = new AtomicLong();
  private volatile boolean outOfOrder;
  /** True if an entry had a lower version than one before it. */
  private volatile boolean descending;

  /** The index structure. */
  public enum Structure {
    /** A radix tree: fewest cache misses per insert and lookup. */
    ART,
    /** A skiplist: least memory for long keys with little in common. */
    SKIPLIST
  }

  /** @see MemtablePool#newMemtable */
  Memtable(MemtableIndex index) {
    this.index = index;
  }

  /** Returns a memtable for bulk loading, as from a log: add all entries, then call {@link #sort}, then read. */
  public static Memtable unsorted() {
    return new Memtable(new SortedArrayIndex());
  }

  /** Makes an {@link #unsorted} memtable readable; nothing may be added afterwards. */
  public void sort() {
    if (index instanceof SortedArrayIndex run) run.sort();
  }

  /**
   * Adds a version with an inline value. The kind must not be DELETE_RANGE.
   *
   * @param version commit timestamp
   * @param sequence position in the commit order; breaks ties between equal versions
   * @param startTimestamp start of the transaction that wrote it; 0 = unknown
   * @param expiryMillis time of expiry in milliseconds; 0 = never
   * @throws IllegalArgumentException the key is longer than {@link #MAX_USER_KEY_BYTES}
   */
  public void add(int family, byte[] userKey, long version, long sequence, Kind kind, long startTimestamp,
      long expiryMillis, byte[] value) {
    add(family, userKey, version, sequence, kind, startTimestamp, expiryMillis, value, 0, value.length);
  }

  /** Like the other {@code add}, for a value that is part of an array. */
  public void add(int family, byte[] userKey, long version, long sequence, Kind kind, long startTimestamp,
      long expiryMillis, byte[] source, int valueAt, int valueBytes) {
    int keyLength = encodeKey(family, userKey, version, sequence);
    addFamily(family);
    int valueLength = Math.addExact(ValueHeader.bytes(version, startTimestamp, expiryMillis), valueBytes);
    int entry = index.allocate(key, keyLength, valueLength);
    MemorySegment segment = index.segment(entry);
    long at = ValueHeader.write(segment, index.keyOffset(entry) + keyLength, version, kind, startTimestamp,
        expiryMillis);
    MemorySegment.copy(MemorySegment.ofArray(source), valueAt, segment, at, valueBytes);
    index.insert(entry, key, keyLength);
    if (family == KeyGroups.FAMILY && kind == Kind.PUT) writtenKeys.add(key, keyLength, version, expiryMillis);
    countEntry(version);
  }

  /** Adds a version whose value is in the value store. */
  public void addPointer(int family, byte[] userKey, long version, long sequence, Kind kind, long startTimestamp,
      long expiryMillis, ValuePointer pointer) {
    int keyLength = encodeKey(family, userKey, version, sequence);
    addFamily(family);
    int valueLength = ValueHeader.bytes(version, startTimestamp, expiryMillis, pointer);
    int entry = index.allocate(key, keyLength, valueLength);
    ValueHeader.writePointer(index.segment(entry), index.keyOffset(entry) + keyLength, version, kind, startTimestamp,
        expiryMillis, pointer);
    index.insert(entry, key, keyLength);
    if (family == KeyGroups.FAMILY && kind == Kind.PUT) writtenKeys.add(key, keyLength, version, expiryMillis);
    countEntry(version);
  }

  /** Call this before adding each entry of a batch. Now and then it loads what the next ones need, all at once. */
  public void prefetch(List<EngineBatch.Entry> batch, int from) {
    index.prefetch(batch, from);
  }

  private int encodeKey(int family, byte[] userKey, long version, long sequence) {
    if (userKey.length > MAX_USER_KEY_BYTES)
      throw new IllegalArgumentException("a key of " + userKey.length + " bytes; at most " + MAX_USER_KEY_BYTES
          + " fit a memtable");
    int length = userKey.length + InternalKey.OVERHEAD_BYTES;
    if (key.length < length) key = new byte[Math.max(length, 2 * key.length)];
    return InternalKey.encode(key, family, userKey, version, sequence);
  }

  /**
   * Adds a range tombstone: it deletes all older versions of the keys from {@code start} (included) to {@code end}
   * (excluded; empty = the end of the family).
   */
  public void addRangeTombstone(int family, byte[] start, byte[] end, long version, long sequence) {
    rangeTombstones = rangeTombstones.with(new RangeTombstone(family, start, end, version, sequence));
    long keyBytes = (long) start.length + end.length;
    rangeBytes = rangeBytes + keyBytes + RANGE_TOMBSTONE_BYTES;
    updateStatistics(version);
  }

  private void addFamily(int family) {
    if (!mayHave(family)) families = families | 1L << family;
  }

  /** Returns false if a family has no entry here. Ignores range tombstones. */
  public boolean mayHave(int family) {
    return (families & 1L << family) != 0;
  }

  private void countEntry(long version) {
    entries.setRelease(entries.getPlain() + 1);
    updateStatistics(version);
  }

  private void updateStatistics(long version) {
    if (version > maxVersion.getPlain()) maxVersion.setRelease(version);
    else if (version < maxVersion.getPlain() && !descending) descending = true;
  }

  /** Records that later entries may be older than versions of their keys in this memtable or in an older source. */
  public void setOutOfOrder() {
    outOfOrder = true;
  }

  /**
   * Searches for an entry that {@code lookup} accepts. Returns true if there is one; the lookup then holds it. Ignores
   * range tombstones.
   */
  public boolean get(PointLookup lookup) {
    return index.get(lookup);
  }

  public InternalIterator iterator() {
    return index.iterator();
  }

  /**
   * Iterates over the entries above a version in the order in which they were written. Returns null if the index does
   * not keep that order, or if it is not that of the versions.
   */
  public @Nullable WriteOrderIterator inWriteOrder(long after) {
    WriteOrderIterator entries = index.inWriteOrder(after);
    return descending ? null : entries;
  }

  public WrittenKeys writtenKeys() {
    return writtenKeys;
  }

  /** The range tombstones added so far. */
  public RangeTombstoneIndex rangeTombstones() {
    return rangeTombstones;
  }

  /** Number of entries, range tombstones excluded. */
  public long entries() {
    return entries.getAcquire();
  }

  /** Bytes of the keys and values in a range, including values in the value store. Visits each entry. */
  public long bytes(int family, KeyRange range) {
    byte[] end = range.end() == null ? null : InternalKey.of(family, range.end(), Long.MAX_VALUE, Long.MAX_VALUE);
    var header = new ValueHeader();
    long sum = 0;
    try (InternalIterator entries = iterator()) {
      for (entries.seek(InternalKey.of(family, range.start(), Long.MAX_VALUE, Long.MAX_VALUE)); entries.valid(); entries
          .next()) {
        IteratorEntry entry = entries.entry();
        if (entry.family() != family || (end != null && entry.compareTo(end, end.length) >= 0)) break;
        sum += (long) entry.keyLength() + entry.valueLength();
        if (entry.header(header).isPointer()) sum += header.pointer().length();
      }
    }
    return sum;
  }

  /** Bytes of memory used by entries, range tombstones and index. */
  public long usedBytes() {
    return index.usedBytes() + rangeBytes;
  }

  /** Bytes of memory obtained from the system. */
  public long reservedBytes() {
    return index.reservedBytes();
  }

  /** The highest version; 0 if the memtable is empty. */
  public long maxVersion() {
    return maxVersion.getAcquire();
  }

  /** Returns true after {@link #setOutOfOrder}. */
  public boolean outOfOrder() {
    return outOfOrder;
  }

  @Override
  public void close() {
    index.close();
  }
}

package nokv.engine.lsm.table;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.engine.lsm.table.TableProperties.Reference;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;
import org.jspecify.annotations.Nullable;

/** Collects the {@link TableProperties} while a table is written. Not thread-safe. */
final class TablePropertiesCollector {
  private static final class SegmentUsage {
    long bytes;
    long lastOffset = -1;
    int lastLength;
  }

  private record SegmentKey(int bucket, int segment) {}

  private static final int UNIT_BITS = 11;
  private static final int UNITS_BITS = Integer.SIZE - UNIT_BITS;

  private final Map<SegmentKey, SegmentUsage> valueSegments = new LinkedHashMap<>();
  private long entries;
  private long deletes;
  private byte @Nullable [] smallest;
  private long minVersion = Long.MAX_VALUE;
  private long maxVersion;
  private long minSequence = Long.MAX_VALUE;
  private long maxSequence;
  private long oldestExpiry;
  /** Expiry times of the entries that expire. */
  private long[] expiries = {};
  private int expiryCount;
  /**
   * For each expiring entry with a value in the value store: the expiry in the upper bits and the value's length in
   * units of 2 KiB in the lower bits, so that they can be sorted.
   */
  private long[] valueExpiries = {};
  private int valueExpiryCount;
  private final StoredBytes.Builder storedBytes = new StoredBytes.Builder();
  private final GarbageForecast garbage = new GarbageForecast();
  /** Version of the last put or delete of the current key. */
  private long replacedAt = GarbageForecast.NEVER;
  private long keyBytes;
  private long valueBytes;

  long entries() {
    return entries;
  }

  void add(byte[] key, int keyLength, boolean newUserKey, ValueHeader header, int valueLength) {
    if (entries++ == 0) smallest = Arrays.copyOf(key, keyLength - InternalKey.TRAILER_BYTES);
    long version = InternalKey.version(key, keyLength);
    updateBounds(version, InternalKey.sequence(key, keyLength));
    keyBytes += keyLength;
    valueBytes += valueLength;
    if (header.kind() == Kind.DELETE) deletes++;
    long expiry = header.expiryMillis();
    if (expiry != 0) addExpiry(expiry);
    if (newUserKey) replacedAt = GarbageForecast.NEVER;
    long droppedAt = GarbageForecast.droppedAt(version, header, replacedAt);
    if (!header.isLockOrRollback()) replacedAt = version;
    garbage.add(droppedAt, (long) keyLength + valueLength);
    if (!header.isPointer()) return;
    ValuePointer pointer = header.pointer();
    garbage.add(droppedAt, pointer.length());
    addReference(pointer);
    storedBytes.add(key, keyLength - InternalKey.TRAILER_BYTES, pointer.length());
    if (expiry == 0) return;
    if (valueExpiryCount == valueExpiries.length)
      valueExpiries = Arrays.copyOf(valueExpiries, Math.max(64, 2 * valueExpiryCount));
    valueExpiries[valueExpiryCount++] = Math.min(expiry, Long.MAX_VALUE >> UNITS_BITS) << UNITS_BITS
        | (pointer.length() >>> UNIT_BITS) + 1;
  }

  /** Returns the size of the values in the value store so far. */
  long storedTotal() {
    return storedBytes.total();
  }

  private void addExpiry(long expiry) {
    if (oldestExpiry == 0 || expiry < oldestExpiry) oldestExpiry = expiry;
    if (expiryCount == expiries.length) expiries = Arrays.copyOf(expiries, Math.max(64, 2 * expiryCount));
    expiries[expiryCount++] = expiry;
  }

  /**
   * Returns the time at which half of the entries have expired or are tombstones. If the entries refer to more bytes
   * than the table itself has, also considers when half of those bytes have expired. 0 = never.
   */
  long halfExpired() {
    long ofEntries = halfOfEntriesExpired();
    long ofValues = halfOfValuesExpired();
    return ofEntries == 0 || ofValues == 0 ? ofEntries + ofValues : Math.min(ofEntries, ofValues);
  }

  private long halfOfValuesExpired() {
    Arrays.sort(valueExpiries, 0, valueExpiryCount);
    long left = Math.max(storedBytes.total() / 2, keyBytes + valueBytes);
    for (int i = 0; i < valueExpiryCount; i++) {
      left -= (valueExpiries[i] & (1L << UNITS_BITS) - 1) << UNIT_BITS;
      if (left <= 0) return valueExpiries[i] >>> UNITS_BITS;
    }
    return 0;
  }

  private long halfOfEntriesExpired() {
    if (expiryCount == 0 || 2 * (expiryCount + deletes) < entries) return 0;
    Arrays.sort(expiries, 0, expiryCount);
    return expiries[(int) Math.max(0, (entries - 1) / 2 - deletes)];
  }

  /** See {@link TableProperties#rewriteAt}. */
  long rewriteAt() {
    long at = garbage.exceeds((keyBytes + valueBytes + storedBytes.total()) / GarbageForecast.BYTES_PER_FREED_BYTE);
    return at == GarbageForecast.NEVER ? 0 : Math.max(1, at);
  }

  void updateBounds(long version, long sequence) {
    minVersion = Math.min(minVersion, version);
    maxVersion = Math.max(maxVersion, version);
    minSequence = Math.min(minSequence, sequence);
    maxSequence = Math.max(maxSequence, sequence);
  }

  private void addReference(ValuePointer pointer) {
    SegmentUsage use = valueSegments.computeIfAbsent(new SegmentKey(pointer.bucket(), pointer.segment()),
        segment -> new SegmentUsage());
    use.bytes += pointer.length();
    if (pointer.offset() > use.lastOffset) {
      use.lastOffset = pointer.offset();
      use.lastLength = pointer.length();
    }
  }

  StoredBytes storedBytes() {
    return storedBytes.build();
  }

  /** Returns true if a table that ends with this key has {@link KeyRuns}. */
  boolean spansGroups(byte @Nullable [] largest) {
    return TableProperties.spansGroups(smallest, largest);
  }

  TableProperties properties(int rangeDeletes, byte @Nullable [] largest, boolean outOfOrder, long halfExpired,
      long rewriteAt, StoredBytes stored, @Nullable KeyRuns runs) {
    boolean empty = entries == 0 && rangeDeletes == 0;
    List<Reference> references = valueSegments.entrySet().stream()
        .map(e -> new Reference(e.getKey().bucket, e.getKey().segment, e.getValue().bytes,
            e.getValue().lastOffset, e.getValue().lastLength))
        .toList();
    return new TableProperties(entries, deletes, rangeDeletes, smallest, largest, empty ? 0 : minVersion, maxVersion,
        empty ? 0 : minSequence, maxSequence,
        outOfOrder, oldestExpiry, halfExpired, rewriteAt, keyBytes, valueBytes, references, stored, runs);
  }
}

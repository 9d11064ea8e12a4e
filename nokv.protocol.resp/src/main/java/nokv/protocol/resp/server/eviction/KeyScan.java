package nokv.protocol.resp.server.eviction;

import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.random.RandomGenerator;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.protocol.resp.commands.storage.data.KeyIterator;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.LiveRecords;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.txn.KeyGroups.Sample;
import nokv.spi.txn.KeyGroups;

/**
 * A pass over all keys with their sizes, a bounded part at a time. Used by one thread
 * at a time.
 */
public final class KeyScan {
  private static final int STEP_RECORDS = 1024;
  private static final int MAX_RANGES = 1024;
  /** Fewer keys would not be worth a cursor. */
  private static final int MIN_RANGE_KEYS = 64;
  private static final int MAX_REMEMBERED = 4096;
  private static final int MAX_REMEMBERED_KEY_BYTES = 1024;
  /** Up to this many elements are deleted one by one, which makes later reads cheaper than range deletes. */
  static final int MAX_SINGLE_DELETES = 64;

  /**
   * A key with the size of all its records.
   *
   * @param version of its metadata record, which every change replaces
   * @param expiryMillis 0 = none
   * @param shrinksMillis when it or one of its fields expires; {@link Long#MAX_VALUE} = never
   * @param elements the first of its element records
   * @param elementRanges the ranges of all element records
   */
  public record ScannedKey(int database, byte[] key, long bytes, long version, long expiryMillis, long shrinksMillis,
      byte[] encoded, List<byte[]> elements, List<KeyRange> elementRanges) {
    private ScannedKey larger(long more) {
      return new ScannedKey(database, key, bytes + more, version, expiryMillis, shrinksMillis, encoded, elements,
          elementRanges);
    }

    public long writtenMillis() {
      return Timestamp.physicalMillis(version);
    }

    private void add(byte[] element) {
      if (elements.size() <= MAX_SINGLE_DELETES) elements.add(element);
      if (elementRanges.isEmpty() || !elementRanges.getLast().contains(element)) {
        elementRanges.add(RedisKey.siblings(element));
      }
    }
  }

  /** The bytes of the elements that a collection had at a version of its metadata record. */
  private record Measured(long version, long bytes) {}

  private final Keyspace keys;
  /** The large collections of the last pass and of this one. Evicting many small keys takes dozens of passes. */
  private Map<ByteString, Measured> measuredBefore = new HashMap<>();
  private Map<ByteString, Measured> measured = new HashMap<>();
  /** What is left of this pass; empty = the next part begins a new one. */
  private final Deque<KeyRange> unread = new ArrayDeque<>();

  public KeyScan(Keyspace keys) {
    this.keys = keys;
  }

  /** Returns true if the next part begins a new pass. */
  public boolean isAtStart() {
    return unread.isEmpty();
  }

  /** Makes the next part begin a new pass. */
  public void restart() {
    unread.clear();
    measuredBefore = measured;
    measured = new HashMap<>();
  }

  /**
   * Begins a pass that divides the keys into small ranges of similar size, and takes these in random order. So a part
   * of the pass has keys from everywhere. Blocks.
   *
   * @param onlyExpiring as for {@link #next}
   * @return the estimated number of keys; 0 = the store has no samples, and the pass is in the order of the keys
   */
  long shuffle(boolean onlyExpiring, RandomGenerator random) {
    List<Sample> samples = Objects.requireNonNullElse(keys.view.sampleKeys(), List.<Sample>of()).stream()
        .filter(each -> !onlyExpiring || each.expiryMillis() != 0)
        .sorted(Comparator.comparing(Sample::key, Arrays::compareUnsigned)).toList();
    double total = samples.stream().mapToDouble(Sample::weight).sum();
    var ranges = new ArrayList<KeyRange>();
    byte[] start = {};
    double passed = 0;
    for (Sample sample : samples) {
      if (passed >= Math.max(MIN_RANGE_KEYS, total / MAX_RANGES) && !Arrays.equals(start, sample.key())) {
        ranges.add(new KeyRange(start, sample.key()));
        start = sample.key();
        passed = 0;
      }
      passed += sample.weight();
    }
    ranges.add(KeyRange.from(start));
    Collections.shuffle(ranges, random);
    unread.clear();
    unread.addAll(ranges);
    return Math.round(total);
  }

  /**
   * Returns the next keys.
   *
   * @param onlyExpiring true = keys without an expiry may be missing or incomplete
   */
  public List<ScannedKey> next(boolean onlyExpiring) {
    if (unread.isEmpty()) unread.add(KeyRange.ALL);
    var found = new ArrayList<ScannedKey>();
    for (int records = 0; records < STEP_RECORDS && !unread.isEmpty();) records = read(onlyExpiring, records, found);
    if (unread.isEmpty()) restart();
    return found;
  }

  /** Reads the next range, until it or the part ends. Takes and returns the number of records in the part. */
  private int read(boolean onlyExpiring, int records, List<ScannedKey> found) {
    Owner owner = null;
    try (Cursor cursor = keys.scan(unread.getFirst(), Direction.FORWARD)) {
      if (onlyExpiring) KeyIterator.narrow(cursor, KeyGroups.EXPIRING);
      for (; cursor.next(); records++) {
        byte[] encoded = cursor.key();
        int terminator = RedisKey.terminator(encoded);
        if (RedisKey.kind(encoded, terminator) != RedisKey.KIND_METADATA) {
          if (owner == null || !owner.add(encoded, cursor)) {
            cursor.seek(Objects.requireNonNull(RedisKey.siblings(encoded).end()));
          }
          continue;
        }
        if (owner != null) found.add(owner.finish());
        if (records >= STEP_RECORDS) {
          unread.addFirst(new KeyRange(encoded, unread.removeFirst().end()));
          return records;
        }
        MemorySegment value = cursor.valueView();
        var key = new ScannedKey(RedisKey.db(encoded, terminator), RedisKey.userKey(encoded, terminator),
            encoded.length + value.byteSize(), cursor.version(), cursor.expiryMillis(), shrinksMillis(cursor, value),
            encoded, new ArrayList<>(), new ArrayList<>());
        owner = Metadata.hasElements(value)
            ? new Owner(key, cursor.entry(), !onlyExpiring || key.expiryMillis != 0)
            : null;
        if (owner == null) found.add(key);
      }
    }
    if (owner != null) found.add(owner.finish());
    unread.removeFirst();
    return records;
  }

  private static long shrinksMillis(Cursor cursor, MemorySegment record) {
    if (Metadata.hasExpiringFields(record)) return Metadata.firstExpiryMillis(cursor.value(), cursor.expiryMillis());
    return cursor.expiryMillis() == 0 ? Long.MAX_VALUE : cursor.expiryMillis();
  }

  /** The key whose elements the scan is passing. */
  private final class Owner {
    private final ScannedKey key;
    private final LiveRecords live;
    private final boolean remembers;
    private boolean known;
    private long bytes;

    /** @param isWhole false if the scan may leave out elements */
    Owner(ScannedKey key, Entry metadata, boolean isWhole) {
      this.key = key;
      live = keys.liveRecords(metadata);
      // Fields expire without a new version.
      remembers = isWhole && live.count() >= STEP_RECORDS && key.encoded.length <= MAX_REMEMBERED_KEY_BYTES
          && !Metadata.hasExpiringFields(metadata.value());
      if (remembers && measuredBefore.get(new ByteString(key.encoded)) instanceof Measured before
          && before.version == key.version) {
        known = true;
        bytes = before.bytes;
      }
    }

    /** Returns false if the further records of this kind and element version need not be read. */
    boolean add(byte[] encoded, Cursor cursor) {
      if (live.rangeOf(encoded) == null) return live.isTrimmed(encoded);
      key.add(encoded);
      if (!known) bytes += encoded.length + cursor.valueView().byteSize();
      return !known || key.elements.size() <= MAX_SINGLE_DELETES;
    }

    ScannedKey finish() {
      if (remembers && measured.size() < MAX_REMEMBERED) {
        measured.put(new ByteString(key.encoded), new Measured(key.version, bytes));
      }
      return key.larger(bytes);
    }
  }
}

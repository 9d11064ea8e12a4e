package nokv.protocol.resp.commands.storage.count;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.limit.TimeSlice;
import nokv.protocol.resp.commands.storage.data.KeyIterator;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import org.jspecify.annotations.Nullable;

/** The keys of one database, divided into adjacent ranges that each have a count. Immutable. */
final class RangeCounts {
  private static final long MAX_BYTES = HeapGuard.share(256, 16 << 20);
  /** Memory of a range besides its first key. */
  private static final int RANGE_BYTES = 64;
  /** A scan of so many keys costs about as much as its start. */
  private static final int MIN_RANGE_KEYS = 128;
  /** A scan of so many records is no slower than asking for changes. */
  private static final int FEW_RECORDS = 512;
  private static final long NEVER = Long.MAX_VALUE;
  private static final Comparator<Range> BY_START = Comparator.comparing(Range::start, Arrays::compareUnsigned);

  /** One range without a count. */
  static final RangeCounts UNKNOWN = new RangeCounts(List.of(Range.stale(new byte[0])), MIN_RANGE_KEYS);

  /**
   * The encoded keys from {@code start} to the next range.
   *
   * @param version the count holds for readers from this version on; {@link #NEVER} = a key was written since
   * @param expiryMillis when the first of the keys expires
   */
  private record Range(byte[] start, long keys, long version, long expiryMillis) {
    static Range stale(byte[] start) {
      return new Range(start, 0, NEVER, NEVER);
    }

    boolean holdsAt(long readVersion) {
      return version <= readVersion && Timestamp.physicalMillis(readVersion) < expiryMillis;
    }

    Range with(Range next) {
      return new Range(start, keys + next.keys, Math.max(version, next.version),
          Math.min(expiryMillis, next.expiryMillis));
    }
  }

  private final List<Range> ranges;
  private final long maxRangeKeys;
  private final long size;

  private RangeCounts(List<Range> ranges, long maxRangeKeys) {
    this.ranges = ranges;
    this.maxRangeKeys = maxRangeKeys;
    this.size = ranges.stream().mapToLong(Range::keys).sum();
  }

  /** Counts a small database for this reader only. Returns null if it is not small. Blocks. */
  static @Nullable RangeCounts ofFew(Keyspace keys) {
    try (KeyIterator iterator = keys.keyIterator(KeyRange.ALL)) {
      long found = 0;
      while (iterator.passed() <= FEW_RECORDS && iterator.next()) found++;
      if (iterator.passed() > FEW_RECORDS) return null;
      return new RangeCounts(List.of(new Range(new byte[0], found, NEVER, NEVER)), MIN_RANGE_KEYS);
    }
  }

  /** Returns the number of keys, without those of stale ranges. */
  long size() {
    return size;
  }

  /** Returns the index of the range with an encoded key. */
  int indexOf(byte[] encoded) {
    int found = Collections.binarySearch(ranges, Range.stale(encoded), BY_START);
    return found >= 0 ? found : -found - 2;
  }

  /** Returns these ranges, of which those with the given indexes are stale. */
  RangeCounts without(BitSet written) {
    if (written.isEmpty()) return this;
    var kept = new ArrayList<>(ranges);
    written.stream().forEach(i -> kept.set(i, Range.stale(kept.get(i).start)));
    return new RangeCounts(kept, maxRangeKeys);
  }

  /**
   * Scans the ranges whose count does not hold for a reader. Blocks.
   *
   * @param keys has a snapshot. All ranges that were written up to it are stale
   */
  RangeCounts recount(Keyspace keys) {
    long version = keys.view.startVersion();
    if (ranges.stream().allMatch(each -> each.holdsAt(version))) return this;
    var counted = new Builder(maxRangeKeys);
    var slice = new TimeSlice();
    for (int i = 0; i < ranges.size();) {
      Range first = ranges.get(i++);
      if (first.holdsAt(version)) {
        counted.add(first);
        continue;
      }
      while (i < ranges.size() && !ranges.get(i).holdsAt(version)) i++;
      slice.check();
      counted.scan(keys, new KeyRange(first.start, i < ranges.size() ? ranges.get(i).start : null));
    }
    return new RangeCounts(counted.ranges, counted.maxRangeKeys);
  }

  /**
   * Reads the key with a rank. Blocks.
   *
   * @param keys the reader of the last {@link #recount}
   * @return null if there are fewer keys
   */
  byte @Nullable [] keyAt(Keyspace keys, long rank) {
    int i = 0;
    for (; i + 1 < ranges.size() && rank >= ranges.get(i).keys; i++) rank -= ranges.get(i).keys;
    var range = new KeyRange(ranges.get(i).start, i + 1 < ranges.size() ? ranges.get(i + 1).start : null);
    try (KeyIterator iterator = keys.keyIterator(range)) {
      while (iterator.next()) if (rank-- == 0) return iterator.key();
    }
    return null;
  }

  /** Takes counted ranges in order, and joins small neighbours. Beyond {@link #MAX_BYTES}, ranges get larger. */
  private static final class Builder {
    private List<Range> ranges = new ArrayList<>();
    private long maxRangeKeys;
    private long bytes;

    Builder(long maxRangeKeys) {
      this.maxRangeKeys = maxRangeKeys;
    }

    void scan(Keyspace keys, KeyRange range) {
      long version = keys.view.startVersion();
      byte[] start = range.start();
      long found = 0;
      long expiryMillis = NEVER;
      try (KeyIterator iterator = keys.keyIterator(range)) {
        for (; iterator.next(); found++) {
          if (found == maxRangeKeys) {
            add(new Range(start, found, version, expiryMillis));
            start = iterator.encodedKey();
            found = 0;
            expiryMillis = NEVER;
          }
          if (iterator.expiryMillis() != 0) expiryMillis = Math.min(expiryMillis, iterator.expiryMillis());
        }
      }
      add(new Range(start, found, version, expiryMillis));
    }

    void add(Range range) {
      append(range);
      while (bytes > MAX_BYTES && ranges.size() > 1) {
        List<Range> smaller = ranges;
        ranges = new ArrayList<>();
        bytes = 0;
        maxRangeKeys *= 2;
        smaller.forEach(this::append);
      }
    }

    private void append(Range range) {
      if (!ranges.isEmpty() && ranges.getLast().keys + range.keys <= maxRangeKeys) {
        ranges.add(ranges.removeLast().with(range));
      } else {
        ranges.add(range);
        bytes += RANGE_BYTES + range.start.length;
      }
    }
  }
}

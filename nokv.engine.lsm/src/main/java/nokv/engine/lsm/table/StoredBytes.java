package nokv.engine.lsm.table;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.ToLongFunction;

/**
 * An index of the value log bytes that a table points to, for estimating the size of a key range. It samples keys and
 * records the total size of the values before each. The data blocks cannot give this size, because a pointer takes 32
 * bytes whether its value has 2 KiB or 500 MiB. Immutable.
 *
 * @param marks ascending by key, the first one before all values
 * @param total size of all values
 */
public record StoredBytes(List<Mark> marks, long total) {
  /**
   * A sampled key.
   *
   * @param before size of the values with smaller keys
   * @param key family byte and user key, of which only the first {@value #MAX_KEY_BYTES} bytes are kept
   */
  public record Mark(long before, byte[] key) {}

  /** At this number, every second mark is dropped. So marks are about a 32nd of the total size apart, or closer. */
  private static final int MAX_MARKS = 64;
  private static final int MAX_KEY_BYTES = 64;
  private static final int MARK_OVERHEAD_BYTES = 40;
  static final StoredBytes NONE = new StoredBytes(List.of(), 0);

  /**
   * Returns the size of the values before a key, exact to one mark. Between two marks it interpolates by the offsets
   * of the data blocks, because a table can point to many times the size of a region.
   *
   * @param userLength length of family byte and user key
   * @param offset returns the size of the data blocks before a family byte and user key
   * @param dataBytes size of all data blocks
   */
  long before(byte[] key, int userLength, ToLongFunction<byte[]> offset, long dataBytes) {
    int low = 0;
    int high = marks.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      byte[] mark = marks.get(middle).key;
      if (Arrays.compareUnsigned(mark, 0, mark.length, key, 0, userLength) < 0) low = middle + 1;
      else high = middle;
    }
    if (low == 0) return 0;
    Mark last = marks.get(low - 1);
    long untilNext = low < marks.size() ? marks.get(low).before : total;
    long spread = untilNext - last.before;
    // A larger distance between two marks comes from one large value at the first, which is not interpolated.
    if (last.key.length < MAX_KEY_BYTES) spread = marks.size() < MAX_MARKS / 2 ? 0 : Math.min(spread, total / 16);
    if (spread == 0) return untilNext;
    long from = offset.applyAsLong(last.key);
    long to = low < marks.size() ? offset.applyAsLong(marks.get(low).key) : dataBytes;
    if (to == from) return untilNext;
    return untilNext
        - (long) ((double) spread * (to - offset.applyAsLong(Arrays.copyOf(key, userLength))) / (to - from));
  }

  /** Size in memory. */
  long bytes() {
    return marks.stream().mapToLong(mark -> MARK_OVERHEAD_BYTES + mark.key.length).sum();
  }

  /** Collects the marks of a table in the order of its keys. Not thread-safe. */
  static final class Builder {
    private final List<Mark> marks = new ArrayList<>();
    private long step;
    private long total;

    /** @param userLength length of family byte and user key */
    void add(byte[] key, int userLength, long bytes) {
      if (marks.isEmpty() || total - marks.getLast().before >= step) mark(key, Math.min(userLength, MAX_KEY_BYTES));
      total += bytes;
    }

    long total() {
      return total;
    }

    private void mark(byte[] key, int length) {
      byte[] last = marks.isEmpty() ? null : marks.getLast().key;
      if (last != null && Arrays.equals(last, 0, last.length, key, 0, length)) return;
      if (marks.size() == MAX_MARKS) {
        for (int i = MAX_MARKS - 1; i > 0; i -= 2) marks.remove(i);
        step = total / (MAX_MARKS / 2);
      }
      marks.add(new Mark(total, Arrays.copyOf(key, length)));
    }

    StoredBytes build() {
      return marks.isEmpty() ? NONE : new StoredBytes(List.copyOf(marks), total);
    }
  }
}

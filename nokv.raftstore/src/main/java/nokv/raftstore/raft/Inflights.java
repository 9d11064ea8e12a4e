package nokv.raftstore.raft;

import java.util.Arrays;

/**
 * The window of appends sent to a follower and not yet acknowledged. Stores the last index and the size in bytes of
 * each message, in a ring buffer that grows up to its limit. The last message may exceed the byte limit, so that a
 * single large entry can always be sent.
 */
final class Inflights {
  private final int maxCount;
  private final long maxBytes;
  private int start;
  private int count;
  private long bytes;
  private long[] indexes = new long[0];
  private long[] sizes = new long[0];

  /**
   * @param maxBytes 0 = unlimited
   */
  Inflights(int maxCount, long maxBytes) {
    this.maxCount = maxCount;
    this.maxBytes = maxBytes;
  }

  boolean isFull() {
    return count == maxCount || (maxBytes != 0 && bytes >= maxBytes);
  }

  int count() {
    return count;
  }

  long bytes() {
    return bytes;
  }

  void add(long lastIndex, long size) {
    if (isFull()) throw new IllegalStateException("cannot send an append: the follower's window is full");
    if (count == indexes.length) grow();
    int at = (start + count) % indexes.length;
    indexes[at] = lastIndex;
    sizes[at] = size;
    count++;
    bytes += size;
  }

  /** Removes all messages whose last index is at or below {@code index}. */
  void freeTo(long index) {
    while (count > 0 && indexes[start] <= index) {
      bytes -= sizes[start];
      start = (start + 1) % indexes.length;
      count--;
    }
  }

  void clear() {
    start = 0;
    count = 0;
    bytes = 0;
  }

  private void grow() {
    int capacity = Math.min(maxCount, Math.max(4, indexes.length * 2));
    indexes = unrolled(indexes, capacity);
    sizes = unrolled(sizes, capacity);
    start = 0;
  }

  private long[] unrolled(long[] ring, int capacity) {
    long[] line = Arrays.copyOfRange(ring, start, start + capacity);
    int head = ring.length - start;
    Arrays.fill(line, head, line.length, 0);
    System.arraycopy(ring, 0, line, head, start);
    return line;
  }
}

package nokv.vlog;

import java.util.Arrays;
import java.util.Comparator;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;

/*
 * How a pass in key order reads many values at once
 *
 * Problem: with one read for each value of 1 KB, a volume with 3,000 operations a second delivers 3 MB/s.
 *
 * Idea: each flush and compaction appends its values in key order, as a run. A pass therefore moves forward through
 * many runs at the same time. Each run gets a window, which doubles whenever the pass continues at its end. A value
 * without a predecessor is read alone, so values in random order cost no more than before.
 *
 * A window may hold bytes that are later rewound and overwritten. No pass asks for those: it reads only values that
 * were committed before it began.
 */
/** Reads ahead in the runs of a value log. Used by one thread at a time. */
final class RunReader implements ValueStore.Pass {
  /** One operation of a cloud volume. */
  private static final int MAX_WINDOW_BYTES = 256 << 10;
  /** A larger record is worth a read of its own. A run may also skip this much, where values were overwritten. */
  private static final int MAX_RECORD_BYTES = 32 << 10;
  private static final int WINDOW_OVERHEAD_BYTES = 100;

  private final ValueLog log;
  private final long limitBytes;
  /** By the first record of the window. */
  private final TreeMap<ValuePointer, byte[]> windows = new TreeMap<>(Comparator.comparingInt(ValuePointer::bucket)
      .thenComparingInt(ValuePointer::segment).thenComparingLong(ValuePointer::offset));
  private long heldBytes;

  RunReader(ValueLog log, long limitBytes) {
    this.log = log;
    this.limitBytes = limitBytes;
  }

  @Override
  public boolean isBuffered(ValuePointer pointer) {
    var window = windows.floorEntry(pointer);
    return window != null && gap(window, pointer) <= -pointer.length();
  }

  /** Returns the distance from the end of a window to a record that does not lie before the window. */
  private static long gap(Map.Entry<ValuePointer, byte[]> window, ValuePointer pointer) {
    ValuePointer first = window.getKey();
    boolean sameFile = first.bucket() == pointer.bucket() && first.segment() == pointer.segment();
    return sameFile ? pointer.offset() - first.offset() - window.getValue().length : Long.MAX_VALUE;
  }

  @Override
  public byte[] read(ValuePointer pointer) {
    if (pointer.length() > MAX_RECORD_BYTES) return log.read(pointer);
    ValueLogSegment segment = log.beginRead(pointer);
    if (!isBuffered(pointer)) {
      byte[] bytes = segment.readFrom(pointer, nextWindowBytes(pointer));
      if (heldBytes + bytes.length > limitBytes) {
        // Most windows belong to runs that have ended. The others grow again.
        windows.clear();
        heldBytes = 0;
      }
      windows.put(pointer, bytes);
      heldBytes += bytes.length + WINDOW_OVERHEAD_BYTES;
    }
    var window = Objects.requireNonNull(windows.floorEntry(pointer));
    int at = (int) (pointer.offset() - window.getKey().offset());
    return segment.valueOf(Arrays.copyOfRange(window.getValue(), at, at + pointer.length()), pointer.offset());
  }

  /** Removes the window that a record continues, if any, and returns the size of the one that begins with it. */
  private int nextWindowBytes(ValuePointer pointer) {
    var before = windows.floorEntry(pointer);
    if (before == null || gap(before, pointer) > MAX_RECORD_BYTES) return pointer.length();
    long share = Math.min(MAX_WINDOW_BYTES, limitBytes / 2 / windows.size());
    windows.remove(before.getKey());
    heldBytes -= before.getValue().length + WINDOW_OVERHEAD_BYTES;
    return (int) Math.max(pointer.length(), Math.min(2L * before.getValue().length, share));
  }
}

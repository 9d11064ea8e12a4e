package nokv.engine.lsm.table;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import nokv.engine.lsm.table.KeyRuns.KeyVersion;
import nokv.engine.lsm.table.KeyRuns.Run;
import nokv.spi.Kind;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * Collects the {@link KeyRuns} while a table is written. The entries are numbered and divided into cells of equal
 * length, and the keys of a group in one cell are a run. If the runs take too much space, the group with the most gets
 * cells of twice the length. So a small group keeps a run for each key beside a large one. Not thread-safe.
 */
final class KeyRunsCollector {
  private static final int MIN_CELL_BITS = 8;
  /** About 750 runs of short keys, which are encoded in 20 KB. */
  private static final int MAX_BYTES = 96 << 10;
  private static final int RUN_BYTES = 72;

  /** @param priority the sample of two merged runs is the one with the lower priority, which keeps it uniform */
  private record CellRun(long position, long priority, Run run) {
    CellRun merge(CellRun next) {
      return new CellRun(position, Math.min(priority, next.priority), new Run(run.first(), next.run.last(),
          run.keys() + next.run.keys(), (priority <= next.priority ? run : next.run).sample()));
    }

    int bytes() {
      return RUN_BYTES + run.first().length + run.last().length + (run.sample() == null ? 0 : run.last().length);
    }
  }

  private final List<Group> groups = new ArrayList<>();
  private long position;
  private long bytes;
  /** The last head, as the user part of an internal key. */
  private byte[] head = {};
  private int headLength;

  /** Adds the next entry of the grouped family. */
  void add(byte[] key, int keyLength, long version, ValueHeader header) {
    position++;
    int end = KeyRuns.prefixEnd(key, keyLength);
    if (end == 0 || header.isLockOrRollback()) return;
    boolean newest = KeyRuns.isHead(key, keyLength, end) && !Arrays.equals(key, 0, end, head, 0, headLength);
    if (newest) {
      head = copy(key, end, head);
      headLength = end;
    }
    if (header.kind() != Kind.PUT) return;
    while (groups.size() <= KeyGroups.COUNT) groups.add(new Group());
    Group own = groups.get(key[end - 1]);
    own.include(key, end);
    if (newest) own.count(version, header.expiryMillis());
    if (header.expiryMillis() != 0) groups.getLast().include(key, end);
  }

  private static byte[] copy(byte[] key, int length, byte[] buffer) {
    byte[] target = buffer.length < length ? new byte[2 * length] : buffer;
    System.arraycopy(key, 0, target, 0, length);
    return target;
  }

  KeyRuns build() {
    for (Group group : groups) group.endRun();
    return KeyRuns.encode(groups.stream().map(group -> group.runs.stream().map(CellRun::run).toList()).toList());
  }

  private void limitSize() {
    while (bytes > MAX_BYTES) {
      Group largest = Collections.max(groups, Comparator.comparingInt(group -> group.runs.size()));
      if (largest.runs.size() == 1) return;
      largest.doubleCells();
    }
  }

  private final class Group {
    private List<CellRun> runs = new ArrayList<>();
    private int cellBits = MIN_CELL_BITS;

    // The open run
    private byte @Nullable [] first;
    private long start;
    private byte[] last = {};
    private int lastLength;
    private long keys;
    private long priority;
    private @Nullable KeyVersion sample;

    void include(byte[] key, int end) {
      if (first != null && position >>> cellBits != start >>> cellBits) {
        // The runs of a group must not overlap.
        if (Arrays.equals(key, 0, end, last, 0, lastLength)) return;
        endRun();
        limitSize();
      }
      last = copy(key, end, last);
      lastLength = end;
      if (first != null) return;
      first = lastPrefix();
      start = position;
      keys = 0;
      priority = Long.MAX_VALUE;
      sample = null;
    }

    void count(long version, long expiryMillis) {
      keys++;
      long drawn = KeyRuns.scramble(position + version) >> 1;
      if (drawn >= priority) return;
      priority = drawn;
      sample = new KeyVersion(lastPrefix(), version, expiryMillis);
    }

    private byte[] lastPrefix() {
      return Arrays.copyOfRange(last, InternalKey.USER_KEY_OFFSET, lastLength);
    }

    void endRun() {
      if (first != null) append(new CellRun(start, priority, new Run(first, lastPrefix(), keys, sample)));
      first = null;
    }

    private void append(CellRun next) {
      CellRun added = next;
      if (!runs.isEmpty() && runs.getLast().position >>> cellBits == next.position >>> cellBits) {
        bytes -= runs.getLast().bytes();
        added = runs.removeLast().merge(next);
      }
      runs.add(added);
      bytes += added.bytes();
    }

    void doubleCells() {
      List<CellRun> shorter = runs;
      runs = new ArrayList<>();
      cellBits++;
      for (CellRun run : shorter) {
        bytes -= run.bytes();
        append(run);
      }
    }
  }
}

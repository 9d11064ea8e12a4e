package nokv.protocol.resp.commands.call;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import nokv.protocol.resp.commands.call.ScanCursors.Elements;
import nokv.spi.Clock;
import org.jspecify.annotations.Nullable;

/**
 * Searches the positions of forgotten cursors, a bounded part with each call. A search that has begun keeps its place
 * for as long as its client continues, and further ones wait for room. If they displaced each other, enough of them
 * would never end. Thread-safe.
 */
final class CursorSearches {
  static final int STEP_POSITIONS = 20_000;
  /** A long position counts once more for each multiple of this size. */
  private static final int COUNTED_BYTES = 200;
  private static final long ENTRY_BYTES = 160;
  /** After this time without a call, a search may lose its place. */
  static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** @param last the last position that was visited */
  private record Paused(byte[] last, ScanProgress progress, long nanos) {
    long bytes() {
      return last.length + ENTRY_BYTES;
    }
  }

  private final long maxBytes;
  private final Clock clock;
  /** By the number of the cursor; the search that has waited longest for a call is the first. */
  private final LinkedHashMap<Long, Paused> searches = new LinkedHashMap<>();
  private long bytes;

  CursorSearches(long maxBytes, Clock clock) {
    this.maxBytes = maxBytes;
    this.clock = clock;
  }

  /**
   * Continues the search for a cursor.
   *
   * @return the first position that is sought; empty = there is none; null = the next call continues the search
   */
  byte @Nullable [] search(long number, Elements elements, Predicate<byte[]> isSought, long nowMillis) {
    Paused before = find(number);
    ScanProgress progress = before == null ? ScanProgress.begin(nowMillis) : before.progress;
    var step = new Step(before == null ? ScanCursors.FIRST : before.last, progress.pageSize(STEP_POSITIONS), isSought);
    boolean hasEnded = false;
    try {
      elements.visit(step.last, step);
      hasEnded = step.found != null || step.left > 0;
    } finally {
      // Also after a failure: a command may run again, and one that times out must still advance.
      if (hasEnded) remove(number);
      else if (step.visited > 0) {
        progress = progress.after(Math.min(step.visited, STEP_POSITIONS), elements, nowMillis);
        remember(number, new Paused(step.last, progress, clock.nanos()));
      }
    }
    return step.found != null ? step.found : hasEnded ? ScanCursors.FIRST : null;
  }

  private synchronized @Nullable Paused find(long number) {
    return searches.get(number);
  }

  private synchronized void remove(long number) {
    if (searches.remove(number) instanceof Paused paused) bytes -= paused.bytes();
  }

  private synchronized void remember(long number, Paused paused) {
    remove(number);
    while (!searches.isEmpty() && bytes + paused.bytes() > maxBytes) {
      var oldest = searches.firstEntry();
      if (paused.nanos - oldest.getValue().nanos < IDLE_NANOS) return;
      remove(oldest.getKey());
    }
    searches.put(number, paused);
    bytes += paused.bytes();
  }

  /** The part of a search that one call does. */
  private static final class Step implements Predicate<byte[]> {
    private final Predicate<byte[]> isSought;
    private byte[] last;
    private long left;
    private long visited;
    private byte @Nullable [] found;

    Step(byte[] start, long positions, Predicate<byte[]> isSought) {
      this.last = start;
      this.left = positions;
      this.isSought = isSought;
    }

    @Override
    public boolean test(byte[] position) {
      if (isSought.test(position)) {
        found = position;
        return false;
      }
      if (Arrays.equals(position, last)) return true;
      last = position;
      visited++;
      left -= 1 + position.length / COUNTED_BYTES;
      return left > 0;
    }
  }
}

package nokv.protocol.resp.commands.data;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The records by score that ZADDs have left to the next request, which is the same command on the same key. The last of
 * them writes all in their order, and so changes each node of the rank tree once.
 *
 * <p>Until then the sorted set is incomplete: no other command may run in the transaction, and it must not commit.
 * Not thread-safe.
 */
public final class PendingScores {
  /** About 4,000 short members. Their records stay well below the size of a request that is staged. */
  private static final int MAX_BYTES = 400 << 10;
  private static final int RECORD_BYTES = 84;

  /** A record by score to add or to remove. */
  public record Change(long orderedScore, byte[] member, boolean adds) {}

  private final List<Change> changes = new ArrayList<>();
  private long bytes;
  private byte @Nullable [][] allowed;

  /** Lets the request with this array of arguments leave records, but no command that it calls; null = none. */
  public void allow(byte @Nullable [][] args) {
    allowed = args;
  }

  /** Takes over the changes of a command. Returns false if it has to write them, and all that are pending. */
  @SuppressWarnings("ReferenceEquality") // the array identifies the request
  public boolean offer(byte[][] args, List<Change> more) {
    if (args != allowed) return false;
    for (Change each : more) bytes += (long) RECORD_BYTES + args[1].length + each.member.length;
    if (bytes > MAX_BYTES) return false;
    changes.addAll(more);
    return true;
  }

  public boolean isEmpty() {
    return changes.isEmpty();
  }

  /** Returns the changes in the order of their commands. */
  public List<Change> changes() {
    return changes;
  }

  /** Call it when all are written, or their transaction has ended. */
  public void clear() {
    changes.clear();
    bytes = 0;
    allowed = null;
  }
}

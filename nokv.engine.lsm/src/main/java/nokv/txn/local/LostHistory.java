package nokv.txn.local;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.runtime.backup.Backup;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a store recognizes the versions of another history
 *
 * A store that has gone back has a gap between the state at which it continues and its opening. The original store may
 * have given those versions to writes that this one lacks, so no reader can continue there.
 *
 * A restore, a checkpoint and a copy of the files leave a named value, so their gaps are known. A snapshot of the disk
 * looks like a store that was only closed. A version in the gap of such a restart may stand for a time, or come from a
 * read-only opening. But the position of a feed never does, so these gaps are noted for a store with feeds.
 */

/** The gaps in the history of an embedded store. Immutable. */
final class LostHistory {
  /** Metadata name for the gap of a restore: both versions, 8 bytes each, big-endian. */
  private static final String RESTORE = "txn.lost_history";
  /** Metadata name for the other gaps, oldest first: both versions as above, and 1 for a checkpoint or copy, or 0. */
  private static final String GAPS = "txn.history_gaps";
  private static final int GAP_BYTES = 2 * Long.BYTES + 1;
  private static final int MAX_GAPS = 256;

  /** @param goneBack false = the store may only have been closed */
  private record Gap(long from, long to, boolean goneBack) {
    boolean contains(long version) {
      return from < version && version <= to;
    }
  }

  private final Gap restore;
  private final List<Gap> gaps;

  private LostHistory(Gap restore, List<Gap> gaps) {
    this.restore = restore;
    this.gaps = gaps;
  }

  /**
   * Reads the gaps, and adds that of this opening.
   *
   * @param ceiling above all timestamps of the previous run
   * @param now the store's time in milliseconds
   */
  static LostHistory of(StorageEngine engine, long ceiling, long now, boolean readOnly) {
    // A snapshot can have the version before the first commit.
    long end = Timestamp.of(now, 0) - 2;
    List<Gap> gaps = decode(engine.metadata(GAPS));
    if (!readOnly) addOpening(engine, gaps, ceiling, end);
    return new LostHistory(restoreGap(engine, end, readOnly), gaps);
  }

  private static Gap restoreGap(StorageEngine engine, long end, boolean readOnly) {
    long restored = Backup.restoredTo(engine) - 1;
    if (restored < 0) return new Gap(0, 0, true);
    byte[] stored = engine.metadata(RESTORE);
    if (stored != null) {
      var numbers = ByteBuffer.wrap(stored);
      var known = new Gap(numbers.getLong(), numbers.getLong(), true);
      if (known.from == restored) return known;
    }
    if (!readOnly) {
      Stages.await(engine.putMetadata(RESTORE,
          ByteBuffer.allocate(2 * Long.BYTES).putLong(restored).putLong(end).array()));
    }
    return new Gap(restored, end, true);
  }

  private static void addOpening(StorageEngine engine, List<Gap> gaps, long ceiling, long end) {
    byte[] checkpoint = engine.metadata(StorageEngine.CHECKPOINT_TIME);
    byte[] copy = engine.metadata(StorageEngine.COPY_OPENED);
    if ((checkpoint != null ? checkpoint : copy) instanceof byte[] time) {
      // The ceiling of a running store is some seconds ahead.
      long made = Math.min(ceiling, Timestamp.of(ByteBuffer.wrap(time).getLong(), 0));
      long from = Math.max(engine.maxVersion(), made);
      add(gaps, new Gap(from, Math.max(from, end), true));
      Stages.await(engine.putMetadata(GAPS, encode(gaps)));
      if (copy != null) Stages.await(engine.putMetadata(StorageEngine.COPY_OPENED, null));
      if (checkpoint != null) Stages.await(engine.putMetadata(StorageEngine.CHECKPOINT_TIME, null));
    } else if (ceiling != 0 && ceiling < end && hasFeeds(engine)) {
      add(gaps, new Gap(Math.max(engine.maxVersion(), ceiling), end, false));
      // Does not wait: most restarts are no more than that.
      engine.putMetadata(GAPS, encode(gaps));
    }
  }

  private static boolean hasFeeds(StorageEngine engine) {
    try (var feeds = engine.scan(ColumnFamily.FEED.id(), KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
      return feeds.next();
    }
  }

  /** Restarts do not displace checkpoints. */
  private static void add(List<Gap> gaps, Gap next) {
    if (gaps.size() >= MAX_GAPS) {
      gaps.remove(gaps.stream().filter(gap -> !gap.goneBack).findFirst().orElse(gaps.getFirst()));
    }
    gaps.add(next);
  }

  private static byte[] encode(List<Gap> gaps) {
    var buffer = ByteBuffer.allocate(gaps.size() * GAP_BYTES);
    for (Gap gap : gaps) buffer.putLong(gap.from).putLong(gap.to).put((byte) (gap.goneBack ? 1 : 0));
    return buffer.array();
  }

  private static List<Gap> decode(byte @Nullable [] stored) {
    var gaps = new ArrayList<Gap>();
    var buffer = ByteBuffer.wrap(stored == null ? new byte[0] : stored);
    while (buffer.remaining() >= GAP_BYTES) gaps.add(new Gap(buffer.getLong(), buffer.getLong(), buffer.get() != 0));
    return gaps;
  }

  /** Returns the version whose state was restored; 0 = the store was not restored. */
  long restored() {
    return restore.from;
  }

  /** Returns the last version before the store continued from a checkpoint or copy; 0 = it never has. */
  long lastGoingBack() {
    return gaps.stream().filter(Gap::goneBack).mapToLong(Gap::to).max().orElse(0);
  }

  /**
   * Refuses a version of another history.
   *
   * @param issued true if a feed has returned the version; false if it may stand for a time
   */
  void check(long version, boolean issued) {
    if (restore.contains(version)) throw lost(version, "was restored to the state at " + restore.from);
    for (Gap gap : gaps) {
      if ((issued || gap.goneBack) && gap.contains(version)) {
        throw lost(version, "has gone back to its state at " + gap.from);
      }
    }
  }

  private static SnapshotTooOldException lost(long version, String reason) {
    return new SnapshotTooOldException("version " + version + " is not in the history of this store, which " + reason
        + "; begin with a full backup, or with the stored entries");
  }
}

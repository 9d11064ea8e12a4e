package nokv.runtime.feed;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Change;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.Snapshot;

/** Reads changes from a replicator's store. Thread-safe; no method blocks. */
public interface ChangeSource {
  /**
   * Some of the changes that were asked for, complete for a part of the range up to a version.
   *
   * @param changes each key's in the order of their versions
   * @param range the keys that are complete; it begins where the request began and is not empty
   * @param version the version up to which they are complete; above {@code after}, at most that of {@code until}
   */
  record Page(List<Change> changes, KeyRange range, long version) {}

  /** What a page tells about a key. */
  enum Detail {
    /** Its last version. Earlier ones may be left out, and the page reaches the version of {@code until}. */
    LAST_VERSION,
    /** Every version. */
    VERSIONS,
    /** Every version, with the value before it. */
    PREVIOUS_VALUES,
    /** Like {@link #LAST_VERSION}, see {@link LastStates#skipDeletedTails}. Preview. */
    LAST_VERSION_WITHOUT_DELETED_TAILS
  }

  /**
   * Reads up to about 1 MiB of changes, or one.
   *
   * @param family the column family
   * @param range the keys; not empty
   * @param after only later versions; 0 = the entries that exist at {@code until}
   * @param until only versions up to that of this snapshot, which stays open meanwhile
   * @param detail what is needed of each key
   * @return completes with a page; fails with {@link nokv.api.SnapshotTooOldException} if versions above {@code after}
   *     may have been dropped
   */
  CompletionStage<Page> read(ColumnFamily family, KeyRange range, long after, Snapshot until, Detail detail);

  /**
   * Keeps every version above a given one from being dropped. If more is written since than a feed may hold, it keeps
   * only the latest versions, up to that limit.
   *
   * @param version the version
   * @return the snapshot at that version; close it
   * @throws nokv.api.SnapshotTooOldException if such versions may have been dropped already. Where this takes a
   *     request, the first {@link #read} fails instead
   */
  Snapshot snapshotAt(long version);

  /**
   * Checks that a reader can continue after a version: the store has not gone back to an earlier state since. Preview.
   *
   * @param version the version
   * @param issued true if a feed has returned the version; false if it may stand for a time
   * @return fails with {@link nokv.api.SnapshotTooOldException} if the version is of another history
   */
  default CompletionStage<?> checkHistory(long version, boolean issued) {
    return CompletableFuture.completedFuture(true);
  }

  /**
   * Returns when the store last went back to an earlier state, together with its feeds. Preview.
   *
   * @return completes with the last version before it continued; 0 = it is not known to have gone back
   */
  default CompletionStage<Long> lastGoingBack() {
    return CompletableFuture.completedFuture(0L);
  }

  /**
   * Returns the time for which a reader lets changes gather while writes keep coming. It delays them by that much, and
   * divides the fixed cost of a snapshot, a read and an acknowledgement among them.
   */
  default Duration maxInterval() {
    return Duration.ofMillis(4);
  }

  /** Returns what each change of a batch adds to that time, up to {@link #maxInterval}. Preview. */
  default Duration intervalPerChange() {
    return Duration.ofMillis(4);
  }
}

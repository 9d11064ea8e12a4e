package nokv.protocol.resp.commands.storage.count;

import java.time.Duration;
import java.util.BitSet;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.limit.TimeSlice;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The {@link RangeCounts} of one database, kept in step with the changes of the store. Thread-safe. */
final class DatabaseCount {
  private static final Logger LOG = LoggerFactory.getLogger(DatabaseCount.class);
  /** Counts that no command has used for so long are dropped. */
  private static final Duration MAX_IDLE = Duration.ofHours(1);
  /** The changes since so recent a count take little time. */
  private static final long RECENT_MILLIS = 250;
  private static final int MIN_CHANGES = 1024;
  /** So many bytes of a value take as long to read as a change. */
  private static final int BYTES_PER_CHANGE = 1024;

  /**
   * @param snapshot every range that was written between its count and this snapshot is stale
   * @param countedVersion that of the last count
   * @param changesLeft reading more changes than these would cost more than a new count
   */
  private record State(RangeCounts counts, Snapshot snapshot, long countedVersion, long changesLeft) {}

  private final int database;
  private final Supplier<Keyspace> keyspaces;
  private final ReentrantLock lock = new ReentrantLock();
  /** Written under the lock. */
  private volatile @Nullable State state;
  private volatile boolean forgotten;

  DatabaseCount(int database, Supplier<Keyspace> keyspaces) {
    this.database = database;
    this.keyspaces = keyspaces;
  }

  boolean isKnown() {
    return state != null;
  }

  /** Returns true if {@link #update} to a version would take little time. */
  boolean isRecent(long version) {
    return state instanceof State known
        && Timestamp.physicalMillis(version) - Timestamp.physicalMillis(known.countedVersion) <= RECENT_MILLIS;
  }

  /**
   * Counts what has changed up to a snapshot, unless a later count exists. Blocks.
   *
   * @param snapshot this object closes it
   * @return counts in which all ranges that were written up to the snapshot are counted again, or stale
   */
  RangeCounts update(Snapshot snapshot) {
    if (state instanceof State known && known.countedVersion >= snapshot.timestamp()) {
      snapshot.close();
      return known.counts;
    }
    lock.lock();
    try {
      State followed = follow(snapshot);
      if (followed.countedVersion >= followed.snapshot.timestamp()) return followed.counts;
      Keyspace keys = keyspaces.get();
      keys.database(database);
      keys.view.useSnapshot(followed.snapshot);
      RangeCounts counts = followed.counts.recount(keys);
      state = new State(counts, followed.snapshot, followed.snapshot.timestamp(), MIN_CHANGES + counts.size() / 2);
      return counts;
    } finally {
      unlock();
    }
  }

  /** Moves on to the present without counting, so that the store can drop old versions. Blocks. */
  void advance() {
    if (!lock.tryLock()) return;
    try {
      if (state == null) return;
      State followed = follow(keyspaces.get().view.store.snapshot());
      long idleMillis = Timestamp.physicalMillis(followed.snapshot.timestamp() - followed.countedVersion);
      if (followed.changesLeft < 0 || idleMillis > MAX_IDLE.toMillis()) forgotten = true;
    } catch (NoKVException e) {
      LOG.debug("the keys of database {} will be counted anew: {}", database, e.getMessage());
      forgotten = true;
    } finally {
      unlock();
    }
  }

  /** Makes the ranges stale that were written up to a snapshot. Keeps the later snapshot, and closes the other. */
  private State follow(Snapshot next) {
    State known = state;
    if (known != null && known.snapshot.timestamp() >= next.timestamp()) {
      next.close();
      return known;
    }
    // This remains after a failure, so that no count lacks changes.
    var followed = new State(RangeCounts.UNKNOWN, next, 0, -1);
    if (known == null) return state = followed;
    try {
      followed = readChanges(known, next);
    } catch (SnapshotTooOldException e) {
      LOG.debug("the keys of database {} are counted anew: {}", database, e.getMessage());
    } finally {
      state = followed;
      known.snapshot.close();
    }
    return followed;
  }

  private State readChanges(State known, Snapshot next) {
    var written = new BitSet();
    var slice = new TimeSlice();
    long left = known.changesLeft;
    for (WriteBatch.Write write : next.changesSince(known.snapshot, Keyspace.REDIS, KeyRange.ALL)) {
      byte[] encoded = write instanceof WriteBatch.Put put ? put.key() : ((WriteBatch.Delete) write).key();
      left -= 1 + (write instanceof WriteBatch.Put put ? put.value().length / BYTES_PER_CHANGE : 0);
      if (left < 0) return new State(RangeCounts.UNKNOWN, next, 0, left);
      if (RedisKey.isMetadata(encoded, database)) written.set(known.counts.indexOf(encoded));
      slice.count(1);
    }
    return new State(known.counts.without(written), next, known.countedVersion, left);
  }

  /** Drops the counts and their snapshot, at the latest when the running count ends. Does not block. */
  void forget() {
    forgotten = true;
    if (lock.tryLock()) unlock();
  }

  private void unlock() {
    try {
      if (!forgotten) return;
      forgotten = false;
      if (state instanceof State known) known.snapshot.close();
      state = null;
    } finally {
      lock.unlock();
    }
  }
}

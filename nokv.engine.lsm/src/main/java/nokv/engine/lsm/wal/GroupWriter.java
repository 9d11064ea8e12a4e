package nokv.engine.lsm.wal;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import nokv.api.DiskFullException;
import nokv.api.KvStore;
import nokv.api.ReadOnlyException;
import nokv.api.TransactionTooLargeException;
import nokv.spi.EngineBatch;
import nokv.spi.EngineLog;
import nokv.spi.Kind;
import nokv.spi.NotReadyException;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/*
 * How a group is committed
 *
 * Problem: a commit changes the value log, the log and the memtable, and may fail between any two of them.
 *
 * Idea: the order is fixed. First each batch is prepared and gets its sequence, its large values are appended to the
 * value log, and its record is staged. Then the values are written and, if required, synced; then the log. Last the
 * batches are applied to the memtable and published.
 *
 * Invariants:
 * - A record in the log points only to values that were written before it, and is synced only after they were.
 * - Until the log is written, a failed group can be undone: the value log is rewound to {@link #valueMark}, the log to
 *   its end, and the sequence to its old value. {@link #valueLogLock} is held while there is a mark, so a rewind
 *   removes only values of this group.
 * - A failure after that cannot be undone. It makes the log read-only, so that the log and the memtable never diverge
 *   further.
 */

/**
 * Writes the groups of the {@link CommitQueue}. Only the leader uses it, one thread at a time. The exception is
 * {@link #apply}, which the holder of the memtable lock may call while a group without batches is written: the two
 * share only the failure of the log.
 */
final class GroupWriter {
  /**
   * The maximum size of a batch: one entry with the longest key and the longest value, and their overhead. A batch is
   * one record and is held in memory twice while it is written.
   */
  static final long MAX_BATCH_BYTES = KvStore.MAX_VALUE_BYTES + KvStore.MAX_KEY_BYTES + 4096L;
  /** About a millisecond of work, if the entries are small. */
  private static final long MAX_INLINE_BYTES = 256 << 10;

  private final Wal wal;
  private final ValueStore values;
  private final ReentrantLock valueLogLock;
  private final SyncPolicy policy;
  private final CommitTarget target;
  private final int threshold;
  private final Runnable writeLog;
  private final Runnable rotateLog;
  private volatile long lastSequence;
  /** True if values were appended since the last sync of the value store. */
  private boolean valuesDirty;
  /** The start of the current group's values; null if it has none. {@link #valueLogLock} is held while this is set. */
  private ValueStore.@Nullable Mark valueMark;

  GroupWriter(Wal wal, ValueStore values, ReentrantLock appends, SyncPolicy policy, CommitTarget target,
      long lastSequence) {
    this.wal = wal;
    this.values = values;
    this.valueLogLock = appends;
    this.policy = policy;
    this.target = target;
    this.threshold = values.thresholdBytes();
    this.writeLog = wal::write;
    this.rotateLog = wal::rotate;
    this.lastSequence = lastSequence;
  }

  long lastSequence() {
    return lastSequence;
  }

  /**
   * Returns true if committing this group of one is as fast as handing it to another thread: it costs at most a copy to
   * the page cache. That is so if the batch is small, nothing is synced, no value goes to the value store and no
   * segment is full. Called by the leader.
   */
  boolean canRunInline(CommitRequest commit) {
    if (commit.batch == null || policy == SyncPolicy.ALWAYS || wal.needsRotation(commit.bytes)) return false;
    if (commit.bytes > MAX_INLINE_BYTES || !target.admitsAtOnce(commit.bytes)) return false;
    if (threshold == Integer.MAX_VALUE) return true;
    for (EngineBatch.Entry entry : commit.batch.entries()) if (entry.value().length >= threshold) return false;
    return true;
  }

  /** Fails the commits of a group for which the disk has no space. A group that has waited may come again. */
  void admit(CommitRequest group) {
    for (CommitRequest c = group; c != null; c = c.next) {
      if (c.admitted || !c.logged || (c.batch == null && c.records.isEmpty())) continue;
      c.admitted = true;
      try {
        target.admit(c.batch, c.bytes);
      } catch (DiskFullException e) {
        c.fail(e);
      }
    }
  }

  /**
   * Commits a group. Afterwards each commit has its result or its error. One that is not ready ends the group.
   *
   * @param refusal if not null, the whole group fails with it
   */
  void commit(CommitRequest group, @Nullable RuntimeException refusal) {
    long sequenceBefore = lastSequence;
    try {
      if (refusal != null) throw refusal;
      ReadOnlyException failure = wal.failure();
      if (failure != null) throw failure;
      rotate(group);
      for (CommitRequest c = group; c != null; c = c.next) {
        stage(c);
        if (c.error instanceof NotReadyException) c.endGroup();
      }
      writeAndSync(group);
    } catch (RuntimeException | Error e) {
      if (group.hasBatch()) lastSequence = sequenceBefore;
      Throwable cause = refusal != null ? refusal : rollBack(e);
      long bytes = loggedBytes(group);
      boolean hasRecords = group.hasRecords();
      fail(group, cause);
      target.onWritten();
      if (cause instanceof DiskFullException full) target.onNoSpace(full, bytes, hasRecords);
    } finally {
      releaseValueMark();
      target.onWritten();
    }
    makeVisible(group);
  }

  private static long loggedBytes(CommitRequest group) {
    long bytes = 0;
    for (CommitRequest c = group; c != null; c = c.next) if (c.logged && c.error == null) bytes += c.bytes;
    return bytes;
  }

  /** Commits a batch that its caller has logged. Never throws. */
  void apply(CommitRequest commit) {
    ReadOnlyException failure = wal.failure();
    if (failure != null) {
      commit.fail(failure);
      return;
    }
    stage(commit);
    makeVisible(commit);
  }

  private void rotate(CommitRequest group) {
    try {
      if (wal.needsRotation(loggedBytes(group))) runWithReservedSpace(rotateLog, group);
    } catch (RuntimeException | Error e) {
      throw logFailure(e);
    }
  }

  /** After an exception that the log does not know, its files may have a record that cannot be undone. */
  private RuntimeException logFailure(Throwable cause) {
    boolean known = cause instanceof DiskFullException || cause instanceof ReadOnlyException
        || cause instanceof VfsException;
    return known ? (RuntimeException) cause : wal.fail("writing the log failed", cause);
  }

  /**
   * Runs a step that writes to the log. If another program has just filled the disk, the log gets space from the
   * ballast: the group may have the delete that frees the disk.
   */
  private void runWithReservedSpace(Runnable step, CommitRequest group) {
    try {
      step.run();
    } catch (DiskFullException e) {
      if (!target.onNoSpace(e, loggedBytes(group), group.hasRecords())) throw e;
      step.run();
    }
  }

  private void stage(CommitRequest commit) {
    if (commit.error != null) return;
    if (commit.batch != null) {
      stageBatch(commit, commit.batch);
    } else if (!commit.records.isEmpty()) {
      commit.positions = stageRecords(commit.records);
    }
  }

  private void stageBatch(CommitRequest commit, EngineBatch batch) {
    try {
      if (batch.byteSize() > MAX_BATCH_BYTES)
        throw new TransactionTooLargeException("a batch of " + batch.byteSize() + " bytes; the limit is "
            + MAX_BATCH_BYTES);
      batch.runPrepare();
    } catch (RuntimeException | Error e) {
      commit.fail(e);
      return;
    }
    commit.prepared = true;
    commit.sequence = ++lastSequence;
    if (!commit.logged) return;
    commit.pointers = separateValues(batch);
    BatchRecord.encode(batch, commit.pointers, commit.sequence,
        wal.stage(BatchRecord.TYPE, Math.toIntExact(BatchRecord.encodedBytes(batch, commit.pointers))));
  }

  /** Appends large values to the value store. Returns their pointers by entry, or null if there are none. */
  private @Nullable ValuePointer @Nullable [] separateValues(EngineBatch batch) {
    if (threshold == Integer.MAX_VALUE) return null;
    @Nullable
    ValuePointer[] pointers = null;
    List<EngineBatch.Entry> entries = batch.entries();
    for (int i = 0; i < entries.size(); i++) {
      EngineBatch.Entry entry = entries.get(i);
      if (entry.value().length < threshold || entry.kind() != Kind.PUT) continue;
      if (pointers == null) pointers = new ValuePointer[entries.size()];
      if (valueMark == null) markValues();
      valuesDirty = true;
      pointers[i] = values.append(entry.family(), entry.key(), entry.value(),
          target.temperature(entry.family(), entry.key()));
    }
    return pointers;
  }

  private List<EngineLog.Position> stageRecords(List<EngineLog.Record> records) {
    var positions = new ArrayList<EngineLog.Position>(records.size());
    for (EngineLog.Record record : records) {
      positions.add(wal.position());
      MemorySegment.copy(record.payload(), 0, wal.stage(record.type(), record.payload().length),
          ValueLayout.JAVA_BYTE, 0, record.payload().length);
    }
    return positions;
  }

  private void writeAndSync(CommitRequest group) {
    boolean sync = false;
    for (CommitRequest c = group; c != null; c = c.next)
      sync |= c.error == null && c.logged && (policy == SyncPolicy.ALWAYS || c.mustSync());
    // Separate from the sync, because a write that fails for lack of space can be undone and a failed sync cannot.
    if (valueMark != null) values.write();
    if (sync) syncValues();
    try {
      runWithReservedSpace(writeLog, group);
      // The log refers to the values now, so they can no longer be rewound.
      releaseValueMark();
      if (sync) wal.sync();
    } catch (RuntimeException | Error e) {
      throw logFailure(e);
    }
  }

  private void markValues() {
    valueLogLock.lock();
    try {
      valueMark = values.mark();
    } finally {
      if (valueMark == null) valueLogLock.unlock();
    }
  }

  private void releaseValueMark() {
    if (valueMark == null) return;
    valueMark = null;
    valueLogLock.unlock();
  }

  private void syncValues() {
    if (!valuesDirty) return;
    valueLogLock.lock();
    try {
      values.sync();
    } catch (RuntimeException | Error e) {
      throw wal.fail("sync of the value log failed", e);
    } finally {
      valueLogLock.unlock();
    }
    valuesDirty = false;
  }

  /** Undoes the group's changes to the files. Returns the exception for its writers. */
  private Throwable rollBack(Throwable cause) {
    ReadOnlyException failure = wal.failure();
    if (failure != null) return failure;
    boolean full = cause instanceof DiskFullException
        || (cause instanceof VfsException e && e.kind() == VfsException.Cause.NO_SPACE);
    if ((cause instanceof VfsException && !full) || cause instanceof ReadOnlyException)
      return wal.fail("writing the value log failed", cause);
    try {
      if (valueMark != null) values.rewind(valueMark);
      // Rewinding the log syncs it, and values must be synced before the records that point to them.
      if (wal.hasTornWrite()) syncValues();
      wal.rewind();
    } catch (RuntimeException | Error e) {
      return wal.fail("undoing a failed write failed", e);
    }
    return cause instanceof VfsException e
        ? new DiskFullException("no space for values. Free some; writes then resume. " + e.getMessage(), e)
        : cause;
  }

  /**
   * Fails the commits of a group. After a full disk, batches that their caller has logged still succeed and get new
   * sequences.
   */
  private void fail(CommitRequest group, Throwable cause) {
    boolean failAll = !(cause instanceof DiskFullException);
    for (CommitRequest c = group; c != null; c = c.next) {
      if (failAll || c.logged || !c.prepared) c.fail(cause);
      else c.sequence = ++lastSequence;
    }
  }

  private void makeVisible(CommitRequest group) {
    try {
      applyToMemtable(group);
    } catch (RuntimeException | Error e) {
      // The log has a batch that the memtable lacks.
      ReadOnlyException failure = wal.fail("applying a logged batch failed", e);
      for (CommitRequest c = group; c != null; c = c.next) c.fail(failure);
    }
  }

  private void applyToMemtable(CommitRequest group) {
    boolean hasBatches = false;
    for (CommitRequest c = group; c != null; c = c.next) {
      if (c.error != null || c.batch == null) continue;
      hasBatches = true;
      target.apply(c.batch, c.pointers, c.sequence);
    }
    if (!hasBatches) return;
    // Publish once per group: readers see either none or all of its batches.
    target.publish(lastSequence);
    for (CommitRequest c = group; c != null; c = c.next) {
      if (c.error == null && c.batch != null) c.batch.runVisible(c.sequence);
    }
  }
}

package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Mutation.Op;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.PrewriteResult;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.region.RegionErrors;
import nokv.spi.EngineBatch.Entry;
import nokv.spi.Version;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates a prewrite, the first phase of a commit, on a region's leader and under the latches of the keys. It checks
 * each key for conflicts and locks it. If the whole transaction belongs to this region, it commits the keys at once
 * instead. May block on file reads.
 */
final class PrewriteAction {
  private final MvccReader reader;
  private final MvccRecords records;
  private final MaxReadTimestamp timestamps;
  private final Prewrite request;
  private final List<RegionOrderedKey> keys;
  private final Region region;
  private final SafePoint safePoint;
  private final boolean retried;
  private final MemoryLockTable.@Nullable MemoryLock memoryLock;
  private final List<Entry> writes = new ArrayList<>();
  private final PrewriteResult.Builder result = PrewriteResult.newBuilder();
  /** Indexes of the mutations. */
  private final BitSet toLock = new BitSet();
  private boolean alreadyLocked;

  /**
   * @param keys the key of each mutation
   * @param retried true if the request was sent before with an unknown outcome
   * @param pending the keys' memory locks, published before; null unless the leader chooses the commit version
   *     (one-phase or asynchronous commit)
   */
  PrewriteAction(MvccReader reader, Prewrite request, List<RegionOrderedKey> keys, boolean retried, Region region,
      MemoryLockTable.@Nullable MemoryLock pending) {
    this.reader = reader;
    this.records = reader.records();
    this.timestamps = reader.maxReadTimestamp();
    this.request = request;
    this.keys = keys;
    this.safePoint = reader.safePoint();
    this.retried = retried;
    this.region = region;
    this.memoryLock = pending;
  }

  /** @param lockFree true if the keys are known to have no lock, and no outcome of this transaction */
  WriteResult run(boolean lockFree) {
    for (int i = 0; i < keys.size(); i++) {
      Mutation mutation = request.getMutations(i);
      long committed = mutation.getOp() == Op.DELETE_RANGE ? checkRange(mutation) : check(i, lockFree);
      if (committed != 0) return alreadyCommitted(committed);
    }
    // Below the safe point neither a conflict nor an earlier execution of this request may be detectable.
    if (request.getStartVersion() < safePoint.get()) return tooOld();
    // A transaction that began with locks has to end in two phases. A response without a version reports that.
    if (request.getOnePhase() && alreadyLocked) return alreadyCommitted(0);
    if (result.getErrorsCount() == 0) {
      if (request.getOnePhase()) commit();
      else lock();
    }
    // The check of the reads came after the first look at the safe point.
    if (request.hasReads() && request.getStartVersion() < safePoint.get()) return tooOld();
    return new WriteResult(writes, response());
  }

  /** Responds to a repeated request whose transaction is already committed. */
  private WriteResult alreadyCommitted(long committed) {
    result.clear();
    result.setCommitVersion(committed);
    // Other keys may report lower minimum versions, but all keys must commit at the same version.
    if (request.getAsyncCommit()) result.setMinCommitVersion(committed);
    return new WriteResult(List.of(), response());
  }

  private WriteResult tooOld() {
    if (retried) throw RegionErrors.undetermined(region.getId());
    result.clear().addErrors(MvccReader.snapshotTooOld(safePoint));
    return new WriteResult(List.of(), response());
  }

  private nokv.raftstore.proto.Response response() {
    return nokv.raftstore.proto.Response.newBuilder().setPrewrite(result).build();
  }

  /**
   * Checks a key and records what prevents its lock. Returns the version at which this transaction has already
   * committed the key, or 0.
   */
  private long check(int index, boolean lockFree) {
    RegionOrderedKey key = keys.get(index);
    long start = request.getStartVersion();
    Lock lock = lockFree ? null : records.lock(key);
    if (lock != null && lock.start() == start) {
      alreadyLocked = true;
      result.setMinCommitVersion(Math.max(result.getMinCommitVersion(), lock.minCommitVersion()));
      return 0;
    }
    Version newest = records.hasVersionAbove(key, start) ? records.newest(key, Timestamp.MAX) : null;
    long committed = records.commitVersion(key, start, newest);
    if (committed != 0) return committed;
    OutcomeRecord outcome = lockFree ? null : records.outcome(key, start);
    if (outcome != null) {
      result.addErrors(rolledBack());
    } else if (lock != null) {
      result.addErrors(MvccReader.locked(key, lock));
    } else if (newest != null && newest.version() > start && !request.getBlind()) {
      result.addErrors(conflict(key, start, newest.version()));
    } else if (newest != null && request.getBlind() && newest.version() > timestamps.greatest()) {
      // A version above it could be more than one above the oracle's timestamps. The client retries with a newer one.
      result.addErrors(conflict(key, start, newest.version()));
    } else {
      toLock.set(index);
    }
    return 0;
  }

  private long checkRange(Mutation mutation) {
    if (!request.getOnePhase() || !request.getBlind()) {
      result.addErrors(invalid("a range delete must be a one-phase write outside a transaction"));
      return 0;
    }
    // Before the reads from disk: the range is latched, but other keys keep getting newer versions.
    long newest = records.engine.maxVersion();
    var at = RegionOrderedKey.of(mutation.getKey());
    OutcomeRecord outcome = records.outcome(at, request.getStartVersion());
    if (outcome != null && outcome.commitVersion() != 0) return outcome.commitVersion();
    if (outcome != null) result.addErrors(rolledBack());
    KeyRange range = range(mutation, region);
    records.scanLocks(range.start(), range.end(), (key, lock) -> {
      if (key.family() == at.family()) result.addErrors(MvccReader.locked(key, lock));
      return result.getErrorsCount() == 0;
    });
    if (newest > timestamps.greatest()) result.addErrors(conflict(at, request.getStartVersion(), newest));
    return 0;
  }

  private static KeyRange range(Mutation mutation, Region region) {
    return RegionRange.clip(mutation.getKey().getKey().toByteArray(), RegionRange.end(mutation.getValue()), region);
  }

  /**
   * Chooses the commit version, or its lower bound. It is above every read in this region and at most one above the
   * greatest timestamp of the oracle, so that later timestamps of the oracle are not below it. For that reason a blind
   * write that overwrites a version above every timestamp seen here fails with a conflict, and its client retries with
   * a newer timestamp.
   */
  private long chooseCommitVersion() {
    long version = Math.max(Math.max(timestamps.greatest(), request.getStartVersion()) + 1,
        request.getMinCommitVersion());
    if (memoryLock == null)
      throw new IllegalStateException("the commit version was chosen before the keys were published");
    memoryLock.setMinVersion(version);
    return version;
  }

  /** Records a conflict if the version is past the deadline. A delayed copy of the request gets no lower version. */
  private boolean missesDeadline(long version) {
    if (!Timestamp.expired(request.getDeadlineMillis(), version)) return false;
    result.addErrors(conflict(keys.getFirst(), request.getStartVersion(), version).toBuilder()
        .setMessage("an entry that the transaction renews has expired before the commit"));
    return true;
  }

  private void commit() {
    long version = chooseCommitVersion();
    if (missesDeadline(version)) return;
    long start = request.getStartVersion();
    if (request.hasReads() && reader.findChange(request.getReads(), region,
        Objects.requireNonNull(memoryLock)) instanceof KeyError changed) {
      result.addErrors(changed);
      return;
    }
    for (int i = 0; i < keys.size(); i++) {
      Mutation mutation = request.getMutations(i);
      RegionOrderedKey key = keys.get(i);
      if (mutation.getOp() == Op.DELETE_RANGE) {
        writes.add(MvccRecords.rangeDelete(key.family(), range(mutation, region), version));
        MvccRecords.outcome(writes, key, start, new OutcomeRecord(version));
      } else {
        writes.add(
            MvccRecords.version(key, mutation.getOp(), start, version, mutation.getExpiryMillis(),
                mutation.getValue().toByteArray()));
      }
    }
    result.setCommitVersion(version);
  }

  private void lock() {
    // All locks exist already. They keep their minimum versions, because other clients may have used them to decide the
    // commit version.
    if (toLock.isEmpty()) return;
    long minimum = request.getAsyncCommit()
        ? chooseCommitVersion()
        : Math.max(request.getStartVersion() + 1, request.getMinCommitVersion());
    if (missesDeadline(minimum)) return;
    var primary = RegionOrderedKey.of(request.getPrimary());
    var secondaries = request.getSecondariesList().stream().map(RegionOrderedKey::of).toList();
    for (int i = toLock.nextSetBit(0); i >= 0; i = toLock.nextSetBit(i + 1)) {
      Mutation mutation = request.getMutations(i);
      RegionOrderedKey key = keys.get(i);
      var lock = new Lock(mutation.getOp(), primary, request.getStartVersion(), request.getLockTtlMillis(), minimum,
          request.getAsyncCommit(),
          key.equals(primary) ? secondaries : List.of(), mutation.getExpiryMillis(), mutation.getValue().toByteArray());
      MvccRecords.lock(writes, key, lock);
    }
    if (request.getAsyncCommit()) result.setMinCommitVersion(Math.max(result.getMinCommitVersion(), minimum));
  }

  static KeyError conflict(RegionOrderedKey key, long start, long version) {
    return KeyError.newBuilder().setMessage(key + " was changed at " + version)
        .setConflict(
            KeyError.WriteConflict.newBuilder().setKey(key.toProto()).setStartVersion(start)
                .setConflictVersion(version))
        .build();
  }

  private static KeyError rolledBack() {
    return KeyError.newBuilder().setMessage("the transaction was rolled back")
        .setAlreadyRolledBack(KeyError.AlreadyRolledBack.getDefaultInstance()).build();
  }

  static KeyError invalid(String message) {
    return KeyError.newBuilder().setMessage(message).setInvalid(KeyError.Invalid.getDefaultInstance()).build();
  }
}

package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Mutation.Op;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.PrewriteResult;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Value;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.region.RegionErrors;
import nokv.spi.EngineBatch.Entry;
import nokv.spi.internal.Counters;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates a prewrite, the first phase of a commit, on a region's leader and under the latches of the keys. It checks
 * each key for conflicts and locks it. If the whole transaction belongs to this region, it commits the keys at once
 * instead. May block on file reads.
 */
final class PrewriteAction {
  private final MvccReader reader;
  private final MvccRecords records;
  private final GroupVersions versions;
  private final MaxReadTimestamp timestamps;
  private final Prewrite request;
  private final List<RegionOrderedKey> keys;
  private final Region region;
  private final SafePoint safePoint;
  private final boolean retried;
  private final MemoryLockTable.@Nullable MemoryLock memoryLock;
  private final long givenVersion;
  /** Later versions of a key are conflicts. */
  private final long readVersion;
  private final List<Entry> writes = new ArrayList<>();
  private final PrewriteResult.Builder result = PrewriteResult.newBuilder();
  /** Indexes of the mutations. */
  private final BitSet toLock = new BitSet();
  private boolean alreadyLocked;
  private boolean needsTimestamp;

  /**
   * @param retried true if the request was sent before with an unknown outcome
   * @param pending the keys' memory locks, published before; null unless the leader chooses the commit version
   *     (one-phase or asynchronous commit)
   * @param givenVersion the commit version within a {@link PrewriteGroup}; 0 = it is chosen here
   */
  PrewriteAction(MvccReader reader, GroupVersions versions, PrewriteCommand.Part part, boolean retried, Region region,
      MemoryLockTable.@Nullable MemoryLock pending, long givenVersion) {
    this.reader = reader;
    this.records = reader.records();
    this.versions = versions;
    this.timestamps = reader.maxReadTimestamp();
    this.request = part.prewrite();
    this.keys = part.keys();
    this.safePoint = reader.safePoint();
    this.retried = retried;
    this.region = region;
    this.memoryLock = pending;
    this.givenVersion = givenVersion;
    readVersion = request.getReadVersion() != 0 ? request.getReadVersion() : request.getStartVersion();
  }

  /** Returns what {@link #run} has to write. */
  List<Entry> writes() {
    return writes;
  }

  /** Returns true if {@link #run} has found a conflict that a new timestamp may remove. */
  boolean needsTimestamp() {
    return needsTimestamp;
  }

  /** @param lockFree true if the keys are known to have no lock, and no outcome of this transaction */
  PrewriteResult run(boolean lockFree) {
    for (int i = 0; i < keys.size(); i++) {
      Mutation mutation = request.getMutations(i);
      long committed = mutation.getOp() == Op.DELETE_RANGE ? checkRange(mutation) : check(i, lockFree);
      if (committed != 0) return alreadyCommitted(committed);
    }
    // Below the safe point neither a conflict nor an earlier execution of this request may be detectable.
    if (readVersion < safePoint.get()) return tooOld();
    // A transaction that began with locks has to end in two phases. A response without a version reports that.
    if (request.getOnePhase() && alreadyLocked) return alreadyCommitted(0);
    if (result.getErrorsCount() > 0) return result.build();
    try {
      if (request.getOnePhase()) commit();
      else lock();
    } catch (InvalidArgumentException noSum) {
      writes.clear();
      result.clear().addErrors(invalid(String.valueOf(noSum.getMessage())));
    }
    // Reads and conditions were checked after the first look at the safe point.
    boolean hasRead = request.hasReads() || request.hasExpected();
    return hasRead && readVersion < safePoint.get() ? tooOld() : result.build();
  }

  /** Responds to a repeated request whose transaction is already committed. */
  private PrewriteResult alreadyCommitted(long committed) {
    needsTimestamp = false;
    result.clear().setCommitVersion(committed);
    // Other keys may report lower minimum versions, but all keys must commit at the same version.
    if (request.getAsyncCommit()) result.setMinCommitVersion(committed);
    return result.build();
  }

  private PrewriteResult tooOld() {
    if (retried) throw RegionErrors.undetermined(region.getId());
    writes.clear();
    return result.clear().addErrors(MvccReader.snapshotTooOld(safePoint)).build();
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
    long newest = versions.newestAbove(key, readVersion);
    long committed = newest > start ? versions.commitVersion(key, start) : 0;
    if (committed != 0) return committed;
    OutcomeRecord outcome = lockFree ? null : records.outcome(key, start);
    boolean overwrites = request.getBlind() || request.getMutations(index).getOp() == Op.ADD;
    if (outcome != null) {
      result.addErrors(rolledBack());
    } else if (lock != null) {
      result.addErrors(MvccReader.locked(key, lock));
    } else if (newest != 0 && !overwrites) {
      result.addErrors(conflict(key, readVersion, newest));
    } else if (newest > (givenVersion != 0 ? givenVersion - 1 : timestamps.greatest())) {
      // A version above it could be more than one above the oracle's timestamps.
      needsTimestamp = true;
      result.addErrors(conflict(key, readVersion, newest));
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
   * greatest timestamp of the oracle, so that later timestamps of the oracle are not below it. For that reason a write
   * over a version above every timestamp seen here {@linkplain #needsTimestamp needs a new one}.
   */
  private long chooseCommitVersion() {
    if (givenVersion != 0) return givenVersion;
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
    if (request.hasReads() && findChangeOfReads() instanceof KeyError changed) {
      result.addErrors(changed);
      return;
    }
    if (request.hasExpected() && findMismatch(version) instanceof Value found) {
      result.setMismatch(found);
      return;
    }
    for (int i = 0; i < keys.size(); i++) {
      Mutation mutation = evaluate(i, version);
      if (request.getMutations(i).getOp() == Op.ADD) result.setSum(mutation.getValue());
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

  private @Nullable KeyError findChangeOfReads() {
    if (givenVersion != 0) {
      // The reader knows only what is stored.
      for (Key read : request.getReads().getKeysList()) {
        var key = RegionOrderedKey.of(read);
        long newest = versions.newestAbove(key, readVersion);
        if (newest != 0) return conflict(key, readVersion, newest);
      }
    }
    return reader.findChange(request.getReads(), region, Objects.requireNonNull(memoryLock));
  }

  /** Returns a value other than the expected one that the key has had since the start version; null = none. */
  private @Nullable Value findMismatch(long version) {
    RegionOrderedKey key = keys.getFirst();
    var moments = new ArrayList<>(List.of(version));
    // Just before a version, the previous one may have expired.
    for (long changed : versions.allAbove(key, request.getStartVersion()))
      moments.addAll(List.of(changed, changed - 1));
    moments.add(request.getStartVersion());
    for (long moment : moments) {
      var found = Value.newBuilder();
      if (versions.read(key, moment) instanceof nokv.api.Entry live)
        found.setBytes(RegionOrderedKey.bytes(live.value()));
      if (!found.build().equals(request.getExpected())) return found.build();
    }
    return null;
  }

  /** Returns a mutation, with the put of the sum in place of an addition. */
  private Mutation evaluate(int index, long version) {
    Mutation mutation = request.getMutations(index);
    if (mutation.getOp() != Op.ADD) return mutation;
    nokv.api.Entry before = Counters.base(versions.read(keys.get(index), version), version,
        () -> request.getBlind() ? null : versions.read(keys.get(index), readVersion));
    byte[] sum = Counters.sum(before == null ? null : before.value(), mutation.getValue().toByteArray());
    return mutation.toBuilder().setOp(Op.PUT).setValue(RegionOrderedKey.bytes(sum))
        .setExpiryMillis(before == null ? 0 : before.expiryMillis()).build();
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
      Mutation mutation = evaluate(i, Math.max(minimum, timestamps.greatest()));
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

package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.List;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.proto.BatchRollback;
import nokv.raftstore.proto.CheckSecondaryLocks;
import nokv.raftstore.proto.CheckTxnStatus;
import nokv.raftstore.proto.Commit;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.KeyResult;
import nokv.raftstore.proto.ResolveLock;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.SecondaryLocks;
import nokv.raftstore.proto.TxnHeartBeat;
import nokv.raftstore.proto.TxnHeartBeatResult;
import nokv.raftstore.proto.TxnStatus;
import nokv.raftstore.store.history.SafePoint;
import nokv.spi.EngineBatch.Entry;

/**
 * Evaluates the commands that end a transaction or report its outcome: commit, rollback, lock resolution, status checks
 * and heartbeats. Runs on a region's leader, under the latches of the keys. All commands are idempotent. May block on
 * file reads. Thread-safe.
 */
record TransactionActions(MvccRecords records, SafePoint safePoint) {
  WriteResult commit(Commit commit) {
    var writes = new ArrayList<Entry>();
    for (Key each : commit.getKeysList()) {
      var key = RegionOrderedKey.of(each);
      Lock lock = records.lock(key);
      if (lock != null && lock.start() == commit.getStartVersion()) {
        if (commit.getCommitVersion() < lock.minCommitVersion())
          return commitResult(List.of(), commitVersionTooOld(lock));
        MvccRecords.commit(writes, key, lock, commit.getCommitVersion());
      } else if (records.commitVersion(key, commit.getStartVersion()) == 0) {
        return commitResult(List.of(), missingLockError(commit.getStartVersion()));
      }
    }
    return new WriteResult(writes, Response.newBuilder().setCommit(KeyResult.getDefaultInstance()).build());
  }

  /**
   * Returns the error for a key that has neither the lock nor a version of the transaction. Below the safe point their
   * absence proves nothing, see {@link #reportOutcome}.
   */
  private KeyError missingLockError(long start) {
    return start < safePoint.get() ? MvccReader.snapshotTooOld(safePoint) : transactionNotFound();
  }

  private static WriteResult commitResult(List<Entry> writes, KeyError error) {
    return new WriteResult(writes, Response.newBuilder().setCommit(KeyResult.newBuilder().setError(error)).build());
  }

  WriteResult rollback(BatchRollback rollback) {
    var writes = new ArrayList<Entry>();
    long start = rollback.getStartVersion();
    for (Key each : rollback.getKeysList()) {
      var key = RegionOrderedKey.of(each);
      long committed = records.commitVersion(key, start);
      if (committed != 0)
        return new WriteResult(
            List.of(), Response.newBuilder()
                .setBatchRollback(KeyResult.newBuilder().setError(alreadyCommitted(committed))).build());
      Lock lock = records.lock(key);
      if ((lock != null && lock.start() == start) || records.outcome(key, start) == null)
        MvccRecords.rollback(writes, key, lock, start);
    }
    return new WriteResult(writes, Response.newBuilder().setBatchRollback(KeyResult.getDefaultInstance()).build());
  }

  /** Resolves locks. A key without this transaction's lock was already resolved by another client and is skipped. */
  WriteResult resolveLocks(ResolveLock resolve) {
    var writes = new ArrayList<Entry>();
    for (Key each : resolve.getKeysList()) {
      var key = RegionOrderedKey.of(each);
      Lock lock = records.lock(key);
      if (lock == null || lock.start() != resolve.getStartVersion()) continue;
      if (resolve.getCommitVersion() == 0) MvccRecords.rollback(writes, key, lock, lock.start());
      else MvccRecords.commit(writes, key, lock, resolve.getCommitVersion());
    }
    return new WriteResult(writes, Response.newBuilder().setResolveLock(KeyResult.getDefaultInstance()).build());
  }

  WriteResult checkStatus(CheckTxnStatus check) {
    var key = RegionOrderedKey.of(check.getPrimary());
    long start = check.getStartVersion();
    var writes = new ArrayList<Entry>();
    var status = TxnStatus.newBuilder();
    Lock lock = records.lock(key);
    if (lock != null && lock.start() == start) {
      if (lock.isExpired(check.getCurrentVersion()) && !lock.async()) {
        MvccRecords.rollback(writes, key, lock, start);
        status.setState(TxnStatus.State.ROLLED_BACK);
      } else {
        Lock pushed = lock;
        if (check.getCallerStartVersion() >= lock.minCommitVersion() && !lock.async()) {
          pushed = lock.withMinCommitVersion(check.getCallerStartVersion() + 1);
          MvccRecords.lock(writes, key, pushed);
        }
        status.setState(TxnStatus.State.LOCKED).setLock(pushed.toProto(key));
      }
    } else {
      reportOutcome(key, check, status, writes);
    }
    return new WriteResult(writes, Response.newBuilder().setCheckTxnStatus(status).build());
  }

  /**
   * Below the safe point, a committed transaction has no locks left, so a remaining lock can be removed. That decision
   * is recorded, because the next leader may have a lower safe point, and would accept a late prewrite. Such a record
   * does not prove that the transaction has not committed earlier.
   */
  private void reportOutcome(RegionOrderedKey key, CheckTxnStatus check, TxnStatus.Builder status, List<Entry> writes) {
    long start = check.getStartVersion();
    long committed = records.commitVersion(key, start);
    OutcomeRecord outcome = committed != 0 ? new OutcomeRecord(committed) : records.outcome(key, start);
    if (outcome != null && outcome.commitVersion() != 0) {
      status.setState(TxnStatus.State.COMMITTED).setCommitVersion(outcome.commitVersion());
    } else if (start < safePoint.get()) {
      // A range delete has no locks and sends version 0. It gets no rollback record, which could replace its commit
      // record.
      boolean hasLocks = check.getCurrentVersion() != 0;
      if (outcome == null && hasLocks) MvccRecords.outcome(writes, key, start, OutcomeRecord.ROLLED_BACK);
      status.setState(TxnStatus.State.ROLLED_BACK).setForgotten(true);
    } else if (outcome != null) {
      status.setState(TxnStatus.State.ROLLED_BACK);
    } else if (check.getRollbackIfMissing()) {
      MvccRecords.outcome(writes, key, start, OutcomeRecord.ROLLED_BACK);
      status.setState(TxnStatus.State.ROLLED_BACK);
    } else {
      status.setState(TxnStatus.State.MISSING);
    }
  }

  WriteResult heartBeat(TxnHeartBeat beat) {
    var key = RegionOrderedKey.of(beat.getPrimary());
    Lock lock = records.lock(key);
    var result = TxnHeartBeatResult.newBuilder();
    var writes = new ArrayList<Entry>();
    if (lock == null || lock.start() != beat.getStartVersion()) {
      result.setError(transactionNotFound());
    } else {
      if (beat.getLockTtlMillis() > lock.ttlMillis())
        MvccRecords.lock(writes, key, lock.withTtlMillis(beat.getLockTtlMillis()));
      result.setLockTtlMillis(Math.max(lock.ttlMillis(), beat.getLockTtlMillis()));
    }
    return new WriteResult(writes, Response.newBuilder().setTxnHeartBeat(result).build());
  }

  WriteResult checkSecondaries(CheckSecondaryLocks check) {
    var writes = new ArrayList<Entry>();
    var result = SecondaryLocks.newBuilder();
    for (Key each : check.getKeysList()) {
      var key = RegionOrderedKey.of(each);
      Lock lock = records.lock(key);
      if (lock != null && lock.start() == check.getStartVersion()) {
        result.addLocks(lock.toProto(key));
        continue;
      }
      long committed = records.commitVersion(key, check.getStartVersion());
      if (committed != 0) {
        result.setCommitVersion(committed);
      } else if (records.outcome(key, check.getStartVersion()) != null) {
        result.setRolledBack(true);
      } else if (!check.getLook()) {
        MvccRecords.outcome(writes, key, check.getStartVersion(), OutcomeRecord.ROLLED_BACK);
        result.setRolledBack(true);
      }
    }
    return new WriteResult(writes, Response.newBuilder().setCheckSecondaryLocks(result).build());
  }

  private static KeyError commitVersionTooOld(Lock lock) {
    return KeyError.newBuilder().setMessage(
        "a reader has raised the minimum commit version to " + lock.minCommitVersion())
        .setCommitVersionTooOld(KeyError.CommitVersionTooOld.newBuilder().setMinCommitVersion(lock.minCommitVersion()))
        .build();
  }

  private static KeyError transactionNotFound() {
    return KeyError.newBuilder().setMessage("the transaction has no lock on this key: it was rolled back")
        .setTxnNotFound(KeyError.TxnNotFound.getDefaultInstance()).build();
  }

  private static KeyError alreadyCommitted(long version) {
    return KeyError.newBuilder().setMessage("the transaction was committed at " + version)
        .setAlreadyCommitted(KeyError.AlreadyCommitted.newBuilder().setCommitVersion(version)).build();
  }
}

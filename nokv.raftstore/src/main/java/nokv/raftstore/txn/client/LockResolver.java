package nokv.raftstore.txn.client;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.raftstore.client.Router;
import nokv.raftstore.proto.CheckSecondaryLocks;
import nokv.raftstore.proto.CheckTxnStatus;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.LockInfo;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.ResolveLock;
import nokv.raftstore.proto.ScanLocks;
import nokv.raftstore.proto.SecondaryLocks;
import nokv.raftstore.proto.TxnStatus;

/*
 * How the outcome of a transaction is determined
 *
 * The primary key records the outcome: committed, rolled back, or still locked. For a two-phase commit, a locked
 * primary means that the transaction is undecided. Once the lock's time to live has passed, the transaction is rolled
 * back there.
 *
 * An asynchronous commit is decided when its last lock is written, and the primary's lock lists all secondaries. A
 * client that finds all locks can therefore finish the commit without waiting for its owner. The commit version is the
 * greatest of the locks' minimum versions, which never change. If a lock is missing, the owner has until the end of the
 * time to live. After that, rollback records prevent the missing locks from being written, and the transaction is
 * rolled back.
 */
/**
 * Resolves locks that block a request: determines the outcome of the lock's transaction, and commits or rolls back the
 * affected key (Peng and Dabek, OSDI 2010, 2.2). A lock whose time to live has not passed remains, and the caller has
 * to wait. Thread-safe.
 *
 * @param timestamps requests a timestamp
 */
record LockResolver(Router router, Supplier<CompletionStage<Long>> timestamps) {
  private static final long UNDECIDED = -1;
  private static final int NEIGHBOURS = 1024;

  /**
   * Completes with true if the lock is gone.
   *
   * @param readVersion version of the blocked read; 0 = a write, or a read of the newest state
   */
  CompletionStage<Boolean> resolve(LockInfo lock, long readVersion) {
    return timestamps.get()
        .thenCompose(
            now -> checkStatus(lock.getPrimary(), lock.getStartVersion(), readVersion, now, isExpired(lock, now))
                .thenCompose(status -> switch (status.getState()) {
                  case COMMITTED -> finish(lock, status.getCommitVersion(), now);
                  case ROLLED_BACK -> finish(lock, 0, now);
                  case LOCKED -> status.getLock().getAsyncCommit()
                      ? resolveAsyncCommit(lock, status.getLock(), isExpired(status.getLock(), now))
                      : CompletableFuture.completedFuture(false);
                  // The primary's prewrite may still arrive.
                  case MISSING, UNRECOGNIZED -> CompletableFuture.completedFuture(false);
                }));
  }

  private static boolean isExpired(LockInfo lock, long now) {
    return Timestamp.physicalMillis(lock.getStartVersion()) + lock.getTtlMillis() < Timestamp.physicalMillis(now);
  }

  /**
   * Resolves a lock whose outcome is final. An expired one was probably abandoned with many others, each of which would
   * cost a reader three round trips, so its neighbours are resolved with it.
   */
  private CompletionStage<Boolean> finish(LockInfo lock, long commitVersion, long now) {
    CompletionStage<Boolean> resolved = resolveKey(lock, commitVersion);
    if (!isExpired(lock, now)) return resolved;
    return resolved.thenCompose(done -> neighbours(lock)
        .thenCompose(keys -> keys.isEmpty()
            ? CompletableFuture.completedFuture(true)
            : router.sendEach(keys, key -> key.getKey().toByteArray(), (region, group) -> Request.newBuilder()
                .setResolveLock(ResolveLock.newBuilder().setStartVersion(lock.getStartVersion())
                    .setCommitVersion(commitVersion).addAllKeys(group)))
                .thenApply(answers -> true))
        // A request that needs a remaining lock meets it.
        .exceptionally(failure -> true));
  }

  /** Prefers the keys that a forward scan meets next. A reverse scan leaves few of those. */
  private CompletionStage<List<Key>> neighbours(LockInfo lock) {
    return lockedKeys(lock, true).thenCompose(after -> after.size() == NEIGHBOURS
        ? CompletableFuture.completedFuture(after)
        : lockedKeys(lock, false).thenApply(first -> first.size() > after.size() ? first : after));
  }

  /**
   * Completes with keys in a lock's region that its transaction has locked.
   *
   * @param after true = those that follow it; false = the first ones
   */
  private CompletionStage<List<Key>> lockedKeys(LockInfo lock, boolean after) {
    return router.sendEach(List.of(lock.getKey().getKey()), ByteString::toByteArray,
        (region, key) -> Request.newBuilder().setScanLocks(ScanLocks.newBuilder().setLimit(NEIGHBOURS)
            .setStartKey(after ? key.getFirst() : region.getStartKey()).setMaxVersion(lock.getStartVersion())))
        .thenApply(answers -> answers.getFirst().response().getScanLocks().getLocksList().stream()
            .filter(each -> each.getStartVersion() == lock.getStartVersion()
                && each.getPrimary().equals(lock.getPrimary()))
            .map(LockInfo::getKey).toList());
  }

  private CompletionStage<Boolean> resolveAsyncCommit(LockInfo met, LockInfo primary, boolean isOver) {
    return decideAsyncCommit(primary, isOver).thenCompose(version -> {
      if (version == UNDECIDED) return CompletableFuture.completedFuture(false);
      return resolveKey(primary, version).thenCompose(
          done -> met.getKey().equals(primary.getKey())
              ? CompletableFuture.completedFuture(done)
              : resolveKey(met, version));
    });
  }

  /** Resolves a lock regardless of its time to live: rolls back its transaction unless it is committed. */
  CompletionStage<Boolean> forceResolve(LockInfo lock) {
    return forceResolve(lock.getPrimary(), lock.getStartVersion())
        .thenCompose(status -> resolveKey(lock, status.getCommitVersion()));
  }

  /** Ends a transaction regardless of its time to live. Completes with COMMITTED or ROLLED_BACK, which is final. */
  CompletionStage<TxnStatus> forceResolve(Key primary, long start) {
    return checkStatus(primary, start, 0, Timestamp.MAX, true).thenCompose(status -> switch (status.getState()) {
      case COMMITTED, ROLLED_BACK -> CompletableFuture.completedFuture(status);
      case LOCKED -> decideAsyncCommit(status.getLock(), true)
          .thenCompose(version -> resolveKey(status.getLock(), version).thenApply(done -> TxnStatus.newBuilder()
              .setState(version == 0 ? TxnStatus.State.ROLLED_BACK : TxnStatus.State.COMMITTED)
              .setCommitVersion(version)
              .build()));
      case MISSING,
          UNRECOGNIZED ->
        throw new UnavailableException(
            "the outcome of the transaction that started at " + start + " cannot be determined now");
    });
  }

  /**
   * @param rollbackIfMissing true to leave a rollback record if the primary has no record of the transaction
   */
  private CompletionStage<TxnStatus> checkStatus(
      Key primary, long start, long readVersion, long now, boolean rollbackIfMissing) {
    var check = CheckTxnStatus.newBuilder().setPrimary(primary).setStartVersion(start)
        .setCallerStartVersion(readVersion).setCurrentVersion(now).setRollbackIfMissing(rollbackIfMissing);
    return router.send(primary.getKey().toByteArray(), Request.newBuilder().setCheckTxnStatus(check))
        .thenApply(response -> {
          if (response.getCheckTxnStatus().hasError())
            throw ProtoConversions.toException(response.getCheckTxnStatus().getError());
          return response.getCheckTxnStatus();
        });
  }

  /**
   * Completes with the commit version of an asynchronous commit, with 0 if it is rolled back, or with
   * {@link #UNDECIDED}.
   *
   * @param isOver true if the time to live has passed; keys without a lock are then rolled back
   */
  private CompletionStage<Long> decideAsyncCommit(LockInfo primary, boolean isOver) {
    List<Key> keys = primary.getSecondariesList();
    return router.sendEach(keys, key -> key.getKey().toByteArray(), (region, group) -> Request.newBuilder()
        .setCheckSecondaryLocks(
            CheckSecondaryLocks.newBuilder().addAllKeys(group).setStartVersion(primary.getStartVersion())
                .setLook(!isOver)))
        .thenApply(answers -> {
          long version = primary.getMinCommitVersion();
          int locked = 0;
          boolean rolledBack = false;
          for (var answer : answers) {
            SecondaryLocks found = answer.response().getCheckSecondaryLocks();
            if (found.getCommitVersion() != 0) return found.getCommitVersion();
            rolledBack |= found.getRolledBack();
            for (LockInfo lock : found.getLocksList()) version = Math.max(version, lock.getMinCommitVersion());
            locked += found.getLocksCount();
          }
          // Committed as soon as all locks exist, even if the owner has not noticed yet.
          return rolledBack ? 0 : locked == keys.size() ? version : UNDECIDED;
        });
  }

  private CompletionStage<Boolean> resolveKey(LockInfo lock, long commitVersion) {
    var resolve = ResolveLock.newBuilder().setStartVersion(lock.getStartVersion()).setCommitVersion(commitVersion)
        .addKeys(lock.getKey());
    return router.send(lock.getKey().getKey().toByteArray(), Request.newBuilder().setResolveLock(resolve))
        .thenApply(response -> {
          if (response.getResolveLock().hasError())
            throw ProtoConversions.toException(response.getResolveLock().getError());
          return true;
        });
  }
}

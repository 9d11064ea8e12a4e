package nokv.raftstore.txn.client;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import nokv.api.ConflictException;
import nokv.api.DiskFullException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Timestamp;
import nokv.api.TooOldException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.BatchRollback;
import nokv.raftstore.proto.Commit;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.PrewriteResult;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.ResolveLock;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.Series;
import nokv.raftstore.proto.TxnHeartBeat;
import nokv.raftstore.proto.TxnStatus;
import nokv.raftstore.proto.Value;
import nokv.runtime.commit.BatchWriter;
import nokv.runtime.version.PreviousRelease;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a transaction commits
 *
 * Prewrite: the committer locks the keys in all regions in parallel. A region refuses a key that has a version above
 * the start version, or another transaction's lock. The commit then takes one of these forms:
 *
 *   one phase     All keys belong to one region: the prewrite is the commit, and the leader chooses the version.
 *                 The leader also validates the reads of a serializable transaction, if they belong to that region.
 *   asynchronous  The transaction is committed as soon as all locks exist, after a single round. Its version is the
 *                 greatest of the minimum versions that the leaders gave to the locks. The primary's lock lists all
 *                 secondaries, so that any client that meets a lock reaches the same result (see {@code LockResolver}).
 *   two phases    Used if the version must be known in advance (to validate reads in other regions, or because the
 *                 caller provides it), or if the list of secondaries would be too large.
 *                 Once all locks exist, the committer gets the
 *                 version from the oracle. The transaction is committed when the primary's lock becomes a version.
 *   tentative     Two phases that wait for no lock or election (`CombinedWrites`). Only with two phases can the
 *                 committer give up without an answer of any region.
 *
 * Additions and conditions are evaluated by the leader, in any of these forms; a lock holds the resulting value. Such a
 * commit has a start version of its own, so that the leader has few versions to search for an earlier copy of it.
 *
 * The remaining locks become versions in the background, or when another client meets them.
 *
 * Failures. Another transaction's lock: resolve it or wait for it, then repeat the prewrite. A conflict: roll back all
 * keys, unless none was to be locked; the rollback records also stop delayed copies of the prewrite. No response to a
 * request that may have committed, or a conflict of a blind write in one phase: resolve the transaction like any other
 * client would, which determines its outcome. If that is impossible too, the commit fails with
 * {@code OutcomeUnknownException}. All commands are idempotent; the start version identifies the transaction.
 *
 * Deadlocks. Two commits may each get one lock and wait for the other. So a commit that holds locks does not wait for an
 * older one: it rolls back, and fails with a conflict once that lock is gone (wait-die: Rosenkrantz et al., TODS 1978).
 *
 * A commit of very many keys or bytes has two phases too, and goes through each in small steps, the primary first. In
 * one request it would hold the log and the applier of its region for seconds. Each step renews the time
 * limit. The commit ends when its last lock is gone, because a reader would resolve them one by one.
 *
 * Invariants:
 * - No lock becomes a version before all locks exist. For serializable transactions, the reads must also have been
 *   validated at the commit version.
 * - In two phases, the primary's lock becomes a version first, alone. The commit version is taken after the last
 *   prewrite response, so it is above every reader that passed a key before its lock.
 * - In the other forms, the leaders guarantee the latter.
 */
/** Commits one set of mutations (Percolator: Peng and Dabek, OSDI 2010). For a single use. */
final class Committer {
  private static final Duration LOCK_TTL = Duration.ofSeconds(3);
  private static final Duration HEARTBEAT = Duration.ofMillis(LOCK_TTL.toMillis() / 2);
  /** Limits for the secondaries in the primary's lock, because every read of that lock includes them. */
  private static final int MAX_SECONDARIES = 256;
  private static final int MAX_SECONDARY_BYTES = 8 << 10;

  /** Limit of a commit without steps, for the bytes beside its largest write. */
  private static final long MAX_BYTES_AT_ONCE = 16 << 20;

  /** The whole commit. */
  private volatile Operation operation;
  /** The steps until all locks exist. */
  private Operation prewriting;
  private final List<Mutation> mutations;
  private final long start;
  private final Key primary;
  private final @Nullable ReadValidation reads;
  private final long givenVersion;
  private final boolean asyncCommit;
  private final boolean tentative;
  private final boolean inSteps;
  private final AtomicBoolean finished = new AtomicBoolean();
  private final AtomicBoolean keptAlive = new AtomicBoolean();
  private long startNanos;
  /** Age of the transaction when the commit started. */
  private long ageMillis;
  private boolean blind;
  private boolean removal;
  private long deadlineMillis;
  /** See {@link Prewrite#getReadVersion}; 0 = the start version. */
  private long readVersion;
  private @Nullable Value expected;
  private final boolean adds;
  /** The result of the last addition; empty = the leader has not told it. */
  private volatile ByteString sum = ByteString.EMPTY;
  /** True as long as a region that has all keys is asked to commit at once. */
  private boolean onePhase;
  /** True if a prewrite has asked for that. A delayed copy of it may commit until a key is locked or rolled back. */
  private volatile boolean sentOnePhase;
  /** True if a prewrite has asked for anything else. */
  private volatile boolean sentLocks;
  /** The greatest minimum version that a leader has given to the locks. */
  private long minCommitVersion;
  /** True if a prewrite was refused because of a lock or a sum. A delayed copy of that prewrite may still succeed. */
  private boolean mayHaveCopy;
  private boolean validated;
  /** The number of mutations whose step has begun. */
  private int sentInSteps;
  /** The lock to which this commit has given way; null = none. */
  private @Nullable KeyError olderLock;

  /**
   * @param operation the call that this commit belongs to
   * @param mutations in key order, at least one
   * @param reads null = none have to be validated
   * @param givenVersion the commit version; 0 = taken from the oracle or the leaders
   */
  Committer(Operation operation, List<Mutation> mutations, long start, @Nullable ReadValidation reads,
      long givenVersion) {
    this.operation = operation;
    prewriting = operation.beforeEnding();
    this.mutations = mutations;
    this.start = start;
    this.reads = reads;
    this.givenVersion = givenVersion;
    tentative = operation.tentative;
    inSteps = needsSteps(mutations, reads == null ? 0 : reads.size());
    onePhase = givenVersion == 0 && !tentative && !inSteps;
    asyncCommit = onePhase && reads == null && fitInPrimaryLock(mutations);
    primary = mutations.getFirst().getKey();
    adds = hasAdditions(mutations);
  }

  /** Fails a conditional write whose key has another value. Nothing was written, and no copy of it can be. */
  static final class MismatchException extends RuntimeException {
    private static final long serialVersionUID = 1L;
    final transient Value found;

    private MismatchException(Value found) {
      super("the key has another value", null, false, false);
      this.found = found;
    }
  }

  static boolean hasAdditions(List<Mutation> mutations) {
    for (Mutation mutation : mutations) if (mutation.getOp() == Mutation.Op.ADD) return true;
    return false;
  }

  /** Names the version at which the transaction has read, if the commit has a later start version. */
  Committer readAt(long version) {
    readVersion = version == start ? 0 : version;
    return this;
  }

  /** Makes a blind write of one key conditional; null = it is not. */
  Committer expecting(@Nullable Value value) {
    expected = value;
    return this;
  }

  /** Returns the result of the last addition after the commit; empty = the leader has not told it. */
  ByteString sum() {
    return sum;
  }

  /** See {@link nokv.spi.txn.Footprint#markAsRemoval}. */
  Committer asRemoval(boolean is) {
    removal = is;
    return this;
  }

  /** See {@link nokv.spi.txn.CommitDeadline}; 0 = none. */
  Committer before(long expiryMillis) {
    deadlineMillis = expiryMillis;
    return this;
  }

  /** Returns the committer of a write outside a transaction, which overwrites newer versions without a conflict. */
  static Committer blind(Operation operation, List<Mutation> mutations, long start) {
    var committer = new Committer(operation, mutations, start, null, 0);
    committer.blind = true;
    return committer;
  }

  static long bytesOf(List<Mutation> mutations) {
    long bytes = 0;
    for (Mutation mutation : mutations) bytes += mutation.getSerializedSize();
    return bytes;
  }

  static boolean needsSteps(List<Mutation> mutations, int reads) {
    long largest = 0;
    for (Mutation mutation : mutations) largest = Math.max(largest, mutation.getSerializedSize());
    return mutations.size() + reads > BatchWriter.ONE_PHASE_KEYS || bytesOf(mutations) - largest > MAX_BYTES_AT_ONCE;
  }

  private List<List<Mutation>> stepsOf(List<Mutation> part) {
    return inSteps || part.isEmpty() ? Steps.divide(part, Mutation::getSerializedSize) : List.of(part);
  }

  private static boolean fitInPrimaryLock(List<Mutation> mutations) {
    if (mutations.size() < 2 || mutations.size() > MAX_SECONDARIES + 1) return false;
    long bytes = 0;
    for (Mutation mutation : mutations) bytes += mutation.getKey().getKey().size();
    return bytes <= MAX_SECONDARY_BYTES;
  }

  /** Completes with the commit version. */
  CompletionStage<Long> commit() {
    // A write outside a transaction has a fresh start version.
    long now = blind ? Timestamp.physicalMillis(start) : operation.parts.oracle().tryNow();
    if (now != 0) return commit(now);
    return operation.now().thenCompose(this::commit);
  }

  private CompletionStage<Long> commit(long now) {
    startNanos = operation.parts.environment().clock().nanos();
    ageMillis = Math.max(0, now - Timestamp.physicalMillis(start));
    return (inSteps ? prewriteInSteps() : prewrite(mutations)).handle((version, error) -> {
      if (error != null) return handlePrewriteFailure(Stages.cause(error));
      if (version != 0) return CompletableFuture.completedFuture(version);
      if (!asyncCommit) return afterPrewrite();
      commitLocks(mutations, minCommitVersion);
      return CompletableFuture.completedFuture(minCommitVersion);
    }).thenCompose(stage -> stage).whenComplete((version, error) -> finished.set(true));
  }

  // Prewrite

  private CompletionStage<Long> prewriteInSteps() {
    return Steps.run(operation, stepsOf(mutations), (renewed, step) -> {
      operation = renewed;
      prewriting = renewed.beforeEnding();
      sentInSteps += step.size();
      return prewrite(step);
    }).thenApply(_ -> {
      operation = operation.renewed();
      return 0L;
    });
  }

  /**
   * Locks the keys of some mutations. Completes with the commit version if the transaction is already committed (in one
   * phase, or by another client), otherwise with 0 once all locks exist.
   */
  private CompletionStage<Long> prewrite(List<Mutation> part) {
    return prewriting.router.sendEach(part, mutation -> mutation.getKey().getKey().toByteArray(),
        this::request).thenCompose(answers -> {
          var unfinished = new ArrayList<Mutation>();
          KeyError locked = null;
          for (var answer : answers) {
            Response response = answer.response();
            PrewriteResult result = response.hasSeries() ? response.getSeries().getResults(0) : response.getPrewrite();
            if (result.hasMismatch()) throw new MismatchException(result.getMismatch());
            if (result.getCommitVersion() != 0) {
              sum = result.getSum();
              // Another client has committed the transaction; keys of other regions may still be locked.
              if (answer.items().size() < mutations.size())
                commitLocks(mutations, result.getCommitVersion());
              return CompletableFuture.completedFuture(result.getCommitVersion());
            }
            boolean inOnePhase = isOnePhase(answer.region(), answer.items());
            if (inOnePhase && result.getErrorsCount() == 0) {
              // The region could not commit in one phase. Repeat the prewrite, now with locks.
              onePhase = false;
              return prewrite(mutations);
            }
            for (KeyError error : result.getErrorsList()) {
              mayHaveCopy |= adds && error.hasInvalid();
              if (!error.hasLocked()) return CompletableFuture.failedFuture(ProtoConversions.toException(error));
              if (locked == null || error.getLocked().getStartVersion() < locked.getLocked().getStartVersion()) {
                locked = error;
              }
            }
            if (result.getErrorsCount() > 0) unfinished.addAll(answer.items());
            else minCommitVersion = Math.max(minCommitVersion, result.getMinCommitVersion());
          }
          if (unfinished.isEmpty()) return CompletableFuture.completedFuture(0L);
          if (locked == null) return prewrite(unfinished);
          KeyError reason = locked;
          mayHaveCopy = true;
          if (!tentative && unfinished.size() < mutations.size() && reason.getLocked().getStartVersion() < start) {
            return prewriting.locks().resolve(reason.getLocked(), 0).thenCompose(gone -> {
              if (gone) return prewrite(unfinished);
              olderLock = reason;
              throw ProtoConversions.toConflict(reason.getLocked());
            });
          }
          return prewriting.awaitLock(reason, 0).thenCompose(ignored -> prewrite(unfinished));
        });
  }

  private boolean isOnePhase(Region region, List<Mutation> group) {
    return onePhase && group.size() == mutations.size() && (reads == null || reads.isWithin(region));
  }

  private Request.Builder request(Region region, List<Mutation> group) {
    boolean inOnePhase = isOnePhase(region, group);
    if (inOnePhase) sentOnePhase = true;
    else sentLocks = true;
    if (!inOnePhase && (mutations.size() > 1 || inSteps) && !keptAlive.getAndSet(true)) keepAlive();
    var prewrite = Prewrite.newBuilder().addAllMutations(group).setPrimary(primary).setStartVersion(start)
        .setLockTtlMillis(timeToLiveMillis()).setRemoval(removal).setDeadlineMillis(deadlineMillis)
        .setOnePhase(inOnePhase).setBlind(blind && (inOnePhase || inSteps)).setAsyncCommit(asyncCommit && !inOnePhase);
    if (asyncCommit && !inOnePhase && group.getFirst().getKey().equals(primary))
      for (Mutation other : secondaries()) prewrite.addSecondaries(other.getKey());
    if (inOnePhase && reads != null) {
      prewrite.setReads(reads.all());
      if (PreviousRelease.GUARDS_READS) {
        prewrite.addMutations(
            Mutation.newBuilder().setOp(Mutation.Op.DELETE_RANGE).setKey(primary).setValue(primary.getKey()));
      }
    }
    if (!adds && expected == null) return Request.newBuilder().setPrewrite(prewrite);
    if (expected != null) prewrite.setExpected(expected);
    return Request.newBuilder().setSeries(Series.newBuilder().addPrewrites(prewrite.setReadVersion(readVersion)));
  }

  private List<Mutation> secondaries() {
    return mutations.subList(1, mutations.size());
  }

  /**
   * Returns the time to live of the locks. It counts from the start version, in the store's time, because that is how
   * the age of locks is judged.
   */
  private long timeToLiveMillis() {
    return ageMillis + (operation.parts.environment().clock().nanos() - startNanos) / 1_000_000 + LOCK_TTL.toMillis();
  }

  /** Extends the life of the primary's lock while the commit is in progress. */
  private void keepAlive() {
    operation.parts.environment().timer().schedule(HEARTBEAT, () -> {
      if (finished.get()) return;
      var beat = TxnHeartBeat.newBuilder().setPrimary(primary).setStartVersion(start)
          .setLockTtlMillis(timeToLiveMillis());
      operation.parts.router().send(primary.getKey().toByteArray(), Request.newBuilder().setTxnHeartBeat(beat))
          .whenComplete((response, error) -> {
            if (!finished.get()) keepAlive();
          });
    });
  }

  // Commit

  private CompletableFuture<Long> afterPrewrite() {
    var version = givenVersion != 0 ? CompletableFuture.completedFuture(givenVersion) : operation.timestamp();
    return version.thenCompose(
        commitVersion -> (reads == null
            ? CompletableFuture.<@Nullable Void>completedFuture(null)
            : reads.validate(operation, commitVersion))
            .thenApply(ignored -> {
              if (Timestamp.expired(deadlineMillis, commitVersion)) {
                throw new ConflictException("an entry that the transaction renews has expired before the commit");
              }
              // Once only: readers that keep raising the commit version are a lack of progress.
              if (inSteps && !validated) operation = operation.renewed();
              validated = true;
              return commitVersion;
            }))
        .handle((commitVersion, error) -> error == null
            ? commitPrimary(commitVersion)
            : rollBack(error))
        .thenCompose(stage -> stage).toCompletableFuture();
  }

  private CompletableFuture<Long> commitPrimary(long commitVersion) {
    return commit(List.of(primary), commitVersion).handle((error, failure) -> {
      if (failure != null)
        return Stages.cause(failure) instanceof OutcomeUnknownException unknown
            ? resolveOutcome(unknown)
            : rollBack(failure);
      if (error == null) {
        CompletionStage<?> rest = commitLocks(secondaries(), commitVersion);
        return inSteps ? rest.handle((_, _) -> commitVersion) : CompletableFuture.completedFuture(commitVersion);
      }
      if (error.hasSnapshotTooOld())
        return CompletableFuture.<Long>failedFuture(
            new OutcomeUnknownException(
                "the transaction is older than txn.max_snapshot_age; its outcome is no longer recorded"));
      // A reader that met the lock has raised its minimum version. Retry with a newer commit version.
      if (error.hasCommitVersionTooOld() && givenVersion == 0) return afterPrewrite();
      return rollBack(ProtoConversions.toException(error));
    }).thenCompose(stage -> stage).toCompletableFuture();
  }

  private CompletionStage<@Nullable KeyError> commit(List<Key> keys, long commitVersion) {
    var commit = Commit.newBuilder().addAllKeys(keys).setStartVersion(start).setCommitVersion(commitVersion);
    return operation.router.send(keys.getFirst().getKey().toByteArray(), Request.newBuilder().setCommit(commit))
        .thenApply(response -> response.getCommit().hasError() ? response.getCommit().getError() : null);
  }

  /** Turns locks into versions. A lock that this misses is resolved by the next client that meets it. */
  private CompletionStage<?> commitLocks(List<Mutation> locked, long commitVersion) {
    return sendKeys(operation.parts.begin(null), locked, group -> Request.newBuilder()
        .setCommit(Commit.newBuilder().addAllKeys(group).setStartVersion(start).setCommitVersion(commitVersion)));
  }

  private CompletionStage<?> sendKeys(Operation first, List<Mutation> part,
      Function<List<Key>, Request.Builder> request) {
    return Steps.run(first, stepsOf(part), (each, step) -> each.router.sendEach(keys(step),
        key -> key.getKey().toByteArray(), (region, group) -> request.apply(group)));
  }

  private static List<Key> keys(List<Mutation> mutations) {
    var keys = new ArrayList<Key>(mutations.size());
    for (Mutation mutation : mutations) keys.add(mutation.getKey());
    return keys;
  }

  // Failures

  /** Handles a failure that occurred before all locks were known to exist. */
  private CompletableFuture<Long> handlePrewriteFailure(Throwable error) {
    if (olderLock instanceof KeyError lock) {
      // Unlike a newer version, a lock may be gone when a delayed copy of the prewrite arrives.
      return (sentOnePhase || asyncCommit ? resolveOutcome(error) : rollBack(error)).exceptionallyCompose(
          failure -> prewriting.awaitRelease(lock).handle((gone, late) -> failure)
              .thenCompose(CompletableFuture::failedFuture));
    }
    // There is no lock, and the newer version also stops every delayed copy. A rollback would only make the next writer
    // of the key wait for its sync.
    boolean overwrites = blind || adds;
    boolean isFinal = error instanceof MismatchException || error instanceof TooOldException && !mayHaveCopy
        || error instanceof ConflictException && !overwrites;
    if (isFinal && !sentLocks) return CompletableFuture.failedFuture(error);
    // An overwrite conflicts only until the leader has seen a newer timestamp.
    boolean mayBeCommitted = error instanceof ConflictException
        ? overwrites && sentOnePhase || adds && asyncCommit
        : (sentOnePhase || asyncCommit) && (mayHaveCopy || error instanceof OutcomeUnknownException);
    if (mayBeCommitted) return resolveOutcome(error);
    boolean refused = error instanceof DiskFullException && !(sentOnePhase && sentLocks);
    return refused ? removeLocks(error) : rollBack(error);
  }

  /**
   * Removes the locks that other regions have granted, then fails. A prewrite that was refused for space has no delayed
   * copy, so it needs no rollback records. With them, clients that repeat their writes would fill the disks completely.
   */
  private CompletableFuture<Long> removeLocks(Throwable error) {
    if (!sentLocks) return CompletableFuture.failedFuture(error);
    return sendKeys(operation, sentMutations(),
        group -> Request.newBuilder().setResolveLock(ResolveLock.newBuilder().addAllKeys(group).setStartVersion(start)))
        .handle((_, _) -> error).<Long>thenCompose(CompletableFuture::failedFuture).toCompletableFuture();
  }

  private List<Mutation> sentMutations() {
    return inSteps ? mutations.subList(0, sentInSteps) : mutations;
  }

  /**
   * Rolls back all keys, then fails. Locks that the rollback does not reach are removed by the next client that meets
   * them. The transaction must be unable to commit.
   */
  private CompletableFuture<Long> rollBack(Throwable failure) {
    // The request without an answer cannot commit, or the outcome has been determined since.
    Throwable error = Stages.cause(failure) instanceof OutcomeUnknownException unknown
        ? new UnavailableException("nothing was written, the transaction was rolled back: " + unknown.getMessage())
        : failure;
    var failed = new CompletableFuture<Long>();
    sendKeys(operation, sentMutations(), group -> Request.newBuilder()
        .setBatchRollback(BatchRollback.newBuilder().addAllKeys(group).setStartVersion(start)))
        .whenComplete((answers, rollbackError) -> failed.completeExceptionally(Stages.cause(error)));
    // It has no lock that could commit it, so it need not wait for the rollback.
    if (tentative) failed.completeExceptionally(new UnavailableException("nothing was written", Stages.cause(error)));
    return failed;
  }

  /** Determines the outcome of a transaction that may be committed: rolls it back unless it is committed already. */
  private CompletableFuture<Long> resolveOutcome(Throwable error) {
    return operation.locks().forceResolve(primary, start).handle((status, failure) -> {
      if (failure != null || status.getForgotten()) {
        return CompletableFuture.<Long>failedFuture(
            error instanceof OutcomeUnknownException
                ? error
                : new OutcomeUnknownException("the transaction may be committed: " + error.getMessage()));
      }
      if (status.getState() == TxnStatus.State.COMMITTED) {
        commitLocks(mutations, status.getCommitVersion());
        return CompletableFuture.completedFuture(status.getCommitVersion());
      }
      // The primary's rollback record already stops each copy of a prewrite in one phase.
      boolean isDone = !sentLocks && error instanceof ConflictException;
      return isDone ? CompletableFuture.<Long>failedFuture(error) : rollBack(error);
    }).thenCompose(stage -> stage).toCompletableFuture();
  }
}

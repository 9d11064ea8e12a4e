package nokv.txn.local;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import nokv.api.ClosedException;
import nokv.api.ConflictException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.runtime.commit.ConflictingKey;
import nokv.runtime.commit.HeadConflicts;
import nokv.spi.Clock;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.NotReadyException;
import nokv.spi.Oracle;
import nokv.spi.StorageEngine;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How versions are assigned and conflicts are detected
 *
 * The engine calls `prepare` for one batch at a time, in log order, and `visible` in the same order. So `prepare` is
 * the one place where commits are ordered: it looks for conflicts with what the transaction wrote and read, takes a
 * timestamp and assigns it to the batch. Versions grow with sequences. Hence everything at or below `visible` is
 * visible, and no later commit becomes visible there.
 *
 * Snapshots. A timestamp t is safe to read at if no commit at or below t becomes visible later. `visible` is safe. A
 * fresh timestamp is better, since expiry is judged by it, and it is safe if nothing was in flight when it was taken:
 * `prepare` adds the batch to `inFlight`, then increments `started`, then asks the oracle. If a reader sees the same
 * count before and after taking t, and nothing in flight, every later commit asks the oracle after it and gets a
 * greater timestamp. If something is in flight, the timestamp just below the oldest commit in flight is safe; `visible`
 * may be hours old if there was no earlier write.
 *
 * Expiry. Plain reads judge it by a safe timestamp too, and no reader gets an earlier millisecond than one before it
 * (`reached`). Otherwise a transaction could find an entry that a plain read has already seen as expired. So an entry
 * expires only when the commits that precede its expiry are visible. A commit with a deadline gets a version before it,
 * or none.
 *
 * Conflicts. `lastCommit` has, by hash of the key, the last version assigned to any key with that hash; `lastWrite` has
 * the same by family. If a slot is at or below the transaction's start, none of its keys conflicts. If it is above,
 * there may be a conflict, and an exact check follows: first of the batches in flight, then of the engine. The order
 * matters, since a batch leaves `inFlight` only when it is visible in the engine. The tables need no cleaning. Most
 * commits meet no open transaction and would miss the processor's cache in them. So a commit that finds no read point
 * open only raises `lastUnlisted`, as does a range delete. A transaction that began before that version checks exactly.
 *
 * The exact check skips tables that are older than the transaction, so it needs the disk only after a flush. All
 * commits would wait for that read. Instead the commit leaves the queue, `checkAside` checks it up to `visible`, and it
 * enters the queue again, where only later versions are left to check.
 *
 * Waiting. A commit that finds the oracle without timestamps waits at the head of the engine's queue, so that it keeps
 * its place. So does a commit with an addition or a condition whose read misses the caches. `UpdateEvaluator` evaluates
 * these at the commit's version. An addition needs no check for conflicts.
 *
 * Invariants: other threads use only the volatile and atomic fields and `inFlight`; only `prepare` changes `started`. A
 * caller's version (a managed commit) never lowers a field. The oracle does not learn managed versions: a new version
 * is above the last one assigned even if the oracle's timestamp is not.
 */

/** Assigns versions to commits and refuses conflicting ones. */
final class CommitSequencer {
  private static final int SLOT_BITS = 14;
  /** Small compared with a memtable, so that a flush finds few overwritten versions that must still be kept. */
  private static final long ADVANCE_BYTES = 2 << 20;
  /** A transaction that meets another flush each time must end, too: it then reads in the queue. */
  private static final int MAX_CHECKS_ASIDE = 4;
  private static final int MAX_TIMESTAMP_WAITS = 8;

  /** The oracle currently has no timestamp. */
  static final long NO_TIMESTAMP = -1;

  private final StorageEngine engine;
  private final Oracle oracle;
  /** Empty until it is needed, since many small stores never have a transaction. */
  private long[] lastCommit = {};
  private final long[] lastWrite = new long[256];
  /** The last version that the tables above lack. */
  private long lastUnlisted;
  private final ConcurrentLinkedQueue<CommitBatch> inFlight = new ConcurrentLinkedQueue<>();
  final UpdateEvaluator updates;
  private volatile @Nullable OracleFailure oracleFailure;
  private volatile long started;
  private volatile long visible;
  private volatile long managedCommits;
  /** The oracle does not know of this read timestamp, so it might give it to a commit. */
  private final AtomicLong lastUnstored = new AtomicLong();
  /** A safe timestamp from the latest millisecond at which any reader has read. */
  private final AtomicLong reached = new AtomicLong();
  private long lastGiven;
  private long written;
  final SnapshotList snapshots;
  final WritePauses pauses;
  private final LocalFeedRetention feeds;
  /** Completed by the next commit; null = nothing waits for one. */
  private final AtomicReference<@Nullable CompletableFuture<Void>> awaited = new AtomicReference<>();

  /** One failure of the oracle, which may throw the same exception each time. */
  static final class OracleFailure {
    private final Throwable cause;

    private OracleFailure(Throwable cause) {
      this.cause = cause;
    }
  }

  /** The commit's version would be past its deadline. The commit fails with {@link #missDeadline}. */
  static final class TooLate extends RuntimeException {
    private static final long serialVersionUID = 1L;
    static final TooLate INSTANCE = new TooLate();

    private TooLate() {
      super("the commit is past its deadline", null, false, false);
    }
  }

  /**
   * The result of {@link #checkAside}.
   *
   * @param upTo the commit conflicts with no version up to this one
   * @param managedCommits their number at that time; a further one may have added such a version
   * @param times how often the commit was checked in this way
   */
  record Checked(long upTo, long managedCommits, int times) {
    static final Checked NEVER = new Checked(0, 0, 0);
  }

  CommitSequencer(StorageEngine engine, Oracle oracle, Clock clock, LocalStore.Settings settings,
      LocalFeedRetention feeds) {
    this.engine = engine;
    this.oracle = oracle;
    updates = new UpdateEvaluator(engine, inFlight);
    lastGiven = engine.maxVersion();
    lastUnlisted = lastGiven;
    visible = lastGiven;
    this.feeds = feeds;
    pauses = new WritePauses(engine, settings.keepVersions());
    snapshots = new SnapshotList(engine, this, clock, settings, feeds);
  }

  /** All versions at or below this timestamp, present and future, are visible. */
  long visible() {
    return visible;
  }

  /**
   * A timestamp for repeatable reads that include all acknowledged commits; 0 for an empty store. Returns
   * {@link #NO_TIMESTAMP} if the caller must wait for {@link Oracle#next}.
   */
  long safeTimestamp() {
    while (true) {
      long startedBefore = started;
      CommitBatch oldest = inFlight.peek();
      if (oldest != null) return reach(oldest.precedingTimestamp());
      long fresh = oracle.tryNext();
      if (fresh == 0) return NO_TIMESTAMP;
      if (started == startedBefore) return reach(fresh);
    }
  }

  /**
   * Like {@link #safeTimestamp}, but needs no timestamp of the oracle, which may wait for the disk.
   *
   * @param nowMillis the store's time
   */
  long unstoredTimestamp(long nowMillis) {
    long present = Timestamp.of(nowMillis, 0);
    while (true) {
      long known = Math.max(visible, reached.get());
      if (known >= present) return known;
      long startedBefore = started;
      CommitBatch oldest = inFlight.peek();
      if (oldest != null) return reach(oldest.precedingTimestamp());
      lastUnstored.accumulateAndGet(present, Math::max);
      if (inFlight.isEmpty() && started == startedBefore) return reach(present);
    }
  }

  /** Returns the millisecond in which a plain read sees all visible commits and judges expiry. */
  long readMillis(long nowMillis) {
    long millis = Timestamp.physicalMillis(unstoredTimestamp(nowMillis));
    // The versions of a caller say nothing about the time, so they must not hold it up.
    return millis < nowMillis && inFlight.peek() instanceof CommitBatch oldest && oldest.givenVersion != 0
        ? nowMillis
        : millis;
  }

  /** Records that a reader has a safe timestamp. Returns it, or a later one that is known to be safe. */
  private long reach(long safe) {
    long known = reached.get();
    if (Timestamp.physicalMillis(safe) > Timestamp.physicalMillis(known)) reached.accumulateAndGet(safe, Math::max);
    return Math.max(visible, Math.max(known, safe));
  }

  /** The store's time in milliseconds; 0 = currently unknown to the oracle. */
  long now() {
    return oracle.tryNow();
  }

  // Called by the engine through the commit, one at a time, in sequence order.

  @SuppressWarnings("NonAtomicOperationOnVolatileField") // only here, one at a time
  void prepare(CommitBatch commit) {
    if (commit.start != null) checkConflicts(commit, commit.start);
    if (commit.givenVersion != 0 && commit.givenVersion <= lastGiven && feeds.oldest() != LocalFeedRetention.NONE) {
      throw new InvalidArgumentException("commit version " + commit.givenVersion + " is not above the last one, "
          + lastGiven + ", so the feeds of this store could miss it");
    }
    // Readers use this bound until the commit has its version.
    long below = commit.givenVersion == 0 ? Math.max(0, Timestamp.of(oracle.tryNow(), 0) - 1) : 0;
    commit.setPrecedingTimestamp(below);
    inFlight.add(commit);
    started++;
    try {
      assignVersion(commit, below);
    } catch (RuntimeException | Error e) {
      // The engine does not report the failure of an unprepared commit. Left in flight, it would block all new
      // snapshots.
      failed(commit);
      throw e;
    }
  }

  private void assignVersion(CommitBatch commit, long below) {
    long version = commit.givenVersion;
    if (version == 0) {
      long next = oracle.tryNext();
      if (next == 0) throw awaitTimestamp(commit);
      version = Math.max(next, Math.max(Math.max(lastGiven, below), lastUnstored.get()) + 1);
      if (Timestamp.expired(commit.deadlineMillis, version)) throw TooLate.INSTANCE;
      assert version > Math.max(visible, reached.get()) : "no commit appears below a timestamp that a reader has";
      commit.setPrecedingTimestamp(version - 1);
    }
    long assigned = version;
    if (commit.hasUpdates()) readInPlace(commit, () -> updates.evaluate(commit, assigned));
    updates.onPrepared(commit);
    pauses.onCommit(lastGiven, version);
    lastGiven = Math.max(lastGiven, version);
    commit.setVersion(version);
    if (snapshots.isEmpty()) lastUnlisted = lastGiven;
    else record(commit.entries(), version);
  }

  /** Returns what the commit throws. A failure of the oracle fails all queued commits, without a wait for each. */
  private RuntimeException awaitTimestamp(CommitBatch commit) {
    if (oracleFailure instanceof OracleFailure last && !last.equals(commit.earlierOracleFailure)) {
      if (last.cause instanceof Error error) throw error;
      return last.cause instanceof RuntimeException known ? known : new NoKVException("the oracle failed", last.cause);
    }
    if (++commit.timestampWaits > MAX_TIMESTAMP_WAITS) {
      return new UnavailableException("the oracle has had no timestamp for this write in " + MAX_TIMESTAMP_WAITS
          + " attempts; nothing was written. Check the speed of the disk, and try again");
    }
    return new NotReadyException(oracle.next().whenComplete((_, failure) -> {
      if (failure != null) oracleFailure = new OracleFailure(Stages.cause(failure));
    }));
  }

  @Nullable
  OracleFailure oracleFailure() {
    return oracleFailure;
  }

  /** Runs reads for a commit that keeps its place. After a miss they are repeated, by a task that leads the queue. */
  private static void readInPlace(CommitBatch commit, Runnable reads) {
    if (commit.hasMissed) {
      MemoryOnly.callOutside(() -> {
        reads.run();
        return true;
      });
      return;
    }
    try {
      MemoryOnly.run(reads);
    } catch (RerunException e) {
      commit.hasMissed = true;
      throw new NotReadyException(CompletableFuture.completedFuture(true));
    }
  }

  private void record(List<EngineBatch.Entry> entries, long version) {
    if (lastCommit.length == 0) lastCommit = new long[1 << SLOT_BITS];
    for (int i = 0; i < entries.size(); i++) {
      EngineBatch.Entry entry = entries.get(i);
      if (entry.kind() == Kind.DELETE_RANGE) lastUnlisted = lastGiven;
      else raiseSlot(lastCommit, slot(entry.family(), entry.key()), version);
      raiseSlot(lastWrite, entry.family(), version);
    }
  }

  private static void raiseSlot(long[] table, int slot, long version) {
    if (version > table[slot]) table[slot] = version;
  }

  @SuppressWarnings("NonAtomicOperationOnVolatileField") // one at a time
  void visible(CommitBatch commit) {
    if (commit.version() > visible) visible = commit.version();
    if (commit.givenVersion != 0) managedCommits++;
    inFlight.remove(commit);
    updates.onEnded();
    if (awaited.get() != null) wakeWaiters();
    feeds.onCommit(commit.entries());
    written += commit.byteSize();
    if (written < ADVANCE_BYTES) return;
    feeds.written(visible, written, snapshots.hasLimited());
    written = 0;
    try {
      snapshots.advance();
    } catch (ClosedException e) {
      // The store is being closed, which ends all reads. The batch is in the log already, so its commit must succeed.
    }
  }

  /** Completes when there is a commit above a timestamp, on the thread of that commit. May complete earlier. */
  CompletableFuture<Void> awaitCommit(long timestamp) {
    CompletableFuture<Void> next = awaited.updateAndGet(known -> known == null ? new CompletableFuture<>() : known);
    // Read after the registration, so that either this thread or that of the commit sees the other.
    if (visible > timestamp) wakeWaiters();
    return next;
  }

  /** Ends all waits for a commit. */
  void wakeWaiters() {
    CompletableFuture<Void> waiting = awaited.getAndSet(null);
    if (waiting != null) waiting.complete(null);
  }

  void failed(CommitBatch commit) {
    inFlight.remove(commit);
    updates.onEnded();
    wakeWaiters();
  }

  /**
   * Completes with the conflict of a commit that is {@link TooLate}, when new transactions begin after its deadline.
   * Until then, each further attempt would see the entry alive, and be late again.
   */
  CompletableFuture<ConflictException> missDeadline(CommitBatch late) {
    CompletableFuture<Void> next = awaitCommit(Long.MAX_VALUE);
    if (inFlight.peek() instanceof CommitBatch oldest && oldest.givenVersion == 0
        && !Timestamp.expired(late.deadlineMillis, oldest.precedingTimestamp())) {
      return next.thenCompose(ended -> missDeadline(late));
    }
    return CompletableFuture.completedFuture(
        new ConflictException("an entry that the transaction renews has expired before the commit; run it again"));
  }

  /** Refuses a transaction if what it wrote or, if serializable, read was changed after its start. */
  private void checkConflicts(CommitBatch commit, SnapshotList.ReadPoint start) {
    if (lastGiven > start.timestamp) {
      long checked = commit.checked.managedCommits == managedCommits ? commit.checked.upTo : 0;
      var check = new ConflictCheck(commit, start.timestamp, checked, true);
      // A put that overtakes a transaction makes it conflict, but would not stop its addition.
      if (commit.hasUpdates()) readInPlace(commit, check);
      else if (commit.checked.times < MAX_CHECKS_ASIDE) MemoryOnly.run(check);
      else check.run();
    }
    // Checked last: until here, no version that the checks need was dropped.
    if (start.ended()) throw LocalSnapshot.tooOldException(start);
  }

  /**
   * Checks a commit that has thrown a {@code RerunException} against the visible versions, and returns its next
   * attempt. Waits for the disk. Thread-safe.
   */
  CommitBatch checkAside(CommitBatch commit) {
    long managed = managedCommits;
    var checked = new Checked(visible, managed, commit.checked.times + 1);
    return MemoryOnly.callOutside(() -> {
      new ConflictCheck(commit, Objects.requireNonNull(commit.start).timestamp, 0, false).run();
      CommitBatch next = commit.copyForRetry();
      next.checked = checked;
      return next;
    });
  }

  /** One pass over the keys and ranges of a transaction, which throws at the first conflict. */
  private final class ConflictCheck implements Runnable {
    private final CommitBatch commit;
    private final long start;
    /** The engine is asked for versions above this one. */
    private final long after;
    /** False on threads that may only ask the engine. */
    private final boolean inQueue;

    ConflictCheck(CommitBatch commit, long start, long checked, boolean inQueue) {
      this.commit = commit;
      this.start = start;
      this.after = Math.max(start, checked);
      this.inQueue = inQueue;
    }

    @Override
    public void run() {
      for (EngineBatch.Entry entry : commit.entries()) {
        if (!CommitBatch.isAddition(entry)) checkUnchanged(entry.family(), entry.key());
      }
      if (commit.reads == null) return;
      for (FamilyKey key : commit.reads.keys()) checkUnchanged(key.family(), key.key());
      for (ReadSet.Passed passed : commit.reads.ranges()) {
        if (passed.range() instanceof KeyRange range) checkUnchanged(passed.family(), range);
      }
    }

    private void checkUnchanged(int family, byte[] key) {
      if (inQueue) {
        if (lastUnlisted <= start && lastCommit[slot(family, key)] <= start) return;
        for (CommitBatch other : inFlight) {
          if (other.version() > start && other.touches(family, key)) {
            throw ConflictingKey.changed(family, key, other.version(), start);
          }
        }
      }
      long newest = engine.newestVersionAfter(after, family, key);
      if (newest != 0) throw ConflictingKey.changed(family, key, newest, start);
    }

    private void checkUnchanged(int family, KeyRange range) {
      boolean headsOnly = commit.reads != null && commit.reads.hasHeadsOnly(family);
      if (inQueue) {
        if (lastUnlisted <= start && lastWrite[family] <= start) return;
        for (CommitBatch other : inFlight) {
          if (other.version() > start && other.touches(family, range, headsOnly)) {
            throw ConflictingKey.changed(family, range.start(), other.version(), start);
          }
        }
      }
      try (EngineCursor cursor = engine.versionsAfter(after, family, range, null)) {
        while (cursor.next()) {
          if (cursor.version() <= start || headsOnly && HeadConflicts.skipIfInvisible(cursor, engine, start)) continue;
          throw ConflictingKey.changed(family, cursor.key(), cursor.version(), start);
        }
      }
    }
  }

  private int slot(int family, byte[] key) {
    return ((Arrays.hashCode(key) * 31 + family) * 0x9E3779B1) >>> (32 - SLOT_BITS);
  }
}

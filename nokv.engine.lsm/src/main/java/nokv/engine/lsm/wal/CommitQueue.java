package nokv.engine.lsm.wal;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.SlidingWindowReservoir;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.DiskFullException;
import nokv.api.ReadOnlyException;
import nokv.runtime.commit.WriteThrottle;
import nokv.spi.EngineBatch;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.NotReadyException;
import nokv.spi.Timer;
import nokv.spi.ValueStore;
import org.jspecify.annotations.Nullable;

/*
 * How group commit works
 *
 * Problem: a sync costs the same for one commit as for many.
 *
 * Idea: a writer publishes its commit with one CAS on `arrivals`. If no thread leads, the writer becomes the leader. It
 * takes a group off the queue, prepares each batch, assigns its sequence and stages its record. Then it writes all
 * records at once, syncs once, applies the batches to the memtable and completes the commits. A lone writer is its own
 * leader, which needs neither a hand-over nor a future. A leading thread stops soon after its own commit is done and
 * wakes a waiting thread, so no thread works for others indefinitely. A writer that must not block leaves the lead to a
 * task, on a thread that may wait for the device.
 *
 * Leadership is a flag, not a position in the queue. Any waiting thread may take it, and the oldest commit always comes
 * first. After it clears the flag, the old leader checks the queue once more, and every writer tries to set the flag
 * after publishing. So no commit is left without a leader. While the memtable is full or writers are throttled, the
 * flag stays set although no thread leads; a task resumes with the group later. So it is if a batch is not ready to be
 * prepared: its group ends before it, and it waits at the head of the queue.
 *
 * A batch that its caller has logged already needs no log write, so it does not wait for commits that do.
 * {@link #memtableLock} protects the sequences and the memtable. The leader holds it for all of a group that contains
 * batches, but not for a group that consists of a replicator's records only: while those are synced, {@link #apply}
 * proceeds on its own thread. If it cannot (a group with batches is in progress, the memtable is full, or writers are
 * throttled), the batch is queued with the others.
 *
 * Invariants:
 * - Sequences are assigned in queue order before the log is written, so log order equals sequence order.
 * - Values are written before the record that points to them, and synced before that record is synced.
 * - A batch becomes visible only after the sync that covers it, if the policy requires one.
 * - A commit that fails for lack of space leaves no trace, neither in the files nor in the sequences. Any other failure
 *   makes the log read-only, and every later commit fails with its cause.
 * - No exception takes the lead with it. An unexpected one fails the log, and the leader goes on to fail the queue.
 * - Continuations of futures never run on a thread while it leads, because they may write and wait.
 */

/** The queue through which every write enters the engine. Thread-safe. */
public final class CommitQueue implements AutoCloseable {
  /** A group is closed once it has this many bytes. */
  private static final long GROUP_BYTES = 1 << 20;
  /** How long a thread continues to lead after its own commit is done. */
  private static final long LEAD_NANOS = 500_000;
  /** How long {@link #apply}, which an event loop may call, waits for another batch before it queues its own. */
  private static final long APPLY_WAIT_NANOS = 1_000_000;
  /** How soon a delayed group finds out that the delay has shrunk, because a flush or compaction has ended. */
  private static final long DELAY_CHECK_NANOS = 10_000_000;

  private final Environment environment;
  /** Runs the leader if no writer thread can lead. */
  private final Executor leaderExecutor;
  private final Wal wal;
  private final SyncPolicy policy;
  private final Duration interval;
  private final LongSupplier maxQueuedBytes;
  private final CommitTarget target;
  private final GroupWriter writer;
  private final Histogram groupSizes;
  private final Counter stalls;

  /** New commits, as a stack: the newest is first. */
  private final AtomicReference<@Nullable CommitRequest> arrivals = new AtomicReference<>();
  private final AtomicBoolean leading = new AtomicBoolean();
  private final ReentrantLock memtableLock = new ReentrantLock();
  /** True while a group with batches is in progress; it holds {@link #memtableLock} until its sync is done. */
  private volatile boolean batchGroupActive;
  private final AtomicLong queuedBytes = new AtomicLong();
  private volatile @Nullable CommitRequest closing;
  private volatile boolean syncScheduled;
  private volatile Timer.@Nullable Cancellable nextSync;

  /** Guards {@link #heavyDebt}, and is held by the heavy writer whose turn is next. */
  private final ReentrantLock heavyTurn = new ReentrantLock(true);
  private final DelayDebt heavyDebt;

  // Guarded by {@link #memtableLock}.
  private boolean stopped;
  private final DelayDebt debt;
  /** True while the next group waits for room or for its delay. */
  private boolean stalled;

  // Accessed by the leader only; `leading` publishes it to the next leader.
  /** Commits that were taken off the arrivals but are not in a group yet, oldest first. */
  private @Nullable CommitRequest pending;

  /**
   * @param appends lock on the value store's end. It is held while values of a group may still be rewound; any other
   *     thread that appends, syncs or rewinds must hold it too
   * @param interval time between syncs for {@link SyncPolicy#INTERVAL}
   * @param maxQueuedBytes limit on the queued bytes of {@link #writeAsync}, {@link #apply} and {@link #append}
   *     together; beyond it they fail with {@link BusyException}
   * @param lastSequence the highest sequence assigned so far
   */
  public CommitQueue(Environment environment, Wal wal, ValueStore values, ReentrantLock appends, SyncPolicy policy,
      Duration interval, LongSupplier maxQueuedBytes, long lastSequence,
      CommitTarget target) {
    this.environment = environment;
    leaderExecutor = policy == SyncPolicy.ALWAYS ? environment.syncs() : environment.io();
    this.wal = wal;
    this.policy = policy;
    this.interval = interval;
    this.maxQueuedBytes = maxQueuedBytes;
    this.target = target;
    this.writer = new GroupWriter(wal, values, appends, policy, target, lastSequence);
    this.groupSizes = environment.metrics()
        .histogram("write.group_size", () -> new Histogram(new SlidingWindowReservoir(1024)));
    this.stalls = environment.metrics().counter("write.stalls");
    this.debt = new DelayDebt(environment.clock());
    this.heavyDebt = new DelayDebt(environment.clock());
  }

  /**
   * Commits a batch. Returns its sequence once the batch is visible and as durable as the policy requires. The calling
   * thread either leads, which includes the commits of others, or parks.
   *
   * @throws DiskFullException nothing was written
   * @throws ReadOnlyException the log has failed
   */
  public long write(EngineBatch batch) {
    CommitRequest commit = CommitRequest.blocking(batch);
    if (commit.bytes >= WriteThrottle.HEAVY_BYTES && nanosPerByte() > 0) throttleAside(commit);
    await(commit);
    return commit.sequence;
  }

  /** Lets a heavy writer wait outside the queue, so that light ones pass it and owe nothing for its bytes. */
  private void throttleAside(CommitRequest commit) {
    boolean interrupted = false;
    heavyTurn.lock();
    try {
      long delay = heavyDebt.delayNanos(commit.bytes, nanosPerByte());
      if (delay > 0) stalls.inc();
      for (; delay > 0; delay = heavyDebt.delayNanos(commit.bytes, nanosPerByte())) {
        LockSupport.parkNanos(Math.min(delay, DELAY_CHECK_NANOS));
        interrupted |= Thread.interrupted();
      }
    } finally {
      heavyTurn.unlock();
    }
    commit.throttled = true;
    if (interrupted) Thread.currentThread().interrupt();
  }

  /**
   * Like {@link #write}, but the calling thread neither parks nor waits for the device. The future is complete on
   * return if the batch is small, no other write is in progress and no sync is required. It fails with
   * {@link BusyException} if the queue is full.
   */
  public CompletionStage<Long> writeAsync(EngineBatch batch) {
    var future = new CompletableFuture<Long>();
    enqueueAsync(CommitRequest.ofBatch(batch, true, future), future);
    return future;
  }

  /** Appends records, in order and adjacent, and syncs them under every policy. */
  public CompletionStage<List<EngineLog.Position>> append(List<EngineLog.Record> records) {
    var future = new CompletableFuture<List<EngineLog.Position>>();
    enqueueAsync(CommitRequest.ofRecords(List.copyOf(records), future), future);
    return future;
  }

  /**
   * Applies a batch that its caller has logged: prepares it, assigns a sequence and makes it visible, without a log
   * write. The future is complete on return unless the batch was queued.
   */
  public CompletionStage<Long> apply(EngineBatch batch) {
    var future = new CompletableFuture<Long>();
    CommitRequest commit = CommitRequest.ofBatch(batch, false, future);
    if (!admit(commit, future)) return future;
    if (tryApply(commit)) {
      // The caller does not have the future yet, so it has no continuations.
      completeFutures(List.of(commit));
    } else {
      push(commit);
      leadOnIo();
    }
    return future;
  }

  /** Applies a batch concurrently with the leader. Returns false if the batch must be queued. */
  private boolean tryApply(CommitRequest commit) {
    if (batchGroupActive || !tryLockMemtable()) return false;
    try {
      if (stopped || target.makeRoom(commit.bytes) != null || delayNanos(commit.bytes) != 0) return false;
      groupSizes.update(1);
      writer.apply(commit);
      return true;
    } catch (RuntimeException e) {
      // Making room failed. The queue tries it again and reports the failure.
      return false;
    } finally {
      memtableLock.unlock();
    }
  }

  private boolean tryLockMemtable() {
    try {
      return memtableLock.tryLock() || memtableLock.tryLock(APPLY_WAIT_NANOS, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** Starts a new log segment if the present one is full, without waiting for the next write. Does not block. */
  public void rotateIfFull() {
    var _ = append(List.of());
  }

  /** Makes everything committed so far durable, under every policy. */
  public void sync() {
    wal.syncAhead();
    await(CommitRequest.blocking(null));
  }

  /** The highest sequence assigned. */
  public long lastSequence() {
    return writer.lastSequence();
  }

  public long queuedBytes() {
    return queuedBytes.get();
  }

  /**
   * Completes and syncs the queued commits; later ones fail with {@link ClosedException}. Stages returned by
   * {@link CommitTarget#makeRoom} must be completed, or the call does not return.
   */
  @Override
  public void close() {
    if (closing != null) return;
    CommitRequest last = CommitRequest.blocking(null);
    closing = last;
    Timer.Cancellable sync = nextSync;
    if (sync != null) sync.cancel();
    push(last);
    waitFor(last);
  }

  private void await(CommitRequest commit) {
    if (closing != null) throw closedException();
    push(commit);
    waitFor(commit);
    Throwable error = commit.error;
    if (error == null) return;
    // All commits of a group share the exception, so each thread throws its own copy.
    if (error instanceof DiskFullException e) throw new DiskFullException(String.valueOf(e.getMessage()), e);
    if (error instanceof ReadOnlyException e) throw new ReadOnlyException(String.valueOf(e.getMessage()), e);
    if (error instanceof RuntimeException e) throw e;
    if (error instanceof Error e) throw e;
    throw new IllegalStateException(error);
  }

  private void waitFor(CommitRequest commit) {
    boolean interrupted = false;
    while (!commit.done) {
      if (leading.compareAndSet(false, true)) {
        lead(commit);
      } else {
        LockSupport.park(this);
        interrupted |= Thread.interrupted();
      }
    }
    if (interrupted) Thread.currentThread().interrupt();
  }

  private void enqueueAsync(CommitRequest commit, CompletableFuture<?> future) {
    if (!admit(commit, future)) return;
    push(commit);
    if (!leading.compareAndSet(false, true)) return;
    if (pending == null && commit.next == null && writer.canRunInline(commit) && arrivals.compareAndSet(commit, null)) {
      // The only commit in the queue. The caller does not have the future yet, so it has no continuations.
      List<CommitRequest> completed = commitGroup(commit);
      if (completed == null) return;
      releaseLead();
      completeFutures(completed);
    } else {
      leadElsewhere();
    }
  }

  private boolean admit(CommitRequest commit, CompletableFuture<?> future) {
    if (closing != null) {
      future.completeExceptionally(closedException());
      return false;
    }
    long queued = queuedBytes.get();
    if (queued > 0 && queued + commit.bytes > maxQueuedBytes.getAsLong() && !commit.isBarrier()) {
      future.completeExceptionally(new BusyException("the write queue holds " + queued + " bytes, " + commit.bytes
          + " more would exceed its limit of " + maxQueuedBytes.getAsLong() + "; try again"));
      return false;
    }
    return true;
  }

  private void push(CommitRequest commit) {
    queuedBytes.addAndGet(commit.bytes);
    CommitRequest head;
    do {
      head = arrivals.get();
      commit.next = head;
    } while (!arrivals.compareAndSet(head, commit));
  }

  private void leadOnIo() {
    if (leading.compareAndSet(false, true)) leadElsewhere();
  }

  private void leadElsewhere() {
    execute(leaderExecutor, () -> lead(null));
  }

  /**
   * Runs the task on the caller's thread if the executor refuses it, which happens only after the store has stopped.
   */
  private static void execute(Executor threads, Runnable task) {
    try {
      threads.execute(task);
    } catch (RuntimeException | Error e) {
      task.run();
    }
  }

  /** Leads until the queue is empty. A thread with a commit of its own stops shortly after that one is done. */
  private void lead(@Nullable CommitRequest own) {
    long start = own == null ? 0 : nanos();
    List<CommitRequest> completed = List.of();
    do {
      CommitRequest group = takeGroup();
      if (group == null) break;
      // Do not delay these futures until after the next sync.
      completeFuturesOnIo(completed);
      completed = commitGroup(group);
      if (completed == null) return;
    } while (own == null || !own.done || nanos() - start < LEAD_NANOS);
    releaseLead();
    if (own == null) completeFutures(completed);
    else completeFuturesOnIo(completed);
  }

  private long nanos() {
    try {
      return environment.clock().nanos();
    } catch (RuntimeException | Error e) {
      wal.fail("reading the clock failed", e);
      return 0;
    }
  }

  /**
   * Commits a group. Returns the commits whose futures must be completed, or null if the group has to wait and a task
   * resumes the lead.
   */
  private @Nullable List<CommitRequest> commitGroup(CommitRequest group) {
    // Only records of a replicator: apply() may use the memtable during their sync.
    if (!group.hasBatch() && !containsClosing(group)) return writeOrStall(group);
    batchGroupActive = true;
    memtableLock.lock();
    try {
      return writeOrStall(group);
    } finally {
      batchGroupActive = false;
      memtableLock.unlock();
    }
  }

  private @Nullable List<CommitRequest> writeOrStall(CommitRequest group) {
    try {
      if (!stopped && wal.failure() == null) writer.admit(group);
      if (stallIfNeeded(group)) return null;
      writeGroup(group);
    } catch (RuntimeException | Error e) {
      // A group that was put back has no task that resumes it. It fails with the commits behind it.
      if (pending == group) pending = null;
      failAll(group, wal.fail("committing a group failed", e));
    }
    CommitRequest before = null;
    CommitRequest last = group;
    for (; last.next instanceof CommitRequest next; last = next) before = last;
    if (!(last.error instanceof NotReadyException notReady)) return completeGroup(group);
    last.rejoin();
    putBack(last);
    if (before != null) {
      before.next = null;
      completeFuturesOnIo(completeGroup(group));
    }
    notReady.ready().whenComplete((_, _) -> leadElsewhere());
    return null;
  }

  private boolean containsClosing(CommitRequest group) {
    for (CommitRequest c = group; c != null; c = c.next) if (c == closing) return true;
    return false;
  }

  /** Gives up the lead, and wakes a new leader if the queue is not empty. */
  private void releaseLead() {
    CommitRequest remaining = pending;
    leading.set(false);
    // A writer that published before the flag was cleared could not take the lead.
    if (remaining == null) remaining = arrivals.get();
    if (remaining == null) return;
    if (remaining.waiter != null) LockSupport.unpark(remaining.waiter);
    else leadOnIo();
  }

  /** Takes the next group, linked by {@code next}, oldest first. */
  private @Nullable CommitRequest takeGroup() {
    CommitRequest first = null;
    CommitRequest last = null;
    long bytes = 0;
    while (true) {
      if (pending == null) pending = reverse(arrivals.getAndSet(null));
      CommitRequest commit = pending;
      if (commit == null || (first != null && bytes + commit.bytes > GROUP_BYTES)) return first;
      pending = commit.next;
      commit.next = null;
      bytes += commit.bytes;
      if (last == null) first = commit;
      else last.next = commit;
      last = commit;
    }
  }

  private static @Nullable CommitRequest reverse(@Nullable CommitRequest newest) {
    CommitRequest oldest = null;
    while (newest != null) {
      CommitRequest before = newest.next;
      newest.next = oldest;
      oldest = newest;
      newest = before;
    }
    return oldest;
  }

  /**
   * Returns true if the group must wait. It is then back in the queue, and a task takes over the lead from this thread.
   */
  private boolean stallIfNeeded(CommitRequest group) {
    long bytes = 0;
    long throttledBytes = 0;
    for (CommitRequest c = group; c != null; c = c.next) {
      if (c.error != null) continue;
      if (c.batch != null) bytes += c.bytes;
      if (c.throttled) throttledBytes += c.bytes;
    }
    // A group that fails anyway needs no room.
    if (bytes == 0 || wal.failure() != null) return false;
    CompletionStage<?> room;
    try {
      room = target.makeRoom(bytes);
    } catch (RuntimeException e) {
      failAll(group, e);
      return false;
    }
    if (room != null) {
      stall(group);
      room.whenComplete((ignored, error) -> execute(leaderExecutor, () -> resume(error)));
      return true;
    }
    long delay = delayNanos(bytes - throttledBytes);
    if (delay == 0) {
      stalled = false;
      return false;
    }
    stall(group);
    environment.timer().schedule(Duration.ofNanos(Math.min(delay, DELAY_CHECK_NANOS)),
        this::leadElsewhere);
    return true;
  }

  private void stall(CommitRequest group) {
    if (!stalled) stalls.inc();
    stalled = true;
    putBack(group);
  }

  private void putBack(CommitRequest group) {
    CommitRequest last = group;
    while (last.next != null) last = last.next;
    last.next = pending;
    pending = group;
  }

  private void resume(@Nullable Throwable error) {
    CommitRequest group = error == null ? null : takeGroup();
    if (group != null && error != null) {
      failAll(group, error instanceof CompletionException e && e.getCause() != null ? e.getCause() : error);
      completeFuturesOnIo(completeGroup(group));
    }
    lead(null);
  }

  private long delayNanos(long bytes) {
    return debt.delayNanos(bytes, nanosPerByte());
  }

  private double nanosPerByte() {
    return closing == null && wal.failure() == null ? target.delayNanosPerByte() : 0;
  }

  private static void failAll(CommitRequest group, Throwable cause) {
    for (CommitRequest c = group; c != null; c = c.next) c.fail(cause);
  }

  private void writeGroup(CommitRequest group) {
    int size = 0;
    for (CommitRequest c = group; c != null; c = c.next) size++;
    groupSizes.update(size);
    writer.commit(group, stopped ? closedException() : null);
    if (policy == SyncPolicy.INTERVAL && wal.dirty() && wal.failure() == null && !syncScheduled) {
      syncScheduled = true;
      nextSync = environment.timer().schedule(interval, () -> {
        syncScheduled = false;
        // The last commit syncs everything.
        if (closing != null) return;
        wal.syncAhead();
        push(CommitRequest.sync());
        leadOnIo();
      });
    }
  }

  /** Wakes the threads that wait for the group. Returns the commits whose futures must be completed. */
  private List<CommitRequest> completeGroup(CommitRequest group) {
    List<CommitRequest> futures = List.of();
    CommitRequest c = group;
    while (c != null) {
      CommitRequest following = c.next;
      queuedBytes.addAndGet(-c.bytes);
      if (c == closing) stopped = true;
      if (c.onDone != null) {
        if (futures.isEmpty()) futures = new ArrayList<>();
        futures.add(c);
      }
      c.done = true;
      if (c.waiter != null && c.waiter != Thread.currentThread()) LockSupport.unpark(c.waiter);
      c = following;
    }
    return futures;
  }

  private void completeFuturesOnIo(List<CommitRequest> commits) {
    if (!commits.isEmpty()) execute(environment.io(), () -> completeFutures(commits));
  }

  private static void completeFutures(List<CommitRequest> commits) {
    for (CommitRequest commit : commits) if (commit.onDone != null) commit.onDone.complete(commit);
  }

  private static ClosedException closedException() {
    return new ClosedException("the store was closed");
  }
}

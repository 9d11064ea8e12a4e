package nokv.protocol.resp.server.execution;

import io.netty.channel.EventLoop;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;

/*
 * How waiting jobs become batches
 *
 * A running batch owns the keys of its jobs. A job starts a batch when its keys are free and no batch of its group is
 * on its way. So the jobs of a group gather during a commit, and the next batch takes them together (`fill`). A batch
 * that takes long, because of a lock or a slow script, holds its group for GATHER only; from then on just the jobs on
 * its keys wait. A job that takes all keys runs alone, and later jobs wait behind it.
 *
 * On a node, only long requests own single keys. All other jobs run as the writer, one batch at a time, which passes
 * over the jobs on those keys. The writer also passes a job that waits for long requests to end, since they need it
 * for their commits.
 *
 * Jobs that share a key wait for each other anyway, so they share a batch even if their groups differ. Such a batch
 * takes no jobs on other keys, which would then depend on further regions or on a script.
 *
 * On a cluster, the batches of different groups start together (`Wave`).
 *
 * No job waits without bound behind later ones. The queue is always in the order of arrival, also after a batch has
 * returned jobs unexecuted. A job that has to wait reserves its keys and slots against later ones. Later jobs may still
 * join a batch that has started, or run as the writer of a node, but that delays the oldest job by one batch only.
 *
 * Invariants:
 * - A key belongs to one batch at a time.
 * - While room must be made for data, only tasks start.
 */
/** Decides which jobs run when, and which share a commit. Thread-safe. */
final class WriteQueue {
  /** Requests on many elements that run at a time. Each may take a sixteenth of the heap before its guard acts. */
  static final int LARGE_SLOTS = 8;
  /** Far above the time of a commit: batches that overtake each other are smaller, which makes all of them slower. */
  private static final Duration GATHER = Duration.ofMillis(50);
  private static final long TIMER_SLACK_NANOS = 100_000;
  private static final Duration ROOM_CHECK = Duration.ofMillis(5);
  /** A batch has the deadline of its first job. Jobs that came this much later wait for the next one. */
  private static final long MAX_SPREAD_NANOS = 1_000_000_000;
  private static final Comparator<WriteJob> BY_TICKET = Comparator.comparingLong(job -> job.ticket);

  /** Jobs that run together, with their keys; null = all keys. */
  static final class Batch {
    final List<WriteJob> jobs = new ArrayList<>();
    final @Nullable Set<ByteString> keys;
    /** The group that gathers behind this batch, and since when; null = none does. */
    private @Nullable Object group;
    private long startNanos;
    private @Nullable Wave wave;
    private int slots;
    /** True if this large request has shared the heap with another. */
    volatile boolean crowded;

    private Batch(@Nullable Set<ByteString> keys) {
      this.keys = keys;
    }

    WriteJob first() {
      return jobs.getFirst();
    }
  }

  private final Environment environment;
  private final Clock clock;
  private final Consumer<List<Batch>> execute;
  private final BooleanSupplier mustWait;
  private final long maxBatchBytes;
  private final ArrayDeque<WriteJob> waiting = new ArrayDeque<>();
  private final Set<ByteString> owned = new HashSet<>();
  /** Keys of the jobs that a pass over the queue has left waiting so far. */
  private final Set<ByteString> reserved = new HashSet<>();
  /** The last running batch of each group. */
  private final Map<Object, Batch> newest = new HashMap<>();
  /** The last one; null = there was none. */
  private @Nullable Wave wave;
  private long nextTicket;
  private int running;
  /** The running batches that occupy slots. */
  private final List<Batch> large = new ArrayList<>();
  private boolean allOwned;
  /** The next look at the queue, and its time; null = none is planned. */
  private Timer.@Nullable Cancellable timer;
  private long timerNanos;
  /** The event loop of a gateway's last job; null = there was none. */
  private @Nullable EventLoop loop;

  /**
   * @param mustWait returns true while room must be made before more data are written
   * @param maxBatchBytes a batch takes no further jobs beyond this size
   * @param execute takes the batches that start because time has passed; must not block
   */
  WriteQueue(Environment environment, BooleanSupplier mustWait, long maxBatchBytes, Consumer<List<Batch>> execute) {
    this.environment = environment;
    this.clock = environment.clock();
    this.execute = execute;
    this.mustWait = mustWait;
    this.maxBatchBytes = maxBatchBytes;
  }

  /** Adds a job, and returns the batches that start now. */
  synchronized List<Batch> add(WriteJob job) {
    append(job);
    if (job.keys != null && job.plan == Plan.LOOP && job.pipeline != null) loop = job.pipeline.connection.eventLoop();
    if (job.group != null && wave != null && wave.onJob()) return start();
    boolean waits = allOwned || job.keys != null && !isFree(job.keys, Set.of()) || isGathering(job);
    return waits ? List.of() : start();
  }

  /**
   * Ends a batch, and returns those that start now.
   *
   * @param unexecuted jobs that keep their place
   * @param following jobs for the rest of its pipelines
   */
  synchronized List<Batch> finish(Batch batch, List<WriteJob> unexecuted, List<WriteJob> following) {
    running--;
    if (batch.slots > 0) large.remove(batch);
    if (batch.keys == null) allOwned = false;
    else batch.keys.forEach(owned::remove);
    if (batch.group != null) newest.remove(batch.group, batch);
    if (!unexecuted.isEmpty()) putBack(unexecuted);
    for (WriteJob job : following) append(job);
    int answered = batch.jobs.size() - unexecuted.size() - following.size();
    if (batch.wave != null) batch.wave.onBatchEnded(answered, clock.nanos());
    long holdNanos = batch.wave == null || wave == null ? 0 : wave.holdNanos(clock.nanos());
    if (holdNanos <= 0) return start();
    // A pass over the queue for each batch of a wave would be in vain.
    if (!waiting.isEmpty()) startLater(holdNanos);
    return List.of();
  }

  private void append(WriteJob job) {
    job.ticket = nextTicket++;
    waiting.add(job);
  }

  /** Returns jobs to their places. At the head, they would pass the older jobs that their batch has skipped. */
  private void putBack(List<WriteJob> jobs) {
    long last = Collections.max(jobs, BY_TICKET).ticket;
    var head = new ArrayList<>(jobs);
    while (!waiting.isEmpty() && waiting.getFirst().ticket < last) head.add(waiting.remove());
    head.sort(BY_TICKET);
    head.reversed().forEach(waiting::addFirst);
  }

  synchronized int size() {
    return waiting.size();
  }

  /** Looks at the queue again after a delay, because a job may be able to start by then. */
  private void startLater(long delayNanos) {
    long due = clock.nanos() + delayNanos;
    if (timer != null && due - timerNanos > -TIMER_SLACK_NANOS) return;
    if (timer != null) timer.cancel();
    timerNanos = due;
    Runnable look = () -> environment.failStop().run(WriteExecutor.PART, () -> execute.accept(onTimer()));
    try {
      timer = loop == null
          ? environment.timer().schedule(Duration.ofNanos(delayNanos), look)
          : on(loop, delayNanos, look);
    } catch (RejectedExecutionException e) { // the server has stopped
      timer = null;
    }
  }

  /** The timer of an event loop wakes no other thread. */
  private static Timer.Cancellable on(EventLoop loop, long delayNanos, Runnable work) {
    Future<?> scheduled = loop.schedule(work, delayNanos, TimeUnit.NANOSECONDS);
    return () -> scheduled.cancel(false);
  }

  private synchronized List<Batch> onTimer() {
    timer = null;
    return start();
  }

  /** Returns the batches that start now, each with its first job. */
  private List<Batch> start() {
    if (allOwned || waiting.isEmpty()) return List.of();
    boolean paused = mustWait.getAsBoolean();
    if (!paused && running == 0 && waiting.getFirst().keys == null) return List.of(begin(waiting.remove()));
    if (paused) startLater(ROOM_CHECK.toNanos());
    var started = new ArrayList<Batch>();
    boolean behindSweep = false;
    boolean lacksSlots = false;
    for (int left = waiting.size(); left > 0; left--) {
      WriteJob job = waiting.remove();
      if (paused && job.pipeline != null) {
        job.sinceNanos = clock.nanos(); // the store is not to blame for this wait
        waiting.add(job);
        continue;
      }
      lacksSlots |= job.slots > 0 && job.slots + large.stream().mapToInt(each -> each.slots).sum() > LARGE_SLOTS;
      if (!(lacksSlots && job.slots > 0) && canStart(job, behindSweep)) started.add(begin(job));
      else keep(job);
      behindSweep |= job.plan == Plan.EXCLUSIVE;
    }
    reserved.clear();
    return started;
  }

  private boolean canStart(WriteJob job, boolean behindSweep) {
    if (allOwned) return false;
    if (job.isWriter()) return avoidsLongRequests(job);
    return !behindSweep && (job.keys == null ? running == 0 : isFree(job.keys, Set.of()) && !isGathering(job));
  }

  private boolean avoidsLongRequests(WriteJob job) {
    return owned.isEmpty() || Collections.disjoint(owned, job.declaredKeys());
  }

  private Batch begin(WriteJob job) {
    var batch = new Batch(job.keys == null ? null : new HashSet<>());
    running++;
    batch.slots = job.slots;
    if (job.slots > 0) {
      large.add(batch);
      if (large.size() > 1) large.forEach(each -> each.crowded = true);
    }
    allOwned = job.keys == null;
    if (!allOwned && job.group != null) {
      batch.group = job.group;
      batch.startNanos = clock.nanos();
      newest.put(job.group, batch);
      if (wave == null || !wave.isOpen()) wave = new Wave();
      wave.addBatch();
      batch.wave = wave;
    }
    join(batch, job);
    return batch;
  }

  /** Adds waiting jobs to a batch that has not begun to execute. */
  synchronized void fill(Batch batch, Predicate<WriteJob> admits) {
    Object group = batch.first().group;
    Set<ByteString> keys = batch.keys;
    if (batch.wave != null) batch.wave.onExecuting(running, clock.nanos(), GATHER.toNanos());
    if (group == null) return;
    if (keys != null) take(batch, job -> job.keys != null && !Collections.disjoint(keys, job.keys) && admits.test(job));
    for (WriteJob job : batch.jobs) if (!group.equals(job.group)) return;
    take(batch, job -> group.equals(job.group) && admits.test(job));
  }

  private void take(Batch batch, Predicate<WriteJob> fits) {
    long bytes = 0;
    for (WriteJob job : batch.jobs) bytes += job.bytes;
    for (int left = waiting.size(); left > 0; left--) {
      WriteJob job = waiting.remove();
      if (bytes < maxBatchBytes && job.group != null && job.sinceNanos - batch.first().sinceNanos < MAX_SPREAD_NANOS
          && fits.test(job)
          && (batch.keys == null ? avoidsLongRequests(job) : job.keys != null && isFree(job.keys, batch.keys))) {
        join(batch, job);
        bytes += job.bytes;
      } else {
        keep(job);
      }
    }
    reserved.clear();
  }

  private void join(Batch batch, WriteJob job) {
    batch.jobs.add(job);
    if (batch.keys == null || job.keys == null) return;
    batch.keys.addAll(job.keys);
    owned.addAll(job.keys);
  }

  private void keep(WriteJob job) {
    waiting.add(job);
    // Nothing starts while all keys are owned, which spares the writer of a node collecting the keys of its jobs.
    if (!allOwned) reserved.addAll(job.declaredKeys());
  }

  private boolean isFree(Set<ByteString> keys, Set<ByteString> own) {
    for (ByteString key : keys) if ((owned.contains(key) || reserved.contains(key)) && !own.contains(key)) return false;
    return true;
  }

  private boolean isGathering(WriteJob job) {
    if (job.group == null || wave == null) return false;
    long now = clock.nanos();
    long nanos = wave.holdNanos(now);
    if (nanos <= 0 && newest.get(job.group) instanceof Batch last) nanos = last.startNanos + GATHER.toNanos() - now;
    if (nanos > 0) startLater(nanos);
    return nanos > 0;
  }
}

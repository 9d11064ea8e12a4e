package nokv.protocol.resp.server.execution;

import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.execution.WriteQueue.Batch;
import nokv.protocol.resp.server.gateways.KeyTurns;
import nokv.protocol.resp.server.statistics.RequestTimes;
import nokv.protocol.resp.server.statistics.RequestTimes.Stage;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.FailStop;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How commands that write are executed
 *
 * While a commit is on its way, the requests of all connections gather in the `WriteQueue`. The executor takes them as
 * one batch, which fetches, executes and commits once (`BatchRun`), hands back the replies and repeats. So under load
 * one sync or one round of raft serves all connections, also on one key, and a single connection waits only for its
 * own.
 *
 * A request that misses the memory leaves its batch, and joins the queue again when its data have come. A request that
 * takes long runs alone, and owns only the keys that it declares (`Planner`, docs/internals/pipeline.md).
 *
 * Where batches run at the same time (`StoreLocation`), the store's transactions make them atomic. Owning the declared
 * keys only avoids conflicts within this gateway, and `KeyTurns` those with others: a command that uses further keys
 * may be repeated. On a node, a long request executes beside the writer, and takes its place only to commit.
 *
 * Scripts and EXEC may take long, so they are batched only with each other or with commands on their keys, unless a
 * script was short so far or a transaction has few commands. FLUSHALL runs alone. Pipelines that only read
 * never come here.
 *
 * Invariants:
 * - A batch is complete before its transaction begins, so each request sees every write acknowledged before it came.
 * - A pipeline is in one job at a time: its requests are executed in order, and their replies are written in order.
 * - No reply is sent before the commit that covers it.
 * - A batch that has started ends with `finish`, or the node stops (`FailStop`).
 */
/** Executes commands that write: atomically, and those of one connection in order. Thread-safe. */
public final class WriteExecutor {
  private static final Logger LOG = LoggerFactory.getLogger(WriteExecutor.class);
  /** Names this class in the message of a {@link FailStop}. */
  static final String PART = "the writes of Redis clients";

  final StoreLocation location;
  final CommandRunner runner;
  final BlockedClients blocked;
  final KeyTurns turns;
  final WriteQueue queue;
  final WriteGate gate = new WriteGate();
  private final Executor io;
  private final Clock clock;
  private final FailStop failStop;
  private final Supplier<CommandBatch> batches;
  /** Reused by the batches that are the writer of a node. */
  private final CommandBatch writer;
  /** Lets one long request at a time queue for the writer, so that a shared batch comes between two large commits. */
  private final ReentrantLock longCommits = new ReentrantLock(true);
  private final Map<EventLoop, LoopSteps> loops = new ConcurrentHashMap<>();
  private final Function<EventLoop, LoopSteps> newLoop;

  /** @param mustWait returns true while tasks between the commands must make room before more data are written */
  public WriteExecutor(StoreLocation location, CommandRunner runner, BlockedClients blocked, KeyTurns turns,
      Supplier<CommandBatch> batches, BooleanSupplier mustWait) {
    Environment environment = runner.context().environment();
    this.location = location;
    this.runner = runner;
    this.blocked = blocked;
    this.turns = turns;
    this.failStop = environment.failStop();
    this.io = environment.io();
    this.clock = environment.clock();
    this.batches = batches;
    this.writer = batches.get();
    this.newLoop = loop -> new LoopSteps(loop, location.store(), failStop);
    this.queue = new WriteQueue(environment, mustWait, location.limits().bytes(), started -> start(started, null));
  }

  /**
   * Executes a pipeline from {@link Pipeline#next} on and hands it back to its connection, unless a command in it
   * blocks.
   */
  public void submit(Pipeline pipeline) {
    if (pipeline.isStopped()) {
      gate.leave(pipeline);
      pipeline.connection.onExecuted(pipeline);
      return;
    }
    Deferral deferral = pipeline.prepared == null ? null : new Deferral(pipeline.next, Deferral.Cause.PREPARATION);
    if (newJob(pipeline, deferral, clock.nanos()) instanceof WriteJob job) add(job);
  }

  /** Returns the job for the next requests of a pipeline; null = they cannot be planned, and the pipeline has ended. */
  private @Nullable WriteJob newJob(Pipeline pipeline, @Nullable Deferral deferral, long sinceNanos) {
    try {
      return new WriteJob(pipeline, location, deferral, sinceNanos);
    } catch (RuntimeException | Error e) {
      gate.leave(pipeline);
      pipeline.connection.closeAfterDefect(e);
      pipeline.abandon();
      return null;
    }
  }

  /** Executes the commands that wait for a key again, because the key may have been written. */
  public void retryBlocked(ByteString key) {
    // WAIT blocks on the empty string, which is no encoded key.
    List<ByteString> keys = key.bytes().length == 0
        ? List.of()
        : List.of(new ByteString(RedisKey.userKey(key.bytes())));
    var job = new WriteJob(null, Plan.BATCH, keys, location);
    job.awaitedKey = key;
    // Until this job runs, no further one is added for the key.
    failStop.run(PART, () -> {
      job.sinceNanos = clock.nanos();
      add(job);
    });
  }

  /**
   * Runs a short task while no command on these keys is being executed or waits for its commit. On a node, no other
   * command commits meanwhile either.
   *
   * @param keys as clients name them
   */
  public void runBetweenCommands(List<ByteString> keys, Runnable task) {
    add(new WriteJob(task, Plan.BATCH, keys, location));
  }

  /** Runs a short task while no command at all is being executed or waits for its commit. */
  public void runAlone(Runnable task) {
    add(new WriteJob(task, Plan.EXCLUSIVE, List.of(), location));
  }

  /** Waits until the commands that are being executed now have been committed. Not for threads that execute some. */
  public void awaitCommits() {
    Stages.await(Stages.on(this::runAlone, () -> true));
  }

  /** Runs a part of a long request as the writer of a node. Blocks. */
  void runAsWriter(Runnable part) {
    longCommits.lock();
    try {
      Stages.await(Stages.on(task -> runBetweenCommands(List.of(), task), () -> {
        part.run();
        return true;
      }));
    } finally {
      longCommits.unlock();
    }
  }

  /** Returns the number of pipelines and tasks that wait for their turn. */
  public int waiting() {
    return queue.size();
  }

  private void add(WriteJob job) {
    try {
      start(queue.add(job), null);
    } catch (RuntimeException | Error e) {
      failStop.onFailure(PART, e);
      throw e;
    }
  }

  /**
   * Starts batches from any thread. The prompt ones share an event loop, and with it their messages. They run after the
   * loop has read from all its ready connections, so that they cover these without waking another thread.
   *
   * @param current the loop of this thread; null = that of the first batch's connection
   */
  void start(List<Batch> started, @Nullable LoopSteps current) {
    if (started.isEmpty()) return;
    LoopSteps shared = current;
    var prompt = new ArrayList<Batch>(started.size());
    for (Batch batch : started) {
      if (batch.first().plan == Plan.LOOP && batch.first().pipeline instanceof Pipeline pipeline) {
        if (shared == null) shared = loops.computeIfAbsent(pipeline.connection.eventLoop(), newLoop);
        prompt.add(batch);
      } else {
        continueOnTask(() -> runOnTask(batch));
      }
    }
    if (shared instanceof LoopSteps loop && !prompt.isEmpty()) {
      loop.add(() -> prompt.forEach(batch -> newRun(batch).runOn(loop)));
    }
  }

  /** Ends a batch on a task, which then goes on with the batches that start, unless an event loop can. */
  void continueOnTask(Supplier<List<Batch>> rest) {
    io.execute(() -> {
      List<Batch> next = rest.get();
      while (!next.isEmpty() && next.getFirst().first().plan != Plan.LOOP) {
        start(next.subList(1, next.size()), null);
        next = runOnTask(next.getFirst());
      }
      start(next, null);
    });
  }

  private BatchRun newRun(Batch batch) {
    return new BatchRun(this, batch, batch.first().isWriter() ? writer : batches.get());
  }

  private List<Batch> runOnTask(Batch batch) {
    Runnable task = batch.first().task;
    if (task == null) return newRun(batch).runOnTask();
    try {
      task.run();
    } catch (RuntimeException | Error e) {
      LOG.error("a task between commands failed", e);
    }
    return queue.finish(batch, List.of(), List.of());
  }

  /**
   * Hands the pipelines of a batch on, and returns the batches that start now.
   *
   * @param executed false = the batch has failed without an effect; each job runs again alone, for its own error
   * @param shortened the deadline, if a request has timed out
   */
  List<Batch> finish(Batch batch, List<PipelineSlice> slices, boolean executed, @Nullable RequestDeadline shortened) {
    var unexecuted = new ArrayList<WriteJob>(0);
    var following = new ArrayList<WriteJob>(0);
    var fetching = new ArrayList<WriteJob>(0);
    var answered = new ArrayList<Pipeline>(slices.size());
    for (int i = 0; i < slices.size(); i++) {
      PipelineSlice slice = slices.get(i);
      if (!executed) {
        batch.jobs.get(i).isolate();
        unexecuted.add(batch.jobs.get(i));
        continue;
      }
      slice.pipeline.next = slice.to;
      slice.pipeline.prepared = null;
      if (slice.waiter != null || slice.pipeline.isStopped() || slice.preparation != null) gate.leave(slice.pipeline);
      if (slice.waiter != null) {
        slice.pipeline.times.enter(Stage.CLIENT, clock.nanos());
        blocked.startWait(slice.waiter);
      } else if (slice.pipeline.isStopped()) {
        answered.add(slice.pipeline);
      } else if (slice.preparation != null) {
        slice.pipeline.times.enter(Stage.EXECUTE, clock.nanos());
        blocked.prepare(slice.pipeline, slice.preparation);
      } else {
        boolean begun = slice.to > slice.from;
        WriteJob rest = newJob(slice.pipeline, slice.deferral, begun ? clock.nanos() : slice.sinceNanos);
        if (rest == null) continue;
        rest.ticket = batch.jobs.get(i).ticket;
        rest.shortenedDeadline = shortened;
        if (shortened != null) rest.isolate();
        (rest.fetch() != null ? fetching : begun ? following : unexecuted).add(rest);
      }
    }
    List<Batch> started = queue.finish(batch, unexecuted, following);
    for (Pipeline pipeline : answered) pipeline.connection.onExecuted(pipeline);
    fetching.forEach(this::addAfterFetch);
    return started;
  }

  private void addAfterFetch(WriteJob job) {
    RequestTimes times = Objects.requireNonNull(job.pipeline).times;
    times.enter(Stage.FETCH, clock.nanos());
    Objects.requireNonNull(job.fetch()).whenComplete(failStop.guard(PART, (data, failure) -> {
      times.enter(Stage.QUEUE, clock.nanos());
      add(job);
    }));
  }
}

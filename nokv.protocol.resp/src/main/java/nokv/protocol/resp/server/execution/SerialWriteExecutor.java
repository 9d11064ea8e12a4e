package nokv.protocol.resp.server.execution;

import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How commands are executed if the store belongs to this frontend alone
 *
 * All writes are serial, as in Redis. Pipelines wait in one queue; adding to an idle queue starts its processing. The
 * executor takes the waiting pipelines, executes them as one batch (see `CommandBatch`), commits once, hands back
 * the replies and repeats. While a commit syncs, the next batch gathers. So under load one sync serves all connections,
 * and a single connection waits only for its own.
 *
 * There are two modes. A turn is a task on the event loop that started the processing. It runs after the loop has read
 * from all its ready connections, so that one batch covers them without waking another thread. A turn never blocks: the
 * commit is asynchronous, and the next turn starts on its completion. Only prompt pipelines can run this way. For all
 * others, for blocked requests and after failures, the processing moves to a separate task (`run`), which may block and
 * also handles everything else in the queue. When the queue is empty, the next pipeline starts a new turn.
 *
 * Scripts and EXEC may take long, so they are batched only with each other and do not delay other commands, unless a
 * script was short so far, or a transaction has few commands: those are treated like any other command. The requests
 * between two scripts of a pipeline are part of that batch, so that a pipeline of scripts is one commit. WATCH
 * and FLUSHALL run in a batch of their own. Pipelines that only read never come here.
 *
 * Invariants:
 * - Only one thread at a time processes the queue; it owns `pipelines` and `slices`.
 * - The requests of a pipeline are executed in order, and their replies are written in order.
 * - No reply is sent before the commit that covers it.
 */
public final class SerialWriteExecutor implements WriteExecutor {
  /** A batch takes no further pipelines beyond this size. */
  private static final long MAX_BATCH_BYTES = 4 << 20;
  /** How long the end of a wait can go unnoticed if no task ends it. */
  private static final long MAX_WAIT_MILLIS = 10;

  private final Executor io;
  private final BlockedClients blocked;
  private final CommandBatch batch;
  private final BooleanSupplier mustWait;
  private final Queue<Pipeline> queue = new ConcurrentLinkedQueue<>();
  /** Tasks to run between two batches. */
  private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();
  private final AtomicBoolean active = new AtomicBoolean();
  private final List<Pipeline> pipelines = new ArrayList<>();
  private final List<CommandBatch.PipelineSlice> slices = new ArrayList<>();

  /** @param mustWait returns true while tasks between the commands must make room before more data are written */
  public SerialWriteExecutor(Executor io, BlockedClients blocked, CommandBatch batch, BooleanSupplier mustWait) {
    this.io = io;
    this.blocked = blocked;
    this.batch = batch;
    this.mustWait = mustWait;
  }

  @Override
  public void submit(Pipeline pipeline) {
    queue.add(pipeline);
    if (!active.compareAndSet(false, true)) return;
    EventLoop loop = pipeline.connection.eventLoop();
    if (loop.inEventLoop()) loop.execute(() -> runTurn(loop));
    else io.execute(this::run);
  }

  @Override
  public void retryBlocked(ByteString key) {
    runBetweenCommands(List.of(key), () -> batch.serveWaitersOf(key, () -> {}));
  }

  @Override
  public void runBetweenCommands(List<ByteString> keys, Runnable task) {
    tasks.add(task);
    if (active.compareAndSet(false, true)) io.execute(this::run);
  }

  @Override
  public void awaitCommits() {
    var done = new CompletableFuture<Boolean>();
    runBetweenCommands(List.of(), () -> done.complete(true));
    done.join();
  }

  private boolean isIdle() {
    return queue.isEmpty() && tasks.isEmpty();
  }

  /** Returns true if the queue is empty and its processing has stopped; otherwise the caller must continue. */
  private boolean stopIfIdle() {
    if (!isIdle()) return false;
    active.set(false);
    return isIdle() || !active.compareAndSet(false, true);
  }

  private void takePipelines(boolean promptOnly) {
    pipelines.clear();
    long bytes = 0;
    for (Pipeline pipeline; bytes < MAX_BATCH_BYTES && (pipeline = queue.peek()) != null
        && (pipeline.isPrompt() || !promptOnly); bytes += pipeline.bytes()) {
      pipelines.add(queue.remove());
    }
  }

  private void handBack() {
    for (Pipeline done : pipelines) done.connection.onExecuted(done);
    pipelines.clear();
    slices.clear(); // may hold large requests, and the next batch may come late
  }

  // Turns on an event loop

  private void runTurn(EventLoop loop) {
    if (tasks.isEmpty() && !mustWait.getAsBoolean()) takePipelines(true);
    if (pipelines.isEmpty()) {
      io.execute(this::run);
      return;
    }
    slices.clear();
    for (Pipeline pipeline : pipelines)
      slices.add(new CommandBatch.PipelineSlice(pipeline, pipeline.next, pipeline.requests.size()));
    CompletionStage<Long> commit;
    try {
      commit = batch.beginOnLoop(slices);
    } catch (RuntimeException | Error e) {
      io.execute(() -> recover(e));
      return;
    }
    commit.whenComplete((version, failure) -> {
      if (loop.inEventLoop()) {
        onCommitted(loop, failure);
        return;
      }
      try {
        loop.execute(() -> onCommitted(loop, failure));
      } catch (RejectedExecutionException e) { // the server has stopped
        onCommitted(loop, failure);
      }
    });
  }

  private void onCommitted(EventLoop loop, @Nullable Throwable failure) {
    if (failure != null) {
      io.execute(() -> recover(failure));
      return;
    }
    batch.settle();
    for (CommandBatch.PipelineSlice slice : slices) slice.pipeline.next = slice.to;
    handBack();
    if (!stopIfIdle()) loop.execute(() -> runTurn(loop));
  }

  // Processing on a separate task

  /** Recovers from a failed turn. */
  private void recover(Throwable failure) {
    batch.recover(slices, Stages.cause(failure));
    for (CommandBatch.PipelineSlice slice : slices) slice.pipeline.next = slice.to;
    handBack();
    run();
  }

  private void run() {
    do {
      runTasks();
      for (takePipelines(false); !pipelines.isEmpty(); takePipelines(false)) {
        executeAll();
        handBack();
        runTasks();
      }
    } while (!stopIfIdle());
  }

  /**
   * Runs the waiting tasks between any two batches, so that a busy queue does not starve blocked requests, and waits for
   * more while they must make room. Those that they add wait for the next batch, so that they do not starve the queue.
   */
  private void runTasks() {
    try {
      for (int left = tasks.size(); left > 0 || mustWait.getAsBoolean(); left--) {
        Runnable task = mustWait.getAsBoolean() ? tasks.poll(MAX_WAIT_MILLIS, TimeUnit.MILLISECONDS) : tasks.poll();
        if (task != null) task.run();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the server stops
    }
  }

  /**
   * Adds the next requests of all pipelines whose access is at least {@code from} and below {@code to}. Requests that
   * may run together with a script are taken after it.
   */
  private void gatherSlices(Access from, Access to) {
    for (Pipeline pipeline : pipelines) {
      if (pipeline.isStopped() || pipeline.nextAccess().compareTo(from) < 0
          || pipeline.nextAccess().compareTo(to) >= 0) {
        continue;
      }
      slices.add(new CommandBatch.PipelineSlice(pipeline, pipeline.next, pipeline.endBefore(to)));
    }
  }

  private void gatherExclusive() {
    for (Pipeline pipeline : pipelines) {
      if (pipeline.isStopped()) continue;
      slices.add(new CommandBatch.PipelineSlice(pipeline, pipeline.next, pipeline.next + 1));
      return;
    }
  }

  /**
   * Executes the pipelines. Those with a blocked request are removed from the list; they then belong to
   * {@link BlockedClients}.
   */
  private void executeAll() {
    while (true) {
      slices.clear();
      gatherSlices(Access.NONE, Access.SCRIPT);
      if (slices.isEmpty()) gatherSlices(Access.SCRIPT, Access.ALONE);
      if (slices.isEmpty()) gatherExclusive();
      if (slices.isEmpty()) return;
      batch.execute(slices);
      for (CommandBatch.PipelineSlice slice : slices) {
        slice.pipeline.next = slice.to;
        if (slice.waiter == null) continue;
        pipelines.remove(slice.pipeline);
        blocked.startWait(slice.waiter);
      }
    }
  }
}

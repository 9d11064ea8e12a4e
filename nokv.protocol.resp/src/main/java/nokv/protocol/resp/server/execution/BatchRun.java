package nokv.protocol.resp.server.execution;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.ConflictException;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.server.execution.WriteQueue.Batch;
import nokv.protocol.resp.server.gateways.KeyTurns;
import nokv.protocol.resp.server.statistics.RequestTimes.Stage;
import nokv.protocol.resp.wire.ByteString;
import nokv.runtime.fetch.FetchWaits;
import nokv.spi.internal.RerunException;
import nokv.spi.internal.RerunException.Reason;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a batch passes the stages
 *
 * Each attempt is begin, fetch, execute, commit and settle (`CommandBatch`). On an event loop, a stage that is not
 * complete at once frees the loop until it is. On a task, the same stages block. After a failure on a loop, a task
 * continues.
 *
 * After a conflict nothing has been written. Commands depend only on their request and the store, so the whole batch is
 * executed again. After any other failure (disk full, too large) the jobs go back to the queue, and the requests of a
 * single job are executed one by one, so that each gets its own reply. If the outcome is unknown, all requests that
 * depend on the batch get that error, and nothing is retried. A script whose read hangs ends its batch without an
 * effect, and runs again alone when the answer has come (`RerunException`).
 *
 * A defect, including an `Error`, becomes the reply of the command that caused it; a dead thread would block its
 * connections.
 */
/** Takes one batch through its stages, as often as it needs. Used by one thread at a time. */
final class BatchRun {
  private static final int MAX_ATTEMPTS = 100;
  /** After so many conflicts, a long request of a node holds the writer for a whole attempt, which then succeeds. */
  private static final int MAX_CONFLICTS_BESIDE_WRITER = 2;
  /** Far above a round trip under load, when batches are needed most. */
  private static final Duration FETCH_TIMEOUT = Duration.ofMillis(250);
  private static final long MIN_BACKOFF_MICROS = 200;
  private static final long MAX_BACKOFF_MICROS = 20_000;

  private final WriteExecutor executor;
  private final StoreLocation location;
  private final CommandRunner runner;
  private final Batch batch;
  private final CommandBatch commands;
  private final RequestDeadline deadline;
  private List<PipelineSlice> slices = List.of();

  BatchRun(WriteExecutor executor, Batch batch, CommandBatch commands) {
    this.executor = executor;
    this.location = executor.location;
    this.runner = executor.runner;
    this.batch = batch;
    this.commands = commands;
    WriteJob first = batch.first();
    this.deadline = first.shortenedDeadline != null
        ? first.shortenedDeadline
        : RequestDeadline.since(runner.context().clock(), first.sinceNanos);
  }

  private Set<ByteString> keys() {
    return batch.keys == null ? Set.of() : batch.keys;
  }

  /** Returns true if no other gateway claims a key of the job. Otherwise its whole batch would wait. */
  private boolean isQuiet(WriteJob job) {
    return job.keys == null || executor.turns.isQuiet(job.keys);
  }

  private void fill(Predicate<WriteJob> admits) {
    executor.queue.fill(batch, admits);
    slices = new ArrayList<>(batch.jobs.size());
    for (WriteJob job : batch.jobs) slices.add(job.slice());
  }

  private void enter(Stage stage) {
    long now = runner.context().clock().nanos();
    for (PipelineSlice slice : slices) slice.pipeline.times.enter(stage, now);
  }

  private List<Batch> finish(boolean executed) {
    enter(Stage.QUEUE);
    return executor.finish(batch, slices, executed, deadline.isShortened() ? deadline : null);
  }

  // On an event loop

  void runOn(LoopSteps loop) {
    if (isQuiet(batch.first())) {
      fill(job -> job.plan == Plan.LOOP && isQuiet(job));
      begin(loop);
    } else {
      executor.continueOnTask(this::runOnTask);
    }
  }

  private void begin(LoopSteps loop) {
    if (!location.isCurrent()) enter(Stage.FETCH);
    step(loop, () -> commands.begin(slices, Plan.LOOP),
        () -> step(loop, () -> unlessLate(commands.fetchRecords()),
            () -> step(loop, () -> unlessLate(commands.fetchElements()),
                () -> execute(loop))));
  }

  /** The keys of a gateway's batch arrive together. If the leader's disk delays them, the batch is dissolved. */
  private CompletionStage<?> unlessLate(CompletionStage<?> fetch) {
    if (slices.size() == 1 || keys().size() <= 1 || fetch.toCompletableFuture().isDone()) return fetch;
    CompletableFuture<?> limited = fetch.toCompletableFuture().copy();
    var timeout = runner.context().environment().timer()
        .schedule(FETCH_TIMEOUT, () -> limited.completeExceptionally(new RerunException(Reason.LATE_READ, fetch)));
    return limited.whenComplete((data, failure) -> timeout.cancel());
  }

  private void execute(LoopSteps loop) {
    enter(Stage.EXECUTE);
    try {
      if (!inTime(commands::execute)) {
        commands.rewind();
        loop.add(() -> begin(loop));
        return;
      }
    } catch (RuntimeException | Error e) {
      recoverOnTask(e);
      return;
    }
    enter(Stage.COMMIT);
    step(loop, () -> commands.commit(writes -> loop.write(writes, deadline)), () -> reply(loop));
  }

  private void reply(LoopSteps loop) {
    try {
      commands.settle();
    } catch (RuntimeException | Error e) {
      recoverOnTask(e);
      return;
    }
    executor.start(finish(true), loop);
  }

  private void step(LoopSteps loop, Supplier<CompletionStage<?>> stage, Runnable next) {
    CompletableFuture<?> done;
    try {
      done = inTime(stage).toCompletableFuture();
    } catch (RuntimeException | Error e) {
      done = CompletableFuture.failedFuture(e);
    }
    if (done.isDone() && !done.isCompletedExceptionally()) {
      next.run();
      return;
    }
    var _ = done.whenComplete((result, failure) -> loop.add(failure == null ? next : () -> recoverOnTask(failure)));
  }

  private <T> T inTime(Supplier<T> work) {
    return location.inTime(deadline, work);
  }

  private void recoverOnTask(Throwable failure) {
    executor.continueOnTask(() -> finish(inTime(() -> {
      Throwable cause = undo(Stages.cause(failure));
      try (KeyTurns.Turn turn = executor.turns.begin(keys(), false)) {
        return recover(slices, cause, turn);
      }
    })));
  }

  // On a task

  /** Runs the batch to its end, and returns the batches that start then. Blocks. */
  List<Batch> runOnTask() {
    return finish(inTime(() -> {
      try (KeyTurns.Turn turn = executor.turns.begin(keys(), batch.first().plan == Plan.ALONE)) {
        // The next wave must not wait for the claims of other gateways.
        if (!isQuiet(batch.first())) executor.queue.fill(batch, job -> false);
        turn.await();
        if (batch.first().awaitedKey instanceof ByteString key) {
          serveWaitersOf(key, turn);
          return true;
        }
        fill(job -> isQuiet(job) || job.keys != null && keys().containsAll(job.keys));
        return recover(slices, attempt(slices, 0), turn);
      }
    }));
  }

  /** Makes one attempt, and returns its failure after undoing it; null = it has succeeded. */
  private @Nullable Throwable attempt(List<PipelineSlice> part, int conflicts) {
    boolean besideWriter = location.hasWriter() && batch.keys != null;
    try {
      if (!besideWriter) {
        execute(part);
        commit();
      } else if (conflicts < MAX_CONFLICTS_BESIDE_WRITER) {
        execute(part);
        executor.runAsWriter(this::commit);
      } else {
        executor.runAsWriter(() -> {
          execute(part);
          commit();
        });
      }
      return null;
    } catch (RuntimeException | Error e) {
      return undo(e);
    }
  }

  private void execute(List<PipelineSlice> part) {
    Plan plan = batch.first().plan.onTask();
    var waits = new FetchWaits(() -> enter(Stage.FETCH), () -> enter(Stage.EXECUTE));
    while (true) {
      enter(Stage.FETCH);
      Stages.await(commands.begin(part, plan));
      commands.fetch();
      enter(Stage.EXECUTE);
      if (waits.observe(commands::execute)) break;
      commands.rewind();
    }
    enter(Stage.QUEUE);
  }

  private void commit() {
    enter(Stage.COMMIT);
    Stages.await(commands.commit(location.store()::writeAsync));
    commands.settle();
  }

  private Throwable undo(Throwable failure) {
    enter(Stage.QUEUE);
    if (failure instanceof OutcomeUnknownException unknown) commands.waiters.failServed(unknown);
    commands.rewind();
    return failure;
  }

  /**
   * Repeats a failed attempt as long as that may help, and otherwise replies the error.
   *
   * @return false if the jobs go back to the queue, without an effect or a reply
   */
  private boolean recover(List<PipelineSlice> part, @Nullable Throwable first, KeyTurns.Turn turn) {
    Throwable failure = first;
    for (int attempts = 1, conflicts = 0; failure != null; attempts++) {
      if (attempts >= MAX_ATTEMPTS) return giveUp(part, failure, turn);
      if (failure instanceof RerunException rerun && rerun.reason() == Reason.LATE_READ) {
        if (part.size() > 1) return false;
        commands.doubleReadTimeout();
        // The read may have found its transaction rolled back. If the store is closed, the next attempt says so.
        failure = Stages.await(rerun.fetch().handle((read, error) -> Optional.ofNullable(error))).map(Stages::cause)
            .filter(cause -> !(cause instanceof ClosedException)).orElse(null);
        if (failure != null) continue;
      } else if (!(failure instanceof RerunException)) {
        RequestDeadline.onFailure(failure);
        if (!(failure instanceof ConflictException || failure instanceof BusyException)) {
          return giveUp(part, failure, turn);
        }
        // A long claim would hold the jobs on other keys, too.
        if (part.size() > 1 && keys().size() > 1 && executor.turns.isClaimedForLong(keys())) return false;
        afterConflict(failure, ++conflicts, turn);
        if (failure instanceof ConflictException && turn.isTooSlowToWin()) {
          return giveUp(part, new ConflictException("a command that scans keys or uses over 1,000 may hold other "
              + "writers for 5 s, but this one takes longer; split it, or scan outside the script or transaction"),
              turn);
        }
      }
      failure = attempt(part, conflicts);
    }
    return true;
  }

  /** Waits for the turn at other gateways, and a random time up to a limit that doubles with each conflict. */
  private void afterConflict(Throwable conflict, int conflicts, KeyTurns.Turn turn) {
    runner.metrics().conflicts.inc();
    if (conflict instanceof ConflictException) turn.onAttemptLost();
    // A long request that keeps losing against the writer takes its place, and needs no turn.
    if (!location.hasWriter()) turn.onConflict(commands.usedKeys());
    else if (conflict instanceof ConflictException) return;
    long limit = Math.min(MIN_BACKOFF_MICROS << Math.min(conflicts, 10), MAX_BACKOFF_MICROS);
    Stages.await(runner.context().environment().timer()
        .completeAfter(Duration.ofNanos(Math.floorMod(runner.context().random(), limit * 1000)))
        .exceptionally(closed -> null)); // then the next attempt fails, which has a reply
  }

  private boolean giveUp(List<PipelineSlice> part, Throwable cause, KeyTurns.Turn turn) {
    boolean unknown = cause instanceof OutcomeUnknownException;
    if (part.size() > 1 && !unknown) return false;
    if (cause instanceof HeapGuard.ExhaustedException && batch.crowded) {
      batch.first().slots = WriteQueue.LARGE_SLOTS; // it may fit without the others
      return false;
    }
    NoKVException failure = runner.toFailure(cause);
    commands.onGivenUp(failure);
    if (!unknown && part.getFirst().requests().size() > 1) {
      executeSingly(part.getFirst(), turn);
      return true;
    }
    for (PipelineSlice slice : part) commands.replyFailure(slice, failure);
    return true;
  }

  private void executeSingly(PipelineSlice slice, KeyTurns.Turn turn) {
    slice.to = slice.from;
    for (int i = slice.from; i < slice.end && slice.to == i && !slice.pipeline.isStopped(); i++) {
      var each = new PipelineSlice(slice.pipeline, i, i + 1, slice.sinceNanos, slice.deferral);
      recover(List.of(each), attempt(List.of(each), 0), turn);
      slice.to = each.to;
      slice.waiter = each.waiter;
      slice.preparation = each.preparation;
      slice.deferral = each.deferral;
    }
  }

  /**
   * Serves the requests blocked on a key that was written outside of a batch. While the store is unavailable they keep
   * waiting, and another attempt follows: there may be no further write to trigger it.
   */
  private void serveWaitersOf(ByteString key, KeyTurns.Turn turn) {
    for (int conflicts = 0; conflicts < MAX_ATTEMPTS; conflicts++) {
      if (!executor.blocked.beginRetry(key)) return;
      if (executor.gate.isClosed() && executor.blocked.hasWriters(key)) break; // until CLIENT PAUSE ends
      try {
        commands.executeWaitersOf(key);
        commit();
        return;
      } catch (ConflictException | BusyException e) {
        RequestDeadline.onFailure(e);
        commands.rewind();
        afterConflict(e, conflicts, turn);
      } catch (UnavailableException e) {
        commands.rewind();
        break;
      } catch (RuntimeException | Error e) {
        NoKVException failure = runner.toFailure(e);
        boolean served = commands.waiters.failServed(failure);
        commands.rewind();
        commands.onGivenUp(failure);
        if (!served) return;
        break; // the waiters behind them were not executed
      }
    }
    executor.blocked.retryLater(key);
  }
}

package nokv.protocol.resp.server.execution;

import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.KvStore;
import nokv.api.OutcomeUnknownException;
import nokv.api.WriteBatch;
import nokv.runtime.commit.BatchWriter;
import nokv.spi.FailStop;
import nokv.spi.txn.LoopScope;
import nokv.spi.txn.RequestDeadline;

/**
 * Runs the steps of batches on one event loop. Those that are due together run in one {@link LoopScope} and commit
 * their blind writes in one call, so that they take one request for timestamps and one to each store. Thread-safe.
 */
final class LoopSteps {
  /** Steps after which the loop reads from its connections again. */
  private static final int MAX_STEPS = 256;

  private final LoopScope scope = new LoopScope();
  private final EventLoop loop;
  private final Queue<Runnable> due = new ConcurrentLinkedQueue<>();
  private final AtomicBoolean scheduled = new AtomicBoolean();
  private final KvStore store;
  private final FailStop failStop;
  /** The blind writes of the current steps, and their outcomes. Confined to the loop. */
  private final List<BatchWriter.Commit> commits = new ArrayList<>();
  private final List<CompletableFuture<Long>> outcomes = new ArrayList<>();

  LoopSteps(EventLoop loop, KvStore store, FailStop failStop) {
    this.failStop = failStop;
    this.loop = loop;
    this.store = store;
  }

  /** Commits the blind writes of a step, independently of those of other steps. */
  CompletionStage<Long> write(WriteBatch writes, RequestDeadline deadline) {
    if (!(store instanceof BatchWriter)) return store.writeAsync(writes);
    commits.add(new BatchWriter.Commit(writes, deadline));
    outcomes.add(new CompletableFuture<>());
    return outcomes.getLast();
  }

  private void sendCommits() {
    if (commits.isEmpty()) return;
    try {
      List<CompletionStage<Long>> results = ((BatchWriter) store).writeEach(List.copyOf(commits));
      for (int i = 0; i < results.size(); i++) {
        CompletableFuture<Long> outcome = outcomes.get(i);
        results.get(i).whenComplete((version, failure) -> {
          if (failure == null) outcome.complete(version);
          else outcome.completeExceptionally(failure);
        });
      }
    } catch (RuntimeException | Error e) {
      var unknown = new OutcomeUnknownException("internal error: " + e, e);
      outcomes.forEach(outcome -> outcome.completeExceptionally(unknown));
    }
    commits.clear();
    outcomes.clear();
  }

  /** @param step stops the node if it throws */
  void add(Runnable step) {
    due.add(step);
    schedule();
  }

  private void schedule() {
    if (!scheduled.compareAndSet(false, true)) return;
    try {
      loop.execute(this::runDue);
    } catch (RejectedExecutionException e) { // the server has stopped
      runDue();
    }
  }

  private void runDue() {
    try {
      scope.run(() -> {
        Runnable step;
        for (int left = MAX_STEPS; left > 0 && (step = due.poll()) != null; left--) step.run();
        sendCommits();
      });
    } catch (RuntimeException | Error e) {
      failStop.onFailure(WriteExecutor.PART, e);
    } finally {
      scheduled.set(false);
      if (!due.isEmpty()) schedule();
    }
  }
}

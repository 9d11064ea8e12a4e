package nokv.raftstore.txn.client;

import java.time.Duration;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import nokv.api.BusyException;
import nokv.api.UnavailableException;
import nokv.raftstore.client.Router;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.LockInfo;
import nokv.raftstore.txn.server.LocalReader;
import nokv.raftstore.txn.server.Timestamps;
import nokv.spi.Environment;
import nokv.spi.FailStop;
import nokv.spi.Oracle;
import nokv.spi.Timer;
import nokv.spi.txn.LoopScope;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * One call of the application, such as a read or a commit, with all its steps: requests, timestamps, and waits for the
 * locks of others. They share one deadline, {@code raft.request_deadline} after the start, or after that of the
 * {@link nokv.spi.txn.RequestDeadline} that the call belongs to. Not thread-safe.
 */
final class Operation {
  private static final long FIRST_WAIT_MICROS = 1_000;
  private static final long LONGEST_WAIT_MICROS = 50_000;
  /** Part of a commit's time that is kept for its last steps: the rollback, or the question whether it succeeded. */
  private static final double ENDING = 0.2;
  /** The same for a tentative commit, whose requests need the time if they are repeated. */
  private static final double TENTATIVE_ENDING = 0.95;

  /**
   * The components that all operations of a client use.
   *
   * @param local null = this process has no store
   */
  record Parts(Environment environment, Router router, Oracle oracle, @Nullable LocalReader local) {
    Operation begin() {
      return begin(RequestDeadline.current());
    }

    /** @param request null = the operation has a deadline of its own */
    Operation begin(@Nullable RequestDeadline request) {
      return new Operation(this, router.forOperation(request), false);
    }
  }

  /** Sends the requests of this operation. */
  final Router router;
  final Parts parts;
  /** True for a commit that fails rather than wait for a lock or an election, see {@link CombinedWrites}. */
  final boolean tentative;
  private @Nullable SplittableRandom random;
  private long waitMicros = FIRST_WAIT_MICROS;
  /**
   * True once the operation has met a lock. From then on it reads from leaders, because other replicas see the lock's
   * removal slightly later.
   */
  boolean metLock;

  private Operation(Parts parts, Router router, boolean tentative) {
    this.tentative = tentative;
    this.parts = parts;
    this.router = router;
  }

  /** Returns the first steps of a commit as an operation of their own, which leaves some time for the last ones. */
  Operation beforeEnding() {
    return new Operation(parts, router.endingEarlier(tentative ? TENTATIVE_ENDING : ENDING), tentative);
  }

  /** Returns an operation with the same deadline, for steps that run beside those of this one. */
  Operation fork() {
    return new Operation(parts, router, tentative);
  }

  Operation tentative() {
    return new Operation(parts, router, true);
  }

  /** Returns an operation whose time limit begins now, because this one has made progress. */
  Operation renewed() {
    return new Operation(parts, router.renewed(), tentative);
  }

  /**
   * Returns an operation whose deadline is later.
   *
   * @param whenBlocked runs whenever that operation waits for a leader or a lock
   */
  Operation extended(long nanos, Runnable whenBlocked) {
    return new Operation(parts, router.endingLater(nanos, whenBlocked), tentative);
  }

  boolean hasTime() {
    return router.remainingNanos() > 0;
  }

  /** Requests a timestamp, and waits no longer than the deadline. */
  CompletionStage<Long> timestamp() {
    return inTime(Oracle::next);
  }

  /** Like {@link #timestamp}, for several in ascending order. */
  CompletionStage<long[]> timestamps(int count) {
    return inTime(oracle -> Timestamps.next(oracle, count));
  }

  private <T> CompletionStage<T> inTime(Function<Oracle, CompletionStage<T>> request) {
    long remaining = router.remainingNanos();
    if (remaining <= 0) {
      return CompletableFuture.failedFuture(new UnavailableException("the time limit raft.request_deadline was over "
          + "before a timestamp was requested: other commands on the same keys, or the cluster, took too long"));
    }
    var requested = request.apply(parts.oracle);
    if (requested.toCompletableFuture().isDone()) return requested;
    var result = new CompletableFuture<T>();
    // The requests that follow the timestamps of one scope then share a frame.
    Executor next = LoopScope.isActive() ? router::runOnNetwork : Runnable::run;
    Timer.Cancellable limit = parts.environment.timer().schedule(
        Duration.ofNanos(remaining),
        () -> result.completeExceptionally(explain(new UnavailableException("no timestamp received before the "
            + "deadline; is the timestamp service or a majority of the stores running?"))));
    requested.whenComplete(FailStop.failing(result::completeExceptionally, (timestamp, error) -> {
      limit.cancel();
      if (error == null) next.execute(() -> result.complete(timestamp));
      else result.completeExceptionally(explain(Stages.cause(error)));
    }));
    return result.whenComplete((timestamp, failure) -> {
      if (failure != null) router.onFailure();
    });
  }

  /** Asks the oracle for the time of the cluster, in milliseconds. */
  CompletionStage<Long> now() {
    return parts.oracle.now()
        .exceptionallyCompose(error -> CompletableFuture.failedFuture(explain(Stages.cause(error))));
  }

  /** An oracle ends its error with a question about the majority. This process may know the answer. */
  private Throwable explain(Throwable failure) {
    if (!(failure instanceof UnavailableException) || !router.allLeadersAnswer()) return failure;
    String text = String.valueOf(failure.getMessage()).replaceFirst("; [^;]*\\?$", "") + "; every region has a leader, "
        + "so the cluster is overloaded, or this process does not reach the timestamp service";
    router.logWait(text);
    return new UnavailableException(text, new BusyException(text, failure));
  }

  LockResolver locks() {
    return new LockResolver(router, this::timestamp);
  }

  /**
   * Resolves another transaction's lock, or waits a little if that transaction has time left. Completes when the
   * blocked request can be repeated.
   *
   * @param error contains the lock
   * @param readVersion version of the blocked read; 0 = a write, or a read of the newest state
   */
  CompletionStage<@Nullable Void> awaitLock(KeyError error, long readVersion) {
    metLock = true;
    LockInfo lock = error.getLocked();
    return locks().resolve(lock, readVersion).thenCompose(resolved -> resolved
        ? CompletableFuture.<@Nullable Void>completedFuture(null)
        : pause(error));
  }

  /** Like {@link #awaitLock}, but completes only when the lock is gone. */
  CompletionStage<@Nullable Void> awaitRelease(KeyError error) {
    return locks().resolve(error.getLocked(), 0).thenCompose(resolved -> resolved
        ? CompletableFuture.<@Nullable Void>completedFuture(null)
        : pause(error).thenCompose(paused -> awaitRelease(error)));
  }

  /** Waits from 1 ms, doubling to 50 ms, with jitter. Fails with the exception for {@code reason} at the deadline. */
  private CompletionStage<@Nullable Void> pause(KeyError reason) {
    if (random == null) random = new SplittableRandom(parts.environment.random().getAsLong());
    long micros = waitMicros / 2 + random.nextLong(waitMicros / 2 + 1);
    waitMicros = Math.min(LONGEST_WAIT_MICROS, waitMicros * 2);
    if (tentative || router.remainingNanos() <= micros * 1000) {
      router.onFailure();
      var failure = ProtoConversions.toException(reason);
      if (!tentative) router.logWait(String.valueOf(failure.getMessage()));
      return CompletableFuture.failedFuture(failure);
    }
    router.onBlocked();
    return parts.environment.timer().completeAfter(Duration.ofNanos(micros * 1000));
  }
}

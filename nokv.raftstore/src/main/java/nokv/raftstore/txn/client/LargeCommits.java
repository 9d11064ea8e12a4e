package nokv.raftstore.txn.client;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.raftstore.net.Admission;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Mutation;
import nokv.spi.Environment;
import nokv.spi.Timer;

/**
 * The queue of a client's large commits. Stores have memory for only a few, and commits that compete for it by retries
 * starve. A commit's wait does not count against its deadline while those before it succeed. The queue holds only what
 * its callers hold anyway. Thread-safe.
 */
final class LargeCommits {
  /** The default of {@code raft.commands_size}: more would wait at a store, where the time counts. */
  private static final long MAX_BYTES = 5 << 20;
  /**
   * After so long without any success, a commit that has had to wait for a lock or a leader lets the next one begin. One
   * that is only slow keeps its turn: the next would use up its deadline at the store, and delay other clients there.
   */
  private static final Duration STALL_TIMEOUT = Duration.ofSeconds(3);

  private final Environment environment;
  private final Admission admission;
  private volatile long lastSuccessNanos;

  LargeCommits(Environment environment) {
    this.environment = environment;
    admission = new Admission(environment.io(), MAX_BYTES);
    lastSuccessNanos = environment.clock().nanos();
  }

  /** Runs a commit: a large one in its turn, any other at once. */
  CompletionStage<Long> run(Operation operation, List<Mutation> mutations,
      Function<Operation, CompletionStage<Long>> commit) {
    long bytes = Committer.bytesOf(mutations);
    if (bytes <= Network.LARGE_BYTES || Committer.needsSteps(mutations, 0)) return commit.apply(operation);
    long queued = environment.clock().nanos();
    var over = new CompletableFuture<Boolean>();
    var _ = over.thenRun(() -> admission.leave(bytes));
    return admission.enter(bytes).thenCompose(_ -> {
      var blocked = new CompletableFuture<Boolean>();
      giveWayIfStuck(blocked, over);
      return commit.apply(operation.extended(Math.max(0, lastSuccessNanos - queued), () -> blocked.complete(true)));
    }).whenComplete((version, failure) -> {
      if (failure == null) lastSuccessNanos = environment.clock().nanos();
      over.complete(true);
    });
  }

  private void giveWayIfStuck(CompletionStage<Boolean> blocked, CompletableFuture<Boolean> over) {
    long before = lastSuccessNanos;
    Timer.Cancellable check = environment.timer().schedule(STALL_TIMEOUT, () -> {
      if (lastSuccessNanos == before) blocked.thenAccept(over::complete);
      else giveWayIfStuck(blocked, over);
    });
    var _ = over.thenRun(check::cancel);
  }
}

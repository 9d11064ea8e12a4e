package nokv.launcher;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.Timestamp;
import nokv.runtime.health.ClusterHealth;
import nokv.runtime.health.ClusterMonitor;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.Register;

/*
 * How a stop keeps the quorum
 *
 * A store may stop while one more store may fail. Two stores that are asked to stop would both see that, so they take
 * turns: a register has the timestamp of the last turn, and the next one begins when that store has had time to close.
 * Timestamps are unique, so one compare-and-set wins, and they do not depend on the clock of this machine.
 *
 * The measurement misses a crash for up to two seconds. Taking a turn is a write, so the store then checks that one
 * replica more than a majority has synced it.
 */
/** Delays the stop of a store while its regions need it for their majority. Thread-safe. */
final class QuorumGuard {
  static final String REGISTER = "stores.last_stop";
  private static final Duration TURN = Duration.ofSeconds(10);
  private static final Duration POLL = Duration.ofMillis(250);
  private static final Duration SYNC_LIMIT = Duration.ofSeconds(2);

  private final Environment environment;
  private final long store;
  private final ClusterMonitor monitor;
  private final Register lastTurn;
  private final Supplier<CompletionStage<Long>> timestamps;

  QuorumGuard(Environment environment, long store, ClusterMonitor monitor, Register lastTurn,
      Supplier<CompletionStage<Long>> timestamps) {
    this.environment = environment;
    this.store = store;
    this.monitor = monitor;
    this.lastTurn = lastTurn;
    this.timestamps = timestamps;
  }

  /** Completes when the store may stop, or after the limit. Never fails. */
  CompletionStage<Void> awaitTurn(Duration limit) {
    var done = new CompletableFuture<Void>();
    var timeout = environment.timer().schedule(limit, () -> {
      report("stop-forced", "stops after waiting for " + limit.toSeconds() + " s, which may break the quorum");
      done.complete(null);
    });
    attempt(done);
    return done.thenRun(timeout::cancel);
  }

  private void attempt(CompletableFuture<Void> done) {
    if (done.isDone()) return;
    mayStop(monitor.health()).whenComplete((allowed, failure) -> {
      if (failure == null && allowed) done.complete(null);
      if (done.isDone()) return;
      report("stop-delayed", "delays its stop until the other stores have a quorum without it; SIGINT stops it now");
      environment.timer().schedule(POLL, () -> attempt(done));
    });
  }

  private CompletionStage<Boolean> mayStop(ClusterHealth health) {
    if (isInNoQuorum(health)) return CompletableFuture.completedFuture(true);
    if (health.storesMayFail() < 1) return CompletableFuture.completedFuture(false);
    int wanted = health.followersOfEveryCommit() + 1;
    return takeTurn().thenCompose(taken -> taken
        ? monitor.awaitFollowers(wanted, SYNC_LIMIT).thenApply(followers -> followers.orElse(0) >= wanted)
        : CompletableFuture.completedFuture(false));
  }

  /** During an election every store counts as not voting, so that state means something only with a primary. */
  private boolean isInNoQuorum(ClusterHealth health) {
    return health.state() == ClusterHealth.State.CUT_OFF || health.primary() != 0
        && health.stores().stream().anyMatch(each -> each.id() == store && !each.replicates());
  }

  private CompletionStage<Boolean> takeTurn() {
    return lastTurn.read().thenCompose(last -> timestamps.get().thenCompose(now -> {
      long passedMillis = Timestamp.physicalMillis(now) - Timestamp.physicalMillis(last);
      return passedMillis < TURN.toMillis()
          ? CompletableFuture.completedFuture(false)
          : lastTurn.compareAndSet(last, now);
    }));
  }

  private void report(String kind, String text) {
    environment.events().problem("stop", EventLog.Level.WARNING, kind, "store " + store + " " + text);
  }
}

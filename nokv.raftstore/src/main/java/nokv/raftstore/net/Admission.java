package nokv.raftstore.net;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Lets large work begin in order of arrival, while the work in progress is below a limit in bytes. The last one may
 * exceed the limit, so work of any size gets its turn. Thread-safe; never blocks.
 */
public final class Admission {
  private record Waiter(long bytes, CompletableFuture<@Nullable Void> turn) {}

  private final Executor executor;
  private final long limitBytes;
  private final ArrayDeque<Waiter> waiters = new ArrayDeque<>();
  private long admittedBytes;
  private long waitingBytes;

  /** @param executor begins the work that had to wait */
  public Admission(Executor executor, long limitBytes) {
    this.executor = executor;
    this.limitBytes = Math.max(1, limitBytes);
  }

  /** Completes when work may begin. The caller must {@link #leave} once, also if the stage fails. */
  public synchronized CompletionStage<?> enter(long bytes) {
    if (admittedBytes < limitBytes) {
      admittedBytes += bytes;
      return CompletableFuture.completedFuture(true);
    }
    var waiter = new Waiter(bytes, new CompletableFuture<>());
    waiters.add(waiter);
    waitingBytes += bytes;
    return waiter.turn.thenCompose(_ -> Stages.on(executor, () -> true));
  }

  public void leave(long bytes) {
    var next = new ArrayList<Waiter>();
    synchronized (this) {
      admittedBytes -= bytes;
      while (admittedBytes < limitBytes && waiters.poll() instanceof Waiter waiter) {
        waitingBytes -= waiter.bytes;
        admittedBytes += waiter.bytes;
        next.add(waiter);
      }
    }
    for (Waiter waiter : next) waiter.turn.complete(null);
  }

  public synchronized long waitingBytes() {
    return waitingBytes;
  }
}

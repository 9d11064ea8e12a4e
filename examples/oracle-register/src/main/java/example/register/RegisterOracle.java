package example.register;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.spi.Environment;
import nokv.spi.Oracle;
import nokv.spi.Register;
import nokv.spi.Replicator;
import nokv.spi.txn.OracleClock;

/**
 * A register holds a bound above all timestamps. A process takes timestamps for the requests that wait by raising the
 * bound with one compare-and-set. Thread-safe.
 */
final class RegisterOracle implements Oracle {
  private static final int MAX_WAITING = 10_000;
  private static final int MAX_ATTEMPTS = 100;
  private static final long CLOCK_TOLERANCE_MILLIS = 1_000;

  private final Environment environment;
  private final Replicator replicator;
  private final Register bound;
  /** Keeps its rate if the wall clock is set. */
  private final OracleClock time;
  /** True after the first timestamp, which may be ahead of the wall clock. */
  private volatile boolean knowsTime;
  private final AtomicLong batches = new AtomicLong();
  // Guarded by this.
  private List<CompletableFuture<Long>> waiting = new ArrayList<>();
  private List<CompletableFuture<Long>> running = List.of();
  private boolean closed;

  RegisterOracle(Environment environment, Replicator replicator) {
    this.environment = environment;
    this.replicator = replicator;
    bound = replicator.register("register-oracle.bound");
    time = new OracleClock(environment.clock(), CLOCK_TOLERANCE_MILLIS, environment.events());
  }

  /** Another process may have taken later timestamps, so none can be kept in stock. */
  @Override
  public long tryNext() {
    return 0;
  }

  /** Without this, each command with a time to live would take a timestamp. */
  @Override
  public long tryNow() {
    return knowsTime ? time.slewedMillis() : 0;
  }

  @Override
  public synchronized CompletionStage<Long> next() {
    if (closed) return CompletableFuture.failedFuture(new ClosedException("the oracle was closed"));
    if (waiting.size() == MAX_WAITING) {
      return CompletableFuture.failedFuture(new BusyException("too many requests wait for a timestamp; try again"));
    }
    var request = new CompletableFuture<Long>();
    waiting.add(request);
    if (running.isEmpty()) startBatch();
    return request;
  }

  private synchronized void startBatch() {
    List<CompletableFuture<Long>> batch = waiting;
    running = batch;
    waiting = new ArrayList<>();
    if (batch.isEmpty()) return;
    batches.incrementAndGet();
    CompletableFuture.completedFuture(replicator).thenComposeAsync(Replicator::newestVersion, environment.io())
        .thenCompose(newest -> take(batch.size(), newest, MAX_ATTEMPTS)).whenComplete((first, failure) -> {
          if (failure == null) {
            time.advanceTo(Timestamp.physicalMillis(first));
            knowsTime = true;
          }
          startBatch();
          for (int i = 0; i < batch.size(); i++) {
            if (failure == null) batch.get(i).complete(first + i);
            else batch.get(i).completeExceptionally(failure);
          }
        });
  }

  /** Completes with the first of so many timestamps. */
  private CompletionStage<Long> take(int count, long newestVersion, int attempts) {
    if (attempts == 0) throw new UnavailableException("other processes keep taking the timestamps; try again");
    return bound.read().thenCompose(stored -> {
      long first = Math.max(Math.max(stored, newestVersion) + 1, Timestamp.of(time.slewedMillis(), 0));
      // A third party's replicator may answer true to two callers that set the same value. A random gap makes them
      // differ.
      long gap = environment.random().getAsLong() & 0xffff;
      return bound.compareAndSet(stored, first + count + gap).thenCompose(
          isSet -> isSet ? CompletableFuture.completedFuture(first) : take(count, newestVersion, attempts - 1));
    });
  }

  @Override
  public Map<String, Object> stats() {
    return Map.of("batches", batches.get());
  }

  @Override
  public void close() {
    var open = new ArrayList<CompletableFuture<Long>>();
    synchronized (this) {
      closed = true;
      open.addAll(running);
      open.addAll(waiting);
      waiting.clear();
    }
    for (var request : open) request.completeExceptionally(new ClosedException("the oracle was closed"));
  }
}

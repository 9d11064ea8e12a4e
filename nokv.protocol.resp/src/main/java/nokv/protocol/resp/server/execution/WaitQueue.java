package nokv.protocol.resp.server.execution;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import nokv.protocol.resp.server.execution.BlockedClients.Waiter;
import nokv.spi.Environment;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;

/**
 * The requests that wait with equal demands for one key, in order of arrival; see {@link BlockedClients}. Thread-safe.
 */
final class WaitQueue {
  static final Comparator<Waiter> BY_ARRIVAL = Comparator.comparingLong(waiter -> waiter.arrival);
  /** The shortest interval of executions that no waiter has asked for again. */
  private static final long MIN_REPEAT_MILLIS = 1000;
  /** A waiter runs again after a day at the latest. That is harmless, and keeps the timer's delay from overflowing. */
  private static final long MAX_RETRY_MILLIS = 86_400_000;

  final Object demand;
  private final Environment environment;
  private final Runnable retry;
  private final NavigableSet<Waiter> waiters = new TreeSet<>(BY_ARRIVAL);
  private Timer.@Nullable Cancellable retryTimer;
  private long retryMillis;
  private long retryDueNanos;

  /** @param retry executes the waiters of the key again */
  WaitQueue(Object demand, Environment environment, Runnable retry) {
    this.demand = demand;
    this.environment = environment;
    this.retry = retry;
  }

  synchronized void add(Waiter waiter) {
    waiters.add(waiter);
  }

  /** Returns false if the waiter was removed before. A queue that becomes empty must not get new waiters. */
  synchronized boolean remove(Waiter waiter) {
    boolean removed = waiters.remove(waiter);
    if (waiters.isEmpty() && retryTimer != null) retryTimer.cancel();
    return removed;
  }

  synchronized boolean isEmpty() {
    return waiters.isEmpty();
  }

  synchronized Waiter first() {
    return waiters.first();
  }

  /** Returns the waiter behind another, which may have left meanwhile; null = there is none. */
  synchronized @Nullable Waiter after(Waiter waiter) {
    return waiters.higher(waiter);
  }

  synchronized List<Waiter> all() {
    return List.copyOf(waiters);
  }

  /**
   * Executes the waiters again after a while at the latest, because time alone can meet their demand. The timer belongs
   * to the queue: only the first waiter learns the time, and it may leave before then.
   */
  synchronized void scheduleRetry(long millis) {
    retryMillis = Math.min(millis, MAX_RETRY_MILLIS);
    long dueNanos = environment.clock().nanos() + retryMillis * 1_000_000;
    boolean dueEarlier = retryTimer != null && retryDueNanos - dueNanos <= 0;
    if (waiters.isEmpty() || dueEarlier) return;
    if (retryTimer != null) retryTimer.cancel();
    retryDueNanos = dueNanos;
    retryTimer = environment.timer().schedule(Duration.ofMillis(retryMillis), this::onRetryDue);
  }

  private void onRetryDue() {
    synchronized (this) {
      if (waiters.isEmpty()) return;
      retryTimer = null;
      scheduleRetry(Math.max(MIN_REPEAT_MILLIS, retryMillis));
    }
    retry.run();
  }
}

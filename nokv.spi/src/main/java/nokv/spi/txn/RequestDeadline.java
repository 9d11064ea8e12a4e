package nokv.spi.txn;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ConflictException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.spi.Clock;
import org.jspecify.annotations.Nullable;

/*
 * How the calls for one request share a deadline
 *
 * One command of a Redis client takes several calls of the store: begin, reads, commit, and all of them again after a
 * conflict. A cluster gives each call a time limit, so without a majority the command would take that limit several
 * times. A frontend therefore executes its requests in a scope (`run`). The store counts the limit of every call in the
 * scope from the start of the request. Only the store knows the limit; a store in the same process has none.
 *
 * The limit measures lack of progress. Computing and calls that succeed do not count, so a script or a large command
 * may take any time while the cluster works. Three things count: calls that fail, attempts that end in a conflict, and
 * the wait in a queue if other requests have failed meanwhile. An attempt counts for at most a quarter of the limit, so
 * that a long one can be repeated.
 *
 * A pipeline executes its requests one after the other. After one that failed for lack of time, each gets only a
 * quarter of the time of the one before, down to a small part. So a pipeline does not take the limit once for each
 * request, and those on available regions still succeed.
 */
/** The deadline that all calls of a store for one request share. Thread-safe. */
public final class RequestDeadline {
  private static final ScopedValue<RequestDeadline> CURRENT = ScopedValue.newInstance();
  private static final int LONG_ATTEMPTS = 4;
  private static final double LEAST_SHARE = 1 / 500.0;

  private final Clock clock;
  private final long maxNanos;
  private long startNanos;
  /** Time that does not count, and its part before the present attempt. */
  private long progressNanos;
  private long earlierProgressNanos;
  /** Until here, it is decided which time counts: calls may run in parallel. */
  private long countedNanos;
  /** The store's limit; the maximum until the first {@link #beginCall}. */
  private long storeLimitNanos = Long.MAX_VALUE;
  /** Part of the store's limit that the present request has. */
  private double share = 1;

  private RequestDeadline(Clock clock, long maxNanos, long startNanos) {
    this.clock = clock;
    this.maxNanos = maxNanos;
    this.startNanos = startNanos;
    countedNanos = startNanos;
  }

  /**
   * Returns the deadline of a request that has waited before its execution; see {@link #call}. Preview.
   *
   * @param clock the clock of the store
   * @param startNanos when the request began, in terms of {@link Clock#nanos}
   * @return the deadline
   */
  public static RequestDeadline since(Clock clock, long startNanos) {
    return new RequestDeadline(clock, Long.MAX_VALUE, startNanos);
  }

  /**
   * Executes requests in the scope of this deadline. Preview.
   *
   * @param requests calls the store
   * @param <T> type of the result
   * @return the result of {@code requests}
   */
  public <T> T call(Supplier<T> requests) {
    return ScopedValue.where(CURRENT, this).call(requests::get);
  }

  /**
   * Returns true if a request has failed for lack of time, so that the following ones get less. Preview.
   *
   * @return true if the next request has only a part of the store's limit
   */
  public synchronized boolean isShortened() {
    return share < 1;
  }

  /**
   * Executes requests, one after the other. The first one begins now, each other with {@link #nextRequest}.
   *
   * @param clock the clock of the store
   * @param requests calls the store
   */
  public static void run(Clock clock, Runnable requests) {
    ScopedValue.where(CURRENT, since(clock, clock.nanos())).run(requests);
  }

  /**
   * Executes one request with a time limit of its own.
   *
   * @param clock the clock of the store
   * @param limit applies if it is shorter than that of the store
   * @param request calls the store
   */
  public static void run(Clock clock, Duration limit, Runnable request) {
    ScopedValue.where(CURRENT, new RequestDeadline(clock, TimeUnit.NANOSECONDS.convert(limit), clock.nanos()))
        .run(request);
  }

  /**
   * Returns the deadline of the calls that this thread makes now.
   *
   * @return null = each call has its own
   */
  public static @Nullable RequestDeadline current() {
    return CURRENT.isBound() ? CURRENT.get() : null;
  }

  /**
   * Returns a callback whose calls belong to the current request too, although another thread may run it.
   *
   * @param callback the callback
   * @param <A> type of its argument
   * @param <B> type of its result
   * @return the callback in the current scope
   */
  public static <A extends @Nullable Object, B extends @Nullable Object> Function<A, B> inherit(
      Function<A, B> callback) {
    RequestDeadline current = current();
    return current == null
        ? callback
        : argument -> ScopedValue.where(CURRENT, current).call(() -> callback.apply(argument));
  }

  /** Begins the next request of the current scope, if there is one. */
  public static void nextRequest() {
    RequestDeadline current = current();
    if (current != null) current.restart(1);
  }

  /**
   * Notes that an attempt to execute the current request has failed. After a conflict the same request continues, after
   * any other failure the next one begins.
   *
   * @param failure the exception
   */
  public static void onFailure(Throwable failure) {
    RequestDeadline current = current();
    if (current == null) return;
    if (failure instanceof ConflictException || failure instanceof BusyException) current.countAttempt();
    else current.restart(failure instanceof UnavailableException || failure instanceof OutcomeUnknownException ? 4 : 1);
  }

  /**
   * Returns how long the current request has been running.
   *
   * @return milliseconds; 0 = there is no scope
   */
  public static long elapsedMillis() {
    RequestDeadline current = current();
    return current == null ? 0 : current.elapsedNanos() / 1_000_000;
  }

  private synchronized long elapsedNanos() {
    return clock.nanos() - startNanos;
  }

  private synchronized void restart(int divisor) {
    share = Math.max(LEAST_SHARE, share / divisor);
    startNanos = clock.nanos();
    countedNanos = startNanos;
    progressNanos = 0;
    earlierProgressNanos = 0;
  }

  private synchronized void countAttempt() {
    progressNanos = Math.max(earlierProgressNanos, progressNanos - storeLimitNanos / LONG_ATTEMPTS);
    earlierProgressNanos = progressNanos;
    countedNanos = clock.nanos();
  }

  /**
   * Returns the deadline of a call that begins now.
   *
   * @param limitNanos the store's time limit for a request
   * @return in terms of {@link Clock#nanos}
   */
  public synchronized long nanos(long limitNanos) {
    return startNanos + progressNanos + Math.min(maxNanos, (long) (limitNanos * share));
  }

  /**
   * Like {@link #nanos}, for a store that reports its failures with {@link #onCallFailed}. The time since the last call
   * began or failed was progress, and does not count. Preview.
   *
   * @param limitNanos the store's time limit for a request
   * @param lastFailureNanos when a call of any request has last failed
   * @return in terms of {@link Clock#nanos}
   */
  public synchronized long beginCall(long limitNanos, long lastFailureNanos) {
    boolean first = storeLimitNanos == Long.MAX_VALUE;
    if (first && lastFailureNanos - countedNanos > 0) countedNanos = lastFailureNanos;
    storeLimitNanos = limitNanos;
    onPromptAnswer(countedNanos, clock.nanos());
    return nanos(limitNanos);
  }

  /** Notes that a call has waited in vain, so that its time counts. Preview. */
  public synchronized void onCallFailed() {
    countedNanos = clock.nanos();
  }

  /**
   * Notes that the store has answered a read promptly.
   *
   * @param fromNanos start of the read
   * @param toNanos time of the answer
   */
  public synchronized void onPromptAnswer(long fromNanos, long toNanos) {
    long from = fromNanos - countedNanos > 0 ? fromNanos : countedNanos;
    if (toNanos - from <= 0) return;
    progressNanos += toNanos - from;
    countedNanos = toNanos;
  }
}

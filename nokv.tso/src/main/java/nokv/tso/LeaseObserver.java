package nokv.tso;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Timestamp;
import nokv.spi.Clock;
import nokv.spi.Register;
import nokv.spi.txn.OracleClock;

/*
 * When a server may take over
 *
 * Invariant: an observation belongs to one value of the ceiling, and starts when the first *response* with that value
 * arrived. A server must observe the value for a whole lease, and then raises the ceiling from exactly that value. That
 * is the holder's published lease (`ServerRegistry`), if it is longer than the observer's.
 *
 * The holder's last compare-and-set took effect before the value was observed, hence it began before the observation
 * did. The holder's `Lease` has therefore ended before the observation ends. If the holder has raised the ceiling
 * again, the takeover fails.
 *
 * A new holder continues with its predecessor's time instead of its own machine's clock, which may be hours off. It
 * knows that time from the timestamps its process has received, and from each new ceiling it observes, which is one
 * lease ahead of the time. It uses the machine's clock only if it has no such information, for example after a restart
 * of all servers.
 */

/** The lease of another server, as this one sees it. Only the server's chain uses it. */
final class LeaseObserver {
  /** A ceiling, and the lease of the server that wrote it. */
  record Reading(long ceiling, long leaseMillis) {}

  private final Register register;
  private final ServerRegistry registry;
  private final ServerNumbers numbers;
  private final Clock clock;
  private final OracleClock time;
  private final Duration lease;
  /** Volatile, because a late copy of {@link #read} runs beside the chain. */
  private volatile Reading lastReading = new Reading(0, 0);
  private long observed;
  private long sinceNanos;
  /** Start of the last read that returned the observed ceiling. */
  private long lastReadNanos;
  /** Start of the last read that returned an earlier ceiling; the observed one was set after it. */
  private long earlierReadNanos;

  LeaseObserver(ServerRegistry registry, ServerNumbers numbers, Clock clock, OracleClock time, Duration lease,
      long nowNanos) {
    this.register = registry.ceiling();
    this.registry = registry;
    this.numbers = numbers;
    this.clock = clock;
    this.time = time;
    this.lease = lease;
    // Before any ceiling was set.
    this.lastReadNanos = nowNanos - Long.MAX_VALUE / 2;
    this.earlierReadNanos = lastReadNanos;
  }

  /** Reads the ceiling, and the lease of its server unless that is known. */
  CompletionStage<Reading> read() {
    long ownMillis = lease.toMillis();
    return register.read().thenCompose(value -> {
      if (numbers.isFree(value)) return CompletableFuture.completedFuture(new Reading(value, ownMillis));
      Reading before = lastReading;
      long holder = Timestamp.logical(value);
      return holder != 0 && holder == Timestamp.logical(before.ceiling)
          ? CompletableFuture.completedFuture(new Reading(value, before.leaseMillis))
          : registry.leaseMillis(value).thenApply(millis -> new Reading(value, millis == 0 ? ownMillis : millis));
    });
  }

  /** Makes a result of {@link #read} the one that the following methods refer to. */
  void accept(Reading reading) {
    lastReading = reading;
  }

  /** Returns true if the ceiling has stayed the same for the lease of its server. */
  boolean hasExpired(long nowNanos) {
    return lastReading.ceiling == observed && nowNanos - sinceNanos >= awaitedNanos();
  }

  /** Starts or continues to observe the ceiling, whose read began at {@code readNanos}. */
  void observe(long readNanos, long nowNanos) {
    Reading reading = lastReading;
    assert !numbers.isFree(reading.ceiling) : "a free ceiling needs no observation";
    if (reading.ceiling != observed) {
      // The holder computed this ceiling after it set the previous one, but perhaps long before it set this one.
      time.observe(reading.ceiling - Timestamp.of(reading.leaseMillis, 0), earlierReadNanos);
      earlierReadNanos = lastReadNanos;
      observed = reading.ceiling;
      sinceNanos = nowNanos;
    }
    lastReadNanos = readNanos;
  }

  /** Starts or continues to observe a value from the store's replica. A replica that lags only delays the start. */
  void observeReplica(long value) {
    if (value == observed) return;
    observed = value;
    sinceNanos = clock.nanos();
  }

  /** Returns when the present observation began. */
  long sinceNanos() {
    return sinceNanos;
  }

  /** Returns when the present observation is complete. */
  long untilNanos() {
    return sinceNanos + awaitedNanos();
  }

  /** Asserts that this server may raise the ceiling from {@code found}. */
  void assertMayRaise(long found) {
    assert numbers.isFree(found) || found == observed && clock.nanos() - sinceNanos >= awaitedNanos()
        : "a takeover waits for the lease of the holder";
  }

  /** Returns how long the ceiling must stay the same before a takeover. */
  private long awaitedNanos() {
    return Math.max(lease.toNanos(), Duration.ofMillis(lastReading.leaseMillis).toNanos());
  }
}

package nokv.runtime.commit;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import nokv.api.ConflictException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.spi.Clock;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/*
 * How a transaction is repeated
 *
 *   failure                        next attempt
 *   conflict on a new key          when it has the turn of that key (`TurnQueues`)
 *   other conflict, or overload    at once, and from the fourth time after a growing random pause
 *   unavailable                    like overload if the call has a time limit. Otherwise none: the store has waited
 *                                  for its own deadline already
 *   full disk                      like overload: removals get more space every second
 *   not retryable                  none
 *
 * A conflict on a key whose turn the call holds comes from another process or a plain write, which take no turns.
 *
 * The thread that has just committed begins its next transaction before the next holder has woken up, and would win
 * again and again. So a call without a turn does not commit a key that has a queue: it joins the queue.
 *
 * A call within the work of another one ends with that call's time limit. If the outer call holds a turn, in any store,
 * the inner one takes none, because it could wait for its own thread, or against the order of keys.
 */
/** Runs transactions until they commit. A store offers its instance through {@code unwrap}. Thread-safe. */
public final class TransactionRetry {
  /** For a call without a time limit. This many failures in a row mean that the store is overloaded. */
  private static final int MAX_ATTEMPTS = 100;
  /** Most conflicts are over after a commit of the other transaction. */
  private static final int ATTEMPTS_WITHOUT_PAUSE = 3;
  private static final int MAX_PAUSE_MILLIS = 64;
  /** The lease of a turn, as a multiple of the holder's previous attempt, and its bounds. */
  private static final int LEASE_ATTEMPTS = 4;
  private static final long MIN_LEASE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long MAX_LEASE_NANOS = TimeUnit.SECONDS.toNanos(2);
  /** The requests of a late attempt get this long, because a commit that is cut short has an unknown outcome. */
  private static final long MIN_REQUEST_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final Duration MIN_LIMIT = Duration.ofMillis(1);
  /** Stands for no limit. A century, so that sums of times do not overflow. */
  private static final long MAX_LIMIT_NANOS = TimeUnit.DAYS.toNanos(36_500);

  /** The innermost call of this thread that has a time limit or a turn. */
  private static final ScopedValue<Call<?>> ENCLOSING = ScopedValue.newInstance();

  /** For the stores of plugins. Created on demand, because each lambda delays the opening of a store. */
  private static final class Shared {
    static final TransactionRetry INSTANCE = new TransactionRetry(Clock.SYSTEM,
        () -> ThreadLocalRandom.current().nextLong());
  }

  private final Clock clock;
  private final LongSupplier random;
  final TurnQueues turns = new TurnQueues();

  /** Creates the instance of a store. */
  public TransactionRetry(Clock clock, LongSupplier random) {
    this.clock = clock;
    this.random = random;
  }

  /** Returns the instance that all wrappers of a store share. */
  public static TransactionRetry of(KvStore store) {
    Optional<TransactionRetry> own = store.unwrap(TransactionRetry.class);
    return own.isPresent() ? own.get() : Shared.INSTANCE;
  }

  /**
   * Implements {@link KvStore#compute}.
   *
   * @param timeLimit null = the number of attempts is limited instead
   */
  public <T extends @Nullable Object> T run(KvStore store, TransactionOptions options, @Nullable Duration timeLimit,
      Function<? super Transaction, ? extends T> work) {
    if (timeLimit != null && timeLimit.compareTo(MIN_LIMIT) < 0) {
      throw new InvalidArgumentException("the time limit of a transaction is " + timeLimit + "; give at least 1 ms");
    }
    return new Call<T>(store, options, timeLimit, Objects.requireNonNull(work, "work")).run();
  }

  /** Implements {@link KvStore#transact(TransactionOptions, Consumer)}. */
  public long commit(KvStore store, TransactionOptions options, Consumer<? super Transaction> work) {
    Objects.requireNonNull(work, "work");
    var call = new Call<Boolean>(store, options, null, transaction -> {
      work.accept(transaction);
      return true;
    });
    call.run();
    return call.version;
  }

  /** Sleeps for a random time, whose bound doubles up to 64 ms. Returns false if the thread was interrupted. */
  public boolean pause(int doublings) {
    try {
      pause(doublings, 0, MAX_LIMIT_NANOS);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** @param lostNanos the time of an attempt that has lost a conflict, or 0 */
  private void pause(int doublings, long lostNanos, long maxNanos) throws InterruptedException {
    if (doublings <= 0) return;
    int doubled = Math.min(MAX_PAUSE_MILLIS, 1 << Math.min(doublings, Integer.SIZE - 2));
    // Two calls that keep defeating each other get out of step only by a pause in which one can commit.
    long longest = Math.max(TimeUnit.MILLISECONDS.toNanos(doubled), Math.min(2 * lostNanos, MAX_LEASE_NANOS / 2));
    long nanos = Math.floorMod(random.getAsLong(), longest) + 1;
    Thread.sleep(Duration.ofNanos(Math.min(nanos, maxNanos)));
  }

  /** The attempts of one call. */
  private final class Call<T extends @Nullable Object> {
    private final KvStore store;
    private final TransactionOptions options;
    private final Function<? super Transaction, ? extends T> work;
    private final boolean hasLimit;
    private final long ownLimitNanos;
    /** No later than the limit of the enclosing call. */
    private final long limitNanos;
    private final long startNanos = clock.nanos();
    private final boolean withinTurn;
    private TurnQueues.@Nullable Contender contender;
    private int attempts;
    /** The failures that no turn could have prevented. */
    private int setbacks;
    /** Of the commit. */
    private long version;

    Call(KvStore store, TransactionOptions options, @Nullable Duration timeLimit,
        Function<? super Transaction, ? extends T> work) {
      if (options.managed()) {
        throw new InvalidArgumentException("a managed transaction cannot be repeated, because its start version is "
            + "fixed; use begin and commitAt");
      }
      this.store = store;
      this.options = options;
      this.work = work;
      hasLimit = timeLimit != null;
      ownLimitNanos = timeLimit == null
          ? MAX_LIMIT_NANOS
          : Math.min(MAX_LIMIT_NANOS, TimeUnit.NANOSECONDS.convert(timeLimit));
      Call<?> enclosing = ENCLOSING.isBound() ? ENCLOSING.get() : null;
      limitNanos = enclosing == null ? ownLimitNanos : Math.min(ownLimitNanos, enclosing.remainingNanos());
      withinTurn = enclosing != null && (enclosing.withinTurn || enclosing.holdsTurn());
    }

    T run() {
      try {
        for (long began = startNanos;; began = clock.nanos()) {
          attempts++;
          try {
            return hasLimit || holdsTurn() ? ScopedValue.where(ENCLOSING, this).call(this::attemptInTime) : attempt();
          } catch (NoKVException e) {
            if (!awaitNextAttempt(e, clock.nanos() - began)) throw e;
          }
        }
      } finally {
        if (contender != null) contender.release();
      }
    }

    private T attemptInTime() {
      if (!hasLimit) return attempt();
      long nanos = Math.max(remainingNanos(), Math.min(ownLimitNanos, MIN_REQUEST_NANOS));
      var result = new ArrayList<T>(1);
      RequestDeadline.run(clock, Duration.ofNanos(nanos), () -> result.add(attempt()));
      return result.getFirst();
    }

    private T attempt() {
      try (Transaction transaction = store.begin(options)) {
        T result = work.apply(transaction);
        if (!turns.isEmpty() && !holdsTurn() && mayQueue() && mayRepeat()) giveWay(transaction);
        version = transaction.commit();
        return result;
      }
    }

    /** Throws a conflict if other calls are queued for a key that the transaction writes. */
    private void giveWay(Transaction transaction) {
      WriteSet writes = transaction.unwrap(PendingWrites.class).map(PendingWrites::pendingWrites).orElse(null);
      if (writes == null) return;
      var contended = new ArrayList<FamilyKey>();
      writes.forEach((key, write) -> {
        if (contended.isEmpty() && !write.isAddition() && turns.isContended(key)) contended.add(key);
      });
      if (!contended.isEmpty()) throw ConflictingKey.taken(contended.getFirst().family(), contended.getFirst().key());
    }

    /** Returns false if the call ends with this failure. */
    private boolean awaitNextAttempt(NoKVException failure, long attemptNanos) {
      boolean outage = failure instanceof UnavailableException || failure instanceof OutcomeUnknownException;
      if ((outage || failure instanceof DiskFullException) && contender != null) contender.releaseAll();
      boolean passes = !outage || (hasLimit && failure instanceof UnavailableException);
      if (!failure.retryable() || !passes || !mayRepeat()) return false;
      try {
        if (!(failure instanceof ConflictException conflict && awaitTurn(conflict, attemptNanos))) {
          long lostNanos = failure instanceof ConflictException ? attemptNanos : 0;
          pause(++setbacks - ATTEMPTS_WITHOUT_PAUSE, lostNanos, remainingNanos());
        }
        return remainingNanos() > 0;
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return false;
      }
    }

    /** Returns false if no further turn can prevent this conflict. */
    private boolean awaitTurn(ConflictException conflict, long attemptNanos) throws InterruptedException {
      FamilyKey key = ConflictingKey.of(conflict);
      if (key == null || !mayQueue()) return false;
      if (contender == null) contender = turns.new Contender();
      long lease = Math.clamp(LEASE_ATTEMPTS * attemptNanos, MIN_LEASE_NANOS, MAX_LEASE_NANOS);
      return contender.await(key, lease, remainingNanos());
    }

    private boolean holdsTurn() {
      return contender != null && contender.holdsAny();
    }

    private boolean mayQueue() {
      return !withinTurn && !Thread.currentThread().isInterrupted();
    }

    private boolean mayRepeat() {
      return (hasLimit || attempts < MAX_ATTEMPTS) && remainingNanos() > 0;
    }

    private long remainingNanos() {
      return limitNanos - (clock.nanos() - startNanos);
    }
  }
}

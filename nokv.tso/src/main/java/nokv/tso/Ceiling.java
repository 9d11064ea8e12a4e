package nokv.tso;

import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import nokv.api.Timestamp;
import nokv.spi.Register;
import org.jspecify.annotations.Nullable;

/*
 * Why two servers never own the same range
 *
 * The ceiling is a linearizable register, and every timestamp issued so far is below it. A server that raises it from a
 * to b by compare-and-set, a < b, may issue the timestamps between them.
 *
 * Invariant: no value recurs, so reading the same value twice means that nothing happened in between. Each ceiling
 * contains a number of its server (`ServerNumbers`), and the ceilings of each number grow, even over failed attempts.
 * The only step down is a release: a holder that has stopped serving lowers the ceiling to just above its last
 * timestamp, with the number RELEASED.
 *
 * After a compare-and-set with an unknown outcome (its response was lost), the server reads the register. If it finds
 * its own number, no other server has intervened, and it continues from that value without an observation period.
 * Otherwise it observes like any other server.
 *
 * A new ceiling is one lease ahead of the store's time. A takeover starts at the ceiling it found, and takes one lease
 * to happen. Timestamps therefore do not drift away from the time.
 */

/** Chooses and writes the ceilings of one server. Only the server's chain uses it, except for {@link #isStillOwn}. */
final class Ceiling {
  private final Register register;
  private final ServerNumbers numbers;
  private final RegisterCalls calls;
  private final long windowMillis;
  /** The greatest ceiling that this server has tried to set, for each number of doublings of the lease. */
  private final long[] lastTargets = new long[LeaseLength.MAX_DOUBLINGS + 1];
  private long held;

  /** @param windowMillis the configured lease */
  Ceiling(Register register, ServerNumbers numbers, RegisterCalls calls, long windowMillis) {
    this.register = register;
    this.numbers = numbers;
    this.calls = calls;
    this.windowMillis = windowMillis;
  }

  /** Returns the ceiling that this server's last write has set; 0 if the register has to be read first. */
  long held() {
    return held;
  }

  /** Reads the register. Completes with true if it has a ceiling of this server that is at least {@code known}. */
  CompletionStage<Boolean> isStillOwn(long known) {
    // A lower ceiling means that the stores have gone back to an earlier state.
    return register.read().handle((value, error) -> error == null && numbers.isOwn(value) && value >= known);
  }

  /**
   * Returns the next ceiling: one lease above {@code millis}, above {@code found} and all earlier attempts, with this
   * server's number for that lease.
   */
  long next(long found, long millis, int wantedDoublings) {
    int doublings = Math.min(numbers.usableDoublings(), wantedDoublings);
    int present = numbers.isOwn(found) ? numbers.doublingsOf(found) : 0;
    while (doublings < present && millis + (windowMillis << doublings) <= Timestamp.physicalMillis(found)) doublings++;
    assert doublings <= numbers.usableDoublings() : "other servers must be able to look up the lease";
    long above = Timestamp.physicalMillis(Math.max(found, lastTargets[doublings])) + 1;
    long target = Timestamp.of(Math.max(millis + (windowMillis << doublings), above), numbers.numberFor(doublings));
    assert target > lastTargets[doublings] : "the ceilings of a number grow";
    lastTargets[doublings] = target;
    return target;
  }

  /** @param then receives true if the ceiling was raised, false if it was not {@code found}, null if that is unknown */
  void raise(long found, long target, Consumer<@Nullable Boolean> then) {
    assert target > found && numbers.isOwn(target) : "a server raises the ceiling to a value of its own";
    calls.call(() -> RegisterCalls.setUnique(register, found, target), (done, error) -> {
      held = Boolean.TRUE.equals(done) ? target : 0;
      then.accept(done);
    });
  }

  /**
   * Replaces the held ceiling by one that needs no observation.
   *
   * @param millis a time above all timestamps of this server, which has stopped serving
   */
  void release(long millis, Runnable then) {
    assert held != 0 : "only the holder lowers the ceiling";
    long found = held;
    long released = Timestamp.of(millis, ServerNumbers.RELEASED);
    held = 0;
    calls.call(() -> register.compareAndSet(found, released), (done, error) -> then.run());
  }
}

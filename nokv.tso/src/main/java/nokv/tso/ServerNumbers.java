package nokv.tso;

import java.time.Duration;
import java.util.function.LongSupplier;
import nokv.api.Timestamp;
import nokv.spi.Register;

/**
 * The numbers by which one server marks its ceilings, in their low bits. It has one number for each length of its
 * lease, so a ceiling tells the servers of every release who wrote it and how long to wait.
 *
 * <p>Invariant: no other server has these numbers, and the lease of a number is published ({@link ServerRegistry})
 * before a ceiling contains it. Any thread may query the numbers; only the server's chain allocates them.
 */
final class ServerNumbers {
  /** The number in a ceiling whose lease was released. No server has it. */
  static final long RELEASED = Timestamp.LOGICAL_COUNT - 1;
  /** Servers have the numbers from 1 to this one. */
  private static final long NUMBERS = RELEASED - 1;

  private final Register servers;
  private final ServerRegistry registry;
  private final RegisterCalls calls;
  private final ServerOptions options;
  private final LongSupplier random;
  /** The number for the configured lease. Each of the next ones stands for twice the lease of the one before. */
  private volatile long number;
  /** The doublings whose lease other servers can look up; negative = this server has never had the lease. */
  private volatile int publishedDoublings = -1;

  ServerNumbers(Register servers, ServerRegistry registry, RegisterCalls calls, ServerOptions options,
      LongSupplier random) {
    this.servers = servers;
    this.registry = registry;
    this.calls = calls;
    this.options = options;
    this.random = random;
  }

  /**
   * Allocates the numbers and publishes the configured lease. The upper half of the register counts the numbers. The
   * lower half is random, so that two servers never write the same value: a replicator that repeats a request after a
   * lost response reports success if the register already has the new value.
   */
  void allocate(Runnable then) {
    calls.call(servers::read, (before, error) -> {
      if (before == null) {
        calls.retry(() -> allocate(then));
        return;
      }
      long count = (before >>> Integer.SIZE) + 1;
      long after = (count + LeaseLength.MAX_DOUBLINGS) << Integer.SIZE | (random.getAsLong() & 0xffff_ffffL);
      calls.call(() -> RegisterCalls.setUnique(servers, before, after), (done, failure) -> {
        if (!Boolean.TRUE.equals(done)) {
          calls.retry(() -> allocate(then));
        } else {
          assert number == 0 : "a server keeps its numbers";
          number = 1 + count % NUMBERS;
          publishOptions(then);
        }
      });
    });
  }

  private void publishOptions(Runnable then) {
    calls.call(() -> registry.publish(number, options), (done, error) -> {
      if (Boolean.TRUE.equals(done)) then.run();
      else calls.retry(() -> publishOptions(then));
    });
  }

  /** Publishes the longer leases, one after the other, beside the chain. Only the first call has an effect. */
  void publishLongerLeases() {
    if (publishedDoublings >= 0) return;
    publishedDoublings = 0;
    publishLongerLease(1);
  }

  private void publishLongerLease(int doublings) {
    if (doublings > LeaseLength.MAX_DOUBLINGS) return;
    long leaseNanos = options.lease().toNanos();
    var longer = new ServerOptions(Duration.ofNanos(leaseNanos << doublings), options.portOffset(), options.confirms());
    calls.call(() -> registry.publish(numberFor(doublings), longer), (done, error) -> {
      if (Boolean.TRUE.equals(done)) {
        publishedDoublings = doublings;
        publishLongerLease(doublings + 1);
      } else {
        calls.schedule(leaseNanos, () -> publishLongerLease(doublings));
      }
    });
  }

  /** Returns the most doublings that a ceiling may have at present. */
  int usableDoublings() {
    return Math.max(0, publishedDoublings);
  }

  long numberFor(int doublings) {
    return 1 + (number - 1 + doublings) % NUMBERS;
  }

  /** Returns how often the lease of an own ceiling was doubled. */
  int doublingsOf(long ceiling) {
    return (int) Math.floorMod(Timestamp.logical(ceiling) - number, NUMBERS);
  }

  /** Returns true if this server wrote a ceiling. */
  boolean isOwn(long ceiling) {
    long holder = Timestamp.logical(ceiling);
    return holder != 0 && holder != RELEASED && doublingsOf(ceiling) <= LeaseLength.MAX_DOUBLINGS;
  }

  /** Returns true if no other server can have a lease on a ceiling. */
  boolean isFree(long ceiling) {
    return ceiling == 0 || isOwn(ceiling) || Timestamp.logical(ceiling) == RELEASED;
  }
}

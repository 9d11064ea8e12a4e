package nokv.changes;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.SnapshotTooOldException;
import nokv.spi.Clock;
import nokv.spi.Register;
import org.jspecify.annotations.Nullable;

/*
 * How a cluster recognizes the versions of another history
 *
 * A restore and a recovery begin a new history. They store its start, and no reader continues from an earlier version.
 *
 * Stores that are started from snapshots of their disks cannot tell that from a restart. But the timestamp server
 * finds an old ceiling then, and notes the gap between that and its first timestamp. This history has issued no version
 * in a gap, so a reader that has received one has it from another history. A version that is computed from a time may
 * lie in a gap, and means what it always did.
 *
 * A store does recognize a copy of its files. If no other store has kept the cluster running meanwhile, all may have
 * gone back. That is noted for the feeds, whose positions have gone back too, and so lie in no gap.
 *
 * All this is in registers, because the timestamp server cannot use transactions. They are named like its own, so that
 * they need no other region. See docs/reference/formats/lock.md.
 */

/** The start of a cluster's history, and its gaps. Thread-safe; no method blocks. Preview. */
public final class ClusterHistory {
  /** Name of the register with the last version before the history; 0 = the cluster was never restored or recovered. */
  public static final String START = "tso.history_start";
  private static final String GONE_BACK = "tso.gone_back";
  private static final String GAPS = "tso.gaps";
  /** A version that is older than this many gaps passes. */
  private static final int MAX_SEARCHED_GAPS = 256;
  /** Shorter than the time for which a restore waits at its end. */
  private static final Duration START_MAX_AGE = Duration.ofSeconds(1);

  private record KnownStart(long version, long readNanos) {}

  private final Function<String, Register> registers;
  private final Clock clock;
  private volatile @Nullable KnownStart known;

  /**
   * Reads nothing yet.
   *
   * @param registers returns the cluster's register of a name
   * @param clock limits the age of a start that was read
   */
  public ClusterHistory(Function<String, Register> registers, Clock clock) {
    this.registers = registers;
    this.clock = clock;
  }

  /**
   * Returns the last version before this history, as it was up to a second ago.
   *
   * @return completes with 0 if the cluster was never restored or recovered
   */
  public CompletionStage<Long> start() {
    long now = clock.nanos();
    if (known instanceof KnownStart last && now - last.readNanos < START_MAX_AGE.toNanos()) {
      return CompletableFuture.completedFuture(last.version);
    }
    return registers.apply(START).read().thenApply(version -> {
      known = new KnownStart(version, now);
      return version;
    });
  }

  /**
   * Begins a new history.
   *
   * @param version its versions are above this one
   * @return completes when that is durable
   */
  public CompletionStage<?> startAfter(long version) {
    Register start = registers.apply(START);
    return start.read().thenCompose(before -> start.compareAndSet(before, version));
  }

  /**
   * Notes that the cluster may have gone back to an earlier state.
   *
   * @param version above the versions of that state, and below those that follow it
   * @return completes when that is durable
   */
  public CompletionStage<?> noteGoingBack(long version) {
    Register last = registers.apply(GONE_BACK);
    return last.read().thenCompose(
        before -> before >= version ? CompletableFuture.completedFuture(true) : last.compareAndSet(before, version));
  }

  /**
   * Returns when the cluster was last restored, recovered or started from copies.
   *
   * @return completes with the last version before it continued; 0 = never
   */
  public CompletionStage<Long> lastGoingBack() {
    return start().thenCombine(registers.apply(GONE_BACK).read(), Math::max);
  }

  /**
   * Notes a gap. Only the timestamp server that holds the lease may call this.
   *
   * @param from this history has no version above this one
   * @param to and up to this one
   * @return completes when that is durable
   */
  public CompletionStage<?> addGap(long from, long to) {
    Register gaps = registers.apply(GAPS);
    return gaps.read()
        .thenCompose(count -> gaps.compareAndSet(count, count + 1).thenCompose(counted -> fill(count + 1, from, to)));
  }

  /** Records a gap under its number. If an earlier lease holder has taken that number, the gap gets a new one. */
  private CompletionStage<Boolean> fill(long gap, long from, long to) {
    return bound(gap, "from").compareAndSet(0, from).thenCompose(
        won -> won ? bound(gap, "to").compareAndSet(0, to) : addGap(from, to).thenApply(added -> true));
  }

  private Register bound(long gap, String name) {
    return registers.apply("tso.gap." + gap + "." + name);
  }

  /**
   * Checks that a reader can continue after a version.
   *
   * @param version the version
   * @param issued true if the reader has received the version from a store; false if it may stand for a time. If true,
   *     take a timestamp first: a server notes its gap before it issues one
   * @return fails with {@link SnapshotTooOldException} if the version is of another history
   */
  public CompletionStage<?> check(long version, boolean issued) {
    return start().thenCompose(start -> {
      if (version <= start) {
        throw new SnapshotTooOldException("version " + version + " is not in the history of this cluster, which was "
            + "restored or recovered at version " + start + "; begin with a full backup, or with the stored entries");
      }
      if (!issued) return CompletableFuture.completedFuture(null);
      return registers.apply(GAPS).read().thenCompose(count -> checkGaps(version, count, count - MAX_SEARCHED_GAPS));
    });
  }

  /** Searches from the newest gap back to the version. One whose server ended while it noted it has a bound of 0. */
  private CompletionStage<@Nullable Void> checkGaps(long version, long gap, long end) {
    if (gap <= Math.max(0, end)) return CompletableFuture.completedFuture(null);
    return bound(gap, "from").read().thenCombine(bound(gap, "to").read(), (from, to) -> {
      if (from == 0 || to == 0 || version <= from) return true;
      if (version > to) return false;
      throw new SnapshotTooOldException("version " + version + " is not in the history of this cluster, which has "
          + "gone back to its state at " + from + ", or is another one; begin with a full backup, or with the stored "
          + "entries");
    }).thenCompose(goOn -> goOn ? checkGaps(version, gap - 1, end) : CompletableFuture.completedFuture(null));
  }
}

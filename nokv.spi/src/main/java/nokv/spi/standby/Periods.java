package nokv.spi.standby;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KvStore;
import nokv.spi.standby.StandbyRecord.Phase;
import org.jspecify.annotations.Nullable;

/**
 * Numbers the periods in which the data of a standby are complete: each has the version of the commit that began it. A
 * read is valid if the number was the same at some time before it, and after it. Thread-safe.
 */
final class Periods {
  static final long INCOMPLETE = 0;
  /** The last period. */
  static final long PROMOTED = -1;

  /** Null = only this process changes the phase, and reports it. */
  private final @Nullable KvStore cluster;
  private volatile long known;

  Periods(@Nullable KvStore cluster) {
    this.cluster = cluster;
  }

  /** Reports the phase that a commit has begun. */
  void begin(Phase phase, long version) {
    known = number(phase, version);
  }

  private static long number(Phase phase, long version) {
    return switch (phase) {
      case COPYING, APPLYING -> INCOMPLETE;
      case FOLLOWING -> version;
      case PROMOTED -> PROMOTED;
    };
  }

  /** Returns the present period or an earlier one, without a request. */
  long known() {
    return known;
  }

  long current() {
    long last = known;
    return cluster == null || last == PROMOTED
        ? last
        : learn(cluster.getEntry(ColumnFamily.STANDBY, StandbyRecord.phaseKey()));
  }

  CompletionStage<Long> currentAsync() {
    long last = known;
    return cluster == null || last == PROMOTED
        ? CompletableFuture.completedFuture(last)
        : cluster.getEntryAsync(ColumnFamily.STANDBY, StandbyRecord.phaseKey()).thenApply(this::learn);
  }

  private synchronized long learn(@Nullable Entry phase) {
    // An answer from before the promotion can arrive after one from later.
    if (known != PROMOTED) known = phase == null ? INCOMPLETE : number(Phase.decode(phase.value()), phase.version());
    return known;
  }
}

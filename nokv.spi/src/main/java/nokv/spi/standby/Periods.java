package nokv.spi.standby;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.spi.standby.StandbyRecord.Phase;
import nokv.spi.txn.Stages;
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
    return cluster == null || last == PROMOTED ? last : Stages.await(currentAsync());
  }

  CompletionStage<Long> currentAsync() {
    long last = known;
    if (cluster == null || last == PROMOTED) return CompletableFuture.completedFuture(last);
    return cluster.getEntryAsync(ColumnFamily.STANDBY, StandbyRecord.phaseKey()).thenCompose(phase -> {
      if (phase != null)
        return CompletableFuture.completedFuture(learn(number(Phase.decode(phase.value()), phase.version())));
      // A cluster that was made of a promoted node has only the record.
      return cluster.getAsync(ColumnFamily.STANDBY, StandbyRecord.key()).thenApply(record -> learn(
          record != null && StandbyRecord.decode(record).phase() == Phase.PROMOTED ? PROMOTED : INCOMPLETE));
    });
  }

  private synchronized long learn(long number) {
    // An answer from before the promotion can arrive after one from later.
    if (known != PROMOTED) known = number;
    return known;
  }
}

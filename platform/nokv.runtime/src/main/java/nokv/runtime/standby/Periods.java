package nokv.runtime.standby;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.version.FormatLevel;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Detects whether a read of a standby may have seen incomplete data. A period is a span of time in which the data are
 * complete; its number is the version of the commit that began it. The reader compares the number before and after its
 * read, as with a sequence lock: if both are equal, no incomplete state lay between them. Thread-safe.
 */
final class Periods {
  /** The data are incomplete, so no period is running. */
  static final long INCOMPLETE = 0;
  /** The period after the promotion, which never ends. */
  static final long PROMOTED = -1;

  /** The cluster to read the phase from; null = the store is embedded, and {@link #begin} reports each change. */
  private final @Nullable KvStore cluster;
  private volatile long known;
  /** As last seen. */
  volatile SourceFacts storedFacts = SourceFacts.NONE;
  /** What this process has found, and not stored yet. */
  volatile SourceFacts assumedFacts = SourceFacts.NONE;

  Periods(@Nullable KvStore cluster) {
    this.cluster = cluster;
  }

  /** Records that the commit with this version has changed the phase. */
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

  /** While they refuse reads, no period is running. */
  SourceFacts facts() {
    // In this order, because an assumption ends after it was stored.
    return assumedFacts.or(storedFacts);
  }

  /** Returns the number that was last seen, without a request. It may be out of date. */
  long known() {
    long last = known;
    return last == PROMOTED || facts().refusal() == null ? last : INCOMPLETE;
  }

  long current() {
    long last = known();
    return cluster == null || last == PROMOTED ? last : Stages.await(currentAsync());
  }

  CompletionStage<Long> currentAsync() {
    long last = known();
    if (cluster == null || last == PROMOTED) return CompletableFuture.completedFuture(last);
    var factsRead = cluster.getAsync(ColumnFamily.STANDBY, SourceFacts.key())
        .thenAccept(stored -> storedFacts = SourceFacts.decode(stored));
    var phaseRead = cluster.getEntryAsync(ColumnFamily.STANDBY, StandbyRecord.phaseKey());
    return factsRead.thenCompose(_ -> phaseRead).thenCompose(phase -> {
      if (phase != null)
        return CompletableFuture.completedFuture(learn(number(Phase.decode(phase.value()), phase.version())));
      // A cluster that was made of a promoted node has only the record.
      return cluster.getAsync(ColumnFamily.STANDBY, StandbyRecord.key()).thenApply(record -> learn(
          FormatLevel.hasStandbyRecord(record) && StandbyRecord.unpromoted(record) == null ? PROMOTED : INCOMPLETE));
    });
  }

  private synchronized long learn(long number) {
    // Responses can arrive out of order, and an older one must not undo the promotion.
    if (known != PROMOTED) known = number;
    return known();
  }
}

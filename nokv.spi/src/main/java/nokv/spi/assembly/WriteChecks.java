package nokv.spi.assembly;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.spi.Clock;
import nokv.spi.Oracle;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;

/*
 * How a transaction that conflicts with itself is detected
 *
 * The work of `transact` that writes a key through its transaction and also through the store cannot commit, and every
 * retry would repeat the write through the store. So the writes of the thread are recorded while the work runs: those
 * of its transaction, and the others. A key in both sets has made the attempt fail. One such attempt is no mistake: the
 * work may create a missing entry and find it the next time. But if the next attempt writes that key through the store
 * again, that write is refused before it takes effect.
 */

/** Refuses writes of an application that are mistakes, although the store could execute them. Thread-safe. */
final class WriteChecks {
  private static final long YEAR_MILLIS = Duration.ofDays(365).toMillis();
  /** Later writes of an attempt are not recorded; if they conflict, the attempts are used up as for any conflict. */
  private static final int MAX_RECORDED = 1024;

  private final Clock clock;
  private final Oracle oracle;
  private final ThreadLocal<@Nullable Work> running = new ThreadLocal<>();

  WriteChecks(Clock clock, Oracle oracle) {
    this.clock = clock;
    this.oracle = oracle;
  }

  /** The attempts of one call of {@code transact}. Only its thread uses it. */
  final class Work {
    private final @Nullable Work enclosing = running.get();
    private final List<FamilyKey> ownKeys = new ArrayList<>();
    private final Set<FamilyKey> otherKeys = new HashSet<>(0);
    private final List<WriteBatch.DeleteRange> otherRanges = new ArrayList<>();
    /** The keys by which the previous attempt has conflicted with itself. */
    private List<FamilyKey> conflicting = List.of();
    private @Nullable Transaction transaction;

    void beginAttempt(Transaction next) {
      if (transaction != null) conflicting = ownKeys.stream().filter(this::wasWrittenOutside).toList();
      ownKeys.clear();
      otherKeys.clear();
      otherRanges.clear();
      transaction = next;
      running.set(this);
    }

    void endAttempt() {
      running.set(enclosing);
    }

    private boolean wasWrittenOutside(FamilyKey key) {
      return otherKeys.contains(key) || otherRanges.stream().anyMatch(delete -> covers(delete, key));
    }

    private void record(@Nullable Transaction writer, FamilyKey key) {
      if (writer != null && writer.equals(transaction)) {
        if (ownKeys.size() < MAX_RECORDED) ownKeys.add(key);
        return;
      }
      if (conflicting.contains(key)) throw selfConflict(key);
      if (otherKeys.size() < MAX_RECORDED) otherKeys.add(key);
    }

    private void record(WriteBatch.DeleteRange delete) {
      for (FamilyKey key : conflicting) if (covers(delete, key)) throw selfConflict(key);
      if (otherRanges.size() < MAX_RECORDED) otherRanges.add(delete);
    }
  }

  private static boolean covers(WriteBatch.DeleteRange delete, FamilyKey key) {
    return delete.family().id() == key.family() && delete.range().contains(key.key());
  }

  private static InvalidArgumentException selfConflict(FamilyKey key) {
    return new InvalidArgumentException("the work of transact writes a key of column family " + key.family()
        + " both through its transaction and through the store, so it conflicts with itself on every attempt. The write "
        + "through the store took effect once, the transaction did not. Write through the transaction only");
  }

  /** Checks a batch that is written to the store. */
  void checkBatch(WriteBatch batch) {
    Work innermost = running.get();
    for (WriteBatch.Write write : batch.writes()) {
      Limits.checkFamily(write.family().id());
      if (write instanceof WriteBatch.Put put) checkExpiry(put.family(), put.expiryMillis());
      for (Work work = innermost; work != null; work = work.enclosing) {
        if (write instanceof WriteBatch.Put put) work.record(null, copy(put.family(), put.key()));
        else if (write instanceof WriteBatch.Delete delete) work.record(null, copy(delete.family(), delete.key()));
        else if (write instanceof WriteBatch.DeleteRange delete) work.record(delete);
      }
    }
  }

  /**
   * Checks the write of one key.
   *
   * @param writer null = the store
   * @param expiryMillis 0 = never, or a deletion
   */
  void checkWrite(@Nullable Transaction writer, ColumnFamily family, byte[] key, long expiryMillis) {
    // A feed adds its position to the transactions of its reader.
    if (writer == null || family.id() != ColumnFamily.FEED.id()) Limits.checkFamily(family.id());
    checkExpiry(family, expiryMillis);
    for (Work work = running.get(); work != null; work = work.enclosing) work.record(writer, copy(family, key));
  }

  private static FamilyKey copy(ColumnFamily family, byte[] key) {
    return new FamilyKey(family.id(), key.clone());
  }

  /** Such a time is a lifetime, or counts seconds. The entry would be gone at once, without an error. */
  private void checkExpiry(ColumnFamily family, long expiryMillis) {
    if (expiryMillis <= 0 || expiryMillis >= clock.millis() - YEAR_MILLIS) return;
    // Redis accepts any time, and the store's time lags behind a clock that was set forward.
    long now = oracle.tryNow();
    if (family.id() == ColumnFamily.REDIS.id() || (now != 0 && expiryMillis >= now - YEAR_MILLIS)) return;
    throw new InvalidArgumentException("an expiry time of " + expiryMillis + " is " + Instant.ofEpochMilli(expiryMillis)
        + ", more than a year ago. It counts milliseconds since 1970; for a lifetime, pass a Duration");
  }
}

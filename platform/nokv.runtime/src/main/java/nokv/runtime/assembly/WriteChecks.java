package nokv.runtime.assembly;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReferenceArray;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.runtime.feed.FeedRecord;
import nokv.spi.Clock;
import nokv.spi.Oracle;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/*
 * How a transaction that conflicts with itself is detected
 *
 * The work of `transact` that writes a key through its transaction and also through the store cannot commit, and every
 * retry would repeat the write through the store. So the writes of the thread are recorded while the work runs: those
 * of its transaction, and the others. A key in both sets makes the attempt fail. One such attempt is no mistake: the
 * work may create a missing entry and find it the next time. But if the next attempt writes that key in both ways
 * again, the second of these writes is refused. Writes of another transaction count when it commits.
 */

/** Refuses writes of an application that cannot succeed or damage the store, and warns of suspect ones. Thread-safe. */
final class WriteChecks {
  /** A short lifetime may have ended by the time of its write. */
  private static final long EXPIRY_TOLERANCE_MILLIS = Duration.ofMinutes(1).toMillis();
  /** Later writes of an attempt are not recorded; if they conflict, the attempts are used up as for any conflict. */
  private static final int MAX_RECORDED = 1024;

  private final Clock clock;
  private final Oracle oracle;
  private final ThreadLocal<@Nullable Work> running = new ThreadLocal<>();
  private final AtomicBoolean warnedOfExpiry = new AtomicBoolean();
  /** By ID, the name under which an application's family was first written. */
  private final AtomicReferenceArray<@Nullable String> familyNames = new AtomicReferenceArray<>(256);

  WriteChecks(Clock clock, Oracle oracle) {
    this.clock = clock;
    this.oracle = oracle;
  }

  private record Uncommitted(Transaction writer, FamilyKey key) {}

  /** The attempts of one call of {@code transact}. Only its thread uses it. */
  final class Work {
    private final @Nullable Work enclosing = running.get();
    private final List<FamilyKey> ownKeys = new ArrayList<>();
    private final Set<FamilyKey> otherKeys = new HashSet<>(0);
    private final List<WriteBatch.DeleteRange> otherRanges = new ArrayList<>();
    private final List<Uncommitted> uncommitted = new ArrayList<>();
    /** The keys by which the previous attempt has conflicted with itself. */
    private List<FamilyKey> conflicting = List.of();
    private @Nullable Transaction transaction;

    void beginAttempt(Transaction next) {
      if (transaction != null) conflicting = ownKeys.stream().filter(this::wasWrittenOutside).toList();
      ownKeys.clear();
      otherKeys.clear();
      otherRanges.clear();
      uncommitted.clear();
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
      if (writer == null) {
        if (conflicting.contains(key) && ownKeys.contains(key)) throw selfConflict(key);
        if (otherKeys.size() < MAX_RECORDED) otherKeys.add(key);
      } else if (writer.equals(transaction)) {
        if (conflicting.contains(key) && wasWrittenOutside(key)) throw selfConflict(key);
        if (ownKeys.size() < MAX_RECORDED) ownKeys.add(key);
      } else if (uncommitted.size() < MAX_RECORDED) {
        uncommitted.add(new Uncommitted(writer, key));
      }
    }

    private void record(WriteBatch.DeleteRange delete) {
      for (FamilyKey key : conflicting) if (covers(delete, key) && ownKeys.contains(key)) throw selfConflict(key);
      if (otherRanges.size() < MAX_RECORDED) otherRanges.add(delete);
    }

    private void recordCommit(Transaction writer) {
      for (Uncommitted write : uncommitted) if (write.writer().equals(writer)) record(null, write.key());
      uncommitted.removeIf(write -> write.writer().equals(writer));
    }
  }

  private static boolean covers(WriteBatch.DeleteRange delete, FamilyKey key) {
    return delete.family().id() == key.family() && delete.range().contains(key.key());
  }

  private static InvalidArgumentException selfConflict(FamilyKey key) {
    if (key.family() == ColumnFamily.MAPS.id()) {
      return new InvalidArgumentException("the work of transact, or a function of a map's compute or merge, writes a "
          + "key of a map both within its transaction and directly, so it conflicts with itself on every attempt. Only "
          + "the direct write took effect, once or twice. Write through map.in(transaction), or return the new value");
    }
    return new InvalidArgumentException("the work of transact writes a key of column family " + key.family()
        + " both through its transaction and through the store, so it conflicts with itself on every attempt. The write "
        + "through the store took effect once or twice, the transaction did not. Write through the transaction only");
  }

  /** Returns true if this thread runs the work of {@code transact}. */
  boolean isInWork() {
    return running.get() != null;
  }

  void checkFamily(ColumnFamily family) {
    Limits.checkFamily(family.id());
    requireOneName(family);
  }

  /** Checks a batch that is written to the store. */
  void checkBatch(WriteBatch batch) {
    Work innermost = running.get();
    for (WriteBatch.Write write : batch.writes()) {
      checkFamily(write.family());
      if (write instanceof WriteBatch.Put put) warnIfExpired(put.family(), put.expiryMillis());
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
    requireOneName(family);
    warnIfExpired(family, expiryMillis);
    for (Work work = running.get(); work != null; work = work.enclosing) work.record(writer, copy(family, key));
  }

  /** Checks a value that a transaction writes. Anything but a feed's record in the family of feeds stops the node. */
  static void checkValue(ColumnFamily family, byte[] value) {
    if (family.id() != ColumnFamily.FEED.id()) return;
    try {
      var _ = FeedRecord.decode(value);
    } catch (RuntimeException e) {
      Limits.checkFamily(family.id());
    }
  }

  /** Checks the writes of a transaction that is about to commit, perhaps within the work of another one. */
  void checkCommit(Transaction writer) {
    for (Work work = running.get(); work != null; work = work.enclosing) work.recordCommit(writer);
  }

  private static FamilyKey copy(ColumnFamily family, byte[] key) {
    return new FamilyKey(family.id(), key.clone());
  }

  /** Two names for one number are meant as two families. A program may rename one between two openings. */
  private void requireOneName(ColumnFamily family) {
    if (family.id() < ColumnFamily.FIRST_APPLICATION_ID) return;
    String first = familyNames.get(family.id());
    if (first == null) first = familyNames.compareAndExchange(family.id(), null, family.name());
    if (first == null || first.equals(family.name())) return;
    throw new InvalidArgumentException("the column families \"" + first + "\" and \"" + family.name() + "\" both have "
        + "the number " + family.id() + ", so they would overwrite each other's keys; give each a number of its own, "
        + "or use KvStore.map, which needs none");
  }

  /** Such a time is often a lifetime, or counts seconds. But programs also use it to delete an entry. */
  private void warnIfExpired(ColumnFamily family, long expiryMillis) {
    if (expiryMillis <= 0 || warnedOfExpiry.get() || expiryMillis >= clock.millis() - EXPIRY_TOLERANCE_MILLIS) return;
    // The store's time lags behind a clock that was set forward.
    long now = oracle.tryNow();
    if ((now != 0 && expiryMillis >= now - EXPIRY_TOLERANCE_MILLIS) || warnedOfExpiry.getAndSet(true)) return;
    // Not a static logger, whose start would delay the opening of every store.
    LoggerFactory.getLogger(WriteChecks.class).warn(
        "an entry of column family {} is written with the expiry time {}, which is {}, so it expires at once. The time "
            + "counts milliseconds since 1970; for a lifetime, pass a Duration. Further such writes are not logged",
        family.id(), expiryMillis, Instant.ofEpochMilli(expiryMillis));
  }
}

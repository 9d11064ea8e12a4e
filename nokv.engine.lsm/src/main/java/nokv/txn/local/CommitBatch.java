package nokv.txn.local;

import java.util.Arrays;
import java.util.Set;
import java.util.TreeSet;
import nokv.api.KeyRange;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/**
 * The engine batch of one commit, with what {@link CommitSequencer} needs to check it for conflicts and to assign its
 * version.
 */
final class CommitBatch extends EngineBatch {
  /** Searches of the entries that cost about as much as to build {@link #keys}. */
  private static final int MAX_LINEAR_SEARCHES = 16;

  private final CommitSequencer sequencer;
  /** The start of the transaction; null for a plain write, which never conflicts. */
  final SnapshotList.@Nullable ReadPoint start;
  /** What a serializable transaction has read; null = nothing to validate. */
  final @Nullable ReadSet reads;
  /** The caller's version; 0 = the oracle assigns one. */
  final long givenVersion;
  CommitSequencer.Checked checked = CommitSequencer.Checked.NEVER;
  /** See {@link nokv.spi.txn.CommitDeadline}; 0 = none. */
  long deadlineMillis;
  /** What the key of the only entry must have; null = anything. */
  @Nullable
  Condition condition;
  /** The value that {@link #condition} was compared with. */
  byte @Nullable [] found;
  private boolean hasAdditions;
  /** The oracle's last failure before this commit began. */
  CommitSequencer.@Nullable OracleFailure earlierOracleFailure;
  /** How often the commit has waited for a timestamp. */
  int timestampWaits;
  /** True once a read for this commit has missed the caches. The next one may wait for the disk. */
  boolean hasMissed;
  /** Without this index, two large transactions in one group would compare each key with each. Null = not built. */
  private @Nullable Set<FamilyKey> keys;
  private int searches;
  private @Nullable Throwable failure;
  /** A recent timestamp below this commit's version; 0 = unknown. */
  private volatile long precedingTimestamp;

  /** @param expected null = the key must be absent */
  record Condition(byte @Nullable [] expected) {}

  /** Creates the batch of a plain write. */
  CommitBatch(CommitSequencer sequencer, int expectedEntries) {
    this(sequencer, expectedEntries, null, null, 0);
  }

  CommitBatch(CommitSequencer sequencer, int expectedEntries, SnapshotList.@Nullable ReadPoint start,
      @Nullable ReadSet reads, long givenVersion) {
    super(expectedEntries);
    this.sequencer = sequencer;
    this.start = start;
    this.reads = reads;
    this.givenVersion = givenVersion;
    earlierOracleFailure = sequencer.oracleFailure();
  }

  /** Adds an entry whose value is added to that of its key, see {@link UpdateEvaluator}. */
  void addTo(int family, byte[] key, long startTimestamp, byte[] delta) {
    put(family, key, OF_BATCH, startTimestamp, WriteSet.Write.ADDITION, delta);
    hasAdditions = true;
  }

  static boolean isAddition(Entry entry) {
    return entry.expiryMillis() == WriteSet.Write.ADDITION;
  }

  /** Returns true if its entries depend on the state before it. */
  boolean hasUpdates() {
    return hasAdditions || condition != null;
  }

  /** A copy for another attempt, since the engine takes each batch only once. */
  CommitBatch copyForRetry() {
    var copy = new CommitBatch(sequencer, entries().size(), start, reads, givenVersion);
    for (Entry entry : entries()) copy.add(entry);
    copy.checked = checked;
    copy.deadlineMillis = deadlineMillis;
    copy.condition = condition;
    copy.hasAdditions = hasAdditions;
    copy.earlierOracleFailure = earlierOracleFailure;
    copy.timestampWaits = timestampWaits;
    copy.hasMissed = hasMissed;
    if (isRemoval()) copy.markAsRemoval();
    return copy;
  }

  /**
   * The failure after the commit had been accepted: the outcome is unknown until the store is read. Null = the commit
   * was refused or succeeded.
   */
  @Nullable
  Throwable failure() {
    return failure;
  }

  /** All commits at or below this timestamp precede this one; 0 = unknown. */
  long precedingTimestamp() {
    return precedingTimestamp;
  }

  /** Called by the thread that assigns the version. */
  void setPrecedingTimestamp(long timestamp) {
    precedingTimestamp = timestamp;
  }

  boolean touches(int family, byte[] key) {
    if (++searches == MAX_LINEAR_SEARCHES && entries().size() > MAX_LINEAR_SEARCHES) keys = index();
    if (keys != null) return keys.contains(new FamilyKey(family, key));
    for (Entry entry : entries()) {
      if (entry.family() != family) continue;
      if (entry.kind() == Kind.DELETE_RANGE ? rangeOf(entry).contains(key) : Arrays.equals(entry.key(), key)) {
        return true;
      }
    }
    return false;
  }

  /** @param headsOnly see {@link ReadSet#keepHeads} */
  boolean touches(int family, KeyRange range, boolean headsOnly) {
    for (Entry entry : entries()) {
      if (entry.family() != family) continue;
      boolean deletesRange = entry.kind() == Kind.DELETE_RANGE;
      if (headsOnly && KeyGroups.isWithinTail(entry.key(), deletesRange ? rangeOf(entry).end() : entry.key())) continue;
      if (deletesRange ? overlap(rangeOf(entry), range) : range.contains(entry.key())) return true;
    }
    return false;
  }

  /** Returns null if the batch deletes a range. */
  private @Nullable Set<FamilyKey> index() {
    var index = new TreeSet<FamilyKey>();
    for (Entry entry : entries()) {
      if (entry.kind() == Kind.DELETE_RANGE) return null;
      index.add(new FamilyKey(entry.family(), entry.key()));
    }
    return index;
  }

  static KeyRange rangeOf(Entry entry) {
    return new KeyRange(entry.key(), entry.value().length == 0 ? null : entry.value());
  }

  private static boolean overlap(KeyRange a, KeyRange b) {
    byte[] aEnd = a.end();
    byte[] bEnd = b.end();
    return (aEnd == null || Arrays.compareUnsigned(b.start(), aEnd) < 0)
        && (bEnd == null || Arrays.compareUnsigned(a.start(), bEnd) < 0);
  }

  @Override
  protected void prepare() {
    sequencer.prepare(this);
  }

  @Override
  protected void visible(long sequence) {
    sequencer.visible(this);
  }

  @Override
  protected void failed(Throwable cause) {
    failure = cause;
    sequencer.failed(this);
  }
}

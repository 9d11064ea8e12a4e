package nokv.raftstore.raft;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/*
 * A node's log: stored entries, followed by entries that are not stored yet
 *
 *   firstIndex        applied   applying   committed      unstable.offset       lastIndex
 *       |---- storage ---|---------|-----------|--------- ... ----|---- unstable ----|
 *
 * Invariants: applied <= applying <= committed <= lastIndex; committed entries never change. Entries are applied once
 * they are committed. With asynchronous storage they must also be stored on this node first. Without it, they are
 * stored before they are applied, as part of the same `Ready`.
 */
final class RaftLog {
  private final Storage storage;
  private final Unstable unstable;
  private final boolean applyUnstable;
  private final long maxApplyBytes;
  private long committed;
  private long applying;
  private long applied;
  private long applyingBytes;
  /**
   * True while no more entries are handed out to be applied, because the size limit is reached or was too small for the
   * remaining entries, or because these are being loaded.
   */
  private boolean applyPaused;

  RaftLog(Storage storage, boolean applyUnstable, long maxApplyBytes) {
    this.storage = storage;
    this.applyUnstable = applyUnstable;
    this.maxApplyBytes = maxApplyBytes;
    unstable = new Unstable(storage.lastIndex() + 1);
    committed = storage.firstIndex() - 1;
    applying = committed;
    applied = committed;
  }

  Unstable unstable() {
    return unstable;
  }

  long committed() {
    return committed;
  }

  long applied() {
    return applied;
  }

  long firstIndex() {
    var snapshot = unstable.snapshot();
    return snapshot != null ? snapshot.index() + 1 : storage.firstIndex();
  }

  long lastIndex() {
    return unstable.end() - 1;
  }

  long lastTerm() {
    return term(lastIndex());
  }

  /**
   * Returns the term at an index from {@code firstIndex - 1} to {@code lastIndex}, otherwise
   * {@link Storage#UNKNOWN_TERM}.
   */
  long term(long index) {
    if (index < firstIndex() - 1 || index > lastIndex()) return Storage.UNKNOWN_TERM;
    long term = unstable.term(index);
    return term != Storage.UNKNOWN_TERM ? term : storage.term(index);
  }

  boolean matches(long index, long term) {
    return term(index) == term;
  }

  /**
   * Returns true if a log that ends with this entry contains everything that a majority may have committed (thesis
   * 3.6.1).
   */
  boolean isUpToDate(long index, long term) {
    long last = lastTerm();
    return term > last || (term == last && index >= lastIndex());
  }

  @Nullable
  SnapshotMetadata snapshot() {
    var pending = unstable.snapshot();
    return pending != null ? pending : storage.snapshot();
  }

  /**
   * Returns as many entries of {@code [from, to)} as fit and are in memory; null if the first one is no longer in the
   * log. The first one always fits.
   */
  @Nullable
  List<LogEntry> entries(long from, long to, long maxBytes) {
    if (from >= to) return List.of();
    if (from < firstIndex()) return null;
    var found = new ArrayList<LogEntry>();
    long offset = unstable.offset();
    long remainingBytes = maxBytes;
    if (from < offset) {
      long end = Math.min(to, offset);
      for (var entry : storage.entriesInMemory(from, end, maxBytes)) {
        found.add(entry);
        remainingBytes -= entry.bytes();
      }
      if (found.size() < end - from) return found;
    }
    if (to > offset) {
      for (var entry : unstable.slice(Math.max(from, offset), to)) {
        remainingBytes -= entry.bytes();
        if (remainingBytes < 0 && !found.isEmpty()) break;
        found.add(entry);
      }
    }
    return found;
  }

  /** Returns the entries from {@code from} on, for a peer; null if the first one is no longer in the log. */
  @Nullable
  List<LogEntry> entriesFrom(long from, long maxBytes) {
    return entries(from, lastIndex() + 1, maxBytes);
  }

  /**
   * Appends a leader's entries if the logs match before them. Only a real conflict removes existing entries, because a
   * delayed message must not truncate later entries (thesis 3.5).
   *
   * @return the last index up to which the logs now match, or -1 if they do not match at {@code previousIndex}
   */
  long append(long previousIndex, long previousTerm, List<LogEntry> newEntries, long leaderCommit) {
    if (!matches(previousIndex, previousTerm)) return -1;
    // Skip the entries that the log already has.
    int matching = 0;
    while (matching < newEntries.size() && matches(newEntries.get(matching).index(), newEntries.get(matching).term()))
      matching++;
    if (matching < newEntries.size()) {
      requireAgreement(newEntries.get(matching).index(), newEntries.get(matching).term());
      unstable.append(newEntries.subList(matching, newEntries.size()));
    }
    long last = previousIndex + newEntries.size();
    commitTo(Math.min(leaderCommit, last));
    return last;
  }

  /** Checks an entry of the leader against the committed ones. The truncated ones had no higher terms. */
  void requireAgreement(long index, long leaderTerm) {
    if (index > committed) return;
    long own = term(Math.max(index, firstIndex() - 1));
    if (index >= firstIndex() - 1 ? own == leaderTerm : own >= leaderTerm) return;
    throw new LostCommitException(
        "entry " + index + " is committed, but the leader has another one, of term " + leaderTerm
            + "; committed up to " + committed);
  }

  /** Appends an entry of this node as leader. */
  void append(LogEntry entry) {
    assert entry.index() == lastIndex() + 1 && entry.term() >= lastTerm() : "a leader only extends its log";
    unstable.append(List.of(entry));
  }

  void commitTo(long index) {
    if (index <= committed) return;
    if (index > lastIndex())
      throw new DivergedLogException(
          "commit index " + index + " is above the last index " + lastIndex()
              + ": the log has lost acknowledged entries");
    committed = index;
  }

  /**
   * Returns the greatest index up to {@code index} whose known term is at most {@code term}. A log with {@code term} at
   * {@code index} can match only at or below the result.
   */
  long lastIndexNotAbove(long term, long index) {
    while (index > 0 && term(index) > term) index--;
    return index;
  }

  /** Replaces the log by a snapshot, which is committed as a whole. */
  void restore(SnapshotMetadata snapshot) {
    assert snapshot.index() > committed : "a snapshot never takes committed entries back";
    assert !matches(snapshot.index(), snapshot.term()) : "entries after a matching one may be acknowledged";
    committed = snapshot.index();
    unstable.restore(snapshot);
  }

  /** Returns true if the committed but unapplied entries may contain a configuration change. */
  boolean hasUnappliedChange() {
    for (long index = Math.max(applied + 1, firstIndex()); index <= committed;) {
      if (index > storage.lastChangeIndex() && index < unstable.offset()) {
        index = unstable.offset();
        continue;
      }
      var batch = entries(index, committed + 1, maxApplyBytes);
      if (batch == null || batch.isEmpty()) return true;
      for (var entry : batch) if (entry.isChange()) return true;
      index += batch.size();
    }
    return false;
  }

  /** Returns the size of the entries that are being stored or applied. */
  long pendingBytes() {
    return unstable.bytes() + applyingBytes;
  }

  private long maxAppliable() {
    return applyUnstable ? committed : Math.min(committed, unstable.offset() - 1);
  }

  boolean hasNextCommitted() {
    return !applyPaused && unstable.snapshot() == null && applying < maxAppliable();
  }

  List<LogEntry> nextCommitted() {
    if (!hasNextCommitted()) return List.of();
    var next = entries(applying + 1, maxAppliable() + 1, maxApplyBytes - applyingBytes);
    if (next == null)
      throw new IllegalStateException(
          "entry " + (applying + 1) + " is not applied and no longer in the log, which starts at " + firstIndex());
    if (next.isEmpty()) applyPaused = true;
    return next;
  }

  void resumeApplying() {
    applyPaused = applyingBytes >= maxApplyBytes;
  }

  void acceptApplying(List<LogEntry> entries) {
    if (entries.isEmpty()) return;
    assert entries.getFirst().index() == applying + 1 && entries.getLast().index() <= maxAppliable()
        : "committed entries are applied once, in order";
    applying = entries.getLast().index();
    for (var entry : entries) applyingBytes += entry.bytes();
    applyPaused = applyingBytes >= maxApplyBytes || applying < maxAppliable();
  }

  void appliedTo(long index, long bytes) {
    if (index > committed)
      throw new IllegalStateException(
          "entry " + index + " was applied, but entries are committed only up to " + committed);
    applied = Math.max(applied, index);
    applying = Math.max(applying, applied);
    applyingBytes = Math.max(0, applyingBytes - bytes);
    resumeApplying();
  }
}

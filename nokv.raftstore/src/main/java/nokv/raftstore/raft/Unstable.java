package nokv.raftstore.raft;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The end of the log that is not confirmed as stored: entries from {@code offset} on, possibly preceded by a snapshot.
 * Entries below {@code offsetInProgress} have been handed out to be stored. An append that overwrites them moves that
 * mark back.
 */
final class Unstable {
  private @Nullable SnapshotMetadata snapshot;
  private boolean snapshotInProgress;
  private List<LogEntry> entries = new ArrayList<>();
  private long offset;
  private long offsetInProgress;

  Unstable(long offset) {
    this.offset = offset;
    offsetInProgress = offset;
  }

  long offset() {
    return offset;
  }

  long end() {
    return offset + entries.size();
  }

  @Nullable
  SnapshotMetadata snapshot() {
    return snapshot;
  }

  /** Returns the snapshot if it has not been handed out yet. */
  @Nullable
  SnapshotMetadata nextSnapshot() {
    return snapshotInProgress ? null : snapshot;
  }

  boolean hasEntries() {
    return !entries.isEmpty();
  }

  boolean hasNextEntries() {
    return offsetInProgress < end();
  }

  /** Returns the entries that have not been handed out yet. */
  List<LogEntry> nextEntries() {
    return List.copyOf(entries.subList((int) (offsetInProgress - offset), entries.size()));
  }

  /** Returns the size of all unstable entries. */
  long bytes() {
    long sum = 0;
    for (var entry : entries) sum += entry.bytes();
    return sum;
  }

  /** Returns a view of the entries {@code [from, to)}, which must all be unstable. */
  List<LogEntry> slice(long from, long to) {
    return entries.subList((int) (from - offset), (int) (to - offset));
  }

  /** Returns the term at an unstable index, otherwise {@link Storage#UNKNOWN_TERM}. */
  long term(long index) {
    if (index >= offset && index < end()) return entries.get((int) (index - offset)).term();
    if (snapshot != null && snapshot.index() == index) return snapshot.term();
    return Storage.UNKNOWN_TERM;
  }

  void acceptInProgress() {
    offsetInProgress = end();
    if (snapshot != null) snapshotInProgress = true;
  }

  /**
   * Records that storage is durable up to an entry. Ignored if that index now has a different entry or none, because
   * storage will report again.
   */
  void stored(long index, long term) {
    if (index < offset || index >= end() || term(index) != term) return;
    entries.subList(0, (int) (index + 1 - offset)).clear();
    offset = index + 1;
    offsetInProgress = Math.max(offsetInProgress, offset);
  }

  void snapshotStored(long index) {
    if (snapshot == null || snapshot.index() != index) return;
    snapshot = null;
    snapshotInProgress = false;
  }

  void restore(SnapshotMetadata newSnapshot) {
    snapshot = newSnapshot;
    snapshotInProgress = false;
    entries = new ArrayList<>();
    offset = newSnapshot.index() + 1;
    offsetInProgress = offset;
  }

  /** Inserts entries at their index and removes all existing entries from there on. */
  void append(List<LogEntry> newEntries) {
    long from = newEntries.getFirst().index();
    if (from <= offset) {
      entries = new ArrayList<>(newEntries);
      offset = from;
      offsetInProgress = from;
      return;
    }
    if (from < end()) {
      entries.subList((int) (from - offset), entries.size()).clear();
      offsetInProgress = Math.min(offsetInProgress, from);
    }
    assert offsetInProgress <= from : "new entries are handed to the log, also where they replace others";
    entries.addAll(newEntries);
  }
}

package nokv.txn.local;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import nokv.api.Entry;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;
import nokv.spi.internal.Counters;
import nokv.spi.txn.FamilyKey;
import org.jspecify.annotations.Nullable;

/**
 * Turns the additions and the condition of a commit into plain entries, when the commit gets its version. It sees the
 * commits before it in its group, so all changes of a hot key share one sync. Used only by the commit leader.
 */
final class UpdateEvaluator {
  private final StorageEngine engine;
  private final Queue<CommitBatch> inFlight;
  /** The last entry of each key in {@link #inFlight}. Null until a commit of the group needs it. */
  private @Nullable Map<FamilyKey, EngineBatch.Entry> written;
  /** The range deletes among them, which are older than the entries that {@link #written} has in their ranges. */
  private final List<EngineBatch.Entry> ranges = new ArrayList<>();

  /** @param inFlight the prepared commits that are not visible yet, and last the one that is being prepared */
  UpdateEvaluator(StorageEngine engine, Queue<CommitBatch> inFlight) {
    this.engine = engine;
    this.inFlight = inFlight;
  }

  /** Brings the keys that a commit needs into the caches, so that the queue seldom waits for a read. Thread-safe. */
  void preload(CommitBatch commit) {
    for (EngineBatch.Entry entry : commit.entries()) {
      if (CommitBatch.isAddition(entry)) engine.get(entry.family(), entry.key(), Timestamp.MAX);
    }
  }

  /** Begins to {@link #preload}, without blocking. Thread-safe. */
  void prefetch(CommitBatch commit) {
    for (EngineBatch.Entry entry : commit.entries()) {
      if (CommitBatch.isAddition(entry)) engine.prefetch(entry.family(), List.of(entry.key()));
    }
  }

  /** Changes the commit only if it does not throw. */
  void evaluate(CommitBatch commit, long version) {
    if (written == null && !commit.equals(inFlight.peek())) {
      written = new HashMap<>();
      for (CommitBatch earlier : inFlight) if (!earlier.equals(commit)) onPrepared(earlier);
    }
    List<EngineBatch.Entry> entries = commit.entries();
    if (commit.condition instanceof CommitBatch.Condition condition) {
      Entry found = read(entries.getFirst(), version);
      commit.found = found == null ? null : found.value().clone();
      if (!Arrays.equals(commit.found, condition.expected())) entries.clear();
      return;
    }
    var results = new ArrayList<>(entries);
    results.replaceAll(entry -> CommitBatch.isAddition(entry) ? add(entry, version) : entry);
    for (int i = 0; i < results.size(); i++) entries.set(i, results.get(i));
  }

  private EngineBatch.Entry add(EngineBatch.Entry addition, long version) {
    long start = addition.startTimestamp();
    Entry before = Counters.base(read(addition, version), version,
        () -> start == 0 ? null : engine.getEntry(addition.family(), addition.key(), start));
    return new EngineBatch.Entry(addition.family(), addition.key(), addition.version(), Kind.PUT,
        addition.startTimestamp(), before == null ? 0 : before.expiryMillis(),
        Counters.sum(before == null ? null : before.value(), addition.value()));
  }

  /** Returns what the key of a write has just before a new version. */
  private @Nullable Entry read(EngineBatch.Entry write, long version) {
    if (written != null && written.get(new FamilyKey(write.family(), write.key())) instanceof EngineBatch.Entry last) {
      boolean isLive = last.kind() == Kind.PUT && !Timestamp.expired(last.expiryMillis(), version);
      return isLive ? new Entry(last.key(), last.value(), 0, last.expiryMillis()) : null;
    }
    for (EngineBatch.Entry range : ranges) if (covers(range, write.family(), write.key())) return null;
    return engine.getEntry(write.family(), write.key(), version);
  }

  private static boolean covers(EngineBatch.Entry range, int family, byte[] key) {
    return range.family() == family && CommitBatch.rangeOf(range).contains(key);
  }

  void onPrepared(CommitBatch commit) {
    if (written == null) return;
    for (EngineBatch.Entry entry : commit.entries()) {
      if (entry.kind() != Kind.DELETE_RANGE) {
        written.put(new FamilyKey(entry.family(), entry.key()), entry);
      } else {
        written.keySet().removeIf(key -> covers(entry, key.family(), key.key()));
        ranges.add(entry);
      }
    }
  }

  /** Called when a commit has left {@link #inFlight}. The commits of a group become visible or fail together. */
  void onEnded() {
    if (written == null || !inFlight.isEmpty()) return;
    written = null;
    ranges.clear();
  }
}

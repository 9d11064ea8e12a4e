package nokv.kafka;

import java.util.ArrayDeque;
import java.util.Deque;
import nokv.api.KeyRange;
import nokv.spi.StorageEngine;

/**
 * Tells an engine which old versions it may drop. Thread-safe. It has a lock of its own, because a flush calls it while
 * a writer may wait for that flush.
 */
final class VersionRetention {
  private record Commit(long sequence, long version) {}

  private final StorageEngine engine;
  /** Commits that are only in memtables, oldest first; their size bounds the number. */
  private final Deque<Commit> unflushed = new ArrayDeque<>();
  private volatile long bound;

  VersionRetention(StorageEngine engine) {
    this.engine = engine;
  }

  /** Returns the lowest version at which a read is valid. Check it after the read. */
  long bound() {
    return bound;
  }

  /** Gives up the states before a version. */
  synchronized void raise(long version) {
    if (version <= bound) return;
    bound = version;
    engine.retain(KeyRange.ALL, version);
  }

  /** Gives up the states before a commit as soon as that is in a table. */
  synchronized void raiseAfterFlush(long sequence, long version) {
    unflushed.add(new Commit(sequence, version));
  }

  /** Returns true if all commits are in tables. */
  synchronized boolean flushed(long sequence) {
    long version = bound;
    while (!unflushed.isEmpty() && unflushed.getFirst().sequence <= sequence) version = unflushed.removeFirst().version;
    raise(version);
    return unflushed.isEmpty();
  }
}

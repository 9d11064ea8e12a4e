package nokv.txn.local;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import nokv.api.Timestamp;
import nokv.spi.StorageEngine;

/**
 * The latest long pauses between two commits. A backup ends at the last commit before it, however long ago that was.
 * Nothing is overwritten during a pause, so the next backup can begin there although older versions may be gone.
 *
 * <p>The pause in which the store was opened counts however short it is. A store that goes back, to a checkpoint, a
 * copy or its last synced write, is opened then, and the commits that it has lost lie in that pause. Thread-safe.
 */
final class WritePauses {
  /** Metadata name for both versions of each pause, 8 bytes each, big-endian; the oldest pause is first. */
  private static final String NAME = "txn.write_pauses";
  /** A pause counts if it lasts {@code txn.keep_versions} divided by this, so this many pauses cover the whole time. */
  private static final int MAX_PAUSES = 256;
  private static final long MIN_MILLIS = 1_000;

  /** No commit has a version above {@code last} and below {@code next}. */
  private record Pause(long last, long next) {}

  private final StorageEngine engine;
  private final long minMillis;
  private final Deque<Pause> pauses = new ArrayDeque<>();
  /** Used by {@link #onCommit} only. */
  private boolean hasCommitted;

  WritePauses(StorageEngine engine, Duration keep) {
    this.engine = engine;
    minMillis = keep.isZero() ? Long.MAX_VALUE : Math.max(MIN_MILLIS, keep.toMillis() / MAX_PAUSES);
    byte[] stored = engine.metadata(NAME);
    if (stored == null) return;
    var buffer = ByteBuffer.wrap(stored);
    while (buffer.remaining() >= 2 * Long.BYTES) pauses.add(new Pause(buffer.getLong(), buffer.getLong()));
  }

  /**
   * Called for each commit, one at a time.
   *
   * @param last the greatest version before it; the commit's own is lower if the application has chosen it
   */
  void onCommit(long last, long version) {
    if (version < last) {
      forgetAround(version);
    } else if (!hasCommitted || Timestamp.physicalMillis(version - last) >= minMillis) {
      hasCommitted = true;
      add(new Pause(last, version));
    }
  }

  private synchronized void forgetAround(long version) {
    if (pauses.removeIf(pause -> pause.last < version && version < pause.next)) save();
  }

  private synchronized void add(Pause pause) {
    if (pauses.size() == MAX_PAUSES) pauses.removeFirst();
    pauses.add(pause);
    save();
  }

  /** Does not wait. If a new pause is lost, a backup is refused that could have been made. */
  private void save() {
    var buffer = ByteBuffer.allocate(pauses.size() * 2 * Long.BYTES);
    for (Pause pause : pauses) buffer.putLong(pause.last).putLong(pause.next);
    engine.putMetadata(NAME, buffer.array());
  }

  /** Returns true if a version lies within a pause, so that no commit of this store has it. */
  synchronized boolean contains(long version) {
    return pauses.stream().anyMatch(pause -> pause.last < version && version < pause.next);
  }

  /**
   * Returns true if a pause began with the commit at a version and lasted beyond a later one. A version within the
   * pause does not count: a backup that ends there is of another store.
   */
  synchronized boolean lasted(long commit, long beyond) {
    return pauses.stream().anyMatch(pause -> pause.last == commit && beyond < pause.next);
  }
}

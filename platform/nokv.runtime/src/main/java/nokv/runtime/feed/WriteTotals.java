package nokv.runtime.feed;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import nokv.spi.StorageEngine;

/**
 * Measures the history that feeds hold: the bytes written to an engine since a version. The total is remembered at some
 * versions, and in a named value of the engine, since a restart must not forget it. Thread-safe; no method blocks.
 */
public final class WriteTotals {
  /** Totals within the limit. Twice as many are kept. */
  private static final int STEPS = 64;

  /** @param bytes written to the engine when it was at this version */
  private record Total(long version, long bytes) {}

  private final StorageEngine engine;
  private final String name;
  private final long limit;
  private final Deque<Total> totals = new ArrayDeque<>();
  private long written;
  private boolean unsaved;

  /**
   * Loads the totals that were saved.
   *
   * @param engine stores the totals
   * @param name the name of its value
   * @param limit bytes that a feed may hold; the totals are a 64th of this apart, or more
   */
  public WriteTotals(StorageEngine engine, String name, long limit) {
    this.engine = engine;
    this.name = name;
    this.limit = limit;
    byte[] stored = engine.metadata(name);
    if (stored == null) return;
    var buffer = ByteBuffer.wrap(stored);
    while (buffer.remaining() >= 2 * Long.BYTES) totals.add(new Total(buffer.getLong(), buffer.getLong()));
    if (!totals.isEmpty()) written = totals.getLast().bytes;
  }

  /**
   * Counts written bytes.
   *
   * @param version the newest version after these writes
   * @param bytes their size
   */
  public synchronized void add(long version, long bytes) {
    written += bytes;
    Total last = totals.peekLast();
    if (last != null && written - last.bytes < limit / STEPS) return;
    if (totals.size() == 2 * STEPS) totals.removeFirst();
    totals.add(new Total(version, written));
    unsaved = true;
  }

  /** Forgets what was written so far. */
  public synchronized void clear() {
    totals.clear();
  }

  /** Begins to save the totals if they have changed. */
  public void save() {
    byte[] value;
    synchronized (this) {
      if (!unsaved) return;
      unsaved = false;
      var buffer = ByteBuffer.allocate(totals.size() * 2 * Long.BYTES);
      for (Total total : totals) buffer.putLong(total.version).putLong(total.bytes);
      value = buffer.array();
    }
    engine.putMetadata(name, value);
  }

  /**
   * Returns the bytes written since a version.
   *
   * @param version the version
   * @return the bytes since the last total at or before it, or since the first total if there is none
   */
  public synchronized long bytesSince(long version) {
    long before = totals.isEmpty() ? written : totals.getFirst().bytes;
    for (Total total : totals) if (total.version <= version) before = total.bytes;
    return written - before;
  }

  /**
   * Returns the newest version after which certainly more than the limit was written.
   *
   * @return the version; 0 = there is none
   */
  public synchronized long versionAtLimit() {
    long version = 0;
    for (Total total : totals) if (written - total.bytes > limit) version = total.version;
    return version;
  }
}

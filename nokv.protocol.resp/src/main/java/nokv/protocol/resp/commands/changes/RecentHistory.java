package nokv.protocol.resp.commands.changes;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.spi.Clock;
import org.jspecify.annotations.Nullable;

/**
 * Keeps old versions between the calls of clients. An open stream of changes keeps all versions after its position, for
 * every client that continues at a later one. The store limits them to {@code feed_history_size}, however often a
 * client comes back. Thread-safe.
 */
final class RecentHistory {
  /** A client that is further ahead gets a stream of its own, so that the older one can end. */
  private static final long INTERVAL_MILLIS = 30_000;
  /** Beyond this number, the least recently used stream is closed. */
  private static final int MAX_STREAMS = 100;

  private static final class Kept {
    final ChangeStream stream;
    long usedNanos;

    Kept(ChangeStream stream, long usedNanos) {
      this.stream = stream;
      this.usedNanos = usedNanos;
    }
  }

  private final KvStore store;
  private final Clock clock;
  private final Duration idle;
  private final TreeMap<Long, Kept> streams = new TreeMap<>();
  /** Some versions after this one are gone. A cluster opens a stream there all the same, and only its read fails. */
  private long lost;
  private boolean closed;

  /** @param idle time after the last use for which versions are kept */
  RecentHistory(KvStore store, Clock clock, Duration idle) {
    this.store = store;
    this.clock = clock;
    this.idle = idle;
  }

  /**
   * Keeps all versions after a given one for a while.
   *
   * @throws nokv.api.SnapshotTooOldException if the store may have dropped some
   */
  void keep(long version) {
    synchronized (this) {
      Map.Entry<Long, Kept> before = streams.floorEntry(version);
      if (before != null && (before.getKey() > lost || version <= lost)) {
        before.getValue().usedNanos = clock.nanos();
        if (Timestamp.physicalMillis(version) - Timestamp.physicalMillis(before.getKey()) < INTERVAL_MILLIS) return;
      }
    }
    ChangeStream opened = store.changes(ColumnFamily.REDIS, KeyRange.ALL, version);
    ChangeStream dropped = opened;
    synchronized (this) {
      if (!closed) {
        Kept same = streams.put(version, new Kept(opened, clock.nanos()));
        dropped = same != null ? same.stream : streams.size() > MAX_STREAMS ? removeLeastUsed() : null;
      }
    }
    if (dropped != null) dropped.close();
    expire();
  }

  private ChangeStream removeLeastUsed() {
    Map.Entry<Long, Kept> least = streams.entrySet().stream()
        .min(Comparator.comparingLong(entry -> entry.getValue().usedNanos - clock.nanos())).orElseThrow();
    streams.remove(least.getKey());
    return least.getValue().stream;
  }

  /** Returns the oldest version after which all others are kept, or {@code otherwise}. */
  long oldest(long otherwise) {
    for (Long first; (first = firstNotLost()) != null && first < otherwise;) {
      try {
        store.changes(ColumnFamily.REDIS, KeyRange.ALL, first).close();
        return first;
      } catch (SnapshotTooOldException e) {
        onLost(first);
      }
    }
    return otherwise;
  }

  private synchronized @Nullable Long firstNotLost() {
    return streams.higherKey(lost);
  }

  /** Notes that the store has dropped versions after a given one. */
  synchronized void onLost(long version) {
    lost = Math.max(lost, version);
  }

  /** Closes the streams that were not used for a while. */
  void expire() {
    long now = clock.nanos();
    closeIf(kept -> now - kept.usedNanos >= idle.toNanos());
  }

  void close() {
    synchronized (this) {
      closed = true;
    }
    closeIf(kept -> true);
  }

  private void closeIf(java.util.function.Predicate<Kept> ended) {
    List<ChangeStream> closing = new ArrayList<>();
    synchronized (this) {
      streams.values().removeIf(kept -> ended.test(kept) && closing.add(kept.stream));
    }
    closing.forEach(ChangeStream::close);
  }

  synchronized boolean isEmpty() {
    return streams.isEmpty();
  }
}

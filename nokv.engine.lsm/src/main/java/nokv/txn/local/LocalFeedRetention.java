package nokv.txn.local;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.runtime.feed.FeedRecord;
import nokv.runtime.feed.WriteTotals;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;

/*
 * How feeds keep old versions
 *
 * The position of a feed is stored like any entry, so it is as durable as the results that were committed with it. Each
 * commit passes here when it becomes visible; if it has written a feed's record, the versions kept for that feed
 * change. The reader closes the snapshot at its new position only afterwards, so at every moment one of the two keeps
 * what follows.
 */

/** The versions that must be kept for feeds, and which feeds exceed their limits. Thread-safe. */
final class LocalFeedRetention {
  /** Above every version: no feed needs any. */
  static final long NONE = Long.MAX_VALUE;

  private static final String TOTALS = "txn.feed_totals";

  private final long maxAgeMillis;
  private final long maxBytes;
  /** What each feed holds; 0 = it has ended. */
  private final Map<String, Long> versions = new ConcurrentHashMap<>();
  private volatile long oldest = NONE;
  private final WriteTotals totals;

  /**
   * @param maxAge a feed that holds older versions is ended
   * @param maxBytes a feed is ended when this much was written after its position
   */
  LocalFeedRetention(StorageEngine engine, Duration maxAge, long maxBytes) {
    totals = new WriteTotals(engine, TOTALS, maxBytes);
    this.maxAgeMillis = maxAge.toMillis();
    this.maxBytes = maxBytes;
    try (EngineCursor records = engine.scan(ColumnFamily.FEED.id(), KeyRange.ALL, Direction.FORWARD, Timestamp.MAX,
        null)) {
      while (records.next()) put(records.key(), records.value());
    }
    updateOldest();
  }

  /** Every version above this one must be kept; {@link #NONE} = no feed needs any. */
  long oldest() {
    return oldest;
  }

  private void put(byte[] key, byte[] value) {
    try {
      versions.put(name(key), FeedRecord.decode(value).held());
    } catch (CorruptException e) {
      // Of an application that used this column family before it was reserved.
      versions.remove(name(key));
    }
  }

  private static String name(byte[] key) {
    return new String(key, StandardCharsets.UTF_8);
  }

  private void updateOldest() {
    long lowest = NONE;
    for (long version : versions.values()) if (version != 0) lowest = Math.min(lowest, version);
    oldest = lowest;
  }

  /** Called for each commit that becomes visible, one at a time. */
  void onCommit(List<EngineBatch.Entry> entries) {
    boolean changed = false;
    for (int i = 0; i < entries.size(); i++) {
      EngineBatch.Entry entry = entries.get(i);
      if (entry.family() != ColumnFamily.FEED.id()) continue;
      changed = true;
      if (entry.kind() == Kind.PUT) put(entry.key(), entry.value());
      else versions.remove(name(entry.key()));
    }
    if (changed) updateOldest();
  }

  /**
   * Counts written bytes.
   *
   * @param streams true if streams without a name hold versions
   */
  void written(long version, long bytes, boolean streams) {
    if (oldest == NONE && !streams) totals.clear();
    else totals.add(version, bytes);
  }

  /** Saves the totals if they have changed and a feed needs them after a restart. */
  void save() {
    if (oldest != NONE) totals.save();
  }

  /** See {@link WriteTotals#versionAtLimit}. */
  long versionAtLimit() {
    return totals.versionAtLimit();
  }

  /** The time between the oldest position and the newest version; 0 = no feed holds versions. */
  long lagMillis(long newest) {
    long held = oldest;
    return held == NONE ? 0 : Math.max(0, Timestamp.physicalMillis(newest) - Timestamp.physicalMillis(held));
  }

  /** The bytes written since the oldest position; 0 = no feed holds versions. */
  long heldBytes() {
    long held = oldest;
    return held == NONE ? 0 : totals.bytesSince(held);
  }

  /** The number of feeds that have ended and were not dropped. */
  long endedFeeds() {
    return Collections.frequency(versions.values(), 0L);
  }

  /**
   * Returns the feeds that exceed a limit.
   *
   * @param newest the newest version; a store that is not written to has no history that grows
   * @param checkAge false = only the limit in bytes counts
   */
  List<String> exceeding(long newest, boolean checkAge) {
    var names = new ArrayList<String>();
    versions.forEach((name, version) -> {
      if (version == 0) return;
      long ageMillis = Timestamp.physicalMillis(newest) - Timestamp.physicalMillis(version);
      if (checkAge && ageMillis > maxAgeMillis || totals.bytesSince(version) > maxBytes) names.add(name);
    });
    return names;
  }
}

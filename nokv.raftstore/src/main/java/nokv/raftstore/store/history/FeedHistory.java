package nokv.raftstore.store.history;

import java.util.concurrent.atomic.LongAdder;
import nokv.api.Timestamp;
import nokv.runtime.feed.WriteTotals;
import nokv.spi.StorageEngine;

/**
 * The history that feeds hold on one store, measured in the bytes that its peers have applied. Each store counts for
 * itself, because it is its disk that fills; so placement needs no state that outlives its leader. Thread-safe; no
 * method blocks.
 */
public final class FeedHistory {
  private static final String TOTALS = "raft.feed_totals";

  private final StorageEngine engine;
  private final WriteTotals totals;
  /** Applied since the last report. */
  private final LongAdder applied = new LongAdder();
  /** The oldest position of a feed; 0 = none. */
  private volatile long position;
  private volatile int ended;

  /** @param limit bytes that may be applied after the position of a feed */
  public FeedHistory(StorageEngine engine, long limit) {
    this.engine = engine;
    totals = new WriteTotals(engine, TOTALS, limit);
  }

  public void onApplied(long bytes) {
    applied.add(bytes);
  }

  /** Counts what was applied since the last call. Returns the version below which feeds exceed the limit, or 0. */
  public long floor() {
    long bytes = applied.sumThenReset();
    totals.add(engine.maxVersion(), bytes);
    totals.save();
    return totals.versionAtLimit();
  }

  /**
   * Takes what placement knows.
   *
   * @param oldest the oldest position of a feed; 0 = no feed holds versions
   * @param endedFeeds the number of feeds that have ended
   */
  public void update(long oldest, int endedFeeds) {
    position = oldest;
    ended = endedFeeds;
  }

  public long endedFeeds() {
    return ended;
  }

  public long heldBytes() {
    long held = position;
    return held == 0 ? 0 : totals.bytesSince(held);
  }

  public long lagMillis() {
    long held = position;
    return held == 0 ? 0 : Math.max(0, Timestamp.physicalMillis(engine.maxVersion()) - Timestamp.physicalMillis(held));
  }
}

package nokv.raftstore.placement;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.Timestamp;
import nokv.raftstore.proto.StoreReportResult;
import nokv.runtime.feed.Feeds;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/** The versions that must be kept for feeds. Thread-safe; no method blocks. */
final class FeedRetention {
  private final Feeds feeds;
  private final EventLog events;
  private final Duration maxAge;
  /** Since this version, a store has applied more than its limit. */
  private final AtomicLong floor = new AtomicLong();
  /** The positions that {@link #limit} has found; null = it has not run yet. */
  private volatile @Nullable List<Long> positions;

  /**
   * @param events receives the feeds that have ended
   * @param maxAge a feed that holds older versions is ended
   */
  FeedRetention(Feeds feeds, EventLog events, Duration maxAge) {
    this.feeds = feeds;
    this.events = events;
    this.maxAge = maxAge;
  }

  /** Makes the next {@link #limit} end the feeds below a version, because they hold too many bytes on a store. */
  void raiseFloor(long version) {
    floor.accumulateAndGet(version, Math::max);
  }

  /** Returns the version since which a store has applied more than its limit; 0 = none has. */
  long floor() {
    return floor.get();
  }

  /** Tells a store the oldest position and the number of ended feeds, if they are known. */
  void describe(StoreReportResult.Builder result) {
    List<Long> found = positions;
    if (found == null) return;
    result.setFeedPosition(found.stream().filter(held -> held != 0).min(Long::compare).orElse(0L))
        .setEndedFeeds(Collections.frequency(found, 0L));
  }

  /**
   * Returns the version above which all versions must be kept. Feeds that exceed a limit are ended, so they no longer
   * count the next time.
   *
   * @param safePoint older versions may have been dropped already
   * @param target without feeds, the versions below this one are dropped
   * @param now the present timestamp
   */
  CompletionStage<Long> limit(long safePoint, long target, long now) {
    // Read before the positions, which may have passed a later one.
    long oldestAllowed = floor.get();
    return feeds.heldAsync().thenCompose(held -> {
      positions = List.copyOf(held.values());
      long lowest = target;
      var ending = new ArrayList<CompletionStage<?>>();
      for (var feed : held.entrySet()) {
        long version = feed.getValue();
        if (version == 0) continue;
        // Even a feed that is to end counts, because its reader may just be storing a later position.
        lowest = Math.min(lowest, version);
        if (version < safePoint) {
          // Until its first position was stored, only the reader's connection kept the versions.
          ending.add(end(feed.getKey(), safePoint,
              "had no connection for longer than raft.client_lease when it began"));
        } else if (version < oldestAllowed) {
          ending.add(end(feed.getKey(), oldestAllowed, "is more than txn.feed_history_size behind on a store"));
        } else if (version < target && now - version > Timestamp.of(maxAge.toMillis(), 0)) {
          ending.add(end(feed.getKey(), target, "was not read for longer than txn.feed_history"));
        }
      }
      long limit = lowest;
      return CompletableFuture.allOf(ending.stream().map(CompletionStage::toCompletableFuture)
          .toArray(CompletableFuture[]::new)).thenApply(done -> limit);
    });
  }

  private CompletionStage<@Nullable Void> end(String name, long oldest, String reason) {
    return feeds.endAsync(name, oldest).thenApply(ended -> {
      if (ended) {
        events.report(EventLog.Level.WARNING, "feed-ended", "feed \"" + name + "\" " + reason
            + "; it no longer holds old versions. Drop it, and begin anew");
      }
      return null;
    });
  }
}

package nokv.raftstore.store.peer;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.store.loop.StoreLoop;

/**
 * A snapshot that another peer of the region sends. This peer holds its log for it, because it may be the leader when
 * the receiver needs the entries. Used by the store loop only.
 */
final class AnnouncedSnapshot {
  /** The hold ends after such a time without an announcement. */
  private static final Duration LIFETIME = Duration.ofSeconds(5);

  private final StoreLoop loop;
  private final LogHold hold;
  private long index;
  private final Runnable onEnded;
  private long renewedIndex = Long.MAX_VALUE;

  /** @param index the last entry that the snapshot contains */
  AnnouncedSnapshot(StoreLoop loop, LogHold hold, long index, Runnable onEnded) {
    this.loop = loop;
    this.hold = hold;
    this.index = index;
    this.onEnded = onEnded;
  }

  void start(long bytes, CompletionStage<Long> freeBytes) {
    freeBytes.whenComplete((free, error) -> loop.post(() -> {
      if (error == null) hold.take(bytes, free);
      loop.postLater(LIFETIME, this::endUnlessRenewed);
    }));
  }

  /** Of several snapshots of a region, the oldest one that is still announced counts. */
  void renew(long announcedIndex) {
    renewedIndex = Math.min(renewedIndex, announcedIndex);
    index = Math.min(index, announcedIndex);
  }

  /** Returns the index up to which the log may be truncated, at most {@code limit}. */
  long truncationIndex(long limit) {
    return hold.truncationIndex(index, limit);
  }

  private void endUnlessRenewed() {
    if (renewedIndex != Long.MAX_VALUE) {
      index = renewedIndex;
      renewedIndex = Long.MAX_VALUE;
      loop.postLater(LIFETIME, this::endUnlessRenewed);
    } else {
      hold.release();
      onEnded.run();
    }
  }
}

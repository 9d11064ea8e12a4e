package nokv.bench;

import java.util.concurrent.CompletableFuture;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.KvStore;

/** Reads and acknowledges all changes of a store in a thread of its own, to measure what that costs the writers. */
final class FeedFollower implements AutoCloseable {
  private final Feed feed;
  private final CompletableFuture<Void> reading;
  private volatile boolean closed;

  FeedFollower(KvStore store) {
    feed = store.feed("bench", ColumnFamily.DEFAULT, KeyRange.ALL);
    reading = CompletableFuture.runAsync(() -> {
      while (!closed) feed.acknowledge(feed.next());
    }, task -> Thread.ofPlatform().name("feed").daemon().start(task));
  }

  /** Throws if the reader has failed, which makes the measurement worthless. */
  @Override
  public void close() {
    closed = true;
    try (feed) {
      reading.join();
    }
  }
}

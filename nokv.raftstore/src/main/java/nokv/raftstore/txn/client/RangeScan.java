package nokv.raftstore.txn.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.raftstore.client.UnchangedRegions;
import nokv.raftstore.txn.client.ClusterReader.Page;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/**
 * Reads the pages of one scan. A forward scan that finds region after region empty asks each store for the other
 * empty ones, and passes them without waking them. Thread-safe; never blocks the caller.
 */
final class RangeScan {
  /** Empty pages in a row after which the stores are asked. That costs each of them a pass over its regions. */
  private static final int EMPTY_PAGES = 8;

  private final ClusterReader reader;
  private final int family;
  private final KeyRange range;
  private final Direction direction;
  private final long version;
  private final AtomicInteger emptyPages = new AtomicInteger();
  private volatile @Nullable CompletionStage<UnchangedRegions> emptyRegions;
  /** Not 0 = pages may leave out what is in none of these {@link nokv.spi.txn.KeyGroups}. */
  volatile int groups;

  RangeScan(ClusterReader reader, int family, KeyRange range, Direction direction, long version) {
    this.reader = reader;
    this.family = family;
    this.range = range;
    this.direction = direction;
    this.version = version;
  }

  /** Reads the next entries of a part of the range. The page may be empty. */
  CompletionStage<Page<Entry>> page(KeyRange rest, int limit, boolean keysOnly) {
    var empty = emptyRegions;
    if (direction == Direction.FORWARD
        && emptyPages.get() >= (empty == null ? EMPTY_PAGES : UnchangedRegions.RENEW_AFTER_READS)) {
      emptyPages.set(0);
      empty = reader.emptyRegions(family, groups, range, version);
      emptyRegions = empty;
    }
    if (empty == null) return read(rest, limit, keysOnly);
    return empty.thenCompose(RequestDeadline.inherit(regions -> {
      KeyRange unknown = regions.skip(rest);
      return unknown == null
          ? CompletableFuture.completedFuture(new Page<Entry>(List.of(), null, version))
          : read(unknown, limit, keysOnly);
    }));
  }

  private CompletionStage<Page<Entry>> read(KeyRange rest, int limit, boolean keysOnly) {
    return reader.page(family, groups, rest, direction, limit, keysOnly, version).thenApply(page -> {
      emptyPages.updateAndGet(count -> page.entries().isEmpty() ? count + 1 : 0);
      return page;
    });
  }
}

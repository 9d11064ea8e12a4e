package nokv.runtime.feed;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.FeedEndedException;
import nokv.api.InvalidArgumentException;
import nokv.api.SnapshotTooOldException;
import nokv.api.Transaction;
import nokv.spi.Clock;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a feed continues after its store has gone back
 *
 * The record has gone back with the data, so it does not show what the reader has received since. Results that were
 * committed with their acknowledgement have gone back too, and their reader continues. A reader that seeks shows how
 * far it is, and continues if the store has that state. Any other reader may have changes that are undone, and fails.
 */

/** Reads a named feed. Its record keeps what follows the acknowledged position. */
final class FeedReader extends ChangeReader implements Feed {
  /** Interval for storing positions without changes, so that an idle feed writes little. */
  private static final Duration IDLE_INTERVAL = Duration.ofSeconds(10);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final Clock clock;
  private final String name;
  private final byte[] key;
  private final long reader;
  private final boolean acknowledgedInTransaction;
  private volatile boolean sought;
  /** {@link ChangeSource#lastGoingBack} when the position was checked. */
  private volatile long knownGoingBack;
  private volatile long storedNanos;
  private volatile long checkedNanos;
  /** True if the stored position lacks stored entries: only the last versions of these would be returned again. */
  private volatile boolean copying;
  /** The position behind the last changes that were returned; null = they are acknowledged. */
  private final AtomicReference<@Nullable Position> unacknowledged = new AtomicReference<>();

  /** @param record as stored when this reader opened the feed */
  FeedReader(Feeds feeds, String name, FeedRecord record, ColumnFamily family, Set<ChangeOption> options) {
    super(feeds, family, record.range(), options, record.position(), null);
    this.name = name;
    clock = feeds.environment().clock();
    key = FeedRecord.key(name);
    reader = record.reader();
    acknowledgedInTransaction = record.isAcknowledgedInTransaction();
    storedNanos = clock.nanos() - IDLE_INTERVAL.toNanos();
    checkedNanos = clock.nanos();
    copying = record.position().isCopying();
  }

  @Override
  CompletionStage<ChangeBatch> readBatch() {
    return readBatch(true);
  }

  private CompletionStage<ChangeBatch> readBatch(boolean retry) {
    return super.readBatch().exceptionallyCompose(error -> Stages.cause(error) instanceof SnapshotTooOldException
        ? explain(Stages.cause(error), retry)
        : CompletableFuture.failedFuture(Stages.cause(error)));
  }

  @Override
  void onDelivering(ChangeBatch batch) {
    if (!batch.changes().isEmpty()) unacknowledged.set(Position.decode(batch.position(), range));
  }

  @Override
  CompletionStage<?> checkHistory(Position given) {
    return feeds.source().lastGoingBack().thenCompose(version -> {
      knownGoingBack = version;
      if (sought) return checkSought(given);
      if (acknowledgedInTransaction || given.held() > version) return CompletableFuture.completedFuture(true);
      throw goneBackException(version);
    });
  }

  private FeedEndedException goneBackException(long version) {
    return new FeedEndedException("feed \"" + name + "\" has ended: the store has gone back to an earlier state, or "
        + "runs on a copy of its directory, so changes that the feed has returned may be undone. Drop the feed and "
        + "begin anew. To move a stopped store, copy it again and start the copy once with engine.moved = true",
        version);
  }

  private CompletionStage<Boolean> checkSought(Position given) {
    CompletionStage<Boolean> all = CompletableFuture.completedFuture(true);
    for (long version : given.versions()) {
      all = all.thenCompose(ok -> feeds.source().checkHistory(version, true).handle((checked, error) -> {
        if (error == null) return true;
        if (!(Stages.cause(error) instanceof SnapshotTooOldException lost))
          throw new CompletionException(Stages.cause(error));
        throw new FeedEndedException("feed \"" + name + "\" cannot continue at this position, and has to be dropped: "
            + lost.getMessage(), version);
      }));
    }
    return all;
  }

  /** Fails, within a second, if another reader has opened the feed, or a cluster has gone back under this one. */
  @Override
  CompletionStage<?> checkReader() {
    if (clock.nanos() - checkedNanos < CHECK_INTERVAL.toNanos()) return CompletableFuture.completedFuture(true);
    return feeds.store().getAsync(ColumnFamily.FEED, key).thenCompose(stored -> {
      FeedRecord record = requireOwn(stored == null ? null : FeedRecord.decode(stored));
      return feeds.source().lastGoingBack().thenCompose(version -> {
        if (version <= knownGoingBack) {
          checkedNanos = clock.nanos();
          return CompletableFuture.completedFuture(true);
        }
        // This reader may have acknowledged a lost position since, at which the next one would continue.
        return feeds.endAsync(name, record.held() + 1)
            .thenCompose(_ -> CompletableFuture.<Boolean>failedFuture(goneBackException(version)));
      });
    });
  }

  /** A snapshot has ended: because of the feed's limits, or because its reader needed a day for the last batch. */
  private CompletionStage<ChangeBatch> explain(Throwable error, boolean retry) {
    return feeds.store().getAsync(ColumnFamily.FEED, key).thenCompose(stored -> {
      FeedRecord record = stored == null ? null : FeedRecord.decode(stored);
      if (record != null && record.oldest() != 0) {
        return CompletableFuture.failedFuture(Feeds.endedException(name, record));
      }
      if (record == null || !retry) return CompletableFuture.failedFuture(error);
      forgetSnapshots();
      return readBatch(false);
    });
  }

  @Override
  public void acknowledge(ChangeBatch batch) {
    onReceived(batch);
    Position last = unacknowledged.get();
    if (last == null && !copying && clock.nanos() - storedNanos < IDLE_INTERVAL.toNanos()) return;
    Position position = Position.decode(batch.position(), range);
    feeds.store().transact(transaction -> {
      FeedRecord stored = stored(transaction);
      if (stored.position().includes(position)) return;
      boolean hasChanges = last != null && !stored.position().includes(last);
      store(stored.at(position, stored.isAcknowledgedInTransaction() && !hasChanges), transaction);
    });
    if (last != null && position.includes(last)) unacknowledged.compareAndSet(last, null);
    copying = position.isCopying();
    storedNanos = clock.nanos();
  }

  @Override
  public void acknowledge(ChangeBatch batch, Transaction transaction) {
    onReceived(batch);
    Position position = Position.decode(batch.position(), range);
    FeedRecord stored = stored(transaction);
    if (stored.position().includes(position)) {
      throw new InvalidArgumentException("the batch was acknowledged before; its results are stored already");
    }
    store(stored.at(position, true), transaction);
  }

  /** Returns the feed's record, if this is still its reader. */
  private FeedRecord stored(Transaction transaction) {
    return requireOwn(Feeds.find(transaction, key));
  }

  private FeedRecord requireOwn(@Nullable FeedRecord stored) {
    if (stored == null) throw new ClosedException("feed \"" + name + "\" was dropped");
    if (stored.reader() != reader) {
      throw new ClosedException("feed \"" + name + "\" was opened by another reader, which continues it");
    }
    if (stored.oldest() != 0) throw Feeds.endedException(name, stored);
    return stored;
  }

  private void store(FeedRecord record, Transaction transaction) {
    transaction.put(ColumnFamily.FEED, key, record.encode());
  }

  @Override
  public void seek(byte[] position) {
    moveTo(Position.decode(position, range));
    sought = true;
  }
}

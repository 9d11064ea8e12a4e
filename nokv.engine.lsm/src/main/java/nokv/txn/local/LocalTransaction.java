package nokv.txn.local;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.runtime.commit.PendingWrites;
import nokv.spi.EngineBatch;
import nokv.spi.FailStop;
import nokv.spi.internal.LoopEntries;
import nokv.spi.txn.CommitDeadline;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.Limits;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.Stages;
import nokv.spi.txn.TransactionCursor;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/**
 * A transaction: a read point, the buffered writes and, if serializable, the keys and ranges read. All three travel with
 * the commit to {@link CommitSequencer}, which looks for conflicts.
 */
final class LocalTransaction extends AbstractLocalReader implements Transaction, PendingWrites, CommitDeadline {
  private final LocalStore store;
  private final SnapshotList.ReadPoint point;
  private final TransactionOptions options;
  private final Footprint readWriteSet;
  private final WriteSet writes;
  /** The read point may be older than the present. Times to live count from here. */
  private final long begunMillis;
  /** See {@link #commitBefore}; 0 = none. */
  private long deadlineMillis;
  private volatile boolean ended;

  LocalTransaction(LocalStore store, SnapshotList.ReadPoint point, TransactionOptions options) {
    super(store.engine, store.io);
    this.store = store;
    this.point = point;
    this.options = options;
    readWriteSet = new Footprint(options, store.maxTransactionBytes);
    writes = readWriteSet.writes();
    begunMillis = options.managed() ? Timestamp.physicalMillis(options.startVersion()) : store.now();
  }

  @Override
  public <T> Optional<T> unwrap(Class<T> type) {
    if (type == Footprint.class) return Optional.of(type.cast(readWriteSet));
    if (type == WriteSet.class) return Optional.of(type.cast(writes));
    return type.isInstance(this) ? Optional.of(type.cast(this)) : store.unwrap(type);
  }

  @Override
  public long startTimestamp() {
    return options.managed() ? options.startVersion() : point.timestamp;
  }

  // Reads

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    beforeRead(family, key);
    if (writes.get(family.id(), key) != null) return valueOf(getEntry(family, key));
    byte[] value = engine.get(family.id(), key, point.timestamp);
    check();
    return value;
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    beforeRead(family, key);
    WriteSet.Write own = writes.get(family.id(), key);
    if (own != null && !own.isAddition()) return own.read(key, point.timestamp);
    Entry entry = engine.getEntry(family.id(), key, point.timestamp);
    check();
    return own == null ? entry : own.addTo(key, entry);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return readAsync(family, List.of(key), entries -> valueOf(entries.getFirst()));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return readAsync(family, List.of(key), List::getFirst);
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return readAsync(family, keys, entries -> {
      var values = new ArrayList<byte @Nullable []>(entries.size());
      for (Entry entry : entries) values.add(valueOf(entry));
      return values;
    });
  }

  private static byte @Nullable [] valueOf(@Nullable Entry entry) {
    return entry == null ? null : entry.value();
  }

  /** Only the caller's thread uses the read and write set, which it may go on changing while the engine reads. */
  private <T extends @Nullable Object> CompletionStage<T> readAsync(ColumnFamily family, List<byte[]> keys,
      Function<List<@Nullable Entry>, T> result) {
    var entries = new ArrayList<@Nullable Entry>(keys.size());
    var stored = new ArrayList<byte[]>();
    var places = new ArrayList<Integer>();
    var additions = new ArrayList<WriteSet.@Nullable Write>();
    try {
      check();
      for (byte[] key : keys) {
        readWriteSet.read(family.id(), key);
        WriteSet.Write own = writes.get(family.id(), key);
        if (own != null && !own.isAddition()) {
          entries.add(own.read(key, point.timestamp));
          continue;
        }
        places.add(entries.size());
        stored.add(key.clone());
        additions.add(own);
        entries.add(null);
      }
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
    return Stages.on(io, () -> {
      for (int i = 0; i < stored.size(); i++) {
        if (i % PREFETCHED_KEYS == 0 && stored.size() > 1) {
          prefetch(family, stored.subList(i, Math.min(stored.size(), i + PREFETCHED_KEYS)));
        }
        Entry found = engine.getEntry(family.id(), stored.get(i), point.timestamp);
        WriteSet.Write own = additions.get(i);
        entries.set(places.get(i), own == null ? found : own.addTo(stored.get(i), found));
      }
      // The transaction may have ended since the call. Its state is whole as long as its versions are kept.
      store.check();
      store.snapshots.checkRetained(point.timestamp);
      return result.apply(entries);
    });
  }

  private void beforeRead(ColumnFamily family, byte[] key) {
    check();
    readWriteSet.read(family.id(), key);
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    Cursor stored = scanAt(family, range, direction, point.timestamp);
    try {
      ReadSet reads = readWriteSet.reads();
      if (writes.isEmpty() && reads == null) return stored;
      readWriteSet.scan();
      return new TransactionCursor(stored, writes, this::check, point.timestamp, family.id(), range, direction, reads);
    } catch (RuntimeException e) {
      stored.close();
      throw e;
    }
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return LoopEntries.takeLater(io, () -> scan(family, range, direction), limit);
  }

  // Writes

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    check();
    readWriteSet.put(family.id(), key, value, expiryMillis);
  }

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    put(family, key, value, Limits.expiry(begunMillis, ttl));
  }

  /** The version of a managed commit may be below that of the value which an addition would find. */
  @Override
  public void add(ColumnFamily family, byte[] key, long delta) {
    check();
    if (options.managed()) increment(family, key, delta);
    else readWriteSet.add(family.id(), key, delta, point.timestamp);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    check();
    readWriteSet.delete(family.id(), key);
  }

  // Commit and rollback

  @Override
  public @Nullable WriteSet pendingWrites() {
    return ended ? null : writes;
  }

  @Override
  public void commitBefore(long expiryMillis) {
    if (deadlineMillis == 0 || expiryMillis < deadlineMillis) deadlineMillis = expiryMillis;
  }

  @Override
  public long commit() {
    check();
    requireNotManaged();
    if (writes.isEmpty()) return endWithoutWrites();
    try {
      long version = store.commit(toCommit(0));
      store.metrics.committed.inc();
      return version;
    } catch (ConflictException e) {
      store.metrics.conflicts.inc();
      throw e;
    } finally {
      end();
    }
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    try {
      check();
      requireNotManaged();
      return writes.isEmpty() ? CompletableFuture.completedFuture(endWithoutWrites()) : commitAsync(toCommit(0));
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    try {
      check();
      if (!options.managed()) {
        throw new InvalidArgumentException("commitAt ends a transaction whose start version the caller gave; this one "
            + "ends with commit");
      }
      if (commitVersion <= startTimestamp() || commitVersion > MAX_GIVEN_VERSION) {
        throw new InvalidArgumentException("commit version " + commitVersion + "; it must be above the start version "
            + startTimestamp() + " and at most " + MAX_GIVEN_VERSION);
      }
      return writes.isEmpty()
          ? CompletableFuture.completedFuture(endWithoutWrites())
          : commitAsync(toCommit(commitVersion));
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** Leaves room for later versions above a caller's version. */
  private static final long MAX_GIVEN_VERSION = Long.MAX_VALUE / 2;

  private CompletionStage<Long> commitAsync(CommitBatch commit) {
    ended = true;
    var result = new CompletableFuture<Long>();
    store.commitAsync(commit).whenComplete(FailStop.failing(result::completeExceptionally, (version, error) -> {
      end();
      if (error == null) {
        store.metrics.committed.inc();
        result.complete(version);
      } else {
        if (Stages.cause(error) instanceof ConflictException) store.metrics.conflicts.inc();
        result.completeExceptionally(Stages.cause(error));
      }
    }));
    return result;
  }

  private void requireNotManaged() {
    if (options.managed()) {
      throw new InvalidArgumentException("a transaction whose start version the caller gave ends with commitAt");
    }
  }

  private long endWithoutWrites() {
    end();
    store.metrics.committed.inc();
    return startTimestamp();
  }

  private CommitBatch toCommit(long givenVersion) {
    var commit = new CommitBatch(store.sequencer, writes.size(), point, readWriteSet.reads(), givenVersion);
    writes.forEach((key, write) -> {
      byte[] value = write.value();
      if (value == null) commit.delete(key.family(), key.key(), EngineBatch.OF_BATCH, point.timestamp);
      else if (write.isAddition()) commit.addTo(key.family(), key.key(), point.timestamp, value);
      else commit.put(key.family(), key.key(), EngineBatch.OF_BATCH, point.timestamp, write.expiryMillis(), value);
    });
    if (readWriteSet.isRemoval()) commit.markAsRemoval();
    commit.deadlineMillis = deadlineMillis;
    return commit;
  }

  @Override
  public void rollback() {
    if (!ended) end();
  }

  private void end() {
    ended = true;
    writes.clear();
    store.snapshots.close(point);
  }

  @Override
  void check() {
    store.check();
    if (ended) throw new ClosedException("the transaction is over; begin another");
    if (point.ended()) throw LocalSnapshot.tooOldException(point);
  }
}

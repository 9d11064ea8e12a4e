package nokv.raftstore.txn.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongFunction;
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
import nokv.raftstore.txn.server.LocalReader;
import nokv.runtime.commit.PendingWrites;
import nokv.spi.internal.LoopEntries;
import nokv.spi.txn.CommitDeadline;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.Limits;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.TransactionCursor;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/**
 * A transaction over regions: a read timestamp, the buffered writes, and, if serializable, the read set.
 * {@link Committer} commits it.
 */
final class RaftTransaction extends AbstractAsyncReader implements Transaction, PendingWrites, CommitDeadline {
  private static final long KEPT_READ_BYTES = 1 << 20;
  /** A commit at a caller's version waits until that is the present, but not longer than this. */
  private static final long MAX_AHEAD_MILLIS = 10_000;

  private final RaftStore store;
  private final long start;
  private final long begunNanos;
  private final long begunMillis;
  private final TransactionOptions options;
  private final Footprint footprint;
  private final WriteSet writes;
  private final ActiveReadTimestamps.Pin pin;
  private final PrefetchedReads prefetchedReads;
  private final AtomicBoolean finished = new AtomicBoolean();
  /** See {@link #commitBefore}; 0 = none. */
  private long deadlineMillis;

  /** @param present a new timestamp; a managed transaction reads at its own version if that is earlier */
  RaftTransaction(RaftStore store, long present, TransactionOptions options, ActiveReadTimestamps.Pin pin,
      ClusterReader reads) {
    super(reads);
    this.store = store;
    start = options.managed() ? Math.min(options.startVersion(), present) : present;
    begunMillis = Timestamp.physicalMillis(present);
    begunNanos = store.environment.clock().nanos();
    this.options = options;
    this.pin = pin;
    prefetchedReads = new PrefetchedReads(clusterReader, start, KEPT_READ_BYTES);
    footprint = new Footprint(options, store.maxTransactionBytes);
    writes = footprint.writes();
  }

  @Override
  public <T> Optional<T> unwrap(Class<T> type) {
    if (type == Footprint.class) return Optional.of(type.cast(footprint));
    if (type == WriteSet.class) return Optional.of(type.cast(writes));
    return type.isInstance(this) ? Optional.of(type.cast(this)) : store.unwrap(type);
  }

  @Override
  public @Nullable WriteSet pendingWrites() {
    return finished.get() ? null : writes;
  }

  @Override
  public long startTimestamp() {
    return options.managed() ? options.startVersion() : start;
  }

  @Override
  <T> CompletionStage<T> atVersion(LongFunction<CompletionStage<T>> work) {
    return work.apply(start);
  }

  @Override
  void check() {
    store.check();
    if (finished.get()) throw new ClosedException("the transaction is over; begin another");
  }

  // Reads

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    prefetchedReads.prefetch(family.id(), keys);
  }

  @Override
  @Nullable
  Entry getHere(LocalReader local, ColumnFamily family, byte[] key) {
    footprint.read(family.id(), key);
    WriteSet.Write own = writes.get(family.id(), key);
    if (own != null && !own.isAddition()) return own.read(key, start);
    Entry stored = local.get(family.id(), key, start);
    return own == null || !ClusterReader.isKnown(stored) ? stored : own.addTo(key, stored);
  }

  @Override
  CompletionStage<@Nullable Entry> readEntry(ColumnFamily family, byte[] key) {
    footprint.read(family.id(), key);
    WriteSet.Write own = writes.get(family.id(), key);
    if (own == null) return prefetchedReads.get(family.id(), key);
    if (!own.isAddition()) return CompletableFuture.completedFuture(own.read(key, start));
    return prefetchedReads.get(family.id(), key).thenApply(stored -> own.addTo(key, stored));
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    List<byte @Nullable []> here = multiGetHere(family, keys);
    return here != null ? here : super.multiGet(family, keys);
  }

  @Override
  CompletionStage<List<byte @Nullable []>> readValues(ColumnFamily family, List<byte[]> keys) {
    var owns = new ArrayList<WriteSet.@Nullable Write>(keys.size());
    var stored = new ArrayList<byte[]>();
    for (byte[] key : keys) {
      footprint.read(family.id(), key);
      WriteSet.Write own = writes.get(family.id(), key);
      owns.add(own);
      if (own == null || own.isAddition()) stored.add(key);
    }
    return clusterReader.multiGet(family.id(), stored, start).thenApply(entries -> {
      var values = new ArrayList<byte @Nullable []>(keys.size());
      for (int i = 0, next = 0; i < keys.size(); i++) {
        WriteSet.Write own = owns.get(i);
        Entry entry = own == null || own.isAddition() ? entries.get(next++) : own.read(keys.get(i), start);
        if (own != null && own.isAddition()) entry = own.addTo(keys.get(i), entry);
        values.add(entry == null ? null : entry.value());
      }
      return values;
    });
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    Cursor stored = scanAt(family.id(), range, direction, start);
    ReadSet readSet = footprint.reads();
    if (writes.isEmpty() && readSet == null) return stored;
    footprint.scan();
    return new TransactionCursor(stored, writes, this::check, start, family.id(), range, direction, readSet);
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(
      ColumnFamily family, KeyRange range, Direction direction, int limit) {
    if (writes.isEmpty() && footprint.reads() == null) return super.scanAsync(family, range, direction, limit);
    return LoopEntries.takeLater(store.environment.io(), () -> scan(family, range, direction), limit);
  }

  // Writes

  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    check();
    footprint.put(family.id(), key, value, expiryMillis);
  }

  /** The start timestamp may lag behind the store's time, and the entry would then expire early. */
  @Override
  public void put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    long begun = Timestamp.physicalMillis(startTimestamp());
    if (!options.managed()) {
      long now = store.now();
      begun = Math.max(begun, now - Math.ceilDiv(store.environment.clock().nanos() - begunNanos, 1_000_000));
    }
    put(family, key, value, Limits.expiry(begun, ttl));
  }

  /** The version of a managed commit may be below that of the value which an addition would find. */
  @Override
  public void add(ColumnFamily family, byte[] key, long delta) {
    check();
    if (options.managed()) increment(family, key, delta);
    else footprint.add(family.id(), key, delta, start);
  }

  @Override
  public void delete(ColumnFamily family, byte[] key) {
    check();
    footprint.delete(family.id(), key);
  }

  // Commit and rollback

  @Override
  public void commitBefore(long expiryMillis) {
    if (deadlineMillis == 0 || expiryMillis < deadlineMillis) deadlineMillis = expiryMillis;
  }

  @Override
  public long commit() {
    requireNotManaged();
    return finish(0, true) instanceof Call<Long> call ? store.commits.await(call) : startTimestamp();
  }

  @Override
  public CompletionStage<Long> commitAsync() {
    return checked(() -> {
      requireNotManaged();
      return finishAsync(0);
    });
  }

  private void requireNotManaged() {
    check();
    if (options.managed())
      throw new InvalidArgumentException("a transaction whose start version the caller gave ends with commitAt");
  }

  @Override
  public CompletionStage<Long> commitAt(long commitVersion) {
    return checked(() -> {
      if (!options.managed())
        throw new InvalidArgumentException(
            "commitAt ends a transaction whose start version the caller gave; this one ends with commit");
      if (commitVersion <= startTimestamp())
        throw new InvalidArgumentException(
            "commit version " + commitVersion + "; it must be above the start version " + startTimestamp());
      if (writes.isEmpty()) return finishAsync(commitVersion);
      long now = begunMillis + (store.environment.clock().nanos() - begunNanos) / 1_000_000;
      if (Timestamp.physicalMillis(commitVersion) - now > MAX_AHEAD_MILLIS) {
        throw new InvalidArgumentException("commit version " + commitVersion + " is more than " + MAX_AHEAD_MILLIS
            + " ms ahead of the cluster's time, and no snapshot would contain the commit until then; choose a version "
            + "near Timestamp.endOf(store.now())");
      }
      // The commit has succeeded, even if the oracle fails afterwards.
      return finishAsync(commitVersion).thenCompose(version -> store.awaitPresent(version).handle((_, _) -> version));
    });
  }

  private CompletionStage<Long> finishAsync(long givenVersion) {
    return finish(givenVersion, false) instanceof Call<Long> call
        ? store.commits.submit(call)
        : CompletableFuture.completedFuture(startTimestamp());
  }

  /** Ends the transaction, and returns the call that commits it; null = it has no writes. */
  private @Nullable Call<Long> finish(long givenVersion, boolean blocking) {
    if (writes.isEmpty()) {
      rollback();
      return null;
    }
    Call<Long> call = new TransactionCommit(store, footprint, start, givenVersion, deadlineMillis).toCall(blocking);
    finished.set(true);
    call.onEnd = failure -> {
      pin.release();
      if (failure == null) store.committed.inc();
      else if (failure instanceof ConflictException) store.conflicts.inc();
    };
    return call;
  }

  @Override
  public void rollback() {
    if (finished.compareAndSet(false, true)) pin.release();
    writes.clear();
  }
}

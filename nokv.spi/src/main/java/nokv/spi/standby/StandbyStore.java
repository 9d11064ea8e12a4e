package nokv.spi.standby;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.FeedStatus;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.ReadOnlyException;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.spi.standby.StandbyRecord.Phase;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * The store of a standby as its clients see it. Until the promotion, writes throw {@link ReadOnlyException}. While the
 * data are no state that the source has had, reads throw {@link UnavailableException}. Thread-safe.
 */
public final class StandbyStore implements KvStore {
  /** Learns of what bypasses a frontend. Called by one thread at a time, which applies no changes meanwhile. */
  public interface Listener {
    /**
     * Changes of the source were committed.
     *
     * @param writes the changes, and writes of {@link ColumnFamily#STANDBY}
     */
    void onApplied(List<WriteBatch.Write> writes);

    /**
     * The phase has changed, or the listener was added.
     *
     * @param phase the present phase
     */
    void onPhase(Phase phase);
  }

  private final KvStore store;
  private final List<Listener> listeners = new CopyOnWriteArrayList<>();
  private volatile StandbyRecord record;
  private volatile BooleanSupplier following = () -> false;
  /**
   * Odd while the data are incomplete; grows with each change between the two. A read is valid if this was the same
   * even number before and after it.
   */
  private volatile long period;

  /**
   * Creates the view.
   *
   * @param store the store that has the data
   * @param record as it is stored there
   */
  public StandbyStore(KvStore store, StandbyRecord record) {
    this.store = store;
    this.record = record;
    period = isComplete(record.phase()) ? 0 : 1;
  }

  private static boolean isComplete(Phase phase) {
    return phase == Phase.FOLLOWING || phase == Phase.PROMOTED;
  }

  /**
   * Returns the store behind this view, for the part that applies the changes of the source.
   *
   * @return the store, which refuses nothing
   */
  public KvStore unguarded() {
    return store;
  }

  /**
   * Returns the stored state.
   *
   * @return the record
   */
  public StandbyRecord record() {
    return record;
  }

  /**
   * Returns true if the standby receives the changes of its source at present.
   *
   * @return false while the source does not answer, or if none is set
   */
  public boolean isFollowing() {
    return following.getAsBoolean();
  }

  /**
   * Sets what {@link #isFollowing} asks.
   *
   * @param link returns quickly, on any thread
   */
  public void setFollowing(BooleanSupplier link) {
    following = link;
  }

  /**
   * Adds a listener, and tells it the present phase.
   *
   * @param listener the listener
   */
  public synchronized void listen(Listener listener) {
    listeners.add(listener);
    listener.onPhase(record.phase());
  }

  /**
   * Reports a commit in the {@linkplain #unguarded store behind this view}. A phase with incomplete data must be
   * reported before the first write that makes them so.
   *
   * @param writes what was committed
   * @param stored the record after the commit
   */
  @SuppressWarnings("NonAtomicOperationOnVolatileField") // only here, under the lock
  public synchronized void committed(List<WriteBatch.Write> writes, StandbyRecord stored) {
    Phase before = record.phase();
    record = stored;
    if (isComplete(before) != isComplete(stored.phase())) period++;
    for (Listener listener : listeners) {
      listener.onApplied(writes);
      if (before != stored.phase()) listener.onPhase(stored.phase());
    }
  }

  // Reads

  private boolean isCompleteSince(long began) {
    return began % 2 == 0 && began == period;
  }

  /** The users of the Redis front are needed to tell its clients anything, so they are always readable. */
  static boolean needsCompleteData(ColumnFamily family) {
    return family.id() != ColumnFamily.REDIS_SYSTEM.id();
  }

  UnavailableException incompleteException() {
    StandbyRecord now = record;
    return new UnavailableException("this standby of " + now.source() + (now.phase() == Phase.COPYING
        ? " has not received all of its first copy"
        : " has applied only a part of a backlog") + "; read again when /health of the running node says ok");
  }

  private <T extends @Nullable Object> T read(Supplier<T> read) {
    long began = period;
    if (!isCompleteSince(began)) throw incompleteException();
    return checked(read.get(), began);
  }

  private <T extends @Nullable Object> T checked(T result, long began) {
    if (isCompleteSince(began)) return result;
    if (result instanceof Snapshot snapshot) snapshot.close();
    if (result instanceof Cursor cursor) cursor.close();
    throw incompleteException();
  }

  private <T extends @Nullable Object> T read(ColumnFamily family, Supplier<T> read) {
    return needsCompleteData(family) ? read(read) : read.get();
  }

  private <T extends @Nullable Object> CompletionStage<T> readAsync(Supplier<CompletionStage<T>> read) {
    long began = period;
    return Stages.plain(read.get().thenApply(result -> checked(result, began)));
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return this.<byte @Nullable []>read(family, () -> store.get(family, key));
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    return this.<@Nullable Entry>read(family, () -> store.getEntry(family, key));
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    store.prefetch(family, keys);
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    return read(family, () -> store.multiGet(family, keys));
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return read(family, () -> store.scan(family, range, direction));
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return this.<byte @Nullable []>readAsync(() -> store.getAsync(family, key));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return this.<@Nullable Entry>readAsync(() -> store.getEntryAsync(family, key));
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return readAsync(() -> store.multiGetAsync(family, keys));
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return readAsync(() -> store.scanAsync(family, range, direction, limit));
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    return this.<@Nullable Entry>read(family, () -> store.getAt(family, key, version));
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return this.<@Nullable Entry>readAsync(() -> store.getAtAsync(family, key, version));
  }

  @Override
  public Snapshot snapshot() {
    return read(store::snapshot);
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return readAsync(store::snapshotAsync);
  }

  @Override
  public long approximateBytes(ColumnFamily family, KeyRange range) {
    return store.approximateBytes(family, range);
  }

  @Override
  public long now() {
    return store.now();
  }

  // Writes

  private boolean isPromoted() {
    return record.phase() == Phase.PROMOTED;
  }

  ReadOnlyException readOnlyException() {
    return new ReadOnlyException("this store is a standby of " + record.source()
        + "; write there, or make it a store of its own with nokv-launcher standby promote");
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    if (!isPromoted()) throw readOnlyException();
    return store.put(family, key, value, expiryMillis);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    if (!isPromoted()) throw readOnlyException();
    return store.put(family, key, value, ttl);
  }

  @Override
  public long write(WriteBatch batch) {
    if (!isPromoted() && !batch.isEmpty()) throw readOnlyException();
    return store.write(batch);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    if (!isPromoted() && !batch.isEmpty()) return CompletableFuture.failedFuture(readOnlyException());
    return store.writeAsync(batch);
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    if (isPromoted()) return store.begin(options);
    long began = period;
    return new StandbyTransaction(this, store.begin(options), isCompleteSince(began));
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    if (isPromoted()) return store.beginAsync(options);
    long began = period;
    return Stages.plain(
        store.beginAsync(options).thenApply(begun -> new StandbyTransaction(this, begun, isCompleteSince(began))));
  }

  // Feeds and copies. Their records are the standby's own.

  @Override
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    if (!isCompleteSince(period)) throw incompleteException();
    return store.changes(family, range, after, options);
  }

  @Override
  public Feed feed(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    if (!isCompleteSince(period)) throw incompleteException();
    return store.feed(name, family, range, options);
  }

  @Override
  public List<FeedStatus> feeds() {
    return store.feeds();
  }

  @Override
  public boolean dropFeed(String name) {
    return store.dropFeed(name);
  }

  @Override
  public void checkpoint(Path directory) {
    store.checkpoint(directory);
  }

  @Override
  public long backup(Path directory, long fromVersion, LongConsumer progress) {
    return store.backup(directory, fromVersion, progress);
  }

  @Override
  public void close() {
    store.close();
  }
}

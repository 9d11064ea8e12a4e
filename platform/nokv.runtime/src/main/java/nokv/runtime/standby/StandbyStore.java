package nokv.runtime.standby;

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
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.ReadOnlyException;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.version.FormatLevel;
import nokv.spi.ForwardingKvStore;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * The store of a standby as its clients see it. Until the promotion, writes throw {@link ReadOnlyException}. While the
 * data are no state that the source has had, reads throw {@link UnavailableException}. Thread-safe.
 *
 * <p>In a cluster, another process may apply the changes or promote the standby. So until the promotion, each read,
 * snapshot and transaction takes one more request, for the phase.
 */
public final class StandbyStore extends ForwardingKvStore {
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

    /** Changes may have been committed without {@link #onApplied} in any process. */
    void onMissed();
  }

  private final List<Listener> listeners = new CopyOnWriteArrayList<>();
  private final boolean inCluster;
  private final Periods periods;
  private volatile StandbyRecord record;
  /** Of the commit that wrote the record; 0 = unknown. */
  private long recordVersion;
  /** Lags behind the record if a listener has failed, which is then called again. */
  private Phase announced;
  private volatile BooleanSupplier following = () -> false;

  private StandbyStore(KvStore store, StandbyRecord record, boolean inCluster) {
    super(store);
    this.record = record;
    this.inCluster = inCluster;
    announced = record.phase();
    periods = new Periods(inCluster ? store : null);
  }

  /**
   * Creates the view of an embedded store.
   *
   * @param store the store that has the data
   * @param record as it is stored there
   * @return the view
   */
  public static StandbyStore ofNode(KvStore store, StandbyRecord record) {
    var standby = new StandbyStore(store, record, false);
    standby.periods.begin(record.phase(), 1);
    return standby;
  }

  /**
   * Creates the view of a cluster, without a request. A cluster without a record waits for its first copy.
   *
   * @param client of the cluster
   * @param source names the source in messages, until the record was read
   * @return the view
   */
  public static StandbyStore ofCluster(KvStore client, String source) {
    return new StandbyStore(client, new StandbyRecord(Phase.COPYING, 0, source, StandbyRecord.Position.NONE), true);
  }

  /**
   * Returns the store behind this view, for the part that applies the changes of the source.
   *
   * @return the store, which refuses nothing
   */
  public KvStore unguarded() {
    return inner;
  }

  /**
   * Returns the stored state. In a cluster, another process may have changed it since the last {@link #refresh}.
   *
   * @return the record
   */
  public StandbyRecord record() {
    return record;
  }

  /**
   * Reads the record and the facts, and tells the listeners if its phase has changed. Blocks.
   *
   * @return the version of its entry; 0 = there is none
   */
  public long refresh() {
    Entry stored = inner.getEntry(ColumnFamily.STANDBY, StandbyRecord.key());
    if (stored == null || !FormatLevel.hasStandbyRecord(stored.value())) return 0;
    learn(SourceFacts.decode(inner.get(ColumnFamily.STANDBY, SourceFacts.key())));
    committed(List.of(), StandbyRecord.decode(stored.value()), stored.version());
    return stored.version();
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
   * Returns what may make reads fail until the promotion. In a cluster, another process may have changed it since the
   * last read or {@link #refresh}.
   *
   * @return the facts
   */
  public SourceFacts facts() {
    return periods.facts();
  }

  /**
   * Reports the facts that are stored.
   *
   * @param stored the facts
   */
  public void learn(SourceFacts stored) {
    periods.storedFacts = stored;
  }

  /**
   * Makes facts count in this process, besides the stored ones.
   *
   * @param found replaces the previous assumption
   */
  public void assume(SourceFacts found) {
    periods.assumedFacts = found;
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
   * @param version of the commit
   */
  public synchronized void committed(List<WriteBatch.Write> writes, StandbyRecord stored, long version) {
    Phase before = record.phase();
    if (version > recordVersion) {
      record = stored;
      recordVersion = version;
    }
    Phase phase = record.phase();
    if (phase != before && !inCluster) periods.begin(phase, version);
    for (Listener listener : listeners) {
      if (!writes.isEmpty()) listener.onApplied(writes);
      if (phase != announced) listener.onPhase(phase);
    }
    announced = phase;
  }

  /** Reports that a commit has an unknown outcome, or that the process which applied the changes has ended. */
  public synchronized void missed() {
    for (Listener listener : listeners) listener.onMissed();
  }

  // Reads

  /** The users of the Redis front are needed to tell its clients anything, so they are always readable. */
  static boolean needsCompleteData(ColumnFamily family) {
    return family.id() != ColumnFamily.REDIS_SYSTEM.id();
  }

  UnavailableException incompleteException() {
    if (facts().refusal() instanceof String reason) return new UnavailableException(reason);
    return new UnavailableException("this standby of " + record.source() + " has only a part of its first copy or of "
        + "a backlog; read again when /health of the running " + (inCluster ? "gateway" : "node") + " says ok");
  }

  private <T extends @Nullable Object> T read(Supplier<T> read) {
    return read(read, () -> {
      throw incompleteException();
    });
  }

  /** The period that is known may be over, so a read is repeated once. */
  private <T extends @Nullable Object> T read(Supplier<T> read, Supplier<T> ifIncomplete) {
    long began = periods.known();
    if (began == Periods.INCOMPLETE) began = periods.current();
    for (int attempt = 0; attempt < 2 && began != Periods.INCOMPLETE; attempt++) {
      T result = read.get();
      long before = began;
      began = Periods.INCOMPLETE;
      try {
        began = periods.current();
      } finally {
        if (began != before) discard(result);
      }
      if (began == before) return result;
    }
    return ifIncomplete.get();
  }

  private static void discard(@Nullable Object result) {
    if (result instanceof Snapshot snapshot) snapshot.close();
    if (result instanceof Cursor cursor) cursor.close();
    if (result instanceof Transaction transaction) transaction.close();
  }

  private <T extends @Nullable Object> T read(ColumnFamily family, Supplier<T> read) {
    return needsCompleteData(family) ? read(read) : read.get();
  }

  private <T extends @Nullable Object> CompletionStage<T> readAsync(Supplier<CompletionStage<T>> read) {
    return readAsync(read, () -> CompletableFuture.failedFuture(incompleteException()));
  }

  private <T extends @Nullable Object> CompletionStage<T> readAsync(Supplier<CompletionStage<T>> read,
      Supplier<CompletionStage<T>> ifIncomplete) {
    long known = periods.known();
    if (known == Periods.PROMOTED) return read.get();
    var began = known == Periods.INCOMPLETE ? periods.currentAsync() : CompletableFuture.completedStage(known);
    return Stages.plain(began.thenCompose(RequestDeadline.inherit(period -> readIn(period, 2, read, ifIncomplete))));
  }

  private <T extends @Nullable Object> CompletionStage<T> readIn(long period, int attempts,
      Supplier<CompletionStage<T>> read, Supplier<CompletionStage<T>> ifIncomplete) {
    if (period == Periods.INCOMPLETE || attempts == 0) return ifIncomplete.get();
    return read.get()
        .thenCompose(RequestDeadline.inherit(result -> periods.currentAsync().whenComplete((now, error) -> {
          if (error != null || now != period) discard(result);
        }).thenCompose(RequestDeadline.inherit(now -> now == period
            ? CompletableFuture.completedFuture(result)
            : readIn(now, attempts - 1, read, ifIncomplete)))));
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    return this.<byte @Nullable []>read(family, () -> inner.get(family, key));
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    return this.<@Nullable Entry>read(family, () -> inner.getEntry(family, key));
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    return read(family, () -> inner.multiGet(family, keys));
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return read(family, () -> inner.scan(family, range, direction));
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return this.<byte @Nullable []>readAsync(() -> inner.getAsync(family, key));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return this.<@Nullable Entry>readAsync(() -> inner.getEntryAsync(family, key));
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return readAsync(() -> inner.multiGetAsync(family, keys));
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return readAsync(() -> inner.scanAsync(family, range, direction, limit));
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    return this.<@Nullable Entry>read(family, () -> inner.getAt(family, key, version));
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return this.<@Nullable Entry>readAsync(() -> inner.getAtAsync(family, key, version));
  }

  @Override
  public Snapshot snapshot() {
    return read(inner::snapshot);
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return readAsync(inner::snapshotAsync);
  }

  /** The backup of incomplete data is restored as a standby again, but one of early expiries would pass for whole. */
  @Override
  public long backup(Path directory, long fromVersion, LongConsumer progress) {
    if (!isPromoted() && facts().refusal() != null) throw incompleteException();
    return inner.backup(directory, fromVersion, progress);
  }

  // Writes

  private boolean isPromoted() {
    return periods.current() == Periods.PROMOTED;
  }

  ReadOnlyException readOnlyException() {
    return new ReadOnlyException("this store is a standby of " + record.source()
        + "; write there, or make it a store of its own with nokv-launcher standby promote");
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    if (!isPromoted()) throw readOnlyException();
    return inner.put(family, key, value, expiryMillis);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    if (!isPromoted()) throw readOnlyException();
    return inner.put(family, key, value, ttl);
  }

  @Override
  public long write(WriteBatch batch) {
    if (!batch.isEmpty() && !isPromoted()) throw readOnlyException();
    return inner.write(batch);
  }

  @Override
  public long increment(ColumnFamily family, byte[] key, long delta) {
    if (!isPromoted()) throw readOnlyException();
    return inner.increment(family, key, delta);
  }

  @Override
  public byte @Nullable [] compareAndExchange(ColumnFamily family, byte[] key, byte @Nullable [] expected,
      byte @Nullable [] value, long expiryMillis) {
    // On a standby, a condition that fails is only a read.
    if (!isPromoted()) return super.compareAndExchange(family, key, expected, value, expiryMillis);
    return inner.compareAndExchange(family, key, expected, value, expiryMillis);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    if (batch.isEmpty() || periods.known() == Periods.PROMOTED) return inner.writeAsync(batch);
    return Stages.plain(periods.currentAsync().thenCompose(period -> period == Periods.PROMOTED
        ? inner.writeAsync(batch)
        : CompletableFuture.failedFuture(readOnlyException())));
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return read(() -> {
      if (periods.known() == Periods.PROMOTED) return inner.begin(options);
      return new StandbyTransaction(this, inner.begin(options), true);
    }, () -> new StandbyTransaction(this, inner.begin(options), false));
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return readAsync(() -> {
      if (periods.known() == Periods.PROMOTED) return inner.beginAsync(options);
      return inner.beginAsync(options).thenApply(begun -> new StandbyTransaction(this, begun, true));
    }, () -> inner.beginAsync(options).thenApply(begun -> new StandbyTransaction(this, begun, false)));
  }

  // Feeds. Their records are the standby's own.

  @Override
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    if (periods.current() == Periods.INCOMPLETE) throw incompleteException();
    return inner.changes(family, range, after, options);
  }

  @Override
  public Feed feed(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    if (periods.current() == Periods.INCOMPLETE) throw incompleteException();
    return inner.feed(name, family, range, options);
  }
}

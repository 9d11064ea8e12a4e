package nokv.protocol.resp.commands.storage.data;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.storage.cache.ElementReader;
import nokv.protocol.resp.commands.storage.cache.SearchedLeaves;
import nokv.protocol.resp.commands.storage.staging.StagingTransaction;
import nokv.runtime.fetch.PromptSnapshots;
import nokv.spi.Clock;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Where the reads and writes of commands go: to the store, a snapshot, a transaction or a write batch. Their timestamp
 * decides which keys have expired. Not thread-safe.
 */
public final class StoreView {
  /** Clock differences up to this value are ignored, so that a client reads back exactly the expiry it has set. */
  private static final long IGNORED_CLOCK_OFFSET_MILLIS = 500;

  public final KvStore store;
  public final Clock clock;
  public final SearchedLeaves searchedLeaves = new SearchedLeaves();
  public Reader reader;
  public @Nullable Transaction transaction;
  /** Collects writes that reads do not see. */
  public @Nullable WriteBatch batch;
  /** True if other processes write to the store too. Set before the first use. */
  public boolean sharedStore;
  long writeCount;
  private @Nullable Snapshot snapshot;
  private boolean snapshotHeld;
  /** The time of the transaction or of {@link #readAtomically}, in milliseconds; 0 = none is fixed. */
  private long currentMillis;

  StoreView(KvStore store, Clock clock) {
    this.store = store;
    this.clock = clock;
    this.reader = store;
  }

  /** Selects where reads and writes go. Without a transaction or batch, writes are not allowed. */
  void use(Reader reads, @Nullable Transaction changes, @Nullable WriteBatch writes) {
    reader = reads;
    transaction = changes;
    batch = writes;
    currentMillis = 0;
    searchedLeaves.clear();
  }

  /**
   * Writes a record to the transaction or batch.
   *
   * @param value null = delete the record
   */
  public void write(ColumnFamily family, byte[] key, byte @Nullable [] value, long expiryMillis) {
    writeCount++;
    searchedLeaves.onWrite(key);
    if (reader instanceof ElementReader elements) {
      elements.write(family, key, value, expiryMillis);
    } else if (transaction == null) {
      WriteBatch writes = Objects.requireNonNull(batch);
      if (value == null) writes.delete(family, key);
      else writes.put(family, key, value, expiryMillis);
    } else if (value == null) {
      transaction.delete(family, key);
    } else {
      transaction.put(family, key, value, expiryMillis);
    }
  }

  /** Returns samples of the committed keys of all databases; null = the store cannot draw any. Blocks. */
  public @Nullable List<KeyGroups.Sample> sampleKeys() {
    return store.unwrap(KeyGroups.Sampler.class).orElse(null) instanceof KeyGroups.Sampler sampler
        ? sampler.sampleKeys()
        : null;
  }

  /** Returns true if reads and writes go to a transaction. */
  public boolean isTransaction() {
    return transaction != null;
  }

  /** Returns the transaction that can stage the writes; null = there is none, as on an event loop. */
  @Nullable
  StagingTransaction staging() {
    return transaction instanceof ForwardingTransaction wrapper
        ? wrapper.unwrap(StagingTransaction.class).orElse(null)
        : null;
  }

  /** Returns true if the command may write any number of elements, see {@link Keyspace#writeAhead}. */
  public boolean writesAhead() {
    return staging() instanceof StagingTransaction staging && staging.writesAhead();
  }

  /** Makes all reads until the end of the call use one snapshot. A transaction has one already. */
  public void pinSnapshot() {
    if (hasSnapshot()) return;
    snapshot = takeSnapshot();
    reader = snapshot;
  }

  private Snapshot takeSnapshot() {
    return store instanceof PromptSnapshots node ? node.promptSnapshot() : store.snapshot();
  }

  /** Returns true if all reads use one snapshot. */
  public boolean hasSnapshot() {
    return transaction != null || snapshot != null;
  }

  /** Makes all reads use a snapshot, which the caller closes after the last one. */
  public void useSnapshot(Snapshot taken) {
    snapshot = taken;
    snapshotHeld = true;
    reader = taken;
  }

  /** Ends {@link #useSnapshot}, and leaves the snapshot open. */
  public void leaveSnapshot() {
    snapshot = null;
    snapshotHeld = false;
    reader = store;
  }

  /** Releases the snapshot of {@link #pinSnapshot}. */
  public void unpinSnapshot() {
    if (snapshot == null || snapshotHeld) return;
    snapshot.close();
    snapshot = null;
    reader = store;
  }

  /** Like {@link #pinSnapshot}, but for several calls, until {@link #releaseSnapshot}. */
  public void holdSnapshot() {
    pinSnapshot();
    snapshotHeld = true;
  }

  public void releaseSnapshot() {
    snapshotHeld = false;
    unpinSnapshot();
  }

  /** Runs the reads of several commands with one snapshot and one time, as a transaction would. */
  void readAtomically(Runnable commands) {
    boolean wasHeld = snapshotHeld;
    holdSnapshot();
    try {
      currentMillis = Math.max(readMillis(), store.now());
      commands.run();
    } finally {
      currentMillis = 0;
      snapshotHeld = wasHeld;
    }
  }

  /**
   * Returns the store's time in milliseconds, from which times to live count. It is constant within a transaction, and
   * at least its start time, which can be ahead of the store's clock: a key that is given a time to live then keeps all
   * of it.
   */
  public long now() {
    if (transaction == null) return currentMillis == 0 ? store.now() : currentMillis;
    if (currentMillis == 0) currentMillis = Math.max(readMillis(), store.now());
    return currentMillis;
  }

  /**
   * Returns the time that decides whether a key has expired for the reads of this command: that of their timestamp.
   * Without one, it takes a new timestamp, for which a cluster may need a request.
   */
  public long readMillis() {
    if (hasSnapshot()) return Timestamp.physicalMillis(startVersion());
    try (Snapshot present = takeSnapshot()) {
      return Timestamp.physicalMillis(present.timestamp());
    }
  }

  /** Completes with the time of a new timestamp, see {@link #readMillis}. Does not block. */
  public CompletionStage<Long> readMillisAsync() {
    if (store instanceof PromptSnapshots) return Stages.on(Runnable::run, this::readMillis);
    return store.snapshotAsync().thenApply(present -> {
      try (present) {
        return Timestamp.physicalMillis(present.timestamp());
      }
    });
  }

  /** Returns true if an expiry has come for the reads of this command. Takes no timestamp before its time. */
  boolean hasExpired(long expiryMillis) {
    return (hasSnapshot() || expiryMillis <= store.now()) && expiryMillis <= readMillis();
  }

  /**
   * Returns how far the store's time is ahead of this machine's clock, in milliseconds; negative if it lags. Add it to
   * a time that a client sends, and subtract it from one that a client receives.
   */
  public long clockOffsetMillis() {
    long ahead = store.now() - clock.millis();
    return Math.abs(ahead) <= IGNORED_CLOCK_OFFSET_MILLIS ? 0 : ahead;
  }

  /** Converts an expiry by the clock of another server to the store's time; 0 = none. */
  public long toStoreTime(long millis) {
    return millis == 0 ? 0 : Math.max(1, millis + clockOffsetMillis());
  }

  /** Converts a time of the store to this machine's clock. 0 and less are no times, and stay. */
  public long toMachineTime(long millis) {
    return millis <= 0 ? millis : Math.max(1, millis - clockOffsetMillis());
  }

  /** Returns the version up to which the transaction or snapshot sees all commits. */
  public long startVersion() {
    return transaction != null ? transaction.startTimestamp() : Objects.requireNonNull(snapshot).timestamp();
  }

  /**
   * Returns the element version of collections that this transaction creates: its start timestamp. An earlier writer of
   * the same key, at any gateway, has a lower start timestamp, because one of two overlapping transactions fails. So no
   * earlier collection at the key has this version, except one that this transaction created and deleted itself.
   */
  public long elementVersion() {
    return Objects.requireNonNull(transaction).startTimestamp();
  }
}

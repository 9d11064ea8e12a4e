package nokv.kafka;

import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import nokv.spi.StorageEngine;
import nokv.spi.ValueStore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How commits work
 *
 * Problem: a store must return to its last commit after a crash, and know the offset in its changelog that belongs to
 * that state. Its writes are logged already, in Kafka.
 *
 * Idea: writes go straight to the memtable, without the engine's log, each with a version of its own. A commit writes a
 * record with the offsets, which has the next version. So the committed state is the one at the record's version, and
 * no buffer holds uncommitted writes. Memtables are flushed whole and in order, so a crash leaves a prefix of the
 * writes. Rolling back finds the keys with versions above that of the record, and writes their earlier values again.
 *
 * Invariants:
 * - A transactional store retains the state of the last commit that is in a table, not of the last commit. After a
 *   crash, that is the record it finds.
 * - No version is given up before the store has started, so an interrupted rollback can be repeated.
 * - A range is deleted only together with a commit, or where nothing is rolled back.
 * - Versions follow the clock, because the engine collects garbage by its age.
 */

/**
 * The engine of one store, with commits and rollback. Reads are thread-safe. Callers of all other methods synchronize
 * on this object.
 */
final class StoreEngine {
  /** A write that is not in a table after a whole interval is flushed. */
  static final Duration MAINTENANCE_INTERVAL = Duration.ofSeconds(30);
  private static final Logger LOG = LoggerFactory.getLogger(StoreEngine.class);
  private static final int DATA = ColumnFamily.DEFAULT.id();
  private static final int COMMITS = ColumnFamily.FIRST_APPLICATION_ID;
  private static final byte[] COMMIT_KEY = {};
  /** Size at which {@link #add} applies its batch; far below that of a memtable. */
  private static final long BATCH_BYTES = 64 << 10;
  /** Writes after which a store without transactions gives up old versions. */
  private static final int RETAIN_EVERY_WRITES = 1024;
  private static final Duration MAX_WAIT = Duration.ofMinutes(2);
  private static final Duration BUSY_PAUSE = Duration.ofMillis(10);
  private static final int SAMPLE_ENTRIES = 10_000;
  private static final long SAMPLE_BYTES = 4 << 20;
  /** What an entry takes in a table besides its key and value, roughly. */
  private static final int ENTRY_OVERHEAD_BYTES = 12;

  private final String directory;
  private final Environment environment;
  private final ValueStore values;
  private final StorageEngine engine;
  private final VersionRetention retention;
  private final boolean transactional;
  private volatile long committedVersion;
  private volatile boolean closed;
  private @Nullable CommitRecord lastCommit;
  private @Nullable EngineBatch pending;
  private boolean uncommitted;
  private boolean started;
  private long lastVersion;
  private long lastSequence;
  private long sequenceAtLastMaintenance;
  private @Nullable PeriodicTask maintenance;

  private StoreEngine(String directory, Environment environment, ValueStore values, StorageEngine engine,
      boolean transactional) {
    this.directory = directory;
    this.environment = environment;
    this.values = values;
    this.engine = engine;
    this.transactional = transactional;
    retention = new VersionRetention(engine);
    lastVersion = Math.max(engine.maxVersion(), now());
    Entry commit = engine.getEntry(COMMITS, COMMIT_KEY, Timestamp.MAX);
    if (commit != null) {
      lastCommit = CommitRecord.decode(commit.value());
      committedVersion = commit.version();
    }
    uncommitted = engine.maxVersion() > committedVersion;
  }

  /** Opens or creates the engine. The caller deals with uncommitted writes, then calls {@link #start}. */
  static StoreEngine open(String directory, StoreSettings settings) {
    StoreHost host = settings.host();
    Environment environment = host.environment(settings.memory());
    ValueStore values = StoreHost.VALUES.open(environment, settings.values(), host.vfs(), directory, false);
    StorageEngine engine = null;
    try {
      engine = StoreHost.ENGINE.open(environment, settings.engine(), host.vfs(), values, directory, false);
      return new StoreEngine(directory, environment, values, engine, settings.transactional());
    } catch (RuntimeException e) {
      try (values; StorageEngine _ = engine) {
        throw e;
      }
    }
  }

  /** Commits the state that the store begins with, and starts to give up old versions. */
  void start(CommitRecord commit) {
    boolean wasTransactional = lastCommit != null && lastCommit.guarantee() == Guarantee.TRANSACTIONAL;
    commit(commit, null);
    // Until this commit is on disk, a crash leads to a rollback, which needs the old versions.
    if (wasTransactional && !transactional) flush();
    started = true;
    if (transactional) engine.onFlush(retention::flushed);
    maintain();
    maintenance = PeriodicTask.start(environment, "state store " + directory, MAINTENANCE_INTERVAL, this::maintain);
  }

  // Reads

  /** @param committed true = read the last commit, if the store is transactional */
  byte @Nullable [] get(byte[] key, boolean committed) {
    if (!committed || !transactional) return engine.get(DATA, key, Timestamp.MAX);
    while (true) {
      long version = committedVersion;
      byte[] value = engine.get(DATA, key, version);
      if (version >= retention.bound()) return value;
    }
  }

  EngineCursor scan(KeyRange range, Direction direction, boolean committed) {
    if (!committed || !transactional) return engine.scan(DATA, range, direction, Timestamp.MAX, null);
    while (true) {
      long version = committedVersion;
      EngineCursor cursor = engine.scan(DATA, range, direction, version, null);
      if (version >= retention.bound()) return cursor;
      cursor.close();
    }
  }

  /** Counts the entries of a small store. In a large one, estimates the versions from the size of the first entries. */
  long approximateEntries(boolean committed) {
    long entries = 0;
    long bytes = 0;
    try (EngineCursor cursor = scan(KeyRange.ALL, Direction.FORWARD, committed)) {
      while (entries < SAMPLE_ENTRIES && bytes < SAMPLE_BYTES) {
        if (!cursor.next()) return entries;
        entries++;
        bytes += cursor.key().length + cursor.valueView().byteSize() + ENTRY_OVERHEAD_BYTES;
      }
    }
    long inMemory = engine.stats().get("lsm") instanceof Map<?, ?> tree
        && tree.get("memtable_entries") instanceof Number number ? number.longValue() : 0;
    return Math.max(entries, engine.approximateBytes(KeyRange.ALL) / (bytes / entries) + inMemory);
  }

  boolean isClosed() {
    return closed;
  }

  @Nullable
  CommitRecord lastCommit() {
    return lastCommit;
  }

  boolean hasUncommittedWrites() {
    return uncommitted;
  }

  // Writes

  /** Adds a write to a batch. It is visible after {@link #apply} or {@link #commit} at the latest. Null deletes. */
  void add(byte[] key, byte @Nullable [] value) {
    EngineBatch batch = batch();
    if (value == null) batch.delete(DATA, key, ++lastVersion, 0);
    else batch.put(DATA, key, ++lastVersion, 0, 0, value);
    uncommitted = true;
    if (batch.byteSize() >= BATCH_BYTES) apply();
  }

  /** Adds the deletion of a range, which cannot be rolled back. */
  void addDeletion(KeyRange range) {
    batch().deleteRange(DATA, range, ++lastVersion);
    uncommitted = true;
  }

  private EngineBatch batch() {
    if (pending == null) pending = new EngineBatch(1);
    return pending;
  }

  /** Makes the added writes visible. Blocks while the engine slows its writers. */
  void apply() {
    EngineBatch batch = pending;
    if (batch == null) return;
    pending = null;
    lastSequence = applyWhenAdmitted(batch);
    if (started && !transactional && lastVersion - retention.bound() >= RETAIN_EVERY_WRITES)
      retention.raise(lastVersion);
  }

  /** The queue of an engine refuses a batch while it holds the request for a flush, and other stores use the rest. */
  private long applyWhenAdmitted(EngineBatch batch) {
    for (int attempt = 0;; attempt++) {
      try {
        return await(engine.apply(batch));
      } catch (BusyException e) {
        if (attempt >= MAX_WAIT.dividedBy(BUSY_PAUSE)) throw e;
        LockSupport.parkNanos(BUSY_PAUSE.toNanos());
      }
    }
  }

  /**
   * Commits all writes so far. Does not wait for the disk.
   *
   * @param deleted keys that the commit deletes; null = none
   */
  void commit(CommitRecord commit, @Nullable KeyRange deleted) {
    if (deleted != null) addDeletion(deleted);
    if (!uncommitted && commit.equals(lastCommit)) return;
    batch().put(COMMITS, COMMIT_KEY, ++lastVersion, 0, 0, commit.encode());
    apply();
    // With exactly-once, Kafka empties all stores of a task if one of them has no offset after a crash.
    if (started && lastCommit != null && lastCommit.offsets().isEmpty() && !commit.offsets().isEmpty()) startFlush();
    lastCommit = commit;
    uncommitted = false;
    committedVersion = lastVersion;
    if (transactional) retention.raiseAfterFlush(lastSequence, lastVersion);
  }

  /** Writes the committed value of each key that has changed since. Returns the number of these keys. */
  long rollBack() {
    long keys = 0;
    byte[] previous = null;
    try (EngineCursor versions = engine.versionsAfter(committedVersion, DATA, KeyRange.ALL, null)) {
      while (versions.next()) {
        if (versions.version() <= committedVersion) continue;
        byte[] key = versions.key();
        if (Arrays.equals(key, previous)) continue;
        add(key, engine.get(DATA, key, committedVersion));
        previous = key;
        keys++;
      }
    }
    return keys;
  }

  // Maintenance

  private synchronized void maintain() {
    if (closed) return;
    lastVersion = Math.max(lastVersion, now());
    long flushed = engine.flushedSequence();
    if (!transactional) {
      retention.raise(lastVersion);
    } else if (retention.flushed(flushed) && !uncommitted) {
      // Nothing was written since the commit on disk, so the present version has the same state.
      committedVersion = lastVersion;
      retention.raise(lastVersion);
    }
    if (sequenceAtLastMaintenance > flushed) startFlush();
    sequenceAtLastMaintenance = lastSequence;
  }

  /** Blocks until all applied writes are on disk. */
  void flush() {
    if (lastSequence > engine.flushedSequence()) await(engine.flush());
  }

  private void startFlush() {
    engine.flush().whenComplete((done, failure) -> {
      if (failure != null && !closed)
        LOG.warn("cannot flush the state store in {}: {}", directory, failure.toString());
    });
  }

  private long now() {
    return Timestamp.of(environment.clock().millis(), 0);
  }

  /** Flushes and closes the engine, also if the flush fails. */
  void close() {
    closed = true;
    if (maintenance != null) maintenance.close();
    try (values; engine) {
      flush();
    }
  }

  private static <T> T await(CompletionStage<T> stage) {
    CompletableFuture<T> future = stage.toCompletableFuture();
    try {
      return future.isDone() ? future.join() : future.copy().orTimeout(MAX_WAIT.toSeconds(), TimeUnit.SECONDS).join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof TimeoutException timeout) {
        throw new NoKVException("no memtable was flushed within " + MAX_WAIT.toSeconds()
            + " s; check whether the disk is full or stalled", timeout);
      }
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }
}

package nokv.txn.local;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.runtime.backup.Backup;
import nokv.runtime.commit.TransactionRetry;
import nokv.runtime.commit.WriteThrottle;
import nokv.runtime.feed.ChangeSource;
import nokv.runtime.feed.Feeds;
import nokv.runtime.fetch.LoopHold;
import nokv.runtime.fetch.PromptSnapshots;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.Clock;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.FailStop;
import nokv.spi.NotReadyException;
import nokv.spi.Oracle;
import nokv.spi.PeriodicTask;
import nokv.spi.StorageEngine;
import nokv.spi.Timer;
import nokv.spi.VfsException;
import nokv.spi.internal.CallerTrace;
import nokv.spi.internal.LoopCursor;
import nokv.spi.internal.LoopScan;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.LastWrites;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * The {@link KvStore} of one process. Plain reads go directly to the engine. Their timestamp is above every visible
 * version, so they miss no commit. It lies in the millisecond that a snapshot would get, so both agree about expiry.
 * Only the engine decides which versions are visible.
 */
final class LocalStore extends AbstractLocalReader implements KvStore, KeyGroups.Sampler, PromptSnapshots {
  /**
   * Interval for ending old snapshots and updating the engine's retention bound. Both also happen after a certain
   * amount of writes.
   */
  private static final Duration ADVANCE_INTERVAL = Duration.ofSeconds(1);

  private static final Duration MAX_WRITE_WAIT = Duration.ofSeconds(1);

  /** Time for a reader to continue its feed after the store was closed for long. */
  private static final Duration FEED_GRACE = Duration.ofMinutes(10);

  final CommitSequencer sequencer;
  final SnapshotList snapshots;
  final TransactionMetrics metrics;
  final LostHistory lost;
  final long maxTransactionBytes;
  private final Oracle oracle;
  private final Timer timer;
  private final EventLog events;
  private final FailStop failStop;
  private final Clock clock;
  private final TransactionRetry retry;
  private final long openedNanos;
  private final LocalFeedRetention feedRetention;
  private final Feeds feeds;
  private final LoopHold loops;
  /** The asynchronous commits that have not ended. */
  private final AtomicInteger pendingCommits = new AtomicInteger();
  /** Null = the store is read-only. */
  private final @Nullable PeriodicTask retention;
  private volatile boolean closed;

  LocalStore(StorageEngine engine, Oracle oracle, Environment environment, Settings settings) {
    super(engine, environment.io());
    this.oracle = oracle;
    timer = environment.timer();
    lost = settings.lost();
    events = environment.events();
    failStop = environment.failStop();
    clock = environment.clock();
    retry = new TransactionRetry(clock, environment.random());
    openedNanos = clock.nanos();
    feedRetention = new LocalFeedRetention(engine, settings.feedHistory(), settings.feedHistoryBytes());
    sequencer = new CommitSequencer(engine, oracle, clock, settings, feedRetention);
    feeds = new Feeds(this, new LocalChangeSource(this), environment);
    snapshots = sequencer.snapshots;
    loops = new LoopHold(timer, this::pin);
    metrics = new TransactionMetrics(environment.metrics(), snapshots, feedRetention, sequencer::visible);
    maxTransactionBytes = settings.maxTransactionBytes();
    retention = settings.readOnly()
        ? null
        : PeriodicTask.start(environment, "versions", ADVANCE_INTERVAL, this::advance);
  }

  /**
   * @param maxSnapshotAge age at which a read point is ended; zero = never
   * @param keepVersions how long a version stays readable after it was overwritten
   * @param feedHistory how long a feed can hold old versions
   * @param feedHistoryBytes how much can be written while a feed holds old versions
   * @param lost the versions that another history may have given to writes
   * @param retainedAtOpen older versions may have been dropped in earlier runs, unless a feed held them
   */
  record Settings(long maxTransactionBytes, Duration maxSnapshotAge, Duration keepVersions, Duration feedHistory,
      long feedHistoryBytes, LostHistory lost, long retainedAtOpen, boolean readOnly) {}

  // Reads

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    Limits.checkKey(key);
    while (true) {
      check();
      long timestamp = readTimestamp();
      byte[] value = engine.get(family.id(), key, timestamp);
      if (timestamp >= snapshots.retentionBound()) return value;
    }
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    Limits.checkKey(key);
    while (true) {
      check();
      long timestamp = readTimestamp();
      Entry entry = engine.getEntry(family.id(), key, timestamp);
      if (timestamp >= snapshots.retentionBound()) return entry;
    }
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    try (Snapshot snapshot = promptSnapshot()) {
      return snapshot.multiGet(family, keys);
    }
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    if (LoopScan.accept()) return openLoop(family, range, direction);
    while (true) {
      check();
      long timestamp = readTimestamp();
      var cursor = engine.scan(family.id(), range, direction, timestamp, null);
      if (timestamp >= snapshots.retentionBound()) return new LocalCursor(this, cursor);
      cursor.close();
    }
  }

  private Cursor openLoop(ColumnFamily family, KeyRange range, Direction direction) {
    try (Snapshot snapshot = promptSnapshot()) {
      long timestamp = snapshot.timestamp();
      return new LoopCursor(range, direction, (rest, _) -> openAt(family, rest, direction, timestamp, () -> {
        check();
        snapshots.checkRetained(timestamp);
      }), this::check).beginUnpinned(() -> loops.keep(timestamp));
    }
  }

  private Runnable pin(long timestamp) {
    SnapshotList.ReadPoint point = snapshots.openAt(timestamp);
    return () -> snapshots.close(point);
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    check();
    Limits.checkKey(key);
    if (version <= 0) return null;
    // A read in the future would take entries for expired that are not.
    if (version > presentTimestamp()) return getEntry(family, key);
    snapshots.checkRetained(version);
    Entry entry = engine.getEntry(family.id(), key, version);
    snapshots.checkRetained(version);
    return entry;
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    byte[] copy = key.clone();
    return Stages.on(io, () -> getAt(family, copy, version));
  }

  @Override
  public long approximateBytes(ColumnFamily family, KeyRange range) {
    check();
    Limits.checkRange(range);
    return engine.approximateBytes(family.id(), range);
  }

  @Override
  public @Nullable List<KeyGroups.Sample> sampleKeys() {
    check();
    return engine.sampleKeys(readTimestamp());
  }

  private long readTimestamp() {
    return Timestamp.endOf(sequencer.readMillis(now()));
  }

  /** Returns a timestamp at or above every version that this store has returned. */
  private long presentTimestamp() {
    return Math.max(sequencer.visible(), Timestamp.endOf(now()));
  }

  @Override
  public long now() {
    if (closed) throw new ClosedException("the store was closed");
    long known = oracle.tryNow();
    return known != 0 ? known : Stages.await(oracle.now());
  }

  // Writes

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, long expiryMillis) {
    check();
    Limits.checkPut(family.id(), key, value, expiryMillis);
    var commit = new CommitBatch(sequencer, 1);
    commit.put(family.id(), key, EngineBatch.OF_BATCH, 0, expiryMillis, value);
    return commit(commit);
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    return put(family, key, value, Limits.expiry(now(), ttl));
  }

  @Override
  public long delete(ColumnFamily family, byte[] key) {
    check();
    Limits.checkKey(key);
    var commit = new CommitBatch(sequencer, 1);
    commit.delete(family.id(), key, EngineBatch.OF_BATCH, 0);
    return commit(commit);
  }

  @Override
  public long write(WriteBatch batch) {
    check();
    CommitBatch commit = toCommit(batch);
    return commit.entries().isEmpty() ? sequencer.visible() : commit(commit);
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    try {
      check();
      CommitBatch commit = toCommit(batch);
      return commit.entries().isEmpty()
          ? CompletableFuture.completedFuture(sequencer.visible())
          : commitAsync(commit);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public long increment(ColumnFamily family, byte[] key, long delta) {
    check();
    Limits.checkFamily(family.id());
    Limits.checkKey(key);
    var commit = new CommitBatch(sequencer, 1);
    commit.addTo(family.id(), key, 0, Codec.LONG.encode(delta));
    return Codec.LONG.decode(run(commit).entries().getFirst().value());
  }

  @Override
  public byte @Nullable [] compareAndExchange(ColumnFamily family, byte[] key, byte @Nullable [] expected,
      byte @Nullable [] value, long expiryMillis) {
    Limits.checkFamily(family.id());
    if (value != null) Limits.checkPut(family.id(), key, value, expiryMillis);
    // A read can refuse the write without a sync, unless it would overtake an earlier write of this thread.
    boolean isSettled = pendingCommits.get() == 0;
    byte[] present = get(family, key);
    if (isSettled && !Arrays.equals(present, expected)) return present;
    var commit = new CommitBatch(sequencer, 1);
    if (value == null) commit.delete(family.id(), key, EngineBatch.OF_BATCH, 0);
    else commit.put(family.id(), key, EngineBatch.OF_BATCH, 0, expiryMillis, value);
    commit.condition = new CommitBatch.Condition(expected);
    return run(commit).found;
  }

  private CommitBatch toCommit(WriteBatch batch) {
    Limits.checkBatch(batch, maxTransactionBytes);
    List<WriteBatch.Write> writes = batch.size() > 1 ? LastWrites.of(batch.writes()) : batch.writes();
    var commit = new CommitBatch(sequencer, writes.size());
    for (WriteBatch.Write write : writes) {
      int family = write.family().id();
      switch (write) {
        case WriteBatch.Put put -> {
          Limits.checkPut(family, put.key(), put.value(), put.expiryMillis());
          commit.put(family, put.key(), EngineBatch.OF_BATCH, 0, put.expiryMillis(), put.value());
        }
        case WriteBatch.Delete delete -> {
          Limits.checkKey(delete.key());
          commit.delete(family, delete.key(), EngineBatch.OF_BATCH, 0);
        }
        case WriteBatch.DeleteRange delete -> {
          Limits.checkRange(delete.range());
          // The engine reads an empty end as the end of the family.
          if (!delete.range().isEmpty()) commit.deleteRange(family, delete.range(), EngineBatch.OF_BATCH);
        }
      }
    }
    return commit;
  }

  @Override
  public <T> Optional<T> unwrap(Class<T> type) {
    if (type == TransactionRetry.class) return Optional.of(type.cast(retry));
    if (type == ChangeSource.class) return Optional.of(type.cast(feeds.source()));
    Object found = type == WriteThrottle.class || type == StorageEngine.class
        ? engine
        : type == Oracle.class ? oracle : this;
    return type.isInstance(found) ? Optional.of(type.cast(found)) : Optional.empty();
  }

  /** Commits and returns the version. Blocks. */
  long commit(CommitBatch commit) {
    return run(commit).version();
  }

  /** Commits, and returns the attempt that has succeeded. Blocks. */
  private CommitBatch run(CommitBatch commit) {
    if (commit.hasUpdates()) sequencer.updates.preload(commit);
    try {
      engine.write(commit);
      return commit;
    } catch (NotReadyException e) {
      // The engine of a plugin may reject a batch instead of waiting.
      MemoryOnly.callOutside(() -> Stages.await(e.ready().handle((_, _) -> true)));
      return run(commit.copyForRetry());
    } catch (RerunException e) {
      return run(sequencer.checkAside(commit));
    } catch (CommitSequencer.TooLate e) {
      throw CallerTrace.addTo(Stages.await(sequencer.missDeadline(commit)));
    } catch (RuntimeException e) {
      // The exception may come from the thread that led the group commit, so it lacks this caller's stack.
      throw CallerTrace.addTo(failure(commit, e));
    }
  }

  CompletionStage<Long> commitAsync(CommitBatch commit) {
    if (commit.hasUpdates()) sequencer.updates.prefetch(commit);
    var result = new CompletableFuture<Long>();
    commitAsync(commit, result);
    return result;
  }

  private void commitAsync(CommitBatch commit, CompletableFuture<Long> result) {
    Consumer<Throwable> fail = result::completeExceptionally;
    CompletionStage<Long> written = engine.writeAsync(commit);
    pendingCommits.incrementAndGet();
    written.whenComplete(FailStop.failing(fail, (sequence, error) -> {
      pendingCommits.decrementAndGet();
      switch (error == null ? null : Stages.cause(error)) {
        case null -> result.complete(commit.version());
        case RerunException _ -> retry(Stages.on(io, () -> sequencer.checkAside(commit)), result);
        case NotReadyException e -> retry(e.ready().handle((_, _) -> commit.copyForRetry()), result);
        case CommitSequencer.TooLate _ ->
          retry(sequencer.missDeadline(commit).thenCompose(CompletableFuture::failedFuture), result);
        case RuntimeException e -> fail.accept(failure(commit, e));
        case Throwable other -> fail.accept(other);
      }
    }));
  }

  private void retry(CompletionStage<CommitBatch> next, CompletableFuture<Long> result) {
    next.thenAccept(commit -> commitAsync(commit, result)).whenComplete((_, failure) -> {
      if (failure != null) result.completeExceptionally(Stages.cause(failure));
    });
  }

  /** Returns the exception for the caller: a commit that was in the log when that failed may be there after a restart. */
  private static RuntimeException failure(CommitBatch commit, RuntimeException error) {
    if (commit.failure() == null || error instanceof DiskFullException) return error;
    return new OutcomeUnknownException("the log failed during this write; open the store again and read to find out if "
        + "it took effect", error);
  }

  // Snapshots and transactions

  @Override
  public Snapshot snapshot() {
    return new LocalSnapshot(this, openReadPoint());
  }

  @Override
  public Snapshot promptSnapshot() {
    check();
    return snapshots.openPromptly() instanceof SnapshotList.ReadPoint point
        ? new LocalSnapshot(this, point)
        : snapshot();
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return openReadPointAsync(point -> new LocalSnapshot(this, point));
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    check();
    SnapshotList.ReadPoint point = readsPast(options) ? snapshots.openAt(options.startVersion()) : openReadPoint();
    metrics.begun.inc();
    return new LocalTransaction(this, point, options);
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    if (closed || readsPast(options)) return completed(() -> begin(options));
    return openReadPointAsync(point -> {
      metrics.begun.inc();
      return new LocalTransaction(this, point, options);
    });
  }

  /** A start version in the future reads the present, because the state at that version is not known yet. */
  private boolean readsPast(TransactionOptions options) {
    return options.managed() && options.startVersion() <= presentTimestamp();
  }

  private static <T> CompletionStage<T> completed(Supplier<T> work) {
    return Stages.on(Runnable::run, work);
  }

  private SnapshotList.ReadPoint openReadPoint() {
    while (true) {
      check();
      SnapshotList.ReadPoint point = snapshots.open();
      if (point != null) return point;
      Stages.await(oracle.next());
    }
  }

  /** Completes when the store has a version above a timestamp, or after a second. */
  CompletionStage<Void> awaitWrite(long timestamp) {
    Timer.Cancellable end = timer.schedule(MAX_WRITE_WAIT, sequencer::wakeWaiters);
    return sequencer.awaitCommit(timestamp).thenRunAsync(end::cancel, io);
  }

  private <T> CompletionStage<T> openReadPointAsync(Function<SnapshotList.ReadPoint, T> use) {
    var result = new CompletableFuture<T>();
    openReadPointAsync(use, result);
    return result;
  }

  private <T> void openReadPointAsync(Function<SnapshotList.ReadPoint, T> use, CompletableFuture<T> result) {
    try {
      check();
      SnapshotList.ReadPoint point = snapshots.open();
      if (point != null) {
        result.complete(use.apply(point));
        return;
      }
    } catch (RuntimeException e) {
      result.completeExceptionally(e);
      return;
    }
    oracle.next().whenComplete(FailStop.failing(result::completeExceptionally, (timestamp, error) -> {
      if (error == null) openReadPointAsync(use, result);
      else result.completeExceptionally(Stages.cause(error));
    }));
  }

  // Changes

  @Override
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    check();
    return feeds.changes(family, range, after, options);
  }

  @Override
  public Feed feed(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    check();
    return feeds.open(name, family, range, options);
  }

  @Override
  public List<FeedStatus> feeds() {
    return feeds.list();
  }

  @Override
  public boolean dropFeed(String name) {
    return feeds.drop(name);
  }

  /** Refuses a version that this store has not given to any write, or that was lost when the store went back. */
  void checkHistory(long version) {
    if (version > presentTimestamp()) {
      throw new InvalidArgumentException("version " + version + " is after the present one, " + presentTimestamp()
          + "; expected one that this store has returned");
    }
    lost.check(version, false);
  }

  /** Ends the feeds that have exceeded their limits. */
  private void limitFeeds() {
    boolean checkAge = clock.nanos() - openedNanos > FEED_GRACE.toNanos();
    for (String name : feedRetention.exceeding(sequencer.visible(), checkAge)) {
      try {
        feeds.end(name, sequencer.visible());
        events.report(EventLog.Level.WARNING, "feed-ended", "feed \"" + name + "\" was not read for so long that it "
            + "exceeded txn.feed_history or txn.feed_history_size; it no longer holds old versions. Drop it, and begin "
            + "anew");
      } catch (NoKVException e) {
        events.problem("feed " + name, EventLog.Level.WARNING, "feed-beyond-limits",
            "feed \"" + name + "\" exceeds its "
                + "limits, but the store cannot end it: " + e.getMessage());
      }
    }
    feedRetention.save();
  }

  // Copies

  @Override
  public void checkpoint(Path directory) {
    check();
    Stages.await(engine.checkpoint(toPath(directory)));
  }

  @Override
  public long backup(Path directory, long fromVersion, LongConsumer progress) {
    check();
    if (fromVersion > 0) checkHistory(fromVersion - 1);
    long present = presentTimestamp();
    if (fromVersion > present + 1) {
      throw new InvalidArgumentException("cannot back up from version " + fromVersion + ", which is after the present "
          + "one, " + present + "; expected 0 or the value that the previous backup returned");
    }
    // A backup ends at a commit, or at the state that was restored.
    long end = fromVersion - 1;
    if (end > lost.restored() && (end > engine.maxVersion() || sequencer.pauses.contains(end))) {
      throw new SnapshotTooOldException("the previous backup ends at version " + end + ", which this store lacks: it "
          + "has gone back to an earlier state, or is another store; take a full backup");
    }
    try (StorageEngine.Pin pin = engine.pin()) {
      // Checked after pinning: the pin preserves all versions that existed when it was taken.
      long bound = snapshots.retentionBound();
      if (fromVersion > 0 && fromVersion <= bound && !sequencer.pauses.lasted(fromVersion - 1, bound)) {
        throw new SnapshotTooOldException(
            "overwritten versions between " + fromVersion + " and " + bound
                + " may have been dropped; take a full backup, and set txn.keep_versions longer than the time between "
                + "two backups");
      }
      return Backup.write(engine, pin, toPath(directory), fromVersion, bytes -> {
        check();
        progress.accept(bytes);
      }).to();
    } catch (IllegalStateException | NoKVException e) {
      // Closing the store frees the files that the backup reads.
      check();
      if (e instanceof VfsException failure && failure.kind() == VfsException.Cause.NO_SPACE) {
        throw new DiskFullException("no disk space for a backup; choose another disk. " + e.getMessage(), e);
      }
      throw e;
    }
  }

  private static String toPath(Path directory) {
    return HomeDirectory.expand(directory.toString().replace('\\', '/'));
  }

  // Maintenance

  private void advance() {
    limitFeeds();
    snapshots.advance();
  }

  @Override
  void check() {
    if (closed) throw new ClosedException("the store was closed");
    failStop.check();
  }

  @Override
  public synchronized void close() {
    if (closed) return;
    closed = true;
    if (retention != null) retention.close();
    sequencer.wakeWaiters();
    metrics.close();
  }
}

package nokv.raftstore.txn.client;

import com.codahale.metrics.Counter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.TooOldException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.client.Router;
import nokv.raftstore.client.StoreChanges;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.RangeSize;
import nokv.raftstore.proto.Request;
import nokv.raftstore.txn.server.LocalReader;
import nokv.runtime.backup.Backup;
import nokv.runtime.commit.BatchWriter;
import nokv.runtime.commit.TransactionRetry;
import nokv.runtime.feed.ChangeSource;
import nokv.runtime.feed.Feeds;
import nokv.runtime.fetch.LoopHold;
import nokv.runtime.health.ClusterEncryption;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.Environment;
import nokv.spi.Oracle;
import nokv.spi.internal.LoopScan;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.txn.BatchReader;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.KeyHistory;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Primary;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.RegionLookup;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * The {@link KvStore} of a cluster. Reads of a single key go to the leader of its region and return the newest
 * committed state. Reads of several keys use a timestamp of the oracle. Commits and asynchronous reads wait for their
 * turn in a {@link CallQueue}.
 */
public final class RaftStore extends AbstractAsyncReader
    implements
      KvStore,
      RegionLookup,
      BatchReader,
      BatchWriter,
      ClusterEncryption,
      KeyHistory,
      KeyGroups.Sampler {
  /** Stands for a version in reads of the newest committed state. */
  private static final long NEWEST = 0;

  final Environment environment;
  private final TransactionRetry retry;
  final Operation.Parts operationParts;
  final StoreChanges storeChanges;
  final LargeCommits largeCommits;
  final BlindWrites blindWrites = new BlindWrites(this);
  final CallQueue commits;
  private final CallQueue reads;
  private final LoopHold loops;
  final long maxTransactionBytes;
  final Counter committed;
  final Counter conflicts;
  private final Router router;
  private final Oracle oracle;
  private final ActiveReadTimestamps activeTimestamps = new ActiveReadTimestamps();
  private final ReadTimestampReporter timestampReporter;
  private final Supplier<BackupTarget> backupTarget;
  private final Feeds feeds;
  private final CombinedWrites combinedWrites;
  private final List<?> extras;
  private final @Nullable SafeIndexClient safeIndexes;
  private volatile boolean closed;

  /**
   * @param lease how long placement remembers a client's oldest read timestamp; must be equal in all processes
   */
  public RaftStore(Environment environment, Router router, Oracle oracle, long maxTransactionBytes, Duration lease) {
    this(environment, router, oracle, maxTransactionBytes, lease, () -> {
      throw new InvalidArgumentException("this client takes no backups");
    }, null, List.of());
  }

  /**
   * @param lease how long placement remembers a client's oldest read timestamp; must be equal in all processes
   * @param backupTarget opens what {@link #backup} writes with
   * @param local null = this process has no store
   * @param extras other parts of this process that {@link #unwrap} offers, such as its {@link Primary}. With a
   *     {@link SafeIndexClient}, snapshots and transactions also read the regions that this store does not lead
   */
  public RaftStore(Environment environment, Router router, Oracle oracle, long maxTransactionBytes, Duration lease,
      Supplier<BackupTarget> backupTarget, @Nullable LocalReader local, List<?> extras) {
    this(environment, router, oracle, new Operation.Parts(environment, router, oracle, local), maxTransactionBytes,
        lease, backupTarget, extras);
  }

  private RaftStore(Environment environment, Router router, Oracle oracle, Operation.Parts parts,
      long maxTransactionBytes, Duration lease, Supplier<BackupTarget> backupTarget, List<?> extras) {
    super(new ClusterReader(parts));
    this.extras = extras;
    safeIndexes = unwrap(SafeIndexClient.class).orElse(null);
    this.environment = environment;
    retry = new TransactionRetry(environment.clock(), environment.random());
    this.router = router;
    this.oracle = oracle;
    this.maxTransactionBytes = maxTransactionBytes;
    this.backupTarget = backupTarget;
    operationParts = parts;
    combinedWrites = new CombinedWrites(parts,
        (operation, batch) -> checked(() -> blindWrites.write(operation, batch)), maxTransactionBytes);
    commits = new CallQueue(environment, new WriteSeries(activeTimestamps));
    reads = new CallQueue(environment, new WriteSeries(activeTimestamps));
    loops = new LoopHold(environment.timer(), version -> activeTimestamps.acquireAt(version)::release);
    largeCommits = new LargeCommits(environment);
    storeChanges = router.storeChanges();
    committed = environment.metrics().counter("txn.committed");
    conflicts = environment.metrics().counter("txn.conflicts");
    timestampReporter = new ReadTimestampReporter(environment, router, oracle, activeTimestamps, lease);
    timestampReporter.start();
    feeds = new Feeds(this, new ClusterChangeSource(this), environment);
  }

  @Override
  void check() {
    if (closed) throw new ClosedException("the store was closed");
    environment.failStop().check();
  }

  @Override
  public boolean isEncrypted() {
    check();
    // The fence of a standby or a restore does not guard this family.
    return Stages.await(oracle.next().thenCompose(
        now -> clusterReader.page(ColumnFamily.STANDBY.id(), 0, KeyRange.ALL, Direction.FORWARD, 1, true, now)))
        .encrypted();
  }

  @Override
  public <T> Optional<T> unwrap(Class<T> type) {
    if (type == TransactionRetry.class) return Optional.of(type.cast(retry));
    if (type == ChangeSource.class) return Optional.of(type.cast(feeds.source()));
    return KvStore.super.unwrap(type).or(() -> extras.stream().filter(type::isInstance).map(type::cast).findFirst());
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    check();
    Limits.checkKey(key);
    Entry here = operationParts.local() instanceof LocalReader local
        ? local.get(family.id(), key, NEWEST)
        : LocalReader.UNKNOWN;
    if (!ClusterReader.isKnown(here)) return super.get(family, key);
    return here == null ? null : here.value();
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    if (keys.isEmpty() || clusterReader.local() == null || !MemoryOnly.isActive()) return super.multiGet(family, keys);
    try (Snapshot snapshot = snapshot()) {
      return snapshot.multiGet(family, keys);
    }
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    var _ = clusterReader.prefetchHere(family.id(), keys);
  }

  @Override
  @Nullable
  Entry getHere(LocalReader local, ColumnFamily family, byte[] key) {
    return local.get(family.id(), key, NEWEST);
  }

  @Override
  CompletionStage<@Nullable Entry> readEntry(ColumnFamily family, byte[] key) {
    return clusterReader.get(family.id(), key, NEWEST);
  }

  /** The time in the queue counts against the requests of the read, which take it from the scope. */
  @Override
  <T extends @Nullable Object> CompletionStage<T> inTurn(List<byte[]> keys, int entries,
      Supplier<CompletionStage<T>> read) {
    Thread caller = Thread.currentThread();
    return reads.submit(new Call<T>(operationParts, false, operation -> {
      if (caller.equals(Thread.currentThread())) return read.get();
      var stage = new ArrayList<CompletionStage<T>>(1);
      RequestDeadline.run(environment.clock(), Duration.ofNanos(operation.router.remainingNanos()),
          () -> stage.add(read.get()));
      return stage.getFirst();
    }).reading(keys, entries));
  }

  @Override
  <T> CompletionStage<T> atVersion(LongFunction<CompletionStage<T>> work) {
    return atVersion(operationParts.begin(), work);
  }

  /** Runs {@code work} at a new timestamp, which the safe point does not pass meanwhile. */
  <T> CompletionStage<T> atVersion(Operation operation, LongFunction<CompletionStage<T>> work) {
    var pin = activeTimestamps.acquire();
    return operation.timestamp().thenCompose(RequestDeadline.inherit(work::apply))
        .whenComplete((done, error) -> pin.release());
  }

  /** Requests a timestamp, and waits no longer than the deadline of a call that begins now. */
  private CompletionStage<Long> timestamp() {
    return operationParts.begin().timestamp();
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    check();
    Limits.checkRange(range);
    var pin = activeTimestamps.acquire();
    try {
      long version = Stages.await(timestamp());
      pin = activeTimestamps.replaceIfStale(pin, version);
      if (!LoopScan.accept()) return openCursor(family.id(), range, direction, version, 0, pin::release);
      Cursor loop = openLoop(family.id(), range, direction, version).beginUnpinned(() -> loops.keep(version));
      pin.release();
      return loop;
    } catch (RuntimeException e) {
      pin.release();
      throw e;
    }
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    check();
    Limits.checkKey(key);
    return Stages.await(readAt(family, key, version));
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return checked(() -> {
      Limits.checkKey(key);
      byte[] copy = key.clone();
      return this.<@Nullable Entry>inTurn(List.of(copy), 1, () -> readAt(family, copy, version));
    });
  }

  /** Reads at the present if {@code version} is in the future, because later commits are not known yet. */
  private CompletionStage<@Nullable Entry> readAt(ColumnFamily family, byte[] key, long version) {
    // No entry is that old, and the stores would take 0 for NEWEST.
    if (version <= 0) return CompletableFuture.completedFuture(null);
    return timestamp()
        .thenCompose(RequestDeadline.inherit(now -> clusterReader.get(family.id(), key, Math.min(version, now))));
  }

  @Override
  public long approximateBytes(ColumnFamily family, KeyRange range) {
    check();
    Limits.checkRange(range);
    if (range.isEmpty()) return 0;
    long bytes = 0;
    for (byte[] start = range.start(); start != null && range.contains(start);) {
      var size = RangeSize.newBuilder().setFamily(family.id()).setStartKey(ProtoConversions.bytes(start))
          .setEndKey(ProtoConversions.end(range.end()));
      var answer = Stages.await(
          router.sendEach(List.of(start), key -> key, (region, one) -> Request.newBuilder().setRangeSize(size)))
          .getFirst();
      bytes += answer.response().getRangeSize().getBytes();
      start = RegionRange.end(answer.region().getEndKey());
    }
    return bytes;
  }

  @Override
  public @Nullable List<KeyGroups.Sample> sampleKeys() {
    check();
    return Stages.await(storeChanges.sampleKeys(router.stores().ids(), Timestamp.endOf(now())));
  }

  @Override
  public long regionOf(byte[] key) {
    return router.cachedRegionId(key);
  }

  @Override
  public List<CompletionStage<byte @Nullable []>> getEach(ColumnFamily family, List<byte[]> keys) {
    boolean refused = closed || environment.failStop().isStopped();
    for (byte[] key : keys) refused |= key.length > MAX_KEY_BYTES;
    if (refused) return keys.stream().map(key -> getAsync(family, key)).toList();
    return new CombinedGets(clusterReader, operationParts.begin(), family.id()).read(keys);
  }

  @Override
  public CompletionStage<Boolean> wasChanged(ColumnFamily family, byte[] key, long after, long until) {
    return checked(() -> clusterReader
        .history(family, new KeyRange(key, ReadSet.behind(key)), after, until, ChangeSource.Detail.VERSIONS, 1)
        .thenApply(page -> !page.entries().isEmpty()));
  }

  // Writes

  @Override
  public long now() {
    check();
    long known = oracle.tryNow();
    return known != 0 ? known : Stages.await(oracle.now());
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    return put(family, key, value, Limits.expiry(now(), ttl));
  }

  @Override
  public long write(WriteBatch batch) {
    check();
    return commits.await(blindWrites.toCall(batch, true));
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return checked(() -> commits.submit(blindWrites.toCall(batch, false)));
  }

  /** A frontend keeps the order of its writes, and limits them. */
  @Override
  public List<CompletionStage<Long>> writeEach(List<BatchWriter.Commit> batches) {
    return combinedWrites.write(batches);
  }

  @Override
  public long increment(ColumnFamily family, byte[] key, long delta) {
    check();
    Limits.checkFamily(family.id());
    Limits.checkKey(key);
    try {
      return commits.await(blindWrites.increment(new FamilyKey(family.id(), key.clone()), delta));
    } catch (TooOldException e) {
      // See PreviousRelease.REFUSES_SERIES.
      return KvStore.super.increment(family, key, delta);
    }
  }

  @Override
  public byte @Nullable [] compareAndExchange(ColumnFamily family, byte[] key, byte @Nullable [] expected,
      byte @Nullable [] value, long expiryMillis) {
    check();
    Limits.checkFamily(family.id());
    Limits.checkKey(key);
    if (value != null) Limits.checkPut(family.id(), key, value, expiryMillis);
    // One request cannot carry two of the largest values.
    if (expected == null || expected.length <= Network.LARGE_BYTES) {
      try {
        Mutation write = ProtoConversions.write(new FamilyKey(family.id(), key), value, expiryMillis);
        return commits.<byte @Nullable []>await(blindWrites.compareAndExchange(write, expected));
      } catch (TooOldException _) {
        // See PreviousRelease.REFUSES_SERIES.
      }
    }
    return KvStore.super.compareAndExchange(family, key, expected, value, expiryMillis);
  }

  // Snapshots and transactions

  @Override
  public Snapshot snapshot() {
    return Stages.await(snapshotAsync());
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return checked(() -> open(false, (timestamp, pin, reads) -> new RaftSnapshot(this, timestamp, pin, reads)));
  }

  /** Returns a snapshot for a stream of changes. Its reads fail if versions that they need may have been dropped. */
  Snapshot snapshotAt(long timestamp) {
    check();
    return new RaftSnapshot(this, timestamp, activeTimestamps.acquireLimitedAt(timestamp), clusterReader);
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return Stages.await(beginAsync(options));
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return checked(() -> {
      if (!options.managed()) {
        return open(!options.readOnly(), (start, pin, reads) -> new RaftTransaction(this, start, options, pin, reads));
      }
      long given = options.startVersion();
      // A read in the future would make the leaders commit above it, where no other transaction sees their writes.
      var earliest = activeTimestamps.acquireAt(given);
      return atVersion(present -> CompletableFuture.<Transaction>completedFuture(new RaftTransaction(this, present,
          options, activeTimestamps.acquireAt(Math.min(given, present)), clusterReader)))
          .whenComplete((transaction, error) -> earliest.release());
    });
  }

  /** Completes when the oracle has passed a version, so that every later snapshot contains it. */
  CompletionStage<Long> awaitPresent(long version) {
    return timestamp().thenCompose(present -> {
      if (present >= version) return CompletableFuture.completedFuture(present);
      long millis = Timestamp.physicalMillis(version) - Timestamp.physicalMillis(present) + 1;
      return environment.timer().completeAfter(Duration.ofMillis(millis)).thenCompose(_ -> awaitPresent(version));
    });
  }

  /** Creates a snapshot or a transaction. */
  @FunctionalInterface
  private interface Opener<T> {
    T open(long timestamp, ActiveReadTimestamps.Pin pin, ClusterReader reads);
  }

  /** Opens a reader at a new timestamp. */
  private <T> CompletionStage<T> open(boolean writes, Opener<T> opener) {
    var pin = activeTimestamps.acquire();
    return readTimestamp(operationParts.begin()).handle((grant, failure) -> {
      if (failure == null) {
        return opener.open(grant.timestamp(), activeTimestamps.replaceIfStale(pin, grant.timestamp()),
            clusterReader.with(grant.index(), writes));
      }
      pin.release();
      throw new CompletionException(Stages.cause(failure));
    });
  }

  private CompletionStage<SafeIndexClient.Grant> readTimestamp(Operation operation) {
    Supplier<CompletionStage<SafeIndexClient.Grant>> fromOracle = () -> operation.timestamp()
        .thenApply(timestamp -> new SafeIndexClient.Grant(timestamp, null));
    return safeIndexes != null && safeIndexes.isReadable() && operation.hasTime()
        ? safeIndexes.next().exceptionallyCompose(failure -> fromOracle.get())
        : fromOracle.get();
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

  /** Returns the feeds with their methods for placement. */
  public Feeds changeFeeds() {
    return feeds;
  }

  @Override
  public List<FeedStatus> feeds() {
    return feeds.list();
  }

  @Override
  public boolean dropFeed(String name) {
    return feeds.drop(name);
  }

  // Backup

  @Override
  public long backup(Path directory, long fromVersion, LongConsumer progress) {
    check();
    try (BackupTarget target = backupTarget.get()) {
      String path = HomeDirectory.expand(directory.toString().replace('\\', '/'));
      return Stages.await(backupAsync(target, path, fromVersion, progress)).to();
    }
  }

  /**
   * Writes a backup, see {@link ClusterBackup}. Creating the directory blocks.
   *
   * @param since 0 = full backup; otherwise the end of an earlier one
   */
  public CompletionStage<Backup> backupAsync(BackupTarget target, String directory, long since,
      LongConsumer progress) {
    Backup.requireStart(since);
    Backup.createDirectory(target.vfs(), directory);
    var earlier = since == 0 ? activeTimestamps.acquire() : activeTimestamps.acquireAt(since - 1);
    return Stages.plain(snapshotAsync().thenCompose(snapshot -> {
      if (since > snapshot.timestamp()) {
        snapshot.close();
        throw new InvalidArgumentException("the earlier backup ended at version " + since + ", which is later than the "
            + "present of this cluster, " + snapshot.timestamp() + "; is it of another one?");
      }
      return new ClusterBackup(this, since, snapshot.timestamp(), target, directory, progress).run(router)
          .whenComplete((done, error) -> snapshot.close());
    }).whenComplete((done, error) -> earlier.release()));
  }

  @Override
  public void close() {
    closed = true;
    commits.close();
    reads.close();
    timestampReporter.close();
  }
}

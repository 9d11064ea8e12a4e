package nokv.backup;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Snapshot;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.RestoredRecords;
import nokv.runtime.fence.ClusterFence;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.version.FormatLevel;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Timer;
import nokv.spi.Vfs;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;

/**
 * Writes backups into an empty cluster through a client, so its regions and stores need not be those of the backup. The
 * newest version of each key is written, with its expiry time and a new version. Used by one thread.
 */
final class ClusterRestore {
  private static final int BATCH_BYTES = 1 << 20;
  private static final int BATCH_ENTRIES = 1000;
  /** Size of all batches that are being written; a larger one is written alone. */
  private static final int RUNNING_BYTES = 4 << 20;
  /** An attempt itself waits up to ten seconds for a leader. */
  private static final int ATTEMPTS = 20;
  /** The stores free their logs and replaced tables only some seconds after their disks have become full. */
  private static final Duration FULL_DISK_PAUSE = Duration.ofSeconds(3);
  private static final byte[] AFTER_GATEWAYS = {6};
  /**
   * The keys of {@link ColumnFamily#REDIS_SYSTEM} that describe the running gateways (docs/reference/formats/redis.md).
   * They belong to a cluster, not to its data.
   */
  private static final KeyRange GATEWAYS = new KeyRange(new byte[] {4}, AFTER_GATEWAYS);
  private static final KeyRange AFTER_LEVEL = KeyRange.from(new byte[] {0, 0});

  private record Running(CompletionStage<Long> write, long bytes) {}

  private final KvStore store;
  private final Vfs vfs;
  private final StorageEngineProvider engine;
  private final Timer timer;
  private final Deque<Running> running = new ArrayDeque<>();
  private WriteBatch batch = new WriteBatch();
  private long runningBytes;
  private int lastFamily;
  private byte[] lastKey = {};
  private boolean first;

  /** @param engine reads the tables */
  ClusterRestore(KvStore store, Vfs vfs, StorageEngineProvider engine, Timer timer) {
    this.timer = timer;
    this.store = store;
    this.vfs = vfs;
    this.engine = engine;
  }

  /** Fails if the cluster has had data. Running gateways do not count, nor does the format level that they set. */
  void requireEmpty() {
    if (UnfinishedMark.ofCluster(store) instanceof String reason) throw new NoKVException(reason);
    try (Snapshot snapshot = store.snapshot()) {
      boolean wasStandby = FormatLevel.hasStandbyRecord(snapshot.get(ColumnFamily.STANDBY, StandbyRecord.key()));
      var found = new ArrayList<CompletionStage<List<Entry>>>();
      for (int id = 0; id < 256; id++) {
        if (Limits.isInternal(id) || id == ColumnFamily.FEED.id()) continue;
        var family = new ColumnFamily(id, "");
        List<KeyRange> ranges = family.id() == ColumnFamily.REDIS_SYSTEM.id()
            ? List.of(new KeyRange(new byte[0], GATEWAYS.start()), KeyRange.from(AFTER_GATEWAYS))
            : List.of(id == ColumnFamily.STANDBY.id() && !wasStandby ? AFTER_LEVEL : KeyRange.ALL);
        for (KeyRange range : ranges) found.add(snapshot.scanAsync(family, range, Direction.FORWARD, 1));
      }
      for (var entries : found) {
        if (!Stages.await(entries).isEmpty()) {
          throw new InvalidArgumentException("the cluster has data already, or has had some; restore into a new "
              + "cluster");
        }
      }
      // Its reader would take the half-restored cluster for a state.
      if (!Stages.await(snapshot.scanAsync(ColumnFamily.FEED, KeyRange.ALL, Direction.FORWARD, 1)).isEmpty()) {
        throw new InvalidArgumentException("the cluster has a feed already. Stop its reader, such as a gateway with "
            + "backup_series.directory or with a service, remove it with `feed list` and `feed drop`, and restore "
            + "again");
      }
    }
  }

  private static boolean hasLevel(EngineBatch.Entry version) {
    return version.kind() == Kind.PUT && version.family() == ColumnFamily.STANDBY.id()
        && Arrays.equals(version.key(), StandbyRecord.key());
  }

  /** Makes the stores refuse all other clients. Fails if another restore, a standby or a write has come first. */
  void mark() {
    ClusterFence.Pass.RESTORE.grant(store);
    store.transact(transaction -> {
      if (!ClusterFence.reserve(transaction)) {
        throw new InvalidArgumentException("another restore or client writes to the cluster; stop it, and restore into "
            + "a new cluster");
      }
      WriteBatch.Put mark = ClusterFence.restoreMark();
      transaction.put(mark.family(), mark.key(), mark.value());
    });
  }

  /** Removes the mark. Call it after the last backup. */
  void unmark() {
    var end = new WriteBatch().delete(ColumnFamily.STANDBY, UnfinishedMark.clusterKey());
    try (Snapshot restored = store.snapshot()) {
      // The backup of a standby with incomplete data becomes a standby, which only its promotion opens.
      if (StandbyRecord.unpromoted(restored.get(ColumnFamily.STANDBY, StandbyRecord.key())) == null) {
        WriteBatch.Put open = ClusterFence.openEntry(restored.timestamp());
        end.put(open.family(), open.key(), open.value());
      }
    }
    Stages.await(write(end, ATTEMPTS));
  }

  /**
   * Writes one backup. After a failure, the cluster contains a part of it.
   *
   * @param at later versions are left out; 0 = none
   * @param progress called after each table with the number of bytes read so far
   */
  Backup write(String directory, long at, LongConsumer progress) {
    Backup backup = Backup.read(vfs, directory);
    long bytes = 0;
    List<String> paths = backup.paths(vfs, directory);
    first = true;
    for (int i = 0; i < paths.size(); i++) {
      engine.readTable(vfs, paths.get(i), version -> {
        if (at == 0 || version.version() <= at) add(version, backup.from() > 0);
      });
      bytes += backup.tables().get(i).bytes();
      progress.accept(bytes);
    }
    send();
    while (!running.isEmpty()) awaitOldest();
    return backup;
  }

  /** Returns true if a version describes a running gateway. */
  static boolean isOfGateway(EngineBatch.Entry version) {
    return version.family() == ColumnFamily.REDIS_SYSTEM.id() && GATEWAYS.contains(version.key());
  }

  /** The fence of the backed-up cluster would lift that of this restore. */
  private static boolean isOfFence(EngineBatch.Entry version) {
    return version.family() == ColumnFamily.STANDBY.id() && (Arrays.equals(version.key(), UnfinishedMark.clusterKey())
        || Arrays.equals(version.key(), ClusterFence.openKey()));
  }

  /** @param deletes true if an earlier backup may have written the key */
  private void add(EngineBatch.Entry version, boolean deletes) {
    if (Limits.isInternal(version.family()) || version.kind() == Kind.LOCK_ONLY || version.kind() == Kind.ROLLBACK)
      return;
    if (isOfGateway(version)) return;
    if (isOfFence(version)) return;
    if (!first && version.family() == lastFamily && Arrays.equals(version.key(), lastKey)) return;
    first = false;
    lastFamily = version.family();
    lastKey = version.key();
    var family = new ColumnFamily(version.family(), "");
    if (version.kind() == Kind.PUT) batch.put(family, version.key(), restoredValue(version), version.expiryMillis());
    else if (deletes) batch.delete(family, version.key());
    if (batch.byteSize() >= BATCH_BYTES || batch.size() >= BATCH_ENTRIES) send();
  }

  private byte[] restoredValue(EngineBatch.Entry put) {
    byte[] value = RestoredRecords.value(put.family(), put.key(), put.value(), put.version());
    // Running gateways may rely on the level of the new cluster.
    return hasLevel(put) ? FormatLevel.raised(value) : value;
  }

  private void send() {
    if (batch.size() == 0) return;
    long bytes = batch.byteSize();
    while (!running.isEmpty() && runningBytes + bytes > RUNNING_BYTES) awaitOldest();
    running.add(new Running(write(batch, ATTEMPTS), bytes));
    runningBytes += bytes;
    batch = new WriteBatch();
  }

  private void awaitOldest() {
    Running oldest = running.remove();
    try {
      Stages.await(oldest.write);
    } catch (DiskFullException e) {
      throw new DiskFullException("the disks of the cluster are full, and only a part of the backup is restored. "
          + "Start the stores with empty directories on larger disks, and restore again", e);
    }
    runningBytes -= oldest.bytes;
  }

  /** Repeats a write whose outcome is unknown, too: no other write has the same keys. */
  private CompletionStage<Long> write(WriteBatch writes, int attempts) {
    return store.writeAsync(writes).handle((version, error) -> {
      if (error == null) return CompletableFuture.completedFuture(version);
      if (Stages.cause(error) instanceof DiskFullException && attempts > 1) {
        return timer.completeAfter(FULL_DISK_PAUSE).thenCompose(_ -> write(writes, attempts - 1));
      }
      boolean retry = switch (Stages.cause(error)) {
        case UnavailableException e -> true;
        case OutcomeUnknownException e -> true;
        case BusyException e -> true;
        case ConflictException e -> true;
        default -> false;
      };
      return retry && attempts > 1
          ? write(writes, attempts - 1)
          : CompletableFuture.<Long>failedFuture(Stages.cause(error));
    }).thenCompose(written -> written);
  }
}

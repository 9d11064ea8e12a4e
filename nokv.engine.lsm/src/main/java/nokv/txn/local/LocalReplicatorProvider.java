package nokv.txn.local;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.runtime.fetch.BlockingEngineGuard;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Replicator;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngine;
import nokv.spi.internal.TxnOptions;
import nokv.spi.txn.Stages;

/** The replicator {@code local}: the transactional store of one process on top of its engine. */
public final class LocalReplicatorProvider implements ReplicatorProvider {
  /**
   * Metadata name for the retention of old versions in milliseconds, 8 bytes little-endian. Written when the store is
   * opened with a different setting.
   */
  private static final String KEPT = "txn.keep_versions";

  @Override
  public String name() {
    return "local";
  }

  @Override
  public String block() {
    return TxnOptions.BLOCK;
  }

  @Override
  public List<Option> options() {
    return TxnOptions.DECLARED;
  }

  @Override
  public Replicator open(Environment environment, Options options, NodeConfig config,
      Supplier<StorageEngine> engine) {
    var txn = TxnOptions.of(options);
    StorageEngine plugin = engine.get();
    StorageEngine opened = plugin.allowsEventLoops() ? plugin : BlockingEngineGuard.around(plugin);
    requireOwn(opened, config.directory());
    // The store's time in the previous run was at most the ceiling, even if the clock shows less now.
    long stored = Stages.await(new MetadataRegister(opened, LocalOracle.REGISTER, true).read());
    long ceiling = StoredCeiling.restart(stored, environment.clock()).timestamp();
    long now = Math.max(environment.clock().millis(), Timestamp.physicalMillis(ceiling));
    long retained = retainedAtOpen(opened, txn.keepVersions(), now, config.readOnly());
    var settings = new LocalStore.Settings(txn.maxTransactionBytes(), txn.maxSnapshotAge(), txn.keepVersions(),
        txn.feedHistory(), txn.feedHistoryBytes(),
        LostHistory.of(opened, ceiling, now, config.readOnly()), retained, config.readOnly());
    return new LocalReplicator(environment, opened, settings);
  }

  /**
   * This replicator keeps nothing in the family {@code LOCAL}. Entries there belong to another replicator, which may
   * have more data in its log.
   */
  private static void requireOwn(StorageEngine engine, String directory) {
    try (var cursor = engine.scan(ColumnFamily.LOCAL.id(), KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
      if (!cursor.next()) return;
    }
    throw new ConfigException(directory + " holds a store of a cluster, not an embedded store. Start it with: "
        + "nokv-launcher serve --workdir " + directory
        + " --store-id N and the cluster's --members or --config. If the other stores are lost, "
        + "nokv-launcher recover turns it into a new "
        + "cluster, and nokv-launcher export exports its data");
  }

  /**
   * The version below which old versions may have been dropped in earlier runs. That bound is not stored, so it is
   * derived from the stored setting.
   */
  private static long retainedAtOpen(StorageEngine engine, Duration keep, long now, boolean readOnly) {
    byte[] stored = engine.metadata(KEPT);
    long kept = stored == null ? 0 : ByteBuffer.wrap(stored).order(ByteOrder.LITTLE_ENDIAN).getLong();
    // A read-only store drops nothing, so only the earlier setting counts.
    long keepMillis = readOnly ? kept : keep.toMillis();
    if (kept != keepMillis) {
      byte[] value = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(keepMillis).array();
      Stages.await(engine.putMetadata(KEPT, keepMillis == 0 ? null : value));
    }
    long horizon = Math.min(kept, keepMillis) == 0
        ? Long.MAX_VALUE
        : Timestamp.of(Math.max(0, now - Math.min(kept, keepMillis)), 0);
    return Math.min(engine.maxVersion(), horizon);
  }
}

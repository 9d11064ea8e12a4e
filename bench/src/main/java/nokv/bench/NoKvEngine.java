package nokv.bench;

import java.nio.file.Path;
import java.util.List;
import java.util.function.UnaryOperator;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;

/** Embedded NoKV, opened like {@link NoKV} does. */
final class NoKvEngine implements Engine {
  /**
   * Number of memtables, and the number for which NoKV then reserves memory. Their total size equals three of RocksDB's
   * write buffers.
   */
  private static final int MEMTABLES = 2;
  private static final int MEMTABLES_RESERVED = MEMTABLES + 2;

  private final Environment.Owned threads;
  private final Node node;
  private final KvStore store;
  private final @Nullable FeedFollower follower;

  /**
   * Opens the engine.
   *
   * @param change sets the options in which this variant differs
   * @param followed true to read a feed of all changes meanwhile
   */
  NoKvEngine(Path directory, boolean sync, UnaryOperator<NodeConfig> change, boolean followed) {
    long memory = Engines.CACHE_BYTES + 3 * Engines.WRITE_BUFFER_BYTES + (64L << 20);
    var config = NodeConfig.embedded(directory.toString()).with("engine", "sync", sync ? "always" : "none")
        .with("engine", "memory_budget", memory)
        .with("engine", "memtable_size", 3 * Engines.WRITE_BUFFER_BYTES / MEMTABLES_RESERVED)
        .with("engine", "memtables", MEMTABLES).with("engine", "block_cache_size", Engines.CACHE_BYTES);
    threads = Environment.system(2, memory, new com.codahale.metrics.MetricRegistry());
    node = Node.assemble(change.apply(config), threads.environment(), PluginRegistry.installed());
    store = node.store();
    follower = followed ? new FeedFollower(store) : null;
  }

  static NodeConfig withSkipList(NodeConfig config) {
    return config.with("engine", "memtable", "skiplist");
  }

  static NodeConfig encrypted(NodeConfig config) {
    return config.withPlugins(new NodeConfig.Plugins("encrypted", "vlog", "lsm", "local", "local", List.of()))
        .with("encrypted", "master_key", "5a".repeat(32));
  }

  @Override
  public void put(byte[] key, byte[] value) {
    store.put(key, value);
  }

  @Override
  public byte @Nullable [] get(byte[] key) {
    return store.get(key);
  }

  @Override
  public void delete(byte[] key) {
    store.delete(key);
  }

  @Override
  public void putBatch(byte[][] keys, byte[][] values) {
    var batch = new WriteBatch();
    for (int i = 0; i < keys.length; i++) batch.put(keys[i], values[i]);
    store.write(batch);
  }

  @Override
  public int scan(byte[] start, int count, EntryVisitor entries) {
    int seen = 0;
    try (Cursor cursor = store.scan(ColumnFamily.DEFAULT, KeyRange.from(start), Direction.FORWARD)) {
      while (seen < count && cursor.next()) {
        entries.entry(cursor.key(), cursor.valueView());
        seen++;
      }
    }
    return seen;
  }

  @Override
  public void settle() {
    node.engine().compact(KeyRange.ALL).toCompletableFuture().join();
  }

  @Override
  public void close() {
    try (threads; node; follower) {
      // Closes them from right to left.
    }
  }
}

package nokv.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.time.Duration;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import nokv.spi.txn.Stages;

/** Runs an embedded store on the plugin under test, with NoKV's own plugins in the other slots. Used once. */
final class RealStore {
  private static final int ROUNDS = 3;
  private static final int KEYS = 40;
  private static final int WRITES_PER_ROUND = 60;
  private static final int[] VALUE_BYTES = {0, 10, 300, 5_000, 70_000};
  private static final byte[] PROBE = "probe".getBytes(UTF_8);

  private final Environment environment;
  private final SplittableRandom random = new SplittableRandom(1);
  private final Map<String, byte[]> expected = new TreeMap<>();
  private PluginRegistry plugins = PluginRegistry.installed();
  private NodeConfig config;

  /** @param config has the options under test */
  RealStore(Environment environment, NodeConfig config) {
    assumeTrue(
        plugins.names(StorageEngineProvider.class).contains("lsm")
            && plugins.names(ValueStoreProvider.class).contains("vlog"),
        "add nokv:nokv-embedded with the scope test, to run a real store on the plugin");
    this.environment = environment;
    this.config = config;
  }

  /** Lets the store keep its files in a new file system in memory. */
  RealStore inMemory() {
    VfsProvider memory = plugins.get(VfsProvider.class, "mem");
    return on(memory.open(environment, Options.parse("mem", memory.options(), Map.of()), plugins));
  }

  /** @param disk stays open */
  RealStore on(Vfs disk) {
    var lent = new LentDisk(disk);
    plugins = plugins.with(VfsProvider.class, lent);
    NodeConfig.Plugins now = config.plugins();
    return select(lent.name(), now.valueStore(), now.engine(), now.oracle());
  }

  RealStore with(ValueStoreProvider values) {
    plugins = plugins.with(ValueStoreProvider.class, values);
    NodeConfig.Plugins now = config.plugins();
    return select(now.vfs(), values.name(), now.engine(), now.oracle());
  }

  RealStore with(StorageEngineProvider engine) {
    plugins = plugins.with(StorageEngineProvider.class, engine);
    NodeConfig.Plugins now = config.plugins();
    return select(now.vfs(), now.valueStore(), engine.name(), now.oracle());
  }

  RealStore with(OracleProvider oracle) {
    plugins = plugins.with(OracleProvider.class, oracle);
    NodeConfig.Plugins now = config.plugins();
    return select(now.vfs(), now.valueStore(), now.engine(), oracle.name());
  }

  private RealStore select(String vfs, String values, String engine, String oracle) {
    NodeConfig.Plugins now = config.plugins();
    config = config.withPlugins(new NodeConfig.Plugins(vfs, values, engine, now.replicator(), oracle, now.frontends()));
    return this;
  }

  /** Writes, compacts and restarts the store several times, and compares it with a model. */
  void run() {
    for (int round = 0; round < ROUNDS; round++) {
      try (Node node = Node.assemble(config, environment, plugins)) {
        KvStore store = node.store();
        compare(store, "after " + round + " restarts");
        write(store);
        checkIsolation(store);
        if (round == 0) checkExpiry(store);
        compare(store, "after the writes");
        // The writes of the first round come back from the log.
        if (round == 0) continue;
        Stages.await(node.engine().flush());
        Stages.await(node.engine().compact(KeyRange.ALL));
        compare(store, "after a compaction");
      }
    }
    // As backups and other commands open it.
    try (Node node = Node.assemble(config.withReadOnly(true), environment, plugins);
        Snapshot snapshot = node.store().snapshot()) {
      compare(node.store(), "in a read-only store");
      assertNull(snapshot.get(PROBE), "a read-only store shows an entry that has expired");
    }
  }

  private void write(KvStore store) {
    for (int i = 0; i < WRITES_PER_ROUND; i++) {
      String key = "key" + random.nextInt(KEYS);
      if (random.nextInt(5) == 0) {
        store.delete(key.getBytes(UTF_8));
        expected.remove(key);
        continue;
      }
      var value = new byte[VALUE_BYTES[random.nextInt(VALUE_BYTES.length)]];
      random.nextBytes(value);
      if (random.nextBoolean()) store.put(key.getBytes(UTF_8), value);
      else Stages.await(store.writeAsync(new WriteBatch().put(key.getBytes(UTF_8), value)));
      expected.put(key, value);
    }
  }

  private static void checkIsolation(KvStore store) {
    store.put(PROBE, new byte[] {1});
    try (Snapshot before = store.snapshot(); Transaction loser = store.begin()) {
      store.put(PROBE, new byte[] {2});
      assertArrayEquals(new byte[] {1}, before.get(PROBE), "a snapshot sees a later write");
      loser.put(PROBE, new byte[] {3});
      assertThrows(ConflictException.class, loser::commit, "a transaction has overwritten a later write");
    }
    store.delete(PROBE);
  }

  private static void checkExpiry(KvStore store) {
    store.put(ColumnFamily.DEFAULT, PROBE, new byte[] {1}, Duration.ofHours(1));
    assertNotNull(store.get(PROBE), "an entry has expired early");
    store.put(ColumnFamily.DEFAULT, PROBE, new byte[] {1}, Duration.ofMillis(20));
    for (int i = 0; i < 500 && store.get(PROBE) != null; i++) LockSupport.parkNanos(10_000_000);
    assertNull(store.get(PROBE), "an entry has not expired");
  }

  private void compare(KvStore store, String when) {
    var found = new TreeMap<String, byte[]>();
    for (Entry entry : store.entries(ColumnFamily.DEFAULT, KeyRange.ALL)) {
      found.put(new String(entry.key(), UTF_8), entry.value());
    }
    assertEquals(expected.keySet(), found.keySet(), "the keys " + when);
    expected.forEach((key, value) -> assertArrayEquals(value, found.get(key), key + " " + when));
  }

  /** Gives each node the same file system, and keeps it open. */
  private record LentDisk(Vfs disk) implements VfsProvider {
    @Override
    public String name() {
      return "contract";
    }

    @Override
    public Vfs open(Environment environment, Options options, PluginRegistry registry) {
      return new ForwardingVfs(disk) {
        @Override
        public void close() {}
      };
    }
  }
}

package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.ReadOnlyException;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.backup.Restore;
import nokv.config.HoconTopologyReader;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: no ordinary client writes to a cluster that a restore or a standby fills, or reads a part of its data. Method:
 * the clients are open before that begins, so only the stores can know of it.
 */
@Tag("extended")
final class ClusterFenceTest {
  /** In different regions. */
  private static final byte[] FIRST = {'a'};
  private static final byte[] SECOND = {'z'};
  private static final String RESTORING = "`restore` has not finished";

  @TempDir
  Path directory;
  private Path file;
  private NodeConfig config;

  @BeforeEach
  void describeCluster() throws IOException {
    file = Files.writeString(directory.resolve("cluster.conf"), """
        workdir: "%s"
        metrics.listen_addr: "127.0.0.1:0"
        tso { standby_port_offset: 1, lease: 300ms }
        stores: [{ store_id: 1, listen_addr: "127.0.0.1:%d", addr: "127.0.0.1:%2$d" }]
        regions: [{ id: 1, end_key: m, peers: [{ store_id: 1, peer_id: 11 }] },
                  { id: 2, start_key: m, peers: [{ store_id: 1, peer_id: 21 }] }]
        """.formatted(directory.resolve("cluster"), FreePorts.free(1)));
    config = new HoconTopologyReader().read(file, Map.of(), PluginRegistry.installed());
  }

  private RunningNode startStore() {
    return new RunningNode(config.withStoreId(1L));
  }

  private static void assertRefused(Class<? extends NoKVException> type, String expected, List<Executable> calls) {
    for (Executable call : calls) {
      String message = String.valueOf(assertThrows(type, call).getMessage());
      assertTrue(message.contains(expected), message);
    }
  }

  private static List<Executable> writes(KvStore client) {
    return List.of(() -> client.put(SECOND, SECOND), () -> client.delete(FIRST),
        () -> client.write(new WriteBatch().put(FIRST, SECOND).put(SECOND, FIRST)),
        () -> client.write(new WriteBatch().deleteRange(ColumnFamily.DEFAULT, KeyRange.ALL)),
        () -> client.transact(transaction -> transaction.put(FIRST, SECOND)),
        () -> client.put(ColumnFamily.REDIS_SYSTEM, new byte[] {3, 'u'}, FIRST));
  }

  private static List<Executable> reads(KvStore client) {
    return List.of(() -> client.get(SECOND), () -> client.multiGet(ColumnFamily.DEFAULT, List.of(FIRST, SECOND)),
        () -> client.count(ColumnFamily.DEFAULT, KeyRange.ALL),
        () -> client.count(ColumnFamily.DEFAULT, KeyRange.prefix(SECOND)));
  }

  /** The client in a store's process reads without requests. */
  private static void assertRestoring(KvStore... clients) {
    for (KvStore client : clients) {
      assertRefused(UnavailableException.class, RESTORING, writes(client));
      assertRefused(UnavailableException.class, RESTORING, reads(client));
    }
  }

  private static void assertServes(KvStore client) {
    assertArrayEquals(FIRST, client.get(FIRST));
    client.put(SECOND, SECOND);
    assertEquals(2, client.count(ColumnFamily.DEFAULT, KeyRange.ALL));
  }

  @Test
  void theStoresOfAStandbyRefuseWritesBeforeItsFirstGatewayHasRun() {
    try (var _ = new RunningNode(config.withStoreId(1L).with("standby", "source", "127.0.0.1:1"));
        KvStore client = NoKV.fromConfig(file)) {
      assertRefused(NoKVException.class, "standby of 127.0.0.1:1", writes(client));
      assertEquals(0, client.count(ColumnFamily.DEFAULT, KeyRange.ALL));
    }
  }

  /** Restores a backup that has the first key, and runs a task after the step whose name begins with a word. */
  private void restore(String step, Runnable task) throws Exception {
    Path backup = directory.resolve("backup");
    try (KvStore source = NoKV.open(directory.resolve("source"))) {
      source.put(FIRST, FIRST);
      source.backup(backup, 0, bytes -> {});
    }
    try (var threads = Environment.system(2, 1 << 28, new MetricRegistry());
        var node = Node.assemble(config, threads.environment(), PluginRegistry.installed())) {
      Restore.run(node, true, List.of(backup.toString()), 0, (name, bytes, work) -> {
        work.accept(done -> {});
        if (name.startsWith(step)) task.run();
      });
    }
  }

  @Test
  void runningClientsAreRefusedDuringARestoreAndServedAfterIt() throws Exception {
    try (var store = startStore(); KvStore application = NoKV.fromConfig(file)) {
      assertNull(application.get(FIRST));
      var during = new Snapshot[1];
      restore("restore", () -> {
        assertRestoring(application, store.store());
        during[0] = application.snapshot();
      });
      try (Snapshot partial = during[0]) {
        assertThrows(SnapshotTooOldException.class, () -> partial.get(FIRST));
      }
      assertServes(store.store());
      assertServes(application);
    }
  }

  @Test
  void anInterruptedRestoreKeepsItsFenceWhenTheStoresRestart() throws Exception {
    try (var _ = startStore()) {
      assertThrows(CancellationException.class, () -> restore("restore", () -> {
        throw new CancellationException();
      }));
    }
    try (var store = startStore()) {
      Await.result("the store is healthy", () -> store.ask("/health"), health -> health.startsWith("200"));
      assertRestoring(store.store());
    }
  }

  /** The store does not look for a fence again after this write, so it would not refuse the next one. */
  @Test
  void neitherARestoreNorAStandbyBeginsAfterAWriteEvenIfThatLeftNoData() throws Exception {
    try (var _ = startStore(); KvStore application = NoKV.fromConfig(file)) {
      assertRefused(InvalidArgumentException.class, "new cluster",
          List.of(() -> restore("check", () -> application.delete(FIRST))));
      assertRefused(ConfigException.class, "has had data",
          List.of(() -> new RunningNode(config.with("standby", "source", "127.0.0.1:" + FreePorts.free())).close()));
      application.put(FIRST, FIRST);
      assertServes(application);
    }
  }

  @Test
  void clientsWithoutTheOptionAreRefusedByAStandbyUntilItsPromotion() throws Exception {
    try (var store = startStore(); KvStore application = NoKV.fromConfig(file)) {
      assertNull(application.get(FIRST));
      try (var source = new RunningNode(directory.resolve("source"));
          var gateway = new RunningNode(config.with("standby", "source", source.address()))) {
        source.store().put(FIRST, FIRST);
        Await.result("the copy", () -> gateway.ask("/health"), health -> health.contains("\"ok\""));
        for (KvStore client : List.of(application, store.store())) {
          assertRefused(ReadOnlyException.class, "standby of " + source.address(), writes(client));
          assertRefused(UnavailableException.class, "standby.source", reads(client));
        }
        InProcessLauncher.run("standby", "promote", "--config", file.toString());
      }
      assertServes(application);
      assertServes(store.store());
    }
  }
}

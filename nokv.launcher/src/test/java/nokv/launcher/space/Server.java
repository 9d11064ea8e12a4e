package nokv.launcher.space;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import nokv.admin.client.AdminClient;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.config.HoconTopologyReader;
import nokv.runtime.Node;
import nokv.service.Health;
import nokv.service.host.ServiceHost;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.VfsProvider;
import nokv.testkit.FreePorts;
import nokv.vfs.MemVfs;

/** A node, or a store of a cluster, with its services and Redis front. It runs in this process, with small files. */
final class Server implements AutoCloseable {
  private static final PluginRegistry PLUGINS = PluginRegistry.installed();
  private static final long MEMORY_BYTES = 128 << 20;
  private static final String SMALL_FILES = """
      engine { memtable_size = 1MiB, table_size = 1MiB, level_size = 4MiB, wal_segment_size = 256KiB }
      engine { block_cache_size = 16MiB, manifest_size = 64KiB }
      vlog.segment_size = 1MiB
      resp { io_threads = 1, close_timeout = 100ms }
      """;

  final int port = FreePorts.free();
  final String adminAddress = "127.0.0.1:" + FreePorts.free();
  final Path directory;
  /** Replaces the real disk from the next start on; null = it does not. */
  MemVfs smallDisk;
  private final SkippingClock clock;
  private final Random seeds;
  private final NodeConfig config;
  private Environment.Owned threads;
  private KillableDisk disk;
  private ServiceHost host;

  /** @param storeId null for a node */
  Server(Path directory, Long storeId, String settings, SkippingClock clock, long seed) throws IOException {
    this.directory = directory;
    this.clock = clock;
    this.seeds = new Random(seed);
    Path configFile = Files.writeString(Path.of(directory + ".conf"), SMALL_FILES + """
        workdir = "%s"
        resp.listen_addr = "127.0.0.1:%d"
        metrics.listen_addr = "%s"
        """.formatted(directory, port, adminAddress) + settings);
    this.config = new HoconTopologyReader().read(configFile, Map.of(), PLUGINS).withStoreId(storeId);
  }

  /** Starts servers together, because a store serves clients only when its cluster has a quorum. */
  static void start(List<Server> servers) {
    for (Server server : servers) server.openStore();
    for (Server server : servers) server.host.openNode(List.of("resp"), store -> {});
  }

  private void openStore() {
    threads = Environment.system(2, MEMORY_BYTES, new MetricRegistry());
    Environment environment = clock.in(threads.environment(), seeds.nextLong());
    disk = new KillableDisk(smallDisk != null
        ? smallDisk
        : PLUGINS.get(VfsProvider.class, "os").openForNode(environment, config, PLUGINS));
    host = new ServiceHost(Node.assemble(config, environment, PLUGINS.with(VfsProvider.class, disk.provider())),
        ServiceHost.servicesOfServer(config, PLUGINS));
    host.openStore(List.of());
  }

  KvStore store() {
    return host.store();
  }

  /** Returns true if its health has no warning, such as that of a missing or lagging replica. */
  boolean isHealthy() {
    return host.health().equals(new Health("ok", null));
  }

  KillableDisk disk() {
    return disk;
  }

  /** Moves all data from the log into tables, without garbage. */
  void compact() {
    host.node().engine().flush().toCompletableFuture().join();
    host.node().engine().compact(KeyRange.ALL).toCompletableFuture().join();
  }

  /** Runs a command of the launcher in this server. */
  void run(String command, Map<String, Object> arguments) {
    AdminClient.of(adminAddress, "", Duration.ofMinutes(2)).runCommand(command, arguments);
  }

  /** Stops the server. Its disk and store go first, so that it can clean up neither here nor at other stores. */
  void kill() {
    disk.killAfter(0);
    for (Runnable part : List.<Runnable>of(host.node()::close, host::close)) {
      try {
        part.run();
      } catch (NoKVException e) {
        // it could not write
      }
    }
    close();
  }

  @Override
  public void close() {
    try (var _ = threads; var _ = host) {
      threads = null;
      host = null;
    }
  }

  @Override
  public String toString() {
    return directory.getFileName().toString();
  }
}

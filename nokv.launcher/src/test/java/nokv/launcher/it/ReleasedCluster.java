package nokv.launcher.it;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.ObjIntConsumer;
import nokv.api.KvStore;
import nokv.config.HoconTopologyReader;
import nokv.launcher.RunningNode;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/** The cluster of {@code raft_config.example.json} on free ports, as the archives of releases have it. */
final class ReleasedCluster {
  private static final int TIMEOUT_MILLIS = 60_000;

  private ReleasedCluster() {}

  /** Writes the config file into a directory. */
  static Path file(Path distribution, Path directory) throws IOException {
    String text = Files.readString(distribution.resolve("raft_config.example.json"));
    for (String port : List.of("20160", "20171", "20172", "20173")) {
      text = text.replace("127.0.0.1:" + port, "127.0.0.1:" + FreePorts.free());
    }
    return Files.writeString(directory.resolve("raft_config.json"), text);
  }

  /** Like {@link #file}, for stores that issue the timestamps. */
  static Path fileWithoutTso(Path distribution, Path directory) throws IOException {
    Path file = file(distribution, directory);
    return Files.writeString(file, Files.readString(file).replaceFirst("\"tso\": \\{[^}]*},", ""));
  }

  /**
   * Runs the stores and a gateway in this process, which takes a fraction of the time of the command {@code cluster}.
   *
   * @param test gets the gateway's store and its Redis port
   */
  static void runInProcess(Path data, Path scratch, ObjIntConsumer<KvStore> test) throws IOException {
    PluginRegistry plugins = PluginRegistry.installed();
    NodeConfig config = new HoconTopologyReader().read(fileWithoutTso(ServerProcess.DISTRIBUTION, scratch),
        Map.of("metrics.listen_addr", "127.0.0.1:0", "resp.listen_addr", "127.0.0.1:0", "engine.memory_budget",
            "96MiB"),
        plugins);
    try (var _ = store(config, data, 1);
        var _ = store(config, data, 2);
        var _ = store(config, data, 3);
        var threads = Environment.system(2, 96 << 20, new MetricRegistry());
        var gateway = Node.assemble(config, threads.environment(), plugins)) {
      int port = ((InetSocketAddress) gateway.frontend("resp").address()).getPort();
      awaitWrites(port);
      test.accept(gateway.store(), port);
    }
  }

  private static RunningNode store(NodeConfig config, Path data, long id) {
    return new RunningNode(config.withStoreId(id).withDirectory(data.resolve("store-" + id).toString()));
  }

  /** Waits for the first successful write, because the gateway listens before the regions have leaders. */
  static void awaitWrites(int port) {
    Await.result("writes succeed", () -> {
      try (Jedis client = RedisClients.connect(port, TIMEOUT_MILLIS)) {
        return String.valueOf(client.del("none"));
      } catch (JedisException e) {
        return e.getMessage();
      }
    }, "0"::equals);
  }
}

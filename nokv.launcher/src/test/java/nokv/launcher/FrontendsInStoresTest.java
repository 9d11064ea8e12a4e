package nokv.launcher;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import nokv.admin.client.AdminClient;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.config.HoconTopologyReader;
import nokv.runtime.Node;
import nokv.runtime.fence.UnfinishedMark;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: with {@code resp.in_stores}, a store is also a gateway, with all its checks and services. Method: open clusters
 * of one store in this process. MembersIT has three processes.
 */
@Timeout(180)
@Tag("extended")
final class FrontendsInStoresTest {
  private static final String IN_STORES = "resp.in_stores = true\n";

  private final PluginRegistry plugins = PluginRegistry.installed().with(ServiceProvider.class, new OfThirdParty());
  private final Deque<ServiceLifecycle> processes = new ArrayDeque<>();
  private final int storePort = FreePorts.free();
  private final int redisPort = FreePorts.free();
  private final int adminPort = FreePorts.free();
  private final AdminClient admin = AdminClient.of("127.0.0.1:" + adminPort, "", Duration.ofMinutes(1));
  @TempDir
  Path directory;

  /** Leaves {@link ServiceProvider#runsIn} as it is. */
  private static final class OfThirdParty implements ServiceProvider {
    @Override
    public String name() {
      return "third";
    }

    @Override
    public Service open(ServiceContext context) {
      return new Service() {
        @Override
        public Map<String, Object> stats() {
          return Map.of("open", true);
        }

        @Override
        public void close() {}
      };
    }
  }

  @AfterEach
  void stopAll() {
    while (!processes.isEmpty()) processes.pop().close();
  }

  private Path file(String settings) throws IOException {
    return Files.writeString(directory.resolve("conf"), """
        workdir = "%s"
        plugins.services = [third]
        metrics.listen_addr = "127.0.0.1:%d"
        resp.listen_addr = "127.0.0.1:%d"
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%d" }]
        regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 101 }], leader_store_id = 1 }]
        """.formatted(directory.resolve("data"), adminPort, redisPort, storePort) + settings);
  }

  private CompletableFuture<String> start(String settings) throws IOException {
    NodeConfig config = new HoconTopologyReader().read(file(settings), Map.of(), plugins).withStoreId(1L);
    return start(config, Node.frontendsInStores(config, plugins));
  }

  private CompletableFuture<String> start(NodeConfig config, List<String> frontends) {
    var process = new ServiceLifecycle();
    processes.push(process);
    return CompletableFuture.supplyAsync(() -> NodeServices.openNode(process, config, plugins, frontends, store -> {}),
        task -> Thread.ofPlatform().start(task));
  }

  private static String redis(int port, String command) throws IOException {
    try (var client = new RawClient(new InetSocketAddress("127.0.0.1", port))) {
      return client.call(command);
    }
  }

  private String health() throws IOException {
    try (var socket = new Socket("127.0.0.1", adminPort)) {
      socket.getOutputStream().write("GET /health HTTP/1.0\r\n\r\n".getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    } catch (ConnectException e) {
      return "";
    }
  }

  @Test
  void withoutTheOptionAStoreOpensNoRedisPortAndNoServiceOfAGateway() throws Exception {
    assertFalse(start("").get().contains("resp"));
    assertThrows(ConnectException.class, () -> redis(redisPort, "PING"));
    assertFalse(admin.stats().containsKey("third"));
  }

  @Test
  void aStoreServesRedisAndRunsTheServicesOfAGateway() throws Exception {
    Path series = directory.resolve("series");
    String ready = start(IN_STORES + "backup_series { directory = \"" + series + "\", interval = 100ms }").get();
    assertTrue(ready.startsWith("store 1, resp on 127.0.0.1:" + redisPort), ready);
    assertEquals("+OK\r\n", redis(redisPort, "SET k v"));
    assertTrue(admin.stats().containsKey("third"));
    assertEquals(200, admin.post("/query/resp", "{\"commands\": [[\"GET\", \"k\"]]}").status());
    Await.until("the series has a backup",
        () -> InProcessLauncher.call("backup", "list", series.toString()).out().contains("full"));
  }

  @Test
  void aStoreThatWaitsForOthersSaysForWhichAndCanBeStopped() throws Exception {
    var ready = start(IN_STORES + """
        stores += { store_id = 2, listen_addr = "127.0.0.1:%d" }
        regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 101 }, { store_id = 2, peer_id = 102 }] }]
        """.formatted(FreePorts.free()));
    String health = Await.result("it names the store", this::health, text -> text.contains("stores [2]"));
    assertTrue(health.contains(" 503 ") && health.contains("waiting"), health);
    new Socket("127.0.0.1", storePort).close();
    stopAll();
    assertInstanceOf(ClosedException.class, assertThrows(ExecutionException.class, ready::get).getCause());
    assertThrows(ConnectException.class, () -> new Socket("127.0.0.1", storePort).close());
  }

  /** The restore needs the store, so the store must neither end nor serve half of the data. */
  @Test
  void aStoreThatStartsDuringARestoreServesRedisOnlyAfterIt() throws Exception {
    start(IN_STORES).get();
    try (KvStore restore = NoKV.fromConfig(file("plugins.services = []"))) {
      restore.put(ColumnFamily.STANDBY, UnfinishedMark.clusterKey(), new byte[0]);
      assertTrue(health().contains("`restore` has not finished"));
      stopAll();
      var ready = start(IN_STORES);
      Await.until("it waits for the restore", () -> health().contains("`restore` has not finished"));
      assertThrows(ConnectException.class, () -> redis(redisPort, "PING"));
      restore.delete(ColumnFamily.STANDBY, UnfinishedMark.clusterKey());
      ready.get();
    }
    assertEquals("+OK\r\n", redis(redisPort, "SET k v"));
  }

  @Test
  void theStoresOfAStandbyFollowItsSourceAndRefuseWritesAlsoWithoutTheOption() throws Exception {
    int sourceRedis = FreePorts.free();
    String sourceAdmin = "127.0.0.1:" + FreePorts.free();
    start(NodeConfig.embedded(directory.resolve("source").toString()).with("metrics", "listen_addr", sourceAdmin)
        .with("resp", "listen_addr", "127.0.0.1:" + sourceRedis), List.of("resp")).get();
    redis(sourceRedis, "SET k v");
    start(IN_STORES + "standby.source = \"" + sourceAdmin + "\"").get();
    Await.until("the standby has the key", () -> redis(redisPort, "GET k").equals("$1\r\nv\r\n"));
    processes.pop().close();

    start(IN_STORES).get();
    assertTrue(redis(redisPort, "SET k w").startsWith("-READONLY"));
  }
}

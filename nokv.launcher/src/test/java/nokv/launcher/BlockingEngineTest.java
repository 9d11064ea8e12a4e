package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import io.netty.util.internal.ThreadExecutorMap;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import nokv.config.HoconTopologyReader;
import nokv.raftstore.key.PlacementKey;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngine;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: no event loop calls the reads of an engine that has not allowed it. Method: an engine with the default answer
 * notes the threads of its reads, while Redis clients use a node and a store of a cluster. The estimate for
 * {@code maxmemory} needs such reads, and must stay right if they are slow.
 */
final class BlockingEngineTest {
  private static final int CLIENTS = 4;
  private static final int ROUNDS = 10;
  /** Longer than a commit, which thus overtakes the lookup of the value that it replaces. */
  private static final Duration SLOW_READ = Duration.ofMillis(3);
  private static final byte[] STORE_LIST = PlacementKey.storeList();

  private final PluginRegistry bundled = PluginRegistry.installed();
  private final AtomicReference<AssertionError> readOnLoop = new AtomicReference<>();

  private volatile boolean storeListWritten;
  @TempDir
  Path directory;

  private final class BlockingEngine implements StorageEngineProvider {
    private final StorageEngineProvider lsm = bundled.get(StorageEngineProvider.class, "lsm");

    @Override
    public String name() {
      return lsm.name();
    }

    @Override
    public List<Option> options() {
      return lsm.options();
    }

    @Override
    public StorageEngine open(Environment environment, Options options, Vfs vfs, ValueStore values, String path,
        boolean readOnly) {
      StorageEngine engine = lsm.open(environment, options, vfs, values, path, readOnly);
      return (StorageEngine) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {StorageEngine.class},
          (proxy, method, arguments) -> {
            String name = method.getName();
            if (name.equals("allowsEventLoops")) return InvocationHandler.invokeDefault(proxy, method);
            if (name.matches("(get|find|newest|scan|versions).*") && ThreadExecutorMap.currentExecutor() != null) {
              readOnLoop.set(new AssertionError(name + " on " + Thread.currentThread()));
            }
            if (name.matches("get.*|find") && isSizedKey(arguments)) Thread.sleep(SLOW_READ);
            try {
              Object result = method.invoke(engine, arguments);
              if (name.equals("find") && result != null && Arrays.equals((byte[]) arguments[1], STORE_LIST)) {
                storeListWritten = true;
              }
              return result;
            } catch (InvocationTargetException e) {
              throw e.getCause();
            }
          });
    }
  }

  private static boolean isSizedKey(Object[] arguments) {
    return arguments[1] instanceof byte[] key
        && new String(key, StandardCharsets.ISO_8859_1).startsWith(DataSizeCheck.KEY_PREFIX);
  }

  @Test
  void aNodeReadsOffItsEventLoops() throws Exception {
    serveClients(NodeConfig.embedded("db").with("resp", "listen_addr", "127.0.0.1:0")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of("resp"))));
  }

  @Test
  void aStoreOfAClusterReadsOffItsEventLoops() throws Exception {
    Path file = Files.writeString(directory.resolve("cluster.conf"), """
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%1$d", addr = "127.0.0.1:%1$d" }]
        regions = [{ id = 1, epoch { version = 1, conf_version = 1 }, peers = [{ store_id = 1, peer_id = 101 }] }]
        tso.standby_port_offset = %2$d
        plugins.vfs = mem
        raft.leaders = together
        resp { in_stores = true, listen_addr = "127.0.0.1:0" }
        """.formatted(FreePorts.free(), FreePorts.STANDBY_OFFSET));
    serveClients(new HoconTopologyReader().read(file, Map.of(), bundled).withStoreId(1L).withDirectory("db"));
  }

  private void serveClients(NodeConfig config) throws Exception {
    PluginRegistry plugins = bundled.with(StorageEngineProvider.class, new BlockingEngine());
    try (var threads = Environment.system(2, 96 << 20, new MetricRegistry());
        var node = Node.assemble(config, threads.environment(), plugins);
        var clients = Executors.newFixedThreadPool(CLIENTS)) {
      var address = (InetSocketAddress) node.frontend("resp").address();
      try (var client = new RawClient(address)) {
        Await.result("writes succeed", () -> client.call("SET count 0"), "+OK\r\n"::equals);
        var runs = IntStream.range(0, CLIENTS).mapToObj(i -> clients.submit(() -> work(address, "key" + i))).toList();
        for (var run : runs) run.get();
        assertEquals(":" + CLIENTS * ROUNDS + "\r\n", client.call("INCRBY count 0"));
        DataSizeCheck.run(client);
      }
      Await.until("placement has done its first work", () -> config.storeId() == null || storeListWritten);
    }
    if (readOnLoop.get() instanceof AssertionError read) throw read;
  }

  private static Void work(InetSocketAddress address, String key) throws IOException {
    try (var client = new RawClient(address)) {
      for (int i = 0; i < ROUNDS; i++) {
        client.call("INCR count");
        assertEquals("+OK\r\n", client.call("SET " + key + " v"));
        assertEquals("$1\r\nv\r\n", client.call("GET " + key));
        assertEquals("*2\r\n$1\r\nv\r\n$-1\r\n", client.call("MGET " + key + " none"));
        assertEquals(":1\r\n", client.call("DEL " + key));
        assertEquals("$3\r\n1-1\r\n", client.call("XADD " + key + " 1-1 f v"));
        assertTrue(client.call("XRANGE " + key + " - +").contains("1-1"));
        assertTrue(client.call("SCAN 0 COUNT 100").contains(key));
      }
    }
    return null;
  }
}

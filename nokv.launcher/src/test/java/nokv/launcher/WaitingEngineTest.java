package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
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
import nokv.spi.txn.Stages;
import nokv.testkit.RawClient;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: a third party's engine keeps its disk reads off the event loops with the exported API, as the guide says. */
final class WaitingEngineTest {
  /** @param disk completes with true when a reader has left its thread, instead of waiting for it */
  private record WaitingEngine(StorageEngineProvider lsm, CompletableFuture<Boolean> disk)
      implements
        StorageEngineProvider {
    @Override
    public String name() {
      return lsm.name();
    }

    @Override
    public List<Option> options() {
      return lsm.options();
    }

    @Override
    public StorageEngine open(Environment environment, Options options, Vfs vfs, ValueStore values, String directory,
        boolean readOnly) {
      StorageEngine engine = lsm.open(environment, options, vfs, values, directory, readOnly);
      return (StorageEngine) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {StorageEngine.class},
          (_, method, arguments) -> {
            if (method.getName().startsWith("get") && arguments[1] instanceof byte[] key
                && new String(key, StandardCharsets.ISO_8859_1).contains("cold")) {
              awaitDisk();
            }
            return method.invoke(engine, arguments);
          });
    }

    private void awaitDisk() {
      try {
        Stages.await(disk.completeOnTimeout(false, 30, TimeUnit.SECONDS));
      } catch (RuntimeException e) {
        disk.complete(true);
        throw e;
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"GET cold, $-1", "INCR cold, :1"})
  void aReadThatAwaitsAStageLeavesTheEventLoopAndIsRepeated(String command, String reply) throws IOException {
    PluginRegistry bundled = PluginRegistry.installed();
    var engine = new WaitingEngine(bundled.get(StorageEngineProvider.class, "lsm"), new CompletableFuture<>());
    var config = NodeConfig.embedded("db").with("resp", "listen_addr", "127.0.0.1:0")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of("resp")));
    try (var threads = Environment.system(2, 64 << 20, new MetricRegistry());
        var node = Node.assemble(config, threads.environment(), bundled.with(StorageEngineProvider.class, engine));
        var client = new RawClient((InetSocketAddress) node.frontend("resp").address())) {
      assertEquals("+OK\r\n", client.call("SET warm 1"));
      assertEquals(reply + "\r\n", client.call(command));
      assertTrue(engine.disk().getNow(false));
    }
  }
}

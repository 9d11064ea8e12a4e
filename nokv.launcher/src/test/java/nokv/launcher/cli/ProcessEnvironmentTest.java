package nokv.launcher.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.util.Map;
import nokv.config.HoconTopologyReader;
import nokv.runtime.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.junit.jupiter.api.Test;

/** A command that opens a store for one job takes little memory, whatever a server would take. */
final class ProcessEnvironmentTest {
  private static final PluginRegistry PLUGINS = PluginRegistry.installed();

  private static NodeConfig config(Map<String, String> overrides) {
    return new HoconTopologyReader().defaults(overrides, PLUGINS);
  }

  private static long commandBytes(Map<String, String> overrides) {
    NodeConfig config = config(overrides);
    try (var threads = ProcessEnvironment.ofCommand(config, PLUGINS)) {
      return threads.environment().memory().limitBytes();
    }
  }

  @Test
  void aCommandTakesAFractionOfTheMemoryOfAServer() {
    try (var server = ProcessEnvironment.ofServer(config(Map.of()), PLUGINS, new MetricRegistry())) {
      assertTrue(commandBytes(Map.of()) <= server.environment().memory().limitBytes() / 8);
    }
  }

  @Test
  void itStoresLargeValuesWithinThisMemory() {
    NodeConfig config = config(Map.of("plugins.vfs", "mem", "engine.sync", "none"));
    try (var threads = ProcessEnvironment.ofCommand(config, PLUGINS);
        var node = Node.assemble(config, threads.environment(), PLUGINS)) {
      byte[] key = {1};
      node.store().put(key, new byte[20 << 20]);
      assertEquals(20 << 20, node.store().get(key).length);
    }
  }

  @Test
  void sizesInTheConfigApply() {
    assertEquals(300L << 20, commandBytes(Map.of("engine.memory_budget", "300MiB")));
    long server = commandBytes(Map.of("engine.block_cache_size", "400MiB"));
    assertTrue(server > 400L << 20, "a cache of 400 MiB does not fit into " + server + " bytes");
  }
}

package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import nokv.api.ConfigException;
import nokv.config.HoconTopologyReader;
import nokv.launcher.cli.Logging;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.service.host.ServiceHost;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a number out of range is one line about its option, never a defect, a hang or a node that fails later. Method:
 * open a node with the extremes of every number, size and duration that any part declares.
 */
final class OptionLimitsTest {
  private static final PluginRegistry PLUGINS = PluginRegistry.installed();
  private static final int PATIENCE_SECONDS = 60;
  private static final int AT_A_TIME = 8;
  private static final Map<Option.Type, List<String>> EXTREMES = Map.of(
      Option.Type.INTEGER, List.of("-1", "0", "2147483648", "9223372036854775807"),
      Option.Type.NUMBER, List.of("-1", "0", "1e300"),
      Option.Type.SIZE, List.of("0", "1", "8388607TiB"),
      Option.Type.DURATION, List.of("0s", "1ns", "106000d"));

  /** The ballast file of a file system in memory would take the whole heap. */
  private static final Set<String> UNTRIED = Set.of("engine.reserve_size");

  @TempDir
  Path directory;

  @Tag("slow")
  @Test
  void anExtremeValueOpensOrIsOneLineAboutTheOption() throws Exception {
    Logging.toStandardError();
    var cases = new LinkedHashMap<String, Future<String>>();
    try (var threads = Executors.newFixedThreadPool(AT_A_TIME, Thread.ofPlatform().daemon().factory())) {
      for (Provider provider : PLUGINS.all()) {
        if (provider instanceof ProbeEngineProvider) continue;
        boolean cluster = List.of("raft", "tso").contains(provider.name());
        for (Option option : provider.options()) tryExtremes(provider.block(), option, cluster, threads, cases);
      }
      for (var one : cases.entrySet()) {
        String option = one.getKey().replaceFirst(".*\\.(.*) = .*", "$1");
        String result = one.getValue().get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        boolean aboutIt = result.contains(option) || result.contains("memory budget");
        assertTrue(result.equals("opens") || result.startsWith("refused") && aboutIt, one.getKey() + ": " + result);
      }
    }
  }

  private void tryExtremes(String block, Option option, boolean cluster, ExecutorService threads,
      Map<String, Future<String>> cases) {
    String key = block + "." + option.name();
    if (UNTRIED.contains(key)) return;
    for (String value : EXTREMES.getOrDefault(option.type(), List.of())) {
      cases.computeIfAbsent(key + " = " + value, name -> threads.submit(() -> outcome(key, value, cluster)));
    }
  }

  private String outcome(String key, String value, boolean cluster) {
    var overrides = new HashMap<>(Map.of("plugins.vfs", "mem", "resp.listen_addr", "127.0.0.1:0",
        "metrics.csv_dir", directory.resolve("csv").toString(), key, value));
    try {
      var reader = new HoconTopologyReader();
      NodeConfig config = cluster
          ? reader.read(cluster(), overrides, PLUGINS).withStoreId(1L)
          : reader.defaults(overrides, PLUGINS);
      try (var threads = ProcessEnvironment.ofServer(config, PLUGINS, new MetricRegistry());
          var host = new ServiceHost(Node.assemble(config, threads.environment(), PLUGINS), List.of("metrics"))) {
        host.openNode(cluster ? List.of() : List.of("resp"), store -> {});
        var store = host.store();
        store.put(new byte[] {1}, new byte[5000]);
        if (store.get(new byte[] {1}).length != 5000) return "loses a value";
      }
      return "opens";
    } catch (ConfigException e) {
      return "refused: " + e.getMessage();
    } catch (Throwable e) {
      return "fails: " + e + (e.getStackTrace().length == 0 ? "" : " at " + e.getStackTrace()[0]);
    }
  }

  /** Writes the file of a cluster of one store, with free ports for the store and its timestamp server. */
  private Path cluster() throws IOException {
    int port = FreePorts.free();
    return Files.writeString(directory.resolve("cluster-" + port + ".conf"), """
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%d" }]
        regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 101 }] }]
        tso { standby_port_offset = %d }
        """.formatted(port, FreePorts.STANDBY_OFFSET));
  }
}

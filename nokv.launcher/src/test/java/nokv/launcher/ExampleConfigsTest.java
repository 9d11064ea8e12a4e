package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import nokv.config.HoconTopologyReader;
import nokv.spi.NodeConfig;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: the files in {@code examples/config} do what their guide says. Method: start each with free ports. */
final class ExampleConfigsTest {
  private final PluginRegistry plugins = PluginRegistry.installed();
  private final List<ServiceLifecycle> processes = new ArrayList<>();
  private final int redisPort = FreePorts.free();
  @TempDir
  Path directory;

  @AfterEach
  void stopAll() {
    processes.reversed().forEach(ServiceLifecycle::close);
  }

  private static Path example(String name) {
    return Path.of("../examples/config", name + ".conf");
  }

  private NodeConfig read(String name) throws IOException {
    String text = Pattern.compile(":20[0-9]{3}").matcher(Files.readString(example(name)))
        .replaceAll(_ -> ":" + FreePorts.free());
    var overrides = Map.of("workdir", directory.resolve("data").toString(), "metrics.listen_addr", "127.0.0.1:0",
        "resp.listen_addr", "127.0.0.1:" + redisPort);
    return new HoconTopologyReader().read(Files.writeString(directory.resolve("conf"), text), overrides, plugins);
  }

  private ServiceLifecycle newProcess() {
    processes.add(new ServiceLifecycle());
    return processes.getLast();
  }

  private String serve(NodeConfig config) {
    return NodeServices.openNode(newProcess(), config, plugins, config.plugins().frontends(), _ -> {});
  }

  private void writeAndRead() throws IOException {
    String value = "v".repeat(4096);
    try (var client = new RawClient(new InetSocketAddress("127.0.0.1", redisPort))) {
      assertEquals("+OK\r\n", client.call("SET k " + value));
      assertTrue(client.call("GET k").contains(value));
    }
  }

  @ParameterizedTest
  @CsvSource({"fault-injection, vfs fault true, vfs mem false", "fault-injection, vfs os true, oracle tso false",
      "tso, oracle tso true, oracle local false", "no-resp, service admin true, protocol_frontend resp false",
      "inline-values, value_store inline true, value_store vlog false"})
  void theListOfPluginsShowsWhatAFileSelects(String name, String selected, String unselected) {
    String table = InProcessLauncher.run("plugins", "--config", example(name).toString()).replaceAll(" +", " ");
    assertTrue(table.contains(selected + " /") && table.contains(unselected + " /"), table);
  }

  @Tag("slow")
  @ParameterizedTest
  @ValueSource(strings = {"inline-values", "metrics-reporter"})
  void aServerStartsAndStoresValues(String name) throws IOException {
    serve(read(name));
    writeAndRead();
  }

  @Tag("slow")
  @Test
  void theFaultRuleDelaysWrites() throws IOException {
    serve(read("fault-injection"));
    writeAndRead(); // loads the classes
    long start = System.nanoTime();
    writeAndRead();
    assertTrue(System.nanoTime() - start >= 200_000_000);
  }

  @Test
  void withoutRespOnlyTheAdminEndpointListens() throws IOException {
    String listening = serve(read("no-resp"));
    assertFalse(listening.contains("resp"), listening);
    assertTrue(listening.startsWith("admin on "), listening);
  }

  /** The example has no standby timestamp server, so a write proves that the TSO serves. */
  @Tag("slow")
  @Test
  void theTsoIssuesTheTimestamps() throws IOException {
    NodeConfig config = read("tso");
    NodeServices.openNode(newProcess(), config.withStoreId(1L), plugins, List.of(), _ -> {});
    NodeServices.openRole(newProcess(), config, plugins, plugins.get(OracleProvider.class, "tso").roles().getFirst());
    serve(config);
    writeAndRead();
  }
}

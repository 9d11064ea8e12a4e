package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import nokv.config.HoconTopologyReader;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Goal: every {@code hocon} block of the docs works. Method: validate it as it is, then start a server with it. That
 * server has the test's own files and loopback addresses in place of the example's, no TLS and no other members.
 */
final class DocumentedConfigsTest {
  private static final Pattern EXAMPLE = Pattern.compile("(?s)```hocon\n(.*?)```");

  private final PluginRegistry plugins = PluginRegistry.installed();
  @TempDir
  private Path folder;

  static List<Named<String>> examples() throws IOException {
    var examples = new ArrayList<Named<String>>();
    try (var files = Files.walk(Path.of("../docs"))) {
      for (Path page : files.filter(file -> file.toString().endsWith(".md")).sorted().toList()) {
        EXAMPLE.matcher(Files.readString(page)).results().forEach(example -> examples
            .add(Named.of(page.toString(), example.group(1).replaceAll("\\$\\{[A-Z_]+}", "secret"))));
      }
    }
    return examples;
  }

  @ParameterizedTest
  @MethodSource("examples")
  void anExampleIsValid(String example) throws IOException {
    Path file = Files.writeString(folder.resolve("conf"), example);
    assertEquals(List.of(), new HoconTopologyReader().validate(file, Map.of(), plugins));
  }

  @Tag("slow")
  @ParameterizedTest
  @MethodSource("examples")
  void aServerStartsWithAnExample(String example) throws IOException {
    Path key = Files.writeString(folder.resolve("key"), "0123456789abcdef".repeat(4));
    Path csv = folder.resolve("csv");
    var process = new ServiceLifecycle();
    try (var receiver = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
      String text = example.replaceAll("(tls_\\w+|client_auth) = [\\w./]+,?", "").replaceAll("(?m)^members = .*", "")
          .replaceAll("\"(https://)?[\\w.-]+:\\d+\"", "\"127.0.0.1:" + receiver.getLocalPort() + "\"")
          .replaceAll("\"\\w+://[^\"]*\"", "\"" + folder.resolve("bucket") + "\"")
          .replace("/etc/nokv/master.key", "\"" + key + "\"").replace("\"csv\"", "\"" + csv + "\"")
          .replace("power-cut", "fail"); // It would halt this JVM.
      var overrides = Map.of("workdir", folder.resolve("data").toString(), "metrics.listen_addr", "127.0.0.1:0",
          "resp.listen_addr", "127.0.0.1:0");
      NodeConfig config = new HoconTopologyReader().read(Files.writeString(folder.resolve("conf"), text), overrides,
          plugins);
      assertTrue(NodeServices.openNode(process, config, plugins, List.of("resp"), _ -> {}).contains("resp"));
    } finally {
      process.close();
    }
    // A reporter reports once more when it is closed.
    assertEquals(example.contains("CsvReporter"), Files.exists(csv.resolve("jvm.threads.csv")));
  }
}

package nokv.launcher.access;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.config.HoconTopologyReader;
import nokv.launcher.InProcessLauncher;
import nokv.runtime.Node;
import nokv.service.host.ServiceHost;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontend;
import nokv.spi.ProtocolFrontendProvider;
import nokv.testkit.Certificates;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: a configuration is refused exactly if a port would admit clients that another rule keeps out. */
@Tag("extended")
final class PortRuleTest {
  @TempDir
  static Path directory;

  @BeforeAll
  static void createCredentials() throws Exception {
    new Certificates(directory).issue("own");
    Files.writeString(directory.resolve("token"), "sesame\n");
    Files.writeString(directory.resolve("protected.conf"), "resp.requirepass = sesame");
    Files.writeString(directory.resolve("cluster.conf"), "members = [a, b, c]\nresp.requirepass = sesame");
  }

  private static Path file(String settings) throws Exception {
    return Files.writeString(Files.createTempFile(directory, "nokv", ".conf"), settings
        .replace("NETWORK", "resp.listen_addr = \"0.0.0.0:6380\"")
        .replace("LOCAL_STORES", "members = [\"127.0.0.1:7001\", \"127.0.0.1:7002\", \"localhost:7003\"]")
        .replace("REMOTE_STORES", "members = [\"192.0.2.1\", \"192.0.2.2\", \"192.0.2.3\"]")
        .replace("EMPTY_HASH", HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest()))
        .replace("CERTIFICATES", "tls_cert = @own.pem@, tls_key = @own.key@, tls_ca = @ca.pem@")
        .replaceAll("@([\\w.]+)@", "\"" + directory + "/$1\""));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', quoteCharacter = '\'', textBlock = """
      NETWORK                                                                  | 0.0.0.0:6380 (resp.listen_addr
      resp.listen_addr = "[::]:6380"                                           | [::]:6380
      resp.listen_addr = "[::1]:6380"                                          |
      resp.sentinel_addr = "0.0.0.0:26379"                                     | resp.sentinel_addr
      NETWORK, resp.requirepass = a                                            |
      NETWORK, metrics.password = a                                            | resp.listen_addr
      NETWORK, resp.users = ["app on >a ~* +@all"]                             | resp.listen_addr
      NETWORK, resp.users = ["default -flushall"]                              | resp.listen_addr
      NETWORK, resp.users = ["default off", "app on nopass ~* +@all"]          | resp.listen_addr
      NETWORK, resp.users = ["default on #EMPTY_HASH ~* +@all"]                | resp.listen_addr
      NETWORK, resp.users = ["default off", "app on >a ~* +@all"]              |
      NETWORK, resp { CERTIFICATES }                                           |
      NETWORK, resp { CERTIFICATES, client_auth = optional }                   | resp.listen_addr
      NETWORK, resp { tls_cert = @own.pem@, tls_key = @own.key@ }              | resp.listen_addr
      metrics.listen_addr = "0.0.0.0:9100", resp.requirepass = a               | metrics.password
      metrics { listen_addr = "0.0.0.0:9100", password = a }                   |
      LOCAL_STORES                                                             |
      LOCAL_STORES, resp.requirepass = a                                       | 127.0.0.1:7001 (store 1
      LOCAL_STORES, resp.requirepass = a, security.token_file = @token@        |
      LOCAL_STORES, tso.listen_addr = "0.0.0.0:20160"                          | tso.listen_addr
      REMOTE_STORES, resp.requirepass = a                                      | 192.0.2.1:20170 (store 1
      REMOTE_STORES, security { CERTIFICATES }                                 |
      REMOTE_STORES, security { CERTIFICATES, client_auth = none }             | store 1
      REMOTE_STORES, security { CERTIFICATES, token_file = @token@ }           |
      standby.source = "127.0.0.1:1"                                           |
      standby { source = "127.0.0.1:1", password = a }                         | resp.listen_addr
      standby { source = "127.0.0.1:1", password = a }, plugins.frontends = [] | metrics.password
      standby { source = "127.0.0.1:1", password = a }, resp.requirepass = b   |
      standby.source = @protected.conf@                                        | resp.listen_addr
      standby.source = @cluster.conf@                                          | resp.listen_addr
      standby { source = "192.0.2.1:1", password = a }, resp.requirepass = b   | unencrypted
      standby { source = "https://192.0.2.1:1", password = a }, resp.requirepass = b |
      """)
  void onlyTheExplicitWordStartsWhatWouldBeOpen(String settings, String refusal) throws Exception {
    String file = file(settings).toString();
    InProcessLauncher.Ended plain = InProcessLauncher.call("config", "validate", file);
    assertEquals(refusal == null ? 0 : 2, plain.code(), plain.errors());
    if (refusal == null) return;
    assertTrue(plain.errors().contains(refusal) && plain.errors().contains("--trusted-network"), plain.errors());
    assertFalse(InProcessLauncher.run("config", "validate", file, "--trusted-network").contains("trusted_network"));
  }

  @Test
  void aTokenCrossesNoNetworkWithoutTls() throws Exception {
    assertTrue(InProcessLauncher.fail(2, "config", "validate", "--trusted-network",
        file("REMOTE_STORES, security.token_file = @token@").toString()).contains("needs TLS"));
  }

  @Test
  void anApplicationThatServesRedisOpensNoOtherPortToTheNetwork(@TempDir Path data) {
    var options = NoKV.options().directory(data).set("resp.sentinel_addr", "192.0.2.1:26379");
    assertTrue(assertThrows(ConfigException.class, () -> options.serve("resp", 0)).getMessage()
        .contains("--trusted-network"));
  }

  /** Claims to listen on the network, and binds nothing. */
  private record ThirdParty(String option, String address) implements ProtocolFrontendProvider {
    @Override
    public String name() {
      return "third";
    }

    @Override
    public List<Option> options() {
      return List.of(Option.of(option, Option.Type.ADDRESS, address + ":1", ""));
    }

    @Override
    public ProtocolFrontend open(Environment environment, Options options, NodeConfig config, KvStore store,
        Supplier<Map<String, Object>> nodeStats) {
      return new ProtocolFrontend() {
        @Override
        public SocketAddress address() {
          return new InetSocketAddress(address, 1);
        }

        @Override
        public Map<String, Object> stats() {
          return Map.of();
        }

        @Override
        public void close() {}
      };
    }
  }

  @ParameterizedTest
  @CsvSource({"listen_addr, 0.0.0.0, ''", "bind, 0.0.0.0, ''", "listen_addr, 127.0.0.1, resp.requirepass = a",
      "bind, 127.0.0.1, resp.requirepass = a"})
  void theRuleCoversTheFrontendOfAThirdParty(String option, String address, String settings, @TempDir Path data)
      throws Exception {
    var plugins = PluginRegistry.installed().with(ProtocolFrontendProvider.class, new ThirdParty(option, address));
    NodeConfig config = new HoconTopologyReader().read(file("plugins.frontends = [third, resp]\n" + settings),
        Map.of("workdir", data.toString()), plugins);
    try (var threads = Environment.system(1, new MemoryBudget(256 << 20), new MetricRegistry());
        var host = new ServiceHost(Node.assemble(config, threads.environment(), plugins), List.of())) {
      String message = assertThrows(ConfigException.class, () -> host.openNode(List.of("third"), store -> {}))
          .getMessage();
      assertTrue(message.contains(address + ":1 (third"), message);
    }
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      LOCAL_STORES, plugins.frontends = [resp, third]                         | [resp, third]
      LOCAL_STORES, plugins.frontends = [third]                               | [third]
      LOCAL_STORES, plugins.frontends = [resp, third], resp.in_stores = false | []
      """)
  void aSelectedFrontendRunsWhereverRespWould(String settings, String expected) throws Exception {
    var plugins = PluginRegistry.installed().with(ProtocolFrontendProvider.class, new ThirdParty("bind", "127.0.0.1"));
    NodeConfig config = new HoconTopologyReader().read(file(settings), Map.of(), plugins);
    assertEquals(expected, Node.frontendsInStores(config, plugins).toString());
  }
}

package nokv.launcher.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import nokv.api.ConfigException;
import nokv.launcher.InProcessLauncher;
import nokv.runtime.access.PortRule;
import nokv.runtime.assembly.MemberList;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Topology;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/** What {@code --members} stands for, and what it refuses. No test opens a port or asks a name server. */
final class MembersTest {
  private static final PluginRegistry PLUGINS = PluginRegistry.installed();
  private static final String MACHINES = "192.0.2.1,192.0.2.2,192.0.2.3";
  private static final String LOCAL = "127.0.0.1:7001,127.0.0.1:7002,localhost:7003";
  private static final String PASSWORD = " -Dresp.requirepass=secret";
  private static final String CERTIFICATES = " -Dsecurity.tls_cert=c -Dsecurity.tls_key=k -Dsecurity.tls_ca=a";

  private static NodeConfig read(String members, String more) {
    return CommandLine.populateCommand(new NodeOptions(), ("--members " + members + " " + more).split(" "))
        .read(PLUGINS);
  }

  private static Members members(String list) {
    return new Members("--members", MemberList.parse("--members", list));
  }

  private static String value(NodeConfig config, String block, String name) {
    return String.valueOf(config.blocks().get(block).get(name));
  }

  /** Returns why store 1 does not start; empty = it does. */
  private static String refusal(String members, String more, boolean trusted) {
    try {
      NodeConfig config = read(members, "--store-id 1 -Dsecurity.trusted_network=" + trusted + more);
      members(members).checkReachable(config, 1, PLUGINS);
      checkPorts(config);
      return "";
    } catch (ConfigException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private static void checkPorts(NodeConfig config) {
    PortRule.check(config, PLUGINS, List.of(PLUGINS.get(ProtocolFrontendProvider.class, "resp")), false);
  }

  @Test
  void aStoreListensOnItsOwnHostWithTheUsualPorts() {
    NodeConfig config = read("a,[fd00::2]:7000,c", "--store-id 2");
    assertEquals(List.of("a:20170", "[fd00::2]:7000", "c:20170"),
        config.topology().stores().stream().map(Topology.Store::addr).toList());
    assertEquals("[fd00::2]:6380", value(config, "resp", "listen_addr"));
    assertEquals("127.0.0.1:9100", value(config, "metrics", "listen_addr"));
    assertEquals("true", value(config, "resp", "in_stores"));
    assertEquals("together", value(config, "raft", "leaders"));
  }

  @Test
  void storesOnOneMachineShareNoPortAndNoDirectory() {
    NodeConfig third = read(LOCAL, "--store-id 3");
    assertEquals("localhost:6382", value(third, "resp", "listen_addr"));
    assertEquals("127.0.0.1:9102", value(third, "metrics", "listen_addr"));
    assertEquals(Path.of("nokv-data", "store-3").toString(), third.directory());
  }

  @Test
  void optionsTakePrecedenceOverWhatTheListImplies() {
    NodeConfig config = read(LOCAL,
        "--store-id 3 --workdir nokv-data -Dresp.listen_addr=127.0.0.1:1 -Draft.leaders=spread");
    assertEquals("127.0.0.1:1", value(config, "resp", "listen_addr"));
    assertEquals("spread", value(config, "raft", "leaders"));
    assertEquals("nokv-data", config.directory());
  }

  @Test
  void aFourthStoreIsNoneOfTheFirstVoters() {
    var regions = read(MACHINES + ",192.0.2.4", "--store-id 4").topology().regions();
    assertEquals(List.of(1L, 2L, 3L), regions.getFirst().peers().stream().map(Topology.Peer::storeId).toList());
  }

  @Test
  void aStoreThatJoinsNeedsOnlyTheFirstMembers() {
    NodeConfig config = read(MACHINES, "--store-id 6 --join-as 192.0.2.6");
    assertEquals(List.of(1L, 2L, 3L, 6L), config.topology().stores().stream().map(Topology.Store::storeId).toList());
    assertEquals("192.0.2.6:20170", config.topology().stores().getLast().addr());
    assertEquals("192.0.2.6:6380", value(config, "resp", "listen_addr"));
    assertEquals(3, config.topology().regions().getFirst().peers().size());
    assertEquals("127.0.0.1:6385",
        value(read(LOCAL, "--store-id 6 --join-as 127.0.0.1:7006"), "resp", "listen_addr"));
  }

  @ParameterizedTest
  @CsvSource({"--join-as 192.0.2.4, a new --store-id", "--store-id 2 --join-as 192.0.2.4, has never had",
      "--store-id 0 --join-as 192.0.2.4, has never had", "--store-id 4 --join-as 192.0.2.3, is a store of --members",
      "--store-id 4 --join-as 0.0.0.0, --join-as has", "--store-id 4, with --join-as"})
  void mistakesOfAStoreThatJoinsAreNamed(String arguments, String expected) {
    String message = assertThrows(ConfigException.class, () -> read(MACHINES, arguments)).getMessage();
    assertTrue(message.contains(expected), message);
  }

  @Test
  void beyondLoopbackBothPortsNeedProtectionOrTheExplicitWord() {
    assertEquals("", refusal(LOCAL, "", false));
    String neither = refusal(MACHINES, "", false);
    assertTrue(neither.contains("192.0.2.1:6380") && neither.contains("192.0.2.1:20170")
        && neither.contains("--trusted-network"), neither);
    String password = refusal(MACHINES, PASSWORD, false);
    assertTrue(password.contains("192.0.2.1:20170") && !password.contains(":6380"), password);
    assertFalse(refusal(MACHINES, PASSWORD + CERTIFICATES + " -Dsecurity.client_auth=none", false).isEmpty(),
        "TLS alone admits every client");
    assertTrue(refusal(MACHINES, CERTIFICATES, false).contains("192.0.2.1:6380"));
    assertTrue(refusal(LOCAL, " -Dresp.listen_addr=0.0.0.0:6380", false).contains("0.0.0.0:6380"));
    assertEquals("", refusal(MACHINES, PASSWORD + CERTIFICATES, false));
    assertEquals("", refusal(MACHINES, "", true));
  }

  @Test
  void aStoreThatTheOthersCannotReachIsRefused() {
    assertTrue(refusal("localhost,192.0.2.2,192.0.2.3", "", true).contains("loopback address here"));
    assertTrue(refusal(MACHINES, " -Dresp.listen_addr=127.0.0.1:6380", true).contains("cannot reach it"));
  }

  @Test
  void mistakesInTheListAreNamed() {
    for (String list : List.of("a,b", "a,b,", "a,b,a:20170", "a,b,c:0", "a,b,c:65536", "a,b,::1", "a,b,0.0.0.0",
        "a,b,c\"")) {
      assertTrue(assertThrows(ConfigException.class, () -> read(list, "--workdir d")).getMessage()
          .startsWith("--members has"));
    }
    assertTrue(InProcessLauncher.fail(2, "serve", "--members", LOCAL).contains("select one with --store-id"));
    assertTrue(InProcessLauncher.fail(2, "serve", "--members", LOCAL, "--store-id", "4").contains("of --members"));
    assertTrue(InProcessLauncher.fail(2, "serve", "--bind", "127.0.0.1").contains("only with --members"));
  }

  @Test
  void aFileMayAddOptionsButNoStores(@TempDir Path directory) throws IOException {
    Path file = Files.writeString(directory.resolve("conf"), "workdir = /data\nresp.listen_addr = \"0.0.0.0:7\"");
    NodeConfig config = read(MACHINES, "--store-id 1 --config " + file);
    assertEquals("/data", config.directory());
    assertEquals("0.0.0.0:7", value(config, "resp", "listen_addr"));
    assertThrows(ConfigException.class, () -> read(MACHINES, "--config ../raft_config.example.json"));
  }

  private static NodeConfig readFile(Path file, String text, String arguments) throws IOException {
    Files.writeString(file, text);
    return CommandLine.populateCommand(new NodeOptions(), ("--config " + file + " " + arguments).split(" "))
        .read(PLUGINS);
  }

  @ParameterizedTest
  @CsvSource({"--store-id 2", "--store-id 6 --join-as 192.0.2.6", "--workdir d"})
  void membersInAFileMeanWhatTheFlagMeans(String arguments, @TempDir Path directory) throws IOException {
    String list = "[fd00::1]:7,192.0.2.2,c";
    NodeConfig byFlag = read(list, arguments);
    Path file = directory.resolve("conf");
    for (NodeConfig config : List.of(readFile(file, "members = \"" + list + "\"", arguments),
        readFile(file, "members = [\"[fd00::1]:7\", 192.0.2.2, c]", arguments),
        readFile(file, "members = \"" + list + "\"", arguments + " --members " + list),
        readFile(file, "members = [x, y, z]", arguments + " -Dmembers=" + list))) {
      assertEquals(byFlag.topology().stores(), config.topology().stores());
      assertEquals(byFlag.topology().regions(), config.topology().regions());
      assertEquals(byFlag.plugins(), config.plugins());
      assertEquals(byFlag.blocks(), config.blocks());
      assertEquals(byFlag.directory(), config.directory());
    }
  }

  @Test
  void aFileMaySetWhatItsMembersImply(@TempDir Path directory) throws IOException {
    NodeConfig config = readFile(directory.resolve("conf"), "members = [a, b, c], raft.leaders = spread", "");
    assertEquals("spread", value(config, "raft", "leaders"));
    assertEquals("true", value(config, "resp", "in_stores"));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      members = [a, b]                                   |                 | conf: members has 2 of at least 3
      members { a = 1 }                                  |                 | conf: members has "{a=1}"
      members = [a, b, c], stores = [{ store_id = 1 }]   |                 | members and stores both list stores
      members = [a, b, c]                                | --members a,c,b | and so does --members
      members = [a, b, c]                                | --store-id 4    | with --join-as""")
  void mistakesWithMembersInAFileAreNamed(String text, String arguments, String expected, @TempDir Path directory) {
    String message = assertThrows(ConfigException.class,
        () -> readFile(directory.resolve("conf"), text, Objects.toString(arguments, ""))).getMessage();
    assertTrue(message.contains(expected), message);
  }

  @Test
  void aStoreWithMembersInItsFileOpensNoUnprotectedPort(@TempDir Path directory) throws IOException {
    Path file = Files.writeString(directory.resolve("conf"), "members = \"" + MACHINES + "\"");
    var options = CommandLine.populateCommand(new NodeOptions(), "--config=" + file, "--store-id=1");
    NodeConfig config = options.read(PLUGINS);
    assertThrows(ConfigException.class, () -> checkPorts(config));
  }

  private static NodeConfig bound(String members, String bind) {
    return CommandLine.populateCommand(new NodeOptions(), "--members", members, "--store-id", "2")
        .read(PLUGINS, bind);
  }

  @Test
  void aStoreListensOnItsBindAddressAndAnnouncesItsName() {
    NodeConfig config = bound("a,b,c", "fd00::2");
    assertEquals("[fd00::2]:20170", config.topology().stores().get(1).listenAddr());
    assertEquals("b:20170", config.topology().stores().get(1).addr());
    assertEquals("[fd00::2]:6380", value(config, "resp", "listen_addr"));
    assertEquals("b:6380", value(config, "resp", "advertise_addr"));
    assertEquals("127.0.0.1:9100", value(config, "metrics", "listen_addr"));
    for (String bind : List.of("", "a:1", "[::1]:1")) assertThrows(ConfigException.class, () -> bound("a,b,c", bind));
  }

  @Test
  void theBindAddressDecidesWhichPortsAreOpen() {
    assertTrue(assertThrows(ConfigException.class,
        () -> checkPorts(bound(LOCAL, "0.0.0.0"))).getMessage()
        .contains("0.0.0.0:7002"));
    assertTrue(assertThrows(ConfigException.class,
        () -> members(MACHINES).checkReachable(bound(MACHINES, "127.0.0.1"), 2, PLUGINS)).getMessage()
        .startsWith("--bind has 127.0.0.1"));
  }

  @Test
  void aSingleServerRefusesTheFlagsOfAStore() {
    assertTrue(InProcessLauncher.fail(2, "serve", "--bind=127.0.0.1").contains("only with --members"));
    assertTrue(InProcessLauncher.fail(2, "serve", "--stop-wait=1").contains("only to a store"));
    assertTrue(InProcessLauncher.fail(2, "serve", "--stop-wait=-1").contains("0 or more"));
  }
}

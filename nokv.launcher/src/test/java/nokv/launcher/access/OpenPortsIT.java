package nokv.launcher.access;

import static nokv.launcher.access.PortProbe.Protocol.ADMIN;
import static nokv.launcher.access.PortProbe.Protocol.GRPC;
import static nokv.launcher.access.PortProbe.Protocol.REDIS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import nokv.api.ConfigException;
import nokv.api.NoKV;
import nokv.launcher.InProcessLauncher;
import nokv.launcher.access.PortProbe.Protocol;
import nokv.testkit.Certificates;
import nokv.testkit.Program;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Goal: no port of any process admits another machine without credentials. Method: start each form in a network
 * namespace of its own, on all addresses. Without credentials, every process must refuse to start. With them, the test
 * asks the kernel for all listening ports, fails for one that has no case, and tries each at a network address.
 */
@Tag("extended")
final class OpenPortsIT {
  private static final String HOST = "192.0.2.1";
  private static final String PASSWORD = "sesame";
  private static final String REDIS_PASSWORD = "resp.requirepass = " + PASSWORD + "\n";
  private static final String ADMIN_PASSWORD = "metrics.password = " + PASSWORD + "\n";
  private static final String ONE_STORE = """
      stores = [{ store_id = 1, listen_addr = "0.0.0.0:20170", addr = "127.0.0.1:20170" }]
      regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 101 }] }]
      """;
  private static final String TSO = "tso { listen_addr = \"0.0.0.0:20160\", advertise_url = \"127.0.0.1:20160\" }\n";
  private static final String SECOND = " -Dresp.listen_addr=0.0.0.0:6381 -Dmetrics.listen_addr=0.0.0.0:9101";
  private static final String THIRD = " -Dresp.listen_addr=0.0.0.0:6382 -Dmetrics.listen_addr=0.0.0.0:9102";
  private static final Map<Integer, Protocol> SEPARATE_PORTS = Map.of(6380, REDIS, 9100, ADMIN, 9101, ADMIN, 9102,
      ADMIN, 20160, GRPC, 20170, GRPC, 21170, GRPC);

  /** The processes of a form, and all ports that they open. */
  @SuppressWarnings("ImmutableEnumChecker")
  enum Form {
    NODE_AND_STANDBY("", Map.of(6380, REDIS, 26379, REDIS, 9100, ADMIN, 6381, REDIS, 9101, ADMIN),
        "serve --workdir node -Dresp.sentinel_addr=0.0.0.0:26379",
        "serve --workdir standby -Dstandby.source=127.0.0.1:9100 -Dstandby.password=" + PASSWORD + SECOND),
    STORE_TSO_AND_GATEWAY(ONE_STORE + TSO, SEPARATE_PORTS,
        "serve --workdir store --store-id 1" + THIRD, "tso" + SECOND, "gateway --workdir gateway"),
    CLUSTER_COMMAND(ONE_STORE + "resp.in_stores = true\n", Map.of(6380, REDIS, 9100, ADMIN, 20170, GRPC, 21170, GRPC),
        "cluster --workdir all"),
    MEMBERS("members = [\"127.0.0.1:20171\", \"127.0.0.1:20172\", \"127.0.0.1:20173\"]\n",
        Map.ofEntries(Map.entry(6380, REDIS), Map.entry(6381, REDIS), Map.entry(6382, REDIS), Map.entry(9100, ADMIN),
            Map.entry(9101, ADMIN), Map.entry(9102, ADMIN), Map.entry(20171, GRPC), Map.entry(20172, GRPC),
            Map.entry(20173, GRPC), Map.entry(21171, GRPC), Map.entry(21172, GRPC), Map.entry(21173, GRPC)),
        "serve --workdir 1 --store-id 1 --bind 0.0.0.0", "serve --workdir 2 --store-id 2 --bind 0.0.0.0" + SECOND,
        "serve --workdir 3 --store-id 3 --bind 0.0.0.0" + THIRD),
    APPLICATION("plugins.services = [admin]\nworkdir = application\n", Map.of(9100, ADMIN));

    final String settings;
    final Map<Integer, Protocol> ports;
    final List<String> commands;

    Form(String settings, Map<Integer, Protocol> ports, String... commands) {
      this.settings = settings;
      this.ports = ports;
      this.commands = List.of(commands);
    }
  }

  @ParameterizedTest
  @EnumSource
  void noPortAdmitsAnotherMachineWithoutCredentials(Form form, @TempDir Path directory) throws Exception {
    assumeTrue(Program.run("sh", "-c", "unshare -rn ip link set lo up").code() == 0, "needs a network namespace");
    var command = new ArrayList<>(List.of("unshare", "-rn", "sh", "-c",
        "ip link set lo up && ip addr add " + HOST + "/32 dev lo && exec \"$@\"", "sh"));
    List<String> java = Program.java(OpenPortsIT.class, form.name()).command();
    command.addAll(List.of(java.getFirst(), "-Dnokv.distribution=" + ServerProcess.DISTRIBUTION,
        "-Dnokv.jvm_options=" + System.getProperty("nokv.jvm_options", "")));
    command.addAll(java.subList(1, java.size()));
    assertTrue(Program.run(new ProcessBuilder(command).directory(directory.toFile())).successfulOutput()
        .endsWith("closed\n"));
  }

  /** Runs inside the namespace, in the test's directory. */
  public static void main(String[] arguments) throws Exception {
    Form form = Form.valueOf(arguments[0]);
    String credentials = REDIS_PASSWORD + ADMIN_PASSWORD;
    for (String incomplete : List.of("", REDIS_PASSWORD)) assertRefused(form, incomplete);
    Path authority = Path.of("none");
    if (form.ports.containsValue(GRPC)) {
      assertRefused(form, credentials);
      var certificates = new Certificates(Path.of("").toAbsolutePath()).issue("store");
      authority = certificates.ca();
      credentials += "security { tls_cert = store.pem, tls_key = store.key, tls_ca = ca.pem }\n";
    }
    var probe = new PortProbe(HOST, PASSWORD, authority);
    whileRunning(form, credentials, (port, protocol) -> assertEquals(List.of(), probe.admitted(port, protocol),
        "port " + port));
    if (form == Form.STORE_TSO_AND_GATEWAY) {
      // Shows that the probe notices an open port of each protocol, also behind TLS.
      String open = "security { trusted_network = true, client_auth = none, tls_cert = store.pem, tls_key = store.key, "
          + "tls_ca = ca.pem }\n";
      whileRunning(form, open, (port, protocol) -> assertNotEquals(List.of(), probe.admitted(port, protocol)));
    }
    System.out.println("closed");
  }

  private static Path file(Form form, String credentials) throws IOException {
    String redis = "resp.listen_addr = \"0.0.0.0:6380\"\n";
    return Files.writeString(Path.of("nokv.conf"), "metrics.listen_addr = \"0.0.0.0:9100\"\n" + form.settings
        + (form == Form.APPLICATION ? credentials.replace(REDIS_PASSWORD, "") : redis + credentials));
  }

  private static List<String> words(String command, Path file) {
    return List.of((command + " --config " + file).split(" ", -1));
  }

  private static void assertRefused(Form form, String credentials) throws Exception {
    Path file = file(form, credentials);
    var messages = new ArrayList<String>();
    if (form == Form.APPLICATION) {
      messages.add(assertThrows(ConfigException.class, () -> NoKV.fromConfig(file)).getMessage());
    }
    for (String command : form.commands) {
      List<String> words = words(command, file);
      if (form == Form.CLUSTER_COMMAND) {
        Program.Result ended = ServerProcess.run(ServerProcess.DISTRIBUTION, words);
        assertNotEquals(0, ended.code());
        messages.add(ended.out() + ended.errors());
      } else {
        messages.add(InProcessLauncher.fail(2, words.toArray(String[]::new)));
      }
    }
    for (String message : messages) assertTrue(message.contains("--trusted-network"), message);
    assertEquals(Set.of(), PortProbe.listening());
  }

  private interface Case {
    void check(int port, Protocol protocol) throws IOException;
  }

  private static void whileRunning(Form form, String credentials, Case each) throws Exception {
    Path file = file(form, credentials);
    var running = new ArrayList<AutoCloseable>();
    try (var threads = Executors.newCachedThreadPool()) {
      if (form == Form.APPLICATION) running.add(NoKV.fromConfig(file));
      List<Callable<ServerProcess>> starts = form.commands.stream().<Callable<ServerProcess>>map(
          command -> () -> ServerProcess.launch(ServerProcess.DISTRIBUTION, Map.of(), words(command, file))).toList();
      for (var started : threads.invokeAll(starts)) running.add(started.get());
      assertEquals(form.ports.keySet(), PortProbe.listening(), "each listening port needs a case");
      for (var port : form.ports.entrySet()) each.check(port.getKey(), port.getValue());
    } finally {
      ProcessHandle.current().descendants().toList().forEach(ProcessHandle::destroyForcibly);
      for (AutoCloseable process : running) process.close();
    }
  }
}

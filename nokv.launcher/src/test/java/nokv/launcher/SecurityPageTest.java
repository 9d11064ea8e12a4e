package nokv.launcher;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import nokv.api.ConfigException;
import nokv.config.HoconTopologyReader;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: {@code docs/guide/security.md} is true and complete. Method: set passwords in each way of its table, in a node,
 * its standby and a cluster, and ask for each route that a process has. AccessControlTest covers other machines.
 */
@Tag("extended")
final class SecurityPageTest {
  private static final String PASSWORD = "пароль";
  private static final String ROOT = "root on >" + PASSWORD + " ~* +@all";
  private static final String LIMITED = "app on >limited ~app:* +@all";
  private static final Map<String, String> BY_FILE = Map.of("nothing", "",
      "`metrics.password`", "metrics.password = \"" + PASSWORD + "\"",
      "`resp.requirepass`", "resp.requirepass = \"" + PASSWORD + "\"",
      "`resp.users` with `default off`", "resp.users = [\"default off\", \"" + LIMITED + "\", \"" + ROOT + "\"]");
  /** The table also holds for processes that the rules for ports would refuse. */
  private static final String TRUSTED = "\nsecurity.trusted_network = true\n";
  private static final Pattern CODE = Pattern.compile("`([^`]+)`");
  private static final Pattern ROUTE = Pattern.compile("\"(GET|POST) (/[^\"]*)\"");

  /** @param redis 0 = it has no such port */
  private record Process(String role, Path file, int admin, int redis) {}

  private final PluginRegistry plugins = PluginRegistry.installed();
  private final String page;
  private final List<ServiceLifecycle> services = new ArrayList<>();
  /** The access of each path. */
  private final Map<String, String> documented = new LinkedHashMap<>();
  private final Set<String> found = new TreeSet<>();
  @TempDir
  Path directory;

  SecurityPageTest() throws IOException {
    page = Files.readString(Path.of("../docs/guide/security.md"));
    for (List<String> row : table("routes")) {
      CODE.matcher(row.getFirst()).results().forEach(path -> documented.put(path.group(1), row.get(1)));
    }
  }

  private List<List<String>> table(String firstHeading) {
    return page.lines().dropWhile(line -> !line.startsWith("| " + firstHeading + " |")).skip(2)
        .takeWhile(line -> line.startsWith("|")).map(line -> List.of(line.substring(2).split(" \\| ?"))).toList();
  }

  @AfterEach
  void stopAll() {
    for (ServiceLifecycle service : services.reversed()) service.close();
    services.clear();
  }

  private Process configure(String role, String settings) throws IOException {
    Path home = Files.createTempDirectory(directory, role);
    var process = new Process(role, home.resolve("conf"), FreePorts.free(),
        role.equals("store") ? 0 : FreePorts.free());
    Files.writeString(process.file, """
        workdir = "%s"
        metrics.listen_addr = "127.0.0.1:%d"
        resp.listen_addr = "127.0.0.1:%d"
        %s
        """.formatted(home.resolve("data"), process.admin, process.redis, settings));
    return process;
  }

  private Runnable starter(Process process) {
    NodeConfig config = new HoconTopologyReader().read(process.file, Map.of(), plugins);
    var service = new ServiceLifecycle();
    services.add(service);
    return process.redis == 0
        ? () -> NodeServices.openNode(service, config.withStoreId(1L), plugins, List.of(), store -> {})
        : () -> NodeServices.openNode(service, config, plugins, List.of("resp"), store -> {});
  }

  private Process start(String role, String settings) throws IOException {
    Process process = configure(role, settings);
    starter(process).run();
    return process;
  }

  private static String follows(Process source) {
    return TRUSTED + "standby { source = \"127.0.0.1:" + source.admin + "\", password = \"" + PASSWORD + "\" }";
  }

  private List<Process> startAll(String settings) throws IOException {
    Process node = start("node", settings);
    String cluster = settings + TRUSTED + oneStore();
    return List.of(node, start("standby", settings + follows(node)), start("store", cluster),
        start("gateway", cluster));
  }

  private static String oneStore() {
    return """
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%1$d", addr = "127.0.0.1:%1$d" }]
        regions = [{ id = 1, start_key = "", end_key = "", epoch { version = 1, conf_version = 1 },
          peers = [{ store_id = 1, peer_id = 101 }], leader_store_id = 1 }]
        """.formatted(FreePorts.free(FreePorts.STANDBY_OFFSET));
  }

  /** Sends a request that is invalid, except for the routes whose content is tested. Returns the whole response. */
  private static String ask(Process process, String method, String path, String password) throws IOException {
    String login = password.isEmpty()
        ? ""
        : "Authorization: Basic " + Base64.getEncoder().encodeToString((":" + password).getBytes(UTF_8)) + "\r\n";
    try (var socket = new Socket("127.0.0.1", process.admin)) {
      String body = List.of("/routes", "/stats").contains(path) ? " " : "[";
      socket.getOutputStream().write((method + " " + path + " HTTP/1.1\r\nHost: localhost\r\n" + login
          + "Connection: close\r\nContent-Type: application/json\r\nContent-Length: 1\r\n\r\n" + body).getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  private static boolean refuses(Process process, String method, String path, String password) throws IOException {
    return ask(process, method, path, password).matches("(?s)HTTP/1.1 (401|403|429).*");
  }

  private static RawClient connect(Process process) throws IOException {
    return new RawClient(new InetSocketAddress("127.0.0.1", process.redis));
  }

  private static String call(RawClient client, String command) throws IOException {
    return client.call(new String(command.getBytes(UTF_8), ISO_8859_1));
  }

  /** @param row of the table of passwords */
  private void check(Process process, List<String> row) throws IOException {
    String where = row.getFirst() + " in a " + process.role;
    boolean closed = !row.get(3).startsWith("open");
    Await.until(where + " has arrived", () -> refuses(process, "GET", "/routes", "") == closed);
    if (process.redis != 0) {
      Await.until(where + " holds at the Redis port", () -> {
        try (var client = connect(process)) {
          return client.call("GET k").startsWith(row.get(1).equals("open") ? "$-1" : "-NOAUTH");
        }
      });
    }
    for (var route : ROUTE.matcher(ask(process, "GET", "/routes", PASSWORD)).results().toList()) {
      String path = route.group(2);
      String name = documented.containsKey(path) ? path : path.replaceFirst("(?<=\\w/).*", "*");
      assertTrue(documented.containsKey(name), path + " is missing from security.md");
      found.add(name);
      boolean needsPassword = switch (documented.get(name)) {
        case "everyone" -> false;
        case "public" -> !row.get(2).equals("open");
        default -> closed;
      };
      assertEquals(needsPassword, refuses(process, route.group(1), path, ""), where + ": " + route.group());
      if (needsPassword) assertFalse(refuses(process, route.group(1), path, PASSWORD), where + ": " + route.group());
    }
    for (String wrong : List.of("??????", "limited"))
      assertEquals(closed, refuses(process, "GET", "/data", wrong), where);
  }

  @Test
  void eachWayOfSettingPasswordsClosesWhatThePageSays() throws IOException {
    List<List<String>> rows = table("what is set");
    for (List<String> row : rows) {
      if (!BY_FILE.containsKey(row.getFirst())) continue;
      List<Process> processes = startAll(BY_FILE.get(row.getFirst()));
      for (Process process : processes) check(process, row);
      InProcessLauncher.run("count", "--config", processes.getFirst().file.toString());
      if (row.getFirst().equals("nothing")) checkCommands(processes, rows);
      stopAll();
    }
    assertEquals(new TreeSet<>(documented.keySet()), found);
  }

  @Test
  void noCommandSetsAPasswordThatAStoresPortWouldBypass() throws IOException {
    String cluster = oneStore();
    start("store", cluster);
    try (var client = connect(start("gateway", cluster))) {
      for (String command : List.of("CONFIG SET requirepass secret", "ACL SETUSER default off",
          "ACL SETUSER default resetkeys", "ACL SETUSER default -@all")) {
        assertTrue(client.call(command).contains("security.token_file"), command);
      }
      assertEquals("+OK\r\n", client.call("ACL SETUSER app on >secret"));
    }
  }

  @Test
  void noStoresPortBypassesARestrictedDefaultUserOfTheFile() {
    String cluster = oneStore() + "resp.users = [\"default on nopass -@all +ping\", \"root on >secret ~* +@all\"]";
    for (String role : List.of("store", "gateway")) {
      String message = assertThrows(ConfigException.class, () -> start(role, cluster)).getMessage();
      assertTrue(message.contains("restricts clients without credentials"), message);
    }
  }

  @Test
  void aTokenOnLoopbackClosesTheStoresPortAndItsAdminEndpoint() throws IOException {
    String stores = oneStore();
    String cluster = stores + "security.token_file = \"" + Files.writeString(directory.resolve("token"), "t") + "\"";
    Process store = start("store", cluster);
    try (var client = connect(start("gateway", cluster))) {
      assertTrue(refuses(store, "GET", "/data", ""));
      assertEquals("+OK\r\n", call(client, "CONFIG SET requirepass " + PASSWORD));
      assertFalse(refuses(store, "GET", "/data", PASSWORD));
    }
    InProcessLauncher.run("count", "--config", store.file.toString());
    String stranger = Files.writeString(directory.resolve("stranger"), stores).toString();
    assertTrue(InProcessLauncher.call("get", "k", "--config", stranger).errors().contains("token"));
  }

  /** A file that holds a secret ends with a line end. */
  @Test
  void aPasswordKeepsItsBlanks() throws IOException {
    Process node = start("node", "resp.requirepass = \" two words \\n\"");
    try (var client = connect(node)) {
      for (String password : List.of(" two words ", "two words", "two words ")) {
        boolean right = password.equals(" two words ");
        assertEquals(right, client.call("AUTH \"" + password + "\"").startsWith("+OK"), password);
        // HTTP drops the blanks around a bearer token.
        assertEquals(right || password.equals("two words"), !refuses(node, "GET", "/routes", password), password);
      }
    }
    Process other = start("node", "");
    try (var client = connect(other)) {
      client.call("CONFIG SET requirepass \"ends \"");
    }
    Await.until("the password has arrived", () -> refuses(other, "GET", "/routes", "ends"));
    InProcessLauncher.run("count", "--config", other.file.toString(), "-Dmetrics.password=ends ");
  }

  private void checkCommands(List<Process> processes, List<List<String>> rows) throws IOException {
    String file = processes.getFirst().file.toString();
    try (var node = connect(processes.getFirst()); var gateway = connect(processes.getLast())) {
      for (List<String> row : rows) {
        if (BY_FILE.containsKey(row.getFirst())) continue;
        String command = row.getFirst().replace("`", "");
        List<String> commands = command.endsWith("requirepass")
            ? List.of(command + " " + PASSWORD)
            : List.of("ACL SETUSER " + ROOT, "ACL SETUSER default on nopass", command);
        for (RawClient client : List.of(node, gateway)) {
          call(client, "ACL SETUSER " + LIMITED);
          for (String each : commands) assertEquals("+OK\r\n", call(client, each), each);
        }
        for (Process process : processes) check(process, row);
        assertTrue(InProcessLauncher.call("count", "--config", file).errors().contains("NOKV_METRICS_PASSWORD"));
        InProcessLauncher.run("count", "--config", file, "-Dmetrics.password=" + PASSWORD);
      }
    }
  }

  @Test
  void everyAddressThatAnOptionOpensIsInTheTableOfPorts() {
    String ports = table("port").toString();
    plugins.options().forEach((block, options) -> {
      for (Option option : options) {
        if (option.name().equals("listen_addr")) assertTrue(ports.contains("`" + block + ".listen_addr`"), block);
      }
    });
  }

  @Test
  void statisticsNameHotKeysOnlyForOperators() throws IOException {
    Process node = start("node", BY_FILE.get("`resp.requirepass`"));
    try (var client = connect(node)) {
      call(client, "AUTH " + PASSWORD);
      Await.until("the key is hot", () -> {
        client.pipeline(500, i -> "SET token " + i);
        return ask(node, "GET", "/stats", PASSWORD).contains("\"per_second\"");
      });
    }
    assertFalse(ask(node, "GET", "/stats", "").contains("\"per_second\""));
  }

  @Test
  void aClientThatConnectsBeforeTheFirstCopyNeedsThePasswordThatItBrings() throws Exception {
    Process source = start("node", "");
    try (var client = connect(source)) {
      call(client, "CONFIG SET requirepass " + PASSWORD);
    }
    stopAll();
    Process standby = configure("standby", follows(source));
    var started = CompletableFuture.runAsync(starter(standby), Thread::startVirtualThread);
    Await.until("the standby listens", () -> {
      try (var _ = connect(standby)) {
        return true;
      } catch (IOException e) {
        return false;
      }
    });
    try (var early = connect(standby)) {
      assertTrue(early.call("GET k").startsWith("-LOADING"));
      starter(source).run();
      assertTrue(Await.result("the copy", () -> early.call("GET k"), reply -> !reply.startsWith("-LOADING"))
          .startsWith("-NOAUTH"));
    }
    started.join();
  }
}

package nokv.launcher.it;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.Program;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/**
 * Tests the distribution on the module path as a user sees it: normal operation, and the message for every mistake. Only
 * one command of each kind runs as a program of its own; the others, which differ in their effect, run in this process.
 */
@Tag("extended")
final class StartScriptIT {
  @TempDir
  Path directory;

  private Path data() {
    return directory.resolve("data");
  }

  @Test
  void aValueSurvivesARestartWithoutOutputOnStandardError() throws Exception {
    try (var server = ServerProcess.start(data()); Jedis client = RedisClients.connect(server)) {
      assertEquals("PONG", client.ping());
      assertEquals("OK", client.set("hello", "world"));
      assertEquals("world", client.get("hello"));
      assertEquals(0, server.terminate());
      assertEquals("", server.errors());
    }
    try (var server = ServerProcess.start(data()); Jedis client = RedisClients.connect(server)) {
      assertEquals("world", client.get("hello"));
      assertTrue(Files.exists(ServerProcess.DISTRIBUTION.resolve("nokv.aot")), "the build made no AOT cache");
      assertEquals(0, server.terminate());
      assertEquals("", server.errors());
    }
  }

  /** A changed name of the JVM in the cache's header stands for a cache of another Java. */
  @Test
  void anAotCacheThatDoesNotFitIsIgnoredSilently() throws Exception {
    Path cache = directory.resolve("other.aot");
    String bytes = Files.readString(ServerProcess.DISTRIBUTION.resolve("nokv.aot"), ISO_8859_1);
    Files.writeString(cache, bytes.replaceFirst("Server VM", "Sample VM"), ISO_8859_1);
    Files.copy(ServerProcess.DISTRIBUTION.resolve("nokv.aot.key"), directory.resolve("other.aot.key"));
    var result = Program.run(
        ServerProcess.process(ServerProcess.DISTRIBUTION, Map.of("NOKV_AOT", cache.toString()), List.of("--version")));
    assertEquals(ServerProcess.run("--version").out(), result.successfulOutput());
    assertEquals("", result.errors());
  }

  /** As in most containers, io_uring is missing; the server must work without a warning. */
  @Test
  void itServesWithoutIoUring() throws Exception {
    try (var server = ServerProcess.start(ServerProcess.DISTRIBUTION,
        Map.of("NOKV_OPTS", "-Dio.netty.transport.noNative=true"),
        data()); Jedis client = RedisClients.connect(server)) {
      assertEquals("OK", client.set("hello", "world"));
      assertEquals("world", client.get("hello"));
      assertEquals(0, server.terminate());
      assertEquals("", server.errors());
    }
  }

  @Test
  void theAdminEndpointReturnsHealthMetricsAndStats() throws Exception {
    try (var server = ServerProcess.start(data()); Jedis client = RedisClients.connect(server)) {
      client.set("a", "1");
      assertTrue(server.get("/health").contains("\"ok\""));
      String metrics = server.get("/metrics");
      assertTrue(metrics.lines().allMatch(
          line -> line.matches("# (HELP|TYPE) nokv_.*|nokv_[a-z0-9_]+(\\{[a-z_]+=\"[^\"]*\"(,le=\"[^\"]+\")?})? \\S+")),
          metrics);
      assertEquals(MetricsReference.ofSingleNodes(), MetricsReference.reported(metrics),
          "docs/reference/metrics.md is stale");
      MetricsReference.checkKinds(metrics);
      String stats = server.get("/stats");
      for (String group : List.of("flush", "compaction", "value_log", "wal", "write", "txn", "cache", "lsm", "memory",
          "resp", "recovery")) {
        assertTrue(stats.contains("\n  \"" + group + "\": {"), group + " is missing: " + stats);
      }
      assertEquals(404, server.http("GET", "admin", "/nothing", null).status());
      assertEquals(405, server.http("POST", "admin", "/stats", new byte[1]).status());
      String result = InProcessLauncher.run("stats", "--json", "--workdir", data().toString(),
          "-Dmetrics.listen_addr=127.0.0.1:" + server.port("admin"));
      assertTrue(result.contains("\"resp\""), result);
    }
  }

  @Test
  void aWatchWhoseReaderHasEndedExitsAtTheNextChange() throws Exception {
    try (var server = ServerProcess.start(data())) {
      String address = "-Dmetrics.listen_addr=127.0.0.1:" + server.port("admin");
      InProcessLauncher.run("put", "a", "1", address);
      Process watch = new ProcessBuilder(ServerProcess.DISTRIBUTION.resolve("bin/nokv-launcher").toString(), "watch",
          "--from", "0", address).redirectError(ProcessBuilder.Redirect.DISCARD).start();
      try (var output = watch.inputReader()) {
        assertTrue(output.readLine().endsWith("  put     a  1"));
      }
      InProcessLauncher.run("put", "b", "2", address);
      assertTrue(watch.waitFor(30, TimeUnit.SECONDS), "the command still waits");
      assertEquals(0, watch.exitValue());
    }
  }

  @Test
  void aStoppedDirectoryCanBeInspected() throws Exception {
    try (var server = ServerProcess.start(data()); Jedis client = RedisClients.connect(server)) {
      for (int i = 0; i < 200; i++) client.set("key" + i, "v".repeat(i * 20));
      server.terminate();
    }
    var check = ServerProcess.run("check", "--workdir", data().toString());
    assertEquals(0, check.code(), check.errors() + check.out());
    assertEquals("nokv: used the store in " + data() + "\n", check.errors());
    for (String command : List.of("stats", "manifest", "vlog", "check")) {
      var json = InProcessLauncher.call(command, "--json", "--workdir", data().toString());
      assertEquals(0, json.code(), command + ": " + json);
      assertEquals("", json.errors(), command);
      assertTrue(json.out().startsWith("{"), command + ": " + json.out());
      InProcessLauncher.run(command, "--workdir", data().toString());
    }
  }

  @Test
  void aBusyPortIsOneLine() throws Exception {
    try (var busy = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      String address = "127.0.0.1:" + busy.getLocalPort();
      assertRejected(2, address, "serve", "--workdir", data().toString(), "-Dmetrics.listen_addr=127.0.0.1:0",
          "-Dresp.listen_addr=" + address);
      assertRejected(2, address, "serve", "--workdir", data().toString(), "-Dresp.listen_addr=127.0.0.1:0",
          "-Dmetrics.listen_addr=" + address);
    }
  }

  @Test
  void aLockedDirectoryIsOneLine() throws Exception {
    try (var server = ServerProcess.start(data())) {
      assertTrue(server.running());
      String[] second = {"serve", "--workdir", data().toString(), "-Dmetrics.listen_addr=127.0.0.1:0",
          "-Dresp.listen_addr=127.0.0.1:0"};
      assertRejected(1, data().toString(), second);
      assertRejected(1, data().toString(), "check", "--workdir", data().toString());
      assertTrue(server.running());
    }
  }

  @Test
  void aForeignDirectoryIsRejectedUnchanged() throws Exception {
    Files.createDirectories(data());
    Files.writeString(data().resolve("thesis.txt"), "mine");
    var ended = ServerProcess.run("serve", "--workdir", data().toString(), "-Dmetrics.listen_addr=127.0.0.1:0",
        "-Dresp.listen_addr=127.0.0.1:0");
    assertEquals(2, ended.code(), ended.errors());
    assertOneLine(data().toString(), ended.errors());
    try (var left = Files.list(data())) {
      assertEquals(List.of("thesis.txt"), left.map(path -> path.getFileName().toString()).toList());
    }
  }

  @Test
  void errorsOnTheCommandLineOrInTheConfigAreOneLine() throws Exception {
    Path config = Files.writeString(directory.resolve("raft_config.json"), "{ \"engine\": { \"snyc\": \"none\" } }");
    assertRejected(2, "engine.snyc is not an option; did you mean \"sync\"?", "serve", "--config", config.toString());
    assertRejected(2, "did you mean \"serve\"?", "sevre");
    assertRejected(2, "did you mean \"--workdir\"?", "serve", "--workdri", "x");
    assertRejected(2, "-Dengine.sync is \"nver\", expected one of", "serve", "-Dengine.sync=nver");
    assertRejected(2, "does not exist", "serve", "--config", directory.resolve("nothing.json").toString());
    assertRejected(2, "does not exist", "stats", "--workdir", directory.resolve("nothing").toString());
    assertRejected(2, "missing command", "config");
    assertRejected(2, "is not a store", "serve", "--config",
        ServerProcess.DISTRIBUTION.resolve("raft_config.example.json").toString(), "--store-id", "9");
  }

  @Test
  void theExampleConfigIsValidAndCanBeShown() throws Exception {
    String example = ServerProcess.DISTRIBUTION.resolve("raft_config.example.json").toString();
    for (String part : List.of("validate", "stores", "regions", "tso")) {
      String shown = InProcessLauncher.run("config", part, "--json", "--config", example);
      assertTrue(shown.startsWith("{"), shown);
    }
    Path broken = Files.writeString(directory.resolve("broken.json"), "{ \"max_retries\": -1, \"stores\": 1 }");
    String invalid = InProcessLauncher.fail(2, "config", "validate", "--config", broken.toString());
    assertEquals(2, invalid.lines().count(), invalid);
  }

  private static void assertRejected(int code, String says, String... arguments) {
    assertOneLine(says, InProcessLauncher.fail(code, arguments));
  }

  private static void assertOneLine(String says, String errors) {
    assertEquals(1, errors.lines().count(), errors);
    assertTrue(errors.startsWith("nokv: ") && errors.contains(says), errors);
  }
}

package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.launcher.InProcessLauncher;
import nokv.launcher.ThreeMembers;
import nokv.runtime.version.BuildVersion;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.LongRun;
import nokv.testkit.Program;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.commands.ProtocolCommand;

/**
 * Builds the projects under {@code examples/} out of tree against the artifacts of this build, and runs them. The
 * artifacts are in a temporary Maven repository, chained in front of the one that this build uses, so nothing remains
 * installed after the test.
 */
@Tag("extended")
final class ExamplesIT {
  private static final Path ROOT = Path.of(System.getProperty("nokv.root", "..")).toAbsolutePath();
  private static final String VERSION = BuildVersion.VERSION;

  @TempDir
  static Path repository;

  /** Copies an example, so that the source tree stays unchanged, and builds it. */
  private static String maven(Path work, String example, String... goals) throws IOException, InterruptedException {
    installArtifacts();
    Path project = work.resolve(example);
    copy(ROOT.resolve("examples").resolve(example), project);
    var command = new ArrayList<>(
        List.of("mvn", "-q", "-B", "-ntp", "-f", project.resolve("pom.xml").toString(),
            "-Dmaven.repo.local=" + repository, "-Dmaven.repo.local.tail="
                + System.getProperty("nokv.repository", System.getProperty("user.home") + "/.m2/repository")));
    command.addAll(List.of(goals));
    var builder = new ProcessBuilder(command).directory(project.toFile()).redirectErrorStream(true);
    builder.environment().remove("MAVEN_ARGS");
    builder.environment().merge("MAVEN_OPTS", "-XX:TieredStopAtLevel=1", (given, ours) -> given + " " + ours);
    return Program.run(builder).successfulOutput();
  }

  private static void installArtifacts() throws IOException {
    install("nokv-parent", ROOT.resolve("pom.xml"), null);
    installModule("packaging/embedded", "nokv-embedded");
    installModule("testing/nokv.testkit", "nokv.testkit");
    installModule("testing/nokv.conformance", "nokv.conformance");
    try (var jars = Files.list(ServerProcess.DISTRIBUTION.resolve("lib"))) {
      for (Path jar : jars.filter(path -> path.getFileName().toString().matches("nokv\\..*-" + VERSION + "\\.jar"))
          .toList()) {
        String artifact = jar.getFileName().toString().replace("-" + VERSION + ".jar", "");
        Path module = Stream.of(".", "platform", "extensions").map(group -> ROOT.resolve(group).resolve(artifact))
            .filter(folder -> Files.exists(folder.resolve("pom.xml"))).findFirst().orElseThrow();
        install(artifact, module.resolve("pom.xml"), jar);
      }
    }
  }

  private static void install(String artifact, Path pom, Path jar) throws IOException {
    Path directory = Files.createDirectories(repository.resolve("nokv").resolve(artifact).resolve(VERSION));
    Files.copy(pom, directory.resolve(artifact + "-" + VERSION + ".pom"), StandardCopyOption.REPLACE_EXISTING);
    if (jar != null) {
      Files.copy(jar, directory.resolve(artifact + "-" + VERSION + ".jar"), StandardCopyOption.REPLACE_EXISTING);
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (var files = Files.walk(from)) {
      for (Path file : files.filter(path -> !from.relativize(path).startsWith("target")).toList()) {
        Files.copy(file, to.resolve(from.relativize(file).toString()), StandardCopyOption.COPY_ATTRIBUTES);
      }
    }
  }

  @Tag("slow")
  @Test
  void theEmbeddedProgramRuns(@TempDir Path work) throws Exception {
    String output = maven(work, "embedded", "compile", "exec:exec", "-Ddata=" + work.resolve("data"));
    assertEquals("""
        apples = 6
        pears = 7
        plums = 4
        session is there: true
        session is there after its time: false
        after reopening, plums = 4""",
        output.lines().filter(line -> line.matches("(apples|pears|plums|session|after) .*"))
            .collect(Collectors.joining("\n")),
        output);
  }

  @Tag("long")
  @Test
  void theEmbeddedProgramRunsFromAShadedJar(@TempDir Path work) throws Exception {
    maven(work, "embedded", "package");
    String output = Program.run(new ProcessBuilder(Program.jdkTool("java"), "-jar",
        work.resolve("embedded/target/embedded-1.jar").toString(), work.resolve("data").toString())).successfulOutput();
    assertTrue(output.contains("after reopening, plums = 4"), output);
  }

  /** Each build runs the contract of its plugin: that of the file system on JUnit 6, the others on JUnit 5. */
  @Tag("long")
  @Test
  void pluginsForThreeSlotsAndAReporterRunOnANodeAndInACluster(@TempDir Path work) throws Exception {
    Path plugins = Files.createDirectories(work.resolve("plugins"));
    for (String example : List.of("vfs-metered", "values-in-files", "oracle-register", "reporter-statsd")) {
      maven(work, example, "package");
      Files.copy(work.resolve(example + "/target/" + example + "-1.jar"), plugins.resolve(example + ".jar"));
    }
    Map<String, String> installed = Map.of("NOKV_PLUGINS", plugins.toString());
    var selection = List.of("-Dplugins.vfs=metered", "-Dplugins.value_store=files", "-Dfiles.threshold=2048",
        "-Dplugins.oracle=register", "-Dengine.memtable_size=1MiB");
    String large = "v".repeat(100_000);
    try (var statsd = new DatagramSocket(0, InetAddress.getByName("127.0.0.1"))) {
      statsd.setSoTimeout(20_000);
      String[] options = Stream.concat(selection.stream(), Stream.of("-Dmetrics.reporters=statsd",
          "-Dmetrics.report_interval=1s", "-Dstatsd.address=127.0.0.1:" + statsd.getLocalPort()))
          .toArray(String[]::new);
      for (int run = 0; run < 2; run++) {
        try (var server = ServerProcess.start(ServerProcess.DISTRIBUTION, installed, work.resolve("node"), options);
            Jedis client = RedisClients.connect(server)) {
          assertEquals(run == 0 ? null : large, client.get("large"));
          client.set("large", large);
          assertTrue(server.get("/metrics").contains("nokv_metered_wal_written_bytes"));
          statsd.receive(new DatagramPacket(new byte[512], 512));
          server.kill();
        }
      }
    }
    checkCluster(work, installed, selection, large);
  }

  private static void checkCluster(Path work, Map<String, String> installed, List<String> selection, String value)
      throws Exception {
    String members = Stream.generate(() -> "127.0.0.1:" + FreePorts.free()).limit(3).collect(Collectors.joining(","));
    List<Integer> ports = Stream.generate(FreePorts::free).limit(3).toList();
    var stores = new ArrayList<Future<ServerProcess>>();
    // A store is ready only when the others run.
    try (var starts = Executors.newCachedThreadPool()) {
      for (int id = 1; id <= 3; id++) {
        var arguments = new ArrayList<>(List.of("serve", "--members", members, "--store-id", "" + id, "--workdir",
            work.resolve("store" + id).toString(), "-Dresp.listen_addr=127.0.0.1:" + ports.get(id - 1),
            "-Dmetrics.listen_addr=127.0.0.1:0"));
        arguments.addAll(selection);
        stores.add(starts.submit(() -> ServerProcess.launch(ServerProcess.DISTRIBUTION, installed, arguments)));
      }
      for (var store : stores) store.get();
      for (int i = 0; i < 30; i++) {
        try (var writer = new Jedis("127.0.0.1", ports.get(i % 3), 30_000);
            var reader = new Jedis("127.0.0.1", ports.get((i + 1) % 3), 30_000)) {
          writer.set("key" + i, value);
          assertEquals(i + 1, writer.incr("count"));
          assertEquals(value, reader.get("key" + i));
        }
      }
    } finally {
      for (var store : stores) if (store.state() == Future.State.SUCCESS) store.resultNow().close();
    }
  }

  @Tag("long")
  @Test
  void theLockAndTheWatchPassTheirTestsEmbeddedAndOnACluster(@TempDir Path work) throws Exception {
    maven(Files.createDirectory(work.resolve("embedded")), "leader-election", "test");
    try (var cluster = new ThreeMembers(work, "")) {
      maven(work, "leader-election", "test", "-Dmembers=" + cluster.members);
    }
  }

  /** The program is killed while it writes and indexes. */
  @Tag("long")
  @Test
  void theSearchIndexHasExactlyTheStoredDocumentsAfterKills(@TempDir Path work) throws Exception {
    maven(work, "search", "compile", "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath",
        "-Dmdep.outputFile=classpath.txt");
    Path project = work.resolve("search");
    String classpath = project.resolve("target/classes") + ":" + Files.readString(project.resolve("classpath.txt"));
    var command = new ProcessBuilder(Program.jdkTool("java"), "-XX:TieredStopAtLevel=1", "-cp",
        classpath, "example.Search", work.resolve("data").toString()).redirectError(ProcessBuilder.Redirect.DISCARD);
    for (int run = 0; run < 2; run++) {
      Process program = command.start();
      var input = program.outputWriter();
      for (int i = 0; i < 400; i++) input.write("put " + i + " word" + run + " text\n" + "delete " + i / 3 + "\n");
      input.write("count\n");
      input.flush();
      // Some commands are done by then; the others are lost with the process.
      Thread.sleep(1_500 + 700 * run);
      program.destroyForcibly().waitFor();
    }
    Process program = command.start();
    try (var input = program.outputWriter()) {
      input.write("put gone needle\nexpire gone 1\nput last needle\nfind other\ncount\ncount\nfind needle\n");
    }
    List<String> output = program.inputReader().lines().toList();
    assertEquals(0, program.waitFor());
    var counts = Pattern.compile("(\\d+) documents, (\\d+) in the index").matcher(output.get(2));
    assertTrue(counts.matches(), output.toString());
    assertEquals(counts.group(1), counts.group(2));
    assertEquals("[last]", output.get(3));
  }

  /** The application runs three times. It is stopped after the first request, and killed after the second. */
  @Tag("long")
  @ParameterizedTest
  @ValueSource(strings = {"3.5.16", "4.2.0"})
  void theSpringApplicationKeepsItsCacheOverAStopButNotOverAKill(String boot, @TempDir Path work) throws Exception {
    installModule("integrations/micrometer", "nokv-micrometer");
    installModule("integrations/spring-boot", "nokv-spring-boot-starter");
    maven(work, "spring-boot", "package", "-Dspring-boot.version=" + boot);
    Path log = work.resolve("log");
    var command = List.of(Program.jdkTool("java"), "-XX:TieredStopAtLevel=1", "-jar",
        work.resolve("spring-boot/target/shop-1.jar").toString(), "--server.port=0");
    var shop = new ProcessBuilder(command).directory(work.toFile());
    for (int run = 0; run < 3; run++) {
      Process process = shop.redirectErrorStream(true).redirectOutput(log.toFile()).start();
      try {
        String started = Await.result("the application starts", () -> Files.readString(log),
            text -> text.contains("Started Shop") || !process.isAlive());
        var port = Pattern.compile("started on port (\\d+)").matcher(started);
        assertTrue(port.find() && started.contains("(v" + boot + ")"), started);
        String address = "http://127.0.0.1:" + port.group(1);
        int number = run < 2 ? 1 : 2;
        int hits = run == 1 ? 1 : 0;
        assertEquals("{\"number\":" + number + ",\"article\":\"tea\",\"cents\":600}",
            get(address + "/quotes/tea?amount=2"));
        String health = get(address + "/actuator/health");
        assertTrue(Pattern.compile("\"nokv\":\\{.*?freeBytes").matcher(health).find(), health);
        String metrics = get(address + "/actuator/prometheus");
        for (String series : List.of("nokv_spring_cache_hits_total{cache=\"quotes\"} " + hits, "nokv_node_ready ",
            "nokv_build_info{version=\"" + VERSION + "\"} 1", "nokv_wal_bytes_total ", "nokv_lsm_level_bytes{level=",
            "nokv_wal_sync_latency_distribution_seconds_bucket{le=", "nokv_write_group_size_count ")) {
          assertTrue(metrics.contains("\n" + series), series + " is missing in\n" + metrics);
        }
        if (run == 0) {
          process.destroy();
          Await.until("the application stops", () -> !process.isAlive());
        }
      } finally {
        process.destroyForcibly().waitFor();
      }
    }

    Files.writeString(work.resolve("application.properties"), "nokv.engine.snyc=none\n");
    String refusal = Program.run(new ProcessBuilder(command).directory(work.toFile())).out();
    assertTrue(refusal.contains("NoKV cannot start: nokv.engine.snyc is not a property; did you mean"), refusal);
    assertTrue(refusal.contains("application.properties] - 1:") && !refusal.contains("\tat "), refusal);
  }

  private static void installModule(String directory, String artifact) throws IOException {
    Path module = ROOT.resolve(directory);
    Path jar = module.resolve("target/" + artifact + "-" + VERSION + ".jar");
    assertTrue(Files.exists(jar), jar + " is missing; build it with mvn package -DskipTests");
    install(artifact, module.resolve("pom.xml"), jar);
  }

  private static String get(String address) throws IOException {
    try (var body = URI.create(address).toURL().openStream()) {
      return new String(body.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** The build of the plugin runs its contract. */
  @Tag("slow")
  @Test
  void aRedisTypeBuiltOutOfTreeSurvivesAKillAndARestoreWithoutItsPlugin(@TempDir Path work) throws Exception {
    maven(work, "redis-window", "package");
    Path plugins = Files.createDirectories(work.resolve("plugins"));
    Files.copy(work.resolve("redis-window/target/redis-window-1.jar"), plugins.resolve("redis-window-1.jar"));
    Map<String, String> installed = Map.of("NOKV_PLUGINS", plugins.toString());
    ProtocolCommand hit = () -> "WINDOW.HIT".getBytes(StandardCharsets.UTF_8);
    try (var server = ServerProcess.start(ServerProcess.DISTRIBUTION, installed, work.resolve("data"));
        Jedis client = RedisClients.connect(server)) {
      assertEquals(1L, client.sendCommand(hit, "k", "3600", "LIMIT", "2"));
      server.kill();
    }
    for (List<String> command : List.of(
        List.of("backup", "--workdir", work.resolve("data").toString(), "--to", work.resolve("backup").toString()),
        List.of("restore", "--workdir", work.resolve("new").toString(), work.resolve("backup").toString()))) {
      var result = ServerProcess.run(ServerProcess.DISTRIBUTION, command);
      assertEquals(0, result.code(), result.errors());
    }
    try (var server = ServerProcess.start(ServerProcess.DISTRIBUTION, installed, work.resolve("new"));
        Jedis client = RedisClients.connect(server)) {
      assertEquals("window", client.type("k"));
      assertEquals(2L, client.sendCommand(hit, "k", "3600", "LIMIT", "2"));
      assertEquals(null, client.sendCommand(hit, "k", "3600", "LIMIT", "2"));
    }
  }

  @Tag("long")
  @Test
  void aServiceBuiltOutOfTreeCountsEachWriteOnceOverAKill(@TempDir Path work) throws Exception {
    maven(work, "service-counts", "package");
    Path plugins = Files.createDirectories(work.resolve("plugins"));
    Files.copy(work.resolve("service-counts/target/service-counts-1.jar"), plugins.resolve("counts.jar"));
    for (int run = 1; run <= 2; run++) {
      try (var server = ServerProcess.start(ServerProcess.DISTRIBUTION, Map.of("NOKV_PLUGINS", plugins.toString()),
          work.resolve("data"), "-Dplugins.services=counts")) {
        InProcessLauncher.run("put", "user:" + run, "Ada", "-Dmetrics.listen_addr=127.0.0.1:" + server.port("admin"));
        String counted = "\"user\": " + run;
        Await.result("the panel", () -> server.get("/panels"), panels -> panels.contains(counted));
        assertTrue(server.get("/counts").contains(counted));
        server.kill();
      }
    }
  }

  @Test
  void aPluginBuiltOutOfTreeIsServedFromThePluginsFolder(@TempDir Path work) throws Exception {
    maven(work, "frontend-http", "package", "-Dmaven.test.skip=" + LongRun.choose(true, false));
    Path distribution = work.resolve("nokv");
    copy(ServerProcess.DISTRIBUTION, distribution);
    Path jar = distribution.resolve("plugins/frontend-http-1.jar");
    Files.copy(work.resolve("frontend-http/target/frontend-http-1.jar"), jar);

    String[] options = {"-Dplugins.frontends=resp,http", "-Dhttp.listen_addr=127.0.0.1:0"};
    try (var server = ServerProcess.start(distribution, Map.of(), work.resolve("data"), options);
        Jedis client = RedisClients.connect(server)) {
      assertEquals("PONG", client.ping());
      assertEquals(404, server.http("GET", "http", "/kv/city", null).status());
      assertEquals(204, server.http("PUT", "http", "/kv/city", "Łódź".getBytes(StandardCharsets.UTF_8)).status());
      assertEquals(new ServerProcess.Reply(200, "Łódź"), server.http("GET", "http", "/kv/city", null));
      assertEquals(204, server.http("DELETE", "http", "/kv/city", null).status());
      assertEquals(404, server.http("GET", "http", "/kv/city", null).status());
      assertTrue(server.get("/stats").contains("\"requests\": 5"), server.get("/stats"));
      server.terminate();
      assertEquals("", server.errors());
    }

    var unknown = ServerProcess.run(distribution, List.of("serve", "-Dplugins.frontends=htp"));
    assertEquals("nokv: -Dplugins.frontends is \"htp\", expected one of http, resp; did you mean \"http\"?\n",
        unknown.errors());
    assertEquals(2, unknown.code());

    Files.copy(jar, distribution.resolve("plugins/again.jar"));
    var twice = ServerProcess.run(distribution, List.of("serve"));
    assertTrue(twice.errors().startsWith("nokv: two plugins provide a protocol_frontend named \"http\""),
        twice.errors());
    assertEquals(1, twice.errors().lines().count(), twice.errors());
    assertEquals(2, twice.code());
    Files.delete(distribution.resolve("plugins/again.jar"));

    Files.write(jar, new byte[] {'P', 'K'});
    var broken = ServerProcess.run(distribution, List.of("serve"));
    assertTrue(broken.errors().startsWith("nokv: plugin " + jar), broken.errors());
    assertEquals(1, broken.errors().lines().count(), broken.errors());
    assertEquals(2, broken.code());
  }
}

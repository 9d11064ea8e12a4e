package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.testkit.Await;
import nokv.testkit.FaultyProxy;
import nokv.testkit.FreePorts;
import nokv.testkit.Program;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/**
 * Goal: a backup in a bucket is restored key by key. Method: the distribution and a real server on 127.0.0.1, kills of
 * either side, and a proxy that cuts, delays and throttles.
 */
@Tag("extended")
final class BucketIT {
  private static final int VALUE_BYTES = 16 << 10;
  private static final int MIB = Integer.getInteger("nokv.backup_mib", 2048);

  @TempDir
  private Path folder;
  private final List<Process> started = new ArrayList<>();
  private int endpoint;

  @AfterEach
  void killAll() {
    for (Process process : started) process.destroyForcibly().onExit().join();
  }

  private Map<String, String> variables() {
    return SeaweedFs.variables(endpoint, folder.resolve("staging"));
  }

  /** Prepares a command line, in which {@code @} stands for the test's folder and {@code %} for the bucket. */
  private ProcessBuilder command(String line) {
    return ServerProcess.process(ServerProcess.DISTRIBUTION, variables(),
        Stream.of(line.split(" ")).map(word -> word.replace("%", SeaweedFs.BUCKET + "/").replace("@", folder + "/"))
            .toList());
  }

  private String run(String line) throws IOException, InterruptedException {
    return Program.run(command(line)).successfulOutput();
  }

  private Process start(String line) throws IOException {
    started.add(command(line).redirectErrorStream(true).redirectOutput(folder.resolve("output").toFile()).start());
    return started.getLast();
  }

  private String awaitSuccess(Process process) throws IOException, InterruptedException {
    int code = process.waitFor();
    String output = Files.readString(folder.resolve("output"));
    assertEquals(0, code, output);
    return output;
  }

  private SeaweedFs server() throws IOException, InterruptedException {
    var server = new SeaweedFs(folder.resolve("bucket"));
    endpoint = server.port;
    return server;
  }

  private void fill(String store, int mebibytes) {
    var random = new SplittableRandom(1);
    try (KvStore data = NoKV.options().directory(folder.resolve(store)).set("engine.sync", "none").open()) {
      var value = new byte[VALUE_BYTES];
      for (int i = 0; i < mebibytes * ((1 << 20) / VALUE_BYTES); i++) {
        random.nextBytes(value);
        data.put(ByteBuffer.allocate(Integer.BYTES).putInt(i).array(), value);
      }
    }
  }

  private void assertSameKeys(String original, String restored) {
    try (KvStore expected = NoKV.open(folder.resolve(original)); KvStore found = NoKV.open(folder.resolve(restored))) {
      for (ColumnFamily family : List.of(ColumnFamily.DEFAULT, ColumnFamily.REDIS)) {
        assertEquals(expected.count(family, KeyRange.ALL), found.count(family, KeyRange.ALL));
        try (Stream<Entry> entries = expected.stream(family, KeyRange.ALL)) {
          entries.forEach(entry -> assertArrayEquals(entry.value(), found.get(family, entry.key())));
        }
      }
    }
  }

  /** Needs no server. */
  @Tag("slow")
  @Test
  void theDistributionLoadsItsClientAndNamesAnEndpointThatDoesNotAnswer() throws Exception {
    endpoint = FreePorts.free();
    Program.Result result = Program.run(command("backup list %none -Dbackup_s3.retry_for=0s"));
    assertEquals(1, result.code(), result.errors());
    assertTrue(result.errors().contains("s3://backups/none") && result.errors().contains("check backup_s3.endpoint"),
        result.errors());
  }

  @Test
  void theSeriesOfAnEncryptedServerIsRestoredToAMoment() throws Exception {
    String key = "-Dplugins.vfs=encrypted -Dencrypted.master_key=" + "a1".repeat(32);
    try (SeaweedFs _ = server()) {
      long moment;
      try (var node = ServerProcess.start(ServerProcess.DISTRIBUTION, variables(), folder.resolve("data"),
          (key + " -Dbackup_series.interval=200ms -Dbackup_series.keep=1h -Dbackup_series.directory=" + SeaweedFs.BUCKET
              + "/series").split(" "));
          Jedis client = RedisClients.connect(node)) {
        Await.until("the first backup is complete", () -> node.get("/stats").contains("state_of"));
        var large = new byte[9 << 20];
        new SplittableRandom(1).nextBytes(large);
        client.set(new byte[] {'l'}, large);
        client.set("key", "before");
        moment = System.currentTimeMillis() + 5;
        Thread.sleep(10);
        client.set("key", "after");
        var time = Pattern.compile("\"state_of\" ?: ?\"([^\"]+)\"");
        Await.until("the series has the moment", () -> time.matcher(node.get("/stats")).results()
            .anyMatch(found -> Instant.parse(found.group(1)).toEpochMilli() > moment));
        assertEquals(0, node.terminate());
      }
      run("restore %series --at " + moment + " --workdir @restored " + key);
    }
    try (var node = ServerProcess.start(folder.resolve("restored"), key.split(" "));
        Jedis client = RedisClients.connect(node)) {
      assertEquals("before", client.get("key"));
      assertEquals(9 << 20, client.strlen("l"));
    }
  }

  /** Disturbs the network until the process ends. */
  private static void disturb(FaultyProxy proxy, FaultyProxy.Direction requests, Process process)
      throws InterruptedException {
    for (int round = 0; !process.waitFor(3, TimeUnit.SECONDS); round++) {
      switch (round % 4) {
        case 0 -> proxy.cut();
        case 1 -> requests.delay(Duration.ofMillis(200));
        case 2 -> proxy.slowDown(1 << 20);
        default -> proxy.silence();
      }
      Thread.sleep(1000);
      proxy.slowDown(Long.MAX_VALUE);
      proxy.repair();
    }
  }

  @Tag("long")
  @Test
  void aLargeNodeUnderLoadSurvivesKillsOfEitherSideAndABadNetwork() throws Exception {
    fill("data", MIB);
    var requests = new FaultyProxy.Direction();
    try (SeaweedFs server = server();
        var proxy = new FaultyProxy(0, server.port, requests, new FaultyProxy.Direction())) {
      endpoint = proxy.port();
      String timeout = " -Dbackup_s3.timeout=12s";
      try (var node = ServerProcess.start(folder.resolve("data"), "-Dtxn.keep_versions=5h");
          Jedis client = RedisClients.connect(node)) {
        String at = timeout + " -Dtxn.keep_versions=5h -Dmetrics.listen_addr=127.0.0.1:" + node.port("admin");
        try (var load = new ClientThreads()) {
          load.add(() -> client.set("key" + client.incr("count") % 1000, "v" + System.nanoTime()) != null);
          Process first = start("backup --to %full" + at);
          while (server.tables("full") < MIB / 64 / 4) assertFalse(first.waitFor(100, TimeUnit.MILLISECONDS));
          first.destroyForcibly().waitFor();
          assertEquals(2, Program.run(command("restore %full --workdir @early")).code());
          Process second = start("backup --to %full" + at);
          while (server.tables("full") < MIB / 64 / 2) assertFalse(second.waitFor(100, TimeUnit.MILLISECONDS));
          server.kill();
          server.start();
          disturb(proxy, requests, second);
          assertFalse(awaitSuccess(second).contains("continued_from"), "the store has changed");
          load.end("the backup was taken");
        }
        run("backup --after %full --to %later" + at);
        assertEquals(0, node.terminate());
      }
      Process restore = start("restore %full %later --workdir @restored" + timeout);
      disturb(proxy, requests, restore);
      awaitSuccess(restore);
    }
    assertSameKeys("data", "restored");
  }

  @Tag("long")
  @Test
  void aBackupOfMoreThanAThousandObjectsIsComplete() throws Exception {
    fill("data", 80);
    try (SeaweedFs server = server()) {
      run("backup --to %many --workdir @data -Dengine.table_size=64KiB");
      assertTrue(server.tables("many") > 1000, () -> server.tables("many") + " tables");
      run("backup verify %many");
      run("restore %many --workdir @restored");
    }
    assertSameKeys("data", "restored");
  }

  /** Runs a command, and returns the greatest resident memory that it had, in MiB. */
  private long peakMemory(String line) throws IOException, InterruptedException {
    Process process = start(line);
    long peak = 0;
    while (!process.waitFor(50, TimeUnit.MILLISECONDS)) {
      try {
        var found = Pattern.compile("VmHWM:\\s+(\\d+)")
            .matcher(Files.readString(Path.of("/proc", String.valueOf(process.pid()), "status")));
        if (found.find()) peak = Long.parseLong(found.group(1)) >> 10;
      } catch (IOException e) {
        // It has just ended.
      }
    }
    awaitSuccess(process);
    return peak;
  }

  @Tag("long")
  @Test
  void tenTimesTheDataNeedNoMoreMemory() throws Exception {
    fill("small", MIB / 10);
    fill("large", MIB);
    try (SeaweedFs _ = server()) {
      for (String line : List.of("backup --to %SIZE --workdir @SIZE", "restore %SIZE --workdir @SIZE-restored")) {
        long small = peakMemory(line.replace("SIZE", "small"));
        long large = peakMemory(line.replace("SIZE", "large"));
        System.out.println(line + ": " + small + " MiB, at ten times the size " + large + " MiB");
        // The compilers of a JVM that runs longer take some more.
        assertTrue(large < small * 1.25, line);
      }
    }
  }

  @Tag("long")
  @Test
  void aClusterIsRestoredFromABucketToAMoment() throws Exception {
    byte[] key = {'a'};
    try (SeaweedFs _ = server()) {
      long moment;
      try (var cluster = new TestCluster(Files.createDirectory(folder.resolve("old")), 3, false)) {
        cluster.startAll();
        try (KvStore store = NoKV.fromConfig(cluster.file(TestCluster.CLIENT))) {
          String backup = "backup --keep 1d --to %cluster --config " + cluster.file(TestCluster.CLIENT);
          store.put(new byte[] {'z'}, key);
          run(backup);
          moment = store.put(key, key);
          store.delete(key);
          run(backup);
        }
        Await.until("the gateway knows the backup",
            () -> cluster.server("gateway").get("/metrics").matches("(?s).*\nnokv_backup_age_millis \\d.*"));
      }
      try (var cluster = new TestCluster(Files.createDirectory(folder.resolve("new")), 3, false)) {
        cluster.startAll();
        run("restore %cluster --at " + moment + " --config " + cluster.file(TestCluster.CLIENT));
        try (KvStore store = NoKV.fromConfig(cluster.file(TestCluster.CLIENT))) {
          assertEquals(2, store.count(ColumnFamily.DEFAULT, KeyRange.ALL));
        }
      }
    }
  }
}

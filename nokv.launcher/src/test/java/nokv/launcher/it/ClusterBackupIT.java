package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;
import nokv.launcher.InProcessLauncher;
import nokv.runtime.fence.UnfinishedMark;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/**
 * Goal: a full and an incremental backup of a cluster under load have every key as of one timestamp, and can be
 * restored into an embedded store and into a cluster of another shape. Method: the real processes; clients move money
 * between accounts of two regions, so that any mixture of two states has another sum.
 */
@Tag("long")
final class ClusterBackupIT {
  private static final int ACCOUNTS = 500;
  private static final long BALANCE = 1000;
  private static final int FILLERS = 2000;
  private static final int CLIENTS = 4;
  private static final int TIMEOUT_MILLIS = 60_000;

  @TempDir
  Path directory;

  private static byte[] account(int number) {
    return ((number % 2 == 0 ? "a" : "z") + "%05d".formatted(number)).getBytes(StandardCharsets.US_ASCII);
  }

  private static byte[] filler(int number) {
    return ((char) ('b' + number % 24) + "%05d".formatted(number)).getBytes(StandardCharsets.US_ASCII);
  }

  private static void fillAccounts(KvStore store) {
    var batch = new WriteBatch();
    for (int i = 0; i < ACCOUNTS; i++) batch.put(ColumnFamily.DEFAULT, account(i), Codec.LONG.encode(BALANCE));
    store.write(batch);
  }

  private static void fill(KvStore store) {
    fillAccounts(store);
    for (int i = 0; i < FILLERS; i++) {
      byte[] value = new byte[10_000];
      ThreadLocalRandom.current().nextBytes(value);
      store.put(filler(i), value);
    }
  }

  private static boolean transfer(KvStore store) {
    var random = ThreadLocalRandom.current();
    byte[] from = account(random.nextInt(ACCOUNTS));
    byte[] to = account(random.nextInt(ACCOUNTS));
    if (Arrays.equals(from, to)) return true;
    try (var transaction = store.begin()) {
      long amount = random.nextLong(10);
      transaction.put(from, Codec.LONG.encode(Codec.LONG.decode(transaction.get(from)) - amount));
      transaction.put(to, Codec.LONG.encode(Codec.LONG.decode(transaction.get(to)) + amount));
      transaction.commit();
    } catch (ConflictException e) {
      // nothing was written
    }
    return true;
  }

  private static Map<ByteBuffer, ByteBuffer> content(Reader reader) {
    return content(reader, ColumnFamily.DEFAULT);
  }

  private static Map<ByteBuffer, ByteBuffer> content(Reader reader, ColumnFamily family) {
    var content = new TreeMap<ByteBuffer, ByteBuffer>();
    reader.stream(family, KeyRange.ALL)
        .forEach(entry -> content.put(ByteBuffer.wrap(entry.key()), ByteBuffer.wrap(entry.value())));
    return content;
  }

  private static long sum(Reader reader) {
    long sum = 0;
    for (int i = 0; i < ACCOUNTS; i++) sum += Codec.LONG.decode(reader.get(account(i)));
    return sum;
  }

  private static String succeeds(String... command) throws Exception {
    var ended = ServerProcess.run(command);
    assertEquals(0, ended.code(), () -> String.join(" ", command) + ": " + ended.errors() + ended.out());
    return ended.out();
  }

  private static void refused(String reason, String... command) throws Exception {
    var ended = ServerProcess.run(command);
    assertEquals(2, ended.code(), ended.errors());
    assertTrue(ended.errors().contains(reason), ended.errors());
  }

  @Test
  void aClusterUnderLoadIsRestoredIntoAStoreAndIntoAnotherCluster() throws Exception {
    String backup = directory.resolve("backup").toString();
    String changes = directory.resolve("changes").toString();
    Map<ByteBuffer, ByteBuffer> expected = new TreeMap<>();
    try (var machines = new TestCluster(Files.createDirectory(directory.resolve("old")), 3, false)) {
      machines.startAll("-Dtxn.keep_versions=1h");
      String config = machines.file(TestCluster.CLIENT).toString();
      try (KvStore store = NoKV.fromConfig(machines.file(TestCluster.CLIENT));
          var clients = new ClientThreads();
          var redis = new Jedis("127.0.0.1", machines.gatewayPort())) {
        fill(store);
        redis.hset("hash", Map.of("field", "value"));
        redis.aclSetUser("reader", "on", ">secret", "~*", "+@read");
        for (int i = 0; i < CLIENTS; i++) clients.add(() -> transfer(store));
        long begin = System.nanoTime();
        succeeds("backup", "--config", config, "--to", backup, "--rate", "10MiB");
        System.out.printf("backed up in %d ms%n", (System.nanoTime() - begin) / 1_000_000);
        for (int i = 0; i < FILLERS; i += 10) store.delete(filler(i));
        succeeds("backup", "--config", config, "--after", backup, "--to", changes);
        clients.end("two backups were taken");
        var end = Pattern.compile(" to=(\\d+)").matcher(Files.readString(Path.of(changes, "BACKUP")));
        assertTrue(end.find());
        long timestamp = Long.parseLong(end.group(1)) - 1;
        for (ByteBuffer key : content(store).keySet()) {
          var entry = store.getAt(ColumnFamily.DEFAULT, key.array(), timestamp);
          expected.put(key, ByteBuffer.wrap(entry.value()));
        }
        assertEquals(ACCOUNTS + FILLERS - FILLERS / 10, expected.size());
      }
      refused("has data", "restore", backup, "--config", config);
    }
    succeeds("restore", backup, changes, "--workdir", directory.resolve("embedded").toString());
    try (KvStore store = NoKV.open(directory.resolve("embedded"))) {
      assertEquals(ACCOUNTS * BALANCE, sum(store));
      assertEquals(expected, content(store));
    }
    restoreIntoAnotherCluster(List.of(backup, changes), (restored, redis) -> {
      assertEquals(ACCOUNTS * BALANCE, sum(restored));
      assertEquals(expected, content(restored));
      assertEquals("value", redis.hget("hash", "field"));
      redis.aclLoad();
      assertTrue(redis.aclUsers().contains("reader"));
    });
  }

  /** The command is killed after each backup; only its feed keeps the versions until it is started again. */
  @Test
  void aFollowedClusterUnderLoadIsRestoredToTheMomentBeforeAFlushAll() throws Exception {
    String series = directory.resolve("series").toString();
    long moment;
    Map<ByteBuffer, ByteBuffer> accounts;
    Map<ByteBuffer, ByteBuffer> records;
    try (var machines = new TestCluster(Files.createDirectory(directory.resolve("old")), 3, false)) {
      machines.startAll("-Draft.safe_point_interval=1s");
      try (KvStore store = NoKV.fromConfig(machines.file(TestCluster.CLIENT));
          var clients = new ClientThreads();
          var writer = new Jedis("127.0.0.1", machines.gatewayPort(), TIMEOUT_MILLIS);
          var redis = new Jedis("127.0.0.1", machines.gatewayPort(), TIMEOUT_MILLIS)) {
        fillAccounts(store);
        for (int i = 0; i < CLIENTS; i++) clients.add(() -> transfer(store));
        clients.add(() -> writer.hincrBy("counts" + ThreadLocalRandom.current().nextInt(50), "field", 1) > 0);
        redis.set("text", "first");
        follow(machines, series);
        for (int i = 0; i < 200; i++) redis.set("text" + i, "value" + i);
        redis.set("text", "last");
        try (Snapshot state = store.snapshot()) {
          moment = state.timestamp();
          accounts = content(state);
          records = content(state, ColumnFamily.REDIS);
        }
        redis.flushAll();
        redis.set("text", "after the mistake");
        // Longer than raft.client_lease, for which versions are kept anyway.
        Thread.sleep(Duration.ofSeconds(15));
        follow(machines, series);
        clients.end("two backups were taken");
      }
    }
    Consumer<KvStore> check = store -> {
      assertEquals(ACCOUNTS * BALANCE, sum(store));
      assertEquals(accounts, content(store));
      assertEquals(records, content(store, ColumnFamily.REDIS));
    };
    succeeds("restore", series, "--at", "" + moment, "--workdir", directory.resolve("embedded").toString());
    try (KvStore store = NoKV.open(directory.resolve("embedded"))) {
      check.accept(store);
    }
    restoreIntoAnotherCluster(List.of(series, "--at", "" + moment), (restored, redis) -> {
      check.accept(restored);
      assertEquals("last", redis.get("text"));
      for (int i = 0; i < 200; i++) assertEquals("value" + i, redis.get("text" + i));
    });
  }

  /** Runs the command until it has added a backup. */
  private static void follow(TestCluster machines, String series) throws Exception {
    Process process = new ProcessBuilder(ServerProcess.DISTRIBUTION.resolve("bin/nokv-launcher").toString(), "backup",
        "--follow", "--config", machines.file(TestCluster.CLIENT).toString(), "--to", series)
        .redirectError(ProcessBuilder.Redirect.INHERIT).start();
    try (var output = process.inputReader()) {
      String line = output.readLine();
      assertTrue(line != null && line.contains("has every state up to"), line);
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  /** One store and three regions, with other bounds. */
  private void restoreIntoAnotherCluster(List<String> arguments, BiConsumer<KvStore, Jedis> check) throws Exception {
    int store = FreePorts.free();
    int tso = FreePorts.free();
    var regions = new StringBuilder();
    String[] bounds = {"", "c", "x", ""};
    for (int i = 1; i < bounds.length; i++) {
      regions.append(i == 1 ? "" : ",").append("""
          { "id": %d, "start_key": "%s", "end_key": "%s", "epoch": { "version": 1, "conf_version": 1 },
            "peers": [{ "store_id": 7, "peer_id": 10%d }], "leader_store_id": 7 }
          """.formatted(i, bounds[i - 1], bounds[i], i));
    }
    Path file = Files.writeString(directory.resolve("new.json"), """
        { "tso": { "listen_addr": "127.0.0.1:%1$d", "advertise_url": "127.0.0.1:%1$d", "standby_port_offset": 0 },
          "stores": [{ "store_id": 7, "listen_addr": "127.0.0.1:%2$d", "addr": "127.0.0.1:%2$d" }],
          "regions": [%3$s] }
        """.formatted(tso, store, regions));
    try (var cluster = ServerProcess.launch(ServerProcess.DISTRIBUTION, Map.of(),
        List.of("cluster", "--config", file.toString(), "--workdir", directory.resolve("new").toString(),
            "-Dresp.listen_addr=127.0.0.1:" + FreePorts.free(), "-Dmetrics.listen_addr=127.0.0.1:0"))) {
      var command = new ArrayList<>(List.of("restore", "--config", file.toString()));
      command.addAll(arguments);
      succeeds(command.toArray(String[]::new));
      try (KvStore restored = NoKV.fromConfig(file); Jedis redis = RedisClients.connect(cluster)) {
        Await.until("the gateway serves", () -> redis.info("persistence").contains("loading:0"));
        check.accept(restored, redis);
        // As an interrupted restore leaves it.
        restored.put(ColumnFamily.STANDBY, UnfinishedMark.clusterKey(), new byte[0]);
        Await.until("the gateway refuses clients", () -> redis.info("persistence").contains("loading:1"));
        Await.until("a new client is refused", () -> InProcessLauncher.call("count", "--config", file.toString())
            .errors().contains("`restore` has not finished"));
      }
      cluster.terminate();
    }
  }
}

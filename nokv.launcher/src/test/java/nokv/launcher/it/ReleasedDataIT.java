package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Server;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.Archives;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.StreamEntryID;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.XReadGroupParams;
import redis.clients.jedis.resps.StreamEntry;

/**
 * Goal: data stored by a released build are complete in this one. Method: open, repair and restore the directories that
 * each release left (archives in {@code src/test/resources/released}), and read everything in them.
 *
 * <p>To record the archives of another release, see {@code docs/internals/testing.md}.
 */
@Tag("extended")
final class ReleasedDataIT {
  static final Path ARCHIVES = Path.of(System.getProperty("nokv.root", ".."))
      .resolve("nokv.launcher/src/test/resources/released");
  private static final List<String> RELEASES = List.of("382fee0", "8e8f226", "c290f6b", "31ad00e", "17d8e2e",
      "bf414e6", "7b64813", "368caef", "73bfd20");
  /** The property with the name of the release to record; {@link #RELEASE} has the path of its distribution. */
  static final String RECORD = "nokv.record";
  static final String RELEASE = "nokv.release";
  private static final int TIMEOUT_MILLIS = 60_000;
  private static final long YEAR_2100 = 4_102_444_800L;
  /** Enough for a rank index with several partitions, in any build. */
  private static final int MEMBERS = 3000;
  private static final String[] LARGE = {"v".repeat(5_000), "w".repeat(200_000)};

  @TempDir
  Path directory;

  @ParameterizedTest
  @FieldSource("RELEASES")
  void anEmbeddedDirectoryIsComplete(String release) throws Exception {
    Path data = unpack(release, "embedded");
    InProcessLauncher.run("check", "--workdir", data.toString());
    for (int start = 0; start < 2; start++) {
      readAll(release, data);
      readApplication(data);
    }
    InProcessLauncher.run("check", "--workdir", data.toString());
  }

  @ParameterizedTest
  @FieldSource("RELEASES")
  void aDamagedEmbeddedDirectoryIsRepairedWithoutLoss(String release) throws Exception {
    Path data = unpack(release, "embedded");
    try (var files = Files.list(data)) {
      for (Path file : files.filter(each -> each.getFileName().toString().startsWith("MANIFEST-")).toList()) {
        Files.delete(file);
      }
    }
    InProcessLauncher.call("repair", "--workdir", data.toString());
    readAll(release, data);
  }

  @ParameterizedTest
  @FieldSource("RELEASES")
  void aBackupIsRestoredCompletely(String release) throws Exception {
    Path data = directory.resolve("restored");
    InProcessLauncher.run("restore", unpack(release, "backup").toString(), "--workdir", data.toString());
    readAll(release, data);
  }

  @Tag("slow")
  @ParameterizedTest
  @FieldSource("RELEASES")
  void theStoresOfAClusterHaveAllItsData(String release) throws Exception {
    ReleasedCluster.runInProcess(unpack(release, "cluster"), directory,
        (_, port) -> readAndWriteCluster(release, port));
  }

  @Tag("long")
  @ParameterizedTest
  @FieldSource("RELEASES")
  void theCommandClusterStartsWithAllItsData(String release) throws Exception {
    try (var cluster = cluster(ServerProcess.DISTRIBUTION, unpack(release, "cluster"))) {
      readAndWriteCluster(release, cluster.port("resp"));
      cluster.terminate();
    }
  }

  private static void readAndWriteCluster(String release, int port) {
    try (Jedis client = RedisClients.connect(port, TIMEOUT_MILLIS)) {
      readAll(release, client);
      client.set("written", "later");
      assertEquals("later", client.get("written"));
    }
  }

  @Test
  @EnabledIfSystemProperty(named = RECORD, matches = ".+")
  void recordsTheArchivesOfARelease() throws Exception {
    Path release = Path.of(System.getProperty(RELEASE));
    Path data = directory.resolve("embedded");
    try (var server = ServerProcess.start(release, Map.of(), data); Jedis client = RedisClients.connect(server)) {
      writeTables(client);
      server.terminate();
    }
    try (var server = ServerProcess.start(release, Map.of(), data); Jedis client = RedisClients.connect(server)) {
      writeLog(client);
      String admin = "-Dmetrics.listen_addr=127.0.0.1:" + server.port("admin");
      String backup = directory.resolve("backup").toString();
      var ended = ServerProcess.run(release, List.of("backup", "--to", backup, "--workdir", data.toString(), admin));
      assertEquals(0, ended.code(), ended.errors());
      server.kill();
    }
    try (var cluster = cluster(release, directory.resolve("cluster")); Jedis client = RedisClients.connect(cluster)) {
      writeTables(client);
      writeLog(client);
      cluster.terminate();
    }
    for (String name : List.of("embedded", "backup", "cluster")) {
      Archives.pack(directory.resolve(name), ARCHIVES.resolve(System.getProperty(RECORD) + "-" + name + ".zip"));
    }
  }

  private ServerProcess cluster(Path distribution, Path data) throws IOException {
    Path file = ReleasedCluster.file(distribution, directory);
    var cluster = ServerProcess.launch(distribution, Map.of(),
        List.of("cluster", "--config", file.toString(), "--workdir", data.toString(),
            "-Dresp.listen_addr=127.0.0.1:"
                + FreePorts.free(),
            "-Dmetrics.listen_addr=127.0.0.1:0", "-Dengine.wal_segment_size=256KiB"));
    ReleasedCluster.awaitWrites(cluster.port("resp"));
    return cluster;
  }

  // --- the data ---

  private static void writeTables(Jedis client) {
    client.set("small", "before");
    client.set("dropped", "x");
    for (int i = 0; i < LARGE.length; i++) client.set("large" + i, "first");
    for (int i = 0; i < LARGE.length; i++) client.set("large" + i, LARGE[i]);
    client.set("sessions", "kept");
    client.expireAt("sessions", YEAR_2100);
    var fields = new HashMap<String, String>();
    var scores = new HashMap<String, Double>();
    for (int i = 0; i < MEMBERS; i++) {
      fields.put("f" + i, "v" + i);
      scores.put("m" + i, i / 2.0);
    }
    client.hset("hash", fields);
    client.zadd("zset", scores);
    client.sadd("set", fields.keySet().toArray(String[]::new));
    client.rpush("list", fields.values().stream().sorted().toArray(String[]::new));
  }

  private static void writeLog(Jedis client) {
    client.set("small", "after");
    client.del("dropped");
    client.setbit("bits", 100_000, true);
    client.pfadd("visitors", "a", "b", "c");
    client.hdel("hash", "f0");
    client.zrem("zset", "m0");
    client.lpop("list");
    for (int i = 1; i <= 200; i++) client.xadd("stream", new StreamEntryID(i, 0), Map.of("n", "" + i));
    client.xgroupCreate("stream", "readers", new StreamEntryID(0, 0), false);
    var from = Map.of("stream", StreamEntryID.XREADGROUP_UNDELIVERED_ENTRY);
    client.xreadGroup("readers", "one", XReadGroupParams.xReadGroupParams().count(5), from);
    client.functionLoad(
        "#!lua name=lib\nredis.register_function{function_name='two',callback=function() return 2 "
            + "end,flags={'no-writes'}}");
    client.select(3);
    client.set("elsewhere", "3");
    client.hset("small hash", Map.of("a", "1", "b", "2"));
    client.hset("expiring fields", Map.of("a", "1", "b", "2"));
    client.hexpireAt("expiring fields", YEAR_2100, "a");
    client.aclSetUser("ада", "on", ">пароль", "~東京:*", "+get");
    client.select(0);
  }

  private static void readAll(String release, Path data) {
    try (Server server = NoKV.options().directory(data).serve("resp", 0);
        Jedis client = RedisClients.connect(server.port(), TIMEOUT_MILLIS)) {
      readAll(release, client);
    }
  }

  private static void readAll(String release, Jedis client) {
    assertEquals("after", client.get("small"));
    assertEquals(null, client.get("dropped"));
    for (int i = 0; i < LARGE.length; i++) assertEquals(LARGE[i], client.get("large" + i));
    assertEquals("kept", client.get("sessions"));
    assertEquals(YEAR_2100, client.expireTime("sessions"), 1.0);
    assertEquals(MEMBERS - 1, client.hlen("hash"));
    Map<String, String> fields = client.hgetAll("hash");
    for (int i = 1; i < MEMBERS; i++) assertEquals("v" + i, fields.get("f" + i));
    assertEquals(MEMBERS, client.smembers("set").size());
    assertEquals(MEMBERS - 1, client.zcard("zset"));
    assertEquals(MEMBERS - 1, client.zrange("zset", 0, -1).size());
    assertEquals(MEMBERS - 2, client.zrank("zset", "m" + (MEMBERS - 1)));
    assertEquals((MEMBERS - 1) / 2.0, client.zscore("zset", "m" + (MEMBERS - 1)));
    var values = new ArrayList<>(fields.values());
    values.add("v0");
    values.sort(null);
    assertEquals(values.subList(1, MEMBERS), client.lrange("list", 0, -1));
    assertTrue(client.getbit("bits", 100_000));
    assertEquals(1, client.bitcount("bits"));
    assertEquals(3, client.pfcount("visitors"));
    List<StreamEntry> entries = client.xrange("stream", "-", "+");
    assertEquals(200, entries.size());
    assertEquals("200", entries.getLast().getFields().get("n"));
    assertEquals(5, client.xpending("stream", "readers").getTotal());
    assertEquals(2L, client.fcallReadonly("two", List.of(), List.of()));
    client.select(3);
    assertEquals("3", client.get("elsewhere"));
    client.select(0);
    assertEquals(11, client.dbSize());
    // The archives of the first release have no more.
    if (release.equals(RELEASES.getFirst())) return;
    client.select(3);
    for (String key : List.of("small hash", "expiring fields")) {
      assertEquals(Map.of("a", "1", "b", "2"), client.hgetAll(key));
    }
    assertEquals(YEAR_2100, client.hexpireTime("expiring fields", "a").getFirst(), 1.0);
    client.select(0);
    client.auth("ада", "пароль");
    assertEquals(null, client.get("東京:1"));
    assertThrows(JedisException.class, () -> client.get("small"));
    client.auth("default", "");
  }

  /** Writes an application's own data to the same directory the first time, and reads them back the second time. */
  private static void readApplication(Path data) {
    byte[] key = "application".getBytes(StandardCharsets.UTF_8);
    try (KvStore store = NoKV.open(data)) {
      byte[] value = store.get(key);
      if (value != null) assertArrayEquals(key, value);
      store.put(key, key);
    }
  }

  private Path unpack(String release, String name) throws IOException {
    return Archives.unpack(ARCHIVES.resolve(release + "-" + name + ".zip"), directory.resolve(name));
  }
}

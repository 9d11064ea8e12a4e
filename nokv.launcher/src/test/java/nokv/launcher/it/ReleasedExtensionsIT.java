package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.Codec;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.launcher.released.StoredMaps;
import nokv.testkit.Archives;
import nokv.testkit.Await;
import nokv.testkit.Program;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import redis.clients.jedis.Jedis;

/**
 * Goal: the plugins built for the last release run unchanged, and what the extensions of any release have stored is
 * complete. Method: a release's archive has an encrypted store that was killed while its example plugins ran, that
 * store's series as the objects of a bucket, and a store with named maps. The last archive has the plugins' jars too.
 */
@Tag("extended")
final class ReleasedExtensionsIT {
  static final List<String> RELEASES = List.of("31ad00e", "17d8e2e", "bf414e6", "7b64813", "368caef", "73bfd20");
  private static final List<String> EXAMPLES = List.of("frontend-http", "redis-window", "service-counts");
  private static final String KEY = "-Dplugins.vfs=encrypted -Dencrypted.master_key=" + "a1".repeat(32);
  private static final String PLUGINS = "-Dplugins.frontends=resp,http -Dhttp.listen_addr=127.0.0.1:0 "
      + "-Dplugins.services=counts";
  private static final String SERIES = SeaweedFs.BUCKET + "/series";
  private static final String BACKUPS = "-Dbackup_series.interval=1s -Dbackup_series.directory=" + SERIES;
  private static final Pattern STATE_OF = Pattern.compile("\"state_of\" ?: ?\"([^\"]+)\"");
  private static final String SMALL_JSON = "{\"city\":\"Łódź\",\"list\":[1,2.5,null,true]}";
  /** Large enough to be stored in parts. */
  private static final String LARGE_JSON = IntStream.range(0, 1500)
      .mapToObj(i -> "{\"id\":" + i + ",\"name\":\"article " + i + "\"}").collect(Collectors.joining(",", "[", "]"));
  private static final String LARGE_VALUE = "v".repeat(10_000);

  @TempDir
  Path directory;
  @TempDir
  Path scratch;
  private Path distribution = ServerProcess.DISTRIBUTION;
  private final Map<String, String> variables = new HashMap<>();
  private Path plugins;

  @BeforeEach
  void unpackThePluginsOfTheLastRelease() throws IOException {
    plugins = Archives.unpack(archive(RELEASES.getLast()), scratch.resolve("last")).resolve("plugins");
  }

  @ParameterizedTest
  @FieldSource("RELEASES")
  void namedMapsHaveTheirEntriesAndShareNoneWithANewOne(String release) throws Exception {
    Archives.unpack(archive(release), directory);
    try (KvStore store = NoKV.open(directory.resolve("maps"))) {
      StoredMaps.read(store);
      assertEquals(Map.of(), store.map("dropped", Codec.TEXT, Codec.TEXT).asMap());
    }
  }

  /** The second start reads files of both builds. */
  @Tag("slow")
  @ParameterizedTest
  @FieldSource("RELEASES")
  void theLastReleasesPluginsContinueOnAnEncryptedStoreWithJsonAndTheirOwnType(String release) throws Exception {
    Archives.unpack(archive(release), directory);
    for (int start = 1; start <= 2; start++) {
      try (var server = start("data", PLUGINS); Jedis client = RedisClients.connect(server)) {
        readAll(client);
        assertEquals("killed", client.get("last"));
        assertEquals(String.valueOf(start), call(client, "WINDOW.HIT", "new", "3600"));
        assertEquals(new ServerProcess.Reply(200, "Ada"), server.http("GET", "http", "/kv/user:1", null));
        addUser(server, 1 + start);
        assertEquals(0, server.terminate());
      }
    }
    run("check", "data");
  }

  @Tag("slow")
  @ParameterizedTest
  @FieldSource("RELEASES")
  void aSeriesInABucketIsContinuedAndRestored(String release) throws Exception {
    Archives.unpack(archive(release), directory);
    try (SeaweedFs bucket = bucket()) {
      bucket.upload(directory.resolve("bucket"));
      run("restore " + SERIES, "before");
      try (var server = start("data", BACKUPS); Jedis client = RedisClients.connect(server)) {
        client.set("last", "continued");
        awaitBackup(server);
        assertEquals(0, server.terminate());
      }
      run("restore " + SERIES, "after");
    }
    for (var last : Map.of("before", "uploaded", "after", "continued").entrySet()) {
      try (var server = start(last.getKey(), ""); Jedis client = RedisClients.connect(server)) {
        readAll(client);
        assertEquals(last.getValue(), client.get("last"));
      }
    }
  }

  /** The distribution must be in its source tree, where the example plugins are built too. */
  @Test
  @EnabledIfSystemProperty(named = ReleasedDataIT.RECORD, matches = ".+")
  void recordsTheArchiveOfARelease() throws Exception {
    distribution = Path.of(System.getProperty(ReleasedDataIT.RELEASE));
    plugins = Files.createDirectory(directory.resolve("plugins"));
    for (String example : EXAMPLES) {
      String jar = example + "-1.jar";
      Files.copy(distribution.resolve("../../../examples/" + example + "/target/" + jar), plugins.resolve(jar));
    }
    Program.run(Program.jdkTool("java"), "-cp", distribution + "/lib/*",
        "src/test/java/nokv/launcher/released/StoredMaps.java", directory + "/maps").successfulOutput();
    try (SeaweedFs bucket = bucket()) {
      try (var server = start("data", BACKUPS); Jedis client = RedisClients.connect(server)) {
        call(client, "JSON.SET", "small", "$", SMALL_JSON);
        call(client, "JSON.SET", "large", "$", LARGE_JSON.replace("article 700", "to be changed"));
        client.set("value", LARGE_VALUE);
        call(client, "WINDOW.HIT", "window", "3600");
        awaitBackup(server);
        call(client, "JSON.SET", "large", "$[700].name", "\"article 700\"");
        call(client, "WINDOW.HIT", "window", "3600");
        client.persist("window");
        Files.write(directory.resolve("window.dump"), client.dump("window"));
        client.set("last", "uploaded");
        awaitBackup(server);
        server.terminate();
      }
      bucket.download("series", directory.resolve("bucket"));
    }
    try (var server = start("data", PLUGINS); Jedis client = RedisClients.connect(server)) {
      addUser(server, 1);
      client.set("last", "killed");
      server.kill();
    }
    Archives.pack(directory, archive(System.getProperty(ReleasedDataIT.RECORD)));
  }

  private void readAll(Jedis client) throws IOException {
    assertEquals(SMALL_JSON, call(client, "JSON.GET", "small"));
    assertEquals(LARGE_JSON, call(client, "JSON.GET", "large"));
    assertEquals("[1499]", call(client, "JSON.GET", "large", "$[-1].id"));
    assertEquals(LARGE_VALUE, client.get("value"));
    assertEquals("window", client.type("window"));
    // Its events have left the window long ago, so only DUMP shows them.
    client.restore("copy", 0, Files.readAllBytes(directory.resolve("window.dump")));
    assertArrayEquals(client.dump("copy"), client.dump("window"));
    client.del("copy");
  }

  /** Writes through the example frontend, and waits until the example service has counted that. */
  private static void addUser(ServerProcess server, int number) throws IOException {
    assertEquals(204, server.http("PUT", "http", "/kv/user:" + number, Codec.TEXT.encode("Ada")).status());
    Await.result("the write is counted", () -> server.get("/counts"), counts -> counts.contains("\"user\": " + number));
  }

  private static void awaitBackup(ServerProcess server) throws IOException {
    Instant now = Instant.now();
    Await.result("the series has all writes", () -> server.get("/stats"),
        stats -> STATE_OF.matcher(stats).results().anyMatch(found -> Instant.parse(found.group(1)).isAfter(now)));
  }

  private static String call(Jedis client, String command, String... arguments) {
    Object reply = client.sendCommand(() -> Codec.TEXT.encode(command), arguments);
    return reply instanceof byte[] bytes ? Codec.TEXT.decode(bytes) : String.valueOf(reply);
  }

  private SeaweedFs bucket() throws IOException, InterruptedException {
    var bucket = new SeaweedFs(scratch.resolve("bucket"));
    variables.putAll(SeaweedFs.variables(bucket.port, scratch.resolve("staging")));
    return bucket;
  }

  private ServerProcess start(String store, String options) throws IOException {
    variables.put("NOKV_PLUGINS", plugins.toString());
    // Feeds must outlast the age of the archive, and encrypted segments do not compress.
    String all = KEY + " -Dtxn.feed_history=36500d -Dengine.wal_segment_size=256KiB " + options;
    return ServerProcess.start(distribution, variables, directory.resolve(store), all.split(" "));
  }

  private void run(String command, String store) throws IOException, InterruptedException {
    var arguments = new ArrayList<>(List.of((command + " " + KEY).split(" ")));
    arguments.addAll(List.of("--workdir", directory.resolve(store).toString()));
    Program.run(ServerProcess.process(distribution, variables, arguments)).successfulOutput();
  }

  private static Path archive(String release) {
    return ReleasedDataIT.ARCHIVES.resolve(release + "-extensions.zip");
  }
}

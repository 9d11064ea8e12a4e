package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.api.Change;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.ReadOnlyException;
import nokv.api.Server;
import nokv.launcher.InProcessLauncher;
import nokv.launcher.RunningNode;
import nokv.runtime.backup.Backup;
import nokv.spi.NodeConfig;
import nokv.testkit.Archives;
import nokv.testkit.Await;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.StreamEntryID;
import redis.clients.jedis.params.XReadGroupParams;
import redis.clients.jedis.resps.StreamEntry;

/**
 * Goal: whatever followed a store under a release continues in this build, without a gap and without beginning anew.
 * Method: the release's archive has a source with a feed and a consumer group of key changes, its standby, and its
 * series of backups. The source was killed after a write that none of them has seen.
 */
@Tag("extended")
final class ReleasedFollowersIT {
  static final List<String> RELEASES = List.of("c290f6b", "31ad00e", "17d8e2e", "bf414e6", "7b64813", "368caef",
      "73bfd20");
  /** The archives are older than the default, after which feeds end. */
  private static final String HISTORY = "36500d";
  private static final String CHANGES = "__keychanges@0__:user:*";
  private static final int TIMEOUT_MILLIS = 60_000;

  @TempDir
  Path directory;

  @ParameterizedTest
  @FieldSource("RELEASES")
  void aFeedContinuesWhereItWasAcknowledged(String release) throws Exception {
    unpack(release);
    try (KvStore store = source().open(); Feed feed = store.feed("search", ColumnFamily.DEFAULT, KeyRange.ALL)) {
      put(store, "d", "4");
      var keys = new ArrayList<String>();
      Await.until("the new write arrives", () -> {
        for (Change change : feed.next().changes()) keys.add(Codec.TEXT.decode(change.key()));
        return keys.contains("d");
      });
      assertEquals(List.of("b", "c", "d"), keys);
    }
  }

  @ParameterizedTest
  @FieldSource("RELEASES")
  void aGroupOfKeyChangesHasItsPendingAndItsUnreadEntries(String release) throws Exception {
    unpack(release);
    try (Server server = source().serve("resp", 0);
        Jedis client = RedisClients.connect(server.port(), TIMEOUT_MILLIS)) {
      List<StreamEntry> pending = readGroup(client, new StreamEntryID(0, 0));
      assertEquals(List.of("user:a"), keys(pending));
      assertEquals(1, client.xack(CHANGES, "search", pending.getFirst().getID()));
      client.set("user:d", "4");
      var keys = new ArrayList<String>();
      Await.until("the new write arrives", () -> {
        keys.addAll(keys(readGroup(client, StreamEntryID.XREADGROUP_UNDELIVERED_ENTRY)));
        return keys.contains("user:d");
      });
      assertEquals(List.of("user:b", "user:c", "user:d"), keys);
    }
  }

  @ParameterizedTest
  @FieldSource("RELEASES")
  void aStandbyServesItsStateCatchesUpAndIsPromoted(String release) throws Exception {
    unpack(release);
    try (KvStore stopped = NoKV.open(directory.resolve("standby"))) {
      assertEquals("a=1 b=2", content(stopped));
      assertThrows(ReadOnlyException.class, () -> put(stopped, "d", "4"));
    }
    try (var source = new RunningNode(node("source"));
        var standby = new RunningNode(node("standby").with("standby", "source", source.address()))) {
      put(source.store(), "d", "4");
      Await.result("it follows", () -> content(standby.store()), "a=1 b=2 c=3 d=4"::equals);
      InProcessLauncher.run("standby", "promote", "-Dmetrics.listen_addr=" + standby.address());
      put(standby.store(), "e", "5");
      assertTrue(source.store().feeds().stream().noneMatch(feed -> feed.name().startsWith("standby-")));
    }
  }

  @ParameterizedTest
  @FieldSource("RELEASES")
  void aSeriesOfBackupsIsRestoredAndContinued(String release) throws Exception {
    unpack(release);
    assertEquals("a=1 b=2", restored("before", 0));
    try (var source = new RunningNode(node("source"))) {
      long third = source.store().getEntry(ColumnFamily.DEFAULT, Codec.TEXT.encode("c")).version();
      put(source.store(), "d", "4");
      addBackup(ServerProcess.DISTRIBUTION, source.address(), "000003");
      assertEquals("a=1 b=2 c=3 d=4", restored("after", 0));
      assertEquals("a=1 b=2 c=3", restored("between", third));
    }
  }

  @Test
  @EnabledIfSystemProperty(named = ReleasedDataIT.RECORD, matches = ".+")
  void recordsTheArchiveOfARelease() throws Exception {
    Path release = Path.of(System.getProperty(ReleasedDataIT.RELEASE));
    try (var source = ServerProcess.start(release, Map.of(), directory.resolve("source"));
        Jedis client = RedisClients.connect(source)) {
      String address = "127.0.0.1:" + source.port("admin");
      client.xgroupCreate(CHANGES, "search", StreamEntryID.XGROUP_LAST_ENTRY, false);
      write(release, address, client, "a", "1");
      assertEquals(List.of("user:a"), keys(readGroup(client, StreamEntryID.XREADGROUP_UNDELIVERED_ENTRY)));
      run(release, address, "watch", "--feed", "search", "--limit", "1");
      addBackup(release, address, "000001");
      try (var standby = ServerProcess.start(release, Map.of(), directory.resolve("standby"),
          "-Dstandby.source=" + address); Jedis copy = RedisClients.connect(standby)) {
        Await.result("the first copy", () -> standby.get("/health"), health -> health.contains("\"ok\""));
        write(release, address, client, "b", "2");
        Await.until("it follows", () -> copy.exists("user:b"));
        standby.terminate();
      }
      addBackup(release, address, "000002");
      write(release, address, client, "c", "3");
      source.kill();
    }
    Archives.pack(directory, archive(System.getProperty(ReleasedDataIT.RECORD)));
  }

  /** Writes an application's key, then that of a Redis client. */
  private static void write(Path release, String address, Jedis client, String key, String value) throws Exception {
    run(release, address, "put", key, value);
    client.set("user:" + key, value);
  }

  private static void run(Path release, String address, String... command) throws Exception {
    var ended = ServerProcess.run(release,
        Stream.concat(Stream.of(command), Stream.of("-Dmetrics.listen_addr=" + address)).toList());
    assertEquals(0, ended.code(), ended.errors());
  }

  /** Runs {@code backup --follow} until it has written the backup with this number. */
  private void addBackup(Path distribution, String address, String number) throws Exception {
    Path series = directory.resolve("series");
    Process follower = ServerProcess.process(distribution, Map.of(),
        List.of("backup", "--follow", "--to", series.toString(), "-Dmetrics.listen_addr=" + address))
        .redirectErrorStream(true).start();
    try {
      Await.until("backup " + number,
          () -> !follower.isAlive() || Files.exists(series.resolve(number).resolve(Backup.DESCRIPTOR)));
      if (!follower.isAlive()) throw new AssertionError(follower.inputReader().readAllAsString());
    } finally {
      follower.destroy();
      follower.waitFor();
    }
  }

  private String restored(String name, long at) {
    NoKV.restore(directory.resolve(name), List.of(directory.resolve("series")), at);
    try (KvStore store = NoKV.open(directory.resolve(name))) {
      return content(store);
    }
  }

  private static void put(KvStore store, String key, String value) {
    store.put(Codec.TEXT.encode(key), Codec.TEXT.encode(value));
  }

  private static String content(KvStore store) {
    return store.stream(ColumnFamily.DEFAULT, KeyRange.ALL)
        .map(entry -> Codec.TEXT.decode(entry.key()) + "=" + Codec.TEXT.decode(entry.value()))
        .collect(Collectors.joining(" "));
  }

  private static List<StreamEntry> readGroup(Jedis client, StreamEntryID from) {
    var streams = client.xreadGroup("search", "one", XReadGroupParams.xReadGroupParams().block(1000),
        Map.of(CHANGES, from));
    return streams == null ? List.of() : streams.getFirst().getValue();
  }

  private static List<String> keys(List<StreamEntry> entries) {
    return entries.stream().map(entry -> entry.getFields().get("key")).toList();
  }

  private NoKV.OpenOptions source() {
    return NoKV.options().directory(directory.resolve("source")).set("txn.feed_history", HISTORY);
  }

  private NodeConfig node(String name) {
    return NodeConfig.embedded(directory.resolve(name).toString()).with("metrics", "listen_addr", "127.0.0.1:0")
        .with("txn", "feed_history", HISTORY);
  }

  private void unpack(String release) throws IOException {
    Archives.unpack(archive(release), directory);
  }

  private static Path archive(String release) {
    return ReleasedDataIT.ARCHIVES.resolve(release + "-followers.zip");
  }
}

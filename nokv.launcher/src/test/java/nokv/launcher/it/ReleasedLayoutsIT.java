package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Server;
import nokv.launcher.InProcessLauncher;
import nokv.launcher.RunningNode;
import nokv.launcher.it.RedisLayouts.Commands;
import nokv.spi.NodeConfig;
import nokv.testkit.Archives;
import nokv.testkit.Await;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/**
 * Goal: the Redis layouts of both format levels are complete, with their ranks, and can be changed. Method: release
 * 0.6.0 has left an archive for each level, with a node, its backup, its standby and a cluster. The node was killed
 * after a change that its backup and its standby lack. Level 2 continues the stores of level 1, so it has converted
 * keys ("old:") beside those that began there ("new:").
 */
@Tag("extended")
final class ReleasedLayoutsIT {
  private static final String RELEASE = "73bfd20";
  /** The archives are older than the default, after which feeds end. */
  private static final String HISTORY = "36500d";
  private static final String SMALL_LOG = "-Dengine.wal_segment_size=256KiB";
  private static final int TIMEOUT_MILLIS = 60_000;
  // The kinds of records, see docs/reference/formats/redis.md.
  private static final int METADATA = 0;
  private static final int MARK = 11;
  private static final int TREE_NODE = 17;
  private static final int LIST_LEAF = 18;
  private static final int STRING_BODY = 19;

  @TempDir
  Path directory;

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aNodeHasItsKeysBeforeAndAfterTheyAreConverted(int level) throws Exception {
    unpack(level);
    List<RedisLayouts> keys = keys(level, true);
    serve("node", server -> checkAndChange(level, keys, server.store(), server.port()));
    serve("node", server -> {
      try (Jedis client = RedisClients.connect(server.port(), TIMEOUT_MILLIS)) {
        change(keys, client);
        keys.forEach(each -> each.check(client));
      }
      assertLayouts(2, server.store());
    });
    InProcessLauncher.run("check", "--workdir", path("node"));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aBackupIsRestoredCompletely(int level) throws Exception {
    unpack(level);
    InProcessLauncher.run("restore", path("backup"), "--workdir", path("restored"));
    serve("restored", server -> check(level, keys(level, false), server.store(), server.port()));
  }

  @Test
  void aReadOnlyCheckpointFindsRanksByItsMarks() throws Exception {
    unpack(1);
    InProcessLauncher.run("checkpoint", "--name", "old", "--workdir", path("node"), "-Dtxn.feed_history=" + HISTORY);
    try (Server server = NoKV.options().directory(directory.resolve("node/checkpoints/old")).readOnly()
        .serve("resp", 0)) {
      check(1, keys(1, true), server.store(), server.port());
    }
  }

  /** A standby cannot convert a key, so it must find ranks in the layout that it has. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aStandbyServesItsKeysCatchesUpAndIsPromoted(int level) throws Exception {
    unpack(level);
    serve("standby", server -> check(level, keys(level, false), server.store(), server.port()));
    try (var source = new RunningNode(node("node"));
        var standby = new RunningNode(node("standby").with("standby", "source", source.address()))) {
      byte[] key = Codec.TEXT.encode("caught up");
      source.store().put(key, key);
      Await.until("it follows", () -> standby.store().get(key) != null);
      InProcessLauncher.run("standby", "promote", "-Dmetrics.listen_addr=" + standby.address());
    }
    serve("standby", server -> checkAndChange(level, keys(level, true), server.store(), server.port()));
  }

  @Tag("slow")
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aClusterHasItsKeysAndChangesThem(int level) throws Exception {
    unpack(level);
    ReleasedCluster.runInProcess(directory.resolve("cluster"), directory,
        (store, port) -> checkAndChange(level, keys(level, true), store, port));
  }

  /** @param last true = with the last change, which only the node and the cluster have */
  private static List<RedisLayouts> keys(int level, boolean last) {
    int changes = last ? 2 : 1;
    return level == 1
        ? List.of(oldKeys().after(changes))
        : List.of(oldKeys().after(2 + changes), newKeys().after(changes));
  }

  private static RedisLayouts oldKeys() {
    return new RedisLayouts("old:", 1);
  }

  private static RedisLayouts newKeys() {
    return new RedisLayouts("new:", 2);
  }

  private static void check(int level, List<RedisLayouts> keys, KvStore store, int port) {
    assertLayouts(level, store);
    try (Jedis client = RedisClients.connect(port, TIMEOUT_MILLIS)) {
      keys.forEach(each -> each.check(client));
    }
  }

  private static void checkAndChange(int level, List<RedisLayouts> keys, KvStore store, int port) {
    check(level, keys, store, port);
    try (Jedis client = RedisClients.connect(port, TIMEOUT_MILLIS)) {
      change(keys, client);
      keys.forEach(each -> each.check(client));
    }
  }

  private static void change(List<RedisLayouts> keys, Jedis client) {
    keys.forEach(each -> each.change(Commands.to(client)));
  }

  /** Shows that the other checks meet the layouts of this level. */
  private static void assertLayouts(int level, KvStore store) {
    for (String key : List.of("old:zset", "old:set", "old:hash")) {
      assertEquals(level == 1, hasRecord(store, key, MARK), key);
      assertEquals(level == 2, hasRecord(store, key, TREE_NODE), key);
    }
    assertEquals(level == 2, hasRecord(store, "old:replaced string", STRING_BODY));
    assertFalse(hasRecord(store, "old:string", STRING_BODY));
    if (level == 1) assertFalse(hasRecord(store, "old:list", LIST_LEAF));
    if (!hasRecord(store, "new:list", METADATA)) return;
    assertTrue(hasRecord(store, "new:list", LIST_LEAF));
    assertTrue(hasRecord(store, "new:zset", TREE_NODE));
    assertTrue(hasRecord(store, "new:string", STRING_BODY));
  }

  private static boolean hasRecord(KvStore store, String key, int kind) {
    KeyRange records = KeyRange.prefix(Codec.TEXT.encode(key + "\0\1\0" + (char) kind));
    try (Cursor cursor = store.scan(ColumnFamily.REDIS, records, Direction.FORWARD)) {
      return cursor.next();
    }
  }

  private void serve(String name, Consumer<Server> test) {
    try (Server server = NoKV.options().directory(directory.resolve(name)).set("txn.feed_history", HISTORY)
        .serve("resp", 0)) {
      test.accept(server);
    }
  }

  private NodeConfig node(String name) {
    return NodeConfig.embedded(path(name)).with("metrics", "listen_addr", "127.0.0.1:0")
        .with("txn", "feed_history", HISTORY);
  }

  private String path(String name) {
    return directory.resolve(name).toString();
  }

  private void unpack(int level) throws IOException {
    Archives.unpack(archive(level), directory);
  }

  private static Path archive(int level) {
    return ReleasedDataIT.ARCHIVES.resolve(RELEASE + "-level-" + level + ".zip");
  }

  // --- recording ---

  /** Only for this one release. A store that is written to before its first Redis server starts stays at level 1. */
  @Test
  @EnabledIfSystemProperty(named = ReleasedDataIT.RECORD, matches = RELEASE)
  void recordsTheArchivesOfBothLevels(@TempDir Path scratch) throws Exception {
    Path release = Path.of(System.getProperty(ReleasedDataIT.RELEASE));
    for (int level = 1; level <= 2; level++) {
      List<String> begin = level == 1 ? List.of("put", "k", "v") : List.of("format", "raise");
      recordNode(release, level, begin);
      recordCluster(release, level, begin, ReleasedCluster.fileWithoutTso(release, scratch));
      Archives.pack(directory, archive(level));
      Files.move(directory.resolve("backup"), scratch.resolve("backup-" + level));
    }
  }

  private void recordNode(Path release, int level, List<String> begin) throws Exception {
    run(release, begin, "--workdir", path("node"), SMALL_LOG);
    List<RedisLayouts> keys;
    // The stop moves the keys into tables.
    try (var node = ServerProcess.start(release, Map.of(), directory.resolve("node"), SMALL_LOG);
        Jedis client = RedisClients.connect(node)) {
      keys = fill(level, client);
      assertEquals(0, node.terminate());
    }
    try (var node = ServerProcess.start(release, Map.of(), directory.resolve("node"), SMALL_LOG);
        Jedis client = RedisClients.connect(node)) {
      String admin = "127.0.0.1:" + node.port("admin");
      try (var standby = ServerProcess.start(release, Map.of(), directory.resolve("standby"), SMALL_LOG,
          "-Dstandby.source=" + admin); Jedis copy = RedisClients.connect(standby)) {
        Await.result("the first copy", () -> standby.get("/health"), health -> health.contains("\"ok\""));
        change(keys, client);
        client.set("level", "" + level);
        Await.result("it follows", () -> copy.get("level"), ("" + level)::equals);
        keys.forEach(each -> each.check(copy));
        assertEquals(0, standby.terminate());
      }
      run(release, List.of("backup", "--to", path("backup")), "-Dmetrics.listen_addr=" + admin);
      change(keys, client);
      keys.forEach(each -> each.check(client));
      node.kill();
    }
  }

  private void recordCluster(Path release, int level, List<String> begin, Path file) throws Exception {
    var processes = new ArrayList<ServerProcess>();
    try {
      for (int id = 1; id <= 3; id++) {
        processes.add(launch(release, file, "serve", "--store-id", "" + id, "--workdir", path("cluster/store-" + id),
            SMALL_LOG));
      }
      run(release, begin, "--config", file.toString());
      processes.add(launch(release, file, "gateway", "-Dresp.listen_addr=127.0.0.1:0"));
      try (Jedis client = RedisClients.connect(processes.getLast())) {
        List<RedisLayouts> keys = fill(level, client);
        change(keys, client);
        change(keys, client);
        keys.forEach(each -> each.check(client));
      }
      processes.reversed().forEach(ServerProcess::terminate);
    } finally {
      processes.forEach(ServerProcess::close);
    }
  }

  /** Writes the keys that begin at this level, and returns them with the earlier ones. */
  private static List<RedisLayouts> fill(int level, Jedis client) {
    RedisLayouts added = level == 1 ? oldKeys() : newKeys();
    added.fill(Commands.to(client));
    return level == 1 ? List.of(added) : List.of(keys(1, true).getFirst(), added);
  }

  private static ServerProcess launch(Path release, Path file, String... command) throws IOException {
    return ServerProcess.launch(release, Map.of(), Stream.concat(Stream.of(command),
        Stream.of("--config", file.toString(), "-Dmetrics.listen_addr=127.0.0.1:0")).toList());
  }

  private static void run(Path release, List<String> command, String... more) throws Exception {
    var ended = ServerProcess.run(release, Stream.concat(command.stream(), Stream.of(more)).toList());
    assertEquals(0, ended.code(), ended.errors());
  }
}

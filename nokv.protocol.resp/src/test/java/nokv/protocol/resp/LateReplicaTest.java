package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.commands.module.NotesModule;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.protocol.resp.replication.replica.ImportJob;
import nokv.protocol.resp.server.RespFrontend;
import nokv.runtime.backup.RestoredRecords;
import nokv.spi.Options;
import nokv.testkit.Await;
import nokv.testkit.FaultyProxy;
import nokv.testkit.FreePorts;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Goal: a replica, its own replicas and an import end with the data of the primary, however late they get its commands.
 * Method: a random history gives values of all layouts short expiries, changes them, and renews some in time. A proxy
 * holds it back until all short expiries have passed, and the garbage collector runs meanwhile.
 */
@Tag("extended")
final class LateReplicaTest {
  private static final int MAX_TTL_MILLIS = 400;
  private static final int STEPS = 400;
  private static final int DATABASES = 2;
  private static final List<String> NAMES = List.of("a", "b");
  /** Each @ becomes the key and % its sibling, $ an element, ~ a short time to live, ! a far expiry. */
  private static final List<String> ON_ANY_KEY = List.of("PEXPIRE @ ~", "PEXPIRE @ ~", "PEXPIREAT @ !", "PERSIST @",
      "PEXPIREAT @ ! GT", "RENAME @ %", "COPY @ % REPLACE", "MOVE @ 0", "MOVE @ 1", "RESTORE", "RESTORE",
      "MULTI;PEXPIRE @ ~;RENAME @ %;PEXPIREAT % !;EXEC",
      "EVAL \"redis.call('PEXPIRE', KEYS[1], ARGV[1]) redis.call('COPY', KEYS[1], KEYS[2], 'REPLACE')\" 2 @ % ~");
  /** HPERSIST names one field: with several, Redis also sends its replicas those that it has found expired. */
  private static final List<String> ON_HASHES = List.of("HPEXPIRE @ ~ FIELDS 2 $ $", "HPEXPIRE @ ~ FIELDS 3 $ $ $",
      "HPEXPIREAT @ ! FIELDS 2 $ $", "HPEXPIREAT @ ! GT FIELDS 1 $", "HPERSIST @ FIELDS 1 $", "HINCRBY @ $ 3",
      "HINCRBYFLOAT @ $ 2", "HSET @ $ 7 $ 8", "HSETNX @ $ 9", "HDEL @ $", "HGETDEL @ FIELDS 1 $",
      "HGETEX @ PX ~ FIELDS 1 $", "HGETEX @ PERSIST FIELDS 1 $", "HSETEX @ PX ~ FIELDS 2 $ 1 $ 2",
      "HSETEX @ FXX KEEPTTL FIELDS 1 $ 5", "EXPIRE ALL FIELDS",
      "MULTI;HPEXPIRE @ ~ FIELDS 1 $;HINCRBY @ $ 1;HPERSIST @ FIELDS 1 $;EXEC",
      "EVAL \"redis.call('HINCRBY', KEYS[1], ARGV[1], 1) redis.call('HPEXPIREAT', KEYS[1], ARGV[2], 'FIELDS', 1, "
          + "ARGV[1])\" 1 @ $ !");
  private static final Map<Type, List<String>> ON_TYPES = Map.of(
      Type.STRING, List.of("APPEND @ z", "SETRANGE @ 3 y", "SET @ v KEEPTTL", "SET @ w XX PX ~", "GETEX @ PERSIST"),
      Type.LIST, List.of("RPUSHX @ $", "LPOP @", "LSET @ 0 $", "LMOVE @ % LEFT RIGHT"),
      Type.SET, List.of("SADD @ new", "SPOP @", "SMOVE @ % $", "SUNIONSTORE % @ %"),
      Type.ZSET, List.of("ZINCRBY @ 2 $", "ZPOPMIN @", "ZADD @ XX 5 $", "ZUNIONSTORE % 2 @ %"),
      Type.HASH, ON_HASHES,
      Type.STREAM, List.of("XADD @ NOMKSTREAM MAXLEN 30 * f v", "XREADGROUP GROUP group other COUNT 2 STREAMS @ >",
          "XAUTOCLAIM @ group third 1 0 COUNT 2", "XACK @ group 1-1 2-1"),
      Type.MODULE, List.of("NOTE.PUT @ $ 1", "NOTE.REMOVE @ $", "NOTE.TITLE @ ~"));
  private static final Pattern PLACEHOLDER = Pattern.compile("[@%$~!]");

  enum Form {
    NODE, GATEWAY
  }

  @TempDir
  Path directory;
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();
  private long seed;
  private SplittableRandom random;
  private List<Layout> layouts;
  private RawClient primary;

  @AfterEach
  void closeAll() throws Exception {
    while (!opened.isEmpty()) opened.pop().close();
  }

  @ParameterizedTest
  @EnumSource
  void aLateReplicaOfRedisLosesNothing(Form form) throws Exception {
    begin(Long.getLong("nokv.seed", form.ordinal()), false);
    followLate(startRedis("no"), form, true);
  }

  /** NoKV sends the effects of commands, and has a module. */
  @Test
  void aLateReplicaOfNoKvLosesNothing() throws Exception {
    begin(Long.getLong("nokv.seed", 3), true);
    TestServer server = closeLater(serve(newStore(), Form.NODE));
    primary = closeLater(server.client());
    followLate(port(server), Form.NODE, false);
  }

  @Tag("long")
  @ParameterizedTest
  @EnumSource
  void aLateReplicaOfRedisLosesNothingForManySeeds(Form form) {
    LongRun.forSeeds(20, each -> {
      begin(each, false);
      followLate(startRedis("no"), form, true);
      closeAll();
    });
  }

  @Test
  void anOldAppendOnlyFileLosesNothing() throws Exception {
    begin(Long.getLong("nokv.seed", 4), false);
    startRedis("yes");
    writeHistory();
    outlastExpiries();
    TestServer server = closeLater(serve(newStore(), Form.NODE));
    var arguments = Options.parse("import", ImportJob.command(context -> Map.of()).options(),
        Map.of("rdb", directory.resolve("appendonlydir").toString()));
    var result = RedisReplication.of(server.frontend()).importJob().run(arguments, (done, total) -> {});
    assertEquals(Map.of(), result.get("left_out"), "seed " + seed);
    assertSameData(server, "the import", false);
  }

  private void begin(long chosen, boolean withModule) {
    seed = chosen;
    random = new SplittableRandom(seed);
    layouts = Stream.of(Layout.values()).filter(each -> withModule || each.type != Type.MODULE).toList();
  }

  /** While the replica is late for the second time, it restarts, and its own replica gets a new copy. */
  private void followLate(int primaryPort, Form form, boolean fromRedis) throws Exception {
    FaultyProxy link = closeLater(new FaultyProxy(primaryPort));
    KvStore store = newStore();
    TestServer replica = serve(store, form);
    TestServer last = closeLater(serve(newStore(), Form.NODE));
    try {
      writeHistory();
      follow(replica, link.port(), "first");
      follow(last, port(replica), "second");
      for (int round = 0; round < 2; round++) {
        writeHistory();
        catchUp(replica);
        link.block();
        writeHistory();
        outlastExpiries();
        assertCountsNoExpiredKey(replica);
        collectGarbage(replica);
        if (round == 1) {
          replica.close();
          replica = serve(store, form);
          follow(last, port(replica), "second");
        }
        link.repair();
        catchUp(replica, last);
        assertSameData(replica, "the replica in round " + round, !fromRedis);
        assertSameData(last, "its replica in round " + round, true);
        try (var client = last.client()) {
          assertEquals(":2\r\n", client.call("EXISTS first second"), "a full resync in round " + round);
        }
      }
      try (var client = replica.client()) {
        client.call("REPLICAOF NO ONE");
      }
      Await.until("the replication has ended",
          () -> store.get(ColumnFamily.REDIS_SYSTEM, RestoredRecords.replicaKey()) == null);
      collectGarbage(replica);
      assertSameData(replica, "the promoted replica", false);
      assertSameData(last, "the replica of the promoted one", true);
      assertEquals(0, countKeptFields(store), "seed " + seed);
    } finally {
      replica.close();
    }
  }

  /** The replica still stores them. A count is new in each script, and may be read within its first millisecond. */
  private static void assertCountsNoExpiredKey(TestServer replica) throws IOException {
    try (var client = replica.client()) {
      String exact = client.call("DBSIZE EXACT");
      for (int i = 0; i < 20; i++) assertEquals(exact, client.call("EVAL \"return redis.call('dbsize')\" 0"));
    }
  }

  // ---- the history

  private void writeHistory() throws IOException {
    List<Layout> hashes = layouts.stream().filter(each -> each.type == Type.HASH).toList();
    for (int step = 0; step < STEPS; step++) {
      // Hashes have the most ways to expire.
      Layout layout = pick(random.nextBoolean() ? hashes : layouts);
      if (layout.isCostly() && random.nextInt(3) > 0) continue;
      int name = random.nextInt(NAMES.size());
      String key = layout + NAMES.get(name);
      String sibling = layout + NAMES.get(1 - name);
      primary.call("SELECT " + (random.nextInt(4) == 0 ? 1 : 0));
      if (primary.call("EXISTS " + key).equals(":0\r\n")) for (String each : layout.create(key)) primary.call(each);
      List<String> elements = layout.elements('a', Math.min(layout.size, 4));
      String form = pick(random.nextInt(3) == 0 ? ON_ANY_KEY : ON_TYPES.get(layout.type));
      if (form.equals("RESTORE")) {
        restore(key, sibling);
      } else if (form.equals("EXPIRE ALL FIELDS")) {
        if (!layout.isCostly()) primary.call("HPEXPIRE " + key + " " + shortTtl() + Layout.fields(layout.elements()));
      } else {
        for (String command : form.split(";", -1)) {
          primary.call(PLACEHOLDER.matcher(command).replaceAll(found -> switch (found.group()) {
            case "@" -> key;
            case "%" -> sibling;
            case "$" -> pick(elements);
            case "~" -> shortTtl();
            default -> Long.toString(Layout.FAR + random.nextInt(1000));
          }));
        }
      }
    }
  }

  private void restore(String key, String target) throws IOException {
    String ttl = shortTtl();
    String dump = primary.call("DUMP " + key);
    if (dump.equals("$-1\r\n")) return;
    primary.command(Stream.of("RESTORE", target, ttl, dump.substring(dump.indexOf('\n') + 1, dump.length() - 2),
        "REPLACE").map(word -> word.getBytes(StandardCharsets.ISO_8859_1)).toList());
    assertEquals("+OK\r\n", primary.reply());
  }

  private String shortTtl() {
    return Integer.toString(random.nextInt(5) == 0 ? 1 + random.nextInt(10) : 1 + random.nextInt(MAX_TTL_MILLIS));
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private static void outlastExpiries() throws InterruptedException {
    Thread.sleep(MAX_TTL_MILLIS + 50);
  }

  // ---- the data

  /** @param waits true for a replica of NoKV, which sends the expiries of fields some time after its snapshot */
  private void assertSameData(TestServer server, String who, boolean waits) throws IOException {
    Map<String, String> expected = data(primary, false);
    try (var client = server.client()) {
      String goal = who + " has the primary's data, seed " + seed;
      assertEquals(List.of(), Await.result(goal, () -> differences(expected, data(client, true)),
          found -> found.isEmpty() || !waits), goal);
      String info = client.call("INFO replication");
      assertFalse(info.contains("master_link_status:down"), who + ", seed " + seed + ": " + info);
    }
  }

  private static List<String> differences(Map<String, String> expected, Map<String, String> actual) {
    var names = new TreeSet<>(expected.keySet());
    names.addAll(actual.keySet());
    return names.stream().filter(name -> !Objects.equals(expected.get(name), actual.get(name))).limit(10)
        .map(name -> shorten(name) + ": " + shorten(actual.get(name)) + " for " + shorten(expected.get(name))).toList();
  }

  private static String shorten(String text) {
    return text == null || text.length() < 100 ? text : text.substring(0, 100) + "…";
  }

  /** @param checksSizes false for a Redis, whose HLEN counts expired fields for a while */
  private Map<String, String> data(RawClient server, boolean checksSizes) throws IOException {
    var data = new TreeMap<String, String>();
    for (int database = 0; database < DATABASES; database++) {
      server.call("SELECT " + database);
      for (Layout layout : layouts) {
        for (String name : NAMES) {
          String key = layout + name;
          String where = database + " " + key;
          if (layout.type == Type.HASH && !addFields(server, key, where, data, checksSizes)) continue;
          data.put(where + " expires", server.call("PEXPIRETIME " + key));
          data.put(where, switch (layout.type) {
            case STRING -> server.call("GET " + key);
            case LIST -> server.call("LRANGE " + key + " 0 -1");
            case SET -> new TreeSet<>(strings(server.call("SMEMBERS " + key))).toString();
            case ZSET -> server.call("ZRANGE " + key + " 0 -1 WITHSCORES");
            case HASH -> "hash";
            case STREAM -> server.call("XRANGE " + key + " - +")
                + strings(server.call("XPENDING " + key + " group - + 999"));
            case MODULE -> server.call("NOTE.SHOW " + key);
          });
        }
      }
    }
    return data;
  }

  /** Returns false if the hash has no fields. */
  private boolean addFields(RawClient server, String key, String where, Map<String, String> data, boolean checksSize)
      throws IOException {
    List<String> pairs = strings(server.call("HGETALL " + key));
    var fields = new ArrayList<String>();
    for (int i = 0; i < pairs.size(); i += 2) fields.add(pairs.get(i));
    if (checksSize) assertEquals(":" + fields.size() + "\r\n", server.call("HLEN " + key), where + ", seed " + seed);
    if (fields.isEmpty()) return false;
    List<String> expiries = server.call("HPEXPIRETIME " + key + Layout.fields(fields)).lines().skip(1).toList();
    for (int i = 0; i < fields.size(); i++) {
      data.put(where + " " + fields.get(i), pairs.get(2 * i + 1) + expiries.get(i));
    }
    return true;
  }

  /** Returns the strings of a reply, without its numbers and errors. */
  private static List<String> strings(String reply) {
    return reply.lines().filter(line -> "*$:-".indexOf(line.charAt(0)) < 0).toList();
  }

  private static long countKeptFields(KvStore store) {
    long count = 0;
    try (Cursor cursor = store.scan(ColumnFamily.REDIS, KeyRange.ALL, Direction.FORWARD)) {
      while (cursor.next()) {
        if (RedisKey.kind(cursor.key(), RedisKey.terminator(cursor.key())) == ElementKind.KEPT_FIELD) count++;
      }
    }
    return count;
  }

  // ---- the servers

  private <T extends AutoCloseable> T closeLater(T resource) {
    opened.push(resource);
    return resource;
  }

  private int startRedis(String appendOnly) throws IOException {
    String program = System.getenv().getOrDefault("NOKV_REDIS_SERVER", "");
    assumeTrue(!program.isEmpty(), "needs redis-server 8.8 in NOKV_REDIS_SERVER");
    int port = FreePorts.free();
    Path log = directory.resolve("log");
    Process redis = new ProcessBuilder(program, "--port", "" + port, "--bind", "127.0.0.1", "--save", "", "--dir",
        directory.toString(), "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "128mb", "--appendonly",
        appendOnly, "--auto-aof-rewrite-percentage", "0", "--appendfsync", "no").redirectErrorStream(true)
        .redirectOutput(log.toFile()).start();
    opened.push(() -> redis.destroyForcibly().waitFor());
    Await.until("Redis starts", () -> Files.readString(log).contains("Ready to accept"));
    primary = closeLater(new RawClient(new InetSocketAddress("127.0.0.1", port)));
    return port;
  }

  private KvStore newStore() {
    return closeLater(NoKV.options().vfs("mem").set("engine.sync", "none").open());
  }

  private static TestServer serve(KvStore store, Form form) throws IOException {
    TestServer server = TestServer.withModule(store, form == Form.GATEWAY, new NotesModule());
    try (var client = server.client()) {
      client.call("CONFIG SET repl-diskless-sync-delay 0 repl-backlog-size 64mb");
    }
    return server;
  }

  private static int port(TestServer server) {
    return ((InetSocketAddress) server.address()).getPort();
  }

  /** @param witness a key that only another snapshot deletes, which would hide a loss */
  private static void follow(TestServer replica, int port, String witness) throws IOException {
    try (var client = replica.client()) {
      client.call("REPLICAOF NO ONE");
      client.call("REPLICAOF 127.0.0.1 " + port);
      Await.result("the link is up", () -> client.call("INFO replication"),
          info -> info.contains("master_port:" + port) && info.contains("master_link_status:up"));
      client.call("CONFIG SET replica-read-only no");
      assertEquals("+OK\r\n", client.call("SET " + witness + " 1"));
    }
  }

  /** Waits until the replicas have all that the primary has written. */
  private void catchUp(TestServer... replicas) throws IOException {
    primary.call("SELECT 0");
    primary.call("INCR mark");
    String mark = primary.call("GET mark");
    for (TestServer replica : replicas) {
      try (var client = replica.client()) {
        Await.result("the replica is current, seed " + seed, () -> client.call("GET mark"), mark::equals);
      }
    }
  }

  /** Ends the current pass, and runs a whole one. */
  private static void collectGarbage(TestServer server) {
    var collector = ((RespFrontend) server.frontend()).collector();
    for (int passes = 0; passes < 2;) if (!collector.step()) passes++;
  }
}

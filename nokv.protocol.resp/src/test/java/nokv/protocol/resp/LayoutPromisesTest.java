package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.module.NotesModule;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.record.StringBody;
import nokv.protocol.resp.commands.type.hash.RedisHash;
import nokv.protocol.resp.server.RespFrontend;
import nokv.spi.Clock;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: every layout keeps every promise. Method: a table, whose rows are in {@link Layout} and whose columns are the
 * tests. Each also runs on values that have the {@link OldLayouts}.
 */
@Tag("extended")
final class LayoutPromisesTest {
  private static final String KEY = "k";
  /** Every way to end the value of k. Their sources are created by {@link #createSources}. */
  private static final List<String> REPLACEMENTS = List.of("SET k v", "SET k v XX", "SET k v PXAT " + (Layout.FAR + 1),
      "SET k v PXAT 1", "SET k v KEEPTTL", "SET k " + "v".repeat(140_000), "SETEX k 99999 v", "MSET k v other v",
      "MSETEX 1 k v KEEPTTL", "MSETEX 1 k v PXAT 1", "PEXPIREAT k 1", "UNLINK k", "COPY string k REPLACE",
      "COPY list k REPLACE", "COPY set k REPLACE", "COPY hash k REPLACE", "COPY stream k REPLACE",
      "COPY note k REPLACE", "COPY zset spare;RENAME spare k", "RESTORE k 0 @ REPLACE",
      "RESTORE k 1 @ REPLACE ABSTTL", "SUNIONSTORE k set", "SINTERSTORE k set absent", "SDIFFSTORE k set",
      "ZUNIONSTORE k 2 zset set", "ZINTERSTORE k 2 zset absent", "ZRANGESTORE k zset 0 -1", "SORT set ALPHA STORE k",
      "SORT absent STORE k", "GEOSEARCHSTORE k zset FROMLONLAT 0 0 BYRADIUS 30000 km", "BITOP NOT k string",
      "BITOP OR k absent");
  /** A costly row gets one in so many cases of a column, and others with each setup. */
  private static final int COSTLY_SHARE = LongRun.choose(11, 1);

  private enum Level {
    OLD, NEWEST
  }

  private record Setup(Level level, boolean gateway) {}

  private final NodeOnMemory disk = new NodeOnMemory(config -> config.with("engine", "sync", "none"));
  private Setup setup;
  private TestServer server;
  private RawClient client;

  static Stream<Setup> setups() {
    return Stream.of(Level.values()).flatMap(level -> Stream.of(new Setup(level, false), new Setup(level, true)))
        .filter(each -> LongRun.choose(each.gateway == (each.level == Level.OLD), true));
  }

  // The columns

  @ParameterizedTest
  @MethodSource("setups")
  void aFullDiskAcceptsEveryRemoval(Setup with) throws IOException {
    start(with);
    forEachRow(row -> {
      for (int i = 0; i < removals(row, "").size(); i++) run(row.create(row + ":" + i));
    });
    run(List.of("RPUSH large " + "v".repeat(20_000), "HSET small a 1 b 2 c 3 d 4"));
    restartOnFullDisk();
    forEachRow(row -> {
      for (int i = 0; i < removals(row, "").size(); i++) {
        String key = row + ":" + i;
        String removal = removals(row, key).get(i);
        long version = version(key);
        // Consumers also take jobs with a transaction or a script that writes a little.
        run(i % 2 == 0 ? List.of(removal) : List.of("MULTI", removal, "SET lock 1", "EXEC"));
        assertNotEquals(version, version(key), shorten(removal));
      }
      assertTrue(client.call(row.create("more").getFirst()).startsWith("-MISCONF"));
    });
    for (String removal : List.of("HEXPIRE small 0 FIELDS 1 a", "HPEXPIREAT small 1 FIELDS 1 b",
        "HGETEX small PXAT 1 FIELDS 1 c")) {
      run(List.of(removal));
    }
    assertEquals(":1\r\n", client.call("HLEN small"));
    assertTrue(client.call("HEXPIRE small 100 FIELDS 1 d").startsWith("-MISCONF"), "a lifetime adds data");
    assertTrue(client.call("LMOVE large taken LEFT LEFT").startsWith("-MISCONF"), "a move that adds much");
  }

  @ParameterizedTest
  @MethodSource("setups")
  void theCollectorFreesExpiredValuesOnAFullDiskBehindAnUnreadableKey(Setup with) throws IOException {
    start(with);
    byte[] unreadable = metadataKey("0");
    server.store().put(ColumnFamily.REDIS, unreadable, new byte[] {99, 99});
    server.store().put(ColumnFamily.REDIS,
        RedisKey.element(unreadable, new byte[18], ElementKind.SET_MEMBER, unreadable),
        unreadable);
    forEachRow(row -> run(row.create(row.name())));
    forEachRow(row -> {
      if (row.hasExpiringFields()) {
        run(List.of("HSET " + row + " lasting 1", "HPEXPIRE " + row + " 20" + Layout.fields(row.elements())));
      } else {
        run(List.of("PEXPIRE " + row + " 20"));
      }
    });
    long expiry = server.store().now() + 20;
    restartOnFullDisk();
    Await.until("all has expired", () -> server.store().now() > expiry);
    var collector = ((RespFrontend) server.frontend()).collector();
    for (int passes = 0; passes < 2;) if (!collector.step()) passes++;
    forEachRow(row -> assertTrue(records(row.name()).size() <= (row.hasExpiringFields() ? 2 : 0)));
    assertEquals(2, records("0").size());
  }

  /** Method: the limit has room for the values of one round, but not of two. */
  @ParameterizedTest
  @MethodSource("setups")
  void endedValuesDoNotCountForMaxmemory(Setup with) throws IOException {
    start(with);
    run(List.of("SET bystander 1"));
    List<String> endings = List.of("SET # done", "DEL #", "PEXPIRE # 1", "SET # v PXAT 1", "COPY bystander # REPLACE");
    forEachRow(row -> {
      int copies = row.isCostly()
          ? 1
          : Math.clamp(20_000 / row.create("").stream().mapToInt(String::length).sum(), 1, 8);
      for (int i = 0; i < copies; i++) run(row.create("first" + i));
      long bytes = storedBytes();
      for (int i = 0; i < copies; i++) run(List.of("DEL first" + i));
      run(List.of("CONFIG SET maxmemory " + (2048 + bytes * 3 / 2) + " maxmemory-policy "
          + ((row.ordinal() + with.level.ordinal()) % 2 == 0 ? "allkeys-random" : "noeviction")));
      Await.until("the data are measured", () -> client.info("dataset_measured") == 1);
      for (int round = 0; round <= endings.size(); round++) {
        if (round > 1 && isSkipped(row, round)) continue;
        for (int i = 0; i < copies; i++) run(row.create(round + ":" + i));
        assertEquals(0, client.info("evicted_keys"), "round " + round);
        for (int i = 0; i < copies; i++) {
          String key = round + ":" + i;
          run(List.of(endings.get(round % endings.size()).replace("#", key)));
          if (round == 0) assertFalse(records(key).stream().anyMatch(each -> StringBody.isKey(each.key())), "body");
          if (round == 2) Await.until("it has expired", () -> client.call("EXISTS " + key).equals(":0\r\n"));
        }
        if (round == 0) Await.until("the estimate falls", () -> client.info("used_memory_dataset") < 1024 + bytes / 4);
      }
      run(List.of("CONFIG SET maxmemory 0", "FLUSHALL", "SET bystander 1"));
    });
  }

  /**
   * Method: the result must equal that of replacing a short string. Half of the values are created by the transaction
   * that replaces them, which then creates one of the same layout with other elements.
   */
  @ParameterizedTest
  @MethodSource("setups")
  void aValueInheritsNothingFromTheOneThatItReplaces(Setup with) throws IOException {
    start(with);
    String dump = createSources();
    var expected = new ArrayList<String>();
    for (String replacement : REPLACEMENTS) {
      run(List.of("SET k old"));
      replace(replacement, dump);
      expected.add(describe(KEY));
    }
    forEachRow(row -> run(row.create(row.name())));
    if (with.level == Level.OLD) server.ageValues();
    forEachRow(row -> {
      List<String> again = row.create(KEY, row.elements('b', row.size));
      run(List.of("DEL k"));
      run(again);
      String created = describe(KEY);
      for (int i = 0; i < REPLACEMENTS.size(); i++) {
        if (isSkipped(row, i)) continue;
        String replacement = REPLACEMENTS.get(i);
        run(List.of("COPY " + row + " k REPLACE"));
        replace(replacement, dump);
        assertEquals(expected.get(i), describe(KEY), shorten(replacement));
        run(List.of("DEL k", "MULTI"));
        run(row.create(KEY));
        replace(replacement, dump);
        run(List.of("DEL k"));
        run(again);
        run(List.of("EXEC"));
        assertEquals(created, describe(KEY), "after " + shorten(replacement));
      }
    });
  }

  /** Method: one list is so long, and its key too, that the deletes of a quarter are a large command. */
  @ParameterizedTest
  @MethodSource("setups")
  void aRemovalDoesNotWriteTheRestAgain(Setup with) throws IOException {
    start(with);
    forEachRow(row -> {
      boolean huge = row == Layout.LIST_OF_LEAVES && with.level == Level.NEWEST;
      List<String> elements = row.elements('a', huge ? 100_000 : row.size);
      String key = huge ? KEY.repeat(200) : KEY;
      List<String> removals = row.removals(key, elements.subList(0, Math.ceilDiv(elements.size(), 4)));
      for (int i = 0; i < removals.size(); i++) {
        if (huge ? i != 2 : isSkipped(row, i)) continue;
        for (int from = 0; from < elements.size(); from += 5000) {
          run(row.create(key, elements.subList(from, Math.min(elements.size(), from + 5000))));
        }
        if (with.level == Level.OLD) server.ageValues();
        long stored = records(key).stream().mapToLong(each -> 32 + each.key().length + each.value().length).sum();
        long before = logBytes();
        run(List.of(removals.get(i)));
        long written = logBytes() - before;
        long moved = removals.get(i).contains("MOVE") ? elements.getFirst().length() : 0;
        assertTrue(written < 4096 + moved + stored / 2,
            shorten(removals.get(i)) + " wrote " + written + " of " + stored);
        run(List.of("DEL " + key + " k:taken"));
      }
    });
  }

  @ParameterizedTest
  @MethodSource("setups")
  void commandsOfOtherTypesReadTheElements(Setup with) throws IOException {
    start(with);
    run(List.of("RPUSH one 1"));
    forEachRow(row -> run(row.create(row + ":1")));
    if (with.level == Level.OLD) server.ageValues();
    forEachRow(row -> {
      String key = row + ":1";
      List<String> all = row.elements();
      String last = all.getLast();
      String sorted = "SORT_RO copy ALPHA";
      Map<String, List<String>> reads = switch (row.type) {
        case STRING -> Map.of("SORT_RO one GET " + row + ":*", List.of(String.join("", all)),
            "BITOP OR copy " + key + ";GET copy", List.of(String.join("", all)),
            "SET copy " + last.substring(0, 7) + ";LCS copy " + key + " LEN", List.of(":7"),
            "SORT_RO one BY " + row + ":* ALPHA", List.of("1"));
        case HASH -> Map.of("SORT_RO one GET " + row + ":*->" + last, List.of("" + Layout.number(last)),
            "SORT_RO one BY " + row + ":*->" + last, List.of("1"));
        case LIST -> Map.of("SORT_RO " + key + " ALPHA", all, "SORT " + key + " BY nosort STORE copy;" + sorted, all);
        case SET, ZSET -> Map.of("SORT " + key + " ALPHA STORE copy;" + sorted, all,
            "ZUNIONSTORE copy 1 " + key + ";" + sorted, all, "ZDIFFSTORE copy 2 " + key + " absent;" + sorted, all,
            "ZADD copy 1 " + last + ";ZINTER 2 copy " + key, List.of(last),
            "ZADD copy 1 " + last + " 2 z;ZDIFF 2 copy " + key, List.of("z"),
            "ZADD copy 1 " + last + ";ZINTERCARD 2 " + key + " copy", List.of(":1"));
        case STREAM, MODULE -> Map.of();
      };
      for (var read : reads.entrySet()) {
        run(List.of("DEL copy"));
        List<String> lines = run(List.of(read.getKey().split(";"))).lines()
            .filter(line -> !line.startsWith("$") && !line.startsWith("*")).toList();
        assertTrue(read.getValue().equals(lines), shorten(read.getKey()) + ": " + shorten(lines.toString()));
      }
      run(List.of("DEL copy"));
      replace("RESTORE copy 0 @;RENAME copy moved;MOVE moved 1;SELECT 1;COPY moved copy DB 0;DEL moved;SELECT 0",
          dump(key));
      assertEquals(describe(key), describe("copy"));
    });
    String digest = run(List.of("DEBUG DIGEST"));
    assertEquals(digest, run(List.of("SWAPDB 0 1", "SWAPDB 1 0", "DEBUG DIGEST")));
  }

  @ParameterizedTest
  @ValueSource(strings = {"LMOVE k taken LEFT RIGHT", "LMOVE k k LEFT RIGHT", "RPOP k", "LTRIM k 1 -1"})
  void aRemovalOnAFullDiskDoesNotConvertAListOfTheFirstLevel(String removal) throws IOException {
    start(new Setup(Level.OLD, false));
    for (String key : List.of(KEY, "taken")) run(Layout.LIST_OF_LEAVES.create(key));
    restartOnFullDisk();
    long before = logBytes();
    run(List.of(removal));
    assertTrue(logBytes() - before < 4096, "it wrote " + (logBytes() - before));
  }

  /** A gateway of 0.3.0 could store such a copy. */
  @Test
  void aCollectionWithoutItsRankTreeKeepsItsRanksAndGetsANewTree() throws IOException {
    start(new Setup(Level.NEWEST, false));
    for (Layout row : List.of(Layout.RANKED_SET, Layout.RANKED_SORTED_SET, Layout.RANKED_HASH)) {
      run(List.of("DEL k"));
      run(row.create(KEY));
      for (byte[] node : treeNodes()) server.store().delete(ColumnFamily.REDIS, node);
      List<String> all = row.elements();
      for (int removed = 0; removed <= 100; removed += 100) {
        if (removed > 0) run(row.removals(KEY, all.subList(0, removed)).subList(0, 1));
        assertEquals(removed > 0, treeNodes().size() > 0, row.name());
        String random = row.type == Type.SET ? "SRANDMEMBER" : row.type == Type.HASH ? "HRANDFIELD" : "ZRANDMEMBER";
        assertTrue(all.indexOf(run(List.of(random + " k")).lines().toList().getLast()) >= removed, row.name());
        if (row.type != Type.ZSET) continue;
        assertEquals(":" + (3000 - removed) + "\r\n", run(List.of("ZRANK k " + all.get(3000))));
        assertTrue(run(List.of("ZRANGE k 3000 3000")).contains(all.get(3000 + removed)));
      }
    }
  }

  private List<byte[]> treeNodes() {
    return records(KEY).stream().map(Entry::key)
        .filter(key -> RedisKey.kind(key, RedisKey.terminator(key)) == ElementKind.TREE_NODE).toList();
  }

  /** A new version of the metadata record, or a new kind of element, needs a row. */
  @Test
  void theRowsHaveEveryLayout() throws IOException, IllegalAccessException {
    var found = new TreeSet<String>();
    start(new Setup(Level.OLD, false));
    forEachRow(row -> run(row.create("old" + row)));
    server.ageValues();
    setup = new Setup(Level.NEWEST, false);
    forEachRow(row -> run(row.create("new" + row)));
    writeFieldOfPrimary();
    for (Entry each : server.store().entries(ColumnFamily.REDIS, KeyRange.ALL)) {
      byte kind = RedisKey.kind(each.key(), RedisKey.terminator(each.key()));
      found.add(kind == RedisKey.KIND_METADATA ? Metadata.type(each.value()) + " " + each.value()[0] : "kind " + kind);
    }
    var readable = new TreeSet<String>();
    for (Field kind : ElementKind.class.getFields()) readable.add("kind " + kind.get(null));
    for (Type type : Type.values()) {
      for (int version = 0; version < 256; version++) {
        var record = new byte[Metadata.COLLECTION_BYTES];
        record[0] = (byte) version;
        record[1] = type.code;
        try {
          readable.add(Metadata.type(record) + " " + version);
        } catch (NoKVException e) {
          // no such layout
        }
      }
    }
    assertEquals(readable, found);
  }

  /** Only a replica writes copies of fields. {@link LateReplicaTest} checks the rows with such copies. */
  private void writeFieldOfPrimary() {
    ((RespFrontend) server.frontend()).collector().close();
    var keys = new Keyspace(server.store(), Clock.SYSTEM);
    keys.showExpired();
    keys.useTransaction(server.store().begin());
    var hash = RedisHash.findOrCreate(keys, new byte[] {'h'});
    hash.add(ElementKind.HASH_FIELD, new byte[] {'f'}, new byte[3000], Layout.FAR);
    hash.save();
    keys.changes.complete(keys);
    keys.commit();
  }

  // The table

  private void forEachRow(ThrowingConsumer<Layout> cell) {
    for (Layout row : Layout.values()) {
      if (row.hasLongElements() && setup.level != Level.NEWEST) continue;
      try {
        cell.accept(row);
      } catch (Throwable e) {
        throw new AssertionError(row + " with " + setup + ": " + e.getMessage(), e);
      }
    }
  }

  private boolean isSkipped(Layout row, int number) {
    return row.isCostly() && (number + row.ordinal() + setup.level.ordinal()) % COSTLY_SHARE != 0;
  }

  private List<String> removals(Layout row, String key) {
    List<String> all = row.removals(key, row.elements().subList(0, Math.ceilDiv(row.size, 4))).stream()
        .filter(removal -> !(row.hasLongElements() && removal.startsWith("SMOVE"))).toList();
    return row.isCostly() ? all.subList(0, LongRun.choose(1, all.size())) : all;
  }

  /** Creates a value of each type, and returns the dump of the set. */
  private String createSources() throws IOException {
    Map<String, Layout> sources = Map.of("string", Layout.STRING_IN_PIECES, "list", Layout.LIST_OF_RUNS, "set",
        Layout.SET_OF_RECORDS, "zset", Layout.SORTED_SET_OF_RECORDS, "hash", Layout.HASH_WITH_EXPIRING_FIELDS, "stream",
        Layout.STREAM, "note", Layout.SMALL_VALUE_OF_MODULE);
    for (var each : sources.entrySet()) {
      run(each.getValue().create(each.getKey(), each.getValue().elements('c', each.getValue().size)));
    }
    return dump("set");
  }

  // The server

  private void start(Setup with) throws IOException {
    setup = with;
    connect();
  }

  private void connect() throws IOException {
    server = TestServer.withModule(disk.node.store(), setup.gateway, new NotesModule());
    server.frontend().ready().toCompletableFuture().join();
    client = server.client();
  }

  private void restartOnFullDisk() throws IOException {
    if (setup.level == Level.OLD) server.ageValues();
    client.close();
    server.close();
    disk.restartWithoutReserve();
    // A gateway cannot register then. Those of a real cluster can, see FullClusterTest.
    setup = new Setup(setup.level, false);
    connect();
  }

  @AfterEach
  void stop() throws IOException {
    client.close();
    server.close();
    disk.close();
  }

  /** Sends commands together, expects no error, and returns the last reply. */
  private String run(List<String> commands) throws IOException {
    for (String command : commands) client.command(words(command, ""));
    String reply = "";
    for (String command : commands) {
      reply = client.reply();
      assertFalse(reply.startsWith("-") || reply.contains("\n-"), shorten(command) + ": " + shorten(reply));
    }
    return reply;
  }

  /** Runs the commands between semicolons, with a dump in place of each @. */
  private void replace(String commands, String dump) throws IOException {
    for (String command : commands.split(";", -1)) {
      client.command(words(command, dump));
      String reply = client.reply();
      assertFalse(reply.startsWith("-"), shorten(command) + ": " + reply);
    }
  }

  private static List<byte[]> words(String command, String dump) {
    return Stream.of(command.split(" ")).map(word -> word.equals("@") ? dump : word)
        .map(word -> word.getBytes(StandardCharsets.ISO_8859_1)).toList();
  }

  private String dump(String key) throws IOException {
    String reply = client.call("DUMP " + key);
    return reply.substring(reply.indexOf('\n') + 1, reply.length() - 2);
  }

  private String describe(String key) throws IOException {
    String expiry = run(List.of("PEXPIRETIME " + key)).strip();
    // SETEX counts from now.
    boolean relative = expiry.length() == ":1800000000000".length() && !expiry.startsWith(":9999");
    return run(List.of("TYPE " + key)) + run(List.of("DEBUG DIGEST-VALUE " + key)) + (relative ? "soon" : expiry);
  }

  private static String shorten(String text) {
    return text.substring(0, Math.min(text.length(), 200));
  }

  private static byte[] metadataKey(String key) {
    return RedisKey.metadata(key.getBytes(StandardCharsets.UTF_8), 0);
  }

  private long version(String key) {
    return server.store().getEntry(ColumnFamily.REDIS, metadataKey(key)) instanceof Entry entry ? entry.version() : 0;
  }

  private List<Entry> records(String key) {
    try (var records = server.store().stream(ColumnFamily.REDIS, RedisKey.records(metadataKey(key)))) {
      return records.toList();
    }
  }

  private long storedBytes() {
    try (var records = server.store().stream(ColumnFamily.REDIS, KeyRange.ALL)) {
      return records.mapToLong(each -> each.key().length + each.value().length).sum();
    }
  }

  private long logBytes() {
    return disk.metric("wal.bytes");
  }
}

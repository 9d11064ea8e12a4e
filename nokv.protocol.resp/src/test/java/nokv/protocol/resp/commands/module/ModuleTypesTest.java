package nokv.protocol.resp.commands.module;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.replication.primary.TestReplica;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: the server handles the values of a module like its own, with and without the module. */
@Tag("extended")
final class ModuleTypesTest extends ModuleServers {
  private static String entries(int count) {
    var entries = new StringBuilder();
    for (int i = 0; i < count; i++) entries.append(" name").append(i).append(" content").append(i);
    return entries.toString();
  }

  private int storedRecords() {
    int count = 0;
    try (Cursor cursor = store.scan(ColumnFamily.REDIS, KeyRange.ALL, Direction.FORWARD)) {
      while (cursor.next()) count++;
    }
    return count;
  }

  @Test
  void commandsOnKeysWorkWithoutTheModuleDoingAnything() throws IOException {
    assertReplies(client(start(store, new NotesModule())), """
        MEMO.PUT m a 1 b 2 -> :2
        NOTE.TITLE n only -> +OK
        SADD s a -> :1
        TYPE m -> +Memo
        SCAN 0 TYPE Memo -> *2 0 *1 m
        OBJECT ENCODING m -> raw
        MEMORY USAGE m -> :...
        GET m -> -WRONGTYPE Operation against a key holding the wrong kind of value
        NOTE.GET m a -> -WRONGTYPE Operation...
        NOTE.PUT s a 1 -> -WRONGTYPE Operation...
        EXPIRE m 1000 -> :1
        MEMO.PUT m c 3 -> :1
        RENAME m renamed -> +OK
        COPY renamed copy DB 1 -> :1
        MEMO.REMOVE renamed a b c -> :3
        EXISTS renamed m -> :0
        MOVE n 1 -> :1
        SWAPDB 0 1 -> +OK
        MEMO.SHOW copy -> +v1  3 {a=1, b=2, c=3}
        PERSIST copy -> :1
        NOTE.SHOW n -> +v1 only 0 {}
        WATCH copy -> +OK
        MEMO.PUT copy a 2 -> :0
        MULTI -> +OK
        EXEC -> *-1
        SET copy string -> +OK
        MEMO.SHOW copy -> -WRONGTYPE...
        PEXPIREAT n 1 -> :1
        NOTE.SHOW n -> +none
        """);
  }

  @Test
  void theStoredFormatIsAsDocumented() throws IOException {
    client(start(store, new NotesModule())).pipeline(2, List.of("NOTE.TITLE k hi", "NOTE.PUT k a 1")::get);
    var records = new ArrayList<String>();
    try (Cursor cursor = store.scan(ColumnFamily.REDIS, KeyRange.ALL, Direction.FORWARD)) {
      while (cursor.next())
        records.add(HexFormat.of().formatHex(cursor.key()) + " " + HexFormat.of().formatHex(cursor.value()));
    }
    String version = records.getFirst().substring(15, 31);
    assertEquals(List.of("6b00010000 0607" + version + "0000000000000001" + "00000001046e6f7465" + "000000026869",
        "6b00010010" + version + "61 31"), records);
  }

  /** Random changes at two gateways, which keep records in memory, against a map; some move the bounds. */
  @Test
  void aValueEqualsItsModelAtEveryGateway() throws IOException {
    useGateways();
    List<RawClient> clients = List.of(client(start(store, new NotesModule())), client(start(store, new NotesModule())));
    var random = new Random(44);
    var model = new TreeMap<String, String>();
    String title = "";
    for (int step = 0; step < 1200; step++) {
      RawClient client = clients.get(random.nextInt(8) == 0 ? 1 : 0);
      String name = random.nextBoolean() || model.isEmpty() ? "n" + random.nextInt(12) : model.firstKey();
      int choice = random.nextInt(40);
      if (choice < 16) {
        client.call("NOTE.PUT k " + name + " " + step);
        model.put(name, Integer.toString(step));
      } else if (choice < 37) {
        assertEquals(model.remove(name) == null ? ":0" : ":1", plain(client.call("NOTE.REMOVE k " + name)));
      } else {
        title = choice == 37 && step > 900 ? "" : "t" + step;
        client.call("NOTE.TITLE k '" + title + "'");
      }
      assertEquals(model.isEmpty() && title.isEmpty() ? "+none" : "+v1 " + title + " " + model.size() + " " + model,
          plain(client.call("NOTE.SHOW k")), "step " + step);
    }
  }

  @Test
  void keysOfAMissingModuleAreNamedKeptAndCanBeDeleted() throws IOException {
    TestServer with = start(store, new NotesModule());
    client(with).pipeline(2, List.of("MEMO.PUT kept a 1", "NOTE.PUT large" + entries(600))::get);
    stop(with);
    TestServer without = start(store);
    assertReplies(client(without),
        """
            TYPE kept -> +Memo
            GET kept -> -WRONGTYPE the key has the type Memo, whose module is not loaded; install its plugin, ...
            SINTER none large -> -WRONGTYPE the key has the type note, ...
            MEMO.GET kept a -> -ERR unknown command...
            EVAL "return redis.call('restore', 'moved', 0, redis.call('dump', 'kept'))" 0 -> +OK
            DEL large kept -> :2
            """);
    Await.until("only one value is left", () -> storedRecords() == 2);
    stop(without);
    assertReplies(client(start(store, new NotesModule())), "MEMO.SHOW moved -> +v1  1 {a=1}");
  }

  @Test
  void aValueKeepsItsVersionUntilItIsUpgradedAndAnOlderModuleRefusesIt() throws IOException {
    useGateways();
    RawClient older = client(start(store, new NotesModule(1)));
    RawClient newer = client(start(store, new NotesModule(2)));
    assertReplies(older, "NOTE.PUT k a 1 -> :1");
    assertReplies(newer, """
        NOTE.PUT k b 2 -> :1
        NOTE.SHOW k -> +v1  2 {a=1, b=2}
        NOTE.TITLE k upgraded -> +OK
        NOTE.SHOW k -> +v2 upgraded ...
        """);
    assertReplies(older, """
        NOTE.PUT k c 3 -> -ERR the key has version 2 of type note, but its module reads up to version 1; install ...
        DEL k -> :1
        """);
  }

  @Test
  void gatewaysWithDifferentModulesWarnUntilTheyAgree() throws IOException {
    useGateways();
    TestServer with = start(store, new NotesModule());
    TestServer without = start(store);
    Await.result("a warning", () -> with.frontend().stats().toString(),
        stats -> stats.contains("has the Redis modules [], this one has [notes 1]"));
    Await.result("a warning", () -> without.frontend().stats().toString(),
        stats -> stats.contains("has the Redis modules [notes 1], this one has []"));
    stop(without);
    start(store, new NotesModule());
    Await.result("no warning", () -> with.frontend().stats().toString(), stats -> !stats.contains("modules"));
  }

  @Test
  void theChangesOfKeysNameTheType() throws IOException {
    RawClient client = client(start(store, new NotesModule()));
    client.call("XGROUP CREATE __keychanges@0__:* g $");
    client.call("NOTE.PUT k a 1");
    String changes = plain(client.call("XREADGROUP GROUP g c BLOCK 0 STREAMS __keychanges@0__:* >"));
    assertTrue(changes.endsWith("op set key k type note"), changes);
  }

  @Test
  void aDumpThatCannotBeReadIsNamedAndChangesNothing() throws IOException {
    RawClient source = client(start(store, new NotesModule()));
    RawClient without = client(start(newStore()));
    source.call("MEMO.PUT k a 1");
    String reply = source.call("DUMP k");
    // A checksum of zeros is not verified.
    String dump = reply.substring(reply.indexOf('\n') + 1, reply.length() - 10) + "\0".repeat(8);
    assertEquals("-ERR Bad data format: no loaded module reads values of module memo-type", restore(without, dump));
    assertEquals("-ERR Bad data format: no loaded module reads values of module memo-type in encoding version 4",
        restore(source, dump.substring(0, 9) + (char) (dump.charAt(9) + 1) + dump.substring(10)));
    for (int length = 1; length < dump.length() - 10; length++) {
      assertEquals("-ERR Bad data format",
          restore(source, dump.substring(0, length) + dump.substring(dump.length() - 10)), "length " + length);
    }
    assertReplies(source, "MEMO.SHOW k -> +v1  1 {a=1}");
    assertEquals("+OK", restore(source, dump));
  }

  private static String restore(RawClient client, String dump) throws IOException {
    client.command(
        Stream.of("RESTORE", "k", "0", dump, "REPLACE").map(word -> word.getBytes(StandardCharsets.ISO_8859_1))
            .toList());
    return plain(client.reply());
  }

  @Test
  void aChangeCostsAReplicaItsOwnSize() throws IOException {
    TestServer server = start(store, new NotesModule());
    RawClient client = client(server);
    for (String type : List.of("NOTE", "MEMO")) client.call(type + ".PUT " + type + entries(50));
    TestReplica replica = closeLater(new TestReplica(server));
    replica.synchronize();
    for (String command : List.of("NOTE.PUT NOTE a 1", "NOTE.REMOVE NOTE name7", "MEMO.TITLE MEMO t",
        "PEXPIREAT MEMO 9000000000000")) {
      client.call(command);
    }
    for (String sent : List.of("SELECT 0", "RESTORE-RECORDS NOTE note 1  PUT a 1",
        "RESTORE-RECORDS NOTE note 1  DEL name7", "MEMO.TITLE MEMO t", "PEXPIREAT MEMO 9000000000000")) {
      assertEquals(sent, TestReplica.text(replica.command()));
    }
    assertTrue(client.call("INFO replication").contains("repl_module_types:Memo,note\r\n"));
  }

  /** Redis refuses COPY for a module that does not implement it, and its replica then lacks the key. */
  @Test
  void aReplicaIsNotAskedToCopyALargeValueOfARedisModule() throws IOException {
    TestServer server = start(store, new NotesModule());
    RawClient client = client(server);
    for (String type : List.of("NOTE", "MEMO")) client.call(type + ".PUT " + type + entries(4200));
    TestReplica replica = closeLater(new TestReplica(server));
    replica.synchronize();
    for (String command : List.of("COPY NOTE a", "COPY MEMO b", "RENAME MEMO c", "SET end 1")) client.call(command);
    var sent = new ArrayList<String>();
    while (!sent.contains("SET")) sent.add(TestReplica.text(replica.command()).split(" ", 2)[0]);
    sent.retainAll(List.of("COPY", "RESTORE", "RENAME"));
    assertEquals(List.of("COPY", "RESTORE", "RENAME"), sent);
  }

  /** The values exceed one part of a file and one command of the stream. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aReplicaOfANodeOrAClusterGetsLargeValuesByFileAndByStream(boolean cluster) throws IOException {
    RawClient replica = client(start(newStore(), new NotesModule()));
    if (cluster) useGateways();
    RawClient primary = client(start(store, new NotesModule()));
    for (String type : List.of("NOTE", "MEMO")) {
      primary.call(type + ".PUT " + type + entries(4200));
      primary.call(type + ".TITLE " + type + " title");
      primary.call("PEXPIREAT " + type + " 9000000000000");
    }
    replica.call("REPLICAOF 127.0.0.1 " + primary.socket().getPort());
    for (String change : List.of("PING", "COPY X X2", "X.PUT X2 b 2", "COPY X X2 REPLACE", "RENAME X X2",
        "X.REMOVE X2" + entries(4200), "X.PUT X2 a 1")) {
      for (String type : List.of("NOTE", "MEMO")) primary.call(change.replaceAll("\\bX", type));
      String expected = state(primary);
      Await.until("the replica follows", () -> state(replica).equals(expected));
    }
  }

  private static String state(RawClient client) throws IOException {
    return client.pipeline(8, i -> List.of("X.SHOW X", "X.SHOW X2", "PEXPIRETIME X", "PEXPIRETIME X2").get(i / 2)
        .replaceAll("\\bX", i % 2 == 0 ? "NOTE" : "MEMO")).toString();
  }
}

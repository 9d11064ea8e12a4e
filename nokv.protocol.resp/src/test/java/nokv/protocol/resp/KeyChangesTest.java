package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.server.RespFrontend;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** XREAD on the changes of keys, on a store of one frontend and on a shared store. */
@Tag("extended")
final class KeyChangesTest {
  /** An entry of a stream. */
  record Entry(String id, Map<String, String> fields) {
    String text() {
      return fields.get("op") + " " + fields.get("key")
          + (fields.containsKey("value") ? "=" + fields.get("value") : "");
    }

    long millis() {
      return Long.parseLong(id.substring(0, id.indexOf('-')));
    }

    long sequence() {
      return Long.parseLong(id.substring(id.indexOf('-') + 1));
    }
  }

  /** Returns the entries of the first stream in a reply. */
  static List<Entry> entries(String reply) {
    assertTrue(reply.startsWith("*"), reply);
    List<String> words = reply.lines().filter(line -> !line.startsWith("*") && !line.startsWith("$")).toList();
    var entries = new ArrayList<Entry>();
    for (int i = 1; i < words.size();) {
      var entry = new Entry(words.get(i++), new TreeMap<>());
      while (i < words.size() && !words.get(i).matches("\\d{10,}-\\d+")) {
        entry.fields.put(words.get(i), words.get(i + 1));
        i += 2;
      }
      entries.add(entry);
    }
    return entries;
  }

  static List<String> texts(String reply) {
    return entries(reply).stream().map(Entry::text).toList();
  }

  static String lastId(String reply) {
    return entries(reply).getLast().id;
  }

  static void awaitBlocked(TestServer served, int count) {
    Await.until(count + " requests are blocked", () -> ((RespFrontend) served.frontend()).blocked().count() == count);
  }

  /** Returns the ID of a new change. */
  private static String present(RawClient client) throws IOException {
    client.call("XREAD STREAMS __keychanges@0__:marker $");
    client.call("SET marker 1");
    return lastId(client.call("XREAD STREAMS __keychanges@0__:marker 0"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aClientContinuesWithTheLastIdThatItHasSeen(boolean shared) throws IOException {
    try (var served = TestServer.inMemory(shared); var client = served.client()) {
      String stream = " STREAMS __keychanges@0__:user:* ";
      assertEquals("*-1\r\n", client.call("XREAD" + stream + "$"));
      assertEquals("*-1\r\n", client.call("XREAD" + stream + "0"));
      client.call("SET other 1");
      client.call("SET user:1 Ada EX 1000");
      client.call("RPUSH user:2 a b");
      client.call("HSET user:3 name Bob");
      client.call("DEL user:1");
      String reply = client.call("XREAD" + stream + "0");
      List<Entry> found = entries(reply);
      assertEquals(List.of("set user:1=Ada", "set user:2", "set user:3", "del user:1"), texts(reply));
      assertEquals(List.of("string", "list", "hash"), found.stream().limit(3).map(e -> e.fields.get("type")).toList());
      assertEquals(client.call("PEXPIRETIME none").length() > 0, found.getFirst().fields.containsKey("expires"));
      for (int i = 0; i < found.size(); i++) {
        String next = client.call("XREAD COUNT 1" + stream + found.get(i).id);
        assertEquals(i + 1 < found.size() ? List.of(found.get(i + 1).text()) : null,
            next.equals("*-1\r\n") ? null : texts(next));
      }
      // read after a write of the same client, also within a pipeline
      client.send("SET user:4 x\r\nXREAD" + stream + found.getLast().id + "\r\n");
      assertEquals("+OK\r\n", client.reply());
      assertEquals(List.of("set user:4=x"), texts(client.reply()));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void blockedClientsGetTheNextMatchingChange(boolean shared) throws IOException {
    try (var served = TestServer.inMemory(shared); var writer = served.client()) {
      var waiting = new ArrayList<RawClient>();
      for (int i = 0; i < 50; i++) {
        var client = served.client();
        waiting.add(client);
        client.send("XREAD BLOCK 0 STREAMS __keychanges@0__:" + (i % 2 == 0 ? "a*" : "b" + i) + " $\r\n");
      }
      awaitBlocked(served, 50);
      writer.call("SET c 1");
      writer.call("SELECT 1");
      writer.call("SET a 1");
      writer.call("SELECT 0");
      assertEquals("*-1\r\n", writer.call("XREAD BLOCK 20 STREAMS __keychanges@0__:a* s $ $"));
      assertEquals(50, ((RespFrontend) served.frontend()).blocked().count());
      writer.call("SET a1 x");
      for (int i = 0; i < 50; i += 2) assertEquals(List.of("set a1=x"), texts(waiting.get(i).reply()));
      awaitBlocked(served, 25);
      for (int i = 1; i < 50; i += 2) {
        writer.call("SET b" + i + " y");
        assertEquals(List.of("set b" + i + "=y"), texts(waiting.get(i).reply()));
      }
      // several streams: the one that has entries
      writer.send("XREAD BLOCK 0 STREAMS __keychanges@0__:a* s $ $\r\n");
      awaitBlocked(served, 1);
      waiting.getFirst().call("XADD s 1-1 f v");
      assertTrue(writer.reply().contains("1-1"));
      for (RawClient client : waiting) client.close();
    }
  }

  @Test
  void theChangesOfATransactionHaveConsecutiveIds() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("XREAD STREAMS __keychanges@0__:* $");
      client.send("MULTI\r\nSET b 1\r\nSET a 1\r\nSET b 2\r\nINCR c\r\nEXEC\r\n");
      for (int i = 0; i < 6; i++) client.reply();
      client.call("EVAL \"redis.call('SET', KEYS[1], 3) redis.call('DEL', KEYS[2])\" 2 a b");
      List<Entry> found = entries(client.call("XREAD STREAMS __keychanges@0__:* 0"));
      assertEquals(List.of("set a=1", "set b=2", "set c=1", "set a=3", "del b"), found.stream().map(Entry::text)
          .toList());
      for (int i : new int[] {1, 2, 4}) {
        assertEquals(found.get(i - 1).millis(), found.get(i).millis());
        assertEquals(found.get(i - 1).sequence() + 1, found.get(i).sequence());
      }
      assertEquals(List.of("set c=1", "set a=3"), texts(client.call("XREAD COUNT 2 STREAMS __keychanges@0__:* "
          + found.get(1).id)));
    }
  }

  @Test
  void aFlushDeletesOnlyExistingKeys() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client(); var waiting = served.client()) {
      client.call("MSET a 1 b 1 c 1 d 1 e 1");
      client.call("DEL a c");
      client.call("PEXPIRE d 1");
      Await.until("the key has expired", () -> client.call("EXISTS d").equals(":0\r\n"));
      waiting.send("XREAD BLOCK 0 STREAMS __keychanges@0__:* $\r\n");
      awaitBlocked(served, 1);
      client.call("FLUSHALL");
      String reply = waiting.reply();
      assertEquals(List.of("del b", "del e"), texts(reply));
      String first = entries(reply).getFirst().id;
      assertEquals(List.of("del e"), texts(client.call("XREAD STREAMS __keychanges@0__:* " + first)));
    }
  }

  @Test
  void missingChangesAreAnErrorThatNamesTheOldestId() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      String value = "x".repeat(500_000);
      for (int i = 0; i < 20; i++) client.call("SET k " + value);
      String error = client.call("XREAD STREAMS __keychanges@0__:k 1700000000000-1");
      assertTrue(error.startsWith("-ERR changes after 1700000000000-1 may be missing"), error);
      String oldest = error.substring(error.lastIndexOf(' ') + 1).trim();
      assertEquals(error, client.call("XREAD BLOCK 0 STREAMS __keychanges@0__:k 1700000000000-1"));
      for (int i = 0; i < 20; i++) client.call("SET k " + value + i);
      assertEquals(20, entries(client.call("XREAD STREAMS __keychanges@0__:k " + oldest)).size());
    }
  }

  /** The store has dropped the versions after their IDs, but the server knows that none of them has matched. */
  @Test
  void clientsContinueWithAnOldIdIfNothingHasMatchedSince() throws IOException {
    try (var time = new ManualTime();
        var served = time.serve();
        var client = served.client();
        var silent = served.client();
        var other = served.client()) {
      String id = present(client);
      String read = "XREAD BLOCK 0 STREAMS __keychanges@0__:marker " + id + "\r\n";
      String number = client.call("CLIENT ID").substring(1).trim();
      silent.send(read.replace(id, "$"));
      for (int hour = 0; hour < 3; hour++) {
        client.send(read);
        awaitBlocked(served, 2);
        for (int i = 0; i < 20; i++) {
          time.pass(Duration.ofMinutes(3));
          other.call("SET k " + "x".repeat(500_000) + i);
          other.call("XREAD BLOCK 1 STREAMS __keychanges@0__:k $");
          assertEquals("*-1\r\n", other.call("XREAD STREAMS __keychanges@0__:none " + id));
        }
        assertEquals(":1\r\n", other.call("CLIENT UNBLOCK " + number));
        assertEquals("*-1\r\n", client.reply());
      }
      assertTrue(client.call(read.replace("marker", "k").trim()).startsWith("-ERR changes after"));
      other.call("SET marker 2");
      client.send(read);
      assertEquals(List.of("set marker=2"), texts(client.reply()));
      assertEquals(List.of("set marker=2"), texts(silent.reply()));
      other.call("SET none 1");
      assertEquals(List.of("set none=1"), texts(other.call("XREAD STREAMS __keychanges@0__:none " + id)));
    }
  }

  @Test
  void mistakesGetClearErrors() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      String name = "__keychanges@0__:*";
      for (String command : List.of("XADD " + name + " * a b", "XLEN " + name, "XRANGE " + name + " - +",
          "XDEL " + name + " 1-1", "XTRIM " + name + " MAXLEN 0", "XINFO STREAM " + name)) {
        assertTrue(client.call(command).startsWith("-ERR this command does not apply to the changes"), command);
      }
      for (String wrong : List.of("__keychanges@16__:*", "__keychanges@__:*", "__keychanges@0", "__keychanges@*__:a")) {
        assertTrue(client.call("XREAD STREAMS " + wrong + " $").startsWith("-ERR the changes of keys have names"),
            wrong);
      }
      client.call("MULTI");
      client.call("XREAD STREAMS " + name + " $");
      assertTrue(client.call("EXEC").contains("-ERR changes of keys cannot be read inside"));
      assertTrue(client.call("EVAL \"return redis.call('XREAD', 'STREAMS', KEYS[1], '$')\" 1 " + name)
          .contains("changes of keys cannot be read inside"));
    }
  }

  @Test
  void aClientSeesNoChangesOfKeysThatItMayNotRead() throws IOException {
    try (var served = TestServer.inMemory(); var admin = served.client(); var client = served.client()) {
      admin.call("ACL SETUSER app on >p +@all ~__keychanges@0__:* ~app:*");
      client.call("AUTH app p");
      assertTrue(client.call("XREAD STREAMS __keychanges@1__:* $").startsWith("-NOPERM"));
      client.call("XREAD STREAMS __keychanges@0__:* $");
      for (int i = 0; i < 10; i++) admin.call("SET secret:" + i + " s");
      assertEquals("*-1\r\n", client.call("XREAD COUNT 1 STREAMS __keychanges@0__:* 0"));
      admin.call("SET app:1 a");
      String reply = client.call("XREAD COUNT 1 STREAMS __keychanges@0__:* 0");
      assertEquals(List.of("set app:1=a"), texts(reply));
      client.send("XREAD BLOCK 0 COUNT 1 STREAMS __keychanges@0__:* " + lastId(reply) + "\r\n");
      awaitBlocked(served, 1);
      admin.call("SET secret:1 t");
      admin.call("SET app:2 b");
      assertEquals(List.of("set app:2=b"), texts(client.reply()));
    }
  }

  /** A backlog is read from disk in the order of the keys, and one transaction alone is more than a load returns. */
  @Test
  void aBacklogBeyondTheMemoryArrivesInOrder() throws IOException {
    var random = new Random(5);
    String value = "x".repeat(50_000);
    var options = NoKV.options().vfs("mem").set("engine.sync", "none").set("engine.memtable_size", "4MiB");
    try (var served = TestServer.on(options.open()); var client = served.client()) {
      String id = present(client);
      var written = new ArrayList<String>();
      for (int i = 0; i < 150; i++) {
        String change = "k" + random.nextInt(1000) + " " + i + value;
        client.call("SET " + change);
        written.add("set " + change.replace(' ', '='));
      }
      var keys = IntStream.range(1000, 1200).mapToObj(i -> "k" + i).toList();
      client.call("MSET " + keys.stream().map(key -> key + " " + value).collect(Collectors.joining(" ")));
      for (String key : keys) written.add("set " + key + "=" + value);
      client.call("DEL k1000");
      written.add("del k1000");
      var read = new ArrayList<String>();
      for (String reply; !(reply = client.call("XREAD COUNT 30 STREAMS __keychanges@0__:k* " + id))
          .equals("*-1\r\n");) {
        read.addAll(texts(reply));
        id = lastId(reply);
      }
      assertEquals(written.stream().map(KeyChangesTest::brief).toList(), read.stream().map(KeyChangesTest::brief)
          .toList());
    }
  }

  /** Each load is cut somewhere, and a small change would still fit behind a large one that does not. */
  @ParameterizedTest
  @Seeds({1, 2, 3})
  void aBacklogOfSmallAndLargeChangesArrivesWithoutGaps(long seed) throws IOException {
    var random = new Random(seed);
    var options = NoKV.options().vfs("mem").set("engine.sync", "none").set("engine.memtable_size", "1MiB");
    try (var served = TestServer.on(options.open()); var client = served.client()) {
      String id = present(client);
      var written = new ArrayList<String>();
      for (int i = 0; i < 400; i++) {
        var pairs = new TreeMap<String, String>();
        for (int n = random.nextInt(1, 8); n > 0; n--) {
          pairs.put("k" + random.nextInt(100_000), i + "x".repeat(random.nextInt(4) == 0 ? random.nextInt(60_000) : 1));
        }
        client.call("MSET " + pairs.entrySet().stream().map(pair -> pair.getKey() + " " + pair.getValue())
            .collect(Collectors.joining(" ")));
        pairs.forEach((key, value) -> written.add(brief("set " + key + "=" + value)));
      }
      client.call("SET kz 1");
      written.add(brief("set kz=1"));
      // Tables are read in the order of the keys.
      for (int i = 0; i < 100; i++) client.call("SET " + "other".repeat(5_000) + i + " 1");
      var read = new ArrayList<String>();
      for (String reply; !(reply = client.call("XREAD STREAMS __keychanges@0__:k* " + id))
          .equals("*-1\r\n");) {
        for (String text : texts(reply)) read.add(brief(text));
        id = lastId(reply);
      }
      assertEquals(written, read);
    }
  }

  /** Returns a store that runs an action whenever the changes of a pattern are read. */
  private static KvStore beforeLoads(Runnable action) {
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    return new ForwardingKvStore(store) {
      @Override
      public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
        if (!range.equals(KeyRange.ALL)) action.run();
        return inner.changes(family, range, after, options);
      }
    };
  }

  @Test
  void aReadThatEndsBeforeItsLoadIsAnErrorNotAnEmptyReply() throws IOException {
    var loadMayRun = new CompletableFuture<Boolean>();
    try (var served = TestServer.on(beforeLoads(loadMayRun::join));
        var client = served.client();
        var other = served.client()) {
      try {
        String number = client.call("CLIENT ID").substring(1).trim();
        client.call("XGROUP CREATE __keychanges@0__:k* g $");
        client.call("SET k 1");
        client.send("XREADGROUP GROUP g c STREAMS __keychanges@0__:k* >\r\n");
        Await.until("the wait is ended", () -> other.call("CLIENT UNBLOCK " + number).equals(":1\r\n"));
        assertTrue(client.reply().startsWith("-TRYAGAIN "));
      } finally {
        loadMayRun.complete(true);
      }
      assertEquals(List.of("set k=1"), texts(client.call("XREADGROUP GROUP g c STREAMS __keychanges@0__:k* >")));
    }
  }

  @Test
  void readersOfSeveralBacklogsDoNotEvictEachOthersEntries() throws IOException {
    var loads = new AtomicInteger();
    try (var served = TestServer.on(beforeLoads(loads::incrementAndGet)); var client = served.client()) {
      var ids = new ArrayList<>(Collections.nCopies(3, present(client)));
      for (int i = 0; i < 90; i++) client.call("SET k" + i % 3 + " " + "x".repeat(60_000));
      loads.set(0);
      for (int i = 0; i < 90; i++) {
        ids.set(i % 3, lastId(client.call("XREAD COUNT 1 STREAMS __keychanges@0__:k" + i % 3 + " " + ids.get(i % 3))));
      }
      assertTrue(loads.get() <= 6, loads + " loads");
    }
  }

  /** So a gateway keeps up with a group that other gateways read, too. */
  @Test
  void aLoadServesEveryIdWithinIt() throws IOException {
    var loads = new AtomicInteger();
    try (var served = TestServer.on(beforeLoads(loads::incrementAndGet)); var client = served.client()) {
      String id = present(client);
      for (int i = 0; i < 20; i++) client.call("MSET k" + i + "a 1 k" + i + "b 2 k" + i + "c 3");
      List<Entry> all = entries(client.call("XREAD STREAMS __keychanges@0__:k* " + id));
      assertEquals(60, all.size());
      loads.set(0);
      for (int i = 0; i < 55; i += 7) {
        assertEquals(all.subList(i + 1, i + 5),
            entries(client.call("XREAD COUNT 4 STREAMS __keychanges@0__:k* " + all.get(i).id)));
      }
      assertEquals(0, loads.get());
    }
  }

  private static String brief(String text) {
    return text.length() + text.substring(0, Math.min(text.length(), 15));
  }

  /**
   * Goal: a client that continues with its last ID gets each change exactly once. Method: several clients write random
   * keys, each its own. Meanwhile another reads with random options, and now and then loses its connection, or a reply.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nothingIsMissedWhileOthersWrite(boolean shared) throws Exception {
    long seed = 7;
    int writers = 3;
    try (var served = TestServer.inMemory(shared); var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      String id;
      try (var client = served.client()) {
        id = present(client);
      }
      var tasks = new ArrayList<Future<Map<String, List<String>>>>();
      for (int w = 0; w < writers; w++) {
        int writer = w;
        tasks.add(threads.submit(() -> write(served, writer, new Random(seed + writer))));
      }
      var read = new TreeMap<String, List<String>>();
      var random = new Random(seed);
      RawClient client = served.client();
      int ended = 0;
      while (ended < writers) {
        String command = "XREAD " + (random.nextBoolean() ? "BLOCK 1000 " : "")
            + (random.nextBoolean() ? "COUNT " + (1 + random.nextInt(20)) + " " : "") + "STREAMS __keychanges@0__:k* "
            + id;
        String reply = client.call(command);
        if (random.nextInt(20) == 0) {
          client.close();
          client = served.client();
          if (random.nextBoolean()) continue;
        }
        if (reply.equals("*-1\r\n")) continue;
        for (Entry entry : entries(reply)) {
          if (entry.fields.get("key").startsWith("k-end")) ended++;
          else read.computeIfAbsent(entry.fields.get("key"), none -> new ArrayList<>()).add(entry.text());
        }
        id = lastId(reply);
      }
      client.close();
      var written = new TreeMap<String, List<String>>();
      for (var task : tasks) written.putAll(task.get());
      assertEquals(written, read, "seed " + seed);
    }
  }

  private static Map<String, List<String>> write(TestServer served, int writer, Random random) throws IOException {
    var written = new TreeMap<String, List<String>>();
    try (var client = served.client()) {
      for (int i = 0; i < 400; i++) {
        String key = "k" + writer + "." + random.nextInt(5);
        List<String> changes = written.computeIfAbsent(key, none -> new ArrayList<>());
        switch (random.nextInt(4)) {
          case 0 -> {
            if (client.call("DEL " + key).equals(":1\r\n")) changes.add("del " + key);
          }
          case 1 -> {
            String other = "k" + writer + ".other";
            client.send(
                "MULTI\r\nSET " + key + " x\r\nSET " + key + " " + i + "\r\nSET " + other + " " + i + "\r\nEXEC\r\n");
            for (int reply = 0; reply < 5; reply++) client.reply();
            changes.add("set " + key + "=" + i);
            written.computeIfAbsent(other, none -> new ArrayList<>()).add("set " + other + "=" + i);
          }
          default -> {
            client.call("SET " + key + " " + i);
            changes.add("set " + key + "=" + i);
          }
        }
      }
      written.values().removeIf(List::isEmpty);
      client.call("SET k-end" + writer + " x"); // of its own, because one commit can have several commands
    }
    return written;
  }
}

package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.runtime.standby.StandbyRecord;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingTransaction;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Consumer groups of the changes of keys. */
@Tag("extended")
final class KeyChangeGroupsTest {
  private static final String STREAM = "__keychanges@0__:k*";
  private static final String NOTHING = "*-1\r\n";

  private static String read(String consumer, String options, String id) {
    return "XREADGROUP GROUP g " + consumer + " " + options + " STREAMS " + STREAM + " " + id;
  }

  /** Counts the reads that would be requests of their own in a cluster. */
  private static final class CountingTransaction extends ForwardingTransaction {
    private final Set<ByteBuffer> prefetched = new HashSet<>();
    private final AtomicInteger requests;

    CountingTransaction(Transaction transaction, AtomicInteger requests) {
      super(transaction);
      this.requests = requests;
    }

    @Override
    public void prefetch(ColumnFamily family, List<byte[]> keys) {
      requests.incrementAndGet();
      prefetched.clear();
      for (byte[] key : keys) prefetched.add(ByteBuffer.wrap(key));
    }

    @Override
    public byte[] get(ColumnFamily family, byte[] key) {
      if (prefetched.add(ByteBuffer.wrap(key))) requests.incrementAndGet();
      return inner.get(family, key);
    }
  }

  private static KvStore countRequests(KvStore store, AtomicInteger requests) {
    return new ForwardingKvStore(store) {
      @Override
      public Transaction begin(TransactionOptions options) {
        return new CountingTransaction(inner.begin(options), requests);
      }
    };
  }

  @Test
  void anAcknowledgementAsksEachOtherGroupOnceNotForEachEntry() throws IOException {
    var requests = new AtomicInteger();
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    try (var served = TestServer.gateway(countRequests(store, requests)); var client = served.client()) {
      for (String group : List.of("g", "h", "i")) client.call("XGROUP CREATE " + STREAM + " " + group + " $");
      for (int i = 0; i < 100; i++) client.call("SET k" + i + " 1");
      var ids = new StringBuilder();
      for (KeyChangesTest.Entry each : KeyChangesTest.entries(client.call(read("a", "", ">")))) {
        ids.append(' ').append(each.id());
      }
      requests.set(0);
      assertEquals(":100\r\n", client.call("XACK " + STREAM + " g" + ids));
      assertTrue(requests.get() < 50, requests + " requests");
    }
  }

  /** Method: the store is made to look like a promoted standby, which has its source's groups but not their feeds. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aGroupOfTheSourceOfAPromotedStandbyReadsOnlyAfterItsPositionIsSet(boolean shared) throws IOException {
    try (var served = TestServer.inMemory(shared); var client = served.client()) {
      client.call("XGROUP CREATE " + STREAM + " g $");
      client.call("SET k1 1");
      String id = KeyChangesTest.entries(client.call(read("a", "", ">"))).getFirst().id();
      client.call("SET k2 2");
      served.store().dropFeed(served.store().feeds().getFirst().name());
      long last = served.store().put(new byte[1], new byte[1]);
      served.store().put(ColumnFamily.STANDBY, StandbyRecord.key(), new StandbyRecord(StandbyRecord.Phase.PROMOTED, 1,
          "source", new StandbyRecord.Position(1, last, last, 0, new byte[0])).encode());

      assertEquals(":1\r\n", client.call("XACK " + STREAM + " g " + id));
      assertTrue(client.call("XGROUP CREATE " + STREAM + " g $").startsWith("-BUSYGROUP"));
      assertTrue(client.call(read("a", "", ">")).contains("promoted standby; run XGROUP SETID"));
      assertEquals("+OK\r\n", client.call("XGROUP SETID " + STREAM + " g " + id));
      assertEquals(List.of("set k2=2"), KeyChangesTest.texts(client.call(read("a", "", ">"))));
    }
  }

  /** Each group stores what is pending in it. With the smaller limit even one has to stage it. */
  @ParameterizedTest
  @ValueSource(strings = {"4MiB", "1MiB"})
  void groupsThatWakeTogetherDoNotShareTheLimitOfATransaction(String limit) throws IOException {
    var options = NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.max_transaction_size", limit);
    var readers = new ArrayList<RawClient>();
    try (var served = TestServer.on(options.open()); var client = served.client()) {
      for (int i = 0; i < 6; i++) client.call("XGROUP CREATE " + STREAM + " g" + i + " $");
      for (int i = 0; i < 25; i++) client.call("SET k" + i + " " + "x".repeat(60_000));
      for (int i = 0; i < 6; i++) readers.add(served.client());
      client.call("CLIENT PAUSE 100");
      for (int i = 0; i < 6; i++) readers.get(i).send("XREADGROUP GROUP g" + i + " c STREAMS " + STREAM + " >\r\n");
      for (RawClient each : readers) {
        String reply = each.reply();
        assertTrue(KeyChangesTest.entries(reply).size() > 10);
      }
    } finally {
      for (RawClient each : readers) each.close();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void noCommandOverwritesMovesOrExpiresTheGroups(boolean shared) throws IOException {
    try (var served = TestServer.inMemory(shared); var client = served.client()) {
      client.call("XGROUP CREATE " + STREAM + " g $");
      assertEquals("+OK\r\n", client.call("SET k " + STREAM), "a value may look like the name");
      for (String command : List.of("SET @ x", "MSET k 2 @ x", "RENAME k @", "RENAME @ k", "COPY k @ REPLACE",
          "EXPIRE @ 0", "MOVE @ 1", "SUNIONSTORE @ none", "SORT none STORE @", "HSET __keychanges@1__:* a b",
          "EVAL \"return redis.call('SET', KEYS[1], 1)\" 1 @")) {
        String reply = client.call(command.replace(" @", " " + STREAM));
        assertTrue(reply.startsWith("-ERR this command does not apply to the changes"), command + ": " + reply);
      }
      assertEquals(List.of("set k=" + STREAM),
          KeyChangesTest.entries(client.call(read("a", "", ">"))).stream().map(KeyChangesTest.Entry::text).toList());
      assertEquals(":1\r\n", client.call("DEL " + STREAM));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void consumersShareTheChangesAndAcknowledgeThem(boolean shared) throws IOException {
    try (var served = TestServer.inMemory(shared); var client = served.client(); var other = served.client()) {
      client.call("SET k0 before");
      assertEquals("+OK\r\n", client.call("XGROUP CREATE " + STREAM + " g $"));
      assertTrue(client.call("XGROUP CREATE " + STREAM + " g $").startsWith("-BUSYGROUP"));
      assertEquals(NOTHING, client.call(read("a", "", ">")));
      for (int i = 1; i <= 5; i++) client.call("SET k" + i + " " + i);
      client.call("SET other 1");
      List<KeyChangesTest.Entry> first = KeyChangesTest.entries(client.call(read("a", "COUNT 2", ">")));
      assertEquals(List.of("set k1=1", "set k2=2"), first.stream().map(KeyChangesTest.Entry::text).toList());
      assertEquals(List.of("set k3=3", "set k4=4", "set k5=5"), KeyChangesTest.texts(client.call(read("b", "", ">"))));
      assertEquals(NOTHING, client.call(read("a", "", ">")));
      // pending entries keep their content, whatever happens to the keys
      client.call("DEL k1 k2");
      assertEquals(List.of("set k1=1", "set k2=2"), KeyChangesTest.texts(client.call(read("a", "", "0"))));
      assertEquals(":1\r\n", client.call("XACK " + STREAM + " g " + first.getFirst().id()));
      assertTrue(client.call("XPENDING " + STREAM + " g").startsWith("*4\r\n:4\r\n"));
      assertTrue(client.call("XCLAIM " + STREAM + " g b 0 " + first.get(1).id()).contains("k2"));
      assertTrue(client.call("XAUTOCLAIM " + STREAM + " g a 0 0 COUNT 1").contains("k2"));
      assertTrue(client.call("XINFO GROUPS " + STREAM).contains("lag\r\n$-1\r\n"));
      // a blocked consumer gets the next change, the deletions first
      other.send(read("c", "BLOCK 0", ">") + "\r\n");
      assertEquals(List.of("del k1", "del k2"), KeyChangesTest.texts(other.reply()));
      other.send(read("c", "BLOCK 0 NOACK", ">") + "\r\n");
      KeyChangesTest.awaitBlocked(served, 1);
      client.call("SET other 2");
      client.call("SET k9 9");
      assertEquals(List.of("set k9=9"), KeyChangesTest.texts(other.reply()));
      assertEquals(":2\r\n", client.call("XGROUP DELCONSUMER " + STREAM + " g c"));
      assertTrue(client.call("XPENDING " + STREAM + " g").startsWith("*4\r\n:4\r\n"));
    }
  }

  @Test
  void aGroupThatWasAwayForTooLongGetsAnErrorAndCanContinue() throws IOException {
    var options = NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.feed_history_size", "4MiB");
    try (var store = options.open()) {
      String value = "x".repeat(500_000);
      try (var served = TestServer.on(store, false); var client = served.client()) {
        client.call("XGROUP CREATE " + STREAM + " g $");
        client.call("SET k1 1");
        for (int i = 0; i < 20; i++) client.call("SET other " + value + i);
      }
      Await.until("the history has ended", () -> store.feeds().getFirst().ended());
      try (var served = TestServer.on(store, false); var client = served.client()) {
        for (int i = 0; i < 20; i++) client.call("SET other " + value + i);
        String error = client.call(read("a", "", ">"));
        assertTrue(error.startsWith("-ERR changes after"), error);
        assertEquals("+OK\r\n", client.call("XGROUP SETID " + STREAM + " g $"));
        client.call("SET k2 2");
        assertEquals(List.of("set k2=2"), KeyChangesTest.texts(client.call(read("a", "", ">"))));
      }
    }
  }

  @Test
  void aGroupRequiresThePermissionToReadAllItsKeys() throws IOException {
    try (var served = TestServer.inMemory(); var admin = served.client(); var client = served.client()) {
      admin.call("ACL SETUSER app on >p +@all ~__keychanges@0__:* ~k:*");
      client.call("AUTH app p");
      assertEquals("+OK\r\n", client.call("XGROUP CREATE __keychanges@0__:k:a* g $"));
      assertTrue(client.call("XGROUP CREATE " + STREAM + " g $").startsWith("-NOPERM"));
      admin.call("XGROUP CREATE " + STREAM + " g $");
      admin.call("SET k1 secret");
      assertTrue(client.call(read("a", "", ">")).startsWith("-NOPERM"));
      String id = KeyChangesTest.lastId(admin.call(read("a", "", ">")));
      for (String command : List.of(read("a", "", "0"), "XCLAIM " + STREAM + " g b 0 " + id,
          "XAUTOCLAIM " + STREAM + " g b 0 0")) {
        assertTrue(client.call(command).startsWith("-NOPERM"), command);
      }
      for (String command : List.of("DUMP ", "COPY ", "RENAME ")) {
        assertTrue(client.call(command + STREAM + (command.equals("DUMP ") ? "" : " k:x")).startsWith("-ERR"), command);
      }
    }
  }

  /**
   * Goal: a group gets every change, also those made while it or the server was away. Method: writes of random keys and
   * of much else, so that old versions would be dropped; consumers that acknowledge only some entries; restarts.
   */
  @Test
  void aGroupMissesNothingAcrossRestarts(@TempDir Path folder) throws IOException {
    long seed = 3;
    var random = new Random(seed);
    var written = new ArrayList<String>();
    var processed = new TreeSet<String>();
    for (int start = 0; start < 4; start++) {
      try (var served = TestServer.on(NoKV.options().set("engine.sync", "none").directory(folder).open());
          var client = served.client()) {
        if (start == 0) client.call("XGROUP CREATE " + STREAM + " g $");
        // what the consumers had not acknowledged
        process(client, read("a", "", "0"), random, processed);
        for (int i = 0; i < 200; i++) {
          if (random.nextInt(20) == 0) client.call("SET other " + "x".repeat(400_000) + i);
          String change = "k" + random.nextInt(10) + " " + start + "." + i;
          client.call("SET " + change);
          written.add("set " + change.replace(' ', '='));
          if (random.nextInt(10) == 0) process(client, read("a", "COUNT 7", ">"), random, processed);
        }
      }
    }
    try (var served = TestServer.on(NoKV.open(folder)); var client = served.client()) {
      for (String id : List.of("0", ">")) {
        while (process(client, read("a", "COUNT 50", id), new Random(0) {
          @Override
          public boolean nextBoolean() {
            return true;
          }
        }, processed)) {
          // until nothing is left
        }
      }
      assertEquals(new TreeSet<>(written), processed, "seed " + seed);
      assertTrue(client.call("XPENDING " + STREAM + " g").startsWith("*4\r\n:0\r\n"));
    }
  }

  /** Reads entries, and acknowledges some of them. Returns false if there were none. */
  private static boolean process(RawClient client, String read, Random random, TreeSet<String> processed)
      throws IOException {
    String reply = client.call(read);
    if (reply.equals(NOTHING)) return false;
    List<KeyChangesTest.Entry> entries = KeyChangesTest.entries(reply);
    for (KeyChangesTest.Entry entry : entries) {
      if (!random.nextBoolean()) continue;
      assertEquals(":1\r\n", client.call("XACK " + STREAM + " g " + entry.id()));
      processed.add(entry.text());
    }
    return !entries.isEmpty();
  }
}

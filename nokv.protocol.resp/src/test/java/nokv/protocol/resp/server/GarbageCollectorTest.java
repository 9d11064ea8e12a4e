package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.Counter;
import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.FeedStatus;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.replication.primary.TestReplica;
import nokv.protocol.resp.server.garbage.GarbageCollector;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingTransaction;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: elements without a key are deleted, all others stay. At format level 1, small values have some. */
@Tag("extended")
final class GarbageCollectorTest {
  /** Completes a whole pass. The server's own steps share the position, so the current pass is completed first. */
  private static void completePass(TestServer served) {
    GarbageCollector collector = ((RespFrontend) served.frontend()).collector();
    while (collector.step()) {}
    while (collector.step()) {}
  }

  private static int countRecords(KvStore store) {
    int records = 0;
    try (var cursor = store.scan(ColumnFamily.REDIS, KeyRange.ALL, Direction.FORWARD)) {
      while (cursor.next()) records++;
    }
    return records;
  }

  @Test
  void elementsOfExpiredAndOverwrittenCollectionsAreDeleted() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      for (String command : List.of("RPUSH overwritten a b c", "ZADD expired 1 a 2 b", "SADD again old",
          "SADD inline old")) {
        client.call(command);
      }
      served.ageValues();
      client.call("SET overwritten v");
      client.call("SETBIT bitmap 4000000 1");
      client.call("SETBIT bitmap 1 1");
      client.call("SET bitmap v");
      client.call("PEXPIRE expired 1");
      client.call("SET again v");
      client.call("DEL again");
      client.call("SADD again new newer");
      client.call("SET inline v");
      client.call("DEL inline");
      client.call("HSET inline f v");
      Await.until("the key has expired", () -> client.call("EXISTS expired").equals(":0\r\n"));
      completePass(served);
      assertEquals("$1\r\nv\r\n", client.call("GET overwritten"));
      assertEquals("*2\r\n$3\r\nnew\r\n$5\r\nnewer\r\n", client.call("SMEMBERS again"));
      assertEquals("$1\r\nv\r\n", client.call("HGET inline f"));
      assertEquals(2 + 1 + 1, countRecords(served.store()));
    }
  }

  /** Method: each run of the server makes one step, over a sixth of the records. */
  @Test
  void aServerThatRestartsDuringEveryPassReachesAllKeys() {
    var threads = Environment.system(2, 64 << 20, new MetricRegistry());
    try (threads; KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open()) {
      var records = new WriteBatch();
      for (int i = 0; i < 6000; i++) records.put(ColumnFamily.REDIS, key("k" + (10_000 + i)), Metadata.string(0));
      store.write(records.put(ColumnFamily.REDIS, orphan("k15500"), new byte[0]));
      store.write(new WriteBatch().put(ColumnFamily.REDIS, key("k15500"), Metadata.string(0)));
      for (int runs = 0; countRecords(store) > 6000; runs++) {
        assertTrue(runs < 300, "no pass has reached the orphan");
        var collector = new GarbageCollector(store, threads.environment(),
            () -> new Keyspace(store, Clock.SYSTEM), Runnable::run, new Counter(), new Counter());
        collector.step();
        collector.close();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"damaged", "unavailable", "refused"})
  void aPassGoesOnBehindKeysThatItCannotReadOrDelete(String fault) {
    KeyRange bad = KeyRange.prefix("bad:".getBytes());
    var threads = Environment.system(2, 64 << 20, new MetricRegistry());
    try (threads; KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open()) {
      for (String name : List.of("a", "bad:1", "bad:2", "c", "z"))
        store.put(ColumnFamily.REDIS, orphan(name), new byte[0]);
      KvStore faulty = new ForwardingKvStore(store) {
        @Override
        public Snapshot snapshot() {
          if (fault.equals("refused")) return store.snapshot();
          return failing(Snapshot.class, store.snapshot(), bad,
              fault.equals("damaged") ? new CorruptException("damaged") : new UnavailableException("no leader"));
        }

        @Override
        public Transaction begin(TransactionOptions options) {
          return new ForwardingTransaction(store.begin(options)) {
            @Override
            public void delete(ColumnFamily family, byte[] key) {
              if (bad.contains(key)) throw new DiskFullException("no space");
              inner.delete(family, key);
            }
          };
        }
      };
      var collector = new GarbageCollector(faulty, threads.environment(), () -> new Keyspace(faulty, Clock.SYSTEM),
          Runnable::run, new Counter(), new Counter());
      for (int steps = 0; collector.step(); steps++) assertTrue(steps < 100, "the pass does not end");
      collector.close();
      assertEquals(2, countRecords(store));
      assertEquals(2, store.count(ColumnFamily.REDIS, bad));
    }
  }

  /** Wraps a snapshot or cursor, so that a scan fails when it reaches a range. */
  private static <T> T failing(Class<T> type, T target, KeyRange bad, NoKVException failure) {
    return type
        .cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
          Object result = method.invoke(target, arguments);
          if (result instanceof Cursor cursor) return failing(Cursor.class, cursor, bad, failure);
          if (method.getName().equals("next") && result.equals(true) && bad.contains(((Cursor) target).key()))
            throw failure;
          return result;
        }));
  }

  private static byte[] key(String name) {
    return RedisKey.metadata(name.getBytes(), 0);
  }

  private static byte[] orphan(String name) {
    return RedisKey.element(key(name), new byte[Metadata.COLLECTION_BYTES], ElementKind.SET_MEMBER, new byte[1]);
  }

  @Test
  void theHistoryOfAConsumerGroupIsReleasedWithTheGroup() throws IOException {
    String stream = "__keychanges@0__:a b*";
    try (var served = TestServer.inMemory(); var client = served.client()) {
      for (String end : List.of("XGROUP DESTROY '" + stream + "' 'g h'", "DEL '" + stream + "'", "FLUSHALL")) {
        assertEquals("+OK\r\n", client.call("XGROUP CREATE '" + stream + "' 'g h' $"));
        completePass(served);
        assertEquals(List.of("redis-0 " + stream + " g h"), served.store().feeds().stream().map(FeedStatus::name)
            .toList());
        client.call(end);
        if (!end.startsWith("XGROUP")) completePass(served);
        assertEquals(List.of(), served.store().feeds(), end);
      }
      completePass(served);
      assertEquals(0, countRecords(served.store()));
    }
  }

  /**
   * Method: random collections in several databases, compared with a count of their elements; many passes over more
   * keys than one step covers.
   */
  @Test
  void elementsOfExistingCollectionsAreKept() throws IOException {
    long seed = LongRun.seed();
    var random = new SplittableRandom(seed);
    try (var served = TestServer.inMemory(); var client = served.client()) {
      int rounds = 1500;
      for (int i = 0; i < rounds; i++) {
        client.send("SELECT " + random.nextInt(2) + "\r\n");
        String key = "k" + random.nextInt(1200);
        switch (random.nextInt(5)) {
          case 0 -> client.send("SADD " + key + " a b\r\n");
          case 1 -> client.send("ZADD " + key + " 1 a 2 b\r\n");
          case 2 -> client.send("HSET " + key + " f v\r\n");
          case 3 -> client.send("SET " + key + " v\r\n");
          default -> client.send("COPY " + key + " k" + random.nextInt(1200) + " REPLACE\r\n");
        }
        client.reply();
        client.reply();
        if (i % 100 == 0) served.ageValues();
        if (i % 500 == 0) completePass(served);
      }
      served.ageValues();
      completePass(served);
      int expected = 0;
      for (int db = 0; db < 2; db++) {
        client.call("SELECT " + db);
        for (int k = 0; k < 1200; k++) {
          String type = client.call("TYPE k" + k);
          expected += switch (type) {
            case "+none\r\n" -> 0;
            case "+string\r\n", "+hash\r\n" -> 1;
            case "+set\r\n" -> 3;
            default -> 5;
          };
        }
      }
      assertEquals(expected, countRecords(served.store()), "seed " + seed);
    }
  }

  @Test
  void expiredFieldsOfAHashLeaveNothingBehind() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      String fields = " f".repeat(1) + IntStream.range(0, 400).mapToObj(i -> " f" + i).collect(Collectors.joining());
      client.call("HSET h" + fields.replace(" f", " 1 f").substring(2) + " 1 lasting 1");
      assertEquals(":402\r\n", client.call("HLEN h"));
      client.call("HPEXPIRE h 1 FIELDS 401" + fields);
      Await.until("all fields but one have expired", () -> client.call("HLEN h").equals(":1\r\n"));
      completePass(served);
      assertEquals(":1\r\n", client.call("HLEN h"));
      assertEquals(2, countRecords(served.store()));
    }
  }

  /** Method: expired fields are not reported before the next command, which does not come. */
  @Test
  void expiredFieldsThatTheCollectorRemovesFirstAreDeletedAtTheReplica() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client(); var replica = new TestReplica(served)) {
      client.call("DEBUG SET-ACTIVE-EXPIRE 0");
      client.call("HSET h a 1 b " + "v".repeat(5000));
      replica.synchronize();
      long expiry = served.store().now() + 200;
      client.call("HPEXPIREAT h " + expiry + " FIELDS 1 a");
      Await.until("the field has expired", () -> served.store().now() > expiry);
      completePass(served);
      for (String command = ""; !command.equals("HDEL h a");) command = TestReplica.text(replica.command());
    }
  }

  @Test
  void aPassReadsNoStringFromTheValueLog() throws IOException {
    var metrics = new MetricRegistry();
    try (var served = TestServer.on(NoKV.options().vfs("mem").metrics(metrics).open()); var client = served.client()) {
      for (int i = 0; i < 50; i++) client.call("SET k" + i + " " + "v".repeat(5000));
      client.call("XADD k25list * f v");
      client.call("SET k25list v");
      Counter reads = metrics.counter("value_log.reads");
      long before = reads.getCount();

      completePass(served);

      assertEquals(before, reads.getCount());
      assertEquals(51, countRecords(served.store()));
      client.call("GET k1");
      assertEquals(before + 1, reads.getCount());
    }
  }
}

package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.codahale.metrics.Counter;
import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.FeedStatus;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.replication.primary.TestReplica;
import nokv.protocol.resp.server.garbage.GarbageCollector;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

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
    try (var served = TestServer.atFirstLevel(); var client = served.client()) {
      client.call("RPUSH overwritten a b c");
      client.call("SET overwritten v");
      client.call("SETBIT bitmap 4000000 1");
      client.call("SETBIT bitmap 1 1");
      client.call("SET bitmap v");
      client.call("ZADD expired 1 a 2 b");
      client.call("PEXPIRE expired 1");
      client.call("SADD again old");
      client.call("SET again v");
      client.call("DEL again");
      client.call("SADD again new newer");
      client.call("SADD inline old");
      client.call("SET inline v");
      client.call("DEL inline");
      client.call("HSET inline f v");
      Await.until("the key has expired", () -> client.call("EXISTS expired").equals(":0\r\n"));
      completePass(served);
      assertEquals("$1\r\nv\r\n", client.call("GET overwritten"));
      assertEquals("*2\r\n$3\r\nnew\r\n$5\r\nnewer\r\n", client.call("SMEMBERS again"));
      assertEquals("$1\r\nv\r\n", client.call("HGET inline f"));
      assertEquals(2 + 3 + 1, countRecords(served.store()));
    }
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
    try (var served = TestServer.atFirstLevel(); var client = served.client()) {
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
        if (i % 500 == 0) completePass(served);
      }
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
  void elementsNewerThanTheMetadataAreKeptForAConversionInProgress() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("SET k v");
      long version = served.store().write(new WriteBatch());
      byte[] piece = ByteBuffer.allocate(17).put(new byte[] {'k', 0, 1, 0, 12}).putLong(version).array();
      served.store().write(new WriteBatch().put(ColumnFamily.REDIS, piece, piece));
      completePass(served);
      assertEquals(2, countRecords(served.store()));
      client.call("SET k w");
      completePass(served);
      assertEquals(1, countRecords(served.store()));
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

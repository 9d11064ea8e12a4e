package nokv.protocol.resp.commands.rdb;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Goal: what DUMP gives, RESTORE takes. Method: make transactions so small that ordinary values exceed them. */
@Tag("extended")
final class LargeRestoreTest {
  private static final int ELEMENTS = 600;
  private static final String PADDING = "x".repeat(4_000);

  private static KvStore smallStore() {
    return NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.max_transaction_size", "64KiB").open();
  }

  private static void fill(RawClient client, IntFunction<String> command) throws IOException {
    for (String reply : client.pipeline(ELEMENTS, command)) assertFalse(reply.startsWith("-"), reply);
  }

  private static String dump(RawClient client, String key) throws IOException {
    String reply = client.call("DUMP " + key);
    return reply.substring(reply.indexOf('\n') + 1, reply.length() - 2);
  }

  private static String restore(RawClient client, String key, String payload) throws IOException {
    client.command(Stream.of("RESTORE", key, "4102444800000", payload, "REPLACE", "ABSTTL")
        .map(word -> word.getBytes(ISO_8859_1)).toList());
    return client.reply();
  }

  @Test
  void aNodeRestoresValuesOfEveryTypeThatExceedATransaction() throws IOException {
    try (var node = TestServer.on(smallStore());
        var client = node.client();
        var follower = TestServer.inMemory();
        var replica = follower.client()) {
      fill(client, i -> "APPEND string " + PADDING);
      fill(client, i -> "RPUSH list " + i + PADDING);
      fill(client, i -> "SADD set " + "m".repeat(100) + i);
      fill(client, i -> "ZADD zset " + -i + " m" + i);
      fill(client, i -> "HSETEX hash PXAT " + (4102444800000L + i) + " FIELDS 1 f" + i + " " + PADDING);
      fill(client, i -> "XADD stream " + (i + 1) + " f v");
      client.call("XGROUP CREATE stream g 0");
      fill(client, i -> "XREADGROUP GROUP g c COUNT 1 STREAMS stream >");
      fill(client, i -> "RESTORE-RECORDS module tally 1 header PUT r" + i + " " + PADDING);
      replica.call("REPLICAOF 127.0.0.1 " + client.socket().getPort());
      Await.until("the link is up", () -> replica.call("INFO replication").contains("master_link_status:up"));
      for (String key : List.of("string", "list", "set", "zset", "hash", "stream", "module")) {
        String payload = dump(client, key);
        for (String target : List.of("copy", key)) {
          assertEquals("+OK\r\n", restore(client, target, payload), key);
          assertTrue(payload.equals(dump(client, target)), key);
          assertEquals(":4102444800000\r\n", client.call("PEXPIRETIME " + target));
        }
      }
      assertEquals(":1\r\n", client.call("ZRANK zset m598"));
      String digest = client.call("DEBUG DIGEST");
      Await.result("the replica has the values", () -> replica.call("DEBUG DIGEST"), digest::equals);
    }
  }

  /** The parts end within the entries, within the pending entries of a consumer, and among the consumers. */
  @Test
  void aStreamInManyPartsKeepsItsGroupsInARestoreAndInASnapshot() throws IOException {
    try (var node = TestServer.inMemory();
        var client = node.client();
        var follower = TestServer.inMemory();
        var replica = follower.client()) {
      fill(client, i -> "XADD stream " + (i + 1) + " f v");
      for (int consumers : new int[] {2, 300}) {
        client.call("XGROUP CREATE stream g" + consumers + " 0");
        fill(client, i -> "XREADGROUP GROUP g" + consumers + " c" + i % consumers + " COUNT 1 STREAMS stream >");
      }
      client.call("XDEL stream 7 " + ELEMENTS);
      String expected = client.call("XINFO STREAM stream FULL COUNT 0");
      assertEquals("+OK\r\n", restore(client, "copy", dump(client, "stream")));
      replica.call("REPLICAOF 127.0.0.1 " + client.socket().getPort());
      Await.until("the link is up", () -> replica.call("INFO replication").contains("master_link_status:up"));
      for (RawClient each : List.of(client, replica)) {
        assertTrue(expected.equals(each.call("XINFO STREAM copy FULL COUNT 0")));
      }
    }
  }

  @Test
  void otherClientsSeeTheOldValueMeanwhileAndTheirFlushLeavesNoPartOfTheNewOne() throws IOException {
    var writes = new AtomicInteger(Integer.MIN_VALUE);
    var other = new RawClient[1];
    var store = new ForwardingKvStore(smallStore()) {
      @Override
      public long write(WriteBatch batch) {
        long version = super.write(batch);
        if (batch.byteSize() > 20_000 && writes.incrementAndGet() == 1) {
          try {
            assertEquals(":1\r\n", other[0].call("LLEN target"));
            // A plain FLUSHALL would wait for the RESTORE.
            assertEquals("+OK\r\n", other[0].call("EVAL \"return redis.call('flushall')\" 0"));
          } catch (IOException e) {
            throw new AssertionError(e);
          }
        }
        return version;
      }
    };
    try (var node = TestServer.on(store); var client = node.client(); var second = node.client()) {
      other[0] = second;
      fill(client, i -> "RPUSH list " + i + PADDING);
      client.call("RPUSH target old");
      String payload = dump(client, "list");
      writes.set(0);
      assertEquals("+OK\r\n", restore(client, "target", payload));
      assertEquals(":0\r\n", client.call("EXISTS list"));
      assertTrue(payload.equals(dump(client, "target")));
    }
  }

  @Test
  void aClusterAndATransactionRestoreItToo() throws IOException {
    for (boolean cluster : new boolean[] {true, false}) {
      try (var server = cluster ? TestServer.gateway(smallStore()) : TestServer.on(smallStore());
          var client = server.client()) {
        fill(client, i -> "SADD set " + "m".repeat(100) + i);
        String payload = dump(client, "set");
        if (!cluster) client.call("MULTI");
        String reply = restore(client, "copy", payload);
        if (!cluster) reply = client.call("EXEC");
        assertTrue(reply.endsWith("+OK\r\n"), reply);
        assertTrue(payload.equals(dump(client, "copy")));
      }
    }
  }
}

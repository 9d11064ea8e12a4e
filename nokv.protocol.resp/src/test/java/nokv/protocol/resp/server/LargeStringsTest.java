package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.record.StringBody;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a string with a body behaves like any other, also at a replica, and leaves nothing behind. */
@Tag("extended")
final class LargeStringsTest {
  private static final String TEXT = "t".repeat(200_000);

  /** Runs commands and returns the last reply. Each @ in both stands for the long text. */
  private static String call(RawClient client, String commands) throws IOException {
    String reply = "";
    for (String command : commands.split(";", -1)) {
      client.command(Stream.of(command.split(" "))
          .map(word -> word.replace("@", TEXT).getBytes(StandardCharsets.UTF_8)).toList());
      reply = client.reply();
    }
    return reply.replace(TEXT, "@").lines().filter(line -> !line.startsWith("$") && !line.startsWith("*"))
        .collect(Collectors.joining(" "));
  }

  private static int bodies(TestServer server) {
    int count = 0;
    for (Entry each : server.store().entries(ColumnFamily.REDIS, KeyRange.ALL)) {
      if (StringBody.isKey(each.key())) count++;
    }
    return count;
  }

  /** Method: each step names its commands, the last reply, and the bodies that exist without the garbage collector. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void itIsReadChangedCopiedAndReplicated(boolean gateway) throws IOException {
    try (var server = TestServer.inMemory(gateway);
        var client = server.client();
        var follower = TestServer.inMemory();
        var replica = follower.client()) {
      call(client, "SET a @0");
      replica.call("REPLICAOF 127.0.0.1 " + client.socket().getPort());
      Await.until("the replica follows", () -> replica.call("INFO replication").contains("master_link_status:up"));
      for (String step : List.of("GET a|@0|1", "SET a @1;SET a @2;MGET a a|@2 @2|1", "STRLEN a|:200001|1",
          "GETEX a PXAT 9999999999999|@2|1", "SET a @3 KEEPTTL GET|@2|1", "COPY a b;PEXPIRETIME b|:9999999999999|2",
          "PERSIST a;RENAME a b;GETRANGE b -2 -1|t3|1", "MOVE b 1;SET b @4;SWAPDB 0 1;GET b|@3|2",
          "APPEND b 5;GET b|@35|1", "SET b @6;GETDEL b|@6|1", "MSET c @ c short;GET c|short|1",
          "MULTI;SET c @;EXPIRE c 99;SET c 1;INCR c;EXEC|+OK :1 +OK :2|1", "SET c @ PXAT 1;EXISTS c|:0|1",
          "MULTI;SET d @@@@@@;SET e @;DEL d;GET e;EXEC|+OK +OK :1 @|2", "FLUSHDB;SELECT 1;GET b|@4|1", "DEL b|:1|0")) {
        String commands = step.substring(0, step.indexOf('|'));
        assertEquals(step, commands + "|" + call(client, commands) + "|" + bodies(server));
        Await.result(commands + " is replicated", () -> replica.call("DEBUG DIGEST"),
            client.call("DEBUG DIGEST")::equals);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"SET a short", "PEXPIRE a 1", "CONFIG SET maxmemory-policy allkeys-lru maxmemory 1000"})
  void itsBodyEndsWithIt(String ending) throws IOException {
    try (var server = TestServer.inMemory(); var client = server.client()) {
      call(client, "SET a @;" + ending);
      Await.until("the body is deleted",
          () -> !((RespFrontend) server.frontend()).collector().step() && bodies(server) == 0);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aGetBesideWritersAndTheCollectorSeesOnlyCommittedValues(boolean gateway) throws Exception {
    try (var server = TestServer.inMemory(gateway); var writer = server.client(); var reader = server.client()) {
      call(writer, "SET a short");
      var writes = new FutureTask<>(() -> {
        for (int i = 0; i < 20; i++) {
          call(writer, "SET a @;MSET a @hidden a short;SET a @;SET a short");
          ((RespFrontend) server.frontend()).collector().step();
        }
        return true;
      });
      Thread.ofPlatform().start(writes);
      while (!writes.isDone()) {
        String value = call(reader, "GET a");
        assertTrue(List.of("@", "short").contains(value), value);
      }
      assertTrue(writes.get());
    }
  }

  @Test
  void oneAboveTheLimitOfATransactionIsSetAndRenamed() throws IOException {
    KvStore store = NoKV.options().vfs("mem").set("txn.max_transaction_size", "1MiB").open();
    try (var server = TestServer.on(store); var client = server.client()) {
      assertEquals(":8400000", call(client, "SET a " + "@".repeat(42) + ";EXPIRE a 999;RENAME a b;STRLEN b"));
      assertEquals(0, bodies(server));
    }
  }

  @Test
  void oneOfTheOldLayoutGetsItsBodyWithTheFirstChange() throws IOException {
    try (var server = TestServer.inMemory(); var client = server.client()) {
      call(client, "SET a @");
      server.ageValues();
      assertEquals(0, bodies(server));
      assertEquals("@", call(client, "EXPIRE a 999;GET a"));
      assertEquals(1, bodies(server));
    }
  }
}

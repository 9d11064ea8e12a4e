package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.List;
import nokv.api.ConfigException;
import nokv.testkit.Await;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class PubSubTest {
  private TestServer served;

  @BeforeEach
  void start() {
    served = TestServer.inMemory();
  }

  @AfterEach
  void stop() {
    served.close();
  }

  @Test
  void aConfirmedSubscriberGetsEveryLaterMessageInOrder() throws IOException {
    try (var listener = served.client(); var publisher = served.client()) {
      assertEquals("*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n", listener.call("SUBSCRIBE c"));
      for (int i = 0; i < 100; i++) assertEquals(":1\r\n", publisher.call("PUBLISH c " + i));
      for (int i = 0; i < 100; i++) {
        String text = Integer.toString(i);
        assertEquals("*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$" + text.length() + "\r\n" + text + "\r\n", listener.reply());
      }
    }
  }

  @Test
  void aMessageReachesChannelsAndPatternsUntilUnsubscribed() throws IOException {
    try (var listener = served.client(); var publisher = served.client()) {
      listener.call("SUBSCRIBE news");
      listener.call("PSUBSCRIBE n*");
      assertEquals(":2\r\n", publisher.call("PUBLISH news x"));
      assertEquals("*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nx\r\n", listener.reply());
      assertEquals("*4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$1\r\nx\r\n", listener.reply());
      listener.call("UNSUBSCRIBE");
      listener.call("PUNSUBSCRIBE");
      assertEquals(":0\r\n", publisher.call("PUBLISH news x"));
    }
  }

  /** Uses one event loop, which processes events in the order of arrival, like Redis. */
  @Test
  void closedSubscribersAreNotCountedAsReceivers() throws IOException {
    try (var alone = TestServer.inMemory("io_threads", "1"); var publisher = alone.client()) {
      for (int i = 0; i < 100; i++) {
        try (var listener = alone.client()) {
          listener.call("SUBSCRIBE c");
          if (i % 2 == 0) publisher.call("PUBLISH c unread"); // makes closing reset the connection
        }
        assertEquals(":0\r\n", publisher.call("PUBLISH c x"), "after " + i);
      }
    }
  }

  /** Each row: commands that a RESP3 client sends together, and everything it receives. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aPipelinedPublishHappensInItsPlace(boolean shared) throws IOException {
    String subscribed = ">3 $9 subscribe $1 c :1 ";
    String unsubscribed = ">3 $11 unsubscribe $1 c :0 ";
    String[][] cases = {
        {"SUBSCRIBE c\nPUBLISH c x\nUNSUBSCRIBE c", subscribed + message("x") + ":1 " + unsubscribed},
        {"PUBLISH c x\nSUBSCRIBE c\nPUBLISH c y\nPING\nUNSUBSCRIBE\nPUBLISH c z",
            ":0 " + subscribed + message("y") + ":1 +PONG " + unsubscribed + ":0 "},
        {"SET k 1\nSUBSCRIBE c\nPUBLISH c x\nINCR k\nPUBLISH c y\nUNSUBSCRIBE c\nGET k",
            "+OK " + subscribed + message("x") + ":1 :2 " + message("y") + ":1 " + unsubscribed + "$1 2 "},
        {"PSUBSCRIBE c*\nSUBSCRIBE c\nPUBLISH c x\nRESET\nPUBLISH c y", ">3 $10 psubscribe $2 c* :1 "
            + ">3 $9 subscribe $1 c :2 " + message("x") + ">4 $8 pmessage $2 c* $1 c $1 x :2 +RESET :0 "},
        {"SUBSCRIBE c\nEVAL \"return redis.call('publish','c','x')\" 0\nUNSUBSCRIBE c",
            subscribed + message("x") + ":1 " + unsubscribed},
        // the reply to EXEC is not interrupted, which breaks clients of Redis 7.0
        {"SUBSCRIBE c\nMULTI\nPUBLISH c x\nSET k 1\nPUBLISH c y\nEXEC\nPING", subscribed
            + "+OK +QUEUED +QUEUED +QUEUED *3 :1 +OK :1 " + message("x") + message("y") + "+PONG "},
        {"SUBSCRIBE c\nPUBLISH c x\nQUIT", subscribed + message("x") + ":1 +OK "}};
    try (var own = TestServer.inMemory(shared)) {
      for (String[] each : cases) {
        try (var client = own.client()) {
          client.call("HELLO 3");
          client.send(each[0].replace("\n", "\r\n") + "\r\n");
          var received = new StringBuilder();
          while (received.length() < each[1].length()) received.append(client.reply().replace("\r\n", " "));
          assertEquals(each[1], received.toString(), each[0]);
        }
      }
    }
  }

  private static String message(String text) {
    return ">3 $7 message $1 c $1 " + text + " ";
  }

  @Test
  void aClientReceivesTheEventsOfItsOwnCommandsInTheirPlace() throws IOException {
    try (var client = served.client()) {
      client.call("HELLO 3");
      client.call("CONFIG SET notify-keyspace-events E$g");
      client.call("PSUBSCRIBE __key*");
      client.send("SET a 1\r\nPING\r\nDEL a\r\nPING\r\n");
      for (String expected : List.of("__:set\r\n$1\r\na\r\n", "+OK\r\n", "+PONG\r\n", "__:del\r\n$1\r\na\r\n",
          ":1\r\n", "+PONG\r\n")) {
        String reply = client.reply();
        assertTrue(reply.endsWith(expected), expected + " expected, not " + reply);
      }
    }
  }

  @Test
  void onlyConfiguredKeyspaceEventsArePublishedAfterTheCommit() throws IOException {
    try (var listener = served.client(); var writer = served.client()) {
      writer.call("CONFIG SET notify-keyspace-events Kl");
      listener.call("PSUBSCRIBE *");
      writer.call("SET s 1");
      writer.call("RPUSH l a");
      writer.call("MULTI");
      writer.call("LPOP l");
      writer.call("EXEC");
      assertEquals("*4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$16\r\n__keyspace@0__:l\r\n$5\r\nrpush\r\n", listener.reply());
      assertEquals("*4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$16\r\n__keyspace@0__:l\r\n$4\r\nlpop\r\n", listener.reply());
    }
  }

  @Test
  void keyspaceEventsConfiguredInTheFileSurviveARestart() throws IOException {
    try (var told = TestServer.inMemory("notify_keyspace_events", "$E");
        var listener = told.client();
        var writer = told.client()) {
      assertEquals("*2\r\n$22\r\nnotify-keyspace-events\r\n$2\r\n$E\r\n",
          writer.call("CONFIG GET notify-keyspace-events"));
      listener.call("PSUBSCRIBE *");
      writer.call("SET s 1");
      assertEquals("*4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$18\r\n__keyevent@0__:set\r\n$1\r\ns\r\n", listener.reply());
    }
    var error = assertThrows(ConfigException.class, () -> TestServer.inMemory("notify_keyspace_events", "KQ"));
    assertEquals("resp.notify_keyspace_events is \"KQ\", expected letters of Ag$lshzxeKEtmdn", error.getMessage());
  }

  @Test
  @Tag("extended")
  void expiredEventsArePublishedAfterARestart() throws IOException {
    try (var writer = served.client()) {
      writer.call("SET k v PX 3000");
    }
    try (var restarted = TestServer.on(served.store(), "notify_keyspace_events", "Ex");
        var listener = restarted.client()) {
      listener.call("SUBSCRIBE __keyevent@0__:expired");
      assertTrue(listener.reply().endsWith("\r\n$1\r\nk\r\n"));
    }
  }

  @Test
  void monitorShowsCommandsOfOthersWithoutPasswords() throws IOException {
    try (var monitor = served.client(); var other = served.client()) {
      assertEquals("+OK\r\n", monitor.call("MONITOR"));
      other.call("SET a \"b c\"");
      other.call("AUTH someone secret");
      assertTrue(monitor.reply().endsWith("\"SET\" \"a\" \"b c\"\r\n"));
      assertTrue(monitor.reply().endsWith("\"AUTH\" \"(redacted)\" \"(redacted)\"\r\n"));
      assertEquals("+RESET\r\n", monitor.call("RESET"));
    }
  }

  @Test
  void repliesSwitchedOffAreNotSentUntilSwitchedOn() throws IOException {
    try (var client = served.client()) {
      client.send("CLIENT REPLY OFF\r\nSET a 1\r\nGET a\r\nCLIENT REPLY ON\r\nCLIENT REPLY SKIP\r\nGET a\r\nINCR "
          + "a\r\n");
      assertEquals("+OK\r\n", client.reply());
      assertEquals(":2\r\n", client.reply());
    }
  }

  /** Redisson ends a transaction like this, and reads the reply to CLIENT REPLY ON as the last element of EXEC's. */
  @Test
  void repliesSwitchedOffInATransactionAreStillSentForExec() throws IOException {
    try (var client = served.client()) {
      client.send("MULTI\r\nSET a 1\r\nCLIENT REPLY OFF\r\nEXEC\r\nGET a\r\nCLIENT REPLY ON\r\nGET a\r\n");
      assertEquals("+OK\r\n", client.reply());
      for (int i = 0; i < 2; i++) assertEquals("+QUEUED\r\n", client.reply());
      assertEquals("*2\r\n+OK\r\n+OK\r\n", client.reply());
      assertEquals("$1\r\n1\r\n", client.reply());
      client.send("MULTI\r\nCLIENT REPLY SKIP\r\nGET a\r\nEXEC\r\nPING\r\nECHO next\r\n");
      for (int i = 0; i < 3; i++) client.reply();
      assertEquals("*2\r\n$1\r\n1\r\n$4\r\nnext\r\n", client.reply());
    }
  }

  @Test
  void clientsCanBeKilledAndUnblocked() throws IOException {
    try (var killed = served.client(); var waiting = served.client(); var other = served.client()) {
      String id = killed.call("CLIENT ID").substring(1).trim();
      String waitingId = waiting.call("CLIENT ID").substring(1).trim();
      assertEquals(":1\r\n", other.call("CLIENT KILL ID " + id));
      assertEquals("", killed.reply());
      waiting.send("BLPOP none 0\r\n");
      String unblocked;
      do unblocked = other.call("CLIENT UNBLOCK " + waitingId + " ERROR");
      while (unblocked.equals(":0\r\n"));
      assertEquals("-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n", waiting.reply());
    }
  }

  @Test
  void pausedCommandsRunInOrderAfterThePauseAndOthersDoNotWait() throws IOException {
    try (var writer = served.client(); var other = served.client()) {
      assertEquals("+OK\r\n", other.call("CLIENT PAUSE 100000 WRITE"));
      writer.send("SET a 1\r\nINCR a\r\nGET a\r\n");
      do assertEquals("$-1\r\n", other.call("GET a"));
      while (!other.call("INFO clients").contains("blocked_clients:1"));
      assertEquals("+OK\r\n", other.call("CLIENT UNPAUSE"));
      assertEquals("+OK\r\n", writer.reply());
      assertEquals(":2\r\n", writer.reply());
      assertEquals("$1\r\n2\r\n", writer.reply());
    }
  }

  @Test
  void aPauseOfWritesHoldsOnlyTheScriptsThatMayWrite() throws IOException {
    String reading = "\"#!lua flags=no-writes\\nreturn 1\"";
    try (var writer = served.client(); var other = served.client()) {
      String readingSha = other.call("SCRIPT LOAD " + reading).lines().toList().getLast();
      String sha = other.call("SCRIPT LOAD 'return 1'").lines().toList().getLast();
      other.call("FUNCTION LOAD \"#!lua name=l\\nlocal function one() return 1 end redis.register_function('any', one) "
          + "redis.register_function{function_name='reads', callback=one, flags={'no-writes'}}\"");
      for (String held : List.of("EVAL 'return 1'", "EVALSHA " + sha, "FCALL any")) {
        other.call("CLIENT PAUSE 100000 WRITE");
        writer.send(held + " 0\r\n");
        Await.until(held + " is held", () -> other.info("blocked_clients") == 1);
        for (String free : List.of("EVAL " + reading, "EVALSHA " + readingSha, "FCALL reads", "EVAL_RO 'return 1'")) {
          assertEquals(":1\r\n", other.call(free + " 0"), free);
        }
        assertEquals("*1\r\n:1\r\n", other.call("SCRIPT EXISTS " + sha));
        other.call("CLIENT UNPAUSE");
        assertEquals(":1\r\n", writer.reply(), held);
      }
    }
  }
}

package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.NoKVException;
import nokv.protocol.resp.server.InterceptedStore;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: an {@code expired} event is sent for exactly the keys that have expired, because applications cancel orders and
 * release locks on it. Method: give keys a short lifetime, end it in every other way, let the time pass, and read
 * events until that of a key which expires after all of them.
 */
@Tag("extended")
final class ExpiredEventsTest {
  private static final String CHANNEL = "__keyevent@*__:expired";
  private final ManualTime time = new ManualTime();

  @AfterEach
  void stop() {
    time.close();
  }

  /** Returns the keys reported as expired before {@code last}, which is written now with a lifetime of 1 s. */
  private List<String> expiredBeforeLast(RawClient listener, RawClient client) throws IOException {
    client.call("SELECT 0");
    assertEquals("+OK\r\n", client.call("SET last 1 PX 1000"));
    time.awaitTasks();
    time.pass(Duration.ofSeconds(2));
    var expired = new ArrayList<String>();
    while (true) {
      String[] message = listener.reply().split("\r\n");
      if (message[8].equals("last")) return expired;
      expired.add(message[8]);
    }
  }

  @Test
  void noKeyIsReportedWhoseLifetimeEndedInAnotherWay() throws IOException {
    try (var served = time.serve(); var listener = served.client(); var client = served.client()) {
      client.call("CONFIG SET notify-keyspace-events Ex");
      listener.call("PSUBSCRIBE " + CHANNEL);
      String[] ends = {
          "DEL k", "UNLINK k", "GETDEL k", "SET k 2", "GETSET k 2", "MSET k 2", "PERSIST k", "GETEX k PERSIST",
          "EXPIRE k 1000", "GETEX k EX 1000", "EXPIRE k -1", "RENAME k renamed\nPERSIST renamed",
          "MOVE k 1\nSELECT 1\nDEL k\nSELECT 0", "SUNIONSTORE k none", "BITOP AND k none",
          "RESTORE k 1 x ABSTTL REPLACE",
          "MULTI\nDEL k\nEXEC", "EVAL \"redis.call('del',KEYS[1])\" 1 k", "FLUSHDB", "FLUSHALL", "MULTI\nFLUSHDB\nEXEC",
          "SWAPDB 0 1\nSELECT 1\nDEL k\nSELECT 0"};
      for (String end : ends) {
        client.call("SET k 1 PX 700");
        for (String command : end.split("\n")) client.call(command);
        if (end.startsWith("FLUSH")) continue;
        client.call("RENAME k kept-after-" + end.split(" ")[0]);
      }
      for (String pop : List.of("LPOP k", "LTRIM k 1 0", "LREM k 0 a", "RPOPLPUSH k l", "BLPOP k 0")) {
        client.call("RPUSH k a");
        client.call("PEXPIRE k 700");
        client.call(pop);
      }
      assertEquals(List.of(), expiredBeforeLast(listener, client));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aKeyIsNotReportedWhileACommandThatSawItDeletesIt(boolean shared) throws IOException {
    try (var owner = TestServer.on(time.store());
        var gateway = owner.startAnother();
        var listener = (shared ? gateway : owner).client();
        var observer = (shared ? gateway : owner).client();
        var client = (shared ? gateway : owner).client()) {
      client.call("CONFIG SET notify-keyspace-events Ex");
      listener.call("PSUBSCRIBE " + CHANNEL);
      client.call("SET order 1 PX 200");
      client.send("MULTI\r\nGET order\r\nDEBUG SLEEP 0.5\r\nDEL order\r\nEXEC\r\n");
      for (int i = 0; i < 4; i++) client.reply();
      Await.until("GET has run", () -> observer.call("INFO commandstats").contains("cmdstat_get:"));
      time.pass(Duration.ofSeconds(1));
      assertEquals("*3\r\n$1\r\n1\r\n+OK\r\n:1\r\n", client.reply());
      assertEquals(List.of(), expiredBeforeLast(listener, client));
    }
  }

  @Test
  void everyExpiredKeyIsReportedOnceWhereItIs() throws IOException {
    try (var served = time.serve(); var listener = served.client(); var client = served.client()) {
      client.call("SET early 1 PX 400");
      client.call("CONFIG SET notify-keyspace-events Ex");
      listener.call("PSUBSCRIBE " + CHANNEL);
      client.call("SET shortened 1 EX 1000");
      client.call("PEXPIRE shortened 500");
      client.call("SET from 1 PX 600");
      client.call("RENAME from renamed");
      client.call("SET appended 1 PX 700");
      client.call("APPEND appended 2");
      client.call("SADD set a");
      client.call("PEXPIRE set 800");
      client.call("SADD set b");
      client.call("SREM set b");
      assertEquals(List.of("early", "shortened", "renamed", "appended", "set"), expiredBeforeLast(listener, client));
    }
  }

  @Test
  void aKeyWrittenWithAPastExpiryExpiresAtOnce() throws IOException {
    try (var served = time.serve(); var listener = served.client(); var client = served.client()) {
      client.call("CONFIG SET notify-keyspace-events EA");
      listener.call("PSUBSCRIBE __keyevent@*__:*");
      client.call("SET k 1 EXAT 1");
      for (String event : List.of("set", "expire", "expired")) {
        assertEquals("__keyevent@0__:" + event, listener.reply().split("\r\n")[6]);
      }
    }
  }

  @Test
  void keysChangedWhileNoEventsWereWantedAreNotReported() throws IOException {
    try (var served = time.serve(); var listener = served.client(); var client = served.client()) {
      client.call("CONFIG SET notify-keyspace-events Ex");
      listener.call("PSUBSCRIBE " + CHANNEL);
      client.call("SET deleted 1 PX 900");
      client.call("SET kept 1 PX 900");
      client.call("CONFIG SET notify-keyspace-events ''");
      client.call("DEL deleted");
      client.call("CONFIG SET notify-keyspace-events Ex");
      assertEquals(List.of("kept"), expiredBeforeLast(listener, client));
    }
  }

  @Test
  void keysDeletedThroughAnotherGatewayAreNotReported() throws IOException {
    try (var owner = TestServer.on(time.store());
        var gateway = owner.startAnother();
        var other = owner.startAnother();
        var listener = gateway.client();
        var client = gateway.client();
        var writer = other.client()) {
      client.call("CONFIG SET notify-keyspace-events Ex");
      listener.call("PSUBSCRIBE " + CHANNEL);
      client.call("SET paid 1 PX 600");
      client.call("SET unpaid 1 PX 600");
      client.call("SET extended 1 PX 600");
      writer.call("DEL paid");
      writer.call("EXPIRE extended 1000");
      assertEquals(List.of("unpaid"), expiredBeforeLast(listener, client));
    }
  }

  /** Method: the time passes between the execution of a command and its commit. Both gateways have a subscriber. */
  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      PING           | SET k 1 PX 400             | expired
      SET k 1        | PEXPIRE k 400              | expired
      SET k 1 PX 400 | INCR k                     | expired
      HSET k a 1 b 1 | HPEXPIRE k 400 FIELDS 1 a  | hexpired
      """)
  void anExpiryIsReportedOnceEverywhereIfItsCommitIsHeldUp(String before, String heldUp, String event)
      throws IOException {
    var armed = new AtomicBoolean();
    var slow = new InterceptedStore(time.store(), (target, method, family, key) -> {
      boolean commits = method.startsWith("commit") || method.equals("writeAsync");
      if (commits && armed.getAndSet(false)) time.pass(Duration.ofMillis(500));
    });
    try (var writing = time.serveGateway(slow, "notify_keyspace_events", "Exh");
        var other = time.serveGateway("notify_keyspace_events", "Exh");
        var here = writing.client();
        var there = other.client();
        var client = writing.client()) {
      for (RawClient each : List.of(here, there)) {
        Await.until("the gateways are linked", () -> each.call("CLUSTER LINKS").startsWith("*2\r\n"));
        each.call("PSUBSCRIBE __keyevent@0__:*expired");
      }
      client.call(before);
      armed.set(true);
      client.call(heldUp);
      assertFalse(armed.get());
      for (RawClient each : List.of(here, there)) {
        assertTrue(each.reply().endsWith(":" + event + "\r\n$1\r\nk\r\n"));
      }
      assertEquals(List.of(), expiredBeforeLast(here, client));
      assertTrue(there.reply().endsWith("\nlast\r\n"));
    }
  }

  @Test
  void anExpiryIsReportedWhenTheStoreAnswersAgain() throws IOException {
    var failed = new AtomicBoolean();
    var failing = new ForwardingKvStore(time.store()) {
      @Override
      public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long timestamp) {
        if (!failed.getAndSet(true)) return CompletableFuture.failedFuture(new NoKVException("no leader"));
        return super.getAtAsync(family, key, timestamp);
      }
    };
    try (var served = time.serveGateway(failing, "notify_keyspace_events", "Ex"); var client = served.client()) {
      client.call("SET k 1 PX 100");
      client.call("PSUBSCRIBE " + CHANNEL);
      time.awaitTasks();
      time.pass(Duration.ofMillis(200));
      assertTrue(client.reply().endsWith("\nk\r\n"));
      assertTrue(failed.get());
    }
  }

  @Test
  void aKeyThatGotAnotherExpiryWhileNoEventsWereWantedIsReported() throws IOException {
    try (var served = time.serve(); var listener = served.client(); var client = served.client()) {
      client.call("CONFIG SET notify-keyspace-events Ex");
      listener.call("PSUBSCRIBE " + CHANNEL);
      client.call("SET k 1 EX 1000");
      client.call("CONFIG SET notify-keyspace-events ''");
      client.call("PEXPIRE k 900");
      client.call("CONFIG SET notify-keyspace-events Ex");
      assertEquals(List.of("k"), expiredBeforeLast(listener, client));
    }
  }

  /** Method: the hash is written before the server starts, and not again between its two expiries. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void fieldsThatHadAnExpiryAtTheStartAreReported(boolean shared) throws IOException {
    try (var earlier = time.serve(); var client = earlier.client()) {
      client.call("HSETEX h PX 300 FIELDS 1 a 1");
      client.call("HSETEX h PX 600 FIELDS 1 b 1");
    }
    String[] events = {"notify_keyspace_events", "Eh"};
    try (var served = shared ? time.serveGateway(events) : time.serve(events); var listener = served.client()) {
      listener.call("PSUBSCRIBE __keyevent@*__:*");
      for (int i = 0; i < 2; i++) {
        time.awaitTasks();
        time.pass(Duration.ofMillis(350));
        assertEquals("__keyevent@0__:hexpired", listener.reply().split("\r\n")[6]);
      }
    }
  }

  /** @param length of a value; the longer one makes the hash a large one */
  @ParameterizedTest
  @ValueSource(ints = {1, 5000})
  void everyExpiryOfAHashFieldIsReported(int length) throws IOException {
    try (var served = time.serve(); var listener = served.client(); var client = served.client()) {
      client.call("CONFIG SET notify-keyspace-events EAn");
      listener.call("PSUBSCRIBE __keyevent@*__:*");
      client.call("HSET h a 1 b " + "2".repeat(length) + " c 3 d 4");
      client.call("HPEXPIRE h 800 FIELDS 2 a b");
      client.call("HPEXPIRE h 700 FIELDS 1 d");
      client.call("HPERSIST h FIELDS 1 d");
      client.call("HDEL h d");
      client.call("HSETEX h PX 900 FIELDS 1 c 3");
      for (String event : List.of("new", "hset", "hexpire", "hexpire", "hpersist", "hdel", "hset", "hexpire",
          "hexpired", "hexpired", "del")) {
        if (event.equals("hexpired")) time.pass(Duration.ofMillis(850)); // a and b, then c
        assertEquals("__keyevent@0__:" + event, listener.reply().split("\r\n")[6]);
      }
      assertEquals(":0\r\n", client.call("EXISTS h"));
    }
  }
}

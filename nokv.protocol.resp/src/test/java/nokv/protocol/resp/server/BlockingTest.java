package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.protocol.resp.TestServer;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Blocking commands, on a store of one frontend and on a shared store. */
@Tag("extended")
final class BlockingTest {
  private static final String GOT_X = "*2\r\n$1\r\nk\r\n$1\r\nx\r\n";

  /** Waits until this number of requests is blocked. */
  private static void awaitBlocked(TestServer served, int count) {
    Await.until(count + " requests are blocked", () -> ((RespFrontend) served.frontend()).blocked().count() == count);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void blockedClientsAreServedInOrderBeforeTheNextCommand(boolean shared) throws IOException {
    try (var served = TestServer.inMemory(shared);
        var first = served.client();
        var second = served.client();
        var pusher = served.client()) {
      first.send("PING\r\nBLPOP k 0\r\nPING\r\n");
      assertEquals("+PONG\r\n", first.reply());
      awaitBlocked(served, 1);
      second.send("BLPOP other k 0\r\n");
      awaitBlocked(served, 2);
      pusher.send("RPUSH k x y z\r\nLPOP k\r\nLLEN k\r\n");
      assertEquals(":3\r\n", pusher.reply());
      assertEquals("$1\r\nz\r\n", pusher.reply());
      assertEquals(":0\r\n", pusher.reply());
      assertEquals(GOT_X, first.reply());
      assertEquals("+PONG\r\n", first.reply());
      assertEquals("*2\r\n$1\r\nk\r\n$1\r\ny\r\n", second.reply());
      awaitBlocked(served, 0);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void timeoutsLostConnectionsAndWrongTypesLoseNoItem(boolean shared) throws IOException {
    try (var served = TestServer.inMemory(shared); var waiting = served.client(); var pusher = served.client()) {
      assertEquals("*-1\r\n", waiting.call("BLPOP k 0.01"));
      try (var lost = served.client()) {
        lost.send("BLPOP k 0\r\n");
        awaitBlocked(served, 1);
      }
      awaitBlocked(served, 0);
      waiting.send("BLPOP k 0\r\n");
      awaitBlocked(served, 1);
      assertEquals(":1\r\n", pusher.call("SADD k x"));
      assertEquals(":1\r\n", pusher.call("DEL k"));
      assertEquals("+OK\r\n", pusher.call("SET k v"));
      pusher.send("MULTI\r\nDEL k\r\nRPUSH k x\r\nDEL k\r\nEXEC\r\n");
      for (int i = 0; i < 4; i++) pusher.reply();
      assertEquals("*3\r\n:1\r\n:1\r\n:1\r\n", pusher.reply());
      assertEquals("+OK\r\n", pusher.call("SELECT 1"));
      assertEquals(":1\r\n", pusher.call("RPUSH k wrong"));
      assertEquals("+OK\r\n", pusher.call("SELECT 0"));
      assertEquals(1, ((RespFrontend) served.frontend()).blocked().count());
      pusher.send("MULTI\r\nBLPOP k 0\r\nRPUSH k x\r\nEXEC\r\n");
      for (int i = 0; i < 3; i++) pusher.reply();
      assertEquals("*2\r\n*-1\r\n:1\r\n", pusher.reply());
      assertEquals(GOT_X, waiting.reply());
      assertTrue(waiting.call("BLPOP k nan").startsWith("-ERR timeout is not a float"));
    }
  }

  /** Each row: a command that is blocked in database 1, and writes that do not name its key there. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void everyCommitWakesTheClientsOfTheKeysThatItWrites(boolean shared) throws IOException {
    String[][] cases = {
        {"BLPOP k 0", "RPUSH k x", "MOVE k 1"},
        {"BLPOP k 0", "RPUSH other x", "COPY other k DB 1"},
        {"BZPOPMIN k 0", "ZADD k 1 x", "MOVE k 1"},
        {"XREAD BLOCK 0 STREAMS k 0", "XADD k 1-1 f x", "MOVE k 1"},
        {"BLPOP k 0", "RPUSH k x", "SWAPDB 0 1"},
        {"BLPOP k 0", "EVAL \"redis.call('select', 1) redis.call('rpush', 'k', 'x')\" 0"}};
    try (var served = TestServer.inMemory(shared); var writer = served.client()) {
      for (String[] each : cases) {
        writer.call("FLUSHALL");
        try (var waiting = served.client()) {
          waiting.call("SELECT 1");
          waiting.send(each[0] + "\r\n");
          awaitBlocked(served, 1);
          for (int i = 1; i < each.length; i++) writer.call(each[i]);
          assertTrue(waiting.reply().contains("\r\nx\r\n"), each[each.length - 1]);
        }
      }
    }
  }

  /** Each row: a blocked command, the writes of one transaction, and the reply. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void ofSeveralKeysTheOneWrittenFirstIsServed(boolean shared) throws IOException {
    String[][] cases = {
        {"BLPOP a b 0", "RPUSH b 1", "RPUSH a 2", "*2 $1 b $1 1 "},
        {"BRPOP a b 0", "RPUSH b 1 3", "RPUSH a 2", "*2 $1 b $1 3 "},
        {"BLMPOP 0 2 a b LEFT COUNT 5", "RPUSH b 1", "RPUSH a 2", "*2 $1 b *1 $1 1 "},
        {"BZPOPMIN a b 0", "ZADD b 1 x", "ZADD a 2 y", "*3 $1 b $1 x $1 1 "},
        {"BZMPOP 0 2 a b MIN COUNT 3", "ZADD b 1 x", "ZADD a 2 y", "*2 $1 b *1 *2 $1 x $1 1 "},
        {"XREAD BLOCK 0 STREAMS a b $ $", "XADD b 1-1 f v", "XADD a 2-2 f v", "*1 *2 $1 b *1 *2 $3 1-1 *2 $1 f $1 v "},
        {"XREADGROUP GROUP g c BLOCK 0 STREAMS s t > >", "XADD t 1-1 f v", "XADD s 2-2 f v",
            "*1 *2 $1 t *1 *2 $3 1-1 *2 $1 f $1 v "}};
    try (var served = TestServer.inMemory(shared); var writer = served.client()) {
      for (String[] each : cases) {
        int tries = 1;
        // A gateway looks at the keys of a new waiter once more, which may come after the writes.
        while (shared && tries < 50 && !each[3].equals(replyAfterWrites(served, writer, each))) tries++;
        if (!shared || tries == 50) assertEquals(each[3], replyAfterWrites(served, writer, each), each[0]);
      }
    }
  }

  private static String replyAfterWrites(TestServer served, RawClient writer, String... commands) throws IOException {
    writer.call("FLUSHALL");
    writer.call("XGROUP CREATE s g $ MKSTREAM");
    writer.call("XGROUP CREATE t g $ MKSTREAM");
    try (var waiting = served.client()) {
      waiting.send(commands[0] + "\r\n");
      awaitBlocked(served, 1);
      for (String command : new String[] {"MULTI", commands[1], commands[2], "EXEC"}) writer.call(command);
      String reply = waiting.reply().replace("\r\n", " ");
      awaitBlocked(served, 0); // or the next case could take this client for its own
      return reply;
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void everyBlockedClientIsShownAsSuchAndCanBeUnblocked(boolean shared) throws IOException {
    String[] commands = {"blpop a b 0", "brpop a 0", "blmove a b LEFT LEFT 0", "brpoplpush a b 0", "blmpop 0 1 a LEFT",
        "bzpopmin a 0", "bzpopmax a 0", "bzmpop 0 1 a MIN", "xread BLOCK 0 STREAMS a $",
        "xreadgroup GROUP g c BLOCK 0 STREAMS s >"};
    try (var served = TestServer.inMemory(shared); var waiting = served.client(); var other = served.client()) {
      other.call("XGROUP CREATE s g $ MKSTREAM");
      String id = waiting.call("CLIENT ID").substring(1).trim();
      for (String command : commands) {
        waiting.send(command + "\r\nPING\r\n");
        String shown;
        do shown = other.call("CLIENT LIST ID " + id);
        while (!shown.contains(" flags=b "));
        assertTrue(shown.contains(" cmd=" + command.split(" ")[0] + " "), shown);
        assertEquals(":1\r\n", other.call("CLIENT UNBLOCK " + id), command);
        assertEquals("*-1\r\n", waiting.reply(), command);
        assertEquals("+PONG\r\n", waiting.reply());
        assertTrue(other.call("CLIENT LIST ID " + id).contains(" flags=N "), command);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aClientIsUnblockedInTheOrderOfThePipeline(boolean shared) throws IOException {
    try (var served = TestServer.inMemory(shared); var waiting = served.client(); var other = served.client()) {
      String unblock = "CLIENT UNBLOCK " + waiting.call("CLIENT ID").substring(1).trim() + "\r\n";
      waiting.send("BLPOP k 0\r\nBLPOP k 0\r\n");
      awaitBlocked(served, 1);
      other.send("RPUSH k x\r\n" + unblock);
      assertEquals(":1\r\n", other.reply());
      assertEquals(GOT_X, waiting.reply());
      other.reply(); // the second BLPOP may have begun to wait
    }
  }

  /**
   * Goal: every pushed item is popped exactly once, and no client remains blocked. Method: many clients pop and push
   * several keys, with timeouts in between; on a shared store through two frontends.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void everyPushedItemIsPoppedExactlyOnce(boolean shared) throws Exception {
    long seed = LongRun.seed();
    int poppers = 6;
    int items = 150;
    var pushing = new AtomicBoolean(true);
    try (var served = TestServer.inMemory(shared);
        var other = shared
            ? served.startAnother()
            : null;
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var tasks = new ArrayList<Future<TreeSet<String>>>();
      for (int p = 0; p < poppers; p++) {
        var random = new SplittableRandom(seed + p);
        TestServer at = other != null && p % 2 == 0 ? other : served;
        tasks.add(threads.submit(() -> {
          var popped = new TreeSet<String>();
          try (var client = at.client()) {
            while (true) {
              client.send(
                  (random.nextBoolean() ? "BLPOP" : "BRPOP") + " a b c " + (random.nextInt(4) == 0 ? "0.01" : "0")
                      + "\r\n");
              String reply = replyAfterPushes(client, pushing);
              if (reply.startsWith("*-1")) continue;
              String item = reply.split("\r\n")[4];
              if (item.equals("end")) return popped;
              assertTrue(popped.add(item), "twice " + item);
            }
          }
        }));
      }
      for (int p = 0; p < 3; p++) {
        int pusher = p;
        var random = new SplittableRandom(seed - p);
        threads.submit(() -> {
          try (var client = served.client()) {
            for (int i = 0; i < items; i++) {
              client.call("RPUSH " + "abc".charAt(random.nextInt(3)) + " " + pusher + "." + i);
            }
            return null;
          }
        }).get();
      }
      try (var client = served.client()) {
        Await.until("all lists are empty", () -> client.call("EXISTS a b c").equals(":0\r\n"));
        for (int p = 0; p < poppers; p++) client.call("RPUSH a end");
      } finally {
        pushing.set(false);
      }
      var all = new TreeSet<String>();
      int count = 0;
      for (var task : tasks) {
        var popped = task.get();
        count += popped.size();
        all.addAll(popped);
      }
      assertEquals(3 * items, all.size(), "seed " + seed);
      assertEquals(3 * items, count, "seed " + seed);
    }
  }

  /** While items are pushed, the other clients may get them all, so the time limit of a read counts only afterwards. */
  private static String replyAfterPushes(RawClient client, AtomicBoolean pushing) throws IOException {
    while (true) {
      boolean wasPushing = pushing.get();
      try {
        return client.reply();
      } catch (SocketTimeoutException e) {
        if (!wasPushing) throw e;
      }
    }
  }
}

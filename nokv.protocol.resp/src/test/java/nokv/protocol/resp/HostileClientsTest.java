package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.ManualClock;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: a misbehaving client neither affects other clients nor exhausts the server's memory. Method: raw sockets that
 * violate the protocol in many ways, next to a normal client.
 */
@Tag("extended")
final class HostileClientsTest {
  private static void isServed(RawClient client, int i) throws IOException {
    assertEquals("+OK\r\n", client.call("SET k " + i));
    assertEquals("$" + String.valueOf(i).length() + "\r\n" + i + "\r\n", client.call("GET k"));
  }

  private static void closeAll(List<RawClient> clients) throws IOException {
    for (RawClient client : clients) client.close();
  }

  @Test
  void anHttpRequestEndsTheConnectionBeforeItsBodyIsExecuted() throws IOException {
    try (var served = TestServer.inMemory(); var other = served.client()) {
      for (String request : List.of("POST / HTTP/1.1\r\n\r\nSET web 1\r\n", "post\r\nSET web 1\r\n",
          "GET / HTTP/1.1\r\nHost: x\r\n\r\nSET web 1\r\n", "PING\r\nhOST: x\r\nSET web 1\r\n",
          "*1\r\n$4\r\nPOST\r\nSET web 1\r\n", "MULTI\r\nPOST\r\nSET web 1\r\nEXEC\r\n")) {
        try (var client = served.client()) {
          client.send(request);
          assertTrue(isClosed(client), request);
        }
        assertEquals("$-1\r\n", other.call("GET web"), request);
      }
    }
  }

  @Test
  void commandsBeforeAnHttpWordAreExecutedAndWordsLikeItAreUnknownCommands() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client(); var other = served.client()) {
      client.send("SET before 1\r\nPOST / HTTP/1.1\r\nSET before 2\r\n");
      assertTrue(isClosed(client));
      assertEquals("$1\r\n1\r\n", other.call("GET before"));
      for (String word : List.of("HOST", "POSTS", "Host:x")) {
        assertTrue(other.call(word + " x").startsWith("-ERR unknown command '" + word + "'"));
      }
    }
  }

  /** Returns true if the server has closed the connection without a reply; a reset is one way to close it. */
  private static boolean isClosed(RawClient client) {
    try {
      return client.reply().isEmpty();
    } catch (java.net.SocketTimeoutException e) {
      return false;
    } catch (IOException e) {
      return true;
    }
  }

  @Test
  void aRequestMayHaveMoreThanAMillionArguments() throws IOException {
    int keys = 1_100_000;
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("SET k v");
      client.send("*" + (keys + 1) + "\r\n$6\r\nEXISTS\r\n" + "$1\r\nk\r\n".repeat(keys));
      assertEquals(":" + keys + "\r\n", client.reply());
    }
  }

  @Test
  void aSlowSenderDelaysNoOtherClientAndIsAnswered() throws IOException {
    byte[] request = "*3\r\n$3\r\nSET\r\n$4\r\nslow\r\n$5\r\nvalue\r\n".getBytes(StandardCharsets.ISO_8859_1);
    var slow = new ArrayList<RawClient>();
    try (var served = TestServer.inMemory(); var other = served.client()) {
      for (int i = 0; i < 100; i++) slow.add(served.client());
      for (int at = 0; at < request.length; at++) {
        for (RawClient client : slow) client.send(new byte[] {request[at]});
        isServed(other, at);
      }
      for (RawClient client : slow) assertEquals("+OK\r\n", client.reply());
    } finally {
      closeAll(slow);
    }
  }

  @Test
  void onlyClientsWithManyPartialLargeValuesAreClosed() throws IOException {
    int connections = 100;
    int part = 400_000;
    int limit = 8 << 20;
    var greedy = new ArrayList<RawClient>();
    try (var served = TestServer.inMemory(); var other = served.client(); var modest = served.client()) {
      assertEquals("+OK\r\n", other.call("CONFIG SET maxmemory-clients " + limit));
      modest.send("*3\r\n$3\r\nSET\r\n$6\r\nmodest\r\n$50000\r\n" + "x".repeat(30_000));
      for (int i = 0; i < connections; i++) {
        var client = served.client();
        greedy.add(client);
        client.send("*3\r\n$3\r\nSET\r\n$6\r\ngreedy\r\n$" + 2 * part + "\r\n" + "x".repeat(part));
        isServed(other, i);
      }
      int taken = 0;
      for (RawClient client : greedy) if (completes(client, "x".repeat(part) + "\r\n")) taken++;
      assertTrue(taken <= limit / part + 1, taken + " connections could send " + part + " bytes each");
      assertTrue(served.figure("connections_evicted") >= connections - taken);
      modest.send("x".repeat(20_000) + "\r\n");
      assertEquals("+OK\r\n", modest.reply());
    } finally {
      closeAll(greedy);
    }
  }

  /**
   * Sends the rest of a request.
   *
   * @return false if the server closed the connection
   */
  private static boolean completes(RawClient client, String rest) {
    try {
      client.send(rest);
      return client.reply().equals("+OK\r\n");
    } catch (IOException e) { // closed a while ago
      return false;
    }
  }

  @Test
  void onlyAClientThatQueuesWithoutLimitIsClosedWithAnError() throws IOException {
    try (var served = TestServer.inMemory();
        var other = served.client();
        var modest = served.client();
        var greedy = served.client()) {
      assertEquals("+OK\r\n", other.call("CONFIG SET maxmemory-clients 8mb"));
      modest.send("MULTI\r\nSET modest v\r\n");
      greedy.call("MULTI");
      String request = "SET greedy " + "x".repeat(50_000);
      String reply = greedy.call(request);
      int queued = 0;
      for (; reply.equals("+QUEUED\r\n"); reply = greedy.call(request)) isServed(other, queued++);
      assertTrue(reply.startsWith("-OOM client closed"), reply);
      assertEquals("", greedy.reply());
      assertTrue(queued > 100 && queued <= (8 << 20) / 50_000 + 1, queued + " were queued");
      assertTrue(other.call("INFO stats").contains("evicted_clients:1\r\n"));
      modest.send("EXEC\r\n");
      for (String expected : List.of("+OK\r\n", "+QUEUED\r\n", "*1\r\n+OK\r\n")) assertEquals(expected, modest.reply());
    }
  }

  @Test
  void requestsBeyondTheMemoryLimitWaitAndNoClientIsClosed() throws Exception {
    int requests = 100;
    try (var served = TestServer.inMemory();
        var other = served.client();
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      assertEquals("+OK\r\n", other.call("CONFIG SET maxmemory-clients 16mb"));
      String request = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$10000\r\n" + "x".repeat(10_000) + "\r\n";
      var all = new ArrayList<Future<Integer>>();
      for (int i = 0; i < 32; i++) {
        all.add(threads.submit(() -> {
          try (var client = served.client()) {
            client.send(request.repeat(requests));
            int taken = 0;
            while (taken < requests && client.reply().equals("+OK\r\n")) taken++;
            return taken;
          }
        }));
      }
      for (var each : all) assertEquals(requests, each.get());
      assertEquals(0, served.figure("connections_evicted"));
    }
  }

  @Test
  void idleClientsAreClosedAfterTheTimeoutUnlessSubscribedOrBlocked() throws IOException {
    try (var served = TestServer.inMemory("idle_timeout", "1h");
        var listening = served.client();
        var waiting = served.client();
        var half = served.client();
        var silent = served.client()) {
      listening.call("SUBSCRIBE news");
      waiting.send("BLPOP k 0\r\n");
      half.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000\r\nhalf");
      assertEquals("*2\r\n$7\r\ntimeout\r\n$4\r\n3600\r\n", silent.call("CONFIG GET timeout"));
      assertEquals("+OK\r\n", silent.call("CONFIG SET timeout 1"));
      assertEquals("", half.reply());
      assertEquals("", silent.reply());
      try (var other = served.client()) {
        assertEquals(":1\r\n", other.call("PUBLISH news heard"));
        assertEquals(":1\r\n", other.call("RPUSH k served"));
        assertTrue(listening.reply().contains("heard"));
        assertTrue(waiting.reply().contains("served"));
      }
    }
  }

  @Test
  void onlyAClientThatViolatesTheProtocolIsClosedWithAnError() throws IOException {
    long seed = LongRun.seed();
    var random = new SplittableRandom(seed);
    try (var served = TestServer.inMemory(); var other = served.client()) {
      for (int round = 0; round < 100; round++) {
        try (var client = served.client()) {
          byte[] nonsense = new byte[random.nextInt(1, 4096)];
          random.nextBytes(nonsense);
          client.send(nonsense);
          client.send("\r\n*1\r\nnothing\r\n");
          client.socket().shutdownOutput();
          String last = "";
          for (String reply = client.reply(); !reply.isEmpty(); reply = client.reply()) last = reply;
          assertTrue(last.startsWith("-ERR"), "seed " + seed + ", round " + round + ": " + last);
        }
        isServed(other, round);
      }
    }
  }

  @Test
  void repliesArriveAfterTheClientHasClosedItsOutput() throws IOException {
    try (var served = TestServer.inMemory()) {
      for (String said : List.of("SET k v", "INCR n", "EVAL \"return 'done'\" 0", "PING")) {
        try (var client = served.client()) {
          client.send(said + "\r\n");
          client.socket().shutdownOutput();
          assertNotEquals("", client.reply(), said);
          assertEquals("", client.reply(), "closed after the reply to " + said);
        }
      }
      try (var client = served.client()) {
        client.send("BLPOP nothing 0\r\n");
        client.socket().shutdownOutput();
        assertEquals("", client.reply(), "the blocked client is closed");
      }
    }
  }

  @Test
  void aSubscriberThatDoesNotReadIsClosedAndOthersGetEveryMessage() throws Exception {
    int messages = LongRun.choose(250, 500);
    try (var served = TestServer.inMemory();
        var speaking = served.client();
        var deaf = served.client();
        var hearing = served.client()) {
      assertEquals("+OK\r\n", speaking.call("CONFIG SET client-output-buffer-limit \"pubsub 1mb 0 0\""));
      deaf.call("SUBSCRIBE news");
      hearing.call("SUBSCRIBE news");
      String subscribers = "";
      for (int i = 0; i < messages; i++) {
        String text = "x".repeat(100_000) + i;
        subscribers = speaking.call("PUBLISH news " + text);
        // A subscriber that reads at its own pace can also fall behind by the limit, and is then rightly closed.
        assertTrue(hearing.reply().endsWith("\r\n" + text + "\r\n"), "message " + i);
      }
      assertEquals(":1\r\n", subscribers, "the one that does not read was cut");
      assertEquals(1, served.figure("connections_cut"));
    }
  }

  /** Approximate memory available to clients in {@link TestServer#withLittleMemory}, in bytes. */
  private static final long LITTLE = Runtime.getRuntime().maxMemory() / 16;

  @Test
  void aRequestThatNeverFitsIsRejectedAndTheConnectionStaysOpen() throws IOException {
    try (var served = TestServer.withLittleMemory(); var client = served.client(); var other = served.client()) {
      int bytes = (int) (LITTLE / 2 + (1 << 20));
      String piece = "x".repeat(1 << 20);
      for (String before : List.of("", "MULTI\r\n")) {
        client.send(before + "*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$" + bytes + "\r\n");
        for (int sent = 0; sent < bytes; sent += piece.length()) {
          client.send(piece.substring(0, Math.min(piece.length(), bytes - sent)));
        }
        client.send("\r\n" + (before.isEmpty() ? "PING" : "EXEC") + "\r\n");
        if (!before.isEmpty()) assertEquals("+OK\r\n", client.reply());
        assertTrue(client.reply().startsWith("-OOM command not allowed"), "rejected in " + before);
        assertEquals(before.isEmpty()
            ? "+PONG\r\n"
            : "-EXECABORT Transaction discarded because of previous errors.\r\n", client.reply());
      }
      isServed(other, 1);
      assertEquals("$-1\r\n", other.call("GET big"));
      assertEquals(2, served.figure("client_memory_refusals"));
    }
  }

  @Test
  void aClientThatReservesUnusedMemoryIsClosedWhenOthersNeedIt() throws IOException {
    var claiming = new ArrayList<RawClient>();
    try (var served = TestServer.withLittleMemory(); var other = served.client()) {
      for (int i = 0; i < 5; i++) {
        var client = served.client();
        claiming.add(client);
        client.send("*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$" + LITTLE / 9 + "\r\nabc");
      }
      for (int i = 0; i < 100; i++) isServed(other, i);
      other.command(List.of("SET".getBytes(StandardCharsets.ISO_8859_1), "large".getBytes(StandardCharsets.ISO_8859_1),
          new byte[(int) (LITTLE / 8)]));
      assertEquals("+OK\r\n", other.reply());
      assertTrue(served.figure("client_memory_waits") > 0);
      assertTrue(served.figure("connections_evicted") > 0);
    } finally {
      closeAll(claiming);
    }
  }

  @Test
  void clientsWithUnreadLargeRepliesAreClosedWhenMemoryRunsOut() throws Exception {
    var deaf = new ArrayList<RawClient>();
    try (var served = TestServer.inMemory(); var other = served.client()) {
      // The kernel takes about 4 MiB of each reply, which the server does not hold: at most two of the rests fit.
      String large = "x".repeat(16 << 20);
      assertEquals("+OK\r\n", other.call("SET large " + large));
      assertEquals("+OK\r\n", other.call("CONFIG SET maxmemory-clients 24mb"));
      for (int i = 0; i < 8; i++) {
        var client = served.client();
        deaf.add(client);
        client.send("GET large\r\n".repeat(50));
      }
      for (int i = 0; i < 5; i++) assertEquals(large.length() + 13, other.call("GET large").length());
      Await.result("five clients are closed while another one is served", () -> {
        isServed(other, 1);
        return served.figure("connections_evicted");
      }, closed -> closed >= 5);
    } finally {
      closeAll(deaf);
    }
  }

  @Test
  void aPauseOfTheServerDoesNotCountAsTimeInWhichAReplyIsUnread() throws Exception {
    var clock = ManualClock.running();
    var timer = new ManualClock();
    try (var served = TestServer.withTime(clock, timer); var client = served.client()) {
      String large = "x".repeat(16 << 20);
      assertEquals("+OK\r\n", client.call("SET large " + large));
      assertEquals("+OK\r\n", client.call("CONFIG SET maxmemory-clients 1mb"));
      client.send("GET large\r\n");
      Await.result("the reply begins", () -> client.socket().getInputStream().available(), bytes -> bytes > 0);
      Thread.sleep(200); // lets the socket fill, so that nothing is sent after the pause
      clock.advance(Duration.ofSeconds(10));
      timer.advance(Duration.ofSeconds(1));
      assertEquals(large.length() + 13, client.reply().length());

      client.send("GET large\r\n");
      Await.result("the client is closed while the server runs", () -> {
        timer.advance(Duration.ofSeconds(1));
        return served.figure("connections_evicted");
      }, closed -> closed == 1);
    }
  }

  @Test
  void aReplyLargerThanAllBuffersArrivesIfTheClientReads() throws IOException {
    try (var served = TestServer.inMemory("output_limit", "1MiB"); var client = served.client()) {
      String value = "x".repeat(3 << 20);
      var keys = new StringBuilder("MGET");
      for (int i = 0; i < 10; i++) {
        assertEquals("+OK\r\n", client.call("SET k" + i + " " + value));
        keys.append(" k").append(i);
      }
      assertEquals(5 + 10 * (value.length() + 12), client.call(keys.toString()).length());
      client.call("RPUSH list " + ("e".repeat(200) + " ").repeat(6_500));
      assertEquals(7 + 6_500 * 208, client.call("LRANGE list 0 -1").length());
    }
  }
}

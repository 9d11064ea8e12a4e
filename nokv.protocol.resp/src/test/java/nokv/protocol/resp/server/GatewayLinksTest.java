package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.TestServer;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Two gateways on one store behave like one server to clients that wait for something. The tests share the gateways, so
 * none may add or break a link: see {@link BrokenGatewayLinksTest}.
 */
@Isolated("a link breaks if it gets no processor for some seconds")
@Tag("extended")
final class GatewayLinksTest {
  private static final String OK = "+OK\r\n";
  /** What the other gateway may have waiting for this one. */
  private static final int MAX_UNSENT_MIB = 4;
  private static final String MESSAGE = "x".repeat(60_000);

  private static final AtomicInteger READS = new AtomicInteger();
  private static TestServer one;
  private static TestServer other;

  @BeforeAll
  static void start() throws IOException {
    one = TestServer.gateway(countReads(NoKV.options().vfs("mem").set("engine.sync", "none")
        .set("txn.keep_versions", "1m").open()));
    other = one.startAnother("output_limit", MAX_UNSENT_MIB + "MiB");
    for (TestServer each : List.of(other, one)) each.frontend().ready().toCompletableFuture().join();
    Await.until("both gateways are linked", () -> links(one).isComplete() && links(other).isComplete());
    // A new link invalidates all cached keys. These confirmations arrive after both of its halves have done so.
    for (TestServer each : List.of(other, one)) {
      try (var client = each.client()) {
        client.call("SUBSCRIBE linked");
      }
    }
  }

  @AfterAll
  static void close() {
    other.close();
    one.close();
  }

  static nokv.protocol.resp.server.gateways.GatewayLinks links(TestServer server) {
    return ((RespFrontend) server.frontend()).links();
  }

  /** Wraps a store so that reads of single Redis keys are counted. */
  private static KvStore countReads(KvStore store) {
    return new InterceptedStore(store, (target, method, family, key) -> {
      if (target instanceof KvStore && method.equals("getEntryAsync")) READS.incrementAndGet();
    });
  }

  /** Blocks the event loop of a server's first client until the result is completed. */
  static CompletableFuture<Boolean> freeze(TestServer server) {
    var frozen = new CompletableFuture<Boolean>();
    var thawed = new CompletableFuture<Boolean>();
    ((RespFrontend) server.frontend()).components().connections().all().iterator().next().eventLoop().execute(() -> {
      frozen.complete(true);
      thawed.join();
    });
    frozen.join();
    return thawed;
  }

  static void awaitBlocked(TestServer server, int count) {
    Await.until(count + " clients are blocked", () -> ((RespFrontend) server.frontend()).blocked().count() == count);
  }

  /** Goal: no message after the confirmation is lost. Method: publish at the other gateway at once, many times. */
  @Test
  void aConfirmedSubscriptionIsKnownToAllGateways() throws IOException {
    try (var subscriber = one.client(); var publisher = other.client()) {
      for (int i = 0; i < 100; i++) {
        String channel = "confirmed" + i;
        subscriber.call((i % 2 == 0 ? "SUBSCRIBE " : "PSUBSCRIBE ") + channel);
        assertEquals(":1\r\n", publisher.call("PUBLISH " + channel + " m" + i));
        assertTrue(subscriber.reply().endsWith("m" + i + "\r\n"));
      }
      assertEquals("*2\r\n$10\r\nconfirmed0\r\n:1\r\n", publisher.call("PUBSUB NUMSUB confirmed0"));
      assertEquals(":50\r\n", publisher.call("PUBSUB NUMPAT"));
    }
  }

  @Test
  void messagesOfEachPublisherArriveCompleteAndInOrder() throws Exception {
    int each = 2500;
    try (var subscriber = one.client(); var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      subscriber.call("SSUBSCRIBE stream");
      for (var publisher : Map.of('a', one, 'b', other).entrySet()) {
        var _ = threads.submit(() -> {
          try (var client = publisher.getValue().client()) {
            var commands = new StringBuilder();
            for (int i = 0; i < each; i++) commands.append("SPUBLISH stream " + publisher.getKey() + i + "\r\n");
            client.send(commands.toString());
            for (int i = 0; i < each; i++) assertEquals(":1\r\n", client.reply());
          }
          return null;
        });
      }
      var next = new HashMap<>(Map.of('a', 0, 'b', 0));
      for (int i = 0; i < 2 * each; i++) {
        String message = subscriber.reply().split("\r\n")[6];
        assertEquals(next.merge(message.charAt(0), 1, Integer::sum) - 1, Integer.parseInt(message.substring(1)));
      }
    }
  }

  /** Goal: a fast publisher loses nothing. Method: messages of more bytes than a link may hold, in one pipeline. */
  @Test
  void aFastPublisherWaitsForTheOtherGateways() throws Exception {
    int count = 2 * MAX_UNSENT_MIB * (1 << 20) / MESSAGE.length();
    try (var subscriber = one.client();
        var publisher = other.client();
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      subscriber.call("SUBSCRIBE fast");
      var _ = threads.submit(() -> {
        for (int i = 0; i < count; i++) publisher.send("PUBLISH fast " + MESSAGE + "\r\n");
        return null;
      });
      var _ = threads.submit(() -> {
        for (int i = 0; i < count; i++) publisher.reply();
        return null;
      });
      for (int i = 0; i < count; i++) assertTrue(subscriber.reply().endsWith(MESSAGE + "\r\n"));
    }
  }

  /** Goal: no push is missed, whenever it comes. Method: pushes and blocking pops race at two gateways. */
  @Test
  void everyPushServesAClientThatWaitsAtTheOtherGateway() throws Exception {
    var random = new SplittableRandom(1);
    try (var waiting = one.client(); var pusher = other.client()) {
      for (int i = 0; i < 120; i++) {
        String pop = switch (i % 3) {
          case 0 -> "BLPOP q" + i % 5 + " 0";
          case 1 -> "BZPOPMIN z" + i % 5 + " 0";
          default -> "XREAD BLOCK 0 STREAMS x" + i + " $";
        };
        waiting.send(pop + "\r\n");
        boolean stream = pop.startsWith("X");
        if (stream || random.nextBoolean()) awaitBlocked(one, 1);
        pusher.call(switch (i % 3) {
          case 0 -> "RPUSH q" + i % 5 + " v" + i;
          case 1 -> "ZADD z" + i % 5 + " 1 v" + i;
          default -> "XADD x" + i + " * f v" + i;
        });
        assertTrue(waiting.reply().contains("v" + i + "\r\n"), pop);
      }
    }
  }

  @Test
  void waitingClientsCauseNoReads() throws Exception {
    var clients = new ArrayList<RawClient>();
    try (var pusher = other.client()) {
      for (int i = 0; i < 20; i++) {
        clients.add(one.client());
        clients.getLast().send("BLPOP idle" + i + " 0\r\n");
      }
      awaitBlocked(one, 20);
      pusher.call("RPUSH idle0 x"); // the first looks at the keys are over
      clients.getFirst().reply();
      int before = READS.get();
      for (int i = 0; i < 20; i++) pusher.call("SET other" + i + " x");
      Thread.sleep(200); // four times the interval of polling; a longer pause does not make the test weaker
      assertTrue(READS.get() - before < 20, READS.get() - before + " reads");
    } finally {
      for (RawClient client : clients) client.close();
      awaitBlocked(one, 0);
    }
  }

  /** Goal: no cached value stays stale. Method: read through a cache here while others write at the other gateway. */
  @Test
  void cachedKeysAreInvalidatedByWritesAtTheOtherGateway() throws Exception {
    long seed = LongRun.seed();
    var random = new SplittableRandom(seed);
    try (var cache = one.client();
        var writer = other.client();
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      cache.call("HELLO 3");
      assertEquals(OK, cache.call("CLIENT TRACKING ON"));
      var copies = new HashMap<String, String>();
      cache.call("GET end");
      var writing = threads.submit(() -> {
        for (int i = 0; i < 1500; i++) writer.call("SET cached" + i % 7 + " " + i);
        return writer.call("SET end 1");
      });
      while (!copies.containsKey("end")) {
        String key = "cached" + random.nextInt(7);
        cache.send((copies.containsKey(key) ? "PING" : "GET " + key) + "\r\n");
        String reply = cache.reply();
        for (; reply.startsWith(">"); reply = cache.reply()) {
          String changed = reply.split("\r\n")[5];
          copies.remove(changed);
          if (changed.equals("end")) copies.put("end", "$1\r\n1\r\n");
        }
        if (!reply.startsWith("+")) copies.put(key, reply);
      }
      writing.get();
      for (var copy : copies.entrySet()) {
        assertEquals(writer.call("GET " + copy.getKey()), copy.getValue(), copy.getKey() + ", seed " + seed);
      }
    }
  }

  @Test
  void broadcastsAndFlushesReachTrackingClientsAtTheOtherGateway() throws IOException {
    try (var client = one.client(); var writer = other.client()) {
      client.call("HELLO 3");
      assertEquals(OK, client.call("CLIENT TRACKING ON BCAST PREFIX user:"));
      writer.call("SET other 1");
      writer.call("SET user:1 a");
      assertEquals(">2\r\n$10\r\ninvalidate\r\n*1\r\n$6\r\nuser:1\r\n", client.reply());
      writer.call("FLUSHDB");
      assertEquals(">2\r\n$10\r\ninvalidate\r\n_\r\n", client.reply());
    }
  }

  /** Events that are switched on at one gateway cover the changes at all, and each is reported once. */
  @Test
  void keyspaceEventsOfAllGatewaysReachEachSubscriberOnce() throws IOException {
    try (var subscriber = one.client(); var writer = other.client(); var here = one.client()) {
      assertEquals(OK, here.call("CONFIG SET notify-keyspace-events KEA"));
      subscriber.call("PSUBSCRIBE __key*__:event*");
      subscriber.call("PSUBSCRIBE __keyevent@0__:expired");
      Await.until("the writer knows the patterns", () -> !writer.call("PUBSUB NUMPAT").equals(":0\r\n"));
      writer.call("SET event1 x PX 1000");
      here.call("SET event2 x PX 1000");
      var events = new ArrayList<String>();
      while (events.stream().filter(each -> each.startsWith("expired")).count() < 2) {
        String[] parts = subscriber.reply().split("\r\n");
        if (parts[6].contains("expired")) events.add("expired " + parts[8]);
        else if (parts[8].equals("set")) events.add("set " + parts[6]);
      }
      assertEquals(List.of("expired event1", "expired event2", "set __keyspace@0__:event1",
          "set __keyspace@0__:event2"), events.stream().sorted().toList());
      assertEquals(OK, here.call("CONFIG SET notify-keyspace-events ''"));
    }
  }
}

package nokv.protocol.resp.server;

import static nokv.protocol.resp.server.GatewayLinksTest.awaitBlocked;
import static nokv.protocol.resp.server.GatewayLinksTest.links;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import nokv.api.NoKV;
import nokv.protocol.resp.TestServer;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Goal: a missing link makes gateways slower, not wrong. */
@Isolated("a link breaks if it gets no processor for some seconds")
final class BrokenGatewayLinksTest {
  private static final String INVALIDATE_ALL = ">2\r\n$10\r\ninvalidate\r\n_\r\n";

  private TestServer gateway;

  @BeforeEach
  void start() {
    gateway = TestServer.gateway(NoKV.options().vfs("mem").set("engine.sync", "none").open());
    gateway.frontend().ready().toCompletableFuture().join();
  }

  @AfterEach
  void close() {
    gateway.close();
  }

  private static void cacheAbsentKey(RawClient cache, String key) throws IOException {
    cache.call("HELLO 3");
    cache.send("CLIENT TRACKING ON\r\nGET " + key + "\r\n");
    while (!cache.reply().equals("_\r\n")) continue; // an invalidation may come before the replies
  }

  /** An import writes to the store and reports nothing, so that gateways have to look themselves while it runs. */
  @Test
  void duringAnImportClientsStillNoticeChanges() throws IOException {
    try (var importing = gateway.startImport(); var cache = gateway.client()) {
      Await.until("the importing gateway is not linked", () -> !links(gateway).isComplete());
      cacheAbsentKey(cache, "imported");
      importing.frontend().close();
      assertEquals(INVALIDATE_ALL, cache.reply());
      Await.until("no link is missing", () -> links(gateway).isComplete());
    }
  }

  /** Method: cut off a gateway that goes on serving clients. */
  @Test
  void withoutALinkClientsStillNoticeChanges() throws IOException {
    try (var other = gateway.startAnother();
        var waiting = gateway.client();
        var cache = gateway.client();
        var writer = other.client()) {
      other.frontend().ready().toCompletableFuture().join();
      waiting.send("BLPOP unlinked 0\r\n");
      awaitBlocked(gateway, 1);
      // Until then, all keys are invalidated repeatedly.
      Await.until("the gateway is linked", () -> links(gateway).isComplete());
      cacheAbsentKey(cache, "cached");
      links(other).close();
      assertEquals(INVALIDATE_ALL, cache.reply());
      writer.call("RPUSH unlinked x");
      assertEquals("*2\r\n$8\r\nunlinked\r\n$1\r\nx\r\n", waiting.reply());
    }
    Await.until("no link is missing", () -> links(gateway).isComplete());
  }

  /** Method: the gateway of the subscriber cannot answer until the new one has received a write. */
  @Test
  void aStartingGatewayHoldsWritesUntilItKnowsTheSubscribers() throws IOException {
    try (var first = TestServer.inMemory(true, "io_threads", "1"); var subscriber = first.client()) {
      subscriber.call("CONFIG SET notify-keyspace-events E$");
      subscriber.call("SUBSCRIBE __keyevent@0__:set");
      var thawed = GatewayLinksTest.freeze(first);
      try (var starting = first.startAnother(); var writer = starting.client(); var observer = starting.client()) {
        writer.send("SET early 1\r\n");
        Await.until("the write has arrived", () -> observer.call("CLIENT LIST").contains("cmd=set"));
        assertEquals("$-1\r\n", observer.call("GET early"));
        thawed.complete(true);
        assertTrue(subscriber.reply().endsWith("\nearly\r\n"));
      } finally {
        thawed.complete(true);
      }
    }
  }

  /** Method: the paused gateway accepts no links. Takes 5 s. */
  @Test
  @Tag("slow")
  void aGatewayThatStartsWithoutALinkWritesOnlyAfterThePause() throws Exception {
    try (var operator = gateway.client()) {
      assertEquals("+OK\r\n", operator.call("CLIENT PAUSE 600000 WRITE"));
      links(gateway).close();
      try (var starting = gateway.startAnother(); var writer = starting.client()) {
        writer.send("SET early 1\r\n");
        assertThrows(TimeoutException.class,
            () -> starting.frontend().ready().toCompletableFuture().get(5, TimeUnit.SECONDS));
        assertEquals("$-1\r\n", operator.call("GET early"));
        operator.call("CLIENT UNPAUSE");
        assertEquals("+OK\r\n", writer.reply());
      }
    }
  }

  /** Method: block the only event loop of a gateway, so its links stay open without an answer. Takes 6 s. */
  @Test
  @Tag("slow")
  void aSilentLinkIsOpenedAgainAndKeyspaceSubscribersLearnOfTheGap() throws IOException {
    try (var silent = TestServer.gateway(NoKV.options().vfs("mem").open(), "io_threads", "1");
        var other = silent.startAnother();
        var client = silent.client();
        var ofKeys = other.client();
        var ofNews = other.client()) {
      Await.until("the gateways are linked", () -> links(other).isComplete() && links(silent).isComplete());
      client.call("CONFIG SET notify-keyspace-events E$");
      ofKeys.call("PSUBSCRIBE __keyevent@0__:*");
      ofNews.call("SUBSCRIBE news");
      var thawed = GatewayLinksTest.freeze(silent);
      try {
        Await.until("the link is given up", () -> !links(other).isComplete());
      } finally {
        thawed.complete(true);
      }
      Await.until("the gateways are linked again", () -> links(other).isComplete());
      assertEquals(-1, ofKeys.socket().getInputStream().read(), "it may have missed events");
      assertTrue(ofNews.call("PING").contains("pong"));
    }
  }
}

package nokv.protocol.resp.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiPredicate;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.OutcomeUnknownException;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.protocol.resp.TestServer;
import nokv.spi.ForwardingTransaction;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: whatever the store does, a blocked client is served once its key has an item, or gets the reply of its timeout.
 * A failure changes neither the number of replies nor those that do not depend on the store. Method: a gateway on a
 * store where some steps of transactions fail.
 */
@Tag("extended")
final class BlockingFailureTest {
  /** The name of a key that can be made unreadable. */
  private static final String TARGET = "target";

  private final AtomicInteger failures = new AtomicInteger();
  /** A call fails if this is true for the name of the method and the key, which is empty if it has none. */
  private volatile BiPredicate<String, String> fails = (method, key) -> false;

  /** True if transactions are committed, but the answer is lost. */
  private volatile boolean losesAnswers;

  private KvStore unreliable(KvStore store) {
    return new InterceptedStore(store, this::failIfWanted) {
      @Override
      public Transaction begin(TransactionOptions options) {
        return new ForwardingTransaction(super.begin(options)) {
          @Override
          public CompletionStage<Long> commitAsync() {
            CompletionStage<Long> outcome = inner.commitAsync();
            if (!losesAnswers) return outcome;
            return CompletableFuture.failedFuture(new OutcomeUnknownException("the write was not confirmed"));
          }
        };
      }
    };
  }

  private void failIfWanted(Reader target, String method, ColumnFamily family, byte[] key) {
    if (!fails.test(method, new String(key, US_ASCII))) return;
    failures.incrementAndGet();
    throw new UnavailableException("no answer from the leader");
  }

  private void awaitFailures(int count) {
    Await.until("the store has failed " + count + " times", () -> failures.get() >= count);
  }

  /** Returns when a client waits for an item in the list and the transaction that has read it is over. */
  private static void awaitBlocked(TestServer served) throws IOException {
    Await.until("a client is blocked", () -> ((RespFrontend) served.frontend()).blocked().count() == 1);
    // The client counts as blocked before that transaction ends; a write to the key waits for the end.
    try (var other = served.client()) {
      assertEquals(":0\r\n", other.call("DEL list"));
    }
  }

  private static KvStore openStore() {
    return NoKV.options().vfs("mem").set("engine.sync", "none").open();
  }

  @Test
  void aClientTimesOutAfterAFailedAttemptToServeIt() throws IOException {
    try (var served = TestServer.gateway(unreliable(openStore()));
        var waiting = served.client();
        var pusher = served.client()) {
      String id = waiting.call("CLIENT ID").substring(1).strip();
      waiting.send("BLMOVE list " + TARGET + " LEFT LEFT 0\r\nPING\r\n");
      awaitBlocked(served);
      fails = (method, key) -> method.startsWith("get") && key.contains(TARGET);
      // The pushed item would be moved in the same transaction.
      assertTrue(pusher.call("RPUSH list x").startsWith("-CLUSTERDOWN "));
      assertEquals(":1\r\n", pusher.call("CLIENT UNBLOCK " + id + " TIMEOUT"));
      assertEquals("*-1\r\n", waiting.reply());
      assertEquals("+PONG\r\n", waiting.reply());
    }
  }

  /** The item was pushed and popped in one transaction, which is committed. */
  @Test
  void aClientWhoseItemMayBeGoneGetsAnError() throws IOException {
    try (var served = TestServer.gateway(unreliable(openStore()));
        var waiting = served.client();
        var pusher = served.client()) {
      waiting.send("BLPOP list 0\r\n");
      awaitBlocked(served);
      losesAnswers = true;
      assertTrue(pusher.call("RPUSH list x").startsWith("-ERR Outcome unknown"));
      assertTrue(waiting.reply().startsWith("-ERR Outcome unknown"));
      losesAnswers = false;
      assertEquals(":0\r\n", pusher.call("LLEN list"));
    }
  }

  @Test
  void commandsThatOnlyChangeTheConnectionGetTheirOwnReplyInABatchWithAnUnknownOutcome() throws IOException {
    try (var served = TestServer.gateway(unreliable(openStore())); var client = served.client()) {
      losesAnswers = true;
      client.send("INCR a\r\nSELECT 3\r\nNOSUCH\r\nMULTI\r\nINCR b\r\n");
      assertTrue(client.reply().startsWith("-ERR Outcome unknown"));
      assertEquals("+OK\r\n", client.reply());
      assertTrue(client.reply().startsWith("-ERR unknown command"));
      assertEquals("+OK\r\n", client.reply());
      assertEquals("+QUEUED\r\n", client.reply());
      losesAnswers = false;
      assertEquals("*1\r\n:1\r\n", client.call("EXEC"));

      losesAnswers = true;
      client.send("INCR a\r\nSUBSCRIBE news\r\n");
      assertTrue(client.reply().startsWith("-ERR Outcome unknown"));
      assertTrue(client.reply().contains("subscribe"));
      try (var other = served.client()) {
        assertEquals(":1\r\n", other.call("PUBLISH news x"));
      }
    }
  }

  /** A reply that the client does not expect would pass for that of its next command. */
  @ParameterizedTest
  @ValueSource(strings = {"INCR a", "GET " + TARGET, "INCR " + TARGET, "BLPOP list 0.01"})
  void aCommandWhoseReplyIsSuppressedGetsNoErrorAndNoTimeout(String command) throws IOException {
    try (var served = TestServer.gateway(unreliable(openStore())); var client = served.client()) {
      losesAnswers = command.equals("INCR a");
      fails = (method, key) -> method.startsWith("get") && key.contains(TARGET);
      client.send("CLIENT REPLY OFF\r\n" + command + "\r\nCLIENT REPLY ON\r\n");
      assertEquals("+OK\r\n", client.reply());
      assertEquals("+PONG\r\n", client.call("PING"));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aBlockedCommandWhoseReplyIsSuppressedIsServedSilently(boolean outcomeUnknown) throws IOException {
    try (var served = TestServer.gateway(unreliable(openStore()));
        var waiting = served.client();
        var pusher = served.client()) {
      waiting.send("CLIENT REPLY OFF\r\nBLPOP list 0\r\nCLIENT REPLY ON\r\n");
      awaitBlocked(served);
      losesAnswers = outcomeUnknown;
      assertTrue(pusher.call("RPUSH list x").startsWith(outcomeUnknown ? "-ERR Outcome unknown" : ":1"));
      assertEquals("+OK\r\n", waiting.reply());
      assertEquals(":0\r\n", waiting.call("LLEN list"));
    }
  }

  /** Each row: the step of a transaction that fails when another gateway has reported its write. */
  @ParameterizedTest
  @ValueSource(strings = {"begin", "get", "commit"})
  void anItemPushedElsewhereIsServedOnceTheStoreIsAvailableAgain(String step) throws IOException {
    KvStore store = openStore();
    try (var other = TestServer.gateway(store);
        var served = TestServer.gatewayOn(unreliable(store));
        var waiting = served.client();
        var pusher = other.client()) {
      waiting.send("BLMOVE list " + TARGET + " LEFT LEFT 0\r\n");
      awaitBlocked(served);
      fails = (method, key) -> method.startsWith(step) && (!step.equals("get") || key.contains(TARGET));
      assertEquals(":1\r\n", pusher.call("RPUSH list x"));
      awaitFailures(2);
      fails = (method, key) -> false;
      assertEquals("$1\r\nx\r\n", waiting.reply());
    }
  }
}

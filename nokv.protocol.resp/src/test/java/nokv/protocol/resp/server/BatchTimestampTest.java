package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.protocol.resp.TestServer;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.Await;
import org.junit.jupiter.api.Test;

/**
 * Goal: a command sees every write that was acknowledged before it came, although it shares a timestamp with others.
 * Method: the timestamp of one batch is delayed on its way back. The commands write nothing, so no conflict would
 * reveal a stale read.
 */
final class BatchTimestampTest {
  private final AtomicBoolean delays = new AtomicBoolean();
  private final CompletableFuture<Boolean> taken = new CompletableFuture<>();
  private final CompletableFuture<Boolean> arrived = new CompletableFuture<>();

  @Test
  void aCommandDoesNotJoinABatchWhoseTimestampWasRequested() throws Exception {
    try (var other = TestServer.inMemory(true);
        var gateway = other.startAnother(store -> new ForwardingKvStore(store) {
          @Override
          public Transaction begin(TransactionOptions options) {
            Transaction begun = super.begin(options);
            if (delays.getAndSet(false) && taken.complete(true)) arrived.join();
            return begun;
          }
        });
        var writer = other.client();
        var early = gateway.client();
        var late = gateway.client()) {
      writer.call("SET k 1");
      late.call("PING");
      delays.set(true);
      early.send("SETNX k 2\r\n");
      taken.join();
      writer.call("DEL k");
      late.send("SETNX k 3\r\n");
      Await.until("the command waits", () -> ((RespFrontend) gateway.frontend()).waitingWrites() == 1);
      arrived.complete(true);
      assertEquals(":0\r\n", early.reply());
      assertEquals(":1\r\n", late.reply());
    }
  }
}

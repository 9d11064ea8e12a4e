package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Reader;
import nokv.api.UnavailableException;
import nokv.spi.ForwardingKvStore;
import org.junit.jupiter.api.Test;

/** Tests the errors that clients get when the store cannot write, on a disk with fault rules. */
final class StoreFailureTest {
  private static TestServer served(String operation, String action, int after) {
    Object rules = List.of(Map.of("op", operation, "path", "*.wal", "after", after, "action", action));
    return TestServer.on(NoKV.options().vfs("fault").set("fault.inner", "mem").set("fault.seed", 1)
        .set("fault.rules", rules).open());
  }

  @Test
  void readyMeansThatTheUsersAreLoadedAndATransactionBegunBeforeIsAborted() throws IOException {
    var there = new AtomicBoolean();
    KvStore store = NoKV.options().vfs("mem").open();
    var late = new ForwardingKvStore(store) {
      @Override
      protected Reader reader(ColumnFamily family) {
        if (!there.get() && family.equals(ColumnFamily.REDIS_SYSTEM)) throw new UnavailableException("not yet");
        return inner;
      }
    };
    try (var served = TestServer.gateway(late); var client = served.client(); var other = served.client()) {
      assertEquals("+OK\r\n", client.call("MULTI"));
      assertTrue(client.call("SET k v").startsWith("-LOADING "));
      var ready = served.frontend().ready().toCompletableFuture();
      assertFalse(ready.isDone());
      there.set(true);
      ready.join();
      assertEquals("+PONG\r\n", other.call("PING"));
      assertTrue(client.call("EXEC").startsWith("-EXECABORT "));
      assertEquals("$-1\r\n", client.call("GET k"));
    }
  }

  @Test
  void afterAFailedSyncWritesFailAsReadOnlyAndReadsWork() throws IOException {
    try (var served = served("sync", "fail", 40); var client = served.client()) {
      String reply = "";
      int acknowledged = 0;
      for (int i = 0; i < 200 && !reply.startsWith("-"); i++) {
        reply = client.call("SET k" + i + " v");
        if (reply.equals("+OK\r\n")) acknowledged++;
      }
      assertTrue(reply.startsWith("-"), "no sync failed");
      assertTrue(client.call("INCR n").startsWith("-READONLY "), "after the failure");
      assertEquals("$1\r\nv\r\n", client.call("GET k" + (acknowledged - 1)));
      client.send("GET k0\r\nSET k0 w\r\nGET k0\r\n");
      assertEquals("$1\r\nv\r\n", client.reply());
      assertTrue(client.reply().startsWith("-READONLY "));
      assertEquals("$1\r\nv\r\n", client.reply());
    }
  }
}

package nokv.protocol.resp.server;

import static nokv.protocol.resp.server.GatewayLinksTest.links;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.TestServer;
import nokv.testkit.Await;
import org.junit.jupiter.api.Test;

/** Two gateways write one key, and one of them takes longer for each transaction. */
final class ContendedKeyTest {
  private static KvStore withSlowCommits(KvStore store) {
    return InterceptedStore.withRegions(store, (target, method, family, key) -> {
      if (method.equals("commitAsync")) Thread.sleep(100);
    });
  }

  @Test
  void aSlowGatewayGetsItsTurn() throws Exception {
    KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    var stop = new AtomicBoolean();
    try (var fast = TestServer.gateway(store);
        var slow = fast.startAnother(ContendedKeyTest::withSlowCommits);
        var client = slow.client();
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (TestServer each : new TestServer[] {fast, slow}) {
        Await.until("the gateways are linked", () -> links(each).status().size() == 2);
      }
      Future<Integer> others = threads.submit(() -> {
        int count = 0;
        try (var busy = fast.client()) {
          while (!stop.get()) if (busy.call("INCR n").startsWith(":")) count++;
        }
        return count;
      });
      try {
        Await.until("the key is written", () -> client.call("EXISTS n").equals(":1\r\n"));
        String reply = client.call("INCR n");
        assertTrue(reply.startsWith(":"), reply);
      } finally {
        stop.set(true);
      }
      assertEquals(":" + (others.get() + 2) + "\r\n", client.call("INCR n"));
    }
  }
}

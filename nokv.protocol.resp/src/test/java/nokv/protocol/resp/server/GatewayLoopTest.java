package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.UnavailableException;
import nokv.protocol.resp.TestServer;
import nokv.spi.ForwardingKvStore;
import nokv.spi.txn.Stages;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: the batches that a gateway runs on its event loop take effect once, and none of them stalls the loop. Method: a
 * {@link DelayedStore}.
 */
@Timeout(60)
@Tag("extended")
@Isolated("the scripts of other tests occupy the carriers of its virtual threads")
final class GatewayLoopTest {
  private static final int CLIENTS = 12;
  private static final int ROUNDS = 25;

  private final KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
  private final DelayedStore cluster = new DelayedStore(store);
  private final TestServer gateway = TestServer.gatewayOn(cluster);

  @AfterEach
  void close() {
    cluster.leader.complete(null);
    gateway.close();
    store.close();
  }

  /** Long values are elements of their own, which a pop has to read while it runs. */
  private static String item(int client, int round) {
    return client + "-" + round + "x".repeat(100);
  }

  @Test
  void commandsOfManyClientsAndRegionsTakeEffectOnceAlsoIfTheyMustLeaveTheLoop() throws Exception {
    Set<String> popped = ConcurrentHashMap.newKeySet();
    try (var other = gateway.startAnother(DelayedStore::new);
        var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var clients = new ArrayList<Future<?>>();
      for (int i = 0; i < CLIENTS; i++) {
        int id = i;
        clients.add(threads.submit(() -> {
          try (RawClient client = (id % 4 == 0 ? other : gateway).client()) {
            for (int round = 1; round <= ROUNDS; round++) {
              assertEquals(":" + round + "\r\n", client.call("INCR " + (char) ('a' + id)));
              assertEquals(":1\r\n", client.call("HSET hash " + item(id, round) + " v"));
              client.call("RPUSH queue " + item(id, round));
              assertTrue(popped.add(client.call("LPOP queue")));
              client.call("MSET x " + item(id, round) + " y " + item(id, round));
              String[] both = client.call("MGET x y").split("\r\n", -1);
              assertEquals(both[2], both[4]);
            }
          }
          return null;
        }));
      }
      for (Future<?> client : clients) client.get();
    }
    try (RawClient client = gateway.client()) {
      assertEquals(":" + CLIENTS * ROUNDS + "\r\n", client.call("HLEN hash"));
      assertEquals(":0\r\n", client.call("EXISTS queue"));
    }
    assertEquals(Set.of(), cluster.unfinished);
  }

  @ParameterizedTest
  @ValueSource(strings = {"INCR s", "HSET s f v", "MGET a s", "RENAMENX s t"})
  void aRegionWithoutALeaderStallsNoOther(String command) throws Exception {
    try (RawClient stalled = gateway.client(); RawClient other = gateway.client()) {
      stalled.send(command + "\r\n");
      Await.until("the command waits", () -> cluster.stalledReads.get() > 0);
      assertEquals(":1\r\n", other.call("INCR a"));
      assertEquals("*2\r\n$1\r\n1\r\n$-1\r\n", other.call("MGET a b"));
      assertEquals(0, stalled.socket().getInputStream().available());
      cluster.leader.complete(null);
      assertFalse(stalled.reply().startsWith("-CLUSTERDOWN"));
    }
  }

  /** Method: both commands wait behind a task, so that they form one batch. */
  @Test
  void aCachedKeyLeavesABatchThatWaitsForTheLeadersDisk() throws Exception {
    var frontend = (RespFrontend) gateway.frontend();
    var gathered = new CompletableFuture<Boolean>();
    try (RawClient cold = gateway.client(); RawClient cached = gateway.client()) {
      frontend.components().writes().runAlone(gathered::join);
      cold.send("INCR s\r\n");
      cached.send("INCR S\r\n");
      Await.until("both wait", () -> frontend.waitingWrites() == 2);
      gathered.complete(true);
      assertEquals(":1\r\n", cached.reply());
      Await.until("the cold key is read again, alone", () -> cluster.stalledReads.get() > 1);
      cluster.leader.complete(null);
      assertEquals(":1\r\n", cold.reply());
    }
    assertEquals(Set.of(), cluster.unfinished);
  }

  @Test
  void timeDoesNotWaitForTheTimestampService() throws Exception {
    var cutOff = new AtomicBoolean();
    try (var other = gateway.startAnother(inner -> new ForwardingKvStore(inner) {
      @Override
      public long now() {
        if (cutOff.get()) Stages.await(cluster.leader);
        return super.now();
      }
    }); RawClient client = other.client()) {
      client.call("PING");
      cutOff.set(true);
      try {
        assertTrue(client.call("TIME").startsWith("*2"));
      } finally {
        cluster.leader.complete(null);
      }
    }
  }

  @Test
  void aGetReportsTheErrorOfAWrapperThatThrowsInsteadOfFailingItsStage() throws Exception {
    try (var other = gateway.startAnother(inner -> new InterceptedStore(inner, (target, method, family, key) -> {
      if (ColumnFamily.REDIS.equals(family) && method.startsWith("get")) throw new UnavailableException("no leader");
    })); RawClient client = other.client()) {
      assertTrue(client.call("GET a").startsWith("-CLUSTERDOWN"));
    }
  }

  @Test
  void readsThatShareASnapshotWithAStalledOneContinueAlone() throws Exception {
    var clients = new ArrayList<RawClient>();
    try {
      for (int i = 0; i < 40; i++) clients.add(gateway.client());
      for (int i = 0; i < clients.size(); i++) clients.get(i).send(i % 5 == 0 ? "MGET a s\r\n" : "MGET a b\r\n");
      for (int i = 0; i < clients.size(); i++) {
        if (i % 5 != 0) assertEquals("*2\r\n$-1\r\n$-1\r\n", clients.get(i).reply());
      }
      Await.until("a stalled read is sent again, alone", () -> cluster.stalledReads.get() > clients.size() / 5);
      for (int i = 0; i < clients.size(); i += 5) assertEquals(0, clients.get(i).socket().getInputStream().available());
      cluster.leader.complete(null);
      for (int i = 0; i < clients.size(); i += 5) assertEquals("*2\r\n$-1\r\n$-1\r\n", clients.get(i).reply());
    } finally {
      for (RawClient client : clients) client.close();
    }
  }
}

package nokv.protocol.resp.replication.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.protocol.resp.server.InterceptedStore;
import nokv.spi.Options;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The gateways of a cluster follow a Redis as one server: one of them applies the stream. */
@Tag("extended")
final class GatewayFollowerTest {
  private static final byte[] SNAPSHOT = "REDIS0010\u0000\u0003new\u00011\u00ff\0\0\0\0\0\0\0\0"
      .getBytes(StandardCharsets.ISO_8859_1);

  /** A store whose writes wait while it is paused, like those of a stopped process. */
  private static final class PausedStore {
    private static final Set<String> WRITES = Set.of("write", "writeAsync", "commit", "commitAsync");

    private final KvStore store;
    private boolean paused;
    private boolean commits;

    PausedStore(KvStore store) {
      this.store = store;
    }

    KvStore view() {
      return new InterceptedStore(store, (target, method, family, key) -> {
        if (WRITES.contains(method)) awaitEnd(method.equals("commitAsync"));
      });
    }

    private synchronized void awaitEnd(boolean commit) throws InterruptedException {
      while (paused) {
        commits |= commit;
        notifyAll();
        wait();
      }
    }

    synchronized void pause() {
      paused = true;
    }

    synchronized void awaitCommit() throws InterruptedException {
      while (!commits) wait();
    }

    synchronized void end() {
      paused = false;
      notifyAll();
    }
  }

  private static KvStore open() {
    return NoKV.options().vfs("mem").set("engine.sync", "none").open();
  }

  private static void await(RawClient client, String command, String expected) throws IOException {
    for (String reply = ""; !reply.contains(expected); LockSupport.parkNanos(2_000_000)) reply = client.call(command);
  }

  private static void awaitAll(List<RawClient> clients, String command, String expected) throws IOException {
    for (RawClient client : clients) await(client, command, expected);
  }

  @Test
  void allGatewaysAreOneReplicaUntilOneTakesOver() throws Exception {
    try (var primary = new MockPrimary(SNAPSHOT);
        var one = TestServer.gateway(open());
        var other = one.startAnother();
        var here = one.client();
        var there = other.client()) {
      var both = List.of(here, there);
      there.call("MSET old 1 list 2");
      assertEquals("+OK\r\n", here.call("REPLICAOF 127.0.0.1 " + primary.port()));
      awaitAll(both, "INFO replication", "master_link_status:up");
      assertEquals("*2\r\n$-1\r\n$1\r\n1\r\n", there.call("MGET old new"));
      primary.execute("INCR new", "SELECT 1", "SET kept 1", "SELECT 0", "SET gone 1", "FLUSHDB", "RPUSH list a");
      awaitAll(both, "LLEN list", ":1");
      for (RawClient client : both) {
        assertEquals("*2\r\n$-1\r\n$-1\r\n", client.call("MGET new gone"));
        assertTrue(client.call("SET list x").startsWith("-READONLY"));
        assertTrue(client.call("ROLE").contains("connected"));
      }
      assertEquals("+OK\r\n", there.call("REPLICAOF NO ONE"));
      assertEquals(":2\r\n", there.call("RPUSH list b"));
      awaitAll(both, "ROLE", "master");
      primary.execute("RPUSH list late");
      assertEquals(":3\r\n", here.call("RPUSH list c"));
      here.call("SELECT 1");
      assertEquals("$1\r\n1\r\n", here.call("GET kept"));
    }
  }

  @Test
  void anotherGatewayContinuesTheStreamWhenTheFollowerEnds() throws Exception {
    try (var primary = new MockPrimary(SNAPSHOT); var one = TestServer.gateway(open()); var here = one.client()) {
      try (var other = one.startAnother(); var there = other.client()) {
        there.call("REPLICAOF 127.0.0.1 " + primary.port());
        await(there, "INFO replication", "master_link_status:up");
        primary.execute("INCR new", "INCR new");
        await(here, "GET new", "\n3\r");
        assertEquals("PSYNC ? -1", primary.awaitRequest("PSYNC"));
      }
      primary.execute("INCR new");
      await(here, "GET new", "\n4\r");
      assertTrue(primary.awaitRequest("PSYNC").startsWith("PSYNC " + MockPrimary.ID));
      assertTrue(here.call("SET new 1").startsWith("-READONLY"));
    }
  }

  /**
   * Goal: two gateways never both apply the stream. Method: stop the follower in the middle of a commit, let the other
   * gateway take over, and let the first one continue.
   */
  @Test
  void aFollowerThatWasOnlyPausedAppliesNothingMore() throws Exception {
    KvStore store = open();
    var paused = new PausedStore(store);
    try (var primary = new MockPrimary(SNAPSHOT);
        var one = TestServer.gateway(store);
        var other = TestServer.gateway(paused.view());
        var here = one.client();
        var there = other.client()) {
      there.call("REPLICAOF 127.0.0.1 " + primary.port());
      awaitAll(List.of(here, there), "INFO replication", "master_link_status:up");
      paused.pause();
      primary.execute("INCR new");
      paused.awaitCommit();
      store.write(new WriteBatch().deleteRange(ColumnFamily.REDIS_SYSTEM, KeyRange.prefix(new byte[] {4})));
      primary.disconnect();
      await(here, "GET new", "\n2\r");
      paused.end();
      primary.execute("INCR new");
      awaitAll(List.of(here, there), "GET new", "\n3\r");
      here.call("REPLICAOF NO ONE");
      awaitAll(List.of(here, there), "ROLE", "master");
      assertEquals(":4\r\n", there.call("INCR new"));
      assertEquals(":5\r\n", here.call("INCR new"));
    }
  }

  /** Goal: expired keys disappear after the replication. Method: end the gateway that has to store their expiry. */
  @Test
  void anotherGatewayStoresTheTrueExpiries() throws Exception {
    long past = System.currentTimeMillis() - 10_000;
    try (var primary = new MockPrimary(SNAPSHOT); var one = TestServer.gateway(open()); var here = one.client()) {
      try (var other = one.startAnother(); var there = other.client()) {
        there.call("REPLICAOF 127.0.0.1 " + primary.port());
        await(there, "INFO replication", "master_link_status:up");
        primary.execute("SET ended v PXAT " + past, "SET done 1");
        await(here, "GET done", "\n1\r");
        there.call("REPLICAOF NO ONE");
      }
      await(here, "ROLE", "master");
      assertEquals("$-1\r\n", here.call("GET ended"));
      Await.until("the import has ended", () -> one.store().get(ColumnFamily.REDIS_SYSTEM, new byte[] {7}) == null);
      assertEquals("$-1\r\n", here.call("GET ended"));
    }
  }

  /** {@code import --config FILE --from … --follow}: a process without clients follows until it is stopped. */
  @Test
  void gatewaysContinueWhatAnImportHasBegun() throws Exception {
    try (var primary = new MockPrimary(SNAPSHOT);
        var gateway = TestServer.gateway(open());
        var client = gateway.client()) {
      try (var importing = gateway.startImport()) {
        run(importing, Map.of("from", "redis://127.0.0.1:" + primary.port(), "follow", true));
        await(client, "INFO replication", "master_link_status:up");
        assertTrue(client.call("SET new 1").startsWith("-READONLY"));
        assertThrows(InvalidArgumentException.class, () -> run(gateway, Map.of("rdb", "unread")));
      }
      primary.execute("INCR new");
      await(client, "GET new", "\n2\r");
    }
  }

  @Test
  void nothingIsReplacedWhileAnImportMayStillWrite() throws Exception {
    try (var primary = new MockPrimary(SNAPSHOT);
        var gateway = TestServer.gateway(open());
        var client = gateway.client()) {
      client.call("SET old 1");
      try (var _ = gateway.startImport()) {
        client.call("REPLICAOF 127.0.0.1 " + primary.port());
        await(client, "INFO replication", "master_link_error:an import into this cluster is running");
        assertEquals("$1\r\n1\r\n", client.call("GET old"));
      }
      await(client, "GET new", "\n1\r");
    }
  }

  private static void run(TestServer server, Map<String, Object> arguments) {
    RedisReplication.of(server.frontend()).importJob().run(
        Options.parse("import", ImportJob.command(context -> Map.of()).options(), arguments), (done, total) -> {});
  }
}

package nokv.protocol.resp;

import static nokv.runtime.health.ClusterHealth.State.AVAILABLE;
import static nokv.runtime.health.ClusterHealth.State.CUT_OFF;
import static nokv.runtime.health.ClusterHealth.State.UNAVAILABLE;
import static nokv.runtime.health.StoreHealth.State.DOWN;
import static nokv.runtime.health.StoreHealth.State.IN_SYNC;
import static nokv.runtime.health.StoreHealth.State.LAGGING;
import static nokv.runtime.health.StoreHealth.State.NOT_VOTING;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.UnavailableException;
import nokv.protocol.resp.server.InterceptedStore;
import nokv.runtime.health.ClusterHealth;
import nokv.runtime.health.ClusterMonitor;
import nokv.runtime.health.StoreHealth;
import nokv.spi.txn.Primary;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: what Redis clients and monitors read follows the measured health. Method: three gateways on one store, which
 * pretend to be the stores of a cluster whose health the test sets. The first is the primary.
 */
@Tag("extended")
final class ClusterSignalsTest {
  private final KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
  private final List<TestServer> servers = new ArrayList<>();
  private final List<String> addresses = new CopyOnWriteArrayList<>();
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
  private final BlockingQueue<CompletableFuture<OptionalInt>> waits = new LinkedBlockingQueue<>();
  private volatile ClusterHealth health = ClusterHealth.UNKNOWN;
  private volatile boolean unavailable;
  private volatile boolean spread;

  private final class Member extends InterceptedStore implements ClusterMonitor, Primary {
    private final boolean primary = servers.isEmpty();

    Member() {
      super(store, (target, method, family, key) -> {
        if (unavailable) throw new UnavailableException("no leader");
      });
    }

    @Override
    public void attach(String address, Runnable listener) {
      addresses.add(address);
      listeners.add(listener);
    }

    @Override
    public ClusterHealth health() {
      return health;
    }

    @Override
    public boolean areLeadersSpread() {
      return spread;
    }

    @Override
    public CompletionStage<OptionalInt> awaitFollowers(int wanted, Duration limit) {
      if (limit.toMillis() <= 100) return CompletableFuture.completedFuture(OptionalInt.of(1));
      var wait = new CompletableFuture<OptionalInt>();
      waits.add(wait);
      return wait;
    }

    @Override
    public boolean isHere() {
      return primary;
    }

    @Override
    public void listen(Runnable listener) {}

    @Override
    public long replicaOf(String register) {
      return 0;
    }

    @Override
    public CompletionStage<Void> handOver() {
      return CompletableFuture.completedStage(null);
    }

    @Override
    public void close() {}
  }

  @BeforeEach
  void start() throws IOException {
    for (int i = 0; i < 3; i++) servers.add(TestServer.gateway(new Member()));
    Await.until("the primary knows all", () -> call(0, "CLUSTER INFO").contains("known_nodes:3"));
    measure(AVAILABLE, IN_SYNC, IN_SYNC, IN_SYNC);
  }

  @AfterEach
  void close() {
    unavailable = false;
    servers.forEach(TestServer::close);
    store.close();
  }

  private void measure(ClusterHealth.State state, StoreHealth.State... states) {
    var stores = new ArrayList<StoreHealth>();
    for (int i = 0; i < states.length; i++) {
      int lag = states[i] == LAGGING ? 12 : 0;
      stores.add(new StoreHealth(i + 1, addresses.get(i), states[i], states[i] != DOWN, 0, lag, 1000L * lag));
    }
    health = new ClusterHealth(state, 0, 3, 1, 7, 100, stores, null);
    listeners.forEach(Runnable::run);
  }

  private String call(int server, String command) throws IOException {
    try (var client = servers.get(server).client()) {
      return client.call(command);
    }
  }

  private void expect(int server, String command, String... parts) throws IOException {
    String reply = call(server, command);
    for (String part : parts) assertTrue(reply.contains(part), command + " lacks " + part + ": " + reply);
  }

  @Test
  void thePrimaryListsOnlyStoresThatAcknowledgeAndShowsTheirLag() throws IOException {
    expect(0, "INFO replication", "connected_slaves:2", "offset=100,lag=0", "master_repl_offset:100");
    measure(AVAILABLE, IN_SYNC, LAGGING, DOWN);
    expect(0, "INFO replication", "connected_slaves:1", "offset=88,lag=12", "store3:state=down", "stores_may_fail:0");
    expect(1, "INFO replication", "master_link_status:up", "master_sync_in_progress:1", "slave_repl_offset:88");
    expect(2, "INFO replication", "master_link_status:down");
    expect(0, "SENTINEL REPLICAS a", "s_down,slave", "\r\nerr\r\n", "\r\n88\r\n");
    expect(0, "SENTINEL CKQUORUM a", "+OK 2 usable");
    expect(0, "CLUSTER NODES", "slave,fail", " 7 disconnected");
    expect(0, "INFO sentinel", "name=mymaster,status=ok");
    measure(AVAILABLE, IN_SYNC, IN_SYNC, NOT_VOTING);
    expect(0, "INFO replication", "connected_slaves:1");
  }

  @Test
  void theLastPrimaryIsNotNamedOnceItsSuccessorSpreadsTheLeaders() throws IOException {
    expect(1, "ROLE", "slave");
    spread = true;
    measure(AVAILABLE, DOWN, IN_SYNC, IN_SYNC);
    expect(1, "ROLE", "master");
  }

  @Test
  void minReplicasCountsTheStoresWithinTheLag() throws IOException {
    call(0, "CONFIG SET min-replicas-to-write 2");
    expect(0, "SET k v", "+OK");
    measure(AVAILABLE, NOT_VOTING, NOT_VOTING, NOT_VOTING); // an election
    expect(0, "SET k v", "+OK");
    measure(AVAILABLE, IN_SYNC, IN_SYNC, LAGGING);
    expect(0, "SET k v", "-NOREPLICAS");
    call(0, "CONFIG SET min-replicas-max-lag 20");
    expect(0, "SET k v", "+OK");
    measure(AVAILABLE, IN_SYNC, IN_SYNC, DOWN);
    expect(0, "SET k v", "-NOREPLICAS");
  }

  @Test
  void waitAsksTheLeadersAfterTheCommitAndOnlyForMoreThanAMajority() throws Exception {
    try (RawClient client = servers.getFirst().client()) {
      String id = client.call("CLIENT ID").substring(1).strip();
      assertEquals(":1\r\n", client.call("WAIT 1 0"));
      assertEquals(":1\r\n", client.call("WAIT 2 20"));
      client.send("SET k v\r\nWAITAOF 1 2 0\r\n");
      var first = waits.take();
      expect(1, "EXISTS k", ":1");
      first.complete(OptionalInt.of(0)); // the leader has changed
      waits.take().complete(OptionalInt.of(2));
      assertEquals("+OK\r\n*2\r\n:1\r\n:2\r\n", client.reply() + client.reply());
      client.send("WAIT 2 0\r\n");
      waits.take().complete(OptionalInt.empty()); // an older release
      assertEquals(":1\r\n", client.reply());
      client.send("WAIT 2 0\r\n");
      assertFalse(waits.take().isDone());
      call(0, "CLIENT UNBLOCK " + id);
      assertEquals(":1\r\n", client.reply());
      client.call("MULTI");
      client.call("WAIT 2 0");
      assertEquals("*1\r\n:1\r\n", client.call("EXEC"));
    }
  }

  @Test
  void monitorsGetTheirAnswersWithoutAMajority() throws IOException {
    call(1, "SET k v");
    expect(1, "INFO", "db0:keys=1");
    unavailable = true;
    expect(1, "INFO", "db0:keys=1");
    measure(UNAVAILABLE, DOWN, NOT_VOTING, DOWN);
    expect(1, "INFO ALL", "db0:keys=1", "master_link_status:down", "store1:state=down", "status=odown");
    expect(1, "ROLE", "\r\nconnect\r\n");
    expect(1, "SENTINEL MASTERS", "s_down");
    expect(1, "SENTINEL CKQUORUM a", "-NOQUORUM");
    expect(1, "CLUSTER INFO", "cluster_state:fail", "cluster_slots_fail:16384", "cluster_current_epoch:7");
  }

  @Test
  @Tag("slow")
  void onlyAGatewayThatIsCutOffRefusesCommandsAndClosesWaitingClients() throws IOException {
    try (RawClient subscriber = servers.get(1).client();
        RawClient worker = servers.get(1).client();
        RawClient idle = servers.get(1).client()) {
      subscriber.call("SUBSCRIBE news");
      worker.send("BRPOP jobs 0\r\n");
      Await.until("it is blocked", () -> call(1, "INFO clients").contains("blocked_clients:1"));
      unavailable = true;
      Await.until("its reads fail", () -> call(1, "SENTINEL CKQUORUM a").startsWith("-NOQUORUM"));
      measure(AVAILABLE, DOWN, NOT_VOTING, NOT_VOTING); // a long election
      expect(1, "INCR n", "no leader");
      assertTrue(subscriber.call("PING").contains("pong"));

      measure(CUT_OFF, DOWN, NOT_VOTING, DOWN);
      assertEquals("", subscriber.reply());
      assertEquals("", worker.reply());
      for (String command : List.of("GET k", "SET k v", "BRPOP jobs 0", "PUBLISH news x", "WATCH k", "EVAL return 0")) {
        expect(1, command, "-CLUSTERDOWN this server reaches no majority");
      }
      assertTrue(idle.call("INFO").contains("master_link_status:down"));

      unavailable = false;
      measure(AVAILABLE, IN_SYNC, IN_SYNC, IN_SYNC);
      assertEquals("+OK\r\n", idle.call("SET k v"));
    }
  }
}

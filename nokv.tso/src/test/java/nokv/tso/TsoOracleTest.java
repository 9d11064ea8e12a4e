package nokv.tso;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.conformance.InMemoryRegisters;
import nokv.net.grpc.GrpcCredentials;
import nokv.runtime.access.Security;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Oracle;
import nokv.spi.Topology;
import nokv.spi.txn.OracleClock;
import nokv.testkit.Await;
import nokv.testkit.Certificates;
import nokv.testkit.FaultyProxy;
import nokv.testkit.FreePorts;
import nokv.tso.proto.TimestampRequest;
import nokv.tso.proto.TimestampResponse;
import nokv.tso.proto.TimestampsGrpc;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests real servers and clients on the loopback interface, with registers in memory. */
@Tag("extended")
final class TsoOracleTest {
  private static final GrpcCredentials OPEN = new GrpcCredentials(Security.NONE);
  private static final int REOPENINGS = 200;
  private static final Duration LEASE = Duration.ofMillis(300);
  private static final ServerOptions OPTIONS = new ServerOptions(LEASE, 0, false);
  @TempDir
  Path directory;
  private final InMemoryRegisters registers = new InMemoryRegisters();
  private final Environment.Owned threads = Environment.system(4, 1 << 20, new MetricRegistry());
  private final List<AutoCloseable> opened = new ArrayList<>();

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable one : opened.reversed()) one.close();
    threads.close();
  }

  /** Returns a free port whose successor is free too, for a standby server. */
  static int freePort() {
    return FreePorts.free(1);
  }

  private record Running(TimestampServer server, TimestampService listener) implements AutoCloseable {
    @Override
    public void close() {
      server.close();
      listener.close();
    }
  }

  private Running server(int port) {
    var server = new TimestampServer(threads.environment(), clock(), registers, OPTIONS, "127.0.0.1:" + port);
    var running = new Running(server, new TimestampService("address", "127.0.0.1:" + port, OPEN, server, relay()));
    server.start();
    opened.add(running);
    return running;
  }

  private TsoClient client(Duration timeout, int... ports) {
    var addresses = new ArrayList<String>();
    for (int port : ports) addresses.add("127.0.0.1:" + port);
    var client = new TsoClient(threads.environment(), clock(), () -> addresses, OPEN, LEASE.dividedBy(2), timeout);
    opened.add(client);
    return client;
  }

  /** Returns the client of a server's process, which has metrics of its own. */
  private TsoClient relay(String... addresses) {
    var process = Environment.system(1, 1 << 20, new MetricRegistry());
    var client = new TsoClient(process.environment(), clock(), () -> List.of(addresses), OPEN, Duration.ofMinutes(1),
        Duration.ofMinutes(1));
    opened.addAll(List.of(process, client));
    return client;
  }

  private OracleClock clock() {
    return new OracleClock(threads.environment().clock(), 500);
  }

  private static long next(Oracle oracle) {
    return oracle.next().toCompletableFuture().join();
  }

  @Test
  void aServerCanBeOpenedAgainRightAfterItsCloseAtTheSameAddress() {
    int port = freePort();
    for (int i = 0; i < REOPENINGS; i++) server(port).close();
  }

  @Test
  void timestampsAreUniqueAndOrderedPerThreadAndRequestsAreShared() throws Exception {
    int port = freePort();
    server(port);
    var client = client(Duration.ofSeconds(10), port);
    var all = new HashSet<Long>();
    try (var pool = Executors.newVirtualThreadPerTaskExecutor()) {
      var tasks = new ArrayList<java.util.concurrent.Future<List<Long>>>();
      for (int i = 0; i < 32; i++) {
        tasks.add(pool.submit(() -> {
          var mine = new ArrayList<Long>();
          for (int n = 0; n < 200; n++) mine.add(next(client));
          return mine;
        }));
      }
      for (var task : tasks) {
        List<Long> mine = task.get();
        for (int i = 1; i < mine.size(); i++) assertTrue(mine.get(i) > mine.get(i - 1));
        all.addAll(mine);
      }
    }
    assertEquals(32 * 200, all.size());
    long requests = (Long) client.stats().get("requests");
    assertTrue(requests < 32 * 200 / 2, requests + " requests");
    assertEquals(0, client.tryNext());
  }

  @Test
  void timestampsPassThatOfAnotherStoreWhoseClockIsAhead() {
    int port = freePort();
    server(port);
    var oracle = new TsoOracle(client(Duration.ofSeconds(60), port), null, null,
        new ServerRegistry(registers::register), null);
    long last = next(oracle);
    long ahead = last + Timestamp.of(3_600_000, 0);
    oracle.advancePast(ahead).toCompletableFuture().join();
    while (last <= ahead) {
      long before = last;
      last = next(oracle);
      assertTrue(last > before);
    }
    assertTrue(last < ahead + Timestamp.of(600_000, 0), "it has gone too far");
  }

  @Test
  void theClientFollowsTheActiveServerThroughRestarts() throws Exception {
    int[] ports = {freePort(), freePort(), freePort()};
    var servers = new ArrayList<Running>();
    for (int port : ports) servers.add(server(port));
    var client = client(Duration.ofSeconds(20), ports);
    long last = next(client);
    for (int round = 0; round < 4; round++) {
      for (int i = 0; i < 100; i++) {
        long timestamp = next(client);
        assertTrue(timestamp > last);
        last = timestamp;
      }
      int holder = -1;
      for (int i = 0; i < ports.length; i++) if (servers.get(i).server.serving()) holder = i;
      assertNotEquals(-1, holder);
      servers.get(holder).close();
      long timestamp = next(client);
      assertTrue(timestamp > last);
      last = timestamp;
      servers.set(holder, server(ports[holder]));
    }
  }

  @Test
  void aServerThatOnlyThisClientCannotReachIsAskedThroughAnother() throws Exception {
    int port = freePort();
    server(port);
    long last = next(client(Duration.ofSeconds(60), port));
    try (var link = new FaultyProxy(port)) {
      var request = TimestampRequest.newBuilder().setCount(1).addUnreachable(link.address()).build();
      assertEquals(0, relay().relay(request).toCompletableFuture().join().getFirst(),
          "an address outside the cluster");
      TsoClient relay = relay(link.address());
      assertTrue(next(relay) > last);
      link.refuseNew();
      var standby = new TimestampServer(threads.environment(), clock(), registers, OPTIONS, "standby");
      var service = new TimestampService("address", "127.0.0.1:0", OPEN, standby, relay);
      opened.add(new Running(standby, service));
      var client = client(Duration.ofSeconds(60), link.port(), service.port());
      for (int i = 0; i < 20; i++) {
        for (var each : List.of(client.next(), client.next(), client.next())) {
          assertTrue(each.toCompletableFuture().join() > last);
          last = each.toCompletableFuture().join();
        }
      }
    }
  }

  /** Method: each new connection is mute for three attempts. */
  @Test
  void aConnectionMayTakeLongerThanAnAttempt() throws Exception {
    int port = freePort();
    server(port);
    try (var link = new FaultyProxy(port)) {
      link.delayConnections(Duration.ofMillis(1500));
      var client = new TsoClient(threads.environment(), clock(), () -> List.of(link.address()), OPEN,
          Duration.ofMillis(500), Duration.ofSeconds(20));
      opened.add(client);
      assertTrue(next(client) > 0);
    }
  }

  @Test
  void anUnresponsiveServerIsSkipped() throws Exception {
    int port = freePort();
    server(port);
    try (var mute = new ServerSocket(0)) {
      var client = client(Duration.ofSeconds(10), mute.getLocalPort(), port);
      assertTrue(next(client) > 0);
    }
  }

  /** Simulates a switch or NAT that has dropped a connection: no data pass any more, and neither side is notified. */
  @Test
  void aConnectionThatFallsSilentIsReplacedWithinSeconds() throws Exception {
    int port = freePort();
    server(port);
    try (var relay = new FaultyProxy(port)) {
      var client = client(Duration.ofSeconds(30), relay.port());
      long last = next(client);
      for (int i = 0; i < 3; i++) {
        relay.silence();
        long asked = System.nanoTime();
        long timestamp = next(client);
        assertTrue(timestamp > last);
        assertTrue(System.nanoTime() - asked < 10_000_000_000L,
            "no timestamp for " + (System.nanoTime() - asked) / 1_000_000 + " ms");
        last = timestamp;
      }
    }
  }

  @Test
  void aCallerAfterTheStopOfItsNodeDoesNotGetTheResponseToAnEarlierRequest() throws Exception {
    var requests = new LinkedBlockingQueue<StreamObserver<TimestampResponse>>();
    int port = freePort();
    Server server = NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", port))
        .addService(new HoldingService(requests)).build().start();
    opened.add(server::shutdownNow);
    var client = new TsoClient(threads.environment(), clock(), () -> List.of("127.0.0.1:" + port), OPEN,
        Duration.ofMinutes(1), Duration.ofMinutes(1));
    opened.add(client);

    var before = client.next().toCompletableFuture();
    StreamObserver<TimestampResponse> first = requests.take();
    threads.environment().failStop().onFailure("a test", new IllegalStateException());
    assertTrue(before.isCompletedExceptionally());
    var after = client.next().toCompletableFuture();
    StreamObserver<TimestampResponse> second = requests.take();
    first.onNext(TimestampResponse.newBuilder().setFirst(100).build());
    second.onNext(TimestampResponse.newBuilder().setFirst(200).build());
    assertEquals(200, after.get());
  }

  /** Lets the test answer each request. */
  private static final class HoldingService extends TimestampsGrpc.TimestampsImplBase {
    private final Queue<StreamObserver<TimestampResponse>> requests;

    HoldingService(Queue<StreamObserver<TimestampResponse>> requests) {
      this.requests = requests;
    }

    @Override
    public StreamObserver<TimestampRequest> give(StreamObserver<TimestampResponse> responses) {
      // Otherwise a response to a cancelled stream would throw.
      ((ServerCallStreamObserver<TimestampResponse>) responses).setOnCancelHandler(() -> {});
      return new StreamObserver<>() {
        @Override
        public void onNext(TimestampRequest request) {
          requests.add(responses);
        }

        @Override
        public void onError(Throwable gone) {}

        @Override
        public void onCompleted() {}
      };
    }
  }

  @Test
  void theTimeIsExtrapolatedWithoutAServer() throws Exception {
    int port = freePort();
    var server = server(port);
    var client = client(Duration.ofSeconds(1), port);
    assertEquals(0, client.tryNow());
    long begun = System.currentTimeMillis();
    long now = client.now().toCompletableFuture().join();
    assertEquals(begun, now, 5_000.0);
    server.close();
    assertTrue(client.tryNow() >= now);
    assertTrue(client.now().toCompletableFuture().join() >= now);
  }

  @Test
  void aTimeoutNamesTheServersThatWereTried() throws Exception {
    int port = freePort();
    var client = client(Duration.ofMillis(200), port);
    var thrown = assertThrows(CompletionException.class, () -> next(client));
    assertInstanceOf(UnavailableException.class, thrown.getCause());
    assertTrue(thrown.getCause().getMessage().contains("127.0.0.1:" + port), thrown.getCause().getMessage());
    var waiting = client.next().toCompletableFuture();
    client.close();
    waiting.handle((timestamp, error) -> null).get(5, TimeUnit.SECONDS);
    assertInstanceOf(ClosedException.class, client.next().toCompletableFuture().exceptionNow());
  }

  @Test
  void withTlsOnlyClientsWithTheTokenGetTimestamps() throws Exception {
    var own = new Certificates(directory).issue("me");
    int port = freePort();
    var server = new TimestampServer(threads.environment(), clock(), registers, OPTIONS, "server");
    opened.add(
        new Running(
            server, new TimestampService("address", "127.0.0.1:" + port,
                new GrpcCredentials(new Security(own.cert("me"), own.key("me"), own.ca(), true, "word")), server,
                relay())));
    server.start();
    List<String> address = List.of("127.0.0.1:" + port);
    var known = new GrpcCredentials(new Security(own.cert("me"), own.key("me"), own.ca(), false, "word"));
    try (var client = new TsoClient(threads.environment(), clock(), () -> address, known, Duration.ofSeconds(5),
        Duration.ofSeconds(20))) {
      assertTrue(next(client) > 0);
    }
    for (Security stranger : List.of(Security.NONE, new Security(null, null, own.ca(), false, "word"),
        new Security(own.cert("me"), own.key("me"), own.ca(), false, null),
        new Security(own.cert("me"), own.key("me"), own.ca(), false, "guess"))) {
      try (var client = new TsoClient(threads.environment(), clock(), () -> address, new GrpcCredentials(stranger),
          Duration.ofSeconds(5),
          Duration.ofMillis(300))) {
        assertInstanceOf(UnavailableException.class,
            assertThrows(CompletionException.class, () -> next(client), stranger.toString()).getCause());
      }
    }
  }

  private static NodeConfig config(int tsoPort, int storePort, Long storeId) {
    var topology = new Topology(8, new Topology.Tso("127.0.0.1:" + tsoPort, "http://127.0.0.1:" + tsoPort + "/"),
        List.of(new Topology.Store(1, "127.0.0.1:" + storePort, "127.0.0.1:" + storePort, "", "")), List.of());
    return new NodeConfig("test", "none", NodeConfig.Plugins.EMBEDDED, topology,
        Map.of("tso", Map.of("lease", "300ms", "standby_port_offset", 1)), storeId, false);
  }

  private Oracle open(NodeConfig config) {
    var provider = new TsoOracleProvider();
    Oracle oracle = provider.open(threads.environment(), config.options(provider), config, registers);
    opened.add(oracle);
    return oracle;
  }

  @Test
  void aStandbyServerServesWithoutATimestampService() throws Exception {
    int tso = freePort();
    int store = freePort();
    var storesOwn = open(config(tso, store, 1L));
    var gateways = open(config(tso, store, null));
    long last = 0;
    for (int i = 0; i < 100; i++) {
      long timestamp = next(i % 2 == 0 ? storesOwn : gateways);
      assertTrue(timestamp > last);
      last = timestamp;
    }
    assertTrue(storesOwn.tryNext() > last, "the server is in this process");
    assertEquals(0, gateways.tryNext());
    assertThrows(ConfigException.class, () -> open(config(tso, store, 1L)), "the port is taken");
  }

  private static NodeConfig withBlocks(NodeConfig config, Map<String, Map<String, Object>> blocks) {
    return new NodeConfig("test", "none", config.plugins(), config.topology(), blocks, config.storeId(), false);
  }

  @Test
  void aClientFindsAServerWithAnotherPortOffset() {
    int tso = freePort();
    int store = freePort();
    long first = next(open(config(tso, store, 1L)));
    var client = open(withBlocks(config(tso, store, null), Map.of("tso", Map.of("standby_port_offset", 0))));
    assertTrue(next(client) > first);
  }

  @Test
  void withMajorityReadsNoTimestampReliesOnTheLease() {
    var oracle = open(withBlocks(config(freePort(), freePort(), 1L),
        Map.of("tso", Map.of("standby_port_offset", 1), "raft", Map.of("reads", "majority"))));
    assertTrue(next(oracle) > 0);
    assertEquals(0, oracle.tryNext());
  }

  @Test
  void aCeilingOfNoServerInheritsTheLeaseOfTheActiveOne() {
    var oracle = open(config(freePort(), freePort(), 1L));
    oracle.advancePast(next(oracle) + Timestamp.of(3_600_000, 0)).toCompletableFuture().join();
    assertEquals(300, new ServerRegistry(registers::register).leaseMillis(0).toCompletableFuture().join());
  }

  @Test
  void theTimestampServiceIsTriedBeforeTheStores() {
    var stores = List.of("127.0.0.1:5000");
    assertEquals(List.of("127.0.0.1:20160", "127.0.0.1:5001"),
        TsoOracleProvider.addresses(config(20160, 5000, null).topology(), stores, 1));
    assertEquals(List.of("127.0.0.1:20160"),
        TsoOracleProvider.addresses(config(20160, 5000, null).topology(), stores, 0));
  }

  /** Without growing pauses there would be 400 rounds. A slow machine makes fewer. */
  @Test
  void roundsBecomeRarerAsAnOutageGoesOnAndTheNextServerIsStillFound() {
    int port = freePort();
    var waiting = new TimestampServer(threads.environment(), clock(), registers, OPTIONS, "waiting");
    opened.add(new Running(waiting, new TimestampService("address", "127.0.0.1:" + port, OPEN, waiting, relay())));
    var client = client(Duration.ofSeconds(2), port);
    assertInstanceOf(UnavailableException.class,
        assertThrows(CompletionException.class, () -> next(client)).getCause());
    assertTrue((Long) client.stats().get("moves") < 75, client.stats().toString());
    waiting.start();
    Await.until("the server serves", waiting::serving);
    assertTrue(next(client) > 0);
  }

  /** Only the old connection still leads to the standby, as after a change of its name's address. */
  @Tag("slow")
  @Test
  void aConnectionToAServerThatNeverServesIsReplaced() throws Exception {
    var standby = new TimestampServer(threads.environment(), clock(), registers, OPTIONS, "standby");
    var service = new TimestampService("address", "127.0.0.1:0", OPEN, standby, relay());
    opened.add(new Running(standby, service));
    try (var link = new FaultyProxy(service.port())) {
      var client = client(Duration.ofSeconds(1), link.port());
      Await.Operation<String, RuntimeException> failure = () -> client.next().handle((none, e) -> e.getMessage())
          .toCompletableFuture().join();
      Await.result("the standby answers", failure, text -> text.contains("does not serve"));
      link.refuseNew();
      Await.result("a new connection", failure, text -> !text.contains("does not serve"));
    }
  }
}

package nokv.protocol.resp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanIterator;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import nokv.protocol.resp.server.gateways.Gateway;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;

/** Clients of Redis Cluster and Redis Sentinel work with two gateways on one store as with one server. */
@Tag("extended")
final class ClusterClientsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private static TestServer one;
  private static TestServer other;

  @BeforeAll
  static void start() throws IOException {
    one = TestServer.inMemory(true);
    other = one.startAnother();
    awaitEachOther(one, other);
  }

  private static void awaitEachOther(TestServer... servers) throws IOException {
    for (TestServer each : servers) {
      try (var client = each.client()) {
        Await.until("both nodes are known", () -> client.call("CLUSTER INFO").contains("cluster_known_nodes:2\r"));
      }
    }
  }

  @AfterAll
  static void close() {
    other.close();
    one.close();
  }

  private static int port(TestServer server) {
    return ((InetSocketAddress) server.address()).getPort();
  }

  private static HostAndPort address(TestServer server) {
    return new HostAndPort("127.0.0.1", port(server));
  }

  @Test
  void everyGatewayShowsTheSameMasterWithAllSlots() throws IOException {
    try (var client = one.client(); var second = other.client()) {
      for (String command : List.of("CLUSTER SLOTS", "CLUSTER SHARDS")) {
        String reply = client.call(command);
        assertEquals(reply, second.call(command));
        assertTrue(reply.startsWith("*1\r\n"), reply);
        for (String part : List.of(":0\r\n", ":16383\r\n", ":" + port(one) + "\r\n",
            ":" + port(other) + "\r\n")) {
          assertTrue(reply.contains(part), command + ": " + reply);
        }
      }
      String nodes = client.call("CLUSTER NODES");
      assertTrue(nodes.contains(client.call("CLUSTER MYID").split("\r\n")[1] + " 127.0.0.1:" + port(one)), nodes);
      assertEquals(":12182\r\n", client.call("CLUSTER KEYSLOT foo"));
      assertEquals(client.call("CLUSTER KEYSLOT user"), client.call("CLUSTER KEYSLOT {user}:1"));
      client.call("SET {slot}1 a");
      client.call("SET {slot}2 b");
      String slot = client.call("CLUSTER KEYSLOT slot").substring(1).trim();
      assertEquals(":2\r\n", second.call("CLUSTER COUNTKEYSINSLOT " + slot));
      assertEquals("*1\r\n$7\r\n{slot}1\r\n", second.call("CLUSTER GETKEYSINSLOT " + slot + " 1"));
    }
  }

  /** StackExchange.Redis subscribes at each server that calls itself a master. */
  @Test
  void inClusterModeEveryCommandNamesTheRoleThatClusterNodesShows() throws IOException {
    try (var first = TestServer.inMemory(true, "cluster", "yes"); var second = first.startAnother("cluster", "yes")) {
      awaitEachOther(first, second);
      try (var a = first.client(); var b = second.client()) {
        Await.until("one master", () -> a.call("CLUSTER SLOTS").equals(b.call("CLUSTER SLOTS")));
        int masters = 0;
        for (RawClient client : List.of(a, b)) {
          boolean isMaster = client.call("CLUSTER NODES").contains("myself,master");
          String role = isMaster ? "master" : "slave";
          assertTrue(client.call("INFO replication").contains("role:" + role + "\r\n"));
          assertTrue(client.call("ROLE").contains("\r\n" + role + "\r\n"));
          assertTrue(client.call("HELLO").contains("\r\n" + (isMaster ? "master" : "replica") + "\r\n"));
          assertEquals("+OK\r\n", client.call("SET k v"));
          if (isMaster) masters++;
        }
        assertEquals(1, masters);
      }
    }
  }

  @Test
  void aClusterScanListsEveryKeyOnceAtEitherGateway() throws IOException {
    try (var client = one.client(); var second = other.client()) {
      client.call("SELECT 3");
      second.call("SELECT 3");
      var written = new TreeSet<String>();
      for (int i = 0; i < 100; i++) {
        client.call((i % 10 == 0 ? "SADD" : "SET") + " scan" + i + " v");
        written.add("scan" + i);
      }
      for (RawClient each : List.of(client, second)) {
        assertEquals(written, clusterScan(each, ""));
        assertEquals(10, clusterScan(each, " TYPE set COUNT 1").size());
        assertEquals(Set.of("scan7"), clusterScan(each, " MATCH *n7"));
        String slot = each.call("CLUSTER KEYSLOT scan7").substring(1).trim();
        assertEquals(Set.of("scan7"), clusterScan(each, " SLOT " + slot));
        String cursor = cursor(each.call("CLUSTERSCAN 0 SLOT " + slot));
        assertEquals(":" + slot + "\r\n", each.call("CLUSTER KEYSLOT " + cursor));
        assertEquals("*1\r\n*2\r\n:" + slot + "\r\n*2\r\n$9\r\nkey-count\r\n:1\r\n",
            each.call("CLUSTER SLOT-STATS SLOTSRANGE " + slot + " " + slot));
      }
    }
  }

  /** Method: connect from many addresses of the loopback network. */
  @Test
  @EnabledOnOs(OS.LINUX)
  void theHostsOfClientsAreSpreadOverTheGateways() throws IOException {
    var masters = new TreeSet<String>();
    for (int host = 1; host < 64; host++) {
      String master = masterFor("127.0.0." + host, one);
      assertEquals(master, masterFor("127.0.0." + host, other));
      masters.add(master);
    }
    assertEquals(Set.of(":" + port(one), ":" + port(other)), masters);
  }

  @Test
  void aStoppedGatewayIsListedAsFailedUntilItReturns() throws IOException {
    String address = "127.0.0.1:" + FreePorts.free();
    try (var first = TestServer.inMemory(true); var client = first.client()) {
      for (int start = 0; start < 2; start++) {
        try (var second = first.startAnother("listen_addr", address)) {
          awaitEachOther(first, second);
          assertFalse(client.call("CLUSTER NODES").contains("fail"));
        }
        Await.until("it has failed", () -> client.call("CLUSTER NODES").contains(" slave,fail "));
        assertFalse(client.call("CLUSTER SLOTS").contains(Gateway.digest(address)));
      }
    }
  }

  private static String masterFor(String host, TestServer asked) throws IOException {
    try (var socket = new Socket(InetAddress.getLoopbackAddress(), port(asked), InetAddress.getByName(host), 0)) {
      socket.getOutputStream().write("CLUSTER SLOTS\r\nQUIT\r\n".getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8).lines().toList().get(7);
    }
  }

  /** Method: Lettuce keeps its first map while a gateway joins. Plain clients ask each gateway. */
  @ParameterizedTest
  @ValueSource(strings = {"auto", "yes"})
  void everyClientSeesEachKeyAndEventOnceWhenAGatewayJoins(String mode) throws Exception {
    String[] options = {"cluster", mode, "notify_keyspace_events", "E$"};
    try (var first = TestServer.inMemory(true, options); var second = first.startAnother(options)) {
      awaitEachOther(first, second);
      var client = RedisClusterClient.create(RedisURI.create("127.0.0.1", port(first)));
      try (var connection = client.connect(); var subscriber = client.connectPubSub()) {
        var events = new LinkedBlockingQueue<String>();
        subscriber.setNodeMessagePropagation(true);
        subscriber.addListener(new RedisPubSubAdapter<String, String>() {
          @Override
          public void message(String channel, String key) {
            events.add(key);
          }
        });
        subscriber.sync().upstream().commands().subscribe("__keyevent@0__:set");
        try (var third = first.startAnother(options); var writer = third.client()) {
          third.frontend().ready().toCompletableFuture().join();
          writer.pipeline(50, i -> "SET k" + i + " v");
          for (int i = 0; i < 50; i++) assertEquals("k" + i, events.poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS));
          var commands = connection.sync();
          assertEquals(50, commands.dbsize());
          assertEquals(50, commands.keys("k*").size());
          assertEquals(50, ScanIterator.scan(commands, ScanArgs.Builder.limit(7)).stream().count());
          for (TestServer each : List.of(first, second, third)) {
            try (var plain = each.client()) {
              assertEquals(":50\r\n", plain.call("DBSIZE"));
              assertTrue(plain.call("KEYS *").startsWith("*50\r\n"));
              assertTrue(plain.call("SCAN 0 COUNT 100").startsWith("*2\r\n$1\r\n0\r\n*50\r\n"));
            }
          }
          assertEquals(List.of(), List.copyOf(events));
        }
      } finally {
        client.shutdown(Duration.ZERO, TIMEOUT);
      }
    }
  }

  private static String cursor(String reply) {
    return reply.split("\r\n")[2];
  }

  private static Set<String> clusterScan(RawClient client, String options) throws IOException {
    var found = new TreeSet<String>();
    String cursor = "0";
    do {
      String reply = client.call("CLUSTERSCAN " + cursor + options);
      cursor = cursor(reply);
      for (String line : reply.lines().toList()) if (line.startsWith("scan")) assertTrue(found.add(line), line);
    } while (!cursor.equals("0"));
    return found;
  }

  @Test
  @SuppressWarnings("deprecation") // most applications use this class
  void jedisClusterKnowsBothGateways() {
    try (var cluster = redis.clients.jedis.RedisClusterClient.create(address(one))) {
      assertEquals(2, cluster.getClusterNodes().size());
      for (int i = 0; i < 50; i++) cluster.set("j" + i, "v" + i);
      for (int i = 0; i < 50; i++) assertEquals("v" + i, cluster.get("j" + i));
    }
  }

  @Test
  void lettuceClusterKnowsBothGateways() {
    var client = RedisClusterClient.create(RedisURI.create("127.0.0.1", port(one)));
    try (var connection = client.connect()) {
      assertEquals(2, connection.getPartitions().size());
      var commands = connection.sync();
      for (int i = 0; i < 50; i++) commands.set("l" + i, "v" + i);
      assertEquals(50, commands.mget(IntStream.range(0, 50).mapToObj(i -> "l" + i).toArray(String[]::new)).size());
    } finally {
      client.shutdown(Duration.ZERO, TIMEOUT);
    }
  }

  /**
   * Goal: what clients add up over all nodes is counted once. Method: Lettuce asks for keys, and plain clients
   * for subscribers.
   */
  @Test
  void inClusterModeEachGatewayListsAllKeysButItsOwnSubscribers() throws IOException {
    try (var first = TestServer.inMemory(true, "cluster", "yes"); var second = first.startAnother("cluster", "yes")) {
      awaitEachOther(first, second);
      var client = RedisClusterClient.create(RedisURI.create("127.0.0.1", port(first)));
      try (var connection = client.connect();
          var raw = first.client();
          var rawSecond = second.client();
          var subscriber = second.client()) {
        var commands = connection.sync();
        for (int i = 0; i < 50; i++) commands.set("k" + i, "v");
        assertEquals(50, commands.dbsize());
        assertEquals(50, commands.keys("k*").size());
        assertEquals(50, ScanIterator.scan(commands, ScanArgs.Builder.limit(7)).stream().toList().size());
        String here = raw.call("DBSIZE");
        assertTrue(raw.call("INFO keyspace").contains("db0:keys=" + here.substring(1).trim() + ","));
        raw.call("MULTI");
        raw.call("SET k0 w");
        raw.call("DBSIZE");
        assertEquals("*2\r\n+OK\r\n" + here, raw.call("EXEC"));

        subscriber.call("SUBSCRIBE news");
        for (String command : List.of("PUBSUB CHANNELS", "PUBSUB NUMSUB news")) {
          assertTrue(rawSecond.call(command).contains("news"), command);
        }
        assertEquals("*0\r\n", raw.call("PUBSUB CHANNELS"));
        assertTrue(raw.call("PUBSUB NUMSUB news").endsWith(":0\r\n"));
        assertEquals(":1\r\n", raw.call("PUBLISH news hello"), "messages reach all gateways");
      } finally {
        client.shutdown(Duration.ZERO, TIMEOUT);
      }
    }
  }

  /** Cluster clients send FUNCTION LOAD, DELETE and RESTORE to every node, and fail if one of them does. */
  @Test
  void inClusterModeEveryGatewayAcceptsTheSameChangeOfFunctions() throws IOException {
    String load = "FUNCTION LOAD \"#!lua name=lib\\nredis.register_function('f', function() return %d end)\"";
    try (var first = TestServer.inMemory(true, "cluster", "yes");
        var second = first.startAnother("cluster", "yes");
        var a = first.client();
        var b = second.client()) {
      for (RawClient each : List.of(a, b)) assertEquals("$3\r\nlib\r\n", each.call(load.formatted(1)));
      for (RawClient each : List.of(a, b)) assertEquals(":1\r\n", each.call("FCALL f 0"));
      assertTrue(b.call(load.formatted(2)).startsWith("-ERR Library 'lib' already exists"), "other code is an error");
      for (RawClient each : List.of(a, b)) assertEquals("+OK\r\n", each.call("FUNCTION DELETE lib"));
      for (RawClient each : List.of(a, b)) assertTrue(each.call("FCALL f 0").startsWith("-ERR Function not found"));
    }
  }

  /** Goal: Sentinel clients connect. Method: Jedis asks both gateways; Lettuce also asks for the replicas. */
  @Test
  @SuppressWarnings("deprecation") // most applications use this class
  void sentinelClientsFindOneMaster() {
    try (var jedis = RedisSentinelClient.builder().masterName("orders")
        .sentinels(Set.of(address(one), address(other))).build()) {
      jedis.set("s", "1");
      var client = RedisClient.create();
      try (var connection = client.connect(RedisURI.Builder.sentinel("127.0.0.1", port(other), "orders").build())) {
        assertEquals("1", connection.sync().get("s"));
        String master = "tcp_port:" + jedis.getCurrentMaster().getPort() + "\r";
        assertTrue(connection.sync().info("server").contains(master), "both have the same master");
      } finally {
        client.shutdown(Duration.ZERO, TIMEOUT);
      }
    }
  }

  /** Clients that never ask for a cluster use the gateway like a single server, with all its databases. */
  @Test
  void plainClientsNoticeNothing() throws IOException {
    try (var client = one.client()) {
      assertTrue(client.call("INFO").contains("redis_mode:standalone\r"));
      assertTrue(client.call("INFO cluster").contains("cluster_enabled:0\r"));
      assertTrue(client.call("HELLO 2").contains("standalone"));
      assertEquals("+OK\r\n", client.call("SELECT 3"));
      assertEquals("+OK\r\n", client.call("MSET a 1 b 2 c 3"));
      client.call("CLIENT SETNAME web-1(SE.Redis-v2.8.0)");
      assertTrue(client.call("CLUSTER NODES").startsWith("-ERR This instance has cluster support disabled"));
    }
  }

  @Test
  void anEmbeddedNodeIsAClusterOfOneOnRequest() throws IOException {
    try (var plain = TestServer.inMemory(); var client = plain.client()) {
      assertTrue(client.call("CLUSTER SLOTS").startsWith("-ERR This instance has cluster support disabled"));
    }
    try (var served = TestServer.inMemory("cluster", "yes", "advertise_addr", "redis.example:7000");
        var client = served.client()) {
      assertTrue(client.call("INFO").contains("redis_mode:cluster\r"));
      assertTrue(client.call("CLUSTER SLOTS").startsWith(
          "*1\r\n*3\r\n:0\r\n:16383\r\n*4\r\n$13\r\nredis.example\r\n:7000\r\n"));
      assertEquals("+OK\r\n", client.call("READONLY"));
      assertTrue(client.call("CLUSTER FORGET x").startsWith("-ERR gateways join and leave by themselves"));
    }
  }
}

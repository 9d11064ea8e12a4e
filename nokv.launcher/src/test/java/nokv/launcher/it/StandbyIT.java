package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: Redis clients find everything on a standby, in whole transactions, and can go on there after its source has
 * died. Method: real processes, SIGKILL of both, and a comparison of the digests of all keys.
 */
final class StandbyIT {
  @TempDir
  Path directory;

  private static RawClient client(int port) throws IOException {
    return new RawClient(new InetSocketAddress("127.0.0.1", port));
  }

  private static void assertContains(String expected, String actual) {
    assertTrue(actual.contains(expected), actual);
  }

  private static void run(RawClient client, String... commands) throws IOException {
    for (String command : commands) {
      String reply = client.call(command);
      assertTrue(!reply.startsWith("-"), command + ": " + reply);
    }
  }

  private static void writeAllTypes(RawClient client) throws IOException {
    run(client, "SET string value EX 100000", "HSET hash a 1 b 2", "HEXPIRE hash 100000 FIELDS 1 a", "RPUSH list a b c",
        "SADD set a b", "ZADD zset 1 a", "XADD stream 1-1 a b", "PFADD counted a b c",
        "ACL SETUSER ada on >pw +@all ~*",
        "FUNCTION LOAD \"#!lua name=lib\\nredis.register_function{function_name='one', "
            + "callback=function() return 1 end, flags={'no-writes'}}\"");
  }

  /** Writes to two keys in each transaction, and checks that the standby never shows only one of the writes. */
  private static void writePairs(RawClient source, RawClient standby, int from) throws IOException {
    for (int i = from; i < from + 30; i++) {
      run(source, "MSET apple " + i + " zebra " + i);
      List<String> reply = standby.call("MGET apple zebra").lines().toList();
      assertEquals(reply.get(1 + (reply.size() - 1) / 2 - 1), reply.getLast(), reply::toString);
    }
  }

  private static void awaitEqual(RawClient source, RawClient standby) throws IOException {
    String digest = source.call("DEBUG DIGEST");
    assertTrue(digest.startsWith("+"), digest);
    // In a cluster, a digest takes many requests, each of which may wait for an election or a lock.
    standby.socket().setSoTimeout(120_000);
    Await.result("the standby has all keys", () -> standby.call("DEBUG DIGEST"), digest::equals);
  }

  private static String promote(ServerProcess standby, boolean asIs) {
    return InProcessLauncher.run("standby", "promote", "-Dmetrics.listen_addr=127.0.0.1:" + standby.port("admin"),
        "--as-is=" + asIs, "--json");
  }

  private ServerProcess startSource(String admin) throws IOException {
    return ServerProcess.launch(ServerProcess.DISTRIBUTION, Map.of(), List.of("serve", "--workdir",
        directory.resolve("source").toString(), "-Dresp.listen_addr=127.0.0.1:0", "-Dmetrics.listen_addr=" + admin));
  }

  private ServerProcess startStandby(String source) throws IOException {
    return ServerProcess.start(directory.resolve("standby"), "-Dstandby.source=" + source);
  }

  @Tag("slow")
  @Test
  void redisClientsGoOnAtTheStandbyAfterBothSidesWereKilled() throws Exception {
    String admin = "127.0.0.1:" + FreePorts.free();
    try (var standby = startStandby(admin); var reader = client(standby.port("resp"))) {
      assertContains("-LOADING", reader.call("GET string"));
      assertContains("role:slave", reader.call("INFO"));
      try (var source = startSource(admin); var writer = client(source.port("resp"))) {
        writeAllTypes(writer);
        awaitEqual(writer, reader);
        checkClientsOfAStandby(writer, reader);
        checkMetrics(standby);
        writePairs(writer, reader, 0);
        standby.kill();
        // A backlog of too many pages for one commit, which the source will read from disk.
        run(writer, "FLUSHALL");
        for (int i = 0; i < 24; i++) run(writer, "SET large:" + i + " " + "x".repeat(1 << 20));
        run(writer, "RPUSH list kept", "SET string kept EX 100000");
        source.kill();
      }
    }
    try (var standby = startStandby(admin); var reader = client(standby.port("resp"))) {
      try (var source = startSource(admin); var writer = client(source.port("resp"))) {
        awaitEqual(writer, reader);
        writePairs(writer, reader, 100);
        awaitEqual(writer, reader);
        source.kill();
      }
      Await.result("a warning", () -> standby.get("/health"), health -> health.contains("cannot follow " + admin));
      assertContains("master_link_status:down", reader.call("INFO replication"));
      assertContains("connect\r\n", reader.call("ROLE"));
      assertContains("\"feed_dropped\": false", promote(standby, true));
      assertContains("role:master", reader.call("INFO replication"));
      assertContains(":2", reader.call("RPUSH list after"));
      assertTrue(Long.parseLong(reader.call("TTL string").strip().substring(1)) > 0);
      standby.kill();
    }
    try (var promoted = startStandby(admin); var client = client(promoted.port("resp"))) {
      assertContains(":3", client.call("RPUSH list restarted"));
    }
  }

  private static void checkClientsOfAStandby(RawClient writer, RawClient reader) throws IOException {
    for (String write : List.of("SET k v", "FLUSHALL", "ACL SETUSER eve", "REPLICAOF NO ONE",
        "REPLICAOF 127.0.0.1 " + writer.socket().getPort(), "EVAL \"return redis.call('del', 'list')\" 0")) {
      String reply = reader.call(write);
      assertTrue(reply.startsWith("-READONLY") && reply.contains("standby promote"), write + ": " + reply);
    }
    Await.result("the link", () -> reader.call("INFO replication"), info -> info.contains("master_link_status:up"));
    assertContains("follow its source", reader.call("PSYNC ? -1"));
    Await.result("the function", () -> reader.call("FCALL_RO one 0"), reply -> reply.startsWith(":1"));
    run(reader, "AUTH ada pw", "PFCOUNT counted", "MULTI", "HGETALL hash", "EXEC", "DBSIZE");
    reader.send("XREAD BLOCK 0 STREAMS stream 1-1\r\n");
    run(writer, "XADD stream 2-1 woken up");
    assertContains("woken", reader.reply());
    run(reader, "HELLO 3", "CLIENT TRACKING ON", "GET string");
    run(writer, "SET string changed");
    assertContains("invalidate", reader.reply());
    run(reader, "RESET");
  }

  private static void checkMetrics(ServerProcess standby) throws IOException {
    Set<String> reported = MetricsReference.reported(standby.get("/metrics"));
    reported.removeAll(MetricsReference.ofSingleNodes());
    assertEquals(MetricsReference.ofStandbys(), reported, "docs/reference/metrics.md is stale");
  }

  @Tag("long")
  @Test
  void aStandbyOfAClusterHasWholeTransactionsOverRegions() throws Exception {
    try (var cluster = new TestCluster(directory, TestCluster.REPLICAS, false)) {
      cluster.startAll();
      String file = cluster.file(TestCluster.CLIENT).toString();
      try (var writer = client(cluster.gatewayPort())) {
        writeAllTypes(writer);
        try (var standby = startStandby(file); var reader = client(standby.port("resp"))) {
          awaitEqual(writer, reader);
          checkClientsOfAStandby(writer, reader);
          writePairs(writer, reader, 0);
          standby.kill();
        }
        run(writer, "FLUSHALL", "RPUSH list kept");
        cluster.server("store-1").kill();
        try (var standby = startStandby("127.0.0.1:" + cluster.server("gateway").port("admin"));
            var reader = client(standby.port("resp"))) {
          Await.result("new leaders", () -> writer.call("MSET apple 0 zebra 0"), reply -> reply.startsWith("+"));
          awaitEqual(writer, reader);
          writePairs(writer, reader, 100);
          String promoted = promote(standby, false);
          assertContains("\"caught_up\": true", promoted);
          assertContains("\"feed_dropped\": true", promoted);
          assertEquals(writer.call("DEBUG DIGEST"), reader.call("DEBUG DIGEST"));
          assertContains(":2", reader.call("RPUSH list after"));
        }
      }
    }
  }

  private static ServerProcess startGateway(TestCluster cluster, String... more) throws IOException {
    var arguments = new ArrayList<>(List.of("gateway", "--config", cluster.file("gateway").toString(),
        "-Dresp.listen_addr=127.0.0.1:0", "-Dmetrics.listen_addr=127.0.0.1:0"));
    arguments.addAll(List.of(more));
    return ServerProcess.launch(ServerProcess.DISTRIBUTION, Map.of(), arguments);
  }

  @Tag("long")
  @Test
  void allGatewaysOfAClusterServeItsCopyAndTakeWritesAfterThePromotion() throws Exception {
    String admin = "127.0.0.1:" + FreePorts.free();
    String option = "-Dstandby.source=" + admin;
    try (var source = startSource(admin);
        var writer = client(source.port("resp"));
        var cluster = new TestCluster(directory, TestCluster.REPLICAS, false)) {
      writeAllTypes(writer);
      cluster.startAll(option);
      // Without the option, it never applies changes itself.
      try (var passive = startGateway(cluster);
          var reader = client(passive.port("resp"));
          var second = startGateway(cluster, option);
          var other = client(second.port("resp"))) {
        awaitEqual(writer, reader);
        checkClientsOfAStandby(writer, other);
        reader.send("XREAD BLOCK 0 STREAMS stream 2-1\r\n");
        run(writer, "XADD stream 3-1 woken up");
        assertContains("woken", reader.reply());
        writePairs(writer, reader, 0);
        cluster.server("gateway").kill();
        cluster.server("store-1").kill();
        run(writer, "FLUSHALL");
        for (int i = 0; i < 24; i++) run(writer, "SET large:" + i + " " + "x".repeat(1 << 20));
        run(writer, "RPUSH list kept");
        awaitEqual(writer, reader);
        writePairs(writer, reader, 100);
        String file = cluster.file(TestCluster.CLIENT).toString();
        assertContains("standby promote", InProcessLauncher.fail(1, "put", "--config", file, "k", "v"));
        String promoted = InProcessLauncher.run("standby", "promote", "--config", file, "--json");
        assertContains("\"caught_up\": true", promoted);
        assertContains("\"feed_dropped\": true", promoted);
        assertEquals(writer.call("DEBUG DIGEST"), reader.call("DEBUG DIGEST"));
        for (RawClient each : List.of(reader, other)) {
          Await.result("the promotion", () -> each.call("INFO replication"), info -> info.contains("role:master"));
          run(each, "RPUSH list after");
        }
        cluster.start("gateway", option);
        try (var restarted = client(cluster.gatewayPort())) {
          assertContains(":4", restarted.call("RPUSH list restarted"));
        }
      }
    }
  }
}

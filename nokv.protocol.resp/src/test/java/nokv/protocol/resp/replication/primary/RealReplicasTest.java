package nokv.protocol.resp.replication.primary;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.protocol.resp.RealRedis;
import nokv.protocol.resp.RealRedis.Release;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.replication.RedisReplication;
import nokv.protocol.resp.replication.replica.ImportJob;
import nokv.spi.Options;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a copy has all that NoKV has, or does not look like a copy. Method: real servers that lack features. */
@Tag("extended")
final class RealReplicasTest {
  private static final long EXPIRY_MILLIS = 4_102_444_800_000L;
  /** More than one command has. */
  private static final String MANY = IntStream.range(0, 1100).mapToObj(i -> " f" + i).collect(Collectors.joining());

  @TempDir
  Path directory;

  private static int port(TestServer server) {
    return ((InetSocketAddress) server.address()).getPort();
  }

  private static void follow(RawClient replica, TestServer primary) throws IOException {
    replica.call("REPLICAOF 127.0.0.1 " + port(primary));
    Await.until("the link is up", () -> replica.call("INFO replication").contains("link_status:up"));
  }

  private static void expireFields(RawClient client, long millis) throws IOException {
    client.call("HSET small a 1 b 2 c 3");
    client.call("HPEXPIREAT small " + millis + " FIELDS 1 a");
    client.call("HPEXPIREAT small " + (millis + 1) + " FIELDS 1 b");
    client.call("HSET large plain 1" + MANY.replaceAll("f\\d+", "$0 1"));
    client.call("HPEXPIREAT large " + millis + " FIELDS 1100" + MANY);
  }

  private static List<String> expiries(RawClient client) throws IOException {
    return List.of(client.call("HPEXPIRETIME small FIELDS 3 a b c"),
        client.call("HPEXPIRETIME large FIELDS 1101 plain" + MANY));
  }

  @ParameterizedTest
  @CsvSource({"REDIS_8_8,false", "REDIS_8_8,true", "VALKEY,false", "VALKEY,true"})
  void aReplicaHasTheExpiryOfFieldsAsSoonAsItsLinkIsUp(Release release, boolean cluster) throws IOException {
    try (var served = TestServer.inMemory(cluster);
        var redis = RealRedis.start(release, directory);
        var client = served.client();
        var replica = redis.client()) {
      expireFields(client, EXPIRY_MILLIS);
      follow(replica, served);
      assertEquals(expiries(client), expiries(replica));
      expireFields(client, EXPIRY_MILLIS + 5);
      Await.result("later expiries arrive", () -> expiries(replica), expiries(client)::equals);
      assertEquals(0, replica.info("total_error_replies"));
    }
  }

  /** As redis-cli --rdb and import --from request it. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFileOnItsOwnHasTheExpiryOfFields(boolean cluster) throws IOException {
    try (var served = TestServer.inMemory(cluster); var client = served.client(); var tool = new TestReplica(served)) {
      expireFields(client, EXPIRY_MILLIS);
      tool.call("REPLCONF rdb-only 1");
      tool.send("SYNC");
      Path file = Files.write(directory.resolve("dump.rdb"), tool.file());
      for (var source : List.of(Map.of("rdb", file.toString()), Map.of("from", "redis://127.0.0.1:" + port(served)))) {
        try (var copy = TestServer.inMemory(); var reader = copy.client()) {
          RedisReplication.of(copy.frontend()).importJob()
              .run(Options.parse("import", ImportJob.command(_ -> Map.of()).options(), source), (_, _) -> {});
          assertEquals(expiries(client), expiries(reader), source.toString());
        }
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"REDIS_8_8,false,RESTORE-RECORDS k note 1 header PUT a 1", "REDIS_7_0,false,HSETEX k EX 999 FIELDS 1 f v",
      "VALKEY,true,RESTORE-RECORDS k note 1 header PUT a 1", "REDIS_7_0,true,HSETEX k EX 999 FIELDS 1 f v"})
  void aReplicaStopsAtACommitThatItCannotExecute(Release release, boolean cluster, String write) throws IOException {
    try (var served = TestServer.inMemory(cluster);
        var redis = RealRedis.start(release, directory, "--crash-log-enabled", "no");
        var client = served.client();
        var replica = redis.client()) {
      follow(replica, served);
      for (String command : List.of("MULTI", "SET plain 1", write, "EXEC")) {
        assertFalse(client.call(command).startsWith("-"), command);
      }
      Await.until("the replica stops", () -> !redis.process().isAlive());
      assertTrue(redis.hasLogged("This replica panicked"));
      assertEquals(":0\r\n", client.call("WAIT 1 1"));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aReplicaThatCannotKeepTheExpiryOfFieldsRefusesTheFile(boolean cluster) throws IOException {
    try (var served = TestServer.inMemory(cluster);
        var redis = RealRedis.start(Release.REDIS_7_0, directory);
        var client = served.client();
        var replica = redis.client()) {
      expireFields(client, EXPIRY_MILLIS);
      replica.call("REPLICAOF 127.0.0.1 " + port(served));
      Await.until("the file is refused", () -> redis.hasLogged("Can't handle RDB format version 12"));
      assertTrue(replica.call("INFO replication").contains("link_status:down"));
    }
  }
}

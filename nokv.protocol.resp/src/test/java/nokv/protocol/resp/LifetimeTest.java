package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: changes of the wall clock while the server runs affect neither relative nor absolute expiry times. */
@Timeout(60)
final class LifetimeTest {
  private final ManualTime time = new ManualTime();
  private final TestServer served = time.serve();
  private final RawClient client;

  LifetimeTest() throws IOException {
    client = served.client();
  }

  @AfterEach
  void close() throws IOException {
    client.close();
    served.close();
    time.close();
  }

  private long integer(String command) throws IOException {
    String reply = client.call(command);
    assertTrue(reply.startsWith(":"), command + ": " + reply);
    return Long.parseLong(reply.substring(1).trim());
  }

  private void says(String reply, String command) throws IOException {
    assertEquals(reply, client.call(command), command + ", after a step of " + time.stepMillis() + " ms");
  }

  @ParameterizedTest
  @ValueSource(longs = {-3600, 3600, -60, 60, -86_400, 0})
  void relativeAndAbsoluteExpirySurviveClockChanges(long seconds) throws IOException {
    says("+OK\r\n", "SET before 1");
    says("+OK\r\n", "SET running 1 PX 10000000");
    for (long step : new long[] {seconds, 0}) {
      time.stepTo(step * 1000);
      says("+OK\r\n", "SET session abc EX 20");
      says("$3\r\nabc\r\n", "GET session");
      assertEquals(20, integer("TTL session"), 1.0);
      says(":1\r\n", "EXPIRE before 20");
      assertEquals(20, integer("TTL before"), 1.0);
      assertEquals(10_000, integer("TTL running"), 60.0);
      says(":0\r\n", "EXPIRE before 30 NX");
      says(":0\r\n", "EXPIRE before 10 GT");
      says(":0\r\n", "EXPIRE before 30 LT");
      says(":1\r\n", "EXPIRE before 30 XX");
      says(":1\r\n", "EXPIRE before 40 GT");
      assertEquals(40, integer("TTL before"), 1.0);
      says("$3\r\nabc\r\n", "GETEX session EX 30");
      assertEquals(30, integer("TTL session"), 1.0);
      says("+OK\r\n", "SET session def KEEPTTL");
      assertEquals(30, integer("TTL session"), 1.0);
      client.call("HSET hash field value");
      says(":1\r\n", "PEXPIRE hash 20000");
      says("+OK\r\n", "SETEX old 20 1");
      moments();
      time.pass(Duration.ofSeconds(19));
      for (String key : List.of("session", "hash", "old", "before")) says(":1\r\n", "EXISTS " + key);
      time.pass(Duration.ofSeconds(3));
      for (String key : List.of("hash", "old")) says(":0\r\n", "EXISTS " + key);
      says("$-1\r\n", "HGET hash field");
      says(":1\r\n", "PERSIST before");
    }
  }

  /** Absolute times in commands refer to this clock. */
  private void moments() throws IOException {
    long moment = time.millis() / 1000 + 50;
    says("+OK\r\n", "SET at 1 EXAT " + moment);
    assertEquals(50, integer("TTL at"), 1.0);
    says(":" + moment + "\r\n", "EXPIRETIME at");
    says("+OK\r\n", "SET at 1");
    says(":1\r\n", "PEXPIREAT at " + moment * 1000);
    assertEquals(moment * 1000, integer("PEXPIRETIME at"), 20.0);
    says(":1\r\n", "EXPIREAT at " + (moment - 100));
    says(":0\r\n", "EXISTS at");
    assertEquals(Math.floorDiv(time.millis(), 1000), Long.parseLong(client.call("TIME").split("\r\n")[2]), 1.0);
  }

  @ParameterizedTest
  @ValueSource(longs = {-3600, 3600})
  void aLockKeepsItsDurationAcrossClockChanges(long seconds) throws IOException {
    says("+OK\r\n", "SET lock a NX PX 3000");
    time.stepTo(seconds * 1000);
    says("$-1\r\n", "SET lock b NX PX 3000");
    time.pass(Duration.ofMillis(3_100));
    says("+OK\r\n", "SET lock b NX PX 3000");
    time.stepTo(0);
    time.pass(Duration.ofSeconds(2));
    says("$-1\r\n", "SET lock c NX PX 3000");
    time.pass(Duration.ofMillis(1_200));
    says("+OK\r\n", "SET lock c NX PX 3000");
  }

  @Test
  void restoredKeysHaveTheirRelativeOrAbsoluteExpiry() throws IOException {
    time.stepTo(-3_600_000);
    client.call("SET source 1");
    String script = "EVAL \"local d = redis.call('DUMP', 'source') redis.call('RESTORE', 'span', 20000, d) "
        + "redis.call('RESTORE', 'moment', ARGV[1], d, 'ABSTTL') return #d\" 3 source span moment ";
    assertTrue(integer(script + (time.millis() + 30_000)) > 0);
    assertEquals(20, integer("TTL span"), 1.0);
    assertEquals(30, integer("TTL moment"), 1.0);
  }

  private long idMillis(RawClient at, String stream) throws IOException {
    return Long.parseLong(at.call("XADD " + stream + " * f v").split("\r\n", -1)[1].split("-", -1)[0]);
  }

  @ParameterizedTest
  @ValueSource(longs = {-365, 365})
  void theTimesOfStreamsFollowTheClockAfterItWasWrong(long days) throws IOException {
    time.stepTo(Duration.ofDays(days).toMillis());
    long now = time.millis();
    assertEquals(now, idMillis(client, "s"), 1_000.0);
    client.call("XGROUP CREATE s g 0");
    client.call("XADD s " + (now + 2_000) + "-0 f v");
    client.call("XCLAIM s g reader 0 " + (now + 2_000) + "-0 FORCE TIME " + (now - 5_000));
    client.call("EVAL \"redis.call('RESTORE', 'copy', 0, redis.call('DUMP', 's'))\" 2 s copy");
    for (String key : List.of("s", "copy")) {
      assertEquals(5_000, integer("EVAL \"return redis.call('XPENDING', KEYS[1], 'g', '-', '+', 1)[1][3]\" 1 " + key),
          1_000.0);
      String[] info = client.call("XINFO STREAM " + key + " FULL").split("seen-time\r\n:", -1);
      assertEquals(now, Long.parseLong(info[1].split("\r\n", -1)[0]), 1_000.0);
    }
    says(":1\r\n", "XTRIM s MINID " + (now + 1_000));
  }

  @Test
  void aGatewayWhoseClockIsAheadDoesNotMoveTheIdsOfStreams() throws IOException {
    try (var gateway = time.serveGateway(); var other = gateway.client()) {
      long now = time.millis();
      time.stepTo(3_600_000);
      assertEquals(now, idMillis(other, "ahead"), 1_000.0);
      time.stepTo(-3_600_000);
      assertEquals(time.millis(), idMillis(other, "behind"), 1_000.0);
    }
  }

  @Test
  void expiredEventsAreOnTimeAfterTheClockWasSetBack() throws IOException {
    client.call("CONFIG SET notify-keyspace-events Ex");
    time.stepTo(-3_600_000);
    try (var listener = served.client()) {
      listener.call("SUBSCRIBE __keyevent@0__:expired");
      client.call("SET soon 1 PX 300");
      time.pass(Duration.ofMillis(400));
      assertTrue(listener.reply().endsWith("soon\r\n"));
    }
  }
}

package nokv.protocol.resp.commands.rdb;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.protocol.resp.RealRedis;
import nokv.protocol.resp.RealRedis.Release;
import nokv.protocol.resp.TestServer;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a value at any boundary of an RDB encoding arrives unchanged, and so does what follows it. Method: copy such
 * values from a real server to NoKV and on to another real server, and compare the digests.
 */
@Tag("extended")
final class EncodingBoundariesTest {
  /** Where the length of a string, its predecessor in a ziplist, or its back-length in a listpack gets wider. */
  private static final int[] LENGTHS = {1, 20, 63, 125, 251, 4095, 16_378, 16_383};
  private static final int LARGE_LENGTH = 2_097_146;
  /** The widths of signed integers in listpacks, intsets and strings. */
  private static final int[] BITS = {5, 8, 13, 16, 24, 32, 64};

  @TempDir
  Path directory;

  private static String call(RawClient client, String... words) throws IOException {
    client.command(Stream.of(words).map(word -> word.getBytes(ISO_8859_1)).toList());
    return client.reply();
  }

  private static String dump(RawClient client, String key) throws IOException {
    String reply = call(client, "DUMP", key);
    return reply.substring(reply.indexOf('\n') + 1, reply.length() - 2);
  }

  private static List<String> values() {
    var random = new Random(1);
    var values = new ArrayList<>(List.of("0", "9223372036854775808", "-9223372036854775809", "-0", "01"));
    for (int length : LENGTHS) {
      for (int near = length - 1; near <= length + 1; near++) {
        var bytes = new byte[near];
        random.nextBytes(bytes);
        values.add(new String(bytes, ISO_8859_1));
        values.add("x".repeat(near)); // compressed
      }
    }
    for (int bits : BITS) {
      long max = -1L >>> Long.SIZE - bits + 1;
      for (long number : new long[] {max, max + 1, -max - 1, -max - 2}) values.add(Long.toString(number));
    }
    return values;
  }

  /** Writes each value in each type and position, and collections at the limits of counts. Returns the keys. */
  private static List<String> fill(RawClient redis) throws IOException {
    var commands = new ArrayList<List<String>>();
    for (String value : values()) {
      for (String command : List.of("SET k ?", "RPUSH k a ? b", "SADD k ? 1", "HSET k ? ? a b", "ZADD k 1 ? 2 b",
          "XADD k 1-1 body ? state Y", "XADD k 1-1 ? v state Y")) {
        commands.add(Stream.of(command.split(" ")).map(word -> word.equals("?") ? value : word).toList());
      }
    }
    for (int near = LARGE_LENGTH - 1; near <= LARGE_LENGTH + 1; near++) {
      commands.add(List.of("XADD", "k", "1-1", "body", "x".repeat(near), "state", "Y"));
    }
    for (int count : new int[] {63, 64, 16_383, 16_384}) commands.add(numbered(count, "RPUSH", "k"));
    // With the numbers around its fields, a node has 65,534 and 65,536 items.
    for (int fields : new int[] {32_763, 32_764}) commands.add(numbered(2 * fields, "XADD", "k", "1-1"));
    var keys = new ArrayList<String>();
    for (List<String> command : commands) {
      String[] words = command.toArray(String[]::new);
      words[1] = words[0] + keys.size();
      keys.add(words[1]);
      assertFalse(call(redis, words).startsWith("-"), words[1]);
      if (words[0].equals("XADD")) call(redis, "XADD", words[1], "18446744073709551615-0", "body", "next");
    }
    return keys;
  }

  private static List<String> numbered(int count, String... start) {
    return Stream.concat(Stream.of(start), IntStream.range(0, count).mapToObj(Integer::toString)).toList();
  }

  private static void follow(RawClient replica, int port) throws IOException {
    replica.call("REPLICAOF 127.0.0.1 " + port);
    Await.result("the link is up", () -> replica.call("INFO replication"), info -> info.contains("link_status:up"));
  }

  @ParameterizedTest
  @CsvSource({"REDIS_8_8,false", "REDIS_8_8,true", "VALKEY,false", "REDIS_7_0,false"})
  void snapshotsAreExactInBothDirections(Release release, boolean cluster) throws IOException {
    try (var source = startPacking(release);
        var target = RealRedis.start(release, directory, "--sanitize-dump-payload", "yes");
        var served = TestServer.inMemory(cluster);
        var from = source.client();
        var client = served.client();
        var to = target.client()) {
      fill(from);
      follow(client, source.port());
      assertEquals(from.call("DEBUG DIGEST"), client.call("DEBUG DIGEST"));
      follow(to, ((InetSocketAddress) served.address()).getPort());
      assertEquals(from.call("DEBUG DIGEST"), to.call("DEBUG DIGEST"));
    }
  }

  private RealRedis startPacking(Release release) throws IOException {
    return RealRedis.start(release, directory, "--list-max-listpack-size", "-5", "--hash-max-listpack-value", "20000",
        "--zset-max-listpack-value", "20000", "--sanitize-dump-payload", "yes");
  }

  @Test
  void payloadsAreExactInBothDirections() throws IOException {
    try (var source = startPacking(Release.REDIS_8_8);
        var served = TestServer.inMemory();
        var redis = source.client();
        var client = served.client()) {
      redis.call("CONFIG SET set-max-listpack-value 20000");
      for (String key : fill(redis)) {
        String digest = call(redis, "DEBUG", "DIGEST-VALUE", key);
        assertEquals("+OK\r\n", call(client, "RESTORE", key, "0", dump(redis, key)), key);
        assertEquals(digest, call(client, "DEBUG", "DIGEST-VALUE", key), key);
        assertEquals("+OK\r\n", call(redis, "RESTORE", key, "0", dump(client, key), "REPLACE"), key);
        assertEquals(digest, call(redis, "DEBUG", "DIGEST-VALUE", key), key);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSnapshotKeepsTheIdsOfIdempotentProducers(boolean cluster) throws IOException {
    try (var source = RealRedis.start(Release.REDIS_8_8, directory);
        var served = TestServer.inMemory(cluster);
        var redis = source.client();
        var client = served.client()) {
      redis.call("XADD s 1-1 f v");
      redis.call("XCFGSET s IDMP-DURATION 3600");
      String id = redis.call("XADD s IDMP p once * f v");
      follow(client, source.port());
      client.call("REPLICAOF NO ONE");
      assertEquals(id, client.call("XADD s IDMP p once * f v"));
      assertTrue(client.call("XINFO STREAM s").contains("idmp-duration\r\n:3600"));
    }
  }

  @Test
  void anOlderRedisRefusesAPayloadThatItWouldMisread() throws IOException {
    try (var old = RealRedis.start(Release.REDIS_7_0, directory);
        var served = TestServer.inMemory();
        var redis = old.client();
        var client = served.client()) {
      call(client, "XADD", "near", "1-1", "f", "x".repeat(16_377));
      assertEquals("+OK\r\n", call(redis, "RESTORE", "near", "0", dump(client, "near")));
      call(client, "XADD", "at", "1-1", "f", "x".repeat(16_378));
      assertTrue(call(redis, "RESTORE", "at", "0", dump(client, "at")).contains("version or checksum"));
    }
  }

  /** No server at hand writes ziplists, but Redis still checks and reads them. */
  @Test
  void aZiplistIsReadAsRedisReadsIt() throws IOException {
    var ziplist = ByteBuffer.allocate(1 << 20).order(ByteOrder.LITTLE_ENDIAN).position(10);
    int last = ziplist.position();
    for (String value : values()) {
      int previous = ziplist.position() - last;
      last = ziplist.position();
      if (previous < 254) ziplist.put((byte) previous);
      else ziplist.put((byte) 254).putInt(previous);
      int length = value.length();
      if (length < 64) ziplist.put((byte) length);
      else if (length < 16_384) ziplist.putShort(Short.reverseBytes((short) (0x4000 | length)));
      else ziplist.put((byte) 0x80).putInt(Integer.reverseBytes(length));
      ziplist.put(value.getBytes(ISO_8859_1));
    }
    ziplist.put((byte) 255).putInt(0, ziplist.position()).putInt(4, last).putShort(8, (short) values().size());
    var out = new RdbWriter();
    out.writeType(ValueCode.LIST_ZIPLIST);
    out.writeString(Arrays.copyOf(ziplist.array(), ziplist.position()));
    String payload = new String(out.finish(RdbWriter.FIRST_VERSION), ISO_8859_1);
    try (var source = startPacking(Release.REDIS_8_8);
        var served = TestServer.inMemory();
        var redis = source.client();
        var client = served.client()) {
      for (RawClient each : List.of(redis, client)) assertEquals("+OK\r\n", call(each, "RESTORE", "k", "0", payload));
      assertEquals(redis.call("LRANGE k 0 -1"), client.call("LRANGE k 0 -1"));
    }
  }
}

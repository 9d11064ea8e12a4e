package nokv.protocol.resp.commands.rdb;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.testkit.RawClient;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
final class DumpTest {
  private static final String[] VALUES = {"SET key some-text", "RPUSH key a 12 -3 70000 long-long-long-item",
      "SADD key 1 2 x", "ZADD key 1.5 a -3 b inf c", "HSET key f v g 17",
      "XADD key 1-1 f v", "PFADD key a b c"};

  private static byte[] dump(RawClient client) throws IOException {
    String reply = client.call("DUMP key");
    return reply.substring(reply.indexOf('\n') + 1, reply.length() - 2).getBytes(StandardCharsets.ISO_8859_1);
  }

  private static String restore(RawClient client, byte[] payload) throws IOException {
    client.command(List.of("RESTORE".getBytes(StandardCharsets.ISO_8859_1),
        "key".getBytes(StandardCharsets.ISO_8859_1), "0".getBytes(StandardCharsets.ISO_8859_1), payload,
        "REPLACE".getBytes(StandardCharsets.ISO_8859_1)));
    return client.reply();
  }

  private static byte[] sealed(byte[] payload) {
    ByteBuffer.wrap(payload).order(ByteOrder.LITTLE_ENDIAN)
        .putLong(payload.length - Long.BYTES, Crc64.of(payload, payload.length - Long.BYTES));
    return payload;
  }

  @Test
  void everyTypeIsRestoredUnchanged() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      for (String value : VALUES) {
        client.call("DEL key");
        client.call(value);
        client.call("XGROUP CREATE key g 0");
        client.call("XREADGROUP GROUP g c STREAMS key >");
        byte[] payload = dump(client);
        assertEquals("+OK\r\n", restore(client, payload), value);
        assertArrayEquals(payload, dump(client), value);
      }
    }
  }

  /** Every Redis from the given RDB version on accepts the payload; a version above its own is refused. */
  @ParameterizedTest
  @CsvSource({"SET key v,6", "RPUSH key a 1,6", "SADD key 1 a,6", "HSET key f v,6", "ZADD key 1 a,8",
      "XADD key 1-1 f v,10"})
  void payloadHasTheLowestVersionThatCanReadIt(String value, int version) throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call(value);
      byte[] payload = dump(client);
      assertEquals(version, payload[payload.length - RdbWriter.FOOTER_BYTES], value);
      assertEquals("+OK\r\n", restore(client, payload), value);
    }
  }

  /**
   * Goal: no payload harms the server. Method: change bytes of valid payloads, correct the checksum, and check that
   * each is either rejected, or accepted and readable.
   */
  @ParameterizedTest
  @Seeds({1, 2, 3})
  void aDamagedPayloadIsRejectedOrReadable(long seed) throws IOException {
    var random = new Random(seed);
    try (var served = TestServer.inMemory(); var client = served.client()) {
      var payloads = new ArrayList<byte[]>();
      for (String value : VALUES) {
        client.call("DEL key");
        client.call(value);
        client.call("XGROUP CREATE key g 0");
        client.call("XREADGROUP GROUP g c STREAMS key >");
        payloads.add(dump(client));
      }
      for (int i = 0; i < 1000; i++) {
        byte[] payload = payloads.get(random.nextInt(payloads.size())).clone();
        for (int changes = random.nextInt(3); changes >= 0; changes--) {
          payload[random.nextInt(payload.length - RdbWriter.FOOTER_BYTES)] = (byte) random.nextInt();
        }
        String reply = restore(client, sealed(payload));
        assertTrue(reply.equals("+OK\r\n") || reply.equals("-ERR Bad data format\r\n"),
            "seed " + seed + ", round " + i + ": " + reply);
        if (reply.equals("+OK\r\n")) {
          assertTrue(client.call("DUMP key").startsWith("$"), "seed " + seed + ", round " + i);
        }
      }
    }
  }

  @Test
  void theChecksumIsThatOfRedis() {
    assertEquals(0xe9c6d914c4b8d9caL, Crc64.of("123456789".getBytes(StandardCharsets.ISO_8859_1), 9));
  }

  /**
   * Goal: listpacks preserve any bytes and integers of every width. Method: encode and decode random items from printed
   * seeds.
   */
  @ParameterizedTest
  @ValueSource(longs = {4, 5})
  void listpacksAreDecodedUnchanged(long seed) {
    var random = new Random(seed);
    for (int round = 0; round < 200; round++) {
      var items = new ArrayList<byte[]>();
      for (int i = random.nextInt(20); i >= 0; i--) {
        if (random.nextBoolean()) {
          items.add(RedisNumbers.format(random.nextLong() >> random.nextInt(64)));
        } else {
          var bytes = new byte[random.nextInt(10) == 0 ? random.nextInt(20_000) : random.nextInt(100)];
          random.nextBytes(bytes);
          items.add(bytes);
        }
      }
      List<byte[]> unpacked = PackedListCodec.listpack(PackedListCodec.listpack(items, RdbDialect.REDIS));
      assertEquals(items.size(), unpacked.size());
      for (int i = 0; i < items.size(); i++) {
        assertArrayEquals(items.get(i), unpacked.get(i), "seed " + seed + ", round " + round);
      }
    }
  }
}

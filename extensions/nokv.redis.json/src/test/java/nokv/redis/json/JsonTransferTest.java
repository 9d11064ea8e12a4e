package nokv.redis.json;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Documents in DUMP, RESTORE and RDB files, and at replicas. */
@Tag("extended")
final class JsonTransferTest extends Servers {
  /** The type of a module's value, and the ID of the format without its last byte, which is the version. */
  private static final String START = "07" + "81" + "45e25238df912c";

  private static String hex(String text) {
    return HexFormat.of().formatHex(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Returns a string item of less than 16 KiB. */
  private static String string(String hex) {
    return "05" + HexFormat.of().toHexDigits((short) (0x4000 | hex.length() / 2)) + hex;
  }

  /** Returns the document, or the error of RESTORE. */
  private static String restore(RawClient client, int version, String items) throws IOException {
    byte[] payload = HexFormat.of().parseHex(START + "0" + version + items + "00" + "0900" + "00".repeat(8));
    client.command(List.of(ascii("RESTORE"), ascii("k"), ascii("0"), payload, ascii("REPLACE")));
    String reply = plain(client.reply());
    return reply.equals("+OK") ? send(client, "JSON.GET", "k") : reply;
  }

  private static byte[] ascii(String word) {
    return word.getBytes(StandardCharsets.US_ASCII);
  }

  private static String members(int count) {
    return IntStream.range(0, count).mapToObj(i -> "\"m" + i + "\":\"" + "v".repeat(200) + "\"")
        .collect(Collectors.joining(",", "{", "}"));
  }

  @Test
  void dumpIsTheTextInEncodingVersion3() throws IOException {
    RawClient client = start();
    send(client, "JSON.SET", "k", "$", "{\"a\":1}");
    String dump = HexFormat.of().formatHex(client.call("DUMP k").getBytes(StandardCharsets.ISO_8859_1));
    assertTrue(dump.contains(START + "03" + "0507" + hex("{\"a\":1}") + "00"), dump);
  }

  @Test
  void everyEncodingOfRedisIsRead() throws IOException {
    RawClient client = start();
    assertEquals("{\"a\":[null,true,7,1.5,\"\\\"\"]}", restore(client, 0, "0220" + "0201" + "024080" + string(hex("a"))
        + "024040" + "0205" + "0201" + "0210" + string(hex("1")) + "0208" + "0207" + "0204" + "04000000000000f83f"
        + "0202" + string(hex("\""))));
    assertEquals("[1]", restore(client, 2, string(hex("[1]")) + "0201" + string("00") + string("00")));
    assertEquals("[2]", restore(client, 3, string(hex("[2]"))));
    assertEquals("{\"é\":[null,false,-500,18446744073709551615,1.5,100000.0,1.1]}", restore(client, 4,
        string("a1" + "62c3a9" + "87f6f4" + "3901f3" + "1bffffffffffffffff" + "f93e00" + "fa47c35000"
            + "fb3ff199999999999a")));
    assertEquals("[[255],[-1],[-2,1],[1.5]]", restore(client, 4, string("84" + "d84041ff" + "d84841ff"
        + "d84d44feff0100" + "d85648000000000000f83f")));
  }

  /** Redis gives an array the narrowest of these types that holds all its decimals exactly. */
  @Test
  void floatsOf16And32BitsKeepTheirExactValues() throws IOException {
    assertEquals("[[299.75,19.5],[1234567.125],[0.30078125]]",
        restore(start(), 4, string("83" + "d85444af5ce04c" + "d8554439b49649" + "da00010000429a3e")));
  }

  @Test
  void anEncodingThatCannotBeReadIsRefusedAndChangesNothing() throws IOException {
    RawClient client = start();
    send(client, "JSON.SET", "k", "$", "1");
    assertEquals("-ERR Bad data format: no loaded module reads values of module ReJSON-RL in encoding version 5",
        restore(client, 5, string("00")));
    assertEquals("-ERR Bad data format", restore(client, 3, string(hex("@a1.1.0,2,1"))));
    assertEquals("-ERR Bad data format", restore(client, 0, "024040" + "0202" + "0201"));
    for (String cbor : List.of("", "8201", "0101", "a10101", "61ff", "9bffffffffffffffff", "d8404201", "d84d4101",
        "c101", "f97c00", "d85442007c", "81".repeat(5000))) {
      assertEquals("-ERR Bad data format", restore(client, 4, string(cbor)), cbor);
    }
    assertEquals("1", send(client, "JSON.GET", "k"));
  }

  /** The document is imported in several commits, which a replica of the importing server must not see. */
  @Tag("slow")
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aLargeDocumentReachesReplicasByFileAndByStream(boolean cluster) throws IOException {
    RawClient replica = start();
    RawClient chained = start();
    if (cluster) useGateways();
    RawClient primary = start();
    String document = members(15_000);
    send(primary, "JSON.SET", "k", "$", document);
    send(primary, "PEXPIREAT", "k", "9000000000000");
    follow(chained, replica);
    follow(replica, primary);
    assertEquals(document, send(replica, "JSON.GET", "k"));
    primary.call("HELLO 3");
    for (String change : List.of("JSON.DEL k $.m7", "JSON.MSET k $.a [1,2] other $ 1",
        "JSON.ARRPOP k FORMAT EXPAND $.a",
        "MULTI", "JSON.SET k $.b 1", "PERSIST k", "COPY k copy", "JSON.SET copy $.c 1", "EXEC")) {
      primary.call(change);
    }
    awaitEqual(replica, primary);
    awaitEqual(chained, primary);
  }

  @Test
  void aChangeCostsAReplicaItsOwnSize() throws IOException {
    RawClient primary = start();
    RawClient replica = start();
    send(primary, "JSON.SET", "k", "$", members(500));
    follow(replica, primary);
    long before = primary.info("master_repl_offset");
    for (String command : List.of("JSON.SET k $.m9 1", "MULTI", "JSON.DEL k $.m1", "PEXPIREAT k 9000000000000",
        "JSON.NUMINCRBY k $.m9 1", "EXEC")) {
      primary.call(command);
    }
    awaitEqual(replica, primary);
    long sent = primary.info("master_repl_offset") - before;
    assertTrue(sent > 0 && sent < 2000, sent + " bytes");
  }
}

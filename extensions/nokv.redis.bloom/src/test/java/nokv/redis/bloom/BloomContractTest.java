package nokv.redis.bloom;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.conformance.RedisModuleContract;
import nokv.redis.RedisModule;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The contract of a module, and what else needs a server. */
final class BloomContractTest extends RedisModuleContract {
  @Override
  protected RedisModule provider() {
    return new BloomModule();
  }

  @Override
  protected List<String> writes() {
    return List.of("BF.RESERVE b 0.001 200", "BF.LOADCHUNK b 259 abcd", "BF.ADD b a", "BF.MADD b" + items(700),
        "BF.INSERT n CAPACITY 5 NONSCALING ITEMS a", "CF.RESERVE c 128", "CF.LOADCHUNK c 3 ab", "CF.ADD c a",
        "CF.ADDNX c b", "CF.INSERT c ITEMS" + items(400), "CF.INSERTNX c ITEMS a z", "CF.DEL c a", "CF.COMPACT c");
  }

  @Override
  protected List<String> reads() {
    return List.of("BF.EXISTS b a", "BF.MEXISTS b" + items(900), "BF.CARD b", "BF.INFO n", "BF.DEBUG b",
        "BF.SCANDUMP b 1", "CF.EXISTS c a", "CF.MEXISTS c" + items(900), "CF.COUNT c b", "CF.INFO c", "CF.DEBUG c",
        "CF.SCANDUMP c 1");
  }

  private static String items(int count) {
    return IntStream.range(0, count).mapToObj(i -> " " + "x".repeat(i % 19) + i).collect(Collectors.joining());
  }

  @Test
  void repliesAndBytesAreThoseOfRedis() throws IOException {
    RawClient client = startServer();
    try (InputStream file = getClass().getResourceAsStream("replies.txt")) {
      for (String line : new String(file.readAllBytes(), StandardCharsets.UTF_8).lines().toList()) {
        if (line.startsWith("#")) continue;
        String[] sides = line.split(" -> ");
        String reply = client.call(sides[0].replace(" …", items(500)));
        if (sides.length == 1) continue;
        String shown = sides[1].startsWith("hash ") ? "hash " + reply.hashCode() : reply.replace("\r\n", " ").strip();
        assertEquals(sides[1], shown, sides[0]);
      }
    }
  }

  @Test
  void aCommandBeyondALimitChangesNothing() throws IOException {
    RawClient client = startServer();
    client.call("CF.RESERVE c 4");
    String digest = client.call("DEBUG DIGEST");
    for (String command : List.of("BF.RESERVE n 0.01 1000000000", "CF.INSERT n CAPACITY 1000000000 ITEMS a",
        "BF.INSERT n ERROR 1e-200 CAPACITY 200 EXPANSION 32768 ITEMS" + items(201),
        "CF.INSERT c ITEMS" + " a".repeat(5000))) {
      assertTrue(client.call(command).matches("-ERR .*a filter has at most.*\r\n"), command);
    }
    assertEquals(digest, client.call("DEBUG DIGEST"));
  }

  @Test
  void anAddCostsAReplicaOnlyItsAcceptedItems() throws IOException {
    RawClient primary = startServer();
    RawClient replica = startServer();
    primary.call("BF.RESERVE b 0.01 100000");
    replica.call("REPLICAOF 127.0.0.1 " + primary.socket().getPort());
    Await.until("the link is up", () -> replica.call("INFO replication").contains("master_link_status:up"));
    long before = primary.info("master_repl_offset");
    primary.call("BF.ADD b a");
    Await.result("the item arrives", () -> replica.call("BF.EXISTS b a"), ":1\r\n"::equals);
    primary.call("BF.RESERVE full 0.0001 2 NONSCALING");
    assertTrue(primary.call("BF.MADD full a b " + "refused".repeat(200)).contains("is full"));
    Await.result("the accepted items arrive", () -> replica.call("BF.CARD full"), ":2\r\n"::equals);
    assertTrue(primary.info("master_repl_offset") - before < 1000);
  }

  /** An import stores the header last. */
  @Test
  void aHalfImportedFilterSaysSo() throws IOException {
    RawClient client = startServer();
    assertEquals("+OK\r\n", client.call("RESTORE-RECORDS b MBbloom-- 1 \"\" PUT page bits"));
    assertEquals("-ERR the import of this filter has not finished\r\n", client.call("BF.EXISTS b a"));
  }

  @Test
  void aDeletionCompactsNoLargeFilter() throws IOException {
    RawClient client = startServer();
    client.call("CF.RESERVE c 10000000");
    client.call("CF.INSERT c ITEMS a a a a a");
    assertEquals(":1\r\n", client.call("CF.DEL c a"));
    assertTrue(client.call("CF.DEBUG c").contains("items:4 deletes:0 filters:2"));
  }

  /** Byte 9 of a payload ends the encoding version, and byte 15 has the flags of a Bloom filter. */
  @ParameterizedTest
  @CsvSource({"BF, 15, 1, MBbloom--.*32-bit hashes", "CF, 9, 3, MBbloomCF.*encoding version 3"})
  void aFilterThatCannotBeReadIsRefusedByName(String type, int at, byte changed, String reason) throws IOException {
    RawClient client = startServer();
    client.call(type + ".ADD k a");
    String reply = client.call("DUMP k");
    // A checksum of zeros is not verified.
    var payload = new StringBuilder(reply.substring(reply.indexOf('\n') + 1, reply.length() - 10) + "\0".repeat(8));
    payload.setCharAt(at, (char) changed);
    client.command(Stream.of("RESTORE", "k", "0", payload.toString(), "REPLACE")
        .map(word -> word.getBytes(StandardCharsets.ISO_8859_1)).toList());
    String error = client.reply();
    assertTrue(error.matches("-ERR Bad data format: .*" + reason + ".*\r\n"), error);
    assertEquals(reply, client.call("DUMP k"));
  }

  private static String encode(String words) {
    return Stream.of(words.split(" ")).map(word -> "$" + word.length() + "\r\n" + word + "\r\n")
        .collect(Collectors.joining("", "*" + words.split(" ").length + "\r\n", ""));
  }

  private static final String SETTINGS = encode("bf-error-rate 1e-3 bf-initial-size 7 bf-expansion-factor 3 "
      + "cf-initial-size 64 cf-bucket-size 4 cf-max-iterations 9 cf-expansion-factor 2 cf-unknown text");
  private static final String REFUSED = "-NOPERM no permissions\r\n";

  /**
   * Plays a primary, and returns INFO replication after the replica has executed the commands.
   *
   * @param module its words in the reply to HELLO, after its name
   * @param settings the reply to CONFIG GET before the commands, and after them
   */
  private static String follow(RawClient replica, String module, List<String> settings, String commands)
      throws IOException {
    try (var primary = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      Thread.ofVirtual().start(() -> answer(primary, module, settings, commands));
      replica.call("REPLICAOF 127.0.0.1 " + primary.getLocalPort());
      String info = Await.result("the commands are applied", () -> replica.call("INFO replication"),
          text -> text.contains("slave_repl_offset:" + commands.length()));
      replica.call("REPLICAOF NO ONE");
      return info;
    }
  }

  /** Accepts a connection, and has the next one answered with the remaining settings. */
  private static void answer(ServerSocket primary, String module, List<String> settings, String commands) {
    Map<String, String> replies = Map.of("REPLCONF", "+OK\r\n", "CONFIG", settings.getFirst(),
        "HELLO", encode("server redis version 8.8.0 name bf ver path bf.so " + module),
        "PSYNC", "+FULLRESYNC " + "0".repeat(40) + " 0\r\n$18\r\nREDIS0011\u00ff" + "\0".repeat(8) + commands);
    try (var link = primary.accept()) {
      Thread.ofVirtual().start(() -> answer(primary, module, List.of(settings.getLast()), commands));
      var in = new BufferedReader(new InputStreamReader(link.getInputStream(), StandardCharsets.ISO_8859_1));
      for (String line; (line = in.readLine()) != null;) {
        link.getOutputStream().write(replies.getOrDefault(line, "").getBytes(StandardCharsets.ISO_8859_1));
      }
    } catch (IOException e) {
      // the test has ended
    }
  }

  /** Redis passes on the commands as it got them, so they do not show what it has taken from its parameters. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aCopyHasTheFiltersThatThePrimaryCreatesFromItsParameters(boolean hasParameters) throws IOException {
    RawClient expected = startServer();
    if (hasParameters) expected.call("BF.RESERVE b 0.001 7 EXPANSION 3");
    if (hasParameters) expected.call("CF.RESERVE c 64 BUCKETSIZE 4 MAXITERATIONS 9 EXPANSION 2");
    expected.call("BF.MADD b" + items(200));
    expected.call("CF.INSERT c ITEMS" + items(200));
    RawClient replica = startServer();
    String info = follow(replica, "args", List.of(hasParameters ? SETTINGS : "*0\r\n"),
        encode("BF.MADD b" + items(200)) + encode("CF.INSERT c ITEMS" + items(200)));
    assertTrue(info.contains("master_link_status:up"), info);
    for (String dump : List.of("DUMP b", "DUMP c")) assertEquals(expected.call(dump), replica.call(dump), dump);
    replica.call("BF.ADD own a");
    assertEquals("*1\r\n:100\r\n", replica.call("BF.INFO own CAPACITY"), "clients get the defaults");
  }

  @ParameterizedTest
  @CsvSource({"changed, BF.ADD b a, down", "changed, CF.RESERVE c 100, down", "refused, BF.RESERVE b 0.1 9, down",
      "arguments, BF.ADD b a, down", "refused, BF.RESERVE b 0.1 9 EXPANSION 2, up",
      "changed, BF.RESERVE b 0.1 9 EXPANSION 2, up"})
  void aFilterFromParametersThatAreNotKnownEndsTheCopy(String parameters, String command, String link)
      throws IOException {
    List<String> settings = switch (parameters) {
      case "changed" -> List.of(SETTINGS, SETTINGS.replace("1e-3", "1e-4"));
      case "refused" -> List.of(REFUSED);
      default -> List.of("*0\r\n");
    };
    String info = follow(startServer(), parameters.equals("arguments") ? "args ERROR_RATE 0.1" : "args", settings,
        encode(command) + (link.equals("up") ? encode("BF.ADD b a") : ""));
    assertTrue(info.contains("master_link_status:" + link), info);
  }
}

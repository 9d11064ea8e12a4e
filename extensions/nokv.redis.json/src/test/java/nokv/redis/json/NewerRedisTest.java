package nokv.redis.json;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: where releases of Redis execute a command differently, a copy is exact or reports that it is not. Method: play
 * the primary, with the replies and streams that the sources of those releases give, and read the stream of a replica.
 */
@Tag("extended")
final class NewerRedisTest extends Servers {
  private static final String ID = "0".repeat(40);

  private ServerSocket listening;
  private RawClient replica;
  private Socket link;

  private static String encode(String... words) {
    var text = new StringBuilder("*" + words.length + "\r\n");
    for (String word : words) text.append('$').append(word.length()).append("\r\n").append(word).append("\r\n");
    return text.toString();
  }

  private void write(String text) throws IOException {
    link.getOutputStream().write(text.getBytes(ISO_8859_1));
  }

  /**
   * Answers the replica up to its PSYNC.
   *
   * @param server as HELLO replies it; "none" = HELLO is refused
   */
  private void accept(String server, String version, boolean full) throws IOException {
    if (listening == null) {
      listening = closeLater(new ServerSocket(0, 1, InetAddress.getLoopbackAddress()));
      listening.setSoTimeout(60_000);
      replica = start();
      replica.call("REPLICAOF 127.0.0.1 " + listening.getLocalPort());
    }
    link = closeLater(listening.accept());
    var in = new BufferedReader(new InputStreamReader(link.getInputStream(), ISO_8859_1));
    for (String line; !(line = in.readLine()).equals("PSYNC");) {
      if (line.equals("REPLCONF")) write("+OK\r\n");
      if (!line.equals("HELLO")) continue;
      write(server.equals("none")
          ? "-ERR unknown command 'HELLO'\r\n"
          : encode("server", server, "version", version, "modules").replace("*5", "*6")
              + "*1\r\n*4\r\n$3\r\nver\r\n:1\r\n$4\r\nargs\r\n*0\r\n");
    }
    String field = server.equals("valkey") ? "" : "\u00fa\011redis-ver" + (char) version.length() + version;
    String file = "REDIS0011" + field + "\u00ff" + "\0".repeat(8);
    write(full ? "+FULLRESYNC " + ID + " 0\r\n$" + file.length() + "\r\n" + file : "+CONTINUE\r\n");
  }

  /** Sends commands with bars between their words, and waits until they are applied. */
  private void execute(String... commands) throws IOException {
    for (String command : commands) write(encode(command.split("\\|")));
    String mark = "" + link.getPort() + commands[0].hashCode();
    write(encode("SET", "mark", mark));
    Await.result("the commands are applied", () -> send(replica, "GET", "mark"), mark::equals);
  }

  private boolean isUp() throws IOException {
    return replica.call("INFO replication").contains("master_link_status:up");
  }

  @ParameterizedTest
  @CsvSource({"redis,8.0.0,true", "redis,8.10.1,true", "none,8.2.1,true", "redis,7.4.2,false", "valkey,9.0.0,false"})
  void anEmptiedDocumentIsDeletedIfThePrimaryDeletesIt(String server, String version, boolean deletes)
      throws IOException {
    accept(server, version, true);
    execute("JSON.SET|o|$|{\"a\":1}", "PEXPIREAT|o|9000000000000", "JSON.DEL|o|$.a",
        "JSON.SET|a|$|[" + "1,".repeat(3000) + "1]", "JSON.FORGET|a|$[*]", "JSON.SET|inner|$|[[1]]",
        "JSON.DEL|inner|$[0][0]", "JSON.SET|popped|$|[1]", "JSON.ARRPOP|popped");
    if (deletes) execute("JSON.SET|o|$|2|NX");
    assertTrue(isUp());
    execute("JSON.DEL|popped|$[0]"); // no Redis sends this, because it deletes nothing
    assertEquals(deletes ? "*4 [2] $-1 [[[]]] [[]]" : "*4 [{}] [[]] [[[]]] [[]]",
        send(replica, "JSON.MGET", "o", "a", "inner", "popped", "$"));
    assertEquals(deletes ? ":-1" : ":9000000000000", send(replica, "PEXPIRETIME", "o"));
  }

  /** A failover to an upgraded server continues the stream without a snapshot. */
  @Test
  void theVersionIsThatOfThePresentPrimary() throws IOException {
    accept("redis", "7.4.2", true);
    execute("JSON.SET|k|$|[1]");
    link.close();
    accept("redis", "8.2.0", false);
    execute("JSON.DEL|k|$[0]");
    assertEquals(":0", send(replica, "EXISTS", "k"));
  }

  /** The first three are valid paths with another meaning before Redis 8.10. */
  @ParameterizedTest
  @ValueSource(strings = {"$[?(@ in [1])]", "$[?@ anyof ['a']]", "$[?(@.a~)]", "$[?(@.a in [1,2])]", "$[?(!@.a)]",
      "$[?(length(@) > 1)]", "$[?(@.a.length() > 1)]", "$[?(@ * 2 > 1)]", "$[?(@ == [1])]", "$[?(@ size 1)]"})
  void aPathOfRedis810EndsTheCopyWithItsReason(String path) throws IOException {
    accept("redis", "8.10.0", true);
    execute("JSON.SET|k|$|[1,{\"a\":{\"b\":1},\"in\":2,\"inner\":1,\"~\":1},2]",
        "JSON.DEL|k|$[?(@.in==2 && @inner)]['~']");
    assertTrue(isUp());
    execute("JSON.DEL|k|" + path);
    assertFalse(isUp());
    String info = replica.call("INFO replication");
    assertTrue(info.contains("the copy is incomplete since the primary sent JSON.DEL"), info);
  }

  /** With json-auto-create-deep-paths, the first three create {@code b}. */
  @ParameterizedTest
  @ValueSource(strings = {"JSON.SET|k|$.b.c|1", "JSON.MERGE|k|$.b.c|1", "JSON.MSET|k|$.a|2|k|$.b.c|1",
      "JSON.SET|k|$.a|2|NX", "JSON.NUMINCRBY|k|$.b|1", "JSON.ARRAPPEND|k|$.a|1", "JSON.DEL|k|$.b", "JSON.CLEAR|k|$.b"})
  void aWriteThatFindsNothingToChangeEndsTheCopy(String command) throws IOException {
    accept("redis", "8.12.0", true);
    execute("JSON.SET|k|$|{\"a\":1}", command);
    assertFalse(isUp());
    String info = replica.call("INFO replication");
    assertTrue(info.contains("the primary sent " + command.substring(0, command.indexOf('|'))), info);
  }

  @ParameterizedTest
  @CsvSource(delimiter = ';', value = {"8.4.0;[1.5,2.5];0.1;false", "8.8.0;[1000.5];0.25;false", "8.8.0;[1.5];1;true",
      "8.8.0;[1.5,19.99];0.1;true", "8.8.0;[1.5,null];0.1;true", "8.8.0;[1];70000;true", "8.2.0;[1.5];0.1;true"})
  void arithmeticThatThePrimaryMayHaveRoundedEndsTheCopy(String version, String array, String added, boolean exact)
      throws IOException {
    accept("redis", version, true);
    execute("JSON.SET|k|$|" + array, "JSON.NUMINCRBY|k|$[0]|" + added);
    assertEquals(exact, isUp());
  }

  @Test
  void theCopyOfAnOlderRedisWrapsAnIntegerAroundAsItsPrimaryDid() throws IOException {
    accept("redis", "8.2.0", true);
    execute("JSON.SET|k|$|9223372036854775807", "JSON.NUMINCRBY|k|$|1");
    assertTrue(isUp() && replica.call("JSON.GET k").contains("-9223372036854775808"));
  }

  @Test
  void writesThatRedisSendsAlthoughTheyChangeNothingAreNoLoss() throws IOException {
    accept("redis", "8.10.0", true);
    execute("JSON.SET|k|$|{\"a\":1,\"e\":[],\"s\":\"\"}", "JSON.SET|k|$.a|1", "JSON.MSET|k|$.b.c|1",
        "JSON.NUMINCRBY|k|$.a|0", "JSON.ARRPOP|k|$.e", "JSON.ARRTRIM|k|$.e|0|1", "JSON.STRAPPEND|k|$.s|\"\"",
        "JSON.MERGE|k|$|{}", "JSON.MERGE|k|$|{\"x\":null}", "JSON.MERGE|k|$.a|1", "JSON.MERGE|k|$.x|null");
    assertTrue(isUp(), replica.call("INFO replication"));
  }

  @Test
  void aReplicaGetsTheResultOfACommandThatSomeRedisExecutesDifferently() throws IOException {
    RawClient primary = start();
    RawClient stream = connect(primary);
    stream.send(encode("PSYNC", "?", "-1"));
    var in = new BufferedReader(new InputStreamReader(stream.socket().getInputStream(), ISO_8859_1));
    String header;
    do {
      header = in.readLine();
    } while (!header.startsWith("$"));
    for (int left = Integer.parseInt(header.substring(1)); left > 0; left--) in.read();
    for (String line : List.of("[1]|JSON.DEL|$[0]|JSON.SET", "[1,2]|JSON.DEL|$[0]|JSON.DEL",
        "[1000.5]|JSON.NUMINCRBY|$[0]|0.1|JSON.SET", "[1.5,2.5]|JSON.NUMMULTBY|$[*]|0.1|RESTORE",
        "[1]|JSON.NUMINCRBY|$[0]|1|JSON.NUMINCRBY", "{\"a\":1.5}|JSON.NUMINCRBY|.a|1|JSON.NUMINCRBY",
        "9223372036854775806|JSON.NUMINCRBY|$|1|JSON.SET", "{\"a~\":1}|JSON.SET|$.a~|2|RESTORE",
        "{\"a~\":1}|JSON.MSET|$.a~|2|RESTORE", "{\"a~\":1}|JSON.SET|$['a~']|2|JSON.SET")) {
      String[] parts = line.split("\\|");
      send(primary, "JSON.SET", "k", "$", parts[0]);
      var words = new ArrayList<>(List.of(parts[1], "k"));
      words.addAll(List.of(parts).subList(2, parts.length - 1));
      send(primary, "SET", "before", "");
      send(primary, words.toArray(String[]::new));
      while (!in.readLine().equals("before"));
      String sent;
      do {
        sent = in.readLine();
      } while (!sent.startsWith("JSON.") && !sent.equals("RESTORE"));
      assertEquals(parts[parts.length - 1], sent, line);
    }
  }
}

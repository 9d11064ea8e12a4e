package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.util.SafeEncoder;

/**
 * Goal: no number in a request stops other clients, or meets a defect. Method: each argument of each command, and each
 * numeric parameter of CONFIG SET, gets the edges of all number types. A second client writes and reads after each.
 */
@Tag("extended")
final class ExtremeNumbersIT {
  private static final List<String> EXTREMES = List.of("0", "-1", "2147483647", "2147483648", "-2147483648",
      "4294967296", "9999999999", "9007199254740991", "9223372036854775", "4611686018427387903",
      "9223372036854775807", "-9223372036854775808", "18446744073709551615", "1e308", "-inf", "4.9e-324");
  /** These are meant to stop other clients, or they connect to other servers. */
  private static final Pattern LEFT_OUT = Pattern.compile(
      "shutdown|failover|replicaof|slaveof|migrate|psync|client\\|(kill|pause)|acl\\|(set|del)user|config\\|set");
  /** Their syntax is not in COMMAND DOCS, or they need more state than one key. */
  private static final List<String> FURTHER_CALLS = List.of("XREADGROUP GROUP g b BLOCK @ CLAIM @ STREAMS k >",
      "XREAD BLOCK @ STREAMS k @-@", "XADD k @-@ a 1", "XADD k @-* a 1", "XSETID k @-@", "WAIT 9 @", "WAITAOF 0 9 @",
      "REPLCONF listening-port @", "CLIENT UNBLOCK @", "BITFIELD b SET i64 #@ 1",
      "EVAL \"return redis.call('blpop', 'none', ARGV[1])\" 0 @", "EVAL \"return tonumber(ARGV[1])\" 0 @");

  @TempDir
  Path directory;
  private int port;
  private RawClient other;
  private int checks;

  @Test
  void aNodeServesOthersAfterEveryExtremeNumber() throws IOException {
    try (var node = ServerProcess.start(ServerProcess.DISTRIBUTION, Map.of("NOKV_OPTS", "-Xmx256m"), directory,
        "-Dengine.sync=none")) {
      tryAll(node.port("resp"), type -> true);
      assertNoDefect(node);
    }
  }

  @Test
  void aClusterServesOthersAfterEveryExtremeNumber() throws Exception {
    try (var machines = new TestCluster(directory, TestCluster.REPLICAS, false, List.of())) {
      machines.startAll();
      tryAll(machines.gatewayPort(), type -> type.matches("integer|double|unix-time"));
      for (String name : machines.processNames) assertNoDefect(machines.server(name));
    }
  }

  private static void assertNoDefect(ServerProcess server) {
    assertFalse(server.log().contains("\tat "), server::log);
  }

  private void tryAll(int port, Predicate<String> types) throws IOException {
    this.port = port;
    try (var second = new RawClient(new InetSocketAddress(port)); var jedis = new Jedis("127.0.0.1", port)) {
      other = second;
      Await.until("writes succeed", () -> other.call("SET other 0").startsWith("+"));
      // The timers of expiry events take the numbers, too.
      assertEquals("+OK\r\n", other.call("CONFIG SET notify-keyspace-events KEA"));
      var commands = new TreeMap<String, ExtremeForms>();
      addCommands(SafeEncoder.encodeObject(jedis.sendCommand(Protocol.Command.COMMAND, "DOCS")), commands);
      for (var command : commands.entrySet()) {
        if (LEFT_OUT.matcher(command.getKey()).matches()) continue;
        // A command blocks only without its data.
        List<String> data = command.getKey().matches("b[lrz].*") ? List.of() : command.getValue().data();
        for (String call : command.getValue().calls(types)) tryExtremes(data, call);
      }
      for (String call : FURTHER_CALLS) tryExtremes(commands.get("xadd").data(), call);
      tryParameters(jedis.configGet("*"));
      tryPauses();
      assertTrue(checks > 4000, checks + " calls");
    }
  }

  private static void addCommands(Object docs, Map<String, ExtremeForms> commands) {
    ExtremeForms.map(docs).forEach((name, reply) -> {
      Map<String, Object> fields = ExtremeForms.map(reply);
      commands.put(name, new ExtremeForms(name, fields));
      addCommands(fields.getOrDefault("subcommands", List.of()), commands);
    });
  }

  private void tryExtremes(List<String> data, String form) throws IOException {
    for (String number : EXTREMES) {
      String call = form.replace(ExtremeForms.EXTREME, number);
      var before = new ArrayList<>(List.of("DEL k"));
      before.addAll(data);
      other.pipeline(before.size(), before::get);
      try (var client = new RawClient(new InetSocketAddress(port))) {
        client.send(call + "\r\n");
        if (call.matches("(?i)(b[lrz]|xread|wait).*") && blocks(client)) checkOther(call);
        else checkReply(call, client.reply());
      } catch (IOException e) {
        throw new AssertionError(call + " got no reply", e);
      }
      checkOther(call);
    }
  }

  /** Waits until the client has a reply or is blocked. */
  private boolean blocks(RawClient client) throws IOException {
    var input = client.socket().getInputStream();
    Await.until("a reply or a blocked client", () -> input.available() > 0 || other.info("blocked_clients") > 0);
    return input.available() == 0;
  }

  private static void checkReply(String call, String reply) {
    assertFalse(reply.isEmpty() || reply.contains("internal error") || reply.contains("Exception"),
        call + " got " + reply);
  }

  private void checkOther(String after) {
    String value = Integer.toString(++checks);
    try {
      assertEquals(List.of("+OK\r\n", "$" + value.length() + "\r\n" + value + "\r\n"),
          other.pipeline(2, i -> i == 0 ? "SET other " + value : "GET other"), "after " + after);
    } catch (IOException e) {
      throw new AssertionError("another client got no reply after " + after, e);
    }
  }

  /** A limit may refuse the write of another client, or end its connection. Its old value must undo that. */
  private void tryParameters(Map<String, String> parameters) throws IOException {
    for (var parameter : new TreeMap<>(parameters).entrySet()) {
      if (!parameter.getValue().matches("-?\\d+")) continue;
      for (String number : EXTREMES) {
        String set = "CONFIG SET " + parameter.getKey() + " ";
        for (String call : List.of(set + number, "XADD s * a 1", "EVAL return(1) 0", set + parameter.getValue())) {
          checkReply(set + number + ", then " + call, other.call(call));
        }
        checkOther(set + number);
      }
    }
  }

  private void tryPauses() throws IOException {
    for (String number : EXTREMES) {
      for (String call : List.of("CLIENT PAUSE " + number + " WRITE", "CLIENT UNPAUSE")) {
        checkReply(call, other.call(call));
      }
      checkOther("CLIENT PAUSE " + number);
    }
  }
}

package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a refused request leaves nothing behind. Method: each kind of refusal is repeated with ever new keys, and the
 * live heap of the server is measured before and after.
 */
@Tag("extended")
final class RefusalsIT {
  private static final String NO_RESERVE = "[{ op = allocate, path = RESERVE, action = full }]";
  private static final int REPEATS = 100_000;
  private static final int TOGETHER = 50;

  /**
   * @param requests separated by semicolons; each # is the number of the repetition
   * @param reply begins the last reply
   */
  private record Refusal(String requests, String reply) {}

  private static final List<Refusal> OF_COMMANDS = List.of(
      new Refusal("WATCH k#;MULTI;SET k#;EXEC", "-EXECABORT"),
      new Refusal("WATCH k#;MULTI;SET k# v;DISCARD;EXEC", "-ERR EXEC without"),
      new Refusal("HSET text f# v", "-WRONGTYPE"),
      new Refusal("BLMOVE text k# LEFT LEFT 0", "-WRONGTYPE"),
      new Refusal("EVALSHA # 1 k#", "-NOSCRIPT"),
      new Refusal("EVAL \"redis.call('get', KEYS[1]) error(KEYS[1])\" 1 k#", "-ERR"),
      new Refusal("AUTH user# password", "-WRONGPASS"));
  private static final List<Refusal> OF_MAXMEMORY = List.of(
      new Refusal("SET k# v", "-OOM"),
      new Refusal("WATCH k#;MULTI;SET k# v;EXEC", "-EXECABORT"),
      new Refusal("EVAL \"redis.call('set', KEYS[1], 1)\" 1 k#", "-OOM"));
  private static final List<Refusal> OF_COMMITS = List.of(
      new Refusal("SET k# v EX 1000", "-MISCONF"),
      new Refusal("WATCH k#;MULTI;SET k# v;EXEC", "-MISCONF"),
      new Refusal("XADD k# * f v", "-MISCONF"),
      new Refusal("EVAL \"redis.call('publish', KEYS[1], 1) redis.call('sadd', KEYS[1], 1)\" 1 k#", "-MISCONF"));

  @TempDir
  Path directory;

  @Test
  void aNodeKeepsNothingOfRefusedRequests() throws Exception {
    try (var node = startNode(); var client = new RawClient(new InetSocketAddress(node.port("resp")))) {
      refuseCommands(client, REPEATS);
      // A store needs some megabytes to have a reserve.
      for (int i = 0; i < 100; i++) client.call("SET ballast" + i + " " + Integer.toString(i).repeat(50_000));
      assertEquals(0, node.terminate());
    }
    spendReserve(directory);
    try (var node = startNode("-Dplugins.vfs=fault", "-Dfault.rules=" + NO_RESERVE);
        var client = new RawClient(new InetSocketAddress(node.port("resp")))) {
      client.call("CONFIG SET notify-keyspace-events KEA");
      for (Refusal each : OF_COMMITS) repeat(each, client, REPEATS);
      assertEquals("$1\r\nv\r\n", client.call("GET text"));
    }
  }

  /** Leaves a stopped store as a full disk does, if its reserve cannot be allocated again. */
  static void spendReserve(Path directory) throws IOException {
    Files.write(directory.resolve("RESERVE"), new byte[0]);
  }

  private ServerProcess startNode(String... options) throws IOException {
    return ServerProcess.start(ServerProcess.DISTRIBUTION, Map.of("NOKV_OPTS", "-Xmx64m"), directory, options);
  }

  @Test
  void aPrimaryKeepsNothingOfRefusedRequests() throws Exception {
    try (var machines = new TestCluster(directory, TestCluster.REPLICAS, false, List.of())) {
      machines.startAll();
      try (var client = new RawClient(new InetSocketAddress(machines.gatewayPort()))) {
        refuseCommands(client, LongRun.choose(REPEATS / 10, REPEATS));
      }
    }
  }

  private static void refuseCommands(RawClient client, int repeats) throws Exception {
    Await.until("writes succeed", () -> client.call("SET text v").startsWith("+"));
    client.call("CONFIG SET notify-keyspace-events KEA");
    for (Refusal each : OF_COMMANDS) repeat(each, client, repeats);
    client.call("CONFIG SET maxmemory 1");
    Await.until("maxmemory takes effect", () -> client.call("SET text v").startsWith("-OOM"));
    for (Refusal each : OF_MAXMEMORY) repeat(each, client, repeats);
    assertEquals("+OK\r\n", client.call("CONFIG SET maxmemory 0"));
  }

  private static void repeat(Refusal refusal, RawClient client, int repeats) throws Exception {
    LiveHeap.assertNoLeak(refusal.toString(), client.info("process_id"), repeats,
        (from, to) -> send(refusal, client, from, to));
  }

  private static void send(Refusal refusal, RawClient client, int from, int to) throws IOException {
    List<String> forms = List.of(refusal.requests.split(";"));
    for (int first = from; first < to; first += TOGETHER) {
      var requests = new ArrayList<String>();
      for (int i = first; i < first + TOGETHER; i++) {
        for (String form : forms) requests.add(form.replace("#", Integer.toString(i)));
      }
      String last = client.pipeline(requests.size(), requests::get).getLast();
      assertTrue(last.startsWith(refusal.reply), refusal + " got " + last);
    }
  }
}

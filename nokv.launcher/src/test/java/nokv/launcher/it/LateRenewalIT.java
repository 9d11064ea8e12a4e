package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: a renewal brings back nothing that a client has seen as expired. Method: scripts that commit late. */
@Tag("extended")
final class LateRenewalIT {
  private static final String NIL = "$-1\r\n";
  private static final String LONG_VALUE = "v".repeat(5000);

  private record Case(String write, String renewal, String read) {}

  private static final List<Case> CASES = List.of(new Case("SET a v PX 500", "'persist', 'a'", "GET a"),
      new Case("SET b 1 PX 500", "'incr', 'b') redis.call('expire', 'b', 99", "GET b"),
      new Case("SET c v PX 500", "'set', 'c', 'w', 'xx', 'ex', 99", "GET c"),
      new Case("HSETEX small PX 500 FIELDS 1 f v", "'hpersist', 'small', 'fields', 1, 'f'", "HGET small f"),
      new Case("HSETEX large PX 500 FIELDS 1 f v", "'hexpire', 'large', 99, 'fields', 1, 'f'", "HGET large f"));

  @TempDir
  Path directory;

  private static String lateScript(String call, double seconds) {
    return "EVAL \"redis.call(" + call + ") local t = os.clock() while os.clock() - t < " + seconds + " do end\" 0";
  }

  @Test
  void whatAClientOfANodeHasSeenAsExpiredStaysExpired() throws IOException {
    try (var node = ServerProcess.start(ServerProcess.DISTRIBUTION, Map.of(), directory)) {
      renewLate(node.port("resp"));
    }
  }

  @Test
  void whatAClientOfAClusterHasSeenAsExpiredStaysExpired() throws Exception {
    try (var machines = new TestCluster(directory, TestCluster.REPLICAS, false, List.of())) {
      machines.startAll();
      renewLate(machines.gatewayPort());
    }
  }

  private static void renewLate(int port) throws IOException {
    var address = new InetSocketAddress(port);
    try (var writer = new RawClient(address); var reader = new RawClient(address)) {
      writer.call("HSET small g v");
      writer.call("HSET large g " + LONG_VALUE);
      for (Case each : CASES) {
        writer.call(each.write);
        writer.send(lateScript(each.renewal, 1.5) + "\r\n");
        Await.until("the expiry", () -> reader.call(each.read).equals(NIL));
        assertEquals(NIL, writer.reply());
        // INCR of the expired key begins a new counter.
        assertEquals(each.read.equals("GET b") ? "$1\r\n1\r\n" : NIL, reader.call(each.read), each.write);
      }
      renewsWhatItHasSetItself(writer);
      readsAFieldAndTheTimeTogether(writer, reader);
    }
  }

  private static void renewsWhatItHasSetItself(RawClient client) throws IOException {
    assertEquals(NIL, client.call(lateScript("'set', 'own', 'v', 'px', 1) redis.call('persist', 'own'", 0.05)));
    assertNotEquals(NIL, client.call("GET own"));
    assertEquals(NIL, client.call(lateScript(
        "'hsetex', 'small', 'px', 1, 'fields', 1, 'f', 'v') redis.call('hpersist', 'small', 'fields', 1, 'f'", 0.05)));
    assertNotEquals(NIL, client.call("HGET small f"));
  }

  private static void readsAFieldAndTheTimeTogether(RawClient writer, RawClient reader) throws IOException {
    for (int i = 0; i < 300; i++) {
      writer.call("HSETEX small PX " + (1 + i % 30) + " FIELDS 1 f v");
      writer.send("HPERSIST small FIELDS 1 f\r\n");
      boolean gone = false;
      for (int read = 0; read < 3; read++) gone |= reader.call("HGET small f").equals(NIL);
      String renewed = writer.reply();
      if (gone) assertEquals("*1\r\n:-2\r\n", renewed);
    }
  }
}

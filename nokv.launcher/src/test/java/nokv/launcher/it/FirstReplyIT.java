package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/**
 * Goal: a node that has answered a client behaves as a started one. Method: polls the Redis port, as scripts do,
 * instead of waiting for the "ready" line.
 */
@Tag("extended")
final class FirstReplyIT {
  private final int port = FreePorts.free();
  private final int adminPort = FreePorts.free();
  @TempDir
  Path directory;
  private Process server;

  @BeforeEach
  void startAndWrite() throws IOException {
    var arguments = List.of("serve", "--workdir", directory.resolve("data").toString(),
        "-Dresp.listen_addr=127.0.0.1:" + port, "-Dmetrics.listen_addr=127.0.0.1:" + adminPort);
    server = ServerProcess.process(ServerProcess.DISTRIBUTION, Map.of(), arguments).redirectErrorStream(true)
        .redirectOutput(directory.resolve("log").toFile()).start();
    Await.until("the node takes a write", this::write);
  }

  private boolean write() throws IOException {
    try (var client = new RawClient(new InetSocketAddress("127.0.0.1", port))) {
      return client.call("SET city Bern").startsWith("+OK");
    } catch (ConnectException e) {
      return false;
    }
  }

  @AfterEach
  void kill() throws InterruptedException {
    server.destroyForcibly().waitFor();
  }

  @Test
  void theNodeIsHealthy() throws IOException {
    var request = (HttpURLConnection) URI.create("http://127.0.0.1:" + adminPort + "/health").toURL().openConnection();
    assertEquals(200, request.getResponseCode());
  }

  @Test
  void sigtermStopsTheNodeInOrder() throws Exception {
    server.destroy();
    assertEquals(0, server.waitFor());
    String log = Files.readString(directory.resolve("log"));
    assertTrue(log.contains("nokv: stopped") && !log.contains("Exception"), log);
    try (var restarted = ServerProcess.start(directory.resolve("data"));
        Jedis client = RedisClients.connect(restarted)) {
      assertEquals("Bern", client.get("city"));
    }
  }
}

package nokv.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.api.ConfigException;
import nokv.api.ReadOnlyException;
import nokv.spi.Clock;
import nokv.spi.NodeConfig;
import nokv.spi.Oracle;
import nokv.spi.PluginRegistry;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class AdminEndpointTest {
  private final MetricRegistry registry = new MetricRegistry();
  private final AdminEndpoint endpoint = open("127.0.0.1:0");

  private AdminEndpoint open(String address) {
    return AdminEndpoint.open(NodeConfig.embedded("data").with("metrics", "listen_addr", address), registry,
        PluginRegistry.installed(), Clock.SYSTEM);
  }

  @AfterEach
  void close() {
    endpoint.close();
  }

  private String ask(String method, String page) throws IOException {
    var connection = (HttpURLConnection) URI.create("http://" + endpoint.address() + page).toURL().openConnection();
    connection.setRequestMethod(method);
    int status = connection.getResponseCode();
    try (var body = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
      return status + " " + (body == null ? "" : new String(body.readAllBytes(), StandardCharsets.UTF_8));
    }
  }

  @Test
  void healthReportsStartingThenOkThenTheFailure() throws IOException {
    assertEquals("503 {\n  \"status\": \"starting\"\n}\n", ask("GET", "/health"));
    assertEquals("503 starting\n", ask("GET", "/stats"));
    endpoint.markOpen(() -> Map.of("wal", Map.of("syncs", 7)), () -> {});
    assertEquals("200 {\n  \"status\": \"ok\"\n}\n", ask("GET", "/health"));
    assertEquals("200 {\n  \"wal\": {\n    \"syncs\": 7\n  }\n}\n", ask("GET", "/stats"));
    endpoint.markOpen(() -> Map.of("resp", Map.of("warning", "look here")), () -> {});
    assertEquals("200 {\n  \"status\": \"ok\",\n  \"warning\": \"look here\"\n}\n", ask("GET", "/health"));
    endpoint.markOpen(Map::of, () -> {
      throw new ReadOnlyException("a sync failed", new IOException("disk"));
    });
    assertEquals("503 {\n  \"status\": \"failed\",\n  \"cause\": \"a sync failed\"\n}\n", ask("GET", "/health"));
  }

  @Test
  void processesWithAnOracleReturnTimestampsInBatches() throws IOException {
    assertTrue(ask("GET", "/tso").startsWith("503 "));
    endpoint.enableTimestamps(new Oracle() {
      private long last;

      @Override
      public long tryNext() {
        return ++last;
      }

      @Override
      public CompletionStage<Long> next() {
        return CompletableFuture.completedFuture(tryNext());
      }

      @Override
      public Map<String, Object> stats() {
        return Map.of();
      }

      @Override
      public void close() {}
    });
    assertEquals("200{timestamps:[1]}", ask("GET", "/tso").replaceAll("[\\s\"]", ""));
    assertEquals("200{timestamps:[2,3,4]}", ask("GET", "/tso?batch=3").replaceAll("[\\s\"]", ""));
    for (String query : new String[] {"batch=0", "batch=10001", "batch=x", "n=1"}) {
      assertTrue(ask("GET", "/tso?" + query).startsWith("400 "), query);
    }
  }

  @Test
  void metricsAreThereFromTheStart() throws IOException {
    registry.counter("wal.syncs").inc();
    assertTrue(ask("GET", "/metrics").contains("nokv_wal_syncs 1\n"));
    assertEquals("200 ", ask("HEAD", "/metrics"));
  }

  /** Every name in quotes that looks like a file is one: a link of the page, or a module that a script imports. */
  @Test
  void thePageHasAllItsFiles() throws IOException {
    var names = new ArrayDeque<>(List.of("/"));
    var seen = new HashSet<String>();
    for (String name; (name = names.poll()) != null;) {
      if (!seen.add(name)) continue;
      String file = ask("GET", name);
      assertTrue(file.startsWith("200 "), name + ": " + file);
      Matcher links = Pattern.compile("['\"](?:\\./|page/)([\\w-]+\\.\\w+)['\"]").matcher(file);
      while (links.find()) names.add("/page/" + links.group(1));
    }
    assertTrue(seen.size() > 10, seen.toString());
  }

  @Test
  void otherRequestsAreRejected() throws IOException {
    assertTrue(ask("GET", "/secret").startsWith("404 "));
    assertTrue(ask("GET", "/health/x").startsWith("404 "));
    assertTrue(ask("GET", "/data/feeds").startsWith("503 the node is starting"));
    assertTrue(ask("DELETE", "/stats").startsWith("405 "));
  }

  @Test
  void failingStatsReturnAnErrorAndTheEndpointSurvives() throws IOException {
    endpoint.markOpen(() -> {
      throw new IllegalStateException("closed");
    }, () -> {});
    assertEquals("500 closed\n", ask("GET", "/stats"));
    assertTrue(ask("GET", "/metrics").startsWith("200 "));
  }

  @Test
  void aNodeThatRejectsWritesIsNotHealthy() throws IOException {
    endpoint.markOpen(() -> Map.of("lsm", Map.of("read_only", true)), () -> {});
    assertTrue(ask("GET", "/health").startsWith("503 {\n  \"status\": \"read-only\""));
  }

  @Test
  void aBusyAddressIsReportedWithItsKey() {
    var thrown = assertThrows(ConfigException.class, () -> open(endpoint.address()));
    assertTrue(thrown.getMessage().startsWith("options: metrics.listen_addr " + endpoint.address()
        + " is not available (Address already in use)"), thrown.getMessage());
  }

  /** Half requests, a TLS hello, silence, a probe of the node that hangs: more of each than a machine has threads. */
  @Test
  void noClientKeepsOthersWaiting() throws Exception {
    var hangs = new CountDownLatch(1);
    var probing = new Semaphore(0);
    endpoint.markOpen(Map::of, () -> {
      probing.release();
      try {
        hangs.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    });
    var clients = new ArrayList<Socket>();
    var server = URI.create("http://" + endpoint.address());
    byte[] hello = {0x16, 3, 1, 2, 0, 1, 0, 1, (byte) 0xfc, 3, 3};
    try {
      for (int i = 0; i < 30; i++) {
        for (byte[] sent : new byte[][] {"GET /metrics HTT".getBytes(),
            "GET /metrics HTTP/1.1\r\nHost: x\r\n".getBytes(),
            "POST /checkpoint HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nab".getBytes(), hello, {}}) {
          var client = new Socket(server.getHost(), server.getPort());
          client.getOutputStream().write(sent);
          clients.add(client);
        }
      }
      for (int i = 0; i < 8; i++) {
        var client = new Socket(server.getHost(), server.getPort());
        client.getOutputStream().write("GET /health HTTP/1.1\r\nHost: x\r\n\r\n".getBytes());
        clients.add(client);
      }
      probing.acquire(8);
      assertTimeoutPreemptively(Duration.ofSeconds(30), () -> {
        assertTrue(ask("GET", "/metrics").startsWith("200 "));
        assertTrue(ask("GET", "/stats").startsWith("200 "));
      });
      Socket half = clients.getFirst();
      half.setSoTimeout(20_000);
      assertEquals(-1, half.getInputStream().read(), "half a request is closed in the end");
    } finally {
      hangs.countDown();
      for (Socket client : clients) client.close();
    }
  }

  @Test
  void anIpv6AddressIsWrittenInBrackets() {
    assertEquals("[0:0:0:0:0:0:0:1]:6380", AdminEndpoint.formatAddress(new InetSocketAddress("::1", 6380)));
  }
}

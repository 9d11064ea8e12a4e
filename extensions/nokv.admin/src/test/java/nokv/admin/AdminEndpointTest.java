package nokv.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.api.ConfigException;
import nokv.api.NoKV;
import nokv.service.Health;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class AdminEndpointTest {
  private volatile Supplier<Health> health = () -> Health.OK;
  private volatile Map<String, Object> stats = Map.of();
  private final TestNode endpoint = TestNode.with(new TestNode.Idle() {
    @Override
    public Map<String, Object> stats() {
      return stats;
    }

    @Override
    public Health health() {
      return health.get();
    }
  });

  @AfterEach
  void close() {
    endpoint.close();
  }

  private String ask(String method, String page) {
    return endpoint.ask(method, page);
  }

  @Test
  void untilTheNodeIsReadyOnlyItsStateAndItsMetricsAreThere() {
    try (var node = new TestNode()) {
      node.host.openNode(List.of(), store -> {
        assertEquals("503 { \"status\": \"starting\" }", node.ask("GET", "/health"));
        assertEquals("200 503", node.ask("HEAD", "/livez") + " " + node.ask("HEAD", "/readyz"));
        assertEquals("503 starting", node.ask("GET", "/stats"));
        assertTrue(node.ask("GET", "/data/feeds").startsWith("503 the node is starting"));
        assertTrue(node.ask("GET", "/metrics").contains("nokv_wal_syncs_total "));
      });
      assertEquals("200 { \"feeds\": [] }", node.ask("GET", "/data/feeds"));
      assertEquals("200", node.ask("HEAD", "/metrics"));
    }
  }

  @Test
  void healthHasTheWarningOrTheFailureOfAService() {
    assertEquals("200 { \"status\": \"ok\" }", ask("GET", "/health"));
    health = () -> Health.warning("look here");
    assertEquals("200 { \"status\": \"ok\", \"warning\": \"look here\" }", ask("GET", "/health"));
    health = () -> {
      throw new IllegalStateException("broken");
    };
    assertEquals("503 { \"status\": \"failed\", \"cause\": \"broken\" }", ask("GET", "/health"));
  }

  private String probes() {
    return ask("HEAD", "/livez") + " " + ask("HEAD", "/readyz") + " " + ask("HEAD", "/health");
  }

  @Test
  void livenessFailsOnlyIfARestartHelpsAndReadinessUntilTheStoreHasCaughtUp() {
    assertEquals("200 200 200", probes());
    stats = Map.of("catching_up", true);
    assertEquals("200 503 200", probes());
    stats = Map.of("unwritable", "the disk is full");
    assertEquals("200 200 503", probes());
    stats = Map.of("read_only", true);
    assertEquals("503 503 503", probes());
    stats = Map.of();
    health = () -> Health.failed("no majority");
    assertEquals("200 503 503", probes());
  }

  @Test
  void healthSaysHowManyStoresMayFail() {
    endpoint.host.node().environment().metrics().registerGauge("cluster.stores_may_fail", () -> 1);
    assertEquals("200 { \"status\": \"ok\", \"stores_may_fail\": 1 }", ask("GET", "/health"));
  }

  @Test
  void timestampsComeInBatches() {
    assertTrue(ask("GET", "/tso").matches("200 . \"timestamps\": . \\d+ . ."));
    assertTrue(ask("GET", "/tso?batch=3").matches("200 . \"timestamps\": . \\d+, \\d+, \\d+ . ."));
    for (String query : new String[] {"batch=0", "batch=10001", "batch=x", "n=1"}) {
      assertTrue(ask("GET", "/tso?" + query).startsWith("400 "), query);
    }
  }

  @Test
  void theReferenceHasEveryRoute() throws IOException {
    String page = Files.readString(Path.of("../../docs/reference/http.md"));
    Pattern.compile("\"(\\w+ /(?!page/|commands/)[^\"]+)\"").matcher(ask("GET", "/routes")).results().forEach(
        route -> assertTrue(Pattern.compile("`" + route.group(1) + "[?`]").matcher(page).find(), route.group()));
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
    assertTrue(ask("DELETE", "/stats").startsWith("405 "));
  }

  @Test
  void aBusyAddressIsReportedWithItsKey() {
    var thrown = assertThrows(ConfigException.class,
        () -> NoKV.options().vfs("mem").services("admin").set("metrics.listen_addr", endpoint.address()).open());
    assertTrue(thrown.getMessage().startsWith("options: metrics.listen_addr " + endpoint.address()
        + " is not available (Address already in use)"), thrown.getMessage());
  }

  /** Half requests, a TLS hello, silence, a probe of the node that hangs: more of each than a machine has threads. */
  @Test
  void noClientKeepsOthersWaiting() throws Exception {
    var hangs = new CountDownLatch(1);
    var probing = new Semaphore(0);
    health = () -> {
      probing.release();
      try {
        hangs.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      return Health.OK;
    };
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

package nokv.admin;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminStore;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute;
import nokv.service.AdminRoute.Access;
import nokv.service.Panel;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.service.ServiceProvider.Stage;
import nokv.service.host.ServiceHost;
import nokv.spi.ForwardingKvStore;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What services get from their host and from the admin endpoint. */
final class HostedServicesTest {
  private final List<String> steps = new ArrayList<>();

  private TestNode.Of noting(String name, Stage stage) {
    return new TestNode.Of(name, stage, context -> {
      steps.add("open " + name);
      if (name.equals("broken")) throw new NoKVException("cannot open");
      return new Service() {
        @Override
        public void started() {
          steps.add("started " + name);
        }

        @Override
        public void stopping() {
          steps.add("stopping " + name);
        }

        @Override
        public void close() {
          if (stage != Stage.PROCESS) context.store().get(new byte[] {1});
          steps.add("close " + name);
          if (name.equals("d")) throw new IllegalStateException("cannot close");
        }
      };
    });
  }

  @Test
  void aServerRunsServicesWithAPriorityUnnamedAndHighestFirst() {
    record Ranked(String name, int priority) implements ServiceProvider {
      @Override
      public Service open(ServiceContext context) {
        return new TestNode.Idle() {};
      }
    }
    try (var node = new TestNode(new Ranked("plain", 0), new Ranked("low", 1), new Ranked("top", 9)).open()) {
      assertEquals(List.of("admin", "top", "low", "plain"), List.copyOf(node.host.services().keySet()));
      assertEquals(List.of("admin", "low", "metrics", "top"),
          ServiceHost.servicesOfServer(node.host.node().config(), node.host.node().plugins()));
    }
  }

  @Test
  void servicesOpenByStageThenAsListedAndAllCloseInReverseOrder() {
    var node = new TestNode(noting("d", Stage.CLIENT), noting("c", Stage.CLIENT), noting("b", Stage.STORE),
        noting("a", Stage.PROCESS)).open();
    assertTrue(assertThrows(NoKVException.class, node::close).getMessage().endsWith("cannot close"));
    assertEquals("open a, open b, open d, open c, started a, started b, started d, started c, stopping c, stopping d, "
        + "stopping b, stopping a, close c, close d, close b, close a", String.join(", ", steps));
    assertThrows(UncheckedIOException.class, () -> node.ask("GET", "/health"));
  }

  @Test
  void aServiceThatCannotOpenEndsTheStart() {
    try (
        var node = new TestNode(noting("a", Stage.CLIENT), noting("broken", Stage.CLIENT), noting("b", Stage.CLIENT))) {
      assertThrows(NoKVException.class, node::open);
    }
    assertEquals(List.of("open a", "open broken", "close a"), steps);
  }

  /** Returns a service that runs an action when the frontends are open, and the host is not ready yet. */
  private static TestNode.Of atTheEndOfTheStart(Runnable action) {
    return new TestNode.Of("job", Stage.CLIENT, context -> new TestNode.Idle() {
      @Override
      public void started() {
        action.run();
      }
    });
  }

  @ParameterizedTest
  @ValueSource(strings = {"/health", "/readyz", "/stats"})
  void aRequestWaitsForTheEndOfTheStartOnceTheFrontendsAreOpen(String page) {
    var open = new CompletableFuture<Void>();
    try (var node = new TestNode(atTheEndOfTheStart(() -> {
      open.complete(null);
      LockSupport.parkNanos(Duration.ofMillis(300).toNanos());
    }))) {
      CompletableFuture<String> answer = open.thenApplyAsync(_ -> node.ask("GET", page));
      node.open();
      assertTrue(answer.join().startsWith("200"), answer.join());
    }
  }

  @Test
  void noPathIsUnknownBeforeTheStartHasEnded() {
    try (var node = new TestNode()) {
      node.host.openStore(List.of());
      for (String page : List.of("/checkpoints", "/checkpoint/delete?name=a", "/of-a-service")) {
        assertTrue(node.ask("POST", page, "{}").startsWith("503"), page);
      }
      assertTrue(node.open().ask("GET", "/of-a-service").startsWith("404"));
    }
  }

  @Test
  void aStartThatHangsIsReported() {
    var open = new CompletableFuture<Void>();
    var answered = new CompletableFuture<Void>();
    try (var node = new TestNode(atTheEndOfTheStart(() -> {
      open.complete(null);
      answered.join();
    }))) {
      CompletableFuture<String> answer = open.thenApplyAsync(_ -> node.ask("GET", "/health"))
          .whenComplete((_, _) -> answered.complete(null));
      node.open();
      assertEquals("503 { \"status\": \"starting\" }", answer.join());
    }
  }

  private TestNode.Of wrapping(String name) {
    return new TestNode.Of(name, Stage.CLIENT, context -> new TestNode.Idle() {
      @Override
      public KvStore wrap(KvStore store) {
        return new ForwardingKvStore(store) {
          @Override
          public Transaction begin(TransactionOptions options) {
            steps.add(name);
            return super.begin(options);
          }
        };
      }
    });
  }

  @Test
  void requestsPassEveryWrapperTheLastOneFirst() {
    try (var node = new TestNode(wrapping("inner"), wrapping("outer")).open()) {
      assertTrue(node.ask("POST", "/data", "{\"operations\": [{\"put\": \"k\", \"value\": 1.50}]}").startsWith("200"));
      assertEquals(List.of("outer", "inner"), steps);
      assertEquals("1.50", new String(node.host.store().get("k".getBytes())));
    }
  }

  @Test
  void aServiceHasADirectoryOnTheNodesFileSystem() {
    try (var node = new TestNode(new TestNode.Of("job", Stage.CLIENT, context -> {
      context.vfs().createDirectories(context.directory() + "/index");
      return () -> {};
    })).open()) {
      assertEquals(List.of("index"), node.host.node().vfs().list("data/services/job"));
    }
  }

  @Test
  void routesPanelAndStatisticsAppearButReplaceNoneOfTheEndpoint() {
    try (var node = TestNode.with(new TestNode.Idle() {
      @Override
      public List<AdminRoute> routes() {
        return List.of(new AdminRoute("POST", "/job", Access.DATA, request -> AdminResponse.json(200, request.json())),
            new AdminRoute("POST", "/health", Access.DATA, request -> AdminResponse.text(200, "replaced")));
      }

      @Override
      public Panel panel() {
        return new Panel("Job", Map.of("Done", 7));
      }

      @Override
      public Map<String, Object> stats() {
        return Map.of("done", 7);
      }
    })) {
      assertEquals("200 { \"a\": 1 }", node.ask("POST", "/job", "{\"a\": 1}"));
      assertTrue(node.ask("POST", "/health", "").startsWith("405"));
      assertTrue(node.ask("GET", "/panels").contains("\"content\": { \"Done\": 7 }"));
      assertTrue(node.ask("GET", "/stats").startsWith("200 { \"job\": { \"done\": 7 }"));
    }
  }

  @Test
  void aServiceThatThrowsSpoilsOnlyItsOwnPart() {
    try (var node = TestNode.with(new TestNode.Idle() {
      @Override
      public Panel panel() {
        throw new IllegalStateException("no panel");
      }

      @Override
      public Map<String, Object> stats() {
        throw new IllegalStateException("no figures");
      }
    })) {
      assertTrue(node.ask("GET", "/panels").contains("\"error\": \"no panel\""));
      assertTrue(node.ask("GET", "/stats").contains("\"wal\""));
      assertTrue(node.ask("GET", "/health").matches("200 .*no figures.*"));
    }
  }

  @Test
  void anApplicationHasTheEndpointOnlyIfItNamesItAndUntilItClosesTheStore() {
    String address = "127.0.0.1:" + FreePorts.free();
    var client = AdminClient.of(address, "", Duration.ofMinutes(1));
    NoKV.OpenOptions options = NoKV.options().vfs("mem").set("metrics.listen_addr", address);
    try (KvStore _ = options.open()) {
      assertFalse(client.isListening());
    }
    try (KvStore store = options.services("metrics", "admin").open()) {
      store.put(new byte[] {1}, new byte[] {2});
      assertArrayEquals(new byte[] {2}, new AdminStore(client).get(new byte[] {1}));
    }
    assertFalse(client.isListening());
    assertEquals("options: plugins.services names \"amdin\", which is not installed; did you mean \"admin\"?",
        assertThrows(ConfigException.class, () -> options.services("amdin").open()).getMessage());
    assertEquals("options: plugins.services names \"backup-series\", which is not installed; add the artifact "
        + "nokv:nokv.backup to the module path or class path",
        assertThrows(ConfigException.class, () -> options.services("backup-series").open()).getMessage());
  }
}

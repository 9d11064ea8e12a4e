package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.config.HoconTopologyReader;
import nokv.service.AdminResponse;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.Command;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Services in the launcher's servers and commands. */
final class ServicesTest {
  private final AtomicInteger running = new AtomicInteger();
  private final PluginRegistry plugins = PluginRegistry.installed().with(ServiceProvider.class, new Job());
  private final Deque<ServiceLifecycle> processes = new ArrayDeque<>();
  @TempDir
  Path directory;

  private static Command where(String answer) {
    return Command.readOnly("job where", "Says where it runs.", context -> Map.of("where", answer));
  }

  private final class Job implements ServiceProvider {
    @Override
    public String name() {
      return "job";
    }

    @Override
    public boolean exclusive() {
      return true;
    }

    @Override
    public List<Command> commands() {
      return List.of(where("on the directory"));
    }

    @Override
    public Service open(ServiceContext context) {
      running.incrementAndGet();
      return new Service() {
        @Override
        public List<Command> operatorCommands() {
          return List.of(where("in the node"));
        }

        @Override
        public void close() {
          running.decrementAndGet();
        }
      };
    }
  }

  @AfterEach
  void stopAll() {
    while (!processes.isEmpty()) processes.pop().close();
  }

  private NodeConfig config(String text) throws IOException {
    Path file = Files.writeString(directory.resolve("conf"), """
        workdir = "%s"
        plugins.services = [job]
        metrics.listen_addr = "127.0.0.1:0"
        resp.listen_addr = "127.0.0.1:0"
        """.formatted(directory.resolve("data")) + text);
    return new HoconTopologyReader().read(file, Map.of(), plugins);
  }

  private AdminClient start(NodeConfig config, String... frontends) {
    processes.push(new ServiceLifecycle());
    String where = NodeServices.openNode(processes.peek(), config, plugins, List.of(frontends), store -> {});
    return AdminClient.of(where.replaceFirst(".*admin on http://", ""), "", Duration.ofMinutes(1));
  }

  private String run(String... arguments) {
    var out = new StringWriter();
    Cli.run(plugins, new PrintWriter(out), new PrintWriter(out), arguments);
    return out.toString();
  }

  @Test
  void aCommandRunsInTheRunningServiceOrElseOnTheDirectory() throws IOException {
    AdminClient node = start(config(""));
    assertTrue(run("job", "where", "-Dmetrics.listen_addr=" + node.address()).startsWith("where  in the node"));
    stopAll();
    assertTrue(run("job", "where", "--workdir", directory.resolve("data").toString()).contains("on the directory"));
    assertEquals(0, running.get());
  }

  @Test
  @Tag("extended")
  void anExclusiveServiceMovesToAnotherGateway() throws IOException {
    NodeConfig cluster = config("""
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%d" }]
        regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 101 }], leader_store_id = 1 }]
        """.formatted(FreePorts.free(FreePorts.STANDBY_OFFSET)));
    assertFalse(start(cluster.withStoreId(1L)).stats().containsKey("job"));
    start(cluster);
    ServiceLifecycle first = processes.peek();
    Await.until("the first gateway runs it", () -> running.get() == 1);
    AdminClient second = start(cluster);
    assertEquals(Map.of("runs_here", false), second.stats().get("job"));
    first.close();
    Await.until("the second gateway runs it", () -> second.runCommand("job where", Map.of()) != null);
    assertEquals(1, running.get());
  }

  @Test
  void validationNamesAServiceOrReporterThatIsNotInstalled() throws IOException {
    config("plugins.services = [jobs]\nmetrics.reporters = [ganglia]");
    String problems = run("config", "validate", directory.resolve("conf").toString());
    assertTrue(problems.contains("did you mean \"job\"?") && problems.contains("\"ganglia\", expected"), problems);
  }

  @Test
  void theEndpointOfAnApplicationNeedsThePasswordOfItsRedisFront() {
    String address = "127.0.0.1:" + FreePorts.free();
    try (var _ = NoKV.options().vfs("mem").services("admin").set("metrics.listen_addr", address)
        .set("resp.requirepass", "secret").serve("resp", 0)) {
      assertEquals(List.of(), new AdminStore(AdminClient.of(address, "secret", Duration.ofMinutes(1))).feeds());
      assertThrows(NoKVException.class, new AdminStore(AdminClient.of(address, "", Duration.ofMinutes(1)))::feeds);
    }
  }

  /** The first screen of the admin page shows the number of keys. */
  @Test
  void operatorsCanQueryInfo() throws IOException {
    AdminResponse info = start(config(""), "resp").post("/query/resp", "{\"commands\": [[\"INFO\", \"everything\"]]}");
    String text = new String(info.body(), StandardCharsets.UTF_8);
    assertTrue(text.contains("# Keyspace"), text);
  }
}

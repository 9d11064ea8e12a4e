package nokv.clients.faults;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import nokv.testkit.Await;
import nokv.testkit.FaultyProxy;
import nokv.testkit.FreePorts;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Goal: real clients and monitors cope with a primary that has lost its majority, and so knows no successor. Method:
 * proxies cut it off from the other two stores. It is the first sentinel in each client's list.
 */
@Tag("long")
@Isolated
@Execution(ExecutionMode.SAME_THREAD)
final class CutOffPrimaryIT {
  private static final String EXPORTER = "/usr/bin/prometheus-redis-exporter";
  private static final List<Integer> SENTINEL_PORTS = Servers.freePorts();

  private static Path logs;
  private static NoKVServers servers;
  private static int primary;

  @BeforeAll
  static void cutOffThePrimary() throws IOException {
    logs = Servers.newDirectory("cut-off");
    servers = new NoKVServers(logs, false,
        i -> List.of("-Dresp.sentinel_addr=" + Servers.HOST + ":" + SENTINEL_PORTS.get(i)));
    servers.start(true);
    primary = servers.awaitPrimary();
    for (boolean outgoing : List.of(true, false))
      servers.links(primary, outgoing).forEach(FaultyProxy.Direction::block);
    for (int i = 0; i < Servers.COUNT; i++) {
      int asked = i;
      Await.until("no store names the former primary", () -> servers.primaryKnownTo(asked) != primary);
    }
    Servers.awaitReply(servers.ports.get(primary), "GET started", "reaches no majority");
  }

  @AfterAll
  static void stop() throws IOException {
    servers.close();
  }

  @Test
  void sentinelClientsAskTheNextStore() throws IOException {
    awaitWork(Route.SENTINEL.ports(servers, primary), Client.CELERY, Client.BULLMQ, Client.SIDEKIQ, Client.GO_REDIS,
        Client.JEDIS, Client.REDISSON);
  }

  @Test
  void atTheSentinelPortLettuceDoesSoToo() throws IOException {
    var ports = new ArrayList<>(SENTINEL_PORTS);
    Collections.rotate(ports, -primary);
    awaitWork(ports, Client.SIDEKIQ, Client.REDISSON, Client.LETTUCE, Client.SPRING);
  }

  private static void awaitWork(List<Integer> sentinels, Client... clients) throws IOException {
    Installed.assumeClients();
    try (var run = new FaultRun(servers)) {
      for (Client client : clients) run.add(client, Route.SENTINEL, sentinels, logs);
      run.awaitWork(logs);
    }
  }

  @Test
  void redisExporterReportsTheOutageInsteadOfTimingOut() throws IOException {
    Installed.assume(EXPORTER);
    String address = Servers.HOST + ":" + FreePorts.free();
    // A reply that waits for raft.request_deadline fails the scrape.
    servers.machines.get(primary).start(new ProcessBuilder(EXPORTER, "-web.listen-address", address, "-redis.addr",
        Servers.HOST + ":" + servers.ports.get(primary), "-connection-timeout", "5s"));
    List<String> metrics = Await.result("the exporter listens", () -> scrape(address), lines -> !lines.isEmpty());
    for (String expected : List.of("redis_up 1", "redis_connected_slaves 0", "redis_master_link_up.* 0",
        "redis_exporter_last_scrape_error.* 0")) {
      assertTrue(metrics.stream().anyMatch(line -> line.matches(expected)), () -> expected + " in " + metrics);
    }
  }

  private static List<String> scrape(String address) {
    try {
      return ServerProcess.metrics("admin on " + address).lines().filter(line -> line.startsWith("redis_")).toList();
    } catch (IOException e) {
      return List.of();
    }
  }
}

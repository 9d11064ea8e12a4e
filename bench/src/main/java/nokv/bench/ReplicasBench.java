package nokv.bench;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.LongAdder;
import org.HdrHistogram.ConcurrentHistogram;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Compares three equal stores with three Redis whose clients wait for a replica's sync. The load is this program's own,
 * because redis-benchmark cannot follow a write with WAITAOF.
 */
@Command(name = "replicas", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Compares the primary of three equal stores with a Redis that has two replicas, appendfsync always, "
        + "and WAITAOF 1 1 after each write. Needs redis-server 7.2 or later.")
final class ReplicasBench implements Callable<Integer> {
  private static final List<String> ENGINES = List.of("nokv", "redis");
  private static final String DELAY = "delay";
  private static final String COMMANDS = "commands";
  private static final int CLIENTS = 50;
  private static final int DELAYED_CLIENTS = 200;
  private static final long ROUND_NANOS = 1_000_000_000;
  private static final String RANDOM = "__rand_int__";

  @Option(names = "--rows", split = ",", defaultValue = "set,get,incr,hset,set:16,mget,mset,hot-incr,job," + DELAY,
      description = "as for cluster redis; " + DELAY + " = set by 200 clients, with 1 ms in each direction between the "
          + "stores and without (default: ${DEFAULT-VALUE})")
  private List<String> rows = List.of();

  @Option(names = "--rounds", defaultValue = "3", description = "rounds of a second (default: ${DEFAULT-VALUE})")
  private int rounds;

  @Option(names = "--warm-up", defaultValue = "1",
      description = "rounds of all rows before those of --settle (default: ${DEFAULT-VALUE})")
  private int warmUp;

  @Mixin
  private final ServerWarmUp jit = new ServerWarmUp(180);

  @Mixin
  private final ServerBenchOptions runs = new ServerBenchOptions();

  @Option(names = "--port", defaultValue = "21200",
      description = "the first of twenty ports to use (default: ${DEFAULT-VALUE})")
  private int port;

  @Override
  public Integer call() throws Exception {
    return runs.run(ENGINES, (work, report) -> {
      List<String> compared = rows.stream().filter(row -> !row.equals(DELAY)).toList();
      if (!compared.isEmpty()) compare(compared, work, report);
      if (rows.contains(DELAY)) measureDelay(work, report);
    });
  }

  private void compare(List<String> compared, Path work, Report report) throws Exception {
    try (var cluster = new EqualStores(runs.home, work.resolve("cluster"), port + 3, false);
        var source = RedisServers.start("redis", "always", runs.home, runs.redis, port, work.resolve("primary"));
        var first = RedisServers.start("redis", "always", runs.home, runs.redis, port + 1, work.resolve("replica-1"));
        var second = RedisServers.start("redis", "always", runs.home, runs.redis, port + 2,
            work.resolve("replica-2"))) {
      for (int replica = port + 1; replica <= port + 2; replica++) {
        try (var client = new RespClient(replica)) {
          client.send("REPLICAOF", "127.0.0.1", port);
          client.await();
        }
      }
      int primary = cluster.primaryPort();
      for (int round = 0; round < warmUp; round++) for (String row : compared) load(primary, row, CLIENTS, false);
      jit.run("nokv", cluster.servers, report, () -> {
        for (String row : compared) load(primary, row, CLIENTS, false);
      });
      // Redis gets its keys too, or its reads would miss.
      for (String row : compared) load(port, row, CLIENTS, true);
      for (String row : compared) {
        for (int round = 0; round < rounds; round++) {
          for (String engine : round % 2 == 0 ? ENGINES : ENGINES.reversed()) {
            boolean redis = engine.equals("redis");
            List<ServerProcesses> processes = redis ? List.of(source, first, second) : List.of(cluster.servers);
            double before = cpuSeconds(processes);
            var figures = new HashMap<>(load(redis ? port : primary, row, CLIENTS, redis && !row.endsWith("get")));
            figures.put(Report.CPU, 1e6 * (cpuSeconds(processes) - before) / figures.getOrDefault(COMMANDS, 0.0));
            report.add(row, engine, figures);
          }
        }
        System.out.println(report.text(row));
      }
      report.titleOfCluster("nokv", cluster.servers.regions());
    }
  }

  private static double cpuSeconds(List<ServerProcesses> processes) {
    return processes.stream().mapToDouble(ServerProcesses::cpuSeconds).sum();
  }

  private void measureDelay(Path work, Report report) throws Exception {
    var compared = new Report(List.of("delayed", "undelayed"));
    try (var cluster = new EqualStores(runs.home, work.resolve("delayed"), port + 3, true)) {
      int primary = cluster.primaryPort();
      jit.run("The stores of the workload `delay`", cluster.servers, report,
          () -> load(primary, "set", DELAYED_CLIENTS, false));
      for (int round = -warmUp; round < rounds; round++) {
        cluster.links.repair();
        Map<String, Double> near = load(primary, "set", DELAYED_CLIENTS, false);
        cluster.links.delay(Duration.ofMillis(1));
        Map<String, Double> far = load(primary, "set", DELAYED_CLIENTS, false);
        if (round < 0) continue;
        double rate = far.getOrDefault(Report.RATE, 0.0);
        report.add(DELAY, "nokv", Map.of(Report.RATE, rate, "ofUndelayed", rate / near.getOrDefault(Report.RATE, 0.0)));
        compared.add(DELAY, "delayed", far);
        compared.add(DELAY, "undelayed", near);
      }
    }
    report.append(compared.rates());
  }

  /**
   * Runs a row for a second. The rate counts only the replies within that second: the last WAITAOF may wait for a
   * replica's periodic report, which would halve Redis's rate.
   */
  private static Map<String, Double> load(int server, String row, int clients, boolean waits) throws Exception {
    List<String> words = GatewayBench.command(row);
    int depth = GatewayBench.depth(row);
    var micros = new ConcurrentHistogram(2);
    var inTime = new LongAdder();
    long began = System.nanoTime();
    Callable<Void> client = () -> {
      try (var connection = new RespClient(server)) {
        for (long sent; (sent = System.nanoTime()) - began < ROUND_NANOS;) {
          for (int i = 0; i < depth; i++) connection.send(withRandomKeys(words));
          if (waits) connection.send("WAITAOF", 1, 1, 0);
          connection.await();
          long answered = System.nanoTime();
          micros.recordValue((answered - sent) / 1000);
          if (answered - began < ROUND_NANOS) inTime.add(depth);
        }
      }
      return null;
    };
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var done : threads.invokeAll(Collections.nCopies(clients, client))) done.get();
    }
    double commands = (double) micros.getTotalCount() * depth;
    var figures = new HashMap<>(Report.percentiles(micros));
    figures.putAll(Map.of(Report.RATE, inTime.sum() * 1e9 / ROUND_NANOS, COMMANDS, commands));
    return figures;
  }

  private static Object[] withRandomKeys(List<String> words) {
    Object[] request = words.toArray();
    for (int i = 0; i < request.length; i++) {
      if (!words.get(i).endsWith(RANDOM)) continue;
      request[i] = words.get(i).replace(RANDOM, Integer.toString(ThreadLocalRandom.current().nextInt(100_000)));
    }
    return request;
  }
}

package nokv.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import nokv.bench.ApplicationData.Workload;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Runs the workloads of {@link ApplicationData}. All servers run during all rows, and short slices alternate. */
@Command(name = "applications", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Compares NoKV with Redis and Kvrocks on leaderboards, timelines, tags and other collections: 50 "
        + "clients. Needs redis-server, redis-benchmark and kvrocks.")
final class ApplicationsBench implements Callable<Integer> {
  private static final int CLIENTS = 50;
  /** A server may take a second for a request, so the first slices have few. */
  private static final int MIN_REQUESTS = 2;
  private static final int CALIBRATIONS = 2;

  @Option(names = "--engines", split = ",", defaultValue = "nokv,redis,kvrocks",
      description = "default: ${DEFAULT-VALUE}")
  private List<String> named = List.of();

  @Option(names = "--sync", defaultValue = "none", description = "none or always (default: ${DEFAULT-VALUE})")
  private String sync = "";
  @Option(names = "--elements", defaultValue = "1000000",
      description = "size of the large collections (default: ${DEFAULT-VALUE})")
  private int elements;

  @Option(names = "--rounds", defaultValue = "3", description = "rounds (default: ${DEFAULT-VALUE})")
  private int rounds;

  @Option(names = "--seconds", defaultValue = "0.5",
      description = "approximate duration of a slice (default: ${DEFAULT-VALUE})")
  private double seconds;

  @Mixin
  private final ServerWarmUp jit = new ServerWarmUp(60);

  @Mixin
  private final Baseline baseline = new Baseline();

  @Mixin
  private final ServerBenchOptions runs = new ServerBenchOptions();

  @Option(names = "--port", defaultValue = "21100",
      description = "the first of four ports to use (default: ${DEFAULT-VALUE})")
  private int firstPort;

  /** @param rates of the last slice of each workload */
  private record Server(String engine, int port, ServerProcesses processes, Map<Workload, Double> rates) {}

  @Override
  public Integer call() throws Exception {
    List<String> engines = baseline.after(named);
    return runs.run(engines, (work, report) -> {
      baseline.addTitle(report);
      var servers = new ArrayList<Server>();
      try {
        for (String engine : engines) {
          int port = firstPort + servers.size();
          ServerProcesses processes = RedisServers.start(engine, sync, baseline.home(engine, runs.home), runs.redis,
              port, work.resolve(engine));
          servers.add(new Server(engine, port, processes, new HashMap<>()));
        }
        var data = new ApplicationData(elements);
        for (Server server : servers) load(server, data, report);
        for (Workload workload : data.workloads()) measure(workload, servers, report);
        for (Server server : servers) runLargeCommands(server, data, report);
      } finally {
        for (Server server : servers) server.processes.close();
      }
    });
  }

  private void load(Server server, ApplicationData data, Report report) throws Exception {
    try (var client = new RespClient(server.port)) {
      if (RedisServers.isNoKv(server.engine)) {
        var warmUp = new ApplicationData(Math.ceilDiv(elements, 3));
        warmUp.load(client);
        runLargeCommands(server, warmUp, new Report(named));
        client.send("FLUSHALL");
        client.await();
      }
      data.load(client).forEach(
          (command, rate) -> report.add("load by " + command + ", elements", server.engine, Map.of(Report.RATE, rate)));
    }
    if (!RedisServers.isNoKv(server.engine)) return;
    jit.run(server.engine, server.processes, report, () -> {
      for (Workload workload : data.workloads()) runSlice(server, workload, seconds);
    });
  }

  private void measure(Workload workload, List<Server> servers, Report report) throws Exception {
    System.out.println(workload.name());
    for (Server server : servers) for (int i = 0; i < CALIBRATIONS; i++) runSlice(server, workload, seconds / 4);
    for (int round = 0; round < rounds; round++) {
      for (Server server : round % 2 == 0 ? servers : servers.reversed()) {
        int requests = requests(server, workload, seconds);
        double before = server.processes.cpuSeconds();
        double rate = runSlice(server, workload, seconds);
        report.add(workload.name(), server.engine,
            Map.of(Report.RATE, rate, Report.CPU, 1e6 * (server.processes.cpuSeconds() - before) / requests));
      }
    }
  }

  private static int requests(Server server, Workload workload, double duration) {
    return (int) Math.max(MIN_REQUESTS, server.rates.getOrDefault(workload, 0.0) * duration);
  }

  /** Returns the requests per second. */
  private static double runSlice(Server server, Workload workload, double duration) throws Exception {
    int requests = requests(server, workload, duration);
    double rate = RedisBenchmark.run(server.port, Math.min(CLIENTS, requests), requests, workload.arguments()).rate();
    // redis-benchmark has no rate for a run within one millisecond.
    if (rate == 0 || Double.isInfinite(rate)) rate = 1000.0 * requests;
    server.rates.put(workload, rate);
    return rate;
  }

  private static void runLargeCommands(Server server, ApplicationData data, Report report) throws IOException {
    try (var client = new RespClient(server.port)) {
      for (String command : data.largeCommands()) {
        Object[] words = command.split(" ", -1);
        long began = System.nanoTime();
        client.send(words);
        client.await();
        report.add("whole collection: " + words[0], server.engine,
            Map.of(Report.RATE, 1 / Figures.secondsSince(began)));
      }
    }
  }
}

package nokv.bench;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Compares NoKV's Redis front with Debian's redis-server, using redis-benchmark and the same durability. Both servers
 * run during all rows, are loaded with a million keys, and are warmed up. Then short slices alternate; each begins when
 * both servers are idle.
 */
@Command(name = "redis", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Compares NoKV with redis-server: redis-benchmark with 50 clients, values of 100 B, a million "
        + "keys. Needs "
        + "Debian's redis-server and redis-tools.")
final class RedisBench implements Callable<Integer> {
  private static final String CONNECTIONS = "connections:";
  private static final String PING = "*1\r\n$4\r\nPING\r\n";
  private static final int PRELOAD_PIPELINE = 64;
  private static final int PRELOAD_PIPELINE_BYTES = 64 << 10;
  /** Number of requests for a first estimate of a row's speed. */
  private static final int CALIBRATION_REQUESTS = 5_000;
  private static final int CALIBRATION_BYTES = 50 << 20;
  /** redis-benchmark needs at least this long to report a rate. */
  private static final double MIN_RUN_SECONDS = 0.1;
  private static final double IDLE_CPU_SHARE = 0.2;
  private static final int IDLE_CHECK_MILLIS = 50;
  private static final int MAX_IDLE_WAIT_MILLIS = 3_000;

  @Option(names = "--sync", split = ",", defaultValue = "none,interval,always",
      description = "none, compared with appendonly no; interval, with appendfsync everysec; always, with "
          + "appendfsync always "
          + "(default: ${DEFAULT-VALUE})")
  private List<String> policies = List.of();

  @Option(
      names = "--rows", split = ",",
      defaultValue = "set:1,set:16,get:1,get:16,incr:1,lpush:1,hset:1,zadd:1,mset:1,connections:10000",
      description = "COMMAND:P = with P pipelined requests; connections:N = memory of N idle connections in bytes "
          + "(default: "
          + "${DEFAULT-VALUE})")
  private List<String> rows = List.of();

  @Option(names = "--engines", split = ",", defaultValue = "nokv,redis",
      description = "also kvrocks (default: ${DEFAULT-VALUE})")
  private List<String> named = List.of();
  @Option(names = "--rounds", defaultValue = "7", description = "rounds (default: ${DEFAULT-VALUE})")
  private int rounds;

  @Option(
      names = "--seconds", defaultValue = "1",
      description = "approximate duration of a slice (default: ${DEFAULT-VALUE})")
  private double seconds;

  @Option(
      names = "--warm-up", defaultValue = "3",
      description = "seconds of each row before the first slice (default: ${DEFAULT-VALUE})")
  private double warmUp;

  @Option(
      names = "--keys", defaultValue = "1000000", description = "number of preloaded keys (default: ${DEFAULT-VALUE})")
  private int keys;

  @Option(names = "--value-bytes", defaultValue = "100", description = "length of a value (default: ${DEFAULT-VALUE})")
  private int valueBytes;

  @Mixin
  private final ServerWarmUp jit = new ServerWarmUp(60);

  @Mixin
  private final Baseline baseline = new Baseline();

  @Mixin
  private final ServerBenchOptions runs = new ServerBenchOptions();

  @Option(
      names = "--port", defaultValue = "21100",
      description = "the first of four ports to use (default: ${DEFAULT-VALUE})")
  private int port;

  @Override
  public Integer call() throws Exception {
    return runs.run(engines(), (work, report) -> {
      baseline.addTitle(report);
      for (String row : rows)
        if (row.startsWith(CONNECTIONS))
          for (String engine : engines())
            report.add(row, engine, connections(row, engine, work.resolve("connections")));
      List<String> loaded = rows.stream().filter(row -> !row.startsWith(CONNECTIONS)).toList();
      if (!loaded.isEmpty()) for (String policy : policies) measure(policy, loaded, work.resolve(policy), report);
    });
  }

  /**
   * Server under test.
   *
   * @param requests number of requests in a slice, for each row in order
   */
  private record Server(String engine, ServerProcesses processes, List<Integer> requests) {}

  private void measure(String policy, List<String> loaded, Path work, Report report) throws Exception {
    var servers = new ArrayList<Server>();
    try {
      for (String engine : engines())
        servers.add(new Server(engine, start(engine, policy, work.resolve(engine)), new ArrayList<>()));
      int depth = Math.clamp(PRELOAD_PIPELINE_BYTES / Math.max(1, valueBytes), 1, PRELOAD_PIPELINE);
      for (String engine : engines()) benchmark(engine, "set:" + depth, keys);
      for (Server server : servers) {
        jit.run(server.engine, server.processes, report, () -> {
          for (String row : loaded) warmUp(server.engine, row);
        });
      }
      for (Server server : servers)
        for (String row : loaded) server.requests.add((int) (warmUp(server.engine, row) * seconds) + 1);
      awaitIdle(servers);
      for (int row = 0; row < loaded.size(); row++) {
        String label = loaded.get(row) + " " + policy;
        for (int round = 0; round < rounds; round++) {
          for (Server server : round % 2 == 0 ? servers : servers.reversed())
            report.add(label, server.engine, measureSlice(server, loaded.get(row), server.requests.get(row), servers));
        }
        System.out.println(report.text(label));
      }
    } finally {
      for (Server server : servers) server.processes.close();
    }
  }

  private List<String> engines() {
    return baseline.after(named);
  }

  /** Runs a row for the warm-up time. Returns the last rate. */
  private double warmUp(String engine, String row) throws IOException, InterruptedException {
    int first = Math.min(CALIBRATION_REQUESTS, CALIBRATION_BYTES / Math.max(1, valueBytes) + 1);
    double rate = benchmark(engine, row, first).rate();
    for (double left = warmUp; left > MIN_RUN_SECONDS;) {
      int requests = (int) (rate * Math.min(left, 1)) + 1;
      rate = benchmark(engine, row, requests).rate();
      left -= requests / rate;
    }
    return rate;
  }

  private Map<String, Double> measureSlice(Server server, String row, int requests, List<Server> servers)
      throws IOException,
      InterruptedException {
    double before = server.processes.cpuSeconds();
    RedisBenchmark figures = benchmark(server.engine, row, requests);
    awaitIdle(servers);
    return Map.of("opsPerSecond", figures.rate(), "p50Micros", figures.p50Micros(),
        "p99Micros", figures.p99Micros(),
        "cpuMicrosPerOp", 1e6 * (server.processes.cpuSeconds() - before) / requests, "peakRssBytes",
        server.processes.residentBytes());
  }

  /**
   * Waits until the servers are nearly idle, because flushes, compactions and the JIT compiler must not run during the
   * other server's slice.
   */
  private static void awaitIdle(List<Server> servers) throws InterruptedException {
    double last = cpuSeconds(servers);
    for (int waited = 0; waited < MAX_IDLE_WAIT_MILLIS; waited += IDLE_CHECK_MILLIS) {
      Thread.sleep(IDLE_CHECK_MILLIS);
      double now = cpuSeconds(servers);
      if (now - last <= IDLE_CPU_SHARE * IDLE_CHECK_MILLIS / 1e3) return;
      last = now;
    }
  }

  private static double cpuSeconds(List<Server> servers) {
    return servers.stream().mapToDouble(server -> server.processes.cpuSeconds()).sum();
  }

  private ServerProcesses start(String engine, String policy, Path work) throws IOException, InterruptedException {
    return RedisServers.start(engine, policy, baseline.home(engine, runs.home), runs.redis, port(engine), work);
  }

  private int port(String engine) {
    return port + engines().indexOf(engine);
  }

  private RedisBenchmark benchmark(String engine, String row, int requests) throws IOException, InterruptedException {
    String[] words = row.split(":");
    if (words.length != 2)
      throw new IllegalStateException("no row named " + row + "; available: COMMAND:P and " + CONNECTIONS + "N");
    return RedisBenchmark.run(port(engine), 50, requests,
        List.of("-d", Integer.toString(valueBytes), "-r", Integer.toString(keys), "-P", words[1], "-t", words[0]));
  }

  /** Measures the memory that a new server needs for a number of connections, each of which has sent one command. */
  private Map<String, Double> connections(String row, String engine, Path work) throws IOException,
      InterruptedException {
    int count = Integer.parseInt(row.substring(CONNECTIONS.length()));
    var open = new ArrayList<SocketChannel>();
    try (var server = start(engine, "none", work.resolve(engine))) {
      double before = server.residentBytes();
      var address = new InetSocketAddress("127.0.0.1", port(engine));
      var pong = ByteBuffer.allocate(64);
      for (int i = 0; i < count; i++) {
        var channel = SocketChannel.open(address);
        open.add(channel);
        channel.write(ByteBuffer.wrap(PING.getBytes(StandardCharsets.ISO_8859_1)));
        if (channel.read(pong.clear()) <= 0) throw new IllegalStateException(engine + " closed connection " + i);
      }
      double bytes = server.residentBytes() - before;
      System.out.println(
          String.format(Locale.ROOT, "%-17s  %s: %.1f MB more, %.0f MB in all", row, engine, bytes / 1e6,
              server.residentBytes() / 1e6));
      return Map.of("connectionsBytes", bytes, "peakRssBytes", server.residentBytes());
    } finally {
      for (SocketChannel channel : open) channel.close();
    }
  }
}

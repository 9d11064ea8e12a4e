package nokv.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Compares what Redis clients get from a cluster, from one node and from redis-server, all of which sync every write.
 * All run during all rows, and short slices alternate.
 */
@Command(name = "redis", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Compares three stores with one node and with redis-server: redis-benchmark with 50 "
        + "clients and 100,000 keys, every write synced. Needs redis-server and redis-benchmark.")
final class GatewayBench implements Callable<Integer> {
  private static final String CLUSTER = "cluster";
  private static final String PRIMARY = "primary";
  /** Ends the name of a row in which each store that leads regions has as many clients as a primary has. */
  private static final String PER_LEADER = "-per-leader";
  private static final String TWO_GATEWAYS = "two-gateways";
  private static final int CLIENTS = 50;
  /** A multiple of the requests that all clients have in flight, so that exactly the given number is sent. */
  private static final int LEAST_REQUESTS = 800;
  private static final int PORTS_EACH = 20;
  private static final int TWO_GATEWAYS_WARM_UP_ROUNDS = 24;
  private static final List<Report.Column> CPU_COLUMNS = List.of(
      new Report.Column("CPU µs per command, all processes", "cpuMicrosPerOp", 1),
      new Report.Column("JIT compilers in addition, µs", "cpuMicrosPerOp:compilers", 1));
  private static final String JOB = "local id = redis.call('INCR', KEYS[1]) redis.call('HSET', KEYS[2], id % 1000, "
      + "ARGV[1]) redis.call('ZADD', KEYS[3], id, id) return redis.call('ZPOPMIN', KEYS[3])";

  @Option(names = "--rows", split = ",",
      defaultValue = "set,get,incr,hset,set:16,mget,mset,hot-incr,hot-lpush,hot-zadd,hot-xadd,job," + TWO_GATEWAYS,
      description = "mget, mset = of 10 keys; hot-* = on one key; job = a script of four commands on three keys; *"
          + PER_LEADER + " = with 50 clients for each store that leads regions; " + TWO_GATEWAYS
          + " = hot-incr at two gateways, compared with one (default: ${DEFAULT-VALUE})")
  private List<String> rows = List.of();

  @Option(names = "--form", defaultValue = "gateway", description = "gateway = one region behind a gateway; regions = "
      + "over 100 regions of 2 MiB behind a gateway; primary = three equal processes, at their primary (default: "
      + "${DEFAULT-VALUE})")
  private Form form = Form.gateway;

  @Option(names = "--gigabytes", defaultValue = "0",
      description = "other data that the cluster gets first, in values of 1,000 B; the form primary then ends with a "
          + "rolling restart (default: ${DEFAULT-VALUE})")
  private int gigabytes;

  @Option(names = "--no-node", description = "do not compare with a single node")
  private boolean noNode;

  @Option(names = "--beside-primary", description = "also compare with three equal processes, at their primary")
  private boolean besidePrimary;

  /** Names as on the command line. */
  private enum Form { gateway, regions, primary }

  @Option(names = "--rounds", defaultValue = "5", description = "rounds of a second (default: ${DEFAULT-VALUE})")
  private int rounds;

  @Option(names = "--warm-up", defaultValue = "2",
      description = "rounds of all rows before those of --settle (default: ${DEFAULT-VALUE})")
  private int warmUp;

  @Mixin
  private final ServerWarmUp jit = new ServerWarmUp(240);

  @Mixin
  private final Baseline baseline = new Baseline();

  @Mixin
  private final ServerBenchOptions runs = new ServerBenchOptions();

  @Option(names = "--port", defaultValue = "21200",
      description = "the first of sixty ports to use (default: ${DEFAULT-VALUE})")
  private int port;

  /** The last rate by port and row. */
  private final Map<String, Double> rates = new LinkedHashMap<>();

  private static List<String> arguments(String row) {
    return Stream.concat(Stream.of("-r", "100000", "-P", Integer.toString(depth(row))), command(row).stream()).toList();
  }

  /** Returns the number of commands in a pipeline. */
  static int depth(String row) {
    return row.equals("set:16") ? 16 : 1;
  }

  /** Returns the command of a row, in which {@code __rand_int__} stands for one of 100,000 numbers. */
  static List<String> command(String row) {
    if (row.equals("job")) return List.of("eval", JOB, "3", "{q}id", "{q}jobs", "{q}wait", "v");
    return List.of((switch (row.replace(PER_LEADER, "")) {
      case "set", "set:16" -> "set k:__rand_int__ v";
      case "get" -> "get k:__rand_int__";
      case "mget" -> "mget" + " k:__rand_int__".repeat(10);
      case "mset" -> "mset" + " k:__rand_int__ v".repeat(10);
      case "incr" -> "incr n:__rand_int__";
      case "hset" -> "hset h:__rand_int__ f v";
      case "hot-incr" -> "incr hot";
      case "hot-lpush" -> "lpush list v";
      case "hot-zadd" -> "zadd z __rand_int__ __rand_int__";
      case "hot-xadd" -> "xadd x maxlen ~ 1000 * f v";
      default -> throw new IllegalStateException("no row named " + row + "; see --help");
    }).split(" "));
  }

  @Override
  public Integer call() throws Exception {
    return runs.run(engines(), this::measure);
  }

  private List<String> engines() {
    var engines = new ArrayList<>(List.of(CLUSTER));
    if (besidePrimary) engines.add(PRIMARY);
    if (!noNode) engines.add("node");
    engines.add("redis");
    return baseline.after(engines);
  }

  /** @param running closes the processes */
  private record Server(String engine, int port, ServerProcesses processes, AutoCloseable running) {
    boolean isCluster() {
      return engine.equals(CLUSTER) || engine.equals(PRIMARY) || engine.equals(Baseline.ENGINE);
    }
  }

  private void measure(Path work, Report report) throws Exception {
    baseline.addTitle(report);
    var servers = new ArrayList<Server>();
    try {
      for (String engine : engines()) servers.add(start(engine, work.resolve(engine)));
      compare(servers, report);
      AutoCloseable own = servers.getFirst().running;
      if (own instanceof EqualStores cluster && gigabytes > 0) RollingRestart.measure(cluster, report);
      if (own instanceof NoKvCluster cluster && rows.contains(TWO_GATEWAYS)) measureTwoGateways(cluster, report);
    } finally {
      for (Server server : servers) server.running.close();
    }
  }

  private Server start(String engine, Path work) throws IOException, InterruptedException {
    Path home = baseline.home(engine, runs.home);
    if (engine.equals("node") || engine.equals("redis")) {
      boolean node = engine.equals("node");
      int own = port + (node ? 1 : 2);
      var server = RedisServers.start(node ? "nokv" : engine, "always", home, runs.redis, own, work);
      return new Server(engine, own, server, server);
    }
    int first = engine.equals(CLUSTER) ? port : port + (engine.equals(PRIMARY) ? 2 : 1) * PORTS_EACH;
    if (form == Form.primary || engine.equals(PRIMARY)) {
      var cluster = new EqualStores(home, work, first + 4, false);
      return new Server(engine, cluster.primaryPort(), cluster.servers, cluster);
    }
    var cluster = new NoKvCluster(home, work, first + 4, 1, false,
        form == Form.regions ? "raft.region_max_size = 2MiB\n" : "", first);
    return new Server(engine, first, cluster.servers(), cluster);
  }

  /** Writes random values whose keys lie among those of one kind, of which there are {@code keys}. */
  static void fill(int server, String kind, int keys, long values, int bytes) throws IOException {
    var random = new SplittableRandom(kind.hashCode());
    var value = new byte[bytes];
    try (var client = new RespClient(server)) {
      for (long i = 0; i < values; i++) {
        random.nextBytes(value);
        client.send("SET", String.format(Locale.ROOT, "%s:%012d:%d", kind, i * keys / values, i), value);
        if (i % 1024 == 1023 || i == values - 1) client.await();
      }
    }
  }

  private void compare(List<Server> servers, Report report) throws Exception {
    List<String> compared = rows.stream().filter(row -> !row.equals(TWO_GATEWAYS)).toList();
    for (Server server : servers) prepare(server, compared, report);
    var times = new ProcessorTimes();
    for (String row : compared) {
      for (int round = 0; round < rounds; round++) {
        for (Server server : round % 2 == 0 ? servers : servers.reversed()) measureSlice(server, row, report);
      }
      System.out.println(report.text(row));
      if (!row.equals("set") && !row.equals("get")) continue;
      for (String process : servers.getFirst().processes.cpuSecondsByName().keySet()) {
        times.add(row, process, report.median(row, CLUSTER, "cpuMicrosPerOp:" + process));
      }
    }
    for (Server server : servers) {
      if (server.isCluster()) report.titleOfCluster(server.engine, server.processes.regions());
    }
    report.append(times.measured());
    if (baseline.isGiven()) report.append(report.table("workload", CPU_COLUMNS));
  }

  private void prepare(Server server, List<String> compared, Report report) throws Exception {
    if (server.isCluster()) {
      if (isSharded(server.port)) {
        for (String kind : List.of("k", "n", "h")) fill(server.port, kind, 100_000, 100_000, 600);
      }
      fill(server.port, "k", 100_000, gigabytes * 1_000_000L, 1000);
    }
    if (compared.isEmpty()) return;
    // Redis compiles nothing, but needs its keys, and a rate that gives its first slice the full length.
    ServerWarmUp.Round round = () -> {
      for (String row : compared) slice(server.port, row, server.engine.equals("redis") ? 0.3 : 1.5);
    };
    for (int i = 0; i < warmUp; i++) round.run();
    jit.run(server.engine, server.processes, report, round);
  }

  private void measureSlice(Server server, String row, Report report) throws IOException, InterruptedException {
    long commands = requests(server.port, row, 1);
    Map<String, Double> before = server.processes.cpuSecondsByName();
    RedisBenchmark result = slice(server.port, row, 1);
    var metrics = new HashMap<>(
        Map.of(Report.RATE, result.rate(), "p50Micros", result.p50Micros(), "p99Micros", result.p99Micros()));
    server.processes.cpuSecondsByName().forEach((process, seconds) -> {
      double micros = 1e6 * (seconds - before.getOrDefault(process, 0.0)) / commands;
      metrics.put("cpuMicrosPerOp:" + process, micros);
      if (!process.equals("compilers")) metrics.merge("cpuMicrosPerOp", micros, Double::sum);
    });
    report.add(row, server.engine, metrics);
  }

  /** @param server its port */
  private boolean isSharded(int server) {
    return form == Form.regions && (server == port || server == port + PORTS_EACH);
  }

  private long requests(int server, String row, double seconds) {
    return Math.max(1, (long) (rates.getOrDefault(server + row, 0.0) * seconds / LEAST_REQUESTS)) * LEAST_REQUESTS;
  }

  private RedisBenchmark slice(int server, String row, double seconds) throws IOException, InterruptedException {
    int clients = row.endsWith(PER_LEADER) && isSharded(server) ? NoKvCluster.STORES * CLIENTS : CLIENTS;
    RedisBenchmark result = RedisBenchmark.run(server, clients, requests(server, row, seconds), arguments(row));
    rates.put(server + row, result.rate());
    return result;
  }

  /** Both gateways get the same number of requests, so the slower one finishes alone. */
  private void measureTwoGateways(NoKvCluster cluster, Report report) throws Exception {
    int second = port + 3;
    cluster.startGateway(second);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int round = -TWO_GATEWAYS_WARM_UP_ROUNDS; round < rounds; round++) {
        double alone = slice(round % 2 == 0 ? port : second, "hot-incr", 1).rate();
        long each = (long) alone / 2 + LEAST_REQUESTS;
        var other = threads.submit(() -> RedisBenchmark.run(second, CLIENTS / 2, each, arguments("hot-incr")).rate());
        double first = RedisBenchmark.run(port, CLIENTS / 2, each, arguments("hot-incr")).rate();
        double slower = Math.min(first, other.get());
        double faster = Math.max(first, other.get());
        if (round < 0) continue;
        // While both ran, the faster one did all its requests. The rest of the other took as long as at one gateway.
        double rest = Math.min(each, (each / slower - each / faster) * alone);
        report.add(TWO_GATEWAYS, "cluster", Map.of(Report.RATE, 2 * slower, "ofOneGateway", 2 * slower / alone,
            "smallerShare", (each - rest) / (2 * each - rest)));
      }
    }
    System.out.printf(Locale.ROOT,
        "%-17s  %.0f/s together, %.2f of one gateway; the slower one has at least %.2f of it%n",
        TWO_GATEWAYS, report.median(TWO_GATEWAYS, "cluster", Report.RATE),
        report.median(TWO_GATEWAYS, "cluster", "ofOneGateway"), report.median(TWO_GATEWAYS, "cluster", "smallerShare"));
  }
}

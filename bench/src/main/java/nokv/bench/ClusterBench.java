package nokv.bench;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Compares clusters of three servers on this machine. All of them are started and warmed up first. Short slices
 * alternate, so that both clusters see the same disturbances.
 */
@Command(name = "cluster", mixinStandardHelpOptions = true, sortOptions = false,
    subcommands = {GatewayBench.class, ReplicasBench.class},
    description = "Compares a cluster of three stores with etcd: durable puts and linearizable reads of 100 B. A "
        + "miss or a "
        + "wrong value fails the run.")
final class ClusterBench implements Callable<Integer> {
  private static final String IDLE = "idle";
  private static final String REGIONS = "regions";
  /** Keeps the number of regions that a row names. */
  static final String FIXED_REGIONS = "raft.region_max_load = 0\n";
  private static final int IDLE_REGIONS = 100;
  /** Time until regions hibernate. */
  private static final int SETTLE_SECONDS = 60;
  /** A round of warm-up while idle. Code that runs ten times a second is compiled only minutes after the start. */
  private static final int PAUSE_SECONDS = 20;
  /** Long enough to include periodic work, such as the search for locks in every region. */
  private static final int IDLE_MEASUREMENT_SECONDS = 60;
  private static final int[] WARM_UP_IN_FLIGHT = {64, 512, 64, 1};
  private static final int PORTS_EACH = 10;

  @Option(
      names = "--engines", split = ",", defaultValue = "nokv,etcd",
      description = "nokv, etcd, nokv-N = with N regions, nokv-feed = with a reader of all changes "
          + "(default: ${DEFAULT-VALUE})")
  private List<String> engines = List.of();

  @Option(names = "--rows", split = ",", defaultValue = "put:1,put:64,put:512,get:1,get:64,get:512,regions,idle",
      description = "put:N and get:N = with N requests in flight; regions = 512 puts in flight, four regions "
          + "compared with one; "
          + "idle = CPU time of 100 idle regions; many = start, idle cost and failover of many regions; grown = a "
          + "cluster that grows by itself, gets a fourth store and is emptied (default: ${DEFAULT-VALUE})")
  private List<String> rows = List.of();

  @Option(names = "--rounds", defaultValue = "5", description = "rounds (default: ${DEFAULT-VALUE})")
  private int rounds;

  @Option(
      names = "--seconds", defaultValue = "1",
      description = "duration of a row in each round (default: ${DEFAULT-VALUE})")
  private double seconds;

  @Option(
      names = "--warm-up", defaultValue = "35",
      description = "seconds of load before the first measurement, twice as long if two clusters warm up together "
          + "(default: "
          + "${DEFAULT-VALUE})")
  private double warmUp;

  @Mixin
  private final ServerWarmUp jit = new ServerWarmUp(240);

  @Option(names = "--many", defaultValue = "10000", description = "regions of the row many (default: ${DEFAULT-VALUE})")
  private int manyRegions;

  @Option(
      names = "--idle-seconds", defaultValue = "300",
      description = "duration of each idle measurement of the row many (default: ${DEFAULT-VALUE})")
  private int idleSeconds;

  @Option(
      names = "--grown", defaultValue = "2000",
      description = "regions of the row grown, with up to 1 MiB each on each store (default: ${DEFAULT-VALUE})")
  private int grownRegions;

  @Mixin
  private final ServerBenchOptions runs = new ServerBenchOptions();

  @Option(
      names = "--port", defaultValue = "21000",
      description = "the first of the ports to use (default: ${DEFAULT-VALUE})")
  private int port;

  /** Warmed-up clusters, by engine. */
  private final Map<String, ClusterLoad> loads = new LinkedHashMap<>();

  @Override
  public Integer call() throws Exception {
    return runs.run(engines, (work, report) -> {
      try {
        var loaded = rows.stream().filter(row -> row.contains(":")).toList();
        if (!loaded.isEmpty()) compare(engines, loaded, work, report);
        if (rows.contains(REGIONS))
          compare(List.of("nokv-4", "nokv"), List.of("put:512"), work, new Report(List.of("nokv-4", "nokv")));
      } finally {
        for (ClusterLoad load : loads.values()) load.cluster.close();
      }
      if (rows.contains(IDLE)) measureIdle(work, report);
      var figures = new Figures(report, engines.getFirst());
      Path home = runs.home.toAbsolutePath();
      if (rows.contains("many")) {
        new ManyRegionsBench(figures, manyRegions, idleSeconds).run(home, work, port, warmUp, rounds);
      }
      if (rows.contains("grown")) new GrowthBench(figures, grownRegions).run(home, work, port);
    });
  }

  private void compare(List<String> compared, List<String> loaded, Path work, Report report) throws Exception {
    if (compared.contains("etcd")) report.title("etcd", Versions.program("etcd"));
    warmUp(compared, work, report);
    for (int round = 0; round < rounds; round++) {
      for (String row : loaded)
        for (String engine : round % 2 == 0 ? compared : compared.reversed())
          report.add(row, engine, run(row, Objects.requireNonNull(loads.get(engine))));
    }
    for (String row : loaded) System.out.println(report.text(row));
    ClusterLoad own = loads.get("nokv");
    if (own != null) report.titleOfCluster("nokv", own.cluster.servers().regions());
  }

  private Map<String, Double> run(String row, ClusterLoad load) throws InterruptedException {
    if (!row.matches("(put|get):\\d+"))
      throw new IllegalStateException("no row named " + row + "; see --help");
    return load.run(row.startsWith("put"), Integer.parseInt(row.substring(4)), seconds);
  }

  /** Starts the clusters that are not running yet, and warms them up. */
  private void warmUp(List<String> compared, Path work, Report report) throws Exception {
    var warming = new ArrayList<Callable<Object>>();
    for (String engine : compared) {
      if (loads.containsKey(engine)) continue;
      var load = new ClusterLoad(open(engine, work.resolve(engine)));
      loads.put(engine, load);
      warming.add(() -> {
        load.load();
        for (int inFlight : WARM_UP_IN_FLIGHT)
          for (boolean puts : new boolean[] {true, false})
            load.run(puts, inFlight, warmUp * warming.size() / (2 * WARM_UP_IN_FLIGHT.length));
        return load;
      });
    }
    try (var threads = Executors.newThreadPerTaskExecutor(Thread.ofPlatform().factory())) {
      for (var warmed : threads.invokeAll(warming)) warmed.get();
    }
    for (String engine : compared) settle(engine, Objects.requireNonNull(loads.get(engine)), report);
  }

  private void settle(String engine, ClusterLoad load, Report report) throws Exception {
    jit.run(engine, load.cluster.servers(), report, () -> {
      for (int inFlight : WARM_UP_IN_FLIGHT)
        for (boolean puts : new boolean[] {true, false}) load.run(puts, inFlight, seconds);
    });
  }

  private void measureIdle(Path work, Report report) throws Exception {
    String engine = "nokv-" + IDLE_REGIONS;
    try (var cluster = open(engine, work.resolve(engine))) {
      TimeUnit.SECONDS.sleep(SETTLE_SECONDS);
      jit.run(engine, cluster.servers(), report, () -> TimeUnit.SECONDS.sleep(PAUSE_SECONDS));
      double before = cluster.servers().cpuSeconds();
      double compiled = cluster.servers().compilerSeconds();
      TimeUnit.SECONDS.sleep(IDLE_MEASUREMENT_SECONDS);
      double percent = (cluster.servers().cpuSeconds() - before) * 100 / IDLE_MEASUREMENT_SECONDS;
      report.add(IDLE, engines.getFirst(), Map.of("cpuPercent", percent));
      System.out.println(
          String.format(
              Locale.ROOT, "%-17s  %d regions, three stores and the timestamp service: %.1f %% of one processor", IDLE,
              IDLE_REGIONS, percent));
      new Figures(report, engines.getFirst()).add(IDLE, "cpuPercentCompiling",
          (cluster.servers().compilerSeconds() - compiled) * 100 / IDLE_MEASUREMENT_SECONDS,
          "% of one processor of that for the JVM's compilers");
    }
  }

  /** Opens a cluster. Each one gets the next range of ports, so that all can run at the same time. */
  private Cluster open(String engine, Path directory) throws Exception {
    int first = port + PORTS_EACH * loads.size();
    return switch (engine) {
      case "etcd" -> new EtcdCluster(directory, first);
      case "nokv", "nokv-feed" ->
        new NoKvCluster(runs.home.toAbsolutePath(), directory, first, 1, engine.equals("nokv-feed"), FIXED_REGIONS);
      default -> {
        if (!engine.matches("nokv-\\d+"))
          throw new IllegalStateException(
              "no engine named " + engine + "; available: nokv, nokv-N, nokv-feed and etcd");
        yield new NoKvCluster(
            runs.home.toAbsolutePath(), directory, first, Integer.parseInt(engine.substring("nokv-".length())), false,
            FIXED_REGIONS);
      }
    };
  }
}

package nokv.bench;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import nokv.bench.FixedRateLoad.Requests;
import nokv.bench.Report.Column;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures the latency that an application sees at a fixed, modest rate, while its server has other work. */
@Command(name = "steady", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Measures latency at a fixed rate: after a start, during and after a bulk load, and on three stores "
        + "after a failover and during a rebuild. Also bytes written, compaction backlog, memory and restart time.")
final class SteadyBench implements Callable<Integer>, AlternatingRuns.Scenario {
  private static final int CONNECTIONS = 32;
  private static final int CONNECTIONS_PER_HOT_READER = 16;
  /** With 1 MB a second, a round of the warm-up takes a second. */
  private static final int WARM_UP_KEYS = 1000;
  private static final int BACKLOG_SAMPLE_SECONDS = 2;
  private static final List<Column> LATENCIES = List.of(new Column("duration, s", FixedRateLoad.SECONDS, 1),
      new Column("SET p50, ms", "set.p50Micros", 1e3), new Column("SET p99, ms", "set.p99Micros", 1e3),
      new Column("GET p50, ms", "get.p50Micros", 1e3), new Column("GET p99, ms", "get.p99Micros", 1e3),
      new Column("cached GET p99, ms", "hot.p99Micros", 1e3),
      Column.ofWorstRun("slowest request, ms", FixedRateLoad.LONGEST, 1e3),
      Column.ofWorstRun("errors", FixedRateLoad.ERRORS, 1));
  private static final List<Column> COSTS = List.of(new Column("bulk load, MB/s", "loadMegabytesPerSecond", 1),
      new Column("write amplification", "writtenPerUserByte", 1),
      new Column("peak backlog in the load's first half, MB", "earlyBacklogBytes", 1e6),
      new Column("in its second half, MB", "lateBacklogBytes", 1e6),
      new Column("backlog afterwards, MB", "finalBacklogBytes", 1e6), new Column("memory, MB", "memoryBytes", 1e6),
      new Column("restart after SIGKILL, s", "restartSeconds", 1));

  @Option(names = "--form", defaultValue = "node", description = "node or stores (default: ${DEFAULT-VALUE})")
  private AlternatingRuns.Form form = AlternatingRuns.Form.node;

  @Option(names = "--engines", split = ",", defaultValue = "nokv",
      description = "nokv; for a node also redis and kvrocks (default: ${DEFAULT-VALUE})")
  private List<String> engines = List.of();

  @Option(names = "--gigabytes", defaultValue = "4", description = "size of the bulk load (default: ${DEFAULT-VALUE})")
  private double gigabytes;

  @Option(names = "--load-rate", defaultValue = "25",
      description = "MB a second that the bulk load tries to write (default: ${DEFAULT-VALUE})")
  private double loadRate;

  @Option(names = "--rate", defaultValue = "2000", description = "requests a second (default: ${DEFAULT-VALUE})")
  private int rate;

  @Option(names = "--seconds", defaultValue = "20",
      description = "duration of a phase without other work; twice that after the load (default: ${DEFAULT-VALUE})")
  private double seconds;

  @Mixin
  private final ServerWarmUp jit = new ServerWarmUp(60);

  @Mixin
  private final AlternatingRuns runs = new AlternatingRuns();

  @Override
  public Integer call() throws Exception {
    if (gigabytes <= 0 || loadRate <= 0 || rate <= 0 || seconds <= 0) {
      System.err.println("--gigabytes, --load-rate, --rate and --seconds must be above 0");
      return 2;
    }
    return runs.run(form, engines, this);
  }

  @Override
  public List<Table> tables(Report report) {
    return List.of(report.table("phase", LATENCIES), report.table("data", COSTS));
  }

  @Override
  public void warmUpClient(Callable<Deployment> spare) throws Exception {
    try (Deployment server = spare.call()) {
      application(new BulkData(gigabytes)).during(server.awaitPrimary(), FixedRateLoad.waiting(seconds));
    }
  }

  @Override
  public void run(String engine, Deployment deployment, Report report) throws Exception {
    var data = new BulkData(gigabytes);
    FixedRateLoad load = application(data);
    FixedRateLoad.Task idle = FixedRateLoad.waiting(seconds);
    int port = deployment.awaitPrimary();
    try (var client = new RespClient(port)) {
      client.send("SET", "hot", data.nextValue());
      client.await();
    }
    report.add("just started", engine, load.during(port, idle));
    load.during(port,
        () -> jit.run(engine, deployment.servers, report, () -> data.load(port, WARM_UP_KEYS, 1, new ErrorCount())));
    report.add("after the warm-up", engine, load.during(port, idle));
    measureBulkLoad(engine, deployment, data, report);
    if (deployment.isCluster()) {
      deployment.failOver();
      report.add("after a failover", engine, load.during(deployment.awaitPrimary(), idle));
      String lost = deployment.loseDisk();
      report.add("rebuilding a store", engine, load.during(deployment.awaitPrimary(), () -> deployment.rebuild(lost)));
    }
    report.add(size(), engine, Map.of("restartSeconds", deployment.restartSeconds()));
  }

  private String size() {
    return Table.figure(gigabytes) + " GB";
  }

  /** The hot key has its own connections, so that its replies wait behind no others. */
  private FixedRateLoad application(BulkData data) {
    var set = new Requests("set", () -> new Object[] {"SET", data.randomKey(), data.nextValue()});
    var get = new Requests("get", () -> new Object[] {"GET", data.randomKey()});
    var hot = new Requests("hot", () -> new Object[] {"GET", "hot"});
    var connections = new ArrayList<Requests>();
    for (int i = 0; i < CONNECTIONS; i += 2) {
      connections.add(set);
      connections.add(i % CONNECTIONS_PER_HOT_READER == 0 ? hot : get);
    }
    return new FixedRateLoad(rate, connections);
  }

  private void measureBulkLoad(String engine, Deployment deployment, BulkData data, Report report) throws Exception {
    ServerProcesses servers = deployment.servers;
    FixedRateLoad load = application(data);
    int port = deployment.awaitPrimary();
    double written = servers.largest(servers::writtenBytes);
    long sent = data.sentBytes();
    var errors = new ErrorCount();
    var backlog = new ArrayList<Double>();
    Map<String, Double> during;
    try (var thread = Executors.newSingleThreadExecutor()) {
      var phase = thread.submit(() -> load.during(port, () -> data.load(port, data.keys, loadRate, errors)));
      var ended = new CountDownLatch(1);
      thread.execute(ended::countDown);
      do {
        backlog.add(deployment.backlogBytes());
      } while (!ended.await(BACKLOG_SAMPLE_SECONDS, TimeUnit.SECONDS));
      during = phase.get();
    }
    backlog.add(deployment.backlogBytes());
    during.merge(FixedRateLoad.ERRORS, errors.total(), Double::sum);
    report.add("during the bulk load", engine, during);
    report.add("after the bulk load", engine, load.during(port, FixedRateLoad.waiting(2 * seconds)));
    report.add(size(), engine, Map.of(
        "loadMegabytesPerSecond", data.megabytes() / during.getOrDefault(FixedRateLoad.SECONDS, Double.NaN),
        "writtenPerUserByte", (servers.largest(servers::writtenBytes) - written) / (data.sentBytes() - sent),
        "earlyBacklogBytes", Collections.max(backlog.subList(0, backlog.size() / 2)),
        "lateBacklogBytes", Collections.max(backlog.subList(backlog.size() / 2, backlog.size())),
        "finalBacklogBytes", deployment.backlogBytes(),
        "memoryBytes", servers.largest(servers::anonymousBytes)));
  }
}

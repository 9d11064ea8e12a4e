package nokv.bench;

import com.codahale.metrics.Counting;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.LongAdder;
import nokv.api.ConflictException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import org.HdrHistogram.ConcurrentHistogram;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures contended transactions. The engines take turns, so that their ratios are paired. */
@Command(name = "oltp", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Runs transactions after TPC-C, and transactions that read and write one key: embedded beside "
        + "RocksDB, and on three stores. Inconsistent data fail the run.")
final class OltpBench implements Callable<Integer> {
  private static final String P99 = "p99Micros";
  private static final List<Report.Column> COLUMNS = List.of(new Report.Column("attempts", "attempts", 1),
      new Report.Column("round trips", "roundTrips", 1),
      Report.Column.ofWorstRun("given up", "givenUp", 1));

  /** Names as on the command line. */
  enum Form { embedded, stores }

  enum Load { tpcc, increment }

  @Option(names = "--forms", split = ",", defaultValue = "embedded,stores", description = "default: ${DEFAULT-VALUE}")
  private List<Form> forms = List.of();

  @Option(names = "--rows", split = ",", defaultValue = "tpcc,increment", description = "default: ${DEFAULT-VALUE}")
  private List<Load> loads = List.of();

  @Option(names = "--threads", defaultValue = "32", description = "client threads (default: ${DEFAULT-VALUE})")
  private int threads;

  @Option(names = "--seconds", defaultValue = "10", description = "length of a round (default: ${DEFAULT-VALUE})")
  private double seconds;

  @Option(names = "--rounds", defaultValue = "3", description = "rounds (default: ${DEFAULT-VALUE})")
  private int rounds;

  @Option(names = "--warm-up", defaultValue = "2", description = "rounds before those (default: ${DEFAULT-VALUE})")
  private int warmUp;

  @Option(names = "--port", defaultValue = "21500",
      description = "the first of ten ports to use (default: ${DEFAULT-VALUE})")
  private int port;

  @Mixin
  private final ServerBenchOptions options = new ServerBenchOptions();

  @Override
  public Integer call() throws Exception {
    var engines = forms.contains(Form.embedded) ? List.of("nokv", "rocksdb") : List.of("nokv");
    return options.run(engines, (work, report) -> {
      for (Form form : forms) {
        if (form == Form.embedded) measureEmbedded(work, report);
        else measureStores(work.resolve("stores"), report);
      }
      report.append(report.table("workload", COLUMNS));
    });
  }

  private void measureEmbedded(Path work, Report report) throws Exception {
    report.title("rocksdb", Versions.library("rocksdbjni"));
    try (KvStore store = NoKV.options().directory(work.resolve("nokv")).set("engine.sync", "always").open();
        var rocks = new RocksOltpStore(work.resolve("rocksdb"))) {
      var engines = new LinkedHashMap<String, OltpWorkload>();
      engines.put("nokv", OltpWorkload.load(new NoKvOltpStore(store)));
      engines.put("rocksdb", OltpWorkload.load(rocks));
      measure("embedded", engines, new MetricRegistry(), report);
    }
  }

  private void measureStores(Path work, Report report) throws Exception {
    var metrics = new MetricRegistry();
    try (var stores = new EqualStores(options.home, work, port, false)) {
      Path client = Files.writeString(work.resolve("client.conf"),
          Files.readString(work.resolve("cluster.conf")) + "plugins.frontends = []\n");
      try (KvStore store = NoKV.fromConfig(client, metrics)) {
        measure("three stores", Map.of("nokv", OltpWorkload.load(new NoKvOltpStore(store))), metrics, report);
      }
      stores.servers.checkRunning();
    }
  }

  private void measure(String form, Map<String, OltpWorkload> engines, MetricRegistry metrics, Report report)
      throws InterruptedException {
    for (Load load : loads) {
      String row = load + ", " + form;
      var order = List.copyOf(engines.entrySet());
      for (int round = -warmUp; round < rounds; round++) {
        for (var engine : round % 2 == 0 ? order : order.reversed()) {
          Map<String, Double> measured = run(engine.getValue(), load, round, metrics);
          if (round < 0) continue;
          report.add(row, engine.getKey(), measured);
          System.out.printf(Locale.ROOT, "%-24s %-8s %7.0f / s, p99 %7.1f ms%n", row, engine.getKey(),
              measured.get(Report.RATE), measured.getOrDefault(P99, Double.NaN) / 1000);
        }
      }
    }
    engines.values().forEach(OltpWorkload::check);
  }

  /** A transaction that is given up counts for the latencies and round trips, but not for the rate. */
  private Map<String, Double> run(OltpWorkload workload, Load load, int round, MetricRegistry metrics)
      throws InterruptedException {
    var micros = new ConcurrentHistogram(3);
    var attempts = new LongAdder();
    var givenUp = new LongAdder();
    long tripsBefore = roundTrips(metrics);
    long start = System.nanoTime();
    var terminals = new ArrayList<Callable<Boolean>>();
    for (int i = 0; i < threads; i++) {
      int terminal = i;
      var random = new Random(new Random((long) round * threads + i).nextLong());
      terminals.add(() -> {
        do {
          OltpWorkload.Request request = load == Load.tpcc ? workload.draw(random, terminal) : workload.increment();
          long began = System.nanoTime();
          try {
            workload.run(request, attempts::increment);
          } catch (ConflictException e) {
            givenUp.increment();
          }
          micros.recordValue((System.nanoTime() - began) / 1000);
        } while (Figures.secondsSince(start) < seconds);
        return true;
      });
    }
    try (var pool = Executors.newFixedThreadPool(threads)) {
      for (var terminal : pool.invokeAll(terminals)) terminal.get();
    } catch (ExecutionException e) {
      throw new IllegalStateException("a transaction failed: " + e.getCause(), e);
    }
    double done = micros.getTotalCount() - givenUp.doubleValue();
    long trips = roundTrips(metrics) - tripsBefore;
    var measured = new HashMap<>(Report.percentiles(micros));
    measured
        .putAll(Map.of(Report.RATE, done / Figures.secondsSince(start), "attempts", attempts.sum() / done, "roundTrips",
            trips == 0 ? Double.NaN : trips / done, "givenUp", givenUp.doubleValue()));
    return measured;
  }

  /** Returns the number of requests to stores and for timestamps; 0 in an embedded store. */
  private static long roundTrips(MetricRegistry metrics) {
    Map<String, Metric> all = metrics.getMetrics();
    long count = all.get("tso.client_batch_size") instanceof Counting requests ? requests.getCount() : 0;
    if (all.get("transport.store_latency") instanceof Gauge<?> gauge && gauge.getValue() instanceof Map<?, ?> stores) {
      for (Object requests : stores.values()) count += ((Number) requests).longValue();
    }
    return count;
  }
}

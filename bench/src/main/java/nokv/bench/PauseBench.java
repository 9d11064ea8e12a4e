package nokv.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.bench.FixedRateLoad.Requests;
import nokv.bench.Report.Column;
import org.HdrHistogram.ConcurrentHistogram;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures how long other clients' large values and large commands hold up a small write. */
@Command(name = "pauses", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Measures the latency of small SETs beside eight writers of large values, and beside commands on "
        + "large collections.")
final class PauseBench implements Callable<Integer>, AlternatingRuns.Scenario {
  private static final int WRITERS = 8;
  private static final int WARM_UP_ELEMENTS = 20_000;
  private static final FixedRateLoad SMALL_WRITES = new FixedRateLoad(200,
      List.of(new Requests("set", () -> new Object[] {"SET", "small", 1})));
  private static final List<Column> COLUMNS = List.of(new Column("one large request, s", "largeSeconds", 1),
      new Column("small SET p50, ms", "set.p50Micros", 1e3), new Column("small SET p99, ms", "set.p99Micros", 1e3),
      Column.ofWorstRun("slowest small SET, ms", FixedRateLoad.LONGEST, 1e3),
      Column.ofWorstRun("failed small SETs", FixedRateLoad.ERRORS, 1),
      Column.ofWorstRun("failed large requests", "largeErrors", 1));

  /** Names as on the command line. */
  private enum Work {
    values, lrem, ltrim, sort, sunionstore, zunionstore, hgetall, hexpire
  }

  @Option(names = "--rows", split = ",", description = "${COMPLETION-CANDIDATES}; default: all")
  private List<Work> rows = List.of(Work.values());

  @Option(names = "--form", defaultValue = "stores", description = "node or stores (default: ${DEFAULT-VALUE})")
  private AlternatingRuns.Form form = AlternatingRuns.Form.stores;

  @Option(names = "--megabytes", defaultValue = "20", description = "size of a large value (default: ${DEFAULT-VALUE})")
  private int megabytes;

  @Option(names = "--elements", defaultValue = "1000000",
      description = "size of a large collection (default: ${DEFAULT-VALUE})")
  private int elements;

  @Option(names = "--seconds", defaultValue = "20", description = "duration of the row values. Each row is measured "
      + "for a quarter of that after its end, for the work that it leaves behind (default: ${DEFAULT-VALUE})")
  private double seconds;

  @Mixin
  private final ServerWarmUp jit = new ServerWarmUp(60);

  @Mixin
  private final AlternatingRuns runs = new AlternatingRuns();

  @Override
  public Integer call() throws Exception {
    return runs.run(form, List.of("nokv"), this);
  }

  @Override
  public List<Table> tables(Report report) {
    return List.of(report.table("other clients send", COLUMNS));
  }

  @Override
  public void run(String engine, Deployment deployment, Report report) throws Exception {
    jit.run(engine, deployment.servers, report, () -> {
      for (Work row : rows) measure(deployment.awaitPrimary(), row, Math.min(elements, WARM_UP_ELEMENTS), 0);
    });
    for (Work row : rows) {
      String label = row == Work.values
          ? "SETs of " + megabytes + " MB, " + WRITERS + " at a time"
          : String.format(Locale.ROOT, "%S on %,d elements", row, elements);
      report.add(label, engine, measure(deployment.awaitPrimary(), row, elements, seconds));
    }
  }

  private Map<String, Double> measure(int port, Work row, int size, double duration) throws Exception {
    List<Object[]> requests = prepare(port, row, size);
    double repeatSeconds = row == Work.values ? duration : 0;
    var errors = new ErrorCount();
    var micros = new ConcurrentHistogram(3);
    var clients = new ArrayList<Callable<Void>>();
    for (Object[] request : requests) {
      clients.add(() -> {
        try (var client = new RespClient(port)) {
          long began = System.nanoTime();
          do {
            long sent = System.nanoTime();
            if (errors.call(client, request)) micros.recordValue((System.nanoTime() - sent) / 1000);
          } while (Figures.secondsSince(began) < repeatSeconds);
        } catch (IOException e) {
          errors.add(e.toString());
        }
        return null;
      });
    }
    Map<String, Double> metrics = SMALL_WRITES.during(port, () -> {
      try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
        for (var done : threads.invokeAll(clients)) done.get();
      }
      try (var client = new RespClient(port)) {
        errors.call(client, "DEL", "large", "result");
      }
      FixedRateLoad.waiting(duration / 4).run();
    });
    metrics.put("largeSeconds", micros.getTotalCount() == 0 ? Double.NaN : micros.getValueAtPercentile(50) / 1e6);
    metrics.put("largeErrors", errors.total());
    return metrics;
  }

  /** Writes the collection that a row needs. Returns the request of each of its clients. */
  private List<Object[]> prepare(int port, Work row, int size) throws IOException {
    return switch (row) {
      case values -> {
        var value = new byte[megabytes * 1_000_000];
        new SplittableRandom(1).nextBytes(value);
        yield IntStream.range(0, WRITERS).mapToObj(writer -> new Object[] {"SET", "value:" + writer, value}).toList();
      }
      case lrem -> onCollection(port, size, "RPUSH", "e#", "LREM large 1 e" + size / 2);
      case ltrim -> onCollection(port, size, "RPUSH", "e#", "LTRIM large " + size / 2 + " -1");
      case sort -> onCollection(port, size, "RPUSH", "e#", "SORT large ALPHA STORE result");
      case sunionstore -> onCollection(port, size, "SADD", "e#", "SUNIONSTORE result large");
      case zunionstore -> onCollection(port, size, "ZADD", "# e#", "ZUNIONSTORE result 1 large");
      case hgetall -> onCollection(port, size, "HSET", "e# #", "HGETALL large");
      case hexpire -> onCollection(port, size, "HSET", "e# #", "HEXPIRE large 3600 FIELDS " + size
          + IntStream.range(0, size).mapToObj(i -> " e" + i).collect(Collectors.joining()));
    };
  }

  /** @param element the arguments of {@code add} for element number # */
  private static List<Object[]> onCollection(int port, int size, String add, String element, String command)
      throws IOException {
    try (var client = new RespClient(port)) {
      client.send("DEL", "large");
      CommandGrowthBench.add(client, add + " large", size, i -> element.replace("#", Integer.toString(i)));
    }
    return List.<Object[]>of(command.split(" "));
  }
}

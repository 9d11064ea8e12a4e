package nokv.bench;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * Process that measures one row on one engine. {@code RowWorker load ENGINE ROW DIRECTORY SCALE} fills the directory.
 * {@code RowWorker run ENGINE ROW SCALE} warms up, unless {@code cold} replaces {@code run}, and waits for requests:
 * each line on standard input is the directory of a store to measure. The response has a line {@code figure NAME VALUE}
 * for each metric ({@code NaN} = not applicable) and a line {@code done}. The process exits at the end of its input. A
 * wrong result of the engine ends it with a stack trace and exit code 1.
 */
final class RowWorker {
  static final String DONE = "done";
  /** Name of the store for warming up rows that write, beside the measured one. */
  static final String WARM_UP = "warm-up";
  static final int STEP_OPERATIONS = 1000;
  private static final int IDLE_CHECK_MILLIS = 200;
  private static final int MAX_IDLE_CHECKS = 100;

  private final String name;
  private final Row row;
  private final double scale;
  private final boolean cold;
  private @Nullable Path directory;
  private @Nullable Engine engine;
  private @Nullable RowOperations workload;
  private long openingNanos;
  private long openingCpuNanos;

  private RowWorker(String name, Row row, double scale, boolean cold) {
    this.name = name;
    this.row = row;
    this.scale = scale;
    this.cold = cold;
  }

  public static void main(String[] arguments) throws Exception {
    Row row = Row.of(arguments[2]);
    double scale = Double.parseDouble(arguments[arguments.length - 1]);
    if (arguments[0].equals("load")) load(arguments[1], row, Files.createDirectories(Path.of(arguments[3])), scale);
    else new RowWorker(arguments[1], row, scale, arguments[0].equals("cold")).serveRequests();
  }

  private static void load(String name, Row row, Path directory, double scale) throws Exception {
    Engine engine = Engines.open(name, directory, false);
    fill(engine, row, row.keys(scale));
    if (row == Row.REOPEN) Runtime.getRuntime().halt(0);
    engine.settle();
    engine.close();
  }

  private static void fill(Engine engine, Row row, int keys) {
    for (int i = 0; i < keys; i++) {
      long number = BenchData.permute(i, keys, 1);
      engine.put(BenchData.key(number), BenchData.createValue(number, 0, row.valueBytes));
    }
  }

  private void serveRequests() throws Exception {
    ProcessMetrics.readAll();
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = lines.readLine()) != null;) {
      Path next = Path.of(line);
      if (!next.equals(directory)) {
        close();
        open(next);
      }
      measure().forEach((figure, value) -> System.out.println("figure " + figure + " " + value));
      System.out.println(DONE);
    }
    close();
  }

  private void open(Path next) throws Exception {
    int keys = row.keys(scale);
    boolean warmsUp = !cold && directory == null;
    if (warmsUp && !row.readsOnly() && row != Row.REOPEN)
      new WarmUp(row, keys).runOnSeparateStore(name, next.resolveSibling(WARM_UP));
    directory = next;
    long cpu = ProcessMetrics.cpuNanos();
    long before = System.nanoTime();
    var opened = Engines.open(name, Files.createDirectories(next), row.sync());
    opened.get(BenchData.key(0));
    openingNanos = System.nanoTime() - before;
    openingCpuNanos = ProcessMetrics.cpuNanos() - cpu;
    engine = opened;
    if (row.initialData == Row.InitialData.WRITTEN) fill(opened, row, keys);
    workload = new RowOperations(row, opened, keys);
    if (warmsUp && row.readsOnly()) new WarmUp(row, keys).warmUp(workload);
  }

  private void close() {
    if (engine != null) engine.close();
    engine = null;
  }

  private Map<String, Double> measure() throws Exception {
    var load = Objects.requireNonNull(workload);
    var store = Objects.requireNonNull(engine);
    awaitIdle();
    long written = ProcessMetrics.writtenBytes();
    long cpu = ProcessMetrics.cpuNanos();
    load.writeLatency.reset();
    var result = row == Row.REOPEN
        ? reopenResult()
        : run(load, 0, row == Row.OVERWRITE3 ? 3 * row.keys(scale) : row.operations(scale), 11 + load.rounds++);
    long cpuNanos = row == Row.REOPEN ? openingCpuNanos : ProcessMetrics.cpuNanos() - cpu;
    if (row == Row.OVERWRITE3 || row == Row.FILL4K || row == Row.FILL64K) store.settle();
    load.verify();
    awaitIdle();
    var figures = new LinkedHashMap<String, Double>();
    figures.put("opsPerSecond", result.operations * 1e9 / result.nanos);
    figures.put("p50Micros", result.latency.getValueAtPercentile(50) / 1e3);
    figures.put("p99Micros", result.latency.getValueAtPercentile(99) / 1e3);
    figures.put("p999Micros", result.latency.getValueAtPercentile(99.9) / 1e3);
    figures.put("p9999Micros", result.latency.getValueAtPercentile(99.99) / 1e3);
    if (load.writeLatency.getTotalCount() > 0) {
      figures.put("writeP9999Micros", load.writeLatency.getValueAtPercentile(99.99) / 1e3);
      figures.put("longestWriteMicros", load.writeLatency.getMaxValue() / 1e3);
    }
    figures.put("cpuMicrosPerOp", cpuNanos / 1e3 / result.operations);
    figures.put("writtenPerUserByte", ratio(ProcessMetrics.writtenBytes() - written, result.userBytes));
    figures.put(
        "diskPerLiveByte",
        ratio(
            diskBytes(Objects.requireNonNull(directory)), load.liveKeys(result.operations) * (16 + row.valueBytes)));
    figures.put("peakRssBytes", ProcessMetrics.peakRssBytes());
    figures.put("reopenMillis", openingNanos / 1e6);
    return figures;
  }

  /** Returns the ratio; NaN if there are no user bytes. */
  private static double ratio(long bytes, long userBytes) {
    return userBytes == 0 ? Double.NaN : (double) bytes / userBytes;
  }

  /** Returns the opening of the store as the row's only operation. */
  private Result reopenResult() {
    var latency = new Histogram(3);
    latency.recordValue(openingNanos);
    return new Result(1, openingNanos, 0, latency);
  }

  /**
   * Waits until the engine's background work is done. It would otherwise disturb the measurement of another engine, or
   * be counted although it belongs to earlier writes.
   */
  private static void awaitIdle() throws InterruptedException {
    for (int i = 0; i < MAX_IDLE_CHECKS; i++) {
      long before = ProcessMetrics.cpuNanos();
      TimeUnit.MILLISECONDS.sleep(IDLE_CHECK_MILLIS);
      if (ProcessMetrics.cpuNanos() - before < IDLE_CHECK_MILLIS * 50_000L) return;
    }
  }

  record Result(long operations, long nanos, long userBytes, Histogram latency) {}

  /** Runs operations, starting with number {@code from}, on the row's threads. */
  static Result run(RowOperations workload, int from, int operations, long seed) throws Exception {
    Row row = workload.row;
    var stop = new AtomicBoolean();
    try (var pool = Executors.newCachedThreadPool()) {
      var writer = row == Row.READWHILEWRITING ? pool.submit(() -> {
        var random = new SplittableRandom(99);
        long bytes = 0;
        while (!stop.get()) bytes += workload.write(random);
        return bytes;
      }) : null;
      var tasks = new ArrayList<Callable<Result>>();
      int each = operations / row.threads;
      for (int t = 1; t < row.threads; t++) {
        int thread = t;
        tasks.add(() -> runOperations(workload, thread, new SplittableRandom(thread + seed), from, each));
      }
      long start = System.nanoTime();
      var others = tasks.stream().map(pool::submit).toList();
      Result own = runOperations(workload, 0, new SplittableRandom(seed), from, each);
      long userBytes = own.userBytes;
      for (var other : others) {
        userBytes += other.get().userBytes;
        own.latency.add(other.get().latency);
      }
      long nanos = System.nanoTime() - start;
      stop.set(true);
      if (writer != null) userBytes += writer.get();
      return new Result((long) each * row.threads, nanos, userBytes, own.latency);
    }
  }

  private static Result runOperations(RowOperations workload, int thread, SplittableRandom random, int from,
      int operations) {
    var latency = new Histogram(3);
    long userBytes = 0;
    long start = System.nanoTime();
    for (int i = from; i < from + operations; i += STEP_OPERATIONS) {
      userBytes += runStep(workload, thread, random, i, Math.min(from + operations, i + STEP_OPERATIONS), latency);
    }
    return new Result(operations, System.nanoTime() - start, userBytes, latency);
  }

  /**
   * Runs as many operations as a step of the warm-up. The JIT compiler would compile a longer loop during the
   * measurement.
   */
  private static long runStep(RowOperations workload, int thread, SplittableRandom random, int from, int to,
      Histogram latency) {
    long userBytes = 0;
    long before = System.nanoTime();
    for (int i = from; i < to; i += workload.row.batch()) {
      userBytes += workload.run(thread, i, random);
      long after = System.nanoTime();
      latency.recordValue(after - before);
      before = after;
    }
    return userBytes;
  }

  /** Returns the size of all files, including logs. For sparse files, as LMDB uses them, this is the nominal size. */
  private static long diskBytes(Path directory) throws IOException {
    try (var files = Files.walk(directory)) {
      return files.filter(Files::isRegularFile).mapToLong(file -> {
        try {
          return ((Number) Files.getAttribute(file, "unix:size")).longValue();
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      }).sum();
    }
  }
}

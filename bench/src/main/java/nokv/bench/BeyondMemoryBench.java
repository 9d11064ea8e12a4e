package nokv.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Fills one server after the other with several times its caches, then reads and overwrites random keys. */
@Command(name = "beyond-memory", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Compares a node with Kvrocks on more data than their memory holds: about 750 MiB each, no syncs.")
final class BeyondMemoryBench implements Callable<Integer> {
  private static final List<String> ROWS = List.of("load", "get", "get-pipelined", "set", "set-pipelined");
  private static final List<Report.Column> SIZES = List.of(new Report.Column("memory, MB", "peakRssBytes", 1e6),
      new Report.Column("disk for each byte of data", "diskPerLiveByte", 1));
  private static final int CLIENTS = 50;
  private static final List<Integer> COLD_CLIENTS = List.of(1, CLIENTS);
  /** The field of fio's terse output, version 3, with the reads per second. */
  private static final int FIO_RATE_FIELD = 7;
  private static final int PIPELINE = 16;
  /** Parts in which a row is measured, so that one load of the data shows a spread. */
  private static final int SLICES = 3;
  private static final int TOGETHER = 1000;
  /** Visits the keys in a scattered order, each once, unless their number is a multiple of this prime. */
  private static final long STRIDE = 7_368_787;

  @Mixin
  private final ServerWarmUp jit = new ServerWarmUp(60);

  @Mixin
  private final Baseline baseline = new Baseline();

  @Mixin
  private final ServerBenchOptions options = new ServerBenchOptions();

  @Option(names = "--kvrocks", defaultValue = "kvrocks", description = "its program (default: ${DEFAULT-VALUE})")
  private String kvrocks = "";

  @Option(names = "--engines", split = ",", defaultValue = "nokv,kvrocks", description = "default: ${DEFAULT-VALUE}")
  private List<String> engines = List.of();

  @Option(names = "--keys", defaultValue = "10000000", description = "keys (default: ${DEFAULT-VALUE})")
  private int keys;

  @Option(names = "--value-bytes", defaultValue = "200", description = "length of a value (default: ${DEFAULT-VALUE})")
  private int valueBytes;

  @Option(
      names = "--requests", defaultValue = "200000",
      description = "requests of a row, four times as many with pipelines (default: ${DEFAULT-VALUE})")
  private int requests;

  @Option(names = "--cold", description = "measures the load and GETs, with the files dropped from the page cache "
      + "before each run; the engine fio then shows the limit of the disk")
  private boolean cold;

  @Option(names = "--rounds", defaultValue = "1", description = "rounds (default: ${DEFAULT-VALUE})")
  private int rounds;

  @Option(names = "--port", defaultValue = "21420", description = "a free port (default: ${DEFAULT-VALUE})")
  private int port;

  @Override
  public Integer call() throws Exception {
    return options.run(baseline.after(engines), (work, report) -> {
      baseline.addTitle(report);
      for (int round = 0; round < rounds; round++) {
        for (String engine : baseline.after(engines)) {
          if (engine.equals("fio")) {
            measureDisk(work, report);
            continue;
          }
          try (var server = new ServerProcesses(work)) {
            start(server, engine, work.resolve("data"));
            if (!RedisServers.isNoKv(engine)) report.title(engine, Versions.program(kvrocks));
            measure(server, engine, work.resolve("data"), report);
          }
          Bench.delete(work.resolve("data"));
        }
      }
      report.append(report.table("size", SIZES));
      List<String> rows = cold ? COLD_CLIENTS.stream().map(BeyondMemoryBench::coldRow).toList() : ROWS;
      for (String row : rows) System.out.println(report.text(row));
    });
  }

  private void start(ServerProcesses server, String engine, Path data) throws IOException, InterruptedException {
    boolean own = RedisServers.isNoKv(engine);
    Path home = baseline.home(engine, options.home);
    var command = own
        ? new ProcessBuilder(home.resolve("bin/nokv-launcher").toString(), "serve",
            "--workdir", data.toString(), "-Dengine.sync=none",
            "-Dresp.listen_addr=127.0.0.1:" + port, "-Dmetrics.listen_addr=127.0.0.1:0")
        // Its memtables take about as much more as do those of NoKV and its JVM beside the heap.
        : new ProcessBuilder(kvrocks, "--bind", "127.0.0.1", "--port", "" + port, "--dir", data.toString(), "--workers",
            "2", "--rocksdb.block_cache_size", "512", "--log-dir", "stdout",
            "--pidfile", data + ".pid");
    ServerProcesses.withJvmOption(command, "-Xmx512m");
    try {
      server.start(engine, command);
    } catch (IOException e) {
      throw new IllegalStateException(e.getMessage() + "; name the program with " + (own ? "--home" : "--kvrocks"), e);
    }
    server.await(engine, own ? "ready in" : "Ready to accept connections");
  }

  private void measure(ServerProcesses server, String engine, Path data, Report report) throws Exception {
    long began = System.nanoTime();
    double cpu = server.cpuSeconds();
    double[] micros = load();
    double rate = keys / Figures.secondsSince(began);
    double cpuMicros = (server.cpuSeconds() - cpu) * 1e6 / keys;
    server.awaitCompactions();
    try (var files = Files.walk(data)) {
      double disk = files.filter(Files::isRegularFile).mapToLong(file -> file.toFile().length()).sum();
      report.add("load", engine, Map.of(Report.RATE, rate, "p50Micros", micros[micros.length / 2], "p99Micros",
          micros[micros.length * 99 / 100], "cpuMicrosPerOp", cpuMicros, "diskPerLiveByte",
          disk / keys / (valueBytes + 16)));
    }
    if (cold) measureCold(server, engine, data, report);
    else measureCached(server, engine, report);
    report.add("load", engine, Map.of("peakRssBytes", (double) server.anonymousBytes(engine)));
  }

  private void measureCached(ServerProcesses server, String engine, Report report) throws Exception {
    run("get-pipelined", 2L * requests);
    for (String row : ROWS.subList(1, ROWS.size())) {
      long count = Math.ceilDiv(row.endsWith("pipelined") ? 4L * requests : requests, SLICES);
      jit.run(engine, server, report, () -> run(row, count));
      for (int slice = 0; slice < SLICES; slice++) {
        double cpu = server.cpuSeconds();
        RedisBenchmark result = run(row, count);
        report.add(row, engine, figures(result, (server.cpuSeconds() - cpu) * 1e6 / count));
      }
    }
  }

  private static String coldRow(int clients) {
    return "cold-get:" + clients;
  }

  private long coldRequests(int clients) {
    return Math.ceilDiv(requests, clients == 1 ? 4 * SLICES : SLICES);
  }

  private void measureCold(ServerProcesses server, String engine, Path data, Report report) throws Exception {
    List<String> get = List.of("-r", "" + keys, "-t", "get");
    // Fills the servers' own caches with indexes and filters.
    RedisBenchmark.run(port, CLIENTS, 4L * requests, get);
    jit.run(engine, server, report, () -> {
      dropFromPageCache(data);
      for (int clients : COLD_CLIENTS) RedisBenchmark.run(port, clients, coldRequests(clients), get);
    });
    for (int clients : COLD_CLIENTS) {
      long count = coldRequests(clients);
      for (int slice = 0; slice < SLICES; slice++) {
        dropFromPageCache(data);
        double cpu = server.cpuSeconds();
        RedisBenchmark result = RedisBenchmark.run(port, clients, count, get);
        report.add(coldRow(clients), engine, figures(result, (server.cpuSeconds() - cpu) * 1e6 / count));
      }
    }
  }

  /** Needs GNU {@code dd}, but no privilege. A file may be deleted meanwhile. Small files are not worth a process. */
  private static void dropFromPageCache(Path directory) throws IOException, InterruptedException {
    var command = new ProcessBuilder("find", directory.toString(), "-ignore_readdir_race", "-type", "f", "-size", "+1M",
        "-exec", "sh", "-c",
        "for f; do dd if=\"$f\" iflag=nocache count=0 status=none || [ ! -e \"$f\" ] || exit; done",
        "sh", "{}", "+");
    if (command.inheritIO().start().waitFor() != 0) {
      throw new IllegalStateException("find or dd has failed to drop " + directory + " from the page cache");
    }
  }

  private static Map<String, Double> figures(RedisBenchmark result, double cpuMicros) {
    return Map.of(Report.RATE, result.rate(), "p50Micros", result.p50Micros(), "p99Micros", result.p99Micros(),
        "cpuMicrosPerOp", cpuMicros);
  }

  /** Reads random pages of a file of the size of the data, with as many in flight as the servers have clients. */
  private void measureDisk(Path work, Report report) throws IOException, InterruptedException {
    if (!cold) throw new IllegalStateException("the engine fio needs --cold");
    for (int clients : COLD_CLIENTS) {
      Process fio = new ProcessBuilder("fio", "--name=disk", "--directory=" + work, "--rw=randread", "--bs=4k",
          "--size=" + (long) keys * valueBytes, "--direct=1", "--ioengine=libaio", "--iodepth=" + clients,
          "--runtime=5", "--minimal").redirectError(ProcessBuilder.Redirect.INHERIT).start();
      List<String> lines = fio.inputReader().readAllLines();
      if (fio.waitFor() != 0) throw new IllegalStateException("fio has failed: " + lines);
      double rate = Double.parseDouble(lines.getLast().split(";", -1)[FIO_RATE_FIELD]);
      report.add(coldRow(clients), "fio", Map.of(Report.RATE, rate));
    }
  }

  /** Writes the keys that {@code redis-benchmark} uses. Returns the sorted microseconds of the MSETs. */
  private double[] load() throws IOException {
    var micros = new double[Math.ceilDiv(keys, TOGETHER)];
    var random = new SplittableRandom(1);
    var bytes = new byte[(valueBytes + 1) / 2];
    try (var client = new RespClient(port)) {
      var request = new ArrayList<Object>(List.of("MSET"));
      for (long i = 1; i <= keys; i++) {
        random.nextBytes(bytes);
        String number = Long.toString(i * STRIDE % keys);
        request.add("key:" + "0".repeat(12 - number.length()) + number);
        request.add(HexFormat.of().formatHex(bytes).substring(0, valueBytes));
        if (i % TOGETHER != 0 && i != keys) continue;
        long began = System.nanoTime();
        client.send(request.toArray());
        client.await();
        micros[(int) ((i - 1) / TOGETHER)] = Figures.secondsSince(began) * 1e6;
        request.subList(1, request.size()).clear();
      }
    }
    Arrays.sort(micros);
    return micros;
  }

  private RedisBenchmark run(String row, long count) throws IOException, InterruptedException {
    var arguments = new ArrayList<>(List.of("-r", "" + keys, "-d", "" + valueBytes, "-t", row.substring(0, 3)));
    if (row.endsWith("pipelined")) arguments.addAll(List.of("-P", "" + PIPELINE));
    return RedisBenchmark.run(port, CLIENTS, count, arguments);
  }
}

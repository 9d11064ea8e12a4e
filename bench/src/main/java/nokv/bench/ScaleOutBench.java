package nokv.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Doubles a sharded cluster. Simulated disks set the rates, so that one machine can stand for six. */
@Command(name = "scale-out", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Measures uncached reads and bulk writes on three stores with slow simulated disks, adds three "
        + "stores, and measures again.")
final class ScaleOutBench implements Callable<Integer> {
  private static final int STORES = 3;
  private static final int VALUE_BYTES = 16_000;
  private static final int READERS_PER_STORE = 8;
  private static final int WRITERS_PER_STORE = 4;
  private static final int SETS_PER_PIPELINE = 4;
  private static final int LOADED_TOGETHER = 50;
  private static final int ROUNDS = 3;
  private static final int QUIET_SECONDS = 15;
  /** The sizes are in proportion to the data. */
  private static final String CONFIG = """
      resp.in_stores = true
      metrics.listen_addr = "127.0.0.1:0"
      tso.standby_port_offset = 10
      raft { leaders = spread, region_max_size = 3MiB, log_keep = 1MiB, log_limit = 8MiB }
      engine { block_cache_size = 2MiB, memtable_size = 2MiB, table_size = 2MiB, level_size = 8MiB }
      engine.wal_segment_size = 2MiB
      vlog.segment_size = 4MiB
      plugins.vfs = fault
      fault { iops = 60, bandwidth = 2MiB, latency = 1ms, page_cache = false }
      """;

  @Option(names = "--keys", defaultValue = "2000",
      description = "keys of 16 KB; at least 1000, to give each store a region (default: ${DEFAULT-VALUE})")
  private int keys;
  @Option(names = "--seconds", defaultValue = "10", description = "duration of a round (default: ${DEFAULT-VALUE})")
  private int seconds;
  @Option(names = "--port", defaultValue = "21600",
      description = "the first of thirty ports to use (default: ${DEFAULT-VALUE})")
  private int port;
  @Mixin
  private final ServerBenchOptions options = new ServerBenchOptions();

  /** Sends requests, and returns their number. */
  @FunctionalInterface
  private interface Pipeline {
    int send(RespClient client) throws IOException;
  }

  @Override
  public Integer call() throws Exception {
    return options.run(List.of(title(2 * STORES), title(STORES)), (work, report) -> {
      try (var servers = new ServerProcesses(work)) {
        for (int stores : List.of(STORES, 2 * STORES)) {
          growTo(stores, servers, work);
          if (stores == STORES) load();
          awaitBalance(stores, servers);
          measure("get", stores, READERS_PER_STORE, this::read, report);
          measure("set:" + SETS_PER_PIPELINE, stores, WRITERS_PER_STORE, this::write, report);
        }
      }
    });
  }

  private static String title(int stores) {
    return "NoKV on " + stores + " stores";
  }

  private void growTo(int stores, ServerProcesses servers, Path work) throws IOException, InterruptedException {
    Path config = Files.writeString(work.resolve(stores + ".conf"), IntStream.rangeClosed(1, stores)
        .mapToObj(id -> "{store_id = " + id + ", listen_addr = \"127.0.0.1:" + (port + 10 + id) + "\"}")
        .collect(Collectors.joining(", ", CONFIG + "stores = [", "]\n")));
    for (int id = servers.names().size() + 1; id <= stores; id++) {
      var store = new ProcessBuilder(options.home.resolve("bin/nokv-launcher").toAbsolutePath().toString(), "serve",
          "--config", config.toString(), "--store-id", "" + id, "--workdir", work.resolve("store-" + id).toString(),
          "-Dresp.listen_addr=127.0.0.1:" + (port + id));
      servers.start("store-" + id, ServerProcesses.withJvmOption(store, "-Xmx768m"));
    }
    for (String name : servers.names()) servers.await(name, "nokv: ready");
  }

  private static void awaitBalance(int stores, ServerProcesses servers) throws Exception {
    var movedNanos = new AtomicLong(System.nanoTime());
    Figures.await("the balance of " + stores + " stores", () -> {
      servers.checkRunning();
      if (!isAtRest(stores, servers)) movedNanos.set(System.nanoTime());
      return Figures.secondsSince(movedNanos.get()) > QUIET_SECONDS;
    });
  }

  private static boolean isAtRest(int stores, ServerProcesses servers) {
    try {
      String state = servers.page("store-1", "/commands/scheduler").replaceAll("\\s", "");
      return state.contains("\"under_way\":[]")
          && Pattern.compile("\"leaders\":[1-9]").matcher(state).results().count() == stores;
    } catch (IOException e) {
      // Placement does not answer while its leader changes.
      return false;
    }
  }

  private void load() throws IOException {
    try (var client = new RespClient(port + 1)) {
      for (int number = 0; number < keys; number++) {
        client.send("SET", key(number), value());
        if (number % LOADED_TOGETHER == 0) client.await();
      }
      client.await();
    }
  }

  private static String key(int number) {
    return String.format(Locale.ROOT, "k:%09d", number);
  }

  private static byte[] value() {
    var value = new byte[VALUE_BYTES];
    ThreadLocalRandom.current().nextBytes(value);
    return value;
  }

  private int read(RespClient client) throws IOException {
    client.send("GET", key(ThreadLocalRandom.current().nextInt(keys)));
    return 1;
  }

  /** Adds neighbouring keys to any region. */
  private int write(RespClient client) throws IOException {
    var random = ThreadLocalRandom.current();
    String place = key(random.nextInt(keys));
    for (int i = 0; i < SETS_PER_PIPELINE; i++) client.send("SET", place + ":" + random.nextLong(), value());
    return SETS_PER_PIPELINE;
  }

  private void measure(String row, int stores, int clientsPerStore, Pipeline pipeline, Report report) throws Exception {
    var replies = new AtomicLong();
    var ended = new AtomicBoolean();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var clients = IntStream.range(0, stores * clientsPerStore).mapToObj(number -> threads.submit(() -> {
        try (var client = new RespClient(port + 1 + number % stores)) {
          while (!ended.get()) {
            int sent = pipeline.send(client);
            client.await();
            replies.addAndGet(sent);
          }
        }
        return null;
      })).toList();
      try {
        // The disks allow a burst at first.
        TimeUnit.SECONDS.sleep(seconds / 2);
        for (int round = 0; round < ROUNDS; round++) {
          replies.set(0);
          TimeUnit.SECONDS.sleep(seconds);
          report.add(row, title(stores), Map.of(Report.RATE, replies.doubleValue() / seconds));
        }
      } finally {
        ended.set(true);
      }
      for (var client : clients) client.get();
    }
  }
}

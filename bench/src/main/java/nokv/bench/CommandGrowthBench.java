package nokv.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Times each command on data beside few and beside many keys and elements, in NoKV and in Redis. */
@Command(name = "growth", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Finds the commands whose cost grows with the data where that of Redis does not, and how long they "
        + "hold up a writer of another key. Fails for such a command unless the reference names it.")
final class CommandGrowthBench implements Callable<Integer> {
  private static final double MAX_GROWTH = 3;
  /** Below this, a ratio is noise. */
  private static final double MIN_MILLIS = 1;
  private static final double MAX_PAUSE_MILLIS = 100;
  private static final int MAX_RUNS = 15;
  private static final long MAX_ROW_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final int TOGETHER = 1000;
  private static final int GATEWAY_PORT_OFFSET = 10;

  @Mixin
  private final ServerBenchOptions options = new ServerBenchOptions();

  @Option(
      names = "--keys", split = ",", defaultValue = "10000,10000000",
      description = "the two numbers of other keys (default: ${DEFAULT-VALUE})")
  private int[] keys = {};

  @Option(
      names = "--elements", split = ",", defaultValue = "100,1000000",
      description = "the two sizes of the collections (default: ${DEFAULT-VALUE})")
  private int[] elements = {};

  @Option(names = "--rows", defaultValue = "", description = "only rows that contain this regular expression")
  private String filter = "";

  @Option(names = "--cluster", description = "measure a gateway of three stores instead of a node")
  private boolean cluster;

  @Option(names = "--port", defaultValue = "21400", description = "first of 12 free ports (default: ${DEFAULT-VALUE})")
  private int port;

  /** @param millis median of the runs; NaN = the server lacks the command */
  private record Timing(double millis, double pauseMillis, boolean refused) {}

  @Override
  public Integer call() throws Exception {
    if (keys.length != 2 || elements.length != 2 || Math.min(elements[0], elements[1]) < 20) {
      System.err.println("--keys and --elements take two numbers each, the elements at least 20");
      return 2;
    }
    return options.run(RedisServers.ENGINES, (work, report) -> {
      var sweeps = new ArrayList<Map<String, Timing>>();
      for (String engine : RedisServers.ENGINES) {
        for (int size = 0; size < 2; size++) sweeps.add(sweep(engine, size, work.resolve(engine + size)));
      }
      compare(sweeps, report);
    });
  }

  private static List<String> rows() throws IOException {
    try (var in = Objects.requireNonNull(CommandGrowthBench.class.getResourceAsStream("growth.txt"))) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8).lines()
          .filter(line -> !line.isBlank() && !line.startsWith("#")).toList();
    }
  }

  private Map<String, Timing> sweep(String engine, int size, Path work) throws Exception {
    int served = port + GATEWAY_PORT_OFFSET;
    var timings = new LinkedHashMap<String, Timing>();
    try (AutoCloseable servers = cluster && engine.equals("nokv")
        ? new NoKvCluster(options.home, work, port, 1, false, "")
        : RedisServers.start(engine, "none", options.home, options.redis, served, work)) {
      if (servers instanceof NoKvCluster stores) stores.startGateway(served);
      try (var client = new RespClient(served); var writer = new RespClient(served)) {
        if (engine.equals("nokv") && size == 0) listUntimed(client);
        fill(client, keys[size], elements[size]);
        for (String row : rows()) {
          if (!row.matches(".*(" + filter + ").*")) continue;
          timings.put(row, measure(client, writer, row.replace("{n}", "" + elements[size])
              .replace("{m}", "" + elements[size] / 2).replaceFirst("^! ", "")));
        }
      }
    }
    Bench.delete(work);
    return timings;
  }

  private static void listUntimed(RespClient client) throws IOException {
    var names = new TreeSet<String>();
    for (String category : List.of("read", "write")) {
      names.addAll(client.strings("COMMAND", "LIST", "FILTERBY", "ACLCAT", category));
    }
    String all = String.join(" \n", rows()) + " ";
    names.removeIf(name -> all.contains("*" + name.replace('|', ' ').toUpperCase(Locale.ROOT) + " "));
    System.out.println("Commands on data without a row: " + String.join(" ", names));
  }

  private static void fill(RespClient client, int keys, int elements) throws IOException {
    add(client, "MSET", keys, i -> String.format(Locale.ROOT, "key:%012d %d", i * 7_368_787L % keys, i));
    add(client, "HSET h", elements, i -> "e" + i + " " + i);
    add(client, "RPUSH l", elements, i -> "e" + i);
    add(client, "SADD s", elements, i -> "e" + i);
    add(client, "ZADD z", elements, i -> i + " e" + i);
    add(client, "GEOADD g", elements, i -> i % 1000 / 10.0 + " " + i / 1000 % 1000 / 20.0 + " e" + i);
    for (int i = 1; i <= elements; i++) {
      client.send("XADD", "x", i + "-1", "f", i);
      if (i % TOGETHER == 0) client.await();
    }
    client.send("XGROUP", "CREATE", "x", "all", "0");
    for (int left = elements / 2; left > 0; left -= TOGETHER) {
      client.send("XREADGROUP", "GROUP", "all", "c", "COUNT", Math.min(left, TOGETHER), "STREAMS", "x", ">");
      client.await();
    }
    client.send("SADD", "s2", "e1", "other");
    client.send("ZADD", "z2", 1, "e1", 1, "other");
    client.send("SET", "whole", "x".repeat(elements));
    client.send("SETRANGE", "bits", 0, "x".repeat(elements));
    client.await();
    run(client, "JSON.SET j $ [0]");
    for (int left = elements - 1; left > 0; left -= TOGETHER) {
      run(client, "JSON.ARRAPPEND j $" + " 0".repeat(Math.min(left, TOGETHER)));
    }
    run(client, "JSON.SET o $ {}");
    for (int from = 0; from < elements; from += TOGETHER) {
      var members = new StringJoiner(",", "{", "}");
      for (int i = from; i < Math.min(elements, from + TOGETHER); i++) members.add("\"e" + i + "\":1");
      run(client, "JSON.MERGE o $ " + members);
    }
  }

  /** Sends a command for {@code count} elements, {@value #TOGETHER} at a time. */
  static void add(RespClient client, String command, int count, IntFunction<String> arguments)
      throws IOException {
    for (int from = 0; from < count; from += TOGETHER) {
      var line = new StringBuilder(command);
      for (int i = from; i < Math.min(count, from + TOGETHER); i++) line.append(' ').append(arguments.apply(i));
      client.send((Object[]) line.toString().split(" "));
      client.await();
    }
  }

  /** Returns the error reply; empty = there was none. */
  private static String run(RespClient client, String command) throws IOException {
    client.send((Object[]) command.split(" "));
    try {
      client.await();
      return "";
    } catch (IllegalStateException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private static Timing measure(RespClient client, RespClient writer, String row) throws IOException {
    var millis = new double[row.contains("FLUSHALL") ? 1 : MAX_RUNS];
    double pause = 0;
    String error = "";
    int runs = 0;
    for (long end = System.nanoTime() + MAX_ROW_NANOS; runs < millis.length && System.nanoTime() < end; runs++) {
      for (String command : row.split(" ; ", -1)) {
        if (!command.startsWith("*")) {
          if (error.isEmpty() || command.startsWith("SELECT")) run(client, command);
          continue;
        }
        var done = new AtomicBoolean();
        var longest = CompletableFuture.supplyAsync(() -> longestWrite(writer, done), Thread::startVirtualThread);
        long began = System.nanoTime();
        error = run(client, command.substring(1));
        millis[runs] = (System.nanoTime() - began) / 1e6;
        done.set(true);
        pause = Math.max(pause, longest.join());
      }
    }
    Arrays.sort(millis, 0, runs);
    boolean lacks = error.contains("unknown") || error.contains("syntax");
    return new Timing(lacks ? Double.NaN : millis[(runs - 1) / 2], pause, !error.isEmpty());
  }

  /** Writes another key every millisecond, and returns the longest time that it has taken, in milliseconds. */
  private static double longestWrite(RespClient writer, AtomicBoolean done) {
    long longest = 0;
    for (LockSupport.parkNanos(1_000_000); !done.get(); LockSupport.parkNanos(1_000_000)) {
      long began = System.nanoTime();
      try {
        run(writer, "SET other 1");
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      longest = Math.max(longest, System.nanoTime() - began);
    }
    return longest / 1e6;
  }

  /** @param sweeps NoKV small and large, then Redis small and large */
  private static void compare(List<Map<String, Timing>> sweeps, Report report) {
    var unnamed = new ArrayList<String>();
    System.out.printf("%-52s %19s %19s %9s%n", "milliseconds", "NoKV small, large", "Redis small, large", "writer");
    for (String row : sweeps.getFirst().keySet()) {
      List<Timing> timings = sweeps.stream().map(each -> Objects.requireNonNull(each.get(row))).toList();
      double[] millis = timings.stream().mapToDouble(Timing::millis).toArray();
      Timing large = timings.get(1);
      boolean grows = millis[1] > Math.max(MIN_MILLIS, MAX_GROWTH * millis[0]) && !(millis[3] > MAX_GROWTH * millis[2]);
      String name = row.replaceFirst("^(! )?(.* ; )?\\*([A-Z][^;]*).*", "$3").strip()
          + (row.startsWith("SELECT") ? " (small database)" : "");
      String verdict = (grows ? row.startsWith("!") ? " grows, as documented" : " GROWS" : "")
          + (large.pauseMillis > MAX_PAUSE_MILLIS ? " holds up writers" : "") + (large.refused ? " refused" : "");
      if (grows && !row.startsWith("!")) unnamed.add(name);
      System.out.printf(Locale.ROOT, "%-52s %9.2f %9.2f %9.2f %9.2f %9.1f%s%n", name, millis[0], millis[1], millis[2],
          millis[3], large.pauseMillis, verdict);
      for (int i = 0; i < 2; i++) {
        report.add(name, RedisServers.ENGINES.get(i), Map.of("smallMillis", millis[2 * i], "largeMillis",
            millis[2 * i + 1], "writerPauseMillis", timings.get(2 * i + 1).pauseMillis));
      }
    }
    if (!unnamed.isEmpty()) throw new IllegalStateException("costs that grow: " + String.join(", ", unnamed));
  }
}

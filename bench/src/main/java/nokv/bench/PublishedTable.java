package nokv.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A named run of a benchmark. Those in {@link #MANUAL} each fill a block of benchmarks.md.
 *
 * @param seconds planned duration on 2 processors, with the longest warm-up
 * @param size further arguments of a measurement
 * @param trialSize replaces them in a trial
 */
record PublishedTable(String name, int seconds, String benchmark, String size, String trialSize) {
  private static final String CLUSTER_ROWS = " --rows set,get,mset";
  private static final String CLUSTER_TRIAL = "--rounds 1 --warm-up 0 --settle 0";
  private static final String NODE_TRIAL = "--rounds 2 --seconds 0.1 --warm-up 0 --settle 0 --keys 1000";
  private static final String ENGINE_TRIAL = "--cold --rounds 1 --scale 0.01";
  private static final String STEADY_TRIAL = "--gigabytes 0.01 --rate 200 --seconds 1 --settle 0 --runs 1";
  private static final Set<String> WITH_BASELINE = Set.of("regions-cpu", "steady-node", "steady-stores", "rebuild");

  /** The tables that a user decides by. Together they take about 90 minutes. */
  static final List<PublishedTable> MANUAL = List.of(
      new PublishedTable("redis", 300,
          "redis --engines nokv,redis,kvrocks --sync always --rows set:1,set:16,get:1,get:16",
          "--rounds 5 --warm-up 1 --settle 180", NODE_TRIAL),
      new PublishedTable("large", 100, "redis --sync none --rows set:1,get:1 --value-bytes 102400",
          "--keys 1000 --rounds 3 --warm-up 1 --settle 60", NODE_TRIAL),
      new PublishedTable("applications", 560, "applications --sync always",
          "--settle 240", "--elements 2000 --rounds 1 --seconds 0.02 --settle 0"),
      new PublishedTable("cold-gets", 1500, "beyond-memory --cold",
          "--keys 100000000 --value-bytes 100 --requests 150000 --settle 60",
          "--keys 10000 --requests 3000 --settle 0"),
      new PublishedTable("steady-node", 450, "steady --engines nokv,redis,kvrocks",
          "--gigabytes 1 --runs 1 --seconds 10 --settle 180", STEADY_TRIAL),
      new PublishedTable("scale-out", 450, "scale-out",
          "--keys 2000 --seconds 10", "--keys 1000 --seconds 1"),
      new PublishedTable("steady-stores", 400, "steady --form stores --load-rate 8",
          "--gigabytes 0.4 --runs 1 --seconds 10 --settle 120", STEADY_TRIAL),
      new PublishedTable("replicas", 250, "cluster replicas" + CLUSTER_ROWS,
          "--settle 150", CLUSTER_TRIAL),
      new PublishedTable("regions", 600,
          "cluster redis --form regions --beside-primary --no-node" + CLUSTER_ROWS + ",set-per-leader,get-per-leader",
          "--rounds 5 --settle 200", CLUSTER_TRIAL),
      new PublishedTable("rocksdb", 450, "--rows fillrandom:large,sync:1,readrandom:large,seek10:large",
          "--scale 0.4", ENGINE_TRIAL),
      new PublishedTable("oltp", 150, "oltp --rows tpcc", "--seconds 5 --rounds 5 --warm-up 4",
          "--seconds 0.2 --rounds 1 --warm-up 0"),
      new PublishedTable("etcd", 250, "cluster --rows put:1,put:64,get:1,get:64",
          "--rounds 3 --warm-up 5 --settle 120", "--rounds 2 --seconds 0.2 --warm-up 0.5 --settle 0"));
  /** With those that are measured only on request, and printed. */
  static final List<PublishedTable> ALL = Stream.concat(MANUAL.stream(), Stream.of(
      new PublishedTable("first-seconds", 40, "first-seconds --rows set", "--seconds 5", "--seconds 2 --rounds 1"),
      new PublishedTable("cold", 60, "--rows fillrandom,sync:1,readrandom:1", "--scale 0.5 --cold", ENGINE_TRIAL),
      new PublishedTable("mvstore", 60, "--engines nokv,mvstore --rows seek10:written,readrandom:1", "--scale 0.5",
          ENGINE_TRIAL),
      new PublishedTable("kvrocks", 200, "beyond-memory --value-bytes 500", "--keys 2000000 --requests 100000",
          "--keys 10000 --requests 3000 --settle 0"),
      new PublishedTable("regions-cpu", 720, "cluster redis --form regions --no-node --rows set,set:16",
          "--rounds 9 --settle 240", CLUSTER_TRIAL),
      new PublishedTable("large-node", 1800, "steady", "--gigabytes 40 --runs 1", STEADY_TRIAL),
      new PublishedTable("large-stores", 2200, "steady --form stores --load-rate 8", "--gigabytes 12 --runs 1",
          STEADY_TRIAL),
      new PublishedTable("rebuild", 1800, "rebuild", "--gigabytes 2 --runs 3", "--gigabytes 0.01 --runs 1"),
      new PublishedTable("pauses", 1500, "pauses", "--runs 3",
          "--megabytes 1 --elements 1000 --seconds 1 --settle 0 --runs 1")))
      .toList();

  /** @param overrides values by the name of their option, without its dashes */
  String arguments(boolean trial, Map<String, String> overrides) {
    var words = new ArrayList<>(List.of((benchmark + " " + (trial ? trialSize : size)).split(" ")));
    overrides.forEach((option, value) -> {
      int at = words.indexOf("--" + option);
      if (at < 0) words.addAll(List.of("--" + option, value));
      else words.set(at + 1, value);
    });
    return String.join(" ", words);
  }

  /** Returns true if the table shows another release, when one is given. */
  boolean hasBaseline() {
    return WITH_BASELINE.contains(name);
  }

  /** Returns false for embedded engines, whose benchmark is no subcommand. */
  boolean startsServers() {
    return !benchmark.startsWith("--");
  }
}

package nokv.bench;

import java.util.List;
import java.util.Map;

/**
 * A block of benchmarks.md, and the benchmark that fills it.
 *
 * @param seconds usual duration on 2 processors
 * @param size further arguments of a measurement
 * @param trialSize replaces them in a trial
 * @param headlines the README's words for the rows that it repeats, by row
 */
record PublishedTable(String name, int seconds, String benchmark, String size, String trialSize,
    Map<String, String> headlines) {
  private static final String CLUSTER_ROWS = " --rows set,get,incr,hset,set:16,mget,mset,hot-incr,job";
  private static final String CLUSTER_TRIAL = "--rounds 1 --warm-up 0";
  private static final String NODE_TRIAL = "--rounds 2 --seconds 0.1 --warm-up 0 --settle 0 --keys 1000";
  private static final String ENGINE_TRIAL = "--cold --rounds 1 --scale 0.01";

  static final List<PublishedTable> ALL = List.of(
      new PublishedTable("replicas", 170, "cluster replicas" + CLUSTER_ROWS + ",delay", "--warm-up 8", CLUSTER_TRIAL,
          Map.of("set", "Durable SET, 50 clients: three stores against three Redis with WAITAOF")),
      new PublishedTable("primary", 140, "cluster redis --form primary --no-node" + CLUSTER_ROWS,
          "--rounds 3 --warm-up 9", CLUSTER_TRIAL, Map.of()),
      new PublishedTable("regions", 210, "cluster redis --form regions --no-node" + CLUSTER_ROWS,
          "--rounds 3 --warm-up 13", CLUSTER_TRIAL,
          Map.of("set", "Durable SET, 50 clients: a sharded, replicated cluster against one unreplicated Redis")),
      new PublishedTable("redis", 125, "redis --sync none,always --rows set:1,set:16,get:1",
          "--rounds 3 --warm-up 1 --settle 25", NODE_TRIAL,
          Map.of("set:1 always", "Durable SET, 50 clients: one server each")),
      new PublishedTable("large", 40, "redis --sync none --rows set:1,get:1 --value-bytes 102400",
          "--keys 1000 --rounds 3 --warm-up 1 --settle 15", NODE_TRIAL,
          Map.of("set:1 none", "SET of 100 KiB without fsync: one server each; only NoKV writes to disk")),
      new PublishedTable("first-seconds", 40, "first-seconds --rows set", "--seconds 5", "--seconds 2 --rounds 1",
          Map.of()),
      new PublishedTable("rocksdb", 170, "--rows fillrandom,sync:1,readrandom:1,seek100", "--scale 0.5",
          ENGINE_TRIAL,
          Map.of("fillrandom", "Embedded random writes without fsync: one thread, 50 MiB, warm JVM")),
      new PublishedTable("cold", 60, "--rows fillrandom,sync:1,readrandom:1", "--scale 0.5 --cold", ENGINE_TRIAL,
          Map.of()),
      new PublishedTable("mvstore", 60, "--engines nokv,mvstore --rows seek10:written,readrandom:1", "--scale 0.5",
          ENGINE_TRIAL, Map.of()),
      new PublishedTable("etcd", 160, "cluster --rows put:1,put:64,get:1,get:64", "--rounds 3 --warm-up 15 --settle 80",
          "--rounds 2 --seconds 0.2 --warm-up 0.5 --settle 0",
          Map.of("put:64", "Durable puts from Java, 64 in flight: three servers each")),
      new PublishedTable("kvrocks", 140, "beyond-memory --value-bytes 500", "--keys 2000000 --requests 100000",
          "--keys 10000 --requests 3000", Map.of()));

  String arguments(boolean trial) {
    return benchmark + " " + (trial ? trialSize : size);
  }

  /** Returns false for embedded engines, whose benchmark is no subcommand. */
  boolean startsServers() {
    return !benchmark.startsWith("--");
  }
}

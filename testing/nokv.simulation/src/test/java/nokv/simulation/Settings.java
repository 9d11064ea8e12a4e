package nokv.simulation;

import static nokv.simulation.world.World.MICRO;
import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.simulation.world.World;
import nokv.spi.NodeConfig;

/**
 * What a seed draws before its history begins. The limits are tiny, so that seconds of load reach what takes a real
 * cluster days. Each seed also leaves out most kinds of faults and operations: with all of them at once, one would undo
 * what another prepares (swarm testing: Groce et al., ISSTA 2012).
 */
final class Settings {
  private final World world;
  /** Divides the timeouts and the times of faults. Clients retry at fixed intervals, so short outages cost less. */
  private final int haste;
  final Focus focus;
  final int stores;
  final int regions;
  /** The operator splits no further. */
  final int maxRegions;
  final int keys;
  /** One key in so many is too long for the primary's lock, so that its commits take two phases; 0 = none. */
  final int longKeys;
  final int valueBytes;
  /** True if a follower needs a snapshot after a few writes. */
  final boolean hasShortLog;
  final boolean hasTimestampProcess;
  final long loadNanos;
  final long thinkNanos;
  final long faultIntervalNanos;
  final long longestFaultNanos;
  final long changeIntervalNanos;
  final long syncNanos;
  final long networkNanos;
  final long clientLeaseNanos;
  /** These four are 0 if they do not happen. */
  final int lateRequests;
  final int coldReads;
  final int preemptionInterval;
  final double drift;
  /** Each list has its members as often as their weights say. */
  final List<Fault> faults;
  final List<Client.Operation> operations;
  final List<Operator.Change> changes;
  /** False if requests end before a slow sync does. */
  final boolean isPatient;
  /** True if each start of a process draws other timeouts and modes. */
  private final boolean optionsDiffer;
  /** How long a single node keeps old versions, which incremental backups need. */
  private final String keptVersions;
  private final Map<String, String> options = new TreeMap<>();

  Settings(World world, Focus focus) {
    this.world = world;
    this.focus = focus;
    boolean hasRedis = focus.hasRedis();
    boolean onLocks = focus == Focus.LOCKS;
    boolean contends = focus == Focus.CONTENTION;
    boolean onSnapshots = focus == Focus.SNAPSHOTS;
    boolean isPlain = focus.operations.isEmpty() && focus.changes.isEmpty();
    hasShortLog = onSnapshots || focus == Focus.LIVENESS || focus == Focus.REGIONS && world.oneIn(2);
    stores = oneOf(3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 4, 5, 5, 5, 7);
    regions = onLocks ? oneOf(2, 3) : oneOf(1, 2, 3, 4);
    maxRegions = regions + oneOf(1, 2, 2, 8);
    keys = (int) world.between(6, contends ? 12 : 60);
    longKeys = contends ? oneOf(0, 2) : oneOf(0, 0, 0, 0, 4, 8);
    valueBytes = (int) world.between(hasShortLog ? 8 << 10 : 64, contends ? 128 : 16 << 10);
    hasTimestampProcess = world.oneIn(4);
    // The lifetime of a lock is fixed, and a request must be able to outlast it.
    haste = onLocks ? 1 : oneOf(1, 2, 4, 4, 4);
    // Some seeds spread few operations over many faults.
    boolean isSparse = !hasRedis && !onSnapshots && !contends && world.oneIn(2);
    boolean isLong = isSparse || !isPlain && !contends;
    loadNanos = focus == Focus.LIVENESS
        ? between(SECOND, 3 * SECOND)
        : isLong ? between(18 * SECOND, 40 * SECOND) : between(6 * SECOND, (contends ? 10 : 20) * SECOND);
    thinkNanos = loadNanos / (focus == Focus.LIVENESS
        ? 10
        : isSparse ? world.between(30, 150) : world.between(contends ? 300 : 100, 400));
    faultIntervalNanos = isPlain
        ? between(300 * MILLI, isSparse ? SECOND : 3 * SECOND)
        : between(2 * SECOND, 8 * SECOND);
    longestFaultNanos = between(SECOND, 5 * SECOND);
    changeIntervalNanos = between(150 * MILLI, focus == Focus.REGIONS || contends ? 400 * MILLI : 2 * SECOND);
    syncNanos = world.oneIn(8) ? 0 : between(100 * MICRO, 20 * MILLI);
    networkNanos = between(100 * MICRO, 5 * MILLI);
    // The checker of Redis replies accepts no error for a snapshot that is too old.
    clientLeaseNanos = (hasRedis ? 60_000 : between(500, 3000)) * MILLI;
    lateRequests = onLocks ? 6 : oneOf(0, 0, 10, 50);
    // Only such reads wait for a stalled disk.
    coldReads = focus == Focus.LIVENESS ? oneOf(1, 2, 10) : oneOf(0, 0, 2, 10);
    preemptionInterval = oneOf(0, 0, 200, 2000);
    drift = oneOf(0.0, 0.001, 0.05);
    faults = subset(Fault.values(), oneOf(2, 4, 8));
    // A step back could hide a suspension from both clocks, which the product does not promise to survive.
    if (faults.contains(Fault.SUSPENSION) || hasRedis)
      faults.replaceAll(each -> each == Fault.CLOCK_STEP ? Fault.PAUSE : each);
    operations = subset(Client.Operation.values(), 2);
    operations.add(oneOf(Client.Operation.PUT, Client.Operation.TRANSACTION));
    changes = world.oneIn(5) ? new ArrayList<>() : subset(Operator.Change.values(), 2);
    // Merges need regions, and splits alone soon have no key left.
    if (world.oneIn(2))
      for (int i = 0; i < 4; i++) changes.addAll(List.of(Operator.Change.SPLIT, Operator.Change.MERGE));
    favour(operations, focus.operations);
    favour(changes, focus.changes);
    // Without a peer that has lost its disk and one that is removed, a region has no majority.
    if (faults.contains(Fault.LOST_DISK)) changes.removeIf(Operator.Change::removesPeer);
    optionsDiffer = world.oneIn(3);
    isPatient = onLocks || world.oneIn(2);
    keptVersions = oneOf("0s", "100ms", "1m");
    drawLimits();
    drawModes(options);
  }

  /** Adapts a time that suits the default timeouts to those of this seed. */
  long shorten(long time) {
    return time / haste;
  }

  /** Draws a time, and shortens it. */
  long between(long least, long most) {
    return shorten(world.between(least, most));
  }

  private String millis(Integer... choices) {
    return oneOf(choices) / haste + "ms";
  }

  @SafeVarargs
  private <T> T oneOf(T... choices) {
    return choices[world.random.nextInt(choices.length)];
  }

  /** Keeps about one in so many, but at least one. */
  private <T> List<T> subset(T[] all, int oneIn) {
    var weighted = new ArrayList<T>();
    while (weighted.isEmpty()) {
      for (T each : all) {
        if (world.oneIn(oneIn)) for (long weight = world.between(1, 8); weight > 0; weight--) weighted.add(each);
      }
    }
    return weighted;
  }

  /** Adds members until they are at least two thirds of the list. */
  private static <T> void favour(List<T> drawn, List<T> favoured) {
    for (int size = 3 * drawn.size() + 1; !favoured.isEmpty() && drawn.size() < size;) drawn.addAll(favoured);
  }

  private void drawLimits() {
    long report = between(400, 2000);
    options.put("raft.report_interval", report + "ms");
    options.put("raft.store_gone_after", oneOf(5 * report + 2000 / haste, 1_800_000L) + "ms");
    options.put("raft.client_lease", clientLeaseNanos / MILLI + "ms");
    options.put("raft.safe_point_interval", between(200, 3000) + "ms");
    options.put("raft.log_keep", size(256, hasShortLog ? 512 : 64 << 10));
    options.put("raft.log_limit", size(4 << 10, hasShortLog ? 8 << 10 : 512 << 10));
    options.put("raft.entry_size", size(256, 1 << 20));
    options.put("raft.entry_cache_size", size(1 << 10, 1 << 20));
    options.put("raft.mailbox_size", oneOf("32KiB", "8MiB", "8MiB"));
    options.put("raft.commands_size", oneOf("32KiB", "5MiB", "5MiB"));
    options.put("raft.region_max_size", oneOf("1MiB", "256MiB"));
    options.put("raft.region_max_load", oneOf("0", "0", "20"));
    options.put("raft.io_threads", oneOf("1", "1", "3"));
    if (!isPatient) {
      options.put("raft.request_deadline", millis(2000));
      options.put("raft.attempt_timeout", between(100, 1000) + "ms");
    } else {
      bePatient(options);
    }
    options.put("engine.memtable", oneOf("art", "art", "skiplist"));
    options.put("engine.memtable_size", oneOf("64KiB", "64KiB", "256KiB"));
    options.put("engine.memtables", oneOf("2", "3"));
    options.put("engine.block_cache_size", oneOf("64KiB", "1MiB"));
    options.put("engine.level0_compaction_trigger", oneOf("1", "2", "4"));
    options.put("engine.level_size", size(32 << 10, 512 << 10));
    options.put("engine.table_size", size(8 << 10, 128 << 10));
    options.put("engine.wal_segment_size", size(4 << 10, hasShortLog ? 8 << 10 : 128 << 10));
    options.put("engine.manifest_size", size(1 << 10, 64 << 10));
    options.put("engine.reserve_size", focus == Focus.SPACE ? "64KiB" : oneOf("0", "64KiB"));
    options.put("vlog.threshold", size(64, 64 << 10));
    options.put("vlog.segment_size", "64KiB");
  }

  private void bePatient(Map<String, String> into) {
    into.put("raft.request_deadline", millis(10_000));
    into.put("raft.attempt_timeout", millis(3000));
  }

  private String size(long least, long most) {
    return String.valueOf(world.between(least, most));
  }

  /** Draws the options that an operator may change process by process. */
  private void drawModes(Map<String, String> into) {
    into.put("raft.tick", millis(32, 50, 70));
    into.put("raft.election_ticks", oneOf("10", "12", "12", "24"));
    into.put("raft.leaders", oneOf("spread", "together"));
    into.put("raft.reads", oneOf("lease", "lease", "lease", "majority"));
    into.put("tso.lease", millis(400, 1000, 1000, 2000));
  }

  /**
   * Returns the blocks of the config file for a process that starts.
   *
   * @param patient true if its requests must outlast a slow sync
   */
  Map<String, Map<String, Object>> drawBlocks(boolean patient) {
    var own = new TreeMap<>(options);
    if (patient) bePatient(own);
    if (optionsDiffer) drawModes(own);
    var blocks = new TreeMap<String, Map<String, Object>>();
    own.forEach((option, value) -> {
      int dot = option.indexOf('.');
      blocks.computeIfAbsent(option.substring(0, dot), _ -> new TreeMap<>()).put(option.substring(dot + 1), value);
    });
    return blocks;
  }

  /** Returns the configuration of a single node, with the same limits. */
  NodeConfig nodeConfig(String directory) {
    NodeConfig config = NodeConfig.embedded(directory).with("txn", "keep_versions", keptVersions)
        .withPlugins(new NodeConfig.Plugins(Machine.VFS, "vlog", "lsm", "local", "local", List.of()));
    for (var option : options.entrySet()) {
      String[] name = option.getKey().split("\\.", 2);
      if (name[0].equals("engine") || name[0].equals("vlog")) config = config.with(name[0], name[1], option.getValue());
    }
    return config;
  }

  @Override
  public String toString() {
    return "focus " + focus + ", " + stores + " stores, " + regions + " regions, " + keys + " keys, values up to "
        + valueBytes
        + " bytes, syncs of "
        + syncNanos / MICRO + " µs, drift " + drift + (preemptionInterval == 0 ? "" : ", preemption")
        + (optionsDiffer ? ", options differ" : "") + "\n" + faults.stream().distinct().toList() + " "
        + changes.stream().distinct().toList() + " " + operations.stream().distinct().toList() + "\n" + options;
  }
}

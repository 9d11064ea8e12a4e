package nokv.simulation;

import static nokv.simulation.world.World.MICRO;
import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.simulation.world.SimulatedDisk;
import nokv.simulation.world.World;
import nokv.spi.NodeConfig;
import org.jspecify.annotations.Nullable;

/**
 * What a seed draws before its history begins. The limits are tiny, so that seconds of load reach what takes a real
 * cluster days. Each seed also leaves out most kinds of faults and operations: with all of them at once, one would undo
 * what another prepares (swarm testing: Groce et al., ISSTA 2012).
 */
final class Settings {
  static final int MANY_TRIALS = 45;
  static final int LONGEST_TICK_MILLIS = 70;
  private static final int MOST_ELECTION_TICKS = 24;

  private final World world;
  final Focus focus;
  /** Divides the timeouts and the times of faults. Clients retry at fixed intervals, so short outages cost less. */
  int haste;

  // The form
  boolean isOnNode;
  boolean hasRedis;
  boolean hasStandby;
  final boolean hasTimestampProcess;
  int stores;
  int regions;
  /** The operator splits off no more. */
  int furtherRegions;
  /** True if a follower needs a snapshot after a few writes. */
  boolean hasShortLog;
  boolean hasReserve;
  /** False if requests end before a slow sync does. */
  boolean hasLongDeadlines;
  final long clientLeaseNanos;
  /** The longest election timeout that a store may have. */
  long electionNanos;

  // The load. Each list has its members as often as their weights say.
  int keys;
  /** One key in so many is too long for the primary's lock, so that its commits take two phases; 0 = none. */
  int longKeys;
  int valueBytes;
  /** True if most values have a short life. */
  boolean expires;
  boolean hasFeed;
  long loadNanos;
  long thinkNanos;
  long changeIntervalNanos;
  /** Threads of the operator that begin each change as soon as the last has ended; 0 = it keeps the interval. */
  int stormThreads;
  final List<Client.Operation> operations;
  final List<Operator.Change> changes;

  // The faults
  final List<Fault> faults;
  long faultIntervalNanos;
  final long longestFaultNanos;
  /** One of these after the other strikes the machine that has last reached {@link #pursued}. */
  List<Fault> pursuers = List.of();
  @Nullable
  Probe pursued;
  /** One of these strikes at many of the {@link #steps}, and leaves it no time to end. */
  List<Fault> interruptions = List.of();
  List<Probe> steps = List.of();
  final long syncNanos;
  final long networkNanos;
  /** These happen once in so many times; 0 = never. */
  int lateRequests;
  int lateHandOvers;
  int lostAnswers;
  int brokenStreams;
  int coldReads;
  final int preemptionInterval;
  final double drift;
  private final long spaceDelayNanos;
  private final boolean refusesAtSync;

  // The expensive checks
  /** The usual number of {@link Trials}. */
  int trials = 6;
  /** How often {@link Liveness} makes a store ill. */
  int illnesses;
  /** True if the history ends with {@link FullDisks}. */
  boolean fillsDisks;

  /** True if each start of a process draws other timeouts and modes. */
  private final boolean optionsDiffer;
  /** How long a single node keeps old versions, which incremental backups need. */
  private final String keptVersions;
  private final Map<String, String> options = new TreeMap<>();

  Settings(World world, Focus focus) {
    this.world = world;
    this.focus = focus;
    haste = oneOf(1, 2, 4, 4, 4);
    hasTimestampProcess = oneIn(4);
    stores = oneOf(3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 4, 5, 5, 5, 7);
    regions = oneOf(1, 2, 3, 4);
    furtherRegions = oneOf(1, 2, 2, 8);
    hasReserve = oneIn(2);
    hasLongDeadlines = oneIn(2);
    optionsDiffer = oneIn(3);
    keptVersions = oneOf("0s", "100ms", "1m");
    keys = (int) draw(6, 60);
    longKeys = oneOf(0, 0, 0, 0, 4, 8);
    valueBytes = (int) draw(64, 16 << 10);
    if (oneIn(2)) drawSparseLoad();
    else drawDenseLoad();
    changeIntervalNanos = draw(150 * MILLI, 2 * SECOND);
    operations = subset(Client.Operation.values(), 2);
    operations.add(oneOf(Client.Operation.PUT, Client.Operation.TRANSACTION));
    changes = oneIn(5) ? new ArrayList<>() : subset(Operator.Change.values(), 2);
    changes.removeIf(Operator.Change::concernsStore);
    // Merges need regions, and splits alone soon have no key left.
    if (oneIn(2)) for (int i = 0; i < 4; i++) changes.addAll(List.of(Operator.Change.SPLIT, Operator.Change.MERGE));
    faults = subset(Fault.values(), oneOf(2, 4, 8));
    syncNanos = oneIn(8) ? 0 : draw(100 * MICRO, 20 * MILLI);
    lateRequests = oneOf(0, 0, 10, 50);
    lateHandOvers = oneOf(0, 0, 4);
    lostAnswers = oneOf(0, 0, 0, 0, 3, 10);
    brokenStreams = oneOf(0, 8, 16);
    coldReads = oneOf(0, 0, 2, 10);
    preemptionInterval = oneOf(0, 0, 200, 2000);
    drift = oneOf(0.0, 0.001, 0.05);
    spaceDelayNanos = oneIn(3) ? 5 * SECOND / haste : 0;
    refusesAtSync = oneIn(3);

    focus.adjustment.accept(this);

    loadNanos /= haste;
    thinkNanos /= haste;
    changeIntervalNanos /= haste;
    faultIntervalNanos /= haste;
    longestFaultNanos = between(SECOND, 5 * SECOND);
    networkNanos = between(100 * MICRO, 5 * MILLI);
    // The checker of Redis replies accepts no error for a snapshot that is too old.
    clientLeaseNanos = (hasRedis ? 60_000 : between(500, 3000)) * MILLI;
    removeContradictions();
    drawLimits();
    electionNanos = shorten(MILLI * LONGEST_TICK_MILLIS * MOST_ELECTION_TICKS);
    drawModes(options);
  }

  private void removeContradictions() {
    // A step back could hide a suspension from both clocks, which the product does not promise to survive.
    if (faults.contains(Fault.SUSPENSION) || hasRedis) {
      faults.replaceAll(each -> each == Fault.CLOCK_STEP ? Fault.PAUSE : each);
    }
    if (hasRedis) faults.replaceAll(each -> each == Fault.RESTART_OF_ALL_IN_THE_PAST ? Fault.POWER_CUT_OF_ALL : each);
    // Without a peer that has lost its disk and one that is removed, a region has no majority.
    if (stormThreads > 0) faults.replaceAll(each -> each == Fault.LOST_DISK ? Fault.KILL : each);
    if (faults.contains(Fault.LOST_DISK)) changes.removeIf(Operator.Change::removesPeer);
    // A restored store judges expiry by a clock of its own.
    if (expires) operations.removeIf(Client.Operation.BACKUP::equals);
  }

  // For a focus. Its times suit the default timeouts, and are shortened afterwards.

  /** Draws the length of the load, and how many operations a client has time for. */
  void drawLoad(long leastNanos, long mostNanos, int leastOperations, int mostOperations) {
    loadNanos = draw(leastNanos, mostNanos);
    thinkNanos = loadNanos / draw(leastOperations, mostOperations);
  }

  /** Spreads few operations over many faults. */
  private void drawSparseLoad() {
    drawLoad(18 * SECOND, 40 * SECOND, 30, 150);
    faultIntervalNanos = draw(300 * MILLI, SECOND);
  }

  void drawDenseLoad() {
    drawLoad(6 * SECOND, 20 * SECOND, 100, 400);
    faultIntervalNanos = draw(300 * MILLI, 3 * SECOND);
  }

  /** Leaves a mechanism time to run between the random faults, during a long load. */
  void spaceOutFaults() {
    drawLoad(18 * SECOND, 40 * SECOND, 30, 400);
    faultIntervalNanos = draw(2 * SECOND, 8 * SECOND);
  }

  void shortenLog() {
    hasShortLog = true;
    valueBytes = (int) draw(8 << 10, 16 << 10);
  }

  /** @param probe null = the faults strike the first store */
  void pursue(@Nullable Probe probe, Fault... with) {
    pursued = probe;
    pursuers = List.of(with);
  }

  void interrupt(List<Probe> probes, Fault... with) {
    steps = probes;
    interruptions = List.of(with);
  }

  void favourOperations(Client.Operation... favoured) {
    favour(operations, List.of(favoured));
  }

  void favourChanges(Operator.Change... favoured) {
    favour(changes, List.of(favoured));
  }

  boolean oneIn(int cases) {
    return world.oneIn(cases);
  }

  /** See {@link World#between}. */
  long draw(long least, long most) {
    return world.between(least, most);
  }

  /** Adapts a time that suits the default timeouts to those of this seed. */
  long shorten(long time) {
    return time / haste;
  }

  /** Returns the time in which healthy stores must finish any work. Some waits of the product have a fixed length. */
  long progressNanos() {
    return 15 * SECOND + 60 * electionNanos;
  }

  /** Draws a time, and shortens it. */
  long between(long least, long most) {
    return shorten(world.between(least, most));
  }

  private String millis(Integer... choices) {
    return oneOf(choices) / haste + "ms";
  }

  @SafeVarargs
  final <T> T oneOf(T... choices) {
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
    for (int size = 3 * drawn.size() + 1; drawn.size() < size;) drawn.addAll(favoured);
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
    options.put("raft.region_max_load", fillsDisks ? "0" : oneOf("0", "0", "20"));
    options.put("raft.io_threads", oneOf("1", "1", "3"));
    if (!hasLongDeadlines) {
      options.put("raft.request_deadline", millis(2000));
      options.put("raft.attempt_timeout", between(100, 1000) + "ms");
    } else {
      setLongDeadlines(options);
    }
    options.put("engine.memtable", oneOf("art", "art", "skiplist"));
    options.put("engine.memtable_size", oneOf("64KiB", "64KiB", "256KiB"));
    options.put("engine.memtables", oneOf("2", "3"));
    options.put("engine.block_cache_size", oneOf("64KiB", "1MiB"));
    options.put("engine.level0_compaction_trigger", oneOf("1", "2", "4"));
    options.put("engine.level_size", size(32 << 10, 512 << 10));
    options.put("engine.table_size", size(fillsDisks ? 32 << 10 : 8 << 10, 128 << 10));
    options.put("engine.wal_segment_size", size(4 << 10, hasShortLog ? 8 << 10 : 128 << 10));
    options.put("engine.manifest_size", size(1 << 10, 64 << 10));
    options.put("engine.reserve_size", fillsDisks ? "64MiB" : hasReserve ? "64KiB" : "0");
    options.put("vlog.threshold", size(64, 64 << 10));
    options.put("vlog.segment_size", "64KiB");
  }

  private void setLongDeadlines(Map<String, String> into) {
    into.put("raft.request_deadline", millis(10_000));
    into.put("raft.attempt_timeout", millis(3000));
  }

  private String size(long least, long most) {
    return String.valueOf(world.between(least, most));
  }

  /** Draws the options that an operator may change process by process. */
  private void drawModes(Map<String, String> into) {
    int tickMillis = oneOf(32, 50, LONGEST_TICK_MILLIS) / haste;
    int electionTicks = oneOf(10, 12, 12, MOST_ELECTION_TICKS);
    if (!optionsDiffer) electionNanos = MILLI * tickMillis * electionTicks;
    into.put("raft.tick", tickMillis + "ms");
    into.put("raft.election_ticks", String.valueOf(electionTicks));
    into.put("raft.leaders", oneOf("spread", "together"));
    into.put("raft.reads", oneOf("lease", "lease", "lease", "majority"));
    into.put("tso.lease", millis(400, 1000, 1000, 2000));
  }

  /**
   * Returns the blocks of the config file for a process that starts.
   *
   * @param longDeadlines true if its requests must outlast a slow sync
   */
  Map<String, Map<String, Object>> drawBlocks(boolean longDeadlines) {
    var own = new TreeMap<>(options);
    if (longDeadlines) setLongDeadlines(own);
    if (optionsDiffer) drawModes(own);
    var blocks = new TreeMap<String, Map<String, Object>>();
    own.forEach((option, value) -> {
      int dot = option.indexOf('.');
      blocks.computeIfAbsent(option.substring(0, dot), _ -> new TreeMap<>()).put(option.substring(dot + 1), value);
    });
    return blocks;
  }

  SimulatedDisk newDisk() {
    var disk = new SimulatedDisk(world, syncNanos, coldReads);
    disk.spaceDelayNanos = spaceDelayNanos;
    disk.refusesAtSync = refusesAtSync;
    return disk;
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
        + (optionsDiffer ? ", options differ" : "") + (lostAnswers == 0 ? "" : ", lost answers")
        + (spaceDelayNanos == 0 ? "" : ", late space") + "\n"
        + faults.stream().distinct().toList() + " "
        + changes.stream().distinct().toList() + " " + operations.stream().distinct().toList() + "\n" + options;
  }
}

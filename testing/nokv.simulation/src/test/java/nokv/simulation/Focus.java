package nokv.simulation;

import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import nokv.simulation.Client.Operation;
import nokv.simulation.Operator.Change;

/**
 * The mechanism on which a seed concentrates. Its states need several rare events in a row, which independent draws
 * almost never combine. A focus changes the {@link Settings} that the seed has drawn; no other class asks for it.
 */
enum Focus {
  NONE(6, settings -> {
    settings.trials = Settings.MANY_TRIALS;
    settings.illnesses = 1;
  }),
  /** Each change of the regions follows the last at once, and stores leave at its steps. */
  STORM(18, settings -> {
    storm(settings);
    settings.favourChanges(Change.SPLIT, Change.SPLIT, Change.MERGE, Change.MERGE, Change.MERGE, Change.TRANSFER);
    if (settings.oneIn(2)) settings.favourChanges(Change.MERGE, Change.SPLIT, Change.MOVE_PEER, Change.REMOVE_PEER);
  }),
  /** The same for peers and whole stores. */
  STORM_OF_STORES(12, settings -> {
    storm(settings);
    settings.stores = settings.oneOf(4, 4, 5);
    settings.favourChanges(Change.MOVE_PEER, Change.MOVE_PEER, Change.ADD_PEER, Change.REMOVE_PEER, Change.TRANSFER,
        Change.SPLIT, Change.MERGE, Change.MERGE, Change.DRAIN_STORE, Change.REMOVE_STORE, Change.ADD_STORE);
  }),
  /** Leaders fall behind a short log. */
  SNAPSHOTS(6, settings -> {
    settings.shortenLog();
    settings.brokenStreams = settings.oneOf(0, 6, 12);
    settings.spaceOutFaults();
    settings.drawLoad(18 * SECOND, 40 * SECOND, 100, 400);
    settings.pursue(Probe.LEADER_ELECTED, Fault.ISOLATION_UNDER_LOAD, Fault.ISOLATION_UNDER_LOAD, Fault.KILL);
    settings.favourOperations(Operation.PUT, Operation.PIPELINE);
    settings.trials = Settings.MANY_TRIALS;
  }),
  /** Stores miss many splits, merges and moves. */
  REGIONS(3, settings -> {
    if (settings.oneIn(2)) settings.shortenLog();
    settings.spaceOutFaults();
    settings.changeIntervalNanos = settings.draw(150 * MILLI, 400 * MILLI);
    settings.pursue(Probe.REGION_SPLIT, Fault.ISOLATION, Fault.KILL, Fault.POWER_CUT);
    settings.favourChanges(Change.SPLIT, Change.SPLIT, Change.MERGE, Change.MERGE, Change.MERGE, Change.MOVE_PEER);
    settings.trials = Settings.MANY_TRIALS;
    settings.illnesses = 1;
  }),
  /** Transactions over several regions outlast their locks, and then go on, or are abandoned. */
  LOCKS(6, settings -> {
    // The lifetime of a lock is fixed, and a request must be able to outlast it.
    settings.haste = 1;
    settings.hasLongDeadlines = true;
    settings.regions = settings.oneOf(2, 3);
    settings.lateRequests = 6;
    settings.spaceOutFaults();
    if (settings.oneIn(2)) settings.interrupt(List.of(Probe.KEYS_LOCKED, Probe.PRIMARY_COMMITS), Fault.KILL_OF_CLIENT);
    settings.favourOperations(Operation.TRANSACTION, Operation.BATCH, Operation.READ_TOGETHER);
  }),
  /** Readers and writers keep meeting on a few keys, whose leaders keep changing. */
  CONTENTION(9, settings -> {
    contend(settings);
    settings.longKeys = settings.oneOf(0, 2);
    settings.lateHandOvers = settings.oneOf(0, 2, 4);
    settings.favourOperations(Operation.TRANSACTION, Operation.SERIALIZABLE_TRANSACTION, Operation.SNAPSHOT,
        Operation.READ_TOGETHER);
    settings.favourChanges(Change.TRANSFER);
  }),
  /** Counters change and bursts arrive while answers are lost, leaders change, and regions split and merge. */
  HOT_KEYS(9, settings -> {
    if (settings.oneIn(2)) contend(settings);
    else storm(settings);
    settings.lostAnswers = settings.oneOf(0, 4, 12);
    settings.lateRequests = settings.oneOf(0, 6, 20);
    settings.favourOperations(Operation.BURST, Operation.INCREMENT, Operation.COMPARE_AND_SET, Operation.ADD,
        Operation.ADD, Operation.READ_SUMS);
    settings.favourChanges(Change.TRANSFER, Change.SPLIT, Change.MERGE);
  }),
  /** Keys expire while they are read and renewed, and while timestamps wait for a disk. */
  EXPIRY(6, settings -> {
    contend(settings);
    settings.expires = true;
    settings.pursue(Probe.TIMESTAMP_TAKEOVER, Fault.SLOW_DISKS_OF_ALL, Fault.STALLED_DISK, Fault.PAUSE, Fault.KILL);
    settings.favourOperations(Operation.GET, Operation.GET, Operation.PUT, Operation.RENEW, Operation.SNAPSHOT);
    settings.favourChanges(Change.TRANSFER);
  }),
  /** A client follows a feed through splits and merges. */
  FEED(3, settings -> {
    storm(settings);
    settings.hasFeed = true;
    settings.drawLoad(10 * SECOND, 20 * SECOND, 60, 200);
    settings.favourOperations(Operation.PUT, Operation.BATCH, Operation.TRANSACTION);
    settings.favourChanges(Change.SPLIT, Change.MERGE, Change.MERGE);
  }),
  /** The server of timestamps loses its lease without noticing, or starts on a clock that is behind. */
  TIMESTAMPS(3, settings -> {
    settings.spaceOutFaults();
    settings.pursue(Probe.TIMESTAMP_TAKEOVER, Fault.PAUSE, Fault.PAUSE, Fault.STALLED_THREADS, Fault.STALLED_DISK,
        Fault.RESTART_OF_ALL_IN_THE_PAST);
    settings.favourOperations(Operation.TIMESTAMP);
    settings.illnesses = 1;
  }),
  /** Clients go on deleting while no majority has space. */
  SPACE(3, settings -> {
    settings.spaceOutFaults();
    settings.hasReserve = true;
    settings.pursue(null, Fault.FULL_DISKS_OF_ALL, Fault.FULL_DISKS_OF_ALL, Fault.SMALL_DISK);
    settings.favourOperations(Operation.DELETE, Operation.DELETE, Operation.PUT);
  }),
  /** After a short load, a client fills all disks, and removes half of its data. */
  FILLED(1, Focus::fillDisks),
  /** After a short load, one store after the other stays ill. */
  LIVENESS(6, settings -> {
    settings.shortenLog();
    settings.drawLoad(SECOND, 3 * SECOND, 10, 10);// Only such reads wait for a stalled disk.
    settings.coldReads = settings.oneOf(1, 2, 10);
    settings.illnesses = 12;
  }),
  /** Three stores and a gateway have Redis fronts. */
  REDIS(3, Focus::addRedis),
  /** A single node follows the cluster. */
  STANDBY(3, settings -> settings.hasStandby = true),
  /** A single node runs instead of a cluster. */
  NODE(30, settings -> settings.isOnNode = true),
  FILLED_NODE(3, settings -> {
    settings.isOnNode = true;
    fillDisks(settings);
  }),
  NODE_WITH_REDIS(6, settings -> {
    settings.isOnNode = true;
    addRedis(settings);
  });

  private record Turn(double place, Focus focus) {}

  /** Consecutive seeds take these turns. Those of a focus are spread evenly, so that even a short run has each. */
  private static final List<Focus> TURNS = Arrays.stream(values())
      .flatMap(focus -> IntStream.range(0, focus.turns)
          .mapToObj(turn -> new Turn((turn + (double) focus.ordinal() / values().length) / focus.turns, focus)))
      .sorted(Comparator.comparingDouble(Turn::place)).map(Turn::focus).toList();

  private final int turns;
  @SuppressWarnings("ImmutableEnumChecker") // None has a state.
  final Consumer<Settings> adjustment;

  /** @param turns how many seeds of a round it gets; the cheaper ones get more */
  Focus(int turns, Consumer<Settings> adjustment) {
    this.turns = turns;
    this.adjustment = adjustment;
  }

  static Focus of(long seed) {
    return TURNS.get((int) (seed % TURNS.size()));
  }

  /** Returns its name on the command line. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  private static void storm(Settings settings) {
    settings.stormThreads = settings.oneOf(1, 2, 2, 3);
    settings.haste = settings.oneOf(2, 4, 4);
    settings.stores = settings.oneOf(3, 3, 4);
    settings.furtherRegions = settings.oneOf(1, 2, 3);
    if (settings.oneIn(2)) settings.shortenLog();
    settings.spaceOutFaults();
    settings.drawLoad(15 * SECOND, 30 * SECOND, 20, 100);
    settings.lostAnswers = settings.oneOf(0, 3, 10);
    settings.trials = settings.oneOf(6, 20);
    settings.interrupt(
        List.of(Probe.SPLIT_PROPOSED, Probe.REGION_SPLIT, Probe.MERGE_BEGINS, Probe.MERGE_STEP, Probe.MERGE_COMMITS,
            Probe.PEERS_CHANGED, Probe.PEER_ERASED, Probe.SNAPSHOT_INSTALLING, Probe.LEADERSHIP_HANDED_OVER),
        Fault.KILL, Fault.RESTART, Fault.POWER_CUT, Fault.ISOLATION_FROM_STORES, Fault.ISOLATION_FROM_STORES,
        Fault.STEP_DOWN, Fault.STEP_DOWN, Fault.HELD_APPENDS, Fault.STALLED_DISK);
    if (settings.oneIn(2)) settings.favourOperations(Operation.PUT, Operation.DELETE_RANGE);
  }

  private static void contend(Settings settings) {
    settings.keys = (int) settings.draw(6, 12);
    settings.valueBytes = (int) settings.draw(64, 128);
    settings.spaceOutFaults();
    settings.drawLoad(6 * SECOND, 10 * SECOND, 300, 400);
    settings.changeIntervalNanos = settings.draw(150 * MILLI, 400 * MILLI);
  }

  private static void fillDisks(Settings settings) {
    settings.fillsDisks = true;
    // The space of a removal returns after minutes at worst, and idle stores cost less with long timeouts.
    settings.haste = 1;
    settings.stores = 3;
    // The search for garbage would take minutes with the tiny caches.
    settings.coldReads = 0;
    settings.changes.clear();
    settings.drawLoad(SECOND, 3 * SECOND, 10, 10);
  }

  private static void addRedis(Settings settings) {
    settings.hasRedis = true;
    settings.drawDenseLoad();
  }
}

package nokv.simulation;

import static nokv.simulation.world.World.MILLI;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.store.RaftInvariants;
import nokv.raftstore.store.Store;
import nokv.raftstore.store.region.RegionState;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.World;
import nokv.spi.EngineBatch;
import nokv.tso.LeaseHolders;
import org.jspecify.annotations.Nullable;

/*
 * How the history of a cluster runs
 *
 * 1. The seed draws the Settings. All processes start.
 * 2. Clients and the Operator work while Faults strike. RaftInvariants and Versions check every step, and Replicas
 *    looks into the engines now and then. Trials check what a power cut would leave. Progress holds the faults back
 *    while a region of healthy stores seems to be stuck.
 * 3. The faults end. Every request of a living client or of the operator must get its answer.
 * 4. Liveness: the cluster must serve with all stores and, if the Settings ask for it, beside one that stays ill.
 *    Some histories then fill all disks, see FullDisks.
 * 5. The replicas must become equal, and no commit may be incomplete.
 */

/** One run of a cluster. */
final class HistoryOfCluster extends History {
  private static final int REPLICA_CHECKS = 12;

  private final Cluster cluster;
  private final Replicas replicas;
  private final Faults faults;
  /** One entry for each client that has not ended. */
  private final List<SimulatedProcess> working = new ArrayList<>();
  private final @Nullable RedisClients redis;
  private final LeaseHolders timestampServers = new LeaseHolders();
  private final @Nullable FeedReader feed;
  private @Nullable Operator operator;
  private boolean loadEnded;

  HistoryOfCluster(World world, Settings settings) {
    super(world, settings);
    cluster = new Cluster(world, settings, tally);
    replicas = new Replicas(cluster);
    // Three stores, and the first client as a gateway.
    List<Integer> fronts = List.of(1, 2, 3, settings.stores + 1);
    redis = settings.hasRedis ? new RedisClients(outside, tally, fronts, 300 * MILLI) : null;
    feed = settings.hasFeed ? new FeedReader(cluster) : null;
    faults = new Faults(cluster, new Trials(cluster, replicas));
    world.watcher = this::onCall;
    cluster.onStarted = this::onStarted;
  }

  @Override
  void run() {
    cluster.all().forEach(Machine::startIfDue);
    outside.start(Fiber.Kind.PLATFORM, this::direct);
    try {
      world.run();
    } finally {
      // Frees their memory outside the heap.
      for (Machine machine : cluster.all()) machine.process.kill();
    }
  }

  private void direct() {
    if (!world.oneIn(8)) await(() -> tally.operations > 0 ? null : "a new cluster serves no request");
    faults.start();
    var progress = new Progress(cluster, faults);
    long replicaCheck = world.now();
    for (long end = world.now() + settings.loadNanos; world.now() < end; progress.check()) {
      Fiber.sleep(world.random.nextLong(Math.min(settings.electionNanos, settings.loadNanos / REPLICA_CHECKS)));
      if (world.now() < replicaCheck) continue;
      replicas.check();
      replicaCheck = world.now() + world.random.nextLong(2 * settings.loadNanos / REPLICA_CHECKS);
    }
    faults.stop();
    loadEnded = true;
    if (operator != null) operator.stop();
    world.note("history", "the faults end");
    await(() -> faults.haveEnded() && cluster.exposed.stream().allMatch(each -> each.isUp() && !each.damaged)
        && cluster.auditor.isUp() ? null : "a process does not start");
    await(() -> working.stream().filter(SimulatedProcess::isAlive).findFirst()
        .map(process -> "a client of " + process + " gets no answer" + process.describeThreads()).orElse(null));
    await(() -> operator == null ? null : operator.unanswered());
    if (redis != null) finish(redis);
    cluster.auditor.process.start(Fiber.Kind.PLATFORM, this::audit);
  }

  private void audit() {
    new Liveness(cluster).check();
    if (settings.fillsDisks) fillDisks();
    await(() -> cluster.raft.disagreement(Cluster.storesOf(cluster.stores)));
    if (cluster.standby != null) awaitStandby(cluster.standby);
    if (feed != null) feed.awaitEnd(this);
    cluster.versions.checkCommits();
    cluster.sums.checkAdditions();
    replicas.check();
    replicas.checkLeftovers();
    Fiber.sleep(MILLI);
    for (Probe probe : Probe.ALL) {
      if (probe.isRequired() && tally.count(probe) == 0)
        world.fail("the product has not called " + probe.method + "; adapt Probe." + probe);
    }
    world.end();
  }

  private void fillDisks() {
    await(() -> cluster.raft.disagreement(Cluster.storesOf(cluster.stores)));
    var disks = new FullDisks(world, cluster.stores.stream().map(store -> store.disk).toList(),
        () -> new FullDisks.Caller(cluster.auditor.process, cluster.auditor.store),
        () -> cluster.any(List.of(Fault.STOP, Fault.KILL, Fault.POWER_CUT)).begin(cluster, cluster.any(cluster.stores),
            0));
    long[] moves = {-1};
    disks.onCalm = () -> moves[0] = illLeaderMoves();
    disks.check();
    if (moves[0] >= 0 && illLeaderMoves() > moves[0]) world.fail("a leader moves although all disks are equally full");
    await(() -> cluster.raft.canLoseAnyStore(Cluster.storesOf(cluster.stores)) ? null : "a replica does not catch up");
  }

  private long illLeaderMoves() {
    return tally.count(Probe.ILL_LEADER_HANDS_OVER) + tally.count(Probe.LEADER_STEPS_DOWN);
  }

  private void awaitStandby(Machine standby) {
    long version = cluster.versions.past().version();
    var client = new Client(cluster, standby);
    var caughtUp = new CompletableFuture<Void>();
    standby.process.start(Fiber.Kind.PLATFORM, () -> {
      while (client.readStandby() < version) Fiber.sleep(50 * MILLI);
      caughtUp.complete(null);
    });
    await(() -> caughtUp.isDone() ? null : "the standby does not catch up");
  }

  @Override
  String describe() {
    return cluster.raft.describe(Cluster.storesOf(cluster.stores));
  }

  private void onStarted(Machine machine) {
    if (redis != null) machine.hasFront = redis.onStarted(machine.process, machine.node);
    if (machine == cluster.auditor) {
      // The other readers do not expect a refusal.
      if (redis == null && feed == null && cluster.standby == null && !loadEnded && world.oneIn(4)) beginRestore();
      return;
    }
    if (machine == cluster.operator) {
      operator = new Operator(cluster);
      if (!loadEnded) operator.start();
      return;
    }
    if (feed != null && machine == cluster.clients.getFirst()) feed.start(machine);
    SimulatedProcess process = machine.process;
    int clients = machine.role == Machine.Role.STORE ? world.random.nextInt(3) : 1 + world.random.nextInt(2);
    for (int i = 0; i < clients; i++) {
      var client = new Client(cluster, machine);
      working.add(process);
      process.start(world.oneIn(2) ? Fiber.Kind.VIRTUAL : Fiber.Kind.PLATFORM, () -> {
        while (!loadEnded && machine.isUp()) {
          if (machine.role == Machine.Role.STANDBY) client.readStandby();
          else client.step();
          cluster.think();
        }
        working.remove(process);
      });
    }
  }

  private void beginRestore() {
    SimulatedProcess process = cluster.auditor.process;
    working.add(process);
    process.start(Fiber.Kind.PLATFORM, () -> {
      new Restorer(cluster, cluster.auditor.store).run();
      working.remove(process);
    });
  }

  private void onCall(int site, SimulatedProcess process, @Nullable Object receiver, @Nullable Object argument) {
    Probe probe = Probe.ALL.get(site);
    Machine machine = cluster.machine(process.host);
    switch (probe) {
      case STORE_STARTS -> {
        if (machine.hasForeignDisk) world.fail(machine + " accepts the disk of another store");
        machine.raft = (Store) receiver;
        process.onExit(() -> cluster.raft.onExit(machine.host));
      }
      case ROUND_ENDS -> cluster.raft.onRound(machine.host, (Store) receiver);
      case MESSAGE_SENT -> cluster.raft.onSent(machine.host, (RaftMessage) argument);
      case ENTRIES_COMMITTED -> cluster.raft.onCommitted(receiver, (List<?>) argument);
      case SUSPECT_ERASED -> cluster.raft.onCollected(argument);
      case STATE_RECORDED -> cluster.raft.durable.onRecorded(machine.host, receiver, argument);
      case RECORDS_STORED -> cluster.raft.durable.onStored(machine.host);
      case BATCH_APPLIED -> {
        if (machine.role != Machine.Role.STORE) return; // a standby, or a client that restores a backup
        cluster.versions.onApplied((EngineBatch) argument);
        cluster.sums.onApplied((EngineBatch) argument);
        replicas.onApplied((EngineBatch) argument);
      }
      case TIMESTAMP_LEASE_BEGINS -> timestampServers.onLease(process, receiver);
      case SNAPSHOT_INSTALLED -> {
        if (RaftInvariants.logReaches(receiver, (RegionState) argument)) {
          cluster.reach(Probe.SNAPSHOT_REPLACES_LONGER_LOG, machine);
        }
      }
      default -> {}
    }
    cluster.reach(probe, machine);
    if (faults.delays(probe)) process.hesitate(settings.between(MILLI / 2, 100 * MILLI));
  }
}

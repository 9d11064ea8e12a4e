package nokv.simulation;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import nokv.api.KeyRange;
import nokv.raftstore.store.RaftInvariants;
import nokv.raftstore.store.Store;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedDisk;
import nokv.simulation.world.SimulatedNetwork;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.World;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;

/** The machines of one history, and what watches them. */
final class Cluster {
  private static final int REPLICAS = 3;
  private static final int CLIENTS = 2;
  private static final int PORT = 20_160;

  final World world;
  final Settings settings;
  final Tally tally;
  final Versions versions;
  final Sums sums;
  final RaftInvariants raft;
  /** Without those that were removed. */
  final List<Machine> stores = new ArrayList<>();
  final List<Machine> clients = new ArrayList<>();
  /** The machines that faults hit: stores, clients, the timestamp process and the standby. */
  final List<Machine> exposed = new ArrayList<>();
  /** Clients that no fault hits: one changes regions, the other checks the cluster at the end. */
  final Machine operator;
  final Machine auditor;
  final @Nullable Machine standby;
  /** Called when a store or client is ready. */
  Consumer<Machine> onStarted = machine -> {};
  /** True once a {@link Restorer} has begun, whose restore refuses the clients that start meanwhile. */
  boolean hasRestorer;
  BiConsumer<Probe, Machine> onProbe = (probe, machine) -> {};
  BiConsumer<SimulatedDisk.Operation, String> onFileOperation = (operation, path) -> {};
  /** Of all processes; see {@link SimulatedProcess#preemptEvery}. */
  int preemptionInterval;
  /** True while the operator must leave the regions alone. */
  boolean isResting;
  private final Topology topology;
  /** Completes when all clients are to begin an operation at once. */
  private CompletableFuture<Void> burst = new CompletableFuture<>();
  private final List<Machine> byHost = new ArrayList<>();

  Cluster(World world, Settings settings, Tally tally) {
    this.world = world;
    this.settings = settings;
    this.tally = tally;
    preemptionInterval = settings.preemptionInterval;
    world.network.delayNanos = settings.networkNanos;
    world.network.jitterNanos = world.oneIn(2) ? 0 : 20 * settings.networkNanos;
    versions = new Versions(world, settings, () -> tally.probes[Probe.EXPIRY_SEEN.ordinal()]++);
    sums = new Sums(world, versions.keys);
    world.network.observer = new Rollbacks(world, versions)::onRequest;
    raft = new RaftInvariants(world, (probe, host) -> reach(probe, machine(host)));
    for (int i = 0; i < settings.stores; i++) stores.add(add(Machine.Role.STORE));
    for (int i = 0; i < CLIENTS; i++) clients.add(add(Machine.Role.CLIENT));
    String tso = settings.hasTimestampProcess ? address(add(Machine.Role.TIMESTAMPS)) : null;
    standby = settings.hasStandby ? add(Machine.Role.STANDBY) : null;
    exposed.addAll(byHost);
    operator = add(Machine.Role.CLIENT);
    auditor = add(Machine.Role.CLIENT);
    topology = new Topology(8, tso == null ? null : new Topology.Tso(tso, tso),
        stores.stream().map(Cluster::describe).toList(), initialRegions());
  }

  private static Topology.Store describe(Machine store) {
    return new Topology.Store(store.host, address(store), address(store), address(store), address(store));
  }

  /** Returns the config file of a machine. A store that joins later is listed only in its own. */
  Topology topologyOf(Machine machine) {
    if (machine.role != Machine.Role.STORE || machine.host <= settings.stores) return topology;
    var listed = new ArrayList<>(topology.stores());
    listed.add(describe(machine));
    return new Topology(topology.maxRetries(), topology.tso(), listed, topology.regions());
  }

  /** Returns true if another store may join. */
  boolean canGrow() {
    return byHost.size() + 1 < SimulatedNetwork.MAX_HOSTS && stores.size() <= settings.stores;
  }

  /** Starts a new store with an empty disk. */
  void addStore() {
    Machine added = add(Machine.Role.STORE);
    stores.add(added);
    exposed.add(added);
    tally.probes[Probe.STORE_ADDED.ordinal()]++;
    added.startIfDue();
  }

  /** Ends a store that was removed, for good. */
  void retire(Machine store) {
    if (!stores.remove(store)) return;
    exposed.remove(store);
    tally.probes[Probe.STORE_REMOVED.ordinal()]++;
    world.note(store, "is retired");
    store.keepDown();
    store.kill();
  }

  void preemptEvery(int interval) {
    preemptionInterval = interval;
    for (Machine machine : byHost) machine.process.preemptEvery(interval);
  }

  private Machine add(Machine.Role role) {
    byHost.add(new Machine(this, role, byHost.size() + 1));
    return byHost.getLast();
  }

  private static String address(Machine machine) {
    return SimulatedNetwork.address(machine.host, PORT);
  }

  private List<Topology.Region> initialRegions() {
    int replicas = settings.stores >= 5 && world.oneIn(3) ? 5 : REPLICAS;
    var regions = new ArrayList<Topology.Region>();
    for (int i = 0; i < settings.regions; i++) {
      var peers = new ArrayList<Topology.Peer>();
      for (long store = 1; store <= replicas; store++) peers.add(new Topology.Peer(store, (i + 1) * 100L + store));
      var range = new KeyRange(i == 0 ? new byte[0] : bound(i), i + 1 == settings.regions ? null : bound(i + 1));
      regions.add(new Topology.Region(i + 1, range, 1, 1, peers, 1 + i % replicas));
    }
    return regions;
  }

  private byte[] bound(int region) {
    return versions.keys.get(region * settings.keys / settings.regions).bytes;
  }

  Machine machine(int host) {
    return byHost.get(host - 1);
  }

  /** Returns the machine of the calling task. */
  Machine running() {
    return machine(SimulatedProcess.current().host);
  }

  List<Machine> all() {
    return byHost;
  }

  <T> T any(List<T> choices) {
    return choices.get(world.random.nextInt(choices.size()));
  }

  /** Returns the running stores among some machines. */
  static List<Store> storesOf(List<Machine> machines) {
    return machines.stream().filter(Machine::isUp).map(machine -> machine.raft).toList();
  }

  /** Blocks a client between two operations. */
  void think() {
    var over = burst.copy();
    var alarm = world.after(world.random.nextLong(3 * settings.thinkNanos), () -> over.complete(null));
    Fiber.await(over);
    alarm.cancel();
  }

  /** Ends the thinking of all clients, so that their operations meet each other, or meet a fault. */
  void burst() {
    var waiting = burst;
    burst = new CompletableFuture<>();
    waiting.complete(null);
  }

  void reach(Probe probe, Machine where) {
    tally.probes[probe.ordinal()]++;
    if (!probe.isRequired()) world.detail(where, probe);
    onProbe.accept(probe, where);
  }
}

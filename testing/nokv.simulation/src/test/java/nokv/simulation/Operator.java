package nokv.simulation;

import static nokv.simulation.world.World.MILLI;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import nokv.api.BusyException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.OutcomeUnknownException;
import nokv.api.ReadOnlyException;
import nokv.api.UnavailableException;
import nokv.raftstore.SimulatedAdmin;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.World;
import nokv.spi.txn.Primary;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Changes regions and stores as the commands of the launcher do, beside placement, and checks the results. It chooses
 * only changes that are possible in the newest state that any store has. They still meet each other, because it waits
 * only briefly for a result.
 */
final class Operator {
  enum Change {
    SPLIT, MERGE, TRANSFER, FAILOVER, ADD_PEER, REMOVE_PEER, MOVE_PEER, SET_LEADERS, DRAIN_STORE, REMOVE_STORE,
    ADD_STORE;

    boolean removesPeer() {
      return this == REMOVE_PEER || this == MOVE_PEER;
    }

    boolean concernsStore() {
      return compareTo(DRAIN_STORE) >= 0;
    }
  }

  /** Draws before it concludes that no change is possible. */
  private static final int DRAWS = 20;
  private static final int MAX_UNANSWERED = 8;
  private static final List<Class<?>> REFUSALS = List.of(InvalidArgumentException.class, UnavailableException.class,
      OutcomeUnknownException.class, BusyException.class, DiskFullException.class, ReadOnlyException.class);

  private final Cluster cluster;
  private final World world;
  private final Settings settings;
  private final RegionAdmin admin;
  private final List<String> unanswered = new ArrayList<>();
  /** The store whose drain was asked for last; null = it was taken back. */
  private @Nullable Machine drained;
  private boolean stopped;

  Operator(Cluster cluster) {
    this.cluster = cluster;
    world = cluster.world;
    settings = cluster.settings;
    admin = SimulatedAdmin.of(cluster.operator.node);
  }

  void start() {
    if (settings.changes.isEmpty()) return;
    for (int i = 0; i < Math.max(1, settings.stormThreads); i++) {
      cluster.operator.process.start(Fiber.Kind.PLATFORM, this::work);
    }
  }

  /** Begins no further change. */
  void stop() {
    stopped = true;
  }

  /** Names a change that has no answer yet, or returns null. */
  @Nullable
  String unanswered() {
    return unanswered.isEmpty() ? null : unanswered.getFirst() + " gets no answer";
  }

  private void work() {
    while (!stopped) {
      CompletionStage<?> result = cluster.isResting || unanswered.size() >= MAX_UNANSWERED ? null : beginAny();
      if (settings.stormThreads == 0) Fiber.sleep(world.random.nextLong(2 * settings.changeIntervalNanos));
      else if (result == null) Fiber.sleep(settings.electionNanos / 20);
      else awaitBriefly(result);
    }
  }

  /** A change that waits for an absent store must not keep the other regions at rest. */
  private void awaitBriefly(CompletionStage<?> result) {
    var over = new CompletableFuture<Void>();
    result.whenComplete((done, error) -> over.complete(null));
    var alarm = world.after(world.random.nextLong(2 * settings.electionNanos), () -> over.complete(null));
    Fiber.await(over);
    alarm.cancel();
    Fiber.sleep(world.random.nextLong(2 * MILLI));
  }

  private @Nullable CompletionStage<?> beginAny() {
    List<Region> regions = cluster.raft.regions();
    for (int i = 0; i < DRAWS && !regions.isEmpty(); i++) {
      Change change = cluster.any(settings.changes);
      Region region = cluster.any(regions);
      if (begin(change, region, regions) instanceof CompletionStage<?> result) {
        return watch(change + " of region " + region.getId(), result);
      }
    }
    return null;
  }

  private CompletionStage<?> watch(String what, CompletionStage<?> result) {
    world.detail("operator", what);
    unanswered.add(what);
    return result.whenComplete((done, error) -> {
      unanswered.remove(what);
      if (error == null) {
        world.note("operator", what + " is done");
      } else if (REFUSALS.stream().anyMatch(type -> type.isInstance(Stages.cause(error)))) {
        world.detail("operator", what + " fails: " + Stages.cause(error));
      } else {
        world.fail(what + " fails with " + Stages.cause(error), error);
      }
    });
  }

  /** Returns null if the change is not possible. */
  private @Nullable CompletionStage<?> begin(Change change, Region region, List<Region> regions) {
    long id = region.getId();
    Peer member = cluster.any(region.getPeersList());
    Machine store = cluster.any(cluster.stores);
    boolean isElsewhere = !RegionTransitions.isOnStore(region, store.host);
    return switch (change) {
      case SPLIT -> regions.size() < settings.regions + settings.furtherRegions ? split(region) : null;
      case MERGE -> merge(region, regions);
      case TRANSFER -> member.getLearner()
          ? null
          : expect(admin.transfer(id, member.getStoreId()), now -> cluster.raft.hasLed(id, member.getStoreId()),
              "a leader on store " + member.getStoreId());
      case FAILOVER -> failOver(store);
      case ADD_PEER -> isElsewhere
          ? expect(admin.addPeer(id, store.host, false), now -> now.getId() == id && hasVoter(now, store.host),
              "a voter of region " + id + " on " + store)
          : null;
      case REMOVE_PEER -> region.getPeersCount() > 2
          ? expect(admin.removePeer(id, member.getStoreId()),
              now -> now.getId() == id && !RegionTransitions.contains(now, member.getPeerId()),
              "region " + id + " without peer " + member.getPeerId())
          : null;
      case MOVE_PEER -> isElsewhere
          ? expect(admin.move(id, member.getStoreId(), store.host),
              now -> now.getId() == id && !RegionTransitions.contains(now, member.getPeerId()),
              "region " + id + " without peer " + member.getPeerId())
          : null;
      case SET_LEADERS -> SimulatedAdmin.setLeaders(cluster.operator.node,
          cluster.any(List.of(Leaders.LEADERS_SPREAD, Leaders.LEADERS_TOGETHER)));
      case DRAIN_STORE -> drain(store);
      case REMOVE_STORE -> drained instanceof Machine leaving ? remove(leaving, regions) : null;
      case ADD_STORE -> addStore();
    };
  }

  private static boolean hasVoter(Region region, long store) {
    return region.getPeersList().stream().anyMatch(peer -> peer.getStoreId() == store && !peer.getLearner());
  }

  private <T> CompletionStage<?> expect(CompletionStage<T> result, Predicate<T> holds, String expected) {
    return result.thenAccept(found -> {
      if (!holds.test(found)) world.fail("the operator gets " + found + ", expected " + expected);
      cluster.tally.probes[Probe.CHANGE_CONFIRMED.ordinal()]++;
    });
  }

  private @Nullable CompletionStage<?> split(Region region) {
    Versions.Key key = cluster.any(cluster.versions.keys);
    if (!RegionState.range(region).contains(key.bytes) || beginsAt(region, key)) return null;
    return expect(admin.split(key.bytes),
        halves -> halves.getFirst().getEndKey().equals(halves.getLast().getStartKey())
            && beginsAt(halves.getLast(), key),
        "a split at " + key);
  }

  private static boolean beginsAt(Region region, Versions.Key key) {
    return Arrays.equals(region.getStartKey().toByteArray(), key.bytes);
  }

  /** If the peers of the regions are on different stores, moves one of them instead, as an operator would. */
  private @Nullable CompletionStage<?> merge(Region target, List<Region> regions) {
    int next = regions.indexOf(target) + 1;
    if (next == regions.size()) return null;
    Region source = regions.get(next);
    if (RegionTransitions.mergeObstacle(target, source) == null) {
      // The client may know an older state, and then finds its merge done.
      return expect(admin.merge(target.getId()), cluster.raft::hasMerged, "a region that has merged another");
    }
    if (settings.faults.contains(Fault.LOST_DISK) || source.hasMerge() || target.hasMerge()) return null;
    List<Long> surplus = storesOnlyIn(source, target);
    List<Long> missing = storesOnlyIn(target, source);
    return surplus.isEmpty() || missing.isEmpty()
        ? null
        : admin.move(source.getId(), surplus.getFirst(), missing.getFirst());
  }

  private static List<Long> storesOnlyIn(Region region, Region other) {
    return region.getPeersList().stream().map(Peer::getStoreId)
        .filter(store -> !RegionTransitions.isOnStore(other, store)).toList();
  }

  private static @Nullable CompletionStage<?> failOver(Machine asked) {
    if (!asked.isUp() || !(asked.store.unwrap(Primary.class).orElse(null) instanceof Primary primary)) return null;
    asked.process.start(Fiber.Kind.VIRTUAL, primary::handOver);
    return CompletableFuture.completedFuture(null);
  }

  /** One store is drained at a time. Some drains are taken back. */
  private @Nullable CompletionStage<?> drain(Machine store) {
    if (drained == null || !cluster.stores.contains(drained)) drained = store;
    Machine changed = drained;
    if (!world.oneIn(8)) return changeStore(changed, StoreMember.State.DRAINING);
    drained = null;
    return changeStore(changed, StoreMember.State.ACTIVE);
  }

  /** Keeps two of the stores that all config files list, through which processes find the cluster. */
  private @Nullable CompletionStage<?> remove(Machine store, List<Region> regions) {
    long leaving = cluster.all().stream().filter(each -> each.isLeaving && each != store).count();
    boolean hasPeers = regions.stream().anyMatch(region -> RegionTransitions.isOnStore(region, store.host));
    if (hasPeers || leaving > 1) return null;
    store.isLeaving = true;
    return changeStore(store, StoreMember.State.REMOVED).thenRun(() -> world.after(0, () -> cluster.retire(store)));
  }

  private CompletionStage<?> changeStore(Machine store, StoreMember.State state) {
    world.note("operator", "asks for " + store + " to be " + state);
    return SimulatedAdmin.changeStore(cluster.operator.node, store.host, state);
  }

  private @Nullable CompletionStage<?> addStore() {
    if (!cluster.canGrow()) return null;
    cluster.addStore();
    return CompletableFuture.completedFuture(null);
  }
}

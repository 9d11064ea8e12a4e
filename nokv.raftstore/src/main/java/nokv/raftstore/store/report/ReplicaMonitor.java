package nokv.raftstore.store.report;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.ReplicationQuery;
import nokv.raftstore.proto.ReplicationReport;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.spi.Timer;

/*
 * How a store measures its replicas
 *
 * Only a leader knows what its followers have acknowledged. Each store therefore reports on the regions that it leads,
 * and HealthPoller combines the reports. A report wakes no region, and its cost does not grow with those that sleep: it
 * is read from running totals. A region is examined when it changes, a few times a second while it is awake, and when
 * it falls asleep. All regions are examined, in portions, when a store leaves or returns.
 *
 * A query may wait for followers. It notes the last index of each region that is awake; the totals answer for the
 * others. A later query has later indexes, so of those that want the same number only the oldest is checked.
 */
/** Reports what followers have acknowledged. Used by the store loop only, except for {@link #query} and two fields. */
public final class ReplicaMonitor {
  private static final byte[] PLACEMENT = PlacementKey.bytes();
  /** Election timeouts by which a voter may lag and still be in sync. */
  private static final int MAX_LAG_ELECTIONS = 5;
  /** Bounds the time for which one tick holds the loop. */
  private static final int SWEPT_PER_TICK = 1024;
  /** Beyond these limits a query gets the present count, and its sender asks again. */
  private static final int MAX_WAITERS = 10_000;
  private static final long MAX_WAIT_MILLIS = 10_000;

  private record Target(RegionPeer peer, long index) {}

  private final class Waiter {
    final CompletableFuture<ReplicationReport> answer;
    final List<Target> targets = new ArrayList<>();
    /** The regions that were served at the start. Those that this store leads later have no targets. */
    final long coverage = totals.coverage();
    Timer.Cancellable timeout = () -> {};

    Waiter(CompletableFuture<ReplicationReport> answer) {
      this.answer = answer;
    }
  }

  /** Of the frontend in this process; empty = none. */
  public volatile String address = "";
  /** The served regions that have too few replicas in sync. */
  public volatile int incompleteRegions;

  private final StoreLoop loop;
  private final Timer timer;
  private final StoreOptions options;
  private final PeerRegistry peers;
  private final StoreLiveness liveness;
  private final KnownStores stores;
  private final Map<Long, RegionReplicas> regions = new HashMap<>();
  private final ReplicaTotals totals = new ReplicaTotals();
  private final SequencedSet<Long> changed = new LinkedHashSet<>();
  private final SequencedSet<Long> unswept = new LinkedHashSet<>();
  /** By the number of followers that they want, the oldest first. */
  private final Map<Integer, SequencedSet<Waiter>> waiters = new TreeMap<>();
  private int waiterCount;
  private boolean storesChanged;
  private long nextSampleTick;

  public ReplicaMonitor(StoreLoop loop, Timer timer, StoreOptions options, PeerRegistry peers, StoreLiveness liveness,
      KnownStores stores) {
    this.loop = loop;
    this.timer = timer;
    this.options = options;
    this.peers = peers;
    this.liveness = liveness;
    this.stores = stores;
    peers.listen(changed::add);
  }

  /** Called when a store has left or returned. */
  public void onStoreChanged() {
    storesChanged = true;
  }

  /** Called once per tick, before the registry forgets the peers that have fallen asleep. */
  public void tick() {
    if (storesChanged) unswept.addAll(regions.keySet());
    storesChanged = false;
    boolean samples = loop.ticksRun() >= nextSampleTick;
    if (samples) nextSampleTick = loop.ticksRun() + options.electionTicks() / 3;
    for (RegionPeer peer : peers.busy()) {
      if (!peer.isBusy() || samples && peer.leads()) changed.add(peer.region().getId());
    }
    for (int i = 0; i < SWEPT_PER_TICK && !unswept.isEmpty(); i++) changed.add(unswept.removeFirst());
    examineChanged();
    incompleteRegions = totals.regionsBelow(stores.replicas());
  }

  private void examineChanged() {
    while (!changed.isEmpty()) {
      long region = changed.removeFirst();
      RegionReplicas before = regions.remove(region);
      if (before != null) totals.add(before, -1);
      if (!(peers.findActive(region) instanceof RegionPeer peer) || !PeerRegistry.isActive(peer)) continue;
      var found = RegionReplicas.examine(peer, before, liveness, loop.ticksRun(),
          (long) MAX_LAG_ELECTIONS * options.electionTicks());
      regions.put(region, found);
      totals.add(found, 1);
    }
  }

  public ReplicationReport current() {
    examineChanged();
    return report().build();
  }

  private ReplicationReport.Builder report() {
    if (loop.stopReason() != null) return ReplicationReport.newBuilder().setAddress(address);
    var report = totals.toReport(loop.ticksRun(), options.tick()).setAddress(address);
    if (peers.holderOf(PLACEMENT) instanceof RegionPeer peer) {
      report.setTerm(peer.node.term()).setPrimary(peers.together && peer.leads() && report.getStoresCount() > 0);
      report.setSpread(!peers.together && peer.leads());
    }
    return report;
  }

  /** Completes with the report, after the wait that the query asks for. Thread-safe. */
  public CompletionStage<ReplicationReport> query(ReplicationQuery query) {
    var answer = new CompletableFuture<ReplicationReport>();
    loop.post(() -> {
      examineChanged();
      if (query.getFollowers() == 0 || loop.stopReason() != null) loop.complete(answer, report().build());
      else await(new Waiter(answer), query.getFollowers(), Math.min(MAX_WAIT_MILLIS, query.getWaitMillis()));
    });
    return answer;
  }

  private void await(Waiter waiter, int wanted, long millis) {
    for (RegionPeer peer : peers.busy()) {
      if (!PeerRegistry.isActive(peer) || !peer.leads()) continue;
      // Not the commit index: that of a new leader may be below writes that its predecessor has acknowledged.
      var target = new Target(peer, peer.node.lastIndex());
      waiter.targets.add(target);
      // A follower that no commit needs would get its entries only with the next heartbeat.
      if (followers(target) < wanted) peer.appends.release();
    }
    if (isOver(waiter, wanted) || millis <= 0 || waiterCount == MAX_WAITERS) {
      answer(waiter);
      return;
    }
    SequencedSet<Waiter> queue = waiters.computeIfAbsent(wanted, first -> new LinkedHashSet<>());
    queue.add(waiter);
    waiterCount++;
    waiter.timeout = timer.schedule(Duration.ofMillis(millis), () -> loop.post(() -> end(waiter, queue)));
  }

  /** Called at the end of each round, and when the loop stops. */
  public void answerWaiters() {
    if (waiters.isEmpty()) return;
    waiters.forEach((wanted, queue) -> {
      while (!queue.isEmpty() && isOver(queue.getFirst(), wanted)) end(queue.getFirst(), queue);
    });
    waiters.values().removeIf(SequencedSet::isEmpty);
  }

  private boolean isOver(Waiter waiter, int wanted) {
    return loop.stopReason() != null || waiter.coverage != totals.coverage() || followers(waiter) >= wanted;
  }

  private void end(Waiter waiter, SequencedSet<Waiter> queue) {
    if (!queue.remove(waiter)) return;
    waiterCount--;
    waiter.timeout.cancel();
    answer(waiter);
  }

  private void answer(Waiter waiter) {
    int followers = waiter.coverage == totals.coverage() ? followers(waiter) : 0;
    loop.complete(waiter.answer, report().setAcknowledged(followers).build());
  }

  private int followers(Waiter waiter) {
    int fewest = totals.sleepingFollowers();
    for (Target target : waiter.targets) fewest = Math.min(fewest, followers(target));
    return fewest;
  }

  /** Returns the copies less one, because the leader's own sync may be the one that is missing. */
  private int followers(Target target) {
    int copies = 0;
    for (Peer member : target.peer.region().getPeersList()) {
      if (member.getLearner() || liveness.isGone(member)) continue;
      if (target.peer.node.matchIndex(member.getPeerId()) >= target.index) copies++;
    }
    return Math.max(0, copies - 1);
  }
}

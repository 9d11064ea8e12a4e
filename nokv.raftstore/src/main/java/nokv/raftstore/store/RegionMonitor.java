package nokv.raftstore.store;

import com.codahale.metrics.Gauge;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.spi.EventLog;
import nokv.spi.EventLog.Level;
import nokv.spi.LabelledMetrics;
import nokv.spi.OwnMetrics;

/**
 * Watches the health of the regions on this store: publishes how many have no leader, and reports
 * new leaders and lost majorities. A region is examined when it has changed, and all are when a store falls silent or
 * returns. Used by the store loop only, except for the metrics.
 *
 * <p>Each figure can be added over the stores: a region counts at its leader or, without one, at the running store with
 * the lowest id.
 */
final class RegionMonitor {
  /** Election timeouts without a leader after which a majority counts as lost. */
  private static final int LOST_ELECTIONS = 8;
  /** Election timeouts without a pause after which the processor counts as free again. */
  private static final int FREE_ELECTIONS = 100;
  /** Maximum number of regions named in an event. */
  private static final int NAMED_REGIONS = 10;
  /** With more regions, some change all the time. Their events are gathered for {@link #GATHERED_ELECTIONS}. */
  private static final int FEW_REGIONS = 100;
  private static final int GATHERED_ELECTIONS = 16;
  /** Election timeouts between two events about leaders that have moved as planned, which would hide all others. */
  private static final int PLANNED_ELECTIONS = 100;
  /** Bounds the time for which one check holds the loop. */
  private static final int EXAMINED_PER_CHECK = 1024;
  private static final String PROCESSOR = "processor";

  /**
   * A region as it was last examined.
   *
   * @param serves true if this store leads it and reaches a majority
   * @param leaderless true if it has no leader and counts at this store
   * @param lastLeader the store of the last known leader; 0 = none so far
   */
  private record Health(boolean leads, boolean serves, boolean leaderless, long lastLeader) {
    static final Health UNKNOWN = new Health(false, false, false, 0);
  }

  /** @param awake true if the peer was awake at that tick */
  private record LeaderWait(long sinceTick, boolean awake) {}

  private final StoreOptions options;
  private final PeerRegistry peers;
  private final MessageReceiver receiver;
  private final StoreIdentities identities;
  private final EventLog events;
  private final SequencedSet<Long> changed = new LinkedHashSet<>();
  private final Map<Long, Health> health = new ConcurrentHashMap<>();
  /** The regions without a leader that are not {@link #lost} yet, the longest waiting first. */
  private final SequencedMap<Long, LeaderWait> waiting = new LinkedHashMap<>();
  private final Set<Long> lost = new HashSet<>();
  /** The other stores that have or had a peer of a region on this one. */
  private final Set<Long> otherStores = new HashSet<>();
  private Set<Long> silentStores = Set.of();
  /** Not reported yet: the stores of new leaders by region, and the regions that have lost or regained a majority. */
  private final Map<Long, Long> newLeaders = new TreeMap<>();
  private final Set<Long> justLost = new TreeSet<>();
  private final Set<Long> recovered = new TreeSet<>();
  private final Set<Long> unreachable = new TreeSet<>();
  /** The stores whose peers of those regions were in a former directory. */
  private final Set<Long> emptied = new TreeSet<>();
  private long nextReportTick;
  /** Not reported yet: by region, the stores that have taken over from a running one while the leaders are spread. */
  private final Map<Long, Long> movedLeaders = new TreeMap<>();
  private long nextMovesTick;
  /** Tick of the last check; negative before the first one. */
  private long lastCheck = -1;
  /** Tick until which the processor counts as busy. */
  private long busyUntil = -1;
  /** Tick at which this store went on after it had stood still. */
  private long resumedAt = -1;

  private final AtomicInteger leaderCount = new AtomicInteger();
  private final AtomicInteger withoutLeader = new AtomicInteger();
  private volatile int sleepingPeers;

  RegionMonitor(StoreOptions options, PeerRegistry peers, MessageReceiver receiver,
      StoreIdentities identities, EventLog events, OwnMetrics metrics) {
    this.options = options;
    this.peers = peers;
    this.receiver = receiver;
    this.identities = identities;
    this.events = events;
    peers.listen(changed::add);
    metrics.gauge("region.leaders", leaderCount::get);
    metrics.gauge("region.asleep", () -> sleepingPeers);
    metrics.gauge("region.without_leader", withoutLeader::get);
    metrics.family("region.leader", "region", () -> {
      var gauges = new TreeMap<Long, Gauge<Boolean>>();
      // Some of the regions would pass for all.
      if (health.size() > LabelledMetrics.MAX_METRICS) return gauges;
      health.forEach((region, known) -> gauges.put(region, known::serves));
      return gauges;
    });
  }

  /** Called several times in an election timeout. */
  void check(long now) {
    checkProcessor(now);
    sleepingPeers = peers.asleepCount();
    Set<Long> silent = otherStores.stream().filter(receiver::isSilent).collect(Collectors.toSet());
    if (!silent.equals(silentStores)) changed.addAll(health.keySet());
    silentStores = silent;
    for (int i = 0; i < EXAMINED_PER_CHECK && !changed.isEmpty(); i++) examine(changed.removeFirst(), now);
    // Until then, a region may have a leader that was not seen.
    if (changed.isEmpty()) findLost(now);
    // While this store stood still, it heard from no other. They get an election timeout to report again.
    if (resumedAt >= 0 && now - resumedAt <= options.electionTicks()) unreachable.clear();
    if (now >= nextReportTick) report(now);
    if (now >= nextMovesTick) reportMoves(now);
  }

  private void examine(long region, long now) {
    RegionPeer peer = peers.findActive(region);
    Health before = health.getOrDefault(region, Health.UNKNOWN);
    count(before, -1);
    if (peer == null || peer.region().getPeersCount() == 0 || peer.isRemovedByGroup()) {
      health.remove(region);
      waiting.remove(region);
      lost.remove(region);
      return;
    }
    for (Peer each : peer.region().getPeersList()) {
      if (each.getStoreId() != peers.storeId) otherStores.add(each.getStoreId());
    }
    // A sleeping peer does not notice that it is alone, or that its leader is gone.
    Peer known = reachesMajority(peer) ? peer.leader() : null;
    long leader = known == null || isSilent(known) ? 0 : known.getStoreId();
    boolean serves = leader != 0 && peer.leads();
    var found = new Health(peer.leads(), serves, leader == 0 && countsHere(peer),
        leader == 0 ? before.lastLeader : leader);
    health.put(region, found);
    count(found, 1);
    if (leader == 0) {
      if (!lost.contains(region)) waiting.putIfAbsent(region, new LeaderWait(now, !peer.ticker.isAsleep()));
      return;
    }
    waiting.remove(region);
    if (lost.remove(region)) {
      if (!justLost.remove(region)) recovered.add(region);
    } else if (before.lastLeader != 0 && before.lastLeader != leader) {
      boolean planned = !peers.together && receiver.isRunning(before.lastLeader);
      movedLeaders.remove(region);
      (planned ? movedLeaders : newLeaders).put(region, leader);
    }
  }

  private void count(Health region, int change) {
    if (region.leads) leaderCount.addAndGet(change);
    if (region.leaderless) withoutLeader.addAndGet(change);
  }

  /** A peer that reaches a majority and has slept has not tried to elect a leader yet, and gets more time. */
  private void findLost(long now) {
    while (waiting.firstEntry() instanceof Map.Entry<Long, LeaderWait> first
        && now - first.getValue().sinceTick > (long) LOST_ELECTIONS * options.electionTicks()) {
      long region = first.getKey();
      waiting.remove(region);
      RegionPeer peer = peers.findActive(region);
      if (peer == null) continue;
      boolean awake = !peer.ticker.isAsleep();
      if (reachesMajority(peer) && !(awake && first.getValue().awake)) {
        waiting.put(region, new LeaderWait(now, awake));
        continue;
      }
      lost.add(region);
      if (!recovered.remove(region)) justLost.add(region);
      for (Peer other : peer.region().getPeersList()) {
        long store = other.getStoreId();
        if (isSilent(other) ? receiver.runsWithOtherDirectory(store) : identities.isLost(other)) emptied.add(store);
        else if (isSilent(other)) unreachable.add(store);
      }
    }
  }

  /** Detects that this process was paused or gets too little processor time, from the time since the last check. */
  private void checkProcessor(long now) {
    long ticks = lastCheck < 0 ? 0 : now - lastCheck;
    lastCheck = now;
    if (ticks > options.electionTicks()) {
      busyUntil = now + (long) FREE_ELECTIONS * options.electionTicks();
      resumedAt = now;
      events.problem(PROCESSOR, Level.WARNING, "processor-busy", "store " + peers.storeId + " stood still for "
          + options.tick().multipliedBy(ticks).toMillis() + " ms: its process was paused, or the processors of this "
          + "machine are overloaded. Requests and elections take longer until it gets more processor time");
    } else if (now > busyUntil) {
      events.solved(PROCESSOR, "processor-free", "store " + peers.storeId + " gets enough processor time again");
    }
  }

  /** Reports the changes since the last report, in one event for all regions with the same change. */
  private void report(long now) {
    if (newLeaders.isEmpty() && justLost.isEmpty() && recovered.isEmpty()) return;
    describe(newLeaders).forEach(text -> events.report(Level.INFO, "leader-changed", text));
    if (!justLost.isEmpty()) {
      events.report(Level.ERROR, "majority-lost", "store " + peers.storeId + " finds no leader for " + names(justLost)
          + ". Unless the other stores have one, the keys can be neither read nor written. "
          + cause(now <= busyUntil));
    }
    if (!recovered.isEmpty()) {
      events.report(Level.INFO, "majority-restored", "there is a leader again for " + names(recovered));
    }
    newLeaders.clear();
    justLost.clear();
    recovered.clear();
    unreachable.clear();
    emptied.clear();
    if (health.size() > FEW_REGIONS) nextReportTick = now + (long) GATHERED_ELECTIONS * options.electionTicks();
  }

  private void reportMoves(long now) {
    if (movedLeaders.isEmpty()) return;
    events.report(Level.INFO, "leader-changed", String.join("; ", describe(movedLeaders)));
    movedLeaders.clear();
    nextMovesTick = now + (long) PLANNED_ELECTIONS * options.electionTicks();
  }

  /** Returns a sentence for each store among the leaders of some regions. */
  private static List<String> describe(Map<Long, Long> leaders) {
    var byLeader = new TreeMap<Long, List<Long>>();
    leaders.forEach((region, leader) -> byLeader.computeIfAbsent(leader, none -> new ArrayList<>()).add(region));
    return byLeader.entrySet().stream()
        .map(each -> "store " + each.getKey() + " is the new leader of " + names(each.getValue())).toList();
  }

  /** A missing store comes first: the lack of processor time may be over, and would only delay a leader. */
  private String cause(boolean busy) {
    String processor = "This store gets too little processor time: take other load from its machine";
    String recover = "Only if the disks of a majority are gone, stop this store and run nokv-launcher recover";
    if (unreachable.isEmpty()) {
      if (!emptied.isEmpty()) return "Stores " + emptied + " run without their former directories. " + recover;
      return busy ? processor : "Its stores elect no leader: check the network and the load of their machines";
    }
    String stores = unreachable.stream().map(String::valueOf).collect(Collectors.joining(", "));
    return "It does not reach " + (unreachable.size() == 1 ? "store " : "stores ") + stores
        + ": start what is missing, or check the network and the load of the machines. " + recover
        + (busy ? ". " + processor : "");
  }

  private static String names(Collection<Long> regions) {
    String named = regions.stream().limit(NAMED_REGIONS).map(String::valueOf).collect(Collectors.joining(", "));
    int others = regions.size() - NAMED_REGIONS;
    return (regions.size() == 1 ? "region " : "regions ") + named + (others > 0 ? " and " + others + " others" : "");
  }

  private boolean reachesMajority(RegionPeer peer) {
    int surplus = 0;
    for (Peer member : peer.region().getPeersList()) if (!member.getLearner()) surplus += isSilent(member) ? -1 : 1;
    return surplus > 0;
  }

  private boolean countsHere(RegionPeer peer) {
    for (Peer other : peer.region().getPeersList()) {
      if (other.getStoreId() < peers.storeId && !isSilent(other)) return false;
    }
    return true;
  }

  private boolean isSilent(Peer peer) {
    return silentStores.contains(peer.getStoreId());
  }
}

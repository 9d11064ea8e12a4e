package nokv.raftstore.store;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ObjIntConsumer;
import java.util.stream.Stream;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.net.MessageCodec;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.Configuration;
import nokv.raftstore.raft.HardState;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.Storage;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.simulation.Probe;
import nokv.simulation.world.World;
import org.jspecify.annotations.Nullable;

/**
 * The invariants of all raft groups, checked at each message and at the end of each round of a store:
 * <ul>
 * <li>A term has one leader, and a peer gives one vote in it. A new leader has the votes of a majority, and all
 * committed entries.
 * <li>A leader commits only entries of its term, and only those that a majority has stored.
 * <li>All peers apply the same entry at an index.
 * <li>A peer stores its vote and its entries before it answers, leads or grants a lease, and a restart loses none of them.
 * <li>After a restart, a peer still refuses its vote while a leader relies on that for a lease.
 * <li>No lease is valid at a hand-over, or once another store has any of its keys in a later term or epoch.
 * <li>A peer ignores the request to take over once it has stored a later entry.
 * <li>An epoch names one range and one set of peers, and two regions never own a key in the same version. A removed
 * peer never returns, a new one has the greatest id of its region, and no two regions have the same peer id.
 * <li>No store erases a peer that its region still has.
 * </ul>
 * This class is in the product's package because it reads the state of the peers.
 */
public final class RaftInvariants {
  /** Votes and acknowledgements are smaller, so that larger messages need not be decoded. */
  private static final int PROMISE_BYTES = 100;

  private record Committed(long term, int hash) {}

  private record Vote(long voter, long term, long candidate) {}

  /** What is known of a region, from all its peers. */
  private static final class Group {
    final Map<Long, Long> leaders = new HashMap<>();
    final Set<Long> leaderStores = new HashSet<>();
    final Set<Vote> votes = new HashSet<>();
    final Map<Long, Committed> entries = new HashMap<>();
    final Set<Long> removed = new HashSet<>();
    final Map<Long, Member> members = new HashMap<>();
    long committed;
    /** True once all peers have had the same state, after the clients have ended. */
    boolean hasAgreed;
    /** The last of {@link #entries}, and a term by which it was committed. */
    long lastIndex;
    long lastIndexTerm;
    @Nullable
    Region newest;
  }

  /** What is known of a peer. Its promises outlast its process. */
  private static final class Member {
    long term;
    long voteTerm;
    long vote;
    long acknowledgedTerm;
    long acknowledged;
    /** The peer to which it has last granted a lease, and a time of the world at which that has not ended. */
    long leaseHolder;
    long leaseEnd;
    /** The longest log with which a leader has asked it to take over. */
    long handOverIndex;
    /** Its log has had all committed entries up to here. */
    long kept;

    // As of the last round.
    @Nullable
    RegionPeer peer;
    @Nullable
    Region region;
    @Nullable
    Configuration configuration;
    @Nullable
    Lease lease;
    long leadsInTerm;
    long committed;
    long lastIndex;
    long lastTerm;
  }

  private record HeldLease(int store, Lease lease) {}

  private record Superseded(HeldLease held, String by) {}

  public final DurableVotes durable = new DurableVotes();

  private final World world;
  private final ObjIntConsumer<Probe> probes;
  private final Map<Long, Group> groups = new TreeMap<>();
  private final Map<Long, Long> regionOfPeer = new HashMap<>();
  private final List<Region> epochs = new ArrayList<>();
  /** See {@link #regions}. */
  private final List<Region> present = new ArrayList<>();
  private final List<HeldLease> leases = new ArrayList<>();
  private final List<Superseded> superseded = new ArrayList<>();

  /** @param probes receives each probe with the store that has reached it */
  public RaftInvariants(World world, ObjIntConsumer<Probe> probes) {
    this.world = world;
    this.probes = probes;
  }

  private Group group(RegionPeer peer) {
    return group(peer.region().getId());
  }

  private Group group(long region) {
    return groups.computeIfAbsent(region, _ -> new Group());
  }

  private Member member(long region, long peerId) {
    return group(region).members.computeIfAbsent(peerId, _ -> new Member());
  }

  private Member member(RegionPeer peer) {
    return member(peer.region().getId(), peer.peerId);
  }

  private void fail(RegionPeer peer, String what) {
    world.fail("region " + peer.region().getId() + " on store " + peer.self().getStoreId() + " " + what);
  }

  // Promises

  public void onSent(int store, RaftMessage envelope) {
    int size = envelope.getMessage().size();
    if (size == 0 || size > PROMISE_BYTES || envelope.getPreloadId() != 0) return;
    switch (MessageCodec.decode(envelope.getMessage())) {
      case Message.VoteResponse vote when !vote.pre() && !vote.rejected() -> {
        onVote(envelope.getRegionId(), vote.from(), vote.term(), vote.to());
        probes.accept(Probe.VOTE_GRANTED, store);
      }
      case Message.AppendResponse response when !response.rejected() && response.index() > 0 -> {
        Member member = member(envelope.getRegionId(), response.from());
        member.term = Math.max(member.term, response.term());
        if (running(member) instanceof RegionPeer peer && peer.node.term() == response.term()
            && peer.log.lastIndex() < response.index()) {
          fail(peer, "acknowledges entry " + response.index() + ", but has stored only " + peer.log.lastIndex());
        }
        if (response.term() < member.acknowledgedTerm) return;
        if (response.term() > member.acknowledgedTerm) member.acknowledged = 0;
        member.acknowledgedTerm = response.term();
        member.acknowledged = Math.max(member.acknowledged, response.index());
        probes.accept(Probe.ENTRIES_ACKNOWLEDGED, store);
      }
      // A peer may win and lose its leadership within one round, after which its state no longer shows it.
      case Message.Append _ -> group(envelope.getRegionId()).leaderStores.add((long) store);
      case Message.HeartbeatResponse response -> {
        Member member = member(envelope.getRegionId(), response.from());
        if (envelope.getLeaseNanos() > 1 && running(member) instanceof RegionPeer peer && !peer.log.hasState()) {
          fail(peer, "grants a lease, but has stored nothing by which a restart would know that");
        }
        member.leaseHolder = response.to();
        member.leaseEnd = world.now() + envelope.getLeaseNanos() / 2;
      }
      case Message.VoteRequest request when request.transfer() -> {
        if (request.lastIndex() <= member(envelope.getRegionId(), request.from()).handOverIndex) return;
        world.fail("store " + store + " takes region " + envelope.getRegionId() + " over after the end of a transfer");
      }
      case Message.TimeoutNow request -> {
        Member successor = member(envelope.getRegionId(), request.to());
        successor.handOverIndex = Math.max(successor.handOverIndex, envelope.getLastIndex());
        Lease lease = member(envelope.getRegionId(), request.from()).lease;
        if (lease == null || !lease.isValid()) return;
        world.fail("store " + store + " hands region " + envelope.getRegionId() + " over, but keeps its lease");
      }
      default -> {}
    }
  }

  private void onVote(long region, long voter, long term, long candidate) {
    Member member = member(region, voter);
    if (term < member.voteTerm || (term == member.voteTerm && candidate != member.vote)) {
      world
          .fail("peer " + voter + " votes for " + candidate + " in term " + term + ", after its vote for " + member.vote
              + " in term " + member.voteTerm);
    }
    if (running(member) instanceof RegionPeer peer && !durable.includes(peer.log, term, candidate)) {
      fail(peer, "relies on its vote for " + candidate + " in term " + term + ", which it has not stored");
    }
    group(region).votes.add(new Vote(voter, term, candidate));
    member.voteTerm = term;
    member.vote = candidate;
    member.term = Math.max(member.term, term);
  }

  /** Returns the peer of a member, unless that was not seen yet in the present process. */
  private @Nullable RegionPeer running(Member member) {
    return member.peer instanceof RegionPeer peer && !peer.isClosed() && durable.knows(peer.log) ? peer : null;
  }

  /**
   * Checks a store that has started on a copy of a disk, and which takes no part in the cluster.
   *
   * @param tickNanos no store has a longer tick
   */
  public void checkPromises(Store store, long tickNanos) {
    for (RegionPeer peer : store.peers.all()) {
      checkPromises(peer, member(peer), group(peer));
      askForVote(peer, member(peer), tickNanos);
    }
  }

  /** Returns the regions whose peers on a running store have acknowledged entries. */
  public List<Long> regionsWithPromises(Store store) {
    return store.peers.activePeers().stream().filter(peer -> member(peer).acknowledged > 0)
        .map(peer -> peer.region().getId()).toList();
  }

  /** A real campaign almost never falls between a restart and the end of a lease, so this makes a late one up. */
  private void askForVote(RegionPeer peer, Member member, long tickNanos) {
    if (world.now() >= member.leaseEnd || !PeerRegistry.isActive(peer)
        || !(member(peer.region().getId(), member.leaseHolder).lease instanceof Lease lease && lease.isValid())) {
      return;
    }
    peer.node.resume((member.leaseEnd - world.now()) / tickNanos);
    long term = peer.node.term();
    peer.region().getPeersList().stream()
        .filter(other -> other.getPeerId() != peer.peerId && other.getPeerId() != member.leaseHolder).findFirst()
        .ifPresent(other -> peer.handle(() -> peer.receive(other,
            new Message.VoteRequest(other.getPeerId(), peer.peerId, term + 1, true, Long.MAX_VALUE, term, false))));
  }

  /** Checks a message of such a store, which can only answer {@link #askForVote}. */
  public void checkAnswer(RaftMessage envelope) {
    if (!envelope.getMessage().isEmpty() && envelope.getPreloadId() == 0
        && MessageCodec.decode(envelope.getMessage()) instanceof Message.VoteResponse vote && !vote.rejected()) {
      world.fail("peer " + vote.from() + " would vote at once, although it has granted a lease");
    }
  }

  private void checkPromises(RegionPeer peer, Member member, Group group) {
    HardState stored = peer.log.hardState();
    long last = peer.log.lastIndex();
    if (stored.term() < member.term || (stored.term() == member.voteTerm && stored.vote() != member.vote)) {
      fail(peer, "starts with " + stored + ", but has answered in term " + member.term + " and voted for " + member.vote
          + " in term " + member.voteTerm);
    }
    if (stored.term() == member.acknowledgedTerm && last < member.acknowledged) {
      fail(peer, "starts with a log up to " + last + ", but has acknowledged entry " + member.acknowledged);
    }
    if (member.kept > 0 && !hasCommitted(peer, group, member.kept)) {
      fail(peer, "starts with a log up to " + last + ", without the committed entry " + member.kept + " that it had");
    }
  }

  private static boolean hasCommitted(RegionPeer peer, Group group, long index) {
    return index < peer.log.truncatedIndex()
        || (group.entries.get(index) instanceof Committed entry && peer.log.term(index) == entry.term);
  }

  /** Returns true if the log of a {@link RegionPeer} is at least as long as the snapshot. */
  public static boolean logReaches(Object receiver, RegionState snapshot) {
    return ((RegionPeer) receiver).log.lastIndex() >= snapshot.appliedIndex();
  }

  // Rounds

  /** Checks the committed entries that a {@link RegionPeer} hands to its applier. */
  public void onCommitted(Object receiver, List<?> entries) {
    var peer = (RegionPeer) receiver;
    Group group = group(peer);
    for (Object each : entries) {
      var entry = (LogEntry) each;
      var now = new Committed(entry.term(), Arrays.hashCode(entry.data()));
      if (group.entries.putIfAbsent(entry.index(), now) instanceof Committed before && !before.equals(now)) {
        fail(peer, "applies " + now + " at index " + entry.index() + ", where " + before + " was applied");
      }
      if (entry.index() > group.lastIndex) {
        group.lastIndex = entry.index();
        group.lastIndexTerm = peer.node.term();
      }
    }
  }

  /** Called by the loop of a store. */
  public void onRound(int storeId, Store store) {
    boolean tailReplaced = false;
    for (RegionPeer peer : store.peers.all()) if (!peer.isClosed()) tailReplaced |= check(storeId, store, peer);
    superseded.removeIf(old -> old.held.lease.hasEnded());
    for (Superseded old : superseded) {
      if (!old.held.lease.isValid()) continue;
      world.fail("store " + old.held.store + " has a lease on region " + old.held.lease.region().getId() + " of term "
          + old.held.lease.term() + ", while " + old.by);
    }
    if (tailReplaced) probes.accept(Probe.LOG_TAIL_REPLACED, storeId);
  }

  /** The leases of a process end with it. */
  public void onExit(int store) {
    durable.onExit(store);
    leases.removeIf(held -> held.store == store);
    superseded.removeIf(old -> old.held.store == store);
  }

  /** Returns true if entries of the peer's log have been replaced. */
  @SuppressWarnings("ReferenceEquality")
  private boolean check(int storeId, Store store, RegionPeer peer) {
    Member member = member(peer);
    Group group = group(peer);
    if (member.peer != peer) {
      checkPromises(peer, member, group);
      durable.onStarted(storeId, peer.log);
      member.peer = peer;
      member.committed = 0;
      member.lastIndex = 0;
      member.leadsInTerm = 0;
    }
    if (member.region != peer.region() && peer.region().getPeersCount() > 0) {
      checkEpoch(peer, group);
      supersede(storeId, peer.region(), 0);
    }
    member.region = peer.region();
    checkCommit(peer, member, group);
    if (peer.leads()) checkLeader(storeId, store, peer, member, group);
    else member.leadsInTerm = 0;
    member.configuration = peer.node.configuration();
    long kept = Math.min(peer.log.lastIndex(), group.lastIndex);
    if (kept > member.kept && hasCommitted(peer, group, kept)) member.kept = kept;
    boolean replaced = member.lastIndex > peer.log.truncatedIndex()
        && peer.log.term(member.lastIndex) != member.lastTerm;
    member.lastIndex = peer.log.lastIndex();
    member.lastTerm = peer.log.term(member.lastIndex);
    return replaced;
  }

  private void checkCommit(RegionPeer peer, Member member, Group group) {
    long committed = peer.node.committed();
    if (committed < member.committed) fail(peer, "had committed " + member.committed + ", and now " + committed);
    if (peer.appliedIndex() > Math.max(committed, group.committed)) {
      fail(peer, "has applied " + peer.appliedIndex() + ", which is not committed");
    }
    if (committed > Math.max(group.committed, group.lastIndex) && peer.leads()
        && member.leadsInTerm == peer.node.term()) {
      long term = peer.log.term(committed);
      if (term != Storage.UNKNOWN_TERM && term != peer.node.term()) {
        fail(peer, "commits entry " + committed + " of term " + term + " in term " + peer.node.term());
      }
      // The round may have changed the configuration after the commit.
      if (!isStored(peer, peer.node.configuration(), committed) && !isStored(peer, member.configuration, committed)) {
        fail(peer, "commits entry " + committed + ", which no majority of " + member.configuration + " has stored");
      }
    }
    member.committed = committed;
    group.committed = Math.max(group.committed, committed);
  }

  private boolean isStored(RegionPeer leader, Configuration configuration, long index) {
    long term = leader.node.term();
    long stored = configuration.voters().stream().filter(id -> {
      if (id == leader.peerId) return leader.log.lastIndex() >= index;
      Member other = member(leader.region().getId(), id);
      return other.acknowledgedTerm > term || (other.acknowledgedTerm == term && other.acknowledged >= index);
    }).count();
    return 2 * stored > configuration.voters().size();
  }

  @SuppressWarnings("ReferenceEquality")
  private void checkLeader(int storeId, Store store, RegionPeer peer, Member member, Group group) {
    long term = peer.node.term();
    if (member.leadsInTerm != term) {
      member.leadsInTerm = term;
      group.leaderStores.add((long) storeId);
      onVote(peer.region().getId(), peer.peerId, term, peer.peerId);
      if (group.leaders.putIfAbsent(term, peer.peerId) instanceof Long other) {
        fail(peer, "becomes the leader of term " + term + ", which peer " + other + " has led");
      }
      // The round may have changed the configuration after the election.
      if (!isElected(peer, peer.node.configuration()) && !isElected(peer, member.configuration)) {
        fail(peer, "becomes the leader of term " + term + " without the votes of a majority");
      }
      if (term > group.lastIndexTerm && group.lastIndex > 0 && !hasCommitted(peer, group, group.lastIndex)) {
        fail(peer, "leads in term " + term + " without the committed entry " + group.lastIndex);
      }
      supersede(storeId, peer.region(), term);
    }
    Lease lease = store.regionAccess().leaseOf(peer.region().getStartKey().toByteArray());
    if (lease == null || lease == member.lease) return;
    member.lease = lease;
    leases.add(new HeldLease(storeId, lease));
    supersede(storeId, lease.region(), lease.term());
  }

  private boolean isElected(RegionPeer leader, @Nullable Configuration by) {
    return by != null && by.voters().size() < 2 * by.voters().stream()
        .filter(voter -> group(leader).votes.contains(new Vote(voter, leader.node.term(), leader.peerId))).count();
  }

  /** @param term in which the store leads the region; 0 = it has only applied this version */
  private void supersede(int store, Region region, long term) {
    leases.removeIf(held -> {
      Region old = held.lease.region();
      boolean earlier = (old.getId() == region.getId() && held.lease.term() < term)
          || (version(old) < version(region) && RegionState.overlap(old, region));
      if (held.lease.hasEnded() || held.store == store || !earlier) return held.lease.hasEnded();
      superseded.add(new Superseded(held,
          "store " + store + (term == 0 ? " has version " + version(region) + " of" : " leads term " + term + " of")
              + " region " + region.getId()));
      world.after(0, () -> probes.accept(Probe.LEASE_SUPERSEDED, held.store));
      return true;
    });
  }

  // Regions

  /** Checks a {@link RegionPeer} that its store erases although it has not applied its end. */
  public void onCollected(Object suspect) {
    var peer = (RegionPeer) suspect;
    for (Region region : present) {
      if (region.getId() == peer.region().getId() && RegionTransitions.contains(region, peer.peerId)) {
        fail(peer, "is erased, but is a member of " + region);
      }
    }
  }

  private static long version(Region region) {
    return region.getEpoch().getVersion();
  }

  private static long confVersion(Region region) {
    return region.getEpoch().getConfVersion();
  }

  private void checkEpoch(RegionPeer peer, Group group) {
    Region region = peer.region();
    if (epochs.contains(region)) return;
    for (Region other : epochs) {
      boolean same = other.getId() == region.getId();
      boolean rangeDiffers = version(other) == version(region)
          && (same ? !other.getEndKey().equals(region.getEndKey()) : RegionState.overlap(other, region));
      boolean peersDiffer = same && other.getEpoch().equals(region.getEpoch())
          && !other.getPeersList().equals(region.getPeersList());
      if (rangeDiffers || peersDiffer) fail(peer, "is " + region + "which contradicts " + other);
    }
    epochs.add(region);
    for (long id : peerIds(region).toList()) {
      if (regionOfPeer.putIfAbsent(id, region.getId()) instanceof Long other && other != region.getId()) {
        fail(peer, "has peer " + id + ", whose id region " + other + " has used");
      }
    }
    Region before = group.newest;
    if (before != null && version(region) + confVersion(region) <= version(before) + confVersion(before)) return;
    group.newest = region;
    present.removeIf(other -> other.getId() == region.getId() || covers(region, other));
    if (present.stream().noneMatch(other -> covers(other, region))) present.add(region);
    present.sort(Comparator.comparing(Region::getStartKey, ByteString.unsignedLexicographicalComparator()));
    if (before == null) return;
    peerIds(before).filter(id -> peerIds(region).noneMatch(id::equals)).forEach(group.removed::add);
    if (peerIds(region).anyMatch(group.removed::contains)) fail(peer, "has a removed peer again: " + region);
    long newest = Stream.concat(group.removed.stream(), peerIds(before)).max(Long::compare).orElseThrow();
    if (peerIds(region).anyMatch(id -> id < newest && !RegionTransitions.contains(before, id))) {
      fail(peer, "has added a peer with a smaller id than " + newest + ": " + region);
    }
  }

  private static boolean covers(Region later, Region earlier) {
    return version(later) > version(earlier) && RegionState.overlap(later, earlier);
  }

  private static Stream<Long> peerIds(Region region) {
    return region.getPeersList().stream().map(Peer::getPeerId);
  }

  /** Returns the newest state that any store has had of each region, in key order, without merged ones. */
  public List<Region> regions() {
    return List.copyOf(present);
  }

  /** Returns true if a region has keys at which another one began in an earlier version. */
  public boolean hasMerged(Region region) {
    return epochs.stream().anyMatch(other -> RegionRange.hasMerged(region, other));
  }

  /** Returns true if a store has been the leader of a region. */
  public boolean hasLed(long region, long store) {
    return group(region).leaderStores.contains(store);
  }

  /** Returns the work that the stores of a region have not finished. A text changes whenever its work advances. */
  public List<String> unfinished(Region region, List<Store> stores) {
    var work = new ArrayList<String>();
    if (region.hasMerge()) work.add("the merge " + region.getMerge().getBegun() + " of region " + region.getId());
    List<RegionPeer> running = peersOf(region, stores);
    for (Peer listed : region.getPeersList()) {
      String name = "peer " + listed.getPeerId() + " of region " + region.getId();
      RegionPeer peer = running.stream().filter(each -> each.peerId == listed.getPeerId()).findFirst().orElse(null);
      if (peer == null) work.add("the first snapshot of " + name);
      else if (peer.node.lastIndex() < group(peer).committed || peer.appliedIndex() < peer.node.committed()) {
        work.add("the replication to " + name + " after entry " + peer.appliedIndex());
      } else if (listed.getPromote()) work.add("the promotion of " + name);
    }
    return work;
  }

  /** Returns the running peers of a region that have its data. */
  private static List<RegionPeer> peersOf(Region region, List<Store> stores) {
    return stores.stream().map(store -> store.peers.findActive(region.getId()))
        .filter(peer -> peer != null && PeerRegistry.isActive(peer)
            && region.getPeersList().stream().anyMatch(listed -> listed.getPeerId() == peer.peerId))
        .toList();
  }

  /** Returns by region how many leaders it has had. */
  public Map<Long, Integer> leaderCounts() {
    var counts = new TreeMap<Long, Integer>();
    groups.forEach((region, group) -> counts.put(region, group.leaders.size()));
    return counts;
  }

  /** Returns true if these stores have a majority of the voters of each region. */
  public boolean haveMajorities(List<Store> stores) {
    return regions().stream().allMatch(region -> {
      List<Long> voters = region.getPeersList().stream().filter(peer -> !peer.getLearner()).map(Peer::getPeerId)
          .toList();
      return 2 * peersOf(region, stores).stream().filter(peer -> voters.contains(peer.peerId)).count() > voters.size();
    });
  }

  /** Returns true if each region has at least three voters with its data, who agree on it and are not changing it. */
  public boolean canLoseAnyStore(List<Store> stores) {
    return !regions().isEmpty() && regions().stream().allMatch(region -> {
      List<RegionPeer> peers = peersOf(region, stores);
      return peers.size() >= 3 && peers.size() == region.getPeersCount()
          && peers.stream().allMatch(peer -> peer.region().getEpoch().equals(region.getEpoch())
              && !peer.region().hasMerge() && !peer.self().getLearner()
              && peer.log.lastChangeIndex() <= peer.appliedIndex() && !peer.proposals.isChangingRegion());
    });
  }

  /** Returns what keeps the stores from having the same state, or null. */
  public @Nullable String disagreement(List<Store> stores) {
    List<Region> regions = regions();
    var listed = new HashSet<RegionPeer>();
    for (int i = 0; i < regions.size(); i++) {
      Region region = regions.get(i);
      boolean follows = i == 0
          ? region.getStartKey().isEmpty()
          : regions.get(i - 1).getEndKey().equals(region.getStartKey());
      if (!follows || region.getEndKey().isEmpty() != (i == regions.size() - 1)) return "some keys have no region";
      List<RegionPeer> peers = peersOf(region, stores);
      long last = peers.stream().mapToLong(peer -> peer.node.lastIndex()).max().orElse(0);
      Group group = groups.get(region.getId());
      group.hasAgreed |= peers.size() == region.getPeersCount()
          && peers.stream().allMatch(peer -> peer.appliedIndex() == last && !peer.region().hasMerge());
      if (!group.hasAgreed) return "the peers of region " + region.getId() + " differ";
      listed.addAll(peers);
    }
    boolean keepsRemoved = stores.stream().flatMap(store -> store.peers.activePeers().stream())
        .anyMatch(peer -> !listed.contains(peer));
    return keepsRemoved ? "a store keeps a peer that no region lists" : null;
  }

  /** Returns the state of all peers, for a failure. */
  public String describe(List<Store> stores) {
    var text = new StringBuilder();
    for (Store store : stores) {
      for (RegionPeer peer : store.peers.all()) {
        Region region = peer.region();
        text.append(
            "\n  region %d [%.2s, %.2s) v%d/%d on store %d: peer %d, %s, %s, last %d, applied %d, %s%s%s %s".formatted(
                region.getId(), region.getStartKey().toStringUtf8(), region.getEndKey().toStringUtf8(), version(region),
                confVersion(region), store.peers.storeId, peer.peerId, peer.node.softState(),
                peer.node.hardState(), peer.node.lastIndex(), peer.appliedIndex(), peer.node.configuration(),
                region.hasMerge() ? ", merging" : "", peer.ticker.isAsleep() ? ", asleep" : "", store.stats()));
      }
    }
    return text.toString();
  }
}

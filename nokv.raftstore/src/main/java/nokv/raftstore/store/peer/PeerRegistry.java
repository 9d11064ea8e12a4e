package nokv.raftstore.store.peer;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongUnaryOperator;
import nokv.api.NoKVException;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.DivergedLogException;
import nokv.raftstore.raft.LostCommitException;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.raftstore.store.snapshot.SnapshotInstaller;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registry of this store's peers: creates, finds and removes them. Used by the store loop only, except for the methods
 * marked as thread-safe.
 */
public final class PeerRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(PeerRegistry.class);
  /** Maximum number of regions listed in an error. A client that needs more asks again. */
  private static final int MAX_REPORTED_REGIONS = 16;
  /** More regions than are ever split at once. */
  private static final int MAX_EARLY_VOTE_REQUESTS = 1_000;

  /** Peers that learn of the change of a store in one tick. Others would take a longer pause for a silence. */
  private static final int NOTIFIED_PER_TICK = 1024;

  private record EarlyVoteRequest(Peer from, Peer to, Message.VoteRequest request) {}

  public final long storeId;
  private final StoreLoop loop;
  private final SnapshotInstaller snapshotInstaller;
  private final EventLog eventLog;
  private final BiFunction<PeerRegistry, RegionState, RegionPeer> peerFactory;
  private final TreeMap<Long, RegionPeer> peers = new TreeMap<>();
  /** The changes of stores that some peers do not know yet, each with the id of the first region that does not. */
  private final SequencedMap<StoreLiveness.Change, Long> storeChanges = new LinkedHashMap<>();
  private final TreeMap<RegionStart, RegionPeer> byStart = new TreeMap<>();
  /** Contains all peers that are awake or wait for the disk. Periodic work visits only these. */
  private final Set<RegionPeer> busy = new LinkedHashSet<>();
  public final ElectionQueue elections;
  final FollowerRanking followers = new FollowerRanking();
  public final SnapshotQueue snapshotQueue = new SnapshotQueue();
  public final LeadershipTable leadership;
  public final ReplicaTable replicas = new ReplicaTable();
  public final RegionTombstones removedRegions;
  public final PeerCollector collector;
  public final RegionEventPublisher events;
  /** Names the last region that an error has stopped. */
  public volatile @Nullable String lastBroken;
  /** True while the leaders stay together; kept current by {@code PrimaryTracker}. */
  public boolean together;
  /**
   * By region id: the latest vote request for a region that this store does not have. The leader of a region is usually
   * the first to apply a split and campaigns for the new region at once. Without the vote of a store that applies the
   * split a moment later, the new region would have no leader for an election timeout.
   */
  private final Map<Long, EarlyVoteRequest> earlyVoteRequests = new LinkedHashMap<>() {
    @Override
    protected boolean removeEldestEntry(Map.Entry<Long, EarlyVoteRequest> eldest) {
      return size() > MAX_EARLY_VOTE_REQUESTS;
    }
  };
  private final List<LongConsumer> listeners = new ArrayList<>();
  /** Ids of the regions that have changed in this round. */
  private final Set<Long> changed = new TreeSet<>();
  private final Map<Long, Region> published = new ConcurrentSkipListMap<>();

  private @Nullable ClusterClient cluster;

  /** Completes with an error for the operator if this store has committed entries that its group has lost. */
  public final CompletableFuture<NoKVException> contradicted = new CompletableFuture<>();

  /**
   * @param peerFactory creates a peer of this registry from the state of its region
   */
  public PeerRegistry(long storeId, Environment environment, StoreLoop loop, StoreOptions options, RaftLogs logs,
      SnapshotInstaller snapshotInstaller, BiFunction<PeerRegistry, RegionState, RegionPeer> peerFactory) {
    this.storeId = storeId;
    this.loop = loop;
    this.snapshotInstaller = snapshotInstaller;
    this.peerFactory = peerFactory;
    elections = new ElectionQueue(loop, options);
    leadership = new LeadershipTable(storeId, loop, environment.metrics().counter("region.elections"));
    removedRegions = new RegionTombstones(logs);
    collector = new PeerCollector(loop, this);
    eventLog = environment.events();
    events = new RegionEventPublisher(environment.io());
  }

  /** Called once, before the first message or request. */
  public void connect(ClusterClient client) {
    cluster = client;
  }

  ClusterClient cluster() {
    return Objects.requireNonNull(cluster);
  }

  /** Returns the id of the primary, as this store's peer of placement's region knows it; 0 = none. */
  public long primary() {
    return together && holderOf(PlacementKey.bytes()) instanceof RegionPeer peer && peer.leader() instanceof Peer leader
        ? leader.getStoreId()
        : 0;
  }

  /**
   * Creates sleeping peers and tombstones from the stored region states.
   *
   * @param firstLeaders by region id: the store that should lead it at first, or 0
   */
  public void restore(List<RegionState> states, LongUnaryOperator firstLeaders) {
    elections.onStart(states.size());
    for (RegionState state : states) {
      switch (state.status()) {
        case NORMAL -> add(state).ticker.startAsleep(firstLeaders.applyAsLong(state.region().getId()));
        case TOMBSTONE -> removedRegions.add(state);
        case ERASING -> {
          RegionState tombstone = state.with(RegionState.Status.TOMBSTONE);
          removedRegions.add(tombstone);
          erase(tombstone);
        }
        case APPLYING -> {
          removedRegions.startErasing(state.region());
          snapshotInstaller.resume(state)
              .whenComplete((installed, error) -> loop.post(() -> resume(state.region(), installed, error)));
        }
      }
    }
  }

  /** Adds the region after its interrupted snapshot installation has been completed. */
  private void resume(Region region, @Nullable RegionState installed, @Nullable Throwable error) {
    removedRegions.finishErasing(region);
    if (installed != null && loop.stopReason() == null) {
      add(installed).scheduleWork();
    } else if (error != null) {
      LOG.error("cannot install the snapshot of region {}; the region is stopped on this store until the next start",
          region.getId(), error);
    }
  }

  // Lookup

  /** Returns the regions with a peer on this store, as of the last round. Thread-safe. */
  public List<Region> regions() {
    return List.copyOf(published.values());
  }

  /** Returns the size of {@link #regions}. Thread-safe. */
  public int regionCount() {
    return published.size();
  }

  /** Returns all peers that are awake or wait for the disk, and some that have just fallen asleep or ended. */
  public List<RegionPeer> busy() {
    return List.copyOf(busy);
  }

  public int asleepCount() {
    return peers.size() - (int) busy.stream().filter(peer -> !peer.isClosed() && !peer.ticker.isAsleep()).count();
  }

  /** Returns the last peer whose region begins at or before a key, or null. */
  private @Nullable RegionPeer floor(byte[] key) {
    var below = byStart.floorEntry(RegionStart.after(key));
    return below == null ? null : below.getValue();
  }

  /** Returns the running peer whose region contains a key, or null. */
  public @Nullable RegionPeer holderOf(byte[] key) {
    return floor(key) instanceof RegionPeer peer && isActive(peer) && RegionState.range(peer.region()).contains(key)
        ? peer
        : null;
  }

  public Collection<RegionPeer> all() {
    return peers.values();
  }

  /** Returns the running peers whose region is known and which their groups have not removed. */
  public List<RegionPeer> activePeers() {
    return peers.values().stream().filter(PeerRegistry::isActive).toList();
  }

  public static boolean isActive(RegionPeer peer) {
    return peer.region().getPeersCount() > 0 && !peer.isClosed() && !peer.isRemovedByGroup();
  }

  /** Returns the running peer of a region, or null. */
  public @Nullable RegionPeer findActive(long region) {
    RegionPeer peer = peers.get(region);
    return peer == null || peer.isClosed() ? null : peer;
  }

  /** Returns the peer of a region even if it has ended and is still registered, or null. */
  public @Nullable RegionPeer findRegistered(long region) {
    return peers.get(region);
  }

  /** Returns true if this store has or had a region with this id. */
  public boolean isKnownRegion(long region) {
    return peers.containsKey(region) || removedRegions.find(region) != null;
  }

  /**
   * Creates the error for a request whose epoch is not current. If the region was split since, the error also lists the
   * new regions, which are to its right and have greater versions.
   *
   * @param askedVersion the epoch version in the request
   */
  public RegionException epochNotMatch(Region region, long askedVersion) {
    var current = new ArrayList<>(List.of(region));
    while (current.size() < MAX_REPORTED_REGIONS && !current.getLast().getEndKey().isEmpty()) {
      byte[] end = current.getLast().getEndKey().toByteArray();
      var next = byStart.subMap(new RegionStart(end, Long.MIN_VALUE), RegionStart.after(end)).values()
          .stream().map(RegionPeer::region)
          .filter(each -> each.getPeersCount() > 0 && each.getEpoch().getVersion() > askedVersion)
          .findFirst();
      if (next.isEmpty()) break;
      current.add(next.get());
    }
    return RegionErrors.epochNotMatch(current);
  }

  /**
   * Creates the error for a region that is not on this store. For a merged region, the error names the region that
   * contains its keys now.
   */
  RegionException missingRegion(long region) {
    RegionState tombstone = removedRegions.find(region);
    if (tombstone == null || !tombstone.region().hasMerge()) return RegionErrors.notFound(region);
    byte[] start = tombstone.region().getStartKey().toByteArray();
    RegionPeer holder = floor(start);
    return holder == null || !RegionState.range(holder.region()).contains(start)
        ? RegionErrors.notFound(region)
        : epochNotMatch(holder.region(), tombstone.region().getEpoch().getVersion() - 1);
  }

  // Requests

  /**
   * Runs {@code work} on the loop with the peer that a request addresses. Fails {@code done} if the peer is not on this
   * store. Thread-safe.
   */
  public void run(Context context, long bytes, CompletableFuture<?> done, Consumer<RegionPeer> work) {
    if (context.hasPeer() && context.getPeer().getStoreId() != storeId) {
      loop.fail(done, RegionErrors.storeNotMatch(storeId));
    } else {
      run(context.getRegionId(), bytes, done, work);
    }
  }

  /**
   * Runs {@code work} on the loop with this store's peer of a region. Fails {@code done} if there is none. Thread-safe.
   */
  public void run(long region, long bytes, CompletableFuture<?> done, Consumer<RegionPeer> work) {
    boolean accepted = loop.offer(bytes, () -> {
      RegionPeer peer = findActive(region);
      if (peer == null) {
        RegionException stopped = loop.stopReason();
        loop.fail(done, stopped != null ? stopped : missingRegion(region));
        return;
      }
      work.accept(peer);
      peer.scheduleWork();
    });
    if (!accepted) {
      done.completeExceptionally(RegionErrors.busy("the store has " + loop.pendingBytes()
          + " bytes of pending messages and commands"));
    }
  }

  // Events

  /**
   * Adds a listener that receives the id of a region whenever its peer was added or removed, or the peer's region,
   * leader or role has changed. It may be called during the change.
   */
  public void listen(LongConsumer listener) {
    listeners.add(listener);
  }

  /** Called when a region was added or removed, or its bounds or peers have changed. */
  void markChanged(long region) {
    changed.add(region);
    for (LongConsumer listener : listeners) listener.accept(region);
  }

  /** Called when the role of a peer or the leader that it knows has changed. */
  void onLeaderChanged(Region region, @Nullable Peer leader) {
    events.onLeaderChanged(region, leader == null ? 0 : leader.getStoreId());
    for (LongConsumer listener : listeners) listener.accept(region.getId());
  }

  /** Called when a peer has work. */
  void markBusy(RegionPeer peer) {
    busy.add(peer);
    loop.resumeTicks();
  }

  /** Publishes changed regions, once per round. */
  public void publish() {
    if (changed.isEmpty()) return;
    var before = new ArrayList<Region>();
    var now = new ArrayList<Region>();
    for (long id : changed) {
      Region region = peers.get(id) instanceof RegionPeer peer && isActive(peer) ? peer.region() : null;
      Region old = region == null ? published.remove(id) : published.put(id, region);
      if (old != null) before.add(old);
      if (region != null) now.add(region);
    }
    changed.clear();
    events.onRegionsChanged(before, now);
  }

  /** Called once per tick. */
  public void tick(long now) {
    if (!elections.isHeld()) notifyOfStoreChanges();
    elections.tick();
    followers.tick();
    snapshotQueue.tick();
    busy.removeIf(peer -> !peer.isBusy());
    for (RegionPeer peer : busy()) {
      if (peer.isAbandoned(now)) dropEmpty(peer);
      else if (!peer.ticker.isAsleep()) peer.scheduleWork();
    }
  }

  /** Returns true if no peer needs ticks. */
  public boolean isIdle() {
    return busy.isEmpty() && storeChanges.isEmpty() && elections.isEmpty();
  }

  /**
   * Called when a store has left or returned. The peers learn of it in the next ticks. While the queue is held, only
   * those do that can get a turn: the regions of timestamps and placement, and those that requests have woken.
   */
  public void onStoreChanged(StoreLiveness.Change change) {
    storeChanges.putLast(change, Long.MIN_VALUE);
    if (!elections.isHeld()) return;
    var urgent = new LinkedHashSet<RegionPeer>();
    for (byte[] key : ElectionQueue.SYSTEM_KEYS) if (floor(key) instanceof RegionPeer peer) urgent.add(peer);
    for (RegionPeer peer : busy) if (!peer.ticker.isAsleep()) urgent.add(peer);
    for (RegionPeer peer : urgent) notifyPeer(peer, change);
  }

  private static void notifyPeer(RegionPeer peer, StoreLiveness.Change change) {
    if (!peer.isClosed() && RegionTransitions.isOnStore(peer.region(), change.store())) {
      peer.ticker.onStoreChanged(change.event());
    }
  }

  private void notifyOfStoreChanges() {
    for (int left = NOTIFIED_PER_TICK; !storeChanges.isEmpty(); storeChanges.pollFirstEntry()) {
      StoreLiveness.Change change = storeChanges.firstEntry().getKey();
      for (RegionPeer peer : peers.tailMap(storeChanges.firstEntry().getValue()).values()) {
        if (left-- == 0) {
          storeChanges.put(change, peer.region().getId());
          return;
        }
        notifyPeer(peer, change);
      }
    }
  }

  /** Returns true if any region on this store has a leader. */
  public boolean isServing() {
    return peers.values().stream().anyMatch(peer -> !peer.isClosed() && peer.leader() != null);
  }

  // Adding peers

  private RegionPeer add(RegionState state) {
    assert !removedRegions.refuses(state.region().getId(), state.peerId()) : "a peer that has ended never returns";
    RegionPeer peer = peerFactory.apply(this, state);
    RegionPeer replaced = peers.put(state.region().getId(), peer);
    assert replaced == null : "two peers of a region would write the same log";
    byStart.put(RegionStart.of(state.region()), peer);
    markBusy(peer);
    markChanged(state.region().getId());
    return peer;
  }

  /** Adds a region that was split off another one on this store. */
  void addSplitRegion(RegionState state, boolean campaign) {
    if (isKnownRegion(state.region().getId())) return;
    assert removedRegions.isRangeFree(state.region()) : "the keys of a new region are not being erased";
    RegionPeer peer = add(state);
    if (campaign) peer.node.campaign();
    EarlyVoteRequest early = earlyVoteRequests.remove(state.region().getId());
    if (early != null && early.to.getPeerId() == peer.peerId) {
      loop.post(() -> peer.handle(() -> peer.receive(early.from, early.request)));
    }
    peer.scheduleWork();
  }

  /** Keeps a vote request for a region that this store does not have until a split creates the region. */
  public void keepForSplit(RaftMessage message, Message.VoteRequest request) {
    earlyVoteRequests.put(message.getRegionId(), new EarlyVoteRequest(message.getFrom(), message.getTo(), request));
  }

  /** Creates an empty peer for a message from its group. Returns null if this store must not have one. */
  public @Nullable RegionPeer createEmpty(RaftMessage message) {
    if (message.getTo().getStoreId() != storeId || message.getMessage().isEmpty()) return null;
    var region = Region.newBuilder().setId(message.getRegionId()).setStartKey(message.getStartKey())
        .setEndKey(message.getEndKey()).setEpoch(message.getEpoch()).build();
    // If the range is occupied, a split that is still to be applied here will create the peer, with its data.
    if (removedRegions.refuses(region.getId(), message.getTo().getPeerId()) || !isRangeFree(region, null)
        || !removedRegions.releaseLog(region.getId())) {
      return null;
    }
    // The epoch stands for the age of the data, and this peer has none.
    return add(new RegionState(region.toBuilder().clearEpoch().build(), message.getTo().getPeerId(),
        RegionState.Status.NORMAL, 0, 0));
  }

  /**
   * Returns true if no other region on this store contains keys of {@code region} or is still being erased from its
   * range. Ignores regions that end when this region's snapshot is installed. Wakes a region that is in the way.
   */
  public boolean isRangeFree(Region region, @Nullable RegionPeer own) {
    // The usual obstacle is the region before a split. Others can hide behind the leftovers of a merge.
    RegionPeer obstacle = floor(region.getStartKey().toByteArray());
    if (obstacle == null || !occupies(obstacle, region, own)) {
      obstacle = peers.values().stream().filter(peer -> occupies(peer, region, own)).findFirst().orElse(null);
    }
    if (obstacle == null) return removedRegions.isRangeFree(region);
    // It may have slept through a split, a merge or its removal.
    obstacle.ticker.rouse();
    collector.suspect(obstacle);
    return false;
  }

  private boolean occupies(RegionPeer peer, Region region, @Nullable RegionPeer own) {
    if (peer == own) return false;
    // An empty peer knows only the range that it had when it was created, and its snapshot may have a wider one.
    if (peer.snapshots.isReplacing(region)) return true;
    return RegionState.overlap(peer.region(), region) && !isLeftoverOfMerge(peer, region, own);
  }

  /**
   * Returns true if the peer's region was merged into {@code by} elsewhere and no region on this store still has to
   * apply that merge. Such a region would end where the peer's region begins and have a smaller version than
   * {@code by}, and not be merged into {@code by} as well. If {@code own} has data, it is the target of that merge
   * itself.
   */
  private boolean isLeftoverOfMerge(RegionPeer peer, Region by, @Nullable RegionPeer own) {
    // An empty peer has no version, and may be of a later split. It is dropped by itself if its region is gone.
    if (peer.appliedIndex() == 0) return false;
    if (!RegionRange.hasMerged(by, peer.region()) || peer.appliedIndex() < peer.node.committed()) return false;
    if (own != null && own.appliedIndex() > 0) return true;
    return peers.values().stream().filter(each -> each != own).map(RegionPeer::region)
        .noneMatch(each -> each.getEndKey().equals(peer.region().getStartKey())
            && each.getEpoch().getVersion() < by.getEpoch().getVersion() && !RegionRange.hasMerged(by, each));
  }

  // Removing peers

  /** Returns false if the peer was not registered. */
  private boolean remove(RegionPeer peer) {
    if (!peers.remove(peer.region().getId(), peer)) return false;
    byStart.remove(RegionStart.of(peer.region()));
    markChanged(peer.region().getId());
    return true;
  }

  /** Drops an empty peer that no group uses. Its vote stays in the log. */
  void dropEmpty(RegionPeer peer) {
    remove(peer);
    peer.close(RegionErrors.notFound(peer.region().getId()));
  }

  /**
   * Stops a region after an error on this store. Its group continues without this peer. If a restart would repair the
   * peer, the node stops too: such errors on two stores would otherwise leave the region without a majority.
   */
  public void stopBroken(RegionPeer peer, Throwable error) {
    if (loop.isClosed() || loop.stopReason() != null) return;
    long id = peer.region().getId();
    if (error instanceof LostCommitException) contradicted.complete(lostCommit(id, error));
    else if (!(error instanceof DivergedLogException)) loop.failStop().onFailure("region " + id, error);
    String text = "region " + id + " is stopped on store " + storeId + " until it is restarted";
    lastBroken = text;
    if (!loop.failStop().isStopped()) eventLog.report(EventLog.Level.ERROR, "region-stopped", text, error);
    if (remove(peer)) removedRegions.addBroken(peer.region());
    peer.close(RegionErrors.notFound(id));
  }

  private NoKVException lostCommit(long region, Throwable cause) {
    return new NoKVException("store " + storeId + " stops, because it has committed writes of region " + region
        + " that the other stores have lost, as after a revert of one of them to an old copy. Its directory is "
        + "unchanged. To keep those writes, copy the directory, and read the copy after `recover`. To go on without "
        + "them, start this store with an empty directory", cause);
  }

  /** Called when a peer was removed from its group. Its log is truncated later, by {@code RaftLogWriter}. */
  void onRemoved(RegionPeer peer, RegionState state) {
    if (!remove(peer)) return;
    peer.close(RegionErrors.notFound(state.region().getId()));
    erase(state);
  }

  /** Returns true if a snapshot with keys of a region is being installed. An erasure would also hit the new keys. */
  boolean isBeingReplaced(Region region) {
    return peers.values().stream().anyMatch(peer -> peer.snapshots.isReplacing(region));
  }

  /** Erases the keys of a removed region. The intention is made durable first, so that a crash only delays the work. */
  private void erase(RegionState state) {
    assert !isBeingReplaced(state.region()) : "no keys are erased beside an installation";
    assert peers.values().stream().filter(peer -> !peer.isClosed() && peer.region().getPeersCount() > 0)
        .noneMatch(peer -> RegionState.overlap(peer.region(), state.region())) : "erased keys belong to no peer";
    removedRegions.startErasing(state.region());
    snapshotInstaller.flushWith(state.with(RegionState.Status.ERASING))
        .thenCompose(marked -> snapshotInstaller.erase(RegionState.range(state.region())))
        .thenCompose(erased -> snapshotInstaller.save(state))
        .whenComplete((done, error) -> loop.post(() -> {
          // The next start completes the erasure.
          if (error != null && (loop.isClosed() || loop.stopReason() != null)) return;
          if (error != null) {
            LOG.error("region {} was removed from this store, but its data could not be erased completely",
                state.region().getId(), error);
            return;
          }
          removedRegions.finishErasing(state.region());
          removedRegions.add(state);
        }));
  }

  /** Stops all peers. */
  public void stopAll(RegionException reason) {
    peers.keySet().forEach(this::markChanged);
    peers.values().forEach(peer -> peer.close(reason));
    peers.clear();
    byStart.clear();
    busy.clear();
  }

  public void flushed(long sequence) {
    peers.values().forEach(peer -> peer.applier.flushed(sequence));
    removedRegions.flushed(sequence);
  }

  // Merges

  /** Makes the source of a merge apply all its entries and end, before the merge is committed. Thread-safe. */
  public CompletionStage<Void> catchUpSource(Region source) {
    var done = new CompletableFuture<Void>();
    loop.post(() -> {
      RegionPeer peer = findActive(source.getId());
      if (peer == null) {
        done.completeExceptionally(new IllegalStateException("region " + source.getId()
            + " is the source of a merge, but is not on store " + storeId));
        return;
      }
      var _ = peer.catchUpForMerge(source.getMerge().getPrepared(), source.getMerge().getPreparedTerm())
          .thenRun(() -> done.complete(null));
    });
    return done;
  }

  /**
   * Replaces an ended peer by its tombstone after its region was merged into another. The peer stays registered until
   * then, so that no message creates it again.
   */
  void replaceByTombstone(RegionState tombstone, long sequence) {
    assert findActive(tombstone.region().getId()) == null : "the source of a merge ends before its commit is applied";
    if (peers.get(tombstone.region().getId()) instanceof RegionPeer ended) remove(ended);
    removedRegions.addUnflushed(tombstone, sequence);
  }

  /**
   * Ends the peers whose regions have been merged into {@code region} according to its new snapshot. Calls {@code then}
   * when all have ended.
   */
  void endMergedRegions(Region region, RegionPeer own, Consumer<SnapshotInstaller.Displaced> then) {
    var displaced = peers.values().stream()
        .filter(peer -> peer != own && RegionRange.hasMerged(region, peer.region())).toList();
    assert removedRegions.isRangeFree(region) : "no snapshot is installed beside an erasure";
    assert peers.values().stream()
        .allMatch(peer -> peer == own || displaced.contains(peer) || !RegionState.overlap(peer.region(), region))
        : "a snapshot replaces only the keys of regions that it has merged";
    var tombstones = displaced.stream()
        .map(peer -> RegionTransitions.mergedTombstone(peer.region(), peer.peerId, region)).toList();
    var ended = new SnapshotInstaller.Displaced(tombstones,
        displaced.stream().filter(this::isSoleOwner).map(RegionPeer::region).toList());
    // A peer that is already catching up for a merge ends by itself: the applier of the target waits for it and
    // installs the snapshot afterwards.
    var ending = displaced.stream().filter(peer -> !peer.isCatchingUpForMerge()).toList();
    if (ending.isEmpty()) then.accept(ended);
    var left = new AtomicInteger(ending.size());
    for (RegionPeer peer : ending) {
      peer.closeAfterApplying(RegionErrors.notFound(peer.region().getId()), () -> {
        if (left.decrementAndGet() == 0) loop.post(() -> then.accept(ended));
      });
    }
  }

  /** Returns true if no other peer on this store has keys in the range of this one, or can get them by a split. */
  private boolean isSoleOwner(RegionPeer peer) {
    return peer.appliedIndex() >= peer.node.committed() && peers.values().stream()
        .noneMatch(other -> other != peer && other.appliedIndex() > 0
            && RegionState.overlap(other.region(), peer.region()));
  }

  /** Replaces the displaced peers by tombstones, after the region's snapshot was installed durably. */
  void removeMergedRegions(Region region, RegionPeer own) {
    for (RegionPeer peer : List.copyOf(peers.values())) {
      if (peer == own || !peer.isClosed() || !RegionRange.hasMerged(region, peer.region())) continue;
      remove(peer);
      removedRegions.add(RegionTransitions.mergedTombstone(peer.region(), peer.peerId, region));
    }
  }
}

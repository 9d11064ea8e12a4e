package nokv.raftstore.store.disk;

import static nokv.raftstore.store.liveness.StoreLiveness.ENOUGH_SPACE;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ColumnFamily;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.spi.EngineLog;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/*
 * How a cluster whose disks are all full frees space
 *
 * Replicas have the same data, so their disks fill up together. Deleting data then takes a log entry, and so do
 * elections and timestamps. But a log cannot tell which entries free space, and must take them in order.
 *
 * So each store says in its signs of life when its disk is nearly full. If a region has no majority with space, its
 * leader refuses the transactions that add data, while the logs still have room. A store that is full all the same, as
 * under a quota, just leaves its groups while the others have such a majority. Otherwise it writes its log into the
 * reserve of its engine.
 *
 * A removal takes space until the safe point has passed it, and moving the safe point takes further entries. So a store
 * that is short of space also says how many bytes of removals it can still take. That figure is late when it arrives,
 * and a fast consumer could use all the space meanwhile. The leader therefore admits only a small part of it between
 * two signs of life. Removals get slower as the space shrinks, and leave the rest to the cluster's own records.
 */
/** Decides when the log uses the reserve of a full disk. Used by the store loop only, unless a method says so. */
public final class DiskReserve {
  /** Consecutive checks that must find no majority: after a start, the other stores are silent for a moment. */
  private static final int CHECKS = 2;
  /** How long a refusal is reported: near the limit, compactions make refusals come and go. */
  private static final Duration WARNING_TIME = Duration.ofSeconds(30);
  /** As on a node, a transaction of this size that deletes counts as a removal, even if it also puts. */
  private static final int MAX_DELETING_BYTES = 4096;
  /** A removal waits while the recent ones exceed this part of the bytes that are left for them. */
  private static final int PART_FOR_RECENT_REMOVALS = 8;
  private static final Set<Integer> OWN_FAMILIES = Set.of(ColumnFamily.REDIS_SYSTEM.id(), ColumnFamily.FEED.id(),
      ColumnFamily.STANDBY.id());

  private record Refusal(String text, long tick) {}

  private final StoreLoop loop;
  private final StoreOptions options;
  private final EngineLog log;
  private final StoreLiveness liveness;
  private final PeerRegistry peers;
  private final EventLog events;
  /** The size of the admitted removals, which is halved with each sign of life. */
  private final AtomicLong recentRemovals = new AtomicLong();
  /** See {@link StoreLiveness#removalBytes}; empty = all stores have enough space. */
  private volatile Map<Long, Long> removalBytes = Map.of();
  private volatile @Nullable Refusal lastRefusal;
  private volatile @Nullable String warning;
  private int checksWithoutMajority;
  private long nextCheckTick;
  private long nextHalvingTick;

  public DiskReserve(StoreLoop loop, StoreOptions options, EngineLog log, StoreLiveness liveness, PeerRegistry peers,
      EventLog events) {
    this.loop = loop;
    this.options = options;
    this.log = log;
    this.liveness = liveness;
    this.peers = peers;
    this.events = events;
  }

  /** Returns why this store has lately refused writes, whatever space it has itself; null = it has not. Thread-safe. */
  public @Nullable String warning() {
    return warning;
  }

  /** Returns true if the disk is full or nearly so, and a region has no majority with space. */
  public boolean isInUse() {
    return checksWithoutMajority == CHECKS;
  }

  /** Returns true if so little of the reserve is left that removals nearly stop. */
  boolean isNearlyUsed() {
    return log.space() == EngineLog.Space.LAST_RESERVE;
  }

  /** Returns true if the disk is full or nearly so. */
  boolean isShort() {
    return log.space() != EngineLog.Space.ENOUGH;
  }

  /**
   * Called at each tick.
   *
   * @param refused true while the engine has no space for an append or for applied entries
   */
  void check(boolean refused) {
    boolean before = isInUse();
    if (!refused && !isShort()) {
      checksWithoutMajority = 0;
    } else if (loop.ticks() >= nextCheckTick) {
      nextCheckTick = loop.ticks() + options.electionTicks();
      Map<Long, Long> others = liveness.removalBytes();
      others.remove(peers.storeId);
      boolean needed = peers.activePeers().stream().anyMatch(peer -> ofMajority(peer.region(), others) != ENOUGH_SPACE);
      checksWithoutMajority = needed ? Math.min(CHECKS, checksWithoutMajority + 1) : 0;
    }
    if (isInUse() != before) log.allowReserve(isInUse());
    liveness.setRemovalBytes(isShort() ? log.removalBytes() : ENOUGH_SPACE);
    removalBytes = liveness.isAnyShortOfSpace() ? liveness.removalBytes() : Map.of();
    if (loop.ticks() >= nextHalvingTick) {
      nextHalvingTick = loop.ticks() + options.electionTicks() / StoreLiveness.SIGNS_PER_ELECTION;
      recentRemovals.updateAndGet(bytes -> bytes / 2);
    }
    reportRefusals();
  }

  private void reportRefusals() {
    String now = lastRefusal instanceof Refusal last
        && loop.ticks() - last.tick < WARNING_TIME.dividedBy(options.tick()) ? last.text : null;
    if (now != null && warning == null) {
      events.report(EventLog.Level.WARNING, "writes-refused", "store " + peers.storeId + " refuses writes: " + now);
    } else if (now == null && warning != null) {
      events.report(EventLog.Level.INFO, "writes-accepted", "store " + peers.storeId + " no longer refuses writes");
    }
    warning = now;
  }

  /** Returns the error for a transaction in a region; null = its stores have space for it. Thread-safe. */
  public @Nullable RegionException refusal(Region region, Prewrite prewrite) {
    Map<Long, Long> known = removalBytes;
    long left = known.isEmpty() ? ENOUGH_SPACE : ofMajority(region, known);
    if (left == ENOUGH_SPACE) return null;
    List<Long> full = region.getPeersList().stream().map(Peer::getStoreId)
        .filter(store -> known.getOrDefault(store, ENOUGH_SPACE) != ENOUGH_SPACE).sorted().toList();
    if (full.isEmpty() || prewrite.getMutationsList().stream().allMatch(DiskReserve::isOwnRecord)) return null;
    boolean removes = removes(prewrite);
    int bytes = prewrite.getSerializedSize();
    if (removes && bytes <= left) return pace(region, bytes, left);
    List<Long> absent = region.getPeersList().stream().map(Peer::getStoreId).filter(store -> !known.containsKey(store))
        .sorted().toList();
    String text = "region " + region.getId() + " has no majority with disk space (full stores: " + full
        + (absent.isEmpty() ? "" : ", absent stores: " + absent) + "); " + (removes
            ? "this removal takes " + bytes + " bytes of log, and " + left + " are left for removals. "
                + "Try again in half a minute, or remove less at a time"
            : "only deletes are accepted until there is space again");
    lastRefusal = new Refusal(text, loop.ticks());
    return RegionErrors.diskFull(text);
  }

  /** Counts a removal and returns null, or returns the error that makes its client repeat it shortly. */
  private @Nullable RegionException pace(Region region, int bytes, long left) {
    long limit = left / PART_FOR_RECENT_REMOVALS;
    if (recentRemovals.getAndUpdate(recent -> recent > limit ? recent : recent + bytes) <= limit) return null;
    return RegionErrors.busy("region " + region.getId() + " slows down deletes, because its disks are full");
  }

  /** Gateways, feeds and standbys write little, and the cluster needs them to serve. */
  private static boolean isOwnRecord(Mutation mutation) {
    return OWN_FAMILIES.contains(mutation.getKey().getFamily());
  }

  private static boolean removes(Prewrite prewrite) {
    List<Mutation> mutations = prewrite.getMutationsList();
    return prewrite.getRemoval()
        || mutations.stream().allMatch(each -> each.getOp() != Mutation.Op.PUT || isOwnRecord(each))
        || prewrite.getSerializedSize() <= MAX_DELETING_BYTES
            && mutations.stream().anyMatch(each -> each.getOp() == Mutation.Op.DELETE);
  }

  /** Returns the bytes for removals that a majority of the voters has. */
  private static long ofMajority(Region region, Map<Long, Long> stores) {
    long[] sorted = region.getPeersList().stream().filter(peer -> !peer.getLearner())
        .mapToLong(peer -> stores.getOrDefault(peer.getStoreId(), 0L)).sorted().toArray();
    return sorted.length == 0 ? 0 : sorted[(sorted.length - 1) / 2];
  }
}

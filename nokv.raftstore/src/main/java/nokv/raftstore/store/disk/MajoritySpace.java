package nokv.raftstore.store.disk;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.liveness.DiskRoom;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.runtime.commit.WriteEffect;
import nokv.spi.EngineLog;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/*
 * How a cluster keeps its disks from filling up
 *
 * Replicas have the same data, so their disks fill up together. Deleting data then takes a log entry, and so do
 * elections and timestamps. But a log cannot tell which entries free space, and must take them in order. So the log of
 * each store may write down to a low floor of its disk, and the leader decides before it proposes.
 *
 * Each store reports in its heartbeats what it has left for new data and for removals (`DiskRoom`). A leader accepts a
 * transaction if it fits into the room that a majority of the region's voters has for its kind.
 *
 * The leader's own disk may have less room than that. Its log would then stop, and the region would move to a store
 * that is almost as full. So a removal also waits for the leader's room, as long as earlier ones may take to free any.
 *
 * A reported room is late when it arrives, and a fast client could use all the space meanwhile. The leader therefore
 * admits only a small part of it between two heartbeats. Writes get slower as the room shrinks.
 */
/**
 * Admits transactions by the disk space of a region's majority. Used by the store loop only, unless a method says so.
 */
public final class MajoritySpace {
  /** Consecutive checks that must find no majority: after a start, the other stores are silent for a moment. */
  private static final int CHECKS = 2;
  /** How long a refusal is reported: near the limit, compactions make refusals come and go. */
  private static final Duration WARNING_TIME = Duration.ofSeconds(30);
  private static final String WARNING_PREFIX = "a write was refused within the last " + WARNING_TIME.toSeconds()
      + " s; if later writes succeed, there is nothing to do. At that time, ";
  /** A write is delayed while the recently admitted bytes exceed the room divided by this. */
  private static final int ROOM_PER_RECENT_BYTE = 8;
  /** How long removals wait for this store's own room. The safe point passes a removal after about 20 s. */
  private static final Duration OWN_ROOM_WAIT = Duration.ofSeconds(30);
  private static final long NEVER = Long.MAX_VALUE;

  private record Refusal(String text, long tick) {}

  private final StoreLoop loop;
  private final StoreOptions options;
  private final EngineLog log;
  private final StoreLiveness liveness;
  private final PeerRegistry peers;
  private final EventLog events;
  /** The size of the admitted writes, which is halved with each heartbeat. */
  private final AtomicLong recentBytes = new AtomicLong();
  /** See {@link StoreLiveness#rooms}. */
  private volatile Map<Long, DiskRoom> rooms = Map.of();
  /** The least room for new data among them. */
  private volatile long leastDataBytes = DiskRoom.PLENTY;
  private volatile @Nullable Refusal lastRefusal;
  private volatile @Nullable String warning;
  /** The tick since which removals have not fitted into this store's own room. */
  private final AtomicLong shortSinceTick = new AtomicLong(NEVER);
  private int checksWithoutMajority;
  private boolean areMostFull;
  private long nextCheckTick;
  private long nextHalvingTick;

  public MajoritySpace(StoreLoop loop, StoreOptions options, EngineLog log, StoreLiveness liveness, PeerRegistry peers,
      EventLog events) {
    this.loop = loop;
    this.options = options;
    this.log = log;
    this.liveness = liveness;
    this.peers = peers;
    this.events = events;
    log.allowReserve(true);
  }

  /** Returns why this store has lately refused writes, whatever space it has itself; null = it has not. Thread-safe. */
  public @Nullable String warning() {
    return warning;
  }

  /** Returns true if this store's disk is full, and one of its regions has no majority that takes new data. */
  public boolean isLacking() {
    return checksWithoutMajority == CHECKS;
  }

  /**
   * Returns true if this store's disk is full, and a region might have a majority with space under another leader: a
   * store that this one does not hear may be behind a broken link.
   */
  boolean deniesMajority() {
    return isLacking() && !areMostFull;
  }

  /** Returns the state of this store's own disk. */
  EngineLog.Space own() {
    return log.space();
  }

  /** Returns true if this store's disk is full, or has less room left than its log takes. */
  boolean isTight(long logBytes) {
    return DiskRoom.of(log).dataBytes() <= logBytes;
  }

  /** Called at each tick. */
  void check() {
    DiskRoom own = DiskRoom.of(log);
    liveness.setOwnRoom(own);
    Map<Long, DiskRoom> known = liveness.rooms();
    rooms = known;
    long least = DiskRoom.PLENTY;
    for (DiskRoom each : known.values()) least = Math.min(least, each.dataBytes());
    leastDataBytes = least;
    if (!own.isFull()) {
      checksWithoutMajority = 0;
      shortSinceTick.set(NEVER);
    } else if (loop.ticks() >= nextCheckTick) {
      nextCheckTick = loop.ticks() + options.electionTicks();
      checksWithoutMajority = lacksMajority(known, 0) ? Math.min(CHECKS, checksWithoutMajority + 1) : 0;
      areMostFull = lacksMajority(known, DiskRoom.PLENTY);
    }
    if (loop.ticks() >= nextHalvingTick) {
      nextHalvingTick = loop.ticks() + options.electionTicks() / StoreLiveness.HEARTBEATS_PER_ELECTION;
      recentBytes.updateAndGet(bytes -> bytes / 2);
    }
    reportRefusals();
  }

  private boolean lacksMajority(Map<Long, DiskRoom> known, long ofAbsent) {
    return peers.activePeers().stream()
        .anyMatch(peer -> ofMajority(peer.region(), known, DiskRoom::dataBytes, ofAbsent) == 0);
  }

  private void reportRefusals() {
    String now = lastRefusal instanceof Refusal last
        && loop.ticks() - last.tick < WARNING_TIME.dividedBy(options.tick()) ? last.text : null;
    if (now != null && warning == null) {
      events.report(EventLog.Level.WARNING, "writes-refused", "store " + peers.storeId + " refuses writes: " + now);
    } else if (now == null && warning != null) {
      events.report(EventLog.Level.INFO, "writes-accepted", "store " + peers.storeId + " no longer refuses writes");
    }
    warning = now == null ? null : WARNING_PREFIX + now;
  }

  /** Returns the error for a transaction in a region; null = its stores have space for it. Thread-safe. */
  public @Nullable RegionException refusal(Region region, Prewrite prewrite) {
    long least = leastDataBytes;
    if (least == DiskRoom.PLENTY) return null;
    int bytes = prewrite.getSerializedSize();
    if (2L * bytes <= least && tryCount(bytes, least)) return null;
    WriteEffect effect = effect(prewrite);
    if (effect == WriteEffect.UPKEEP) return null;
    Map<Long, DiskRoom> known = rooms;
    List<Long> full = stores(region, store -> known.getOrDefault(store, DiskRoom.AMPLE).isFull());
    // Without a full store, a missing majority is no matter of space.
    long ofAbsent = full.isEmpty() ? DiskRoom.PLENTY : 0;
    long dataBytes = ofMajority(region, known, DiskRoom::dataBytes, ofAbsent);
    // New data are written twice: to the log and to a table.
    if (2L * bytes <= dataBytes) return pace(region, bytes, dataBytes);
    long removalBytes = ofMajority(region, known, DiskRoom::removalBytes, ofAbsent);
    if (effect != WriteEffect.NEW_DATA) removalBytes = Math.min(removalBytes, ownLimit(known, bytes));
    if (effect != WriteEffect.NEW_DATA && bytes <= removalBytes) return pace(region, bytes, removalBytes);
    List<Long> absent = stores(region, store -> !known.containsKey(store));
    String text = "region " + region.getId() + " has no majority with disk space (full stores: " + full
        + (absent.isEmpty() ? "" : ", absent stores: " + absent) + "); ";
    if (effect != WriteEffect.NEW_DATA) {
      text += "this removal takes " + bytes + " bytes of log, and " + removalBytes + " are left for removals. "
          + "Try again in half a minute, or remove less at a time";
    } else if (dataBytes > 0) {
      text += "this write has " + bytes + " bytes, and " + dataBytes / 2 + " would fit. Free some space or remove data";
    } else {
      text += "only deletes and pops are accepted until there is space again. Free some space or remove data";
    }
    lastRefusal = new Refusal(text, loop.ticks());
    return RegionErrors.diskFull(text);
  }

  /** Returns this store's room for removals, unless they have waited for it in vain. */
  private long ownLimit(Map<Long, DiskRoom> known, int bytes) {
    long own = known.getOrDefault(peers.storeId, DiskRoom.AMPLE).removalBytes();
    long now = loop.ticks();
    long since = shortSinceTick.updateAndGet(tick -> bytes <= own ? NEVER : Math.min(tick, now));
    return now - since > OWN_ROOM_WAIT.dividedBy(options.tick()) ? DiskRoom.PLENTY : own;
  }

  /** Counts a write and returns null, or returns the error that makes its client repeat it shortly. */
  private @Nullable RegionException pace(Region region, int bytes, long room) {
    if (tryCount(bytes, room)) return null;
    return RegionErrors.busy("region " + region.getId() + " slows down writes, because its disks have little space");
  }

  private boolean tryCount(int bytes, long room) {
    if (recentBytes.get() > room / ROOM_PER_RECENT_BYTE) return false;
    recentBytes.addAndGet(bytes);
    return true;
  }

  private static WriteEffect effect(Prewrite prewrite) {
    var finder = new WriteEffect.Finder();
    for (Mutation each : prewrite.getMutationsList()) {
      if (each.getOp() == Mutation.Op.PUT || each.getOp() == Mutation.Op.ADD) {
        finder.onPut(each.getKey().getFamily(), each.getValue().size());
      } else if (each.getOp() == Mutation.Op.DELETE) {
        finder.onDelete();
      }
    }
    return finder.effect(prewrite.getRemoval(), prewrite.getSerializedSize());
  }

  private static List<Long> stores(Region region, Predicate<Long> test) {
    return region.getPeersList().stream().map(Peer::getStoreId).filter(test).sorted().toList();
  }

  /** Returns the figure that a majority of the voters has at least. */
  private static long ofMajority(Region region, Map<Long, DiskRoom> stores, ToLongFunction<DiskRoom> figure,
      long ofAbsent) {
    long[] sorted = region.getPeersList().stream().filter(peer -> !peer.getLearner())
        .mapToLong(peer -> stores.get(peer.getStoreId()) instanceof DiskRoom room ? figure.applyAsLong(room) : ofAbsent)
        .sorted().toArray();
    return sorted.length == 0 ? 0 : sorted[(sorted.length - 1) / 2];
  }
}

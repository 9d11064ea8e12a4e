package nokv.raftstore.store.report;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.peer.RegionStart;
import org.jspecify.annotations.Nullable;

/**
 * The regions of a store as other threads see them: bounds, peers and leader, which the store loop keeps up to date,
 * and what was measured of them. Listeners receive each change, so that no periodic work has to pass all regions.
 * Thread-safe.
 */
public final class RegionCatalog {
  /** Receives changes under the lock of the catalog, often on the store loop. Must neither block nor lock. */
  @FunctionalInterface
  public interface Listener {
    /**
     * Receives one change.
     *
     * @param before null if the region is new on this store
     * @param now null if it has left this store
     */
    void onChanged(long region, @Nullable RegionStatus before, @Nullable RegionStatus now);
  }

  private final PeerRegistry peers;
  /** Regions whose peers have changed since they were last copied. Used by the store loop only. */
  private final SequencedSet<Long> changed = new LinkedHashSet<>();
  private final TreeMap<Long, RegionStatus> byId = new TreeMap<>();
  private final TreeSet<RegionStart> byStart = new TreeSet<>();
  private final List<Listener> listeners = new ArrayList<>();

  public RegionCatalog(PeerRegistry peers) {
    this.peers = peers;
    peers.listen(changed::add);
  }

  /** Adds a listener, which first receives the present regions as new ones. */
  public synchronized void listen(Listener listener) {
    listeners.add(listener);
    replay(listener);
  }

  /** Passes the present regions to a listener as new ones, once. */
  public synchronized void replay(Listener listener) {
    byId.forEach((id, status) -> listener.onChanged(id, null, status));
  }

  /** Copies the state of the peers that have changed. Used by the store loop only, at least once per round. */
  public void publish() {
    while (!changed.isEmpty()) update(changed.removeFirst());
  }

  private synchronized void update(long id) {
    RegionPeer peer = peers.findActive(id);
    if (peer == null || peer.region().getPeersCount() == 0 || peer.isRemovedByGroup()) {
      replace(id, null);
      return;
    }
    RegionStatus before = byId.get(id);
    var status = before != null && hasVersion(before, peer.region()) ? before.toBuilder() : RegionStatus.newBuilder();
    status.setRegion(peer.region()).setTerm(peer.node.term()).clearLeader();
    Peer leader = peer.leader();
    if (leader != null) status.setLeader(leader);
    if (!peer.leads()) status.clearSmall();
    replace(id, status.build());
  }

  /** Records a measurement of a region, unless its bounds have changed since. New bounds clear all measurements. */
  public synchronized void annotate(Region region, Consumer<RegionStatus.Builder> measurement) {
    RegionStatus known = byId.get(region.getId());
    if (known == null || !hasVersion(known, region)) return;
    var status = known.toBuilder();
    measurement.accept(status);
    replace(region.getId(), status.build());
  }

  private void replace(long id, @Nullable RegionStatus now) {
    RegionStatus before = now == null ? byId.remove(id) : byId.put(id, now);
    if (before == null && now != null) byStart.add(RegionStart.of(now.getRegion()));
    else if (before != null && now == null) byStart.remove(RegionStart.of(before.getRegion()));
    else if (Objects.equals(before, now)) return;
    for (Listener listener : listeners) listener.onChanged(id, before, now);
  }

  /** Returns true if a status has the epoch version of a region, and therefore its bounds. */
  public static boolean hasVersion(RegionStatus status, Region region) {
    return status.getRegion().getEpoch().getVersion() == region.getEpoch().getVersion();
  }

  /** Returns true if this store leads the region, as far as it knows. */
  public boolean leads(@Nullable RegionStatus status) {
    return status != null && status.getLeader().getStoreId() == peers.storeId;
  }

  public synchronized @Nullable RegionStatus find(long region) {
    return byId.get(region);
  }

  /** Returns regions with greater ids than the given one, in the order of their ids. */
  public synchronized List<RegionStatus> after(long region, int limit) {
    var found = new ArrayList<RegionStatus>();
    for (RegionStatus status : byId.tailMap(region, false).values()) {
      if (found.size() == limit) break;
      found.add(status);
    }
    return found;
  }

  /** Returns the region that contains a key, if this store has it, and the next ones in the order of their keys. */
  public synchronized List<RegionStatus> from(ByteString key, int limit) {
    RegionStart floor = byStart.floor(RegionStart.after(key.toByteArray()));
    // The nearest region may be a leftover of a merge, inside the one before it.
    RegionStart lower = floor == null ? null : byStart.lower(floor);
    var found = new ArrayList<RegionStatus>();
    for (RegionStart start : lower == null ? byStart : byStart.tailSet(lower, true)) {
      if (found.size() == limit) break;
      RegionStatus status = byId.get(start.region());
      if (status != null && endsAfter(status.getRegion(), key)) found.add(status);
    }
    return found;
  }

  private static boolean endsAfter(Region region, ByteString key) {
    return region.getEndKey().isEmpty()
        || ByteString.unsignedLexicographicalComparator().compare(key, region.getEndKey()) < 0;
  }
}

package nokv.raftstore.store.peer;

import com.google.protobuf.ByteString;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Consumer;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import org.jspecify.annotations.Nullable;

/*
 * How a store finds peers that have missed their end
 *
 * A peer ends when it applies its own removal, or when its store applies the merge of its region. One that has missed
 * this is a suspect sooner or later: it hears no leader, it is in the way of another peer, or placement names it. Such
 * hints come from stale views, so they decide nothing. The collector asks for the region that has the suspect's first
 * key, and that region's leader answers after a read index.
 *
 *   no answer, or one of another cluster     keep it; the hint will come again
 *   its region, with the suspect             keep it
 *   its region, without the suspect          it was removed: the addition was committed before the peer existed, and
 *                                            no id returns
 *   another region                           it was merged: the first key of a region never changes
 *
 * A merged peer is needed until its left neighbour on this store has applied the merge. That neighbour exists, because
 * a merge begins only when all peers of its target have data. So the suspect stays until a later answer shows that the
 * neighbour is up to date, or until the neighbour is gone too.
 */

/** Erases the peers that their regions no longer have. Used by the store loop only. */
public final class PeerCollector {
  private static final int MAX_QUESTIONS = 16;

  /** A peer that is known to have ended, and waits for its erasure. */
  private static final class Ended {
    /** The region that had its first key. */
    final Region owner;
    /** The region that had the first key of its left neighbour, at some time after that. */
    @Nullable
    Region left;

    Ended(Region owner) {
      this.owner = owner;
    }
  }

  private final StoreLoop loop;
  private final PeerRegistry peers;
  /** With the tick of the first hint. */
  private final SequencedMap<RegionPeer, Long> suspects = new LinkedHashMap<>();
  /** The peers about which a question is under way. */
  private final Set<RegionPeer> asking = new HashSet<>();
  private final Map<RegionPeer, Ended> ended = new LinkedHashMap<>();

  PeerCollector(StoreLoop loop, PeerRegistry peers) {
    this.loop = loop;
    this.peers = peers;
  }

  /** Notes a hint that a peer may have missed its removal or a merge. */
  public void suspect(RegionPeer peer) {
    if (!asking.contains(peer) && !ended.containsKey(peer)) suspects.putIfAbsent(peer, loop.ticks());
  }

  /** Called several times in an election timeout. */
  public void check() {
    for (RegionPeer peer : peers.busy()) if (peer.ticker.missesLeader()) suspect(peer);
    for (RegionPeer peer : List.copyOf(ended.keySet())) eraseIfUnneeded(peer);
    askAboutSuspects();
  }

  private void askAboutSuspects() {
    while (asking.size() < MAX_QUESTIONS && suspects.pollFirstEntry() instanceof Map.Entry<RegionPeer, Long> next) {
      RegionPeer peer = next.getKey();
      if (peer.isClosed() || peer.ticker.hasHadLeaderAfter(next.getValue())) continue;
      ask(peer, peer.region(), owner -> onAnswer(peer, owner));
    }
  }

  private void ask(RegionPeer suspect, Region about, Consumer<Region> then) {
    asking.add(suspect);
    peers.cluster().regionAt(about.getStartKey()).whenComplete((owner, error) -> loop.post(() -> {
      asking.remove(suspect);
      if (error == null) then.accept(owner);
      askAboutSuspects();
    }));
  }

  private void onAnswer(RegionPeer peer, Region owner) {
    Region known = peer.region();
    boolean removed = owner.getId() == known.getId() && !RegionTransitions.contains(owner, peer.peerId)
        && owner.getEpoch().getConfVersion() > known.getEpoch().getConfVersion();
    if (!removed && !RegionRange.hasMerged(owner, known)) return;
    if (removed) peer.onRemovedByGroup();
    ended.put(peer, new Ended(owner));
    eraseIfUnneeded(peer);
  }

  private void eraseIfUnneeded(RegionPeer peer) {
    Ended end = Objects.requireNonNull(ended.get(peer));
    Region region = peer.region();
    if (peer.isClosed()) {
      ended.remove(peer);
    } else if (region.getPeersCount() == 0) {
      if (peer.mayBeDropped()) peers.dropEmpty(peer);
    } else if (peer.mayBeErased() && !peers.isBeingReplaced(region)) {
      if (end.owner.getId() == region.getId()) {
        erase(peer, RegionTransitions.removedTombstone(region, peer.peerId));
      } else if (hasPassedMerge(peer, end)) {
        erase(peer, RegionTransitions.mergedTombstone(region, peer.peerId, end.owner));
      }
    }
  }

  /** Returns true if no peer on this store can still apply the merge of this source. Otherwise asks about that peer. */
  private boolean hasPassedMerge(RegionPeer source, Ended end) {
    ByteString start = source.region().getStartKey();
    if (peers.removedRegions.hasUnsettledRegionBefore(start)) return false;
    for (RegionPeer other : peers.all()) {
      Region neighbour = other.region();
      if (!neighbour.getEndKey().equals(start) || isUpToDate(neighbour, end.left)) continue;
      suspect(other);
      other.ticker.rouse();
      if (asking.size() < MAX_QUESTIONS && !asking.contains(source)) ask(source, neighbour, left -> end.left = left);
      return false;
    }
    return true;
  }

  private static boolean isUpToDate(Region local, @Nullable Region described) {
    return described != null && local.getId() == described.getId()
        && local.getEpoch().getVersion() >= described.getEpoch().getVersion();
  }

  private void erase(RegionPeer peer, RegionState tombstone) {
    assert !peer.isCatchingUpForMerge() : "the source of a merge is kept while its target applies the merge";
    ended.remove(peer);
    peers.onRemoved(peer, tombstone);
  }
}

package nokv.raftstore.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.api.KeyRange;
import nokv.raftstore.proto.FindChangesResult.PeerState;
import nokv.raftstore.proto.Peer;
import org.jspecify.annotations.Nullable;

/** Regions whose leaders have found nothing to read, each confirmed by a majority of its voters. Immutable. */
public final class UnchangedRegions {
  /** No region is known to be unchanged. */
  public static final UnchangedRegions NONE = new UnchangedRegions();

  /**
   * Regions that a long pass reads in vain before it asks the stores again. Those that had no leader at the last time,
   * as most have after a start, may be confirmed now.
   */
  public static final int RENEW_AFTER_READS = 128;

  private final TreeMap<byte[], Route> byStart = new TreeMap<>(Arrays::compareUnsigned);

  private UnchangedRegions() {}

  /** Returns true if one of the regions contains all these keys. */
  public boolean contains(KeyRange keys) {
    var below = byStart.floorEntry(keys.start());
    return below != null && reaches(below.getValue(), keys.end());
  }

  private static boolean reaches(Route route, byte @Nullable [] end) {
    return route.end.length == 0 || end != null && Arrays.compareUnsigned(end, route.end) <= 0;
  }

  /** Collects the answers of the stores. Thread-safe. */
  static final class Answers {
    private record Leader(Route route, long term, boolean unchanged) {}

    private final KeyRange range;
    private final RegionCache cache;
    /** By store id, then by region id. */
    private final Map<Long, Map<Long, PeerState>> states = new HashMap<>();
    private final UnchangedRegions led = new UnchangedRegions();
    private final UnchangedRegions unchanged = new UnchangedRegions();
    private List<Leader> unconfirmed = new ArrayList<>();
    private int missing;

    /** @param cache learns the regions and leaders that were confirmed */
    Answers(KeyRange range, int stores, RegionCache cache) {
      this.range = range;
      this.missing = stores;
      this.cache = cache;
    }

    /**
     * Adds the answer of a store. Returns the result if all have answered, or if the whole range has confirmed leaders,
     * so that a lost store delays nothing. Otherwise returns null.
     */
    synchronized @Nullable UnchangedRegions add(long store, List<PeerState> peers) {
      if (missing == 0) return null;
      Map<Long, PeerState> byRegion = HashMap.newHashMap(peers.size());
      states.put(store, byRegion);
      List<Leader> leaders = unconfirmed;
      for (PeerState peer : peers) {
        byRegion.put(peer.getRegionId(), peer);
        if (!peer.hasLed()) continue;
        var route = new Route(peer.getLed(), null);
        Peer own = route.peerOn(store);
        if (own != null) route.setLeader(own);
        leaders.add(new Leader(route, peer.getTerm(), peer.getUnchanged()));
      }
      missing--;
      unconfirmed = new ArrayList<>();
      for (Leader leader : leaders) {
        if (!isConfirmed(leader)) {
          unconfirmed.add(leader);
          continue;
        }
        led.byStart.put(leader.route.start, leader.route);
        if (leader.unchanged) unchanged.byStart.put(leader.route.start, leader.route);
      }
      if (missing > 0 && led.skip(range) != null) return null;
      // The result must not change any more.
      missing = 0;
      for (Route route : led.byStart.values()) cache.update(route.region, route.leader());
      return unchanged;
    }

    private boolean isConfirmed(Leader leader) {
      int voters = 0;
      int confirming = 0;
      for (Peer peer : leader.route.region.getPeersList()) {
        if (peer.getLearner()) continue;
        voters++;
        PeerState state = states.getOrDefault(peer.getStoreId(), Map.of()).get(leader.route.region.getId());
        if (state != null && state.getPeerId() == peer.getPeerId() && state.getTerm() <= leader.term) confirming++;
      }
      return confirming > voters / 2;
    }
  }

  /** Returns a range without the regions at its beginning; null if nothing is left. */
  public @Nullable KeyRange skip(KeyRange range) {
    byte[] key = range.start();
    while (byStart.floorEntry(key) instanceof Map.Entry<byte[], Route> below && below.getValue().contains(key)) {
      if (reaches(below.getValue(), range.end())) return null;
      key = below.getValue().end;
    }
    return new KeyRange(key, range.end());
  }
}

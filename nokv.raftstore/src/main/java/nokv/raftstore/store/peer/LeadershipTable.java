package nokv.raftstore.store.peer;

import com.codahale.metrics.Counter;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.loop.StoreLoop;
import org.jspecify.annotations.Nullable;

/**
 * The regions that a store leads, with their leases. Reports changes to the listeners. Changed by the store loop,
 * readable from any thread.
 */
public final class LeadershipTable {
  private final long storeId;
  private final StoreLoop loop;
  private final Counter elections;
  private final List<RegionAccess.LeadershipListener> listeners = new CopyOnWriteArrayList<>();
  private final Map<Long, Lease> byRegion = new ConcurrentHashMap<>();
  private final ConcurrentSkipListMap<byte[], Lease> byStart = new ConcurrentSkipListMap<>(Arrays::compareUnsigned);
  /** Not volatile: any thread's last result serves. */
  private @Nullable Lease lastFound;

  LeadershipTable(long storeId, StoreLoop loop, Counter elections) {
    this.storeId = storeId;
    this.loop = loop;
    this.elections = elections;
  }

  public void listen(RegionAccess.LeadershipListener listener) {
    listeners.add(listener);
  }

  /** Begins a lease, which is not valid yet, and ends the region's previous one. */
  Lease onLeading(Region region, long term) {
    Lease before = byRegion.get(region.getId());
    assert before == null || before.term() == term : "the lease of an earlier term has ended";
    if (before != null) before.end();
    else elections.inc();
    if (before == null || before.region().getEpoch().getVersion() != region.getEpoch().getVersion()) {
      for (var listener : listeners) listener.onLeading(region, term);
    }
    var lease = new Lease(loop, region, term);
    byRegion.put(region.getId(), lease);
    byStart.put(lease.keys().start(), lease);
    return lease;
  }

  void onNotLeading(Lease lease) {
    long region = lease.region().getId();
    lease.end();
    byRegion.remove(region);
    byStart.remove(lease.keys().start(), lease);
    for (var listener : listeners) listener.onNotLeading(region);
  }

  /** Returns the regions led by this store. */
  public List<Region> regions() {
    return byRegion.values().stream().map(Lease::region).toList();
  }

  /**
   * Returns null if the context names another store, if this store does not lead the region, or if the region's epoch
   * has changed.
   */
  public @Nullable Lease find(Context context) {
    Lease lease = byRegion.get(context.getRegionId());
    boolean meant = !context.hasPeer() || context.getPeer().getStoreId() == storeId;
    return meant && lease != null && lease.region().getEpoch().getVersion() == context.getEpoch().getVersion()
        ? lease
        : null;
  }

  /** Returns null if this store does not lead the region of a key. */
  public @Nullable Lease find(byte[] key) {
    Lease last = lastFound;
    if (last != null && !last.hasEnded() && last.keys().contains(key)) return last;
    var below = byStart.floorEntry(key);
    if (below == null || !below.getValue().keys().contains(key)) return null;
    lastFound = below.getValue();
    return below.getValue();
  }
}

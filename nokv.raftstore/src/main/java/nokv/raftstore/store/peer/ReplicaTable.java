package nokv.raftstore.store.peer;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The {@link Replica} of each region on a store. Changed by the store loop, readable from any thread. */
public final class ReplicaTable {
  /** Each request for a safe index lists all regions, and keeps them awake. At their default size these hold 1 TiB. */
  private static final int MAX_FOLLOWED_REGIONS = 32;

  private final Map<Long, Replica> byRegion = new ConcurrentHashMap<>();
  private volatile List<Replica> completeCopy = List.of();

  public @Nullable Replica find(long region) {
    return byRegion.get(region);
  }

  /** Returns all replicas if they cover all keys and are few enough to read as a follower; otherwise none. */
  public List<Replica> completeCopy() {
    return completeCopy;
  }

  /** Adds a replica, and ends the region's previous one. */
  void begin(Replica replica) {
    if (byRegion.put(replica.region().getId(), replica) instanceof Replica before) before.end();
    completeCopy = findCompleteCopy();
  }

  void end(long region) {
    if (byRegion.remove(region) instanceof Replica before) before.end();
    completeCopy = findCompleteCopy();
  }

  private List<Replica> findCompleteCopy() {
    if (byRegion.size() > MAX_FOLLOWED_REGIONS) return List.of();
    List<Replica> sorted = byRegion.values().stream()
        .sorted(Comparator.comparing(each -> each.keys().start(), Arrays::compareUnsigned)).toList();
    byte[] next = {};
    for (Replica each : sorted) {
      if (!Arrays.equals(each.keys().start(), next)) return List.of();
      next = each.keys().end();
    }
    return next == null ? sorted : List.of();
  }
}

package nokv.raftstore.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.TreeMap;
import nokv.raftstore.proto.SampleKeysResult;
import nokv.spi.txn.KeyGroups.Sample;
import org.jspecify.annotations.Nullable;

/**
 * Combines the samples of grouped keys that stores have drawn. Each range counts at one store: that with the newest
 * state of its region, and among equals the first, because the estimate of a single store is more exact than a mixture.
 * Thread-safe.
 */
final class StoreSamples {
  /** @param end empty = unbounded */
  private record Replica(long store, byte[] start, byte[] end, long epoch, long applied) {}

  private static final Comparator<Replica> BEST_FIRST = Comparator.comparingLong((Replica each) -> -each.epoch)
      .thenComparingLong(each -> -each.applied).thenComparingLong(Replica::store);

  private final List<Replica> replicas = new ArrayList<>();
  private final Map<Long, NavigableMap<byte[], Sample>> samples = new TreeMap<>();

  synchronized void add(long store, SampleKeysResult answer) {
    for (SampleKeysResult.Replica each : answer.getReplicasList()) {
      replicas.add(new Replica(store, each.getStartKey().toByteArray(), each.getEndKey().toByteArray(),
          each.getEpochVersion(), each.getApplied()));
    }
    var byKey = new TreeMap<byte[], Sample>(Arrays::compareUnsigned);
    for (SampleKeysResult.Sample each : answer.getSamplesList()) {
      byte[] key = each.getKey().toByteArray();
      byKey.merge(key, new Sample(key, each.getExpiryMillis(), each.getWeight()),
          (a, b) -> new Sample(key, a.expiryMillis(), a.weight() + b.weight()));
    }
    samples.put(store, byKey);
  }

  /** Returns the samples of all keys; null = no store has answered for some region. */
  synchronized @Nullable List<Sample> combine() {
    replicas.sort(Comparator.comparing(Replica::start, Arrays::compareUnsigned));
    var begun = new PriorityQueue<>(BEST_FIRST);
    var combined = new ArrayList<Sample>();
    byte[] key = {};
    for (int next = 0;;) {
      while (next < replicas.size() && Arrays.compareUnsigned(replicas.get(next).start, key) <= 0) {
        begun.add(replicas.get(next++));
      }
      Replica best = begun.poll();
      if (best == null) return null;
      if (best.end.length > 0 && Arrays.compareUnsigned(best.end, key) <= 0) continue;
      NavigableMap<byte[], Sample> rest = Objects.requireNonNull(samples.get(best.store)).tailMap(key, true);
      combined.addAll((best.end.length == 0 ? rest : rest.headMap(best.end, false)).values());
      if (best.end.length == 0) return combined;
      key = best.end;
    }
  }
}

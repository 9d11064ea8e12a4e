package nokv.protocol.resp.server.statistics;

import com.codahale.metrics.Counter;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.SlidingWindowReservoir;
import com.codahale.metrics.Timer;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.spi.Clock;
import nokv.spi.HistogramTimer;
import nokv.spi.UpDownCounter;

/** The frontend's metrics, registered under {@code resp.}. */
public final class ServerMetrics {
  public final Counter commands;
  public final Counter errors;
  public final Counter conflicts;
  /** Writes of keys that this server has committed. */
  public final Counter keyWrites = new Counter();
  public final Counter connections;
  public final Counter connectionsTotal;
  public final Counter connectionsRejected;
  public final Counter connectionsCut;
  /** Connections closed because all clients together exceeded their memory limit and this one held the most. */
  public final Counter connectionsEvicted;
  /** Large arguments and replies that had to wait for memory. */
  public final Counter memoryWaits;
  /** Commands refused because they or their replies exceed the memory left for clients. */
  public final Counter memoryRefusals;
  public final Counter bytesIn;
  public final Counter bytesOut;
  /** Pieces of requests read from sockets. */
  public final Counter reads;
  /** Groups of replies written to sockets. */
  public final Counter writes;
  public final Counter keyspaceHits;
  public final Counter keyspaceMisses;
  /** Expired keys that were reported to subscribers or tracking clients. */
  public final Counter expiredKeys;
  /** Fields of hashes that have expired and were removed. */
  public final Counter expiredFields;
  /** Keys deleted because the data exceeded {@code maxmemory}. */
  public final Counter evictedKeys;
  /** Those that another gateway has deleted; only INFO shows them. */
  public final Counter evictedElsewhere = new Counter();
  /** Keys whose expiry is not reported, because too many keys have one. */
  public final Counter unreportedExpiries;
  /** Collections whose elements were deleted after the commit that deleted the key. */
  public final Counter collectionsLazilyFreed;
  /** Unreferenced parts of collections that were deleted. */
  public final Counter collectionsReclaimed;
  /** Time from the arrival of a pipeline's first request to the completion of its replies. */
  public final Timer latency;
  public final SlowRequests slowRequests;

  private final Map<String, Counter> byName = new LinkedHashMap<>();
  private volatile Map<Counter, Long> countsAtReset = Map.of();

  public ServerMetrics(MetricRegistry registry, Clock clock, boolean isCluster) {
    slowRequests = new SlowRequests(registry, clock, isCluster);
    connections = registry.counter("resp.connections", UpDownCounter::new);
    byName.put("connections", connections);
    connectionsTotal = counter(registry, "connections_total");
    connectionsRejected = counter(registry, "connections_rejected");
    connectionsCut = counter(registry, "connections_cut");
    connectionsEvicted = counter(registry, "connections_evicted");
    memoryWaits = counter(registry, "client_memory_waits");
    memoryRefusals = counter(registry, "client_memory_refusals");
    commands = counter(registry, "commands");
    errors = counter(registry, "errors");
    conflicts = counter(registry, "conflicts");
    keyspaceHits = counter(registry, "keyspace_hits");
    keyspaceMisses = counter(registry, "keyspace_misses");
    expiredKeys = counter(registry, "expired_keys");
    expiredFields = counter(registry, "expired_fields");
    evictedKeys = counter(registry, "evicted_keys");
    unreportedExpiries = counter(registry, "expiries_unseen");
    collectionsLazilyFreed = counter(registry, "collections_lazily_freed");
    collectionsReclaimed = counter(registry, "collections_reclaimed");
    bytesIn = counter(registry, "bytes_in");
    bytesOut = counter(registry, "bytes_out");
    reads = counter(registry, "reads");
    writes = counter(registry, "writes");
    latency = registry.timer("resp.latency", () -> new HistogramTimer(new SlidingWindowReservoir(1024)));
  }

  private Counter counter(MetricRegistry registry, String name) {
    return byName.computeIfAbsent(name, _ -> registry.counter("resp." + name));
  }

  /** CONFIG RESETSTAT: restarts the counts that INFO shows. The registered metrics continue. */
  public void reset() {
    var now = new java.util.HashMap<Counter, Long>();
    for (Counter counter : java.util.List.of(
        commands, errors, connectionsTotal, connectionsRejected, connectionsEvicted, bytesIn, bytesOut, reads,
        writes, keyspaceHits, keyspaceMisses, expiredKeys, expiredFields, evictedKeys, evictedElsewhere,
        collectionsLazilyFreed)) {
      now.put(counter, counter.getCount());
    }
    countsAtReset = now;
  }

  public long sinceReset(Counter counter) {
    return counter.getCount() - countsAtReset.getOrDefault(counter, 0L);
  }

  public Map<String, Object> toTree() {
    var tree = new LinkedHashMap<String, Object>();
    byName.forEach((name, counter) -> tree.put(name, counter.getCount()));
    var snapshot = latency.getSnapshot();
    tree.put("latency_p50_micros", (long) snapshot.getMedian() / 1000);
    tree.put("latency_p99_micros", (long) snapshot.get99thPercentile() / 1000);
    tree.put("latency_max_micros", snapshot.getMax() / 1000);
    return tree;
  }
}

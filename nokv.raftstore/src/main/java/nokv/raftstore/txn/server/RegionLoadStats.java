package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Collectors;
import nokv.api.ColumnFamily;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.spi.LabelledMetrics;
import org.jspecify.annotations.Nullable;

/**
 * Load statistics of each region since the store was opened: the number of commands and of their keys, and a sample of
 * recently used keys. Thread-safe.
 */
public final class RegionLoadStats {
  /**
   * Sampling interval in commands. It is a prime so that it does not coincide with periodic access patterns of clients.
   */
  private static final int SAMPLING_INTERVAL = 31;
  private static final int SAMPLED_KEYS = 128;
  /** Longer keys are truncated to this length. */
  private static final int MAX_KEY_BYTES = 128;
  /** Regions that have metrics of their own if there are too many to export all. */
  private static final int BUSIEST_REGIONS = 100;

  private static final class RegionLoad {
    private final LongAdder reads = new LongAdder();
    private final LongAdder writes = new LongAdder();
    /** Since the last {@link #takeUsage}. */
    private final LongAdder readKeys = new LongAdder();
    private final LongAdder writtenKeys = new LongAdder();
    private final AtomicReferenceArray<byte @Nullable []> keys = new AtomicReferenceArray<>(SAMPLED_KEYS);
    /** Not synchronized: a few lost increments only shift the sampling. */
    private int commands;
    /** True while the region is in {@link #used}. */
    private volatile boolean listed;

    private void sample(List<RegionOrderedKey> of) {
      int at = commands++;
      if (at % SAMPLING_INTERVAL != 0 || of.isEmpty()) return;
      int number = at / SAMPLING_INTERVAL;
      // The keys of a command may be sorted, so the samples are spread over all positions.
      byte[] key = of.get((int) (Integer.toUnsignedLong(number * 0x9e3779b9) * of.size() >>> 32)).key();
      keys.set(Math.floorMod(number, SAMPLED_KEYS), Arrays.copyOf(key, Math.min(key.length, MAX_KEY_BYTES)));
    }
  }

  /** Reads and writes of one region. */
  public record Counts(long reads, long writes) {
    public static final Counts NONE = new Counts(0, 0);

    public long total() {
      return reads + writes;
    }
  }

  private final Map<Long, RegionLoad> regions = new ConcurrentHashMap<>();
  private final Set<Long> used = ConcurrentHashMap.newKeySet();
  private final LongAdder writes = new LongAdder();
  private volatile Map<Long, Counts> lastUsage = Map.of();

  void recordRead(long region, List<RegionOrderedKey> keys) {
    RegionLoad load = loadOf(region);
    load.reads.increment();
    load.readKeys.add(Math.max(1, keys.size()));
    onCommand(region, load, keys);
  }

  void recordWrite(long region, List<RegionOrderedKey> keys) {
    RegionLoad load = loadOf(region);
    load.writes.increment();
    load.writtenKeys.add(Math.max(1, keys.size()));
    if (!keys.isEmpty() && !isRenewal(keys)) writes.increment();
    onCommand(region, load, keys);
  }

  /** Registers are renewed, and each gateway renews its record, also in an idle cluster. */
  private static boolean isRenewal(List<RegionOrderedKey> keys) {
    int family = keys.getFirst().family();
    return family == ColumnFamily.REGISTER.id() || (family == ColumnFamily.REDIS_SYSTEM.id() && keys.size() == 1);
  }

  private void onCommand(long region, RegionLoad load, List<RegionOrderedKey> keys) {
    load.sample(keys);
    if (load.listed) return;
    load.listed = true;
    used.add(region);
  }

  private RegionLoad loadOf(long region) {
    RegionLoad known = regions.get(region);
    return known != null ? known : regions.computeIfAbsent(region, each -> new RegionLoad());
  }

  /**
   * Returns the numbers of keys that were read and written since the last call, by id of the regions that were used.
   * Drops the samples of regions that are no longer used. For one caller only.
   */
  public Map<Long, Counts> takeUsage() {
    var usage = new HashMap<Long, Counts>();
    for (long region : List.copyOf(used)) {
      used.remove(region);
      RegionLoad load = regions.get(region);
      if (load == null) continue;
      load.listed = false;
      usage.put(region, new Counts(load.readKeys.sumThenReset(), load.writtenKeys.sumThenReset()));
    }
    for (long region : lastUsage.keySet()) {
      RegionLoad idle = usage.containsKey(region) ? null : regions.get(region);
      for (int i = 0; idle != null && i < SAMPLED_KEYS; i++) idle.keys.set(i, null);
    }
    lastUsage = usage;
    return Collections.unmodifiableMap(usage);
  }

  /** Returns the ids of the regions that were used or, if these are too many for metrics, of the busiest. */
  Set<Long> regions() {
    if (regions.size() <= LabelledMetrics.MAX_METRICS) return Set.copyOf(regions.keySet());
    return lastUsage.entrySet().stream().sorted(Comparator.comparingLong(each -> -each.getValue().total()))
        .limit(BUSIEST_REGIONS).map(Map.Entry::getKey).collect(Collectors.toSet());
  }

  /** Returns the number of commands that wrote keys of any region, without registers and single records of gateways. */
  public long writes() {
    return writes.sum();
  }

  /** Returns the numbers of commands. */
  public Counts counts(long region) {
    RegionLoad known = regions.get(region);
    return known == null ? Counts.NONE : new Counts(known.reads.sum(), known.writes.sum());
  }

  /**
   * Returns the sampled user keys, possibly truncated, in no particular order. Frequently used keys appear several
   * times.
   */
  public List<byte[]> sampledKeys(long region) {
    RegionLoad known = regions.get(region);
    var keys = new ArrayList<byte[]>();
    for (int i = 0; known != null && i < SAMPLED_KEYS; i++) {
      byte[] key = known.keys.get(i);
      if (key != null) keys.add(key);
    }
    return keys;
  }

  /** Drops the statistics of a region that is not on this store. */
  public void forget(long region) {
    regions.remove(region);
  }
}

package nokv.raftstore.txn.server;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.spi.Timer;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * Locks in memory, on keys whose commit version (or its lower bound) is chosen but not yet visible in the engine. A
 * reader at or above that version must wait. Thread-safe.
 *
 * <p>A writer publishes its keys, then takes the greatest read timestamp and chooses a version above it. A reader
 * raises that timestamp, then looks here. Therefore at least one of the two sees the other (as in TiKV's asynchronous
 * commit).
 */
final class MemoryLockTable {
  /** A command with more keys is searched in its own sorted list, which saves an entry in the map for each key. */
  private static final int MAX_LISTED_KEYS = 128;
  private static final int MAX_PREFIXES = 256;
  private static final int MAX_PREFIX_BYTES = 256;

  private final ConcurrentSkipListMap<RegionOrderedKey, MemoryLock> keys = new ConcurrentSkipListMap<>();
  /** The locks with ranges or many keys. Their keys are not in {@link #keys}. */
  private final List<MemoryLock> wide = new CopyOnWriteArrayList<>();

  /** The locks of one command. */
  static final class MemoryLock {
    /** Lower bound of the commit version. */
    private volatile long minVersion;
    private final CompletableFuture<Void> released = new CompletableFuture<>();
    private final List<RegionOrderedKey> keys;
    private final List<FamilyRange> ranges;
    private final boolean isWide;
    private @Nullable CompletableFuture<Void> releasedOrLate;
    private @Nullable List<byte[]> prefixes;

    private MemoryLock(List<RegionOrderedKey> keys, List<FamilyRange> ranges, long minVersion) {
      isWide = keys.size() > MAX_LISTED_KEYS || !ranges.isEmpty();
      this.keys = isWide ? keys.stream().sorted().toList() : keys;
      this.ranges = ranges;
      this.minVersion = minVersion;
    }

    private boolean contains(RegionOrderedKey key) {
      return Collections.binarySearch(keys, key) >= 0 || ranges.stream().anyMatch(range -> range.contains(key));
    }

    /** @param headsOnly true = only the heads of {@link KeyGroups} count */
    private boolean overlaps(FamilyRange range, boolean headsOnly) {
      for (FamilyRange each : ranges) {
        if (range.overlaps(each) && !(headsOnly && KeyGroups.isWithinTail(each.start(), each.end()))) return true;
      }
      int found = Collections.binarySearch(keys, new RegionOrderedKey(0, range.start()));
      for (RegionOrderedKey key : keys.subList(found < 0 ? -found - 1 : found, keys.size())) {
        if (range.end() != null && Arrays.compareUnsigned(key.key(), range.end()) >= 0) break;
        if (range.counts(key, headsOnly)) return true;
      }
      return false;
    }

    /** Returns the common prefix of the keys of each family, and that of each range. */
    private synchronized List<byte[]> prefixes() {
      if (prefixes != null) return prefixes;
      var byFamily = new TreeMap<Integer, byte[]>();
      for (RegionOrderedKey key : keys) byFamily.merge(key.family(), key.key(), MemoryLock::commonPrefix);
      var all = new ArrayList<>(byFamily.values());
      for (FamilyRange each : ranges)
        all.add(each.end() == null ? new byte[0] : commonPrefix(each.start(), each.end()));
      prefixes = all;
      return all;
    }

    private static byte[] commonPrefix(byte[] first, byte[] second) {
      int length = Arrays.mismatch(first, second);
      return length < 0 || length == first.length ? first : Arrays.copyOf(first, length);
    }

    /** Like {@link #released}, but also completes some time after the first call. */
    synchronized CompletableFuture<Void> releasedOrLate(Timer timer, Duration timeout) {
      if (releasedOrLate != null) return releasedOrLate;
      CompletableFuture<Void> limited = released.copy();
      Timer.Cancellable limit = timer.schedule(timeout, () -> limited.complete(null));
      var _ = released.thenRun(limit::cancel);
      releasedOrLate = limited;
      return limited;
    }

    /** Sets the lower bound of the commit version. Readers below it no longer wait. */
    void setMinVersion(long version) {
      minVersion = version;
    }

    boolean blocks(long readVersion) {
      return minVersion <= readVersion;
    }

    /** Completes when the engine contains the write, or the write has been abandoned. */
    CompletableFuture<Void> released() {
      return released;
    }
  }

  /**
   * Adds locks for keys and deleted ranges. Call it under the latches of the keys.
   *
   * @param minVersion the commit version, which is chosen afterwards, is at least this one
   */
  MemoryLock publish(List<RegionOrderedKey> written, List<FamilyRange> deleted, long minVersion) {
    var pending = new MemoryLock(written, deleted, minVersion);
    if (pending.isWide) wide.add(pending);
    else for (RegionOrderedKey key : written) keys.put(key, pending);
    return pending;
  }

  void remove(MemoryLock pending) {
    if (pending.isWide) wide.remove(pending);
    else for (RegionOrderedKey key : pending.keys) keys.remove(key, pending);
    pending.released.complete(null);
  }

  /** Returns the lock that a reader of a key has to wait for, or null. */
  @Nullable
  MemoryLock findBlocking(RegionOrderedKey key, long readVersion) {
    MemoryLock pending = keys.get(key);
    if (pending != null && pending.blocks(readVersion)) return pending;
    for (MemoryLock each : wide) if (each.blocks(readVersion) && each.contains(key)) return each;
    return null;
  }

  /** Returns the lock that a reader of a range has to wait for, or null. */
  @Nullable
  MemoryLock findBlocking(FamilyRange range, long readVersion) {
    for (var entry : inside(range).entrySet())
      if (range.includesFamily(entry.getKey().family()) && entry.getValue().blocks(readVersion))
        return entry.getValue();
    for (MemoryLock each : wide) if (each.blocks(readVersion) && each.overlaps(range, false)) return each;
    return null;
  }

  /** Returns a limited number of prefixes. Each key for which a reader would have to wait begins with one of them. */
  List<ByteString> blockingPrefixes(long readVersion) {
    var found = new ArrayList<byte[]>();
    for (MemoryLock each : wide) if (each.blocks(readVersion)) found.addAll(each.prefixes());
    for (var entry : keys.entrySet()) {
      if (found.size() > MAX_PREFIXES) break;
      if (entry.getValue().blocks(readVersion)) found.add(entry.getKey().key());
    }
    if (found.size() > MAX_PREFIXES) return List.of(ByteString.EMPTY);
    var prefixes = new ArrayList<ByteString>(found.size());
    for (byte[] key : found) prefixes.add(ByteString.copyFrom(key, 0, Math.min(key.length, MAX_PREFIX_BYTES)));
    return prefixes;
  }

  /**
   * Returns true if another command than the given one is writing or deleting a key of a range.
   *
   * @param headsOnly true = only the heads of {@link KeyGroups} count
   */
  boolean hasOtherKeys(FamilyRange range, MemoryLock own, boolean headsOnly) {
    for (MemoryLock each : wide) if (!each.equals(own) && each.overlaps(range, headsOnly)) return true;
    return inside(range).entrySet().stream()
        .anyMatch(entry -> !entry.getValue().equals(own) && range.counts(entry.getKey(), headsOnly));
  }

  /** Returns the locks between the bounds of a range, in all column families. */
  private Map<RegionOrderedKey, MemoryLock> inside(FamilyRange range) {
    var from = new RegionOrderedKey(0, range.start());
    var end = range.end();
    return end == null ? keys.tailMap(from, true) : keys.subMap(from, true, new RegionOrderedKey(0, end), false);
  }
}

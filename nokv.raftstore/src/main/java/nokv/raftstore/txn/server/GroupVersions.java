package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.api.Entry;
import nokv.api.Timestamp;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.Version;
import org.jspecify.annotations.Nullable;

/**
 * The versions of latched keys as a group of prewrites sees them: the stored ones, and those that the group has
 * committed so far. Each stored version is looked up once, however many prewrites ask. May block on file reads.
 */
final class GroupVersions {
  private final MvccRecords records;
  private final Map<RegionOrderedKey, Recent> keys = new HashMap<>();

  /** The versions of a key above a floor. */
  private static final class Recent {
    /** A null value stands for a stored version. */
    final TreeMap<Long, EngineBatch.@Nullable Entry> versions = new TreeMap<>();
    final Map<Long, Long> versionByStart = new HashMap<>();
    long floor = Timestamp.MAX;
  }

  GroupVersions(MvccRecords records) {
    this.records = records;
  }

  /** Returns null if the key has no version above the given one, and none that this group knows. */
  private @Nullable Recent above(RegionOrderedKey key, long version) {
    Recent recent = keys.get(key);
    if (recent == null && !records.hasVersionAbove(key, version)) return null;
    if (recent == null) keys.put(key, recent = new Recent());
    while (recent.floor > version) {
      if (!(records.newest(key, recent.floor) instanceof Version found)) {
        recent.floor = 0;
        break;
      }
      recent.versions.put(found.version(), null);
      recent.versionByStart.put(found.startTimestamp(), found.version());
      recent.floor = found.version() - 1;
    }
    return recent;
  }

  /** Returns the version at which the transaction with a start version has committed the key; 0 = it has not. */
  long commitVersion(RegionOrderedKey key, long start) {
    return above(key, start) instanceof Recent recent ? recent.versionByStart.getOrDefault(start, 0L) : 0;
  }

  /** Returns the newest version of a key if it is above another one, otherwise 0. */
  long newestAbove(RegionOrderedKey key, long version) {
    if (keys.get(key) instanceof Recent recent && !recent.versions.isEmpty()) {
      return recent.versions.lastKey() > version ? recent.versions.lastKey() : 0;
    }
    return records.hasVersionsAbove(version) ? records.engine.newestVersionAfter(version, key.family(), key.key()) : 0;
  }

  /** Returns the versions of a key above another one, the newest first. */
  List<Long> allAbove(RegionOrderedKey key, long version) {
    return above(key, version) instanceof Recent recent
        ? new ArrayList<>(recent.versions.tailMap(version, false).descendingKeySet())
        : List.of();
  }

  /** Returns what a read at a version finds. */
  @Nullable
  Entry read(RegionOrderedKey key, long version) {
    var newest = keys.get(key) instanceof Recent recent ? recent.versions.floorEntry(version) : null;
    if (newest == null || !(newest.getValue() instanceof EngineBatch.Entry own)) {
      return records.engine.getEntry(key.family(), key.key(), version);
    }
    boolean isLive = own.kind() == Kind.PUT && !Timestamp.expired(own.expiryMillis(), version);
    return isLive ? new Entry(own.key(), own.value(), own.version(), own.expiryMillis()) : null;
  }

  /** Adds a version for the later prewrites of the group. */
  void add(EngineBatch.Entry write) {
    Recent recent = keys.computeIfAbsent(new RegionOrderedKey(write.family(), write.key()), _ -> new Recent());
    assert recent.versions.isEmpty() || recent.versions.lastKey() < write.version() : "a key's versions ascend";
    recent.versions.put(write.version(), write);
    recent.versionByStart.put(write.startTimestamp(), write.version());
  }
}

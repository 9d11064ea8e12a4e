package nokv.engine.lsm.compaction;

import nokv.api.Timestamp;
import nokv.spi.Kind;

/*
 * Which entries a compaction may drop
 *
 * Entries arrive in tree order: by key, then versions descending, then sequences descending. Let r be the retention
 * watermark of the key: every future reader reads at r or above.
 *
 * - Versions above r stay.
 * - Of the versions at or below r, readers can reach only the newest PUT or DELETE, the key's floor. Everything below
 *   the floor is dropped, and so are locks and rollbacks at or below r.
 * - The floor itself is dropped if it makes the key absent and nothing older can reappear. It makes the key absent if
 *   it is a DELETE, has expired at r, or is covered by a range tombstone at or below r. In the last case that tombstone
 *   still hides older versions; in the others no older version may exist outside the compaction (see
 *   {@link OlderVersionCheck}).
 *
 * If two entries have equal key and version, only physical pins can see the one with the lower sequence, and pins keep
 * their files. So it is dropped regardless of r. One batch may write a key twice at one version; its last write comes
 * first here.
 */

/** Decides entry by entry which versions a flush or compaction keeps. Not thread-safe. */
public final class ObsoleteVersionFilter {
  private final RetentionWatermarks retention;
  private final RangeTombstoneCheck rangeTombstones;
  private final OlderVersionCheck olderVersions;

  private byte[] key = {};
  private int family = -1;
  private long watermark;
  private long lastVersion;
  private long lastSequence;
  private boolean lastIsFinal;
  private boolean floorSeen;

  /** The range tombstones among the inputs of the compaction. */
  @FunctionalInterface
  public interface RangeTombstoneCheck {
    /** Returns true if a range tombstone at or below {@code limit} covers the entry. */
    boolean covers(int family, byte[] key, long version, long sequence, long limit);
  }

  /** The tables outside the compaction. */
  @FunctionalInterface
  public interface OlderVersionCheck {
    /**
     * Returns true if tables outside the compaction may hold older versions of the key. Called in ascending key order.
     */
    boolean mayExist(int family, byte[] key);
  }

  public ObsoleteVersionFilter(RetentionWatermarks retention, RangeTombstoneCheck covers, OlderVersionCheck older) {
    this.retention = retention;
    this.rangeTombstones = covers;
    this.olderVersions = older;
  }

  /** Returns a filter for plain copies. It drops only the older of two entries with equal key and version. */
  public static ObsoleteVersionFilter forCopy() {
    return new ObsoleteVersionFilter(RetentionWatermarks.KEEP_EVERYTHING,
        (family, key, version, sequence, limit) -> false, (family, key) -> true);
  }

  /** Starts the next key. Must be called exactly once per key, before its entries. */
  public void startKey(int nextFamily, byte[] nextKey) {
    family = nextFamily;
    key = nextKey;
    watermark = retention.watermark(nextKey);
    lastIsFinal = false;
    lastVersion = Long.MIN_VALUE;
    floorSeen = false;
  }

  /** Returns true if this entry of the current key must be kept. */
  public boolean keep(long version, long sequence, Kind kind, long expiryMillis) {
    // A newer write of the same version hides this entry. A lock or rollback hides only entries of its own batch.
    if (version == lastVersion && (lastIsFinal || sequence == lastSequence)) return false;
    boolean isFinal = kind == Kind.PUT || kind == Kind.DELETE;
    lastIsFinal = isFinal;
    lastVersion = version;
    lastSequence = sequence;
    if (version > watermark) return true;
    if (!isFinal || floorSeen) return false;
    floorSeen = true;
    if (rangeTombstones.covers(family, key, version, sequence, watermark)) return false;
    boolean absent = kind == Kind.DELETE || Timestamp.expired(expiryMillis, watermark);
    return !absent || olderVersions.mayExist(family, key);
  }
}

package nokv.engine.lsm.read;

import java.util.List;
import nokv.api.NoKVException;
import nokv.engine.lsm.table.Fetcher;
import nokv.engine.lsm.table.InternalKey;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;

/**
 * Starts the fetches of keys that are about to be read. It looks each key up in {@link MemoryOnly}, and again after
 * each miss: index, block and value depend on each other. Thread-safe.
 *
 * <p>While all data are in memory, these lookups would double the cost of a read. So after {@value #QUIET_KEYS} keys
 * without any fetch, only a sample is looked up, until the engine fetches again.
 */
public final class Prefetcher {
  /** The blocks of more keys could evict each other before they are read. */
  private static final int MAX_KEYS = 1024;
  /** A key can miss for ever if the cache is tiny or the read fails. */
  private static final int MAX_MISSES = 8;
  private static final int QUIET_KEYS = 4096;
  private static final int KEYS_PER_SAMPLE = 16;

  private final VersionSet versions;
  private final PointReader reader;
  private final RowCache rows;
  private final Fetcher fetcher;
  /** Keys since the number of fetches was last seen to change. Races only shift the start of the sampling. */
  private int quietKeys;
  private long seenFetches;

  public Prefetcher(VersionSet versions, PointReader reader, RowCache rows, Fetcher fetcher) {
    this.versions = versions;
    this.reader = reader;
    this.rows = rows;
    this.fetcher = fetcher;
  }

  /**
   * Never waits or fails.
   *
   * @param version the greatest version of the engine
   * @param sequence the visible sequence
   */
  public void prefetch(int family, List<byte[]> keys, long version, long sequence) {
    if (keys.isEmpty()) return;
    rows.prefetch(family, keys);
    int count = Math.min(keys.size(), MAX_KEYS);
    if (isQuiet(count)) {
      byte[] sample = keys.get(count - 1);
      if (Math.floorMod(InternalKey.hash(family, sample), KEYS_PER_SAMPLE) >= count) return;
      if (rows.contains(family, sample, version, sequence) || !start(family, sample, sequence, MAX_MISSES)) return;
    }
    for (byte[] key : keys.subList(0, count)) {
      if (!rows.contains(family, key, version, sequence)) start(family, key, sequence, MAX_MISSES);
    }
  }

  private boolean isQuiet(int keys) {
    long fetches = fetcher.started();
    if (fetches != seenFetches) {
      seenFetches = fetches;
      quietKeys = 0;
    }
    if (quietKeys >= QUIET_KEYS) return true;
    quietKeys += keys;
    return false;
  }

  /** Returns true if the key needs the disk. */
  private boolean start(int family, byte[] key, long sequence, int missesLeft) {
    try {
      return Fetcher.ahead(() -> MemoryOnly.call(() -> lookUp(family, key, sequence)));
    } catch (RerunException miss) {
      byte[] copy = key.clone();
      if (missesLeft > 1) miss.fetch().thenRun(() -> start(family, copy, sequence, missesLeft - 1));
      return true;
    } catch (IllegalStateException | NoKVException e) {
      // The read that follows reports the damage, or that the store is closed.
      return false;
    }
  }

  private boolean lookUp(int family, byte[] key, long sequence) {
    int stripe = SuperVersion.stripe();
    SuperVersion superVersion = versions.enter(stripe);
    try {
      return reader.prefetch(superVersion, family, key, sequence);
    } finally {
      superVersion.leave(stripe);
    }
  }
}

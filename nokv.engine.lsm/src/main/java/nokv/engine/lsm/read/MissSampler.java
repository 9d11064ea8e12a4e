package nokv.engine.lsm.read;

import org.jspecify.annotations.Nullable;

/**
 * Estimates how many misses of a {@link RowCache} a cache of the greatest size would have avoided. The hits of a small
 * cache cannot tell: it has none if a large set of keys is read in turns.
 *
 * <p>The sampler models that cache with a few keys, which it chooses by their hash (Waldspurger et al., "Efficient MRC
 * construction with SHARDS", 2015). Each of its slots stands for an equal part of the memory. Thread-safe.
 */
final class MissSampler {
  static final int SAMPLES_PER_ROUND = 64;
  private static final int SLOTS = 4096;
  private static final long MIX = 0x9e3779b97f4a7c15L;
  private static final int DRAW_BITS = 24;

  /**
   * The misses during {@value #SAMPLES_PER_ROUND} samples.
   *
   * @param repeats the samples that the greatest cache would have held
   * @param misses the estimated number of all misses
   * @param bytes the estimated size of their rows
   */
  record Round(int repeats, long misses, long bytes) {}

  private final int[] hashes = new int[SLOTS];
  private int samples;
  private int repeats;
  private long misses;
  private long bytes;

  /**
   * Counts a miss. Returns the round that it completes, if any.
   *
   * @param limitBytes the greatest size of the cache
   */
  @Nullable
  Round onMiss(long hash, int rowBytes, long limitBytes) {
    long slotBytes = Math.max(rowBytes, limitBytes / SLOTS);
    long draw = hash * MIX >>> Long.SIZE - DRAW_BITS;
    return draw * slotBytes < (long) rowBytes << DRAW_BITS ? sample(hash, rowBytes, slotBytes) : null;
  }

  private synchronized @Nullable Round sample(long hash, int rowBytes, long slotBytes) {
    int slot = (int) hash >>> Short.SIZE & SLOTS - 1;
    if (hashes[slot] == Long.hashCode(hash)) repeats++;
    hashes[slot] = Long.hashCode(hash);
    misses += slotBytes / rowBytes;
    bytes += slotBytes;
    if (++samples < SAMPLES_PER_ROUND) return null;
    var round = new Round(repeats, misses, bytes);
    samples = 0;
    repeats = 0;
    misses = 0;
    bytes = 0;
    return round;
  }
}

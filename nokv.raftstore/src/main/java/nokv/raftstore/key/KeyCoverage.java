package nokv.raftstore.key;

import com.google.protobuf.ByteString;
import nokv.raftstore.proto.Region;

/**
 * Shows with one number per store whether the leaders of all regions have answered. A region counts as
 * {@code hash(end) - hash(start)}. The terms of neighbours cancel, so regions that cover every key exactly once add up
 * to {@link #ALL}; a gap or an overlap gives another sum. The hash is part of the protocol between stores.
 */
public final class KeyCoverage {
  /** The sum for the whole key space. */
  public static final long ALL = 0x9E3779B97F4A7C15L;

  private KeyCoverage() {}

  /** Returns the term of a region. Sums may overflow. */
  public static long of(Region region) {
    return (region.getEndKey().isEmpty() ? ALL : hash(region.getEndKey())) - hash(region.getStartKey());
  }

  /** Mixes after each byte: with a linear hash, a gap and an overlap of the same width would cancel. */
  private static long hash(ByteString key) {
    long hash = 0;
    for (int i = 0; i < key.size(); i++) {
      hash = (hash + Byte.toUnsignedInt(key.byteAt(i)) + 1) * ALL;
      hash = (hash ^ (hash >>> 32)) * ALL;
      hash ^= hash >>> 29;
    }
    return hash;
  }
}

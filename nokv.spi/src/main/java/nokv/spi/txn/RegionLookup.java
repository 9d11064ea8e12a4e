package nokv.spi.txn;

/**
 * A store that keeps its keys in regions, which commit and fail independently. A frontend uses it to choose the writes
 * that share a commit. Thread-safe.
 *
 * <p>Preview.
 */
@FunctionalInterface
public interface RegionLookup {
  /**
   * Returns the region of a key as far as this process knows it. Does not block. The answer may be out of date, so
   * nothing but speed may depend on it.
   *
   * @param key the key, of any column family
   * @return ID of the region; 0 = not known
   */
  long regionOf(byte[] key);
}

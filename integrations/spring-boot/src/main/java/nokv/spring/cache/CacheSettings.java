package nokv.spring.cache;

import java.time.Duration;
import java.util.Map;

/**
 * Settings of all caches of a {@link NoKVCacheManager}. Immutable.
 *
 * @param timeToLive time from the write of a value to its expiry; zero = never. Nothing else limits a cache's size
 * @param timesToLive exceptions from it, by name of the cache
 * @param nullValues true = null is cached; false = writing null removes the entry
 * @param version values that were written under another version count as absent
 */
public record CacheSettings(Duration timeToLive, Map<String, Duration> timesToLive, boolean nullValues,
    String version) {
  /**
   * Creates settings.
   *
   * @throws IllegalArgumentException if a time to live is negative
   */
  public CacheSettings {
    timesToLive = Map.copyOf(timesToLive);
    if (timeToLive.isNegative() || timesToLive.values().stream().anyMatch(Duration::isNegative)) {
      throw new IllegalArgumentException("a time to live is negative; use zero for values that never expire");
    }
  }
}

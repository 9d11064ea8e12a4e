package nokv.spring.cache;

import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Settings of all caches of a {@link NoKVCacheManager}. Immutable.
 *
 * @param timeToLive time from the write of a value to its expiry; zero = never
 * @param timesToLive exceptions from it, by name of the cache
 * @param nullValues true = null is cached; false = writing null removes the entry
 * @param version values that were written under another version count as absent
 * @param maxSize bytes of the keys and values of each cache, beyond which the oldest are evicted; 0 = no limit
 * @param maxSizes exceptions from it, by name of the cache
 * @param allowedClasses classes of values that are read also before this process has cached one, besides the JDK's
 *     values and collections: {@code com.shop.Price}, {@code com.shop.*}, or {@code com.shop.**} with subpackages
 */
public record CacheSettings(Duration timeToLive, Map<String, Duration> timesToLive, boolean nullValues,
    String version, long maxSize, Map<String, Long> maxSizes, List<String> allowedClasses) {
  /**
   * Creates settings.
   *
   * @throws IllegalArgumentException if a time to live or a size is negative, or a pattern of classes is invalid
   */
  public CacheSettings {
    timesToLive = Map.copyOf(timesToLive);
    maxSizes = Map.copyOf(maxSizes);
    allowedClasses = List.copyOf(allowedClasses);
    for (String pattern : allowedClasses) {
      if (pattern.matches("\\p{javaJavaIdentifierPart}[\\p{javaJavaIdentifierPart}.]*(\\*|\\.\\*\\*)?|\\*")) continue;
      throw new IllegalArgumentException("\"" + pattern + "\" is no pattern of allowed classes; expected one such as "
          + "com.shop.Price, com.shop.* or com.shop.**");
    }
    if (timeToLive.isNegative() || timesToLive.values().stream().anyMatch(Duration::isNegative)) {
      throw new IllegalArgumentException("a time to live is negative; use zero for values that never expire");
    }
    if (maxSize < 0 || maxSizes.values().stream().anyMatch(size -> size < 0)) {
      throw new IllegalArgumentException("a maximum size is negative; use 0 for a cache without a limit");
    }
  }

  /**
   * Creates settings without further allowed classes.
   *
   * @param timeToLive time from the write of a value to its expiry; zero = never
   * @param timesToLive exceptions from it, by name of the cache
   * @param nullValues true = null is cached; false = writing null removes the entry
   * @param version values that were written under another version count as absent
   * @param maxSize bytes of the keys and values of each cache, beyond which the oldest are evicted; 0 = no limit
   * @param maxSizes exceptions from it, by name of the cache
   */
  public CacheSettings(Duration timeToLive, Map<String, Duration> timesToLive, boolean nullValues, String version,
      long maxSize, Map<String, Long> maxSizes) {
    this(timeToLive, timesToLive, nullValues, version, maxSize, maxSizes, List.of());
  }

  /**
   * Creates settings for caches that only the time to live limits.
   *
   * @param timeToLive time from the write of a value to its expiry; zero = never
   * @param timesToLive exceptions from it, by name of the cache
   * @param nullValues true = null is cached; false = writing null removes the entry
   * @param version values that were written under another version count as absent
   */
  public CacheSettings(Duration timeToLive, Map<String, Duration> timesToLive, boolean nullValues, String version) {
    this(timeToLive, timesToLive, nullValues, version, 0, Map.of());
  }
}

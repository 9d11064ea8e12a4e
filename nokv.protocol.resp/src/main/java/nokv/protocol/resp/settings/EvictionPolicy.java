package nokv.protocol.resp.settings;

import java.util.Locale;

/**
 * The keys that are evicted beyond {@code maxmemory}: Redis's policies.
 *
 * @param order which keys come first
 * @param onlyExpiring true if only keys with an expiry are evicted
 */
public record EvictionPolicy(Order order, boolean onlyExpiring) {
  /** The criterion by which candidates are ranked. */
  public enum Order {
    /** No key is. */
    NONE,
    /** The longest time since the last access. */
    LRU,
    /** The fewest accesses. */
    LFU, RANDOM,
    /** The least time to live. */
    TTL
  }

  static final String[] NAMES = {"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random",
      "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"};

  /** Parses a value of {@code maxmemory-policy}, such as {@code allkeys-lru}. */
  static EvictionPolicy parse(String name) {
    if (name.equals("noeviction")) return new EvictionPolicy(Order.NONE, false);
    String order = name.substring(name.indexOf('-') + 1).toUpperCase(Locale.ROOT);
    return new EvictionPolicy(Order.valueOf(order), name.startsWith("volatile"));
  }
}

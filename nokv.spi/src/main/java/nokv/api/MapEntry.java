package nokv.api;

/**
 * One version of one key of a {@link NamedMap}. Preview.
 *
 * @param key the key
 * @param value the value
 * @param version commit timestamp, see {@link Timestamp}; each write of the key has a higher one
 * @param expiryMillis expiry time in milliseconds of the store's time, see {@link KvStore#now}; 0 = never
 * @param <K> the type of the key
 * @param <V> the type of the value
 */
public record MapEntry<K, V>(K key, V value, long version, long expiryMillis) {}

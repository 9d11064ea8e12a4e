package nokv.api;

import org.jspecify.annotations.Nullable;

/**
 * One committed write of one key of a map, see {@link NamedMap#decode}. Preview.
 *
 * @param key the key
 * @param value the new value; null if the key was deleted. The key need not have existed
 * @param expiryMillis expiry time in milliseconds of the store's time, see {@link KvStore#now}; 0 = never. No change
 *     follows when the entry expires
 * @param previous the value before; null if there was none, or without {@link ChangeOption#PREVIOUS_VALUES}
 * @param version commit timestamp, see {@link Timestamp}
 * @param transaction equal for all writes of one transaction or batch, and only for those
 * @param <K> the type of the key
 * @param <V> the type of the values
 */
public record MapChange<K, V>(K key, @Nullable V value, long expiryMillis, @Nullable V previous, long version,
    long transaction) {}

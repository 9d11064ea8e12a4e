package nokv.maps;

import java.time.Duration;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.NamedMap;
import nokv.api.WriteBatch;
import nokv.spi.txn.Limits;

/** A {@link NamedMap} in a batch. */
record MapWrites<K, V>(OpenMap<K, V> map, WriteBatch batch) implements NamedMap.Writes<K, V> {
  @Override
  public MapWrites<K, V> put(K key, V value) {
    return put(key, value, 0);
  }

  @Override
  public MapWrites<K, V> put(K key, V value, Duration ttl) {
    return put(key, value, Limits.expiry(map.store.now(), ttl));
  }

  private MapWrites<K, V> put(K key, V value, long expiryMillis) {
    map.checkExists();
    if (map.hasNewerFields()) {
      throw new InvalidArgumentException(map.family.name() + " has fields that this program's record lacks, and a "
          + "batch would erase them; put the entry through the map or a transaction");
    }
    batch.put(map.family, map.storedKey(key), map.encodeValue(value), expiryMillis);
    return this;
  }

  @Override
  public MapWrites<K, V> delete(K key) {
    map.checkExists();
    batch.delete(map.family, map.storedKey(key));
    return this;
  }

  @Override
  public MapWrites<K, V> deleteRange(KeyRange range) {
    map.checkExists();
    batch.deleteRange(map.family, map.storedRange(range));
    return this;
  }
}

package nokv.api;

import java.util.List;

/**
 * Implements named maps and the codecs of records. The module {@code nokv.maps} provides it; applications do not call
 * it. Preview.
 */
public interface MapProvider {
  /** Does {@link KvStore#map}, with the names by which the map remembers its codecs. */
  <K, V> NamedMap<K, V> open(KvStore store, String name, Codec<K> keys, String keysName, Codec<V> values,
      String valuesName);

  /** Does {@link KvStore#maps}. */
  List<MapInfo> list(KvStore store);

  /** Does {@link KvStore#dropMap}. */
  boolean drop(KvStore store, String name);

  /** Does {@link Codec#record}. */
  <T extends Record> Codec<T> codec(Class<T> type);
}

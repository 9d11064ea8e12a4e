package example;

import nokv.api.KvStore;
import nokv.api.NamedMap;

/**
 * A resource that refuses former holders of a lock. Any system can do so if it stores the highest token atomically with
 * each write, such as an SQL table with {@code UPDATE … WHERE token <= ?}.
 */
record FencedMap(KvStore store, NamedMap<String, String> values, NamedMap<String, Long> tokens) {
  /** Returns false if a later holder of the lock has written. */
  boolean put(long token, String key, String value) {
    return store.compute(transaction -> {
      Long highest = tokens.in(transaction).get(values.name());
      if (highest != null && highest > token) return false;
      // Written even if it is unchanged, so that this transaction conflicts with one of a later holder.
      tokens.in(transaction).put(values.name(), token);
      values.in(transaction).put(key, value);
      return true;
    });
  }
}

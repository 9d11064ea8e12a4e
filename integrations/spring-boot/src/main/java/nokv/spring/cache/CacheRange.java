package nokv.spring.cache;

import java.time.Duration;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.spi.txn.Limits;

/**
 * The part of a store that holds one cache.
 *
 * @param timeToLive zero = entries never expire
 */
record CacheRange(String name, KvStore store, Duration timeToLive) {
  KeyRange keys() {
    return KeyRange.prefix(CacheKeys.prefix(name));
  }

  /** Returns the expiry time of an entry that is written now. May block. */
  long expiry() {
    return timeToLive.isZero() ? 0 : Limits.expiry(store.now(), timeToLive);
  }
}

package example;

import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.stereotype.Service;

/** Computes quotes. Each has a new number, so a repeated number shows that it came from the cache. */
@Service
public class Quotes {
  private static final byte[] LAST_NUMBER = Codec.TEXT.encode("last-quote");

  private final KvStore store;

  public record Quote(long number, String article, long cents) {}

  Quotes(KvStore store) {
    this.store = store;
  }

  @Cacheable(cacheNames = "quotes", sync = true)
  public Quote quote(String article, int amount) {
    return new Quote(store.increment(ColumnFamily.DEFAULT, LAST_NUMBER, 1), article, 100L * article.length() * amount);
  }

  @CacheEvict(cacheNames = "quotes", allEntries = true)
  public void withdrawAll() {}
}

package nokv.spring.cache;

import java.util.LinkedHashMap;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns the keys of one cache into stored keys. A key that only its {@code equals} identifies gets a random token,
 * which this process remembers: as in Spring's own cache, its entry is found until the next restart. On a cluster such
 * a key is refused, because no other process could evict its entry. Thread-safe.
 */
final class KeyEncoder {
  private static final Logger LOG = LoggerFactory.getLogger(KeyEncoder.class);
  static final int MAX_TOKENS = 100_000;

  private final String cache;
  private final boolean embedded;
  private final AtomicBoolean warned = new AtomicBoolean();
  /** In the order of their last use. Guarded by itself. */
  private final LinkedHashMap<Object, UUID> tokens = new LinkedHashMap<>(16, 0.75f, true);

  KeyEncoder(String cache, boolean embedded) {
    this.cache = cache;
    this.embedded = embedded;
  }

  /** @throws IllegalArgumentException if the key is refused */
  byte[] forRead(Object key) {
    try {
      return CacheKeys.encode(cache, key);
    } catch (IllegalArgumentException e) {
      if (!embedded) throw e;
      warn(e, "Until then, the last " + MAX_TOKENS + " such keys are kept in memory");
      return CacheKeys.encodeToken(cache, token(key));
    }
  }

  /** Returns null if the key is refused. The method has run by then, and no read could find an entry of this key. */
  byte @Nullable [] forWrite(Object key) {
    try {
      return forRead(key);
    } catch (IllegalArgumentException e) {
      warn(e, "Until then, nothing is cached under such keys");
      return null;
    }
  }

  private UUID token(Object key) {
    synchronized (tokens) {
      UUID token = tokens.computeIfAbsent(key, absent -> UUID.randomUUID());
      if (tokens.size() > MAX_TOKENS) tokens.pollFirstEntry();
      return token;
    }
  }

  private void warn(IllegalArgumentException reason, String consequence) {
    if (!warned.getAndSet(true)) LOG.warn("{}. {}", reason.getMessage(), consequence);
  }
}

package nokv.spring.cache;

import java.lang.ref.SoftReference;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns the keys of one cache into stored keys. A key that only its {@code equals} identifies gets a random token,
 * which this process remembers. A token is never given again, so forgetting it only loses the entry. On a cluster such
 * a key is refused, because no other process could evict its entry. Thread-safe.
 */
final class KeyEncoder {
  private static final Logger LOG = LoggerFactory.getLogger(KeyEncoder.class);
  static final int MAX_TOKENS = 100_000;
  /** A loader gets its token before it runs, so its entry expires later. */
  private static final Duration LOAD_TIME = Duration.ofMinutes(1);
  /** No entry has this token. */
  private static final Token NONE = new Token(new UUID(0, 0), 0);

  private final String cache;
  private final Duration timeToLive;
  private final boolean embedded;
  private final LongSupplier nanos;
  private final AtomicBoolean warned = new AtomicBoolean();
  /** In the order of their last writes. Guarded by this. */
  private final LinkedHashMap<SoftKey, Token> tokens = new LinkedHashMap<>();

  private record Token(UUID id, long writtenNanos) {}

  /** The size of a key is unknown, so the garbage collector bounds their bytes. */
  private static final class SoftKey extends SoftReference<Object> {
    private final int hash;

    SoftKey(Object key) {
      super(key);
      hash = key.hashCode();
    }

    @Override
    public boolean equals(@Nullable Object other) {
      return this == other || (other instanceof SoftKey that && get() instanceof Object key
          && that.get() instanceof Object otherKey && key.equals(otherKey));
    }

    @Override
    public int hashCode() {
      return hash;
    }
  }

  /** @param timeToLive zero = entries never expire */
  KeyEncoder(String cache, Duration timeToLive, boolean embedded, LongSupplier nanos) {
    this.cache = cache;
    this.timeToLive = timeToLive;
    this.embedded = embedded;
    this.nanos = nanos;
  }

  /** @throws IllegalArgumentException if the key is refused */
  byte[] forRead(Object key) {
    return encode(key, soft -> tokens.getOrDefault(soft, NONE));
  }

  /** For a read that writes after a miss. Throws like {@link #forRead}. */
  byte[] forLoad(Object key) {
    return encode(key, this::renew);
  }

  /** Returns null if the key is refused. The method has run by then, and no read could find an entry of this key. */
  byte @Nullable [] forPut(Object key) {
    return encodeOrWarn(key, this::renew);
  }

  /** Like {@link #forPut}, but forgets the key. */
  byte @Nullable [] forEvict(Object key) {
    return encodeOrWarn(key, soft -> tokens.remove(soft) instanceof Token removed ? removed : NONE);
  }

  synchronized void clear() {
    tokens.clear();
  }

  private byte @Nullable [] encodeOrWarn(Object key, Function<SoftKey, Token> token) {
    try {
      return encode(key, token);
    } catch (IllegalArgumentException e) {
      warn(e, "Until then, nothing is cached under such keys");
      return null;
    }
  }

  private byte[] encode(Object key, Function<SoftKey, Token> token) {
    try {
      return CacheKeys.encode(cache, key);
    } catch (IllegalArgumentException e) {
      if (!embedded) throw e;
      warn(e, "Until then, up to " + MAX_TOKENS + " such keys are kept in memory");
    }
    var soft = new SoftKey(key);
    synchronized (this) {
      while (!tokens.isEmpty() && hasExpired(tokens.firstEntry().getValue())) tokens.pollFirstEntry();
      return CacheKeys.encodeToken(cache, token.apply(soft).id());
    }
  }

  private boolean hasExpired(Token token) {
    return !timeToLive.isZero()
        && Duration.ofNanos(nanos.getAsLong() - token.writtenNanos()).minus(LOAD_TIME).compareTo(timeToLive) > 0;
  }

  private Token renew(SoftKey key) {
    Token known = tokens.get(key);
    var token = new Token(known == null ? UUID.randomUUID() : known.id(), nanos.getAsLong());
    tokens.putLast(key, token);
    if (tokens.size() > MAX_TOKENS) tokens.pollFirstEntry();
    return token;
  }

  private void warn(IllegalArgumentException reason, String consequence) {
    if (!warned.getAndSet(true)) LOG.warn("{}. {}", reason.getMessage(), consequence);
  }
}

package example;

import java.time.Duration;
import java.util.Optional;
import java.util.UUID;
import nokv.api.MapEntry;
import nokv.api.NamedMap;
import nokv.api.OutcomeUnknownException;

/**
 * A lock that frees itself when its holder stops renewing it. A holder can pause for longer than its lease without
 * noticing, so the lock alone protects nothing: pass the token to each write, as {@link FencedMap} expects.
 */
record LeaseLock(NamedMap<String, String> locks, String name, Duration ttl) {
  /**
   * @param owner a text that no other lease has
   * @param token the fencing token: every later lease of the lock has a higher one
   */
  record Lease(String owner, long token) {}

  /** Takes the lock if it is free. If this throws, the lock may be taken until the lease ends. */
  Optional<Lease> tryAcquire() {
    String owner = UUID.randomUUID().toString();
    try {
      if (locks.putIfAbsent(name, owner, ttl) != null) return Optional.empty();
    } catch (OutcomeUnknownException _) {
      // The entry shows whether the write has taken effect.
    }
    MapEntry<String, String> entry = locks.getEntry(name);
    boolean acquired = entry != null && entry.value().equals(owner);
    return acquired ? Optional.of(new Lease(owner, entry.version())) : Optional.empty();
  }

  /** Returns false if the lease has ended. If this throws, call it again: renewing twice does no harm. */
  boolean renew(Lease lease) {
    return locks.compareAndSet(name, lease.owner(), lease.owner(), ttl);
  }

  /** Frees the lock, unless it has another holder by now. */
  void release(Lease lease) {
    locks.compareAndSet(name, lease.owner(), null);
  }
}

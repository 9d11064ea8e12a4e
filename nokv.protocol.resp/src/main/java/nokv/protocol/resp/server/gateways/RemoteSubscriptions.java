package nokv.protocol.resp.server.gateways;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.server.connection.SubscriptionKind;
import nokv.protocol.resp.settings.KeyspaceEventFlags;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.Glob;
import org.jspecify.annotations.Nullable;

/**
 * The subscriptions of the clients of another gateway, to channels and to writes of keys. The link updates them; all
 * threads that write or publish read them.
 *
 * <p>Keys are stored as bits by hash, which take 32 KiB for any number of keys. A collision costs a needless message.
 */
final class RemoteSubscriptions {
  static final int KEY_HASHES = 1 << 18;

  private final List<Map<ByteString, Integer>> subscriptions = List.of(
      new ConcurrentHashMap<>(), new ConcurrentHashMap<>(), new ConcurrentHashMap<>());
  private final Set<ByteString> prefixes = ConcurrentHashMap.newKeySet();
  private volatile @Nullable AtomicLongArray keyHashes;
  private volatile int keyspaceEvents;
  private volatile boolean replicas;

  static int hash(byte[] key) {
    int hash = Arrays.hashCode(key) * 0x9E3779B9;
    return hash >>> Integer.SIZE - Integer.numberOfTrailingZeros(KEY_HASHES);
  }

  // Updates, by the link

  /** @param count number of subscriptions; 0 = removes the name */
  void setSubscriptions(SubscriptionKind kind, ByteString name, int count) {
    if (count == 0) counts(kind).remove(name);
    else counts(kind).put(name, count);
  }

  void setPrefix(ByteString prefix, boolean exists) {
    if (exists) prefixes.add(prefix);
    else prefixes.remove(prefix);
  }

  void setKeyHash(int hash, boolean exists) {
    AtomicLongArray hashes = keyHashes;
    if (hashes == null) {
      hashes = new AtomicLongArray(KEY_HASHES / Long.SIZE);
      keyHashes = hashes;
    }
    long bit = 1L << hash;
    hashes.accumulateAndGet(hash / Long.SIZE, bit, exists ? (all, one) -> all | one : (all, one) -> all & ~one);
  }

  void setKeyspaceEvents(int flags) {
    keyspaceEvents = flags;
  }

  void setReplicas(boolean exist) {
    replicas = exist;
  }

  // Queries, thread-safe

  boolean hasReplicas() {
    return replicas;
  }

  int keyspaceEvents() {
    return keyspaceEvents;
  }

  /** Returns true if a client has subscribed to this change. */
  boolean includes(ChangeSet.Change change) {
    AtomicLongArray hashes = keyHashes;
    if (hashes != null) {
      int hash = hash(change.key());
      if ((hashes.get(hash / Long.SIZE) & 1L << hash) != 0) return true;
    }
    if ((change.expiryMillis() | change.fieldExpiryMillis()) != 0 && includesExpiries()) return true;
    for (ByteString prefix : prefixes) {
      byte[] start = prefix.bytes();
      byte[] key = change.key();
      if (key.length >= start.length && Arrays.equals(key, 0, start.length, start, 0, start.length)) return true;
    }
    return false;
  }

  /** Returns true if a client has subscribed to any key. */
  boolean includesKeys() {
    return keyHashes != null || !prefixes.isEmpty() || includesExpiries();
  }

  private boolean includesExpiries() {
    return (keyspaceEvents & KeyspaceEventFlags.OF_EXPIRIES) != 0;
  }

  /** Returns the number of subscriptions that match a channel. */
  int receivers(boolean shard, byte[] channel) {
    Map<ByteString, Integer> exact = counts(shard ? SubscriptionKind.SHARD : SubscriptionKind.CHANNEL);
    int receivers = exact.isEmpty() ? 0 : exact.getOrDefault(new ByteString(channel), 0);
    if (shard) return receivers;
    for (var each : counts(SubscriptionKind.PATTERN).entrySet()) {
      if (new Glob(each.getKey().bytes()).matches(channel)) receivers += each.getValue();
    }
    return receivers;
  }

  /** Returns the number of subscriptions by name. */
  Map<ByteString, Integer> counts(SubscriptionKind kind) {
    return subscriptions.get(kind.ordinal());
  }
}

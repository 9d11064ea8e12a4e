package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.Entry;
import nokv.api.KvStore;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/**
 * Reads keys at one version. Announced keys are fetched together, with one request per region. Their results are kept
 * until other keys are announced, and all results as far as there is room for them, so that a key is
 * read once. Thread-safe.
 */
final class PrefetchedReads {
  private static final int OVERHEAD_BYTES = 128;

  private final ClusterReader reads;
  private final ReadAhead singleReads;
  private final long version;
  private final long maxBytes;
  private volatile Map<FamilyKey, Supplier<CompletionStage<@Nullable Entry>>> prefetched = Map.of();
  /** Empty = the key does not exist. */
  private final Map<FamilyKey, Optional<Entry>> results = new HashMap<>();
  private long resultBytes;

  /** @param maxBytes room for results beyond the last announcement; 0 = none are kept */
  PrefetchedReads(ClusterReader reads, long version, long maxBytes) {
    this.maxBytes = maxBytes;
    this.reads = reads;
    this.version = version;
    singleReads = new ReadAhead(reads, version);
  }

  /** Returns true if all keys were in the last announcement. */
  boolean wereAnnounced(int family, List<byte[]> keys) {
    var announced = prefetched;
    for (byte[] key : keys) if (!announced.containsKey(new FamilyKey(family, key))) return false;
    return true;
  }

  /** Fetches keys in advance. Invalid keys are ignored here; reading them reports the error. */
  void prefetch(int family, List<byte[]> keys) {
    if (reads.prefetchHere(family, keys)) return;
    var coming = new HashMap<FamilyKey, Supplier<CompletionStage<@Nullable Entry>>>();
    var unread = new ArrayList<FamilyKey>();
    var all = new CompletableFuture<List<@Nullable Entry>>();
    for (byte[] given : keys) {
      var key = new FamilyKey(family, given.clone());
      if (given.length > KvStore.MAX_KEY_BYTES || coming.containsKey(key)) continue;
      if (result(key) instanceof Optional<Entry> known) {
        coming.put(key, () -> CompletableFuture.completedFuture(copy(known.orElse(null))));
        continue;
      }
      int at = unread.size();
      unread.add(key);
      coming.put(key, () -> all.thenApply(entries -> copy(entries.get(at))));
    }
    prefetched = coming;
    reads.prefetch(family, unread.stream().map(FamilyKey::key).toList(), version).whenComplete((entries, failure) -> {
      for (int i = 0; failure == null && maxBytes > 0 && i < unread.size(); i++) keep(unread.get(i), entries.get(i));
      if (failure == null) all.complete(entries);
      else all.completeExceptionally(failure);
    });
  }

  CompletionStage<@Nullable Entry> get(int family, byte[] given) {
    var key = new FamilyKey(family, given.clone());
    Entry here = reads.getHere(family, key.key(), version);
    if (ClusterReader.isKnown(here)) return CompletableFuture.completedFuture(here);
    if (result(key) instanceof Optional<Entry> known)
      return CompletableFuture.completedFuture(copy(known.orElse(null)));
    var coming = prefetched.get(key);
    // The combined request fails if one region is unavailable; a separate read of this key may still succeed.
    return coming == null
        ? read(key)
        : coming.get().exceptionallyCompose(RequestDeadline.inherit(failure -> read(key)));
  }

  private CompletionStage<@Nullable Entry> read(FamilyKey key) {
    return singleReads.get(key).thenApply(entry -> keep(key, entry) ? copy(entry) : entry);
  }

  /** The caller may change the arrays of what it reads. */
  static @Nullable Entry copy(@Nullable Entry entry) {
    return entry == null
        ? null
        : new Entry(entry.key().clone(), entry.value().clone(), entry.version(), entry.expiryMillis());
  }

  private synchronized @Nullable Optional<Entry> result(FamilyKey key) {
    return results.get(key);
  }

  /** Returns false if the entry is too large to be kept. */
  private synchronized boolean keep(FamilyKey key, @Nullable Entry entry) {
    long bytes = OVERHEAD_BYTES + key.key().length + (entry == null ? 0L : entry.value().length);
    if (bytes > maxBytes / 4) return false;
    if (resultBytes + bytes > maxBytes) {
      results.clear();
      resultBytes = 0;
    }
    if (results.put(key, Optional.ofNullable(entry)) == null) resultBytes += bytes;
    return true;
  }
}

package nokv.api;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Writes entries in batches. One batch at a time is in progress, so they take effect in order. */
final class BulkLoad {
  private static final long BATCH_BYTES = 1 << 20;
  /** Memory of an entry besides its key and value. */
  private static final long ENTRY_BYTES = 64;

  private BulkLoad() {}

  static <K, V> long run(KvStore store, ColumnFamily family,
      Iterable<? extends Map.Entry<K, V>> entries, Codec<K> keys, Codec<V> values) {
    CompletableFuture<Long> writing = CompletableFuture.completedFuture(0L);
    var batch = new WriteBatch();
    long count = 0;
    try {
      for (var entry : entries) {
        // A source may use its arrays again.
        byte[] key = keys.encode(entry.getKey()).clone();
        byte[] value = values.encode(entry.getValue()).clone();
        // Checked first: a large entry needs a batch of its own, to which the limit for transactions does not apply.
        if (batch.byteSize() + batch.size() * ENTRY_BYTES + key.length + value.length > BATCH_BYTES) {
          await(writing);
          writing = store.writeAsync(batch).toCompletableFuture();
          batch = new WriteBatch();
        }
        batch.put(family, key, value);
        count++;
      }
    } finally {
      await(writing); // also if the source fails: nothing is written after the call has returned
    }
    store.write(batch);
    return count;
  }

  private static void await(CompletableFuture<Long> writing) {
    try {
      writing.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }
}

package nokv.api;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Writes entries in batches. One batch at a time is in progress, so they take effect in order. */
final class BulkLoad {
  private static final long BATCH_BYTES = 1 << 20;
  /** Memory of an entry besides its key and value. */
  private static final long ENTRY_BYTES = 64;
  /** With their pauses, these take about a minute. */
  private static final int MAX_ATTEMPTS = 2000;

  private final KvStore store;
  private WriteBatch sent = new WriteBatch();
  private CompletableFuture<Long> writing = CompletableFuture.completedFuture(0L);

  private BulkLoad(KvStore store) {
    this.store = store;
  }

  static long run(KvStore store, ColumnFamily family, Iterable<? extends Map.Entry<byte[], byte[]>> entries) {
    var load = new BulkLoad(store);
    var batch = new WriteBatch();
    long count = 0;
    try {
      for (var entry : entries) {
        // A source may use its arrays again.
        byte[] key = entry.getKey().clone();
        byte[] value = entry.getValue().clone();
        // Checked first: a large entry needs a batch of its own, to which the limit for transactions does not apply.
        if (batch.byteSize() + batch.size() * ENTRY_BYTES + key.length + value.length > BATCH_BYTES) {
          load.send(batch);
          batch = new WriteBatch();
        }
        batch.put(family, key, value);
        count++;
      }
      load.send(batch);
      load.awaitSent();
      return count;
    } finally {
      // If the source has failed, nothing is written after the call has returned.
      load.writing.exceptionally(error -> 0L).join();
    }
  }

  private void send(WriteBatch batch) {
    awaitSent();
    sent = batch;
    writing = store.writeAsync(batch).toCompletableFuture();
  }

  /** Repeats a batch for which the store had no room, because the caller cannot repeat a part of its source. */
  private void awaitSent() {
    for (int attempt = 1;; attempt++) {
      try {
        writing.join();
        return;
      } catch (CompletionException e) {
        if (!(e.getCause() instanceof BusyException) || attempt == MAX_ATTEMPTS
            || !NoKV.Internals.pause(store, attempt)) {
          throw e.getCause() instanceof RuntimeException cause ? NoKV.Internals.withCaller(cause) : e;
        }
        writing = store.writeAsync(sent).toCompletableFuture();
      }
    }
  }
}

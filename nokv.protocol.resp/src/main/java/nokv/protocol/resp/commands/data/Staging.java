package nokv.protocol.resp.commands.data;

import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import nokv.api.KvStore;
import nokv.api.TransactionTooLargeException;
import nokv.api.WriteBatch;
import org.jspecify.annotations.Nullable;

/**
 * Writes elements ahead of the commit that refers to them, under a version that no metadata record has. A
 * {@link StepsRecord} keeps {@link OrphanCollector} away from them meanwhile. Not thread-safe.
 */
final class Staging {
  /** Other writers may wait for one batch. */
  static final int BATCH_RECORDS = 2048;
  private static final int BATCH_BYTES = 128 << 10;
  private static final long RENEWAL_MILLIS = Duration.ofMinutes(10).toMillis();

  /** What the next {@link #flush} writes. */
  private final WriteBatch batch = new WriteBatch();
  /** The kinds of all records so far. */
  final BitSet kinds = new BitSet();
  /** The version of the elements, then those of other records to keep. */
  final long[] versions;
  private final KvStore store;
  private long renewedMillis;

  Staging(KvStore store, long... versions) {
    this.store = store;
    this.versions = versions;
  }

  /** Returns true if an element version is no timestamp, but was chosen for staged elements. */
  static boolean isRandom(long elementVersion) {
    return elementVersion < StagedElements.VERSION_LIMIT || elementVersion >= CollectionVersion.FIRST_STAGED;
  }

  /** @param value null = delete the record */
  void add(byte[] key, byte @Nullable [] value, long expiryMillis) {
    kinds.set(RedisKey.kind(key, RedisKey.terminator(key)));
    if (value == null) batch.delete(Keyspace.REDIS, key);
    else batch.put(Keyspace.REDIS, key, value, expiryMillis);
  }

  /** Like {@link #add}, and flushes when a batch is full. */
  void write(byte[] key, byte @Nullable [] value, long expiryMillis) {
    if (value != null && batch.byteSize() + value.length > BATCH_BYTES) flush();
    add(key, value, expiryMillis);
    if (batch.size() >= BATCH_RECORDS || batch.byteSize() >= BATCH_BYTES) flush();
  }

  /** Writes staged records, after the {@link StepsRecord} that keeps them. */
  void flush() {
    if (batch.isEmpty()) return;
    long now = store.now();
    if (renewedMillis == 0 || now - renewedMillis > RENEWAL_MILLIS) {
      write(Arrays.stream(versions).mapToObj(each -> StepsRecord.of(each, false, now)).toList());
      renewedMillis = now;
    }
    write(batch.writes());
    batch.clear();
  }

  /** Writes in as many batches as the store needs. */
  private void write(List<? extends WriteBatch.Write> writes) {
    var part = new WriteBatch();
    for (WriteBatch.Write each : writes) {
      if (each instanceof WriteBatch.Put put) part.put(put.family(), put.key(), put.value(), put.expiryMillis());
      else part.delete(each.family(), ((WriteBatch.Delete) each).key());
    }
    try {
      store.write(part);
    } catch (TransactionTooLargeException e) {
      if (writes.size() == 1) throw e;
      write(writes.subList(0, writes.size() / 2));
      write(writes.subList(writes.size() / 2, writes.size()));
    }
  }
}

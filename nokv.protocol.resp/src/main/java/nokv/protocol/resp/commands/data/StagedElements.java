package nokv.protocol.resp.commands.data;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.BitSet;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.WriteBatch;

/**
 * Elements for a key that are written ahead of the command's transaction, under a version of their own. See
 * {@link StagedCopy} for how they are protected.
 */
abstract class StagedElements implements Preparation {
  /** After so many preparations in vain, the transaction does the work itself. */
  static final int MAX_ATTEMPTS = 3;
  static final long VERSION_LIMIT = 1L << 48;
  private static final long RENEWAL_MILLIS = Duration.ofMinutes(10).toMillis();

  final KvStore store;
  /** The key of the metadata record. */
  final byte[] to;
  final long version;
  final int attempt;
  final BitSet stagedKinds = new BitSet();
  /** True if a transaction has referred to the elements. It may have been committed. */
  boolean referred;
  private long renewedMillis;

  StagedElements(KvStore store, byte[] to, long random, int attempt) {
    this.store = store;
    this.to = to;
    this.version = 2 + Math.floorMod(random, VERSION_LIMIT - 2);
    this.attempt = attempt;
  }

  final byte[] prefix(byte kind, long elementVersion) {
    return ByteBuffer.allocate(to.length + Long.BYTES).put(to).putLong(elementVersion).put(to.length - 1, kind).array();
  }

  final byte[] guard() {
    return prefix(RedisCollection.HASH_FIELD, version - 1);
  }

  /** Writes staged records, after the {@link StepsRecord} that keeps them. */
  final void write(WriteBatch batch) {
    long now = store.now();
    if (renewedMillis == 0 || now - renewedMillis > RENEWAL_MILLIS) {
      var records = new WriteBatch();
      for (long each = version - 1; each <= version; each++) {
        WriteBatch.Put record = StepsRecord.of(each, false, now);
        records.put(record.family(), record.key(), record.value(), record.expiryMillis());
      }
      store.write(records);
      renewedMillis = now;
    }
    store.write(batch);
  }

  /** Returns false if a flush may have deleted staged elements. */
  final boolean isGuarded(Keyspace keys) {
    return keys.view.reader.get(Keyspace.REDIS, guard()) != null;
  }

  /** Records in the current transaction that a key refers to the elements. */
  final void markPublished(Keyspace keys) {
    WriteBatch.Put published = StepsRecord.of(version, true, keys.view.now());
    keys.view.write(published.family(), published.key(), published.value(), published.expiryMillis());
    for (long each = version - 1; each <= version; each++) {
      keys.view.write(published.family(), StepsRecord.of(each, false, 0).key(), null, 0);
    }
  }

  @Override
  public void close() {
    if (referred || stagedKinds.isEmpty()) return;
    var deletions = new WriteBatch().deleteRange(Keyspace.REDIS, KeyRange.prefix(guard()));
    stagedKinds.stream()
        .forEach(kind -> deletions.deleteRange(Keyspace.REDIS, KeyRange.prefix(prefix((byte) kind, version))));
    // After a failure, `OrphanCollector` deletes them.
    store.writeAsync(deletions);
  }
}

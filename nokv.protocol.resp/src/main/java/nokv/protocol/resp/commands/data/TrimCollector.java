package nokv.protocol.resp.commands.data;

import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import nokv.api.BusyException;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Transaction;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import nokv.spi.txn.Footprint;
import org.jspecify.annotations.Nullable;

/*
 * How trimmed elements are deleted
 *
 * A command that removes many elements at the end of a list or stream only moves a bound in the metadata record. The
 * records beyond it are deleted here. A range delete would be wrong, because a list grows into these positions again.
 * So each step is a transaction that reads the bounds and deletes records outside them. A command that uses one of
 * these positions meanwhile writes its record, so one of the two fails with a conflict. The metadata record is not
 * written: WATCH and the changes of keys notice nothing.
 *
 * The passes of `OrphanCollector` find what a crash, a failure or a full queue has left.
 */
/** Deletes the records beyond the ends of lists and streams. Thread-safe. */
final class TrimCollector implements AutoCloseable {
  private static final int MAX_QUEUED = 256;
  /** A step writes this much, with {@link HeapGuard#RECORD_BYTES} for each record, or what a transaction holds. */
  private static final long STEP_BYTES = 256 << 10;
  private static final Duration STEP_INTERVAL = Duration.ofMillis(1);

  private final KvStore store;
  private final Clock clock;
  private final PeriodicTask task;
  private final BlockingQueue<KeyRange> queue = new LinkedBlockingQueue<>(MAX_QUEUED);
  /** What is left of the range in progress. Used by one step at a time. */
  private @Nullable KeyRange rest;

  TrimCollector(KvStore store, Environment environment) {
    this.store = store;
    this.clock = environment.clock();
    this.task = PeriodicTask.onDemand(environment, "trimmed elements", STEP_INTERVAL, this::step);
  }

  /** @param records of one key, kind and element version */
  void add(KeyRange records) {
    if (queue.offer(records)) task.wake();
  }

  /** Returns the records of an element's kind that belong to the collection of a metadata record. */
  KeyRange untrimmed(Entry metadata, byte[] elementKey) {
    var keys = new Keyspace(store, clock);
    keys.database(RedisKey.db(elementKey));
    RedisCollection collection = RedisCollection.read(keys, RedisKey.userKey(elementKey), metadata);
    byte kind = RedisKey.kind(elementKey, RedisKey.terminator(elementKey));
    return collection.encode(kind, collection.untrimmed(kind));
  }

  private boolean step() {
    KeyRange range = rest != null ? rest : queue.poll();
    rest = null;
    if (range == null) return false;
    KeyRange next = null;
    try (Transaction transaction = store.begin()) {
      next = deleteSome(transaction, range);
      transaction.commit();
    } catch (ConflictException | BusyException e) {
      // the list grows into these positions
    }
    rest = next;
    return true;
  }

  /** Returns the rest of the range; null = none. */
  private @Nullable KeyRange deleteSome(Transaction transaction, KeyRange range) {
    var collection = CollectionVersion.of(range.start());
    Entry metadata = transaction.getEntry(Keyspace.REDIS, collection.metadataKey().bytes());
    if (metadata == null || !collection.equals(CollectionVersion.describedBy(metadata.key(), metadata.value()))) {
      return null; // they are orphans now
    }
    KeyRange kept = untrimmed(metadata, range.start());
    long left = Math.min(STEP_BYTES,
        transaction.unwrap(Footprint.class).map(Footprint::maxBytes).orElse(STEP_BYTES) / 2);
    try (Cursor cursor = transaction.scan(Keyspace.REDIS, range, Direction.FORWARD)) {
      while (cursor.next()) {
        byte[] key = cursor.key();
        if (!kept.contains(key)) transaction.delete(Keyspace.REDIS, key);
        left -= HeapGuard.RECORD_BYTES + key.length;
        if (left <= 0) return range.after(key);
      }
    }
    return null;
  }

  @Override
  public void close() {
    task.close();
  }
}

package nokv.protocol.resp.commands.data;

import com.codahale.metrics.Counter;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import nokv.spi.txn.RegionLookup;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How elements that no key refers to are deleted
 *
 * A collection ends with its metadata record: it expires, is overwritten by SET, or is deleted. Its elements have the
 * collection's element version in their keys, so they become invisible, but still take space. This job iterates over
 * all keys, a bounded number of steps at a time, and deletes the elements whose version differs from that in the
 * metadata record beside them, with one range delete for each kind of element. It needs one step per key and one seek
 * per kind of element of a key, not one per element. It reads the metadata record only of a key that has elements.
 *
 * Why this never deletes live elements: an element version is never used again, so elements without a reference stay
 * without one, with one exception. A transaction that began before the key expired may still commit a new metadata
 * record with the old element version. So if the key has no record, the job first commits a deletion of it; such a
 * transaction then fails with a conflict, or the deletion does. Elements whose version is not below that of the
 * metadata record itself are kept: a metadata record that refers to them may follow, see `StringSplitter`. All others
 * were written before it. Staged elements are kept as long as their `StepsRecord` exists.
 *
 * The same pass removes what expired fields leave in hashes that are no longer written, see `FieldExpiries`. Each step
 * also releases the history of consumer groups that do not exist any longer, see `GroupHistory`.
 * Records beyond the ends of a list or stream go to `TrimCollector`.
 */
public final class OrphanCollector implements CommitListener {
  private static final Logger LOG = LoggerFactory.getLogger(OrphanCollector.class);
  private static final int MAX_STEPS = 1000;
  private static final Duration STEP_INTERVAL = Duration.ofSeconds(1);
  private static final Duration PASS_INTERVAL = Duration.ofMinutes(1);
  /** The last step of a pass can cross thousands of empty regions. The pause after it is so many times as long. */
  private static final int PAUSE_FACTOR = 500;
  private static final Duration MAX_PASS_INTERVAL = Duration.ofMinutes(10);

  /**
   * Elements of one kind and version without a reference.
   *
   * @param absent true if the key has no metadata record
   */
  private record OrphanedElements(byte[] metadataKey, boolean absent, long version, KeyRange elements) {}

  /** Learns which expired fields of a hash can no longer be found by their expiry. */
  @FunctionalInterface
  public interface FieldListener {
    void onFieldsRemoved(int database, byte[] key, List<byte[]> fields);
  }

  private final KvStore store;
  private final Environment environment;
  private final Counter reclaimed;
  private final Counter deleted;
  private final FieldListener listener;
  private final PeriodicTask task;
  private final TrimCollector trimmed;
  /** Key at which the next step starts; empty = at the beginning. Used by one task at a time. */
  private byte[] position = {};
  private volatile BooleanSupplier responsible = () -> true;
  private volatile boolean closed;

  /**
   * @param reclaimed counts the collections whose elements a pass has found
   * @param deleted counts the collections whose elements are deleted directly after the commit
   */
  public OrphanCollector(KvStore store, Environment environment, Counter reclaimed, Counter deleted,
      FieldListener listener) {
    this.store = store;
    this.environment = environment;
    this.reclaimed = reclaimed;
    this.deleted = deleted;
    this.listener = listener;
    this.trimmed = new TrimCollector(store, environment);
    // The regions of a cluster that starts have no leaders yet, and a pass would elect them one by one.
    Duration first = store.unwrap(RegionLookup.class).isPresent() ? PASS_INTERVAL : STEP_INTERVAL;
    this.task = PeriodicTask.paced(environment, "orphans", first, this::run);
  }

  /**
   * Starts the passes.
   *
   * @param isResponsible returns false while another gateway runs them for the whole cluster
   */
  public void start(BooleanSupplier isResponsible) {
    responsible = isResponsible;
    task.wake();
  }

  /**
   * Deletes the elements of the collections that a commit has deleted. They are not visible, so a failure changes no
   * reply.
   */
  @Override
  public void onCommitted(ChangeSet changes) {
    if (!changes.trimmed().isEmpty()) changes.trimmed().forEach(trimmed::add);
    if (changes.orphanedCollections() == 0) return;
    deleted.inc(changes.orphanedCollections());
    store.writeAsync(changes.orphanDeletions()).whenComplete((version, failure) -> {
      if (failure != null) {
        LOG.warn("cannot delete the elements of deleted collections now; a later pass deletes them: {}",
            failure.getMessage());
      }
    });
  }

  public synchronized void close() {
    closed = true;
    task.close();
    trimmed.close();
  }

  private Duration run() {
    boolean more = false;
    long began = environment.clock().nanos();
    try {
      more = responsible.getAsBoolean() && step();
    } catch (NoKVException e) {
      if (!closed) {
        LOG.warn("deleting the elements of expired and overwritten collections failed, will retry: {}", e.getMessage());
      }
    }
    long pause = PAUSE_FACTOR * (environment.clock().nanos() - began);
    return more
        ? STEP_INTERVAL
        : Duration.ofNanos(Math.clamp(pause, PASS_INTERVAL.toNanos(), MAX_PASS_INTERVAL.toNanos()));
  }

  /**
   * Runs one bounded part of the pass over all keys.
   *
   * @return false if the pass is complete; the next step starts a new one
   */
  public synchronized boolean step() {
    var garbage = new ArrayList<OrphanedElements>();
    var expired = new ArrayList<byte[]>();
    position = findOrphans(garbage, expired);
    for (byte[] metadataKey : expired) removeExpiredFields(metadataKey);
    var deletions = new WriteBatch();
    Set<Long> staged = garbage.isEmpty() ? Set.of() : StepsRecord.elementVersions(store);
    for (OrphanedElements each : garbage) {
      if (staged.contains(each.version)) continue;
      if (!each.absent || commitAbsence(each.metadataKey)) deletions.deleteRange(ColumnFamily.REDIS, each.elements);
    }
    if (!deletions.isEmpty()) store.write(deletions);
    reclaimed.inc(deletions.size());
    var keys = new Keyspace(store, environment.clock());
    for (StoredType type : StoredType.all()) type.releaseUnused(keys);
    return position.length > 0;
  }

  /** @param expired receives the keys of hashes with expired fields */
  private byte[] findOrphans(List<OrphanedElements> garbage, List<byte[]> expired) {
    long now = store.now();
    byte[] owner = {};
    boolean absent = true;
    Entry metadata = null;
    try (Snapshot snapshot = store.snapshot();
        Cursor cursor = snapshot.scan(ColumnFamily.REDIS, KeyRange.from(position), Direction.FORWARD)) {
      for (int steps = 0; cursor.next(); steps++) {
        byte[] encoded = cursor.key();
        int terminator = RedisKey.terminator(encoded);
        byte[] metadataKey = RedisKey.metadataKey(encoded, terminator);
        boolean another = !Arrays.equals(metadataKey, owner);
        // stop between keys only, because the decision needs a key's metadata record
        if (steps >= MAX_STEPS && another) return metadataKey;
        if (another) {
          owner = metadataKey;
          absent = true;
          metadata = null;
        }
        if (RedisKey.kind(encoded, terminator) == RedisKey.KIND_METADATA) {
          absent = false;
          continue;
        }
        // Only now, because the record of a plain string is its value, and may take a read of the value log.
        if (!absent && metadata == null) {
          metadata = snapshot.getEntry(ColumnFamily.REDIS, metadataKey);
          if (metadata == null) return metadataKey; // erased meanwhile
          if (isDue(metadata.value(), now)) expired.add(metadataKey);
        }
        // all elements of one kind and version share this prefix: decide once, then skip them
        KeyRange siblings = KeyRange.prefix(Arrays.copyOf(encoded, metadataKey.length + Long.BYTES));
        long version = ByteBuffer.wrap(encoded).getLong(metadataKey.length);
        byte[] end = siblings.end();
        if (metadata != null && version == liveVersion(metadata.value())) {
          end = skipLive(metadata, encoded, siblings);
        } else if (metadata == null || version < metadata.version() || Staging.isRandom(version)) {
          garbage.add(new OrphanedElements(metadataKey, absent, version, siblings));
        }
        if (end != null) cursor.seek(end);
      }
    }
    return new byte[0];
  }

  private static long liveVersion(byte[] record) {
    return Metadata.hasElements(record) ? Metadata.elementVersion(record) : 0;
  }

  /** Returns where the pass goes on after an element of a live collection, and reports it if it was trimmed. */
  private byte @Nullable [] skipLive(Entry metadata, byte[] element, KeyRange siblings) {
    byte kind = RedisKey.kind(element, RedisKey.terminator(element));
    if (kind != RedisCollection.LIST_ITEM && kind != RedisCollection.STREAM_ENTRY) return siblings.end();
    KeyRange kept = trimmed.untrimmed(metadata, element);
    if (kept.contains(element)) return kept.end();
    boolean before = Arrays.compareUnsigned(element, kept.start()) < 0;
    trimmed.add(new KeyRange(element, before ? kept.start() : siblings.end()));
    return before ? kept.end() : siblings.end();
  }

  /** Removes the expired fields of a hash in transactions of bounded size. */
  private void removeExpiredFields(byte[] metadataKey) {
    var keys = new Keyspace(store, environment.clock());
    keys.database(RedisKey.db(metadataKey));
    byte[] key = RedisKey.userKey(metadataKey);
    boolean more = true;
    while (more && !closed) {
      var records = new WrittenRecords();
      try (Transaction transaction = store.begin()) {
        keys.useTransaction(transaction);
        keys.changes.recordWrites(records);
        more = removeExpired(keys, key);
        transaction.commit();
        listener.onFieldsRemoved(keys.database(), key, records.removedExpiries());
      } catch (ConflictException e) {
        return; // a command writes the hash and removes them too
      } finally {
        keys.useStore();
      }
    }
  }

  /**
   * Commits a deletion of a missing metadata record, so that no running transaction can restore it.
   *
   * @return false if the key is being written; the next pass checks it again
   */
  private boolean commitAbsence(byte[] metadataKey) {
    try (Transaction transaction = store.begin()) {
      if (transaction.get(ColumnFamily.REDIS, metadataKey) != null) return false;
      transaction.delete(ColumnFamily.REDIS, metadataKey);
      transaction.commit();
      return true;
    } catch (ConflictException e) {
      return false;
    }
  }

  /** Returns true if the metadata record is that of a large hash which still counts expired fields at this time. */
  private static boolean isDue(byte[] record, long now) {
    return !Metadata.isInline(record) && Metadata.hasExpiringFields(record)
        && Metadata.nextFieldExpiryMillis(record) <= now;
  }

  /**
   * Removes expired fields of the hash at this key, in the current transaction.
   *
   * @return true if there are more
   */
  private static boolean removeExpired(Keyspace keys, byte[] key) {
    var entry = keys.entry(key);
    if (entry == null || !isDue(entry.value(), keys.view.readMillis())) return false;
    RedisCollection.of(keys, key, entry).save();
    return true;
  }
}

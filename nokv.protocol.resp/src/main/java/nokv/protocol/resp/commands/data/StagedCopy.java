package nokv.protocol.resp.commands.data;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Objects;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;
import nokv.protocol.resp.wire.RedisError;
import nokv.redis.RedisFormat;
import nokv.redis.ValueType;
import org.jspecify.annotations.Nullable;

/*
 * How a large collection is renamed, moved or copied
 *
 * The name of a key is part of all its records, so each is copied. One transaction for all of them would stop other
 * writers and exceed its limit. So they are staged: written in small batches beside other commands, under an element
 * version that no metadata record refers to. The source may change meanwhile; its changes are copied in further rounds.
 * The command's transaction copies the last of them and writes the metadata record, so it takes effect at once.
 *
 * - The element version is a random number below all timestamps. A timestamp could also be that of a transaction which
 *   creates a collection at the target meanwhile.
 * - A `StepsRecord` keeps `OrphanCollector` away from the staged elements. After a crash it expires.
 * - A flush may delete them. So a guard record is written first and sorts before them. The transaction finds it and
 *   deletes it, or the copy begins again. No flush runs beside that transaction, because it waits for long requests.
 *
 * On a cluster, a flush can run beside it. There a `StagingTransaction` makes the copy, as it does in EXEC and scripts,
 * and holds it in memory. It shares its commit with no other command; those on other keys go on.
 */

/** Copies the elements of a collection to another key, ahead of the command's transaction. */
public final class StagedCopy extends StagedElements {
  /** Rounds of changes end after one with less than a batch, or if writers stay ahead. */
  private static final int MAX_ROUNDS = 8;

  /** The key of the source's metadata record. */
  private final byte[] from;
  /** The state that the staged elements are a copy of, and the metadata record of the source in it. */
  private @Nullable Snapshot base;
  private @Nullable Entry copied;

  private StagedCopy(KvStore store, byte[] from, byte[] to, long random, int attempt) {
    super(store, to, random, attempt);
    this.from = from;
  }

  /**
   * Returns what to prepare, or null if the current transaction should make the copy.
   *
   * @param last the last preparation for this command; null = there was none
   */
  public static @Nullable Preparation of(RedisCollection source, int database, byte[] target, long random,
      @Nullable Preparation last) {
    Keyspace keys = source.keys;
    if (keys.view.sharedStore) return last == null && source.isLarge() ? Preparation.NONE : null;
    int attempt = last instanceof StagedCopy failed ? failed.attempt + 1 : 1;
    if (attempt > MAX_ATTEMPTS || !source.isLarge()) return null;
    return new StagedCopy(keys.view.store, keys.metadataKey(source.key),
        keys.checkLength(RedisKey.metadata(target, database)), random, attempt);
  }

  @Override
  public void run() {
    try {
      Snapshot first = store.snapshot();
      base = first;
      Entry source = first.getEntry(Keyspace.REDIS, from);
      if (source == null || !Metadata.hasElements(source.value())) return;
      writeGuard();
      try (Cursor cursor = first.scan(Keyspace.REDIS, sourceElements(), Direction.FORWARD)) {
        while (cursor.next()) {
          if (translate(cursor.key(), source) instanceof byte[] key) stage(key, cursor.value(), cursor.expiryMillis());
        }
      }
      staging.flush();
      copied = source;
      for (int round = 0; round < MAX_ROUNDS && catchUp() >= Staging.BATCH_RECORDS;) round++;
    } catch (RuntimeException e) {
      failure = e;
    }
  }

  /** Stages the changes of the source up to now, and returns their number. */
  private long catchUp() {
    Snapshot now = store.snapshot();
    try (Snapshot before = Objects.requireNonNull(base)) {
      base = now;
      Entry source = now.getEntry(Keyspace.REDIS, from);
      if (source == null || !isCopied(source)) {
        copied = null;
        return 0;
      }
      long changes = copyChanges(before, now, source, this::stage);
      staging.flush();
      copied = source;
      return changes;
    }
  }

  /** Returns true if a metadata record describes the collection that was copied, perhaps in a later state. */
  private boolean isCopied(Entry source) {
    return copied != null && Metadata.hasElements(source.value())
        && Metadata.elementVersion(source.value()) == Metadata.elementVersion(copied.value());
  }

  private interface Target {
    void write(byte[] key, byte @Nullable [] value, long expiryMillis);
  }

  private long copyChanges(Snapshot before, Snapshot now, Entry source, Target target) {
    long changes = 0;
    if (source.version() == Objects.requireNonNull(copied).version()) return 0;
    for (WriteBatch.Write write : now.changesSince(before, Keyspace.REDIS, sourceElements())) {
      changes++;
      if (write instanceof WriteBatch.Put put && translate(put.key(), source) instanceof byte[] key) {
        target.write(key, put.value(), put.expiryMillis());
      } else if (write instanceof WriteBatch.Delete delete && translate(delete.key(), source) instanceof byte[] key) {
        target.write(key, null, 0);
      }
    }
    return changes;
  }

  private KeyRange sourceElements() {
    return KeyRange.prefix(Arrays.copyOf(from, from.length - 1)).after(from);
  }

  /** Returns the key of an element's copy; null = it belongs to an earlier collection. */
  private byte @Nullable [] translate(byte[] element, Entry source) {
    if (ByteBuffer.wrap(element).getLong(from.length) != Metadata.elementVersion(source.value())) return null;
    int start = from.length + Long.BYTES;
    byte[] key = ByteBuffer.allocate(element.length - from.length + to.length)
        .put(prefix(element[from.length - 1], version))
        .put(element, start, element.length - start).array();
    Keyspace.checkKeyLength(key);
    return key;
  }

  private void stage(byte[] key, byte @Nullable [] value, long expiryMillis) {
    if (value != null) stagedBytes += key.length + value.length;
    staging.write(key, value, expiryMillis);
  }

  /**
   * Makes the copy the value of the target, in the current transaction.
   *
   * @param source the metadata record as the transaction reads it
   * @param moves true if the caller deletes the source
   * @return false if nothing was written, because the copy is incomplete or of another collection
   */
  public boolean publish(Keyspace keys, Entry source, boolean moves) {
    if (failure != null && (attempt == MAX_ATTEMPTS || failure instanceof RedisError)) throw failure;
    if (failure != null || !isCopied(source) || !isGuarded(keys)) return false;
    referred = true;
    int selected = keys.database();
    byte[] target = RedisKey.userKey(to);
    keys.database(RedisKey.db(to));
    keys.remove(target);
    try (Snapshot now = store.snapshot()) {
      if (!(now.getEntry(Keyspace.REDIS, from) instanceof Entry newest) || newest.version() != source.version()) {
        throw new ConflictException("the key has changed while it was copied; execute the command again");
      }
      copyChanges(Objects.requireNonNull(base), now, source, keys::write);
    }
    keys.write(guard(), null, 0);
    keys.put(target, ByteBuffer.wrap(source.value().clone()).putLong(Metadata.ELEMENT_VERSION_OFFSET, version).array(),
        source.expiryMillis());
    keys.database(selected);
    markPublished(keys);
    boolean repeatable = moves || canReplicasCopy(RedisCollection.of(keys, RedisKey.userKey(from), source));
    keys.changes.addCopy(repeatable ? new WrittenRecords.Copy(from, to, moves) : null, moves ? 0 : stagedBytes);
    return true;
  }

  private static boolean canReplicasCopy(RedisCollection value) {
    return !(value instanceof ModuleCollection module && module.loadedType() instanceof ValueType type
        && type.format() instanceof RedisFormat format) || format.supportsCopy();
  }

  @Override
  public void close() {
    if (base != null) base.close();
    super.close();
  }
}

package nokv.protocol.resp.server.garbage;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.CorruptException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Snapshot;
import nokv.api.TooNewException;
import nokv.api.Transaction;
import nokv.api.TransactionTooLargeException;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.CollectionVersion;
import nokv.protocol.resp.commands.storage.record.Garbage;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.staging.StagingRecords;
import nokv.protocol.resp.commands.type.hash.RedisHash;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.VfsException;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * Why a sweep never deletes data
 *
 * It finds garbage in a snapshot, and judges it again in the transaction that deletes it. That transaction conflicts
 * with every command that could still make the records visible:
 *
 * - A list grows into trimmed positions again, so these are deleted one by one. Such a command writes the same record.
 * - A command that began before its key expired may still commit a metadata record with the old element version. So
 *   the transaction deletes the metadata record of an absent key.
 * - A large command may outlast the lease of its staged elements, see `StagingRecords`.
 *
 * An element version is never used again, so after that commit a range delete can take any number of orphans.
 *
 * A sweep always advances: it leaves a key that it cannot read or write to the next pass.
 */
/** One bounded step of the garbage collector. Blocks. Not thread-safe. */
final class GarbageSweep {
  private static final int MAX_RECORDS = 1000;
  /** Up to this many orphans are deleted one by one, which makes later reads cheaper than a range delete. */
  private static final int MAX_SINGLE_DELETES = 64;
  private static final int MAX_ATTEMPTS = 32;
  /** Bounds the attempts to get past a place that cannot be read, see {@link #behind}. */
  private static final int MAX_SKIPPED_PREFIX = 64;

  /** @param withSiblings true = it stands for all records of its kind and element version */
  private record Suspect(byte[] key, boolean withSiblings) {}

  private final Supplier<Keyspace> keyspaces;
  private final Keyspace keys;
  private final KvStore store;
  private final Executor betweenCommands;
  private final List<Suspect> suspects = new ArrayList<>();
  /** The metadata records of hashes that still count expired fields. */
  private final List<Entry> hashes = new ArrayList<>();
  private int conflicts;
  private int refusals;
  private boolean freed;
  /** The last record that the scan has read. */
  private byte[] position = {};
  /** The key of the last metadata record for {@link #noteExpiry}. */
  private byte[] noted = {};

  /** Why the first key was skipped; null = none was. */
  @Nullable
  NoKVException failure;
  /** What the passed keys leave when they expire, and staged elements whose writer may have failed. */
  final List<Garbage> later = new ArrayList<>();
  /** The collections whose orphans were deleted. */
  final Set<CollectionVersion> reclaimed = new HashSet<>();

  /** @param betweenCommands runs the commits, so that on a node a conflict fails the sweep and not a client's batch */
  GarbageSweep(Supplier<Keyspace> keyspaces, Executor betweenCommands) {
    this.keyspaces = keyspaces;
    this.keys = keyspaces.get();
    this.store = keys.view.store;
    this.betweenCommands = betweenCommands;
  }

  /** Deletes the garbage at the start of a range, and returns the rest of the range; null = there is none. */
  @Nullable
  KeyRange run(KeyRange range) {
    byte[] next;
    position = range.start();
    try (Snapshot snapshot = store.snapshot();
        Cursor cursor = snapshot.scan(ColumnFamily.REDIS, range, Direction.FORWARD)) {
      next = find(cursor, new RecordJudge(keys, snapshot));
    } catch (CorruptException | VfsException | UnavailableException e) {
      skip(e);
      next = behind(position);
    }
    if (!suspects.isEmpty()) deleteInHalves(suspects);
    for (Entry hash : hashes) if (!(failure instanceof UnavailableException)) removeExpiredFields(hash);
    return next != null && range.contains(next) ? new KeyRange(next, range.end()) : null;
  }

  /** Returns true if the step has deleted records, or has lost them to a conflict. */
  boolean foundGarbage() {
    return freed || conflicts > 0;
  }

  private void skip(NoKVException cause) {
    if (cause instanceof ClosedException) throw cause;
    if (failure == null) failure = cause;
  }

  /**
   * Returns where to try again after a scan has failed behind a position; null = nowhere. The end of a damaged block or
   * an unavailable region is unknown, so each failure in a row skips all keys with a shorter prefix.
   */
  private static byte @Nullable [] behind(byte[] position) {
    int length = Math.clamp(position.length - 1, 1, MAX_SKIPPED_PREFIX);
    return KeyRange.prefixEnd(Arrays.copyOf(position, length));
  }

  /** Takes a step for each key and kind of element, not for each live element. Returns where to go on, or null. */
  private byte @Nullable [] find(Cursor cursor, RecordJudge judge) {
    for (int records = 0; cursor.next(); records++) {
      byte[] key = cursor.key();
      if (records >= MAX_RECORDS) return key;
      position = key;
      // The judge reads the record only of a key with elements: that of a string may be in the value log.
      if (RedisKey.elementOffset(key) == 0) continue;
      if (examine(key, judge) instanceof byte[] next) cursor.seek(next);
    }
    return null;
  }

  /** Returns the next record that needs a verdict of its own; null = the following one. */
  private byte @Nullable [] examine(byte[] element, RecordJudge judge) {
    RecordJudge.Verdict verdict;
    try {
      verdict = judge.judge(element);
    } catch (CorruptException | TooNewException e) {
      skip(e);
      return RedisKey.positionAfter(element, RedisKey.terminator(element));
    }
    if (verdict == RecordJudge.Verdict.LEASED) {
      later.add(new Garbage(RedisKey.siblings(element), store.now() + StagingRecords.LEASE_MILLIS));
    }
    if (judge.metadata() instanceof Entry metadata && !Arrays.equals(metadata.key(), noted)) {
      noted = metadata.key();
      noteExpiry(metadata);
    }
    if (verdict != RecordJudge.Verdict.TRIMMED) {
      return verdict != RecordJudge.Verdict.ORPHAN || addOrphan(element) ? judge.endOfRun(element) : null;
    }
    suspects.add(new Suspect(element, false));
    return null;
  }

  /** Returns true if the orphans of this kind are so many that this one stands for all. */
  private boolean addOrphan(byte[] key) {
    int first = suspects.size() - MAX_SINGLE_DELETES;
    boolean many = first >= 0 && RedisKey.siblings(key).contains(suspects.get(first).key);
    if (many) suspects.subList(first, suspects.size()).clear();
    suspects.add(new Suspect(key, many));
    return many;
  }

  private void noteExpiry(Entry metadata) {
    long due = Garbage.dueMillis(metadata.value(), metadata.expiryMillis());
    if (RedisHash.countsExpiredFields(metadata.value(), store.now())) hashes.add(metadata);
    else if (due != 0) later.add(new Garbage(RedisKey.records(metadata.key()), due));
  }

  /** A key that is being written must not keep the garbage of its neighbours. A later pass finds what is left. */
  private void deleteInHalves(List<Suspect> some) {
    try {
      if (conflicts + refusals < MAX_ATTEMPTS) delete(some);
    } catch (ConflictException | TransactionTooLargeException | DiskFullException e) {
      if (e instanceof ConflictException) conflicts++;
      if (e instanceof DiskFullException) {
        refusals++;
        skip(e);
      }
      if (some.size() == 1) return;
      deleteInHalves(some.subList(0, some.size() / 2));
      deleteInHalves(some.subList(some.size() / 2, some.size()));
    } catch (NoKVException e) {
      skip(e);
    }
  }

  private void delete(List<Suspect> some) {
    var ranges = new WriteBatch();
    var orphaned = new HashSet<CollectionVersion>();
    try (Transaction transaction = store.begin()) {
      transaction.prefetch(ColumnFamily.REDIS,
          some.stream().map(each -> CollectionVersion.of(each.key).metadataKey()).distinct().map(ByteString::bytes)
              .toList());
      var judge = new RecordJudge(keys, transaction);
      for (Suspect each : some) {
        RecordJudge.Verdict verdict = judge.judge(each.key);
        boolean orphan = verdict == RecordJudge.Verdict.ORPHAN;
        var collection = CollectionVersion.of(each.key);
        if (orphan && orphaned.add(collection)) {
          if (judge.metadata() == null) transaction.delete(ColumnFamily.REDIS, collection.metadataKey().bytes());
          if (collection.isStaged()) StagingRecords.revoke(transaction, collection.version());
        }
        if (orphan && each.withSiblings) ranges.deleteRange(ColumnFamily.REDIS, RedisKey.siblings(each.key));
        else if (orphan || verdict == RecordJudge.Verdict.TRIMMED) transaction.delete(ColumnFamily.REDIS, each.key);
      }
      Stages.await(Stages.on(betweenCommands, transaction::commit));
    }
    if (!ranges.isEmpty()) store.write(ranges);
    reclaimed.addAll(orphaned);
    freed = true;
  }

  /** Removes some fields like a command, whose commit reports the hash again if it has more. */
  private void removeExpiredFields(Entry metadata) {
    Keyspace own = keyspaces.get();
    own.database(RedisKey.db(metadata.key()));
    try (Transaction transaction = own.staging(store.begin())) {
      own.useTransaction(transaction);
      if (PrimaryExpiry.isInUse(transaction)) return; // only the primary may end a field
      RedisHash.removeExpiredFields(own, RedisKey.userKey(metadata.key()));
      own.changes.removals.count(true, own.writtenBytes());
      own.changes.complete(own);
      own.stage();
      Stages.await(Stages.on(betweenCommands, own::commit));
      freed = true;
    } catch (ConflictException e) {
      // a command writes the hash, and removes them too
    } catch (NoKVException e) {
      skip(e);
    }
  }
}

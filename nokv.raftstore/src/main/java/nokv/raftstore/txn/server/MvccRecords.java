package nokv.raftstore.txn.server;

import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.raftstore.key.LockKey;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.spi.EngineBatch.Entry;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;
import nokv.spi.Version;
import nokv.spi.txn.ReadSet;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the MVCC records of a store: versions, locks and transaction outcomes. Thread-safe. May block on
 * file reads.
 */
final class MvccRecords {
  private static final int LOCK_FAMILY = ColumnFamily.LOCK.id();
  /** Locks and outcomes have no history: all are stored at this version, and the last write wins. */
  private static final long LOCK_VERSION = 1;
  private static final int MANY_KEYS = 256;
  private static final byte[] NOTHING = {};

  final StorageEngine engine;

  MvccRecords(StorageEngine engine) {
    this.engine = engine;
  }

  // Reads

  @Nullable
  Lock lock(RegionOrderedKey key) {
    byte[] value = engine.get(LOCK_FAMILY, LockKey.lock(key), Timestamp.MAX);
    return value == null ? null : Lock.decode(value);
  }

  /** Returns the newest version at or below {@code version}, of any kind, or null. */
  @Nullable
  Version newest(RegionOrderedKey key, long version) {
    return engine.find(key.family(), key.key(), version);
  }

  /**
   * Returns false if no key has a version above this one. Then a check for conflicts need not look its keys up, which
   * may take a page from the disk for each.
   */
  boolean hasVersionsAbove(long version) {
    return engine.maxVersion() > version;
  }

  /** Like {@link #hasVersionsAbove}, for one key. Reads neither its value nor tables older than the version. */
  boolean hasVersionAbove(RegionOrderedKey key, long version) {
    return hasVersionsAbove(version) && engine.newestVersionAfter(version, key.family(), key.key()) != 0;
  }

  /**
   * Returns true if there are many keys, and no lock or outcome, not even a deleted one, from the first to the last of
   * them. For neighbours such as the elements of a collection, this one seek replaces two lookups for each key.
   */
  <K> boolean areManyWithoutLockRecords(List<K> keys, Function<K, byte[]> userKey) {
    if (keys.size() < MANY_KEYS) return false;
    byte[] first = userKey.apply(keys.getFirst());
    byte[] last = first;
    for (K each : keys) {
      byte[] key = userKey.apply(each);
      if (Arrays.compareUnsigned(key, first) < 0) first = key;
      else if (Arrays.compareUnsigned(key, last) > 0) last = key;
    }
    try (EngineCursor cursor = engine.versions(LOCK_FAMILY, LockKey.range(first, ReadSet.behind(last)), null)) {
      return !cursor.next();
    }
  }

  /** Begins to load the locks of keys in parallel. Their outcome records are stored next to them. */
  void prefetchLocks(List<RegionOrderedKey> keys) {
    if (areManyWithoutLockRecords(keys, RegionOrderedKey::key)) return;
    engine.prefetch(LOCK_FAMILY, keys.stream().map(LockKey::lock).toList());
  }

  @Nullable
  OutcomeRecord outcome(RegionOrderedKey key, long start) {
    Version found = engine.find(LOCK_FAMILY, LockKey.outcome(key, start), Timestamp.MAX);
    return found == null || found.kind() != Kind.PUT ? null : OutcomeRecord.decode(found.value());
  }

  /** Returns the version at which the transaction that started at {@code start} committed the key; 0 = it has not. */
  long commitVersion(RegionOrderedKey key, long start) {
    return hasVersionAbove(key, start) ? commitVersion(key, start, newest(key, Timestamp.MAX)) : 0;
  }

  /**
   * As {@link #commitVersion(RegionOrderedKey, long)}. Commit versions are above start versions, so the search stops at
   * {@code start}.
   *
   * @param newest the key's newest version
   */
  long commitVersion(RegionOrderedKey key, long start, @Nullable Version newest) {
    for (Version at = newest; at != null && at.version() > start; at = newest(key, at.version() - 1))
      if (at.startTimestamp() == start) return at.version();
    return 0;
  }

  /** Receives the locks of a range of user keys, in key order. */
  @FunctionalInterface
  interface LockVisitor {
    /** Returns false to end the scan. */
    boolean visit(RegionOrderedKey key, Lock lock);
  }

  void scanLocks(byte[] start, byte @Nullable [] end, LockVisitor visitor) {
    scanLocks(start, end, Direction.FORWARD, visitor);
  }

  void scanLocks(byte[] start, byte @Nullable [] end, Direction direction, LockVisitor visitor) {
    try (EngineCursor cursor = engine.scan(LOCK_FAMILY, LockKey.range(start, end), direction, Timestamp.MAX, null)) {
      while (cursor.next()) {
        LockKey.Decoded at = LockKey.decode(cursor.key());
        if (at.start() == 0 && !visitor.visit(at.key(), Lock.decode(cursor.value()))) return;
      }
    }
  }

  /** Returns the greatest start version of the outcomes in a range, or 0; null = the range has a lock. */
  @Nullable
  Long newestOutcomeWithoutLocks(KeyRange range) {
    long newest = 0;
    // At the lowest version, at which no outcome has expired.
    try (EngineCursor cursor = engine.scan(LOCK_FAMILY, LockKey.range(range.start(), range.end()), Direction.FORWARD,
        LOCK_VERSION, null)) {
      while (cursor.next()) {
        long start = LockKey.decode(cursor.key()).start();
        if (start == 0) return null;
        newest = Math.max(newest, start);
      }
    }
    return newest;
  }

  // Writes

  static void lock(List<Entry> writes, RegionOrderedKey key, Lock lock) {
    writes.add(new Entry(LOCK_FAMILY, LockKey.lock(key), LOCK_VERSION, Kind.PUT, 0, 0, lock.encode()));
  }

  static void unlock(List<Entry> writes, RegionOrderedKey key) {
    writes.add(new Entry(LOCK_FAMILY, LockKey.lock(key), LOCK_VERSION, Kind.DELETE, 0, 0, NOTHING));
  }

  /**
   * Adds an outcome record. The record expires just after the transaction's start, so compaction drops it once the safe
   * point has passed that time. Lookups use {@code find}, which ignores expiry.
   */
  static void outcome(List<Entry> writes, RegionOrderedKey key, long start, OutcomeRecord outcome) {
    writes.add(
        new Entry(LOCK_FAMILY, LockKey.outcome(key, start), LOCK_VERSION, Kind.PUT, 0,
            Timestamp.physicalMillis(start) + 1, outcome.encode()));
  }

  /** Replaces a lock by the version that it announced. */
  static void commit(List<Entry> writes, RegionOrderedKey key, Lock lock, long commitVersion) {
    writes.add(version(key, lock.op(), lock.start(), commitVersion, lock.expiryMillis(), lock.value()));
    unlock(writes, key);
  }

  /** Removes a lock, and records the rollback so that a delayed prewrite cannot restore it. */
  static void rollback(List<Entry> writes, RegionOrderedKey key, @Nullable Lock lock, long start) {
    if (lock != null && lock.start() == start) unlock(writes, key);
    outcome(writes, key, start, OutcomeRecord.ROLLED_BACK);
  }

  static Entry version(RegionOrderedKey key, nokv.raftstore.proto.Mutation.Op op, long start, long commitVersion,
      long expiryMillis, byte[] value) {
    Kind kind = switch (op) {
      case PUT -> Kind.PUT;
      case DELETE -> Kind.DELETE;
      case LOCK -> Kind.LOCK_ONLY;
      case DELETE_RANGE, ADD, UNRECOGNIZED ->
        throw new IllegalArgumentException("operation has no version record: " + op);
    };
    return new Entry(key.family(), key.key(), commitVersion, kind, start, expiryMillis, kind == Kind.PUT
        ? value
        : NOTHING);
  }

  static Entry rangeDelete(int family, KeyRange range, long commitVersion) {
    byte[] end = range.end();
    return new Entry(family, range.start(), commitVersion, Kind.DELETE_RANGE, 0, 0, end == null ? NOTHING : end);
  }
}

package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.Iterator;
import java.util.List;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.BatchGet;
import nokv.raftstore.proto.BatchGetResult;
import nokv.raftstore.proto.Entry;
import nokv.raftstore.proto.Get;
import nokv.raftstore.proto.GetResult;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.KeyResult;
import nokv.raftstore.proto.Mutation.Op;
import nokv.raftstore.proto.RangeSize;
import nokv.raftstore.proto.RangeSizeResult;
import nokv.raftstore.proto.ReadIndex;
import nokv.raftstore.proto.Refresh;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Scan;
import nokv.raftstore.proto.ScanLocks;
import nokv.raftstore.proto.ScanLocksResult;
import nokv.raftstore.proto.ScanResult;
import nokv.raftstore.store.history.RecentWrites;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.region.RegionErrors;
import nokv.runtime.commit.HeadConflicts;
import nokv.spi.Clock;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.Version;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.Limits;
import nokv.spi.txn.ReadSet;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates reads on a region's leader. A read is registered first: this raises the greatest read timestamp and waits
 * for pending writes at or below the read's version. The read then checks the locks, then the data, then the safe
 * point. Every write committed at or below its version is found as a lock or as data, unless the safe point has passed
 * the version. May block on file reads. Thread-safe.
 */
record MvccReader(MvccRecords records, MaxReadTimestamp maxReadTimestamp, MemoryLockTable memoryLocks,
    Latches<?> latches, SafePoint safePoint, RecentWrites recentWrites, Clock clock) {
  static final int ENTRY_OVERHEAD_BYTES = 32;
  private static final int PREFETCHED_KEYS = 1024;
  private static final int FAMILIES = 256;

  /** Thrown if a read of the newest state cannot tell yet whether an entry has expired, see {@link #hasExpired}. */
  static final class ExpiryInDoubtException extends RuntimeException {
    private static final long serialVersionUID = 1L;
    private static final ExpiryInDoubtException INSTANCE = new ExpiryInDoubtException();

    private ExpiryInDoubtException() {
      super("the entry may have expired", null, false, false);
    }
  }

  /**
   * Registers a read: raises the greatest read timestamp. Returns the memory lock that the read has to wait for, or
   * null. Call it before confirming leadership.
   */
  MemoryLockTable.@Nullable MemoryLock registerRead(Request request) {
    return switch (request.getCommandCase()) {
      case GET ->
        registerRead(List.of(RegionOrderedKey.of(request.getGet().getKey())), List.of(), request.getGet().getVersion());
      case BATCH_GET -> {
        BatchGet batch = request.getBatchGet();
        yield registerRead(
            batch.getKeysList().stream().map(key -> new RegionOrderedKey(batch.getFamily(), key.toByteArray()))
                .toList(),
            List.of(), batch.getVersion());
      }
      case SCAN -> {
        Scan scan = request.getScan();
        int family = scan.getListFamilies() ? FamilyRange.EVERY_FAMILY : scan.getFamily();
        yield registerRead(
            List.of(),
            List.of(new FamilyRange(
                family, scan.getStartKey().toByteArray(), RegionRange.end(scan.getEndKey()))),
            scan.getVersion());
      }
      case REFRESH -> {
        Refresh refresh = request.getRefresh();
        var ranges = refresh.getRangesList().stream()
            .map(range -> new FamilyRange(
                range.getFamily(), range.getStartKey().toByteArray(), RegionRange.end(range.getEndKey())))
            .toList();
        yield registerRead(refresh.getKeysList().stream().map(RegionOrderedKey::of).toList(), ranges, refresh.getTo());
      }
      case READ_INDEX -> {
        ReadIndex index = request.getReadIndex();
        var region = new FamilyRange(
            FamilyRange.EVERY_FAMILY, index.getStartKey().toByteArray(), RegionRange.end(index.getEndKey()));
        yield registerRead(List.of(), List.of(region), index.getVersion());
      }
      case SCAN_LOCKS -> {
        // No transaction that locks a key after this can commit at or below the version.
        ScanLocks scan = request.getScanLocks();
        var rest = new FamilyRange(FamilyRange.EVERY_FAMILY, scan.getStartKey().toByteArray(),
            null);
        yield registerRead(List.of(), List.of(rest), scan.getMaxVersion());
      }
      default -> null;
    };
  }

  /**
   * @param version 0 = the newest state, which does not wait for concurrent writes
   */
  private MemoryLockTable.@Nullable MemoryLock registerRead(
      List<RegionOrderedKey> keys, List<FamilyRange> ranges, long version) {
    if (version == 0) return null;
    maxReadTimestamp.raise(version);
    for (RegionOrderedKey key : keys) {
      MemoryLockTable.MemoryLock blocking = memoryLocks.findBlocking(key, version);
      if (blocking != null) return blocking;
    }
    for (FamilyRange range : ranges) {
      MemoryLockTable.MemoryLock blocking = memoryLocks.findBlocking(range, version);
      if (blocking != null) return blocking;
    }
    return null;
  }

  /**
   * Reads one key.
   *
   * @param now the store's time in milliseconds as answered by the oracle; 0 = use the locally known time
   * @param lockFree true if the region is known to have no lock
   * @throws ExpiryInDoubtException if the read has to wait for the oracle, or for a write of the key
   */
  GetResult get(Get get, long regionId, long now, boolean lockFree) {
    var key = RegionOrderedKey.of(get.getKey());
    KeyError locked = lockFree ? null : blockingLock(key, get.getVersion());
    if (locked != null) return GetResult.newBuilder().setError(locked).build();
    Entry entry = findEntry(key, get.getVersion(), regionId, now);
    if (isTooOld(get.getVersion())) return GetResult.newBuilder().setError(snapshotTooOld(safePoint)).build();
    return entry == null ? GetResult.getDefaultInstance() : GetResult.newBuilder().setEntry(entry).build();
  }

  /** Returns true for the reads of several clients, which have no common version and accept unread keys. */
  private static boolean hasIndependentKeys(BatchGet batch) {
    return batch.getVersion() == 0 && batch.getMaxBytes() > 0 && batch.getKeysCount() > 1;
  }

  /**
   * Reads several keys; parameters and errors as for {@link #get}. In {@link MemoryOnly}, independent keys end at the
   * first miss. Their client reads the rest one by one, so a cached key does not wait for the disk. They also end at an
   * expiry that is in doubt.
   */
  BatchGetResult batchGet(BatchGet batch, long regionId, long now, boolean lockFree) {
    var keys = new ArrayList<byte[]>(batch.getKeysCount());
    for (var key : batch.getKeysList()) keys.add(key.toByteArray());
    boolean unlocked = lockFree || !hasIndependentKeys(batch) && records.areManyWithoutLockRecords(keys, key -> key);
    var timer = new PageTimer(clock);
    var result = BatchGetResult.newBuilder();
    long bytes = 0;
    for (int i = 0; i < batch.getKeysCount(); i++) {
      if (batch.getMaxBytes() > 0 && timer.isUp()) {
        result.setUnread(batch.getKeysCount() - i);
        break;
      }
      if (i % PREFETCHED_KEYS == 0) {
        records.engine.prefetch(batch.getFamily(), keys.subList(i, Math.min(keys.size(), i + PREFETCHED_KEYS)));
      }
      var key = new RegionOrderedKey(batch.getFamily(), keys.get(i));
      Entry entry;
      try {
        KeyError locked = unlocked ? null : blockingLock(key, batch.getVersion());
        if (locked != null) return BatchGetResult.newBuilder().setError(locked).build();
        entry = findEntry(key, batch.getVersion(), regionId, now);
      } catch (RerunException | ExpiryInDoubtException miss) {
        if (!hasIndependentKeys(batch)) throw miss;
        result.setUnread(batch.getKeysCount() - i);
        break;
      }
      if (entry == null) continue;
      bytes += key.key().length + entry.getValue().size() + ENTRY_OVERHEAD_BYTES;
      if (batch.getMaxBytes() > 0 && bytes > batch.getMaxBytes() && result.getEntriesCount() > 0) {
        result.setUnread(batch.getKeysCount() - i);
        break;
      }
      result.addEntries(entry);
    }
    return isTooOld(batch.getVersion())
        ? BatchGetResult.newBuilder().setError(snapshotTooOld(safePoint)).build()
        : result.build();
  }

  /**
   * Returns true if the safe point has passed a version, so that the read may have missed data. Call it after the read.
   *
   * @param version 0 = the newest state, which is never too old
   */
  boolean isTooOld(long version) {
    return version != 0 && version < safePoint.get();
  }

  static KeyError snapshotTooOld(SafePoint safePoint) {
    return KeyError.newBuilder().setMessage("below the safe point")
        .setSnapshotTooOld(KeyError.SnapshotTooOld.newBuilder().setSafePoint(safePoint.get())).build();
  }

  /** Returns the lock that a read of a key has to wait for, as an error, or null. */
  private @Nullable KeyError blockingLock(RegionOrderedKey key, long version) {
    Lock lock = records.lock(key);
    if (lock == null || !blocks(lock, version)) return null;
    // A read of the newest state ignores this lock: the transaction commits when its primary's lock becomes a version.
    // While that is under way, a follower may have applied it and shown it to a reader.
    if (version == 0 && !lock.async() && lock.primary().equals(key) && !latches.isRequested(key)) return null;
    return locked(key, lock);
  }

  private static boolean blocks(Lock lock, long version) {
    return lock.op() != Op.LOCK && (version == 0 || (lock.start() <= version && lock.minCommitVersion() <= version));
  }

  static KeyError locked(RegionOrderedKey key, Lock lock) {
    return KeyError.newBuilder().setMessage("locked by the transaction of " + lock.start()).setLocked(lock.toProto(key))
        .build();
  }

  private @Nullable Entry findEntry(RegionOrderedKey key, long version, long regionId, long now) {
    if (version != 0) {
      // Unlike a search for the version, this uses the row cache.
      var live = records.engine.getEntry(key.family(), key.key(), version);
      return live == null ? null : entry(key, live.value(), live.version(), live.expiryMillis());
    }
    long greatest = maxReadTimestamp.greatest();
    MemoryLockTable.MemoryLock pending = memoryLocks.findBlocking(key, greatest);
    Version found = records.newest(key, Timestamp.MAX);
    while (found != null && (found.kind() == Kind.LOCK_ONLY || found.kind() == Kind.ROLLBACK))
      found = records.newest(key, found.version() - 1);
    if (found == null || found.kind() != Kind.PUT) return null;
    if (found.expiryMillis() != 0 && hasExpired(found.expiryMillis(), greatest, pending, regionId, now)) return null;
    return entry(key, found.value(), found.version(), found.expiryMillis());
  }

  private static Entry entry(RegionOrderedKey key, byte[] value, long version, long expiryMillis) {
    return Entry.newBuilder().setKey(RegionOrderedKey.bytes(key.key())).setValue(RegionOrderedKey.bytes(value))
        .setVersion(version).setExpiryMillis(expiryMillis).build();
  }

  /**
   * Decides for a read of the newest state whether an entry has expired. As in all other reads, only a timestamp of the
   * oracle ends an entry, because every later snapshot and transaction gets a greater one. The store's time only tells
   * when it is worth asking for a timestamp.
   *
   * @param greatest the greatest read timestamp before the read
   * @param pending the write of the key that was in progress then. If it precedes the expiry, it may move the expiry
   */
  private boolean hasExpired(long expiryMillis, long greatest, MemoryLockTable.@Nullable MemoryLock pending,
      long regionId, long now) {
    if (Timestamp.expired(expiryMillis, greatest)) {
      if (pending == null || !pending.blocks(Timestamp.endOf(expiryMillis - 1))) return true;
    } else if (isAlive(expiryMillis, regionId, now)) {
      return false;
    }
    throw ExpiryInDoubtException.INSTANCE;
  }

  /**
   * Returns true if an entry that no read timestamp of this store has ended needs no new timestamp. A new leader does
   * not know which entries the readers of its predecessor have seen as expired.
   *
   * @param now as in {@link #get}
   */
  private boolean isAlive(long expiryMillis, long regionId, long now) {
    long millis = now != 0 ? now : maxReadTimestamp.covers(regionId) ? maxReadTimestamp.tryNow() : 0;
    return millis != 0 && expiryMillis > millis;
  }

  /** @param lockFree true if the region is known to have no lock */
  ScanResult scan(Scan scan, Region region, boolean lockFree) {
    if (scan.getVersion() == 0 || (scan.getSince() != 0 && scan.getReverse()))
      return ScanResult.newBuilder()
          .setError(PrewriteAction.invalid("a scan needs a version, and finds changes only forwards")).build();
    KeyRange range = RegionRange.clip(scan.getStartKey().toByteArray(), RegionRange.end(scan.getEndKey()), region);
    if (scan.getListFamilies()) return listFamilies(scan, range, region.getId());
    Direction direction = scan.getReverse() ? Direction.REVERSE : Direction.FORWARD;
    KeyError locked = lockFree
        ? null
        : firstBlockingLock(scan.getFamily(), range, direction, scan.getVersion(), 0, false);
    var result = ScanResult.newBuilder();
    // The page ends before the lock, so that a client that needs no further entries does not wait for it.
    boolean more = addPage(scan, locked == null ? range : rangeUntilLock(range, direction, locked.getLocked().getKey()),
        direction, region.getId(), result);
    if (isTooOld(scan)) return ScanResult.newBuilder().setError(snapshotTooOld(safePoint)).build();
    return locked != null && result.getEntriesCount() == 0 && result.getNextKey().isEmpty()
        ? ScanResult.newBuilder().setError(locked).build()
        : result.setMore(more || locked != null).setSince(scan.getSince()).setHistory(scan.getHistory())
            .setNewestFirst(scan.getNewestFirst()).setEncrypted(records.engine.vfs().unencrypted() != null).build();
  }

  /** The state before the first change must still be complete, or a delete may be missing. */
  private boolean isTooOld(Scan scan) {
    return isTooOld(scan.getSince() == 0 ? scan.getVersion() : scan.getSince() - 1);
  }

  private ScanResult listFamilies(Scan scan, KeyRange range, long region) {
    var families = new BitSet();
    records.scanLocks(range.start(), range.end(), (key, lock) -> {
      families.set(key.family());
      return true;
    });
    if (scan.getSince() == 0 || !recentWrites.addFamilies(region, scan.getSince(), families)) {
      for (int family = 0; family < FAMILIES; family++) {
        if (Limits.isInternal(family)) continue;
        try (EngineCursor cursor = records.engine.versionsAfter(scan.getSince() - 1, family, range, null)) {
          if (cursor.next()) families.set(family);
        }
      }
    }
    return isTooOld(scan)
        ? ScanResult.newBuilder().setError(snapshotTooOld(safePoint)).build()
        : ScanResult.newBuilder().setFamilies(RegionOrderedKey.bytes(families.toByteArray())).build();
  }

  /** Adds a page of entries to the result. Returns true if the range may hold more. */
  private boolean addPage(Scan scan, KeyRange range, Direction direction, long region, ScanResult.Builder result) {
    if (scan.getSince() != 0) return addChanges(scan, range, region, result);
    long bytes = 0;
    var timer = new PageTimer(clock);
    try (EngineCursor all = records.engine.scan(scan.getFamily(), range, direction, scan.getVersion(), null)) {
      EngineCursor cursor = scan.getGroups() == 0 ? all : all.narrow(scan.getGroups());
      while (result.getEntriesCount() < scan.getLimit() && bytes < Math.max(1, scan.getMaxBytes()) && !timer.isUp()) {
        if (!cursor.next()) return false;
        byte[] key = cursor.key();
        byte[] value = scan.getKeysOnly() ? new byte[0] : cursor.value();
        bytes += key.length + value.length + ENTRY_OVERHEAD_BYTES;
        var entry = Entry.newBuilder().setKey(RegionOrderedKey.bytes(key)).setValue(RegionOrderedKey.bytes(value))
            .setVersion(cursor.version()).setExpiryMillis(cursor.expiryMillis());
        if (scan.getHistory()) entry.setStartVersion(cursor.startTimestamp());
        result.addEntries(entry);
      }
    }
    return true;
  }

  /** Like {@link #addPage}, but adds only keys that were written or deleted since a version. */
  private boolean addChanges(Scan scan, KeyRange range, long region, ScanResult.Builder result) {
    var page = new ChangePage(records, scan, result, new PageTimer(clock));
    Iterator<RecentWrites.Span> written = recentWrites.between(region, scan.getFamily(), range, scan.getSince(),
        scan.getVersion(), page::needs);
    if (written == null) return page.addRange(range);
    while (written.hasNext()) {
      RecentWrites.Span span = written.next();
      boolean full = span.single() ? page.addKey(span.start()) : page.addRange(new KeyRange(span.start(), span.end()));
      if (full) return true;
    }
    return false;
  }

  private static KeyRange rangeUntilLock(KeyRange range, Direction direction, Key lock) {
    byte[] key = lock.getKey().toByteArray();
    return direction == Direction.FORWARD
        ? new KeyRange(range.start(), key)
        : new KeyRange(ReadSet.behind(key), range.end());
  }

  /**
   * Returns the first lock, in scan order, that a read of a range has to wait for, as an error, or null.
   *
   * @param own start version of the reader's own transaction, whose locks are ignored
   * @param headsOnly true = only the heads of {@link KeyGroups} count
   */
  @Nullable
  KeyError firstBlockingLock(int family, KeyRange range, Direction direction, long version,
      long own, boolean headsOnly) {
    var first = new @Nullable KeyError[1];
    records.scanLocks(range.start(), range.end(), direction, (key, lock) -> {
      if (headsOnly && KeyGroups.endOfTail(key.key()) != null) return true;
      if (key.family() == family && lock.start() != own && blocks(lock, version)) first[0] = locked(key, lock);
      return first[0] == null;
    });
    return first[0];
  }

  KeyResult refresh(Refresh refresh, Region region) {
    KeyResult result = findConflict(refresh, region);
    return isTooOld(refresh.getFrom()) ? KeyResult.newBuilder().setError(snapshotTooOld(safePoint)).build() : result;
  }

  /**
   * Validates the reads of a commit in one phase. Returns the error for a version above its start or for a lock, or
   * null.
   *
   * @param own the memory lock of that commit
   */
  @Nullable
  KeyError findChange(Refresh reads, Region region, MemoryLockTable.MemoryLock own) {
    // Memory first: a write leaves it only when it is in the engine. The writers of single keys wait for the latches.
    boolean pending = false;
    for (Refresh.Range range : reads.getRangesList()) {
      pending |= memoryLocks.hasOtherKeys(new FamilyRange(range.getFamily(),
          range.getStartKey().toByteArray(), RegionRange.end(range.getEndKey())), own, range.getHeadsOnly());
    }
    // A conflict goes first: beside steady writers, every attempt would find another pending commit.
    KeyResult result = findConflict(reads.toBuilder().setTo(Timestamp.MAX).build(), region);
    if (result.hasError()) return result.getError();
    if (pending) throw RegionErrors.busy("a commit in a range that the transaction has read is not applied yet");
    return null;
  }

  private KeyResult findConflict(Refresh refresh, Region region) {
    for (Key each : refresh.getKeysList()) {
      var key = RegionOrderedKey.of(each);
      Lock lock = records.lock(key);
      if (lock != null && lock.start() != refresh.getStartVersion() && blocks(lock, refresh.getTo()))
        return KeyResult.newBuilder().setError(locked(key, lock)).build();
      if (!records.hasVersionAbove(key, refresh.getFrom())) continue;
      Version newest = records.newest(key, refresh.getTo());
      if (newest != null && newest.version() > refresh.getFrom())
        return KeyResult.newBuilder()
            .setError(PrewriteAction.conflict(key, refresh.getFrom(), newest.version()))
            .build();
    }
    for (Refresh.Range each : refresh.getRangesList()) {
      KeyRange range = RegionRange.clip(each.getStartKey().toByteArray(), RegionRange.end(each.getEndKey()), region);
      KeyError locked = firstBlockingLock(each.getFamily(), range, Direction.FORWARD, refresh.getTo(),
          refresh.getStartVersion(), each.getHeadsOnly());
      if (locked != null) return KeyResult.newBuilder().setError(locked).build();
      if (!records.hasVersionsAbove(refresh.getFrom())) continue;
      try (EngineCursor cursor = records.engine.versionsAfter(refresh.getFrom(), each.getFamily(), range, null)) {
        while (cursor.next()) {
          if (cursor.version() > refresh.getTo() || cursor.version() <= refresh.getFrom()) continue;
          if (each.getHeadsOnly() && HeadConflicts.skipIfInvisible(cursor, records.engine, refresh.getFrom())) continue;
          return KeyResult.newBuilder().setError(
              PrewriteAction.conflict(new RegionOrderedKey(each.getFamily(), cursor.key()), refresh.getFrom(),
                  cursor.version()))
              .build();
        }
      }
    }
    return KeyResult.getDefaultInstance();
  }

  RangeSizeResult rangeSize(RangeSize size, Region region) {
    KeyRange range = RegionRange.clip(size.getStartKey().toByteArray(), RegionRange.end(size.getEndKey()), region);
    return RangeSizeResult.newBuilder().setBytes(records.engine.approximateBytes(size.getFamily(), range)).build();
  }

  ScanLocksResult scanLocks(ScanLocks scan, Region region) {
    var result = ScanLocksResult.newBuilder();
    KeyRange range = RegionRange.clip(scan.getStartKey().toByteArray(), null, region);
    records.scanLocks(range.start(), range.end(), (key, lock) -> {
      if (lock.start() <= scan.getMaxVersion()) result.addLocks(lock.toProto(key));
      return result.getLocksCount() < scan.getLimit();
    });
    return result.build();
  }
}

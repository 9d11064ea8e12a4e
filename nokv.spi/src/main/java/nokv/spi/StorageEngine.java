package nokv.spi;

import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * Ordered store of versions on one disk. Internal keys are ordered by column family, user key, descending version and
 * descending sequence number. The engine has no transactions: everything written is committed. Thread-safe. All
 * failures are {@link nokv.api.NoKVException}s.
 *
 * <p>Implementers: a batch becomes visible atomically, in the order of sequence numbers, and only after the sync that
 * covers it if the {@code sync} option requires one. After a crash, the state is a prefix of the sequence that contains
 * every batch acknowledged as durable. No method parks the calling thread unless its description says so.
 */
public interface StorageEngine extends AutoCloseable {
  /**
   * Name of the value by which a store knows that it continues from a checkpoint: the time of that, in milliseconds
   * since 1970, 8 bytes, big-endian. A checkpoint of a store that has the value keeps it. Preview.
   */
  String CHECKPOINT_TIME = "checkpoint.time";

  /**
   * Name of the value by which a store knows that its files are copies, and so may be those of an earlier state: the
   * time at which the engine has first opened them, like {@link #CHECKPOINT_TIME}. Preview.
   */
  String COPY_OPENED = "copy.opened";

  /**
   * Returns the entry that a reader at {@code readTimestamp} sees in the newest visible state: the newest PUT or DELETE
   * at or below the timestamp. May block on file reads. Allocates no future.
   *
   * @param family ID of the column family
   * @param key the user key
   * @param readTimestamp the read timestamp
   * @return the entry; null if the key is absent, deleted, covered by a range tombstone or expired
   * @throws nokv.api.CorruptException if a block or value is damaged
   */
  @Nullable
  Entry getEntry(int family, byte[] key, long readTimestamp);

  /**
   * Returns the value that a reader at {@code readTimestamp} sees, like {@link #getEntry}.
   *
   * @param family ID of the column family
   * @param key the user key
   * @param readTimestamp the read timestamp
   * @return the value; null if the key is absent, deleted or expired
   */
  default byte @Nullable [] get(int family, byte[] key, long readTimestamp) {
    Entry entry = getEntry(family, key, readTimestamp);
    return entry == null ? null : entry.value();
  }

  /**
   * Announces keys that {@link #getEntry} will read soon. An engine may look them up together, and start to load them
   * in parallel. Never waits for the disk.
   *
   * @param family ID of the column family
   * @param keys the user keys
   */
  default void prefetch(int family, List<byte[]> keys) {}

  /**
   * Returns how long an acknowledged write may stay unsynced, so that a frontend can tell its clients what a write
   * survives. An engine that forwards its writes returns the answer of the engine below it. Preview.
   *
   * @return zero if each write is synced first; {@code ChronoUnit.FOREVER} if there is no limit; by default empty,
   *     which means that it is not known
   */
  default Optional<Duration> maxSyncDelay() {
    return Optional.empty();
  }

  /**
   * Returns true if event loops may call this engine's reads, which saves a change of thread for data in memory. Reads
   * and cursors must then wait for a disk only through {@link nokv.spi.txn.Stages#await}, and pass on its exceptions.
   * An engine that only forwards reads returns the answer of the engine below it. Preview.
   *
   * @return the same at every call; false = reads run on threads that may block
   */
  default boolean allowsEventLoops() {
    return false;
  }

  /**
   * Returns the newest version at or below {@code version}, of any kind and even if expired. A covering range tombstone
   * is returned as a DELETE with the tombstone's version. May block on file reads.
   *
   * @param family ID of the column family
   * @param key the user key
   * @param version the greatest version to return
   * @return the version; null if there is none
   */
  @Nullable
  Version find(int family, byte[] key, long version);

  /**
   * Checks for a conflict: returns the newest version of a key as {@link #find} sees it, if that is above a given one.
   * An engine need not read the value, nor files that have only older versions. May block on reads of other files.
   * Preview.
   *
   * @param version the greatest version to ignore; at least 0
   * @param family ID of the column family
   * @param key the user key
   * @return the newest version, of any kind; 0 if there is none above {@code version}
   */
  default long newestVersionAfter(long version, int family, byte[] key) {
    Version newest = find(family, key, Timestamp.MAX);
    return newest != null && newest.version() > version ? newest.version() : 0;
  }

  /**
   * Opens a cursor over the live entries that a reader at {@code readTimestamp} sees.
   *
   * @param family ID of the column family
   * @param range the user keys
   * @param direction ascending or descending
   * @param readTimestamp the read timestamp
   * @param pin the state to read; null = the newest visible state at the time of this call
   * @return a cursor before the first entry; close it
   */
  EngineCursor scan(int family, KeyRange range, Direction direction, long readTimestamp, @Nullable Pin pin);

  /**
   * Opens a forward cursor over all versions of all keys, newest version first. Range tombstones appear as deletes of
   * the keys that they cover; they should be left out for keys that were deleted already. With a pin, used for backups
   * and replication snapshots, which bypass the block cache.
   *
   * @param family ID of the column family
   * @param range the user keys
   * @param pin the state to read; null = the newest visible state at the time of this call
   * @return a cursor before the first version; close it
   */
  EngineCursor versions(int family, KeyRange range, @Nullable Pin pin);

  /**
   * Like {@link #versions}, for readers that need only what was written after a version: older ones may be missing. So
   * the engine can pass over data that have not changed since. Only the oldest versions of a key may be missing, none
   * between two that are returned.
   *
   * @param version the cursor has every version above this one; -1 = all
   * @param family ID of the column family
   * @param range the user keys
   * @param pin the state to read; null = the newest visible state at the time of this call
   * @return a cursor before the first version; close it
   */
  default EngineCursor versionsAfter(long version, int family, KeyRange range, @Nullable Pin pin) {
    return versions(family, range, pin);
  }

  /**
   * Passes the versions above a given one to a visitor, in the order in which they were written, if the engine has all
   * of them in memory in that order. Otherwise use {@link #versionsAfter}.
   *
   * @param version the visitor gets every version above this one, in ascending order
   * @param family ID of the column family
   * @param range the user keys
   * @param visitor returns false to end the visit
   * @return false if the versions are not available in this way; the visitor was not called
   */
  default boolean visitRecent(long version, int family, KeyRange range, Predicate<EngineBatch.Entry> visitor) {
    return false;
  }

  /**
   * Pins the current visible state, identified by its sequence number.
   *
   * @return the pin, which retains files and memory; close it
   */
  Pin pin();

  /** Physical snapshot of the engine. Closing it releases files and memory. */
  interface Pin extends AutoCloseable {
    /**
     * Returns the sequence number of the newest visible batch.
     *
     * @return the sequence number
     */
    long sequence();

    /** Releases the files and memory that this pin retains. */
    @Override
    void close();
  }

  /**
   * Logs and applies a batch. Blocks: the caller may lead a commit group and do its I/O; otherwise it parks until the
   * group's leader is done.
   *
   * @param batch the batch
   * @return its sequence number
   * @throws nokv.api.DiskFullException if the disk is full; nothing was written
   * @throws nokv.api.ReadOnlyException if an earlier sync failed or the engine was opened read-only
   */
  long write(EngineBatch batch);

  /**
   * Logs and applies a batch without parking the calling thread. That thread at most copies the batch to the page
   * cache, which takes no longer than a thread switch; every sync runs on another thread.
   *
   * @param batch the batch
   * @return completes with its sequence number, or fails like {@link #write}
   */
  CompletionStage<Long> writeAsync(EngineBatch batch);

  /**
   * Applies a batch to the memtable without logging it, because the caller's own record in {@link #log} is the redo
   * log. Values above the value store's threshold stay in the memtable until the flush.
   *
   * @param batch the batch
   * @return completes with its sequence number when the batch is visible: at once, if the memtable has space
   */
  CompletionStage<Long> apply(EngineBatch batch);

  /**
   * Returns the write-ahead log for records of a replicator.
   *
   * @return the log
   */
  EngineLog log();

  /**
   * Returns the sequence number up to which all batches are stored in tables and need no log.
   *
   * @return the sequence number
   */
  long flushedSequence();

  /**
   * Adds a listener for completed flushes.
   *
   * @param listener receives the new {@link #flushedSequence} after each flush
   */
  void onFlush(LongConsumer listener);

  /**
   * Allows compaction to drop versions that no reader at or above {@code version} can see. Before the first call, all
   * versions are retained. The watermark never decreases. It is not stored.
   *
   * @param range user keys, in all families
   * @param version the smallest read timestamp still in use
   */
  void retain(KeyRange range, long version);

  /**
   * Returns the greatest version ever written to this engine. It survives restarts.
   *
   * @return the version; 0 if nothing was written
   */
  long maxVersion();

  /**
   * Returns a named value stored in the manifest.
   *
   * @param name the value's name
   * @return the value; null if there is none
   */
  byte @Nullable [] metadata(String name);

  /**
   * Stores a named value durably and atomically in the manifest.
   *
   * @param name the value's name
   * @param value at most 64 KiB; null deletes the value
   * @return completes when the change is durable
   */
  CompletionStage<Void> putMetadata(String name, byte @Nullable [] value);

  /**
   * Flushes all memtables to tables.
   *
   * @return completes when the tables are installed
   */
  CompletionStage<Void> flush();

  /**
   * Flushes a range and compacts it to its last level, which drops everything that {@link #retain} allows. Also
   * collects garbage in the value store.
   *
   * @param range user keys, in all families
   * @return completes when the compaction is done
   */
  CompletionStage<Void> compact(KeyRange range);

  /**
   * Estimates the disk space of a range from table metadata, to within one or two blocks per table. Reads no data and
   * ignores memtables.
   *
   * @param range user keys, in all families
   * @return bytes
   */
  long approximateBytes(KeyRange range);

  /**
   * Estimates the space of a range of one family, including what is not flushed yet. May take as long as a scan of that
   * part.
   *
   * @param family ID of the column family
   * @param range the user keys
   * @return bytes; by default those of all families
   */
  default long approximateBytes(int family, KeyRange range) {
    return approximateBytes(range);
  }

  /**
   * Draws a few thousand heads of each of the {@link KeyGroups}, without a scan. Their weights add up to an
   * estimate of all. May block on file reads. Preview.
   *
   * @param readTimestamp decides which keys have expired
   * @return the samples; null if the engine cannot draw them
   */
  default @Nullable List<KeyGroups.Sample> sampleKeys(long readTimestamp) {
    return null;
  }

  /**
   * Returns the file system of the engine's files.
   *
   * @return the file system
   * @throws InvalidArgumentException if the engine does not use one
   */
  default Vfs vfs() {
    throw new InvalidArgumentException("this engine has no file system");
  }

  /**
   * Returns a view of {@link #vfs} for bulk writes that should yield the disk to clients, such as snapshots and
   * backups. A write may sync its file and pause, so it blocks, and its failure is final for the file. Do not close the
   * view. Preview.
   *
   * @return the view; by default the file system itself
   * @throws InvalidArgumentException if the engine does not use one
   */
  default Vfs backgroundVfs() {
    return vfs();
  }

  /**
   * Copies the whole store to {@code directory} as of one moment during the call, including every write acknowledged
   * before it. The copy is an independent store. Immutable files are hard-linked, so the directory must be on the same
   * file system; the active parts of the log and the value log are copied. An incomplete checkpoint has no
   * {@code CURRENT} file and is not opened as a store. The copy has the named value {@link #CHECKPOINT_TIME}.
   *
   * @param directory a directory that does not exist
   * @return completes when the copy is durable
   */
  default CompletionStage<Void> checkpoint(String directory) {
    return CompletableFuture.failedFuture(new InvalidArgumentException("this engine does not support checkpoints"));
  }

  /**
   * Writes a range of versions to tables for {@link #ingest(List, LongConsumer)}. The tables contain all families but
   * {@link nokv.api.ColumnFamily#LOCAL}, with values and deletes. Range tombstones are written as deletes of the keys
   * that they cover. Blocks on file reads and writes.
   *
   * @param directory an existing directory; its entries are synced
   * @param range the user keys
   * @param fromVersion the first version (inclusive)
   * @param toVersion the end of the versions (exclusive)
   * @param pin the state to export
   * @param progress called now and then with the number of bytes written so far
   * @return the tables
   * @throws InvalidArgumentException if the engine does not support exports
   */
  default Exported export(String directory, KeyRange range, long fromVersion, long toVersion, Pin pin,
      LongConsumer progress) {
    throw new InvalidArgumentException("this engine does not support table exports");
  }

  /**
   * Tables written by {@link #export}.
   *
   * @param files file names within the directory, in key order
   * @param entries number of versions in the tables
   * @param bytes total size of the tables
   * @param maxVersion the greatest version in the tables; {@code fromVersion - 1} if they are empty
   */
  record Exported(List<String> files, long entries, long bytes, long maxVersion) {}

  /**
   * Ingests tables that {@link #export} of this or another store wrote: all of them or, on failure, none. The engine
   * reads, verifies and rewrites the tables, so the caller keeps the files. Nothing may write until the stage
   * completes, and later writes must use greater versions than those of the tables, so open the oracle afterwards.
   *
   * @param paths the tables in key order; their key ranges must not overlap
   * @param progress called now and then with the number of bytes ingested so far
   * @return completes when the data is durable; fails with {@link nokv.api.CorruptException}, which names file and
   *     offset, if a table is damaged
   */
  default CompletionStage<Void> ingest(List<String> paths, LongConsumer progress) {
    return CompletableFuture.failedFuture(new InvalidArgumentException("this engine does not support table ingestion"));
  }

  /**
   * Ingests versions without the log: all of them or, on failure, none. Installs a region's snapshot if the engine
   * does not support {@link #stage}.
   *
   * @param versions the versions ordered by family, key and descending version. Iterated once, on a thread that may
   *     block. The engine must not contain any version of these keys, and nothing may read or write them until the
   *     stage completes
   * @return completes when the versions are durable. Fails with {@link nokv.api.DiskFullException} or
   *     {@link nokv.api.BusyException} if the caller may retry with a new iterator, or with any exception that
   *     {@code versions} throws
   */
  CompletionStage<Void> ingest(Iterator<EngineBatch.Entry> versions);

  /**
   * Begins to take versions that arrive over time and become visible together, such as a region's snapshot. Without
   * this support, a snapshot is written twice: to a file, and by {@link #ingest(Iterator)}. Preview.
   *
   * @return completes with an empty set of versions, to be installed or discarded; null = not supported
   */
  default @Nullable CompletionStage<StagedVersions> stage() {
    return null;
  }

  /**
   * Like {@link #stage()}, and reserves disk space for the versions until they are installed or discarded. By default,
   * nothing is reserved. Preview.
   *
   * @param bytes their expected size on the disk
   * @return as for {@link #stage()}. Fails with {@link nokv.api.DiskFullException} if they do not fit
   */
  default @Nullable CompletionStage<StagedVersions> stage(long bytes) {
    return stage();
  }

  /**
   * Physically removes all versions of a range, durably and without tombstones, as if they had never been written. The
   * cost is little more than rewriting the tables that extend beyond the range. Nothing may read or write the range
   * until the stage completes. After a failure, some versions may be gone.
   *
   * @param family ID of the column family
   * @param range the user keys
   * @return completes when the versions are removed
   */
  CompletionStage<Void> erase(int family, KeyRange range);

  /**
   * Returns the engine's statistics.
   *
   * @return a JSON tree with the groups
   *     {@code flush, compaction, value_log, wal, write, cache, lsm, hot_keys, recovery}, see {@link Command}
   */
  Map<String, Object> stats();

  /**
   * Closes the engine without a flush and waits for background jobs to end. Durable writes are kept; writes that are
   * not durable may be lost, as after a process crash.
   */
  @Override
  void close();
}

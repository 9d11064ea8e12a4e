package nokv.spi;

import java.util.List;
import nokv.api.InvalidArgumentException;
import org.jspecify.annotations.Nullable;

/**
 * Separate store for large values (key-value separation), in append-only segments. The engine controls it: it decides
 * when to append, stores the pointers, and derives from its manifest which segments its tables reference. One thread at
 * a time may call {@link #append}, {@link #write}, {@link #sync} and {@link #rewind}; reads may run concurrently.
 *
 * <p>Durability: a pointer enters the log or a table only after the {@link #sync} that covers its value or, if the log
 * itself is not synced, after {@link #write}. Replay checks each pointer with {@link #verify} and ends the log at the
 * first invalid one. A pointer is therefore never more durable than its value.
 *
 * <p>Garbage collection: the engine reports garbage with {@link #discard}, asks for {@link #victims} and rewrites the
 * tables that point into them, which reads the values here and appends them again. It calls {@link #drop} when its
 * manifest proves that nothing references a segment and no reader can hold a pointer into it.
 */
public interface ValueStore extends AutoCloseable {
  /**
   * Expected time until a value is overwritten. Each temperature has its own bucket, so that whole segments become
   * garbage together. The order of the constants is part of the value log's format.
   */
  enum Temperature {
    /** New value of a key without history. */
    WARM,
    /** Value that outlived most others in its segment and was moved by garbage collection. */
    COLD,
    /** New value of a key that is overwritten frequently. */
    HOT
  }

  /**
   * One segment.
   *
   * @param bucket the group of segments
   * @param segment number of the segment within its bucket
   * @param bytes size of the segment
   * @param discardedBytes size of the known garbage in it
   * @param sealed true if no further values are appended
   */
  record Segment(int bucket, int segment, long bytes, long discardedBytes, boolean sealed) {}

  /**
   * Referenced records of one segment.
   *
   * @param last the last referenced record
   * @param bytes total size of the referenced records
   */
  record Live(ValuePointer last, long bytes) {
    /**
     * Returns the reference to a single record.
     *
     * @param pointer the record
     * @return the reference
     */
    public static Live of(ValuePointer pointer) {
      return new Live(pointer, pointer.length());
    }

    /**
     * Adds two sets of references to the same segment. They must not have a record in common.
     *
     * @param other the other references
     * @return the sum
     */
    public Live plus(Live other) {
      return new Live(other.last.offset() > last.offset() ? other.last : last, bytes + other.bytes);
    }
  }

  /**
   * Returns the smallest size of values that the engine stores here.
   *
   * @return bytes; {@link Integer#MAX_VALUE} = the engine stores all values in the tree
   */
  int thresholdBytes();

  /**
   * Returns the smallest size of values that flushes and compactions may move here, if the engine expects that to save
   * writes. Preview.
   *
   * @return bytes; at most {@link #thresholdBytes}, which is the default
   */
  default int backgroundThresholdBytes() {
    return thresholdBytes();
  }

  /**
   * Appends a value to the write buffer. The value can be read after {@link #write}. Its family and key are stored with
   * it, so that a segment can be read without the tree.
   *
   * @param family ID of the column family
   * @param key the user key
   * @param value the value
   * @param temperature selects the bucket
   * @return the location of the value
   * @throws VfsException if the buffer was full and could not be written; call {@link #rewind} with the last mark
   */
  ValuePointer append(int family, byte[] key, byte[] value, Temperature temperature);

  /**
   * Writes the buffer to the file system.
   *
   * @throws VfsException if the write failed; call {@link #rewind} with the last mark
   */
  void write();

  /**
   * Writes the buffer, then makes all values durable, including sealed segments and directory entries. A failure is
   * final. Call {@link #write} before to handle a full disk separately.
   *
   * @throws VfsException if the write or the sync failed
   */
  void sync();

  /**
   * Returns the current end of all open segments.
   *
   * @return the mark for {@link #rewind}
   */
  Mark mark();

  /**
   * Removes everything appended since a mark, after a failed {@link #write} or {@link #append}. The removal is durable,
   * so the space can be reused.
   *
   * @param mark the position to return to
   */
  void rewind(Mark mark);

  /** Opaque position at the end of the store. */
  interface Mark {}

  /**
   * Reads and verifies a value.
   *
   * @param pointer the location
   * @return the value
   * @throws nokv.api.CorruptException if the record is damaged; the message names file and offset
   */
  byte[] read(ValuePointer pointer);

  /**
   * Begins a pass over values in the order of their keys, for which a store may read ahead. The pass reads only values
   * that were committed before this call. Preview.
   *
   * @param bufferBytes approximate limit for the memory of the pass
   * @return the pass; by default one that calls {@link #read}
   */
  default Pass beginPass(long bufferBytes) {
    return this::read;
  }

  /** A pass over many values. Used by one thread at a time. Preview. */
  @FunctionalInterface
  interface Pass {
    /**
     * Reads a value, with the errors of {@link ValueStore#read}.
     *
     * @param pointer the location
     * @return the value
     */
    byte[] read(ValuePointer pointer);

    /**
     * Returns whether this pass has read a value ahead.
     *
     * @param pointer the location
     * @return true if {@link #read} needs no file
     */
    default boolean isBuffered(ValuePointer pointer) {
      return false;
    }
  }

  /**
   * Returns whether {@link #read} would be served from memory, like {@link VfsFile#isCached}. After false, the engine
   * may read the value even while its segment is dropped; that read must return the value or throw. Preview.
   *
   * @param pointer the location
   * @return false if the read would wait for a device or a network; by default true
   */
  default boolean isCached(ValuePointer pointer) {
    return true;
  }

  /**
   * Returns true if a record is complete and its checksum matches.
   *
   * @param pointer the location
   * @return true if the value can be read
   */
  boolean verify(ValuePointer pointer);

  /**
   * Returns the length of a value without reading it.
   *
   * @param pointer the location
   * @param keyBytes length of the key that was passed to {@link #append}
   * @return bytes
   */
  int valueLength(ValuePointer pointer, int keyBytes);

  /**
   * Completes recovery. The engine calls this method once at startup, before the first append, with all references from
   * the manifest and the replayed log.
   *
   * <p>Everything else in the segments is garbage, and segments without references are deleted. The last segment of
   * each bucket is truncated after its last complete record that follows the last referenced one without a gap. The end
   * of the log must be durable before the call, because new values may take the place of lost ones. A read-only store
   * only counts the garbage.
   *
   * @param liveRecords the referenced records, one element for each segment
   * @throws nokv.api.CorruptException if a referenced segment is missing or is not a segment
   */
  void recovered(List<Live> liveRecords);

  /**
   * Marks a record as garbage. Background threads call it, several at a time and concurrently with all other methods.
   * The segment may have been dropped already. The mark need not be durable, see {@link #recovered}.
   *
   * @param pointer the location
   */
  void discard(ValuePointer pointer);

  /**
   * Returns all segments.
   *
   * @return a snapshot of their sizes
   */
  List<Segment> segments();

  /**
   * Returns the sealed segments that garbage collection should rewrite now, those with the most garbage first.
   *
   * @param maxBytes limit for their total size; a single segment may exceed it
   * @return the segments; empty if the store meets its space objective
   */
  List<Segment> victims(long maxBytes);

  /**
   * Limits the size of segments, because the disk has little space: the live values of a segment must fit beside it
   * when it is collected. With a limit, the store should also keep no files for reuse. Called regularly, by any thread;
   * must not block. Preview.
   *
   * @param bytes the size at which the current and later segments should end; {@code Long.MAX_VALUE} = no limit
   */
  default void limitSegments(long bytes) {}

  /**
   * Returns the sealed segment with the largest share of garbage, regardless of the space objective. Used when the disk
   * is full.
   *
   * @return at most one segment; empty if none has enough garbage to be worth a rewrite
   */
  default List<Segment> urgentVictims() {
    return victims(1);
  }

  /**
   * Returns the space objective: the largest accepted ratio of segment bytes to live bytes.
   *
   * @return the ratio, at least 1
   */
  default double maxSpaceAmplification() {
    return 1.3;
  }

  /**
   * Seals open segments that consist mostly of garbage, so that they can be collected or dropped. Called by the
   * appending thread between two groups of appends.
   */
  default void sealGarbageSegments() {}

  /**
   * Deletes a sealed segment that nothing references. Background threads call it, one at a time and never during an
   * {@link #append}, but concurrently with reads and {@link #discard}.
   *
   * @param bucket the group of segments
   * @param segment number of the segment within its bucket
   */
  void drop(int bucket, int segment);

  /**
   * Returns the file of a segment, so that the engine can preserve the file when the store no longer needs it.
   *
   * @param bucket the group of segments
   * @param segment number of the segment within its bucket
   * @return the path; null if the segment does not exist or has no file of its own
   */
  default @Nullable String path(int bucket, int segment) {
    return null;
  }

  /** Visitor of the records of a segment. */
  @FunctionalInterface
  interface RecordVisitor {
    /**
     * Receives one record.
     *
     * @param family ID of the column family
     * @param key the user key
     * @param pointer location of the value
     */
    void record(int family, byte[] key, ValuePointer pointer);
  }

  /**
   * Passes all complete records of a segment to a visitor, in the order of the appends and whether they are referenced
   * or not. Used to recover values whose keys in the tree are lost.
   *
   * @param bucket the group of segments
   * @param segment number of the segment within its bucket
   * @param visitor receives each record
   */
  default void records(int bucket, int segment, RecordVisitor visitor) {}

  /**
   * Reads and verifies all records of all segments.
   *
   * @return one text for each problem, with file and offset; empty = no damage
   */
  List<String> check();

  /**
   * Records the current end of the store, between two groups of appends, and returns a task that copies the store up to
   * there, durably. Sealed segments are hard-linked. The task may run on another thread, concurrently with appends;
   * segments that are dropped before it ends may be missing in the copy.
   *
   * @param nodeDirectory data directory of the new node
   * @return copies the store when run
   * @throws InvalidArgumentException if the store does not support checkpoints
   */
  default Runnable checkpoint(String nodeDirectory) {
    throw new InvalidArgumentException("this value store does not support checkpoints");
  }

  /** Closes all segments. */
  @Override
  void close();
}

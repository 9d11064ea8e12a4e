package nokv.spi;

import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * Access to the engine's write-ahead log for a replicator. The replicator's records share the engine's group commit, so
 * a node has one log and one sync for all writes. Thread-safe.
 *
 * <p>A replicator that logs commands itself applies them with {@link StorageEngine#apply}, which writes only to the
 * memtable: the replicator's record is the redo log. It stores its applied position in the same batch, in family
 * {@link nokv.api.ColumnFamily#LOCAL}. After a crash it reads that position and applies all later records again.
 */
public interface EngineLog {
  /** Smallest record type of a replicator; the engine uses the smaller ones. */
  int FIRST_REPLICATOR_TYPE = 64;

  /** Largest record type of a replicator. */
  int LAST_REPLICATOR_TYPE = 127;

  /**
   * Record of a replicator.
   *
   * @param type {@value #FIRST_REPLICATOR_TYPE} to {@value #LAST_REPLICATOR_TYPE}
   * @param payload the content
   */
  @SuppressWarnings("AvoidCommonTypeNames") // always named with its outer type
  record Record(int type, byte[] payload) {}

  /**
   * Position of a record in the log. Later records have greater positions.
   *
   * @param segment number of the log segment
   * @param offset offset within the segment in bytes
   */
  record Position(long segment, long offset) implements Comparable<Position> {
    @Override
    public int compareTo(Position other) {
      int order = Long.compare(segment, other.segment);
      return order != 0 ? order : Long.compare(offset, other.offset);
    }
  }

  /**
   * Appends records in order and without other records between them, then syncs the log, regardless of the engine's
   * {@code sync} option.
   *
   * @param records the records
   * @return completes with their positions when they are durable. Fails with {@link nokv.api.DiskFullException}, in
   *     which case nothing was appended, or {@link nokv.api.ReadOnlyException}
   */
  CompletionStage<List<Position>> append(List<Record> records);

  /**
   * Reads a record.
   *
   * @param position a position that {@link #append} or {@link #replay} returned, not yet released
   * @return the record
   * @throws nokv.api.CorruptException if the record is damaged
   */
  Record read(Position position);

  /**
   * Passes the replicator's records that the log contained at startup to a visitor, oldest first. Call it once, before
   * the first append. Records below the last {@link #release} may be missing.
   *
   * @param visitor receives each record
   */
  void replay(Replay visitor);

  /** Visitor of replayed records. */
  @FunctionalInterface
  interface Replay {
    /**
     * Receives one record.
     *
     * @param position the record's position
     * @param record the record
     */
    void record(Position position, Record record);
  }

  /**
   * Releases all of the replicator's records below {@code position}. The engine recycles a segment when the replicator
   * has released its records and its batches are flushed.
   *
   * @param position the first position still needed
   */
  void release(Position position);

  /**
   * Returns the size of the segments that only the replicator's unreleased records keep from being recycled.
   *
   * @return bytes
   */
  long pinnedBytes();

  /**
   * Sets whether {@link #append} may use the space that the engine keeps for deletes on a full disk; by default it may
   * not. Allow it only if the writers of the records heed {@link #space}. The engine still keeps some space for
   * itself. Does not block. Preview.
   *
   * @param allowed true to use that space
   */
  default void allowReserve(boolean allowed) {}

  /** How much space is left for records. Preview. */
  enum Space {
    /** The disk takes new data, as far as the engine knows. */
    ENOUGH,
    /** The disk is full: no further records should add data. Those that are on their way still fit. */
    LOW,
    /** Like {@link #LOW}, but so little is left that {@link #append} needs {@link #allowReserve}. */
    RESERVE,
    /** Like {@link #RESERVE}, and most of that is used. The rest should go to records that cannot wait. */
    LAST_RESERVE
  }

  /**
   * Returns how much space is left for records. Does not block. Preview.
   *
   * @return the present state
   */
  default Space space() {
    return Space.ENOUGH;
  }

  /**
   * Returns how many bytes of records that remove data can still be appended and applied, with {@link #allowReserve}.
   * Some space then remains for records that cannot wait. Does not block. Preview.
   *
   * @return an estimate, at least 0; meaningful only if {@link #space} is not {@link Space#ENOUGH}
   */
  default long removalBytes() {
    return 0;
  }

  /**
   * Returns the disk space that is left for a snapshot, or for records that add data and their tables. Does not block.
   * Preview.
   *
   * @return bytes; negative if that much is missing; {@code Long.MAX_VALUE} if there is plenty, or it is not known
   */
  default long roomBytes() {
    return Long.MAX_VALUE;
  }

  /**
   * Returns the disk space that is left for records of any kind and their tables, with {@link #allowReserve}. A little
   * more is there for the records that let a replicator {@link #release} its log. Does not block. Preview.
   *
   * @return bytes; negative if that much is missing; {@code Long.MAX_VALUE} if there is plenty, or it is not known
   */
  default long recordBytes() {
    return Long.MAX_VALUE;
  }
}

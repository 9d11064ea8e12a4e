package nokv.engine.lsm;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.DiskWriter;
import nokv.engine.lsm.wal.CommitQueue;
import nokv.engine.lsm.wal.Wal;
import nokv.spi.EngineLog;

/**
 * The replicator's access to the engine's log. Once the log has a record of the replicator, it keeps every segment from
 * the released position on; before that, only the memtables pin segments. Thread-safe.
 */
final class ReplicatorLog implements EngineLog {
  /** The replicator needs no segment. */
  private static final long NONE = Long.MAX_VALUE;

  private final Wal wal;
  private final CommitQueue queue;
  private final DiskLedger space;
  private final MemtableWriter commits;
  private final Runnable onRelease;
  private final LongSupplier firstNeededByMemtables;
  private List<Position> recoveredPositions;
  private volatile long firstNeededSegment;

  /**
   * @param recoveredPositions positions of the replicator's records at opening
   * @param firstNeededByMemtables the first segment that a memtable needs
   * @param onRelease recycles segments that are no longer needed
   */
  ReplicatorLog(Wal wal, CommitQueue queue, DiskLedger space, MemtableWriter commits, List<Position> recoveredPositions,
      LongSupplier firstNeededByMemtables, Runnable onRelease) {
    this.wal = wal;
    this.queue = queue;
    this.space = space;
    this.commits = commits;
    this.recoveredPositions = recoveredPositions;
    this.firstNeededByMemtables = firstNeededByMemtables;
    this.onRelease = onRelease;
    this.firstNeededSegment = recoveredPositions.isEmpty() ? NONE : recoveredPositions.getFirst().segment();
  }

  static boolean isReplicatorRecord(int type) {
    return type >= FIRST_REPLICATOR_TYPE && type <= LAST_REPLICATOR_TYPE;
  }

  /** The first segment that the replicator needs, or {@link Long#MAX_VALUE} if it needs none. */
  long firstNeededSegment() {
    return firstNeededSegment;
  }

  @Override
  public CompletionStage<List<Position>> append(List<Record> records) {
    for (Record record : records) {
      if (!isReplicatorRecord(record.type())) {
        return CompletableFuture.failedFuture(new InvalidArgumentException("a replicator's record has type "
            + record.type() + ", expected " + FIRST_REPLICATOR_TYPE + " to " + LAST_REPLICATOR_TYPE));
      }
    }
    synchronized (this) {
      // Pin the current segment before the records are written, so that no flush recycles it meanwhile.
      if (firstNeededSegment == NONE) firstNeededSegment = wal.segments().lastKey();
    }
    return queue.append(records);
  }

  @Override
  public void allowReserve(boolean allowed) {
    commits.allowReserveForRecords(allowed);
  }

  @Override
  public Space space() {
    return space.space();
  }

  @Override
  public long removalBytes() {
    return Math.max(0, space.roomForAppends(DiskWriter.REMOVAL) / 2); // each record is written to a table, too
  }

  @Override
  public long recordBytes() {
    return space.isScarce() ? space.roomForAppends(DiskWriter.UPKEEP) : Long.MAX_VALUE;
  }

  @Override
  public long roomBytes() {
    return space.isScarce() ? space.roomForAppends(DiskWriter.LARGE_JOB) : Long.MAX_VALUE;
  }

  @Override
  public Record read(Position position) {
    Record record = wal.read(position);
    if (!isReplicatorRecord(record.type())) {
      throw new CorruptException("the record at segment " + position.segment() + ", offset " + position.offset()
          + " is not a replicator's");
    }
    return record;
  }

  @Override
  public void replay(Replay visitor) {
    List<Position> positions;
    synchronized (this) {
      positions = recoveredPositions;
      recoveredPositions = new ArrayList<>();
    }
    wal.readAll(positions, visitor);
  }

  @Override
  public void release(Position position) {
    synchronized (this) {
      if (firstNeededSegment == NONE || position.segment() <= firstNeededSegment) return;
      firstNeededSegment = position.segment();
    }
    onRelease.run();
  }

  @Override
  public long pinnedBytes() {
    long from = firstNeededSegment;
    if (from == NONE) return 0;
    long to = firstNeededByMemtables.getAsLong();
    return from >= to
        ? 0
        : wal.segments().subMap(from, true, to, false).values().stream().mapToLong(Long::longValue).sum();
  }
}

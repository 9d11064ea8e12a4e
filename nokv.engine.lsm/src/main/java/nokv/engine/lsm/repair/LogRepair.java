package nokv.engine.lsm.repair;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import nokv.api.CorruptException;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.manifest.SyncWatermark;
import nokv.engine.lsm.read.BatchRangeDeletes;
import nokv.engine.lsm.wal.BatchRecord;
import nokv.engine.lsm.wal.Wal;
import nokv.engine.lsm.wal.WalRepair;
import nokv.engine.lsm.wal.WalSalvage;
import nokv.engine.lsm.wal.WalVisitor;
import nokv.spi.EngineLog;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;

/**
 * Repairs a damaged log so that it replays. Restores names and headers of segments. Truncates the log at a damaged
 * record, so that the state is a prefix of the acknowledged writes. Skips entries whose values are lost, and keeps
 * later ones.
 */
final class LogRepair {
  private final StoreDirectory directory;
  private final Vfs vfs;
  private final ValueStore values;
  private final RepairReport report;
  private final LostFileDirectory lostFiles;
  private final long flushedSequence;
  private final List<EngineLog.Position> withLostValues = new ArrayList<>();
  private long firstSegment;
  private String outcome = "sound";

  /** @param firstSegment the first segment needed; 0 = all that exist */
  LogRepair(StoreDirectory directory, ValueStore values, RepairReport report, long flushedSequence, long firstSegment) {
    this.directory = directory;
    this.vfs = directory.vfs();
    this.values = values;
    this.report = report;
    this.lostFiles = new LostFileDirectory(directory);
    this.flushedSequence = flushedSequence;
    this.firstSegment = firstSegment;
  }

  /** The first segment needed after the repair. */
  long firstSegment() {
    return firstSegment;
  }

  /** The outcome, for the result of the repair. */
  String outcome() {
    return outcome;
  }

  void run() {
    var logFiles = new WalRepair(vfs, directory.path(), firstSegment);
    List<String> repaired = logFiles.run(foreign -> {
      report.addRepaired(foreign + " is a copy of another segment and was moved to " + directory.lostPath());
      lostFiles.moveToLost(foreign);
    });
    repaired.forEach(report::addRepaired);
    if (!repaired.isEmpty()) outcome = "mended";
    if (SyncWatermark.isDamaged(vfs, directory.path(), SyncWatermark.OF_LOG)) {
      report.addRepaired(
          directory.path() + "/" + SyncWatermark.OF_LOG + " was damaged; the next opening creates a new one");
      logFiles.deleteSyncWatermark();
    }
    WalVisitor visitor = this::visitRecord;
    try {
      Wal.replay(vfs, directory.path(), firstSegment, visitor);
    } catch (CorruptException e) {
      report.addLost(String.valueOf(e.getMessage()));
      withLostValues.clear();
      truncate(WalSalvage.validEnd(vfs, directory.path(), firstSegment, visitor));
      logFiles.deleteSyncWatermark();
    }
    for (EngineLog.Position position : withLostValues) blankLostValues(logFiles, position);
  }

  private boolean visitRecord(int type, MemorySegment payload, EngineLog.Position position, boolean durable) {
    if (type != BatchRecord.TYPE) return true;
    BatchRecord batch = BatchRecord.of(payload);
    if (batch.sequence() <= flushedSequence) return true;
    if (BatchRangeDeletes.survivingPointers(batch).stream().allMatch(values::verify)) return true;
    // Records that were not synced end here, as after a power loss.
    if (!durable) return false;
    withLostValues.add(position);
    return true;
  }

  private void blankLostValues(WalRepair logFiles, EngineLog.Position position) {
    String path = WalSalvage.path(directory.path(), position.segment());
    int blanked = logFiles.blankLostValues(position, pointer -> !values.verify(pointer));
    report.addEntriesWithoutValues(blanked);
    report.setOldVersionsMayReappear();
    report
        .addLost(path + " has " + blanked + " entries at offset " + position.offset() + " whose values are lost; they "
            + "are skipped");
  }

  private void truncate(EngineLog.Position end) {
    boolean nothingLeft = end.offset() == 0 && end.segment() <= Math.max(1, firstSegment);
    outcome = nothingLeft
        ? "lost from its beginning"
        : "cut in segment " + end.segment() + " at offset " + end.offset()
            + "; later writes are lost";
    for (long segment : WalSalvage.segments(vfs, directory.path()).reversed()) {
      // If nothing is left, segment numbers start again, so no file with an old number may remain.
      if (segment < end.segment() && !nothingLeft) continue;
      String path = WalSalvage.path(directory.path(), segment);
      if (segment != end.segment() || end.offset() == 0) {
        lostFiles.moveToLost(path);
        continue;
      }
      // In place, so that the intact records survive an interruption. The whole file is in lost/replaced.
      try (VfsFile file = vfs.open(path, Vfs.Mode.READ_WRITE)) {
        file.truncate(end.offset());
        file.sync();
      }
    }
    vfs.syncDirectory(directory.path() + "/wal");
    if (nothingLeft) firstSegment = 0;
  }
}

package nokv.engine.lsm.repair;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.api.CorruptException;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.level.TableFileManager;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.read.BatchRangeDeletes;
import nokv.engine.lsm.table.BlockCache;
import nokv.engine.lsm.table.TableReader;
import nokv.engine.lsm.wal.BatchRecord;
import nokv.engine.lsm.wal.Wal;
import nokv.engine.lsm.wal.WalSalvage;
import nokv.runtime.plugins.ValueSample;
import nokv.spi.ValuePointer;
import nokv.spi.Vfs;
import nokv.spi.VfsException;

/** Finds a pointer into each value segment that a damaged store refers to. Skips what it cannot read. */
public final class ValueSampler {
  private final StoreDirectory directory;
  private final Map<SegmentId, ValuePointer> durable = new LinkedHashMap<>();
  private final Map<SegmentId, ValuePointer> unsynced = new LinkedHashMap<>();
  private long flushedSequence;

  private ValueSampler(StoreDirectory directory) {
    this.directory = directory;
  }

  /** Samples a directory that the caller has locked. Changes nothing. */
  public static ValueSample sample(StoreDirectory directory) {
    var sampler = new ValueSampler(directory);
    if (!sampler.readManifest()) sampler.readTables();
    return new ValueSample(List.copyOf(sampler.durable.values()), List.copyOf(sampler.unsynced.values()));
  }

  /** Returns false if the manifest is missing or damaged. */
  private boolean readManifest() {
    if (!Manifest.exists(directory.vfs(), directory.path())) return false;
    try (Manifest manifest = Manifest.read(directory.vfs(), directory.path(), Long.MAX_VALUE)) {
      for (var add : manifest.tables()) addTable(add.table());
      flushedSequence = manifest.flushedSequence();
      readLog(Math.max(1, manifest.walSegment()));
      return true;
    } catch (CorruptException | VfsException _) {
      return false;
    }
  }

  private void readTables() {
    flushedSequence = Manifest.salvage(directory.vfs(), directory.path()).flushedSequence();
    for (String path : directory.paths()) {
      if (!path.endsWith(".sst")) continue;
      try (TableReader table = TableReader.open(directory.vfs().open(path, Vfs.Mode.READ), new BlockCache(0))) {
        addTable(TableFileManager.describe(0, 0, table));
      } catch (CorruptException | VfsException _) {
        // The check or repair reports it.
      }
    }
    readLog(WalSalvage.firstContiguousSegment(directory.vfs(), directory.path()));
  }

  private void addTable(TableMeta table) {
    for (var reference : table.valueReferences()) add(durable, reference.last());
  }

  private void readLog(long firstSegment) {
    try {
      Wal.replay(directory.vfs(), directory.path(), firstSegment, (type, payload, position, synced) -> {
        if (type != BatchRecord.TYPE) return true;
        BatchRecord batch = BatchRecord.of(payload);
        if (batch.sequence() <= flushedSequence) return true;
        for (var pointer : BatchRangeDeletes.survivingPointers(batch)) add(synced ? durable : unsynced, pointer);
        return true;
      });
    } catch (CorruptException | VfsException _) {
      // The check or repair reports it.
    }
  }

  private static void add(Map<SegmentId, ValuePointer> sample, ValuePointer pointer) {
    sample.putIfAbsent(new SegmentId(pointer.bucket(), pointer.segment()), pointer);
  }
}

package nokv.engine.lsm;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.engine.lsm.compaction.ValueSegmentManager;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.wal.Wal;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.plugins.PluginRecord;
import nokv.spi.StorageEngine;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFiles;

/*
 * How a running store is copied
 *
 * An entered super version keeps its table files, and every value-log segment that its tables or memtables refer to.
 * The super version, the manifest's state and the log from the first needed segment on are consistent only while no
 * manifest edit can happen. So under that lock the checkpoint takes a snapshot of the manifest, copies the log up to
 * its current end, and records the ends of the value log, which are past every value that the copied log points to. All
 * other files are immutable and are linked afterwards, while edits continue. A flush beforehand keeps the copied log
 * short.
 *
 * The copy is marked as unfinished until CURRENT is durable, so an interrupted one is neither opened nor repaired.
 */

/** Writes one checkpoint. */
record CheckpointJob(VersionSet versions, Manifest manifest, Wal wal, ValueSegmentManager valueSegments,
    DiskLedger space, StoreDirectory source, StoreDirectory target, long beganMillis) {
  /** Call after a flush. */
  void run() {
    Vfs vfs = source.vfs();
    if (vfs.exists(target.path())) {
      throw new InvalidArgumentException(target.path() + " exists; give a new directory for the checkpoint");
    }
    try {
      var mark = new UnfinishedMark(vfs, target.path(), UnfinishedMark.Operation.CHECKPOINT);
      mark.set();
      // The checkpoints in the store's directory serve backups, which are needed most on a full disk.
      if (!target.path().startsWith(source.path() + "/") && space.isFullAt(target.path())) {
        throw new DiskFullException("no checkpoint in " + target.path() + ": its disk is full, and it would keep the "
            + "space of all data that are removed. Free some space first, or make a backup on another disk");
      }
      copy(vfs);
      mark.clear();
    } catch (RuntimeException e) {
      // A part of a checkpoint would keep the space of deleted data, and the name. But it may be that of another call.
      if (!(e instanceof VfsException v) || v.kind() != VfsException.Cause.EXISTS) deleteTarget(vfs, e);
      if (e instanceof VfsException v && v.kind() == VfsException.Cause.NO_SPACE) {
        throw new DiskFullException("no disk space for a checkpoint; free some. " + e.getMessage(), e);
      }
      throw e;
    }
  }

  private void deleteTarget(Vfs vfs, RuntimeException failure) {
    try {
      VfsFiles.deleteTree(vfs, target.path());
    } catch (VfsException e) {
      failure.addSuppressed(e);
    }
  }

  private void copy(Vfs vfs) {
    target.create();
    PluginRecord.copy(vfs, source.path(), target.path());
    byte[] time = ByteBuffer.allocate(Long.BYTES).putLong(beganMillis).array();
    var snapshot = new Manifest.ManifestSnapshot[1];
    var values = new Runnable[1];
    var tables = new ArrayList<TableFile>();
    int stripe = SuperVersion.stripe();
    SuperVersion[] superVersion = new SuperVersion[1];
    try {
      versions.withoutEdits(() -> {
        superVersion[0] = versions.enter(stripe);
        snapshot[0] = manifest.snapshotWith(StorageEngine.CHECKPOINT_TIME, time);
        tables.addAll(superVersion[0].levels.all());
        wal.copyTo(target.path(), manifest.walSegment());
        values[0] = valueSegments.checkpoint(target.path());
      });
      for (TableFile table : tables)
        vfs.link(source.tablePath(table.meta.fileName()), target.tablePath(table.meta.fileName()));
      values[0].run();
    } finally {
      if (superVersion[0] != null) superVersion[0].leave(stripe);
    }
    vfs.syncDirectory(target.tablesPath());
    snapshot[0].write(vfs, target.path());
  }
}

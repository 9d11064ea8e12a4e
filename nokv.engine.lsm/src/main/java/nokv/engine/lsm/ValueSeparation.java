package nokv.engine.lsm;

import java.util.Set;
import nokv.engine.lsm.compaction.CompactionRunner.ValueMoves;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.SegmentId;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.table.Compression;
import nokv.spi.ValueStore;

/**
 * Decides whether jobs move medium values to the value store. Such a value is too small to be worth a second sync in
 * its commit, but compactions would rewrite it many times. Thread-safe.
 */
record ValueSeparation(EngineOptions options, ValueStore values, DiskLedger space) {
  ValueMoves forFlush() {
    return new ValueMoves(values.thresholdBytes(), mediumThreshold(), Set.of());
  }

  ValueMoves forCompaction(Set<SegmentId> relocated) {
    return new ValueMoves(Integer.MAX_VALUE, mediumThreshold(), relocated);
  }

  /** Returns true if the configuration lets medium values move. Compression would not reach them afterwards. */
  private boolean isEnabled() {
    return values.backgroundThresholdBytes() < values.thresholdBytes()
        && options.compression(LevelLayout.LAST_LEVEL) == Compression.NONE;
  }

  private int mediumThreshold() {
    return isEnabled() && isStoreLarge() && hasRoomForGarbage() && !isCollectionLagging()
        ? values.backgroundThresholdBytes()
        : Integer.MAX_VALUE;
  }

  /** A smaller store is rewritten only about once, and scans are fastest if the cached blocks hold the values. */
  private boolean isStoreLarge() {
    return space.dataBytes() > Math.max(options.cacheBytes(), options.levels().levelBytes());
  }

  /** Overwritten values keep their space for longer in the value store, which must not be what fills the disk. */
  private boolean hasRoomForGarbage() {
    return !space.isScarce() && space.availableBytes() > space.dataBytes() / 2;
  }

  /** Writers never wait for value collection. They do wait for compactions, which bounds the garbage in the tree. */
  private boolean isCollectionLagging() {
    long bytes = 0;
    long garbage = 0;
    for (ValueStore.Segment segment : values.segments()) {
      bytes += segment.bytes();
      garbage += segment.discardedBytes();
    }
    // One compaction of level 0 reports the garbage of all its flushes at once.
    double slack = 2.0 * options.levels().level0Trigger() * options.memtableBytes();
    return bytes > values.maxSpaceAmplification() * (bytes - garbage) + Math.max(slack, bytes / 8.0);
  }
}

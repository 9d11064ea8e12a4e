package nokv.raftstore.store;

import nokv.raftstore.log.RaftLogs;
import nokv.spi.StorageEngine;

/**
 * Truncates the raft logs of a store. If old log segments stay pinned, flushes the engine or rewrites the entries that
 * pin them. Used by the store loop only.
 */
final class LogTruncator {
  private static final int TICKS_BETWEEN_TRUNCATIONS = 20;

  private final StoreLoop loop;
  private final StoreOptions options;
  private final StorageEngine engine;
  private final RaftLogs logs;
  private final RaftLogWriter logWriter;
  private final PeerRegistry peers;
  private long nextTick;
  /** True until all logs were checked after the start or a flush. Only a flush lets a sleeping peer release entries. */
  private boolean flushed = true;

  LogTruncator(StoreLoop loop, StoreOptions options, StorageEngine engine, RaftLogs logs, RaftLogWriter logWriter,
      PeerRegistry peers) {
    this.loop = loop;
    this.options = options;
    this.engine = engine;
    this.logs = logs;
    this.logWriter = logWriter;
    this.peers = peers;
  }

  /** Called when the engine has flushed everything up to a sequence number. */
  void onFlushed(long sequence) {
    peers.flushed(sequence);
    flushed = true;
  }

  /** Called once per round, before the log writer. */
  void work() {
    if (logWriter.isAppending() || loop.ticks() < nextTick) return;
    nextTick = loop.ticks() + TICKS_BETWEEN_TRUNCATIONS;
    boolean overLimit = logs.pinnedBytes() > options.pinnedBytes();
    boolean all = flushed || overLimit;
    flushed = false;
    var batch = logs.batch();
    boolean unflushed = false;
    for (RegionPeer peer : all ? peers.all() : peers.busy()) {
      if (!all && peer.isClosed()) continue;
      long durable = Math.min(peer.applier.flushedIndex(), peer.appliedIndex());
      long index = peer.log.truncationIndex(durable, overLimit ? 0 : options.keepBytes());
      if (index > peer.log.truncatedIndex()) batch.truncate(peer.log, index);
      unflushed |= durable < peer.appliedIndex();
    }
    unflushed |= peers.removedRegions.isUnflushed();
    peers.removedRegions.removeLogs(batch);
    if (batch.isEmpty() && overLimit) {
      // The oldest segment is pinned by entries that are not flushed to tables yet, or by regions with little activity.
      if (unflushed) engine.flush();
      else logs.regionsPinningOldestSegment().forEach(batch::appendAgain);
    }
    if (!batch.isEmpty()) logWriter.append(batch, logs::release);
    else if (all) logs.release();
  }
}

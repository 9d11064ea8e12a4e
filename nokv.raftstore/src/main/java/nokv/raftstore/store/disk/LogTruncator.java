package nokv.raftstore.store.disk;

import java.time.Duration;
import java.util.List;
import nokv.api.KeyRange;
import nokv.raftstore.log.LogBatch;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.log.RegionLog;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.spi.StorageEngine;

/**
 * Truncates the raft logs of a store. Above the limit of the store's log, frees its oldest segment: drops the entries
 * there that are in tables, and writes the other records again. A quiet store also frees the segments beyond
 * {@code log_keep} that no follower needs, and one short of space all those. Used by the store loop only.
 */
public final class LogTruncator {
  private static final int TICKS_BETWEEN_TRUNCATIONS = 20;
  /** Time in which a store that has returned can catch up from the longer log. */
  private static final Duration CATCH_UP = Duration.ofMinutes(5);
  /** Beyond this part of the data, a snapshot costs less than the log. */
  private static final int DATA_PER_LOG = 4;
  /** Multiple of {@code log_keep} that is kept for a running follower: two large values can exceed the option. */
  private static final int KEEP_FOR_RUNNING = 8;
  /** A store is quiet after this time without a flush, in which no other store was away. */
  private static final Duration QUIET = Duration.ofSeconds(30);
  /** A truncation writes a state record for each region. These alone must not cause the next one. */
  private static final long QUIET_BYTES_PER_REGION = 1024;

  private final StoreLoop loop;
  private final StoreOptions options;
  private final StorageEngine engine;
  private final RaftLogs logs;
  private final RaftLogWriter logWriter;
  private final PeerRegistry peers;
  private final StoreLiveness liveness;
  private final DiskReserve reserve;
  private long nextTick;
  private long quietSinceTick;
  /** Size of the data, measured after each flush if the leaders are together. */
  private long dataBytes;
  /** True until all logs were checked after the start or a flush. Only a flush lets a sleeping peer release entries. */
  private boolean flushed = true;

  public LogTruncator(StoreLoop loop, StoreOptions options, StorageEngine engine, RaftLogs logs,
      RaftLogWriter logWriter,
      PeerRegistry peers, StoreLiveness liveness, DiskReserve reserve) {
    this.reserve = reserve;
    this.liveness = liveness;
    this.loop = loop;
    this.options = options;
    this.engine = engine;
    this.logs = logs;
    this.logWriter = logWriter;
    this.peers = peers;
  }

  /** Called when the engine has flushed everything up to a sequence number. */
  public void onFlushed(long sequence) {
    peers.flushed(sequence);
    quietSinceTick = loop.ticks();
    flushed = true;
  }

  /** Called once per round, before the log writer. */
  public void work() {
    if (logWriter.isAppending() || loop.ticks() < nextTick) return;
    nextTick = loop.ticks() + TICKS_BETWEEN_TRUNCATIONS;
    long extraBytes = extraBytes();
    boolean overLimit = logs.pinnedBytes() - Math.max(extraBytes, peers.snapshotQueue.heldBytes()) > options
        .pinnedBytes();
    boolean all = flushed || overLimit;
    var batch = logs.batch();
    if (overLimit) freeOldestSegment(batch);
    else shrinkIfQuiet(batch);
    if (batch.isEmpty()) truncateLongLogs(batch, Math.max(options.keepBytes(), extraBytes));
    peers.removedRegions.removeLogs(batch, logWriter::hasStepsOf);
    if (!batch.isEmpty()) logWriter.append(batch, this::onTruncated);
    else if (all) logs.release();
  }

  /** Waiting entries go next. On a slow disk, another truncation is already due, and they would never get a turn. */
  private void onTruncated() {
    logs.release();
    logWriter.work();
  }

  /** Regions whose leaders are together are large, so a restart of another store must not cost their snapshots. */
  private long extraBytes() {
    if (!peers.together) return 0;
    if (flushed) dataBytes = engine.approximateBytes(KeyRange.ALL);
    return liveness.wasAnyAway(CATCH_UP.toNanos() / options.tick().toNanos()) ? dataBytes / DATA_PER_LOG : 0;
  }

  private void truncateLongLogs(LogBatch batch, long keepBytes) {
    for (RegionPeer peer : flushed ? peers.all() : peers.busy()) {
      if (!flushed && peer.isClosed()) continue;
      long durable = durableIndex(peer);
      long index = Math.max(peer.log.truncationIndex(Math.min(durable, replicatedIndex(peer)), keepBytes),
          peer.log.truncationIndex(durable, Math.max(keepBytes, KEEP_FOR_RUNNING * options.keepBytes())));
      index = peer.snapshots.truncationIndex(index);
      if (index > peer.log.truncatedIndex()) truncate(batch, peer.log, index);
    }
    flushed = false;
  }

  /** Drops only the oldest entries, so that a store that was away for a short time needs no snapshots. */
  private void freeOldestSegment(LogBatch batch) {
    boolean unflushed = peers.removedRegions.isUnflushed();
    boolean copies = false;
    for (RegionLog log : logs.regionsPinningOldestSegment()) {
      RegionPeer peer = peers.findRegistered(log.region());
      long index = log.lastIndexOfOldestSegment();
      if (peer == null || index > peer.appliedIndex()) {
        batch.appendAgain(log);
        copies = true;
      } else if (index > Math.max(durableIndex(peer), log.truncatedIndex())) {
        unflushed = true;
      } else {
        truncate(batch, log, index);
      }
    }
    if (unflushed) engine.flush();
    // Writes may fill several segments a second. Copies could keep the log above its limit for good.
    else if (!copies) nextTick = loop.ticks() + 1;
  }

  /** Frees the oldest segment if that takes no flush, no copy of entries and no snapshot. */
  private void shrinkIfQuiet(LogBatch batch) {
    long quietTicks = QUIET.toNanos() / options.tick().toNanos();
    boolean full = reserve.isShort();
    if (!full && (loop.ticks() - quietSinceTick < quietTicks || liveness.wasAnyAway(quietTicks))) return;
    if (logs.pinnedBytes() <= Math.max(full ? 0 : options.keepBytes(), QUIET_BYTES_PER_REGION * peers.all().size()))
      return;
    List<RegionLog> pinning = logs.regionsPinningOldestSegment();
    if (pinning.stream().allMatch(this::canLeaveOldestSegment)) {
      for (RegionLog log : pinning) truncate(batch, log, log.lastIndexOfOldestSegment());
      if (full) nextTick = loop.ticks() + 1;
    } else {
      quietSinceTick = loop.ticks();
    }
  }

  private boolean canLeaveOldestSegment(RegionLog log) {
    RegionPeer peer = peers.findRegistered(log.region());
    if (peer == null) return false;
    long unneeded = peer.snapshots.truncationIndex(Math.min(durableIndex(peer), replicatedIndex(peer)));
    return log.lastIndexOfOldestSegment() <= Math.max(unneeded, log.truncatedIndex());
  }

  /** Returns the index that all followers on running stores have, if this peer leads. */
  private long replicatedIndex(RegionPeer peer) {
    long index = Long.MAX_VALUE;
    if (!peer.leads()) return index;
    for (Peer other : peer.region().getPeersList()) {
      // A follower that is stuck on its full disk must not take the last space of the others.
      if (reserve.isNearlyUsed() && !liveness.isPresent(other.getStoreId())) continue;
      if (other.getPeerId() != peer.peerId && liveness.quietTicks(other.getStoreId()) <= 2L * options.electionTicks()) {
        index = Math.min(index, peer.node.matchIndex(other.getPeerId()));
      }
    }
    return index;
  }

  /** The log is the only copy of the entries that are not in tables. */
  private void truncate(LogBatch batch, RegionLog log, long index) {
    long durable = peers.findRegistered(log.region()) instanceof RegionPeer peer ? durableIndex(peer) : 0;
    if (index > Math.max(durable, log.truncatedIndex())) {
      throw new IllegalStateException(
          "region " + log.region() + " would drop entry " + index + ", but its tables end at entry " + durable);
    }
    batch.truncate(log, index);
  }

  private static long durableIndex(RegionPeer peer) {
    return Math.min(peer.applier.flushedIndex(), peer.appliedIndex());
  }
}

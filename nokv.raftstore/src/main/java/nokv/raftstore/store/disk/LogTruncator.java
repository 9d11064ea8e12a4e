package nokv.raftstore.store.disk;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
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
import nokv.spi.EngineLog;
import nokv.spi.StorageEngine;

/**
 * Truncates the raft logs of a store. Above the limit of the store's log, frees its oldest segment: drops the entries
 * there that are in tables, and writes the other records again. A quiet store also frees the segments beyond
 * {@code log_keep} that no follower needs, and one with little space all those. Used by the store loop only.
 */
public final class LogTruncator {
  private static final int TICKS_BETWEEN_TRUNCATIONS = 20;
  /** Time in which a store that has returned can catch up from the longer log. */
  private static final Duration CATCH_UP = Duration.ofMinutes(5);
  /** A snapshot costs less than a log that exceeds the size of the data divided by this. */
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
  private final MajoritySpace space;
  /** See {@link MajoritySpace#isTight}. */
  private boolean isTight;
  private long nextTick;
  private long quietSinceTick;
  /** Size of the data, measured after each flush if the leaders are together. */
  private long dataBytes;
  /** True until all logs were checked after the start or a flush. Only a flush lets a sleeping peer release entries. */
  private boolean flushed = true;

  public LogTruncator(StoreLoop loop, StoreOptions options, StorageEngine engine, RaftLogs logs,
      RaftLogWriter logWriter,
      PeerRegistry peers, StoreLiveness liveness, MajoritySpace space) {
    this.space = space;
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
    // A fast writer can fill a small disk between two regular checks.
    if (space.isTight(logs.pinnedBytes())) nextTick = loop.ticks();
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
    isTight = space.isTight(logs.pinnedBytes());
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
        truncate(batch, log, isTight ? Math.max(index, unneededIndex(peer)) : index);
      }
    }
    if (unflushed) engine.flush();
    // Writes may fill several segments a second. Copies could keep the log above its limit for good.
    else if (!copies) nextTick = loop.ticks() + 1;
  }

  /** Frees the oldest segment if that takes no flush, no copy of entries and no snapshot. */
  private void shrinkIfQuiet(LogBatch batch) {
    long quietTicks = QUIET.toNanos() / options.tick().toNanos();
    if (!isTight && (loop.ticks() - quietSinceTick < quietTicks || liveness.wasAnyAway(quietTicks))) return;
    if (logs.pinnedBytes() <= Math.max(isTight ? 0 : options.keepBytes(), QUIET_BYTES_PER_REGION * peers.all().size()))
      return;
    List<RegionLog> pinning = logs.regionsPinningOldestSegment();
    if (pinning.stream().allMatch(this::canLeaveOldestSegment)) {
      for (RegionLog log : pinning) {
        // A disk with little space has small segments, which writes fill faster than they would go one by one.
        long unneeded = isTight ? unneededIndex(Objects.requireNonNull(peers.findRegistered(log.region()))) : 0;
        truncate(batch, log, Math.max(log.lastIndexOfOldestSegment(), unneeded));
      }
      if (isTight) nextTick = loop.ticks() + 1;
    } else {
      quietSinceTick = loop.ticks();
    }
  }

  private boolean canLeaveOldestSegment(RegionLog log) {
    RegionPeer peer = peers.findRegistered(log.region());
    return peer != null && log.lastIndexOfOldestSegment() <= Math.max(unneededIndex(peer), log.truncatedIndex());
  }

  /** Returns the index up to which neither a recovery nor a follower needs the entries. */
  private long unneededIndex(RegionPeer peer) {
    long index = peer.snapshots.truncationIndex(Math.min(durableIndex(peer), replicatedIndex(peer)));
    return Math.min(index, peer.log.lastIndex());
  }

  /** Returns the index that all followers have for which the log is kept, if this peer leads. */
  private long replicatedIndex(RegionPeer peer) {
    long index = Long.MAX_VALUE;
    if (!peer.leads()) return index;
    for (Peer other : peer.region().getPeersList()) {
      long matched = peer.node.matchIndex(other.getPeerId());
      // A new leader does not know how far a follower is that is away.
      boolean followsLog = matched >= peer.log.truncatedIndex()
          || (matched == 0 && !liveness.isPresent(other.getStoreId()));
      if (other.getPeerId() != peer.peerId && keepsLogFor(other.getStoreId(), followsLog))
        index = Math.min(index, matched);
    }
    return index;
  }

  /*
   *  this disk                the log is kept for a follower
   *  has room                 whose store runs
   *  is tight                 whose store takes part, or runs and has done so lately
   *  or the follower's, full  also one that restarts, because no snapshot would fit beside its old copy
   *  has its last reserve     only one that takes part, and needs no snapshot
   */
  private boolean keepsLogFor(long store, boolean followsLog) {
    boolean runs = liveness.quietTicks(store) <= 2L * options.electionTicks();
    if (!isTight) return runs;
    EngineLog.Space own = space.own();
    if (own == EngineLog.Space.LAST_RESERVE) return followsLog && liveness.isPresent(store);
    boolean isFull = own != EngineLog.Space.ENOUGH || liveness.wasFull(store);
    Duration longest = runs ? QUIET : followsLog && isFull ? CATCH_UP : Duration.ZERO;
    return liveness.awayTicks(store) <= longest.dividedBy(options.tick());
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

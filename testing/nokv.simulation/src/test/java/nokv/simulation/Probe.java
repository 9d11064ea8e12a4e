package nokv.simulation;

import java.util.Arrays;
import java.util.List;

/**
 * A state that matters. The summary counts the histories that reach it, and faults aim at it. Most probes are the call
 * of a method of the product; the simulation reports the others itself.
 */
public enum Probe {
  // The invariants rely on these, so every history must reach them.
  ENGINE_STARTS("engine.lsm.LsmEngine#start"),
  STORE_STARTS("raftstore.store.Store#start"),
  ROUND_ENDS("raftstore.store.Store#endRound"),
  MESSAGE_SENT("raftstore.net.GrpcNetwork#send"),
  ENTRIES_COMMITTED("raftstore.store.peer.RegionPeer#apply"),
  STATE_RECORDED("raftstore.log.RegionLog#nextState"),
  RECORDS_STORED("raftstore.log.LogBatch#onStored"),
  BATCH_APPLIED("engine.lsm.LsmEngine#apply"),

  // Raft
  CAMPAIGN_BEGINS("raftstore.raft.RaftNode#campaign"),
  VOTE_GRANTED,
  ENTRIES_ACKNOWLEDGED,
  LEADER_ELECTED("raftstore.raft.RaftNode#becomeLeader"),
  LEADERSHIP_HANDED_OVER("raftstore.raft.Leader#sendTimeoutNow"),
  LEADER_STEPS_DOWN("raftstore.raft.RaftNode#stepDown"),
  APPEND_REJECTED("raftstore.raft.Leader#onAppendRejected"),
  LOG_TAIL_REPLACED,
  PROPOSAL_UNDETERMINED("raftstore.store.region.RegionErrors#undetermined"),
  READ_CONFIRMED_BY_MAJORITY("raftstore.raft.Leader#readByRound"),
  LEADER_SLEEPS("raftstore.store.peer.PeerTicker#sleepAsLeader"),
  LEASE_SUPERSEDED,

  // The log
  LOG_TRUNCATED("raftstore.log.LogBatch#truncate"),
  LOG_LIMIT_EXCEEDED("raftstore.store.disk.LogTruncator#freeOldestSegment"),
  ENTRIES_COPIED("raftstore.log.LogBatch#appendAgain"),
  ENTRIES_READ_BACK("raftstore.log.RaftLogs#readFromDisk"),
  LOG_REMOVED("raftstore.log.LogBatch#remove"),
  ILL_LEADER_HANDS_OVER("raftstore.store.leadership.LeaderMover#transfer"),
  LEADER_COMMITS_NOTHING("raftstore.store.disk.DiskHealth#onNoCommits"),
  DISK_PROBED("raftstore.store.disk.DiskHealth#probeLog"),
  APPEND_REFUSED("raftstore.store.loop.RaftLogWriter#onAppendFailed"),

  // Regions and snapshots
  SPLIT_PROPOSED("raftstore.store.AdminHandler#split"),
  REGION_SPLIT("raftstore.store.apply.Applier#split"),
  REGION_SPLIT_BY_ITSELF("raftstore.admin.RegionAdmin#splitAutomatically"),
  MERGE_BEGINS("raftstore.store.peer.RegionMerge#start"),
  MERGE_STEP("raftstore.store.region.RegionTransitions#applyMergeStep"),
  MERGE_COMMITS("raftstore.store.peer.RegionPeer#catchUpForMerge"),
  MERGE_LOSES_SOURCE("raftstore.store.peer.RegionMerge#driveWithoutSource"),
  PEERS_CHANGED("raftstore.store.region.RegionTransitions#applyChange"),
  RANGE_OCCUPIED("raftstore.store.peer.PeerRegistry#isLeftoverOfMerge"),
  PEER_NEEDS_ROOM("raftstore.store.peer.Membership#removeForRoom"),
  VOTER_DEMOTED("raftstore.store.peer.Membership#beginRemoval"),
  DEMOTED_PEER_ASKED("raftstore.store.peer.RegionPeer#notifyCommitted"),
  SUSPECT_DESCRIBED("raftstore.store.peer.PeerCollector#onAnswer"),
  ORPHAN_CHECKED("raftstore.store.peer.PeerCollector#hasPassedMerge"),
  SUSPECT_ERASED("raftstore.store.peer.PeerCollector#erase"),
  PEER_ERASED("raftstore.store.peer.PeerRegistry#erase"),
  PLACEMENT_ACTS("raftstore.placement.OperatorScheduler#execute"),
  STORE_ADDED,
  STORE_REMOVED,
  CHANGE_CONFIRMED,
  PROGRESS_AWAITED,
  SNAPSHOT_SENT("raftstore.net.GrpcNetwork#sendSnapshot"),
  SNAPSHOT_BROKEN("raftstore.store.SnapshotReceiver#suspend"),
  SNAPSHOT_RESUMED("raftstore.store.snapshot.SnapshotStream#resume"),
  SNAPSHOT_INSTALLING("raftstore.store.snapshot.SnapshotInstaller#install"),
  SNAPSHOT_INSTALLED("raftstore.store.peer.RegionPeer#onInstalled"),
  /** The log still has uncommitted entries of an earlier term at the snapshot's index. */
  SNAPSHOT_REPLACES_LONGER_LOG,

  // The fence
  CLUSTER_OPENS("raftstore.txn.server.FenceGuard#commitOpenEntry"),
  REQUEST_FENCED("raftstore.txn.server.FenceGuard#refusal"),

  // Transactions
  KEYS_LOCKED("raftstore.txn.server.PrewriteAction#lock"),
  PRIMARY_COMMITS("raftstore.txn.client.Committer#commitPrimary"),
  LOCKS_COMMIT("raftstore.txn.client.Committer#commitLocks"),
  OUTCOME_RESOLVED("raftstore.txn.client.Committer#resolveOutcome"),
  COMMITS_GROUPED("raftstore.txn.server.PrewriteGroup#newVersions"),
  SERIES_ENDS("raftstore.txn.client.CallQueue#onSeriesEnded"),
  SERIES_CUT("raftstore.txn.client.CallQueue#giveBack"),
  CALL_WITHDRAWN("raftstore.txn.client.CallQueue#withdraw"),
  SUM_READ_BACK("raftstore.txn.client.BlindWrites#readSum"),
  RANGE_DELETE_CANCELLED("raftstore.txn.client.RangeDeleter#afterCancel"),
  REFUSED_FOR_SPACE("raftstore.txn.client.Committer#removeLocks"),
  REMOVAL_PACED("raftstore.store.disk.MajoritySpace#pace"),
  LOCK_MET("raftstore.txn.client.LockResolver#resolve"),
  ASYNC_COMMIT_DECIDED("raftstore.txn.client.LockResolver#decideAsyncCommit"),
  LOCK_KEPT_ALIVE("raftstore.txn.server.TransactionActions#heartBeat"),
  LOCK_SWEPT("raftstore.txn.client.LockGarbageCollector#forceResolve"),
  READS_VALIDATED("raftstore.txn.client.ReadValidation#validate"),
  FOLLOWER_READS("raftstore.client.FollowerReads#requestIndex"),
  SAFE_INDEX_AWAITED("raftstore.txn.client.SafeIndexClient#awaitApplied"),
  SAFE_POINT_RAISED,
  SNAPSHOT_TOO_OLD,
  SNAPSHOT_OUTLIVES_LEASE,
  OUTCOME_UNKNOWN,
  EXPIRY_SEEN,
  RENEWAL_COMMITTED,
  FEED_RESOLVED,
  FEED_RESUMED,

  // Timestamps
  TIMESTAMP_LEASE_BEGINS("tso.TimestampServer#startLease"),
  TIMESTAMP_TAKEOVER("tso.TimestampServer#beginTakeover"),
  TIMESTAMP_LEASE_RELEASED("tso.Ceiling#release"),
  TIMESTAMP_CONFIRMED("tso.TimestampIssuer#confirmAndIssue"),
  TIMESTAMP_SERVER_IDLE("tso.TimestampServer#becomeIdle"),
  TIMESTAMP_RELAYED("tso.TsoClient#relay"),

  // The engine and its disk
  COMMIT_WAITS_AT_HEAD("engine.lsm.wal.CommitRequest#rejoin"),
  FLUSH("engine.lsm.Flusher#run"),
  COMPACTION("engine.lsm.Compactor#replace"),
  COMPACTION_GIVEN_UP("engine.lsm.GarbageState#postpone"),
  WRITER_DOES_NOT_FIT("engine.lsm.space.DiskLedger#onShortage"),
  BALLAST_SHRINKS("engine.lsm.space.Ballast#shrinkTo"),
  QUOTA_PROBED("engine.lsm.space.FreeSpace#probeQuota"),
  TABLE_PURGED("engine.lsm.Compactor#purgeFilter"),
  WAL_ROTATES("engine.lsm.wal.Wal#rotate"),
  WAL_SEGMENT_RECYCLED("engine.lsm.wal.Wal#addSpare"),
  MANIFEST_REWRITTEN("engine.lsm.manifest.Manifest#rewrite"),
  POWER_CUT_TRIED,
  SECOND_POWER_CUT_TRIED,
  CRASH_IN_FILE_OPERATION,
  CRASH_IN_RECOVERY,
  DISK_ERROR,
  DISK_LOST,
  BACKUP_RESTORED,
  STANDBY_FEED_WRITTEN("standby.HistoryHold#keep"),
  STANDBY_READ,

  // The Redis front
  READS_COMBINED("protocol.resp.server.execution.CommandRunner#runCombinedReads"),

  // The end of a history
  SERVES_BESIDE_ILL_STORE,
  SERVES_WITH_SLOW_DISKS,
  REDIS_CLIENTS_SERVED;

  static final List<Probe> ALL = List.of(values());

  /** Empty if the simulation reports it. */
  final String method;

  Probe() {
    method = "";
  }

  Probe(String method) {
    this.method = "nokv." + method;
  }

  boolean isRequired() {
    return compareTo(BATCH_APPLIED) <= 0;
  }

  /** Returns true if every write reaches it, or every read. */
  boolean isFrequent() {
    return isRequired() || this == ENTRIES_ACKNOWLEDGED || this == READ_CONFIRMED_BY_MAJORITY;
  }

  static List<String> methods() {
    return Arrays.stream(values()).map(probe -> probe.method).toList();
  }
}

package nokv.raftstore.client;

import java.util.HashSet;
import java.util.Set;
import nokv.raftstore.proto.Peer;
import org.jspecify.annotations.Nullable;

/**
 * Retry state of one request. Used by one thread at a time.
 *
 * <p>A request ends in one of two ways. A <em>redirect</em> means that a response contained new information (another
 * leader, other regions). Redirects count against {@code max_retries}, because a healthy cluster needs few of them.
 * <em>Waits</em> for an election, a restarting store or a busy store are not counted: they take as long as the election
 * takes, in any number of attempts. The deadline limits them.
 */
final class RetryState {
  final long deadlineNanos;
  int redirects;
  int waits;
  int briefWaits;
  /** Null = read from the leader. */
  @Nullable
  FollowerReads followers;
  /** True if an earlier attempt may have taken effect. */
  boolean outcomeUnknown;
  /** The size of an answer that is too large for a connection that it would share with others; 0 = it is not. */
  long largeAnswerBytes;
  /** True if the leader has confirmed that it leads, since the last failure. */
  boolean leaderConfirmed;
  /** Stores that did not respond. */
  Set<Long> unreachableStores = Set.of();
  Failure failure = Failure.UNAVAILABLE;
  /** The route of the last attempt that has timed out; null = none has. */
  @Nullable
  Route lateRoute;
  String lastError = "no store was asked, because the time limit raft.request_deadline was over; other commands on the "
      + "same keys, or the cluster, took too long";
  /** Stores tried since the last wait; they are not tried again before the next one. */
  private final Set<Long> triedStores = new HashSet<>(4);
  /** All stores tried so far. A hint to one of them contains no new information, so it is followed but not counted. */
  private final Set<Long> allTriedStores = new HashSet<>(4);
  private int nextIndex;
  /** The leader that has timed out although another store follows it, and how often; 0 = none. */
  private long slowStore;
  private int slowAttempts;

  /** The exception to throw if no attempt had an effect. */
  enum Failure {
    UNAVAILABLE,
    /** Unavailable, because the store has taken the request and not answered in time. */
    LATE,
    /** Unavailable, because the store had no room for a read or a write. */
    BUSY,
    DISK_FULL,
    READ_ONLY
  }

  RetryState(long deadlineNanos, @Nullable FollowerReads followers, int turn) {
    this.deadlineNanos = deadlineNanos;
    this.followers = followers;
    this.nextIndex = turn;
  }

  /** Returns a copy for a group of items that is retried independently. */
  RetryState fork() {
    var fork = new RetryState(deadlineNanos, followers, nextIndex);
    fork.redirects = redirects;
    fork.waits = waits;
    fork.briefWaits = briefWaits;
    fork.outcomeUnknown = outcomeUnknown;
    fork.largeAnswerBytes = largeAnswerBytes;
    fork.unreachableStores = unreachableStores;
    fork.failure = failure;
    fork.lateRoute = lateRoute;
    fork.lastError = lastError;
    fork.slowStore = slowStore;
    fork.slowAttempts = slowAttempts;
    fork.allTriedStores.addAll(allTriedStores);
    return fork;
  }

  void recordFailure(Failure kind, @Nullable String error) {
    failure = kind;
    lastError = String.valueOf(error);
  }

  void recordUnreachable(long storeId) {
    var stores = new HashSet<>(unreachableStores);
    stores.add(storeId);
    unreachableStores = stores;
  }

  /** Called when a store names a leader that has not responded to this request. */
  void onStillLeads(Peer leader) {
    if (failure != Failure.LATE) return;
    slowAttempts = leader.getStoreId() == slowStore ? slowAttempts + 1 : 1;
    slowStore = leader.getStoreId();
  }

  /** Returns the time limit of the next attempt to read at a peer. */
  long readNanos(long usualNanos, Peer peer) {
    return peer.getStoreId() == slowStore ? (long) Math.scalb((double) usualNanos, slowAttempts) : usualNanos;
  }

  boolean hasTried(long storeId) {
    return triedStores.contains(storeId);
  }

  boolean hasEverTried(long storeId) {
    return allTriedStores.contains(storeId);
  }

  /** Makes all stores eligible again, after a wait or a change of the regions. */
  void newRound() {
    triedStores.clear();
  }

  /**
   * Returns the peer to try next: the known leader unless it was tried since the last wait, otherwise the voters in
   * turn. Null = the region has no eligible peer.
   */
  @Nullable
  Peer nextPeer(Route route) {
    var peers = route.region.getPeersList();
    var leader = route.leader();
    if (leader != null && !triedStores.contains(leader.getStoreId())) {
      nextIndex = peers.indexOf(leader) + 1;
      return markTried(leader);
    }
    for (int round = 0; round < 2; round++) {
      for (int i = 0; i < peers.size(); i++) {
        var peer = peers.get(Math.floorMod(nextIndex + i, peers.size()));
        if (peer.getLearner() || triedStores.contains(peer.getStoreId())) continue;
        nextIndex += i + 1;
        return markTried(peer);
      }
      triedStores.clear();
    }
    return null;
  }

  /** Returns any peer, for a read from replicas. */
  @Nullable
  Peer nextReplica(Route route) {
    var peers = route.region.getPeersList();
    return peers.isEmpty() ? null : peers.get(Math.floorMod(nextIndex++, peers.size()));
  }

  private Peer markTried(Peer peer) {
    triedStores.add(peer.getStoreId());
    allTriedStores.add(peer.getStoreId());
    return peer;
  }
}

package nokv.raftstore.store.peer;

import java.util.List;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.DescribeWaitResult;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.region.RegionException;
import nokv.spi.EngineBatch;
import org.jspecify.annotations.Nullable;

/**
 * Access of the transaction layer to the regions of one store. Thread-safe; no method blocks. Stages fail with
 * {@code RegionException}.
 */
public interface RegionAccess {
  /** Adds a listener for leadership changes. Call this before the store starts. */
  void listen(LeadershipListener listener);

  /** Returns the regions that this store leads, as far as it knows. */
  List<Region> ledRegions();

  /**
   * Checks that the peer named in the context is on this store, has the same epoch and leads. Completes when the local
   * engine contains everything committed before this call. Leadership is confirmed by lease or by a read index, without
   * a log entry.
   */
  CompletionStage<Leadership> confirmLeadership(Context context);

  /**
   * Like {@link #confirmLeadership}, for everything that was acknowledged before this call, and without an applied
   * index. Under a valid {@link Lease} it completes at once.
   */
  CompletionStage<Leadership> confirmByLease(Context context);

  /** Returns the data of all regions on this store, also of those that it does not lead. */
  ReplicaTable replicas();

  /**
   * Checks the same as {@link #confirmLeadership}, but only from what this store knows, without asking the region's
   * peers. The local engine then contains everything committed in earlier terms and all acknowledged proposals of this
   * term, and a proposal fails if another store leads by now. This is sufficient for requests that end with a proposal.
   * Returns null if this store is not known to lead; call {@link #confirmLeadership} then.
   */
  @Nullable
  Leadership knownLeadership(Context context);

  /**
   * Returns true if this store has led a region with these bounds ever since it was confirmed. Otherwise a read in
   * between may have missed keys, because they were erased or replaced by a snapshot.
   */
  default boolean stillLeads(Region region, long term) {
    Leadership now = knownLeadership(
        Context.newBuilder().setRegionId(region.getId()).setEpoch(region.getEpoch()).build());
    return now != null && now.term() == term;
  }

  /** Returns the lease of the region of a key, which need not be valid; null if this store does not lead it. */
  @Nullable
  Lease leaseOf(byte[] key);

  /** Returns the state of all peers on this store, as of a moment after this call. Wakes no region. */
  CompletionStage<List<PeerState>> peerStates();

  /** Says what the requests to a region wait for. Fails unless this store leads it. */
  CompletionStage<DescribeWaitResult> describeWait(Context context);

  /** Returns the error for a transaction for which the disks of a region's stores are too full; otherwise null. */
  @Nullable
  RegionException spaceRefusal(Region region, Prewrite prewrite);

  /**
   * Replicates a batch of versions and completes when it is applied to the local engine. Concurrent proposals share a
   * log entry. Each batch is applied as a whole, or not at all if the region's epoch version has changed
   * ({@code EpochNotMatch}).
   *
   * @return a stage that fails with {@code Undetermined} if leadership was lost and the outcome is unknown, and with
   *     {@code NotLeader} or another error if nothing was or will be written
   */
  CompletionStage<Void> propose(Leadership lead, List<EngineBatch.Entry> writes);

  /**
   * A region that this store leads.
   *
   * @param region bounds, epoch and peers at the time of the call
   * @param term the leader's term; a proposal in any other term is refused
   * @param applied the local engine contains the log at least up to this index
   */
  record Leadership(Region region, long term, long applied) {}

  /**
   * A peer of this store.
   *
   * @param leads true if it is the leader, as far as it knows
   * @param applied the index up to which the engine contains the log
   * @param last the last index of the log
   */
  record PeerState(Region region, long peerId, long term, boolean leads, long applied, long last) {}

  /** Receives leadership changes, on the thread of the store loop. Implementations must return immediately. */
  interface LeadershipListener {
    /**
     * Called when this store's peer has become leader and has applied all entries of earlier terms, and when the bounds
     * of a led region have changed by a split or merge.
     */
    void onLeading(Region region, long term);

    void onNotLeading(long regionId);
  }
}

package nokv.raftstore.store;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.net.EntryPreloader;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.DescribeWaitResult;
import nokv.raftstore.proto.FindChangesResult.PeerState;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.apply.PendingProposal;
import nokv.raftstore.store.disk.DiskHealth;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.peer.ReplicaTable;
import nokv.raftstore.store.region.RegionCommand;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.spi.EngineBatch;
import org.jspecify.annotations.Nullable;

/** The {@link RegionAccess} of one store: hands reads and proposals to the region's peer on the store loop. */
record LocalRegionAccess(StoreLoop loop, PeerRegistry peers, DiskHealth disk,
    EntryPreloader preloader, RegionWaits waits) implements RegionAccess {
  /** Mailbox bytes charged for a read. */
  private static final long READ_COST_BYTES = 64;

  @Override
  public void listen(LeadershipListener listener) {
    peers.leadership.listen(listener);
  }

  @Override
  public List<Region> ledRegions() {
    return peers.leadership.regions();
  }

  @Override
  public CompletionStage<Leadership> confirmLeadership(Context context) {
    var done = new CompletableFuture<Leadership>();
    peers.run(context, READ_COST_BYTES, done, peer -> peer.reads.add(context, done));
    return done;
  }

  @Override
  public ReplicaTable replicas() {
    return peers.replicas;
  }

  @Override
  public @Nullable Leadership knownLeadership(Context context) {
    return peers.leadership.find(context) instanceof Lease lease ? leadership(lease) : null;
  }

  @Override
  public CompletionStage<Leadership> confirmByLease(Context context) {
    return peers.leadership.find(context) instanceof Lease lease && lease.isValid()
        ? CompletableFuture.completedFuture(leadership(lease))
        : confirmLeadership(context);
  }

  private static Leadership leadership(Lease lease) {
    return new Leadership(lease.region(), lease.term(), 0);
  }

  @Override
  public @Nullable Lease leaseOf(byte[] key) {
    return peers.leadership.find(key);
  }

  @Override
  public CompletionStage<List<PeerState>> peerStates() {
    var done = new CompletableFuture<List<PeerState>>();
    boolean accepted = loop.offer(READ_COST_BYTES, () -> {
      var states = new ArrayList<PeerState>();
      for (RegionPeer peer : peers.activePeers()) {
        states.add(new PeerState(peer.region(), peer.self().getPeerId(), peer.node.term(), peer.leads(),
            peer.appliedIndex(), peer.node.lastIndex()));
      }
      loop.complete(done, states);
    });
    return accepted ? done : CompletableFuture.failedFuture(RegionErrors.busy("the store's mailbox is full"));
  }

  @Override
  public CompletionStage<DescribeWaitResult> describeWait(Context context) {
    var done = new CompletableFuture<DescribeWaitResult>();
    peers.run(context, READ_COST_BYTES, done, peer -> {
      if (peer.leads()) loop.complete(done, waits.describe(peer));
      else loop.fail(done, RegionErrors.notLeader(context.getRegionId(), peer.leader()));
    });
    return done;
  }

  @Override
  public @Nullable RegionException spaceRefusal(Region region, Prewrite prewrite) {
    return disk.space.refusal(region, prewrite);
  }

  @Override
  public CompletionStage<Void> propose(Leadership lead, List<EngineBatch.Entry> writes) {
    for (EngineBatch.Entry write : writes) {
      if (write.version() == EngineBatch.OF_BATCH) {
        return CompletableFuture.failedFuture(
            new IllegalArgumentException("the proposer of a replicated write must set its version"));
      }
    }
    var done = new CompletableFuture<Region>();
    var proposal = new RegionCommand.Proposal(lead.region().getEpoch().getVersion(), List.copyOf(writes));
    var pending = new PendingProposal(proposal, lead.term(), done);
    Runnable propose = () -> peers.run(lead.region().getId(), proposal.bytes(), done, peer -> {
      var full = disk.proposalError(peer);
      if (full != null) loop.fail(done, full);
      else peer.proposals.add(pending);
    });
    if (pending.entry() instanceof byte[] data) preloader.preload(lead.region(), data).thenRun(propose);
    else propose.run();
    return done.thenAccept(region -> {});
  }
}

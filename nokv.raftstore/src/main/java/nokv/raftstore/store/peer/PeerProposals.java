package nokv.raftstore.store.peer;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Proposal;
import nokv.raftstore.store.apply.Applier;
import nokv.raftstore.store.apply.PendingProposal;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionCommand;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionTransitions;

/**
 * Proposals to a region until they are committed. Each is in exactly one place: collected (not proposed), proposed (in
 * the log, outcome unknown), or with the applier. When leadership is lost, collected proposals fail with
 * {@code NotLeader} and proposed ones with {@code Undetermined}. Those of the applier are committed and are answered
 * there, unless the applier fails. Used by the store loop only.
 */
public final class PeerProposals {
  private final StoreLoop loop;
  private final RegionPeer peer;
  private final long entryBytes;
  private final List<PendingProposal> collected = new ArrayList<>();
  private final ArrayDeque<Applier.LoggedProposals> proposed = new ArrayDeque<>();
  /** The last entry of this leader that changes the region's bounds or peers. */
  private long changeIndex;

  PeerProposals(StoreLoop loop, RegionPeer peer, long entryBytes) {
    this.loop = loop;
    this.peer = peer;
    this.entryBytes = entryBytes;
  }

  public void add(PendingProposal waiting) {
    Region region = peer.region();
    peer.ticker.wake();
    if (!peer.leads() || peer.node.term() != waiting.term()) {
      loop.fail(waiting.completion(), RegionErrors.notLeader(region.getId(), peer.leader()));
    } else if (RegionTransitions.isMergeSource(region)) {
      loop.fail(waiting.completion(), RegionErrors.merging(region));
    } else {
      collected.add(waiting);
    }
  }

  /** Proposes a command other than writes, immediately. */
  public void proposeNow(CompletableFuture<Region> done, Supplier<Proposal> proposer) {
    peer.ticker.wake();
    var waiting = new PendingProposal(new RegionCommand.Proposal(peer.region().getEpoch().getVersion(), List.of()),
        peer.node.term(), done);
    onProposed(proposer.get(), List.of(waiting));
    if (peer.leads()) changeIndex = peer.node.lastIndex();
  }

  /** Returns true while other stores may have applied a change of the region that this one has not. */
  public boolean isChangingRegion() {
    return peer.appliedIndex() < changeIndex;
  }

  boolean isQuiet() {
    return collected.isEmpty();
  }

  /** Proposes the collected writes as one entry, or as several if they exceed the maximum entry size. */
  void propose() {
    int from = 0;
    while (from < collected.size()) {
      int to = from;
      long bytes = 0;
      while (to < collected.size() && (to == from || bytes + collected.get(to).proposal().bytes() <= entryBytes)) {
        bytes += collected.get(to++).proposal().bytes();
      }
      var group = List.copyOf(collected.subList(from, to));
      byte[] data = group.size() == 1 && group.getFirst().entry() instanceof byte[] encoded
          ? encoded
          : RegionCommand.encode(new RegionCommand.Writes(group.stream().map(PendingProposal::proposal).toList()));
      onProposed(peer.node.propose(data), group);
      from = to;
    }
    collected.clear();
  }

  private void onProposed(Proposal result, List<PendingProposal> waiting) {
    long region = peer.region().getId();
    switch (result) {
      case Proposal.Appended appended ->
        proposed.add(new Applier.LoggedProposals(appended.index(), appended.term(), waiting));
      case Proposal.Refused refused -> failProposals(waiting, switch (refused.reason()) {
        case NOT_LEADER, NOT_MEMBER -> RegionErrors.notLeader(region, peer.leader());
        case TRANSFERRING -> RegionErrors.switching("leadership of region " + region + " is being transferred");
        case BUSY -> RegionErrors.busy("too many uncommitted proposals to region " + region);
      });
    }
  }

  /** Removes and returns the proposals that belong to these committed entries. */
  List<Applier.LoggedProposals> takeCommitted(List<LogEntry> entries) {
    if (proposed.isEmpty()) return List.of();
    var taken = new ArrayList<Applier.LoggedProposals>();
    for (LogEntry entry : entries) {
      while (!proposed.isEmpty() && proposed.getFirst().index() < entry.index()) failUndetermined(proposed.remove());
      if (proposed.isEmpty() || proposed.getFirst().index() > entry.index()) continue;
      var logged = proposed.remove();
      if (logged.term() == entry.term()) taken.add(logged);
      else failUndetermined(logged);
    }
    return taken;
  }

  void failUndetermined(Applier.LoggedProposals logged) {
    assert !peer.hasLease() : "the lease ends before a write that this engine may lack releases its readers";
    failProposals(logged.proposals(), RegionErrors.undetermined(peer.region().getId()));
  }

  /** Fails all proposals, because leadership is lost or the peer ends. */
  void fail(RegionException reason) {
    changeIndex = 0;
    failProposals(collected, reason);
    collected.clear();
    while (!proposed.isEmpty()) failUndetermined(proposed.remove());
  }

  private void failProposals(List<PendingProposal> waiting, RegionException reason) {
    loop.completeAll(waiting, each -> each.completion().completeExceptionally(reason));
  }
}

package nokv.raftstore.store.peer;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.SafeIndexResult;
import nokv.raftstore.raft.ReadState;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionTransitions;

/**
 * Pending reads of a region. All reads of a round share one confirmation of the leader; then they wait until everything
 * committed before it is applied. Used by the store loop only.
 */
public final class PeerReads {
  private record QueuedRead(long epochVersion, CompletableFuture<RegionAccess.Leadership> done) {}

  private record ConfirmedReads(long index, List<QueuedRead> reads) {}

  private record AwaitedEntry(SafeIndexResult.Position entry, CompletableFuture<Void> done) {}

  private final StoreLoop loop;
  private final PeerRegistry peers;
  private final RegionPeer peer;
  private List<QueuedRead> collected = new ArrayList<>();
  private final Map<Long, List<QueuedRead>> awaitingConfirmation = new HashMap<>();
  private final List<ConfirmedReads> awaitingApply = new ArrayList<>();
  /** The entries for which reads of this follower wait. */
  private final List<AwaitedEntry> awaitedEntries = new ArrayList<>(0);
  private long nextContext = 1;

  PeerReads(StoreLoop loop, PeerRegistry peers, RegionPeer peer) {
    this.loop = loop;
    this.peers = peers;
    this.peer = peer;
  }

  public void add(Context context, CompletableFuture<RegionAccess.Leadership> done) {
    Region region = peer.region();
    peer.ticker.wake();
    if (!peer.leads()) {
      loop.fail(done, RegionErrors.notLeader(region.getId(), peer.leader()));
    } else if (context.getEpoch().getVersion() != region.getEpoch().getVersion()) {
      loop.fail(done, peers.epochNotMatch(region, context.getEpoch().getVersion()));
    } else if (RegionTransitions.isMergeSource(region)) {
      loop.fail(done, RegionErrors.merging(region));
    } else {
      collected.add(new QueuedRead(context.getEpoch().getVersion(), done));
    }
  }

  public boolean isQuiet() {
    return collected.isEmpty() && awaitingConfirmation.isEmpty();
  }

  /** Requests one read index for all collected reads. */
  void requestReadIndex() {
    if (collected.isEmpty()) return;
    long context = nextContext++;
    if (peer.node.readIndex(context)) awaitingConfirmation.put(context, collected);
    else failReads(collected, RegionErrors.busy("too many pending reads of region " + peer.region().getId()));
    collected = new ArrayList<>();
  }

  void onConfirmed(ReadState state) {
    var reads = awaitingConfirmation.remove(state.context());
    if (reads != null) awaitingApply.add(new ConfirmedReads(state.index(), reads));
  }

  /** Completes the confirmed reads whose index has been applied. */
  void completeApplied() {
    if (!awaitedEntries.isEmpty()) awaitedEntries.removeIf(this::completeIfApplied);
    if (awaitingApply.isEmpty()) return;
    var ready = new ArrayList<QueuedRead>();
    for (Iterator<ConfirmedReads> each = awaitingApply.iterator(); each.hasNext();) {
      ConfirmedReads next = each.next();
      if (next.index > peer.appliedIndex()) continue;
      ready.addAll(next.reads);
      each.remove();
    }
    if (ready.isEmpty()) return;
    Region region = peer.region();
    if (RegionTransitions.isMergeSource(region)) {
      failReads(ready, RegionErrors.merging(region));
      return;
    }
    var lead = new RegionAccess.Leadership(region, peer.node.term(), peer.appliedIndex());
    long version = region.getEpoch().getVersion();
    loop.completeAll(ready.stream().filter(read -> read.epochVersion == version).toList(),
        read -> read.done.complete(lead));
    for (QueuedRead read : ready) {
      if (read.epochVersion != version) loop.fail(read.done, peers.epochNotMatch(region, read.epochVersion));
    }
  }

  /** See {@link Replica#awaitApplied}. */
  void awaitApplied(SafeIndexResult.Position entry, CompletableFuture<Void> done) {
    awaitedEntries.add(new AwaitedEntry(entry, done));
    completeApplied();
  }

  /** Commits the awaited entries that have arrived. The leader would say so only with its next heartbeat. */
  void commitAwaited() {
    for (AwaitedEntry each : awaitedEntries) peer.node.commitKnown(each.entry.getIndex(), each.entry.getTerm());
  }

  /** Returns true if the wait is over. */
  private boolean completeIfApplied(AwaitedEntry awaited) {
    if (awaited.entry.getIndex() > peer.appliedIndex()) return awaited.done.isDone();
    loop.complete(awaited.done, null);
    return true;
  }

  /** Fails all reads, because leadership is lost or the peer ends. */
  void fail(RegionException reason) {
    failReads(collected, reason);
    collected = new ArrayList<>();
    awaitingConfirmation.values().forEach(reads -> failReads(reads, reason));
    awaitingConfirmation.clear();
    awaitingApply.forEach(each -> failReads(each.reads, reason));
    awaitingApply.clear();
  }

  private void failReads(List<QueuedRead> reads, RegionException reason) {
    loop.completeAll(reads, read -> read.done.completeExceptionally(reason));
  }
}

package nokv.raftstore.store.peer;

import java.util.concurrent.CompletableFuture;
import nokv.api.KeyRange;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.SafeIndexResult;
import nokv.raftstore.store.apply.Applier;
import nokv.raftstore.store.region.RegionState;

/**
 * This store's data of a region, in any role. It ends when the region's bounds change, and before the keys are erased
 * or replaced by a snapshot. Thread-safe.
 */
public final class Replica implements ReadableRegion {
  private static final long MAILBOX_BYTES = 64;

  private final PeerRegistry peers;
  private final Applier applier;
  private final Region region;
  private final KeyRange keys;
  private volatile boolean ended;

  Replica(PeerRegistry peers, Applier applier, Region region) {
    this.peers = peers;
    this.applier = applier;
    this.region = region;
    keys = RegionState.range(region);
  }

  @Override
  public Region region() {
    return region;
  }

  @Override
  public KeyRange keys() {
    return keys;
  }

  @Override
  public boolean hasEnded() {
    return ended;
  }

  void end() {
    ended = true;
  }

  /** Returns the last entry in the engine. An entry counts here before its proposer learns that it is applied. */
  public SafeIndexResult.Position applied() {
    RegionState state = applier.applied();
    return SafeIndexResult.Position.newBuilder().setIndex(state.appliedIndex()).setTerm(state.appliedTerm()).build();
  }

  public long appliedIndex() {
    return applier.applied().appliedIndex();
  }

  /** Waits for an entry that the leader has applied. The wait has no limit; the caller cancels the result to end it. */
  public CompletableFuture<?> awaitApplied(SafeIndexResult.Position entry) {
    var done = new CompletableFuture<Void>();
    peers.run(region.getId(), MAILBOX_BYTES, done, peer -> peer.reads.awaitApplied(entry, done));
    return done;
  }

  /** Makes this leader send its entries to a store without delay for a while, because reads wait for them there. */
  public void stopSparing(long store) {
    peers.run(region.getId(), MAILBOX_BYTES, new CompletableFuture<>(), peer -> peer.appends.stopSparing(store));
  }
}

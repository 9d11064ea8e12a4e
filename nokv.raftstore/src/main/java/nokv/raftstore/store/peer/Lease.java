package nokv.raftstore.store.peer;

import nokv.api.KeyRange;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionState;

/*
 * How any thread reads under a leader's lease
 *
 * The store loop publishes the time until which no other leader can exist. A reader compares it with the LeaseClock,
 * reads the engine, and then checks that the lease has not ended. No message to the loop is needed.
 *
 * Invariants, which RegionPeer keeps:
 * - A lease exists only after the leader has applied an entry of its own term. Writes are acknowledged after they are
 *   applied, so the engine has every acknowledged write.
 * - The time is withdrawn before the message leaves that could let another peer serve these keys: the one that
 *   transfers the leadership, a vote, or an entry that splits or merges the region or changes its peers.
 * - The lease ends before a proposal fails with an unknown outcome. Reads wait for that proposal, and would then miss a
 *   write that other stores apply.
 * - The lease ends before the region's keys are erased or replaced by a snapshot. The check after the read covers a
 *   reader that has stalled for any time.
 */
/** This store's leadership of a region, for one term and one epoch. Thread-safe. */
public final class Lease implements ReadableRegion {
  static final long NONE = Long.MIN_VALUE;

  private final StoreLoop loop;
  private final Region region;
  private final long term;
  private final KeyRange keys;
  private volatile long endNanos = NONE;
  private volatile boolean ended;
  private volatile boolean used;

  Lease(StoreLoop loop, Region region, long term) {
    this.loop = loop;
    this.region = region;
    this.term = term;
    keys = RegionState.range(region);
  }

  @Override
  public Region region() {
    return region;
  }

  public long term() {
    return term;
  }

  @Override
  public KeyRange keys() {
    return keys;
  }

  /** Returns true if the engine has every write to the region that was acknowledged before this call. */
  public boolean isValid() {
    long end = endNanos;
    if (end == NONE || loop.leaseClock.nanos() - end >= 0) return false;
    if (!used) used = true;
    return true;
  }

  @Override
  public boolean hasEnded() {
    return ended;
  }

  /** @param nanos by {@link StoreLoop#leaseClock}; {@link #NONE} = the lease is not valid */
  void setEnd(long nanos) {
    assert !ended : "a lease that has ended is never valid again";
    if (endNanos != nanos) endNanos = nanos;
  }

  /** Returns true if no time is published. */
  boolean isWithdrawn() {
    return endNanos == NONE;
  }

  /** Returns true if a read has used the lease since the last call. */
  boolean takeUsed() {
    if (!used) return false;
    used = false;
    return true;
  }

  void end() {
    endNanos = NONE;
    ended = true;
  }
}

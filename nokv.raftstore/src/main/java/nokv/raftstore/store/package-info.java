/**
 * One store: the peers of its regions, their raft groups over one log, and the loop that drives them. See
 * {@code docs/internals/raftstore.md}.
 *
 * <p>A request takes this path: {@code RequestDispatcher} receives it, the transaction layer executes it and uses
 * {@link nokv.raftstore.store.RegionAccess} to read and propose, and {@code StoreLoop} runs the rounds in which
 * {@code RegionPeer}, the replica of one region, does its work. {@link nokv.raftstore.store.Store} puts the parts
 * together.
 *
 * <p>Parts of each replica: {@code PeerTicker}, {@code PeerProposals}, {@code PeerReads}, {@code PeerSnapshots},
 * {@code Membership}, {@code RegionMerge}. {@code Applier} applies committed entries, and {@code RegionTransitions}
 * computes their effect on a region's descriptor.
 *
 * <p>Each subpackage uses only those before it: {@code region}, {@code history}, {@code loop}, {@code identity},
 * {@code snapshot}, {@code apply}, {@code leadership}, {@code liveness}.
 */
@NullMarked
package nokv.raftstore.store;

import org.jspecify.annotations.NullMarked;

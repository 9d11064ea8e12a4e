/**
 * The peers of a store. {@code RegionPeer} is the replica of one region, and {@code PeerRegistry} creates and erases
 * them. The transaction layer reads and proposes through {@code RegionAccess}.
 *
 * <p>Parts of each peer: {@code PeerTicker}, {@code PeerProposals}, {@code PeerAppends}, {@code PeerReads},
 * {@code PeerSnapshots}, {@code PeerSuccession}, {@code Membership}, {@code RegionMerge}.
 */
@NullMarked
package nokv.raftstore.store.peer;

import org.jspecify.annotations.NullMarked;

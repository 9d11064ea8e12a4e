/**
 * One store: the peers of its regions, their raft groups over one log, and the loop that drives them. See
 * {@code docs/internals/raftstore.md}.
 *
 * <p>This package receives what other processes send, and {@link nokv.raftstore.store.Store} puts the parts together. A
 * request takes this path: {@code RequestDispatcher} receives it, the transaction layer executes it and uses
 * {@code RegionAccess} to read and propose, and {@code StoreLoop} runs the rounds in which {@code RegionPeer}, the replica
 * of one region, does its work.
 *
 * <p>Each subpackage uses only those before it: {@code region}, {@code history}, {@code loop}, {@code identity},
 * {@code snapshot}, {@code apply}, {@code rank}, {@code liveness}, {@code peer}, {@code disk}, {@code leadership},
 * {@code report}.
 */
@NullMarked
package nokv.raftstore.store;

import org.jspecify.annotations.NullMarked;

/** Contact with the other stores: messages, heartbeats, and the options and leases that they carry. */
@NullMarked
package nokv.raftstore.store.liveness;

import org.jspecify.annotations.NullMarked;

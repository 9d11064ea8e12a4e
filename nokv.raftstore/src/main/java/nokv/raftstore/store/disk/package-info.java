/** The disk under a store's peers: its symptoms, its reserve, and the space that their logs take. */
@NullMarked
package nokv.raftstore.store.disk;

import org.jspecify.annotations.NullMarked;

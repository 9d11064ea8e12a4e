/** The rank of a store, and the one rule that decides from the ranks who leads a region. */
@NullMarked
package nokv.raftstore.store.rank;

import org.jspecify.annotations.NullMarked;

/** Moves the leaders of a store as {@code LeaderRule} decides: off an ill store, and to the primary. */
@NullMarked
package nokv.raftstore.store.leadership;

import org.jspecify.annotations.NullMarked;

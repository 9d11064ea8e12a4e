/**
 * Change streams and feeds, the same for every {@link nokv.spi.Replicator}: which part of a range to read next, and how
 * positions are stored. A replicator adds a {@link nokv.runtime.feed.ChangeSource}. Every reader of changes is built on
 * {@link nokv.runtime.feed.ChangeFollower}.
 */
@NullMarked
package nokv.runtime.feed;

import org.jspecify.annotations.NullMarked;

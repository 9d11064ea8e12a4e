/**
 * Change streams and feeds, the same for every {@link nokv.spi.Replicator}: which part of a range to read next, and how
 * positions are stored. A replicator adds a {@link nokv.spi.feed.ChangeSource}. Every reader of changes is built on
 * {@link nokv.spi.feed.ChangeFollower}.
 */
@NullMarked
package nokv.spi.feed;

import org.jspecify.annotations.NullMarked;

/**
 * For parts that copy a whole store with {@link nokv.spi.feed.ChangeFollower}: the changes of several column families
 * up to one version, a hold on old versions, and the check that a version belongs to a cluster's history. Preview.
 */
@NullMarked
package nokv.changes;

import org.jspecify.annotations.NullMarked;

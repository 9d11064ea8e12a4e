/**
 * A node that is a read-only copy of another store. At the source, {@link nokv.launcher.standby.Sender} reads the data
 * and their changes. At the standby, {@link nokv.launcher.standby.Follower} requests them and
 * {@link nokv.launcher.standby.Applier} stores them.
 */
@NullMarked
package nokv.launcher.standby;

import org.jspecify.annotations.NullMarked;

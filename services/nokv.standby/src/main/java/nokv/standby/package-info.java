/**
 * A node that is a read-only copy of another store. At the source, {@link nokv.standby.Sender} reads the data and
 * their changes. At the standby, {@link nokv.standby.StandbyFollower} requests them and
 * {@link nokv.standby.RoundApplier} stores them.
 */
@NullMarked
package nokv.standby;

import org.jspecify.annotations.NullMarked;

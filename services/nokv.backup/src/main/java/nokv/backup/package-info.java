/**
 * Backups of a running node or cluster: single ones ({@link nokv.backup.Backups}), a series that has every state
 * ({@link nokv.backup.BackupSeries}), and their {@link nokv.backup.Restore}. Preview: all of it may change in any
 * release.
 */
@NullMarked
package nokv.backup;

import org.jspecify.annotations.NullMarked;

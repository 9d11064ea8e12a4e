/**
 * Backups of a node or cluster: single ones and series that have every state ({@link nokv.backup.BackupWriter}), their
 * {@link nokv.backup.BackupCatalog} and {@link nokv.backup.Restore}, and the plugins that keep them elsewhere
 * ({@link nokv.backup.BackupStorage}). Preview: all of it may change in any release.
 */
@NullMarked
package nokv.backup;

import org.jspecify.annotations.NullMarked;

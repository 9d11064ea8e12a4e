/**
 * Backups of a node or cluster: single ones and series that have every state ({@link nokv.backup.BackupWriter}), their
 * {@link nokv.backup.BackupCatalog} and {@link nokv.backup.Restore}, and the plugins that keep them elsewhere
 * ({@link nokv.backup.BackupStorage}). Preview.
 *
 * <table>
 * <caption>Where to start</caption>
 * <tr><td>one backup</td><td>{@code BackupWriter}, {@code BackupSource}, {@code BackupOrigin}</td></tr>
 * <tr><td>series</td><td>{@code BackupSeries}, {@code SeriesCheck}, {@code Retention}, {@code SeriesService}</td></tr>
 * <tr><td>to a storage</td><td>{@code Staging}, {@code Upload}, {@code SeriesUploads}</td></tr>
 * <tr><td>from a storage</td><td>{@code BackupFiles}, {@code StorageVfs}</td></tr>
 * <tr><td>restore</td><td>{@code Restore}, {@code ClusterRestore}</td></tr>
 * </table>
 */
@NullMarked
package nokv.backup;

import org.jspecify.annotations.NullMarked;

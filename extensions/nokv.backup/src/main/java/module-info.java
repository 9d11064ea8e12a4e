/** The services {@code backup} and {@code backup-series}, and the restore of nodes and clusters. Preview. */
module nokv.backup {
  requires nokv.runtime;
  requires transitive nokv.service;
  requires nokv.changes;

  exports nokv.backup;

  uses nokv.backup.BackupStorageProvider;

  provides nokv.backup.BackupStorageProvider with nokv.backup.DirectoryStorageProvider;
  provides nokv.service.ServiceProvider with nokv.backup.BackupProvider, nokv.backup.SeriesProvider;
}

/** The services {@code backup} and {@code backup-series}, and the restore of nodes and clusters. Preview. */
module nokv.backup {
  requires transitive nokv.service;
  requires nokv.changes;

  exports nokv.backup;

  provides nokv.service.ServiceProvider with nokv.backup.BackupProvider, nokv.backup.SeriesProvider;
}

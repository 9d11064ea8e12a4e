package nokv.backup;

import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import nokv.api.Timestamp;
import nokv.changes.ClusterHistory;
import nokv.runtime.Node;
import nokv.runtime.backup.BackupChain;
import nokv.spi.StorageEngineProvider;
import nokv.spi.Vfs;
import nokv.spi.txn.Stages;

/** Restores backups into a directory or a new, running cluster. Preview. */
public final class Restore {
  /** Gateways read the mark once a second. They should serve clients when the command ends. */
  private static final Duration GATEWAYS_NOTICE = Duration.ofSeconds(2);

  private Restore() {}

  /**
   * Restores the state of a moment, and describes it as a JSON tree. Blocks.
   *
   * @param node the target, which is not open yet
   * @param cluster true = into the cluster whose client the node is; false = into the node's directory
   * @param backups the locations of a full backup and its incremental ones, or that of a series
   * @param given a version, or seconds or milliseconds since 1970; 0 = the end of the last backup
   */
  public static Map<String, Object> run(Node node, boolean cluster, List<String> backups, long given, Steps steps) {
    if (backups.stream().noneMatch(BackupFiles::isUrl)) {
      return restore(node, node.vfs(), cluster, backups.stream().map(BackupFiles::normalize).toList(), given, steps);
    }
    try (var files = new BackupFiles(node)) {
      List<String> locations = backups.stream().map(files::mount).toList();
      locations.forEach(files::prefetch);
      if (cluster) return restore(node, files, true, locations, given, steps);
      try (Node target = files.assembleNode()) {
        return restore(target, files, false, locations, given, steps);
      }
    }
  }

  private static Map<String, Object> restore(Node node, Vfs vfs, boolean cluster, List<String> backups, long given,
      Steps steps) {
    BackupChain all = BackupChain.read(vfs, backups, given);
    long version = versionOf(given, all);
    if (version != given) all = BackupChain.read(vfs, backups, version);
    BackupChain chain = all.until(version);
    if (cluster) restoreCluster(node, chain, version, steps);
    else steps.run("restore", chain.bytes(), progress -> chain.restore(node, version, progress));
    long end = Math.max(0, chain.backups().getLast().to() - 1);
    long restored = version == 0 ? end : Math.min(version, end);
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put(cluster ? "cluster" : "directory", cluster ? node.config().source() : node.config().directory());
    result.put("state_of", Instant.ofEpochMilli(Timestamp.physicalMillis(restored)).toString());
    result.put("version", String.valueOf(restored));
    result.put("backups", IntStream.range(0, chain.backups().size())
        .mapToObj(i -> BackupWriter.describe(chain.backups().get(i), chain.directories().get(i))).toList());
    return result;
  }

  /**
   * A number below all versions of the backups is a time if it has the digits of seconds or milliseconds since 1970.
   */
  private static long versionOf(long number, BackupChain chain) {
    if (number >= chain.backups().getFirst().to() - 1) return number;
    return switch (Long.toString(number).length()) {
      case 10 -> Timestamp.endOf(number * 1000);
      case 13 -> Timestamp.endOf(number);
      default -> number;
    };
  }

  private static void restoreCluster(Node node, BackupChain chain, long version, Steps steps) {
    var tables = node.plugins().get(StorageEngineProvider.class, node.config().plugins().engine());
    var restore = new ClusterRestore(node.store(), chain.vfs(), tables, node.environment().timer());
    steps.run("check the backup", chain.bytes(), progress -> chain.verify(tables, 0, progress));
    restore.requireEmpty();
    restore.mark();
    for (int i = 0; i < chain.backups().size(); i++) {
      String backup = chain.directories().get(i);
      steps.run("restore " + backup, chain.backups().get(i).bytes(),
          progress -> restore.write(backup, version, progress));
    }
    var history = new ClusterHistory(node::register, node.environment().clock());
    Stages.await(history.startAfter(Stages.await(node.oracle().next())));
    restore.unmark();
    Stages.await(node.environment().timer().completeAfter(GATEWAYS_NOTICE));
  }
}

package nokv.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Path;
import java.util.List;
import nokv.api.InvalidArgumentException;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.junit.jupiter.api.Test;

class BackupOriginTest {
  private static Node open(Environment.Owned threads) {
    var plugins = new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of());
    return Node.assemble(NodeConfig.embedded("data").withPlugins(plugins).with("txn", "keep_versions", "1h"),
        threads.environment(), PluginRegistry.installed());
  }

  /** Method: two backups are joined, since that of a cluster has a table for each region. */
  @Test
  void theBackupOfAnotherStoreIsRefusedAlsoIfItsSmallestTableHasOnlyDeletes() {
    try (var threads = Environment.system(2, 64 << 20, new MetricRegistry());
        var otherThreads = Environment.system(2, 64 << 20, new MetricRegistry());
        Node own = open(threads);
        Node other = open(otherThreads)) {
      other.store().put(new byte[] {1}, new byte[100]);
      long end = other.store().backup(Path.of("puts"), 0, _ -> {});
      other.store().delete(new byte[] {2});
      end = other.store().backup(Path.of("deletes"), end, _ -> {});
      Backup.createDirectory(other.vfs(), "joined");
      other.vfs().link("puts/000001.sst", "joined/1.sst");
      other.vfs().link("deletes/000001.sst", "joined/2.sst");
      Backup.complete(other.vfs(), "joined", 0, end, List.of("1.sst", "2.sst"));
      own.store().put(new byte[] {3}, new byte[0]);

      assertEquals(end, BackupOrigin.nextVersion(other, other.vfs(), "joined"));
      assertThrows(InvalidArgumentException.class, () -> BackupOrigin.nextVersion(own, other.vfs(), "joined"));
    }
  }
}

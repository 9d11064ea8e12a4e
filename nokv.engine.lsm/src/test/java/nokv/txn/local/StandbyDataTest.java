package nokv.txn.local;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.ReadOnlyException;
import nokv.runtime.Node;
import nokv.runtime.standby.StandbyRecord;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** The class path of this module lacks the service {@code standby}, like that of most applications. */
final class StandbyDataTest {
  private static final byte[] KEY = {1};

  @Test
  void theDataOfAStandbyRefuseWritesWithoutItsService(@TempDir Path directory) {
    try (var threads = Environment.system(1, 64 << 20, new MetricRegistry());
        var node = Node.assemble(NodeConfig.embedded(directory.toString()), threads.environment(),
            PluginRegistry.installed())) {
      node.store().put(KEY, KEY);
      node.makeStandby(new StandbyRecord(StandbyRecord.Phase.FOLLOWING, 1, "source", StandbyRecord.Position.NONE));
    }
    try (KvStore store = NoKV.open(directory)) {
      ColumnFamily family = ColumnFamily.DEFAULT;
      for (Executable write : List.<Executable>of(() -> store.put(KEY, KEY), () -> store.delete(KEY),
          () -> store.put(family, KEY, KEY, Duration.ofDays(1)), () -> store.deleteRange(family, KeyRange.ALL),
          () -> store.increment(family, new byte[] {2}, 1), () -> store.transact(writes -> writes.delete(KEY)),
          () -> store.transact(writes -> writes.put(family, KEY, KEY, Duration.ofDays(1))))) {
        assertThrows(ReadOnlyException.class, write);
      }
      assertArrayEquals(KEY, store.get(KEY));
    }
  }
}

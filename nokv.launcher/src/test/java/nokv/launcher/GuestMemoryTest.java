package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.MemoryBudget;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngineProvider;
import org.junit.jupiter.api.Test;

/** The default memory budget is one for the process. */
final class GuestMemoryTest {
  private static MemoryBudget ofProcess() {
    var engine = PluginRegistry.installed().get(StorageEngineProvider.class, "lsm");
    return MemoryBudget.ofProcess(Options.parse("engine", engine.options(), Map.of())).orElseThrow();
  }

  @Test
  void storesWithDefaultOptionsHaveOneCache() {
    long before = ofProcess().claimedHeapBytes();
    try (KvStore _ = NoKV.options().vfs("mem").open()) {
      assertEquals(1, Long.signum(ofProcess().claimedHeapBytes()));
      Long one = ofProcess().claims().get("engine write queue");
      try (KvStore _ = NoKV.options().vfs("mem").open(); KvStore _ = NoKV.options().vfs("mem").open()) {
        assertEquals(one, ofProcess().claims().get("engine write queue"));
      }
    }
    assertEquals(before, ofProcess().claimedHeapBytes());
  }

  @Test
  void aStoreThatSetsASizeHasItsOwnBudget() {
    for (String size : List.of("memory_budget", "memtable_size", "block_cache_size")) {
      long before = ofProcess().claimedHeapBytes();
      try (KvStore _ = NoKV.options().vfs("mem").set("engine." + size, "48MiB").open()) {
        assertEquals(before, ofProcess().claimedHeapBytes(), size);
      }
    }
  }

  /** A plugin may claim a part of the limit in each store, as it could when each had a budget of its own. */
  @Test
  void theClaimsOfOneStoreDoNotRefuseThoseOfAnother() {
    MemoryBudget first = ofProcess().forStore();
    long most = first.limitBytes() / 4 * 3;
    try (var _ = first.claim("plugin", most);
        var _ = ofProcess().forStore().claim("plugin", most);
        KvStore store = NoKV.options().vfs("mem").open()) {
      store.put(new byte[1], new byte[1]);
      assertThrows(ConfigException.class, () -> first.claim("plugin", most));
    }
    first.claim("plugin", most).close();
  }
}

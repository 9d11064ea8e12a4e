package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import nokv.spi.Options;
import org.junit.jupiter.api.Test;

/** Sizes that the process cannot hold are lowered. */
final class EngineSizesTest {
  private static final long MIB = 1 << 20;

  private static EngineOptions options(Map<String, String> given, long budgetMib, long heapMib) {
    return EngineOptions.of(Options.parse("engine", EngineOptions.DECLARED, given), budgetMib * MIB, heapMib * MIB);
  }

  @Test
  void theCacheLeavesHeapForRequests() {
    assertEquals(48 * MIB, options(Map.of("block_cache_size", "128MiB"), 512, 128).cacheBytes());
    assertEquals(128 * MIB, options(Map.of(), 512, 512).cacheBytes());
  }

  @Test
  void sizesForAGreaterBudgetFitTheLoweredOne() {
    var given = Map.of("memory_budget", "2GiB", "memtable_size", "128MiB", "block_cache_size", "1GiB");
    assertTrue(options(given, 200, 128).minMemoryBytes() <= 200 * MIB);
    assertEquals(128 * MIB, options(given, 2048, 2048).memtableBytes());
  }
}

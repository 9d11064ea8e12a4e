package nokv.spi;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class ProcessMemoryTest {
  private static final long MIB = 1 << 20;

  private static long budget(long heapMib, long limitMib, Map<String, String> given) {
    var options = Options.parse("engine", List.of(Option.of("memory_budget", Option.Type.SIZE, "", "")), given);
    return MemoryBudget.bytes(options, new ProcessMemory(heapMib * MIB, limitMib * MIB)) / MIB;
  }

  @Test
  void heapMemtablesAndTheJvmFitEveryLimitFrom256MiB() {
    for (long limit = 256; limit <= 8192; limit += 256) {
      for (var given : List.of(Map.<String, String>of(), Map.of("memory_budget", "1TiB"))) {
        long memtables = Math.min(320, budget(limit / 4, limit, given) * 5 / 8);
        assertTrue(limit / 4 + memtables + 160 <= limit, limit + " MiB, " + given);
      }
    }
  }

  @Test
  void aBudgetThatFitsStays() {
    assertEquals(512, budget(512, 16_384, Map.of()));
    assertEquals(3840, budget(15_360, 16_384, Map.of()));
    assertEquals(1024, budget(1024, 2048, Map.of("memory_budget", "1GiB")));
    assertEquals(1, budget(64, 256, Map.of("memory_budget", "1MiB")));
  }

  private static long serverBudget(long heapMib, long limitMib, Map<String, String> given) {
    var options = Options.parse("engine", List.of(Option.of("memory_budget", Option.Type.SIZE, "", "")), given);
    return MemoryBudget.serverBytes(options, 2048 * MIB, new ProcessMemory(heapMib * MIB, limitMib * MIB)) / MIB;
  }

  @Test
  void aServerUsesALargeHeapButTakesNoMoreWhereMemoryIsShort() {
    assertEquals(6144, serverBudget(8192, 32_768, Map.of()));
    assertEquals(300, serverBudget(8192, 32_768, Map.of("memory_budget", "300MiB")));
    for (long limit = 256; limit <= 8192; limit += 256) {
      assertEquals(budget(limit / 4, limit, Map.of()), serverBudget(limit / 4, limit, Map.of()));
      assertEquals(budget(8192, limit, Map.of()), serverBudget(8192, limit, Map.of()));
    }
  }
}

package nokv.runtime.memory;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.Map;
import nokv.spi.MemoryBudget;
import org.junit.jupiter.api.Test;

final class BufferPoolTest {
  @Test
  void storesShareTheirWriteBuffersAndTheLastOneFreesThem() {
    var budget = new MemoryBudget(100);
    var cache = budget.claimFlexible("cache", true, 20, 100, change -> {});
    var pools = new ArrayList<BufferPool>();
    for (int i = 0; i < 1000; i++) pools.add(BufferPool.of(budget.forStore(), "log", 10));
    assertEquals(Map.of("cache", 100L), budget.claims(), "a store that does not write has no buffer");
    for (BufferPool pool : pools) pool.release(pool.acquire());
    assertEquals(Map.of("cache", 90L, "log", 10L), budget.claims());
    var used = new ArrayList<BufferPool.Buffer>();
    for (BufferPool pool : pools.subList(0, 20)) used.add(pool.acquire());
    assertEquals(Map.of("cache", 20L, "log", 200L), budget.claims(), "a write never waits for a buffer");
    used.forEach(pools.getFirst()::release);
    assertEquals(40, budget.claims().get("log"));
    pools.forEach(BufferPool::close);
    assertEquals(Map.of("cache", 100L), budget.claims());
    cache.close();
  }
}

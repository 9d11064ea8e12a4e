package nokv.spi;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ConfigException;
import org.junit.jupiter.api.Test;

class MemoryBudgetTest {
  @Test
  void claimsNeverExceedTheLimitAndTheErrorListsAllClaims() {
    var budget = new MemoryBudget(100);
    budget.claim("cache", 60);
    String message = assertThrows(ConfigException.class, () -> budget.claim("memtable", 41)).getMessage();
    assertTrue(message.contains("cache=60") && message.contains("memtable"), message);
    assertEquals(60, budget.claimedBytes());
  }

  @Test
  void aClosedClaimIsAvailableToOtherOwners() {
    var budget = new MemoryBudget(100);
    var first = budget.claim("cache", 60);
    var second = budget.claim("cache", 40);
    assertEquals(100, budget.claimedBytes());
    first.close();
    assertEquals(40, budget.claimedBytes());
    second.close();
    assertEquals(Map.of(), budget.claims());
    assertEquals(100, budget.claim("memtable", 100).bytes());
  }

  @Test
  void heapClaimsAreCountedSeparately() {
    var budget = new MemoryBudget(100);
    budget.claim("memtable", 30);
    var cache = budget.claimFlexible("cache", true, 50, 50, _ -> {});
    assertEquals(50, budget.claimedHeapBytes());
    assertEquals(80, budget.claimedBytes());
    cache.close();
    assertEquals(0, budget.claimedHeapBytes());
  }

  @Test
  void aFlexibleClaimShrinksForOthersAndGrowsWhenTheyEnd() {
    var budget = new MemoryBudget(100);
    var size = new AtomicLong();
    var cache = budget.claimFlexible("cache", true, 20, 70, size::addAndGet);
    assertEquals(70, size.get());
    var other = budget.forStore().claim("memtable", 60);
    assertEquals(40, size.get());
    assertEquals(100, budget.claimedBytes());
    assertThrows(ConfigException.class, () -> budget.claim("log", 21));
    assertEquals(40, size.get());
    other.close();
    assertEquals(70, size.get());
    assertEquals(70, budget.claimedHeapBytes());
    cache.close();
    assertEquals(0, size.get());
    assertEquals(Map.of(), budget.claims());
  }
}

package nokv.runtime.memory;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.atomic.AtomicLong;
import nokv.spi.MemoryBudget;
import org.junit.jupiter.api.Test;

/** Goal: caches take the heap that nothing else needs, and return it in time. Method: a heap of 2 GiB in numbers. */
final class SpareHeapTest {
  private static final long MIB = 1 << 20;
  private static final long HEAP = 2048 * MIB;
  private static final long CLAIMED = 128 * MIB;
  private static final long FULL = 1200 * MIB;

  private final SpareHeap heap = new SpareHeap(HEAP);
  /** The size of a cache that is always full. */
  private final AtomicLong cache = new AtomicLong(CLAIMED);
  private final SpareHeap.Borrower borrower = new SpareHeap.Borrower(CLAIMED, cache::get, cache::addAndGet);
  private long collections;

  SpareHeapTest() {
    heap.add(borrower);
  }

  private void pass(int seconds, long otherBytes) {
    for (int i = 0; i < 4 * seconds; i++) heap.update(HEAP, cache.get() + otherBytes, false, collections);
  }

  private void collect(long otherBytes) {
    heap.update(HEAP, cache.get() + otherBytes, true, ++collections);
  }

  @Test
  void nothingIsLentBeforeTheHeapIsMeasured() {
    assertEquals(CLAIMED, cache.get());
    pass(1, 0);
    assertEquals(FULL, cache.get());
    heap.remove(borrower);
    assertEquals(CLAIMED, cache.get());
  }

  @Test
  void aLargeRequestShrinksTheCacheAtOnceAndForAWhile() {
    pass(1, 0);
    heap.require(100 * MIB);
    assertEquals(FULL, cache.get());
    heap.require(500 * MIB);
    assertEquals(FULL - 500 * MIB, cache.get());
    heap.require(Long.MAX_VALUE);
    assertEquals(CLAIMED, cache.get());
    pass(5, 0);
    assertEquals(CLAIMED, cache.get());
    pass(60, 0);
    assertEquals(FULL, cache.get());
  }

  @Test
  void aCacheGivesWayToMemoryThatNothingHasAnnounced() {
    pass(1, 0);
    collect(800 * MIB);
    pass(10, 800 * MIB);
    assertEquals(880 * MIB, cache.get());
    pass(1, 50 * MIB);
    assertEquals(FULL, cache.get());
  }

  @Test
  void garbageTakesNothingFromACache() {
    pass(10, 700 * MIB);
    assertEquals(FULL, cache.get());
    collect(700 * MIB);
    collect(300 * MIB);
    collect(100 * MIB);
    pass(10, 700 * MIB);
    assertEquals(FULL, cache.get());
  }

  @Test
  void garbageThatIsFreedSecondsAfterItWasMarkedTakesNothingFromACache() {
    pass(1, 0);
    for (long garbage = 800; garbage >= 0; garbage -= 200) {
      collect(garbage * MIB);
      pass(2, garbage * MIB);
      assertEquals(FULL, cache.get());
    }
  }

  @Test
  void aCacheGivesWaySoonerIfCollectionsAreFrequent() {
    pass(1, 0);
    collect(800 * MIB);
    collections += 10;
    collect(800 * MIB);
    assertEquals(880 * MIB, cache.get());
  }

  @Test
  void aCollectorWithASmallOldGenerationGetsSmallerCaches() {
    heap.update(1280 * MIB, 0, false, 0);
    assertEquals(800 * MIB, cache.get());
  }

  @Test
  void aSmallHeapLendsNothing() {
    var small = new SpareHeap(64 * MIB);
    var loan = new AtomicLong();
    small.add(new SpareHeap.Borrower(16 * MIB, () -> 0, loan::addAndGet));
    small.update(64 * MIB, 0, false, 0);
    assertEquals(0, loan.get());
  }

  @Test
  void cachesShareEqually() {
    var other = new AtomicLong();
    heap.add(new SpareHeap.Borrower(0, other::get, other::addAndGet));
    pass(1, 0);
    assertEquals(FULL / 2, cache.get());
    assertEquals(FULL / 2, other.get());
  }

  @Test
  void onlyTheBudgetOfAServerMayBorrow() {
    var server = new MemoryBudget(HEAP);
    SpareHeap.grantTo(server);
    assertTrue(SpareHeap.isGrantedTo(server.forStore()));
    assertFalse(SpareHeap.isGrantedTo(new MemoryBudget(HEAP)));
  }
}

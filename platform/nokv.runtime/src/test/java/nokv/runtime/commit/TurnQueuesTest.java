package nokv.runtime.commit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.IntStream;
import nokv.spi.txn.FamilyKey;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Goal: turns are exclusive and fair, and every wait ends. Leases are endless unless a test is about them. */
final class TurnQueuesTest {
  private static final long ENDLESS = TimeUnit.HOURS.toNanos(1);
  private static final long SHORT = TimeUnit.MILLISECONDS.toNanos(20);

  private final TurnQueues turns = new TurnQueues();
  private final List<FutureTask<?>> tasks = new ArrayList<>();

  private static FamilyKey key(int number) {
    return new FamilyKey(0, new byte[] {(byte) number});
  }

  private Thread start(Callable<?> work) {
    var task = new FutureTask<>(work);
    tasks.add(task);
    return Thread.ofPlatform().daemon().start(task);
  }

  private static void awaitWaiting(Thread thread) {
    while (thread.isAlive() && thread.getState() != Thread.State.TIMED_WAITING) Thread.yield();
  }

  private void finish() throws Exception {
    for (var task : tasks) task.get(30, TimeUnit.SECONDS);
  }

  private TurnQueues.Contender holder(long lease) throws InterruptedException {
    var holder = turns.new Contender();
    assertTrue(holder.await(key(0), lease, ENDLESS));
    return holder;
  }

  @AfterEach
  void noQueueOutlivesItsCalls() throws Exception {
    finish();
    assertTrue(turns.isEmpty());
  }

  @Test
  void theOldestCallGetsTheTurnHoweverLateItJoins() throws Exception {
    var holder = holder(ENDLESS);
    var byAge = IntStream.range(0, 4).mapToObj(_ -> turns.new Contender()).toList();
    var order = new CopyOnWriteArrayList<Integer>();
    for (int age : new int[] {2, 3, 0, 1}) {
      awaitWaiting(start(() -> {
        byAge.get(age).await(key(0), ENDLESS, ENDLESS);
        order.add(age);
        byAge.get(age).release();
        return age;
      }));
    }
    holder.release();
    finish();
    assertEquals(List.of(0, 1, 2, 3), order);
  }

  @Test
  void callsThatLoseOnKeysInAnyOrderHoldThemAloneAndNeverWaitInACycle() {
    var holders = new AtomicIntegerArray(5);
    for (int seed = 0; seed < 8; seed++) {
      var random = new Random(seed);
      start(() -> {
        for (int call = 0; call < 200; call++) {
          var contender = turns.new Contender();
          int[] keys = random.ints(3, 0, holders.length()).distinct().toArray();
          for (int key : keys) assertTrue(contender.await(key(key), ENDLESS, ENDLESS));
          for (int key : keys) assertEquals(1, holders.incrementAndGet(key));
          Thread.yield();
          for (int key : keys) holders.decrementAndGet(key);
          contender.release();
        }
        return true;
      });
    }
  }

  @Test
  void aCallWhoseTimeIsOverOrThatIsInterruptedLeavesTheQueue() throws Exception {
    var holder = holder(ENDLESS);
    var late = turns.new Contender();
    late.await(key(0), ENDLESS, SHORT);
    assertFalse(late.holdsAny());
    Thread waiting = start(() -> {
      try {
        throw new AssertionError("returned " + turns.new Contender().await(key(0), ENDLESS, ENDLESS));
      } catch (InterruptedException expected) {
        return true;
      }
    });
    awaitWaiting(waiting);
    waiting.interrupt();
    finish();
    holder.release();
  }

  @Test
  void aStalledHolderLosesItsTurnAndCannotPassItOn() throws Exception {
    var stalled = holder(SHORT);
    turns.new Contender().await(key(0), ENDLESS, ENDLESS);
    var next = holder(ENDLESS);
    stalled.release();
    assertTrue(turns.isContended(key(0)));
    next.release();
  }

  @Test
  void anOutageOfTheHolderLetsAllCallsRunAtOnce() throws Exception {
    var holder = holder(ENDLESS);
    for (int i = 0; i < 3; i++) awaitWaiting(start(() -> turns.new Contender().await(key(0), ENDLESS, ENDLESS)));
    holder.releaseAll();
  }

  @Test
  void aCallHoldsABoundedNumberOfTurns() throws Exception {
    var holder = holder(ENDLESS);
    assertFalse(holder.await(key(0), ENDLESS, ENDLESS));
    for (int i = 1; i < 100; i++) assertEquals(i < TurnQueues.MAX_KEYS, holder.await(key(i), ENDLESS, ENDLESS));
    assertEquals(TurnQueues.MAX_KEYS, IntStream.range(0, 100).filter(i -> turns.isContended(key(i))).count());
    holder.release();
  }
}

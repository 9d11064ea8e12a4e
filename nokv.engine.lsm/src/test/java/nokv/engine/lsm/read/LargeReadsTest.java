package nokv.engine.lsm.read;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.SplittableRandom;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import nokv.api.NoKVException;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.Test;

/** Goal: reads that wait for the disk hold no more than the limit, and all of them run. Method: random sizes. */
final class LargeReadsTest {
  private static final int LIMIT = 1000;

  private final LargeReads reads = new LargeReads(LIMIT);

  @Test
  void onlyAReadThatRunsAloneExceedsTheLimit() throws Exception {
    long seed = LongRun.seed();
    var random = new SplittableRandom(seed);
    var running = new AtomicLong();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var results = new ArrayList<Future<byte[]>>();
      for (int i = 0; i < 300; i++) {
        int bytes = random.nextInt(1, i % 10 == 0 ? 3 * LIMIT : LIMIT / 2);
        long nanos = random.nextLong(200_000);
        results.add(threads.submit(() -> reads.run(bytes, () -> {
          long held = running.addAndGet(bytes);
          LockSupport.parkNanos(nanos);
          running.addAndGet(-bytes);
          assertTrue(held <= Math.max(LIMIT, bytes), held + " bytes are held, seed " + seed);
          return new byte[1];
        })));
      }
      for (Future<byte[]> result : results) assertEquals(1, result.get().length);
    }
  }

  @Test
  void aFailedReadReturnsItsMemory() {
    assertThrows(NoKVException.class, () -> reads.run(LIMIT, () -> {
      throw new NoKVException("the disk has failed");
    }));
    assertEquals(1, reads.run(LIMIT, () -> new byte[1]).length);
  }
}

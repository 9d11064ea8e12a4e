package nokv.protocol.resp.server.execution;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CopyOnWriteArrayList;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.server.execution.WriteQueue.Batch;
import nokv.protocol.resp.wire.ByteString;
import nokv.testkit.Await;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The queue with jobs that the test makes up, and a clock that stands still. */
final class WriteQueueTest {
  private final ManualClock clock = new ManualClock();
  private final List<Batch> running = new CopyOnWriteArrayList<>();
  private final WriteQueue queue = new WriteQueue(clock.environment(), () -> false, Long.MAX_VALUE, running::addAll);

  /** @param keys none = the job takes all */
  private WriteJob add(Object group, int... keys) {
    var named = new HashSet<ByteString>();
    for (int key : keys) named.add(new ByteString(new byte[] {(byte) key}));
    var job = new WriteJob(() -> {}, keys.length == 0 ? Plan.EXCLUSIVE : Plan.BATCH, named, Locations.CLUSTER);
    job.group = group;
    running.addAll(queue.add(job));
    return job;
  }

  private void finish(Batch batch) {
    running.remove(batch);
    running.addAll(queue.finish(batch, List.of(), List.of()));
  }

  @Test
  void everyJobRunsOnceAndNoKeyIsInTwoBatches() {
    for (long seed = 0; seed < 200; seed++) {
      var random = new SplittableRandom(seed);
      Set<WriteJob> open = new HashSet<>();
      for (int step = 0; step < 100 || !open.isEmpty(); step++) {
        if (step < 100 && (running.isEmpty() || random.nextBoolean())) {
          int[] keys = random.ints(random.nextInt(20) == 0 ? 0 : random.nextInt(1, 4), 0, 8).toArray();
          open.add(add(keys.length == 0 || random.nextInt(5) == 0 ? null : random.nextInt(3), keys));
        } else {
          assertFalse(running.isEmpty(), "jobs wait for nothing, seed " + seed);
          Batch batch = running.get(random.nextInt(running.size()));
          queue.fill(batch, job -> true);
          var owned = new HashSet<ByteString>();
          for (Batch each : running) {
            if (each.keys == null) assertEquals(1, running.size(), "seed " + seed);
            else for (ByteString key : each.keys) assertTrue(owned.add(key), "seed " + seed);
          }
          for (WriteJob job : batch.jobs) assertTrue(open.remove(job), "seed " + seed);
          finish(batch);
        }
      }
    }
  }

  @Test
  void jobsOnOneKeyShareABatchAcrossGroupsButDrawNoOthersIn() {
    add("first", 1);
    WriteJob single = add("first", 1);
    add("first", 9);
    WriteJob transfer = add("second", 1, 2);
    add(null, 1);
    WriteJob script = add("third", 2, 3);
    finish(running.getFirst());
    Batch batch = running.getFirst();
    queue.fill(batch, job -> true);
    assertEquals(List.of(single, transfer, script), batch.jobs);
  }

  /**
   * Runs a batch of five jobs for four milliseconds, and adds the first job of the next one.
   *
   * @param early true = that job comes during the commit, false = after it
   */
  private void addAfterFiveJobs(boolean early) {
    for (int i = 0; i < 5; i++) add("group", 1);
    Batch first = running.getFirst();
    queue.fill(first, job -> true);
    if (early) add("group", 1);
    clock.advance(Duration.ofMillis(4));
    finish(first);
    if (!early) add("group", 1);
  }

  @ParameterizedTest
  @CsvSource({"true, 5", "false, 4"})
  void aBatchWaitsForTheClientsOfTheLastOne(boolean early, int missing) {
    addAfterFiveJobs(early);
    var returned = new ArrayList<WriteJob>();
    for (int i = 0; i < missing; i++) {
      assertEquals(List.of(), running);
      returned.add(add("group", 1));
    }
    queue.fill(running.getFirst(), job -> true);
    assertEquals(returned, running.getFirst().jobs.subList(1, 1 + missing));
  }

  @Test
  void aBatchWaitsHalfAsLongAsTheLastOneTook() {
    addAfterFiveJobs(true);
    clock.advance(Duration.ofMillis(1));
    assertEquals(List.of(), running);
    clock.advance(Duration.ofMillis(1));
    Await.until("the batch goes on", () -> running.size() == 1);
  }

  /** Starts a wave of batches in the regions 0 to 7, and lets the jobs of the regions 10 to 13 gather behind it. */
  private List<Batch> startWave() {
    for (int region = 0; region < 8; region++) add(region, region);
    List<Batch> wave = List.copyOf(running);
    for (Batch batch : wave) queue.fill(batch, job -> true);
    for (int region = 10; region < 14; region++) add(region, region);
    assertEquals(wave, running);
    clock.advance(Duration.ofMillis(4));
    return wave;
  }

  @Test
  void theBatchesOfDifferentRegionsStartTogether() {
    startWave().forEach(this::finish);
    for (int region = 0; region < 8; region++) {
      assertEquals(List.of(), running);
      add(region, region);
    }
    assertEquals(12, running.size());
  }

  @Test
  void aRegionThatHangsHoldsTheNextWaveOnlyAsLongAsTheOthersTook() {
    startWave().subList(1, 8).forEach(this::finish);
    clock.advance(Duration.ofMillis(4));
    Await.until("the next wave", () -> running.size() == 1 + 4);
  }

  @Test
  void largeRequestsTakeTheirSlotsInOrderAndHoldNoSmallOne() {
    for (int i = 0; i < WriteQueue.LARGE_SLOTS + 2; i++) {
      var job = new WriteJob(() -> {}, Plan.ALONE, Set.of(), Locations.CLUSTER);
      job.slots = i == WriteQueue.LARGE_SLOTS ? WriteQueue.LARGE_SLOTS : 1;
      running.addAll(queue.add(job));
    }
    assertEquals(WriteQueue.LARGE_SLOTS, running.stream().filter(batch -> batch.crowded).count());
    assertEquals(add(null, 1), running.getLast().first());
    running.forEach(this::finish);
    assertEquals(List.of(WriteQueue.LARGE_SLOTS), running.stream().map(batch -> batch.first().slots).toList());
    assertFalse(running.getFirst().crowded);
    running.forEach(this::finish);
    assertEquals(1, running.getFirst().first().slots);
  }

  @Test
  void aFewClientsDoNotWaitForEachOther() {
    for (int region = 0; region < 4; region++) {
      add(region, region);
      assertEquals(region + 1, running.size());
      queue.fill(running.getLast(), job -> true);
    }
  }
}

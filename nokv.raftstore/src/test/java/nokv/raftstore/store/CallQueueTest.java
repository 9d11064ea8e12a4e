package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Goal: a client's calls keep their order, end in time, and wait only for their own regions. Method: drop requests. */
@Execution(ExecutionMode.CONCURRENT)
class CallQueueTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] HOT = key('a', 0);

  private final ScriptedCluster script = new ScriptedCluster(1, 3, "h");
  private int requests;

  private static byte[] key(char region, int number) {
    return (region + "" + number).getBytes();
  }

  private static <T> List<CompletableFuture<T>> burst(int calls, IntFunction<CompletionStage<T>> call) {
    return IntStream.range(0, calls).mapToObj(call).map(CompletionStage::toCompletableFuture).toList();
  }

  private CompletionStage<Long> put(byte[] key, long number) {
    return script.client.writeAsync(new WriteBatch().put(key, Codec.LONG.encode(number)));
  }

  private void silenceSecondRegion() {
    for (char region : "ax".toCharArray()) script.get(put(key(region, 0), 0));
    script.cluster.network.filter = (_, _, said) -> said instanceof Request request
        && request.getContext().getRegionId() == 2;
  }

  private void assertInOrder(List<CompletableFuture<Long>> writes) {
    List<Long> versions = writes.stream().map(script::get).toList();
    assertEquals(versions.stream().sorted().distinct().toList(), versions);
    assertArrayEquals(Codec.LONG.encode(writes.size() - 1L), script.get(script.client.getAsync(FAMILY, HOT)));
  }

  @Test
  void theWaitingWritesOfAKeyShareARequestButNotAVersion() {
    script.get(put(HOT, 0));
    script.cluster.network.filter = (_, _, said) -> {
      if (said instanceof Request request && (request.hasSeries() || request.hasPrewrite())) requests++;
      return false;
    };
    assertInOrder(burst(300, i -> put(HOT, i)));
    assertEquals(2, requests);
  }

  @Test
  void aSeriesWhoseAnswerIsLostTakesEffectOnce() {
    script.cluster.network.filter = (_, _, said) -> said instanceof Response response && response.hasSeries()
        && requests++ == 0;
    var writes = burst(50, i -> put(HOT, i));
    assertInOrder(writes);
    for (int i = 1; i < writes.size(); i++) {
      long earlier = writes.get(i - 1).join();
      assertEquals(earlier, script.get(script.client.getAtAsync(FAMILY, HOT, writes.get(i).join() - 1)).version());
    }
  }

  @Test
  void rangeDeletesAndWritesOverTwoRegionsKeepTheirPlacesAmongSeries() {
    assertInOrder(burst(200, i -> {
      var batch = new WriteBatch();
      if (i % 50 == 10) batch.deleteRange(FAMILY, KeyRange.prefix(HOT));
      if (i % 7 == 3 && batch.isEmpty()) batch.put(key('x', 0), HOT);
      return script.client.writeAsync(batch.put(HOT, Codec.LONG.encode((long) i)));
    }));
  }

  @Test
  void aSilentRegionHoldsUpOnlyItsOwnCallsAndEndsThemByTheirDeadline() {
    silenceSecondRegion();
    var lost = new ArrayList<CompletableFuture<?>>(burst(1500, i -> put(key('x', i), i)));
    lost.addAll(burst(1500, i -> script.client.getAsync(FAMILY, key('x', i))));
    lost.addAll(
        burst(600, i -> script.client.writeAsync(new WriteBatch().put(key('b', i), HOT).put(key('y', i), HOT))));
    var healthy = new ArrayList<CompletableFuture<?>>(burst(1500, i -> put(key('a', i), i)));
    healthy.addAll(burst(1500, i -> script.client.getAsync(FAMILY, key('a', i))));
    script.pass(Duration.ofSeconds(2));
    healthy.forEach(CompletableFuture::resultNow);
    script.pass(Duration.ofMillis(8100));
    assertTrue(lost.stream().allMatch(CompletableFuture::isCompletedExceptionally));
    assertTrue(lost.stream().filter(call -> call.exceptionNow() instanceof OutcomeUnknownException).count() <= 1024);
    assertInstanceOf(UnavailableException.class, lost.get(1499).exceptionNow());
  }

  @Test
  void theBacklogOfARegionIsBoundedAndLeavesMemoryForOthers() {
    silenceSecondRegion();
    var value = new byte[60_000];
    var writes = burst(3000, _ -> script.client.writeAsync(new WriteBatch().put(key('x', 0), value)));
    assertInstanceOf(BusyException.class, writes.getLast().exceptionNow());
    assertFalse(writes.get(1000).isDone());
    assertInOrder(burst(100, i -> put(HOT, i)));
  }

  @Test
  void aBurstMayOutlastTheDeadlineWhileItsRegionAnswers() {
    script.cluster.network.delayMillis = 20;
    long began = script.cluster.world.nanos();
    assertInOrder(burst(400, i -> script.client
        .writeAsync(new WriteBatch().put(HOT, Codec.LONG.encode((long) i)).put(key('x', 0), HOT))));
    assertTrue(script.cluster.world.nanos() - began > Duration.ofSeconds(10).toNanos());
  }

  @Test
  void closingRefusesTheWaitingCalls() {
    var writes = burst(5000, i -> put(HOT, i));
    script.client.close();
    script.runUntil("the end", writes.getLast()::isDone);
    for (var write : writes.subList(1, writes.size())) assertInstanceOf(ClosedException.class, write.exceptionNow());
  }
}

package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.spi.txn.RequestDeadline;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: no call of an application takes longer than {@code raft.request_deadline}, with all its retries, its rollback
 * and its waits for others. Method: start one call of each kind, while a fault keeps some or all of them from working.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
class OperationDeadlineTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final Duration DEADLINE = Duration.ofSeconds(10);
  private static final byte[] A = {'a'};
  private static final byte[] B = {'b'};
  private static final byte[] Z = {'z'};

  private enum Fault {
    REQUESTS_ARE_LOST(filter((from, to, said) -> said instanceof Request)),
    ANSWERS_ARE_LOST(filter((from, to, said) -> said instanceof Response)),
    /** The coordinator cannot tell whether it has committed, and cannot roll back. */
    ONLY_PREWRITES_ARRIVE(filter((from, to, said) -> said instanceof Request request && !request.hasPrewrite()
        || said instanceof Response)),
    NO_REGION_HAS_A_LEADER(script -> script.partition(List.of(Set.of(1L), Set.of(2L), Set.of(3L)))),
    /** Conflicts and rollbacks keep a write over two regions busy for as long as it is allowed to. */
    ONE_REGION_REFUSES_ALL_LOCKS(filter((from, to, said) -> said instanceof Request request && request.getPrewrite()
        .getMutationsList().stream().anyMatch(mutation -> mutation.getKey().getKey().byteAt(0) == 'z')));

    private final Consumer<ScriptedCluster> start;

    Fault(Consumer<ScriptedCluster> start) {
      this.start = start;
    }

    private static Consumer<ScriptedCluster> filter(SimulatedNetwork.MessageFilter lost) {
      return script -> script.cluster.network.filter = lost;
    }
  }

  @ParameterizedTest
  @EnumSource(Fault.class)
  void everyCallEndsByItsDeadline(Fault fault) {
    var script = new ScriptedCluster(fault.ordinal(), 3, "m");
    var client = script.client;
    var transaction = script.get(client.beginAsync(TransactionOptions.SERIALIZABLE));
    script.get(transaction.getEntryAsync(FAMILY, B));
    transaction.put(FAMILY, A, A);
    transaction.put(FAMILY, Z, Z);
    var snapshot = script.get(client.snapshotAsync());
    var calls = new LinkedHashMap<String, Supplier<CompletionStage<?>>>();
    calls.put("put", () -> client.writeAsync(new WriteBatch().put(FAMILY, A, A)));
    calls.put("put in two regions", () -> client.writeAsync(new WriteBatch().put(FAMILY, A, A).put(FAMILY, Z, Z)));
    calls.put("range delete", () -> client.writeAsync(new WriteBatch().deleteRange(FAMILY, KeyRange.ALL)));
    calls.put("commit", transaction::commitAsync);
    calls.put("get", () -> client.getEntryAsync(FAMILY, Z));
    calls.put("multi-get", () -> snapshot.multiGetAsync(FAMILY, List.of(A, Z)));
    calls.put("scan", () -> snapshot.scanAsync(FAMILY, KeyRange.ALL, Direction.FORWARD, 10));

    fault.start.accept(script);
    long began = script.cluster.world.nanos();
    var lasted = new LinkedHashMap<String, Long>();
    calls.forEach((name, call) -> call.get()
        .whenComplete((done, error) -> lasted.put(name, script.cluster.world.nanos() - began)));
    script.pass(DEADLINE.plusMillis(50));
    assertTrue(lasted.size() == calls.size(),
        () -> "still running after " + DEADLINE + ": " + remaining(calls, lasted));
    snapshot.close();
    script.settle();
  }

  /**
   * Goal: a request of several calls takes no longer than one call. Method: each row is a request, whose next call
   * begins when the one before has ended, however it ended.
   */
  @ParameterizedTest
  @EnumSource(Fault.class)
  void theCallsForOneRequestShareADeadline(Fault fault) {
    var script = new ScriptedCluster(fault.ordinal(), 3, "m");
    var client = script.client;
    fault.start.accept(script);
    var put = new WriteBatch().put(FAMILY, A, A).put(FAMILY, Z, Z);
    var snapshot = script.get(client.snapshotAsync());
    snapshot.prefetch(FAMILY, List.of(A, Z));
    List<List<Supplier<CompletionStage<?>>>> requests = List.of(
        List.of(() -> client.getEntryAsync(FAMILY, A), () -> client.writeAsync(put)),
        List.of(() -> client.multiGetAsync(FAMILY, List.of(A, Z)), () -> client.getEntryAsync(FAMILY, Z)),
        List.of(() -> client.writeAsync(put), () -> client.writeAsync(put), () -> client.writeAsync(put)),
        List.of(() -> snapshot.getEntryAsync(FAMILY, Z), () -> snapshot.getEntryAsync(FAMILY, A)));
    var clock = script.cluster.world.start();
    var ended = new TreeSet<Integer>();
    for (int i = 0; i < requests.size(); i++) {
      int number = i;
      RequestDeadline.run(clock, () -> callInOrder(requests.get(number), 0, () -> ended.add(number)));
    }
    script.pass(DEADLINE.plusMillis(50));
    assertEquals(Set.of(0, 1, 2, 3), ended);
    snapshot.close();
    script.settle();
  }

  @Test
  void computingQueueingAndSuccessfulCallsDoNotCount() {
    var script = new ScriptedCluster(1, 3, "m");
    var deadline = RequestDeadline.since(script.cluster.world.start(), script.cluster.world.nanos());
    script.pass(DEADLINE.multipliedBy(2));
    var transaction = script.get(deadline.call(() -> script.client.beginAsync(TransactionOptions.SERIALIZABLE)));
    script.pass(Duration.ofSeconds(60));
    assertNull(script.get(deadline.call(() -> transaction.getAsync(FAMILY, B))));
    transaction.put(FAMILY, A, A);
    transaction.put(FAMILY, Z, Z);
    script.get(deadline.call(transaction::commitAsync));
    script.cluster.stores.forEach(store -> store.slowLog(Duration.ofMillis(300)));
    for (int i = 0; i < 50; i++) script.get(deadline.call(() -> script.client.writeAsync(new WriteBatch().put(B, B))));
  }

  @Test
  void theWaitBehindAFailedRequestCounts() {
    var script = new ScriptedCluster(1, 3, "m");
    Fault.REQUESTS_ARE_LOST.start.accept(script);
    var queued = RequestDeadline.since(script.cluster.world.start(), script.cluster.world.nanos());
    var second = script.client.getAsync(FAMILY, A)
        .exceptionallyCompose(failure -> queued.call(() -> script.client.getAsync(FAMILY, A)));
    script.pass(DEADLINE.plusMillis(50));
    assertInstanceOf(UnavailableException.class, second.toCompletableFuture().exceptionNow());
  }

  /** The prewrites arrive in any order, so writers often get one of the locks each. */
  @ParameterizedTest
  @ValueSource(ints = {0, 300})
  void writersOfTheSameKeysInTwoRegionsDoNotWaitForEachOtherUntilTheDeadline(int furtherKeys) {
    var script = new ScriptedCluster(furtherKeys, 3, "m");
    script.cluster.network.delayMillis = 5;
    for (int round = 0; round < 6; round++) {
      var writes = new ArrayList<CompletableFuture<Long>>();
      for (byte writer = 0; writer < 3; writer++) {
        var batch = new WriteBatch().put(FAMILY, A, new byte[] {writer}).put(FAMILY, Z, new byte[] {writer});
        // So many keys need two phases.
        for (int i = 0; i < furtherKeys; i++) batch.put(FAMILY, new byte[] {'b', writer, (byte) (i >> 8), (byte) i}, B);
        writes.add(script.client.writeAsync(batch).toCompletableFuture());
      }
      script.cluster.await("all writes", Duration.ofSeconds(2), () -> writes.stream().allMatch(Future::isDone));
      writes.forEach(CompletableFuture::join);
      var values = script.get(script.client.multiGetAsync(FAMILY, List.of(A, Z)));
      assertArrayEquals(values.getFirst(), values.getLast());
    }
  }

  private static void callInOrder(List<Supplier<CompletionStage<?>>> calls, int next, Runnable onEnd) {
    if (next == calls.size()) {
      onEnd.run();
      return;
    }
    Function<Integer, Integer> callNext = RequestDeadline.inherit(following -> {
      callInOrder(calls, following, onEnd);
      return following;
    });
    var _ = calls.get(next).get().handle((done, error) -> next + 1).thenApply(callNext);
  }

  private static Set<String> remaining(Map<String, ?> calls, Map<String, Long> lasted) {
    var names = new TreeSet<>(calls.keySet());
    names.removeAll(lasted.keySet());
    return names;
  }
}

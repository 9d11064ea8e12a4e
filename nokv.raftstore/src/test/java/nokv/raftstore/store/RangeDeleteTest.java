package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: an acknowledged range delete has removed every key exactly once, however the regions change between its
 * attempts. Method: a {@link ScriptedCluster} that drops the responses of the delete during a split or merge.
 */
@Execution(ExecutionMode.CONCURRENT)
class RangeDeleteTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] A = {'a'};
  private static final byte[] Z = {'z'};
  private static final byte[] ONE = {1};
  private static final byte[] TWO = {2};

  private static ScriptedCluster withBothKeys() {
    var script = new ScriptedCluster(1, 3);
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, ONE).put(FAMILY, Z, ONE)));
    return script;
  }

  private static void split(ScriptedCluster script) {
    script.cluster.administer(1, region -> RegionChangeTest.split("m", 9, 91L, 92L, 93L));
  }

  private static CompletionStage<Long> deleteAll(ScriptedCluster script) {
    return script.client.writeAsync(new WriteBatch().deleteRange(FAMILY, KeyRange.ALL));
  }

  /** Returns once a store has executed the delete. The client gets no response to it until the filter is removed. */
  private static CompletionStage<Long> deleteAllUnanswered(ScriptedCluster script) {
    var lost = new ArrayList<Response>();
    script.cluster.network.filter = (from, to, said) -> said instanceof Response response && response.hasPrewrite()
        && lost.add(response);
    var deleted = deleteAll(script);
    script.runUntil("the delete", () -> !lost.isEmpty());
    return deleted;
  }

  private static byte @Nullable [] get(ScriptedCluster script, byte[] key) {
    return script.get(script.client.getAsync(FAMILY, key));
  }

  private static boolean isRangeDelete(Object said) {
    return said instanceof Request request && request.getPrewrite().getMutationsList().stream()
        .anyMatch(mutation -> mutation.getOp() == Mutation.Op.DELETE_RANGE);
  }

  @Test
  void aSplitThatTheClientHasMissedLeavesNoKey() {
    var script = withBothKeys();
    split(script);
    script.get(deleteAll(script));
    for (byte[] key : List.of(A, Z)) assertNull(get(script, key));
    script.settle();
  }

  @Test
  void aRepeatedDeleteAfterASplitAndAMergeLeavesNoKey() {
    var script = withBothKeys();
    split(script);
    var deleted = deleteAllUnanswered(script);
    script.cluster.administer(1, region -> RegionMergeTest.merge(script.cluster, region));
    script.cluster.network.filter = null;
    script.get(deleted);
    for (byte[] key : List.of(A, Z)) assertNull(get(script, key));
    script.settle();
  }

  @Test
  void aRepeatedDeleteAfterASplitKeepsALaterWrite() {
    var script = withBothKeys();
    var deleted = deleteAllUnanswered(script);
    script.cluster.network.filter = (from, to, said) -> isRangeDelete(said);
    split(script);
    assertNull(get(script, Z));
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, Z, ONE)));
    script.cluster.network.filter = null;
    script.get(deleted);
    assertNull(get(script, A));
    assertArrayEquals(ONE, get(script, Z));
    script.settle();
  }

  private static CompletionStage<Long> replaceAll(ScriptedCluster script) {
    return script.client.writeAsync(new WriteBatch().deleteRange(FAMILY, KeyRange.ALL).put(FAMILY, A, TWO));
  }

  @Test
  void aRepeatedBatchAfterASplitTakesEffectOnce() {
    var script = withBothKeys();
    var lost = new ArrayList<Response>();
    script.cluster.network.filter = (from, to, said) -> said instanceof Response response && response.hasPrewrite()
        && lost.add(response);
    var replaced = replaceAll(script);
    script.runUntil("the batch", () -> !lost.isEmpty());
    script.cluster.network.filter = (from, to, said) -> isRangeDelete(said);
    split(script);
    assertArrayEquals(TWO, get(script, A));
    assertNull(get(script, Z));
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, ONE).put(FAMILY, Z, ONE)));
    script.cluster.network.filter = null;
    assertEquals(lost.getFirst().getPrewrite().getCommitVersion(), script.get(replaced));
    for (byte[] key : List.of(A, Z)) assertArrayEquals(ONE, get(script, key));
    script.settle();
  }

  @Test
  void aBatchOverASplitThatTheClientHasMissedIsWrittenWhole() {
    var script = withBothKeys();
    split(script);
    script.get(replaceAll(script));
    assertArrayEquals(TWO, get(script, A));
    assertNull(get(script, Z));
    script.settle();
  }

  @Test
  void aDeleteThatTheSafePointHasPassedReportsAnUnknownOutcomeAndCanBeRepeated() {
    var script = withBothKeys();
    var lost = new ArrayList<Object>();
    script.cluster.network.filter = (from, to, said) -> isRangeDelete(said) && lost.add(said);
    var deleted = deleteAll(script);
    script.runUntil("the delete", () -> !lost.isEmpty());
    long safePoint = script.get(script.cluster.oracle.next());
    for (SimulatedStore store : script.cluster.stores) script.get(store.store.safePoint().raise(safePoint));
    split(script);
    script.cluster.network.filter = null;
    var failure = assertThrows(CompletionException.class, () -> script.get(deleted));
    assertInstanceOf(OutcomeUnknownException.class, failure.getCause());
    assertTrue(failure.getMessage().contains("delete it again"), failure.getMessage());
    script.get(deleteAll(script));
    for (byte[] key : List.of(A, Z)) assertNull(get(script, key));
    script.settle();
  }
}

package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.ReadOnlyException;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;
import nokv.raftstore.txn.client.RaftStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: no read misses a committed write that the leader fails to apply. Method: the leader's engine holds the write
 * until a later snapshot waits for it, and then refuses it.
 */
@Execution(ExecutionMode.CONCURRENT)
final class FailedApplyTest {
  private static final byte[] KEY = {'a'};
  private static final byte[] OLD = {1};
  private static final byte[] NEW = {2};
  /** The read races with the stop of the region, and the seed decides their order. */
  private static final int SEEDS = 10;

  @Test
  void aReadAtTheLeaderSeesTheWrite() {
    assertSeesTheWrite(script -> script.client);
  }

  @Test
  void aReadInTheProcessOfTheLeaderSeesTheWrite() {
    assertSeesTheWrite(
        script -> script.store(1).localClient(script.store(1).environment, script.cluster.network.of(1)));
  }

  @Test
  void aReadAtAFollowerSeesTheWrite() {
    assertSeesTheWrite(script -> script.readingFollower(2));
  }

  private static void assertSeesTheWrite(Function<ScriptedCluster, RaftStore> reader) {
    for (int seed = 1; seed <= SEEDS; seed++) {
      var script = new ScriptedCluster(seed, 3, store -> Map.of("leaders", "together"));
      assertSeesTheWrite(script, reader.apply(script));
    }
  }

  private static void assertSeesTheWrite(ScriptedCluster script, RaftStore reader) {
    script.get(script.client.writeAsync(new WriteBatch().put(ColumnFamily.DEFAULT, KEY, OLD)));
    // Heartbeats give the leader its lease.
    script.pass(Duration.ofMillis(200));
    var outcome = new CompletableFuture<Long>();
    script.store(1).answerAppliesWith(outcome);
    var writing = script.client.writeAsync(new WriteBatch().put(ColumnFamily.DEFAULT, KEY, NEW));
    script.runUntil("a committed entry", () -> script.peer(1, 1).node.committed() > script.peer(1, 1).appliedIndex());
    try (Snapshot snapshot = script.get(reader.snapshotAsync())) {
      var reading = snapshot.getAsync(ColumnFamily.DEFAULT, KEY).toCompletableFuture();
      script.pass(Duration.ofMillis(10));
      assertFalse(reading.isDone());
      outcome.completeExceptionally(new ReadOnlyException("the disk has failed"));
      assertArrayEquals(NEW, script.get(reading), "seed " + script.cluster.seed);
      script.get(writing);
    }
  }
}

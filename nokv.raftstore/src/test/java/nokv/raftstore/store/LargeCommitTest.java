package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.txn.client.RaftStore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: a large commit is atomic, may take longer than the deadline, and costs only its own client. Method: slow disks
 * in a simulated cluster, and a second client that measures its pauses.
 */
@Tag("slow")
@Execution(ExecutionMode.CONCURRENT)
class LargeCommitTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final int KEYS = 20_000;
  private static final byte[] OTHER = {'z'};
  private static final Duration SYNC = Duration.ofMillis(400);

  private final ScriptedCluster script = new ScriptedCluster(1, 3);
  private final RaftStore client = new RaftStore(script.cluster.world.start().environment(), script.router,
      script.cluster.oracle, 64 << 20, Duration.ofHours(1));
  private int commits;

  private static byte[] key(int number) {
    return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
  }

  private Transaction writeManyKeys() {
    Transaction transaction = script.get(client.beginAsync(TransactionOptions.SERIALIZABLE));
    for (int i = 0; i < KEYS; i++) transaction.put(FAMILY, key(i), OTHER);
    return transaction;
  }

  private int countKeys() {
    return script.get(client.scanAsync(FAMILY, new KeyRange(key(0), key(KEYS)), Direction.FORWARD, KEYS)).size();
  }

  private void assertOthersGoOnBeyondTheDeadline(CompletableFuture<?> large) {
    script.cluster.stores.forEach(store -> store.slowLog(SYNC));
    long began = script.cluster.world.nanos();
    long term = script.peer(1, 1).node.term();
    while (!large.isDone()) {
      var small = script.client.writeAsync(new WriteBatch().put(OTHER, OTHER)).toCompletableFuture();
      script.cluster.await("a small write", SYNC.multipliedBy(4), small::isDone);
      small.join();
    }
    large.join();
    assertTrue(script.cluster.world.nanos() - began > Duration.ofSeconds(10).toNanos());
    assertEquals(term, script.peer(1, 1).node.term());
  }

  @Test
  void manyKeysAreCommittedInSteps() {
    assertOthersGoOnBeyondTheDeadline(writeManyKeys().commitAsync().toCompletableFuture());
    assertEquals(KEYS, countKeys());
  }

  @Test
  void largeValuesWaitForTheirTurnWithoutATimeLimit() {
    var writes = new CompletableFuture<?>[24];
    byte[] value = new byte[1 << 20];
    Arrays.setAll(writes, i -> client.writeAsync(new WriteBatch().put(key(i), value)).toCompletableFuture());
    assertOthersGoOnBeyondTheDeadline(CompletableFuture.allOf(writes));
  }

  @Test
  void aConflictInTheLastStepLeavesNothing() {
    Transaction transaction = writeManyKeys();
    script.get(client.writeAsync(new WriteBatch().put(key(KEYS - 1), OTHER)));
    var failure = assertThrows(CompletionException.class, () -> script.get(transaction.commitAsync()));
    assertInstanceOf(ConflictException.class, failure.getCause());
    assertEquals(1, countKeys());
  }

  @Test
  void aStepWithoutAnAnswerLeavesNoDoubt() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Response response && response.hasPrewrite();
    var failure = assertThrows(CompletionException.class, () -> script.get(writeManyKeys().commitAsync()));
    assertInstanceOf(UnavailableException.class, failure.getCause());
    assertEquals(0, countKeys());
  }

  @Test
  void aCommitWhoseLastStepsAreLostIsReadWhole() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasCommit()
        && ++commits > 9;
    script.get(writeManyKeys().commitAsync());
    assertEquals(KEYS, countKeys());
  }
}

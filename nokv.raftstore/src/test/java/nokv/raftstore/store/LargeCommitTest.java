package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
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
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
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
  private static final byte[] IN_SECOND_REGION = {'z', 'z'};
  private static final Duration SYNC = Duration.ofMillis(400);

  private final ScriptedCluster script = new ScriptedCluster(1, 3, "zz");
  private final RaftStore client = newClient();
  private int commits;

  private RaftStore newClient() {
    return new RaftStore(script.cluster.world.start().environment(), script.router, script.cluster.oracle, 64 << 20,
        Duration.ofHours(1));
  }

  /** Writes a value beside which no other large commit of the client runs. */
  private static CompletableFuture<?> writeLarge(RaftStore writer, byte[] key) {
    return writer.writeAsync(new WriteBatch().put(key, new byte[5 << 20])).toCompletableFuture();
  }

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
  void largeValuesKeepTheirTurnWhileTheLeaderWritesThoseOfOtherClients() {
    script.cluster.stores.forEach(store -> store.slowLog(Duration.ofMillis(1500)));
    List<RaftStore> clients = List.of(client, newClient(), newClient());
    var writes = new CompletableFuture<?>[9];
    Arrays.setAll(writes, i -> writeLarge(clients.get(i % clients.size()), key(i)));

    script.get(CompletableFuture.allOf(writes));

    assertEquals(writes.length, countKeys());
  }

  @Test
  void aLargeValueWithoutALeaderLetsTheNextOneBegin() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request
        && request.getContext().getRegionId() == 2;

    assertGivesWay(writeLarge(client, IN_SECOND_REGION));
  }

  @Test
  void aLargeValueBehindALockLetsTheNextOneBegin() {
    var key = Key.newBuilder().setKey(ByteString.copyFrom(OTHER));
    var lock = Prewrite.newBuilder().addMutations(Mutation.newBuilder().setOp(Mutation.Op.DELETE).setKey(key))
        .setPrimary(key).setStartVersion(script.get(script.cluster.oracle.next())).setLockTtlMillis(60_000);
    script.get(script.router.send(OTHER, Request.newBuilder().setPrewrite(lock)));

    assertGivesWay(writeLarge(client, OTHER));
  }

  private void assertGivesWay(CompletableFuture<?> blocked) {
    CompletableFuture<?> next = writeLarge(client, key(0));
    script.cluster.await("the next write", Duration.ofSeconds(4), next::isDone);
    next.join();
    assertFalse(blocked.isDone());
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

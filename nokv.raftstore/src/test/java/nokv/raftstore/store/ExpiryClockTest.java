package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.raft.Message;
import nokv.raftstore.txn.client.RaftStore;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;

/**
 * Goal: an entry that one read has seen as expired is expired for every later read, and none expires early. Method: the
 * oracle's timestamps stand still while its time runs on, as they do when no majority of the disks writes.
 */
@Execution(ExecutionMode.CONCURRENT)
final class ExpiryClockTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] KEY = {'k'};

  private final ScriptedCluster script = new ScriptedCluster(1, 3, store -> Map.of("leaders", "together"));
  private final SimulatedOracle oracle = script.cluster.oracle;

  private long now() {
    return oracle.millis();
  }

  private void put(byte[] key, long expiryMillis) {
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, key, key, expiryMillis)));
  }

  private RaftStore clientIn(long id) {
    return script.store(id).localClient(script.store(id).environment, script.cluster.network.of(id));
  }

  private boolean exists(RaftStore client, byte[] key, int way) {
    CompletionStage<byte[]> read = switch (way) {
      case 0 -> client.getAsync(FAMILY, key);
      case 1 -> client.getEach(FAMILY, List.of(new byte[] {'a'}, key)).getLast();
      case 2 -> client.multiGetAsync(FAMILY, List.of(key)).thenApply(List::getFirst);
      default -> client.beginAsync(TransactionOptions.READ_WRITE)
          .thenCompose(begun -> begun.getAsync(FAMILY, key).whenComplete((value, failure) -> begun.rollback()));
    };
    return script.get(read) != null;
  }

  @ParameterizedTest
  @Seeds({1, 2, 3})
  void noReadAtAnyStoreFindsAnEntryThatAnotherHasSeenAsExpired(long seed) {
    var random = new SplittableRandom(seed);
    var clients = List.of(script.client, clientIn(1), clientIn(2), clientIn(3));
    var expiries = new ArrayList<Long>();
    for (int key = 0; key < 20; key++) {
      expiries.add(now() + 400L * (key + 1));
      put(new byte[] {'k', (byte) key}, expiries.getLast());
    }
    var seenExpired = new boolean[expiries.size()];
    for (int round = 0; round < 100; round++) {
      if (round % 20 == 0) oracle.ceilingMillis = now() + random.nextInt(1_000);
      if (round == 99) oracle.ceilingMillis = Long.MAX_VALUE;
      if (round % 25 == 12) script.transferTo(1 + random.nextInt(3));
      script.pass(Duration.ofMillis(100));
      for (int key = 0; key < seenExpired.length; key++) {
        RaftStore client = clients.get(random.nextInt(clients.size()));
        boolean exists = exists(client, new byte[] {'k', (byte) key}, random.nextInt(4));
        String where = "key " + key + " in round " + round + ", seed " + seed;
        assertFalse(exists && (seenExpired[key] || round == 99), where);
        assertTrue(exists || expiries.get(key) <= now(), where);
        seenExpired[key] = !exists;
      }
    }
  }

  @Test
  void aReadDoesNotSeeAnEntryAsExpiredWhileAnEarlierWriteRemovesItsExpiry() {
    put(KEY, now() + 100);
    Transaction persist = script.get(script.client.beginAsync(TransactionOptions.READ_WRITE));
    persist.put(FAMILY, KEY, script.get(persist.getAsync(FAMILY, KEY)));
    script.cluster.network.filter = (from, to, said) -> said instanceof Message.Append;
    var commit = persist.commitAsync();
    script.pass(Duration.ofMillis(120));
    exists(script.client, new byte[] {'a'}, 2);
    var reads = List.of(script.client.getAsync(FAMILY, KEY), clientIn(1).getAsync(FAMILY, KEY));
    script.pass(Duration.ofMillis(20));
    script.cluster.network.filter = null;
    script.get(commit);
    for (var read : reads) assertTrue(script.get(read) != null);
  }

  @Test
  void theLifetimeInATransactionCountsFromTheTimeNotFromItsTimestamp() {
    oracle.ceilingMillis = now();
    script.pass(Duration.ofSeconds(2));
    long begun = now();
    Transaction transaction = script.get(script.client.beginAsync(TransactionOptions.READ_WRITE));
    oracle.alwaysKnowsTime = true;
    transaction.put(FAMILY, KEY, KEY, Duration.ofSeconds(10));
    assertEquals(begun + 10_000, script.get(transaction.getEntryAsync(FAMILY, KEY)).expiryMillis(), 5.0);
  }
}

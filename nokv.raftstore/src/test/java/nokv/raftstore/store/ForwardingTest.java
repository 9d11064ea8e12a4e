package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ColumnFamily;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Response;
import nokv.raftstore.store.SimulatedNetwork.NetworkLink;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: a client can use all keys as long as it reaches one store of a majority that works. Method: cut the links
 * between the client and the leaders, but none between the stores, so that leadership stays.
 */
@Execution(ExecutionMode.CONCURRENT)
class ForwardingTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final long CLIENT = 99;
  private static final byte[] A = {'a'};
  private static final byte[] Z = {'z'};

  private static void cut(ScriptedCluster script, long store) {
    script.cluster.network.brokenLinks.add(new NetworkLink(CLIENT, store));
    script.cluster.network.brokenLinks.add(new NetworkLink(store, CLIENT));
  }

  @Test
  void readsWritesAndTransactionsReachALeaderThroughAnotherStore() {
    var script = new ScriptedCluster(1, 3, "m");
    cut(script, 1);
    long began = script.cluster.world.nanos();
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, A)));
    var transaction = script.get(script.client.beginAsync(TransactionOptions.SERIALIZABLE));
    assertArrayEquals(A, Objects.requireNonNull(script.get(transaction.getEntryAsync(FAMILY, A))).value());
    transaction.put(FAMILY, A, Z);
    transaction.put(FAMILY, Z, Z);
    script.get(transaction.commitAsync());
    for (byte[] value : script.get(script.client.multiGetAsync(FAMILY, List.of(A, Z)))) assertArrayEquals(Z, value);
    assertTrue(script.cluster.world.nanos() - began < Duration.ofSeconds(1).toNanos(), "waited for a timeout");
    assertEquals(1, script.leader(1), "leadership has moved");
    script.settle();
  }

  @Test
  void aClientThatReachesOnlyOneFollowerCanWrite() {
    var script = new ScriptedCluster(2, 3, "m");
    long follower = script.leader(2) == 2 ? 3 : 2;
    for (long store = 1; store <= 3; store++) if (store != follower) cut(script, store);
    for (int i = 0; i < 10; i++)
      script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, A).put(FAMILY, Z, Z)));
    script.settle();
  }

  @Test
  void aReadThatAlwaysTakesLongerThanAnAttemptSucceeds() {
    var script = new ScriptedCluster(4, 3);
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, Z)));
    var forwarded = new AtomicBoolean();
    // A forwarded response passes the network twice.
    script.cluster.network.responseDelay = response -> response.hasGet() && !forwarded.getAndSet(false)
        ? Duration.ofSeconds(4)
        : Duration.ZERO;
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Response && from != 1 && to == CLIENT) forwarded.set(((Response) said).hasGet());
      return false;
    };
    assertArrayEquals(Z, script.get(script.client.getAsync(FAMILY, A)));
    script.cluster.stop();
  }

  /** The store that passes the requests on then knows no leader for a while. */
  @Test
  void writesGoOnAfterTheElectionIfTheLeaderOutOfReachFails() {
    var script = new ScriptedCluster(3, 3);
    cut(script, 1);
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, A)));
    script.store(1).crash();
    long began = script.cluster.world.nanos();
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, Z)));
    long millis = (script.cluster.world.nanos() - began) / 1_000_000;
    assertTrue(millis < 5_000, "took " + millis + " ms");
    assertNotEquals(1, script.leader(1));
    script.settle();
  }
}

package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.Reader;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Request;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: announced keys are read with one request per region and return the same results as single reads. Method: a
 * {@link ScriptedCluster} that counts requests.
 */
@Execution(ExecutionMode.CONCURRENT)
class PrefetchedReadsTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] A = {'a'};
  private static final byte[] B = {'b'};
  private static final byte[] Z = {'z'};

  private final ScriptedCluster script = new ScriptedCluster(1, 3, "m");
  private int asked;

  private void write(int value) {
    byte[] bytes = {(byte) value};
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, bytes).put(FAMILY, Z, bytes)));
    // The second region is committed after the response. A reader that meets its lock sends one more request.
    script.pass(Duration.ofMillis(100));
  }

  private void count() {
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && (request.hasGet() || request.hasBatchGet())) asked++;
      return false;
    };
  }

  private void assertReads(Reader reader, int value) {
    assertArrayEquals(new byte[] {(byte) value}, script.get(reader.getAsync(FAMILY, A)));
    assertArrayEquals(new byte[] {(byte) value}, script.get(reader.getAsync(FAMILY, Z)));
    assertNull(script.get(reader.getEntryAsync(FAMILY, B)));
  }

  @Test
  void keysThatDoNotFitInOneAnswerAreReadInSeveral() {
    var keys = new ArrayList<byte[]>();
    for (int i = 0; i < 50; i++) {
      keys.add(new byte[] {'c', (byte) i});
      if (i % 10 > 0)
        script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, keys.getLast(), new byte[200_000 + i])));
    }
    count();
    List<byte[]> values = script.get(script.client.multiGetAsync(FAMILY, keys));
    for (int i = 0; i < 50; i++) assertArrayEquals(i % 10 > 0 ? new byte[200_000 + i] : null, values.get(i));
    assertEquals(2, asked);
  }

  @Test
  void aTransactionReadsAKeyOnceAndKeepsItFromTheCallersChanges() {
    write(1);
    try (var transaction = script.get(script.client.beginAsync(TransactionOptions.READ_WRITE))) {
      count();
      script.get(transaction.getAsync(FAMILY, A))[0] = 9;
      script.get(transaction.getAsync(FAMILY, A))[0] = 9;
      assertReads(transaction, 1);
      assertReads(transaction, 1);
      assertEquals(3, asked);
    }
  }

  @Test
  void aSnapshotAsksOnceARegion() {
    write(1);
    try (var snapshot = script.get(script.client.snapshotAsync())) {
      write(2);
      count();
      snapshot.prefetch(FAMILY, List.of(A, B, Z));
      assertReads(snapshot, 1);
      assertEquals(2, asked);
    }
  }

  @Test
  void aTransactionSeesWhatItHasWrittenSince() {
    write(1);
    var transaction = script.get(script.client.beginAsync(TransactionOptions.SERIALIZABLE));
    count();
    transaction.prefetch(FAMILY, List.of(A, B, Z));
    assertReads(transaction, 1);
    transaction.put(FAMILY, A, new byte[] {3});
    transaction.put(FAMILY, Z, new byte[] {3});
    assertReads(transaction, 3);
    assertEquals(2, asked);
    script.get(transaction.commitAsync());
  }

  @Test
  void failedPrefetchesFallBackToSingleReads() {
    write(1);
    try (var snapshot = script.get(script.client.snapshotAsync())) {
      script.cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasBatchGet();
      snapshot.prefetch(FAMILY, List.of(A, B, Z));
      assertReads(snapshot, 1);
    }
  }
}

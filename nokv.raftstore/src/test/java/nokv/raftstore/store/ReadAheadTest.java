package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import nokv.api.ColumnFamily;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Request;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: reads of neighbouring keys share requests, and nothing else shows it. Method: a {@link ScriptedCluster} that
 * counts requests, with a bound of regions among the keys.
 */
@Execution(ExecutionMode.CONCURRENT)
class ReadAheadTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;

  private final ScriptedCluster script = new ScriptedCluster(1, 3, "queue:job:25");
  private int gets;
  private int scans;

  private static byte[] key(Object job) {
    return ("queue:job:" + job).getBytes(StandardCharsets.US_ASCII);
  }

  private byte[] read(Reader reader, Object job) {
    return script.get(reader.getAsync(FAMILY, key(job)));
  }

  private Transaction begin() {
    script.pass(Duration.ofMillis(100));
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && request.hasGet()) gets++;
      if (said instanceof Request request && request.hasScan()) scans++;
      return false;
    };
    return script.get(script.client.beginAsync(TransactionOptions.SERIALIZABLE));
  }

  private void writeJobs(int from, int to) {
    var batch = new WriteBatch();
    for (int job = from; job < to; job++) batch.put(FAMILY, key(job), key(job));
    script.get(script.client.writeAsync(batch));
  }

  private void change(Map<Integer, byte[]> model, Random random) {
    var batch = new WriteBatch();
    for (int job : random.ints(0, 400).distinct().limit(120).toArray()) {
      byte[] value = new byte[random.nextInt(60) == 0 ? 20_000 : random.nextInt(50)];
      random.nextBytes(value);
      if (random.nextInt(3) == 0) {
        batch.delete(FAMILY, key(job));
        model.remove(job);
      } else {
        batch.put(FAMILY, key(job), value);
        model.put(job, value);
      }
    }
    script.get(script.client.writeAsync(batch));
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void aTransactionReadsItsSnapshotWhileOthersWrite(long seed) {
    var random = new Random(seed);
    var model = new HashMap<Integer, byte[]>();
    for (int round = 0; round < 6; round++) {
      var snapshot = Map.copyOf(model);
      try (var transaction = begin()) {
        change(model, random);
        for (int i = 0, job = random.nextInt(400); i < 60; i++, job += random.nextInt(-1, 4)) {
          assertArrayEquals(snapshot.get(job), read(transaction, job), "job " + job + ", seed " + seed);
        }
      }
    }
    assertTrue(scans > 10, scans + " scans");
  }

  @Test
  void theKeysOfConsecutiveJobsTakeFewRequests() {
    writeJobs(100, 200);
    try (var transaction = begin()) {
      for (int job = 100; job < 200; job++) {
        assertArrayEquals(key(job), read(transaction, job));
        assertNull(read(transaction, job + ":lock"));
      }
    }
    assertTrue(gets + scans <= 20, gets + " gets and " + scans + " scans");
  }

  /** The bound of the regions lies among the jobs, and so does a lock on a key that is not read. */
  @Test
  void aBacklogThatIsReadFromItsEndTakesFewRequests() {
    writeJobs(0, 3000);
    var locked = Key.newBuilder().setKey(ByteString.copyFrom(key("1500:other")));
    script.get(script.router.send(key(1500), Request.newBuilder().setPrewrite(Prewrite.newBuilder()
        .addMutations(Mutation.newBuilder().setKey(locked)).setPrimary(locked).setLockTtlMillis(600_000)
        .setStartVersion(script.get(script.cluster.oracle.next())))));
    try (var transaction = begin()) {
      for (int job = 2999; job >= 0; job--) {
        assertArrayEquals(key(job), read(transaction, job));
        assertNull(read(transaction, job + ":logs"));
      }
    }
    assertTrue(gets + scans <= 600, gets + " gets and " + scans + " scans");
  }

  @Test
  void aReaderOfScatteredKeysWastesTwoScans() {
    writeJobs(1000, 2000);
    try (var transaction = begin()) {
      for (int job = 1950; job > 1000; job -= 100) assertArrayEquals(key(job), read(transaction, job));
    }
    assertEquals(2, scans);
  }

  @Test
  void aNeighbourThatWasNotReadCausesNoConflict() {
    writeJobs(10, 20);
    var transaction = begin();
    for (int job = 10; job < 14; job++) read(transaction, job);
    assertEquals(1, scans);
    writeJobs(14, 15);
    transaction.put(FAMILY, key(10), key(0));
    script.get(transaction.commitAsync());
    assertArrayEquals(key(0), read(script.client, 10));
  }

  @Test
  void theLockOfANeighbourDelaysNoRead() {
    writeJobs(10, 12);
    var locked = Key.newBuilder().setKey(ByteString.copyFrom(key(13)));
    var prewrite = Prewrite.newBuilder().addMutations(Mutation.newBuilder().setOp(Mutation.Op.PUT).setKey(locked))
        .setPrimary(locked).setStartVersion(script.get(script.cluster.oracle.next())).setLockTtlMillis(600_000);
    script.get(script.router.send(key(13), Request.newBuilder().setPrewrite(prewrite)));
    try (var transaction = begin()) {
      read(transaction, 10);
      read(transaction, 11);
      assertNull(read(transaction, 12));
      assertEquals(1, scans);
    }
  }
}

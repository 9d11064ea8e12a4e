package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Request;
import nokv.raftstore.txn.client.RaftStore;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: only a task of the command that needs a key waits for its disk read. Method: one key is never in memory. */
@Execution(ExecutionMode.CONCURRENT)
class ColdKeysTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] COLD = {'c'};
  private static final byte[] HOT = {'h'};

  private final ScriptedCluster script = new ScriptedCluster(1, 3);
  private final SimulatedStore leader = script.store(1);
  private final RaftStore local = leader.localClient(script.cluster.world.start().environment(),
      script.cluster.network.of(98));

  ColdKeysTest() {
    script.get(local.writeAsync(new WriteBatch().put(COLD, COLD).put(HOT, HOT)));
    script.get(local.getAsync(FAMILY, HOT));
    leader.isCold = key -> Arrays.equals(key, COLD);
  }

  @Test
  void asynchronousReadsNeitherWaitNorFail() {
    for (Reader reader : List.<Reader>of(local, script.get(local.snapshotAsync()),
        script.get(local.beginAsync(TransactionOptions.SERIALIZABLE)))) {
      leader.diskReads = 0;
      var outside = reader.getAsync(FAMILY, COLD);
      var inside = MemoryOnly.call(() -> reader.getAsync(FAMILY, COLD));
      var both = MemoryOnly.call(() -> reader.multiGetAsync(FAMILY, List.of(HOT, COLD)));
      assertEquals(0, leader.diskReads);
      assertArrayEquals(COLD, script.get(outside));
      assertArrayEquals(COLD, script.get(inside));
      assertArrayEquals(new byte[][] {HOT, COLD}, script.get(both).toArray());
    }
  }

  @Test
  void cachedDataAreReadAtOnceAndOthersMiss() {
    var snapshot = script.get(local.snapshotAsync());
    MemoryOnly.run(() -> {
      assertArrayEquals(HOT, snapshot.getAsync(FAMILY, HOT).toCompletableFuture().resultNow());
      assertEquals(1, snapshot.scanAsync(FAMILY, KeyRange.prefix(HOT), Direction.FORWARD, 1_000)
          .toCompletableFuture().resultNow().size());
      assertThrows(RerunException.class, () -> local.get(FAMILY, COLD));
    });
  }

  @Test
  void aMissAtTheLeaderStartsNoRequestAndCanBeRepeatedOnItsThread() {
    var snapshot = script.get(local.snapshotAsync());
    for (Reader reader : List.<Reader>of(local, snapshot,
        script.get(local.beginAsync(TransactionOptions.READ_WRITE)))) {
      MemoryOnly.run(() -> {
        assertArrayEquals(HOT, reader.get(FAMILY, HOT));
        assertTrue(assertThrows(RerunException.class, () -> reader.getEntry(FAMILY, COLD)).fillsCache());
      });
    }
    MemoryOnly.run(() -> assertTrue(
        assertThrows(RerunException.class, () -> snapshot.multiGet(FAMILY, List.of(HOT, COLD))).fillsCache()));
    script.pass(Duration.ofMillis(200));
    assertEquals(0, leader.diskReads);
  }

  @Test
  void aTransactionAtTheLeaderSeesItsOwnWritesAndValidatesItsReads() {
    var transaction = script.get(local.beginAsync(TransactionOptions.SERIALIZABLE));
    transaction.put(FAMILY, COLD, HOT);
    script.get(local.writeAsync(new WriteBatch().put(HOT, COLD)));
    MemoryOnly.run(() -> {
      assertArrayEquals(HOT, transaction.get(FAMILY, COLD));
      assertArrayEquals(HOT, transaction.get(FAMILY, HOT));
    });
    assertConflict(transaction.commitAsync());
  }

  @Test
  void aCachedKeyOfACombinedGetDoesNotWaitForAColdOne() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request
        && Arrays.equals(request.getGet().getKey().getKey().toByteArray(), COLD);
    var values = script.client.getEach(FAMILY, List.of(HOT, COLD, HOT));
    assertArrayEquals(HOT, script.get(values.getFirst()));
    assertArrayEquals(HOT, script.get(values.getLast()));
    assertEquals(0, leader.diskReads);
    script.cluster.network.filter = null;
    assertArrayEquals(COLD, script.get(values.get(1)));
  }

  @Test
  void slowReadsComeInShortPagesAndLackNothing() {
    List<byte[]> keys = IntStream.range(0, 200).mapToObj(i -> new byte[] {'k', (byte) i}).toList();
    var batch = new WriteBatch();
    for (byte[] key : keys) batch.put(key, key);
    script.get(script.client.writeAsync(batch));
    leader.commandClockStepNanos = 300_000_000;
    var pages = new AtomicInteger();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && (request.hasScan() || request.hasBatchGet())) pages.incrementAndGet();
      return false;
    };
    assertArrayEquals(keys.toArray(), script.get(script.client.multiGetAsync(FAMILY, keys)).toArray());
    assertTrue(pages.getAndSet(0) > 5);
    for (Direction direction : Direction.values()) {
      var found = script.get(script.client.scanAsync(FAMILY, KeyRange.prefix(new byte[] {'k'}), direction, 500));
      assertArrayEquals((direction == Direction.FORWARD ? keys : keys.reversed()).toArray(),
          found.stream().map(Entry::value).toArray());
      assertTrue(pages.getAndSet(0) > 5);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aLongScanFetchesValuesOnlyIfItsCallerReadsThem(boolean readsValues) {
    var batch = new WriteBatch();
    for (int i = 0; i < 200; i++) batch.put(new byte[] {'k', (byte) i}, HOT);
    script.get(script.client.writeAsync(batch));
    var keysOnly = new AtomicBoolean();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && request.getScan().getKeysOnly()) keysOnly.set(true);
      return false;
    };
    try (var snapshot = script.get(script.client.snapshotAsync());
        var cursor = snapshot.scan(FAMILY, KeyRange.prefix(new byte[] {'k'}), Direction.FORWARD)) {
      for (int i = 0; i < 200; i++) {
        if (i % 32 == 0) script.pass(Duration.ofMillis(200)); // the next page arrives
        assertTrue(MemoryOnly.call(cursor::next));
        assertEquals((byte) i, cursor.key()[1]);
        if (readsValues) assertArrayEquals(HOT, cursor.value());
      }
    }
    assertEquals(!readsValues, keysOnly.get());
  }

  /** The lock has expired, so a command that meets it asks for its status, and rolls it back. */
  @ParameterizedTest
  @CsvSource({"999, true", "1000, true", "1299, true", "1300, true", "999, false", "1000, false", "1299, false"})
  void manyNeighboursNeedNoLookupOfTheirLocksUnlessOneIsAmongThem(int locked, boolean writes) {
    Key key = Key.newBuilder().setFamily(FAMILY.id()).setKey(ByteString.copyFromUtf8("k" + locked)).build();
    script.get(script.router.send(key.getKey().toByteArray(), Request.newBuilder().setPrewrite(Prewrite.newBuilder()
        .addMutations(Mutation.newBuilder().setKey(key)).setPrimary(key).setLockTtlMillis(1)
        .setStartVersion(script.get(script.cluster.oracle.next())))));
    var met = new AtomicBoolean();
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && request.hasCheckTxnStatus()) met.set(true);
      return false;
    };
    leader.isCold = each -> each.length > "k1000".length() && each[0] == 'k';
    List<byte[]> keys = IntStream.range(1000, 1300).mapToObj(i -> ("k" + i).getBytes(StandardCharsets.UTF_8)).toList();
    var batch = new WriteBatch();
    for (byte[] each : keys) batch.put(each, each);
    if (writes) script.get(script.client.writeAsync(batch));
    else script.get(script.client.multiGetAsync(FAMILY, keys));
    assertEquals(locked >= 1000 && locked < 1300, met.get());
    assertEquals(met.get(), leader.diskReads > 0);
  }

  @Test
  void onlyAConflictNeedsTheDisk() {
    var first = script.get(local.beginAsync(TransactionOptions.READ_WRITE));
    var second = script.get(local.beginAsync(TransactionOptions.READ_WRITE));
    script.get(local.writeAsync(new WriteBatch().put(HOT, HOT)));
    first.put(FAMILY, COLD, HOT);
    second.put(FAMILY, COLD, HOT);
    script.get(first.commitAsync());
    script.get(local.writeAsync(new WriteBatch().put(COLD, HOT)));
    var refused = MemoryOnly.call(second::commitAsync);
    assertEquals(0, leader.diskReads);
    assertConflict(refused);
  }

  private void assertConflict(CompletionStage<Long> commit) {
    assertInstanceOf(ConflictException.class,
        assertThrows(CompletionException.class, () -> script.get(commit)).getCause());
  }
}

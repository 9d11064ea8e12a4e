package nokv.txn.local;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.runtime.Node;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.txn.Stages;
import nokv.testkit.ColdVfs;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: nothing waits for another caller's disk read. Method: real threads, and reads that the test holds. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("extended")
final class ColdDiskTest {
  private static final int KEYS = 20;

  private final ColdVfs disk = new ColdVfs(MemVfs.strict(1));
  private final Environment.Owned threads = Environment.system(2, 256 << 20, new MetricRegistry());
  private final Node node = disk.node(NodeConfig.embedded("db").with("engine", "sync", "none"), threads.environment());
  private final KvStore store = node.store();
  private final CompletableFuture<Boolean> release = new CompletableFuture<>();
  private final Semaphore heldReads = new Semaphore(0);

  @AfterEach
  void close() {
    release.complete(true);
    node.close();
    threads.close();
  }

  private static byte[] key(int number) {
    return new byte[] {(byte) (number >> 8), (byte) number};
  }

  private void holdReads() {
    disk.beforeRead(() -> {
      assertFalse(Thread.currentThread().isVirtual(), "a read occupies a carrier");
      heldReads.release();
      release.join();
    });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theReadsOfManyKeysAreInFlightTogether(boolean inOneCall) throws InterruptedException {
    List<byte[]> keys = IntStream.range(0, KEYS).mapToObj(ColdDiskTest::key).toList();
    for (byte[] key : keys) store.put(key, Arrays.copyOf(key, 50_000));
    int before = disk.reads();
    holdReads();
    var reads = new ArrayList<CompletionStage<?>>();
    if (inOneCall) reads.add(store.multiGetAsync(ColumnFamily.DEFAULT, keys));
    else for (byte[] key : keys) reads.add(store.getAsync(ColumnFamily.DEFAULT, key));
    heldReads.acquire(KEYS);
    release.complete(true);
    // A caller owns its array.
    for (var read : reads) if (Stages.await(read) instanceof byte[] value) Arrays.fill(value, (byte) -1);
    for (byte[] key : keys) assertArrayEquals(Arrays.copyOf(key, 50_000), store.get(key));
    assertEquals(KEYS, disk.reads() - before);
  }

  @Test
  void aMapLoadsManyKeysTogether() throws InterruptedException {
    NamedMap<Long, String> map = store.map("texts", Codec.LONG, Codec.TEXT);
    for (long key = 1; key <= 2; key++) map.put(key, Long.toString(key).repeat(50_000));
    holdReads();
    var values = Stages.on(threads.environment().io(), () -> map.multiGet(List.of(2L, 3L, 1L)));
    heldReads.acquire(2);
    release.complete(true);
    assertEquals(Arrays.asList("2".repeat(50_000), null, "1".repeat(50_000)), Stages.await(values));
  }

  @Test
  void aLoopRepeatsNoEntryAfterAFailedRead() {
    for (int i = 0; i < 100; i++) store.put(key(i), Arrays.copyOf(key(i), 50_000));
    var failing = new AtomicBoolean();
    disk.beforeRead(() -> {
      if (failing.get()) throw new UnavailableException("the disk has failed");
    });
    var loop = store.entries(ColumnFamily.DEFAULT, KeyRange.ALL).iterator();
    int read = 0;
    failing.set(true);
    try {
      for (; loop.hasNext(); read++) assertArrayEquals(key(read), loop.next().key());
    } catch (UnavailableException _) {
      failing.set(false);
    }
    assertFalse(failing.get(), "no read has failed");
    for (; loop.hasNext(); read++) assertArrayEquals(key(read), loop.next().key());
    assertEquals(100, read);
  }

  /** Returns a transaction that writes key 5, and whose check for conflicts needs a table with these keys. */
  private Transaction olderThanATable(int... keys) {
    Transaction transaction = store.begin();
    transaction.put(key(5), key(5));
    // After a range delete, every key is checked exactly.
    store.write(new WriteBatch().deleteRange(ColumnFamily.DEFAULT, new KeyRange(key(100), key(101))));
    for (int key : keys) store.put(key(key), key(0));
    Stages.await(node.engine().flush());
    return transaction;
  }

  @ParameterizedTest
  @ValueSource(strings = {"none", "in the table", "meanwhile"})
  void aCommitWhoseCheckNeedsTheDiskHoldsNoOtherAndMissesNoConflict(String conflict) throws InterruptedException {
    Transaction transaction = olderThanATable(1, conflict.equals("in the table") ? 5 : 6, 9);
    holdReads();
    CompletionStage<Long> commit = MemoryOnly.call(transaction::commitAsync);
    heldReads.acquire();
    store.put(key(conflict.equals("meanwhile") ? 5 : 7), key(0));
    release.complete(true);
    if (conflict.equals("none")) Stages.await(commit);
    else assertThrows(ConflictException.class, () -> Stages.await(commit));
    assertArrayEquals(key(conflict.equals("none") ? 5 : 0), store.get(key(5)));
  }

  /** The held check has passed key 0, which no table covers, when that key gets a version in the past. */
  @Test
  void aCheckBesideTheQueueMissesNoManagedCommit() throws InterruptedException {
    Transaction transaction = olderThanATable(1, 9);
    transaction.put(key(0), key(0));
    long start = transaction.startTimestamp();
    // The first read is the miss in the queue. The second one, of the next table, comes from the check beside it.
    transaction.put(key(15), key(0));
    for (int key : new int[] {11, 19}) store.put(key(key), key(0));
    Stages.await(node.engine().flush());
    disk.beforeRead(this::holdReads);
    CompletionStage<Long> commit = transaction.commitAsync();
    heldReads.acquire();
    Transaction managed = store.begin(TransactionOptions.managed(start));
    managed.put(key(0), key(1));
    Stages.await(managed.commitAt(start + 1));
    release.complete(true);
    assertThrows(ConflictException.class, () -> Stages.await(commit));
  }

  @Test
  void aLargeBatchIsNotWrittenByTheCallerThatMustNotBlock() {
    var writer = new CompletableFuture<Thread>();
    var batch = new EngineBatch() {
      @Override
      protected void prepare() {
        writer.complete(Thread.currentThread());
      }
    };
    for (int i = 0; i < 5000; i++) batch.put(0, key(i), 1, 0, 0, new byte[100]);
    Stages.await(node.engine().writeAsync(batch));
    assertNotSame(Thread.currentThread(), writer.join());
  }

  /** Both arrive while another commit is prepared, so they form one group. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2000})
  void largeTransactionsOfOneGroupConflictOnlyOverACommonKey(int lastKey) {
    Transaction first = store.begin();
    Transaction second = store.begin();
    store.write(new WriteBatch().deleteRange(ColumnFamily.DEFAULT, KeyRange.from(key(5000))));
    for (int i = 0; i <= 2000; i++) (i % 2 == 0 ? first : second).put(key(i), key(i));
    second.put(key(lastKey), key(0));
    var commits = new ArrayList<CompletionStage<Long>>();
    node.engine().write(new EngineBatch() {
      @Override
      protected void prepare() {
        commits.addAll(List.of(first.commitAsync(), second.commitAsync()));
      }
    });
    Stages.await(commits.getFirst());
    if (lastKey == 1) Stages.await(commits.getLast());
    else assertThrows(ConflictException.class, () -> Stages.await(commits.getLast()));
  }

  @Test
  void aBlockingCommitThrowsNoMiss() {
    MemoryOnly.run(olderThanATable(1, 9)::commit);
    assertArrayEquals(key(5), store.get(key(5)));
  }
}

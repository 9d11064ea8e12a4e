package nokv.launcher;

import static nokv.api.TransactionOptions.READ_ONLY;
import static nokv.api.TransactionOptions.READ_WRITE;
import static nokv.api.TransactionOptions.SERIALIZABLE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import nokv.api.BusyException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.config.HoconTopologyReader;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.PluginRegistry;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Goal: {@code transact} repeats what may succeed, fairly and within its limits, embedded and in a cluster. */
final class TransactTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] A = {0x0a};
  private static final byte[] B = {0x0b};
  private static final Duration LONG = Duration.ofMinutes(1);

  enum Form { EMBEDDED, CLUSTER }

  @TempDir
  Path directory;
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();
  private final AtomicInteger attempts = new AtomicInteger();

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable each : opened) each.close();
  }

  private <T extends AutoCloseable> T own(T resource) {
    opened.push(resource);
    return resource;
  }

  private KvStore open(Form form) throws IOException {
    if (form == Form.EMBEDDED) {
      return own(NoKV.options().directory(directory.resolve("db" + opened.size())).vfs("mem").open());
    }
    Path file = config("");
    var plugins = PluginRegistry.installed();
    var config = new HoconTopologyReader().read(file, Map.of(), plugins).withStoreId(1L);
    var threads = own(Environment.system(2, 128 << 20, new MetricRegistry()));
    own(Node.assemble(config, threads.environment(), plugins)).store().put(new byte[1], A);
    return own(NoKV.fromConfig(file));
  }

  private Path config(String more) throws IOException {
    return Files.writeString(directory.resolve("cluster.conf"), """
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%d" }]
        regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 101 }] }]
        plugins.vfs = mem
        %s
        """.formatted(FreePorts.free(), more));
  }

  private static CompletableFuture<?> start(Runnable task) {
    return CompletableFuture.runAsync(task, each -> Thread.ofPlatform().daemon().start(each));
  }

  private static void inThreads(int count, IntConsumer task) throws Exception {
    var threads = new ArrayList<CompletableFuture<?>>();
    for (int i = 0; i < count; i++) {
      int number = i;
      threads.add(start(() -> task.accept(number)));
    }
    for (var thread : threads) thread.get(1, TimeUnit.MINUTES);
  }

  /** Writes a key on another thread, so that the write is no mistake of the running work. */
  private static void overwrite(KvStore store, byte[] key) {
    start(() -> store.put(key, Codec.LONG.encode(0L))).join();
  }

  private static long count(KvStore store, byte[] key) {
    return store.increment(FAMILY, key, 0);
  }

  @ParameterizedTest
  @EnumSource
  void aConflictNamesTheKeyThatWasWrittenOrRead(Form form) throws IOException {
    KvStore store = open(form);
    for (byte[] changed : List.of(A, B)) {
      try (Transaction transaction = store.begin(SERIALIZABLE)) {
        transaction.get(A);
        transaction.put(B, B);
        store.put(changed, A);
        String message = assertThrows(ConflictException.class, transaction::commit).getMessage();
        assertTrue(message.startsWith("key 0x0" + Integer.toHexString(changed[0]) + " of column family 0 was changed"),
            message);
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  void theOptionsChooseTheIsolation(Form form) throws IOException {
    KvStore store = open(form);
    for (TransactionOptions options : List.of(READ_WRITE, SERIALIZABLE)) {
      attempts.set(0);
      int committed = store.compute(options, LONG, transaction -> {
        transaction.get(A);
        transaction.put(B, B);
        if (attempts.incrementAndGet() == 1) overwrite(store, A);
        return attempts.get();
      });
      assertEquals(options.serializable() ? 2 : 1, committed);
    }
    assertThrows(InvalidArgumentException.class, () -> store.transact(READ_ONLY, LONG, each -> each.put(A, A)));
    assertThrows(InvalidArgumentException.class, () -> store.transact(TransactionOptions.managed(1), LONG, _ -> {}));
    assertThrows(InvalidArgumentException.class, () -> store.transact(READ_WRITE, Duration.ZERO, _ -> {}));
  }

  /** Without turns, each commit makes most other threads fail. A stall of the machine may dissolve a few queues. */
  @ParameterizedTest
  @EnumSource
  void contendersOfOneKeyNeedAboutTwoAttemptsEach(Form form) throws Exception {
    KvStore store = open(form);
    inThreads(16, _ -> {
      for (int i = 0; i < 25; i++) {
        store.transact(transaction -> {
          attempts.incrementAndGet();
          transaction.increment(FAMILY, A, 1);
          Thread.yield();
        });
      }
    });
    assertEquals(400, count(store, A));
    assertTrue(attempts.get() <= 3 * 400, attempts + " attempts");
  }

  @ParameterizedTest
  @EnumSource
  void transactionsOfSeveralKeysCommitBesideThoseOfEach(Form form) throws Exception {
    KvStore store = open(form);
    List<List<byte[]>> kinds = List.of(List.of(A), List.of(B), List.of(A, B), List.of(B, A));
    inThreads(12, thread -> {
      for (int i = 0; i < 20; i++) {
        store.transact(transaction -> kinds.get(thread % 4).forEach(key -> transaction.increment(FAMILY, key, 1)));
      }
    });
    assertEquals(List.of(180L, 180L), List.of(count(store, A), count(store, B)));
  }

  /** A second client stands for another process, which takes no turns with the first. */
  @Test
  void twoClientsOfAClusterBothCommitOnOneKey() throws Exception {
    List<KvStore> clients = List.of(open(Form.CLUSTER), own(NoKV.fromConfig(directory.resolve("cluster.conf"))));
    inThreads(16, thread -> {
      for (int i = 0; i < 15; i++) {
        clients.get(thread % 2).transact(READ_WRITE, LONG, transaction -> transaction.increment(FAMILY, A, 1));
      }
    });
    assertEquals(240, count(clients.getFirst(), A));
  }

  @Test
  void anInterruptEndsTheAttemptsAndStaysSet() throws IOException {
    KvStore store = open(Form.EMBEDDED);
    assertThrows(ConflictException.class, () -> store.transact(READ_WRITE, LONG, transaction -> {
      transaction.put(A, A);
      overwrite(store, A);
      if (attempts.incrementAndGet() == 2) Thread.currentThread().interrupt();
    }));
    assertTrue(Thread.interrupted());
    assertTrue(attempts.get() < 10, attempts + " attempts");
    assertEquals(1, store.increment(FAMILY, A, 1));
  }

  /** Method: half of the threads nest the stores in one order, and half in the other. */
  @Test
  void nestedTransactionsOfTwoStoresCommit() throws Exception {
    List<KvStore> stores = List.of(open(Form.EMBEDDED), open(Form.EMBEDDED));
    inThreads(8, thread -> {
      for (int i = 0; i < 10; i++) {
        stores.get(thread % 2).transact(READ_WRITE, LONG, outer -> {
          outer.increment(FAMILY, A, 1);
          if (attempts.incrementAndGet() <= 200) stores.get(1 - thread % 2).increment(FAMILY, A, 0);
        });
      }
    });
    for (KvStore store : stores) assertEquals(40, count(store, A));
  }

  /** Runs {@code meanwhile} within the work of a call that holds the turn of A. */
  private void whileHoldingTheTurn(KvStore store, Runnable meanwhile) {
    store.transact(transaction -> {
      transaction.increment(FAMILY, A, 1);
      int attempt = attempts.incrementAndGet();
      if (attempt == 1) overwrite(store, A);
      if (attempt == 2) meanwhile.run();
    });
  }

  @ParameterizedTest
  @EnumSource
  void aHolderThatWaitsForAContenderDoesNotBlockIt(Form form) throws IOException {
    KvStore store = open(form);
    whileHoldingTheTurn(store,
        () -> start(() -> store.increment(FAMILY, A, 1)).orTimeout(30, TimeUnit.SECONDS).join());
    assertEquals(2, count(store, A));
  }

  @Test
  void workThatHasCommittedItselfIsNotRepeatedForATurn() throws IOException {
    KvStore store = open(Form.CLUSTER);
    whileHoldingTheTurn(store, () -> start(() -> store.transact(transaction -> {
      transaction.increment(FAMILY, A, 10);
      transaction.commit();
    })).join());
    assertEquals(11, count(store, A));
  }

  /** The limit is far below the lease, after which the contender would commit. */
  @Test
  void theTimeLimitEndsTheWaitForATurn() throws IOException {
    KvStore store = open(Form.EMBEDDED);
    var committed = new AtomicInteger();
    whileHoldingTheTurn(store, () -> start(() -> {
      try {
        store.transact(READ_WRITE, Duration.ofMillis(50), each -> each.increment(FAMILY, A, 1));
        // Its only attempt was so slow that it had no time left to give way.
        committed.incrementAndGet();
      } catch (ConflictException e) {
        assertTrue(e.getMessage().startsWith("key 0x0a "), e.getMessage());
      }
    }).join());
    assertEquals(1 + committed.get(), count(store, A));
  }

  @Test
  void theTimeLimitEndsEndlessConflictsAlsoOfNestedCalls() throws IOException {
    KvStore store = open(Form.EMBEDDED);
    Consumer<Transaction> losing = transaction -> {
      transaction.put(A, A);
      overwrite(store, A);
    };
    Duration limit = Duration.ofMillis(100);
    long start = System.nanoTime();
    assertThrows(ConflictException.class, () -> store.transact(READ_WRITE, limit, losing));
    assertTrue(System.nanoTime() - start >= limit.toNanos());
    assertThrows(ConflictException.class,
        () -> store.transact(READ_WRITE, limit, _ -> store.transact(READ_WRITE, LONG, losing)));
    assertTrue(System.nanoTime() - start < LONG.toNanos() / 2);
  }

  @Test
  void onlyFailuresThatPassSoonAreRepeated() throws IOException {
    KvStore store = open(Form.EMBEDDED);
    assertEquals(List.of(3, 3), attemptsWithoutAndWithLimit(store, new BusyException("busy")));
    assertEquals(List.of(1, 3), attemptsWithoutAndWithLimit(store, new UnavailableException("down")));
    assertEquals(List.of(3, 3), attemptsWithoutAndWithLimit(store, new DiskFullException("full")));
  }

  private List<Integer> attemptsWithoutAndWithLimit(KvStore store, NoKVException twice) {
    Consumer<Transaction> work = _ -> {
      if (attempts.incrementAndGet() < 3) throw twice;
    };
    var counts = new ArrayList<Integer>();
    for (Runnable call : List.<Runnable>of(() -> store.transact(work), () -> store.transact(READ_WRITE, LONG, work))) {
      try {
        call.run();
      } catch (NoKVException e) {
        assertSame(twice, e);
      }
      counts.add(attempts.getAndSet(0));
    }
    return counts;
  }

  @Test
  void anOutageEndsACallAtTheDeadlineOfTheStore() throws IOException {
    KvStore store = own(NoKV.fromConfig(config("raft { request_deadline = 300ms, attempt_timeout = 200ms }")));
    long start = System.nanoTime();
    assertThrows(UnavailableException.class, () -> store.increment(FAMILY, A, 1));
    assertTrue(System.nanoTime() - start < TimeUnit.SECONDS.toNanos(10));
  }

  @Tag("slow")
  @Test
  void anOutageEndsACallAtItsOwnLimitIfThatIsShorter() throws IOException {
    KvStore store = own(NoKV.fromConfig(config("raft.request_deadline = 20s")));
    long start = System.nanoTime();
    assertThrows(UnavailableException.class,
        () -> store.transact(READ_WRITE, Duration.ofMillis(200), each -> each.put(A, A)));
    assertTrue(System.nanoTime() - start < TimeUnit.SECONDS.toNanos(5));
  }

  /** The inner call of each attempt commits, and so defeats the attempt of the other side, in step with it. */
  @Tag("extended")
  @Test
  void nestedCallsInOppositeOrderCommitOnASlowDisk() throws Exception {
    KvStore store = own(NoKV.options().directory(directory.resolve("slow")).vfs("fault")
        .set("fault.rules", List.of(Map.of("op", "sync", "path", "*.wal", "action", "delay", "delay", "100ms")))
        .open());
    inThreads(4, thread -> {
      for (int i = 0; i < 2; i++) {
        store.transact(TransactionOptions.READ_WRITE, Duration.ofSeconds(20), transaction -> {
          transaction.increment(FAMILY, thread % 2 == 0 ? A : B, 1);
          store.increment(FAMILY, thread % 2 == 0 ? B : A, 1);
        });
      }
    });
    assertTrue(Codec.LONG.decode(store.get(A)) >= 8);
  }
}

package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Goal: the mistakes of an application are refused before they do harm, and what resembles them works. */
class ApiMistakesTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] KEY = {1};
  private static final byte[] OTHER = {2};
  private static final byte[] ONE = Codec.LONG.encode(1L);
  private final KvStore store = NoKV.options().vfs("mem").open();

  @AfterEach
  void close() {
    store.close();
  }

  private static void assertRefused(String reason, Executable mistake) {
    String message = assertThrows(InvalidArgumentException.class, mistake).getMessage();
    assertTrue(message.contains(reason), message);
  }

  @Test
  void aCommitInsideTransactWritesNothing() {
    for (Consumer<Transaction> commit : List.<Consumer<Transaction>>of(Transaction::commit, Transaction::commitAsync,
        transaction -> transaction.commitAt(transaction.startTimestamp() + 1))) {
      assertRefused("Remove the commit", () -> store.transact(transaction -> {
        transaction.put(KEY, ONE);
        commit.accept(transaction);
      }));
      assertNull(store.get(KEY));
    }
  }

  /** Method: every kind of write through the store, before and after every kind through the transaction. */
  @Test
  void workThatConflictsWithItselfWritesThroughTheStoreOnce() {
    List<Runnable> outside = List.of(() -> store.put(KEY, ONE), () -> store.put(FAMILY, KEY, ONE, Duration.ofDays(1)),
        () -> store.delete(KEY), () -> store.deleteRange(FAMILY, KeyRange.ALL), () -> store.increment(FAMILY, KEY, 1),
        () -> Stages.await(store.writeAsync(new WriteBatch().put(OTHER, ONE).put(KEY, ONE))), () -> {
          try (Transaction second = store.begin()) {
            second.put(KEY, ONE);
            second.commit();
          }
        });
    List<Consumer<Transaction>> inside = List.of(transaction -> transaction.put(KEY, OTHER),
        transaction -> transaction.put(FAMILY, KEY, OTHER, Duration.ofDays(1)), transaction -> transaction.delete(KEY));
    for (Runnable write : outside) {
      for (Consumer<Transaction> own : inside) {
        var writes = new AtomicInteger();
        Consumer<Transaction> other = transaction -> {
          write.run();
          writes.incrementAndGet();
        };
        assertRefused("conflicts with itself", () -> store.transact(own.andThen(other)));
        assertRefused("conflicts with itself", () -> store.transact(other.andThen(own)));
        assertEquals(2, writes.get());
      }
    }
    store.put(KEY, ONE);
    assertArrayEquals(ONE, store.get(KEY), "the thread writes the key again afterwards");
  }

  @Test
  void workMayCreateAMissingEntryThroughTheStore() {
    store.transact(transaction -> {
      if (transaction.get(KEY) == null) store.put(KEY, ONE);
      transaction.increment(FAMILY, KEY, 1);
    });
    assertEquals(2, Codec.LONG.decode(store.get(KEY)));
  }

  @Test
  void workThatConflictsWithOtherThreadsMayWriteOtherKeysThroughTheStore() {
    store.transact(transaction -> {
      transaction.put(KEY, OTHER);
      if (store.increment(FAMILY, OTHER, 1) < 5) CompletableFuture.runAsync(() -> store.put(KEY, ONE)).join();
    });
    assertEquals(5, Codec.LONG.decode(store.get(OTHER)));
    assertArrayEquals(OTHER, store.get(KEY));
  }

  /** The times are a lifetime in milliseconds, a time in seconds, and a wrong year. */
  @Test
  void anExpiryTimeYearsAgoIsRefused() {
    for (long expiry : new long[] {60_000, store.now() / 1000 + 60, store.now() - Duration.ofDays(700).toMillis()}) {
      var batch = new WriteBatch().put(OTHER, ONE).put(FAMILY, KEY, ONE, expiry);
      assertRefused("pass a Duration", () -> store.put(FAMILY, KEY, ONE, expiry));
      assertRefused("pass a Duration", () -> store.write(batch));
      assertRefused("pass a Duration", () -> Stages.await(store.writeAsync(batch)));
      assertRefused("pass a Duration", () -> store.transact(t -> t.put(FAMILY, KEY, ONE, expiry)));
    }
    assertEquals(0, store.count(FAMILY, KeyRange.ALL));
    store.put(KEY, ONE);
    store.put(FAMILY, KEY, ONE, store.now() - Duration.ofDays(30).toMillis());
    assertFalse(store.contains(FAMILY, KEY), "a time that has just passed is no mistake");
  }

  @Test
  void aTransactionDoesNotWriteTheRecordsOfTheStore() {
    try (Transaction transaction = Stages.await(store.beginAsync(TransactionOptions.READ_WRITE))) {
      assertRefused("reserved", () -> transaction.put(ColumnFamily.LOCAL, KEY, ONE));
      assertRefused("reserved", () -> transaction.delete(ColumnFamily.LOCK, KEY));
    }
  }
}

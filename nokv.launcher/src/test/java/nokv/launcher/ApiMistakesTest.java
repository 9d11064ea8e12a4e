package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;
import java.util.logging.Level;
import java.util.logging.Logger;
import nokv.api.BusyException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.ConflictException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Goal: the mistakes of an application are refused before they do harm, and what resembles them works. */
@Isolated("other tests log to the same loggers, and change their level")
class ApiMistakesTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] KEY = {1};
  private static final byte[] OTHER = {2};
  private static final byte[] ONE = Codec.LONG.encode(1L);
  private final KvStore store = NoKV.options().vfs("mem").open();

  @BeforeAll
  static void logWarnings() {
    Logger.getLogger("").setLevel(Level.WARNING);
  }

  @AfterEach
  void close() {
    store.close();
  }

  private static void assertRefused(String reason, Executable mistake) {
    String message = assertThrows(InvalidArgumentException.class, mistake).getMessage();
    assertTrue(message.contains(reason), message);
  }

  /** Method: the first attempt loses a conflict, which the work sees, hides, or does not wait for. */
  @Test
  void aCommitInsideTransactTakesEffectOnce() {
    for (Consumer<Transaction> commit : List.<Consumer<Transaction>>of(Transaction::commit, Transaction::commitAsync,
        transaction -> {
          try {
            transaction.commit();
          } catch (ConflictException e) {
            // transact must notice it nevertheless
          }
        })) {
      store.delete(KEY);
      var attempts = new AtomicInteger();
      long result = store.compute(transaction -> {
        long counter = transaction.increment(FAMILY, KEY, 10);
        if (attempts.incrementAndGet() == 1) CompletableFuture.runAsync(() -> store.put(KEY, ONE)).join();
        commit.accept(transaction);
        return counter;
      });
      assertEquals(11, result);
      assertEquals(11, Codec.LONG.decode(store.get(KEY)));
    }
  }

  @Test
  void workThatFailsAfterItsCommitKeepsItsWritesAndIsNotRepeated() {
    for (RuntimeException failure : List.of(new IllegalStateException("denied"), new BusyException("busy"))) {
      store.delete(KEY);
      var thrown = assertThrows(RuntimeException.class, () -> store.transact(transaction -> {
        transaction.increment(FAMILY, KEY, 1);
        transaction.commit();
        throw failure;
      }));
      assertSame(failure, failure instanceof BusyException ? thrown.getCause() : thrown);
      assertArrayEquals(ONE, store.get(KEY));
    }
  }

  /** Method: every kind of write through the store, before and after every kind through the transaction. */
  @Test
  void workThatConflictsWithItselfFailsInItsSecondAttempt() {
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
        assertEquals(1, writes.getAndSet(0));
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
  void aLaterAttemptMayWriteTheKeyThroughTheStoreAlone() {
    store.transact(transaction -> {
      if (transaction.get(KEY) == null) transaction.put(KEY, OTHER);
      store.put(KEY, ONE);
    });
    assertArrayEquals(ONE, store.get(KEY));
  }

  @Test
  void aTransactionThatIsRolledBackIsNoWriteThroughTheStore() {
    var attempts = new AtomicInteger();
    store.transact(transaction -> {
      transaction.put(KEY, OTHER);
      try (Transaction trial = store.begin()) {
        trial.put(KEY, ONE);
      }
      if (attempts.incrementAndGet() < 3) CompletableFuture.runAsync(() -> store.put(KEY, ONE)).join();
    });
    assertArrayEquals(OTHER, store.get(KEY));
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

  /** The times are the earliest one, a lifetime in milliseconds, a time in seconds, and yesterday. */
  @Test
  void anExpiryTimeInThePastRemovesTheKeyWithOneWarning() {
    List<ObjLongConsumer<KvStore>> writes = List.of((to, expiry) -> to.put(FAMILY, KEY, ONE, expiry),
        (to, expiry) -> to.write(new WriteBatch().put(FAMILY, KEY, ONE, expiry)),
        (to, expiry) -> Stages.await(to.writeAsync(new WriteBatch().put(FAMILY, KEY, ONE, expiry))),
        (to, expiry) -> to.transact(transaction -> transaction.put(FAMILY, KEY, ONE, expiry)));
    var warnings = new ArrayList<String>();
    Logger log = Logger.getLogger("nokv.runtime.assembly.WriteChecks");
    log.setFilter(line -> !warnings.add(line.getLevel() + " " + line.getMessage()));
    try {
      for (ObjLongConsumer<KvStore> write : writes) {
        warnings.clear();
        try (KvStore fresh = NoKV.options().vfs("mem").open()) {
          write.accept(fresh, fresh.now() + 60_000);
          assertEquals(List.of(), warnings);
          for (long expiry : new long[] {1, 60_000, fresh.now() / 1000 + 60, fresh.now() - 86_400_000}) {
            fresh.put(KEY, ONE);
            write.accept(fresh, expiry);
            assertFalse(fresh.contains(FAMILY, KEY));
          }
        }
        assertEquals(1, warnings.size(), warnings::toString);
        assertTrue(warnings.getFirst().matches("WARNING .*pass a Duration.*"), warnings::toString);
      }
    } finally {
      log.setFilter(null);
    }
  }

  @Test
  void aServiceDoesNotHideTheUnusedOptionsOfAnotherInItsBlock() {
    var warnings = new ArrayList<String>();
    Logger log = Logger.getLogger("nokv.events");
    log.setFilter(line -> !warnings.add(line.getMessage()));
    try {
      var options = NoKV.options().vfs("mem").set("metrics.listen_addr", "127.0.0.1:0")
          .set("metrics.log_interval", "1h");
      options.services("metrics", "admin").open().close();
      options.services("metrics").open().close();
      options.services("admin").open().close();
      assertEquals(List.of("metrics.listen_addr [metrics, admin]", "metrics.log_interval [admin, metrics]"),
          warnings.stream().map(line -> line.replaceFirst("options: (\\S+) .* plugins.services =", "$1")).toList());
    } finally {
      log.setFilter(null);
    }
  }

  @Test
  void optionsOfAServiceThatIsNotNamedCauseOneWarning() {
    var warnings = new ArrayList<String>();
    Logger log = Logger.getLogger("nokv.events");
    log.setFilter(line -> !warnings.add(line.getMessage()));
    try {
      var options = NoKV.options().vfs("mem").set("engine.sync", "none").set("metrics.log_interval", "1h");
      options.services("metrics").open().close();
      assertEquals(List.of(), warnings);
      options.set("backup_series.keep", "1d").open().close();
      options.services().open().close();
      NoKV.options().vfs("mem").set("metrics.listen_addr", "127.0.0.1:0").open().close();
      NoKV.options().vfs("mem").set("metrics.password", "secret").open().close();
      assertEquals(
          List.of("backup_series.keep [metrics, backup-series]", "backup_series.keep [backup-series]",
              "metrics.log_interval [metrics]", "metrics.listen_addr [admin]", "metrics.password [admin]"),
          warnings.stream().map(line -> line.replaceFirst("options: (\\S+) .* plugins.services =", "$1")).toList());
    } finally {
      log.setFilter(null);
    }
  }

  @Test
  void noStoreOpensWithoutTheBackupsOrTheSourceThatItsOptionsName() {
    for (String key : List.of("backup_series.directory", "standby.source")) {
      String message = assertThrows(ConfigException.class, NoKV.options().vfs("mem").set(key, "a:1")::open)
          .getMessage();
      assertTrue(message.contains(key) && message.contains("plugins.services"), message);
    }
  }

  @Test
  void theFileOfAServerCreatesNoEmbeddedStoreButOpensTheServers(@TempDir Path home) throws IOException {
    Path data = home.resolve("data");
    Path file = Files.writeString(home.resolve("conf"), "workdir = \"" + data + "\"\nresp.requirepass = secret");
    assertTrue(assertThrows(ConfigException.class, () -> NoKV.fromConfig(file)).getMessage().contains("members"));
    assertFalse(Files.exists(data));
    NoKV.open(data).close();
    NoKV.fromConfig(file).close();
  }

  @Test
  void twoFamiliesWithOneNumberDoNotOverwriteEachOther() {
    var users = ColumnFamily.of(16, "users");
    var orders = ColumnFamily.of(16, "orders");
    store.write(new WriteBatch().put(users, KEY, ONE).delete(ColumnFamily.of(17, "a"), KEY));
    String message = "\"users\" and \"orders\" both have the number 16";
    assertRefused(message, () -> store.transact(transaction -> transaction.put(orders, KEY, KEY)));
    assertRefused(message, () -> store.delete(orders, KEY));
    assertRefused(message, () -> store.write(new WriteBatch().put(orders, KEY, KEY)));
    assertArrayEquals(ONE, store.get(users, KEY));
  }

  @Test
  void aTransactionDoesNotWriteTheRecordsOfTheStore() {
    try (Transaction transaction = Stages.await(store.beginAsync(TransactionOptions.READ_WRITE))) {
      assertRefused("reserved", () -> transaction.put(ColumnFamily.LOCAL, KEY, ONE));
      assertRefused("reserved", () -> transaction.delete(ColumnFamily.LOCK, KEY));
    }
  }

  @Test
  void aKeyThatOnlyFromConfigReadsDoesNotLeaveTheDataPlain() {
    System.setProperty("nokv.encrypted.master_key", "5a".repeat(32));
    try {
      String message = assertThrows(ConfigException.class, () -> NoKV.open(Path.of("target/never"))).getMessage();
      assertTrue(message.contains("would not be encrypted") && !message.contains("5a5a"), message);
      NoKV.options().vfs("mem").open().close();
    } finally {
      System.clearProperty("nokv.encrypted.master_key");
    }
  }
}

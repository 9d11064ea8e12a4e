package nokv.spring.transaction;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import javax.sql.DataSource;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingTransaction;
import org.h2.jdbcx.JdbcDataSource;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.dao.TransientDataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.CannotCreateTransactionException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionTimedOutException;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Goal: the store commits and rolls back like a database, with its own manager and with that of a database. */
final class TransactionalStoreTest {

  private final TransactionalStore store = new TransactionalStore(
      NoKV.options().vfs("mem").set("engine.memory_budget", "16MiB").open());
  private final JdbcDataSource database = new JdbcDataSource();
  private final JdbcTemplate sql;
  private final AutoCloseable keptOpen;

  TransactionalStoreTest() throws Exception {
    database.setURL("jdbc:h2:mem:" + UUID.randomUUID());
    keptOpen = database.getConnection();
    sql = new JdbcTemplate(database);
    sql.execute("create table t (k bigint primary key, v bigint)");
  }

  @AfterEach
  void close() throws Exception {
    keptOpen.close();
    store.close();
  }

  private PlatformTransactionManager manager(boolean jdbc) {
    return (PlatformTransactionManager) new CommitOrder()
        .postProcessBeforeInitialization(jdbc ? new JdbcTransactionManager(database) : new StoreTransactionManager(),
            "");
  }

  private Map<Long, Long> entries() {
    var entries = new TreeMap<Long, Long>();
    store.entries(ColumnFamily.DEFAULT, KeyRange.ALL)
        .forEach(entry -> entries.put(Codec.LONG.decode(entry.key()), Codec.LONG.decode(entry.value())));
    return entries;
  }

  private Map<Long, Long> rows() {
    var rows = new TreeMap<Long, Long>();
    sql.queryForList("select * from t").forEach(row -> rows.put((Long) row.get("k"), (Long) row.get("v")));
    return rows;
  }

  @Test
  void aPartThatFailsUndoesItsWritesWithALifetime() {
    byte[] key = {1};
    new TransactionTemplate(manager(false)).executeWithoutResult(status -> {
      assertThrows(IllegalStateException.class, () -> store.transact(part -> {
        part.put(ColumnFamily.DEFAULT, key, key, Duration.ofHours(1));
        throw new IllegalStateException("on purpose");
      }));
      assertNull(store.get(key));
    });
    assertNull(store.get(key));
  }

  /** Random calls within calls, with every propagation, of which some fail. Records what they see. */
  private record Program(Random random, PlatformTransactionManager manager, BiConsumer<Long, Long> writer,
      Supplier<Map<Long, Long>> reader, List<Object> seen) {
    List<Object> run() {
      for (int call = 0; call < 60; call++) {
        call(0, 0);
        seen.add(reader.get());
      }
      return seen;
    }

    /** @param keys independent transactions write their own keys, because the database would wait for its lock */
    private void call(int depth, long keys) {
      var template = new TransactionTemplate(manager);
      int propagation = random.nextInt(7);
      template.setPropagationBehavior(propagation);
      boolean independent = propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW
          || propagation == TransactionDefinition.PROPAGATION_NOT_SUPPORTED
          || !TransactionSynchronizationManager.isActualTransactionActive();
      long first = independent ? 10L * depth : keys;
      try {
        template.executeWithoutResult(status -> {
          for (int step = random.nextInt(6); step > 0; step--) {
            if (depth < 3 && random.nextInt(3) == 0) call(depth + 1, first);
            else writer.accept(first + random.nextInt(3), random.nextInt(4) == 0 ? null : random.nextLong(1000));
            seen.add(new TreeMap<>(reader.get()).subMap(first, first + 10));
          }
          if (random.nextInt(10) == 0) status.setRollbackOnly();
          if (random.nextInt(5) == 0) throw new IllegalStateException();
        });
      } catch (RuntimeException e) {
        seen.add(e.getClass());
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void randomNestedTransactionsGiveTheResultsOfADatabase(boolean jdbc) {
    List<Object> expected = new Program(new Random(1), new JdbcTransactionManager(database), (key, value) -> {
      if (value == null) sql.update("delete from t where k = ?", key);
      else sql.update("merge into t values (?, ?)", key, value);
    }, this::rows, new ArrayList<>()).run();
    assertEquals(expected, new Program(new Random(1), manager(jdbc), (key, value) -> {
      if (value == null) store.delete(number(key));
      else if (value % 2 == 0) putNumber(store, key, value);
      else store.transact(transaction -> transaction.put(number(key), number(value)));
    }, this::entries, new ArrayList<>()).run());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void everyKindOfWriteIsRolledBack(boolean jdbc) {
    putNumber(store, 1L, 1L);
    new TransactionTemplate(manager(jdbc)).executeWithoutResult(status -> {
      store.deleteRange(ColumnFamily.DEFAULT, KeyRange.ALL);
      store.increment(ColumnFamily.DEFAULT, number(2), 2);
      store.put(ColumnFamily.DEFAULT, number(3), number(3), Duration.ofDays(1));
      store.load(ColumnFamily.DEFAULT, List.of(Map.entry(number(4), number(4))));
      assertThrows(InvalidArgumentException.class, () -> store.write(new WriteBatch()
          .put(Codec.LONG.encode(5L), Codec.LONG.encode(5L)).put(new byte[KvStore.MAX_KEY_BYTES + 1], new byte[0])));
      assertEquals(Map.of(2L, 2L, 3L, 3L, 4L, 4L), entries());
      assertEquals(1, store.target().count(ColumnFamily.DEFAULT, KeyRange.ALL));
      status.setRollbackOnly();
    });
    assertEquals(Map.of(1L, 1L), entries());
  }

  @Test
  void aMapThatATransactionCreatesOutlivesItsRollbackButItsEntriesDoNot() {
    store.map("dropped", Codec.LONG, Codec.LONG);
    store.target().dropMap("dropped");
    NamedMap<Long, Long> map = new TransactionTemplate(manager(false)).execute(status -> {
      putNumber(store, 1L, 1L);
      NamedMap<Long, Long> created = store.map("created", Codec.LONG, Codec.LONG);
      created.put(1L, 1L);
      assertEquals(1L, created.get(1L));
      status.setRollbackOnly();
      return created;
    });
    assertNull(map.get(1L));
    map.put(2L, 2L);
    assertEquals(2L, store.target().map("created", Codec.LONG, Codec.LONG).get(2L));
  }

  @Test
  void aConflictRollsTheDatabaseBack() {
    var template = new TransactionTemplate(manager(true));
    template.setIsolationLevel(TransactionDefinition.ISOLATION_SERIALIZABLE);
    for (long other : List.of(1L, 2L)) {
      assertThrows(OptimisticLockingFailureException.class, () -> template.executeWithoutResult(status -> {
        sql.update("insert into t values (1, 1)");
        getNumber(store, 2L);
        putNumber(store, 1L, 1L);
        putNumber(store.target(), other, 7L);
      }));
    }
    assertEquals(List.of(Map.of(), Map.of(1L, 7L, 2L, 7L)), List.of(rows(), entries()));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWriteThatWasRolledBackNeitherConflictsNorIsCommitted(boolean jdbc) {
    long version = store.put(Codec.LONG.encode(3L), Codec.LONG.encode(3L));
    new TransactionTemplate(manager(jdbc)).executeWithoutResult(status -> {
      putNumber(store, 1L, 1L);
      Object savepoint = status.createSavepoint();
      for (long key = 1; key <= 3; key++) putNumber(store, key, 9L);
      status.rollbackToSavepoint(savepoint);
      putNumber(store.target(), 2L, 7L);
    });
    assertEquals(Map.of(1L, 1L, 2L, 7L, 3L, 3L), entries());
    assertEquals(version, store.getEntry(ColumnFamily.DEFAULT, Codec.LONG.encode(3L)).version());
  }

  @Test
  void anAdditionConflictsWithNoOtherAndIsUndoneByItsSavepoint() {
    new TransactionTemplate(manager(false)).executeWithoutResult(status -> {
      store.transact(t -> t.add(ColumnFamily.DEFAULT, number(1), 1));
      Object savepoint = status.createSavepoint();
      for (long key : new long[] {1, 2}) store.transact(t -> t.add(ColumnFamily.DEFAULT, number(key), 10));
      assertEquals(Map.of(1L, 11L, 2L, 10L), entries());
      status.rollbackToSavepoint(savepoint);
      store.target().increment(ColumnFamily.DEFAULT, number(1), 100);
    });
    assertEquals(Map.of(1L, 101L), entries());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aTransactionThatIsRollbackOnlyGetsNoSavepoint(boolean jdbc) {
    var template = new TransactionTemplate(manager(jdbc));
    assertThrows(CannotCreateTransactionException.class, () -> template.executeWithoutResult(outer -> {
      template.executeWithoutResult(inner -> inner.setRollbackOnly());
      outer.createSavepoint();
    }));
  }

  @Test
  void workWithOptionsJoinsATransactionUnlessThatIsolatesLess() {
    Duration limit = Duration.ofMinutes(1);
    var template = new TransactionTemplate(manager(false));
    template.executeWithoutResult(status -> {
      store.transact(TransactionOptions.READ_WRITE, limit, joined -> joined.put(number(1), number(1)));
      assertThrows(InvalidArgumentException.class,
          () -> store.transact(TransactionOptions.SERIALIZABLE, limit, joined -> joined.put(number(1), number(2))));
      status.setRollbackOnly();
    });
    assertNull(getNumber(store, 1L));
    template.setIsolationLevel(TransactionDefinition.ISOLATION_SERIALIZABLE);
    template.executeWithoutResult(
        _ -> store.transact(TransactionOptions.SERIALIZABLE, limit, joined -> joined.put(number(1), number(3))));
    assertEquals(3L, getNumber(store, 1L));
  }

  @Test
  void aConflictNamesTheMaps() {
    NamedMap<Long, Long> stock = store.map("stock", Codec.LONG, Codec.LONG);
    var conflict = assertThrows(OptimisticLockingFailureException.class,
        () -> new TransactionTemplate(manager(false)).executeWithoutResult(_ -> {
          stock.increment(1L, 1);
          store.target().map("stock", Codec.LONG, Codec.LONG).put(1L, 7L);
        }));
    assertTrue(conflict.getMessage().endsWith("writes to map \"stock\""), conflict.getMessage());
  }

  /** Method: a store that fails the commit, or before that the rollback to a savepoint. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFailureOfTheStoreRollsTheDatabaseBackAndSaysIfARetryIsSafe(boolean savepoint) {
    for (NoKVException failure : List.of(new OutcomeUnknownException("lost"), new UnavailableException("down"))) {
      var failing = new TransactionalStore(new ForwardingKvStore(store.target()) {
        @Override
        public Entry getAt(ColumnFamily family, byte[] key, long version) {
          throw failure;
        }

        @Override
        public Transaction begin(TransactionOptions options) {
          return new ForwardingTransaction(inner.begin(options)) {
            @Override
            public long commit() {
              throw failure;
            }
          };
        }
      });
      var thrown = assertThrows(DataAccessException.class,
          () -> new TransactionTemplate(manager(true)).executeWithoutResult(status -> {
            sql.update("insert into t values (1, 1)");
            putNumber(failing, 1L, 1L);
            Object before = status.createSavepoint();
            putNumber(failing, 2L, 2L);
            if (savepoint) status.rollbackToSavepoint(before);
          }));
      assertEquals(failure, thrown.getCause());
      assertEquals(failure.retryable() && !savepoint, thrown instanceof TransientDataAccessException);
      assertEquals(Map.of(), rows());
    }
  }

  /** JPA executes its statements in the flush. */
  @Test
  void aFailedFlushRollsTheStoreBack() {
    assertThrows(IllegalStateException.class, () -> new TransactionTemplate(manager(true)).executeWithoutResult(_ -> {
      putNumber(store, 1L, 1L);
      TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
        @Override
        public void flush() {
          throw new IllegalStateException();
        }
      });
    }));
    assertEquals(Map.of(), entries());
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void writesOfCallbacksAreKept(int first) {
    var undeclared = new JdbcTransactionManager(database);
    for (PlatformTransactionManager manager : List.of(manager(false), manager(true), undeclared)) {
      store.deleteRange(ColumnFamily.DEFAULT, KeyRange.ALL);
      new TransactionTemplate(manager).executeWithoutResult(_ -> TransactionSynchronizationManager
          .registerSynchronization(new TransactionSynchronization() {
            @Override
            public void beforeCommit(boolean readOnly) {
              if (first <= 0) putNumber(store, 0L, 0L);
            }

            @Override
            public void afterCommit() {
              if (first <= 1) putNumber(store, 1L, 1L);
            }

            @Override
            public void afterCompletion(int status) {
              putNumber(store, 2L, 2L);
            }
          }));
      assertEquals(3 - first, entries().size());
    }
  }

  @Test
  void itsOwnManagerRefusesWritesWhenReadOnlyAndCommitsAfterTheTimeout() {
    var template = new TransactionTemplate(manager(false));
    template.setTimeout(0);
    assertThrows(TransactionTimedOutException.class,
        () -> template.executeWithoutResult(_ -> putNumber(store, 1L, 1L)));
    template.setReadOnly(true);
    assertThrows(InvalidArgumentException.class, () -> template.executeWithoutResult(_ -> putNumber(store, 1L, 1L)));
    assertEquals(Map.of(), entries());
  }

  @EnableAutoConfiguration(excludeName = {"org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration",
      "org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration"})
  @EnableCaching
  static class Application {}

  static class Service {
    @Transactional
    public void run(Runnable work) {
      work.run();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void annotatedMethodsUseTheApplicationsManagerIfItHasOne(boolean jdbc) {
    var application = new ApplicationContextRunner().withUserConfiguration(Application.class, Service.class)
        .withPropertyValues("nokv.in-memory=true");
    (jdbc ? application.withBean(DataSource.class, () -> database) : application).run(context -> {
      assertEquals(1, context.getBeansOfType(PlatformTransactionManager.class).size());
      assertEquals(jdbc, context.getBean(TransactionTemplate.class)
          .getTransactionManager() instanceof JdbcTransactionManager);
      KvStore bean = context.getBean("kvStore", KvStore.class);
      Cache cache = context.getBean(CacheManager.class).getCache("a");
      context.getBean(Service.class).run(() -> putNumber(bean, 1L, 1L));
      assertThrows(OptimisticLockingFailureException.class, () -> context.getBean(Service.class).run(() -> {
        putNumber(bean, 2L, 2L);
        putNumber(bean, 3L, 3L);
        putNumber(assertInstanceOf(TransactionalStore.class, bean).target(), 3L, 7L);
        cache.put(1, "kept");
        if (jdbc) sql.update("insert into t values (1, 1)");
      }));
      assertTrue(bean.contains(ColumnFamily.DEFAULT, number(1)));
      assertNull(getNumber(bean, 2L));
      assertEquals(Map.of(), rows());
      assertNotNull(cache.get(1));
    });
    if (jdbc) return;
    application.withPropertyValues("nokv.transactional=false").run(context -> {
      assertFalse(context.getBean(KvStore.class) instanceof TransactionalStore);
      assertEquals(Map.of(), context.getBeansOfType(PlatformTransactionManager.class));
    });
  }

  private static byte[] number(long number) {
    return Codec.LONG.encode(number);
  }

  private static void putNumber(KvStore store, long key, long value) {
    store.put(number(key), number(value));
  }

  private static @Nullable Long getNumber(KvStore store, long key) {
    return store.get(number(key)) instanceof byte[] value ? Codec.LONG.decode(value) : null;
  }
}

package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.protocol.resp.OldLayouts;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.eviction.KeyScan;
import nokv.spi.Clock;
import nokv.spi.ForwardingKvStore;
import nokv.spi.txn.KeyGroups;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: no command reads or writes many more records than its answer needs. Method: a store that counts the records of
 * the commands, with a large database 0 in tables and memtables, and large collections in database 5.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("extended")
final class CostTest {
  private static final int KEYS = 160_000;
  private static final int ELEMENTS = 9000;

  private final AtomicLong records = new AtomicLong();
  private final AtomicLong singleReads = new AtomicLong();
  /** Of the values that transactions and snapshots have read and written. */
  private final AtomicLong bytesRead = new AtomicLong();
  private final AtomicLong bytesWritten = new AtomicLong();
  private KvStore store;
  private TestServer server;
  private RawClient client;

  @BeforeAll
  void start() throws IOException {
    store = NoKV.options().vfs("mem").set("engine.sync", "none").set("engine.memtable_size", "4MiB")
        .set("txn.max_transaction_size", "1MiB").open();
    load(0, "k", KEYS);
    server = TestServer.on(new ForwardingKvStore(store) {
      @Override
      public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
        return counted(inner.scan(family, range, direction), Cursor.class, KeyGroups.Narrowable.class);
      }

      @Override
      public Snapshot snapshot() {
        return counted(inner.snapshot(), Snapshot.class);
      }

      @Override
      public Transaction begin(TransactionOptions options) {
        return counted(inner.begin(options), Transaction.class);
      }

      @Override
      public CompletionStage<Long> writeAsync(WriteBatch batch) {
        records.addAndGet(batch.size());
        return inner.writeAsync(batch);
      }
    });
    ((RespFrontend) server.frontend()).collector().close();
    client = server.client();
    client.call("SELECT 5");
    for (int from = 0; from < ELEMENTS; from += 1000) {
      List<Integer> numbers = IntStream.range(from, from + 1000).boxed().toList();
      client.call("ZADD z " + numbers.stream().map(i -> i + " e" + i).collect(Collectors.joining(" ")));
      client.call("GEOADD g" + numbers.stream()
          .map(i -> " " + (10 + i % 100 * 0.004) + " " + (50 + Math.floorDiv(i, 100) * 0.0025) + " e" + i)
          .collect(Collectors.joining()));
      for (String list : List.of("l", "trimmed")) {
        client.call("RPUSH " + list + numbers.stream().map(i -> " %05d".formatted(i)).collect(Collectors.joining()));
      }
    }
    OldLayouts.rewriteAll(store);
  }

  /** Returns a command for each thousand of the elements, in which # is their number. */
  private static List<String> inParts(String command, String element) {
    return IntStream.range(0, ELEMENTS / 1000)
        .mapToObj(part -> command + IntStream.range(1000 * part, 1000 * part + 1000)
            .mapToObj(i -> " " + element.replace("#", "" + i)).collect(Collectors.joining()))
        .toList();
  }

  @Nested
  @TestInstance(TestInstance.Lifecycle.PER_CLASS)
  final class CompactLayouts {
    @BeforeAll
    void fill() throws IOException {
      for (List<String> commands : List.of(inParts("ZADD z", "# e#"), inParts("SADD s", "e#"), inParts("RPUSH l", "e#"),
          Collections.nCopies(20, "RPUSH jobs" + (" " + "j".repeat(500)).repeat(100)),
          List.of("LSET jobs 1000 done", "ZADD small 1 a 2 b", "SADD tags a b", "RPUSH few a b"))) {
        for (String command : commands) call(13, command, Long.MAX_VALUE);
      }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        ZREVRANK z e4321         | 100  | 0
        ZCOUNT z 1234 7777       | 200  | 0
        ZRANGE z 4000 4001       | 100  | 0
        ZINCRBY z 3000 e17       | 8    | 800
        SPOP s                   | 110  | 600
        LINDEX l 4321            | 0    | 0
        LPUSH l new              | 3    | 2500
        LREM l 1 e4321           | 3    | 3000
        LINSERT l AFTER e5555 x  | 4    | 3000
        LREM jobs -1 done        | 1100 | 100
        ZADD small 3 a 4 c       | 1    | 40
        SMEMBERS tags            | 0    | 0
        LMOVE few few LEFT RIGHT | 1    | 20
        """)
    void aSmallChangeWritesLittleAndASmallAnswerScansLittle(String command, long maxRecords, long maxBytes)
        throws IOException {
      assertFalse(call(13, command, maxRecords).startsWith("-"));
      assertTrue(bytesWritten.get() <= maxBytes, bytesWritten + " bytes written");
    }

    /** Each single read is a round trip for a store without the replica. */
    @ParameterizedTest
    @ValueSource(strings = {"SMISMEMBER s", "ZMSCORE z"})
    void oneLongMemberDoesNotMakeACommandReadTheOthersSingly(String command) throws IOException {
      singleReads.set(0);
      call(13, "EVAL \"ARGV[3] = string.rep('x', 70000) return #redis.call(unpack(ARGV))\" 0 "
          + inParts(command, "e#").getFirst(), ELEMENTS);
      assertTrue(singleReads.get() < 10, singleReads + " reads");
    }

    @Test
    void anOffsetInARangeByMemberIsSearched() throws IOException {
      for (String command : inParts("ZADD words", "0 #")) call(13, command, Long.MAX_VALUE);
      List<String> words = IntStream.range(0, ELEMENTS).mapToObj(i -> "" + i).sorted().toList();
      assertEquals(words.get(5001), call(13, "ZRANGEBYLEX words (0 + LIMIT 5000 1", 400));
      assertEquals(words.get(words.indexOf("8") - 5000), call(13, "ZREVRANGEBYLEX words [8 - LIMIT 5000 1", 400));
    }

    @ParameterizedTest
    @ValueSource(strings = {"EXPIRE page 999", "PERSIST page", "TTL page", "TYPE page", "EXISTS page", "STRLEN page",
        "MEMORY USAGE page", "SCAN 0 MATCH page TYPE hash", "SET page short NX", "DEL page"})
    void theKeyOfALargeStringDoesNotCostItsValue(String command) throws IOException {
      call(13, "EVAL \"redis.call('SETEX', 'page', 999, string.rep('x', 500000))\" 0", 2);
      // Only the reads of transactions are counted.
      client.pipeline(3, List.of("MULTI", "DEL absent", command)::get);
      bytesRead.set(0);
      bytesWritten.set(0);
      assertTrue(client.call("EXEC").startsWith("*2"));
      assertPieces(1, 0);
    }
  }

  private void load(int database, String prefix, int count) {
    var batch = new WriteBatch();
    for (int i = 0; i < count; i++) {
      batch.put(ColumnFamily.REDIS, RedisKey.metadata((prefix + i).getBytes(StandardCharsets.UTF_8), database),
          Metadata.string(1));
      if (batch.size() < 1000 && i < count - 1) continue;
      store.write(batch);
      batch.clear();
    }
  }

  @SuppressWarnings("unchecked")
  private <T> T counted(T target, Class<?>... types) {
    return (T) Proxy.newProxyInstance(getClass().getClassLoader(), types, (proxy, method, arguments) -> {
      if (List.of("next", "put", "delete").contains(method.getName())) records.incrementAndGet();
      if (method.getName().equals("get")) singleReads.incrementAndGet();
      try {
        Object result = method.invoke(target, arguments);
        if (method.getName().equals("put")) bytesWritten.addAndGet(((byte[]) arguments[2]).length);
        if (result instanceof byte[] value && !method.getName().equals("key")) bytesRead.addAndGet(value.length);
        if (result instanceof Entry entry) bytesRead.addAndGet(entry.value().length);
        return result instanceof Cursor cursor ? counted(cursor, Cursor.class, KeyGroups.Narrowable.class) : result;
      } catch (InvocationTargetException e) {
        throw e.getCause();
      }
    });
  }

  @AfterAll
  void stop() throws IOException {
    client.close();
    server.close();
  }

  /** Returns the words of the reply, without their lengths. */
  private String call(int database, String command, long maxRecords) throws IOException {
    client.call("SELECT " + database);
    records.set(0);
    bytesRead.set(0);
    bytesWritten.set(0);
    String reply = client.call(command);
    assertTrue(records.get() <= maxRecords, command + " has used " + records + " records");
    return reply.lines().filter(line -> !line.startsWith("$") && !line.startsWith("*"))
        .collect(Collectors.joining(" "));
  }

  @Test
  void aSmallDatabaseDoesNotPayForALargeOne() throws IOException {
    call(1, "MSET a 1 k777x 2 z 3", 3);
    assertEquals("0 a k777x z", call(1, "SCAN 0", 50));
    assertEquals("a k777x z", call(1, "KEYS *", 50));
    assertTrue(List.of("a", "k777x", "z").contains(call(1, "RANDOMKEY", 50)));
    assertEquals(":3", call(1, "DBSIZE", 2500));
    assertEquals("+OK", call(1, "SWAPDB 1 2", 100));
    assertEquals("a k777x z", call(2, "KEYS *", 50));
    assertEquals("+OK", call(2, "FLUSHDB", 50));
    assertEquals("", call(2, "KEYS *", 50));
  }

  @Test
  void infoEstimatesALargeDatabaseWithoutAScanAndSaysSo() throws IOException {
    assertTrue(call(0, "INFO keyspace", 2500).contains("db0:keys=" + KEYS + ",expires=0,avg_ttl=0,estimated=1"));
    assertEquals(":" + KEYS, call(0, "DBSIZE EXACT", 2 * KEYS));
    assertTrue(call(0, "DBSIZE 1", 0).startsWith("-ERR wrong number"));
  }

  @Test
  void aFlushBesideOtherKeysDeletesRangesAndSparesThoseKeys() throws IOException {
    // After the keys of the other tests, so that the runs of their tables do not cover these.
    load(3, "zz", 20_000);
    call(4, "MSET zz15000 1 zz7x 2", 2);
    call(4, "SADD zz17000 a b", 10);
    assertEquals("+OK", call(3, "FLUSHDB", 12_000));
    assertEquals("", call(3, "KEYS *", 100));
    assertEquals("zz15000 zz17000 zz7x", call(4, "KEYS *", 100));
    assertEquals("a b", call(4, "SMEMBERS zz17000", 100));
  }

  /** Method: the database has so many keys around the list that narrowing the scan does not leave it out. */
  @ParameterizedTest
  @ValueSource(strings = {"FLUSHDB", "EVAL \"return redis.call('FLUSHDB')\" 0"})
  void aFlushSkipsTheElementsOfOtherDatabases(String flush) throws IOException {
    load(10, "n", 1000);
    call(11, "RPUSH n500" + " item".repeat(5000), 6000);

    assertEquals("+OK", call(10, flush, 2200));

    assertEquals("", call(10, "KEYS *", 100));
    assertEquals("item", call(11, "LINDEX n500 -1", 10));
  }

  @Test
  void aDenseHyperLogLogIsReadAndWrittenInPieces() throws IOException {
    call(12, "PFADD p" + IntStream.range(0, 4000).mapToObj(i -> " " + i).collect(Collectors.joining()), 16);
    assertEquals(":1", call(12, "PFADD p a b c", 4));

    assertEquals(":1", call(12, "PFADD p visitor", 2));
    assertPieces(2, 1);
    assertEquals(":0", call(12, "PFADD p visitor", 0));
    assertPieces(2, 0);
    String count = call(12, "PFCOUNT p", 30);
    assertPieces(25, 1);
    assertEquals(count, call(12, "PFCOUNT p", 0));
    assertPieces(1, 0);
    assertEquals(":1", call(12, "PFADD p guest", 3));
    assertPieces(3, 2);
    call(12, "PFADD p" + IntStream.range(0, 1000).mapToObj(i -> " n" + i).collect(Collectors.joining()), 20);
  }

  /** Checks that the last command has used at most so many KiB, besides metadata. */
  private void assertPieces(int read, int written) {
    assertTrue(bytesRead.get() <= read * 1024L + 100, bytesRead + " bytes read");
    assertTrue(bytesWritten.get() <= written * 1024L + 100, bytesWritten + " bytes written");
  }

  @Test
  void aSwapThatCannotFitIsRefusedWithoutACopy() throws IOException {
    assertTrue(call(0, "SWAPDB 0 9", 8000).startsWith("-ERR Too many writes"));
    assertTrue(call(0, "SWAPDB 5 9", 50).startsWith("-ERR Too many writes"));
  }

  @Test
  void expiredEventsReadOnlyKeysThatExpire() throws Exception {
    try (var subscriber = server.client()) {
      subscriber.call("SUBSCRIBE __keyevent@6__:expired");
      call(6, "SET k600 1 PX 1000", 1);
      call(6, "CONFIG SET notify-keyspace-events Ex", 1000);
      while (!subscriber.reply().contains("k600")) {}
      assertTrue(records.get() < 1000, records + " records");
    } finally {
      client.call("CONFIG SET notify-keyspace-events \"\"");
    }
  }

  @Test
  void evictionReadsALargeCollectionAgainOnlyAfterAChange() throws IOException {
    try (var other = TestServer.inMemory(); var user = other.client()) {
      for (String command : inParts("ZADD z", "# e#")) user.call(command);
      var keys = new Keyspace(new ForwardingKvStore(other.store()) {
        @Override
        public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
          return counted(inner.scan(family, range, direction), Cursor.class);
        }
      }, Clock.SYSTEM);
      var scan = new KeyScan(keys);
      KeyScan.ScannedKey first = scan.next(false).getFirst();
      records.set(0);
      for (int pass = 0; pass < 2; pass++) {
        KeyScan.ScannedKey again = scan.next(false).getFirst();
        assertEquals(first.bytes(), again.bytes());
        assertEquals(first.elementRanges(), again.elementRanges());
      }
      assertTrue(records.get() < 200, records + " records");
      user.call("ZADD z 1 another");
      assertEquals(new KeyScan(keys).next(false).getFirst().bytes(), scan.next(false).getFirst().bytes());
    }
  }

  @Test
  void volatileEvictionPassesOnlyKeysThatExpireAndSeesThemWhole() throws IOException {
    call(7, "SADD k4242 a b c", 10);
    OldLayouts.rewriteAll(store);
    call(7, "EXPIRE k4242 9999", 10);
    records.set(0);
    var found = new KeyScan(new Keyspace(server.store(), Clock.SYSTEM)).next(true).stream()
        .filter(key -> key.database() == 7).toList();
    assertEquals(3, found.getFirst().elements().size());
    assertTrue(records.get() < 50, records + " records");
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      MEMORY USAGE l                              | 10   | :117075
      MEMORY USAGE l SAMPLES 0                    | 9010 | :117075
      SORT l BY nosort LIMIT 1 2                  | 10   | 00001 00002
      SORT l BY nosort DESC LIMIT 1 2             | 10   | 08998 08997
      SORT z BY nosort DESC LIMIT 1 2             | 10   | e8998 e8997
      LPOS l 00005                                | 10   | :5
      LPOS l 08997 RANK -1                        | 10   | :8997
      LPOS l absent COUNT 0 MAXLEN 7              | 10   | ''
      ZINTERCARD 2 z z LIMIT 3                    | 10   | :3
      ZRANGEBYSCORE z 10 +inf LIMIT 8000 2        | 3000 | e8010 e8011
      ZREVRANGEBYSCORE z (8990 5 LIMIT 8983 9     | 3000 | e6 e5
      ZRANGEBYSCORE z 10 20 LIMIT 8000 2          | 100  | ''
      """)
  void aPartOfACollectionCostsThatPart(String command, long maxRecords, String reply) throws IOException {
    assertEquals(reply, call(5, command, maxRecords));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      BYRADIUS 200 km COUNT 10 ANY  | 40
      BYBOX 300 300 km COUNT 10 ANY | 40
      BYRADIUS 2 km ASC COUNT 10    | 130
      BYRADIUS 2 km                 | 400
      """)
  void aSearchForPlacesDoesNotReadAllItsCells(String area, long maxRecords) throws IOException {
    assertTrue(call(5, "GEOSEARCH g FROMMEMBER e4550 " + area, maxRecords).startsWith("e"));
  }

  @Test
  void aListIsChangedAtTheCostOfTheShorterSide() throws IOException {
    assertEquals(":" + (ELEMENTS + 1), call(5, "LINSERT trimmed AFTER 00002 new", 20));
    assertEquals("+OK", call(5, "LTRIM trimmed 2 4", 30));
    call(5, "RPUSH trimmed last", 10);
    assertEquals("00002 new 00003 last", call(5, "LRANGE trimmed 0 -1", 10));
  }
}

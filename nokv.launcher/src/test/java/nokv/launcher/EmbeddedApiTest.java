package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.LongStream;
import java.util.stream.StreamSupport;
import nokv.api.ChangeBatch;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Direction;
import nokv.api.Feed;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Timestamp;
import nokv.api.Tuple;
import nokv.spi.MemoryBudget;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What the API offers beside reads and writes of bytes, on a complete embedded store in memory. */
class EmbeddedApiTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] KEY = {1};
  private final KvStore store = NoKV.options().vfs("mem").open();

  @AfterEach
  void close() {
    store.close();
  }

  @Test
  void concurrentTransactionsOfOneKeyAllTakeEffect() throws Exception {
    try (var threads = Executors.newFixedThreadPool(4)) {
      var done = new ArrayList<Future<?>>();
      for (int i = 0; i < 4; i++) {
        done.add(threads.submit(() -> {
          for (int n = 0; n < 200; n++) store.increment(FAMILY, KEY, 2);
        }));
      }
      for (Future<?> each : done) each.get();
    }
    assertEquals(1600, Codec.LONG.decode(store.get(KEY)));
  }

  @Test
  void aTransactionRunsAgainAfterAConflictAndFailsWithTheExceptionOfItsOwnWork() {
    var attempts = new ArrayList<Long>();
    store.transact(transaction -> {
      attempts.add(transaction.startTimestamp());
      if (attempts.size() == 1) store.put(KEY, new byte[] {7});
      transaction.put(KEY, new byte[] {(byte) attempts.size()});
    });
    assertEquals(2, attempts.size());
    assertArrayEquals(new byte[] {2}, store.get(KEY));
    attempts.clear();
    assertThrows(IllegalStateException.class, () -> store.transact(transaction -> {
      attempts.add(0L);
      transaction.delete(KEY);
      throw new IllegalStateException("own failure");
    }));
    assertEquals(1, attempts.size());
    assertArrayEquals(new byte[] {2}, store.get(KEY));
    assertThrows(ConflictException.class, () -> store.transact(transaction -> {
      CompletableFuture.runAsync(() -> store.put(KEY, new byte[1])).join();
      transaction.put(KEY, new byte[1]);
    }));
  }

  @Test
  void conditionalWritesChangeOnlyWhatIsAsExpected() {
    assertNull(store.putIfAbsent(FAMILY, KEY, new byte[] {1}));
    assertArrayEquals(new byte[] {1}, store.putIfAbsent(FAMILY, KEY, new byte[] {2}));
    assertFalse(store.compareAndSet(FAMILY, KEY, null, new byte[] {3}));
    assertTrue(store.compareAndSet(FAMILY, KEY, new byte[] {1}, new byte[] {3}));
    assertTrue(store.compareAndSet(FAMILY, KEY, new byte[] {3}, null));
    assertFalse(store.contains(FAMILY, KEY));
    assertTrue(store.compareAndSet(FAMILY, KEY, null, Codec.LONG.encode(Long.MAX_VALUE)));
    assertThrows(InvalidArgumentException.class, () -> store.increment(FAMILY, KEY, 1));
    assertTrue(store.contains(FAMILY, KEY));
  }

  @Test
  void aLoopOverARangeSeesEveryEntryAcrossPages() {
    for (int i = 0; i < 100; i++) store.put(Codec.TUPLE.encode(Tuple.of("n", i)), number(i));
    byte[] longest = new byte[KvStore.MAX_KEY_BYTES];
    longest[0] = 'z';
    store.put(longest, new byte[0]);
    store.put(new byte[] {'z', 1}, new byte[1 << 20]);
    store.put(new byte[] {'z', 2}, new byte[0]);
    var range = Tuple.of("n").range();
    assertEquals(
        store.stream(FAMILY, range).map(entry -> Codec.LONG.decode(entry.value())).toList(),
        StreamSupport.stream(store.entries(FAMILY, range).spliterator(), false)
            .map(entry -> Codec.LONG.decode(entry.value())).toList());
    assertEquals(103, store.stream(FAMILY, KeyRange.ALL).count());
    assertEquals(103, store.count(FAMILY, KeyRange.ALL));
    try (var snapshot = store.snapshot()) {
      int seen = 0;
      for (var entry : snapshot.entries(FAMILY, range)) {
        store.delete(entry.key());
        seen++;
      }
      assertEquals(100, seen);
    }
    store.deleteRange(FAMILY, KeyRange.ALL);
    assertEquals(List.of(), store.stream(FAMILY, KeyRange.ALL).toList());
  }

  /** Method: random ranges, directions and page lengths, compared with a sorted map. */
  @Test
  void pagesInBothDirectionsMatchASortedMap() {
    var random = new SplittableRandom(1);
    var map = store.map("numbers", Codec.LONG, Codec.LONG);
    var model = new TreeMap<Long, Long>();
    for (int i = 0; i < 300; i++) model.put(random.nextLong(-500, 500), random.nextLong());
    assertEquals(model.size(), map.load(model.entrySet()));
    for (int round = 0; round < 200; round++) {
      long start = random.nextLong(-600, 600);
      long end = start + random.nextLong(random.nextBoolean() ? 5 : 600);
      KeyRange range = map.range(start, end);
      var part = model.subMap(start, true, end, false);
      assertEquals(part.size(), map.count(range));
      assertEquals(part.firstEntry(), map.stream(range, Direction.FORWARD).findFirst().orElse(null));
      assertEquals(part.lastEntry(), map.stream(range, Direction.REVERSE).findFirst().orElse(null));
      assertEquals(model.containsKey(start), map.contains(start));
      long any = random.nextLong(-700, 700);
      assertEquals(part.keySet().stream().filter(key -> key > any).count(), map.count(range.after(number(any))));
      assertEquals(part.keySet().stream().filter(key -> key < any).count(), map.count(range.before(number(any))));
      boolean forward = random.nextBoolean();
      var found = new ArrayList<Map.Entry<Long, Long>>();
      while (found.addAll(map.stream(range, forward ? Direction.FORWARD : Direction.REVERSE)
          .limit(random.nextInt(1, 80)).toList())) {
        long last = found.getLast().getKey();
        range = forward ? range.after(number(last)) : range.before(number(last));
      }
      assertEquals(List.copyOf((forward ? part : part.descendingMap()).entrySet()), found);
    }
  }

  @Test
  void aCounterKeepsItsLifetime() {
    store.put(FAMILY, KEY, number(1), Duration.ofHours(1));
    long expiry = store.getEntry(FAMILY, KEY).expiryMillis();
    assertTrue(expiry > store.now() && expiry <= store.now() + Duration.ofHours(1).toMillis());
    assertEquals(3, store.increment(FAMILY, KEY, 2));
    assertEquals(2, (long) store.compute(transaction -> transaction.increment(FAMILY, KEY, -1)));
    assertEquals(expiry, store.getEntry(FAMILY, KEY).expiryMillis());
    store.transact(transaction -> transaction.put(FAMILY, KEY, number(0), Duration.ofHours(2)));
    assertTrue(store.getEntry(FAMILY, KEY).expiryMillis() > expiry);
    var prices = store.map("prices", Codec.BYTES, Codec.DOUBLE);
    assertThrows(InvalidArgumentException.class, () -> prices.increment(KEY, 1));
  }

  private static byte[] number(long number) {
    return Codec.LONG.encode(number);
  }

  @Test
  void aLoadThatFailsHasWrittenTheEntriesUpToSomePoint() {
    var map = store.map("loaded", Codec.LONG, Codec.BYTES);
    var reused = new byte[1000];
    Iterable<Map.Entry<Long, byte[]>> source = () -> LongStream.range(0, 10_000).mapToObj(i -> {
      if (i == 5000) throw new IllegalStateException("the source fails");
      reused[0] = (byte) i;
      return Map.entry(i, reused);
    }).iterator();
    assertThrows(IllegalStateException.class, () -> map.load(source));
    long next = 0;
    for (var entry : map.entries(KeyRange.ALL)) {
      assertEquals(next, entry.getKey());
      assertEquals((byte) next++, entry.getValue()[0]);
    }
    assertTrue(next > 3000 && next <= 5000, next + " entries");
  }

  @Test
  void aLoadTakesValuesAboveTheLimitOfTransactionsAndKeepsTheLastOfEqualKeys() {
    try (KvStore small = NoKV.options().vfs("mem").set("txn.max_transaction_size", "2MiB").open()) {
      byte[] other = {2};
      assertEquals(4, small.load(FAMILY, List.of(Map.entry(KEY, new byte[3 << 20]), Map.entry(other, KEY),
          Map.entry(other, new byte[3 << 20]), Map.entry(KEY, other))));
      assertArrayEquals(other, small.get(KEY));
      assertEquals(3 << 20, small.get(other).length);
    }
  }

  /** Method: the write queue of so small a budget holds only one batch. */
  @Test
  void loadsWaitWhileTheStoreIsBusy() throws Exception {
    try (KvStore small = NoKV.options().vfs("mem").memory(new MemoryBudget(24 << 20)).open();
        var threads = Executors.newFixedThreadPool(4)) {
      var loads = new ArrayList<Future<Long>>();
      for (int id = 20; id < 24; id++) {
        var family = ColumnFamily.of(id, "loaded");
        loads.add(threads.submit(() -> {
          small.load(family,
              () -> LongStream.range(0, 10_000).mapToObj(i -> Map.entry(number(i), new byte[1000])).iterator());
          return small.count(family, KeyRange.ALL);
        }));
      }
      for (Future<Long> load : loads) assertEquals(10_000, load.get());
    }
  }

  @ParameterizedTest
  @CsvSource({"100,100", "100,60000", "50000,200"})
  void theSizeOfARangeIsThatOfItsEntriesInMemtablesTablesAndTheValueLog(int valueBytes, long count) {
    try (KvStore small = NoKV.options().vfs("mem").set("engine.memtable_size", "1MiB").open()) {
      var random = new SplittableRandom(1);
      var value = new byte[valueBytes];
      for (var each : List.of(FAMILY, ColumnFamily.of(20, "other"))) {
        small.load(each, () -> LongStream.range(0, count).mapToObj(i -> {
          random.nextBytes(value);
          return Map.entry(number(i), value);
        }).iterator());
      }
      double all = count * (valueBytes + 8.0);
      assertEquals(all, small.approximateBytes(FAMILY, KeyRange.ALL), all / 3);
      var middle = new KeyRange(number(count / 4), number(3 * count / 4));
      assertEquals(all / 2, small.approximateBytes(FAMILY, middle), all / 6);
      assertEquals(0, small.approximateBytes(ColumnFamily.of(21, "empty"), KeyRange.ALL));
    }
  }

  @Test
  void aRedisServerRunsInsideATest() throws IOException {
    try (var server = NoKV.options().vfs("mem").serve("resp", 0);
        var client = new Socket(server.address().getAddress(), server.port())) {
      client.getOutputStream().write("SET a 1\r\nINCR a\r\n".getBytes());
      assertEquals("+OK\r\n:2\r\n", new String(client.getInputStream().readNBytes(9)));
    }
  }

  /** The reader is one batch ahead, as it is when it processes batches in the background. */
  @Test
  void aFeedStoresEveryAcknowledgedBatchWithChanges() {
    try (Feed feed = store.feed("f", FAMILY, KeyRange.ALL)) {
      store.put(KEY, new byte[] {1});
      ChangeBatch first = feed.next();
      store.put(KEY, new byte[] {2});
      ChangeBatch second = feed.next();
      feed.acknowledge(first);
      feed.acknowledge(second);
      assertEquals(second.resolved(), store.feeds().getFirst().acknowledged());
    }
  }

  /** Its reader would wait until that time, and {@code next} would not return. */
  @Test
  void aStreamOfChangesDoesNotBeginInTheFuture() {
    store.changes(FAMILY, KeyRange.ALL, store.put(KEY, KEY)).close();
    assertThrows(InvalidArgumentException.class, () -> store.changes(FAMILY, KeyRange.ALL, Timestamp.MAX));
  }
}

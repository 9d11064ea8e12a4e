package nokv.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static nokv.kafka.TestTask.CHANGELOG;
import static nokv.kafka.TestTask.list;
import static org.apache.kafka.common.IsolationLevel.READ_COMMITTED;
import static org.apache.kafka.common.IsolationLevel.READ_UNCOMMITTED;
import static org.apache.kafka.streams.DslStoreFormat.PLAIN;
import static org.apache.kafka.streams.DslStoreFormat.TIMESTAMPED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import nokv.api.TooNewException;
import nokv.spi.MemoryBudget;
import nokv.spi.Vfs;
import nokv.testkit.ManualClock;
import nokv.testkit.StoredFiles;
import nokv.vfs.MemVfs;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.errors.ProcessorStateException;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.TimeWindow;
import org.apache.kafka.streams.query.FailureReason;
import org.apache.kafka.streams.query.KeyQuery;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.WindowStore;
import org.apache.kafka.streams.state.internals.PositionSerde;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The promises of {@code docs/guide/kafka-streams.md} that a comparison with RocksDB does not show. */
class StoreTest {
  private static final Bytes KEY = key("key");

  private final MemVfs disk = MemVfs.strict(1);
  private final ManualClock clock = new ManualClock();
  private final StoreHost host = new StoreHost(clock.environment(), disk);

  private static Bytes key(String text) {
    return Bytes.wrap(bytes(text));
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  private static KeyValueStore<Bytes, byte[]> keyValue(TestTask task) {
    return task.open(NoKVStores.keyValue("s", PLAIN).get());
  }

  private static WindowStore<Bytes, byte[]> windows(TestTask task, Duration retention) {
    return task.open(NoKVStores.window("s", retention, Duration.ofMillis(1), false, PLAIN).get());
  }

  private static void assertRefused(Class<? extends Exception> type, String words, Executable call) {
    String message = assertThrows(type, call).getMessage();
    assertTrue(message.contains(words), message);
  }

  private long bytesOnDisk() {
    long bytes = 0;
    for (String path : StoredFiles.list(disk, TestTask.DIRECTORY)) {
      try (var file = disk.open(path, Vfs.Mode.READ)) {
        bytes += file.size();
      }
    }
    return bytes;
  }

  @ParameterizedTest
  @EnumSource
  void commitIsOnDiskAMinuteLater(Guarantee guarantee) {
    var store = keyValue(new TestTask(host, guarantee));
    clock.advance(Duration.ofSeconds(1));
    store.put(KEY, bytes("v"));
    store.commit(Map.of(CHANGELOG, 7L));
    clock.advance(Duration.ofMinutes(1));

    var reopened = keyValue(new TestTask(disk.afterPowerLoss(0), guarantee));
    assertEquals(7, reopened.committedOffset(CHANGELOG));
    assertArrayEquals(bytes("v"), reopened.get(KEY));
  }

  /** Kafka passes no offset for such a store. The second commit shows that not only the first one is flushed. */
  @ParameterizedTest
  @EnumSource
  void commitOfAStoreWithoutAChangelogIsOnDiskAtOnce(Guarantee guarantee) {
    var task = new TestTask(host, guarantee);
    var values = keyValue(task);
    var windows = task.open(NoKVStores.window("w", Duration.ofDays(1), Duration.ofMillis(1), false, PLAIN).get());
    for (String value : List.of("first", "second")) {
      values.put(KEY, bytes(value));
      windows.put(KEY, bytes(value), 0);
      values.commit(Map.of());
      windows.commit(Map.of());
    }

    var restarted = new TestTask(disk.afterPowerLoss(0), guarantee);
    assertArrayEquals(bytes("second"), restarted.open(values).get(KEY));
    assertArrayEquals(bytes("second"), restarted.open(windows).fetch(KEY, 0));
  }

  @ParameterizedTest
  @EnumSource
  void uncommittedWriteIsKeptOrUndoneAsTheGuaranteeRequires(Guarantee guarantee) {
    var task = new TestTask(host, guarantee);
    var store = keyValue(task);
    store.put(KEY, bytes("committed"));
    store.commit(Map.of(CHANGELOG, 0L));
    store.put(KEY, bytes("open"));
    store.close();

    task.open(store);
    switch (guarantee) {
      case AT_LEAST_ONCE -> assertArrayEquals(bytes("open"), store.get(KEY));
      case EXACTLY_ONCE -> assertNull(store.get(KEY));
      case TRANSACTIONAL -> assertArrayEquals(bytes("committed"), store.get(KEY));
    }
    assertEquals(guarantee == Guarantee.EXACTLY_ONCE ? null : 0L, store.committedOffset(CHANGELOG));
  }

  @Test
  void queryGetsTheValueAndPositionOfItsIsolationLevel() {
    var task = new TestTask(host, Guarantee.TRANSACTIONAL);
    var store = keyValue(task);
    task.process(5);
    store.put(KEY, bytes("committed"));
    store.commit(Map.of(CHANGELOG, 0L));
    task.process(6);
    store.put(KEY, bytes("open"));

    assertArrayEquals(bytes("open"), query(store, READ_UNCOMMITTED, 6).getResult());
    assertEquals(FailureReason.NOT_UP_TO_BOUND, query(store, READ_COMMITTED, 6).getFailureReason());
    assertArrayEquals(bytes("committed"), query(store, READ_COMMITTED, 5).getResult());
    store.close();
    assertEquals(position(5), query(task.open(store), READ_UNCOMMITTED, 5).getPosition());
  }

  /** Kafka's cache asks for the position at any moment, here while the store takes the next record of a batch. */
  @Test
  void positionOfAStandbyIsNeverAheadOfItsData() {
    var task = new TestTask(host, Guarantee.TRANSACTIONAL);
    task.configs.put("__iq.consistency.offset.vector.enabled__", true);
    var store = keyValue(task);
    task.restore(new AbstractList<>() {
      @Override
      public ConsumerRecord<byte[], byte[]> get(int offset) {
        assertTrue(store.getPosition().isEmpty() || store.get(KEY) != null);
        var record = TestTask.record(offset, KEY.get(), bytes("v"));
        record.headers().add("v", new byte[1]).add("c", PositionSerde.serialize(position(offset)).array());
        return record;
      }

      @Override
      public int size() {
        return 3;
      }
    });
    assertEquals(position(2), store.getPosition());
    assertEquals(2, store.committedOffset(CHANGELOG));
  }

  private static Position position(long offset) {
    return Position.emptyPosition().withComponent("input", 0, offset);
  }

  private static QueryResult<byte[]> query(KeyValueStore<Bytes, byte[]> store, IsolationLevel level, long bound) {
    return store.query(KeyQuery.<Bytes, byte[]>withKey(KEY), PositionBound.at(position(bound)),
        new QueryConfig(false, level));
  }

  @ParameterizedTest
  @EnumSource
  void expiredWindowsLeaveTheDisk(Guarantee guarantee) {
    var store = windows(new TestTask(host, guarantee), Duration.ofMinutes(2));
    for (int i = 0; i < 4000; i++) store.put(key("k" + i), new byte[1000], i);
    store.commit(Map.of());
    clock.advance(Duration.ofMinutes(1));
    assertTrue(bytesOnDisk() > 4_000_000);

    store.put(KEY, bytes("v"), Duration.ofMinutes(3).toMillis());
    store.commit(Map.of());
    clock.advance(Duration.ofMinutes(3));
    assertTrue(bytesOnDisk() < 400_000, bytesOnDisk() + " bytes");
    assertEquals(1, list(store.all()).size());
  }

  /** Keys of low bytes look like times, so entries of different keys are interleaved. */
  @Test
  void windowsAreFoundWhateverBytesTheirKeysHave() {
    var random = new Random(1);
    var store = windows(new TestTask(host, Guarantee.AT_LEAST_ONCE), Duration.ofMillis(Long.MAX_VALUE));
    long[] times = {0, 1, 255, 256, 1L << 40, 1L << 56, (1L << 62) + 1, Long.MAX_VALUE - 1};
    var model = new TreeMap<Bytes, Windowed<Bytes>>();
    for (int step = 0; step < 3000; step++) {
      Bytes from = lowKey(random);
      Bytes to = random.nextBoolean() ? from : lowKey(random);
      long start = times[random.nextInt(times.length)];
      long end = times[random.nextInt(times.length)];
      if (step % 10 == 0) {
        store.put(from, new byte[0], start);
        byte[] order = ByteBuffer.allocate(from.get().length + 20).putLong(start / (Long.MAX_VALUE / 2))
            .put(from.get()).putLong(start).array();
        model.put(Bytes.wrap(order), new Windowed<>(from, new TimeWindow(start, start + 1)));
      }
      var expected = model.values().stream().filter(w -> w.key().compareTo(from) >= 0 && w.key().compareTo(to) <= 0
          && w.window().start() >= start && w.window().start() <= end).toList();
      assertEquals(expected, list(store.fetch(from, to, start, end)).stream().map(e -> e.key).toList());
      assertEquals(expected.reversed(),
          list(store.backwardFetch(from, to, start, end)).stream().map(e -> e.key).toList());
    }
  }

  private static Bytes lowKey(Random random) {
    var key = new byte[random.nextInt(4)];
    for (int i = 0; i < key.length; i++) key[i] = (byte) (random.nextInt(3) - 1);
    return Bytes.wrap(key);
  }

  @Test
  void hundredsOfStoresShareOneBudgetAndReleaseEverything() {
    var memory = new MemoryBudget(64 << 20);
    var task = new TestTask(host, Guarantee.TRANSACTIONAL);
    task.configs.put(NoKVStores.MEMORY_CONFIG, memory);
    var stores = new ArrayList<KeyValueStore<Bytes, byte[]>>();
    for (int i = 0; i < 200; i++) {
      stores.add(task.open(NoKVStores.keyValue("s" + i, PLAIN).get()));
      stores.getLast().put(KEY, bytes("v"));
    }
    assertTrue(memory.claimedBytes() > 0 && memory.claimedBytes() <= memory.limitBytes(), memory.claims().toString());
    assertTrue(disk.openFiles() <= 5 * stores.size(), disk.openFiles() + " files");

    stores.forEach(KeyValueStore::close);
    clock.runAllTimers();
    assertEquals(Map.of(), memory.claims());
    assertEquals(List.of(), disk.openPaths());
  }

  /** What is not on disk is in memtables. No single one gets full. */
  @Test
  void storesThatFillEvenlyStayWithinTheBudget() {
    var task = new TestTask(host, Guarantee.AT_LEAST_ONCE);
    task.configs.put("nokv.engine.memory_budget", 8 << 20);
    var stores = new ArrayList<KeyValueStore<Bytes, byte[]>>();
    for (int i = 0; i < 24; i++) stores.add(task.open(NoKVStores.keyValue("s" + i, PLAIN).get()));
    long empty = bytesOnDisk();
    for (int i = 1; i <= 18_000; i++) {
      stores.get(i % stores.size()).put(key("k" + i), new byte[1000]);
      if (i % 1000 == 0) assertTrue(i * 1000L - (bytesOnDisk() - empty) < 8 << 20, "after " + i + " writes");
    }
  }

  @Test
  void applicationsWithTheSameSettingShareTheirBudget() {
    assertSame(StoreSettings.of(Map.of("nokv.engine.memory_budget", "64MiB")).memory(),
        StoreSettings.of(Map.of("nokv.engine.memory_budget", 64 << 20)).memory());
  }

  @Test
  void changedStoreIsRebuiltOnlyIfItHasAChangelog() {
    var task = new TestTask(host, Guarantee.AT_LEAST_ONCE);
    var store = keyValue(task);
    store.put(KEY, bytes("v"));
    store.commit(Map.of());
    store.close();
    var timestamped = NoKVStores.keyValue("s", TIMESTAMPED).get();
    assertRefused(ProcessorStateException.class,
        "holds a plain key-value store, but is opened as a timestamped key-value store", () -> task.open(timestamped));

    assertArrayEquals(bytes("v"), task.open(store).get(KEY));
    store.commit(Map.of(CHANGELOG, 0L));
    store.close();
    assertNull(task.open(timestamped).get(KEY));
    assertNull(timestamped.committedOffset(CHANGELOG));
  }

  @Test
  void iteratorKeepsItsStateAndEndsWithItsStore() {
    var store = keyValue(new TestTask(host, Guarantee.AT_LEAST_ONCE));
    store.put(key("a"), bytes("1"));
    store.put(key("b"), bytes("2"));
    try (var iterator = store.all()) {
      store.delete(key("a"));
      assertEquals(key("a"), iterator.next().key);
      store.close();
      assertThrows(InvalidStateStoreException.class, iterator::hasNext);
    }
    assertFalse(store.isOpen());
    assertThrows(InvalidStateStoreException.class, () -> store.get(KEY));
    assertThrows(InvalidStateStoreException.class, () -> store.put(KEY, null));
  }

  @Test
  void numberOfEntriesIsExactInASmallStoreAndNearInALargeOne() {
    var store = keyValue(new TestTask(host, Guarantee.AT_LEAST_ONCE));
    for (int i = 0; i < 40_000; i++) {
      if (i == 100) assertEquals(100, store.approximateNumEntries());
      store.put(key("key " + i), new byte[100]);
    }
    assertEquals(40_000.0, (double) store.approximateNumEntries(), 8000.0);
  }

  @Test
  void fullDiskFailsTheTaskAndLosesNoCommitOnDisk() {
    var task = new TestTask(host, Guarantee.TRANSACTIONAL);
    var store = keyValue(task);
    store.put(KEY, bytes("v"));
    store.commit(Map.of(CHANGELOG, 0L));
    clock.advance(Duration.ofMinutes(1));
    disk.capacity(bytesOnDisk() + 100_000);
    assertRefused(ProcessorStateException.class, "cannot write to store s in /state/0_0/nokv/s", () -> {
      for (int i = 0; i < 100_000; i++) store.put(key("k" + i), new byte[1000]);
    });
    assertRefused(ProcessorStateException.class, "cannot close store s", store::close);

    disk.capacity(Long.MAX_VALUE);
    assertEquals(1, list(task.open(store).all()).size());
  }

  @Test
  void mistakesAreRefusedWithTheirRemedy() {
    var suppliers = new NoKVStores();
    suppliers.configure(Map.of("nokv.engine.compression", "lz4", "nokv.vlog.threshold", "4KiB"));
    assertRefused(ConfigException.class, "memory_budget",
        () -> suppliers.configure(Map.of("nokv.engine.memory_budgt", "1GiB")));
    assertRefused(ConfigException.class, "nokv.engine.", () -> suppliers.configure(Map.of("nokv.budget", "1GiB")));
    assertRefused(ConfigException.class, "for a size", () -> suppliers.configure(Map.of("nokv.memory", "1GiB")));
    assertRefused(ConfigException.class, "changelog", () -> suppliers.configure(Map.of("nokv.engine.sync", "always")));
    assertRefused(IllegalArgumentException.class, "retention of 1 ms",
        () -> NoKVStores.window("s", Duration.ofMillis(1), Duration.ofMillis(2), false, PLAIN));

    var store = windows(new TestTask(host, Guarantee.AT_LEAST_ONCE), Duration.ofDays(1));
    Bytes longest = Bytes.wrap(new byte[StoreLifecycle.MAX_KEY_BYTES]);
    store.put(longest, bytes("v"), 0);
    clock.advance(Duration.ofMinutes(1));
    assertArrayEquals(bytes("v"), store.fetch(longest, 0));
    assertRefused(ProcessorStateException.class, "the limit is 65000",
        () -> store.put(Bytes.wrap(new byte[StoreLifecycle.MAX_KEY_BYTES + 1]), bytes("v"), 0));
    assertNull(store.fetch(Bytes.wrap(new byte[100_000]), 0));
  }

  @Test
  void commitRecordHasTheBytesOfItsPage() {
    var commit = new CommitRecord(new Layout(Layout.Kind.WINDOW, ValueFormat.TIMESTAMPED, 60_000),
        Guarantee.TRANSACTIONAL,
        Map.of(new TopicPartition("log", 2), 41L), Map.of(new TopicPartition("in", 2), 99L));
    byte[] bytes = HexFormat.of().parseHex("01010102" + "60ea000000000000" + "ffffffffffffffff"
        + "01000000" + "03006c6f67" + "02000000" + "2900000000000000"
        + "01000000" + "0200696e" + "02000000" + "6300000000000000");
    assertArrayEquals(bytes, commit.encode());
    assertEquals(commit, CommitRecord.decode(bytes));
    bytes[0] = 2;
    assertThrows(TooNewException.class, () -> CommitRecord.decode(bytes));
  }
}

package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.stream.IntStream;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Feed;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.MapChange;
import nokv.api.MapEntry;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import nokv.api.ReadOnlyException;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Transaction;
import nokv.testkit.Await;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Goal: a named map does what a column family does. Method: run each test embedded and on three stores. */
@Tag("slow")
final class NamedMapFormsTest {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration MOMENT = Duration.ofMillis(50);

  private static ThreeMembers cluster;
  private static KvStore embedded;
  private static KvStore client;
  private static int maps;

  enum Form {
    EMBEDDED, CLUSTER;

    KvStore store() {
      return this == EMBEDDED ? embedded : client;
    }

    NamedMap<String, Long> map(String... keys) {
      NamedMap<String, Long> map = store().map("map " + ++maps, Codec.TEXT, Codec.LONG);
      for (int i = 0; i < keys.length; i++) map.put(keys[i], i + 1L);
      return map;
    }
  }

  @BeforeAll
  static void open(@TempDir Path directory) throws IOException {
    cluster = new ThreeMembers(directory, "");
    client = NoKV.options().members(cluster.members).open();
    embedded = NoKV.options().vfs("mem").open();
  }

  @AfterAll
  static void close() {
    embedded.close();
    client.close();
    cluster.close();
  }

  private static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().join();
  }

  private static void assertFails(Class<? extends Exception> type, CompletionStage<?> stage) {
    assertInstanceOf(type, assertThrows(CompletionException.class, () -> await(stage)).getCause());
  }

  private static List<String> keys(CompletionStage<List<MapEntry<String, Long>>> scan) {
    return await(scan).stream().map(MapEntry::key).toList();
  }

  @ParameterizedTest
  @EnumSource
  void anEntryHasItsVersionAndExpiry(Form form) {
    var map = form.map();
    long version;
    try (Transaction transaction = form.store().begin()) {
      map.in(transaction).put("a", 1L);
      version = transaction.commit();
    }
    assertEquals(new MapEntry<>("a", 1L, version, 0), map.getEntry("a"));
    long before = form.store().now();
    map.put("a", 2L, HOUR);
    var entry = map.getEntry("a");
    assertTrue(entry.version() > version);
    assertEquals((double) (before + HOUR.toMillis()), (double) entry.expiryMillis(), 60_000);
    assertEquals(entry, await(map.getEntryAsync("a")));
    assertNull(map.getEntry("b"));
    assertNull(await(map.getEntryAsync("b")));
  }

  @ParameterizedTest
  @EnumSource
  void asynchronousReadsSeeTheStateOfTheirReader(Form form) {
    var map = form.map("a", "b", "c");
    form.map("a", "other");
    try (Snapshot snapshot = form.store().snapshot(); Transaction transaction = form.store().begin()) {
      map.in(transaction).put("d", 4L);
      map.delete("a");
      assertNull(await(map.getAsync("a")));
      assertEquals(1L, await(map.in(snapshot).getAsync("a")));
      assertEquals(Arrays.asList(4L, null, 1L), await(map.in(transaction).multiGetAsync(List.of("d", "x", "a"))));
    }
    assertEquals(List.of(), await(map.multiGetAsync(List.of())));
    assertEquals(List.of("b", "c"), keys(map.scanAsync(KeyRange.ALL, Direction.FORWARD, 10)));
    assertEquals(List.of("c"), keys(map.scanAsync(KeyRange.ALL, Direction.REVERSE, 1)));
    assertEquals(List.of("c"), keys(map.scanAsync(KeyRange.ALL.after(Codec.TEXT.encode("b")), Direction.FORWARD, 9)));
    assertFails(InvalidArgumentException.class, map.getAsync("k".repeat(KvStore.MAX_KEY_BYTES)));
  }

  @ParameterizedTest
  @EnumSource
  void aDropFailsAsynchronousReadsAndStreamsButNotAnEarlierSnapshot(Form form) {
    var map = form.map("a");
    try (Snapshot snapshot = form.store().snapshot();
        ChangeStream changes = map.changes(KeyRange.ALL, snapshot.timestamp())) {
      form.store().dropMap(map.name());
      assertFails(ClosedException.class, map.getAsync("a"));
      assertFails(ClosedException.class, map.getEntryAsync("a"));
      assertFails(ClosedException.class, map.multiGetAsync(List.of("a")));
      assertFails(ClosedException.class, map.scanAsync(KeyRange.ALL, Direction.FORWARD, 1));
      assertEquals(Arrays.asList(1L, null), await(map.in(snapshot).multiGetAsync(List.of("a", "b"))));
      assertThrows(ClosedException.class, () -> IntStream.range(0, 10).forEach(_ -> changes.next()));
      assertThrows(ClosedException.class, () -> map.changes(KeyRange.ALL, 0));
    }
  }

  @ParameterizedTest
  @EnumSource
  void aWatchDoesNotResumeInAMapThatWasCreatedAgain(Form form) {
    var dropped = form.map("a");
    try (Snapshot snapshot = form.store().snapshot()) {
      form.store().dropMap(dropped.name());
      var map = form.store().map(dropped.name(), Codec.TEXT, Codec.LONG);
      assertThrows(SnapshotTooOldException.class, () -> map.changes(KeyRange.ALL, snapshot.timestamp()));
      map.changes(KeyRange.ALL, 0).close();
    }
  }

  @ParameterizedTest
  @EnumSource
  void aRangeIsDeletedInOneMapOnly(Form form) {
    var map = form.map("a", "b", "c", "d");
    var other = form.map("b");
    map.deleteRange(map.range("b", "d"));
    assertEquals(Map.of("a", 1L, "d", 4L), map.asMap());
    try (Transaction transaction = form.store().begin(); Snapshot snapshot = form.store().snapshot()) {
      map.in(transaction).deleteRange(KeyRange.ALL);
      assertEquals(0, map.in(transaction).count(KeyRange.ALL));
      assertThrows(ReadOnlyException.class, () -> map.in(snapshot).deleteRange(KeyRange.ALL));
    }
    assertEquals(2, map.count(KeyRange.ALL));
    map.deleteRange(KeyRange.ALL);
    assertEquals(Map.of(), map.asMap());
    assertEquals(Map.of("b", 1L), other.asMap());
  }

  @ParameterizedTest
  @EnumSource
  void theChangesOfARangeAreDecodedAndResume(Form form) {
    var map = form.map("a", "b");
    KeyRange range = map.range("b", "d");
    long after;
    try (Snapshot snapshot = form.store().snapshot();
        ChangeStream stored = map.changes(range, 0);
        Feed feed = map.feed(map.name())) {
      after = snapshot.timestamp();
      assertEquals(List.of("b 2 null"), read(map, stored, 1));
      assertEquals(List.of("a 1 null", "b 2 null"), read(map, feed, 2));
      map.put("a", 5L);
      map.put("c", 6L, HOUR);
      map.delete("b");
      try (ChangeStream changes = map.changes(range, after, ChangeOption.PREVIOUS_VALUES)) {
        assertEquals(List.of("b null 2", "c 6 null"), read(map, changes, 2));
      }
    }
  }

  private static List<String> read(NamedMap<String, Long> map, ChangeStream stream, int count) {
    var changes = new ArrayList<MapChange<String, Long>>();
    Await.until(count + " changes", () -> {
      await(stream.nextAsync()).changes().forEach(change -> changes.add(map.decode(change)));
      return changes.size() >= count;
    });
    return changes.stream().map(change -> change.key() + " " + change.value() + " " + change.previous()).sorted()
        .toList();
  }

  @ParameterizedTest
  @EnumSource
  void aConditionalWriteOfAMapSetsAndRenewsALifetime(Form form) {
    var map = form.map();
    assertNull(map.putIfAbsent("lock", 1L, HOUR));
    var first = map.getEntry("lock");
    assertEquals(1L, map.putIfAbsent("lock", 2L, MOMENT));
    assertFalse(map.compareAndSet("lock", 2L, 3L, MOMENT));
    assertFalse(map.compareAndSet("lock", null, 3L));
    assertEquals(first, map.getEntry("lock"));
    assertTrue(map.compareAndSet("lock", 1L, 1L, HOUR.multipliedBy(2)));
    assertTrue(map.getEntry("lock").expiryMillis() > first.expiryMillis());
    assertTrue(map.compareAndSet("lock", 1L, 2L));
    assertEquals(0, map.getEntry("lock").expiryMillis());
    assertTrue(map.compareAndSet("lock", 2L, 2L, MOMENT));
    Await.until("the entry expires", () -> map.putIfAbsent("lock", 3L) == null);
    try (Transaction transaction = form.store().begin()) {
      assertTrue(map.in(transaction).compareAndSet("new", null, 1L, HOUR));
    }
    assertTrue(map.compareAndSet("lock", 3L, null));
    assertEquals(Map.of(), map.asMap());
  }

  @ParameterizedTest
  @EnumSource
  void aConditionalWriteOfAStoreSetsAndRenewsALifetime(Form form) {
    KvStore store = form.store();
    ColumnFamily family = ColumnFamily.DEFAULT;
    byte[] key = {1};
    byte[] other = {2};
    assertNull(store.putIfAbsent(family, key, key, HOUR));
    long expiry = store.getEntry(family, key).expiryMillis();
    assertTrue(expiry > store.now());
    assertArrayEquals(key, store.putIfAbsent(family, key, other, MOMENT));
    assertFalse(store.compareAndSet(family, key, other, other, MOMENT));
    assertEquals(expiry, store.getEntry(family, key).expiryMillis());
    assertTrue(store.compareAndSet(family, key, key, key, MOMENT));
    Await.until("the entry expires", () -> store.compareAndSet(family, key, null, other, HOUR));
  }

  @ParameterizedTest
  @EnumSource
  void anInvalidLifetimeIsRefusedWhetherOrNotTheConditionHolds(Form form) {
    var map = form.map("a");
    byte[] key = {3};
    for (Duration ttl : List.of(Duration.ZERO, HOUR.negated(), ChronoUnit.FOREVER.getDuration())) {
      for (Runnable call : List.<Runnable>of(() -> map.putIfAbsent("a", 2L, ttl), () -> map.putIfAbsent("b", 2L, ttl),
          () -> map.compareAndSet("a", 1L, 2L, ttl), () -> map.compareAndSet("a", 2L, 2L, ttl),
          () -> form.store().putIfAbsent(ColumnFamily.DEFAULT, key, key, ttl),
          () -> form.store().compareAndSet(ColumnFamily.DEFAULT, key, key, key, ttl))) {
        assertThrows(InvalidArgumentException.class, call::run);
      }
    }
    assertEquals(Map.of("a", 1L), map.asMap());
  }

  @ParameterizedTest
  @EnumSource
  void oneOfSeveralThreadsGetsAnAbsentKey(Form form) {
    var map = form.map();
    var tries = IntStream.range(0, 8).mapToObj(thread -> CompletableFuture
        .supplyAsync(() -> map.putIfAbsent("lock", (long) thread, HOUR) == null, Thread::startVirtualThread)).toList();
    assertEquals(1, tries.stream().filter(CompletableFuture::join).count());
  }
}

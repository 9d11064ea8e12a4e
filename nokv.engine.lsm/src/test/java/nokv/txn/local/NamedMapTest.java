package nokv.txn.local;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.Feed;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.MapInfo;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import nokv.api.ReadOnlyException;
import nokv.api.Snapshot;
import nokv.api.TooNewException;
import nokv.api.Transaction;
import nokv.api.Tuple;
import nokv.api.UnavailableException;
import nokv.maps.MapCatalog;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Goal: a map has only what was written to it, with its codecs, whatever other maps and clients do. */
@Tag("extended")
final class NamedMapTest {
  private static final long HOUR = Duration.ofHours(1).toMillis();

  private record User(String name) {}

  private record UserWithAge(String name, int age) {}

  private record Renamed(String fullName) {}

  private record Retyped(long name) {}

  private record Tagged(Set<String> tags) {}

  private final KvStore store = NoKV.options().vfs("mem").open();
  private final NamedMap<String, String> users = texts(store, "users");

  @AfterEach
  void close() {
    store.close();
  }

  private static NamedMap<String, String> texts(KvStore store, String name) {
    return store.map(name, Codec.TEXT, Codec.TEXT);
  }

  private static List<String> names(KvStore store) {
    return store.maps().stream().map(MapInfo::name).toList();
  }

  private static void assertRefused(String reason, Executable mistake) {
    String message = assertThrows(InvalidArgumentException.class, mistake).getMessage();
    assertTrue(message.contains(reason), message);
  }

  private long storedEntries() {
    return store.count(ColumnFamily.MAPS, KeyRange.ALL);
  }

  @Test
  void thousandsOfMapsShareNoKeyWithEachOtherOrWithAFamily() {
    for (int i = 0; i < 2000; i++) texts(store, "m" + i).put("1", "v" + i);
    for (int id = 0; id < 256; id = Math.max(id + 1, ColumnFamily.FIRST_APPLICATION_ID)) {
      assertEquals(0, store.count(new ColumnFamily(id, "own"), KeyRange.ALL));
    }
    for (int i = 0; i < 2000; i += 20) assertTrue(store.dropMap("m" + i));
    assertEquals(1901, store.maps().size());
    for (int i = 0; i < 2000; i++) {
      assertEquals(i % 20 == 0 ? Map.of() : Map.of("1", "v" + i), texts(store, "m" + i).asMap());
    }
  }

  @Test
  void namesAreAnyTextAndAreListedInOrder() {
    var names = List.of(" ", "a", "a\0", "a/b", "hex:00", "users", "x".repeat(1024), "пользователи", "用户", "😀");
    for (String name : names) texts(store, name).put("k", name);
    assertEquals(names, names(store));
    for (String name : names) assertEquals(name, texts(store, name).get("k"));
    assertEquals(3, MapCatalog.stream(store, "a").count());
    for (String name : List.of("", "я".repeat(513))) assertRefused("1 to 1024", () -> texts(store, name));
    assertRefused("surrogate", () -> texts(store, "\ud800"));
  }

  @Test
  void rangesAndTheLongestKeysStayWithinTheirMap() {
    var before = store.map("before", Codec.TUPLE, Codec.LONG);
    var orders = store.map("orders", Codec.TUPLE, Codec.LONG);
    for (var map : List.of(before, orders)) {
      assertEquals(3, map.load(Map.of(Tuple.of("ada", 1), 1L, Tuple.of("ada", 2), 2L, Tuple.of("bob"), 3L).entrySet()));
    }
    assertEquals(List.of(2L, 1L),
        orders.stream(Tuple.of("ada").range(), Direction.REVERSE).map(Map.Entry::getValue).toList());
    assertEquals(2, orders.count(orders.range(Tuple.of("ada", 2), Tuple.of("c"))));
    assertEquals(3, orders.count(KeyRange.ALL));
    assertEquals(Tuple.of("ada", 1), orders.entries(KeyRange.ALL).iterator().next().getKey());

    String longest = "k".repeat(65_532);
    for (String key : List.of("", longest, "l")) users.put(key, "v");
    assertTrue(users.contains(longest));
    assertEquals("l", users.asMap().higherKey(longest));
    assertEquals(2, users.asMap().headMap(longest, true).size());
    assertRefused("the limit is 65532", () -> users.put(longest + "k", "v"));
  }

  private record Reversed() implements Codec<String> {
    @Override
    public byte[] encode(String value) {
      return Codec.TEXT.encode(new StringBuilder(value).reverse().toString());
    }

    @Override
    public String decode(byte[] bytes) {
      return new StringBuilder(Codec.TEXT.decode(bytes)).reverse().toString();
    }
  }

  @Test
  void aMapOpensOnlyWithTheCodecsThatWroteIt() {
    List<Codec<?>> codecs = List.of(Codec.BYTES, Codec.TEXT, Codec.LONG, Codec.DOUBLE, Codec.TUPLE, new Reversed(),
        Codec.record(User.class), Codec.record(Renamed.class), Codec.record(Retyped.class),
        Codec.of("a", Codec.TEXT::encode, Codec.TEXT::decode), Codec.of("b", Codec.TEXT::encode, Codec.TEXT::decode));
    for (Codec<?> first : codecs) {
      store.map("m", first, first);
      store.map("m", first, first);
      for (Codec<?> other : codecs) {
        if (other.equals(first)) continue;
        assertRefused("the keys of map \"m\"", () -> store.map("m", other, first));
        assertRefused("the values of map \"m\"", () -> store.map("m", first, other));
      }
      store.dropMap("m");
    }
    assertRefused("Codec.of(\"NAME\"",
        () -> store.map("m", Codec.TEXT, Codec.of(Codec.TEXT::encode, Codec.TEXT::decode)));
    assertRefused("set or a map", () -> store.map("m", Codec.record(Tagged.class), Codec.TEXT));
    assertEquals(List.of("users"), names(store));
  }

  @Test
  void aCheckedFailureOfACodecNamesIt() {
    var map = store.map("m", Codec.TEXT, Codec.<String>of("json", Codec.TEXT::encode, bytes -> {
      throw new IOException("unexpected end");
    }));
    map.put("k", "v");
    assertRefused("codec \"json\" cannot decode 1 bytes: java.io.IOException: unexpected end", () -> map.get("k"));
    assertRefused("map \"m\" cannot read the value of key k,", () -> map.asMap().put("k", "new"));
    assertRefused("map \"m\" cannot read the value of key k,", () -> map.asMap().firstEntry());
  }

  @Test
  void programsWithAndWithoutAnAddedFieldShareAMap() {
    store.map("m", Codec.TEXT, Codec.record(User.class)).put("1", new User("Ada"));
    var newer = store.map("m", Codec.TEXT, Codec.record(UserWithAge.class));
    newer.put("2", new UserWithAge("Bob", 7));
    assertEquals(new UserWithAge("Ada", 0), newer.get("1"));
    assertEquals(new User("Bob"), store.map("m", Codec.TEXT, Codec.record(User.class)).get("2"));
    assertEquals("record(age: integer, name: text)", MapCatalog.find(store, "m").values());
    record OtherAge(String name, String age) {}
    assertRefused("keeps the stored ones", () -> store.map("m", Codec.TEXT, Codec.record(OtherAge.class)));

    store.map("by user", Codec.record(User.class), Codec.TEXT);
    assertRefused("the keys of", () -> store.map("by user", Codec.record(UserWithAge.class), Codec.TEXT));
  }

  @Test
  void aTransactionSpansMapsAndASnapshotOutlivesADrop() {
    var stock = store.map("stock", Codec.TEXT, Codec.LONG);
    assertEquals(10, stock.increment("apples", 10));
    assertRefused("Codec.LONG", () -> users.increment("ada", 1));
    try (Snapshot snapshot = store.snapshot()) {
      for (boolean commits : new boolean[] {false, true}) {
        try (Transaction transaction = store.begin()) {
          users.in(transaction).put("ada", "3 apples", Duration.ofDays(1));
          assertEquals(7, stock.in(transaction).increment("apples", -3));
          assertEquals(Map.of("apples", 7L), stock.in(transaction).asMap());
          assertNull(users.get("ada"));
          if (commits) transaction.commit();
        }
        assertEquals(commits, users.contains("ada"));
        assertEquals(commits ? 7 : 10, stock.get("apples"));
      }
      store.dropMap("stock");
      assertEquals(Map.of("apples", 10L), stock.in(snapshot).asMap());
      assertNull(stock.in(snapshot).get("pears"));
      assertThrows(ReadOnlyException.class, () -> users.in(snapshot).delete("ada"));
      assertThrows(ReadOnlyException.class, () -> users.in(snapshot).asMap().clear());
    }
  }

  @Test
  void aTransactionOrSnapshotOfAnotherStoreIsRefused() {
    try (KvStore other = NoKV.options().vfs("mem").open(); Snapshot snapshot = other.snapshot()) {
      assertRefused("map \"users\" was opened in another store", () -> users.in(snapshot));
      assertRefused("another store", () -> other.transact(transaction -> users.in(transaction).put("k", "v")));
    }
    var client = new OtherClient(store);
    var wrapped = texts(client, "users");
    client.beforeCall = method -> assertEquals("begin", method, "the check costs no request");
    try (Transaction transaction = client.begin()) {
      assertEquals("users", wrapped.in(transaction).name());
    }
  }

  @Test
  void mistakesAreNamedInTheTermsOfMaps() {
    var lenient = store.map("m", Codec.LONG, Codec.<String>of("any", text -> new byte[0], bytes -> ""));
    for (Executable use : List.<Executable>of(() -> texts(store, null), () -> users.get(null),
        () -> users.range(null, "a"), () -> lenient.put(1L, null),
        () -> lenient.load(Collections.<Long, String>singletonMap(1L, null).entrySet()))) {
      String message = assertThrows(NullPointerException.class, use).getMessage();
      assertTrue(message.matches(".* map .*is null.*"), message);
    }
    assertRefused("a function of a map's compute", () -> users.asMap().compute("k", (key, old) -> {
      users.put(key, "direct");
      return "returned";
    }));
    try (Transaction transaction = store.begin()) {
      users.in(transaction).delete("k");
      users.put("k", "first");
      String message = assertThrows(ConflictException.class, transaction::commit).getMessage();
      assertTrue(message.startsWith("key k of map \"users\" was changed"), message);
    }
  }

  private static Stream<Executable> uses(KvStore store, NamedMap<String, String> map) {
    return Stream.of(() -> map.put("k", "v"), () -> map.get("k"), () -> map.contains("k"), () -> map.delete("k"),
        () -> map.put("k", "v", Duration.ofDays(1)), () -> map.load(Map.of("k", "v").entrySet()),
        () -> map.count(KeyRange.ALL), () -> map.entries(KeyRange.ALL).iterator().hasNext(), () -> map.feed("f"),
        () -> map.asMap().isEmpty(), () -> map.asMap().put("k", "v"), () -> map.asMap().clear(),
        () -> store.transact(t -> map.in(t).put("k", "v")), () -> store.transact(t -> map.in(t).get("k")));
  }

  @Test
  void aHandleOfADroppedMapFailsAtOnceAlsoInALoop() {
    for (int i = 0; i < 100; i++) users.put("k" + i, "v");
    assertThrows(ClosedException.class, () -> users.entries(KeyRange.ALL).forEach(entry -> store.dropMap("users")));
    assertFalse(store.dropMap("users"));
    texts(store, "users");
    uses(store, users).forEach(use -> assertThrows(ClosedException.class, use));
    assertEquals(0, storedEntries());
  }

  @Test
  void aStaleHandleOfAnotherClientNeverReachesTheNewMapAndLeavesNothing() {
    var other = new OtherClient(store);
    var stale = texts(other, "users");
    var kept = texts(other, "kept");
    stale.put("k", "early");
    store.dropMap("users");
    var numbers = store.map("users", Codec.LONG, Codec.LONG);
    stale.put("k", "late");
    assertEquals(Map.of(), numbers.asMap());

    other.millis += 250;
    uses(other, stale).forEach(use -> assertThrows(ClosedException.class, use));
    assertNull(kept.get("k"));

    var later = new OtherClient(store);
    later.millis += HOUR;
    texts(later, "kept");
    assertEquals(0, storedEntries());
    assertEquals(5, store.count(ColumnFamily.MAP_CATALOG, KeyRange.ALL), "two names, their prefixes, the last drop");
  }

  /** This is what makes a map as fast as a column family, also on a cluster. */
  @Test
  void operationsOnManyMapsShareOneReadOfTheCatalogInEachInterval() {
    var client = new OtherClient(store);
    var maps = IntStream.range(0, 50).mapToObj(i -> texts(client, "m" + i)).toList();
    var calls = new AtomicInteger();
    client.beforeCall = method -> calls.incrementAndGet();
    for (int interval = 0; interval < 3; interval++, client.millis += 250) {
      for (var map : maps) {
        map.put("k", "v");
        map.get("k");
        map.get("absent");
      }
      assertEquals(3 * maps.size() + 1, calls.getAndSet(0));
    }
  }

  /** Spring's store joins these calls to the transaction of the thread, which may be rolled back. */
  @Test
  void aMapIsCreatedOutsideTheTransactionOfAWrapper() {
    var client = new OtherClient(store);
    client.beforeCall = method -> assertFalse(Set.of("get", "getEntry", "compute", "write").contains(method), method);
    texts(client, "new").put("k", "v");
  }

  /** Method: the client ends before each of its calls in turn. */
  @Test
  void anInterruptedDropLeavesTheWholeMapOrIsFinishedByTheNextProcess() {
    for (int end = 0;; end++) {
      texts(store, "users").load(Map.of("a", "1", "b", "2").entrySet());
      var client = new OtherClient(store);
      var left = new AtomicInteger(end);
      client.beforeCall = method -> {
        if (left.getAndDecrement() <= 0) throw new UnavailableException("ended");
      };
      try {
        client.dropMap("users");
        assertEquals(0, storedEntries());
        assertTrue(end > 3, end + " calls");
        return;
      } catch (UnavailableException e) {
        long expected = names(store).contains("users") ? 2 : 0;
        assertEquals(expected, texts(new OtherClient(store), "users").count(KeyRange.ALL), "call " + end);
        assertEquals(expected, storedEntries(), "call " + end);
      }
    }
  }

  @Test
  void clientsThatCreateAndDropAtOnceAgreeOnEachMap() {
    var dropped = new AtomicInteger();
    for (int i = 0; i < 50; i++) texts(store, "old" + i).put("k", "v");
    try (var threads = Executors.newFixedThreadPool(4)) {
      IntStream.range(0, 4).mapToObj(_ -> CompletableFuture.runAsync(() -> {
        KvStore client = new OtherClient(store);
        for (int i = 0; i < 50; i++) {
          client.map("new" + i, Codec.TEXT, Codec.LONG).increment("k", 1);
          if (client.dropMap("old" + i)) dropped.incrementAndGet();
        }
      }, threads)).toList().forEach(CompletableFuture::join);
    }
    assertEquals(50, dropped.get());
    for (int i = 0; i < 50; i++) assertEquals(4, store.map("new" + i, Codec.TEXT, Codec.LONG).get("k"));
    assertEquals(50, storedEntries());
  }

  @Test
  void threadsThatDropAtOnceDoNotRepeatEachOthersPurges() {
    for (int i = 0; i < 40; i++) texts(store, "m" + i).put("k", "v");
    var client = new OtherClient(store);
    var writes = new AtomicInteger();
    client.beforeCall = method -> {
      if (!method.equals("write")) return;
      writes.incrementAndGet();
      LockSupport.parkNanos(1_000_000);
    };
    try (var threads = Executors.newFixedThreadPool(8)) {
      IntStream.range(0, 40).forEach(i -> threads.execute(() -> client.dropMap("m" + i)));
    }
    assertEquals(0, storedEntries());
    assertTrue(writes.get() <= 2 * 40, writes + " writes");
  }

  @Test
  void aFeedHasTheChangesOfItsMapAndEndsWithIt() {
    users.put("ada", "stored");
    try (Feed feed = users.feed("search")) {
      texts(store, "orders").put("ada", "other");
      users.delete("ada");
      var seen = new ArrayList<String>();
      while (seen.size() < 2) {
        ChangeBatch batch = feed.next();
        for (Change change : batch.changes())
          seen.add(Codec.TEXT.decode(change.key()) + " " + (change.value() != null));
        store.transact(transaction -> feed.acknowledge(batch, transaction));
      }
      assertEquals(List.of("ada true", "ada false"), seen);
      store.dropMap("users");
      var ended = assertThrows(CompletionException.class,
          () -> feed.nextAsync(Duration.ZERO).toCompletableFuture().join());
      assertInstanceOf(ClosedException.class, ended.getCause());
    }
  }

  @Test
  void aDropTakesTheFeedsOfItsMapAndFreesTheirNames() {
    users.feed("search").close();
    texts(store, "orders").feed("billing").close();
    assertRefused("feed \"billing\" follows map \"orders\"", () -> users.feed("billing"));
    store.dropMap("users");
    assertEquals(List.of("billing"), store.feeds().stream().map(FeedStatus::name).toList());
    texts(store, "users").feed("search").close();
    var later = new OtherClient(store);
    later.millis += HOUR;
    texts(later, "users");
    assertEquals(2, store.feeds().size(), "the second purge spares the feed of the new map");
  }

  @Test
  void mapsAndDropsAreRestoredAndOpenReadOnly(@TempDir Path directory) {
    try (KvStore source = NoKV.open(directory.resolve("source"))) {
      source.map("users", Codec.TEXT, Codec.record(User.class)).put("1", new User("Ada"));
      texts(source, "dropped").put("k", "v");
      try (Snapshot _ = source.snapshot()) {
        long end = source.backup(directory.resolve("full"), 0, bytes -> {});
        source.dropMap("dropped");
        source.backup(directory.resolve("later"), end, bytes -> {});
      }
    }
    NoKV.restore(directory.resolve("copy"), List.of(directory.resolve("full"), directory.resolve("later")));
    try (KvStore copy = NoKV.options().directory(directory.resolve("copy")).readOnly().open()) {
      assertEquals(List.of("users"), names(copy));
      assertEquals(1, copy.count(ColumnFamily.MAPS, KeyRange.ALL));
      assertEquals(new UserWithAge("Ada", 0), copy.map("users", Codec.TEXT, Codec.record(UserWithAge.class)).get("1"));
      assertRefused("the values of", () -> texts(copy, "users"));
      String message = assertThrows(ReadOnlyException.class, () -> texts(copy, "dropped")).getMessage();
      assertTrue(message.startsWith("there is no map \"dropped\""), message);
      assertThrows(ReadOnlyException.class, () -> copy.dropMap("users"));
    }
  }

  /** The bytes are those of the format's page. */
  @Test
  void theCatalogReadsItsFormatAndRefusesOthers() {
    var hex = HexFormat.ofDelimiter(" ");
    byte[] name = hex.parseHex("6e 73 74 6f 63 6b");
    byte[] record = hex
        .parseHex("30 80 00 00 00 00 00 00 01 10 5c 1e 07 a3 00 01 20 74 65 78 74 00 01 20 6c 6f 6e 67 00 01");
    store.put(ColumnFamily.MAP_CATALOG, name, record);
    store.put(ColumnFamily.MAPS, hex.parseHex("5c 1e 07 a3 66 69 67"), hex.parseHex("80 00 00 00 00 00 00 0a"));
    assertEquals(Map.of("fig", 10L), store.map("stock", Codec.TEXT, Codec.LONG).asMap());
    record[8] = 2;
    store.put(ColumnFamily.MAP_CATALOG, name, record);
    assertThrows(TooNewException.class, () -> store.map("stock", Codec.TEXT, Codec.LONG));
    store.put(ColumnFamily.MAP_CATALOG, name, new byte[] {1});
    assertThrows(CorruptException.class, store::maps);
  }
}

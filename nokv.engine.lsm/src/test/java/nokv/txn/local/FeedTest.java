package nokv.txn.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.FeedEndedException;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.SnapshotTooOldException;
import nokv.api.WriteBatch;
import nokv.conformance.InMemoryEngine;
import nokv.runtime.feed.FeedRecord;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Stages;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The promises of change streams and feeds one by one. {@link FeedModelTest} tests that nothing is missing. */
@Tag("extended")
final class FeedTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;

  private final ManualEnvironment world = new ManualEnvironment();
  private final InMemoryEngine engine = new InMemoryEngine();
  private ManualEnvironment.Opened opened = world.open(engine);
  private KvStore store = opened.store();

  @AfterEach
  void close() {
    opened.close();
  }

  private void reopen(Map<String, Object> options) {
    opened.close();
    opened = world.open(engine, options);
    store = opened.store();
  }

  private void put(String key, String value) {
    store.put(key.getBytes(UTF_8), value.getBytes(UTF_8));
  }

  private long gauge(String name) {
    return (Long) world.environment.metrics().getGauges().get(name).getValue();
  }

  private ChangeBatch next(ChangeStream stream) {
    return await(stream.nextAsync().toCompletableFuture());
  }

  private <T> T await(CompletableFuture<T> stage) {
    for (int i = 0; !stage.isDone(); i++) {
      assertTrue(i < 1_000, "the stream waits for more than ten seconds");
      world.advance(Duration.ofMillis(10));
    }
    return Stages.await(stage);
  }

  private static String text(ChangeBatch batch) {
    var text = new ArrayList<String>();
    for (Change change : batch.changes()) {
      byte[] value = change.value();
      byte[] previous = change.previous();
      text.add(new String(change.key(), UTF_8) + "=" + (value == null ? "-" : new String(value, UTF_8))
          + (previous == null ? "" : "<" + new String(previous, UTF_8)));
    }
    return String.join(" ", text);
  }

  // What a stream returns

  @Test
  void changesGatherLongerOnlyWhileWritersAreBusy() {
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW)) {
      assertEquals(4, millisOfGatheringAfter(100, stream));
      assertEquals(32, millisOfGatheringAfter(2000, stream));
      assertEquals(4, millisOfGatheringAfter(1, stream));
    }
  }

  private int millisOfGatheringAfter(int changes, ChangeStream stream) {
    world.advance(Duration.ofMillis(100));
    for (int i = 0; i < changes; i++) put("key" + i, "");
    assertEquals(changes, next(stream).changes().size());
    put("next", "");
    var batch = stream.nextAsync().toCompletableFuture();
    int millis = 0;
    for (; !batch.isDone(); millis++) world.advance(Duration.ofMillis(1));
    return millis;
  }

  @Test
  void aStreamBeginsWithTheStoredEntriesAndContinuesWithEveryVersion() {
    put("a", "1");
    put("a", "2");
    put("b", "1");
    store.delete("b".getBytes(UTF_8));
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, 0)) {
      assertEquals("a=2", text(next(stream)));
      put("c", "1");
      put("a", "3");
      put("c", "2");
      store.deleteRange(FAMILY, KeyRange.from("b".getBytes(UTF_8)));
      assertEquals("c=1 a=3 c=2 c=-", text(next(stream)).replace(" b=-", "").replace("b=- ", ""));
    }
  }

  /** The time stands still, so a call that waits would not return. */
  @Test
  void aStreamReturnsWhatIsCommittedWithoutWaiting() {
    put("a", "1");
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW)) {
      for (String written : List.of("", "a=2", "", "", "b=1")) {
        if (!written.isEmpty()) put(written.substring(0, 1), written.substring(2));
        ChangeBatch batch = Stages.await(stream.nextAsync(Duration.ZERO));
        assertEquals(written, text(batch));
        assertTrue(batch.resolved() > 0);
      }
    }
  }

  @Test
  void theWritesOfATransactionArriveTogetherWithTheirPreviousValues() {
    put("a", "1");
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW,
        ChangeOption.PREVIOUS_VALUES)) {
      long version = store.write(new WriteBatch().put("a".getBytes(UTF_8), "2".getBytes(UTF_8))
          .put("b".getBytes(UTF_8), "1".getBytes(UTF_8)));
      store.delete("a".getBytes(UTF_8));
      ChangeBatch batch = next(stream);
      assertEquals("a=2<1 b=1 a=-<2", text(batch));
      assertEquals(version, batch.changes().get(0).version());
      assertEquals(batch.changes().get(0).transaction(), batch.changes().get(1).transaction());
      assertTrue(batch.changes().get(1).transaction() != batch.changes().get(2).transaction());
      assertTrue(batch.resolved() >= batch.changes().get(2).version());
    }
  }

  @Test
  void aLargeTransactionArrivesInPartsAndIsResolvedWithTheLast(@TempDir Path directory) {
    var large = new WriteBatch();
    for (int i = 0; i < 100; i++) large.put(new byte[] {'k', (byte) (37 * i)}, new byte[60_000]);
    try (KvStore lsm = NoKV.open(directory); var stream = lsm.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW)) {
      lsm.put(new byte[] {'z'}, new byte[1]);
      long version = lsm.write(large);
      var keys = new HashSet<String>();
      for (long resolved = 0; resolved < version;) {
        ChangeBatch batch = stream.next();
        assertTrue(batch.changes().size() < 40, batch.changes().size() + " changes");
        for (Change change : batch.changes()) assertTrue(keys.add(Arrays.toString(change.key())));
        resolved = batch.resolved();
      }
      assertEquals(101, keys.size());
    }
  }

  @Test
  void aStreamContinuesAfterAResolvedVersionWhileThatIsKept() {
    reopen(Map.of("keep_versions", "1h"));
    put("a", "1");
    long resolved;
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, 0)) {
      resolved = next(stream).resolved();
    }
    put("b", "1");
    world.advance(Duration.ofMinutes(50));
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, resolved)) {
      assertEquals("b=1", text(next(stream)));
    }
    world.advance(Duration.ofMinutes(20));
    put("c", "1");
    world.advance(Duration.ofSeconds(2));
    assertThrows(SnapshotTooOldException.class, () -> store.changes(FAMILY, KeyRange.ALL, resolved));
  }

  @Test
  void withoutWritesABatchResolvesAVersionEverySecond() {
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW)) {
      long before = next(stream).resolved();
      for (int i = 0; i < 5; i++) {
        long millis = world.millis();
        ChangeBatch batch = next(stream);
        assertEquals("", text(batch));
        assertTrue(batch.resolved() > before);
        assertTrue(world.millis() - millis <= 1_100, "after " + (world.millis() - millis) + " ms");
        before = batch.resolved();
      }
    }
  }

  @Test
  void closingEndsAWaitingCall() {
    ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW);
    next(stream);
    var waiting = stream.nextAsync().toCompletableFuture();
    assertFalse(waiting.isDone());
    assertThrows(InvalidArgumentException.class, stream::next);
    stream.close();
    assertInstanceOf(ClosedException.class, assertThrows(CompletionException.class, waiting::join).getCause());
    assertThrows(ClosedException.class, stream::next);

    ChangeStream other = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW);
    next(other);
    var waitingToo = other.nextAsync().toCompletableFuture();
    store.close();
    assertThrows(ClosedException.class, () -> await(waitingToo));
    other.close();
  }

  // Feeds

  @Test
  void resultsThatAreCommittedWithTheAcknowledgementCountEachChangeOnce() {
    var count = "count".getBytes(UTF_8);
    ColumnFamily results = ColumnFamily.of(16, "results");
    for (int run = 0; run < 30; run++) {
      put("k" + run, "1");
      // Two of three readers crash: before the commit, or after it.
      Feed feed = store.feed("counter", FAMILY, KeyRange.ALL);
      ChangeBatch batch = next(feed);
      if (run % 3 == 0) continue;
      store.transact(transaction -> {
        byte[] before = transaction.get(results, count);
        long sum = (before == null ? 0 : Codec.LONG.decode(before)) + batch.changes().size();
        transaction.put(results, count, Codec.LONG.encode(sum));
        feed.acknowledge(batch, transaction);
      });
      // The same batch again, as after an unknown outcome.
      assertThrows(InvalidArgumentException.class, () -> store.transact(t -> feed.acknowledge(batch, t)));
    }
    assertEquals(30, Codec.LONG.decode(store.get(results, count)));
  }

  @Test
  void theLastReaderContinuesTheFeed() {
    put("a", "1");
    Feed first = store.feed("f", FAMILY, KeyRange.ALL);
    ChangeBatch batch = next(first);
    Feed second = store.feed("f", FAMILY, KeyRange.ALL);
    assertThrows(ClosedException.class, () -> first.acknowledge(batch));
    assertThrows(ClosedException.class, () -> store.transact(t -> first.acknowledge(batch, t)));
    second.acknowledge(next(second));
    second.close();
    first.close();
    put("b", "1");
    try (Feed third = store.feed("f", FAMILY, KeyRange.ALL)) {
      assertEquals("b=1", text(next(third)));
    }
  }

  /** The index of the reader is ahead of the acknowledged position. */
  @Test
  void entriesThatWereDeletedDuringAnInterruptedCopyAreDeletedInTheCopy() {
    put("apple", "1");
    put("pear", "1");
    try (Feed feed = store.feed("f", FAMILY, KeyRange.ALL)) {
      assertEquals("apple=1 pear=1", text(next(feed)));
    }
    store.delete("pear".getBytes(UTF_8));
    try (Feed feed = store.feed("f", FAMILY, KeyRange.ALL)) {
      assertEquals("apple=1 pear=1", text(next(feed)));
      assertEquals("pear=-", text(next(feed)));
    }
  }

  @Test
  void aNewFeedHasEveryVersionSinceItsBeginning() {
    put("a", "0");
    try (Feed feed = store.feed("f", FAMILY, KeyRange.ALL)) {
      put("a", "1");
      put("a", "2");
      put("b", "1");
      store.delete("b".getBytes(UTF_8));
      assertEquals("a=0", text(next(feed)));
      assertEquals("a=1 a=2 b=1 b=-", text(next(feed)));
    }
  }

  @Test
  void aReaderEndsSoonAfterAnotherOneHasOpenedItsFeed() {
    try (Feed first = store.feed("f", FAMILY, KeyRange.ALL)) {
      next(first);
      store.feed("f", FAMILY, KeyRange.ALL).close();
      assertThrows(ClosedException.class, () -> {
        for (int i = 0; i < 3; i++) next(first);
      });
    }
  }

  /** The table with the put is not read, so the deletion must not be taken for a repetition of the range delete. */
  @Test
  void aDeletionArrivesFromDiskIfAnOlderRangeDeleteCoversItsKey(@TempDir Path directory) {
    byte[] key = "key".getBytes(UTF_8);
    try (KvStore disk = NoKV.open(directory.resolve("store")); var _ = disk.snapshot()) {
      disk.deleteRange(FAMILY, KeyRange.prefix(key));
      long written = disk.put(key, key);
      disk.checkpoint(directory.resolve("first flush"));
      disk.delete(key);
      disk.checkpoint(directory.resolve("second flush"));
      try (ChangeStream stream = disk.changes(FAMILY, KeyRange.ALL, written)) {
        assertEquals(1, stream.next().changes().size());
      }
    }
  }

  /** The engine passes over the table with the old value, but not over the one with the deletion before it. */
  @Test
  void aDeletionArrivesWhicheverOlderVersionsTheEngineLeavesOut() {
    byte[] key = "a".getBytes(UTF_8);
    put("a", "1");
    store.delete(key);
    put("a", "2");
    opened.close();
    opened = world.open((StorageEngine) Proxy.newProxyInstance(getClass().getClassLoader(),
        new Class<?>[] {StorageEngine.class}, (proxy, method, arguments) -> switch (method.getName()) {
          case "visitRecent" -> false;
          case "versionsAfter" -> withoutPuts((EngineCursor) method.invoke(engine, arguments));
          default -> method.invoke(engine, arguments);
        }));
    store = opened.store();
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW)) {
      store.delete(key);
      assertEquals("a=-", text(next(stream)));
    }
  }

  private EngineCursor withoutPuts(EngineCursor cursor) {
    return (EngineCursor) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {EngineCursor.class},
        (proxy, method, arguments) -> {
          if (!method.getName().equals("next")) return method.invoke(cursor, arguments);
          while (cursor.next()) if (cursor.kind() != Kind.PUT) return true;
          return false;
        });
  }

  /** As in a queue that deletes everything up to its first job. */
  @Test
  void aRangeDeleteReturnsOnlyTheKeysThatItHasDeleted() {
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, 0, ChangeOption.ONLY_NEW)) {
      int changes = 0;
      for (int i = 10; i < 60; i++) {
        put("job" + i, "");
        store.deleteRange(FAMILY, new KeyRange("job".getBytes(UTF_8), ("job" + (i + 1)).getBytes(UTF_8)));
        if (i % 7 == 0) changes += next(stream).changes().size();
      }
      changes += next(stream).changes().size();
      assertEquals(100, changes);
    }
  }

  @Test
  void anApplicationCanKeepThePositionBesideItsResults() {
    put("a", "1");
    byte[] position;
    try (Feed feed = store.feed("f", FAMILY, KeyRange.ALL)) {
      position = next(feed).position();
    }
    put("b", "1");
    try (Feed feed = store.feed("f", FAMILY, KeyRange.ALL)) {
      feed.seek(position);
      assertEquals("b=1", text(next(feed)));
      assertThrows(InvalidArgumentException.class, () -> feed.seek(new byte[] {1, 2, 3}));
      assertThrows(InvalidArgumentException.class, () -> feed.seek(new byte[0]));
    }
  }

  @Test
  void aFeedKeepsItsNameFamilyAndRange() {
    store.feed("f", FAMILY, KeyRange.prefix("a".getBytes(UTF_8))).close();
    assertThrows(InvalidArgumentException.class, () -> store.feed("f", FAMILY, KeyRange.ALL));
    assertThrows(InvalidArgumentException.class,
        () -> store.feed("f", ColumnFamily.REDIS, KeyRange.prefix("a".getBytes(UTF_8))));
    assertThrows(InvalidArgumentException.class, () -> store.feed("", FAMILY, KeyRange.ALL));
    assertThrows(InvalidArgumentException.class, () -> store.feed("ü".repeat(129), FAMILY, KeyRange.ALL));
    assertThrows(InvalidArgumentException.class, () -> store.feed("lock", ColumnFamily.LOCK, KeyRange.ALL));
    var empty = new KeyRange("a".getBytes(UTF_8), "a".getBytes(UTF_8));
    assertThrows(InvalidArgumentException.class, () -> store.feed("g", FAMILY, empty));
    assertEquals(List.of("f"), store.feeds().stream().map(FeedStatus::name).toList());
    assertTrue(store.dropFeed("f"));
    assertFalse(store.dropFeed("f"));
    assertEquals(List.of(), store.feeds());
  }

  // History

  /** As the Redis front does for the consumer groups of key changes. */
  @Test
  void aPositionThatIsWrittenWithoutATransactionHoldsVersionsAtOnce() {
    long version = store.put("a".getBytes(UTF_8), "1".getBytes(UTF_8));
    byte[] record = FeedRecord.keeping(FAMILY, KeyRange.ALL, version).encode();
    store.write(new WriteBatch().put(ColumnFamily.FEED, "group".getBytes(UTF_8), record));
    put("a", "2");
    world.advance(Duration.ofHours(1));
    put("a", "3");
    world.advance(Duration.ofSeconds(3));
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.ALL, version)) {
      assertEquals("a=2 a=3", text(next(stream)));
    }
  }

  @Test
  void aFeedKeepsOldVersionsUntilItsLimitAndThenEnds() {
    reopen(Map.of("feed_history", "10h"));
    put("a", "1");
    Feed feed = store.feed("f", FAMILY, KeyRange.ALL);
    feed.acknowledge(next(feed));
    feed.close();
    for (int i = 2; i <= 9; i++) {
      put("a", String.valueOf(i));
      world.advance(Duration.ofHours(1));
      if (i % 3 == 0) reopen(Map.of("feed_history", "10h"));
    }
    Feed later = store.feed("f", FAMILY, KeyRange.ALL);
    assertEquals("a=2 a=3 a=4 a=5 a=6 a=7 a=8 a=9", text(next(later)));
    assertFalse(store.feeds().getFirst().ended());
    assertEquals(0, gauge("feed.ended"));
    world.advance(Duration.ofHours(3));
    put("a", "10");
    world.advance(Duration.ofSeconds(3));
    assertTrue(store.feeds().getFirst().ended());
    var ended = assertThrows(FeedEndedException.class, () -> store.feed("f", FAMILY, KeyRange.ALL));
    assertTrue(ended.oldestVersion() > 0 && ended.getMessage().contains("\"f\""), ended.getMessage());
    later.close();
    assertEquals(0, store.feeds().getFirst().held());
    assertEquals(1, gauge("feed.ended"));
    reopen(Map.of());
    assertEquals(1, gauge("feed.ended"));
    assertEquals(0, gauge("feed.lag_millis"));
    assertTrue(store.dropFeed("f"));
    assertEquals(0, gauge("feed.ended"));
    try (Feed anew = store.feed("f", FAMILY, KeyRange.ALL)) {
      assertEquals("a=10", text(next(anew)));
    }
  }

  @Test
  void aFeedSurvivesALongPauseOfTheStoreAndOfItsReader() {
    put("a", "1");
    Feed feed = store.feed("f", FAMILY, KeyRange.ALL);
    feed.acknowledge(next(feed));
    put("a", "2");
    opened.close();
    world.advance(Duration.ofDays(30));
    reopen(Map.of());
    put("a", "3");
    world.advance(Duration.ofMinutes(5));
    try (Feed again = store.feed("f", FAMILY, KeyRange.ALL)) {
      ChangeBatch batch = next(again);
      assertEquals("a=2 a=3", text(batch));
      again.acknowledge(batch);
      // The snapshots of the reader end meanwhile, but not the feed.
      world.advance(Duration.ofHours(30));
      put("a", "4");
      assertEquals("a=4", text(next(again)));
    }
  }

  @Test
  void aFeedEndsWhenTooMuchWasWrittenSinceItsPositionAlsoOverRestarts() {
    Map<String, Object> options = Map.of("feed_history_size", "32MiB");
    reopen(options);
    put("a", "1");
    Feed feed = store.feed("f", FAMILY, KeyRange.ALL);
    feed.acknowledge(next(feed));
    feed.close();
    int written = 0;
    while (!store.feeds().getFirst().ended()) {
      store.put("large".getBytes(UTF_8), new byte[1 << 20]);
      written++;
      world.advance(Duration.ofSeconds(1));
      if (written % 10 == 0) reopen(options);
      assertTrue(written < 50, "the feed holds " + written + " MiB");
    }
    assertTrue(written > 25, "ended after " + written + " MiB");
  }

  @Test
  void aStreamThatIsNotReadKeepsOnlyTheHistoryWithinTheLimit() {
    reopen(Map.of("feed_history_size", "8MiB"));
    var versions = new long[20];
    versions[0] = store.put(new byte[1], new byte[1]);
    try (var stream = store.changes(FAMILY, KeyRange.ALL, versions[0])) {
      for (int i = 1; i < versions.length; i++) versions[i] = store.put(new byte[1], new byte[1 << 20]);
      world.advance(Duration.ofSeconds(2));
      assertThrows(SnapshotTooOldException.class, () -> store.changes(FAMILY, KeyRange.ALL, versions[4]));
      store.changes(FAMILY, KeyRange.ALL, versions[13]).close();
      assertThrows(SnapshotTooOldException.class, stream::next);
    }
  }

  @Test
  void feedsOfARestoredStoreHaveEnded(@TempDir Path directory) {
    Path full = directory.resolve("full");
    Path later = directory.resolve("later");
    try (KvStore real = NoKV.open(directory.resolve("data"))) {
      real.put(new byte[] {1}, new byte[1]);
      Feed feed = real.feed("f", FAMILY, KeyRange.ALL);
      feed.acknowledge(feed.next());
      long next = real.backup(full, 0, bytes -> {});
      real.put(new byte[] {2}, new byte[1]);
      feed.acknowledge(feed.next());
      real.backup(later, next, bytes -> {});
      real.put(new byte[] {3}, new byte[1]);
      feed.acknowledge(feed.next());
    }
    NoKV.restore(directory.resolve("restored"), List.of(full, later));
    try (KvStore restored = NoKV.open(directory.resolve("restored"))) {
      assertEquals(2, restored.count(FAMILY, KeyRange.ALL));
      assertThrows(FeedEndedException.class, () -> restored.feed("f", FAMILY, KeyRange.ALL));
      assertTrue(restored.dropFeed("f"));
      try (Feed feed = restored.feed("f", FAMILY, KeyRange.ALL)) {
        assertEquals(2, feed.next().changes().size());
      }
    }
  }

  /** Ten interruptions of a copy, with writes all over the range meanwhile. */
  @Test
  void aCopyThatIsInterruptedContinuesWhereItWas() {
    int entries = 20_000;
    for (int i = 0; i < entries; i++) store.put(Codec.LONG.encode((long) i), new byte[1_000]);
    int read = 0;
    for (int run = 0; run < 10; run++) {
      try (Feed feed = store.feed("copy", FAMILY, KeyRange.ALL)) {
        for (int i = 0; i < 2; i++) {
          ChangeBatch batch = next(feed);
          read += batch.changes().size();
          feed.acknowledge(batch);
        }
      }
      for (int i = 0; i < entries; i += 1_000) store.put(Codec.LONG.encode((long) i), new byte[1_000]);
      world.advance(Duration.ofMinutes(1));
    }
    try (Feed feed = store.feed("copy", FAMILY, KeyRange.ALL)) {
      ChangeBatch batch;
      do {
        batch = next(feed);
        read += batch.changes().size();
        feed.acknowledge(batch);
      } while (batch.resolved() == 0);
    }
    assertTrue(read >= entries && read < entries * 11 / 10, read + " changes for " + entries + " entries");
  }

  /** The reader follows the memtables while several threads write and the engine flushes. */
  @Test
  @Timeout(value = 60, unit = TimeUnit.SECONDS)
  void aReaderGetsEveryWriteOfSeveralThreadsInOrder(@TempDir Path directory) throws InterruptedException {
    int writers = 3;
    long writes = LongRun.choose(10_000, 30_000);
    try (KvStore real = NoKV.options().directory(directory).set("engine.sync", "none")
        .set("engine.memtable_size", "1MiB").open();
        Feed feed = real.feed("f", FAMILY, KeyRange.ALL, ChangeOption.ONLY_NEW)) {
      var threads = new ArrayList<Thread>();
      for (int writer = 0; writer < writers; writer++) {
        byte[] key = {(byte) writer};
        threads.add(Thread.ofPlatform().start(() -> {
          for (long i = 0; i < writes; i++) real.put(key, Codec.LONG.encode(i));
        }));
      }
      long[] expected = new long[writers];
      long left = writers * writes;
      while (left > 0) {
        ChangeBatch batch = feed.next();
        for (Change change : batch.changes()) {
          assertArrayEquals(Codec.LONG.encode(expected[change.key()[0]]++), change.value());
          left--;
        }
        feed.acknowledge(batch);
      }
      for (Thread thread : threads) thread.join();
    }
  }
}

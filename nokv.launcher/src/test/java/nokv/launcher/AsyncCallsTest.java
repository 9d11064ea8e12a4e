package nokv.launcher;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import nokv.api.BusyException;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.config.HoconTopologyReader;
import nokv.spi.PluginRegistry;
import nokv.spi.txn.Stages;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Goal: futures, callbacks and bursts of writes behave alike embedded and on a cluster. Method: the same calls on an
 * embedded store, and on the client of a store in this process.
 */
@Timeout(120)
final class AsyncCallsTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final Duration LONG = Duration.ofHours(1);
  private static final ChangeBatch NOTHING = new ChangeBatch(List.of(), 0, new byte[0]);
  private static final List<Consumer<CompletableFuture<ChangeBatch>>> WAYS_TO_GIVE_UP = List.of(
      next -> next.cancel(true),
      next -> assertThrows(CompletionException.class, () -> next.orTimeout(1, MILLISECONDS).join()),
      next -> next.completeOnTimeout(NOTHING, 1, MILLISECONDS).join(),
      next -> assertThrows(TimeoutException.class, () -> next.get(1, MILLISECONDS)),
      next -> next.thenApply(ChangeBatch::changes).thenApply(List::size).completeOnTimeout(0, 1, MILLISECONDS).join());

  private static RunningNode node;
  private static KvStore embedded;
  private static KvStore client;

  enum Form {
    EMBEDDED, CLUSTER;

    KvStore store() {
      return this == EMBEDDED ? embedded : client;
    }
  }

  @BeforeAll
  static void open(@TempDir Path directory) throws IOException {
    Path file = Files.writeString(directory.resolve("conf"), """
        workdir = "%s"
        metrics.listen_addr = "127.0.0.1:0"
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%d" }]
        regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 101 }], leader_store_id = 1 }]
        """.formatted(directory.resolve("cluster"), FreePorts.free()));
    node = new RunningNode(new HoconTopologyReader().read(file, Map.of(), PluginRegistry.installed()).withStoreId(1L));
    client = NoKV.fromConfig(file);
    embedded = NoKV.open(directory.resolve("embedded"));
  }

  @AfterAll
  static void close() {
    embedded.close();
    client.close();
    node.close();
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  private static List<String> valuesUpTo(ChangeStream stream, long version) {
    var values = new ArrayList<String>();
    for (long resolved = 0; resolved < version;) {
      ChangeBatch batch = Stages.await(stream.nextAsync(Duration.ZERO));
      for (Change change : batch.changes()) values.add(change.value() instanceof byte[] v ? new String(v, UTF_8) : "-");
      resolved = batch.resolved();
    }
    return values;
  }

  private static void assertNothingIsLost(ChangeStream stream, Supplier<Long> write) throws InterruptedException {
    valuesUpTo(stream, 1);
    for (var giveUp : WAYS_TO_GIVE_UP) {
      // With a pause the abandoned read has found the change; without, the next call takes over its wait.
      for (int pauseMillis : new int[] {0, 50}) {
        giveUp.accept(stream.nextAsync(LONG).toCompletableFuture());
        long version = write.get();
        Thread.sleep(pauseMillis);
        assertEquals(List.of("v"), valuesUpTo(stream, version));
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  void anAbandonedCallLosesNoChange(Form form) throws InterruptedException {
    KvStore store = form.store();
    byte[] key = bytes("abandoned");
    var map = store.map("abandoned", Codec.TEXT, Codec.TEXT);
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.prefix(key), 0)) {
      assertNothingIsLost(stream, () -> store.put(key, bytes("v")));
    }
    try (Feed feed = store.feed("abandoned", FAMILY, KeyRange.prefix(key))) {
      assertNothingIsLost(feed, () -> store.put(key, bytes("v")));
    }
    try (Feed feed = map.feed("of a map")) {
      assertNothingIsLost(feed, () -> {
        map.put("k", "v");
        return store.put(key, bytes("v"));
      });
    }
  }

  @ParameterizedTest
  @EnumSource
  void aBatchThatArrivesAfterATimeoutIsNotRepeated(Form form) {
    KvStore store = form.store();
    byte[] key = bytes("late");
    try (ChangeStream stream = store.changes(FAMILY, KeyRange.prefix(key), 0)) {
      valuesUpTo(stream, 1);
      var next = stream.nextAsync(LONG).toCompletableFuture();
      assertThrows(TimeoutException.class, () -> next.get(1, MILLISECONDS));
      assertThrows(CompletionException.class, () -> next.copy().orTimeout(1, MILLISECONDS).join());
      store.put(key, bytes("first"));
      assertEquals(1, next.join().changes().size());
      assertEquals(List.of("second"), valuesUpTo(stream, store.put(key, bytes("second"))));
    }
  }

  @ParameterizedTest
  @EnumSource
  void aFeedSeeksAfterACancelledCall(Form form) {
    KvStore store = form.store();
    byte[] key = bytes("seek");
    try (Feed feed = store.feed("seek", FAMILY, KeyRange.prefix(key))) {
      byte[] position = Stages.await(feed.nextAsync(Duration.ZERO)).position();
      long version = store.put(key, bytes("v"));
      assertEquals(List.of("v"), valuesUpTo(feed, version));
      feed.nextAsync(LONG).toCompletableFuture().cancel(true);
      feed.seek(position);
      assertEquals(List.of("v"), valuesUpTo(feed, version));
    }
  }

  @ParameterizedTest
  @EnumSource
  void cancelledWritesAndCommitsTakeEffectAsTheyWere(Form form) {
    KvStore store = form.store();
    byte[] value = bytes("v");
    for (int i = 0; i < 20; i++) {
      var batch = new WriteBatch().put(bytes("cancelled"), value);
      store.writeAsync(batch).toCompletableFuture().cancel(true);
      batch.clear();
    }
    Arrays.fill(value, (byte) 0);
    try (Transaction transaction = store.begin()) {
      transaction.put(bytes("commit"), bytes("v"));
      transaction.commitAsync().toCompletableFuture().cancel(true);
    }
    for (String key : List.of("cancelled", "commit"))
      Await.until(key, () -> Arrays.equals(bytes("v"), store.get(bytes(key))));
  }

  @ParameterizedTest
  @EnumSource
  void aCallbackInheritsNoThreadLocal(Form form) {
    var tenant = new InheritableThreadLocal<String>();
    tenant.set("of the caller");
    Thread caller = Thread.currentThread();
    for (int i = 0; i < 20; i++) {
      var written = form.store().writeAsync(new WriteBatch().put(bytes("tenant"), bytes("v")));
      boolean inherited = Stages
          .await(written.thenApply(_ -> !Thread.currentThread().equals(caller) && tenant.get() != null));
      assertFalse(inherited);
    }
  }

  @ParameterizedTest
  @EnumSource
  void aCallbackMayBlock(Form form) {
    KvStore store = form.store();
    byte[] key = bytes("callback");
    KeyRange range = KeyRange.prefix(key);
    try (Snapshot snapshot = store.snapshot();
        Transaction transaction = store.begin();
        ChangeStream stream = store.changes(FAMILY, range, 0)) {
      transaction.put(bytes("of a transaction"), key);
      List<Supplier<CompletionStage<?>>> calls = List.of(() -> store.writeAsync(new WriteBatch().put(key, key)),
          () -> store.getAsync(FAMILY, key), () -> store.multiGetAsync(FAMILY, List.of(key)),
          () -> store.scanAsync(FAMILY, range, Direction.FORWARD, 1),
          () -> store.snapshotAsync().thenAccept(Snapshot::close),
          () -> store.beginAsync(TransactionOptions.READ_WRITE).thenAccept(Transaction::close),
          () -> snapshot.getEntryAsync(FAMILY, key), () -> snapshot.fromReplicas().getAsync(FAMILY, key),
          () -> snapshot.awaitWriteAsync(FAMILY, range), () -> transaction.getAsync(FAMILY, key),
          transaction::commitAsync, stream::nextAsync);
      for (var call : calls) {
        assertArrayEquals(key, Stages.await(call.get().thenApply(_ -> {
          store.put(key, key);
          store.writeAsync(new WriteBatch().put(key, key)).toCompletableFuture().join();
          return store.get(key);
        })));
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  void theWritesOfAKeyKeepTheirOrder(Form form) {
    KvStore store = form.store();
    byte[] key = bytes("hot");
    var writes = IntStream.range(0, 2000).mapToObj(i -> store.writeAsync(i % 500 == 250
        ? new WriteBatch().deleteRange(FAMILY, KeyRange.prefix(key))
        : new WriteBatch().put(key, bytes("" + i)))).toList();
    long last = store.put(key, bytes("last"));
    List<Long> versions = writes.stream().map(Stages::await).toList();
    assertEquals(versions.stream().sorted().toList(), versions);
    assertTrue(last > versions.getLast());
    assertArrayEquals(bytes("last"), store.get(key));
  }

  /** After a pause of more than three seconds, the oracle of an embedded store has to store a new ceiling first. */
  @Tag("slow")
  @Test
  void theFirstWritesAfterAPauseKeepTheirOrder(@TempDir Path directory) throws InterruptedException {
    try (KvStore store = NoKV.open(directory)) {
      store.put(bytes("k"), bytes("v"));
      Thread.sleep(3500);
      var writes = IntStream.range(0, 20_000)
          .mapToObj(i -> store.writeAsync(new WriteBatch().put(bytes("k"), bytes("" + i)))).toList();
      store.transact(transaction -> transaction.put(bytes("k"), bytes("last")));
      long last = 0;
      for (var write : writes) {
        // A refused write has no place in the order.
        long version = Stages.await(write.exceptionally(_ -> 0L));
        assertTrue(version == 0 || version > last);
        last = Math.max(last, version);
      }
      assertTrue(last > 0);
      assertEquals("last", new String(store.get(bytes("k")), UTF_8));
    }
  }

  @ParameterizedTest
  @EnumSource
  void aBurstIsWrittenOrRefused(Form form) {
    KvStore store = form.store();
    var writes = IntStream.range(0, 3000)
        .mapToObj(i -> store.writeAsync(new WriteBatch().put(bytes("burst" + i), bytes("v")))).toList();
    long written = writes.stream().filter(write -> Stages.await(write.handle((_, error) -> {
      if (error != null) assertInstanceOf(BusyException.class, error);
      return error == null;
    }))).count();
    assertEquals(written, store.count(FAMILY, KeyRange.prefix(bytes("burst"))));
  }

  @ParameterizedTest
  @EnumSource
  void aCommitBehindABurstSurvivesTheCloseOfItsTransaction(Form form) {
    KvStore store = form.store();
    CompletionStage<Long> commit;
    try (Transaction transaction = store.begin()) {
      transaction.put(bytes("queued"), bytes("v"));
      for (int i = 0; i < 2000; i++) {
        var _ = store.writeAsync(new WriteBatch().put(bytes("ahead" + i), bytes("v")));
      }
      commit = transaction.commitAsync();
      assertThrows(ClosedException.class, () -> transaction.put(bytes("queued"), bytes("too late")));
    }
    Stages.await(commit);
    assertArrayEquals(bytes("v"), store.get(bytes("queued")));
  }

  @ParameterizedTest
  @EnumSource
  void aBatchWithRangeDeletesHasOneVersion(Form form) {
    KvStore store = form.store();
    KeyRange range = KeyRange.prefix(bytes("r"));
    long before = store.write(new WriteBatch().put(bytes("r"), bytes("old")).put(bytes("r1"), bytes("old"))
        .put(bytes("s"), bytes("old")));
    try (Snapshot earlier = store.snapshot();
        ChangeStream stream = store.changes(FAMILY, range, earlier.timestamp())) {
      long version = store.write(new WriteBatch().put(bytes("r2"), bytes("covered")).deleteRange(FAMILY, range)
          .put(bytes("r"), bytes("new")).deleteRange(FAMILY, KeyRange.prefix(bytes("s"))));
      assertTrue(version > before);
      for (String key : List.of("r", "r1", "s")) assertTrue(store.getAt(FAMILY, bytes(key), version - 1) != null, key);
      for (String key : List.of("r1", "r2", "s")) assertNull(store.getAt(FAMILY, bytes(key), version), key);
      assertArrayEquals(bytes("new"), store.get(bytes("r")));
      assertEquals(List.of("new", "-"), valuesUpTo(stream, version));
    }
  }
}

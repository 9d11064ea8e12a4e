package nokv.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.Collectors;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.runtime.Node;
import nokv.spi.NodeConfig;
import nokv.spi.Oracle;
import nokv.spi.PluginRegistry;
import nokv.spi.Register;
import nokv.spi.Replicator;
import nokv.spi.ReplicatorProvider;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Contract of {@link Replicator} and of its {@link KvStore}: transactions, snapshots, cursors. The replicator gets the
 * engine of the configuration, by default {@code lsm} on the machine's file system, so {@code nokv.engine.lsm},
 * {@code nokv.vlog} and {@code nokv.vfs} must be on the class path.
 */
public abstract class ReplicatorContract extends ProviderContract<ReplicatorProvider> {
  private static final ColumnFamily OTHER = ColumnFamily.of(20, "other");

  private String directory;
  private Node node;
  private Replicator replicator;
  private Oracle oracle;
  private KvStore store;

  /**
   * Returns the configuration of the node. Override it if the replicator needs a topology.
   *
   * @param directory the node's data directory
   * @return by default, an embedded node
   */
  protected NodeConfig config(String directory) {
    return NodeConfig.embedded(directory);
  }

  /**
   * Returns true if the store has change streams and feeds, which are optional.
   *
   * @return by default true
   */
  protected boolean offersFeeds() {
    return true;
  }

  @BeforeEach
  final void openStore(@TempDir Path directory) {
    this.directory = directory.toString().replace('\\', '/');
    open();
  }

  private void open() {
    NodeConfig config = withOptions(config(directory + "/node"));
    node = Node.assemble(config, environment(), PluginRegistry.installed());
    replicator = provider().open(environment(), config.options(provider()), config, node::engine);
    oracle = new ClockOracle(environment().clock(), Stages.await(replicator.newestVersion()));
    store = replicator.store(oracle);
  }

  @AfterEach
  final void closeStore() {
    store.close();
    oracle.close();
    replicator.close();
    node.close();
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  private static String get(Reader reader, String key) {
    byte[] value = reader.get(bytes(key));
    return value == null ? "nothing" : new String(value, UTF_8);
  }

  private static String scan(Reader reader, Direction direction) {
    var found = new ArrayList<String>();
    try (Cursor cursor = reader.scan(ColumnFamily.DEFAULT, KeyRange.ALL, direction)) {
      while (cursor.next()) found.add(text(cursor.entry()));
    }
    return String.join(" ", found);
  }

  private static String text(Entry entry) {
    return new String(entry.key(), UTF_8) + "=" + new String(entry.value(), UTF_8);
  }

  private void put(String key, String value) {
    store.put(bytes(key), bytes(value));
  }

  @Test
  void anAcknowledgedBatchIsVisibleAsAWhole() {
    put("old", "0");
    long version = store.write(new WriteBatch().put(bytes("a"), bytes("1")).put(bytes("b"), bytes("2"))
        .delete(bytes("old")).put(OTHER, bytes("a"), bytes("3")));
    assertEquals("a=1 b=2", scan(store, Direction.FORWARD));
    assertEquals("b=2 a=1", scan(store, Direction.REVERSE));
    assertArrayEquals(bytes("3"), store.get(OTHER, bytes("a")), "each family has its own keys");
    Entry entry = store.getEntry(ColumnFamily.DEFAULT, bytes("b"));
    assertNotNull(entry);
    assertEquals(version, entry.version(), "the version of the batch");
    assertTrue(Stages.await(replicator.newestVersion()) >= version, "newestVersion is an upper bound");
    store.deleteRange(ColumnFamily.DEFAULT, new KeyRange(bytes("a"), bytes("b")));
    assertEquals("b=2", scan(store, Direction.FORWARD));
  }

  @Test
  void methodsThatDoNotBlockReturnTheSameAsTheOthers() {
    Stages.await(store.writeAsync(new WriteBatch().put(bytes("a"), bytes("1")).put(bytes("b"), bytes("2"))));
    assertArrayEquals(bytes("1"), Stages.await(store.getAsync(ColumnFamily.DEFAULT, bytes("a"))));
    assertNull(Stages.await(store.getEntryAsync(ColumnFamily.DEFAULT, bytes("none"))));
    List<byte[]> several = Stages.await(store.multiGetAsync(ColumnFamily.DEFAULT, List.of(bytes("none"), bytes("b"))));
    assertNull(several.get(0));
    assertArrayEquals(bytes("2"), several.get(1));
    var first = Stages.await(store.scanAsync(ColumnFamily.DEFAULT, KeyRange.ALL, Direction.REVERSE, 1));
    assertEquals(List.of("b=2"), first.stream().map(ReplicatorContract::text).toList());
  }

  @Test
  void aSnapshotShowsTheStateOfItsTimestamp() {
    put("a", "1");
    put("b", "1");
    try (var snapshot = store.snapshot()) {
      put("a", "2");
      store.delete(bytes("b"));
      put("c", "2");
      assertEquals("1", get(snapshot, "a"));
      assertEquals("a=1 b=1", scan(snapshot, Direction.FORWARD));
      assertEquals("a=1 b=1", scan(snapshot.fromReplicas(), Direction.FORWARD));
      Entry old = store.getAt(ColumnFamily.DEFAULT, bytes("a"), snapshot.timestamp());
      assertNotNull(old, "getAt finds the version of an open snapshot");
      assertArrayEquals(bytes("1"), old.value());
    }
    assertEquals("a=2 c=2", scan(store, Direction.FORWARD));
  }

  @Test
  void aTransactionReadsTheStateAtItsStartAndItsOwnWrites() {
    put("a", "1");
    try (Transaction transaction = store.begin()) {
      put("b", "later");
      transaction.put(bytes("c"), bytes("mine"));
      transaction.delete(bytes("a"));
      assertEquals("c=mine", scan(transaction, Direction.FORWARD));
      assertEquals("nothing", get(transaction, "b"));
      assertEquals("nothing", get(store, "c"), "uncommitted writes are invisible to others");
      long version = transaction.commit();
      assertTrue(version > transaction.startTimestamp(), "the commit version is above the start");
    }
    assertEquals("b=later c=mine", scan(store, Direction.FORWARD));
    try (Transaction rolledBack = store.begin()) {
      rolledBack.put(bytes("d"), bytes("1"));
    }
    assertEquals("nothing", get(store, "d"), "closing a transaction without a commit rolls it back");
  }

  /** Both read the key, because otherwise the first may be committed at a version below the start of the second. */
  @Test
  void theSecondOfTwoTransactionsThatChangeAKeyConflictsAndWritesNothing() {
    try (Transaction first = store.begin(); Transaction second = store.begin()) {
      assertEquals(get(first, "a"), get(second, "a"));
      first.put(bytes("a"), bytes("first"));
      second.put(bytes("a"), bytes("second"));
      second.put(bytes("b"), bytes("second"));
      first.commit();
      assertThrows(ConflictException.class, second::commit);
    }
    assertEquals("a=first", scan(store, Direction.FORWARD));
  }

  /** Write skew: each transaction reads what the other one writes. */
  @Test
  void aSerializableTransactionConflictsWithWritesOfWhatItHasRead() {
    try (Transaction first = store.begin(TransactionOptions.SERIALIZABLE);
        Transaction second = store.begin(TransactionOptions.SERIALIZABLE)) {
      assertEquals("nothing", get(first, "b"));
      assertEquals("nothing", get(second, "a"));
      first.put(bytes("a"), bytes("1"));
      second.put(bytes("b"), bytes("1"));
      first.commit();
      assertThrows(ConflictException.class, second::commit);
    }
  }

  @Test
  void aReadOfOneKeyDoesNotConflictWithWritesOfItsNeighbours() {
    put("c", "1");
    List<Function<Reader, @Nullable Object>> reads = List.of(reader -> reader.get(ColumnFamily.DEFAULT, bytes("b")),
        reader -> reader.getEntry(ColumnFamily.DEFAULT, bytes("b")),
        reader -> reader.contains(ColumnFamily.DEFAULT, bytes("b")) ? true : null);
    for (Function<Reader, @Nullable Object> read : reads) {
      try (Transaction transaction = store.begin(TransactionOptions.SERIALIZABLE)) {
        assertNull(read.apply(transaction));
        transaction.put(bytes("result"), bytes("1"));
        for (String neighbour : List.of("a", "b\0", "c", "d")) put(neighbour, "2");
        transaction.commit();
      }
      try (Transaction transaction = store.begin(TransactionOptions.SERIALIZABLE)) {
        assertNull(read.apply(transaction));
        transaction.put(bytes("result"), bytes("1"));
        put("b", "2");
        assertThrows(ConflictException.class, transaction::commit);
      }
      store.delete(bytes("b"));
    }
  }

  @Test
  void concurrentIncrementsAreNeverLost() throws Exception {
    try (var threads = Executors.newFixedThreadPool(4)) {
      var running = new ArrayList<Future<?>>();
      for (int i = 0; i < 4; i++) running.add(threads.submit(() -> {
        for (int n = 0; n < 10; n++) store.increment(OTHER, bytes("counter"), 1);
      }));
      for (Future<?> one : running) one.get();
    }
    assertEquals(40, store.increment(OTHER, bytes("counter"), 0));
  }

  @Test
  void aCursorStaysInItsRangeAndFailsAfterClose() {
    for (String key : List.of("a", "b", "c", "d")) put(key, "1");
    Cursor cursor = store.scan(ColumnFamily.DEFAULT, new KeyRange(bytes("b"), bytes("d")), Direction.FORWARD);
    assertThrows(IllegalStateException.class, cursor::key, "before the first entry");
    cursor.seek(bytes("a"));
    assertTrue(cursor.next());
    assertArrayEquals(bytes("b"), cursor.key());
    cursor.seek(bytes("c"));
    assertTrue(cursor.next());
    assertFalse(cursor.next(), "d is not in the range");
    cursor.close();
    cursor.close();
    assertThrows(ClosedException.class, cursor::next);
  }

  @Test
  void anEntryExpiresWhenTheStoresTimeReachesItsEnd() {
    store.put(ColumnFamily.DEFAULT, bytes("a"), bytes("1"), Duration.ofMinutes(10));
    assertEquals("1", get(store, "a"));
    stepWallClock(Duration.ofMinutes(11));
    try (var snapshot = store.snapshot()) {
      assertEquals("nothing", get(snapshot, "a"));
    }
  }

  /** Returns the next changes up to a version, as text. */
  private static String changes(ChangeStream stream, long version) {
    var found = new ArrayList<Change>();
    ChangeBatch batch;
    do {
      batch = stream.next();
      found.addAll(batch.changes());
    } while (batch.resolved() < version);
    var transactions = found.stream().map(Change::transaction).distinct().toList();
    return found.stream().map(change -> new String(change.key(), UTF_8) + ":" + text(change.previous()) + ">"
        + text(change.value()) + "#" + transactions.indexOf(change.transaction())).collect(Collectors.joining(" "));
  }

  private static String text(byte @Nullable [] value) {
    return value == null ? "" : new String(value, UTF_8);
  }

  @Test
  void aStreamHasEveryVersionWithItsPreviousValueAndItsTransaction() {
    assumeTrue(offersFeeds(), "offersFeeds returns false");
    put("a", "1");
    long begin;
    try (Snapshot snapshot = store.snapshot()) {
      begin = snapshot.timestamp();
    }
    store.write(new WriteBatch().put(bytes("a"), bytes("2")).put(bytes("b"), bytes("1")));
    store.transact(transaction -> {
      transaction.put(bytes("a"), bytes("3"));
      transaction.delete(bytes("b"));
    });
    long last = store.put(bytes("a"), bytes("4"));
    try (ChangeStream stream = store.changes(ColumnFamily.DEFAULT, KeyRange.ALL, begin, ChangeOption.PREVIOUS_VALUES)) {
      assertEquals("a:1>2#0 b:>1#0 a:2>3#1 b:1>#1 a:3>4#2", changes(stream, last));
      last = store.put(bytes("c"), bytes("5"));
      assertEquals("c:>5#0", changes(stream, last));
    }
    try (ChangeStream stream = store.changes(ColumnFamily.DEFAULT, KeyRange.ALL, 0)) {
      assertEquals("a:>4#0 c:>5#1", changes(stream, last), "the stored entries come first");
    }
  }

  @Test
  void aFeedContinuesAfterTheAcknowledgedBatchEvenIfItWasEmpty() {
    assumeTrue(offersFeeds(), "offersFeeds returns false");
    try (Feed feed = store.feed("copy", OTHER, KeyRange.ALL)) {
      ChangeBatch stored = feed.next();
      assertEquals(List.of(), stored.changes());
      feed.acknowledge(stored);
      store.put(OTHER, bytes("a"), bytes("1"));
      long last = store.put(OTHER, bytes("a"), bytes("2"));
      assertEquals("a:>1#0 a:>2#1", changes(feed, last));
    }
    try (Feed feed = store.feed("copy", OTHER, KeyRange.ALL)) {
      ChangeBatch first = feed.next();
      assertEquals(2, first.changes().size(), "changes that were not acknowledged come again");
      store.put(OTHER, bytes("a"), bytes("3"));
      ChangeBatch second = feed.next();
      feed.acknowledge(first);
      feed.acknowledge(second);
      assertTrue(store.feeds().getFirst().acknowledged() >= second.resolved(), "each acknowledgement is stored");
    }
    assertTrue(store.dropFeed("copy"));
    assertEquals(List.of(), store.feeds());
  }

  @Test
  void theSizeOfARangeIncludesWhatWasJustWritten() {
    store.load(OTHER, List.of(Map.entry(bytes("a"), new byte[1000]), Map.entry(bytes("b"), new byte[3000])));
    long all = store.approximateBytes(OTHER, KeyRange.ALL);
    long first = store.approximateBytes(OTHER, KeyRange.ALL.before(bytes("b")));
    assertTrue(0 < first && first < all, first + " of " + all + " bytes");
  }

  @Test
  void aKeyAboveTheLimitIsAnInvalidArgument() {
    var key = new byte[KvStore.MAX_KEY_BYTES + 1];
    assertThrows(InvalidArgumentException.class, () -> store.put(key, bytes("1")));
  }

  @Test
  void writesAndRegistersSurviveARestart() {
    Register register = replicator.register("test");
    assertEquals(0, Stages.await(register.read()), "the initial value");
    assertTrue(Stages.await(register.compareAndSet(0, 5)));
    assertFalse(Stages.await(register.compareAndSet(0, 6)), "the value is not the expected one");
    put("a", "1");
    closeStore();
    open();
    assertEquals(5, Stages.await(replicator.register("test").read()));
    assertEquals("a=1", scan(store, Direction.FORWARD));
  }

  @Test
  void allMethodsFailWithClosedExceptionAfterClose() {
    store.close();
    assertThrows(ClosedException.class, () -> get(store, "a"));
    assertThrows(ClosedException.class, () -> put("a", "1"));
    assertThrows(ClosedException.class, () -> store.begin());
  }

  @Test
  void aCursorHasTheValuesOfItsSnapshotAfterItHasPassedManyKeys() {
    var batch = new WriteBatch();
    for (int i = 1000; i < 1400; i++) batch.put(bytes("k" + i), bytes("k" + i));
    for (Direction direction : Direction.values()) {
      store.write(batch);
      try (Cursor cursor = store.scan(ColumnFamily.DEFAULT, KeyRange.ALL, direction)) {
        store.write(new WriteBatch().put(bytes("k1200"), bytes("later")));
        int passed = 0;
        while (cursor.next()) {
          if (++passed > 150) assertEquals(new String(cursor.key(), UTF_8), new String(cursor.value(), UTF_8));
        }
        assertEquals(400, passed);
      }
    }
  }
}

package nokv.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ConflictException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.LockedException;
import nokv.api.ReadOnlyException;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.EngineLog;
import nokv.spi.Kind;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.StorageEngine;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Contract of {@link StorageEngine}. The engine gets the value store {@code vlog}, so {@code nokv.vlog} must be on the
 * class path. Choose options with which an acknowledged write survives a power loss.
 */
public abstract class StorageEngineContract extends OnDiskContract<StorageEngineProvider> {
  private static final int FAMILY = 20;
  /** Larger than the value store's default threshold. */
  private static final byte[] LARGE = bytes(5_000, 1);

  private @Nullable ValueStore values;
  private @Nullable StorageEngine open;
  private StorageEngine engine;

  @BeforeEach
  final void openEngine() {
    open(false);
  }

  private void open(boolean readOnly) {
    var provider = PluginRegistry.installed().get(ValueStoreProvider.class, "vlog");
    var options = Options.parse("vlog", provider.options(), Map.of());
    ValueStore store = provider.open(environment(), options, disk(), DIRECTORY, readOnly);
    values = store;
    engine = provider().open(environment(), parsedOptions(), disk(), store, DIRECTORY, readOnly);
    open = engine;
  }

  @AfterEach
  final void closeEngine() {
    if (open != null) open.close();
    open = null;
    if (values != null) values.close();
    values = null;
  }

  private void reopen() {
    closeEngine();
    open(false);
  }

  private static byte[] key(String text) {
    return text.getBytes(UTF_8);
  }

  private static EngineBatch put(String key, long version, byte[] value) {
    return new EngineBatch().put(FAMILY, key(key), version, 0, 0, value);
  }

  private static EngineBatch put(String key, long version, String value) {
    return put(key, version, key(value));
  }

  private @Nullable String get(String key, long timestamp) {
    byte[] value = engine.get(FAMILY, key(key), timestamp);
    return value == null ? null : new String(value, UTF_8);
  }

  private static String read(EngineCursor cursor) {
    return read(cursor, -1);
  }

  /** Lists the versions above one. */
  private static String read(EngineCursor cursor, long after) {
    var found = new ArrayList<String>();
    try (cursor) {
      while (cursor.next()) {
        if (cursor.version() > after) found.add(new String(cursor.key(), UTF_8) + "@" + cursor.version());
      }
    }
    return String.join(" ", found);
  }

  private String scan(KeyRange range, Direction direction, long timestamp, StorageEngine.@Nullable Pin pin) {
    return read(engine.scan(FAMILY, range, direction, timestamp, pin));
  }

  @Test
  void aReaderSeesTheNewestVersionAtOrBelowItsTimestamp() {
    engine.write(put("a", 10, "1"));
    engine.write(put("a", 20, "2"));
    engine.write(new EngineBatch().delete(FAMILY, key("a"), 30, 0));
    for (int flushed = 0; flushed < 2; flushed++) {
      assertNull(get("a", 9), "before the first version");
      assertEquals("1", get("a", 10));
      assertEquals("1", get("a", 19));
      assertEquals("2", get("a", 29));
      assertNull(get("a", 30), "the key is deleted");
      assertNull(engine.get(FAMILY + 1, key("a"), 20), "another family");
      var found = engine.find(FAMILY, key("a"), 40);
      assertNotNull(found, "find returns deletes too");
      assertEquals(Kind.DELETE, found.kind());
      assertEquals(30, found.version());
      Stages.await(engine.flush());
    }
  }

  @Test
  void anExpiredEntryIsAbsentButFound() {
    engine.write(new EngineBatch().put(FAMILY, key("a"), Timestamp.of(1_000, 0), 0, 2_000, key("1")));
    assertEquals("1", get("a", Timestamp.of(1_999, 0)));
    assertNull(get("a", Timestamp.of(2_000, 0)));
    assertNotNull(engine.find(FAMILY, key("a"), Timestamp.of(2_000, 0)), "find returns expired versions");
  }

  /** Goal: the engine reads like a sorted map. Method: random writes to it and to the reference engine. */
  @Test
  void allReadsAgreeWithTheReferenceEngine() {
    var run = new EngineComparison(System.nanoTime(), FAMILY);
    for (int round = 0; round < 12; round++) {
      run.write(engine, 50);
      if (round % 4 == 1) Stages.await(engine.flush());
      if (round % 4 == 2) Stages.await(engine.compact(KeyRange.ALL));
      if (round % 4 == 3) reopen();
      run.compare(engine);
    }
  }

  @Test
  void aCursorSeeksInBothDirectionsAndNeverLeavesItsRange() {
    for (String key : List.of("a", "b", "c", "d", "e")) engine.write(put(key, 10, LARGE));
    var range = new KeyRange(key("b"), key("e"));
    assertEquals("b@10 c@10 d@10", scan(range, Direction.FORWARD, 10, null));
    assertEquals("d@10 c@10 b@10", scan(range, Direction.REVERSE, 10, null));
    for (Direction direction : Direction.values()) {
      boolean forward = direction == Direction.FORWARD;
      try (var cursor = engine.scan(FAMILY, range, direction, 10, null)) {
        cursor.seek(key("c"));
        assertTrue(cursor.next());
        assertArrayEquals(key("c"), cursor.key());
        assertArrayEquals(LARGE, cursor.value());
        cursor.seek(key(forward ? "a" : "z"));
        assertTrue(cursor.next(), "a key before the range positions the cursor at its start");
        assertArrayEquals(key(forward ? "b" : "d"), cursor.key());
        while (cursor.next()) {}
        cursor.seek(key(forward ? "z" : "a"));
        assertFalse(cursor.next(), "a key beyond the range leaves nothing, also after the end");
      }
    }
    try (var cursor = engine.versions(FAMILY, range, null)) {
      cursor.seek(key("z"));
      assertFalse(cursor.next());
      cursor.seek(key("a"));
      assertTrue(cursor.next());
      assertArrayEquals(key("b"), cursor.key());
    }
  }

  @Test
  void versionsAreListedNewestFirstAndWithDeletes() {
    engine.write(put("a", 10, "1"));
    engine.write(new EngineBatch().delete(FAMILY, key("a"), 20, 0));
    engine.write(put("a", 30, "3").put(FAMILY, key("b"), 30, 0, 0, LARGE));
    assertEquals("a@30 a@20 a@10 b@30", read(engine.versions(FAMILY, KeyRange.ALL, null)));
  }

  @Test
  void versionsAfterAVersionHaveEachLaterOneAlsoOfOldKeys() {
    engine.write(put("a", 10, "1").put(FAMILY, key("b"), 10, 0, 0, LARGE).put(FAMILY, key("c"), 10, 0, 0, LARGE));
    Stages.await(engine.flush());
    engine.write(put("a", 20, "2"));
    Stages.await(engine.flush());
    engine.write(put("d", 30, "3"));
    assertEquals("a@20 d@30", read(engine.versionsAfter(10, FAMILY, KeyRange.ALL, null), 10));
    assertEquals("d@30", read(engine.versionsAfter(20, FAMILY, KeyRange.ALL, null), 20));
    engine.write(new EngineBatch().deleteRange(FAMILY, new KeyRange(key("b"), key("c")), 40));
    Stages.await(engine.flush());
    assertEquals("b@40", read(engine.versionsAfter(30, FAMILY, KeyRange.ALL, null), 30),
        "a range delete of an old key");
  }

  @Test
  void aRangeDeleteLeavesOlderVersionsOfItsBatchToOlderReaders() {
    engine.write(put("a", 10, "1").deleteRange(FAMILY, KeyRange.ALL, 20));
    for (int i = 0; i < 2; i++) {
      assertArrayEquals(key("1"), engine.get(FAMILY, key("a"), 15));
      assertNull(engine.get(FAMILY, key("a"), 20));
      Stages.await(engine.flush());
    }
  }

  @Test
  void aPinShowsTheSameStateThroughWritesFlushesAndCompactions() {
    long sequence = engine.write(put("a", 10, "1").put(FAMILY, key("b"), 10, 0, 0, LARGE));
    try (var pin = engine.pin()) {
      assertTrue(pin.sequence() >= sequence, "the pin includes the acknowledged write");
      engine.write(put("a", 20, "2").delete(FAMILY, key("b"), 20, 0).put(FAMILY, key("c"), 20, 0, 0, LARGE));
      engine.retain(KeyRange.ALL, 30);
      Stages.await(engine.flush());
      Stages.await(engine.compact(KeyRange.ALL));
      assertEquals("a@10 b@10", scan(KeyRange.ALL, Direction.FORWARD, 30, pin));
    }
    assertEquals("a@20 c@20", scan(KeyRange.ALL, Direction.FORWARD, 30, null));
  }

  @Test
  void aCompactionKeepsWhatReadersAtTheRetainedVersionSee() {
    for (int version = 10; version <= 30; version += 10) engine.write(put("a", version, "at " + version));
    Stages.await(engine.compact(KeyRange.ALL));
    assertEquals("at 10", get("a", 10), "before the first call of retain, all versions are kept");
    engine.retain(KeyRange.ALL, 25);
    Stages.await(engine.compact(KeyRange.ALL));
    assertEquals("at 20", get("a", 25));
    assertEquals("at 30", get("a", 30));
  }

  /** Replicators assign versions and detect conflicts in these hooks. */
  @Test
  void hooksOfBatchesRunInTheOrderOfTheirSequenceNumbers() {
    var versions = new AtomicLong(100);
    var visible = new ArrayList<Long>();
    var prepared = new ArrayList<EngineBatch>();
    var writes = new ArrayList<CompletableFuture<Long>>();
    for (int i = 0; i < 200; i++) {
      var batch = new EngineBatch() {
        @Override
        protected void prepare() {
          prepared.add(this);
          setVersion(versions.incrementAndGet());
        }

        @Override
        protected void visible(long sequence) {
          visible.add(sequence);
        }
      };
      batch.put(FAMILY, key("a"), EngineBatch.OF_BATCH, 0, 0, key("" + i));
      writes.add(engine.writeAsync(batch).toCompletableFuture());
    }
    var sequences = new ArrayList<Long>();
    for (var write : writes) sequences.add(Stages.await(write));
    assertEquals(200, prepared.size(), "each batch is prepared once");
    assertEquals(sequences.stream().sorted().toList(), visible, "calls of visible");
    assertEquals("" + (sequences.indexOf(visible.getLast())), get("a", Long.MAX_VALUE),
        "the last batch has the greatest version");
  }

  @Test
  void anExceptionInPrepareRejectsOnlyItsBatch() {
    var conflict = new ConflictException("conflict");
    var rejected = new EngineBatch() {
      @Override
      protected void prepare() {
        throw conflict;
      }
    };
    rejected.put(FAMILY, key("a"), 10, 0, 0, key("1"));
    assertSame(conflict, assertThrows(ConflictException.class, () -> engine.write(rejected)));
    engine.write(put("b", 10, "2"));
    assertEquals("b@10", scan(KeyRange.ALL, Direction.FORWARD, 10, null));
  }

  @Test
  void writesMetadataAndTheGreatestVersionSurviveARestart() {
    writeAll();
    reopen();
    assertAllThere();
  }

  @Test
  void acknowledgedWritesSurviveAPowerLoss() {
    writeAll();
    losePower();
    reopen();
    assertAllThere();
    reopen();
    assertAllThere();
  }

  private void writeAll() {
    engine.write(put("flushed", 10, LARGE));
    Stages.await(engine.flush());
    engine.write(put("large", 20, LARGE));
    Stages.await(engine.writeAsync(put("small", 30, "1")));
    Stages.await(engine.putMetadata("name", key("value")));
    Stages.await(engine.putMetadata("deleted", key("value")));
    Stages.await(engine.putMetadata("deleted", null));
  }

  private void assertAllThere() {
    assertArrayEquals(LARGE, engine.get(FAMILY, key("flushed"), 30), "a flushed value");
    assertArrayEquals(LARGE, engine.get(FAMILY, key("large"), 30), "a value in the value store");
    assertEquals("1", get("small", 30), "a small value");
    assertEquals(30, engine.maxVersion(), "maxVersion");
    assertArrayEquals(key("value"), engine.metadata("name"), "metadata");
    assertNull(engine.metadata("deleted"), "deleted metadata");
  }

  /** A replicator's record is the redo log of what it applies. */
  @Test
  void theReplicatorsRecordsAreReplayedInOrderUntilTheyAreReleased() {
    int type = EngineLog.FIRST_REPLICATOR_TYPE;
    var records = List.of(new EngineLog.Record(type, key("1")), new EngineLog.Record(type + 1, LARGE));
    var positions = new ArrayList<>(Stages.await(engine.log().append(records)));
    engine.write(put("a", 10, "1"));
    positions.addAll(Stages.await(engine.log().append(List.of(new EngineLog.Record(type, key("3"))))));
    assertArrayEquals(LARGE, engine.log().read(positions.get(1)).payload());
    assertEquals(positions.stream().sorted().toList(), positions, "later records have greater positions");
    engine.log().release(positions.get(1));
    reopen();
    var replayed = new ArrayList<EngineLog.Position>();
    engine.log().replay((position, record) -> replayed.add(position));
    assertTrue(replayed.size() >= 2, () -> "only " + replayed + " of " + positions + " were replayed");
    assertEquals(positions.subList(3 - replayed.size(), 3), replayed);
  }

  @Test
  void anAppliedBatchIsVisibleAndDurableWithTheFlush() {
    var flushed = new AtomicLong();
    engine.onFlush(flushed::set);
    long sequence = Stages.await(engine.apply(put("a", 10, LARGE)));
    assertArrayEquals(LARGE, engine.get(FAMILY, key("a"), 10));
    Stages.await(engine.flush());
    assertTrue(engine.flushedSequence() >= sequence, "flushedSequence includes the batch");
    assertTrue(flushed.get() >= sequence, "the listener has received the flushed sequence");
    reopen();
    assertArrayEquals(LARGE, engine.get(FAMILY, key("a"), 10));
  }

  @Test
  void aRangeCanBeIngestedAndErased() {
    engine.write(put("a", 10, "1"));
    var versions = new ArrayList<EngineBatch.Entry>();
    for (String key : List.of("m", "n"))
      for (long version : new long[] {7, 5})
        versions.add(new EngineBatch.Entry(FAMILY, key(key), version, Kind.PUT, 0, 0, LARGE));
    Stages.await(engine.ingest(versions.iterator()));
    reopen();
    assertEquals("a@10 m@7 m@5 n@7 n@5", read(engine.versions(FAMILY, KeyRange.ALL, null)));
    Stages.await(engine.erase(FAMILY, new KeyRange(key("m"), key("n"))));
    reopen();
    assertEquals("a@10 n@7 n@5", read(engine.versions(FAMILY, KeyRange.ALL, null)));
  }

  @Test
  void aDirectoryIsOpenedOnlyOnce() {
    assertThrows(LockedException.class, () -> provider()
        .open(environment(), parsedOptions(), disk(), Objects.requireNonNull(values), DIRECTORY, false)
        .close());
  }

  @Test
  void aReadOnlyEngineChangesNoFileAndRefusesWrites() {
    writeAll();
    closeEngine();
    var before = files();
    open(true);
    assertAllThere();
    assertThrows(ReadOnlyException.class, () -> engine.write(put("a", 40, "1")));
    closeEngine();
    assertEquals(before, files());
  }

  @Test
  void aRealStoreRunsOnIt() {
    new RealStore(environment(), withOptions(NodeConfig.embedded("store"))).on(disk()).with(provider()).run();
  }
}

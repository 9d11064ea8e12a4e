package nokv.engine.lsm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.LongStream;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.engine.lsm.read.AbstractCursor;
import nokv.spi.EngineBatch;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.testkit.LongRun;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Goal: however its values end, a store at rest has about the size of a fresh one with the same data, and then stops
 * working. Method: a single-threaded engine beside a model; time passes without writes, or with a trickle of them.
 */
@Tag("extended")
class SpaceAtRestTest {
  private static final int KEYS = 2000;
  private static final int INLINE = 1000;
  private static final int SEPARATE = 3000;

  enum End { DELETE, RANGE_DELETE, SMALL_OVERWRITE, EXPIRY }

  private record Value(int bytes, long expiry) {}

  private final Map<String, String> options = new HashMap<>(
      Map.of("memtable_size", "256KiB", "wal_segment_size", "1MiB", SingleThreadedNode.THRESHOLD, "2KiB"));
  private final NavigableMap<Integer, Value> model = new TreeMap<>();
  private final Vfs disk = MemVfs.plain();
  private SingleThreadedNode node = new SingleThreadedNode(disk, 1, options);
  private long version = Timestamp.of(1_000_000, 0);
  private long snapshot = Timestamp.MAX;

  @AfterEach
  void close() {
    node.close();
  }

  @ParameterizedTest
  @EnumSource
  void spaceReturnsWithoutWrites(End end) {
    loadAndEnd(end, INLINE);
    rest(30, false);
    assertLikeAFreshStore();
  }

  @ParameterizedTest
  @EnumSource
  void spaceReturnsBesideATrickleOfWrites(End end) {
    for (int bytes : new int[] {INLINE, SEPARATE}) {
      loadAndEnd(end, bytes);
      rest(30, true);
      assertLikeAFreshStore();
    }
  }

  /** The snapshot keeps the old versions in the last level, where no further compaction is due. */
  @ParameterizedTest
  @EnumSource
  void spaceThatASnapshotHeldReturnsAfterARestart(End end) {
    snapshot = version;
    loadAndEnd(end, INLINE);
    compact();
    restart();
    rest(30, false);
    assertTrue(bytes(disk, node) > KEYS * INLINE);
    snapshot = Timestamp.MAX;
    rest(10, false);
    assertLikeAFreshStore();
  }

  /** As the position of a feed does, which then stays where it is. */
  @Test
  void oneSmallStepOfTheWatermarkFreesADeletedRange() {
    load(SEPARATE);
    snapshot = version;
    end(End.RANGE_DELETE, 100, KEYS);
    long deleted = version;
    rest(30, false);
    node.engine.retain(KeyRange.ALL, deleted);
    for (int i = 0; i < 10; i++) node.fireTimers();
    assertLikeAFreshStore();
  }

  @Test
  void oneHiddenLargeValueIsFoundAmongManySmallWrites() {
    options.putAll(Map.of("memtable_size", "64MiB", "wal_segment_size", "16MiB"));
    restart();
    put(12_346, 8 << 20, 0);
    compact();
    for (int i = 0; i < 40_000; i++) put(i, 1, 0);
    rest(30, true);
    assertLikeAFreshStore();
  }

  @Test
  void aTableThatIsOutOfOrderKeepsNoGarbageAlive() {
    loadAndEnd(End.EXPIRY, INLINE);
    node.write(new EngineBatch().delete(0, key(0), 1, 0).delete(0, key(KEYS), 1, 0).setOutOfOrder());
    node.awaitThrottled(node.engine.flush());
    rest(30, false);
    assertLikeAFreshStore();
  }

  /** After a restart, so that no cache of empty ranges helps. */
  @ParameterizedTest
  @EnumSource(names = {"DELETE", "EXPIRY"})
  void aScanSoonPassesNoDeadEntries(End end) {
    loadAndEnd(end, 20);
    rest(30, true);
    restart();
    try (var cursor = node.engine.scan(0, KeyRange.from(key(100)), Direction.FORWARD, version, null)) {
      assertTrue(cursor.next());
      assertTrue(((AbstractCursor) cursor).steps() < 50);
    }
  }

  @Test
  void tablesWithinADeletedRangeAreDroppedUnread() {
    loadAndEnd(End.RANGE_DELETE, INLINE);
    long before = node.count("compaction.bytes_read");
    rest(30, false);
    assertLikeAFreshStore();
    assertTrue(node.count("compaction.bytes_read") - before < KEYS * INLINE / 10);
  }

  @Test
  void littleGarbageCausesNoJob() {
    load(INLINE);
    long before = jobs();
    end(End.RANGE_DELETE, 10, 12);
    end(End.DELETE, 1000, 1003);
    rest(300, true);
    assertEquals(before, jobs());
  }

  static LongStream seeds() {
    return LongStream.rangeClosed(1, LongRun.choose(8, 200));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void aRandomHistoryLeavesTheBytesOfAFreshStore(long seed) {
    var random = new SplittableRandom(seed);
    int[] sizes = {10, 150, INLINE, seed % 2 == 0 ? SEPARATE : INLINE};
    for (int step = 0; step < 40; step++) {
      int from = random.nextInt(KEYS);
      int to = from + 1 + random.nextInt(KEYS / 2);
      switch (random.nextInt(10)) {
        case 0, 1, 2 -> end(End.values()[random.nextInt(End.values().length)], from, to);
        case 3 -> snapshot = snapshot == Timestamp.MAX ? version : Timestamp.MAX;
        case 4 -> restart();
        default -> {
          int bytes = sizes[random.nextInt(sizes.length)];
          long expiry = random.nextInt(3) == 0 ? millis() + random.nextInt(60_000) : 0;
          for (int i = from; i < to; i += 1 + random.nextInt(2)) put(i, bytes, expiry);
        }
      }
      rest(random.nextInt(3), false);
    }
    snapshot = Timestamp.MAX;
    rest(150, random.nextBoolean());
    assertLikeAFreshStore();
    rest(100, false);
    long before = jobs();
    rest(200, false);
    assertEquals(before, jobs(), "jobs of an idle store");
  }

  private static byte[] key(int i) {
    return Integer.toString(1_000_000 + i).getBytes(UTF_8);
  }

  private long millis() {
    return Timestamp.physicalMillis(version);
  }

  private long jobs() {
    return node.count("flush.count") + node.count("compaction.count") + node.count("value_log.collections");
  }

  private void put(int key, int bytes, long expiry) {
    node.write(new EngineBatch().put(0, key(key), ++version, 0, expiry, new byte[bytes]));
    model.put(key, new Value(bytes, expiry));
  }

  private void load(int bytes) {
    for (int i = 0; i < KEYS; i++) put(i, bytes, 0);
    compact();
  }

  /** Ends all values but the first hundred. */
  private void loadAndEnd(End end, int bytes) {
    for (int i = 0; i < KEYS; i++) put(i, bytes, end == End.EXPIRY && i >= 100 ? millis() + 10_000 : 0);
    compact();
    if (end != End.EXPIRY) end(end, 100, KEYS);
  }

  private void end(End end, int from, int to) {
    model.subMap(from, to).clear();
    if (end == End.RANGE_DELETE) {
      node.write(new EngineBatch().deleteRange(0, new KeyRange(key(from), key(to)), ++version));
      return;
    }
    for (int i = from; i < to; i++) {
      if (end == End.DELETE) node.write(new EngineBatch().delete(0, key(i), ++version, 0));
      else put(i, 1, end == End.EXPIRY ? millis() + 1000 : 0);
    }
  }

  private void compact() {
    node.awaitThrottled(node.engine.compact(KeyRange.ALL));
  }

  private void restart() {
    node.close();
    node = new SingleThreadedNode(disk, 1, options);
  }

  private void rest(int seconds, boolean trickle) {
    for (int i = 0; i < seconds; i++) {
      version += Timestamp.of(1000, 0);
      if (trickle) put(i % 2 == 0 ? 0 : 2 * KEYS, 8, 0);
      node.engine.retain(KeyRange.ALL, Math.min(snapshot, version));
      node.fireTimers();
    }
  }

  private void assertLikeAFreshStore() {
    model.values().removeIf(value -> Timestamp.expired(value.expiry, version));
    var found = new TreeMap<Integer, Value>();
    var freshDisk = MemVfs.plain();
    try (var fresh = new SingleThreadedNode(freshDisk, 1, options);
        var cursor = node.engine.scan(0, KeyRange.ALL, Direction.FORWARD, version, null)) {
      while (cursor.next()) {
        found.put(Integer.parseInt(new String(cursor.key(), UTF_8)) - 1_000_000,
            new Value(cursor.value().length, cursor.expiryMillis()));
        fresh.write(new EngineBatch().put(0, cursor.key(), version, 0, cursor.expiryMillis(), cursor.value()));
      }
      assertEquals(model, found);
      fresh.awaitThrottled(fresh.engine.compact(KeyRange.ALL));
      long expected = bytes(freshDisk, fresh);
      long actual = bytes(disk, node);
      assertTrue(actual <= 1.4 * expected + (192 << 10), actual + " bytes; a fresh store has " + expected);
    }
  }

  private static long bytes(Vfs disk, SingleThreadedNode node) {
    long bytes = node.values.segments().stream().mapToLong(ValueStore.Segment::bytes).sum();
    for (String name : disk.list("db/sst")) {
      try (var file = disk.open("db/sst/" + name, Vfs.Mode.READ)) {
        bytes += file.size();
      }
    }
    return bytes;
  }
}

package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.StorageEngine;
import nokv.spi.VfsException;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.testkit.ColdVfs;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads that must not wait, in one thread: a fetch runs only when the test lets it. */
final class MemoryOnlyTest {
  private static final int KEYS = 2000;
  private static final long NOW = 100;

  private final MemVfs files = MemVfs.strict(1);
  private final ColdVfs disk = new ColdVfs(files);
  private final SingleThreadedNode node = new SingleThreadedNode(disk, 1, Map.of("block_cache_size", "4MiB"));
  private final StorageEngine engine = node.engine;

  private static byte[] key(int number) {
    return ("key" + (10_000 + number)).getBytes(StandardCharsets.UTF_8);
  }

  /** Every hundredth is in the value log. */
  private static byte[] value(int number) {
    return Arrays.copyOf(key(number), number % 100 == 0 ? 1000 : 100);
  }

  @BeforeEach
  void fill() {
    var batch = new EngineBatch(KEYS);
    for (int i = 0; i < KEYS; i++) batch.put(0, key(i), 1, 0, 0, value(i));
    node.write(batch);
    node.awaitThrottled(engine.compact(KeyRange.ALL));
  }

  @AfterEach
  void close() {
    node.close();
  }

  /** Repeats a read until it ends, and returns its misses. The read itself must never touch the disk. */
  private int misses(Runnable read) {
    for (int misses = 0; misses < 200; misses++) {
      int before = disk.reads();
      try {
        MemoryOnly.run(read);
        assertEquals(before, disk.reads());
        return misses;
      } catch (RerunException miss) {
        assertEquals(before, disk.reads());
        node.await(miss.fetch());
      }
    }
    throw new AssertionError("the read makes no progress");
  }

  private void get(int number) {
    assertArrayEquals(value(number), engine.get(0, key(number), NOW));
  }

  private RerunException miss(int number) {
    return assertThrows(RerunException.class, () -> MemoryOnly.run(() -> get(number)));
  }

  @Test
  void indexBlockAndValueAreEachReadOnce() {
    int before = disk.reads();
    for (int i = 0; i < 5; i++) miss(100);
    assertEquals(3, misses(() -> get(100)));
    get(100);
    assertEquals(3, disk.reads() - before);
    assertEquals(3, misses(() -> assertArrayEquals(value(1900), engine.find(0, key(1900), NOW).value())));
  }

  @ParameterizedTest
  @ValueSource(strings = {"forward", "reverse", "versions", "pinned"})
  void aRepeatedCursorReachesItsEnd(String kind) {
    assertNotEquals(0, misses(() -> {
      try (StorageEngine.Pin pin = engine.pin(); EngineCursor cursor = open(kind, pin)) {
        for (int i = 0; i < KEYS; i++) {
          assertTrue(cursor.next());
          assertArrayEquals(value(kind.equals("reverse") ? KEYS - 1 - i : i), cursor.value());
        }
      }
    }));
    node.awaitThrottled(engine.erase(0, KeyRange.ALL));
    assertEquals(List.of(), files.list("db/sst"), "tables that a miss has left pinned");
  }

  private EngineCursor open(String kind, StorageEngine.Pin pin) {
    return switch (kind) {
      case "forward" -> engine.scan(0, KeyRange.ALL, Direction.FORWARD, NOW, null);
      case "reverse" -> engine.scan(0, KeyRange.ALL, Direction.REVERSE, NOW, null);
      default -> engine.versions(0, KeyRange.ALL, kind.equals("pinned") ? pin : null);
    };
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 10_000})
  void prefetchLoadsAllTheWayAlsoAfterManyCachedKeys(int cachedKeys) {
    get(1);
    for (int i = 0; i < cachedKeys; i++) engine.prefetch(0, List.of(key(1)));
    List<byte[]> keys = IntStream.range(0, 20).mapToObj(i -> key(100 * i)).toList();
    assertEquals(0, misses(() -> engine.prefetch(0, keys)));
    // The caller may reuse its arrays.
    for (byte[] key : keys) Arrays.fill(key, (byte) 0);
    node.runTasks();
    assertEquals(0, misses(() -> IntStream.range(0, 20).forEach(i -> get(100 * i))));
  }

  @Test
  void aBlockingReadTakesOverAFetchThatHasNotBegun() {
    int before = disk.reads();
    RerunException miss = miss(1);
    get(1);
    node.await(miss.fetch());
    assertEquals(2, disk.reads() - before);
  }

  @Test
  void onlyABlockingReadReportsAFailure() {
    disk.beforeRead(() -> {
      throw new VfsException(VfsException.Cause.IO, "injected", null);
    });
    engine.prefetch(0, List.of(key(1)));
    node.await(miss(1).fetch());
    miss(1);
    assertThrows(VfsException.class, () -> get(1));
    disk.beforeRead(() -> {});
    assertEquals(2, misses(() -> get(1)));
  }

  @Test
  void aValueBeyondTheCacheIsLeftToABlockingRead() {
    var batch = new EngineBatch(1);
    batch.put(0, key(1), 2, 0, 0, new byte[1 << 20]);
    node.write(batch);
    int before = disk.reads();
    assertTrue(miss(1).fetch().toCompletableFuture().isDone());
    assertEquals(before, disk.reads());
    assertEquals(1 << 20, engine.get(0, key(1), NOW).length);
  }

  @Test
  void closingEndsQueuedFetchesWithoutARead() {
    int before = disk.reads();
    RerunException miss = miss(1);
    engine.prefetch(0, List.of(key(1000)));
    engine.close();
    node.await(miss.fetch());
    assertEquals(before, disk.reads());
  }

  @Test
  void aCheckForConflictsReadsNeitherOlderTablesNorValues() {
    assertEquals(0, misses(() -> assertEquals(0, engine.newestVersionAfter(1, 0, key(100)))));
    assertEquals(2, misses(() -> assertEquals(1, engine.newestVersionAfter(0, 0, key(100)))));
  }
}

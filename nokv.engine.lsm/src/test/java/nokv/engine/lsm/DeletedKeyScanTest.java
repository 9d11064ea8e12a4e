package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeSet;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.engine.lsm.read.AbstractCursor;
import nokv.spi.EngineBatch;
import nokv.testkit.LongRun;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Goal: a scan costs what it returns, not what was deleted before it. Method: entries come and go as in queues, sliding
 * windows and session tables. The test counts the steps of each scan, not its time, and compares the results.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
class DeletedKeyScanTest {
  private static final int LIVE = 20;
  private static final int ROUNDS = 6_000;
  private static final int READ = 10;
  /** Average limit, including the cost of finding and recording empty ranges. */
  private static final int STEPS_OF_A_SCAN = 150;

  enum Load { FIFO, LIFO, WINDOW, RANDOM, SESSIONS }

  /** Location of the data when they are read. */
  private enum Place { MEMTABLE, SKIPLIST, FLUSHED, COMPACTED }

  private final SplittableRandom random = new SplittableRandom(5);
  private final TreeSet<String> live = new TreeSet<>();
  private final ArrayDeque<String> byAge = new ArrayDeque<>();
  private SingleThreadedNode node;
  private long now = 1000;
  private long steps;
  private long scans;

  private static String key(long i) {
    return "q%012d".formatted(i);
  }

  private void put(String key, long expiry) {
    node.write(new EngineBatch().put(0, key.getBytes(), Timestamp.of(++now, 0), 0, expiry, new byte[8]));
    live.add(key);
    byAge.add(key);
  }

  private void delete(String key) {
    node.write(new EngineBatch().delete(0, key.getBytes(), Timestamp.of(++now, 0), 0));
    live.remove(key);
  }

  private void round(Load load, int i) {
    switch (load) {
      case FIFO -> {
        put(key(i), 0);
        if (live.size() > LIVE) delete(live.first());
      }
      case LIFO -> {
        put(key(i), 0);
        // From time to time the stack is nearly empty, and fills with earlier keys.
        if (live.size() > LIVE) while (live.size() > LIVE / 2) delete(live.last());
      }
      case WINDOW -> {
        put(key(i * 10L), 0);
        if (i % 50 == 0) while (live.size() > LIVE) delete(live.first());
      }
      case RANDOM -> {
        put(key(random.nextLong(1L << 30)), 0);
        while (live.size() > LIVE) delete(byAge.remove());
      }
      case SESSIONS -> {
        put(key(random.nextLong(1L << 30)), now + LIVE);
        if (byAge.size() >= LIVE) live.remove(byAge.remove());
      }
    }
  }

  private List<String> scan(Direction direction, long at) {
    var found = new ArrayList<String>();
    try (var cursor = node.engine.scan(0, KeyRange.ALL, direction, at, null)) {
      while (found.size() < READ && cursor.next()) found.add(new String(cursor.key()));
      steps += ((AbstractCursor) cursor).steps();
      scans++;
    }
    return found;
  }

  private void check(String what) {
    for (Direction direction : Direction.values()) {
      var expected = (direction == Direction.FORWARD ? live : live.descendingSet()).stream().limit(READ).toList();
      assertEquals(expected, scan(direction, Timestamp.of(now, 0)), what);
    }
  }

  private long average() {
    long average = steps / scans;
    steps = 0;
    scans = 0;
    return average;
  }

  private void run(Load load, Place place, boolean snapshot) {
    String what = load + " " + place + (snapshot ? " with a snapshot" : "");
    boolean inMemory = place == Place.MEMTABLE || place == Place.SKIPLIST;
    String memtable = place == Place.SKIPLIST ? "skiplist" : "art";
    var options = Map.of("memtable_size", inMemory ? "64MiB" : "256KiB", "memtable", memtable);
    var opened = new SingleThreadedNode(MemVfs.plain(), 1, options);
    node = opened;
    try (opened) {
      for (int i = 0; i < ROUNDS; i++) {
        round(load, i);
        if (i % 3 == 0) check(what);
        if (!snapshot && i % 100 == 0) node.engine.retain(KeyRange.ALL, Timestamp.of(now, 0));
        if (!inMemory && i % 50 == 0) node.runTasks();
      }
      long during = average();
      if (place == Place.FLUSHED) node.await(node.engine.flush());
      if (place == Place.COMPACTED) node.await(node.engine.compact(KeyRange.ALL));
      for (int i = 0; i < 10; i++) check(what);
      long after = average();
      assertTrue(during <= STEPS_OF_A_SCAN, what + ": " + during + " steps a scan");
      assertTrue(after <= STEPS_OF_A_SCAN, what + ": " + after + " steps a scan at the end");
    }
  }

  /**
   * A queue with a moving head, read at the present, by slightly older transactions, and by a snapshot from its middle.
   */
  @Test
  void laggingReadersSkipOldEmptyRanges() {
    var opened = new SingleThreadedNode(MemVfs.plain(), 1, Map.of("memtable_size", "64MiB"));
    node = opened;
    try (opened) {
      for (int i = 0; i < ROUNDS; i++) round(Load.FIFO, i);
      long old = Timestamp.of(now, 0);
      var then = live.stream().limit(READ).toList();
      for (int i = ROUNDS; i < 2 * ROUNDS; i++) {
        long before = Timestamp.of(now, 0);
        var expected = live.stream().limit(READ).toList();
        for (int behind = random.nextInt(20); behind > 0; behind--, i++) round(Load.FIFO, i);
        assertEquals(expected, scan(Direction.FORWARD, before));
        assertEquals(then, scan(Direction.FORWARD, old));
        check("FIFO");
      }
      long average = average();
      assertTrue(average <= STEPS_OF_A_SCAN, average + " steps a scan");
    }
  }

  @Test
  void theFirstScanSeeksPastADeletedRangeInTables() {
    var opened = new SingleThreadedNode(MemVfs.plain(), 1, Map.of());
    node = opened;
    try (opened) {
      for (int i = 0; i < 5000; i++) put(key(i), 0);
      node.await(node.engine.compact(KeyRange.ALL));
      var range = new KeyRange(key(10).getBytes(), key(4990).getBytes());
      node.write(new EngineBatch().deleteRange(0, range, Timestamp.of(++now, 0)));
      live.subSet(key(10), key(4990)).clear();
      put(key(700), 0);
      for (Direction direction : Direction.values()) {
        var expected = direction == Direction.FORWARD ? live : live.descendingSet();
        try (var cursor = node.engine.scan(0, KeyRange.ALL, direction, Timestamp.of(now, 0), null)) {
          for (String key : expected) {
            assertTrue(cursor.next());
            assertEquals(key, new String(cursor.key()));
          }
          assertFalse(cursor.next());
          long took = ((AbstractCursor) cursor).steps();
          assertTrue(took <= 4L * live.size(), direction + ": " + took + " steps for " + live.size() + " entries");
        }
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  void aScanCostsWhatItReturns(Load load) {
    for (Place place : Place.values()) {
      for (boolean snapshot : new boolean[] {false, true}) {
        // In every build, each load has one of the combinations.
        if ((3 * load.ordinal() + 2 * place.ordinal() + (snapshot ? 1 : 0)) % LongRun.choose(8, 1) != 0) continue;
        live.clear();
        byAge.clear();
        run(load, place, snapshot);
      }
    }
  }
}

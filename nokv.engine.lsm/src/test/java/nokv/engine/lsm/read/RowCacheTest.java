package nokv.engine.lsm.read;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.engine.lsm.table.BlockCache;
import nokv.spi.EngineBatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a row is never older than the state visible when its reader began, and never newer than the visible state,
 * despite concurrent readers, writers and table changes. Method: readers and one writer whose steps are interleaved at
 * random. Each write of a key has a greater value, or none at an even version. Real threads test for torn rows.
 */
class RowCacheTest {
  private static final int KEYS = 40;
  private static final int READERS = 6;

  /** The value of each key, written and published. */
  private final long[] written = new long[KEYS];
  private final long[] published = new long[KEYS];
  /** The last published version at which a key had no value. */
  private final long[] absent = new long[KEYS];
  private final Queue<Runnable> commits = new ArrayDeque<>();
  private final Queue<Runnable> changes = new ArrayDeque<>();
  private SplittableRandom random = new SplittableRandom();
  private long lastVersion;
  private long lastSequence = 1;
  private long visible = 1;
  private long hits;
  private long absences;
  private RowCache rows = new RowCache(new BlockCache(0), () -> 0, Runnable::run, () -> {});

  /** A read, with its next step. */
  private final class Reader {
    private int step;
    private int key;
    private long seen;
    private long atLeast;
    private long found;

    void step() {
      switch (step) {
        case 0 -> {
          key = random.nextInt(KEYS);
          seen = visible;
          atLeast = published[key];
        }
        case 1 -> {
          Entry row = rows.get(0, key(key), Long.MAX_VALUE, seen);
          if (row != null) {
            hits++;
            boolean none = RowCacheTable.isAbsent(row.value());
            if (none) absences++;
            long version = none ? absent[key] : value(row.value());
            assertTrue(version >= atLeast, "key " + key + " was " + atLeast + " before the read began, which "
                + "found " + version);
            assertTrue(version <= published[key], "key " + key + " is " + published[key] + " and the read "
                + "found " + version);
            assertTrue(none || version == row.version(), "version " + row.version() + " has the value of " + version);
            step = -1;
          }
        }
        case 2 -> found = published[key];
        default -> {
          rows.put(0, key(key), found, 0, isAbsent(found) ? RowCacheTable.ABSENT : bytes(found), seen);
          step = -1;
        }
      }
      step++;
    }
  }

  private static boolean isAbsent(long version) {
    return version % 2 == 0;
  }

  private long next(boolean isAbsent) {
    lastVersion += isAbsent(lastVersion) == isAbsent ? 2 : 1;
    return lastVersion;
  }

  private static byte[] key(int key) {
    return ("key " + key).getBytes();
  }

  private byte[] bytes(long value) {
    return ByteBuffer.allocate(8 + random.nextInt(400)).putLong(0, value).array();
  }

  private static long value(byte[] row) {
    return ByteBuffer.wrap(row).getLong();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7,
      8})
  void rowsAreNeverOlderThanTheReadersSnapshot(int seed) {
    random = new SplittableRandom(seed);
    rows = new RowCache(new BlockCache(1 << 20), () -> 16 << 10 << seed % 3, Runnable::run, () -> commit(0));
    var readers = new ArrayList<Reader>();
    for (int i = 0; i < READERS; i++) readers.add(new Reader());
    for (int step = 0; step < 200_000; step++) {
      int dice = random.nextInt(1000);
      if (dice < 900) readers.get(random.nextInt(READERS)).step();
      else if (dice < 990) next(commits, () -> commit(random.nextInt(1, 4)));
      else next(changes, this::change);
    }
    assertTrue(hits > 5_000, hits + " hits");
    assertTrue(absences > 500, absences + " of keys without a value");
  }

  private static void next(Queue<Runnable> steps, Runnable more) {
    if (steps.isEmpty()) more.run();
    else steps.remove().run();
  }

  private void commit(int entries) {
    commits.add(() -> rows.onWrite(batch(entries), null, ++lastSequence));
    commits.add(() -> {
      for (int key = 0; key < KEYS; key++) publish(key);
      visible = lastSequence;
    });
  }

  private void publish(int key) {
    published[key] = written[key];
    if (isAbsent(written[key])) absent[key] = written[key];
  }

  /** A write that is in the memtable. */
  private EngineBatch batch(int entries) {
    var batch = new EngineBatch();
    if (random.nextInt(20) == 0) batch.setOutOfOrder();
    for (int i = 0; i < entries; i++) {
      int key = random.nextInt(KEYS);
      boolean delete = random.nextInt(4) == 0;
      written[key] = next(delete);
      if (delete) batch.delete(0, key(key), lastVersion, 0);
      else batch.put(0, key(key), lastVersion, 0, 0, bytes(lastVersion));
      if (random.nextInt(100) > 0) continue;
      for (int each = 0; each < KEYS; each++) written[each] = next(true);
      batch.deleteRange(0, KeyRange.ALL, lastVersion);
    }
    return batch;
  }

  /** Ingested tables arrive. */
  private void change() {
    changes.add(rows::beginChange);
    changes.add(() -> {
      for (int key = 0; key < KEYS; key += 2) {
        written[key] = next(random.nextBoolean());
        publish(key);
      }
    });
    changes.add(rows::endChange);
  }

  @Test
  void theRecordsOfFeedsAndStandbysDoNotStartTheCache() {
    var allocations = new ArrayList<Runnable>();
    rows = new RowCache(new BlockCache(4 << 20), () -> 1 << 20, allocations::add, () -> {});
    rows.put(ColumnFamily.FEED.id(), key(1), 1, 0, bytes(1), visible);
    rows.put(ColumnFamily.STANDBY.id(), key(1), 1, 0, RowCacheTable.ABSENT, visible);
    assertEquals(0, allocations.size());
    rows.put(ColumnFamily.DEFAULT.id(), key(1), 1, 0, bytes(1), visible);
    assertEquals(1, allocations.size());
  }

  @Test
  void concurrentReadersNeverSeeATornRow() throws Exception {
    var shared = new RowCache(new BlockCache(1 << 20), () -> 64 << 10, Runnable::run, () -> {});
    shared.put(0, key(0), 1, 0, new byte[1], 1);
    shared.onWrite(new EngineBatch(), null, 1);
    var visible = new AtomicLong(1);
    try (var threads = Executors.newFixedThreadPool(4)) {
      var done = new ArrayList<Future<Long>>();
      for (int t = 0; t < 4; t++) {
        int thread = t;
        var own = new SplittableRandom(t);
        done.add(threads.submit(() -> {
          long found = 0;
          for (int i = 0; i < 300_000; i++) {
            int key = own.nextInt(400);
            long seen = visible.get();
            Entry row = shared.get(0, key(key), Long.MAX_VALUE, Long.MAX_VALUE - 1);
            byte[] value = new byte[1 + own.nextInt(300)];
            Arrays.fill(value, (byte) key);
            if (thread == 0) {
              shared.onWrite(new EngineBatch().put(0, key(key), 1, 0, 0, value), null, seen + 1);
              visible.set(seen + 1);
            } else if (row == null) {
              shared.put(0, key(key), 1, 0, value, seen);
            } else {
              found++;
              for (byte b : row.value()) assertEquals((byte) key, b);
            }
          }
          return found;
        }));
      }
      for (Future<Long> each : done) each.get();
      for (Future<Long> each : done.subList(1, 4)) assertTrue(each.get() > 10_000, "rows are found");
    }
  }
}

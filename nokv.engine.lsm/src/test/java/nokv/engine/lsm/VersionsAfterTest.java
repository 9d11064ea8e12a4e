package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeSet;
import nokv.api.KeyRange;
import nokv.engine.lsm.read.AbstractCursor;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: the versions above a given one are complete, and cost what has changed, whatever range deletes there are. */
final class VersionsAfterTest {
  private static final int IDLE_KEYS = 10_000;
  private static final int LAST_FAMILY = 255;
  private static final byte[] VALUE = {1};

  private record Seen(int key, long version, Kind kind) {
    Seen(byte[] key, long version, Kind kind) {
      this(ByteBuffer.wrap(key).getInt(), version, kind);
    }
  }

  private static byte[] key(int number) {
    return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
  }

  private static KeyRange keys(int from, int to) {
    return new KeyRange(key(from), key(to));
  }

  private static List<Seen> read(EngineCursor cursor) {
    var seen = new ArrayList<Seen>();
    while (cursor.next()) seen.add(new Seen(cursor.key(), cursor.version(), cursor.kind()));
    return seen;
  }

  private static SingleThreadedNode withIdleKeys(int family) {
    var node = new SingleThreadedNode(MemVfs.plain(), 1, Map.of("memtable_size", "2MiB"));
    var idle = new EngineBatch();
    for (int i = 0; i < IDLE_KEYS; i++) idle.put(family, key(i), 1, 0, 0, VALUE);
    node.write(idle);
    node.await(node.engine.compact(KeyRange.ALL));
    return node;
  }

  private static void assertCost(SingleThreadedNode node, int family, long after, int changes) {
    try (EngineCursor cursor = node.engine.versionsAfter(after, family, KeyRange.ALL, null)) {
      assertEquals(changes, read(cursor).size());
      long steps = ((AbstractCursor) cursor).steps();
      assertTrue(steps < 2L * changes + 20, steps + " steps for " + changes + " changes");
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, LAST_FAMILY})
  void aRangeDeleteCostsOnlyTheKeysThatItCovers(int family) {
    try (var node = withIdleKeys(family)) {
      node.write(new EngineBatch().deleteRange(7, KeyRange.ALL, 2));
      assertCost(node, family, 1, 0);
      node.write(new EngineBatch().deleteRange(family, keys(3000, 3010), 3).deleteRange(family, keys(6000, 6020), 3));
      assertCost(node, family, 1, 30);
      node.write(new EngineBatch().put(family, key(9000), 4, 0, 0, VALUE));
      assertCost(node, family, 1, 31);
      node.awaitThrottled(node.engine.flush());
      assertCost(node, family, 1, 31);
    }
  }

  @Test
  void aRangeThatIsDeletedAgainDoesNotCostItsEarlierKeys() {
    try (var node = withIdleKeys(0)) {
      node.write(new EngineBatch().deleteRange(0, KeyRange.ALL, 2));
      node.write(new EngineBatch().put(0, key(5000), 3, 0, 0, VALUE));
      node.write(new EngineBatch().deleteRange(0, KeyRange.ALL, 4));
      assertCost(node, 0, 3, 1);
    }
  }

  /** Otherwise each step of a feed on a node reads the whole memtable. */
  @Test
  void aRangeDeleteKeepsTheLatestVersionsAvailableInTheirOrder() {
    try (var node = withIdleKeys(0)) {
      node.write(new EngineBatch().put(0, key(9), 2, 0, 0, VALUE));
      node.write(new EngineBatch().deleteRange(7, KeyRange.ALL, 3).deleteRange(0, keys(4, 6), 3)
          .put(0, key(1), 3, 0, 0, VALUE).put(0, key(5), 3, 0, 0, VALUE));
      var seen = new ArrayList<Seen>();
      assertTrue(node.engine.visitRecent(1, 0, KeyRange.ALL,
          entry -> seen.add(new Seen(entry.key(), entry.version(), entry.kind()))));
      assertEquals(List.of(new Seen(9, 2, Kind.PUT), new Seen(1, 3, Kind.PUT), new Seen(4, 3, Kind.DELETE),
          new Seen(5, 3, Kind.PUT)), seen);
    }
  }

  /** Method: random writes, range deletes, flushes and compactions; the cursor over all versions is the model. */
  @ParameterizedTest
  @Seeds({1, 2, 3})
  void theLaterVersionsAreThoseOfTheWholeHistory(long seed) {
    var random = new SplittableRandom(seed);
    try (var node = new SingleThreadedNode(MemVfs.plain(), seed, Map.of())) {
      for (int version = 1; version <= LongRun.choose(150, 300); version++) {
        node.write(randomBatch(random, version));
        if (random.nextInt(15) == 0) node.awaitThrottled(node.engine.flush());
        if (random.nextInt(60) == 0) node.await(node.engine.compact(keys(random.nextInt(100), 200)));
        int from = random.nextInt(100);
        compare(node, random.nextBoolean() ? 0 : LAST_FAMILY,
            random.nextBoolean() ? KeyRange.ALL : keys(from, from + random.nextInt(1, 100)),
            Math.max(0, version - random.nextInt(random.nextBoolean() ? 8 : 100)), random.nextInt(200));
      }
    }
  }

  private static EngineBatch randomBatch(SplittableRandom random, long version) {
    var batch = new EngineBatch();
    int family = random.nextBoolean() ? 0 : LAST_FAMILY;
    while (random.nextInt(4) == 0) {
      int from = random.nextInt(200);
      batch.deleteRange(family,
          random.nextInt(20) == 0 ? KeyRange.from(key(from)) : keys(from, from + random.nextInt(1, 20)), version);
    }
    for (int key : new TreeSet<>(random.ints(random.nextInt(1, 10), 0, 200).boxed().toList())) {
      if (random.nextInt(4) == 0) batch.delete(family, key(key), version, 0);
      else batch.put(family, key(key), version, 0, 0, new byte[100]);
    }
    return batch;
  }

  private static void compare(SingleThreadedNode node, int family, KeyRange range, long after, int sought) {
    List<Seen> expected;
    try (EngineCursor all = node.engine.versions(family, range, null);
        EngineCursor later = node.engine.versionsAfter(after, family, range, null)) {
      expected = read(all).stream().filter(each -> each.version > after).toList();
      assertEquals(expected, read(later));
      later.seek(key(sought));
      assertEquals(expected.stream().filter(each -> each.key >= sought).toList(), read(later));
    }
    var recent = new ArrayList<Seen>();
    if (node.engine.visitRecent(after, family, range,
        entry -> recent.add(new Seen(entry.key(), entry.version(), entry.kind())))) {
      assertEquals(expected.stream().sorted(Comparator.comparingLong(Seen::version)).toList(), recent);
    }
  }
}

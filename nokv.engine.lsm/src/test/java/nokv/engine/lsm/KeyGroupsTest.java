package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.IntPredicate;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.txn.KeyGroups;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: the items of a group are found and counted without reading the others, and none is ever missed. */
@Tag("extended")
final class KeyGroupsTest {
  private static final int FAMILY = KeyGroups.FAMILY;
  private static final long NOW = Timestamp.of(1000, 0);
  private static final byte[] VALUE = {1, 1};

  private final MemVfs disk = MemVfs.strict(1);
  private SingleThreadedNode node = open();
  private long version;

  private SingleThreadedNode open() {
    return new SingleThreadedNode(disk, 1, Map.of("memtable_size", "8MiB", "table_size", "256KiB"));
  }

  @AfterEach
  void close() {
    node.close();
  }

  /** @param rest the kind, and an element */
  private static byte[] key(int number, int group, String rest) {
    return ("k" + (1_000_000 + number) + "\0\1" + (char) group + rest).getBytes(StandardCharsets.ISO_8859_1);
  }

  /** @param expiryMillis negative = delete the keys */
  private void write(int group, int count, IntPredicate which, long expiryMillis) {
    var batch = new EngineBatch(count);
    version++;
    for (int i = 0; i < count; i++) {
      if (!which.test(i)) continue;
      if (expiryMillis < 0) batch.delete(FAMILY, key(i, group, "\0"), version, 0);
      else batch.put(FAMILY, key(i, group, "\0"), version, 0, expiryMillis, VALUE);
    }
    node.write(batch);
  }

  /** @param groups 0 = not narrowed */
  private List<String> scan(int groups, KeyRange range, Direction direction, long at) {
    var found = new ArrayList<String>();
    try (EngineCursor all = node.engine.scan(FAMILY, range, direction, at, null)) {
      EngineCursor cursor = groups == 0 ? all : all.narrow(groups);
      while (cursor.next()) {
        found.add(new String(cursor.key(), StandardCharsets.ISO_8859_1) + (cursor.expiryMillis() == 0 ? "" : "!"));
      }
    }
    return found;
  }

  private double estimate(int group) {
    return node.engine.sampleKeys(NOW).stream().filter(each -> each.key()[10] == group)
        .mapToDouble(KeyGroups.Sample::weight).sum();
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void aNarrowedScanReturnsEveryRecordOfItsGroups(long seed) {
    var random = new Random(seed);
    for (int round = 0; round < 12; round++) {
      var batch = new EngineBatch(0);
      for (int i = random.nextInt(2500); i >= 0; i--) {
        int group = random.nextInt(200) == 0 ? 15 : random.nextInt(4) == 0 ? 1 : 0;
        byte[] key = key(random.nextInt(group == 1 ? 900 : 6000), group, random.nextInt(5) == 0 ? "\2e" + i : "\0");
        if (random.nextInt(6) == 0) batch.delete(FAMILY, key, ++version, 0);
        else batch.put(FAMILY, key, ++version, 0, random.nextInt(round % 3 == 0 ? 2 : 300) == 0 ? 5000 : 0, VALUE);
      }
      node.write(batch);
      if (random.nextBoolean()) node.await(node.engine.flush());
      if (round == 6) node.await(node.engine.compact(KeyRange.ALL));
      long at = random.nextBoolean() ? NOW : random.nextLong(version) + 1;
      KeyRange range = random.nextBoolean()
          ? KeyRange.ALL
          : new KeyRange(key(random.nextInt(500), 0, ""), key(random.nextInt(500, 6000), 1, "\1"));
      for (Direction direction : Direction.values()) {
        List<String> all = scan(0, range, direction, at);
        for (int groups : new int[] {1 << 1, 1 << 15, 1 << 7, 1 | 1 << 15, KeyGroups.EXPIRING}) {
          assertEquals(only(groups, all), only(groups, scan(groups, range, direction, at)),
              "seed " + seed + ", round " + round + ", groups " + groups + ", " + direction);
        }
      }
    }
  }

  private static List<String> only(int groups, List<String> keys) {
    return keys.stream()
        .filter(key -> groups == KeyGroups.EXPIRING ? key.endsWith("!") : (groups & 1 << key.charAt(10)) != 0).toList();
  }

  @Test
  void aSmallGroupIsFoundAloneAndALoadIsCountedExactlyAlsoAfterARestart() {
    write(0, 20_000, i -> true, 0);
    write(1, 20_000, i -> i % 4000 == 7, 0);
    for (int step = 0; step < 3; step++) {
      assertEquals(5, scan(1 << 1, KeyRange.ALL, Direction.FORWARD, NOW).size());
      assertEquals(5, scan(1 << 1, KeyRange.ALL, Direction.REVERSE, NOW).size());
      assertEquals(List.of(), scan(KeyGroups.EXPIRING, KeyRange.ALL, Direction.FORWARD, NOW));
      assertEquals(20_000, estimate(0), 0.01);
      if (step == 1) node.await(node.engine.flush());
      node.close();
      node = open();
    }
  }

  /** Method: patterns that a sample of every nth key would get wrong altogether. */
  @Test
  void theEstimateLeavesOutWhatIsOverwrittenDeletedOrExpired() {
    int keys = 60_000;
    write(0, keys, i -> true, 0);
    node.await(node.engine.flush());
    write(0, keys, i -> i % 2 == 0, -1);
    assertEquals(keys / 2.0, estimate(0), keys / 10.0);
    write(0, keys, i -> i % 4 == 1, 0);
    assertEquals(keys / 2.0, estimate(0), keys / 10.0);
    node.await(node.engine.flush());
    write(0, keys, i -> i % 4 == 3, 500);
    assertEquals(keys / 4.0, estimate(0), keys / 10.0);
    var batch = new EngineBatch(1);
    batch.deleteRange(FAMILY, KeyRange.ALL, ++version);
    node.write(batch);
    assertTrue(node.engine.sampleKeys(NOW).isEmpty());
  }
}

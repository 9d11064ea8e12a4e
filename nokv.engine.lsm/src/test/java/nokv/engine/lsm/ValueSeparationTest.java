package nokv.engine.lsm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.ForwardingVfs;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.spi.VfsFiles;
import nokv.spi.txn.KeyGroups;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Values of 1 KB, in a store with the default threshold and a thousandth of the default sizes. */
class ValueSeparationTest {
  private static final int FAMILY = KeyGroups.FAMILY;
  private static final int VALUE_BYTES = 1000;

  private final Map<Integer, byte[]> expected = new HashMap<>();
  private final SplittableRandom random = new SplittableRandom(1);
  private String suffix = "\0\1\0\0";
  private long millis = 1_000_000;

  private static SingleThreadedNode open(Vfs disk, Map<String, ?> options) {
    var all = new HashMap<String, Object>(Map.of(SingleThreadedNode.THRESHOLD, "", "block_cache_size", "256KiB",
        "level_size", "256KiB", "table_size", "64KiB", "reserve_size", "0"));
    all.putAll(options);
    return new SingleThreadedNode(disk, 1, all);
  }

  private byte[] key(int i) {
    return (Integer.toHexString(i * 0x9e3779b1) + suffix).getBytes(ISO_8859_1);
  }

  private void put(SingleThreadedNode node, int i, int bytes) {
    var value = new byte[bytes];
    random.nextBytes(value);
    long version = Timestamp.of(++millis, 0);
    node.write(new EngineBatch().put(FAMILY, key(i), version, 0, 0, value));
    expected.put(i, value);
    node.engine.retain(KeyRange.ALL, version);
    node.runTasks();
  }

  private void load(SingleThreadedNode node, int keys) {
    for (int i = 0; i < keys; i++) put(node, i, VALUE_BYTES);
  }

  private void assertContent(SingleThreadedNode node) {
    expected.forEach((i, value) -> assertArrayEquals(value, node.engine.get(FAMILY, key(i), Timestamp.MAX)));
  }

  private static long written(SingleThreadedNode node) {
    return node.count("wal.bytes") + node.count("flush.bytes") + node.count("compaction.bytes_written")
        + node.count("value_log.appended_bytes");
  }

  private static long valueLogBytes(SingleThreadedNode node) {
    return node.values.segments().stream().mapToLong(ValueStore.Segment::bytes).sum();
  }

  @Test
  void aLoadIsWrittenLessThanThreeTimes() {
    try (var node = open(MemVfs.plain(), Map.of())) {
      load(node, 4000);
      assertTrue(written(node) < 3L * 4000 * VALUE_BYTES, written(node) + " bytes");
      assertTrue(node.count("value_log.syncs") < 200, "commits sync only the log");
      assertContent(node);
    }
  }

  @Test
  void valuesStayInlineIfTheyFitTheCacheOrAreCompressedOrBelowASetThreshold() {
    assertInline(Map.of("block_cache_size", "1MiB"));
    assertInline(Map.of("compression", List.of("none", "lz4")));
    assertInline(Map.of(SingleThreadedNode.THRESHOLD, "2KiB"));
  }

  @Test
  void elementsOfCollectionsStayInline() {
    suffix = "\0\1\0\1field";
    assertInline(Map.of());
  }

  @Test
  void valuesStayInlineOnADiskWithoutRoomForGarbage() {
    var tight = new ForwardingVfs(MemVfs.plain()) {
      @Override
      public long freeBytes(String path) {
        return 100_000;
      }
    };
    try (var node = open(tight, Map.of())) {
      load(node, 600);
      assertEquals(0, node.count("value_log.appended_values"));
    }
  }

  private void assertInline(Map<String, ?> options) {
    try (var node = open(MemVfs.plain(), options)) {
      load(node, 600);
      assertEquals(0, node.count("value_log.appended_values"), options.toString());
    }
  }

  @Test
  void aMovedValueIsServedByTheRowCache() {
    try (var node = open(MemVfs.plain(), Map.of())) {
      load(node, 600);
      node.await(node.engine.compact(KeyRange.ALL));
      node.engine.get(FAMILY, key(0), Timestamp.MAX); // starts the cache
      node.runTasks();
      for (int i = 0; i < 30; i++) node.engine.get(FAMILY, key(1 + i % 10), Timestamp.MAX);
      assertEquals(11, node.count("value_log.reads"));
      put(node, 1, 3000);
      put(node, 2, VALUE_BYTES);
      assertContent(node);
    }
  }

  /** The log no longer has these values, and the compaction deletes the tables that had them. */
  @Test
  void valuesThatACompactionHasMovedSurviveAPowerLoss() {
    var disk = MemVfs.strict(1);
    try (var node = open(disk, Map.of(SingleThreadedNode.THRESHOLD, "2KiB"))) {
      for (int i = 0; i < 600; i++) put(node, i, random.nextInt(2500));
      node.await(node.engine.flush());
    }
    try (var node = open(disk, Map.of())) {
      node.await(node.engine.compact(KeyRange.ALL));
      assertTrue(node.count("value_log.appended_values") > 300);
      try (var recovered = open(disk.afterPowerLoss(0), Map.of())) {
        assertContent(recovered);
      }
    }
  }

  /** Uniform overwrites are the worst case: every segment stays partly alive, and every table points into it. */
  @Test
  @Tag("slow")
  void overwritesFreeTheirSpaceAndWriteLessThanInTheTree() {
    long inTree = overwrite(Map.of(SingleThreadedNode.THRESHOLD, "2KiB"));
    long separated = overwrite(Map.of());
    assertTrue(separated < inTree, separated + " bytes, against " + inTree);
  }

  /** As after an upgrade, a restore or a rebuild. The new pointers take far less space than the values they shadow. */
  @Test
  @Tag("slow")
  void overwritesFreeTheInlineValuesOfAnOlderStoreInSmallCompactions() {
    int keys = 8000;
    var disk = MemVfs.plain();
    try (var node = open(disk, Map.of(SingleThreadedNode.THRESHOLD, "2KiB"))) {
      load(node, keys);
    }
    var peak = new AtomicLong();
    var watched = new ForwardingVfs(disk) {
      @Override
      public void syncDirectory(String directory) {
        // The inputs and outputs of a job both exist now.
        if (directory.endsWith("/sst")) peak.accumulateAndGet(dataBytes(disk), Math::max);
      }
    };
    try (var node = open(watched, Map.of())) {
      load(node, keys);
      assertContent(node);
      assertTrue(peak.get() < 1.6 * keys * VALUE_BYTES, peak + " bytes");
    }
  }

  private static long dataBytes(Vfs disk) {
    return Stream.of("db/sst", "db/vlog/bucket-000", "db/vlog/bucket-001", "db/vlog/bucket-002")
        .flatMap(directory -> disk.list(directory).stream().map(name -> directory + "/" + name))
        .mapToLong(path -> VfsFiles.size(disk, path)).sum();
  }

  private long overwrite(Map<String, ?> options) {
    int keys = 8000;
    try (var node = open(MemVfs.plain(), options)) {
      load(node, keys);
      long before = written(node);
      for (int i = 0; i < 2 * keys; i++) {
        put(node, random.nextInt(keys), VALUE_BYTES);
        assertTrue(valueLogBytes(node) < 1.5 * keys * VALUE_BYTES, valueLogBytes(node) + " bytes");
      }
      assertContent(node);
      return written(node) - before;
    }
  }
}

package nokv.engine.lsm;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.StagedVersions;
import nokv.testkit.Seeds;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Goal: staged versions replace their ranges together with the records, or nothing changes. Method: compare the live
 * entries with a map, under random writes, a full disk, and a power loss at every file operation.
 */
@Tag("extended")
class TableStagingTest {
  private static final KeyRange RANGE = KeyRange.prefix("m".getBytes());
  private static final Map<Integer, KeyRange> RANGES = new TreeMap<>(Map.of(0, RANGE, 20, RANGE));
  private static final int RECORDS = 5;
  private static final long CAPACITY = 1L << 40;

  private final TreeMap<String, Integer> model = new TreeMap<>();
  private SplittableRandom random = new SplittableRandom(1);
  private long version = 1000;

  private static SingleThreadedNode open(MemVfs disk, long seed) {
    return new SingleThreadedNode(disk, "db", seed, Map.of("level0_compaction_trigger", "3"), false);
  }

  private EngineBatch.Entry put(int family, String key, long at) {
    byte[] value = new byte[random.nextInt(8) == 0 ? 2000 : 50];
    random.nextBytes(value);
    return new EngineBatch.Entry(family, key.getBytes(), at, Kind.PUT, 0, 0, value);
  }

  private void expect(EngineBatch.Entry entry) {
    model.put(entry.family() + "/" + new String(entry.key()), Arrays.hashCode(entry.value()));
  }

  /** Writes before, inside and behind the range, with versions above those that are staged. */
  private void write(SingleThreadedNode node, int batches) {
    for (int i = 0; i < batches; i++) {
      int family = random.nextBoolean() ? 0 : 20;
      if (random.nextInt(25) == 0) {
        node.write(new EngineBatch().deleteRange(family, new KeyRange("a5".getBytes(), "z5".getBytes()), ++version));
        model.subMap(family + "/a5", family + "/z5").clear();
      } else {
        var entry = put(family, "amz".charAt(random.nextInt(3)) + "" + random.nextInt(90), ++version);
        node.write(new EngineBatch().add(entry));
        expect(entry);
      }
    }
  }

  private List<EngineBatch.Entry> versions(int keys) {
    var versions = new ArrayList<EngineBatch.Entry>();
    for (int family : RANGES.keySet()) for (int i = 0; i < keys; i++) versions.add(put(family, "m" + (10_000 + i), 7));
    return versions;
  }

  private static StagedVersions stage(SingleThreadedNode node, List<EngineBatch.Entry> versions) {
    StagedVersions staged = node.await(node.engine.stage());
    for (int i = 0; i < versions.size(); i += 20) node.await(staged.add(versions.subList(i, i + 20)));
    node.await(staged.finish());
    return staged;
  }

  private void install(SingleThreadedNode node, StagedVersions staged, List<EngineBatch.Entry> versions) {
    var record = put(RECORDS, "state", 1);
    model.keySet().removeIf(key -> key.contains("/m"));
    versions.forEach(this::expect);
    expect(record);
    node.await(staged.install(RANGES, List.of(record)));
  }

  private static Map<String, Integer> contents(SingleThreadedNode node) {
    var found = new TreeMap<String, Integer>();
    for (int family : List.of(0, RECORDS, 20)) {
      try (var cursor = node.engine.scan(family, KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
        while (cursor.next()) {
          found.put(family + "/" + new String(cursor.key()), Arrays.hashCode(cursor.value()));
          assertArrayEquals(cursor.value(), node.engine.get(family, cursor.key(), Timestamp.MAX));
        }
      }
    }
    return found;
  }

  @ParameterizedTest
  @Seeds({1, 2, 3})
  void theyAreInvisibleUntilTheyReplaceAllThatWasWrittenMeanwhile(long seed) {
    random = new SplittableRandom(seed);
    var disk = MemVfs.strict(seed);
    try (var node = open(disk, seed)) {
      for (int round = 0; round < 8; round++) {
        var versions = versions(20 * random.nextInt(10));
        StagedVersions staged = stage(node, versions);
        write(node, random.nextInt(100));
        if (random.nextBoolean()) node.await(node.engine.compact(KeyRange.ALL));
        assertEquals(model, contents(node));
        if (random.nextInt(4) > 0) install(node, staged, versions);
        node.await(staged.discard());
        assertEquals(model, contents(node));
      }
      node.await(node.await(node.engine.stage()).add(versions(20)));
    }
    assertEquals(List.of(), disk.openPaths());
    assertEquals(List.of(), EngineOpeningTest.problems(disk));
    try (var again = open(disk.afterPowerLoss(0), seed)) {
      assertEquals(model, contents(again));
    }
  }

  @Test
  void theyAreWrittenOnceAlsoOverOldContents() {
    try (var node = open(MemVfs.plain(), 1)) {
      for (int round = 0; round < 2; round++) {
        var versions = versions(1000);
        install(node, stage(node, versions), versions);
        var levels = (List<?>) ((Map<?, ?>) node.engine.stats().get("lsm")).get("levels");
        assertEquals((long) versions.size(), ((Map<?, ?>) levels.getLast()).get("entries"));
      }
      assertEquals(0, node.environment.metrics().counter("compaction.bytes_written").getCount());
    }
  }

  @Test
  void aFullDiskGetsItsSpaceBackAndAnInstallationCanBeRepeated() {
    var disk = MemVfs.plain();
    try (var node = open(disk, 1)) {
      disk.capacity(CAPACITY);
      disk.capacity(CAPACITY - disk.freeBytes("db") + (2 << 20));
      StagedVersions tooMany = node.await(node.engine.stage());
      assertThrows(DiskFullException.class, () -> node.await(tooMany.add(versions(5000))));
      node.await(tooMany.discard());
      assertTrue(disk.freeBytes("db") > 1 << 20, disk.freeBytes("db") + " bytes are free");
      var versions = versions(100);
      StagedVersions staged = stage(node, versions);
      disk.capacity(0);
      assertThrows(DiskFullException.class, () -> install(node, staged, versions));
      assertEquals(Map.of(), contents(node));
      disk.capacity(CAPACITY);
      node.advance(Duration.ofSeconds(2));
      install(node, staged, versions);
      assertEquals(model, contents(node));
    }
  }

  @ParameterizedTest
  @CsvSource({"0, 0", "30, 0.5"})
  void aPowerLossLeavesTheOldOrTheNewContents(int oldWrites, double survival) {
    boolean cut = true;
    for (int at = 1; cut; at++) {
      random = new SplittableRandom(3);
      model.clear();
      var disk = MemVfs.strict(at);
      var node = open(disk, 3);
      write(node, oldWrites);
      var old = Map.copyOf(model);
      disk.cutPowerAt(disk.operations() + at);
      boolean installed = false;
      try (node) {
        var versions = versions(20);
        install(node, stage(node, versions), versions);
        installed = true;
      } catch (RuntimeException e) {
        if (!disk.poweredOff()) throw e;
      }
      cut = disk.poweredOff();
      try (var again = open(disk.afterPowerLoss(survival), 4)) {
        var found = contents(again);
        if (installed || !found.equals(old)) assertEquals(model, found, "power lost at operation " + at);
      }
    }
  }
}

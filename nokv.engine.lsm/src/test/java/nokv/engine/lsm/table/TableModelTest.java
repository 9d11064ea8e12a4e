package nokv.engine.lsm.table;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeSet;
import nokv.spi.Kind;
import nokv.spi.Vfs;
import nokv.testkit.LongRun;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a table equals the sorted map that was written to it. Method: random versions, compared with a TreeMap by every
 * kind of access.
 */
class TableModelTest {
  private static final BlockCache CACHE = new BlockCache(1 << 20);

  static TableReader write(VersionModel model, List<RangeTombstone> ranges, String path) {
    return write(model, ranges, path, Compression.NONE);
  }

  private static TableReader write(VersionModel model, List<RangeTombstone> ranges, String path,
      Compression compression) {
    return write(model, ranges, path, compression, CACHE);
  }

  private static TableReader write(VersionModel model, List<RangeTombstone> ranges, String path,
      Compression compression,
      BlockCache cache) {
    var disk = MemVfs.plain();
    try (var writer = new TableWriter(disk.open(path, Vfs.Mode.CREATE), compression)) {
      for (var range : ranges) writer.addRangeTombstone(range);
      model.items.forEach((key, item) -> {
        byte[] value = item.encodedValue();
        writer.add(key, key.length, MemorySegment.ofArray(value), 0, value.length);
      });
      TableProperties written = writer.finish();
      assertEquals(model.items.size(), written.entries());
    }
    return TableReader.open(disk.open(path, Vfs.Mode.READ), cache);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 15, 16, 17, 300, 5000})
  void iteratesAndFindsLikeASortedMap(int count) {
    for (long seed = 1; seed <= LongRun.choose(1, 3); seed++) {
      String what = count + " items, seed " + seed;
      VersionModel model = new VersionModel(seed).fill(count);
      for (Compression compression : Compression.values()) {
        try (TableReader table = write(model, List.of(), "t.sst", compression)) {
          table.verify();
          model.assertIterates(table.iterator(), what + ", " + compression);
          model.assertIterates(table.uncachedIterator(), what + ", scan, " + compression);
          model.assertFinds(table::get, what + ", " + compression);
        }
      }
    }
  }

  private static byte[] ones(int length) {
    byte[] key = new byte[length];
    Arrays.fill(key, (byte) 1);
    return key;
  }

  private static boolean contains(TableReader table, int family, byte[] key) {
    return table.get(new PointLookup().reset(family, key, Long.MAX_VALUE, Long.MAX_VALUE, true));
  }

  private static void assertSeeks(TableReader table, int family, byte[] to, byte[] expected) {
    var iterator = table.iterator();
    boolean found = iterator.seek(InternalKey.of(family, to, Long.MAX_VALUE, Long.MAX_VALUE));
    assertArrayEquals(expected, found ? iterator.entry().userKey() : null);
  }

  /** A released build stored less than the longest common prefix for the last of three keys in this file. */
  @Test
  void findsKeysWhoseCommonPrefixWasStoredTooShort() throws IOException {
    var disk = MemVfs.plain();
    try (var stored = TableModelTest.class.getResourceAsStream("short-prefixes.sst");
        var file = disk.open("t.sst", Vfs.Mode.CREATE)) {
      file.write(0, MemorySegment.ofArray(stored.readAllBytes()));
    }
    try (TableReader table = TableReader.open(disk.open("t.sst", Vfs.Mode.READ), CACHE)) {
      for (int length : new int[] {150, 170, 190}) assertTrue(contains(table, 0, ones(length)), length + " bytes");
      for (int length : new int[] {149, 160, 171, 191})
        assertFalse(contains(table, 0, ones(length)), length + " bytes");
      for (int length = 0; length <= 190; length++)
        assertSeeks(table, 0, ones(length), ones(length <= 150 ? 150 : length <= 170 ? 170 : 190));
    }
  }

  /** Paths, URLs and repeated bytes: each key shares much with its neighbours, and some are far longer. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void findsKeysOfAllLengthsWithLongCommonPrefixes(long seed) {
    var random = new SplittableRandom(seed);
    int symbols = random.nextInt(1, 4);
    int family = random.nextInt(3) == 0 ? 17 : 0;
    var keys = new TreeSet<byte[]>(Arrays::compareUnsigned);
    while (keys.size() < 1000) {
      byte[] key = keys.isEmpty() || random.nextInt(4) == 0 ? ones(random.nextInt(2000)) : keys.first();
      if (!keys.isEmpty() && random.nextBoolean()) {
        byte[] near = keys.ceiling(ones(random.nextInt(2000)));
        if (near != null) key = near;
      }
      key = Arrays.copyOf(key, Math.max(0, key.length + random.nextInt(-20, 60)));
      for (int i = random.nextInt(3); i > 0 && key.length > 0; i--)
        key[key.length - 1 - random.nextInt(Math.min(key.length, 30))] = (byte) random.nextInt(symbols);
      keys.add(key);
    }
    var disk = MemVfs.plain();
    try (var writer = new TableWriter(disk.open("t.sst", Vfs.Mode.CREATE), Compression.NONE)) {
      byte[] value = new byte[20];
      int valueLength = ValueHeader.bytes(1, 0, 0);
      ValueHeader.write(MemorySegment.ofArray(value), 0, 1, Kind.PUT, 0, 0);
      for (byte[] key : keys) {
        byte[] internal = InternalKey.of(family, key, 1, 1);
        writer.add(internal, internal.length, MemorySegment.ofArray(value), 0, valueLength);
      }
      writer.finish();
    }
    try (TableReader table = TableReader.open(disk.open("t.sst", Vfs.Mode.READ), CACHE)) {
      for (byte[] key : keys) {
        assertTrue(contains(table, family, key), () -> "seed " + seed + ": " + HexFormat.of().formatHex(key));
        byte[] absent = Arrays.copyOf(key, key.length + 1);
        assertEquals(keys.contains(absent), contains(table, family, absent), () -> "seed " + seed + ", absent");
        assertSeeks(table, family, key, key);
        assertSeeks(table, family, absent, keys.ceiling(absent));
        byte[] shorter = Arrays.copyOf(key, key.length / 2);
        assertSeeks(table, family, shorter, keys.ceiling(shorter));
      }
    }
  }

  @Test
  void largeTablesPinLittleMemoryAndReloadEvictedPartitions() {
    VersionModel model = new VersionModel(9).fill(14_000);
    var tiny = new BlockCache(0);
    try (TableReader table = write(model, List.of(), "t.sst", Compression.NONE, tiny)) {
      assertTrue(table.size() > 2 * IndexPartition.BLOCKS_PER_PARTITION * TableWriter.BLOCK_BYTES,
          table.size() + " bytes are one part");
      assertTrue(table.pinnedBytes() < table.size() / 500, table.pinnedBytes() + " bytes of " + table.size());
      model.assertIterates(table.iterator(), "without a cache");
      model.assertFinds(table::get, "without a cache");
      assertEquals(0, tiny.bytes());
    }
  }

  @Test
  void partitionsAreEvictedWithTheirBlocks() {
    VersionModel model = new VersionModel(9).fill(14_000);
    var small = new BlockCache(200 << 10);
    try (TableReader table = write(model, List.of(), "t.sst", Compression.NONE, small)) {
      for (int round = 0; round < 5; round++) {
        model.assertFinds(table::get, "round " + round);
        model.assertIterates(table.iterator(), "round " + round);
        assertTrue(small.bytes() <= small.limitBytes() && small.bytes() > small.limitBytes() / 2, small.bytes()
            + " bytes");
      }
      table.evict();
      assertEquals(0, small.bytes());
    }
  }

  @Test
  void prefixFilterSkipsAbsentRangesWithoutReadingDataBlocks() {
    var cache = new BlockCache(1 << 20);
    var disk = MemVfs.plain();
    try (var writer = new TableWriter(disk.open("t.sst", Vfs.Mode.CREATE))) {
      for (int i = 0; i < 20_000; i += 2) {
        for (byte element = 0; element < 3; element++) {
          byte[] key = InternalKey.of(1, component(i, 0, 1, element, 77), 5, i + 1);
          writer.add(key, key.length, MemorySegment.ofArray(new byte[] {1, 2, 3}), 0, 3);
        }
      }
      writer.finish();
    }
    try (TableReader table = TableReader.open(disk.open("t.sst", Vfs.Mode.READ), cache)) {
      table.verify();
      int wrong = 0;
      for (int i = 0; i < 20_000; i++) {
        for (var end : List.of(component(i, 0, 2), component(i, 0, 1, 9))) {
          boolean found = table.mayContain(InternalKey.of(1, component(i, 0, 1), Long.MAX_VALUE, Long.MAX_VALUE),
              InternalKey.of(1, end, Long.MAX_VALUE, Long.MAX_VALUE));
          if (i % 2 == 0) assertTrue(found, "component " + i);
          else if (found) wrong++;
        }
        assertTrue(table.mayContain(InternalKey.of(1, component(Math.min(i, 19_997), 0, 1), Long.MAX_VALUE,
            Long.MAX_VALUE),
            InternalKey.of(1, component(i + 2), Long.MAX_VALUE, Long.MAX_VALUE)), "beyond one component");
      }
      assertTrue(wrong < 20_000 * 0.03, wrong + " ranges taken for present");
      assertEquals(0, cache.misses(), "data blocks were read");
    }
  }

  /** Six digits and some bytes. */
  private static byte[] component(int number, int... rest) {
    byte[] key = Arrays.copyOf(String.format("%06d", number).getBytes(StandardCharsets.US_ASCII), 6 + rest.length);
    for (int i = 0; i < rest.length; i++) key[6 + i] = (byte) rest[i];
    return key;
  }

  /** The sources take turns after each entry, after a few, or after hundreds; some have none. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
  void mergingIteratorBehavesLikeOneSortedSource(long seed) {
    var random = new SplittableRandom(seed);
    var parts = new ArrayList<VersionModel>();
    for (int i = 0; i <= seed % 7; i++) parts.add(new VersionModel(seed * 100 + i));
    VersionModel all = new VersionModel(seed).fill(2000);
    int run = List.of(1, 4, 300).get((int) seed % 3);
    int source = 0;
    for (var entry : all.items.entrySet()) {
      if (random.nextInt(run) == 0) source = random.nextInt(parts.size());
      parts.get(source).items.put(entry.getKey(), entry.getValue());
    }
    var tables = parts.stream().map(part -> write(part, List.of(), "t.sst")).toList();
    try (var merged = new MergingIterator(tables.stream().map(TableReader::iterator).toList())) {
      all.assertIterates(merged, "seed " + seed);
    }
    tables.forEach(TableReader::close);
  }

  @Test
  void refusesKeysOutOfOrder() {
    try (var writer = new TableWriter(MemVfs.plain().open("t.sst", Vfs.Mode.CREATE))) {
      byte[] key = InternalKey.of(0, new byte[] {1}, 5, 5);
      byte[] value = {1};
      writer.add(key, key.length, MemorySegment.ofArray(value), 0, 1);
      assertThrows(IllegalArgumentException.class,
          () -> writer.add(key, key.length, MemorySegment.ofArray(value), 0, 1));
      byte[] newer = InternalKey.of(0, new byte[] {1}, 6, 6);
      assertThrows(IllegalArgumentException.class,
          () -> writer.add(newer, newer.length, MemorySegment.ofArray(value), 0, 1));
    }
  }

  @Test
  void keepsRangeTombstonesAndPropertiesCorrect() {
    var ranges = List.of(new RangeTombstone(0, new byte[] {}, new byte[] {5}, 7, 900),
        new RangeTombstone(1, new byte[] {1}, new byte[] {}, 1, 3));
    VersionModel model = new VersionModel(5).fill(700);
    try (TableReader table = write(model, ranges, "t.sst")) {
      table.verify();
      assertEquals(2, table.rangeTombstones().size());
      assertEquals(2, table.properties().rangeTombstones());
      assertEquals(900, table.properties().maxSequence());
      assertEquals(model.items.values().stream().filter(item -> item.kind() == nokv.spi.Kind.DELETE).count(),
          table.properties().deletes());
      long pointed = model.items.values().stream().filter(item -> item.pointer() != null)
          .mapToLong(item -> item.pointer().length()).sum();
      assertEquals(pointed, table.properties().references().stream().mapToLong(TableProperties.Reference::bytes).sum());
      assertFalse(table.properties().outOfOrder());
    }
  }

  /** A region would stay whole if its size seemed to lie at one key. */
  @ParameterizedTest
  @ValueSource(ints = {16_000, 5_000_000})
  void theSizeBeforeAKeyGrowsInSmallStepsAlthoughPointersAreSmall(int valueBytes) {
    var model = new VersionModel(1);
    for (int i = 0; i < 10_000; i++) {
      var item = new VersionModel.Item(0, "%05d".formatted(i).getBytes(), 1, 1, nokv.spi.Kind.PUT, 0, 0, new byte[0],
          new nokv.spi.ValuePointer(0, 1, (long) i * valueBytes, valueBytes));
      model.items.put(item.internalKey(), item);
    }
    try (TableReader table = write(model, List.of(), "t.sst")) {
      long before = 0;
      for (var item : model.items.values()) {
        long now = table.storedBytesBefore(InternalKey.of(0, item.key(), Long.MAX_VALUE, Long.MAX_VALUE));
        assertEquals(before, now, 2.0 * (TableWriter.BLOCK_STORED_BYTES + valueBytes));
        before = now;
      }
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  void tableKnowsWhereItsStoredValuesLie(long seed) {
    var random = new SplittableRandom(seed);
    VersionModel model = new VersionModel(seed).fill(random.nextInt(1, 5000));
    try (TableReader table = write(model, List.of(), "t.sst")) {
      long total = 0;
      long longest = 0;
      for (var item : model.items.values()) {
        if (item.pointer() == null) continue;
        total += item.pointer().length();
        longest = Math.max(longest, item.pointer().length());
      }
      for (int i = 0; i < 200; i++) {
        byte[] key = InternalKey.of(random.nextInt(2), model.randomKey(), Long.MAX_VALUE, Long.MAX_VALUE);
        long before = model.items.headMap(key).values().stream().filter(item -> item.pointer() != null)
            .mapToLong(item -> item.pointer().length()).sum();
        assertEquals(before, table.storedBytesBefore(key), total / 16.0 + 2 * longest, "of " + total);
      }
    }
  }
}

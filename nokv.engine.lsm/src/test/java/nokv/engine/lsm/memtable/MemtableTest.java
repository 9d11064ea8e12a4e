package nokv.engine.lsm.memtable;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import nokv.engine.lsm.table.InternalKey;
import nokv.engine.lsm.table.PointLookup;
import nokv.engine.lsm.table.ValueHeader;
import nokv.engine.lsm.table.VersionModel;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a memtable of either structure equals the sorted map that was written to it, and readers need not wait for the
 * writer.
 */
@ParameterizedClass
@EnumSource(Memtable.Structure.class)
class MemtableTest {
  @Parameter
  Memtable.Structure structure;
  private MemtablePool memtables;

  /** Gives every test recycled memory, which is not zeroed. */
  @BeforeEach
  void leaveMemory() {
    memtables = new MemtablePool(structure, 1);
    byte[] ones = new byte[MemtableArena.CHUNK_BYTES / 8];
    Arrays.fill(ones, (byte) -1);
    try (var before = memtables.newMemtable()) {
      for (int i = 0; i < 100; i++) before.add(0, Arrays.copyOf(ones, 1 + i), 1, i, Kind.PUT, 0, 0, ones);
    }
  }

  @AfterEach
  void freeMemory() {
    memtables.close();
  }

  @Test
  void onlyAFamilyWithoutEntriesIsKnownToBeAbsent() {
    try (var memtable = memtables.newMemtable()) {
      memtable.add(3, new byte[1], 1, 1, Kind.DELETE, 0, 0, new byte[0]);
      memtable.add(200, new byte[1], 1, 2, Kind.PUT, 0, 0, new byte[1]);
      assertEquals(List.of(true, true, false), Stream.of(3, 200, 4).map(memtable::mayHave).toList());
    }
  }

  static void add(Memtable memtable, VersionModel.Item item) {
    if (item.pointer() != null) {
      memtable.addPointer(item.family(), item.key(), item.version(), item.sequence(), item.kind(), item.start(),
          item.expiry(), item.pointer());
    } else {
      memtable.add(item.family(), item.key(), item.version(), item.sequence(), item.kind(), item.start(),
          item.expiry(), item.value());
    }
  }

  /** Adds items like a batch, whose entries are looked up together before they are added. */
  private static void addAll(Memtable memtable, List<VersionModel.Item> items) {
    var batch = new EngineBatch();
    for (VersionModel.Item item : items) batch.put(item.family(), item.key(), item.version(), 0, 0, item.key());
    for (int i = 0; i < items.size(); i++) {
      memtable.prefetch(batch.entries(), i);
      add(memtable, items.get(i));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 300, 5000})
  void iteratesAndFindsLikeASortedMap(int count) {
    for (long seed = 1; seed <= 3; seed++) {
      String what = count + " items, seed " + seed;
      VersionModel model = new VersionModel(seed).fill(count);
      var inAnyOrder = new ArrayList<>(model.items.values());
      Collections.shuffle(inAnyOrder, new Random(seed));
      try (var memtable = memtables.newMemtable()) {
        addAll(memtable, inAnyOrder);
        assertEquals(model.items.size(), memtable.entries());
        model.assertIterates(memtable.iterator(), what);
        model.assertFinds(memtable::get, what);
      }
    }
  }

  /**
   * Keys with and without a long common prefix: this covers all kinds of hints, and the copy of the list once the
   * prefix is known.
   */
  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void findsKeysWithinAndOutsideTheCommonPrefix(long seed) {
    var random = new Random(seed);
    var model = new VersionModel(seed);
    try (var memtable = memtables.newMemtable()) {
      for (int i = 0; i < 17_000; i++) {
        byte[] key = random.nextInt(20) == 0
            ? model.randomKey()
            : ("user:profile:" + random.nextInt(3000)).getBytes(StandardCharsets.UTF_8);
        var item = new VersionModel.Item(random.nextInt(30) == 0 ? random.nextInt(256) : 7, key, random.nextInt(50), i,
            Kind.PUT, 0, 0, key, null);
        model.items.put(item.internalKey(), item);
        add(memtable, item);
      }
      model.assertIterates(memtable.iterator(), "seed " + seed);
      model.assertFinds(memtable::get, "seed " + seed);
    }
  }

  @Test
  void ofEqualKeysTheOneWrittenLastComesFirst() {
    try (var memtable = memtables.newMemtable()) {
      for (int i = 0; i < 3000; i++)
        memtable.add(0, new byte[] {1}, 5, 5, Kind.PUT, 0, 0, new byte[] {(byte) (i >> 8), (byte) i});
      var lookup = new PointLookup().reset(0, new byte[] {1}, 9, 9, true);
      assertTrue(memtable.get(lookup));
      assertArrayEquals(new byte[] {(byte) (2999 >> 8), (byte) 2999}, lookup.header().value());
      var it = memtable.iterator();
      int expected = 3000;
      for (boolean on = it.seekToFirst(); on; on = it.next()) {
        expected--;
        assertArrayEquals(new byte[] {(byte) (expected >> 8), (byte) expected},
            it.entry().header(new ValueHeader()).value());
      }
      assertEquals(0, expected);
    }
  }

  /**
   * Long keys over few byte values produce nodes of every size, long prefixes, split prefixes, and keys that are
   * prefixes of others. Covers every move from every position.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 5, 17, 49, 256})
  void findsAndIteratesKeysOfAnyBranching(int branching) {
    var random = new Random(branching);
    var model = new VersionModel(branching);
    byte[] shared = new byte[300];
    random.nextBytes(shared);
    var items = new ArrayList<VersionModel.Item>();
    try (var memtable = memtables.newMemtable()) {
      for (int i = 0; i < 4000; i++) {
        int same = random.nextInt(4) == 0 ? random.nextInt(shared.length) : 3 * random.nextInt(3);
        byte[] key = Arrays.copyOf(shared, same + random.nextInt(4));
        for (int j = same; j < key.length; j++)
          key[j] = (byte) (random.nextInt(branching) * 255 / Math.max(1, branching - 1));
        var item = new VersionModel.Item(0, key, random.nextInt(300), i, Kind.PUT, 0, 0, key, null);
        model.items.put(item.internalKey(), item);
        items.add(item);
      }
      addAll(memtable, items);
      model.assertIterates(memtable.iterator(), structure + ", branching " + branching);
      model.assertFinds(memtable::get, structure + ", branching " + branching);
    }
  }

  /** Going forward, the iterator is ahead of its current entry: turns around after any number of steps. */
  @Test
  void turnsAroundAnywhere() {
    VersionModel model = new VersionModel(4).fill(80);
    try (var memtable = memtables.newMemtable()) {
      addAll(memtable, List.copyOf(model.items.values()));
      var keys = List.copyOf(model.items.keySet());
      var it = memtable.iterator();
      for (int from = 0; from < keys.size(); from++) {
        for (int turn = from; turn < keys.size(); turn++) {
          assertTrue(it.seek(keys.get(from)));
          for (int at = from; at < turn; at++) assertTrue(it.next());
          for (int at = turn; at > Math.max(0, turn - 3); at--) assertTrue(it.prev());
          for (int at = Math.max(0, turn - 3); at < turn; at++) assertTrue(it.next());
          assertArrayEquals(keys.get(turn), Arrays.copyOf(it.entry().key(), it.entry().keyLength()));
          assertEquals(turn + 1 < keys.size(), it.next());
        }
      }
    }
  }

  @Test
  void equalKeysIterateInBothDirections() {
    try (var memtable = memtables.newMemtable()) {
      for (int k = 0; k < 3; k++)
        for (int i = 0; i < 4; i++)
          memtable.add(0, new byte[] {(byte) k}, 5, 5, Kind.PUT, 0, 0, new byte[] {(byte) (10 * k + i)});
      var there = new ArrayList<Integer>();
      var back = new ArrayList<Integer>();
      var it = memtable.iterator();
      for (boolean on = it.seekToFirst(); on; on = it.next())
        there.add((int) it.entry().header(new ValueHeader()).value()[0]);
      for (boolean on = it.seekToLast(); on; on = it.prev())
        back.addFirst((int) it.entry().header(new ValueHeader()).value()[0]);
      assertEquals(List.of(3, 2, 1, 0, 13, 12, 11, 10, 23, 22, 21, 20), there);
      assertEquals(there, back);
      assertTrue(it.seekForPrev(InternalKey.of(0, new byte[] {1}, 5, 5)));
      assertEquals(10, it.entry().header(new ValueHeader()).value()[0]);
    }
  }

  @Test
  void valuesLargerThanAChunkGetTheirOwnChunk() {
    try (var memtable = memtables.newMemtable()) {
      long before = memtable.reservedBytes();
      byte[] large = new byte[3 * MemtableArena.CHUNK_BYTES];
      large[large.length - 1] = 42;
      for (int i = 0; i < 10; i++)
        memtable.add(0, new byte[] {(byte) i}, 1, i, Kind.PUT, 0, 0, i % 2 == 0 ? large : new byte[] {(byte) i});
      for (int i = 0; i < 10; i++) {
        var lookup = new PointLookup().reset(0, new byte[] {(byte) i}, 9, 99, true);
        assertTrue(memtable.get(lookup));
        assertArrayEquals(i % 2 == 0 ? large : new byte[] {(byte) i}, lookup.header().value());
      }
      assertTrue(memtable.reservedBytes() - before < 16L * large.length / 3 + 4 * MemtableArena.CHUNK_BYTES);
    }
  }

  /**
   * Goal: a reader sees every entry added before it started, complete, in order and in both directions. Method: readers
   * check the entries that the writer has published while it continues. Keys advance by a step that covers every
   * residue, so nodes are linked everywhere between those that readers visit.
   */
  @Test
  void readersSeeAllPublishedEntriesDuringConcurrentWrites() throws Exception {
    int count = 20_000;
    int step = 7_919;
    var announced = new AtomicInteger();
    try (var memtable = memtables.newMemtable(); var threads = Executors.newFixedThreadPool(3)) {
      var readers = new ArrayList<Future<?>>();
      for (int r = 0; r < 2; r++) {
        int seed = r;
        readers.add(threads.submit(() -> {
          var random = new Random(seed);
          var lookup = new PointLookup();
          while (announced.get() < count) {
            int known = announced.get();
            for (int i = 0; i < 50 && known > 0; i++) {
              int n = random.nextInt(known);
              assertTrue(memtable.get(lookup.reset(0, key(n, step, count), 9, Long.MAX_VALUE, true)), "entry " + n
                  + " of " + known);
              assertEquals(n, lookup.foundSequence());
              assertArrayEquals(key(n, step, count), lookup.header().value());
            }
            checkRange(memtable, known, random.nextBoolean(), key(random.nextInt(count), step, count));
          }
          return null;
        }));
      }
      Future<?> writer = threads.submit(() -> {
        for (int n = 0; n < count; n++) {
          byte[] key = key(n, step, count);
          memtable.add(0, key, 1, n, Kind.PUT, 0, 0, key);
          announced.set(n + 1);
        }
      });
      writer.get();
      for (Future<?> reader : readers) reader.get();
      assertEquals(count, memtable.entries());
    }
  }

  private static byte[] key(int n, int step, int count) {
    return String.format("key%06d", (long) n * step % count).getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Reads 300 entries from some position: complete, in order, and none missing that was published before. Iterates over
   * the same range again to count them.
   */
  private static void checkRange(Memtable memtable, int known, boolean forward, byte[] from) {
    var it = memtable.iterator();
    var header = new ValueHeader();
    byte[] before = null;
    var seen = new ArrayList<Long>();
    boolean on = forward
        ? it.seek(InternalKey.of(0, from, Long.MAX_VALUE, Long.MAX_VALUE))
        : it.seekForPrev(InternalKey.of(0, from, 0, 0));
    for (int i = 0; on && i < 300; i++, on = forward ? it.next() : it.prev()) {
      byte[] key = it.entry().userKey();
      assertArrayEquals(key, it.entry().header(header).value());
      if (before != null)
        assertTrue(forward ? Arrays.compareUnsigned(before, key) < 0 : Arrays.compareUnsigned(before, key) > 0);
      before = key;
      if (it.entry().sequence() < known) seen.add(it.entry().sequence());
    }
    if (before == null) return;
    var again = new ArrayList<Long>();
    on = forward
        ? it.seek(InternalKey.of(0, from, Long.MAX_VALUE, Long.MAX_VALUE))
        : it.seekForPrev(InternalKey.of(0, from, 0, 0));
    for (; on; on = forward ? it.next() : it.prev()) {
      if (it.entry().sequence() < known) again.add(it.entry().sequence());
      if (Arrays.equals(it.entry().userKey(), before)) break;
    }
    assertEquals(again, seen);
  }

  /** Method: an entry of each size around the limits of chunks, as the first or the second of a memtable. */
  @Test
  void theWriteOrderHasEveryEntryOrIsNotOffered() {
    try (var pool = new MemtablePool(Memtable.Structure.ART, 1)) {
      for (int boundary : new int[] {32 << 10, MemtableArena.CHUNK_BYTES / 4, MemtableArena.CHUNK_BYTES}) {
        for (int bytes = boundary - 72; bytes <= boundary; bytes += MemtableArena.UNIT) {
          for (int large = 1; large <= 2; large++) {
            try (Memtable memtable = pool.newMemtable()) {
              for (int version = 1; version <= 3; version++) {
                memtable.add(0, new byte[1], version, version, Kind.PUT, 0, 0, new byte[version == large ? bytes : 1]);
              }
              for (int after = 0; after <= 3; after++) {
                WriteOrderIterator entries = memtable.inWriteOrder(after);
                if (entries == null) continue;
                int count = 0;
                while (entries.next()) count++;
                assertEquals(3 - after, count, "entry " + large + " has " + bytes + " bytes");
              }
            }
          }
        }
      }
    }
  }
}

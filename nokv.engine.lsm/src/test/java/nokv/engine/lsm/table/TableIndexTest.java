package nokv.engine.lsm.table;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import nokv.spi.Kind;
import nokv.spi.Vfs;
import nokv.vfs.MemVfs;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: an index that keeps only parts of its separators still leads to every entry. Method: a sorted set as the model,
 * blocks of two entries, and keys of few symbols with up to a few versions, so that the end of a block or partition
 * often lies between two versions of a key.
 */
final class TableIndexTest {
  private static final int VALUE_BYTES = TableWriter.BLOCK_BYTES / 2;

  private static byte[] userKey(SplittableRandom random, byte[] prefix) {
    byte[] key = Arrays.copyOf(prefix, prefix.length + random.nextInt(14));
    for (int i = prefix.length; i < key.length; i++) key[i] = (byte) (random.nextInt(4) == 0 ? -1 : 0);
    return key;
  }

  private static TableReader write(TreeSet<byte[]> keys) {
    var disk = MemVfs.plain();
    var value = MemorySegment.ofArray(new byte[VALUE_BYTES]);
    ValueHeader.write(value, 0, 1, Kind.PUT, 0, 0);
    try (var writer = new TableWriter(disk.open("t.sst", Vfs.Mode.CREATE))) {
      for (byte[] key : keys) writer.add(key, key.length, value, 0, VALUE_BYTES);
      writer.finish();
    }
    return TableReader.open(disk.open("t.sst", Vfs.Mode.READ), new BlockCache(64 << 20));
  }

  private static void assertAt(byte[] expected, InternalIterator entries, BooleanSupplier move, String what) {
    byte[] found = move.getAsBoolean() ? Arrays.copyOf(entries.entry().key(), entries.entry().keyLength()) : null;
    assertArrayEquals(expected, found, what);
  }

  /** With two versions, no two separators have the same key, and their trailers are dropped. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 9, 400})
  void seeksAndLookupsFindWhatASortedSetDoes(int mostVersions) {
    for (int seed = 0; seed < 8; seed++) {
      var random = new SplittableRandom(seed);
      byte[] prefix = new byte[seed % 4 * 5];
      var keys = new TreeSet<byte[]>(InternalKey::compare);
      while (keys.size() < 900) {
        byte[] key = userKey(random, prefix);
        for (int n = 1 + random.nextInt(mostVersions); n > 0; n--) keys.add(InternalKey.of(0, key, 2L * n, 1));
      }
      try (TableReader table = write(keys)) {
        table.verify();
        for (byte[] key : keys) {
          byte[] user = Arrays.copyOfRange(key, 1, key.length - InternalKey.TRAILER_BYTES);
          long version = InternalKey.version(key, key.length);
          for (int step = -1; step <= 1; step++) check(table, keys, user, version + step, "seed " + seed);
          check(table, keys, userKey(random, Arrays.copyOf(prefix, random.nextInt(prefix.length + 2))), 3, "other key");
        }
        assertTrue(table.index().blocks() > 2);
      }
    }
  }

  private static void check(TableReader table, TreeSet<byte[]> keys, byte[] user, long version, String what) {
    byte[] target = InternalKey.of(0, user, version, 1);
    byte[] ceiling = keys.ceiling(target);
    InternalIterator entries = table.iterator();
    assertAt(ceiling, entries, () -> entries.seek(target), what);
    assertAt(keys.floor(target), entries, () -> entries.seekForPrev(target), what);
    var lookup = new PointLookup().reset(0, user, version, 1, false);
    boolean exists = ceiling != null && InternalKey.sameUserKey(ceiling, ceiling.length, target, target.length);
    assertEquals(exists, table.get(lookup), what);
    if (exists) assertEquals(InternalKey.version(ceiling, ceiling.length), lookup.foundVersion(), what);
  }
}

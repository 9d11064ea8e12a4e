package nokv.protocol.resp.commands.storage.collection;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.Consumer;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementBounds;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.type.zset.SortedSet;
import nokv.protocol.resp.commands.type.zset.SortedSetRange;
import nokv.spi.Clock;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Goal: the stored bounds of a collection never hide an element, and are tight enough for iterators to skip deleted
 * elements.
 */
final class ElementBoundsTest {
  private static final byte[] KEY = "key".getBytes();

  private final KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
  private final long seed = LongRun.seed();
  private final SplittableRandom random = new SplittableRandom(seed);

  @AfterEach
  void close() {
    store.close();
  }

  private void transact(Consumer<Keyspace> action) {
    try (var transaction = store.begin()) {
      var keys = new Keyspace(store, Clock.SYSTEM);
      keys.useTransaction(transaction);
      action.accept(keys);
      transaction.commit();
      keys.changes.committed();
      var sweep = keys.changes.orphanDeletions();
      if (!sweep.isEmpty()) store.write(sweep);
    }
  }

  /**
   * Method: add elements of one to a hundred bytes anywhere, delete runs of them at either end or anywhere, and compare
   * with a model.
   */
  @Test
  void allElementsAreFoundAfterAnyChanges() {
    var model = new TreeSet<byte[]>(Arrays::compareUnsigned);
    for (int round = 0; round < LongRun.choose(150, 400); round++) {
      transact(keys -> {
        for (int commands = random.nextInt(3); commands >= 0; commands--) change(keys, model);
      });
      transact(keys -> {
        var found = new ArrayList<byte[]>();
        var set = MemberCollection.find(keys, KEY, Type.SET);
        if (set != null) {
          assertEquals(model.size(), set.size, "seed " + seed);
          try (var iterator = set.iterator(ElementKind.SET_MEMBER)) {
            while (iterator.next()) found.add(iterator.element());
          }
        }
        assertArrayEquals(model.toArray(), found.toArray(), "seed " + seed);
      });
    }
  }

  private void change(Keyspace keys, TreeSet<byte[]> model) {
    var set = MemberCollection.findOrCreate(keys, KEY, Type.SET);
    int kind = random.nextInt(5);
    for (int i = random.nextInt(150); i >= 0; i--) {
      if (kind < 2) {
        var member = new byte[1 + random.nextInt(random.nextBoolean() ? 4 : 100)];
        if (random.nextInt(4) > 0) random.nextBytes(member);
        else Arrays.fill(member, (byte) 0xff);
        if (model.add(member)) set.add(ElementKind.SET_MEMBER, member, new byte[0]);
      } else if (!model.isEmpty()) {
        byte[] deleted = kind == 2
            ? model.first()
            : kind == 3
                ? model.last()
                : Objects.requireNonNullElse(model.higher(new byte[] {(byte) random.nextInt(256)}), model.first());
        if (random.nextBoolean()) {
          deleted = kind == 3 ? model.last() : model.first();
          assertArrayEquals(deleted,
              endElement(set, kind == 3 ? Direction.REVERSE : Direction.FORWARD), "seed " + seed);
          // an element that is added between the read and the deletion may be the new end
          var member = new byte[] {(byte) (random.nextBoolean() ? 0 : 0xff), (byte) random.nextInt(256)};
          if (random.nextInt(4) == 0 && model.add(member)) set.add(ElementKind.SET_MEMBER, member, new byte[0]);
        }
        model.remove(deleted);
        set.remove(ElementKind.SET_MEMBER, deleted);
      }
    }
    set.save();
  }

  private static byte[] endElement(RedisCollection set, Direction direction) {
    try (var iterator = set.iterator(ElementKind.SET_MEMBER, KeyRange.ALL, direction)) {
      assertTrue(iterator.next());
      return iterator.element();
    }
  }

  /** Goal: a pop skips no tombstone, because the pop before it has moved the bound past its element. */
  @Test
  void aPopMovesTheBoundPastItsElement() {
    transact(keys -> {
      var queue = SortedSet.findOrCreate(keys, KEY);
      for (int i = 0; i < 250; i++) queue.put(new byte[] {(byte) i}, i, null);
      queue.save();
    });
    for (int popped = 0; popped < 40; popped++) {
      int lowest = popped;
      transact(keys -> {
        var queue = Objects.requireNonNull(SortedSet.find(keys, KEY));
        queue.remove(queue.range(SortedSetRange.ALL, false, 0, 1).getFirst());
        queue.remove(queue.range(SortedSetRange.ALL, true, 0, 1).getFirst());
        queue.save();
      });
      transact(keys -> {
        byte[] record = Objects.requireNonNull(keys.record(KEY));
        KeyRange within = ElementBounds.of(record, Metadata.COLLECTION_BYTES + Long.BYTES).clip(KeyRange.ALL);
        byte[] first = ByteBuffer.allocate(9).put(SortedSet.bytes(SortedSet.toOrderedBits(lowest))).put((byte) lowest)
            .array();
        byte[] last = ByteBuffer.allocate(9).put(SortedSet.bytes(SortedSet.toOrderedBits(249 - lowest)))
            .put((byte) (249 - lowest)).array();
        assertFalse(within.contains(first), "popped: " + lowest);
        assertFalse(within.contains(last), "popped: " + (249 - lowest));
      });
    }
  }

  @Test
  void aQueueSkipsDeletedElements() {
    transact(keys -> {
      var queue = SortedSet.findOrCreate(keys, KEY);
      for (int i = 0; i < 6000; i++) queue.put(ByteBuffer.allocate(4).putInt(i).array(), i, null);
      queue.save();
    });
    for (int i = 0; i < 5000; i += 10) {
      transact(keys -> {
        var queue = Objects.requireNonNull(SortedSet.find(keys, KEY));
        for (var member : queue.rangeByRank(0, 9, false)) queue.remove(member);
        queue.save();
      });
    }
    transact(keys -> {
      ElementBounds ends = ElementBounds.of(Objects.requireNonNull(keys.record(KEY)),
          Metadata.COLLECTION_BYTES + Long.BYTES);
      double low = SortedSet.score(ends.clip(KeyRange.ALL).start());
      assertTrue(low > 5000 - 100 && low <= 5000, "the first is 5000, remembered is " + low);
    });
  }

  /**
   * A set with twenty members, from which thousands were deleted: its elements are rewritten before an iterator has to
   * skip more than some hundred deleted ones.
   */
  @Test
  void elementsOfASetWithManyDeletesAreRewritten() {
    long first = 0;
    for (int i = 0; i < 3000; i++) {
      int at = i;
      transact(keys -> {
        var set = MemberCollection.findOrCreate(keys, KEY, Type.SET);
        set.add(ElementKind.SET_MEMBER, field(at), KEY);
        if (at >= 20) set.remove(ElementKind.SET_MEMBER, field(at - 20));
        set.save();
      });
      if (i == 0) first = elementVersion();
    }
    assertTrue(elementVersion() > first);
    transact(keys -> {
      var set = Objects.requireNonNull(MemberCollection.find(keys, KEY, Type.SET));
      assertEquals(20, set.size);
      for (int i = 2980; i < 3000; i++) assertNotNull(set.get(ElementKind.SET_MEMBER, field(i)));
      assertTrue(ElementBounds.of(Objects.requireNonNull(keys.record(KEY)), Metadata.COLLECTION_BYTES + Long.BYTES)
          .deleted() < 600);
    });
  }

  private long elementVersion() {
    var version = new long[1];
    transact(keys -> version[0] = ByteBuffer.wrap(Objects.requireNonNull(keys.record(KEY)))
        .getLong(Metadata.ELEMENT_VERSION_OFFSET));
    return version[0];
  }

  /** Returns a member that is too long for a set within its metadata record. */
  private static byte[] field(int i) {
    return ByteBuffer.allocate(2 << 10).putInt(i * 0x9E3779B1).array();
  }

  /** Earlier releases have stored such records. */
  @Test
  void aRecordWithoutBoundsIsValid() {
    transact(keys -> {
      var set = MemberCollection.findOrCreate(keys, KEY, Type.SET);
      for (int i = 0; i < 300; i++) set.add(ElementKind.SET_MEMBER, field(i), new byte[0]);
      for (int i = 0; i < 200; i++) set.remove(ElementKind.SET_MEMBER, field(i));
      set.save();
    });
    transact(keys -> {
      Entry entry = Objects.requireNonNull(keys.entry(KEY));
      assertTrue(entry.value().length > Metadata.COLLECTION_BYTES + Long.BYTES);
      byte[] older = Arrays.copyOf(entry.value(), Metadata.COLLECTION_BYTES);
      int found = 0;
      try (var iterator = RedisCollection.of(keys, KEY, new Entry(entry.key(), older, entry.version(), 0))
          .iterator(ElementKind.SET_MEMBER)) {
        while (iterator.next()) found++;
      }
      assertEquals(List.of(100), List.of(found));
    });
  }
}

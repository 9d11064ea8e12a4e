package nokv.protocol.resp.commands.storage.collection;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.TransactionOptions;
import nokv.protocol.resp.OldLayouts;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.type.zset.SortedSet;
import nokv.protocol.resp.commands.type.zset.SortedSetRange;
import nokv.redis.SortedSetValue.ScoredMember;
import nokv.spi.Clock;
import nokv.spi.ForwardingTransaction;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Goal: ranks match the order, and there are few partitions, after any changes. Method: compare a sorted set with a
 * model, changed in batches of thousands and one by one. At first, each round begins with marks.
 */
final class RankIndexTest {
  private static final byte[] KEY = "key".getBytes();
  private static final int ROUNDS = LongRun.choose(10, 40);
  private static final int SCORES = 100;
  private static final int MANY = 4096;

  private final KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
  private final long seed = LongRun.seed();
  private final SplittableRandom random = new SplittableRandom(seed);
  private final TreeMap<String, Double> model = new TreeMap<>();

  @AfterEach
  void close() {
    store.close();
  }

  private void transact(Consumer<Keyspace> action) {
    attempt(action, true);
  }

  private void attempt(Consumer<Keyspace> action, boolean commits) {
    try (var transaction = store.begin()) {
      var keys = new Keyspace(store, Clock.SYSTEM);
      keys.useTransaction(transaction);
      action.accept(keys);
      if (commits) transaction.commit();
    }
  }

  @Test
  void ranksMatchTheOrderAfterAnyChanges() {
    for (int round = 0; round < 2 * ROUNDS; round++) {
      if (round < ROUNDS) {
        OldLayouts.rewriteAll(store);
        transact(this::check);
      }
      var before = new TreeMap<>(model);
      boolean commits = random.nextInt(8) > 0;
      attempt(keys -> {
        for (int commands = random.nextInt(3); commands >= 0; commands--) change(keys);
      }, commits);
      if (!commits) {
        model.clear();
        model.putAll(before);
      }
      transact(this::check);
    }
  }

  private void change(Keyspace keys) {
    var set = SortedSet.findOrCreate(keys, KEY);
    switch (random.nextInt(8)) {
      case 0, 1 -> {
        for (int i = random.nextInt(4000); i >= 0; i--) put(set, "m" + random.nextInt(20_000), random.nextInt(SCORES));
      }
      case 2 -> { // at one end, like elements ordered by time
        double last = model.values().stream().mapToDouble(Double::doubleValue).max().orElse(0);
        for (int i = random.nextInt(3000); i >= 0; i--) put(set, "t" + random.nextInt(1_000_000), last + 1);
      }
      case 3 -> {
        int from = random.nextInt(SCORES);
        for (ScoredMember deleted : set.range(SortedSetRange.ofScoreInterval(from, from + random.nextInt(30)), false, 0,
            -1)) {
          set.remove(deleted);
          model.remove(new String(deleted.member()));
        }
      }
      case 4 -> {
        for (String member : List.copyOf(model.keySet())) {
          if (random.nextInt(3) == 0) continue;
          set.remove(member.getBytes());
          model.remove(member);
        }
      }
      default -> {
        for (int i = 0; i < 5; i++) {
          String next = model.ceilingKey("m" + random.nextInt(20_000));
          if (next != null) put(set, next, random.nextInt(SCORES));
        }
      }
    }
    set.save();
  }

  private void put(SortedSet set, String member, double score) {
    Double old = set.scoreOf(member.getBytes());
    assertEquals(model.put(member, score), old, () -> "seed " + seed);
    if (old == null || old != score) set.put(member.getBytes(), score, old);
  }

  private void check(Keyspace keys) {
    var set = SortedSet.find(keys, KEY);
    if (set == null) {
      assertTrue(model.isEmpty(), () -> "seed " + seed);
      return;
    }
    var ordered = new ArrayList<>(model.entrySet());
    ordered.sort(Comparator.comparing(Map.Entry<String, Double>::getValue).thenComparing(Map.Entry::getKey));
    int size = ordered.size();
    assertEquals(size, set.size(), () -> "seed " + seed);
    checkMarks(Objects.requireNonNull(MemberCollection.find(keys, KEY, Type.ZSET)));
    for (int i = 0; i < 10; i++) {
      int rank = random.nextInt(size);
      byte[] member = ordered.get(rank).getKey().getBytes();
      assertEquals(rank, set.rank(member, false), () -> "seed " + seed);
      assertEquals(size - 1 - rank, set.rank(member, true), () -> "seed " + seed);
      boolean reverse = random.nextBoolean();
      int at = reverse ? size - 1 - rank : rank;
      assertArrayEquals(member, set.rangeByRank(at, at + random.nextInt(3), reverse).getFirst().member(),
          () -> "seed " + seed);
      int from = random.nextInt(SCORES);
      int to = from + random.nextInt(SCORES);
      assertEquals(ordered.stream().filter(entry -> entry.getValue() >= from && entry.getValue() < to).count(),
          set.count(SortedSetRange.ofScoreInterval(from, to)), () -> "seed " + seed);
    }
  }

  private void checkMarks(RankedCollection elements) {
    List<byte[]> marks = elements.elementsOf(ElementKind.RANK_PARTITION);
    assertTrue(marks.isEmpty() || elements.elementsOf(ElementKind.TREE_NODE).isEmpty(), () -> "seed " + seed);
    assertEquals(elements.size, elements.rank(new byte[] {-1, -1}), () -> "seed " + seed);
  }

  /** Method: count the records that a reader passes, in a store that it cannot write. */
  @Test
  void marksGiveRanksWithoutAWriteOrAPassOverTheElements() {
    int size = 60_000;
    transact(keys -> {
      var set = SortedSet.create(keys, KEY);
      for (int i = 0; i < size; i++) set.put(("m" + i).getBytes(), i, null);
      set.save();
    });
    OldLayouts.rewriteAll(store);
    var passed = new AtomicInteger();
    try (var reading = new ForwardingTransaction(store.begin(TransactionOptions.READ_ONLY)) {
      @Override
      public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
        Cursor cursor = inner.scan(family, range, direction);
        return (Cursor) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {Cursor.class},
            (_, method, arguments) -> {
              if (method.getName().equals("next")) passed.incrementAndGet();
              return method.invoke(cursor, arguments);
            });
      }
    }) {
      var keys = new Keyspace(store, Clock.SYSTEM);
      keys.useTransaction(reading);
      for (int rank = 0; rank < size; rank += 4999) {
        passed.set(0);
        var set = Objects.requireNonNull(SortedSet.find(keys, KEY));
        assertEquals(rank, set.rank(("m" + rank).getBytes(), false));
        assertTrue(passed.get() > size / 1024 && passed.get() < 1200, passed + " records for the rank " + rank);
      }
    }
  }

  @Test
  void anIteratorSkipsToAnyLaterRank() {
    int size = 20_000;
    transact(keys -> {
      var set = MemberCollection.findOrCreate(keys, KEY, Type.SET);
      for (int i = 0; i < size; i++)
        set.add(ElementKind.SET_MEMBER, String.format("%05d", i).getBytes(), new byte[0]);
      set.save();
    });
    var ranks = new TreeSet<Integer>();
    for (int i = 0; i < 300; i++) ranks.add(random.nextInt(100) + 100 * random.nextInt(1 + random.nextInt(size / 100)));
    transact(keys -> {
      try (var iterator = Objects.requireNonNull(MemberCollection.find(keys, KEY, Type.SET)).rankIterator()) {
        for (int rank : ranks) {
          iterator.skipTo(rank);
          assertTrue(iterator.next());
          assertEquals(String.format("%05d", rank), new String(iterator.current().element()), () -> "seed " + seed);
        }
        iterator.skipTo(size);
        assertTrue(!iterator.next());
      }
    });
  }

  @Test
  void theIndexIsRebuiltAfterWritesOfAnOldBuild() {
    var places = new ArrayList<byte[]>();
    for (int i = 0; i < 3 * MANY; i++) places.add(String.format("%08d", i).getBytes());
    transact(keys -> {
      var set = MemberCollection.findOrCreate(keys, KEY, Type.SET);
      for (byte[] place : places.subList(1, places.size() - 1)) set.add(ElementKind.SET_MEMBER, place, new byte[0]);
      set.save();
    });
    transact(keys -> { // adds an element at the front, and writes the metadata record as that build does
      var set = Objects.requireNonNull(MemberCollection.find(keys, KEY, Type.SET));
      set.put(ElementKind.SET_MEMBER, places.getFirst(), new byte[0]);
      set.size++;
      byte[] record = Arrays.copyOf(Objects.requireNonNull(keys.record(KEY)), Metadata.COLLECTION_BYTES);
      record[Metadata.COLLECTION_BYTES - 1]++;
      keys.put(KEY, record, 0);
    });
    transact(keys -> {
      var set = Objects.requireNonNull(MemberCollection.find(keys, KEY, Type.SET));
      assertEquals(places.size() - 1, set.size);
      assertEquals(places.size() / 2, set.rank(places.get(places.size() / 2)), "counted one by one");
      set.add(ElementKind.SET_MEMBER, places.getLast(), new byte[0]);
      set.save();
    });
    transact(keys -> {
      var set = Objects.requireNonNull(MemberCollection.find(keys, KEY, Type.SET));
      checkMarks(set);
      for (int rank = 0; rank < places.size(); rank += 999) assertEquals(rank, set.rank(places.get(rank)));
    });
  }

  @Test
  void countsByMemberFollowByteOrderForAnyScores() {
    for (int scores = 1; scores <= 2; scores++) {
      int different = scores;
      transact(keys -> {
        var set = SortedSet.create(keys, KEY);
        for (int i = 0; i < 6000; i++) set.put("m%04d".formatted(i).getBytes(), i % different, null);
        set.save();
      });
      transact(keys -> {
        var set = Objects.requireNonNull(SortedSet.find(keys, KEY));
        assertEquals(6000, set.count(SortedSetRange.ofMembers("-".getBytes(), "+".getBytes())));
        assertEquals(4999, set.count(SortedSetRange.ofMembers("(m0500".getBytes(), "[m5499".getBytes())));
        assertEquals(5500, set.count(SortedSetRange.ofMembers("[m0500".getBytes(), "+".getBytes())));
        assertEquals(5499, set.count(SortedSetRange.ofMembers("-".getBytes(), "(m5499".getBytes())));
        assertEquals(0, set.count(SortedSetRange.ofMembers("[n".getBytes(), "+".getBytes())));
      });
    }
  }

  @Test
  void theIndexIsDeletedWithItsCollection() {
    transact(keys -> {
      var set = MemberCollection.findOrCreate(keys, KEY, Type.SET);
      for (int i = 0; i < MANY; i++)
        set.add(ElementKind.SET_MEMBER, String.valueOf(i).getBytes(), new byte[0]);
      set.save();
    });
    transact(keys -> {
      var set = Objects.requireNonNull(MemberCollection.find(keys, KEY, Type.SET));
      for (int i = 0; i < MANY; i++)
        set.remove(ElementKind.SET_MEMBER, String.valueOf(i).getBytes());
      set.save();
    });
    transact(keys -> {
      assertNull(keys.record(KEY));
      try (var left = keys.scan(KeyRange.ALL, Direction.FORWARD)) {
        assertTrue(!left.next(), "nothing is left of it");
      }
    });
  }
}

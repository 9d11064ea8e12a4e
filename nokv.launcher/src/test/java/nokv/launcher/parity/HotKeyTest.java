package nokv.launcher.parity;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Direction;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.txn.Stages;
import nokv.testkit.Await;
import org.junit.jupiter.api.Test;

/** Goal: the changes of one key are evaluated in their order and never conflict. Method: many threads on each form. */
final class HotKeyTest extends InEachForm {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final int THREADS = 8;
  private static final int ROUNDS = 25;

  private static <T> List<T> inThreads(IntFunction<T> step) {
    var threads = IntStream.range(0, THREADS).mapToObj(thread -> CompletableFuture.supplyAsync(
        () -> IntStream.range(0, ROUNDS).mapToObj(round -> step.apply(thread * ROUNDS + round)).toList(),
        Thread.ofPlatform()::start)).toList();
    return threads.stream().flatMap(thread -> thread.join().stream()).toList();
  }

  private static long counter(KvStore store, byte[] key) {
    return Codec.LONG.decode(store.get(key));
  }

  @Test
  void eachIncrementHasItsOwnResultVersionAndChange() {
    inEachForm(store -> {
      byte[] key = bytes("increments");
      long before = store.put(key, Codec.LONG.encode(0L));
      try (ChangeStream stream = store.changes(FAMILY, KeyRange.prefix(key), before)) {
        List<Long> all = LongStream.rangeClosed(1, THREADS * ROUNDS).boxed().toList();
        assertEquals(all, inThreads(_ -> store.increment(FAMILY, key, 1)).stream().sorted().toList());
        var changed = new ArrayList<Long>();
        long last = store.getEntry(FAMILY, key).version();
        for (long resolved = 0; resolved < last;) {
          ChangeBatch batch = stream.next();
          batch.changes().forEach(change -> changed.add(Codec.LONG.decode(change.value())));
          resolved = batch.resolved();
        }
        assertEquals(all, changed);
      }
    });
  }

  @Test
  void exactlyOneOfTheRacingConditionalWritesWins() {
    inEachForm(store -> {
      byte[] key = bytes("swapped");
      store.put(key, Codec.LONG.encode(0L));
      long wins = inThreads(_ -> {
        long seen = counter(store, key);
        return store.compareAndSet(FAMILY, key, Codec.LONG.encode(seen), Codec.LONG.encode(seen + 1));
      }).stream().filter(won -> won).count();
      assertEquals(wins, counter(store, key));
      assertEquals(ROUNDS, inThreads(n -> store.putIfAbsent(FAMILY, bytes("lock" + n % ROUNDS), key) == null).stream()
          .filter(won -> won).count());
    });
  }

  /** Method: no retry, and both counters lie in another region than some of the inserts. */
  @Test
  void additionsNeverConflictWithEachOther() {
    inEachForm(store -> {
      inThreads(n -> {
        try (Transaction transaction = store.begin(new TransactionOptions(false, n % 2 == 0, 0))) {
          byte[] own = bytes((n % 3 == 0 ? "z" : "b") + "-order" + n);
          assertNull(transaction.get(own));
          transaction.put(own, own);
          transaction.add(FAMILY, bytes("a-total"), 2);
          if (n % 5 == 0) transaction.add(FAMILY, bytes("z-total"), 1);
          return n % 4 < 2 ? transaction.commit() : Stages.await(transaction.commitAsync());
        }
      });
      assertEquals(2 * THREADS * ROUNDS, counter(store, bytes("a-total")));
      assertEquals(THREADS * ROUNDS / 5, counter(store, bytes("z-total")));
    });
  }

  @Test
  void blindWritesOverTwoRegionsThatShareAKeyAllSucceed() {
    inEachForm(store -> {
      inThreads(
          n -> store.write(new WriteBatch().put(bytes("a-shared"), bytes("v")).put(bytes("z-own" + n), bytes("v"))));
      assertEquals(THREADS * ROUNDS, store.count(FAMILY, KeyRange.prefix(bytes("z-own"))));
    });
  }

  @Test
  void anAdditionConflictsWithWritersAndSerializableReadersOfItsKey() {
    inEachForm(store -> {
      byte[] key = bytes("guarded");
      try (Transaction writer = store.begin();
          Transaction reader = store.begin(TransactionOptions.SERIALIZABLE);
          Transaction readingAdder = store.begin(TransactionOptions.SERIALIZABLE);
          Transaction loser = store.begin();
          Transaction adder = store.begin()) {
        writer.put(key, Codec.LONG.encode(9L));
        reader.get(key);
        reader.put(bytes("z-other"), key);
        readingAdder.add(FAMILY, key, 1);
        readingAdder.get(key);
        loser.add(FAMILY, key, 1);
        loser.put(bytes("z-contested"), key);
        adder.add(FAMILY, key, 1);
        assertEquals(1, Codec.LONG.decode(adder.get(key)));
        store.increment(FAMILY, key, 10);
        store.put(bytes("z-contested"), key);
        for (Transaction each : List.of(writer, reader, readingAdder, loser)) {
          assertThrows(ConflictException.class, each::commit);
        }
        adder.commit();
      }
      assertEquals(11, counter(store, key));
    });
  }

  @Test
  void everyReadOfATransactionSeesItsSums() {
    inEachForm(store -> {
      List<byte[]> keys = List.of(bytes("sum1"), bytes("sum2"), bytes("sum3"), bytes("sum4"));
      long expiry = store.now() + 3_600_000;
      store.put(FAMILY, keys.get(0), Codec.LONG.encode(10L), expiry);
      store.put(keys.get(3), Codec.LONG.encode(40L));
      List<Long> sums = List.of(13L, 3L, 33L, 3L);
      KeyRange range = KeyRange.prefix(bytes("sum"));
      store.transact(t -> {
        t.put(keys.get(2), Codec.LONG.encode(30L));
        t.delete(keys.get(3));
        for (long delta = 1; delta <= 2; delta++) for (byte[] key : keys) t.add(FAMILY, key, delta);
        for (List<byte[]> values : List.of(keys.stream().map(t::get).toList(), t.multiGet(FAMILY, keys),
            Stages.await(t.multiGetAsync(FAMILY, keys)), t.stream(FAMILY, range).map(each -> each.value()).toList(),
            Stages.await(t.scanAsync(FAMILY, range, Direction.REVERSE, 9)).reversed().stream()
                .map(each -> each.value()).toList())) {
          assertEquals(sums, values.stream().map(Codec.LONG::decode).toList());
        }
      });
      assertEquals(sums, keys.stream().map(key -> counter(store, key)).toList());
      assertEquals(expiry, store.getEntry(FAMILY, keys.getFirst()).expiryMillis());
    });
  }

  @Test
  void anOverflowOrTextFailsTheWholeCommit() {
    inEachForm(store -> {
      store.put(bytes("full"), Codec.LONG.encode(Long.MAX_VALUE));
      store.put(bytes("text"), bytes("text"));
      for (String key : List.of("full", "text")) {
        assertThrows(InvalidArgumentException.class, () -> store.increment(FAMILY, bytes(key), 1));
        assertThrows(InvalidArgumentException.class, () -> store.transact(t -> {
          t.put(bytes("beside"), bytes("v"));
          t.add(FAMILY, bytes(key), 1);
        }));
      }
      assertNull(store.get(bytes("beside")));
      assertEquals(Long.MAX_VALUE, counter(store, bytes("full")));
    });
  }

  @Test
  void additionsThatOutliveTheirCounterLeaveNoneThatLastsForEver() {
    inEachForm(store -> {
      byte[] key = bytes("limiter");
      store.put(FAMILY, key, Codec.LONG.encode(5L), Duration.ofSeconds(2));
      try (Transaction first = store.begin(); Transaction second = store.begin()) {
        assumeTrue(second.get(key) != null, "the machine has paused");
        Await.until("the expiry", () -> store.get(key) == null);
        second.put(bytes("a-limited"), key);
        for (Transaction each : List.of(first, second)) {
          each.add(FAMILY, key, 1);
          each.commit();
          assertNull(store.get(key));
        }
      }
    });
  }

  @Test
  void anExpiredEntryCountsAsAbsent() {
    inEachForm(store -> {
      for (String key : List.of("brief1", "brief2")) {
        store.put(FAMILY, bytes(key), Codec.LONG.encode(5L), Duration.ofMillis(20));
      }
      Await.until("the expiry", () -> store.get(bytes("brief2")) == null);
      assertEquals(1, store.increment(FAMILY, bytes("brief1"), 1));
      assertEquals(0, store.getEntry(FAMILY, bytes("brief1")).expiryMillis());
      assertFalse(store.compareAndSet(FAMILY, bytes("brief2"), Codec.LONG.encode(5L), bytes("v")));
      assertNull(store.putIfAbsent(FAMILY, bytes("brief2"), bytes("v")));
    });
  }

  @Test
  void everyKindOfWriteFollowsTheEarlierAsynchronousOnesOfItsThread() {
    inEachForm(store -> {
      byte[] key = bytes("ordered");
      var map = store.map("ordered", Codec.LONG, Codec.LONG);
      for (long round = 0; round < 20; round++) {
        var _ = store.writeAsync(new WriteBatch().deleteRange(FAMILY, KeyRange.prefix(key)));
        assertEquals(1, store.increment(FAMILY, key, 1));
        var _ = store.writeAsync(new WriteBatch().put(key, Codec.LONG.encode(round)));
        for (int i = 0; i < 5; i++) {
          Transaction adding = store.begin();
          adding.add(FAMILY, key, 1);
          map.in(adding).add(1L, 1);
          var _ = adding.commitAsync();
        }
        assertTrue(store.compareAndSet(FAMILY, key, Codec.LONG.encode(round + 5), key));
        var batch = new WriteBatch();
        map.in(batch).put(2L, round).put(3L, round, Duration.ofHours(1)).delete(1L);
        var _ = store.writeAsync(batch);
        assertEquals(round, map.putIfAbsent(2L, -1L));
        Transaction putting = store.begin();
        map.in(putting).put(4L, round);
        var _ = putting.commitAsync();
        map.deleteRange(KeyRange.ALL);
        assertEquals(0, map.count(KeyRange.ALL));
      }
    });
  }

  @Test
  void transactTellsTheVersionOfItsCommit() {
    inEachForm(store -> {
      byte[] key = bytes("versioned");
      long version = store.transact(TransactionOptions.SERIALIZABLE, t -> t.put(key, key));
      assertEquals(version, store.getEntry(FAMILY, key).version());
      assertArrayEquals(key, store.compute(TransactionOptions.READ_ONLY, t -> t.get(key)));
    });
  }
}

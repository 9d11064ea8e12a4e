package nokv.launcher.parity;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.LongStream;
import nokv.api.Codec;
import nokv.api.ConflictException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.Test;

/** Goal: each way to scan sees the state at its beginning. Method: write ahead of it, on both sides of each page. */
final class ScanRuleTest extends InEachForm {
  private static final long AHEAD = 10_000;
  private static final List<Function<NamedMap<Long, Long>, Iterable<Long>>> LOOPS = List.of(
      map -> () -> map.stream(KeyRange.ALL, Direction.FORWARD).map(Map.Entry::getKey).iterator(),
      map -> map.asMap().keySet(), map -> map.asMap().values());

  private static NamedMap<Long, Long> mapOf(KvStore store, long size) {
    var map = store.map("scanned", Codec.LONG, Codec.LONG);
    map.deleteRange(KeyRange.ALL);
    map.load(LongStream.range(0, size).mapToObj(key -> Map.entry(key, key)).toList());
    return map;
  }

  private static void assertCopiesOnce(NamedMap<Long, Long> map, Iterable<Long> loop, long size) {
    long turns = 0;
    for (long key : loop) {
      assertEquals(turns++, key);
      if (key % 40 > 1) continue;
      map.put(key + AHEAD, key);
      map.delete(key + 17);
    }
    assertEquals(size, turns);
  }

  @Test
  void aLoopSeesNoneOfItsOwnWritesAtAnySize() {
    inEachForm(store -> {
      for (long size : new long[] {1, 15, 16, 17, 48, 1100}) {
        for (var loop : LOOPS) {
          var map = mapOf(store, size);
          try (Transaction transaction = store.begin()) {
            assertCopiesOnce(map.in(transaction), loop.apply(map.in(transaction)), size);
          }
          assertCopiesOnce(map, loop.apply(map), size);
        }
      }
    });
  }

  @Test
  void anAsynchronousScanSeesTheOwnWritesAsTheyWereAtItsCall() {
    inEachForm(store -> {
      var map = mapOf(store, 100);
      try (Transaction transaction = store.begin()) {
        map.in(transaction).delete(0L);
        var scan = map.in(transaction).scanAsync(KeyRange.ALL, Direction.FORWARD, 1000);
        for (long key = 99; key > 0; key--) map.in(transaction).delete(key);
        assertEquals(99, Stages.await(scan).size());
      }
    });
  }

  @Test
  void aSerializableLoopConflictsExactlyWithTheKeysThatItHasReached() {
    inEachForm(store -> {
      for (long read : new long[] {1, 16, 17, 60}) {
        for (long changed : new long[] {read - 1, read}) {
          var map = mapOf(store, 100);
          try (Transaction transaction = store.begin(TransactionOptions.SERIALIZABLE)) {
            assertEquals(read, map.in(transaction).stream(KeyRange.ALL, Direction.FORWARD).limit(read).toList().size());
            map.in(transaction).put(-1L, 0L);
            map.put(changed, 0L);
            if (changed == read) {
              transaction.commit();
              continue;
            }
            String message = assertThrows(ConflictException.class, transaction::commit).getMessage();
            assertTrue(message.startsWith("key " + changed + " of map \"scanned\""), message);
          }
        }
      }
    });
  }
}

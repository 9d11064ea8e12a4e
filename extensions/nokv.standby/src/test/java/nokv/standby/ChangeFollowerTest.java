package nokv.standby;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import nokv.api.Change;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;
import nokv.runtime.feed.ChangeFollower;
import nokv.spi.Environment;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A follower goes from one state of a store to another, and keeps open only the snapshots that are needed. */
final class ChangeFollowerTest {
  private static final byte[] KEY = {1};
  private static final List<ColumnFamily> FAMILIES = List.of(ColumnFamily.DEFAULT, ColumnFamily.of(16, "other"));

  private final Environment.Owned threads = Environment.system(1, 16 << 20, new MetricRegistry());
  private final KvStore store = NoKV.options().vfs("mem").open();
  private final ChangeFollower follower = new ChangeFollower(store, threads.environment().timer(),
      ColumnFamily.DEFAULT, KeyRange.ALL);

  @AfterEach
  void close() {
    follower.release();
    store.close();
    threads.close();
  }

  private Snapshot next() {
    return Stages.await(follower.nextTarget(Duration.ZERO));
  }

  private static void assertClosed(Snapshot state) {
    assertThrows(ClosedException.class, () -> state.get(KEY));
  }

  @Test
  void aTargetThatIsGivenUpLosesNoLastState() {
    Snapshot first = next();
    store.put(KEY, new byte[] {1});
    Stages.await(follower.awaitWrite());
    Snapshot givenUp = next();
    follower.stepBack();
    assertClosed(givenUp);
    assertSame(first, follower.target());
    store.put(KEY, new byte[] {2});
    Stages.await(follower.nextTarget(Duration.ofMillis(1)));
    var values = new ArrayList<Byte>();
    for (var write : follower.lastStates(ColumnFamily.DEFAULT, KeyRange.ALL)) {
      values.add(((WriteBatch.Put) write).value()[0]);
    }
    assertEquals(List.of((byte) 2), values);
    next();
    assertClosed(first);
  }

  @Test
  void aSharedSnapshotClosesWithItsLastUser() {
    store.put(KEY, KEY);
    Snapshot shared = next();
    Runnable first = follower.share(shared);
    Runnable second = follower.share(shared);
    first.run();
    Snapshot unshared = next();
    follower.release();
    assertClosed(unshared);
    assertArrayEquals(KEY, shared.get(KEY));
    second.run();
    assertClosed(shared);
  }

  /** Each commit writes a key of both families, also while a round is read. */
  @Test
  void aRoundEndsAtOneVersionInAllFamilies() {
    var random = new SplittableRandom(1);
    var written = new TreeMap<Long, Integer>();
    var read = new TreeMap<Long, Integer>();
    Runnable write = () -> {
      var batch = new WriteBatch();
      for (ColumnFamily family : FAMILIES) batch.put(family, KEY, new byte[random.nextInt(100)]);
      written.put(store.write(batch.put(ColumnFamily.DEFAULT, new byte[] {2}, KEY)), FAMILIES.size());
    };
    long after = next().timestamp();
    for (int rounds = 0; rounds < 20; rounds++) {
      for (int i = random.nextInt(10); i > 0; i--) write.run();
      try (var round = new ChangeRound(store, FAMILIES, change -> change.key()[0] == 1, after, next(), 300)) {
        while (round.hasNext()) {
          write.run();
          for (Change change : round.next()) read.merge(change.version(), 1, Integer::sum);
        }
        assertTrue(round.reachesPresent());
        after = round.until();
      }
      assertEquals(Map.copyOf(written.headMap(after, true)), read);
    }
  }

  @Test
  void aHoldIsListedAndDroppedAsAFeed() {
    var hold = new HistoryHold("copy");
    assertNull(hold.read(store));
    try (var transaction = store.begin()) {
      long version = transaction.startTimestamp();
      hold.keep(transaction, version);
      assertEquals(new HistoryHold.State(version, 0, transaction.commit()), hold.read(store));
      assertEquals(version, store.feeds().getFirst().acknowledged());
    }
    assertTrue(store.dropFeed("copy"));
    assertNull(hold.read(store));
  }
}

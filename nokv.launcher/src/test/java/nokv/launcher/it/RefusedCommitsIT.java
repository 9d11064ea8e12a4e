package nokv.launcher.it;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.ConflictException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.NoKVException;
import nokv.api.Transaction;
import nokv.testkit.LongRun;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Like {@link RefusalsIT}, for the Java API: a refused commit leaves nothing in the heap of the application. */
@Tag("extended")
@Isolated("measures the heap")
final class RefusedCommitsIT {
  private static final int REPEATS = 100_000;
  private static final byte[] CONTENDED = {1};

  @TempDir
  Path directory;

  @Test
  void anEmbeddedStoreKeepsNothingOfRefusedCommits() throws Exception {
    try (KvStore store = NoKV.options().directory(directory).set("engine.sync", "none").open()) {
      refuseCommits(store, REPEATS);
      for (int i = 0; i < 100; i++) store.put(new byte[] {2, (byte) i}, new byte[100_000]);
    }
    RefusalsIT.spendReserve(directory);
    var rules = List.of(Map.of("op", "allocate", "path", "RESERVE", "action", "full"));
    try (KvStore full = NoKV.options().directory(directory).vfs("fault").set("fault.rules", rules).open()) {
      repeat(DiskFullException.class, REPEATS, key -> full.put(key, key));
      repeat(DiskFullException.class, REPEATS, key -> {
        try (Transaction transaction = full.begin()) {
          transaction.put(key, key);
          transaction.commit();
        }
      });
    }
  }

  @Test
  void aClientOfAClusterKeepsNothingOfRefusedCommits() throws Exception {
    try (var machines = new TestCluster(directory, TestCluster.REPLICAS, false, List.of())) {
      machines.startAll();
      try (KvStore store = NoKV.fromConfig(machines.file(TestCluster.CLIENT))) {
        refuseCommits(store, LongRun.choose(REPEATS / 20, REPEATS));
      }
    }
  }

  private static void refuseCommits(KvStore store, int repeats) throws Exception {
    byte[] tooLong = new byte[KvStore.MAX_KEY_BYTES + 1];
    repeat(ConflictException.class, repeats, key -> {
      try (Transaction loser = store.begin()) {
        loser.get(CONTENDED);
        loser.put(key, key);
        loser.put(CONTENDED, key);
        store.put(CONTENDED, CONTENDED);
        loser.commit();
      }
    });
    repeat(InvalidArgumentException.class, repeats, key -> store.transact(transaction -> {
      transaction.put(key, key);
      transaction.put(tooLong, key);
    }));
  }

  private static void repeat(Class<? extends NoKVException> refusal, int repeats, Consumer<byte[]> write)
      throws Exception {
    LiveHeap.assertNoLeak(refusal.getSimpleName(), ProcessHandle.current().pid(), repeats, (from, to) -> {
      for (int i = from; i < to; i++) {
        byte[] key = ("key" + i).getBytes(UTF_8);
        assertThrows(refusal, () -> write.accept(key));
      }
    });
  }
}

package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.engine.lsm.LsmEngineProvider;
import nokv.raftstore.client.Router;
import nokv.raftstore.txn.client.BackupTarget;
import nokv.raftstore.txn.client.RaftStore;
import nokv.runtime.backup.Backup;
import nokv.runtime.backup.BackupChain;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.testkit.LongRun;
import nokv.vfs.MemVfs;
import nokv.vlog.VlogProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a store that is restored from the backups of a cluster equals the cluster at that version. Method: backups are
 * taken during random writes, transactions and range deletes, while regions split and merge, stores lose power and are
 * isolated, and messages are lost. The states come from snapshots that were read meanwhile, and from reads at the
 * versions of commits.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class BackupSimulationTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final LsmEngineProvider LSM = new LsmEngineProvider();
  private static final Options OPTIONS = Options.parse("engine", LSM.options(), Map.of("table_size", "32KiB"));
  private static final int KEYS = 9;
  private static final int BACKUPS = 3;
  private static final int RESTORES = 8;
  private static final Duration TIMEOUT = Duration.ofMinutes(20);

  /** With the second seed, a read gets no answer while it resolves a lock. */
  @ParameterizedTest
  @ValueSource(longs = {1, 1963})
  void aRestoredStoreEqualsTheClusterAtItsVersion(long seed) {
    new Run(seed).run();
  }

  @Tag("long")
  @Test
  void aRestoredStoreEqualsTheClusterForManySeeds() {
    LongRun.forSeeds(50, seed -> new Run(seed).run());
  }

  private static final class Run {
    private final long seed;
    private final Random random;
    private final SimulatedCluster cluster;
    private final RandomFaults faults;
    private final RaftStore store;
    private final MemVfs disk = MemVfs.plain();
    private final List<Long> commits = new ArrayList<>();
    private final TreeMap<Long, Map<String, String>> states = new TreeMap<>();
    private int pending;
    private int restores;

    Run(long seed) {
      this.seed = seed;
      cluster = new SimulatedCluster(seed, 3, Map.of(), "d", "g");
      random = cluster.world.random();
      faults = new RandomFaults(cluster);
      cluster.start();
      var environment = cluster.world.start().environment();
      var router = new Router(environment, cluster.network.of(99), cluster.topology,
          Router.Settings.of(cluster.topology));
      store = new RaftStore(environment, router, cluster.oracle, 1 << 20, Duration.ofHours(1));
    }

    void run() {
      try {
        var directories = new ArrayList<String>();
        long end = 0;
        for (int i = 0; i < BACKUPS; i++) {
          int wanted = commits.size() + 15;
          while (commits.size() < wanted) step();
          directories.add("backup" + i);
          var backup = store
              .backupAsync(new BackupTarget(disk, LSM, OPTIONS, false), directories.getLast(), end, bytes -> {})
              .toCompletableFuture();
          while (!backup.isDone()) step();
          end = backup.join().to();
        }
        cluster.heal();
        cluster.await("the end of all writes", TIMEOUT, () -> pending == 0);
        check(BackupChain.read(disk, directories));
        cluster.stop();
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError("seed " + seed, e);
      }
    }

    private void step() {
      assertTrue(cluster.world.nanos() < TIMEOUT.toNanos(), "the backups do not end");
      faults.inject();
      faults.reshape();
      for (int i = 0; i < 60; i++) cluster.step();
      if (pending >= 3 || random.nextInt(3) > 0) return;
      pending++;
      (random.nextInt(8) == 0 ? readState() : write().thenAccept(commits::add))
          .whenComplete((done, error) -> pending--);
    }

    private byte[] key() {
      return new byte[] {(byte) ('a' + random.nextInt(KEYS)), (byte) random.nextInt(3)};
    }

    private byte[] value() {
      return ByteBuffer.allocate(random.nextInt(20) == 0 ? 2000 : Long.BYTES).putLong(random.nextLong()).array();
    }

    private CompletionStage<Long> write() {
      return switch (random.nextInt(12)) {
        case 0 -> store.writeAsync(new WriteBatch().deleteRange(FAMILY, KeyRange.from(key())));
        case 1, 2 -> store.writeAsync(new WriteBatch().delete(FAMILY, key()));
        case 3, 4, 5, 6 -> store.writeAsync(new WriteBatch().put(FAMILY, key(), value()));
        default -> store.beginAsync(TransactionOptions.READ_WRITE).thenCompose(transaction -> {
          for (int i = random.nextInt(1, 5); i > 0; i--) transaction.put(FAMILY, key(), value());
          return transaction.commitAsync();
        });
      };
    }

    private CompletionStage<Void> readState() {
      return store.snapshotAsync().thenCompose(snapshot -> snapshot
          .scanAsync(FAMILY, KeyRange.ALL, Direction.FORWARD, Integer.MAX_VALUE).thenAccept(entries -> {
            var state = new TreeMap<String, String>();
            entries.forEach(entry -> state.put(hex(entry.key()), hex(entry.value())));
            states.put(snapshot.timestamp(), state);
          }).whenComplete((done, error) -> snapshot.close()));
    }

    private Map<String, String> readAt(long version) {
      var state = new TreeMap<String, String>();
      for (int i = 0; i < 3 * KEYS; i++) {
        byte[] key = {(byte) ('a' + i / 3), (byte) (i % 3)};
        var read = store.getAtAsync(FAMILY, key, version).toCompletableFuture();
        cluster.await("a read", TIMEOUT, read::isDone);
        if (read.join() != null) state.put(hex(key), hex(read.join().value()));
      }
      return state;
    }

    private static String hex(byte[] bytes) {
      return HexFormat.of().formatHex(bytes);
    }

    private void check(BackupChain chain) {
      long first = chain.backups().getFirst().to() - 1;
      long last = chain.backups().getLast().to() - 1;
      var versions = new ArrayList<Long>();
      for (Backup backup : chain.backups()) versions.add(backup.to() - 1);
      var read = new ArrayList<>(states.subMap(first, last).keySet());
      List<Long> committed = commits.stream().filter(version -> version > first && version <= last).toList();
      for (int i = 0; i < RESTORES; i++) {
        versions.add(i % 2 == 0 && !read.isEmpty()
            ? read.remove(random.nextInt(read.size()))
            : committed.get(random.nextInt(committed.size())) - random.nextInt(2));
      }
      for (long version : versions) {
        assertEquals(states.containsKey(version) ? states.get(version) : readAt(version), restore(chain, version),
            "at " + version);
      }
    }

    private Map<String, String> restore(BackupChain chain, long version) {
      String directory = "restored" + restores++;
      var vlog = new VlogProvider();
      var state = new TreeMap<String, String>();
      try (var threads = Environment.system(1, 1 << 28, new MetricRegistry());
          var values = vlog.open(threads.environment(), Options.parse("vlog", vlog.options(), Map.of()), disk,
              directory,
              false);
          var engine = LSM.open(threads.environment(), OPTIONS, disk, values, directory, false)) {
        chain.restore(engine, LSM, version, bytes -> {});
        try (var cursor = engine.scan(FAMILY.id(), KeyRange.ALL, Direction.FORWARD, Long.MAX_VALUE, null)) {
          while (cursor.next()) state.put(hex(cursor.key()), hex(cursor.value()));
        }
      }
      return state;
    }
  }
}

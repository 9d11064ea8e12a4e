package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.ChangeBatch;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.FeedEndedException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.SnapshotTooOldException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.conformance.ChangeChecker;
import nokv.raftstore.client.Router;
import nokv.raftstore.placement.PlacementOptions;
import nokv.raftstore.txn.client.ClusterChangeSource;
import nokv.raftstore.txn.client.RaftStore;
import nokv.runtime.feed.Feeds;
import nokv.spi.Kind;
import nokv.spi.txn.Stages;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import nokv.testkit.Simulation;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;

/**
 * Goal: the copy that a feed's reader keeps equals the cluster at each resolved version, and no version of any key is
 * missing. Method: random writes and transactions over several regions, which split, merge and move. Stores lose power
 * and are isolated, messages are lost, clocks differ, old versions are dropped, and the reader crashes. What was
 * committed is read from the engines of the stores.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class FeedSimulationTest {
  private static final long WRITER = 99;
  private static final long READER = 98;
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final ColumnFamily RESULTS = ColumnFamily.of(21, "results");
  private static final int KEYS = 9;
  private static final int LONG_SEEDS = 500;
  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final Duration MAX_PAUSE = Duration.ofMillis(500);
  /** Short, because most of a run would otherwise be spent on waiting for lost messages. */
  private static final Duration ATTEMPT_TIMEOUT = Duration.ofMillis(100);
  /** Old versions are dropped after a second, if no feed needs them. */
  private static final PlacementOptions PLACEMENT = new PlacementOptions(Duration.ofMillis(300), Duration.ofSeconds(1),
      Duration.ofSeconds(5), Duration.ZERO, Duration.ofHours(72), Duration.ofMillis(500), Duration.ofMinutes(10), 3);
  /** Versions exist for at least the lease of a client. */
  private static final Duration RECORD_INTERVAL = Duration.ofMillis(200);

  @ParameterizedTest
  @Seeds({1, 2})
  void theReadersCopyEqualsTheClusterAtEachResolvedVersion(long seed) {
    new Run(seed).read(40);
  }

  @Tag("long")
  @Test
  void theReadersCopyEqualsTheClusterForManySeeds() {
    LongRun.forSeeds(LONG_SEEDS, seed -> new Run(seed).read(40));
  }

  private record KeyVersion(ByteBuffer key, long version) {}

  private static final class Run {
    private final long seed;
    private final Random random;
    private final SimulatedCluster cluster;
    private final RandomFaults faults;
    private final RaftStore store;
    private final KeyRange range;
    private final ChangeChecker checker;
    /** What the reader did, for the checker, which needs to know all commits first. */
    private final List<Runnable> readings = new ArrayList<>();
    private final Set<KeyVersion> recorded = new HashSet<>();
    private Simulation.Node reader;
    private KvStore readersStore;
    private Feed feed;
    private @Nullable CompletableFuture<ChangeBatch> next;
    private boolean acknowledged;
    private boolean calm;
    private long recordedNanos;
    private long pausedUntilNanos;
    private long resolved;
    private int batches;
    private int pending;

    Run(long seed) {
      this.seed = seed;
      cluster = new SimulatedCluster(seed, SimulatedCluster.topology(4, 3, "d", "g"), Map.of(), PLACEMENT);
      random = cluster.world.random();
      faults = new RandomFaults(cluster);
      cluster.network.delayMillis = 2;
      cluster.start();
      for (SimulatedStore each : cluster.stores) each.stepClock(Duration.ofSeconds(random.nextInt(600) - 300));
      store = open(cluster.world.start(), WRITER);
      range = random.nextBoolean() ? KeyRange.ALL : new KeyRange(new byte[] {'b'}, new byte[] {'h'});
      checker = new ChangeChecker(range);
      // Until the first acknowledgement, a reader without a connection can lose old versions.
      calm = true;
      openFeed();
      while (!acknowledged) {
        step();
        read();
      }
      calm = false;
    }

    private RaftStore open(Simulation.Node life, long address) {
      var router = new Router(life.environment(), cluster.network.of(address), cluster.topology,
          new Router.Settings(cluster.topology.maxRetries(), Duration.ofSeconds(10), ATTEMPT_TIMEOUT));
      return new RaftStore(life.environment(), router, cluster.oracle, 1 << 20, PLACEMENT.lease());
    }

    private void openFeed() {
      reader = cluster.world.start();
      RaftStore opened = open(reader, READER);
      readersStore = SteppingStore.of(opened, this::await);
      var feeds = new Feeds(readersStore, new ClusterChangeSource(opened), reader.environment());
      feed = untilDone(() -> feeds.open("copy", FAMILY, range));
      next = null;
    }

    private void await(CompletableFuture<?> stage) {
      long limit = cluster.world.nanos() + Duration.ofMinutes(2).toNanos();
      while (!stage.isDone()) {
        if (cluster.world.nanos() > limit) throw new AssertionError("an operation does not end, seed " + seed);
        step();
      }
    }

    private static <T> T untilDone(Supplier<T> work) {
      for (int attempt = 1;; attempt++) {
        try {
          return work.get();
        } catch (NoKVException e) {
          if (attempt == 100) throw e;
        }
      }
    }

    private void step() {
      if (!calm) {
        faults.inject();
        faults.reshape();
      }
      for (int i = 0; i < 20; i++) cluster.step();
      if (cluster.world.nanos() - recordedNanos > RECORD_INTERVAL.toNanos()) recordCommits();
    }

    void read(int count) {
      long limit = cluster.world.nanos() + TIMEOUT.toNanos();
      try {
        while (batches < count) {
          assertTrue(cluster.world.nanos() < limit, () -> batches + " batches in " + TIMEOUT);
          step();
          // After a pause of the writers, the stores confirm for their regions that nothing has changed.
          if (random.nextInt(200) == 0) pausedUntilNanos = cluster.world.nanos() + random.nextLong(MAX_PAUSE.toNanos());
          if (pending < 4 && cluster.world.nanos() > pausedUntilNanos && random.nextInt(3) == 0) write();
          read();
        }
        calm = true;
        cluster.heal();
        while (pending > 0) step();
        long last = Stages
            .await(awaited(store.writeAsync(new WriteBatch().put(FAMILY, new byte[] {'c'}, new byte[1]))));
        while (resolved < last) {
          step();
          read();
        }
        recordCommits();
        readings.forEach(Runnable::run);
        cluster.stop();
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError("seed " + seed, e);
      }
    }

    private <T> CompletionStage<T> awaited(CompletionStage<T> stage) {
      await(stage.toCompletableFuture());
      return stage;
    }

    /** Adds all versions on all stores to the checker. */
    private void recordCommits() {
      recordedNanos = cluster.world.nanos();
      for (SimulatedStore each : cluster.stores) if (each.isUp()) recordCommits(each);
    }

    private void recordCommits(SimulatedStore of) {
      try (var versions = of.engine.versions(FAMILY.id(), KeyRange.ALL, null)) {
        while (versions.next()) {
          if (versions.kind() == Kind.LOCK_ONLY) continue;
          if (!recorded.add(new KeyVersion(ByteBuffer.wrap(versions.key()), versions.version()))) continue;
          checker.committed(versions.version(), versions.key(),
              versions.kind() == Kind.PUT ? versions.value() : null);
        }
      }
    }

    // Writers

    private byte[] key() {
      return new byte[] {(byte) ('a' + random.nextInt(KEYS)), (byte) random.nextInt(3)};
    }

    private byte[] value() {
      return ByteBuffer.allocate(random.nextInt(20) == 0 ? 2000 : Long.BYTES).putLong(random.nextLong()).array();
    }

    private void write() {
      pending++;
      (random.nextBoolean() ? store.writeAsync(batch()) : transact()).whenComplete((version, error) -> pending--);
    }

    private WriteBatch batch() {
      var batch = new WriteBatch();
      for (int i = random.nextInt(1, 4); i > 0; i--) {
        if (random.nextInt(4) == 0) batch.delete(FAMILY, key());
        else batch.put(FAMILY, key(), value());
      }
      return batch;
    }

    private CompletionStage<Long> transact() {
      return store.beginAsync(TransactionOptions.READ_WRITE).thenCompose(transaction -> {
        for (int i = random.nextInt(1, 5); i > 0; i--) transaction.put(FAMILY, key(), value());
        return transaction.commitAsync();
      });
    }

    // The reader

    private void read() {
      var waiting = next;
      if (waiting == null) {
        next = feed.nextAsync().toCompletableFuture();
      } else if (random.nextInt(300) == 0 && !calm) {
        crash();
      } else if (waiting.isDone()) {
        next = null;
        try {
          ChangeBatch batch = Stages.await(waiting);
          batches++;
          readings.add(() -> checker.accept(batch));
          if (batch.resolved() != 0) resolved = batch.resolved();
          if (random.nextBoolean()) acknowledge(batch);
        } catch (SnapshotTooOldException | FeedEndedException e) {
          throw e;
        } catch (NoKVException e) {
          // The stream continues when the cluster answers again.
        }
      }
    }

    private void acknowledge(ChangeBatch batch) {
      if (random.nextBoolean()) {
        try (Transaction transaction = readersStore.begin()) {
          transaction.put(RESULTS, new byte[] {'x'}, new byte[] {1});
          feed.acknowledge(batch, transaction);
          transaction.commit();
        } catch (NoKVException e) {
          // Its outcome may be unknown, so the position is stored once more.
        }
      }
      untilDone(() -> {
        feed.acknowledge(batch);
        return true;
      });
      acknowledged = true;
      readings.add(checker::save);
    }

    private void crash() {
      reader.kill();
      readings.add(checker::crash);
      openFeed();
    }
  }
}

package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.raftstore.client.Router;
import nokv.raftstore.proto.Request;
import nokv.raftstore.txn.client.RaftStore;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import nokv.testkit.Simulation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: an entry with a lifetime of ten seconds exists for ten seconds of real time, regardless of which process
 * writes, judges or reads it. Method: the clocks of stores, clients and the oracle differ by hours and are changed
 * repeatedly, while stores lose power and leadership moves.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
class ExpirySimulationTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final Duration TIME_TO_LIVE = Duration.ofSeconds(10);
  /** Tolerance: 0.5 % clock drift, and the age of a client's last time update. */
  private static final long SLACK_NANOS = 200_000_000;

  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5})
  void aTimeToLiveIsTrueTimeThoughAllClocksAreHoursApart(long seed) {
    new ExpiryRun(seed).run(Duration.ofSeconds(60));
  }

  @Test
  @Tag("long")
  void aTimeToLiveIsTrueTimeThoughAllClocksAreHoursApartForManySeeds() {
    LongRun.forSeeds(2000, seed -> new ExpiryRun(seed).run(Duration.ofSeconds(60)));
  }

  private static final class ExpiryRun {
    private final long seed;
    private final SimulatedCluster cluster;
    private final Simulation world;
    private final List<Simulation.Node> lives = new ArrayList<>();
    private final List<RaftStore> clients = new ArrayList<>();
    private int keys;
    private int seenAlive;
    private int seenGone;
    private String wrong;

    ExpiryRun(long seed) {
      this.seed = seed;
      cluster = new SimulatedCluster(seed, 3, Map.of(), "m");
      world = cluster.world;
      cluster.start();
      for (long i = 0; i < 2; i++) {
        var life = world.start();
        lives.add(life);
        var settings = new Router.Settings(8, Duration.ofSeconds(10), Duration.ofSeconds(3));
        var router = new Router(life.environment(), cluster.network.of(98 + i), cluster.topology, settings);
        clients.add(new RaftStore(life.environment(), router, cluster.oracle, 1 << 20, Duration.ofHours(1)));
      }
    }

    private Duration hours() {
      return Duration.ofMillis(world.random().nextInt(20_000_000) - 10_000_000);
    }

    private RaftStore client() {
      return clients.get(world.random().nextInt(clients.size()));
    }

    void run(Duration time) {
      for (SimulatedStore store : cluster.stores) store.stepClock(hours());
      for (var life : lives) life.stepWallClock(hours());
      cluster.oracle.stepClock(hours());
      long end = world.nanos() + time.toNanos();
      for (long next = 0; world.nanos() < end; cluster.step()) {
        if (world.nanos() < next) continue;
        next = world.nanos() + 100_000_000;
        disturb();
        put();
      }
      cluster.heal();
      cluster.pass(Duration.ofSeconds(20));
      if (wrong != null) throw new AssertionError(wrong + ", seed " + seed);
      assertTrue(seenAlive > 50 && seenGone > 50,
          () -> seenAlive + " seen alive and " + seenGone + " seen expired are too few for a result, seed " + seed);
    }

    private void disturb() {
      switch (world.random().nextInt(100)) {
        case 0, 1, 2 -> {
          SimulatedStore store = cluster.any();
          if (store.isUp()) store.stepClock(hours());
        }
        case 3 -> lives.get(world.random().nextInt(lives.size())).stepWallClock(hours());
        case 4 -> cluster.oracle.stepClock(hours());
        case 5 -> {
          if (cluster.stores.stream().allMatch(SimulatedStore::isUp)) cluster.any().crash();
        }
        case 6, 7, 8, 9, 10 -> cluster.stores.stream().filter(each -> !each.isUp()).forEach(store -> {
          store.start();
          store.stepClock(hours());
        });
        default -> {}
      }
    }

    /** Writes a new key, which two clients read around the middle of its lifetime and after its end. */
    private void put() {
      byte[] key = {(byte) (world.random().nextBoolean() ? 'a' : 'z'), (byte) (keys >> 8), (byte) keys++};
      long begun = world.nanos();
      var client = client();
      // Use the client's current estimate of the time, like a frontend; the client may have to request it.
      cluster.oracle.now().thenCompose(now -> {
        return client.writeAsync(new WriteBatch().put(FAMILY, key, key, now + TIME_TO_LIVE.toMillis()));
      }).whenComplete((version, error) -> {
        if (error != null) return;
        long least = begun + TIME_TO_LIVE.toNanos() - SLACK_NANOS;
        long most = world.nanos() + TIME_TO_LIVE.toNanos() + SLACK_NANOS;
        for (int second : new int[] {0, 5, 9, 11, 15}) {
          lives.getFirst().schedule(Duration.ofSeconds(second), () -> look(key, least, most));
        }
      });
    }

    private void look(byte[] key, long least, long most) {
      long begun = world.nanos();
      CompletionStage<byte[]> read = world.random().nextBoolean()
          ? client().getAsync(FAMILY, key)
          : client().multiGetAsync(FAMILY, List.of(key)).thenApply(List::getFirst);
      read.whenComplete((value, error) -> {
        if (error != null) return;
        if (value != null) seenAlive++;
        else seenGone++;
        long early = least - world.nanos();
        long late = begun - most;
        if (value == null && early > 0) wrong = "a key expired " + early / 1_000_000 + " ms too early";
        if (value != null && late > 0) wrong = "a key existed " + late / 1_000_000 + " ms too long";
      });
    }
  }

  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true", "false, false"})
  void theManyLocksOfADeadClientAreResolvedInFewRequests(boolean committed, boolean forward) {
    int keys = 3000;
    var script = new ScriptedCluster(1, 3, "m");
    var life = script.cluster.world.start();
    long dying = 97;
    var topology = script.cluster.topology;
    var router = new Router(life.environment(), script.cluster.network.of(dying), topology,
        Router.Settings.of(topology));
    var client = new RaftStore(life.environment(), router, script.cluster.oracle, 1 << 20, Duration.ofHours(1));
    int[] resolves = {0};
    boolean[] stopped = {false};
    script.cluster.network.filter = (from, to, said) -> {
      if (!(said instanceof Request request)) return false;
      if (request.hasResolveLock()) resolves[0]++;
      boolean lost = from == dying && request.hasCommit()
          && (!committed || request.getCommit().getKeys(0).getKey().byteAt(0) == 'z');
      stopped[0] |= lost;
      return lost;
    };
    var transaction = script.get(client.beginAsync(TransactionOptions.READ_WRITE));
    transaction.put(FAMILY, new byte[] {'a'}, new byte[1]);
    for (int i = 0; i < keys; i++) transaction.put(FAMILY, new byte[] {'z', (byte) (i >> 8), (byte) i}, new byte[1]);
    transaction.commitAsync();
    script.runUntil("the commit", () -> stopped[0]);
    life.kill();
    script.pass(Duration.ofSeconds(10));
    for (int read = 0; read < keys; read += 7) {
      int i = forward ? read : keys - 1 - read;
      byte[] value = script.get(script.client.getAsync(FAMILY, new byte[] {'z', (byte) (i >> 8), (byte) i}));
      assertEquals(committed, value != null, "key " + i);
    }
    assertTrue(resolves[0] > 0 && resolves[0] < 40, resolves[0] + " requests");
  }

  /** The transaction cannot be finished without its last lock until that has expired. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, -1, 24})
  void aClientThatDiesLeavesItsKeysLockedForSecondsWhateverItsClockSays(int hoursAhead) {
    var script = new ScriptedCluster(1, 3, "m");
    var life = script.cluster.world.start();
    life.stepWallClock(Duration.ofHours(hoursAhead));
    long dying = 97;
    var topology = script.cluster.topology;
    var router = new Router(life.environment(), script.cluster.network.of(dying), topology,
        Router.Settings.of(topology));
    var client = new RaftStore(life.environment(), router, script.cluster.oracle, 1 << 20, Duration.ofHours(1));
    byte[] a = {'a'};
    byte[] z = {'z'};
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, a, a).put(FAMILY, z, z)));
    boolean[] locked = {false};
    script.cluster.network.filter = (from, to, said) -> {
      if (from != dying || !(said instanceof Request request) || !request.hasPrewrite()) return false;
      boolean last = request.getPrewrite().getMutations(0).getKey().getKey().byteAt(0) == 'z';
      locked[0] |= !last;
      return last;
    };
    var transaction = script.get(client.beginAsync(TransactionOptions.READ_WRITE));
    // Long enough for the age of the lock to matter.
    script.pass(Duration.ofSeconds(20));
    transaction.put(FAMILY, a, z);
    transaction.put(FAMILY, z, a);
    transaction.commitAsync();
    script.runUntil("the first lock", () -> locked[0]);
    script.pass(Duration.ofMillis(500));
    life.kill();
    long begun = script.cluster.world.nanos();
    assertNotNull(script.get(script.client.getAsync(FAMILY, a)));
    long waited = (script.cluster.world.nanos() - begun) / 1_000_000;
    assertEquals(2_800, waited, 1_500.0, "milliseconds until the key could be read");
  }
}

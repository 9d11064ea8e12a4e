package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Arrays;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.WriteBatch;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: the appends that a busy leader holds back cost no write, and little time when a store fails. Method: a client
 * of a simulated cluster writes without a pause, and either follower or the leader fails.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
final class BusyLeaderTest {
  private static final byte[] KEY = {'k'};
  private static final int WRITES = 100;
  private static final int WAVE = 8;

  /** Returns the milliseconds of each write, sorted. */
  private static long[] write(ScriptedCluster script, int count) {
    long[] millis = new long[count];
    for (int i = 0; i < count; i++) {
      long began = script.cluster.world.nanos();
      script.get(script.client.writeAsync(new WriteBatch().put(ColumnFamily.DEFAULT, KEY, new byte[] {(byte) i})));
      millis[i] = (script.cluster.world.nanos() - began) / 1_000_000;
    }
    Arrays.sort(millis);
    return millis;
  }

  private static ScriptedCluster busy(long seed, int stores) {
    var script = new ScriptedCluster(seed, stores);
    write(script, WRITES);
    return script;
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4, 5})
  void onlyAMajorityGetsEachEntryAtOnceAndAllHaveItSoon(int stores) {
    var script = busy(stores, stores);
    int[] appends = {0};
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Message.Append) appends[0]++;
      return false;
    };
    assertTrue(write(script, WRITES)[WRITES - 1] < 10);
    assertEquals(stores / 2, appends[0] / WRITES);
    script.pass(Duration.ofMillis(250));
    for (int store = 2; store <= stores; store++) {
      assertEquals(script.peer(1, 1).appliedIndex(), script.peer(store, 1).appliedIndex());
    }
    script.settle();
  }

  @ParameterizedTest
  @ValueSource(longs = {2, 3})
  void aFollowerThatStallsDelaysOneWriteByLessThanATick(long follower) {
    var script = busy(1, 3);
    script.store(follower).pause(Duration.ofSeconds(2));
    long[] millis = write(script, WRITES);
    assertTrue(millis[WRITES - 1] < 50 && millis[WRITES - 2] < 10, Arrays.toString(millis));
    script.settle();
  }

  @Test
  void theFasterFollowerSetsThePace() {
    var script = busy(1, 3);
    for (long slow = 2; slow <= 3; slow++) {
      script.store(slow).slowLog(Duration.ofMillis(7));
      script.store(5 - slow).slowLog(Duration.ZERO);
      assertTrue(write(script, 2 * WRITES)[WRITES] < 7, "store " + slow + " is slow");
    }
  }

  @ParameterizedTest
  @Seeds({1, 2, 3, 4, 5, 6})
  void theFollowerWithAllWritesLeadsWithinASecond(long seed) {
    for (long spare = 2; spare <= 3; spare++) {
      var script = busy(seed, 3);
      script.store(spare).pause(Duration.ofMillis(100));
      write(script, WRITES);
      script.store(1).crash();
      script.cluster.await("a leader", Duration.ofSeconds(1), () -> script.leader(1) != 0);
      assertArrayEquals(new byte[] {WRITES - 1}, script.get(script.client.getAsync(ColumnFamily.DEFAULT, KEY)));
      script.settle();
    }
  }

  /** Writes to the next few of many regions at once, and returns the milliseconds. */
  private static long writeWave(ScriptedCluster script, int wave) {
    long began = script.cluster.world.nanos();
    IntStream.range(WAVE * wave, WAVE * (wave + 1)).mapToObj(i -> new byte[] {(byte) ('a' + i % 26)})
        .map(key -> script.client.writeAsync(new WriteBatch().put(key, key))).toList().forEach(script::get);
    long millis = (script.cluster.world.nanos() - began) / 1_000_000;
    script.pass(Duration.ofMillis(4));
    return millis;
  }

  private static ScriptedCluster busyRegions() {
    var script = new ScriptedCluster(2, 3, "bcdefghijklmnopqrstuvwxyz".split(""));
    for (var region : script.cluster.topology.regions()) {
      long from = script.leader(region.id());
      RegionPeer leader = script.peer(from, region.id());
      script.store(from).store.loop.post(() -> leader.transferLeadership(script.peer(1, region.id()).self()));
    }
    script.pass(Duration.ofMillis(300));
    for (int wave = 0; wave < 30; wave++) writeWave(script, wave);
    return script;
  }

  @Test
  void regionsWithFewWritesEachSpareTheSameStore() {
    var script = busyRegions();
    int[] appends = new int[4];
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Message.Append) appends[(int) to]++;
      return false;
    };
    int all = 0;
    int wavesToBoth = 0;
    for (int wave = 0; wave < WRITES; wave++) {
      Arrays.fill(appends, 0);
      writeWave(script, wave);
      all += appends[2] + appends[3];
      if (appends[2] > 0 && appends[3] > 0) wavesToBoth++;
    }
    assertTrue(all < 1.4 * WAVE * WRITES && wavesToBoth < 0.4 * WRITES, all + " appends, " + wavesToBoth + " waves");
    script.settle();
  }

  @ParameterizedTest
  @ValueSource(longs = {2, 3})
  void allRegionsAvoidAStoreThatHasDelayedOne(long follower) {
    var script = busyRegions();
    script.store(follower).pause(Duration.ofSeconds(2));
    long[] millis = IntStream.range(0, 30).mapToLong(wave -> writeWave(script, wave)).sorted().toArray();
    assertTrue(millis[29] < 50 && millis[28] < 10, Arrays.toString(millis));
    script.settle();
  }
}

package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.Gauge;
import java.time.Duration;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.StoreRank;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: each symptom gives a store its rank, and leaders follow the ranks. Method: a cluster led by store 1. */
final class RanksTest {
  private final ScriptedCluster script = new ScriptedCluster(1, 3);
  private final long firstTerm = script.peer(1, 1).node.term();

  @AfterEach
  void stop() {
    script.cluster.stop();
  }

  private StoreStatus statusOf(long store) {
    var request = Request.newBuilder().setStoreStatus(StoreStatusRequest.getDefaultInstance()).build();
    return script.cluster.ask(script.store(store), request).getStoreStatus();
  }

  private void writeFor(int seconds) {
    for (int i = 0; i < 5 * seconds; i++) {
      if (script.leader(1) != 0) script.cluster.write(script.store(script.leader(1)), script.region(1), 0);
      script.pass(Duration.ofMillis(200));
    }
  }

  private long elections() {
    return script.peer(2, 1).node.term() - firstTerm;
  }

  @ParameterizedTest
  @ValueSource(strings = {"disk.running_sync_millis", "cache.running_fetch_millis"})
  void aLeaderWhoseFlushOrReadHangsHandsOverWithinSecondsEvenIfItsRegionSleeps(String metric) {
    script.runUntil("sleep", () -> script.peer(1, 1).ticker.isAsleep());
    long since = script.cluster.world.millis();
    script.store(1).environment.metrics().remove(metric);
    script.store(1).environment.metrics().register(metric,
        (Gauge<Long>) () -> script.cluster.world.millis() - since);
    script.pass(Duration.ofSeconds(7));
    assertNotEquals(1, script.leader(1));
    assertEquals(StoreRank.RANK_SLOW, statusOf(1).getRank());
    assertEquals("a sync or a read of a file takes seconds", statusOf(1).getRankReason());
    assertTrue(script.store(1).store.diskMonitor().warning().contains("store 1 has the rank \"slow\", because"));
    writeFor(30);
    assertEquals(StoreRank.RANK_CANNOT_WRITE, statusOf(1).getRank());
    assertEquals(1, elections());
  }

  @Test
  void aLeaderWhoseEngineAppliesNothingHandsOver() {
    script.store(1).applying.hang(true);
    writeFor(8);
    assertNotEquals(1, script.leader(1));
    assertEquals(1, elections());
    script.store(1).applying.hang(false);
  }

  @Test
  void aStoreWhoseEngineHasHungWhileItFollowedCanLeadOnceItHasCaughtUp() {
    script.store(2).applying.hang(true);
    script.cluster.write(script.store(1), script.region(1), 0);
    script.pass(Duration.ofMinutes(2));
    script.store(2).applying.hang(false);
    script.pass(Duration.ofSeconds(1));
    script.store(2).applying.delay(script.store(2).environment.timer(), Duration.ofMillis(200));
    script.transferTo(2);
    writeFor(5);
    assertEquals(StoreRank.RANK_SOUND, statusOf(2).getRank());
    assertEquals(2, script.leader(1));
  }

  @Test
  void anIdleStoreFindsOutWhetherItsDiskIsStillSlow() {
    script.store(1).slowLog(Duration.ofSeconds(1));
    writeFor(8);
    script.pass(Duration.ofMinutes(2));
    assertEquals(StoreRank.RANK_SLOW, statusOf(1).getRank());
    script.store(1).slowLog(Duration.ZERO);
    script.pass(Duration.ofSeconds(20));
    assertEquals(StoreRank.RANK_SOUND, statusOf(1).getRank());
    assertEquals("", statusOf(1).getRankReason());
    assertEquals(1, elections());
  }

  @Test
  void theLeaderGoesToTheStoreWithTheBestRank() {
    createReserves();
    script.store(2).limitDisk(0);
    writeFor(5);
    assertEquals(StoreRank.RANK_SLOW, statusOf(2).getRank());
    script.store(1).hangLog(true);
    writeFor(10);
    assertEquals(3, script.leader(1));
    script.store(1).hangLog(false);
  }

  /** On a large disk, so small a store has none. */
  private void createReserves() {
    script.cluster.stores.forEach(store -> store.limitDisk(8 << 20));
    writeFor(3);
  }

  @Test
  void disksThatFillTogetherMoveNoLeader() {
    createReserves();
    for (SimulatedStore store : script.cluster.stores) {
      store.limitDisk(0);
      writeFor(1);
    }
    writeFor(20);
    assertTrue(script.store(1).store.disk.space.isLacking());
    assertEquals(StoreRank.RANK_SOUND, statusOf(1).getRank());
    assertEquals(0, elections());
  }

  @Test
  void disksThatRecoverTogetherMoveNoLeader() {
    script.cluster.stores.forEach(store -> store.hangLog(true));
    writeFor(8);
    for (SimulatedStore store : script.cluster.stores.reversed()) {
      store.hangLog(false);
      script.pass(Duration.ofMillis(700));
    }
    writeFor(40);
    assertEquals(0, elections());
  }

  @Test
  void aLeaderThatAppliesSlowlyHandsOverEvenIfItsOnlyClientWaitsForEachWrite() {
    SimulatedStore slow = script.store(1);
    slow.applying.delay(slow.environment.timer(), Duration.ofSeconds(4));
    for (int i = 0; i < 3 && script.leader(1) == 1; i++) {
      script.cluster.write(slow, script.region(1), 0);
      script.pass(Duration.ofMillis(4500));
    }
    assertNotEquals(1, script.leader(1));
  }
}

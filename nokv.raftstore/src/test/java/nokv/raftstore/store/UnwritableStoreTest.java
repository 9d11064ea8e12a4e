package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.EngineBatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a store that cannot write does not impair the cluster while a majority can write. Method: a simulated cluster
 * whose disks fill up or hang, one after the other.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
class UnwritableStoreTest {
  private static final Duration SOON = Duration.ofSeconds(5);
  private static final int SECONDS = 4;

  private final SimulatedCluster cluster = new SimulatedCluster(5, 3, Map.of(), "h");

  private void start() {
    cluster.start();
    for (long region = 1; region <= 2; region++) cluster.leader(region);
    writeAll(4);
  }

  /** Writes to all keys through their leaders until the given number of further writes is acknowledged. */
  private void writeAll(int count) {
    int goal = cluster.writes + count;
    cluster.await(count + " writes", Duration.ofSeconds(20), () -> {
      write();
      return cluster.writes >= goal;
    });
  }

  private void write() {
    int key = cluster.world.random().nextInt(16);
    for (SimulatedStore store : cluster.stores) {
      if (!store.isUp()) continue;
      for (Region region : store.store.peers.regions()) {
        if (RegionState.range(region).contains(SimulatedCluster.key(key)) && leads(store, region.getId())) {
          cluster.write(store, region, key);
        }
      }
    }
    for (int i = 0; i < 20; i++) cluster.step();
  }

  /** Fills the current log segment with deletes that have no effect. */
  private void fillLog(SimulatedStore store) {
    fillLog(store, 100);
    fillLog(store, 1);
  }

  private void fillLog(SimulatedStore store, int deletesPerWrite) {
    var refused = new AtomicBoolean();
    while (!refused.get()) {
      var batch = new EngineBatch();
      for (int i = 0; i < deletesPerWrite; i++) batch.delete(0, "none".getBytes(), 1, 0);
      var done = new AtomicBoolean();
      store.engine.writeAsync(batch).whenComplete((sequence, error) -> {
        refused.set(error != null);
        done.set(true);
      });
      cluster.await("a write to the log", SOON, done::get);
    }
  }

  private static boolean leads(SimulatedStore store, long region) {
    RegionPeer peer = store.store.peers.findActive(region);
    return peer != null && peer.leads();
  }

  private static int led(SimulatedStore store) {
    return (int) store.store.peers.activePeers().stream().filter(RegionPeer::leads).count();
  }

  private void awaitTrouble(SimulatedStore store) {
    cluster.await("the store's notice", SOON, () -> {
      write();
      return store.store.disk.problem() != null;
    });
  }

  @Test
  void aLeaderWithAFullDiskHandsOverAndLeadsAgainWhenThereIsSpace() {
    start();
    SimulatedStore full = cluster.leader(1);
    full.fillDisk();
    awaitTrouble(full);
    cluster.await("another leader", SOON, () -> led(full) == 0);
    SimulatedStore next = cluster.leader(1);
    assertNotEquals(full.id, next.id);
    writeAll(100);
    assertEquals(0, led(full), "the store does not campaign");
    full.freeDisk();
    cluster.await("its recovery", SOON, () -> full.store.disk.problem() == null);
    next.crash();
    writeAll(20);
    cluster.healAndAwaitEqualReplicas();
  }

  @Test
  void aFullFollowerIsNotElectedAndCatchesUpWhenThereIsSpace() {
    start();
    SimulatedStore leader = cluster.leader(1);
    SimulatedStore full = cluster.stores.stream().filter(store -> store != leader).findFirst().orElseThrow();
    full.fillDisk();
    awaitTrouble(full);
    Region region = leader.store.peers.findActive(1).region();
    region.getPeersList().stream().filter(peer -> peer.getStoreId() == full.id)
        .forEach(peer -> leader.store.loop.post(() -> leader.store.peers.findActive(1).transferLeadership(peer)));
    cluster.pass(SOON);
    assertEquals(0, led(full));
    writeAll(100);
    full.freeDisk();
    cluster.healAndAwaitEqualReplicas();
  }

  @Test
  void whereAllDisksAreFullReadsGoOnAndWritesAreRefusedUntilAMajorityHasSpace() {
    start();
    SimulatedStore leader = cluster.leader(1);
    cluster.stores.forEach(SimulatedStore::fillDisk);
    cluster.stores.forEach(this::fillLog);
    cluster.await("the notice of all", Duration.ofSeconds(20), () -> {
      write();
      return cluster.stores.stream().allMatch(store -> store.store.disk.problem() != null);
    });
    cluster.pass(SOON);
    int before = cluster.reads;
    Region region = leader.store.peers.findActive(1).region();
    assertTrue(leads(leader, 1), "no other can be elected");
    cluster.read(leader, region, 0);
    cluster.await("a read", SOON, () -> cluster.reads > before);
    List<SimulatedStore> others = cluster.stores.stream().filter(store -> store != leader).toList();
    others.getFirst().freeDisk();
    cluster.pass(SOON);
    assertTrue(leads(leader, 1), "one of three has space: no majority");
    others.getLast().freeDisk();
    cluster.await("a hand-over", SOON, () -> !leads(leader, 1));
    writeAll(20);
    leader.freeDisk();
    cluster.healAndAwaitEqualReplicas();
  }

  @Test
  void aStoreWhoseDiskIsFullAfterItsStartTakesPartAndLeadsNothing() {
    start();
    SimulatedStore full = cluster.leader(1);
    full.crash(1);
    writeAll(20);
    full.start();
    full.fillDisk();
    awaitTrouble(full);
    writeAll(100);
    assertEquals(0, led(full));
    full.freeDisk();
    cluster.healAndAwaitEqualReplicas();
  }

  /** The store cannot store its removal, and no leader sends it messages any more. */
  @Test
  void peersThatWereRemovedFromAFullStoreDoNotCount() {
    start();
    SimulatedStore full = cluster.stores.getLast();
    full.fillDisk();
    awaitTrouble(full);
    cluster.await("another leader", SOON, () -> led(full) == 0);
    for (long id = 1; id <= 2; id++) {
      long peer = full.store.peers.findActive(id).peerId;
      cluster.administer(id, region -> RegionChangeTest.change(ChangePeer.Change.REMOVE, full.id, peer));
    }
    cluster.await("the news of the removal", SOON, () -> full.store.peers.regions().isEmpty());
    cluster.pass(Duration.ofSeconds(20));
    var gauges = full.environment.metrics().getGauges();
    assertEquals(0, gauges.get("region.count").getValue());
    assertEquals(0, gauges.get("region.without_leader").getValue());
    assertTrue(full.environment.events().after(0).stream()
        .noneMatch(event -> event.kind().equals("majority-lost")), "a false alarm");
    full.freeDisk();
    cluster.await("their end", Duration.ofSeconds(20), () -> full.store.peers.all().isEmpty());
    cluster.pass(SOON);
    cluster.healAndAwaitEqualReplicas();
  }

  /** @param valueBytes below and above the threshold of the value log */
  @ParameterizedTest
  @ValueSource(ints = {150, 2000})
  void aFullStoreErasesARemovedRegionAndWritesAgain(int valueBytes) {
    start();
    SimulatedStore full = cluster.stores.getLast();
    full.limitDisk(4 << 20);
    for (int key = 0; key < (2 << 20) / valueBytes;) {
      var batch = new EngineBatch();
      while (batch.byteSize() < 16 << 10) batch.put(0, ("z" + key++).getBytes(), 1, 0, 0, new byte[valueBytes]);
      var flushed = full.engine.writeAsync(batch).thenCompose(_ -> full.engine.flush()).toCompletableFuture();
      cluster.await("a flush", SOON, flushed::isDone);
    }
    cluster.pass(Duration.ofSeconds(10));
    full.limitDisk(0);
    while (full.store.disk.problem() == null) writeAll(20);
    cluster.await("another leader", SOON, () -> led(full) == 0);
    writeAll(20);
    assertNotNull(full.store.disk.problem());

    long peer = full.store.peers.findActive(2).peerId;
    cluster.administer(2, region -> RegionChangeTest.change(ChangePeer.Change.REMOVE, full.id, peer));
    cluster.await("free space", Duration.ofSeconds(30),
        () -> full.engine.vfs().freeBytes("") > 1 << 20 && full.store.disk.problem() == null);
    writeAll(20);
    cluster.healAndAwaitEqualReplicas();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 200})
  void aDiskThatFillsUpUnderASnapshotDelaysItOnly(int afterMillis) {
    var small = new SimulatedCluster(6, 3,
        Map.of("log_limit", "64KiB", "log_keep", "1KiB", "entry_cache_size", "2KiB"));
    small.start();
    SimulatedStore leader = small.leader(1);
    SimulatedStore behind = small.stores.stream().filter(store -> store != leader).findFirst().orElseThrow();
    long last = behind.store.peers.findActive(1).node.lastIndex();
    behind.crash(1);
    RegionPeer leading = leader.store.peers.findActive(1);
    while (leading.log.truncatedIndex() <= last) {
      small.write(leader, leading.region(), small.world.random().nextInt(16));
      small.pass(Duration.ofMillis(1));
    }
    behind.start();
    small.pass(Duration.ofMillis(afterMillis));
    behind.fillDisk();
    small.pass(SOON);
    int before = small.writes;
    small.write(leader, leading.region(), 1);
    small.await("a write", SOON, () -> small.writes > before);
    behind.freeDisk();
    small.healAndAwaitEqualReplicas();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aLeaderWhoseDiskHangsHandsOver(boolean forGood) {
    start();
    SimulatedStore hanging = cluster.leader(1);
    hanging.hangLog(true);
    awaitHandOver(hanging);
    writeAll(50);
    assertNotNull(hanging.store.disk.problem());
    if (forGood) hanging.crash();
    else hanging.hangLog(false);
    cluster.healAndAwaitEqualReplicas();
  }

  @Test
  void aLogThatHasFailedIsNotReportedAsHanging() {
    start();
    SimulatedStore failed = cluster.leader(1);
    failed.cutPower();
    cluster.await("the failure", SOON, () -> {
      write();
      return failed.store.loop.stopReason() != null;
    });
    cluster.pass(SOON);
    String events = failed.environment.events().after(0).toString();
    assertTrue(events.contains("cannot write its log") && !events.contains("hangs"), events);
    failed.crash();
    cluster.healAndAwaitEqualReplicas();
  }

  private void awaitHandOver(SimulatedStore hanging) {
    cluster.await("another leader", Duration.ofSeconds(10), () -> {
      write();
      return led(hanging) == 0;
    });
  }

  /** The follower lags so far that it needs a snapshot, for which it has no space. */
  @Test
  void aFullFollowerStopsWritesForAMomentAtMost() {
    var small = new SimulatedCluster(7, 3,
        Map.of("log_limit", "64KiB", "log_keep", "1KiB", "entry_cache_size", "2KiB"));
    small.start();
    SimulatedStore leader = small.leader(1);
    SimulatedStore full = small.stores.stream().filter(store -> store != leader).findFirst().orElseThrow();
    full.fillDisk();
    long second = Duration.ofSeconds(1).toNanos();
    long begin = small.world.nanos();
    long last = begin;
    long longest = 0;
    while (last - begin < SECONDS * second) {
      int before = small.writes;
      small.stores.stream().filter(store -> leads(store, 1)).forEach(
          store -> small.write(store, store.store.peers.findActive(1).region(), small.world.random().nextInt(16)));
      for (int step = 0; step < 20; step++) small.step();
      long now = small.world.nanos();
      longest = Math.max(longest, now - last);
      if (small.writes > before) last = now;
      assertTrue(longest < second, "no write for " + longest / 1_000_000 + " ms");
    }
    long failed = small.stores.stream()
        .mapToLong(store -> store.environment.metrics().counter("transport.snapshots_failed").getCount()).sum();
    assertTrue(failed <= 2 * SECONDS, failed + " snapshots were sent in vain");
    full.freeDisk();
    small.healAndAwaitEqualReplicas();
  }

  @Test
  void aFullLeaderLetsWritesWaitWheneverABetterStoreIsAboutToTakeOver() {
    start();
    SimulatedStore leader = cluster.leader(1);
    cluster.stores.forEach(SimulatedStore::fillDisk);
    cluster.stores.forEach(this::fillLog);
    awaitTrouble(leader);
    cluster.pass(SOON);
    RegionPeer peer = leader.store.peers.findActive(1);
    assertTrue(leader.store.disk.proposalError(peer).getMessage().contains("no other store can lead"));
    cluster.network.filter = (from, to, said) -> said instanceof Message.TimeoutNow;
    cluster.stores.stream().filter(store -> store != leader).forEach(SimulatedStore::freeDisk);
    cluster.await("a refusal that clients retry", SOON,
        () -> leader.store.disk.proposalError(peer) instanceof RegionException error
            && error.getMessage().contains("is moving to another leader"));
    cluster.stop();
  }
}

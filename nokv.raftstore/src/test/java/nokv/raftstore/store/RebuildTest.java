package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import nokv.api.KeyRange;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.SnapshotReport;
import nokv.raftstore.proto.StoreReport;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.peer.OutgoingSnapshot;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a new replica gets its data once, and gets them whatever happens meanwhile. Method: a fourth store joins a
 * simulated region; the network counts the entries, and lets faults happen between two chunks.
 */
@Tag("extended")
class RebuildTest {
  private static final int ENTRIES = 100;
  private static final int VALUE_BYTES = 25_000;
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private SimulatedCluster cluster;
  private SimulatedStore leader;
  private SimulatedStore joining;
  private long version;
  private int received;

  private void start(boolean stagesVersions, int entries) {
    cluster = new SimulatedCluster(1, 4, Map.of("log_keep", "16KiB", "log_limit", "256KiB"));
    joining = cluster.stores.getLast();
    joining.stagesVersions = stagesVersions;
    cluster.start();
    cluster.healAndAwaitEqualReplicas();
    leader = cluster.leader(1);
    write(entries);
    cluster.network.onChunk = chunk -> {
      received += (int) chunk.getEntries().getEntriesList().stream()
          .filter(entry -> entry.getValue().size() == VALUE_BYTES).count();
      return chunk;
    };
    leader.endpoint.handle(RegionChangeTest.add(4).setContext(context()).build());
  }

  @AfterEach
  void stop() {
    cluster.stop();
  }

  private Context context() {
    return SimulatedCluster.context(leader.store.peers.regions().getFirst());
  }

  /** A chunk has eleven entries, so the versions of each key span several chunks. */
  private void write(int entries) {
    for (int i = 0; i < entries; i++) {
      var entry = new EngineBatch.Entry(i % 2 * 20, ("x" + i % 4).getBytes(), ++version, Kind.PUT, 0, 0,
          ByteBuffer.allocate(VALUE_BYTES).putLong(version).array());
      var written = leader.regions.confirmByLease(context())
          .thenCompose(lead -> leader.regions.propose(lead, List.of(entry))).toCompletableFuture();
      cluster.await("a write", TIMEOUT, written::isDone);
      written.join();
      cluster.pass(Duration.ofMillis(10));
    }
  }

  private void cutAfter(int entries) {
    cluster.await(entries + " entries", TIMEOUT, () -> received >= entries);
    cluster.network.isolated = joining.id;
    cluster.pass(Duration.ofSeconds(3));
  }

  private boolean hasJoined() {
    return joining.store.peers.regions().stream()
        .anyMatch(region -> region.getPeersList().stream().noneMatch(Peer::getLearner));
  }

  private void awaitCopy() {
    cluster.network.isolated = 0;
    cluster.await("the vote of the new replica", TIMEOUT, this::hasJoined);
    cluster.awaitEqualReplicas();
    assertEquals(contents(leader), contents(joining));
  }

  private static List<String> contents(SimulatedStore store) {
    var found = new ArrayList<String>();
    for (int family : List.of(0, 20)) {
      try (var cursor = store.engine.versions(family, KeyRange.ALL, null)) {
        while (cursor.next()) found.add(cursor.version() + "=" + Arrays.hashCode(cursor.value()));
      }
    }
    return found;
  }

  private SnapshotReport report() {
    return cluster.ask(joining, Request.newBuilder().setStoreStatus(StoreStatusRequest.getDefaultInstance()).build())
        .getStoreStatus().getSnapshots();
  }

  private long count(String outcome) {
    return leader.environment.metrics().counter("transport.snapshots_" + outcome).getCount();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aBrokenTransferContinuesAndTheLogWaitsForIt(boolean stagesVersions) {
    start(stagesVersions, ENTRIES);
    cutAfter(20);
    cluster.network.isolated = 0;
    cutAfter(90);
    assertEquals(received, report().getReceivedBytes() / VALUE_BYTES);
    var toPlacement = StoreReport.newBuilder();
    joining.store.diskMonitor().describe(toPlacement);
    assertEquals(Map.of(1L, report().getReceivedBytes()), toPlacement.getReceivedBytesMap());
    assertEquals(!stagesVersions, joining.disk().exists("store/snapshots/1"));
    write(ENTRIES / 2);
    cluster.pass(Duration.ofSeconds(40));
    awaitCopy();
    assertEquals(List.of(1L, 2L), List.of(count("sent"), count("resumed")));
    assertEquals(ENTRIES, received);
    cluster.pass(Duration.ofSeconds(20));
    assertEquals(0, leader.store.peers.snapshotQueue.heldBytes());
    assertEquals(SnapshotReport.getDefaultInstance(), report());
  }

  private void slowDownAfter(int entries, Duration eachChunk) {
    cluster.await(entries + " entries", TIMEOUT, () -> received >= entries);
    cluster.network.chunkDelays.put(leader.id, eachChunk);
  }

  private void failOver() {
    RegionPeer former = leader.store.peers.findActive(1);
    SimulatedStore next = cluster.stores.get((int) leader.id % 3);
    leader.store.loop.post(() -> former.handle(() -> former.transferLeadership(next.store.peers.findActive(1).self())));
    cluster.await("the failover", TIMEOUT, () -> !next.regions.ledRegions().isEmpty());
    leader = next;
  }

  /** After three failovers, the sender leads again. */
  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aTransferOutlastsFailoversAndTheNextLeaderHasTheLogForIt(int failovers) {
    start(true, ENTRIES);
    slowDownAfter(20, Duration.ofSeconds(3));
    write(ENTRIES / 2);
    for (int i = 0; i < failovers; i++) {
      cluster.pass(Duration.ofSeconds(3));
      failOver();
    }
    write(ENTRIES / 5);
    assertTrue(received < ENTRIES);
    awaitCopy();
    assertEquals(ENTRIES, received);
    cluster.pass(Duration.ofSeconds(20));
    for (SimulatedStore each : cluster.stores) assertEquals(0, each.store.peers.snapshotQueue.heldBytes());
  }

  @Test
  void aLeaderThatStallsDuringATransferIsReplacedAndSoIsItsSnapshot() {
    start(true, 50);
    slowDownAfter(10, Duration.ofHours(1));
    cluster.network.filter = (from, to, said) -> from == leader.id && said instanceof Message.Append;
    cluster.write(leader, leader.store.peers.regions().getFirst(), 0);
    cluster.pass(Duration.ofSeconds(15));
    assertNotSame(leader, cluster.leader(1));
    awaitCopy();
  }

  @Test
  void theLogIsNotHeldBeyondTheSizeOfTheSnapshot() {
    start(true, 30);
    cutAfter(10);
    RegionPeer peer = leader.store.peers.findActive(1);
    long index = peer.appliedIndex();
    write(60);
    cluster.await("a truncation", TIMEOUT, () -> peer.log.truncatedIndex() > index);
    cluster.pass(Duration.ofSeconds(5));
    awaitCopy();
    assertEquals(0, count("resumed"));
  }

  @Test
  void bothSidesGiveUpATransferThatStaysBroken() {
    start(true, 50);
    joining.disk().capacity(1L << 30);
    cutAfter(40);
    long free = joining.disk().freeBytes("store");
    cluster.pass(OutgoingSnapshot.RESUME_TIMEOUT.plusSeconds(5));
    assertFalse(leader.store.peers.findActive(1).snapshots.isSending());
    assertEquals(0, leader.store.peers.snapshotQueue.heldBytes());
    assertEquals(0, report().getTransfersCount());
    assertTrue(joining.disk().freeBytes("store") > free + 500_000);
    awaitCopy();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRestartOfEitherSideBeginsANewTransfer(boolean ofSender) {
    start(true, 30);
    cutAfter(20);
    SimulatedStore restarted = ofSender ? leader : joining;
    restarted.crash();
    restarted.start();
    awaitCopy();
  }

  @Test
  void chunksWithoutPositionsAreDroppedWithTheirStream() {
    start(true, 30);
    var counting = cluster.network.onChunk;
    cluster.network.onChunk = chunk -> counting.apply(chunk).hasEntries()
        ? chunk.toBuilder().setEntries(chunk.getEntries().toBuilder().clearEnd()).build()
        : chunk;
    cutAfter(20);
    assertEquals(0, report().getTransfersCount());
    awaitCopy();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void theReceiverSurvivesAPowerLossAtEveryFileOperation(boolean stagesVersions) {
    for (int at = 1;; at++) {
      start(stagesVersions, 3);
      joining.disk().cutPowerAt(joining.disk().operations() + at);
      cluster.await("operation " + at, TIMEOUT, () -> joining.disk().poweredOff() || hasJoined());
      boolean cut = joining.disk().poweredOff();
      joining.crash(at % 3 / 2.0);
      joining.start();
      awaitCopy();
      if (!cut) return;
      stop();
    }
  }
}

package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.RaftNode;
import nokv.raftstore.store.SimulatedNetwork.NetworkLink;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.rank.Rank;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a leader that commits nothing is replaced, unless its group is only slow. Method: simulated clusters in which
 * heartbeats pass, while entries are lost or take long.
 */
@Tag("extended")
final class StalledLeadersTest {
  private final ScriptedCluster script = new ScriptedCluster(1, 3);
  private final long firstTerm = script.peer(1, 1).node.term();

  @AfterEach
  void stop() {
    script.cluster.stop();
  }

  private CompletionStage<Void> write(int bytes) {
    RegionAccess regions = script.store(script.leader(1)).regions;
    long version = script.get(script.cluster.oracle.next());
    var entry = new EngineBatch.Entry(0, new byte[] {'a'}, version, Kind.PUT, version, 0, new byte[bytes]);
    return regions.confirmLeadership(SimulatedCluster.context(script.region(1)))
        .thenCompose(lead -> regions.propose(lead, List.of(entry)));
  }

  private Rank rankOf(long store) {
    return script.store(store).store.disk.rank.status().rank();
  }

  private long elections() {
    return script.peer(2, 1).node.term() - firstTerm;
  }

  @Test
  void aLeaderWhoseEntriesAreLostIsReplaced() {
    script.cluster.network.filter = (from, to, said) -> from == 1 && said instanceof Message.Append;
    write(10);
    script.pass(Duration.ofSeconds(10));
    assertTrue(script.leader(1) > 1);
    script.get(write(10));
  }

  @Test
  void aLeaderWhoseEntriesAreLostIsReplacedEvenIfItsDiskHangs() {
    script.store(1).hangLog(true);
    aLeaderWhoseEntriesAreLostIsReplaced();
    script.store(1).hangLog(false);
  }

  /** Only one follower could store the entries quickly, but the leader has them already. */
  @Test
  void aSlowLeaderWhoseEntriesAreLostIsReplacedAlthoughAFollowerIsSlowToo() {
    for (long store : new long[] {1, 3}) script.store(store).slowLog(Duration.ofSeconds(1));
    for (int i = 0; i < 3; i++) script.get(write(10));
    script.cluster.network.filter = (from, to, said) -> from == 1 && said instanceof Message.Append;
    write(10);
    script.runUntil("another leader", () -> script.leader(1) > 1);
  }

  private void writeWithBadDisk(String how) {
    switch (how) {
      case "hangs" -> script.store(1).hangLog(true);
      case "full" -> script.store(1).fillDisk();
      default -> script.store(1).limitDisk(100 << 10);
    }
    for (int second = 0; second < 20; second++) {
      if (script.leader(1) != 0) write(8 << 10);
      script.pass(Duration.ofSeconds(1));
    }
  }

  /** One follower keeps the leader in office, and only that follower knows that the other is there. */
  @ParameterizedTest
  @CsvSource({"hangs, 1, 2", "hangs, 3, 1", "full, 1, 3", "full, 2, 1", "nearly full, 1, 2", "nearly full, 3, 1"})
  void aLeaderWithABadDiskAndABrokenLinkIsReplaced(String disk, long from, long to) {
    script.cluster.network.brokenLinks.add(new NetworkLink(from, to));
    writeWithBadDisk(disk);
    assertTrue(script.leader(1) > 1);
    script.get(write(10));
    script.store(1).hangLog(false);
  }

  /** The entries that the follower lacks may be on the failing disk. Only the other follower has them too. */
  @ParameterizedTest
  @ValueSource(strings = {"hangs", "full"})
  void aLeaderWithABadDiskStepsDownIfItReachesOnlyAFollowerThatLags(String disk) {
    script.cluster.network.filter = (from, to, said) -> from == 1 && to == 2 && said instanceof Message.Append;
    script.get(write(10));
    aLeaderWithABadDiskAndABrokenLinkIsReplaced(disk, 1, 3);
  }

  /** The only follower that the leader reaches declines other transfers, because its own entries were lost before. */
  @ParameterizedTest
  @ValueSource(strings = {"hangs", "full"})
  void aStoreThatHasSteppedDownRelievesALeaderWithABadDisk(String disk) {
    script.transferTo(2);
    script.get(write(10));
    script.cluster.network.filter = (from, to, said) -> from == 2 && said instanceof Message.Append;
    write(10);
    script.runUntil("the step down", () -> rankOf(2) == Rank.SLOW);
    script.cluster.network.filter = null;
    script.transferTo(1);
    script.get(write(10));
    script.cluster.network.brokenLinks.add(new NetworkLink(1, 3));
    writeWithBadDisk(disk);
    assertEquals(Rank.SLOW, rankOf(2));
    assertTrue(script.leader(1) > 1);
    script.get(write(10));
    script.store(1).hangLog(false);
  }

  @Test
  void aLeaderWhoseDiskHangsIsReplacedAlthoughItHasNotAppliedAPromotion() {
    var admin = new RegionAdmin(script.store(2).environment, script.router, script.cluster.topology);
    script.get(admin.removePeer(1, 3));
    var _ = admin.addPeer(1, 3, false);
    script.runUntil("a learner", () -> script.peer(1, 1).region().getPeersCount() == 3);
    script.store(1).applying.hang(true);
    script.runUntil("its promotion", () -> script.peer(2, 1).region().getPeersList().stream()
        .filter(peer -> !peer.getLearner()).count() == 3);
    assertTrue(script.peer(1, 1).region().getPeersList().stream().anyMatch(Peer::getLearner));
    writeWithBadDisk("hangs");
    assertTrue(script.leader(1) > 1);
    script.store(1).hangLog(false);
    script.store(1).applying.hang(false);
  }

  /** No peer could be elected, and the leader still serves reads. */
  @Test
  void aLeaderWhoseDiskHangsStaysIfAFollowerIsDown() {
    script.store(3).crash();
    writeWithBadDisk("hangs");
    assertEquals(0, elections());
    script.store(1).hangLog(false);
  }

  @Test
  void aLeaderWithAFullDiskStaysIfAFollowerIsDown() {
    script.store(3).crash();
    writeWithBadDisk("full");
    assertEquals(1, script.leader(1));
    assertEquals(0, elections());
  }

  /** The campaign of the follower that lags must not bring the former leader back. */
  @ParameterizedTest
  @ValueSource(longs = {2, 3})
  void theFollowerWithTheLongerLogTakesOver(long lagging) {
    script.cluster.network.filter = (from, to, said) -> to == lagging && said instanceof Message.Append;
    script.get(write(10));
    aLeaderWhoseEntriesAreLostIsReplaced();
  }

  /** After false suspicions, their election timeouts are longer than the former leader abstains. */
  @ParameterizedTest
  @ValueSource(longs = {0, 2, 3})
  void followersWithRaisedTimeoutsTakeOver(long lagging) {
    for (long store = 2; store <= 3; store++) {
      RaftNode node = script.peer(store, 1).node;
      int usualTicks = node.quorumTicks();
      for (int i = 0; i < 3; i++) node.step(new Message.HeartbeatResponse(101, 100 + store, firstTerm, 0));
      assertEquals(8 * usualTicks, node.quorumTicks());
      node.resume(0);
    }
    theFollowerWithTheLongerLogTakesOver(lagging);
  }

  @Test
  void aLargeEntryMayTakeLonger() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Message.Append;
    var written = write(6 << 20);
    script.pass(Duration.ofSeconds(12));
    script.cluster.network.filter = null;
    script.get(written);
    assertEquals(0, elections());
  }

  @ParameterizedTest
  @CsvSource({"2900, 1", "2900, 2", "20000, 1", "20000, 2"})
  void slowDisksCauseNoElection(int syncMillis, long firstSlowStore) {
    for (long store = firstSlowStore; store <= 3; store++) script.store(store).slowLog(Duration.ofMillis(syncMillis));
    script.get(write(10));
    assertEquals(0, elections());
  }

  /** The follower goes on reporting that sync, because it gets no entry that would cause another. */
  @ParameterizedTest
  @CsvSource({"40, sound", "40, full", "40, hangs", "300, sound", "300, full"})
  void aFollowersPastHangDoesNotKeepAStalledLeader(int hangSeconds, String leadersDisk) {
    script.store(2).hangLog(true);
    script.get(write(10));
    script.pass(Duration.ofSeconds(hangSeconds));
    script.cluster.network.filter = (from, to, said) -> from == 1 && said instanceof Message.Append;
    script.store(2).hangLog(false);
    if (leadersDisk.equals("full")) script.store(1).fillDisk();
    script.store(1).hangLog(leadersDisk.equals("hangs"));
    write(10);
    script.pass(Duration.ofSeconds(25));
    assertTrue(script.leader(1) > 1);
    script.get(write(10));
    script.store(1).hangLog(false);
  }

  /** Above five election timeouts, a store leaves its groups in each sync and returns after it. */
  @ParameterizedTest
  @CsvSource({"3000, 3000", "7000, 7000", "7000, 9000", "9000, 7000", "12000, 11000"})
  void slowDisksElectALeader(int secondMillis, int thirdMillis) {
    script.store(2).slowLog(Duration.ofMillis(secondMillis));
    script.store(3).slowLog(Duration.ofMillis(thirdMillis));
    write(10);
    script.store(1).crash();
    for (int seconds = 0; !script.peer(2, 1).leads() && !script.peer(3, 1).leads(); seconds++) {
      assertTrue(seconds < 120, "no leader after " + elections() + " elections");
      script.pass(Duration.ofSeconds(1));
    }
  }

  @Test
  void electionsThatDoNotHelpBecomeRarer() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Message.Append;
    write(10);
    script.pass(Duration.ofMinutes(3));
    assertTrue(elections() > 1 && elections() < 12, elections() + " elections");
  }

  /** The follower with the longer timeout grants no vote for longer than the former leader would abstain by its own. */
  @Test
  void followersWithDifferentTimeoutsTakeOverInOneElection() {
    var mixed = new ScriptedCluster(1, 3, store -> store == 3 ? Map.of("election_ticks", "72") : Map.of());
    mixed.cluster.network.filter = (from, to, said) -> from == 1 && said instanceof Message.Append;
    long term = mixed.peer(1, 1).node.term();
    mixed.cluster.write(mixed.store(1), mixed.region(1), 0);
    mixed.pass(Duration.ofSeconds(20));
    assertTrue(mixed.leader(1) > 1);
    assertEquals(term + 1, mixed.peer(2, 1).node.term());
    mixed.cluster.stop();
  }
}

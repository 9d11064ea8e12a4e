package nokv.raftstore;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import nokv.raftstore.key.KeyCoverage;
import nokv.raftstore.proto.StoreStatus;
import org.junit.jupiter.api.Test;

final class ProcessCommandsTest {
  @Test
  void aSlowStoreIsListedAndASilentOneIsNamed() {
    StoreStatus status = StoreStatus.getDefaultInstance();
    var answers = List.of(Map.of(1L, status), Map.of(2L, status)).iterator();
    Map<String, Object> result = ProcessCommands.list(answers::next, () -> List.of(1L, 2L, 3L), () -> 3);
    assertEquals(List.of(1L, 2L),
        ((List<?>) result.get("processes")).stream().map(row -> ((Map<?, ?>) row).get("store")).toList());
    assertEquals(List.of(3L), result.get("stores_that_do_not_answer"));
  }

  @Test
  void aRegionHasTooFewReplicasUntilTheNewStoreVotes() {
    assertEquals(1L, lackingBeside(StoreStatus.getDefaultInstance()));
    assertEquals(1L, lackingBeside(withPeer(2, true)));
    assertNull(lackingBeside(withPeer(2, false)));
  }

  @Test
  void theOperatorIsWarnedUntilEveryStoreAnswersAndEveryReplicaVotes() {
    StoreStatus empty = StoreStatus.getDefaultInstance();
    assertTrue(warns(Map.of(1L, leading(1), 2L, empty), 2));
    assertTrue(warns(Map.of(1L, leading(1), 2L, withPeer(2, true)), 2));
    assertTrue(warns(Map.of(1L, empty, 2L, empty), 2));
    assertTrue(warns(Map.of(1L, leading(1)), 1));
    assertFalse(warns(Map.of(1L, leading(2), 2L, withPeer(2, false)), 2));
    assertFalse(warns(Map.of(1L, leading(1), 2L, empty), 1));
  }

  @Test
  void aRebuildCountsTheTransferAndTheRegionsThatStillWait() {
    var source = withPeer(1, false).toBuilder().setStoreId(1);
    source.addRegionsBuilder().setApproximateBytes(500).getRegionBuilder().setId(2);
    var target = StoreStatus.newBuilder().setStoreId(2);
    target.getSnapshotsBuilder().setReceivedBytes(100).setMillis(1000).addTransfersBuilder()
        .setRegion(source.getRegions(0).getRegion()).setReceivedBytes(100).setRemainingBytes(300).setDiskBytes(200);
    var answers = Map.of(1L, source.build(), 2L, target.build());
    var rows = (List<?>) ProcessCommands.list(() -> answers, () -> List.of(1L, 2L), () -> 2).get("processes");
    assertNull(((Map<?, ?>) rows.getFirst()).get("rebuild"));
    assertEquals(Map.of("received_bytes", 100L, "remaining_bytes", 800L, "remaining_millis", 8000L),
        ((Map<?, ?>) rows.getLast()).get("rebuild"));
    assertEquals(50, RebuildProgress.copiedBytes(1, answers.values()));
    assertEquals(0, RebuildProgress.copiedBytes(3, answers.values()));
  }

  @Test
  void aStoreThatNeedsACopyAndHasNoneLagsByTheWholeLog() {
    var leader = withPeer(1, false).toBuilder().setStoreId(1);
    leader.getRegionsBuilder(0).setCommitted(70).setApplied(70);
    List<?> wholeLog = List.of(Map.of("region", 1L, "entries", 70L));
    assertEquals(wholeLog, lagsOfAnEmptyStore(leader.build(), 2));
    assertEquals(List.of(), lagsOfAnEmptyStore(leader.build(), 1));
    leader.getRegionsBuilder(0).getRegionBuilder().addPeersBuilder().setStoreId(2).setLearner(true);
    assertEquals(wholeLog, lagsOfAnEmptyStore(leader.build(), 1));
  }

  private static Object lagsOfAnEmptyStore(StoreStatus leader, int replicas) {
    var answers = Map.of(1L, leader, 2L, StoreStatus.newBuilder().setStoreId(2).build());
    var rows = (List<?>) ProcessCommands.list(() -> answers, () -> List.of(1L, 2L), () -> replicas).get("processes");
    return ((Map<?, ?>) rows.getLast()).get("lagging");
  }

  private static boolean warns(Map<Long, StoreStatus> answers, int replicas) {
    return ProcessCommands.list(() -> answers, () -> List.of(1L, 2L), () -> replicas).containsKey("warning");
  }

  private static Object lackingBeside(StoreStatus second) {
    return ProcessCommands.list(() -> Map.of(1L, withPeer(1, false), 2L, second), () -> List.of(1L, 2L), () -> 2)
        .get("regions_with_too_few_replicas");
  }

  /** Returns the status of store 1 as the leader of the only region, whose voters are in sync. */
  private static StoreStatus leading(int voters) {
    var status = withPeer(1, false).toBuilder();
    status.getReplicationBuilder().setCoverage(KeyCoverage.ALL).setVoters(voters).setInSync(voters).addStoresBuilder()
        .setStoreId(1);
    return status.build();
  }

  private static StoreStatus withPeer(long store, boolean learner) {
    var status = StoreStatus.newBuilder();
    status.addRegionsBuilder().getRegionBuilder().setId(1).addPeersBuilder().setStoreId(store).setLearner(learner);
    return status.build();
  }
}

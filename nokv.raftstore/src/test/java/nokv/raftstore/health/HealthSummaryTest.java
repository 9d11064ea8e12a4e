package nokv.raftstore.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import nokv.raftstore.key.KeyCoverage;
import nokv.raftstore.proto.ReplicaProgress;
import nokv.raftstore.proto.ReplicationReport;
import nokv.raftstore.proto.StoreStatus;
import org.junit.jupiter.api.Test;

final class HealthSummaryTest {
  @Test
  void theWarningNamesAStoreThatHasNoVoteYet() {
    var report = ReplicationReport.newBuilder().setCoverage(KeyCoverage.ALL).setVoters(2).setInSync(2)
        .addStores(ReplicaProgress.newBuilder().setStoreId(1)).addStores(ReplicaProgress.newBuilder().setStoreId(2));
    var other = StoreStatus.newBuilder().setReplication(ReplicationReport.getDefaultInstance()).build();
    var summary = new HealthSummary(
        Map.of(1L, StoreStatus.newBuilder().setReplication(report).build(), 2L, other, 3L, other));
    assertEquals("a region has only 2 replicas in sync; store 3 does not vote yet; stop no other store",
        summary.warning(List.of(1L, 2L, 3L), 3));
  }
}

package nokv.raftstore;

import com.google.protobuf.ByteString;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.api.Timestamp;
import nokv.raftstore.proto.PlacementStatus;
import nokv.raftstore.proto.PlacementStatusRequest;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.store.rank.Rank;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.txn.Stages;

/** Operator commands for the placement service. */
final class PlacementCommands {
  /** A cluster with more regions is shown by its busiest ones. */
  private static final int MAX_LISTED_REGIONS = 1000;
  private static final int BUSIEST_REGIONS = 20;

  static final List<Command> COMMANDS = List.of(
      new Command("scheduler", "Shows the state of the placement service: stores, regions, and current and recent "
          + "operators with their reasons. Of more than 1,000 regions it shows the 20 busiest.", true,
          List.of(RegionCommands.FROM_KEY, Option.of("limit", Option.Type.INTEGER, "",
              "Show at most this many regions: the busiest, or those from --key on; 0 = all.")
              .within("0", "1000000000")),
          context -> RegionCommands.runOnCluster(context,
              client -> describe(status(client, context.arguments()), context.environment().clock().millis()))));

  private PlacementCommands() {}

  private static PlacementStatus status(RaftReplicator client, Options arguments) {
    boolean limited = arguments.has("limit");
    var asked = PlacementStatusRequest.newBuilder()
        .setLimit(limited ? (int) arguments.integer("limit") : MAX_LISTED_REGIONS);
    if (arguments.has("key")) asked.setKey(ByteString.copyFrom(RegionCommands.key(arguments)));
    PlacementStatus status = Stages.await(client.placement(asked.build()));
    if (limited || status.getRegionCount() <= MAX_LISTED_REGIONS) return status;
    return status.toBuilder().clearRegions()
        .addAllRegions(status.getRegionsList().stream().limit(BUSIEST_REGIONS).toList()).build();
  }

  private static Map<String, Object> describe(PlacementStatus status, long nowMillis) {
    var tree = new LinkedHashMap<String, Object>();
    tree.put("placement_at", "store " + status.getStoreId());
    tree.put("safe_point", status.getSafePoint());
    if (status.getSafePoint() != 0) {
      tree.put("safe_point_age_millis", nowMillis - Timestamp.physicalMillis(status.getSafePoint()));
    }
    tree.put("clients", status.getClients());
    tree.put("stores", status.getStoresList().stream().map(PlacementCommands::describe).toList());
    tree.put("regions", status.getRegionsList().stream().map(PlacementCommands::describe).toList());
    long omitted = status.getRegionCount() - status.getRegionsCount();
    if (omitted > 0) tree.put("regions_not_shown", omitted);
    tree.put("under_way", status.getOperatorsList().stream().filter(each -> each.getOutcome().isEmpty())
        .map(PlacementCommands::describe).toList());
    tree.put("ended", status.getOperatorsList().stream().filter(each -> !each.getOutcome().isEmpty())
        .map(PlacementCommands::describe).toList());
    return tree;
  }

  private static Map<String, Object> describe(PlacementStatus.Store store) {
    var row = new LinkedHashMap<String, Object>();
    row.put("id", store.getId());
    row.put("state", store.getState());
    row.put("draining", store.getDraining());
    row.put("silent_millis", store.getSilentMillis());
    row.put("peers", store.getPeers());
    row.put("leaders", store.getLeaders());
    row.put("size_bytes", store.getBytes());
    row.put("keys_per_second", store.getLoad());
    if (store.getDisk().getCapacityBytes() > 0) row.put("capacity_bytes", store.getDisk().getCapacityBytes());
    if (Rank.decode(store.getDisk().getRank()) != Rank.SOUND) row.put("slow", true);
    return row;
  }

  private static Map<String, Object> describe(RegionStatus status) {
    var row = RegionCommands.describe(status);
    row.remove("applied");
    row.put("reads_per_second", status.getReadsPerSecond());
    row.put("writes_per_second", status.getWritesPerSecond());
    return row;
  }

  private static Map<String, Object> describe(PlacementStatus.Operator operator) {
    var row = new LinkedHashMap<String, Object>();
    row.put("region", operator.getRegionId());
    row.put("change", operator.getText());
    row.put("reason", operator.getReason());
    row.put("age_millis", operator.getAgeMillis());
    if (!operator.getOutcome().isEmpty()) row.put("outcome", operator.getOutcome());
    return row;
  }
}

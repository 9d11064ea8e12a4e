package nokv.raftstore;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.ChangeStore;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.proto.StoreStatus;
import nokv.spi.Command;
import nokv.spi.txn.Stages;

/** Operator commands that store in a running cluster where its leaders are. */
final class LeaderCommands {
  static final List<Command> COMMANDS = List.of(
      command("spread", Leaders.LEADERS_SPREAD, "Shards the data: regions split, and their replicas and leaders move "
          + "to all stores."),
      command("together", Leaders.LEADERS_TOGETHER, "Makes one store, the primary, lead all regions of which it has a "
          + "replica. Moves no replicas, but merges neighbouring regions that are on the same stores."));

  private LeaderCommands() {}

  private static Command command(String name, Leaders leaders, String doc) {
    return new Command("leaders " + name,
        doc + " Needs no restart. The cluster stores this setting, which overrides raft.leaders.", false, List.of(),
        context -> RegionCommands.runOnCluster(context, client -> {
          StoreCommands.withRetries(context, StoreCommands.anyAnswers(client),
              () -> client.changeStores(ChangeStore.newBuilder().setLeaders(leaders)));
          var result = new LinkedHashMap<String, Object>();
          result.put("leaders_are", name);
          List<Long> silent = awaitStores(context, client, leaders);
          if (!silent.isEmpty()) result.put("stores_that_do_not_answer", silent);
          String effect = leaders == Leaders.LEADERS_SPREAD
              ? "the regions move in the background"
              : "the leaders move to the primary, and regions on the same stores merge, but no replica moves";
          result.put("note", effect + "; `store list` and `scheduler` show the progress");
          return result;
        }));
  }

  /** Waits until the stores that answer follow the setting. Returns the others. */
  private static List<Long> awaitStores(Command.Context context, RaftReplicator client, Leaders leaders) {
    long limit = StoreCommands.limit(context);
    while (true) {
      Map<Long, StoreStatus> answers = poll(client);
      List<Long> behind = storesWith(answers, status -> status.getLeaders() != leaders);
      if (behind.isEmpty()) return client.storeIds().stream().filter(id -> !answers.containsKey(id)).toList();
      if (context.environment().clock().nanos() > limit) {
        throw new UnavailableException("the setting is stored, but the stores " + behind + " do not follow it; check "
            + "that they reach the other stores");
      }
      StoreCommands.pause(context);
    }
  }

  private static Map<Long, StoreStatus> poll(RaftReplicator client) {
    return Stages.await(client.admin().pollStores(StoreCommands.STATUS_TIMEOUT));
  }

  private static List<Long> storesWith(Map<Long, StoreStatus> answers, Predicate<StoreStatus> condition) {
    return answers.keySet().stream().filter(id -> condition.test(answers.get(id))).sorted().toList();
  }
}

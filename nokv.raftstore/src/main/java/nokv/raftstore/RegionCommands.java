package nokv.raftstore;

import com.google.protobuf.ByteString;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.api.KeyRange;
import nokv.raftstore.admin.RegionAdmin;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.store.region.RegionState;
import nokv.runtime.Node;
import nokv.runtime.text.Keys;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.txn.Stages;

/** Operator commands for regions, of a running cluster or of a stopped store's directory. */
final class RegionCommands {
  private static final Option REGION = Option.of("region", Option.Type.INTEGER, "",
      "The region's id, as shown by the command regions.");
  private static final Option STORE = Option.of("store", Option.Type.INTEGER, "",
      "The store's id, as `store list` shows it.");
  static final Option FROM_KEY = Option.of("key", Option.Type.TEXT, "",
      "Begin with the region that contains this key: text, hex:… or base64:….");
  private static final Option LIMIT = Option.of("limit", Option.Type.INTEGER, "0",
      "Show at most this many regions; 0 = all.").within("0", "");

  static final List<Command> COMMANDS = List.of(
      new Command("regions", "Lists the regions of the cluster in --config. With --store-id, or without a cluster "
          + "config, lists the regions in a stopped store's directory.", true, List.of(FROM_KEY, LIMIT),
          RegionCommands::list),
      command("region split", "Splits a region in two; the given key is the first key of the new region.",
          (admin, arguments) -> admin.split(key(arguments)),
          Option.of("key", Option.Type.TEXT, "", "The split key: text, hex:… or base64:….")),
      command("region merge",
          "Merges the right neighbour of a region into it. Both must have their peers on the same stores.",
          (admin, arguments) -> admin.merge(requiredInteger(arguments, "region")).thenApply(List::of), REGION),
      command("region transfer", "Transfers the leadership of a region to its peer on a store.",
          (admin, arguments) -> admin
              .transfer(requiredInteger(arguments, "region"), requiredInteger(arguments, "store"))
              .thenApply(List::of),
          REGION, STORE),
      command("region move",
          "Moves the replica of a region from one store to another. Returns when the new one has the data and can "
              + "vote.",
          (admin, arguments) -> admin.move(requiredInteger(arguments, "region"), requiredInteger(arguments, "from"),
              requiredInteger(arguments, "to")).thenApply(List::of),
          REGION, Option.of("from", Option.Type.INTEGER, "", "The id of the store that has the replica."),
          Option.of("to", Option.Type.INTEGER, "", "The id of the store that receives it.")),
      command("region add-peer", "Adds a peer of a region on a store and waits until it has the data and can vote.",
          (admin, arguments) -> admin.addPeer(requiredInteger(arguments, "region"), requiredInteger(arguments, "store"),
              arguments.bool("learner")).thenApply(List::of),
          REGION, STORE,
          Option.of("learner", Option.Type.BOOLEAN, "false", "Add a peer that receives the data, but does not vote.")),
      command("region remove-peer", "Removes a region's peer from a store. A leader transfers its leadership first.",
          (admin, arguments) -> admin
              .removePeer(requiredInteger(arguments, "region"), requiredInteger(arguments, "store"))
              .thenApply(List::of),
          REGION, STORE));

  private RegionCommands() {}

  private static Command command(String name, String doc,
      BiFunction<RegionAdmin, Options, CompletionStage<List<Region>>> action, Option... options) {
    return new Command(name, doc, false, List.of(options),
        context -> runOnCluster(context,
            client -> Map.of("regions", Stages.await(action.apply(client.admin(), context.arguments())).stream()
                .map(RegionCommands::describe).toList())));
  }

  private static long requiredInteger(Options arguments, String name) {
    if (!arguments.has(name)) throw new ConfigException("--" + name + " is missing, expected an id");
    return arguments.integer(name);
  }

  static byte[] key(Options arguments) {
    if (!arguments.has("key")) throw new ConfigException("--key is missing, expected the first key of the new region");
    try {
      return Keys.parse(arguments.text("key"));
    } catch (IllegalArgumentException e) {
      throw new ConfigException("--key is \"" + arguments.text("key") + "\", expected text, hex:… or base64:…: "
          + e.getMessage());
    }
  }

  static Map<String, Object> runOnCluster(Command.Context context,
      Function<RaftReplicator, Map<String, Object>> action) {
    if (context.node().topology().embedded()) {
      throw new ConfigException(context.node().source()
          + ": lists no stores; name the cluster with --members or --config");
    }
    if (context.node().storeId() != null) {
      throw new ConfigException(
          "--store-id does not apply to this command, which queries the whole cluster; remove it");
    }
    try (var client = RaftReplicatorProvider.client(context.environment(), context.node())) {
      return action.apply(client);
    }
  }

  private static Map<String, Object> list(Command.Context context) {
    if (context.node().topology().embedded() || context.node().storeId() != null) return listStoppedStore(context);
    return runOnCluster(context, client -> {
      var overview = Stages.await(client.admin().regions());
      var result = select(overview.regions(), RegionStatus::getRegion, RegionCommands::describe, context.arguments());
      if (!overview.silentStores().isEmpty()) result.put("stores_that_do_not_answer", overview.silentStores());
      return result;
    });
  }

  /** Returns the rows of the regions that the options select, and the number of the others. */
  private static <T> Map<String, Object> select(List<T> all, Function<T, Region> regionOf,
      Function<T, Map<String, Object>> row, Options arguments) {
    Stream<T> chosen = all.stream();
    if (arguments.has("key")) {
      var from = KeyRange.from(key(arguments));
      chosen = chosen.filter(each -> !RegionRange.clip(from, regionOf.apply(each)).isEmpty()).sorted(
          Comparator.comparing(each -> regionOf.apply(each).getStartKey(),
              ByteString.unsignedLexicographicalComparator()));
    }
    long limit = arguments.integer("limit");
    var rows = chosen.limit(limit == 0 ? Long.MAX_VALUE : limit).map(row).toList();
    var result = new LinkedHashMap<String, Object>();
    result.put("regions", rows);
    if (rows.size() < all.size()) result.put("regions_not_shown", all.size() - rows.size());
    return result;
  }

  /**
   * Lists the regions in a directory. Log entries after the applied index are applied at the next start of the store.
   */
  private static Map<String, Object> listStoppedStore(Command.Context context) {
    try (Node node = Node.assemble(context.node(), context.environment(), context.plugins())) {
      if (!node.vfs().exists(context.node().directory())) {
        throw new ConfigException("there is no directory " + context.node().directory() + "; set --workdir DIR");
      }
      var engine = node.engine();
      return select(RegionState.loadAll(engine), RegionState::region, state -> {
        var row = describe(state.region());
        row.put("size_bytes", engine.approximateBytes(RegionState.range(state.region())));
        row.put("applied", state.appliedIndex());
        row.put("status", state.status().name().toLowerCase(java.util.Locale.ROOT));
        return row;
      }, context.arguments());
    }
  }

  static Map<String, Object> describe(RegionStatus status) {
    var row = describe(status.getRegion());
    row.put("leader", status.hasLeader() ? "store " + status.getLeader().getStoreId() : "none");
    row.put("size_bytes", status.getApproximateBytes());
    row.put("applied", status.getApplied());
    return row;
  }

  private static Map<String, Object> describe(Region region) {
    var row = new LinkedHashMap<String, Object>();
    row.put("id", region.getId());
    row.put("start", region.getStartKey().isEmpty() ? "-" : Keys.format(region.getStartKey().toByteArray()));
    row.put("end", region.getEndKey().isEmpty() ? "-" : Keys.format(region.getEndKey().toByteArray()));
    row.put("version", region.getEpoch().getVersion());
    row.put("conf_version", region.getEpoch().getConfVersion());
    row.put("peers", region.getPeersList().stream().map(RegionCommands::describe).toList());
    return row;
  }

  /** Formats a peer as peer id and store id, such as {@code 101@1}. */
  private static String describe(Peer peer) {
    return peer.getPeerId() + "@" + peer.getStoreId() + (peer.getLearner() ? "(learner)" : "");
  }
}

package nokv.raftstore;

import static java.util.function.BinaryOperator.maxBy;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import nokv.raftstore.health.HealthSummary;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.store.rank.Rank;
import nokv.spi.Command;
import nokv.spi.txn.Stages;

/** Operator command for the processes of a cluster's stores. */
final class ProcessCommands {
  /** Of more lagging regions, those that lag most are listed. */
  private static final int MAX_LAGGING_REGIONS = 20;

  static final List<Command> COMMANDS = List.of(
      Command.readOnly("processes", "Shows how many more stores may fail, and the process of each store that answers: "
          + "version, data, free disk space, rank as a leader, and the regions whose replica lags behind, with the 20 "
          + "greatest lags in log entries.",
          context -> RegionCommands.runOnCluster(context,
              client -> list(() -> Stages.await(client.admin().stores()), client::storeIds, client::replicas))));

  private ProcessCommands() {}

  /**
   * Returns the result of the command.
   *
   * @param ask returns the status of each store that answers
   * @param ids returns the stores of the cluster, as far as the answers have named them
   * @param replicas returns the number that each region should have
   */
  static Map<String, Object> list(Supplier<Map<Long, StoreStatus>> ask, Supplier<List<Long>> ids,
      IntSupplier replicas) {
    Map<Long, StoreStatus> answers = askAll(ask, ids);
    var result = new LinkedHashMap<String, Object>();
    var health = new HealthSummary(answers);
    result.put("stores_may_fail", health.storesMayFail());
    if (health.primary() != 0) result.put("primary", health.primary());
    result.put("processes", describe(answers, ids.get().size() <= replicas.getAsInt()));
    List<Long> silent = ids.get().stream().filter(store -> !answers.containsKey(store)).toList();
    if (!silent.isEmpty()) result.put("stores_that_do_not_answer", silent);
    Map<Long, Integer> regions = votersByRegion(answers);
    long lacking = regions.values().stream().filter(voters -> voters < replicas.getAsInt()).count();
    if (lacking > 0) result.put("regions_with_too_few_replicas", lacking);
    if (health.warning(ids.get(), replicas.getAsInt()) instanceof String warning) {
      result.put("warning", warning);
    } else if (lacking > 0 || regions.isEmpty() || !silent.isEmpty()) {
      result.put("warning", "stores or replicas are missing; do not stop or empty another store");
    }
    // Apart from the warning, whose end a rolling restart waits for.
    if (health.withDiskWarnings(null) instanceof String disks) result.put("disk_warning", disks);
    return result;
  }

  /**
   * Asks a second time if a store is missing: the first request also has to connect, which a new process on a busy
   * machine may not manage in time.
   */
  private static Map<Long, StoreStatus> askAll(Supplier<Map<Long, StoreStatus>> ask, Supplier<List<Long>> ids) {
    var answers = new HashMap<>(ask.get());
    if (!answers.keySet().containsAll(ids.get())) answers.putAll(ask.get());
    return answers;
  }

  /** Returns how many of the stores that answer vote in each region. */
  private static Map<Long, Integer> votersByRegion(Map<Long, StoreStatus> stores) {
    var voters = new HashMap<Long, Integer>();
    stores.forEach((id, store) -> {
      for (RegionStatus status : store.getRegionsList()) {
        boolean votes = status.getRegion().getPeersList().stream()
            .anyMatch(peer -> peer.getStoreId() == id && !peer.getLearner());
        voters.merge(status.getRegion().getId(), votes ? 1 : 0, Integer::sum);
      }
    });
    return voters;
  }

  private static List<Map<String, Object>> describe(Map<Long, StoreStatus> stores, boolean eachHasAll) {
    var newest = new HashMap<Long, RegionStatus>();
    for (StoreStatus store : stores.values()) {
      for (RegionStatus region : store.getRegionsList()) {
        newest.merge(region.getRegion().getId(), region, maxBy(Comparator.comparingLong(RegionStatus::getCommitted)));
      }
    }
    var rows = new ArrayList<Map<String, Object>>();
    new TreeMap<>(stores).forEach((id, store) -> {
      List<Map.Entry<Long, Long>> behind = lags(store, newest, eachHasAll);
      var lagging = new ArrayList<Map<String, Object>>();
      for (Map.Entry<Long, Long> region : behind.subList(0, Math.min(behind.size(), MAX_LAGGING_REGIONS))) {
        var lag = new LinkedHashMap<String, Object>();
        lag.put("region", region.getKey());
        lag.put("entries", region.getValue());
        lagging.add(lag);
      }
      var row = new LinkedHashMap<String, Object>();
      row.put("store", id);
      row.put("version", store.getProcess().getVersion());
      row.put("data_bytes", store.getProcess().getDataBytes());
      long free = store.getProcess().getDiskFreeBytes();
      row.put("disk_free_bytes", free < 0 ? null : free);
      row.put("writable", !store.getUnwritable());
      Rank derived = store.getUnwritable() ? Rank.CANNOT_WRITE : Rank.SOUND;
      row.put("rank", Objects.requireNonNullElse(Rank.decode(store.getRank()), derived).toString());
      if (!store.getRankReason().isEmpty()) row.put("rank_reason", store.getRankReason());
      row.put("lagging_regions", behind.size());
      row.put("lagging", lagging);
      Map<String, Object> rebuild = RebuildProgress.describe(store, stores.values(), eachHasAll);
      if (!rebuild.isEmpty()) row.put("rebuild", rebuild);
      rows.add(row);
    });
    return rows;
  }

  /**
   * Returns by how many entries a store lags in each region, the greatest lag first. If the store needs a copy and has
   * none, it lags by the whole log.
   */
  private static List<Map.Entry<Long, Long>> lags(StoreStatus store, Map<Long, RegionStatus> newest, boolean needsAll) {
    var lags = new TreeMap<Long, Long>();
    newest.forEach((id, status) -> {
      if (needsAll || RebuildProgress.isOnStore(status.getRegion(), store.getStoreId())) {
        lags.put(id, status.getCommitted());
      }
    });
    for (RegionStatus own : store.getRegionsList()) {
      long id = own.getRegion().getId();
      lags.put(id, newest.getOrDefault(id, own).getCommitted() - own.getApplied());
    }
    return lags.entrySet().stream().filter(lag -> lag.getValue() > 0)
        .sorted(Map.Entry.<Long, Long>comparingByValue().reversed()).toList();
  }
}

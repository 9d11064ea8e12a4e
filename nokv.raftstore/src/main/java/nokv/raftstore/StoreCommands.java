package nokv.raftstore;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.ChangeStore;
import nokv.raftstore.proto.PlacementStatus;
import nokv.raftstore.proto.PlacementStatusRequest;
import nokv.raftstore.proto.StoreMember;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** Operator commands for the stores of a running cluster. */
final class StoreCommands {
  /** Time for which a command waits for a new store, or for placement. */
  private static final Duration RETRY_TIMEOUT = Duration.ofMinutes(1);
  static final Duration STATUS_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  /** A region counts at least this much in the progress. */
  private static final long LEAST_REGION_BYTES = 1 << 20;
  private static final Option STORE = Option.of("store", Option.Type.INTEGER, "", "The store's id.");

  static final List<Command> COMMANDS = List.of(
      Command.readOnly("store list", "Lists the stores of the cluster with their state, peers and leaders.",
          context -> RegionCommands.runOnCluster(context, client -> list(status(context, client), _ -> true))),
      command("store add", "Takes back the drain of a store. A new store joins by being started, without this "
          + "command, which then only waits until it has joined.",
          StoreOperation::add),
      command("store drain", "Moves all peers and leaderships of a store to other stores and waits until it is empty. "
          + "After an interruption, the drain continues; `store add` takes it back.", StoreOperation::drain),
      command("store remove", "Removes an empty or lost store from the cluster for good. Its id cannot be used again.",
          StoreOperation::remove),
      command("store replace",
          "Gives the replicas of a lost store to a new one and removes the lost store. Waits up to "
              + "a minute for the new store.",
          StoreOperation::replace));

  private StoreCommands() {}

  private interface Action {
    void run(StoreOperation operation);
  }

  private static Command command(String name, String doc, Action action) {
    return new Command(name, doc, false, List.of(STORE), context -> {
      if (!context.arguments().has("store")) throw new ConfigException("--store is missing, expected an id");
      long store = context.arguments().integer("store");
      return RegionCommands.runOnCluster(context, client -> {
        action.run(new StoreOperation(context, client, store));
        PlacementStatus status = status(context, client);
        var result = list(status, id -> id == store);
        if (staysEmpty(status, store, client.replicas())) {
          result.put("note", "store " + store + " receives no data while the leaders are together, unless another "
              + "store is drained, lost or almost full. To shard the data, run `leaders spread`");
        }
        if (hasNoListedStore(context, status)) {
          result.put("note", "all stores of --members or the config file are removed. Append the addresses of the "
              + "present stores in the order of their ids, or commands and new stores will not find the cluster");
        }
        return result;
      });
    });
  }

  /** Returns true if a store is ready for replicas, but placement has no reason to give it any. */
  private static boolean staysEmpty(PlacementStatus status, long store, int replicas) {
    var active = status.getStoresList().stream()
        .filter(each -> !each.getDraining() && !each.getState().equals("gone")).toList();
    return status.getLeadersTogether() && active.size() > replicas
        && active.stream().anyMatch(each -> each.getId() == store && each.getPeers() == 0);
  }

  /** Returns true if the cluster has none of the stores through which this command has found it. */
  private static boolean hasNoListedStore(Command.Context context, PlacementStatus status) {
    return context.node().topology().stores().stream()
        .noneMatch(listed -> status.getStoresList().stream().anyMatch(each -> each.getId() == listed.storeId()));
  }

  private static PlacementStatus status(Command.Context context, RaftReplicator client) {
    return withRetries(context, anyAnswers(client),
        () -> client.placement(PlacementStatusRequest.newBuilder().setKey(ByteString.EMPTY).setLimit(1).build()));
  }

  /**
   * Sends a request that may be repeated, until it is answered. Placement can take longer than a request's deadline
   * while it moves to another store, or the machines are busy with copies. If no store answers, waiting is useless.
   */
  static <T> T withRetries(Command.Context context, BooleanSupplier anyAnswers, Supplier<CompletionStage<T>> request) {
    long limit = limit(context);
    while (true) {
      try {
        return Stages.await(request.get());
      } catch (UnavailableException | OutcomeUnknownException e) {
        if (context.environment().clock().nanos() > limit || !anyAnswers.getAsBoolean()) throw e;
      }
      pause(context);
    }
  }

  static BooleanSupplier anyAnswers(RaftReplicator client) {
    return () -> !Stages.await(client.admin().pollStores(STATUS_TIMEOUT)).isEmpty();
  }

  static long limit(Command.Context context) {
    return context.environment().clock().nanos() + RETRY_TIMEOUT.toNanos();
  }

  static void pause(Command.Context context) {
    Stages.await(context.environment().timer().completeAfter(POLL_INTERVAL));
  }

  /** @param noted selects the stores that the note may name */
  private static Map<String, Object> list(PlacementStatus status, LongPredicate noted) {
    var result = new LinkedHashMap<String, Object>();
    result.put("stores", status.getStoresList().stream().map(store -> {
      var row = new LinkedHashMap<String, Object>();
      row.put("id", store.getId());
      row.put("addr", store.getAddr());
      row.put("zone", store.getZone());
      row.put("state", state(status, store));
      row.put("peers", store.getPeers());
      row.put("leaders", store.getLeaders());
      return row;
    }).toList());
    result.put("leaders_are", status.getLeadersTogether() ? "together" : "spread");
    List<String> notes = status.getStoresList().stream()
        .filter(store -> isDrained(status, store) && noted.test(store.getId()))
        .map(store -> "store " + store.getId() + " has no replicas left; `store remove --store " + store.getId()
            + "` retires it, and `store add` puts it back into use")
        .toList();
    if (!notes.isEmpty()) result.put("note", String.join(". ", notes));
    return result;
  }

  private static String state(PlacementStatus status, PlacementStatus.Store store) {
    if (!store.getDraining() || !isUp(store)) return store.getState();
    return isDrained(status, store) ? "drained" : "draining";
  }

  /** Before placement knows all regions, any store may seem empty. */
  private static boolean isDrained(PlacementStatus status, PlacementStatus.Store store) {
    return store.getDraining() && store.getPeers() == 0 && status.getComplete();
  }

  private static boolean isUp(PlacementStatus.Store store) {
    return store.getState().equals("up");
  }

  /** A change of one store. Blocks the caller until it is done. */
  private record StoreOperation(Command.Context context, RaftReplicator client, long store) {
    void add() {
      retryUntilJoined(StoreMember.State.ACTIVE);
      long limit = limit(context);
      while (!(find(status(context, client)) instanceof PlacementStatus.Store now && isUp(now))) {
        if (context.environment().clock().nanos() > limit) {
          throw new UnavailableException("store " + store + " is a member of the cluster, but silent; check that it is "
              + "running and can be reached");
        }
        pause(context);
      }
    }

    void drain() {
      change(StoreMember.State.DRAINING);
      awaitEmpty();
    }

    void remove() {
      PlacementStatus.Store now = find(completeStatus());
      if (now != null && isUp(now) && now.getPeers() > 0) {
        throw new InvalidArgumentException("store " + store + " is running and has " + now.getPeers()
            + " replicas; run `store drain` first");
      }
      // A removed or unknown store is refused here.
      drain();
      change(StoreMember.State.REMOVED);
    }

    void replace() {
      PlacementStatus.Store now = find(completeStatus());
      if (now != null && isUp(now)) {
        throw new InvalidArgumentException("store " + store + " is running; use `store drain`, then `store remove`");
      }
      if (now != null) retryUntilJoined(StoreMember.State.DRAINING);
      remove();
    }

    private void change(StoreMember.State state) {
      withRetries(context, anyAnswers(client),
          () -> client.changeStores(ChangeStore.newBuilder().setStoreId(store).setState(state)));
    }

    /** Repeats a change that is refused because a store is missing. */
    private void retryUntilJoined(StoreMember.State state) {
      long limit = limit(context);
      while (true) {
        try {
          change(state);
          return;
        } catch (InvalidArgumentException e) {
          boolean isFinal = client.isRemoved(store) || context.environment().clock().nanos() > limit;
          if (isFinal) throw e;
        }
        pause(context);
      }
    }

    private void awaitEmpty() {
      long total = 0;
      long done = 0;
      while (true) {
        PlacementStatus status = completeStatus();
        PlacementStatus.Store now = find(status);
        if (now == null || !now.getDraining()) {
          throw new InvalidArgumentException("the drain of store " + store + " was taken back");
        }
        if (now.getPeers() == 0) return;
        long left = Math.max(now.getBytes(), now.getPeers() * LEAST_REGION_BYTES);
        total = Math.max(total, left);
        long copied = RebuildProgress.copiedBytes(store,
            Stages.await(client.admin().pollStores(POLL_INTERVAL)).values());
        // A region counts for neither between the end of its transfer and the removal of its old peer.
        done = Math.clamp(total - left + copied, done, total);
        context.progress().report(done, total);
        pause(context);
      }
    }

    /** Waits until placement, which may just have moved to another store, has heard from all stores. */
    private PlacementStatus completeStatus() {
      while (true) {
        PlacementStatus status = status(context, client);
        if (status.getComplete()) return status;
        context.progress().report(0, 0);
        pause(context);
      }
    }

    private PlacementStatus.@Nullable Store find(PlacementStatus status) {
      return status.getStoresList().stream().filter(each -> each.getId() == store).findFirst().orElse(null);
    }
  }
}

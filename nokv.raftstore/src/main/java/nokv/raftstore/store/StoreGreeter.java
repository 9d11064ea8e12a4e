package nokv.raftstore.store;

import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ConfigException;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.StoreGreeting;
import nokv.raftstore.proto.StoreGreetingResult;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.proto.StoreIdentity.Origin;
import nokv.raftstore.store.identity.Bootstrap;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.peer.ElectionQueue;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionState;
import nokv.runtime.health.StoreRemovedException;
import nokv.runtime.version.PreviousRelease;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.NodeConfig;
import nokv.spi.Topology;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a cluster is founded
 *
 * An empty directory belongs either to the first start of a cluster, or to a store that has lost its disk, together
 * with votes and entries that other stores rely on. To distinguish the two, the store asks the other stores. A store
 * that answers "you may be the first" records the directory id durably before answering, and gives this answer to no
 * other directory of that store afterwards. The new store starts as a voter only if the stores that have not answered,
 * together with a possible earlier directory of its own, could not form a majority of any of its regions. This is the
 * recovery rule for replicas in Viewstamped Replication Revisited (Liskov and Cowling 2012): an earlier directory had
 * to ask as many stores, so at least one store that answers now would remember it. If one does, the store joins as a
 * new one, see `StoreIdentities`.
 *
 * Later starts greet the others too, but nothing is recorded. A store that was removed, or has the directory of another
 * cluster, thus stops before it reports that it is ready.
 */

/**
 * Decides at the first start if this store may vote at once, and stops a store that does not belong to the cluster.
 * Used by the store loop only, except for {@link #startupObstacle} and {@link #answer}.
 */
final class StoreGreeter {
  private static final Logger LOG = LoggerFactory.getLogger(StoreGreeter.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  /** Mailbox bytes charged for a greeting. */
  private static final long GREETING_COST_BYTES = 256;
  /** Ticks before a silent store is asked again. The pause doubles up to the maximum. */
  private static final int MIN_PAUSE_TICKS = 1;
  private static final int MAX_PAUSE_TICKS = 20;
  /**
   * Ticks after which the health of a waiting store says what it waits for. That is before its first request times out,
   * whose error says less.
   */
  private static final int REPORT_AFTER_TICKS = 70;
  /** Ticks after which it warns too. The stores of a new cluster are often started by hand, one after the other. */
  private static final int WARN_AFTER_TICKS = 600;
  /** Election timeouts for which peers leave the first election to the leader that the topology names. */
  private static final int INITIAL_ELECTION_DELAY = 16;

  /** Retry state of the greeting to one store. */
  private static final class Attempt {
    long dueTick;
    int pauseTicks = MIN_PAUSE_TICKS;
    boolean inFlight;
  }

  private final StoreLoop loop;
  private final StoreOptions options;
  private final NodeConfig config;
  private final KnownStores stores;
  private final Network network;
  private final StoreIdentities identities;
  private final StoreLiveness liveness;
  private final PeerRegistry peers;
  private final EventLog events;
  private final long storeId;
  /** By store id: the greetings to stores that have not accepted this one yet. */
  private final Map<Long, Attempt> attempts = new TreeMap<>();
  /** Stores that have confirmed that this directory may be the store's first. */
  private final Set<Long> confirmingStores = new HashSet<>();
  /** The different sets of stores on which the topology places a region. */
  private final Set<List<Long>> initialGroups;
  private final Set<String> loggedWarnings = new HashSet<>();
  private boolean originDecided;
  /** Says that the others look for this store at another address; empty = they do not, or they reach it there. */
  private volatile String addressMismatch = "";
  /** True while that keeps an empty store from receiving its data. */
  private volatile boolean unreached;
  private volatile String startupObstacle = "";
  /** Completes when another store has answered and has not refused this one. */
  final CompletableFuture<Void> admitted = new CompletableFuture<>();
  /** Completes with an error for the operator if this directory belongs to another cluster, or was removed. */
  final CompletableFuture<NoKVException> refused = new CompletableFuture<>();

  StoreGreeter(StoreLoop loop, StoreOptions options, NodeConfig config, KnownStores stores, Network network,
      StoreIdentities identities, StoreLiveness liveness, PeerRegistry peers, Environment environment) {
    this.loop = loop;
    this.options = options;
    this.config = config;
    this.stores = stores;
    this.network = network;
    this.identities = identities;
    this.liveness = liveness;
    this.peers = peers;
    events = environment.events();
    storeId = identities.own().getStoreId();
    initialGroups = Bootstrap.initialGroups(config);
    greetAll();
    if (attempts.isEmpty()) admitted.complete(null);
  }

  /** Returns the reason why this store does not take part yet; empty if it does. */
  String startupObstacle() {
    return unreached ? addressMismatch : startupObstacle;
  }

  private boolean isUndecided() {
    return identities.own().getOrigin() == Origin.UNDECIDED;
  }

  /** Also after a change of this store's identity, which stores of {@link PreviousRelease} learn only in this way. */
  void greetAll() {
    for (long each : stores.ids()) if (each != storeId) attempts.put(each, new Attempt());
  }

  /** Stops this store if it was removed. */
  void onStoresChanged() {
    attempts.keySet().removeIf(stores::isRemoved);
    if (stores.isRemoved(storeId)) stopRemoved();
  }

  private void stopRemoved() {
    stop(new StoreRemovedException("store " + storeId + " was removed from the cluster of " + config.source()
        + " with `store remove` or `store replace`, and its id is not used again. To add this machine, start it with "
        + "a new id, an empty directory and, with --members, another port in --join-as"));
  }

  /** Starts to take part in the cluster. */
  void start() {
    if (stores.isRemoved(storeId)) {
      stopRemoved();
      return;
    }
    if (isUndecided()) tryFirstStart();
    tick(loop.ticks());
  }

  /** Called once per tick. */
  void tick(long now) {
    attempts.forEach((other, attempt) -> {
      if (!attempt.inFlight && attempt.dueTick <= now) greet(other, attempt);
    });
    if (now > REPORT_AFTER_TICKS && isUndecided() && !originDecided) reportMissingAnswers(now);
    checkAddress();
  }

  private void compareAddress(long other, String knownAddress) {
    String own = stores.address(storeId);
    if (knownAddress.isEmpty() || knownAddress.equals(own)) return;
    addressMismatch = "store " + storeId + " runs at " + own + ", but store " + other + " looks for it at "
        + knownAddress + ", so it receives no data. If that store is running, its id is in use: start this machine "
        + "with a new id, an empty directory and --join-as. If it is lost, give this machine its address or name, or "
        + "join with a new id and run `store replace --store " + storeId + "`";
    checkAddress();
  }

  /** Different addresses can lead to the same store, as with a port mapping. So they matter only until one works. */
  private void checkAddress() {
    if (addressMismatch.isEmpty()) return;
    if (liveness.hasHeardAny()) {
      unreached = false;
      addressMismatch = "";
      events.solved("own address", "store-reachable", "the other stores reach store " + storeId + " now");
      return;
    }
    unreached = peers.regionCount() == 0;
    if (loop.ticks() > REPORT_AFTER_TICKS) {
      events.problem("own address", EventLog.Level.WARNING, "address-differs", addressMismatch);
    }
  }

  /** Sends one greeting. Thread-safe. */
  CompletionStage<Response> send(long other) {
    var greeting = StoreGreeting.newBuilder().setIdentity(identities.own());
    return network.call(other, Request.newBuilder().setStoreGreeting(greeting).build(), TIMEOUT);
  }

  private void greet(long other, Attempt attempt) {
    attempt.inFlight = true;
    send(other).whenComplete((response, error) -> loop.post(() -> {
      if (loop.stopReason() != null || !attempt.equals(attempts.get(other))) return;
      attempt.inFlight = false;
      attempt.dueTick = loop.ticks() + attempt.pauseTicks;
      attempt.pauseTicks = Math.min(MAX_PAUSE_TICKS, 2 * attempt.pauseTicks);
      if (error == null && response.hasStoreGreeting()) onAnswer(other, response.getStoreGreeting());
      // A busy store has not refused this one, and is greeted again.
      else if (error == null && response.hasRegionError()) admitted.complete(null);
    }));
  }

  private void onAnswer(long other, StoreGreetingResult answer) {
    StoreIdentity identity = answer.getIdentity();
    if (identity.getStoreId() != other) {
      warnOnce("at the address of store " + other + " store " + identity.getStoreId()
          + " answers; list the stores with the same ids, or in the same order, on all machines");
      return;
    }
    if (answer.getRemoved()) {
      stopRemoved();
      return;
    }
    if (answer.getRefused() || identities.isForeign(identity)) {
      refuse(other, identity, answer.getServing());
      return;
    }
    if (answer.getServing()) compareAddress(other, answer.getKnownAddr());
    admitted.complete(null);
    attempts.remove(other);
    if (!isUndecided()) return;
    if (answer.getMayBeFirst()) {
      confirmingStores.add(other);
      tryFirstStart();
    } else {
      joinAsNewStore(other);
    }
  }

  /** Handles two directories of different clusters. The one whose own cluster is not serving stops. */
  private void refuse(long other, StoreIdentity identity, boolean serving) {
    String conflict = "store " + other + " belongs to " + name(identity) + ", and " + config.directory() + " to "
        + name(identities.own());
    if (!serving || peers.isServing()) {
      warnOnce(conflict + "; they ignore each other. Start each store with the directory of its own cluster");
      return;
    }
    stop(new ConfigException(
        config.directory() + " is not the directory of store " + storeId + " in the cluster of " + config.source()
            + ": " + conflict + ". Start the store with its own directory, or with an empty one if that is lost: it "
            + "receives its data from the other stores"));
  }

  /** Stops this store for good, because it does not fit the cluster. */
  void stop(NoKVException reason) {
    loop.stop(RegionErrors.readOnly(Objects.requireNonNull(reason.getMessage())));
    refused.complete(reason);
  }

  private static String name(StoreIdentity identity) {
    String directory = "directory " + Long.toHexString(identity.getDirectoryId());
    return identity.getClusterId() == 0
        ? "a cluster without id (" + directory + ")"
        : "cluster " + Long.toHexString(identity.getClusterId()) + " (" + directory + ")";
  }

  private void warnOnce(String what) {
    if (loggedWarnings.add(what)) LOG.warn("{}", what);
  }

  /**
   * Answers the greeting of another store. Everything the answer promises is durable before it is sent. Thread-safe.
   */
  CompletionStage<Response> answer(StoreIdentity other) {
    long id = other.getStoreId();
    var done = new CompletableFuture<Response>();
    boolean accepted = loop.offer(GREETING_COST_BYTES, () -> {
      var answer = StoreGreetingResult.newBuilder().setIdentity(identities.own()).setServing(peers.isServing());
      if (stores.address(id) instanceof String address) answer.setKnownAddr(address);
      CompletionStage<?> remembered = CompletableFuture.completedFuture(null);
      if (id == storeId || identities.isForeign(other)) {
        answer.setRefused(true);
      } else if (stores.isRemoved(id)) {
        answer.setRefused(true).setRemoved(true);
      } else if (other.getOrigin() == Origin.UNDECIDED && isInitialVoter(id) && identities.mayFound(other)) {
        answer.setMayBeFirst(true);
        remembered = identities.recordFounder(other);
      }
      // The store is running and can be asked now.
      greetNow(id);
      remembered.whenComplete((durable, error) -> loop.completeAll(List.of(done), each -> {
        if (error == null) each.complete(Response.newBuilder().setStoreGreeting(answer).build());
        else each.completeExceptionally(error);
      }));
    });
    if (!accepted)
      done.completeExceptionally(new UnavailableException("store " + storeId
          + " is too busy to answer the greeting; it will be asked again"));
    return done;
  }

  private void greetNow(long other) {
    if (!(attempts.get(other) instanceof Attempt attempt) || attempt.inFlight) return;
    attempt.pauseTicks = MIN_PAUSE_TICKS;
    greet(other, attempt);
  }

  /** A store that was added later must not vote at once, even if its own config file gives it peers. */
  private boolean isInitialVoter(long other) {
    return initialGroups.stream().anyMatch(voters -> voters.contains(other));
  }

  // The first start

  private void tryFirstStart() {
    if (!originDecided && missingAnswers().isEmpty()) setOrigin(Origin.FIRST, Bootstrap.initialStates(config, storeId));
  }

  /** Returns the stores whose answers are required before this store may become a voter of its regions. */
  private Set<Long> missingAnswers() {
    var missing = new TreeSet<Long>();
    for (List<Long> voters : initialGroups) {
      if (!voters.contains(storeId)) continue;
      // A region that started with one peer may have added peers on any store.
      var asked = voters.size() > 1
          ? voters
          : config.topology().stores().stream().map(Topology.Store::storeId).toList();
      var silent = asked.stream().filter(each -> each != storeId && !confirmingStores.contains(each)).toList();
      int majority = voters.size() > 1 ? voters.size() / 2 + 1 : 2;
      if (1 + silent.size() >= majority) missing.addAll(silent);
    }
    return missing;
  }

  private void reportMissingAnswers(long now) {
    var missing = missingAnswers();
    if (missing.isEmpty()) return;
    startupObstacle = "store " + storeId + " has an empty directory and does not take part yet: stores " + missing
        + " have not confirmed that it had no earlier one; start them, or look in the log why they cannot be reached";
    if (now > WARN_AFTER_TICKS) warnOnce(startupObstacle);
  }

  private void joinAsNewStore(long witness) {
    if (originDecided) return;
    LOG.warn("store {} was added later or had another directory before, whose data are lost, according to store {}. It "
        + "joins as a new one in {}: it receives its data from the other stores and votes when it has them", storeId,
        witness, config.directory());
    setOrigin(Origin.JOINED, List.of());
  }

  private void setOrigin(Origin origin, List<RegionState> regions) {
    originDecided = true;
    identities.setOrigin(origin, regions, () -> {
      startupObstacle = "";
      greetAll();
      if (!regions.isEmpty()) addInitialRegions(regions);
    });
  }

  /**
   * Adds the regions of the first start. Their peers delay their own elections, so that the leaders named in the
   * topology win even if their stores start a little later.
   */
  private void addInitialRegions(List<RegionState> regions) {
    Map<Long, Long> leaders = Bootstrap.initialLeaders(config);
    peers.restore(regions, region -> leaders.getOrDefault(region, 0L));
    long elections = (long) INITIAL_ELECTION_DELAY + (peers.elections.isHeld() ? ElectionQueue.HOLD_ELECTIONS : 0);
    loop.postLater(options.tick().multipliedBy(elections * options.electionTicks()), () -> {
      for (RegionPeer peer : peers.all()) if (peer.leader() == null) peer.ticker.wakeInTurn();
    });
  }
}

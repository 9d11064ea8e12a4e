package nokv.raftstore.client;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.StoreRank;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.runtime.version.PreviousRelease;
import org.jspecify.annotations.Nullable;

/**
 * What a client knows about the stores and regions of its cluster, and how it asks the stores for news. Thread-safe;
 * never blocks the caller.
 */
final class ClusterDirectory {
  private static final Duration STATUS_TIMEOUT = Duration.ofMillis(500);

  /** Routes that all stores together return for a key without a route. The regions after it are often needed next. */
  private static final int ROUTES_PER_MISS = 768;
  private static final int MIN_ROUTES_PER_STORE = 8;
  /** Maximum number of keys that are looked up at a time. Keys that have a route get half of them. */
  private static final int MAX_LOOKUPS = 8;

  final KnownStores stores;
  final RegionCache regions = new RegionCache();
  private final Network network;
  private final SequencedMap<ByteString, CompletableFuture<@Nullable Void>> lookups = new LinkedHashMap<>();
  private CompletionStage<?> storesRefresh = CompletableFuture.completedFuture(null);
  private volatile boolean outdated;

  /** @param stores updated from the answers of the stores */
  ClusterDirectory(Network network, KnownStores stores) {
    this.network = network;
    this.stores = stores;
  }

  /**
   * Asks all stores for their state. A store that does not respond in time is missing from the result. Never fails.
   */
  CompletionStage<Map<Long, StoreStatus>> status(StoreStatusRequest asked, Duration timeout) {
    var request = Request.newBuilder().setStoreStatus(asked).build();
    var answers = new LinkedHashMap<Long, CompletableFuture<@Nullable StoreStatus>>();
    for (long store : stores.ids()) {
      answers.put(
          store, network.call(store, request, timeout)
              .handle((response, failure) -> failure == null && response.hasStoreStatus()
                  ? response.getStoreStatus()
                  : null)
              .toCompletableFuture());
    }
    return CompletableFuture.allOf(answers.values().toArray(CompletableFuture[]::new)).thenApply(ignored -> {
      var statuses = new LinkedHashMap<Long, StoreStatus>();
      answers.forEach((store, answer) -> {
        var status = answer.join();
        if (status == null) return;
        statuses.put(store, status);
        stores.update(status.getStores());
      });
      if (!statuses.isEmpty()) {
        outdated = statuses.values().stream().allMatch(status -> status.getRank() == StoreRank.RANK_NOT_SET);
      }
      return statuses;
    });
  }

  /** Returns true if the stores that have answered last are older than {@link PreviousRelease}, and asks them again. */
  boolean isOutdated() {
    if (!outdated) return false;
    var _ = refreshStores();
    return true;
  }

  /** Asks the stores for the newest list of stores. Concurrent callers share one refresh. Never fails. */
  synchronized CompletionStage<?> refreshStores() {
    if (storesRefresh.toCompletableFuture().isDone()) {
      storesRefresh = status(StoreStatusRequest.newBuilder().setKey(ByteString.EMPTY).setRoutes(1).build(),
          STATUS_TIMEOUT);
    }
    return storesRefresh;
  }

  /** Looks up the keys without a route, one after the other, until one is not found. Never fails. */
  <T> CompletableFuture<@Nullable Void> lookUpMissing(List<T> items, Function<T, byte[]> keyOf) {
    for (int at = 0; at < items.size(); at++) {
      byte[] key = keyOf.apply(items.get(at));
      if (regions.find(key) != null) continue;
      List<T> rest = items.subList(at + 1, items.size());
      return lookUp(key).thenCompose(done -> regions.find(key) == null
          ? CompletableFuture.<@Nullable Void>completedFuture(null)
          : lookUpMissing(rest, keyOf));
    }
    return CompletableFuture.completedFuture(null);
  }

  /**
   * Asks the stores for the region of a key. Completes as soon as the cache has another route for it, or when all have
   * answered. If too many keys are being looked up, it only waits for one of them. Never fails.
   *
   * <p>If the cache has refused every answer as outdated, the newest one replaces its routes all the same: the epochs of
   * a cluster that was built anew begin again. If the stores only lag, the leader corrects the route.
   */
  CompletableFuture<@Nullable Void> lookUp(byte[] key) {
    Route known = regions.find(key);
    ByteString asked = ByteString.copyFrom(known == null ? key : known.start);
    var done = new CompletableFuture<@Nullable Void>();
    synchronized (this) {
      var running = lookups.get(asked);
      if (running != null) return running;
      if (lookups.size() >= (known == null ? MAX_LOOKUPS : MAX_LOOKUPS / 2)) return lookups.firstEntry().getValue();
      lookups.put(asked, done);
    }
    var _ = CompletableFuture.completedFuture(true).thenCompose(_ -> askStores(key, known, asked, done))
        .whenComplete((all, error) -> finish(asked, done));
    return done;
  }

  private CompletableFuture<?> askStores(byte[] key, @Nullable Route known, ByteString asked,
      CompletableFuture<@Nullable Void> done) {
    List<Long> ids = stores.ids();
    int routes = Math.max(MIN_ROUTES_PER_STORE, known == null ? ROUTES_PER_MISS / Math.max(1, ids.size()) : 0);
    var request = Request.newBuilder().setStoreStatus(StoreStatusRequest.newBuilder().setKey(asked).setRoutes(routes))
        .build();
    var terms = new HashMap<Long, Long>();
    var reported = new RegionCache();
    var answers = new ArrayList<CompletableFuture<?>>();
    for (long store : ids) {
      answers.add(network.call(store, request, STATUS_TIMEOUT).thenAccept(response -> {
        learn(response.getStoreStatus(), terms);
        for (RegionStatus each : response.getStoreStatus().getRegionsList()) reported.update(each.getRegion(), null);
        Route now = regions.find(key);
        if (now != null && !now.equals(known)) finish(asked, done);
      }).toCompletableFuture());
    }
    return CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new)).whenComplete((all, error) -> {
      if (!done.isDone() && reported.find(asked.toByteArray()) instanceof Route newest) {
        regions.replace(key, known, newest);
      }
    });
  }

  /** @param terms by region id: the latest term in the answers so far, so that a lagging store names no leader */
  private void learn(StoreStatus answer, Map<Long, Long> terms) {
    stores.update(answer.getStores());
    synchronized (terms) {
      for (RegionStatus status : answer.getRegionsList()) {
        boolean latest = terms.merge(status.getRegion().getId(), status.getTerm(), Math::max) == status.getTerm();
        regions.update(status.getRegion(), latest && status.hasLeader() ? status.getLeader() : null);
      }
    }
  }

  private void finish(ByteString key, CompletableFuture<@Nullable Void> done) {
    synchronized (this) {
      lookups.remove(key, done);
    }
    done.complete(null);
  }
}

package nokv.raftstore.admin;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.LongStream;
import nokv.api.InvalidArgumentException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.client.Router;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.MergeRegion;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.SplitRegion;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.raftstore.proto.TransferLeader;
import nokv.spi.Environment;
import nokv.spi.Topology;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Reads and changes the regions of a cluster. Thread-safe; no method blocks. Stages fail like those of {@link Router},
 * and with {@link InvalidArgumentException} if a region, peer or store does not exist.
 */
public final class RegionAdmin {
  static final Duration STATUS_TIMEOUT = Duration.ofSeconds(3);
  /**
   * Time for which the stores are asked again if none has answered. A command that has just started on a busy machine
   * connects slowly.
   */
  private static final Duration STATUS_DEADLINE = Duration.ofSeconds(30);
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);
  private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(10);
  /** Changes of a region's peers after which an addition is not repeated. Placement may undo each one. */
  private static final int MAX_OTHER_CHANGES = 16;
  /** Maximum number of regions named in an error. */
  private static final int NAMED_REGIONS = 20;

  private final Environment environment;
  private final Router router;
  private final RegionIdAllocator ids;

  public RegionAdmin(Environment environment, Router router, Topology topology) {
    this.environment = environment;
    this.router = router;
    ids = new RegionIdAllocator(router, topology);
  }

  /**
   * The regions of a cluster.
   *
   * @param regions sorted by start key; the leader's view of each region, if the leader has answered
   * @param silentStores stores that did not answer
   */
  public record RegionOverview(List<RegionStatus> regions, List<Long> silentStores) {}

  /**
   * Returns all regions of the cluster. Omits merged regions that are still reported by a peer which has not applied
   * the merge.
   */
  public CompletionStage<RegionOverview> regions() {
    return regions(StoreStatusRequest.getDefaultInstance());
  }

  private CompletionStage<RegionOverview> regions(StoreStatusRequest asked) {
    return stores(asked).thenApply(answers -> {
      var byId = new HashMap<Long, RegionStatus>();
      for (var store : answers.values()) {
        for (RegionStatus status : store.getRegionsList()) {
          byId.merge(status.getRegion().getId(), status, RegionAdmin::newer);
        }
      }
      return new RegionOverview(withoutMerged(byId.values()),
          router.stores().ids().stream().filter(store -> !answers.containsKey(store)).toList());
    });
  }

  /** Returns the regions that no other has merged, sorted by start key. */
  private static List<RegionStatus> withoutMerged(Collection<RegionStatus> regions) {
    var sorted = new ArrayList<>(regions);
    sorted.sort(Comparator.comparing(RegionStatus::getRegion,
        Comparator.comparing(Region::getStartKey, ByteString.unsignedLexicographicalComparator())
            .thenComparingLong(region -> -region.getEpoch().getVersion())));
    var kept = new ArrayList<RegionStatus>();
    // The earlier regions that reach the present one.
    var open = new ArrayList<Region>();
    for (RegionStatus status : sorted) {
      Region region = status.getRegion();
      open.removeIf(other -> !RegionRange.of(other).contains(start(region)));
      if (open.stream().noneMatch(other -> RegionRange.hasMerged(other, region))) kept.add(status);
      open.add(region);
    }
    return kept;
  }

  /** Returns one region, without asking for the others. */
  private CompletionStage<RegionStatus> region(long id) {
    return findRegion(id).thenApply(found -> {
      router.learn(found);
      return found;
    });
  }

  private CompletionStage<RegionStatus> findRegion(long id) {
    return regions(StoreStatusRequest.newBuilder().setRegionId(id).build()).thenCompose(overview -> {
      RegionStatus found = overview.regions().stream().filter(each -> each.getRegion().getId() == id).findFirst()
          .orElse(null);
      if (found == null) return regions().thenApply(all -> find(all, id));
      // A peer that has missed a merge still reports the region.
      return regions(StoreStatusRequest.newBuilder().setKey(found.getRegion().getStartKey()).build())
          .thenCompose(there -> there.regions().stream().anyMatch(each -> each.getRegion().getId() == id)
              ? CompletableFuture.completedFuture(found)
              : regions().thenApply(all -> find(all, id)));
    });
  }

  /** Returns the status of each store that answers, by store id. */
  public CompletionStage<Map<Long, StoreStatus>> stores() {
    return stores(StoreStatusRequest.getDefaultInstance());
  }

  /** Like {@link #stores()}, but asks once, briefly, and for neither processes nor all regions. */
  public CompletionStage<Map<Long, StoreStatus>> pollStores(Duration timeout) {
    return router.status(StoreStatusRequest.newBuilder().setKey(ByteString.EMPTY).setRoutes(1).build(), timeout);
  }

  private CompletionStage<Map<Long, StoreStatus>> stores(StoreStatusRequest request) {
    return storeStatuses(request, environment.clock().nanos() + STATUS_DEADLINE.toNanos());
  }

  private CompletionStage<Map<Long, StoreStatus>> storeStatuses(StoreStatusRequest request, long limitNanos) {
    List<Long> asked = router.stores().ids();
    return router.status(request, STATUS_TIMEOUT).thenCompose(answers -> {
      if (!answers.isEmpty()) {
        // The answers may have brought a newer list of stores, with some that were not asked.
        return asked.containsAll(router.stores().ids())
            ? CompletableFuture.completedFuture(answers)
            : storeStatuses(request, limitNanos);
      }
      if (environment.clock().nanos() > limitNanos) {
        throw new UnavailableException(
            "none of the stores " + router.stores().ids() + " has answered within " + STATUS_DEADLINE.toSeconds()
                + " s");
      }
      return pause().thenCompose(paused -> storeStatuses(request, limitNanos));
    });
  }

  /**
   * Returns the newer of two stores' views of a region. In the same term, the leader's view or the one with the greater
   * applied index.
   */
  private static RegionStatus newer(RegionStatus a, RegionStatus b) {
    if (a.getTerm() != b.getTerm()) return a.getTerm() > b.getTerm() ? a : b;
    if (a.hasLeader() != b.hasLeader()) return a.hasLeader() ? a : b;
    return a.getApplied() >= b.getApplied() ? a : b;
  }

  /**
   * Splits the region that contains the key, directly before it. Completes with both halves, which placement does not
   * merge again.
   */
  public CompletionStage<List<Region>> split(byte[] key) {
    return router.region(key).thenCompose(region -> split(region, key, false));
  }

  /** Splits a region at a key that its store has chosen. Placement may merge the halves again. */
  CompletionStage<List<Region>> splitAutomatically(RegionStatus known, byte[] key) {
    router.learn(known);
    return split(known.getRegion(), key, true);
  }

  private CompletionStage<List<Region>> split(Region region, byte[] key, boolean automatic) {
    return ids.allocate(1 + region.getPeersCount()).thenCompose(first -> send(key, current -> {
      var peers = LongStream.rangeClosed(first + 1, first + Math.min(region.getPeersCount(), current.getPeersCount()))
          .boxed().toList();
      return Request.newBuilder().setSplitRegion(SplitRegion.newBuilder().setKey(ByteString.copyFrom(key))
          .setNewRegionId(first).addAllNewPeerIds(peers).setAutomatic(automatic));
    })).thenApply(response -> response.getSplitRegion().getRegionsList());
  }

  /** Merges the right neighbour of a region into it. */
  public CompletionStage<Region> merge(long region) {
    return region(region).thenApply(RegionStatus::getRegion).thenCompose(
        left -> regions(StoreStatusRequest.newBuilder().setKey(left.getEndKey()).build()).thenCompose(overview -> {
          Region right = overview.regions().stream().map(RegionStatus::getRegion)
              .filter(each -> !left.getEndKey().isEmpty() && each.getStartKey().equals(left.getEndKey())).findFirst()
              .orElseThrow(() -> new InvalidArgumentException("found no region that begins where region " + region
                  + " ends"));
          return send(start(left), current -> Request.newBuilder()
              .setMergeRegion(MergeRegion.newBuilder().setNeighbour(right)));
        })).thenApply(response -> response.getMergeRegion().getRegions(0));
  }

  /** Transfers a region's leadership to its peer on a store, and waits for the result. */
  public CompletionStage<Region> transfer(long region, long store) {
    return region(region).thenCompose(status -> {
      Region known = status.getRegion();
      Peer to = peer(known, store);
      long limit = environment.clock().nanos() + TRANSFER_TIMEOUT.toNanos();
      return send(start(known), current -> Request.newBuilder()
          .setTransferLeader(TransferLeader.newBuilder().setPeer(to)))
          .thenCompose(done -> awaitLeader(region, store, limit));
    });
  }

  private CompletionStage<Region> awaitLeader(long region, long store, long limitNanos) {
    return region(region).thenCompose(now -> {
      if (now.getLeader().getStoreId() == store) return CompletableFuture.completedFuture(now.getRegion());
      if (environment.clock().nanos() > limitNanos) {
        throw new UnavailableException("store " + store + " has not taken over region " + region + " within "
            + TRANSFER_TIMEOUT.toSeconds() + " s; its peer may lag too far. With raft.leaders = together, all regions "
            + "follow the primary; change that with SENTINEL FAILOVER");
      }
      return pause().thenCompose(paused -> awaitLeader(region, store, limitNanos));
    });
  }

  /** Adds a peer on a store. Completes when it has all data and, unless it is a learner, its vote. */
  public CompletionStage<Region> addPeer(long region, long store, boolean learner) {
    return region(region).thenCompose(status -> {
      if (router.stores().address(store) == null) {
        throw new InvalidArgumentException("there is no store " + store + "; there are " + router.stores().ids());
      }
      Region known = status.getRegion();
      return changePeer(known, ChangePeer.Change.ADD, current -> {
        long changes = current.getEpoch().getConfVersion() - known.getEpoch().getConfVersion();
        if (changes < MAX_OTHER_CHANGES || stores(current).contains(store)) {
          return Peer.newBuilder().setStoreId(store).setLearner(learner).build();
        }
        throw new UnavailableException("region " + region + " has no peer on store " + store
            + ", because its peers change all the time; `scheduler` shows why");
      });
    });
  }

  /** Removes a region's peer from a store. If that peer leads, leadership is transferred first. */
  public CompletionStage<Region> removePeer(long region, long store) {
    return region(region).thenCompose(status -> {
      Region known = status.getRegion();
      Peer reported = peer(known, store);
      return changePeer(known, ChangePeer.Change.REMOVE, current -> presentPeer(current, reported));
    });
  }

  /** A report may come from a replica that lags, and the store of a reported peer may have got another one since. */
  private static Peer presentPeer(Region current, Peer reported) {
    return stores(current).contains(reported.getStoreId()) ? peer(current, reported.getStoreId()) : reported;
  }

  /**
   * Moves a region's peer from one store to another. Completes when the new one has all data and its vote, and the old
   * one is removed.
   *
   * <p>Placement removes a peer of its choice from a region with too many voters. The new peer therefore gets its vote
   * last, and the old one is removed right after, but not if placement was faster: the region would have too few peers.
   */
  public CompletionStage<Region> move(long region, long from, long to) {
    return region(region).thenCompose(known -> {
      Peer reported = peer(known.getRegion(), from);
      if (known.getRegion().getPeersList().stream().anyMatch(peer -> peer.getStoreId() == to)) {
        throw new InvalidArgumentException("region " + region + " already has a peer on store " + to);
      }
      return addPeer(region, to, true).thenCompose(added -> transferAwayFrom(from, known))
          .thenCompose(ready -> addPeer(region, to, false))
          .thenCompose(complete -> changePeer(complete, ChangePeer.Change.REMOVE, current -> {
            Peer old = presentPeer(complete, reported);
            boolean changed = current.getEpoch().getConfVersion() > complete.getEpoch().getConfVersion();
            if (changed && current.getPeersList().contains(old)) {
              throw new UnavailableException("placement has changed region " + region
                  + " at the same time: it has peers on stores " + stores(current) + " now");
            }
            return old;
          }));
    });
  }

  /** Transfers leadership to another voter, if the region has one and is led from this store. */
  private CompletionStage<Region> transferAwayFrom(long store, RegionStatus known) {
    Region region = known.getRegion();
    Peer other = region.getPeersList().stream().filter(peer -> peer.getStoreId() != store && !peer.getLearner())
        .findFirst().orElse(null);
    return other == null || known.getLeader().getStoreId() != store
        ? CompletableFuture.completedFuture(region)
        : transfer(region.getId(), other.getStoreId());
  }

  /**
   * Repeats the request until its outcome is known. The change can take as long as a snapshot transfer, and repeating
   * it is harmless.
   *
   * @param peer returns the peer for the region in its present state; throws if the change must not be made to that
   */
  private CompletionStage<Region> changePeer(Region region, ChangePeer.Change change, Function<Region, Peer> peer) {
    var answer = send(start(region), current -> {
      // The request goes to the region's first key, which a merge gives to its neighbour.
      if (current.getId() != region.getId()) {
        throw new UnavailableException("region " + region.getId() + " was merged into region " + current.getId()
            + " during the change of its peers; check that region with the command regions");
      }
      return Request.newBuilder().setChangePeer(ChangePeer.newBuilder().setChange(change).setPeer(peer.apply(current)));
    });
    return answer.handle((response, error) -> {
      if (error == null) return CompletableFuture.completedFuture(response.getChangePeer().getRegions(0));
      if (!(Stages.cause(error) instanceof OutcomeUnknownException)) {
        return CompletableFuture.<Region>failedFuture(Stages.cause(error));
      }
      return changePeer(region, change, peer);
    }).thenCompose(each -> each);
  }

  private CompletionStage<Response> send(byte[] key, Function<Region, Request.Builder> request) {
    return router.sendEach(List.of(key), each -> each, (current, keys) -> request.apply(current))
        .thenApply(answers -> answers.getFirst().response());
  }

  private CompletableFuture<@Nullable Void> pause() {
    return environment.timer().completeAfter(RETRY_DELAY).toCompletableFuture();
  }

  private static byte[] start(Region region) {
    return region.getStartKey().toByteArray();
  }

  private static RegionStatus find(RegionOverview overview, long region) {
    return overview.regions().stream().filter(each -> each.getRegion().getId() == region).findFirst()
        .orElseThrow(() -> new InvalidArgumentException(
            "there is no region " + region + "; there are " + (overview.regions().size() > NAMED_REGIONS
                ? overview.regions().size() + " others, which the command regions lists"
                : overview.regions().stream().map(each -> each.getRegion().getId()).sorted().toList())));
  }

  private static Peer peer(Region region, long store) {
    return region.getPeersList().stream().filter(each -> each.getStoreId() == store).findFirst()
        .orElseThrow(() -> new InvalidArgumentException(
            "region " + region.getId() + " has no peer on store " + store + "; it has peers on stores "
                + stores(region)));
  }

  private static List<Long> stores(Region region) {
    return region.getPeersList().stream().map(Peer::getStoreId).sorted().toList();
  }
}

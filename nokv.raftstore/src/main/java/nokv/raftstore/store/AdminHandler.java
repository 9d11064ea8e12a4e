package nokv.raftstore.store;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import nokv.api.KeyRange;
import nokv.raftstore.health.DiskMonitor;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.DescribeRegionResult;
import nokv.raftstore.proto.Done;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.RegionsResult;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.SplitRegion;
import nokv.raftstore.proto.StoreProcess;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.raftstore.store.disk.DiskHealth;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.liveness.LeaderPolicy;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.peer.PeerRegistry;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.rank.LeaderRule;
import nokv.raftstore.store.rank.OwnRank;
import nokv.raftstore.store.region.RegionCommand;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.raftstore.store.report.RegionCatalog;
import nokv.raftstore.store.report.RegionSizes;
import nokv.raftstore.store.report.ReplicaMonitor;
import nokv.runtime.text.Keys;
import nokv.runtime.version.BuildVersion;
import nokv.runtime.version.PreviousRelease;
import nokv.spi.StorageEngine;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/** Executes the requests of administrators and of the placement service. */
record AdminHandler(StoreLoop loop, PeerRegistry peers, DiskHealth disk, KnownStores stores, StoreIdentities identities,
    StorageEngine engine, String directory, RegionCatalog catalog, RegionSizes sizes, ReplicaMonitor replicas,
    SnapshotReceiver snapshots, DiskMonitor diskMonitor, LeaderPolicy leaders, Executor io) implements RequestHandler {
  /** Mailbox bytes charged for a request. */
  private static final long REQUEST_COST_BYTES = 256;
  private static final int MAX_ROUTES = 1024;

  static boolean isAdmin(Request request) {
    return switch (request.getCommandCase()) {
      case SPLIT_REGION, TRANSFER_LEADER, CHANGE_PEER, MERGE_REGION, DESCRIBE_REGION, STORE_STATUS -> true;
      default -> false;
    };
  }

  @Override
  public CompletionStage<Response> handle(Request request) {
    Context context = request.getContext();
    return switch (request.getCommandCase()) {
      case SPLIT_REGION -> split(context, request.getSplitRegion());
      case TRANSFER_LEADER -> transfer(context, request.getTransferLeader().getPeer());
      case CHANGE_PEER -> change(context, request.getChangePeer());
      case MERGE_REGION -> merge(context, request.getMergeRegion().getNeighbour());
      case DESCRIBE_REGION -> describe(context, request.getDescribeRegion().getKey().toByteArray());
      case STORE_STATUS -> status(request.getStoreStatus());
      default -> CompletableFuture.failedFuture(RegionErrors.invalid("this store does not support "
          + request.getCommandCase()));
    };
  }

  private CompletionStage<Response> describe(Context context, byte[] key) {
    var confirmed = new CompletableFuture<RegionAccess.Leadership>();
    peers.run(context, REQUEST_COST_BYTES, confirmed, peer -> peer.reads.add(context, confirmed));
    return confirmed.thenApply(lead -> {
      if (!RegionState.range(lead.region()).contains(key)) throw RegionErrors.keyNotInRegion(lead.region());
      return Response.newBuilder().setDescribeRegion(DescribeRegionResult.newBuilder().setRegion(lead.region())
          .setClusterId(identities.own().getClusterId())).build();
    });
  }

  private CompletionStage<Response> split(Context context, SplitRegion split) {
    var done = new CompletableFuture<Region>();
    peers.run(context, REQUEST_COST_BYTES, done, peer -> {
      Region region = peer.region();
      if (!isCurrent(context, peer, done) || isMerging(peer, done)) return;
      String problem = validationError(region, split);
      if (problem == null) {
        peer.proposals.proposeNow(done, () -> peer.node
            .propose(RegionCommand.encode(new RegionCommand.Split(region.getEpoch().getVersion(), split))));
      } else {
        loop.fail(done, RegionErrors.invalid("region " + region.getId() + " cannot be split: " + problem));
      }
    });
    return done.thenCompose(left -> splitRegions(left, split.getNewRegionId())).thenApply(
        regions -> Response.newBuilder().setSplitRegion(RegionsResult.newBuilder().addAllRegions(regions)).build());
  }

  private @Nullable String validationError(Region region, SplitRegion split) {
    if (!RegionTransitions.isInside(region, split.getKey())) {
      return "the key " + Keys.format(split.getKey().toByteArray())
          + " must be inside the region and not its first key";
    }
    if (Arrays.equals(split.getKey().toByteArray(), PlacementKey.storeList())) {
      return "this key must be in the same region as the register " + PlacementKey.SAFE_POINT;
    }
    if (split.getNewPeerIdsCount() != region.getPeersCount()) {
      return "it has " + region.getPeersCount() + " peers, but " + split.getNewPeerIdsCount()
          + " new peer ids were given";
    }
    if (split.getNewRegionId() == 0 || split.getNewPeerIdsList().contains(0L)) return "0 is not a valid id";
    if (split.getNewPeerIdsList().stream().distinct().count() < split.getNewPeerIdsCount()) {
      return "the new peer ids contain a duplicate";
    }
    return peers.isKnownRegion(split.getNewRegionId())
        ? "region id " + split.getNewRegionId() + " is or was in use"
        : null;
  }

  /** Completes with the region and the one that was split off it. */
  private CompletionStage<List<Region>> splitRegions(Region left, long right) {
    var found = new CompletableFuture<List<Region>>();
    peers.run(right, REQUEST_COST_BYTES, found, peer -> {
      Region newRegion = peer.region();
      // The splitter reads the catalog as soon as it has the answer.
      catalog.publish();
      loop.complete(found, List.of(left, newRegion));
    });
    return found;
  }

  private CompletionStage<Response> merge(Context context, Region neighbour) {
    var done = new CompletableFuture<Region>();
    peers.run(context, REQUEST_COST_BYTES, done, peer -> {
      if (!isCurrent(context, peer, done)) return;
      Region region = peer.region();
      if (RegionTransitions.isInside(region, neighbour.getStartKey())) {
        if (region.getEpoch().getVersion() >= neighbour.getEpoch().getVersion()) loop.complete(done, region);
        else loop.fail(done, RegionErrors.busy("region " + region.getId() + " has yet to apply a split"));
        return;
      }
      String problem = peer.regionMerge.obstacle(neighbour);
      if (problem == null) {
        peer.regionMerge.start(neighbour.getId(), done);
      } else {
        loop.fail(done, RegionErrors.invalid("region " + region.getId() + " cannot merge region "
            + neighbour.getId() + ": " + problem));
      }
    });
    return done.thenApply(region -> Response.newBuilder().setMergeRegion(RegionsResult.newBuilder().addRegions(region))
        .build());
  }

  private CompletionStage<Response> transfer(Context context, Peer to) {
    var done = new CompletableFuture<Response>();
    peers.run(context, REQUEST_COST_BYTES, done, peer -> {
      if (!isCurrent(context, peer, done)) return;
      if (!peer.node.configuration().isVoter(to.getPeerId())) {
        loop.fail(done, RegionErrors.invalid("peer " + to.getPeerId() + " has no vote in region "
            + peer.region().getId() + ", so it cannot lead"));
        return;
      }
      // The region would refuse writes while it waits for that peer.
      if (!peer.membership.hasCaughtUp(to)) {
        peer.ticker.wake();
        loop.fail(done, RegionErrors.busy("the peer of region " + peer.region().getId() + " on store " + to.getStoreId()
            + " has not caught up, so it cannot lead yet"));
        return;
      }
      if (to.getPeerId() == peer.peerId) {
        // This ends a transfer that is under way.
        peer.transferLeadership(to);
      } else if (!peer.succession.request(LeaderRule.Request.LEAVE, other -> other.getPeerId() == to.getPeerId())) {
        loop.fail(done, RegionErrors.busy("store " + to.getStoreId() + " declines to lead region "
            + peer.region().getId() + ": it does not answer, has not applied its log, or cannot write; "
            + "`processes` shows its rank"));
        return;
      }
      loop.complete(done, Response.newBuilder().setTransferLeader(Done.getDefaultInstance()).build());
    });
    return done;
  }

  private CompletionStage<Response> change(Context context, ChangePeer change) {
    var done = new CompletableFuture<Region>();
    peers.run(context, REQUEST_COST_BYTES, done, peer -> {
      if (!isCurrent(context, peer, done) || isMerging(peer, done)) return;
      String problem = validationError(peer.region(), change);
      if (problem != null) {
        loop.fail(done, RegionErrors.invalid("the peers of region " + peer.region().getId() + " cannot be changed: "
            + problem));
        return;
      }
      long store = change.getPeer().getStoreId();
      switch (change.getChange()) {
        case ADD -> {
          if (stores.address(store) != null || RegionTransitions.isOnStore(peer.region(), store)) {
            peer.membership.add(change.getPeer(), done);
          } else {
            // Every store receives the list of stores with its next report.
            loop.fail(done, RegionErrors.busy("store " + peers.storeId + " does not know store " + store
                + " yet; check that it is running"));
          }
        }
        case REMOVE -> peer.membership.remove(change.getPeer(), done);
        case UNRECOGNIZED ->
          loop.fail(done, RegionErrors.invalid("this build does not support this membership change"));
      }
    });
    return done.thenApply(region -> Response.newBuilder().setChangePeer(RegionsResult.newBuilder().addRegions(region))
        .build());
  }

  private static @Nullable String validationError(Region region, ChangePeer change) {
    Peer asked = change.getPeer();
    return switch (change.getChange()) {
      case ADD -> asked.getStoreId() == 0 ? "0 is not a valid id of a store" : null;
      case REMOVE -> region.getPeersList().stream()
          .anyMatch(peer -> peer.getPeerId() != asked.getPeerId() && !peer.getLearner())
              ? null
              : "peer " + asked.getPeerId() + " is the last voter";
      case UNRECOGNIZED -> null;
    };
  }

  /** Returns true if a merge blocks changes of the region's bounds and peers, but fails {@code done} then. */
  private boolean isMerging(RegionPeer peer, CompletableFuture<?> done) {
    if (peer.region().hasMerge()) {
      loop.fail(done, RegionErrors.busy("region " + peer.region().getId() + " is being merged"));
    }
    return peer.region().hasMerge();
  }

  /** Returns true if the peer leads and the request has its current epoch; otherwise fails {@code done}. */
  private boolean isCurrent(Context context, RegionPeer peer, CompletableFuture<?> done) {
    Region region = peer.region();
    if (!peer.leads()) {
      peer.ticker.wake();
      loop.fail(done, RegionErrors.notLeader(region.getId(), peer.leader()));
    } else if (!context.getEpoch().equals(region.getEpoch())) {
      loop.fail(done, peers.epochNotMatch(region, context.getEpoch().getVersion()));
    } else {
      return true;
    }
    return false;
  }

  /** Uses neither the store loop nor the engine, so that clients find their way while these are busy. */
  private Response routes(StoreStatusRequest asked) {
    int limit = (int) Math.min(MAX_ROUTES, Integer.toUnsignedLong(asked.getRoutes()));
    return Response.newBuilder().setStoreStatus(storeStatus().addAllRegions(catalog.from(asked.getKey(), limit)))
        .build();
  }

  private StoreStatus.Builder storeStatus() {
    OwnRank.Status rank = disk.rank.status();
    return StoreStatus.newBuilder().setStoreId(peers.storeId).setUnwritable(disk.problem() != null)
        .setRank(rank.rank().encode()).setRankReason(rank.reason())
        .setStores(stores.list()).setLeaders(leaders.current()).setSnapshots(snapshots.report())
        .setDiskWarning(diskMonitor.warning());
  }

  private CompletionStage<Response> status(StoreStatusRequest asked) {
    if (asked.hasReplication()) {
      return replicas.query(asked.getReplication()).thenApply(report -> Response.newBuilder()
          .setStoreStatus(StoreStatus.newBuilder().setStoreId(peers.storeId).setReplication(report)
              .setDiskWarning(diskMonitor.warning()))
          .build());
    }
    if (asked.getRoutes() != 0) return CompletableFuture.completedFuture(routes(asked));
    var status = storeStatus();
    var found = new CompletableFuture<List<RegionStatus.Builder>>();
    loop.post(() -> {
      catalog.publish();
      var regions = new ArrayList<RegionStatus.Builder>();
      for (RegionStatus known : select(asked)) {
        RegionPeer peer = peers.findActive(known.getRegion().getId());
        if (peer == null) continue;
        var region = RegionStatus.newBuilder().setRegion(peer.region()).setTerm(peer.node.term())
            .setCommitted(peer.node.committed()).setApplied(peer.appliedIndex());
        Peer leader = peer.leader();
        if (leader != null) region.setLeader(leader);
        regions.add(region);
      }
      status.setReplication(replicas.current());
      loop.complete(found, regions);
    });
    return found.thenApplyAsync(regions -> {
      sizes.measure();
      status.setProcess(process());
      for (var region : regions) {
        RegionStatus measured = catalog.find(region.getRegion().getId());
        status.addRegions(region.setApproximateBytes(measured == null ? 0 : measured.getApproximateBytes()));
      }
      return Response.newBuilder().setStoreStatus(status).build();
    }, io);
  }

  private List<RegionStatus> select(StoreStatusRequest asked) {
    if (asked.getRegionId() != 0) return Stream.ofNullable(catalog.find(asked.getRegionId())).toList();
    if (!asked.hasKey()) return catalog.after(0, Integer.MAX_VALUE);
    byte[] key = asked.getKey().toByteArray();
    return catalog.from(asked.getKey(), 2).stream().filter(each -> RegionState.range(each.getRegion()).contains(key))
        .toList();
  }

  private StoreProcess process() {
    return StoreProcess.newBuilder().setVersion(BuildVersion.VERSION)
        .setDataBytes(engine.approximateBytes(KeyRange.ALL))
        .setNewestFormatLevel(PreviousRelease.NEWEST_FORMAT_LEVEL)
        .setDiskFreeBytes(diskFreeBytes()).build();
  }

  /** Returns -1 if the disk does not answer: the rest of the status is needed most when a disk fails. */
  private long diskFreeBytes() {
    // Under a quota, the file system reports space that this store cannot use.
    if (diskMonitor.report().getCapacityBytes() > 0 && diskMonitor.report().getFreeBytes() == 0) return 0;
    try {
      return engine.vfs().freeBytes(directory);
    } catch (VfsException e) {
      return -1;
    }
  }
}

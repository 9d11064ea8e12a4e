package nokv.raftstore.admin;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.LongStream;
import nokv.raftstore.client.Router;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.raftstore.txn.client.RaftRegister;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;

/**
 * Allocates ids for new regions and peers. No id is used twice in the life of a cluster. A register stores the next
 * free one. Thread-safe.
 */
public final class RegionIdAllocator {
  /** Name of the register that contains the next free id. */
  public static final String REGISTER = "region-ids";

  private final Router router;
  private final RaftRegister nextIdRegister;
  private final Topology topology;
  /** The requests that wait for the allocation in progress; null = none is in progress. */
  private @Nullable List<IdRequest> waiting;

  private record IdRequest(int count, CompletableFuture<Long> first) {}

  public RegionIdAllocator(Router router, Topology topology) {
    this.router = router;
    this.topology = topology;
    nextIdRegister = new RaftRegister(router, REGISTER);
  }

  /**
   * Allocates consecutive ids and returns the first. Some ids may be skipped if a response is lost. Concurrent callers
   * share one change of the register, because all but one of their own changes would fail.
   */
  public CompletionStage<Long> allocate(int count) {
    var request = new IdRequest(count, new CompletableFuture<>());
    synchronized (this) {
      if (waiting != null) {
        waiting.add(request);
        return request.first;
      }
      waiting = new ArrayList<>();
    }
    serve(List.of(request));
    return request.first;
  }

  private void serve(List<IdRequest> requests) {
    int total = requests.stream().mapToInt(IdRequest::count).sum();
    var _ = CompletableFuture.completedFuture(total).thenCompose(this::reserve).whenComplete((first, error) -> {
      List<IdRequest> next;
      synchronized (this) {
        next = Objects.requireNonNull(waiting);
        waiting = next.isEmpty() ? null : new ArrayList<>();
      }
      long taken = 0;
      for (IdRequest request : requests) {
        if (error == null) request.first.complete(first + taken);
        else request.first.completeExceptionally(error);
        taken += request.count;
      }
      if (!next.isEmpty()) serve(next);
    });
  }

  private CompletionStage<Long> reserve(int count) {
    return nextIdRegister.read().thenCompose(free -> free != 0
        ? reserve(free, free, count)
        : router.status(StoreStatusRequest.getDefaultInstance(), RegionAdmin.STATUS_TIMEOUT)
            .thenCompose(stores -> reserve(0, firstFreeId(stores.values()), count)));
  }

  private CompletionStage<Long> reserve(long expected, long first, int count) {
    return nextIdRegister.compareAndSet(expected, first + count)
        .thenCompose(done -> done ? CompletableFuture.completedFuture(first) : reserve(count));
  }

  /** Returns an id greater than all in the config file and all in use. */
  private long firstFreeId(Collection<StoreStatus> stores) {
    var listed = topology.regions().stream()
        .flatMapToLong(region -> LongStream.concat(LongStream.of(region.id()),
            region.peers().stream().mapToLong(Topology.Peer::peerId)));
    var regions = stores.stream().flatMap(store -> store.getRegionsList().stream()).map(RegionStatus::getRegion);
    return LongStream.concat(listed, regions.flatMapToLong(RegionIdAllocator::ids)).max().orElse(0) + 1;
  }

  private static LongStream ids(Region region) {
    return LongStream.concat(LongStream.of(region.getId()), region.getPeersList().stream().mapToLong(Peer::getPeerId));
  }
}

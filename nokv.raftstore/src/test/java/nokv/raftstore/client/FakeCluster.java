package nokv.raftstore.client;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Epoch;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.PrewriteResult;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.ReadIndexResult;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.spi.Topology;
import nokv.testkit.ManualClock;
import org.jspecify.annotations.Nullable;

/** A network with three stores that validate requests like real stores. Tests modify its state directly. */
final class FakeCluster implements Network {
  private static final Duration NETWORK_DELAY = Duration.ofNanos(100_000);

  final ManualClock time;
  final List<Region> regions = new ArrayList<>();
  /** The leader's store by region; absent = an election is in progress. */
  final Map<Long, Long> leaders = new HashMap<>();
  /** The leader according to the followers, by region; absent = the real one. */
  final Map<Long, Long> hints = new HashMap<>();
  final Set<Long> dead = new HashSet<>();
  /** Stores that process requests, but whose responses are lost. */
  final Set<Long> unresponsive = new HashSet<>();
  /** Stores that the client does not reach, but all others do. */
  final Set<Long> cutOff = new HashSet<>();
  final Map<Long, RegionError> broken = new HashMap<>();
  final List<Request> served = new ArrayList<>();
  int calls;
  /** Regions in all answers to lookups. */
  int listedRegions;
  /** True = stores answer a lookup like a release that returns only the region of the key. */
  boolean ignoresRoutes;
  /** Time that a large request takes to arrive. */
  int slowMillis;
  /** The size of each answer, if that is too large for a shared connection; 0 = answers are small. */
  int largeAnswerBytes;
  /** The stores to which large requests were sent. */
  final List<Long> largeCalls = new ArrayList<>();

  FakeCluster(ManualClock time) {
    this.time = time;
    regions.add(region(1, "", "m", 1));
    regions.add(region(2, "m", "", 1));
    leaders.put(1L, 1L);
    leaders.put(2L, 2L);
  }

  static Region region(long id, String start, String end, long version) {
    var region = Region.newBuilder().setId(id).setStartKey(bytes(start)).setEndKey(bytes(end))
        .setEpoch(Epoch.newBuilder().setVersion(version).setConfVersion(1));
    for (long store = 1; store <= 3; store++)
      region.addPeers(Peer.newBuilder().setStoreId(store).setPeerId(id * 100 + store));
    return region.build();
  }

  private static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  /** Returns the outdated topology of a configuration file. */
  static Topology topology() {
    var stores = new ArrayList<Topology.Store>();
    var peers = new ArrayList<Topology.Peer>();
    for (long id = 1; id <= 3; id++) {
      stores.add(new Topology.Store(id, "", "", "", ""));
      peers.add(new Topology.Peer(id, 100 + id));
    }
    byte[] m = {'m'};
    return new Topology(8, null, stores, List.of(new Topology.Region(1, new KeyRange(new byte[0], m), 1, 1, peers, 1),
        new Topology.Region(2, new KeyRange(m, null), 1, 1, peers, 2)));
  }

  @Override
  public CompletionStage<Response> call(long storeId, Request request, Duration timeout) {
    calls++;
    if (request.getSerializedSize() > LARGE_BYTES) largeCalls.add(storeId);
    var answer = new CompletableFuture<Response>();
    if (dead.contains(storeId) || cutOff.contains(storeId)) {
      time.schedule(
          NETWORK_DELAY, () -> answer.completeExceptionally(
              new UnavailableException("store " + storeId + " cannot be reached")));
      return answer;
    }
    boolean lost = unresponsive.contains(storeId);
    Duration delay = request.getSerializedSize() > LARGE_BYTES ? Duration.ofMillis(1 + slowMillis) : NETWORK_DELAY;
    time.schedule(delay, () -> {
      var response = serve(storeId, request);
      if (!lost) time.schedule(NETWORK_DELAY, () -> answer.complete(response));
    });
    if (lost)
      time.schedule(
          timeout, () -> answer.completeExceptionally(new OutcomeUnknownException("no answer from store " + storeId)));
    return answer;
  }

  private Response serve(long storeId, Request request) {
    if (request.hasStoreStatus())
      return Response.newBuilder().setStoreStatus(status(storeId, request.getStoreStatus())).build();
    var context = request.getContext();
    long meant = context.getPeer().getStoreId();
    if (meant != storeId && !dead.contains(meant)) return serve(meant, request);
    var found = broken.containsKey(storeId) ? broken.get(storeId) : refusal(storeId, request);
    if (found != null) return Response.newBuilder().setRegionError(found).build();
    if (request.hasReadIndex())
      return Response.newBuilder().setReadIndex(ReadIndexResult.newBuilder().setIndex(7)).build();
    if (largeAnswerBytes > 0 && context.getShared()) {
      return Response.newBuilder().setRegionError(RegionError.newBuilder()
          .setAnswerTooLarge(RegionError.AnswerTooLarge.newBuilder().setBytes(largeAnswerBytes))).build();
    }
    served.add(request);
    return Response.newBuilder().setPrewrite(PrewriteResult.getDefaultInstance()).build();
  }

  private StoreStatus status(long storeId, StoreStatusRequest asked) {
    var status = StoreStatus.newBuilder().setStoreId(storeId);
    var from = KeyRange.from(asked.getKey().toByteArray());
    for (var region : regions.stream().filter(each -> !RegionRange.clip(from, each).isEmpty())
        .sorted(Comparator.comparing(Region::getStartKey, ByteString.unsignedLexicographicalComparator()))
        .limit(ignoresRoutes ? 1 : asked.getRoutes()).toList()) {
      listedRegions++;
      var one = RegionStatus.newBuilder().setRegion(region);
      var leader = leaders.get(region.getId());
      if (leader != null) one.setLeader(region.getPeers((int) (leader - 1)));
      status.addRegions(one);
    }
    return status.build();
  }

  private @Nullable RegionError refusal(long storeId, Request request) {
    var context = request.getContext();
    var region = regions.stream().filter(each -> each.getId() == context.getRegionId()).findFirst().orElse(null);
    if (region == null)
      return RegionError.newBuilder().setRegionNotFound(RegionError.RegionNotFound.getDefaultInstance()).build();
    var leader = leaders.get(region.getId());
    if (context.getApplied() == 0 && (leader == null || leader != storeId)) {
      var error = RegionError.NotLeader.newBuilder();
      var hint = hints.getOrDefault(region.getId(), leader);
      if (hint != null && hint != storeId) error.setLeader(region.getPeers((int) (hint - 1)));
      return RegionError.newBuilder().setNotLeader(error).build();
    }
    if (!region.getEpoch().equals(context.getEpoch())) {
      return RegionError.newBuilder().setEpochNotMatch(RegionError.EpochNotMatch.newBuilder()
          .addAllCurrent(regions.size() > 100 ? List.of(region) : regions))
          .build();
    }
    for (var mutation : request.getPrewrite().getMutationsList()) {
      byte[] key = mutation.getKey().getKey().toByteArray();
      boolean inside = Arrays.compareUnsigned(region.getStartKey().toByteArray(), key) <= 0
          && (region.getEndKey().isEmpty() || Arrays.compareUnsigned(key, region.getEndKey().toByteArray()) < 0);
      if (!inside)
        throw new AssertionError(mutation.getKey().getKey().toStringUtf8() + " sent to region " + region.getId());
    }
    return null;
  }

  @Override
  public void send(long storeId, RaftMessage message) {
    throw new UnsupportedOperationException("a client sends no raft message");
  }

  @Override
  public CompletionStage<Void> sendSnapshot(long storeId, Chunks chunks) {
    throw new UnsupportedOperationException("a client sends no snapshot");
  }

  @Override
  public void onUnreachable(LongConsumer listener) {}

  @Override
  public void close() {}
}

package nokv.raftstore.admin;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.raftstore.client.Router;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.raftstore.proto.TransferLeader;
import nokv.raftstore.store.leadership.PrimaryTracker;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.txn.server.RegisterActions;
import nokv.spi.Environment;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Primary;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The {@link Primary} as the process of one store sees it. */
public final class StorePrimary implements Primary {
  private static final Logger LOG = LoggerFactory.getLogger(StorePrimary.class);
  private static final Duration POLL = Duration.ofMillis(5);
  private static final Duration HAND_OVER_LIMIT = Duration.ofSeconds(5);
  /** The other stores may be stopping too. */
  private static final Duration STOP_LIMIT = Duration.ofSeconds(1);
  /** A transfer that is not done by then is repeated, if possible to another store. */
  private static final long ATTEMPT_NANOS = 700_000_000;

  private final Environment environment;
  private final PrimaryTracker tracker;
  private final RegionAccess regions;
  private final StorageEngine engine;
  private final Router router;
  private final List<Peer> askedFromOutside = new ArrayList<>();

  public StorePrimary(Environment environment, PrimaryTracker tracker, RegionAccess regions, StorageEngine engine,
      Router router) {
    this.environment = environment;
    this.tracker = tracker;
    this.regions = regions;
    this.engine = engine;
    this.router = router;
  }

  @Override
  public boolean isEnabled() {
    return tracker.isTogether();
  }

  @Override
  public boolean isHere() {
    return tracker.isHere();
  }

  @Override
  public void listen(Runnable listener) {
    tracker.listen(listener);
  }

  @Override
  public long replicaOf(String register) {
    return RegisterActions.valueIn(engine, register);
  }

  @Override
  public CompletionStage<Void> handOver() {
    if (!isEnabled()) return CompletableFuture.failedFuture(noPrimary());
    if (tracker.primary() == 0) return Stages.plain(handOverFromOutside());
    return Stages
        .plain(handOver(tracker.primary(), environment.clock().nanos() + HAND_OVER_LIMIT.toNanos(), new ArrayList<>()));
  }

  /** A store without a peer of placement's region has to ask the others, also whether the transfer has succeeded. */
  private CompletionStage<Void> handOverFromOutside() {
    return askStores().thenCompose(running -> {
      RegionStatus led = ledRegion(running);
      long from = led.getLeader().getStoreId();
      List<Peer> others = led.getRegion().getPeersList().stream()
          .filter(peer -> peer.getStoreId() != from && !peer.getLearner() && running.containsKey(peer.getStoreId()))
          .toList();
      transfer(from, others, askedFromOutside);
      return environment.timer().completeAfter(Duration.ofNanos(ATTEMPT_NANOS)).thenCompose(passed -> askStores())
          .thenAccept(later -> {
            if (ledRegion(later).getLeader().getStoreId() == from) throw notTakenOver(from);
          });
    });
  }

  private CompletionStage<Map<Long, StoreStatus>> askStores() {
    return router.status(StoreStatusRequest.newBuilder().setKey(ByteString.copyFrom(PlacementKey.bytes())).build(),
        STOP_LIMIT);
  }

  private static RegionStatus ledRegion(Map<Long, StoreStatus> running) {
    return running.values().stream().flatMap(store -> store.getRegionsList().stream()).filter(RegionStatus::hasLeader)
        .max(Comparator.comparingLong(RegionStatus::getTerm))
        .orElseThrow(() -> new UnavailableException("there is no primary; check that the stores are running"));
  }

  /**
   * Asks the primary for a transfer to the first candidate that has not been asked, or else was asked longest ago.
   *
   * @param asked the candidates of earlier attempts, the latest last; updated
   */
  private void transfer(long from, List<Peer> others, List<Peer> asked) {
    if (others.isEmpty()) {
      throw new UnavailableException(
          "no other store can take over from store " + from + "; check that they are running");
    }
    var transfer = TransferLeader.newBuilder();
    synchronized (asked) {
      Peer next = Collections.min(others, Comparator.comparingInt(asked::indexOf));
      asked.remove(next);
      asked.add(next);
      transfer.setPeer(next);
    }
    // Its answer says only that the transfer has begun. A late copy must not undo a later switch.
    RequestDeadline.run(environment.clock(), Duration.ofNanos(ATTEMPT_NANOS),
        () -> router.send(PlacementKey.bytes(), Request.newBuilder().setTransferLeader(transfer)));
  }

  private static UnavailableException noPrimary() {
    return new UnavailableException("the leaders are spread, so there is no primary");
  }

  private static UnavailableException notTakenOver(long from) {
    return new UnavailableException("no other store has taken over from store " + from + "; they may lag too far");
  }

  private CompletionStage<Void> handOver(long from, long limitNanos, List<Peer> asked) {
    return tracker.successors().thenCompose(others -> {
      if (!isEnabled()) throw noPrimary();
      if (from == 0) throw new UnavailableException("this store knows no primary at present; retry");
      long end = Math.min(limitNanos, environment.clock().nanos() + ATTEMPT_NANOS);
      transfer(from, others, asked);
      return await(() -> tracker.primary() != from && tracker.primary() != 0, end);
    }).thenCompose(done -> {
      if (done) return CompletableFuture.completedFuture(null);
      if (environment.clock().nanos() - limitNanos < 0) return handOver(from, limitNanos, asked);
      throw notTakenOver(from);
    });
  }

  /** Completes with false if the condition does not hold in time. */
  private CompletionStage<Boolean> await(BooleanSupplier condition, long limitNanos) {
    boolean holds = condition.getAsBoolean();
    return holds || environment.clock().nanos() - limitNanos >= 0
        ? CompletableFuture.completedFuture(holds)
        : environment.timer().completeAfter(POLL).thenCompose(passed -> await(condition, limitNanos));
  }

  /** Hands all leaders over if this store is the primary, so that its stop costs no election. Blocks for a while. */
  public void beforeStop() {
    if (!isHere()) return;
    long limit = environment.clock().nanos() + STOP_LIMIT.toNanos();
    try {
      Stages.await(handOver(tracker.primary(), limit, new ArrayList<>())
          .thenCompose(done -> await(() -> regions.ledRegions().isEmpty(), limit)));
    } catch (NoKVException e) {
      LOG.info("stopping as the primary: {}", e.getMessage());
    }
  }
}

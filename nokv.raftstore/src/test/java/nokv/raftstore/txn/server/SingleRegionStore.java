package nokv.raftstore.txn.server;

import com.codahale.metrics.MetricRegistry;
import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import nokv.engine.lsm.LsmEngineProvider;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.DescribeWaitResult;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.peer.ReplicaTable;
import nokv.raftstore.store.history.RecentWrites;
import nokv.raftstore.store.history.SafePoint;
import nokv.raftstore.store.region.RegionException;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Stages;
import nokv.vfs.MemVfs;
import nokv.vlog.VlogProvider;
import org.jspecify.annotations.Nullable;

/**
 * One region over a real engine, without replication. Proposals are applied immediately, or when the test releases
 * them.
 */
final class SingleRegionStore implements RegionAccess, AutoCloseable {
  /** Reads wait for it, as they do for a round of heartbeats if the leader has no lease. */
  volatile CompletableFuture<Boolean> quorum = CompletableFuture.completedFuture(true);
  final AtomicInteger confirmations = new AtomicInteger();
  /** Limit for the size of commands in progress. */
  static final int COMMAND_BYTES = 64 << 10;

  private final Environment.Owned threads = Environment.system(1, 256 << 20, new MetricRegistry());
  private final nokv.spi.ValueStore values;
  final StorageEngine engine;
  final SafePoint safePoint;
  private final RecentWrites recentWrites;
  final TransactionScheduler commands;
  final Region region = Region.newBuilder().setId(1).setEndKey(ByteString.copyFromUtf8("z")).build();
  final AtomicLong clock = new AtomicLong(1000);
  private final List<HeldProposal> held = new ArrayList<>();
  private final List<LeadershipListener> listeners = new ArrayList<>();
  private boolean holding;

  private record HeldProposal(Runnable apply, CompletableFuture<Void> done) {}

  private volatile boolean lost;

  /** Returns the timestamps of the test's clock. */
  private final class CountingOracle implements Oracle {
    @Override
    public long tryNext() {
      return clock.incrementAndGet();
    }

    @Override
    public CompletionStage<Long> next() {
      return CompletableFuture.completedFuture(tryNext());
    }

    @Override
    public Map<String, Object> stats() {
      return Map.of();
    }

    @Override
    public void close() {}
  }

  SingleRegionStore() {
    var environment = threads.environment();
    var files = MemVfs.plain();
    var vlog = new VlogProvider();
    values = vlog.open(environment, Options.parse("vlog", vlog.options(), Map.of()), files, "db", false);
    var lsm = new LsmEngineProvider();
    engine = lsm.open(
        environment,
        Options.parse("engine", lsm.options(), Map.of("memtable_size", "256KiB", "block_cache_size", "1MiB")), files,
        values, "db", false);
    safePoint = new SafePoint(engine);
    recentWrites = new RecentWrites(engine, environment);
    commands = new TransactionScheduler(environment, environment.io(), engine, this, safePoint, recentWrites,
        COMMAND_BYTES);
  }

  void lead() {
    commands.start(new CountingOracle());
    listeners.forEach(each -> each.onLeading(region, 1));
  }

  long timestamp() {
    return clock.incrementAndGet();
  }

  Response ask(Request.Builder request) {
    return send(request).join();
  }

  CompletableFuture<Response> send(Request.Builder request) {
    return commands.handle(request.build()).exceptionally(error -> {
      if (Stages.cause(error) instanceof RegionException refused)
        return Response.newBuilder().setRegionError(refused.error()).build();
      throw new AssertionError(error);
    }).toCompletableFuture();
  }

  @Override
  public void listen(LeadershipListener listener) {
    listeners.add(listener);
  }

  @Override
  public CompletionStage<List<PeerState>> peerStates() {
    return CompletableFuture.completedFuture(List.of(new PeerState(region, 1, 1, true, 1, 1)));
  }

  @Override
  public List<Region> ledRegions() {
    return List.of(region);
  }

  @Override
  public CompletionStage<Leadership> confirmLeadership(Context context) {
    if (lost)
      return CompletableFuture.failedFuture(
          new RegionException(
              RegionError.newBuilder().setNotLeader(RegionError.NotLeader.getDefaultInstance()).build()));
    return CompletableFuture.completedFuture(new Leadership(region, 1, 1));
  }

  @Override
  public CompletionStage<Leadership> confirmByLease(Context context) {
    confirmations.incrementAndGet();
    return quorum.thenCompose(_ -> confirmLeadership(context));
  }

  @Override
  public CompletionStage<DescribeWaitResult> describeWait(Context context) {
    throw new UnsupportedOperationException();
  }

  @Override
  public @Nullable Lease leaseOf(byte[] key) {
    return null;
  }

  @Override
  public ReplicaTable replicas() {
    return new ReplicaTable();
  }

  @Override
  public @Nullable Leadership knownLeadership(Context context) {
    return lost ? null : new Leadership(region, 1, 1);
  }

  @Override
  public RegionException spaceRefusal(Region region, Prewrite prewrite) {
    return null;
  }

  @Override
  public CompletionStage<Void> propose(Leadership lead, List<EngineBatch.Entry> writes) {
    var done = new CompletableFuture<Void>();
    Runnable apply = () -> {
      var batch = new EngineBatch();
      writes.forEach(batch::add);
      recentWrites.onApplying(lead.region().getId(), writes);
      engine.writeAsync(batch).whenComplete((sequence, error) -> {
        recentWrites.onApplied(lead.region().getId(), writes);
        if (error == null) done.complete(null);
        else done.completeExceptionally(error);
      });
    };
    synchronized (this) {
      if (holding) {
        held.add(new HeldProposal(apply, done));
        notifyAll();
        return done;
      }
    }
    apply.run();
    return done;
  }

  synchronized void hold() {
    holding = true;
  }

  synchronized void awaitHeld() throws InterruptedException {
    while (held.isEmpty()) wait();
  }

  /** Lets further proposals pass those that are held. */
  synchronized void stopHolding() {
    holding = false;
  }

  void releaseHeld() {
    List<HeldProposal> due;
    synchronized (this) {
      holding = false;
      due = List.copyOf(held);
      held.clear();
    }
    due.forEach(each -> each.apply.run());
  }

  /** Simulates a loss of leadership; the outcome of held proposals becomes undetermined. */
  void loseLeadership() {
    lost = true;
    List<HeldProposal> unknown;
    synchronized (this) {
      unknown = List.copyOf(held);
      held.clear();
    }
    var error = RegionError.newBuilder().setUndetermined(RegionError.Undetermined.getDefaultInstance()).build();
    unknown.forEach(each -> each.done.completeExceptionally(new RegionException(error)));
  }

  @Override
  public void close() {
    engine.close();
    values.close();
    threads.close();
  }
}

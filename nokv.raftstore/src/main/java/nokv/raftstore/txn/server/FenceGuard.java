package nokv.raftstore.txn.server;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.BatchGetResult;
import nokv.raftstore.proto.FencePass;
import nokv.raftstore.proto.GetResult;
import nokv.raftstore.proto.KeyError;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.ScanResult;
import nokv.raftstore.store.RequestHandler;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.runtime.fence.ClusterFence;
import nokv.runtime.fence.ClusterFence.State;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.version.FormatLevel;
import nokv.spi.Environment;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a store enforces the fence
 *
 * A request that the last known state admits runs at once. A fence only ends by opening the cluster, so that knowledge
 * cannot be too old. UNUSED admits nothing, because it can end with a fence. Every other request for data waits for a
 * lookup that begins after its arrival:
 *
 *   state found   write                           read
 *   UNUSED        opens the cluster, then runs;   its result from before the lookup is valid
 *                 refused with standby.source
 *   OPEN          runs                            runs
 *   a fence       refused without its pass        refused without its pass
 *
 * Only prewrites count as writes. The other commands finish transactions whose prewrites were admitted.
 */
/** Enforces the {@link ClusterFence} in front of a store's commands. Thread-safe; never blocks the caller. */
public final class FenceGuard implements RequestHandler {
  /** Below the time limit of a client's attempt, so that the client learns that its write had no effect. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(1);

  /** The client in the store's process. */
  private record OwnClient(KvStore store, Supplier<FencePass> pass) {}

  private final Environment environment;
  private final StorageEngine engine;
  private final RequestHandler commands;
  private final String standbySource;
  private volatile @Nullable OwnClient client;
  private volatile ClusterFence known = ClusterFence.UNUSED;
  private CompletableFuture<ClusterFence> lastLookup = CompletableFuture.completedFuture(known);
  private boolean lastLookupHasBegun = true;
  private CompletableFuture<ClusterFence> opening = CompletableFuture.completedFuture(known);

  /** @param standbySource the store's option {@code standby.source}; empty = none */
  public FenceGuard(Environment environment, StorageEngine engine, RequestHandler commands, String standbySource) {
    this.standbySource = standbySource;
    this.environment = environment;
    this.engine = engine;
    this.commands = commands;
  }

  /**
   * Connects the guard to the cluster.
   *
   * @param pass returns the present pass of that client
   */
  public void start(KvStore store, Supplier<FencePass> pass) {
    client = new OwnClient(store, pass);
  }

  /*
   * Releases up to 0.6.0 send no pass. Their gateways must go on following a source during a rolling upgrade, and a
   * store cannot tell them from the applications of those releases.
   */
  private static boolean admits(ClusterFence fence, FencePass pass) {
    return switch (fence.state()) {
      case OPEN -> true;
      case UNUSED -> false;
      case STANDBY -> pass == FencePass.PASS_STANDBY || pass == FencePass.PASS_NOT_SET;
      case RESTORE -> pass == FencePass.PASS_RESTORE;
      case RESTORE_WITHOUT_PASS -> pass == FencePass.PASS_NOT_SET;
    };
  }

  /** Returns true if a {@link LocalReader} may answer a read. Otherwise its client sends a request. */
  public boolean admitsLocalRead(int family, long version) {
    ClusterFence fence = known;
    if (fence.state() == State.OPEN) return !precedes(version, fence);
    if (!ClusterFence.guardsReads(family) || client instanceof OwnClient own && admits(fence, own.pass.get())) {
      return true;
    }
    // The request may go to another store, and this one would never learn that the cluster is open.
    var _ = lookUp();
    return false;
  }

  @Override
  public CompletionStage<Response> handle(Request request) {
    ClusterFence fence = known;
    if (admits(fence, request.getContext().getPass()) || !isForData(request)) return run(request, fence);
    if (PrewriteCommand.isOne(request)) {
      return inTime(lookUp().thenCompose(found -> found.state() == State.UNUSED
          ? open()
          : CompletableFuture.completedFuture(found))).thenCompose(found -> {
            if (found.state() != State.UNUSED) return runOrRefuse(request, found);
            throw RegionErrors.fenced("this cluster is configured as a standby of " + standbySource + "; write there",
                true);
          });
    }
    return commands.handle(request).thenCompose(response -> inTime(lookUp()).thenCompose(found -> {
      if (found.state() != State.UNUSED) return runOrRefuse(request, found);
      // A cluster that was filled before it had a fence may get no write for a long time.
      if (hasEntries(response)) {
        var _ = open();
      }
      return CompletableFuture.completedFuture(response);
    }));
  }

  private static boolean isForData(Request request) {
    return switch (request.getCommandCase()) {
      case GET -> ClusterFence.guardsReads(request.getGet().getKey().getFamily());
      case BATCH_GET -> ClusterFence.guardsReads(request.getBatchGet().getFamily());
      case SCAN -> ClusterFence.guardsReads(request.getScan().getFamily());
      case PREWRITE, SERIES -> PrewriteCommand.prewritesOf(request).stream()
          .flatMap(prewrite -> prewrite.getMutationsList().stream()).map(Mutation::getKey)
          .anyMatch(key -> ClusterFence.isData(key.getFamily(), key.getKey().toByteArray()));
      default -> false;
    };
  }

  private static boolean hasEntries(Response response) {
    return response.getGet().hasEntry() || response.getBatchGet().getEntriesCount() > 0
        || response.getScan().getEntriesCount() > 0;
  }

  private CompletionStage<Response> runOrRefuse(Request request, ClusterFence fence) {
    assert fence.state() != State.UNUSED : "a restore or a standby could still begin beside this request";
    if (!admits(fence, request.getContext().getPass())) throw refusal(fence, PrewriteCommand.isOne(request));
    return run(request, fence);
  }

  private static RegionException refusal(ClusterFence fence, boolean write) {
    if (fence.state() != State.STANDBY) return RegionErrors.fenced(ClusterFence.RESTORE_UNFINISHED, false);
    return RegionErrors.fenced("this cluster is a standby of " + fence.source() + (write
        ? "; write there, or first run nokv-launcher standby promote"
        : ", which this client did not know when it was opened; open it again, with standby.source in its config file"),
        write);
  }

  /** A snapshot that was taken behind the fence stays incomplete when the cluster opens. */
  private CompletionStage<Response> run(Request request, ClusterFence fence) {
    if (!precedes(stateVersion(request), fence) || !isForData(request)) return commands.handle(request);
    var error = KeyError.newBuilder().setMessage("the cluster was incomplete at that version")
        .setSnapshotTooOld(KeyError.SnapshotTooOld.newBuilder().setSafePoint(fence.completeSince()));
    var response = switch (request.getCommandCase()) {
      case GET -> Response.newBuilder().setGet(GetResult.newBuilder().setError(error));
      case BATCH_GET -> Response.newBuilder().setBatchGet(BatchGetResult.newBuilder().setError(error));
      default -> Response.newBuilder().setScan(ScanResult.newBuilder().setError(error));
    };
    return CompletableFuture.completedFuture(response.build());
  }

  private static boolean precedes(long version, ClusterFence fence) {
    return version != 0 && version < fence.completeSince();
  }

  /** Returns the version whose state a request reads; 0 = the newest, or none. */
  private static long stateVersion(Request request) {
    return switch (request.getCommandCase()) {
      case GET -> request.getGet().getVersion();
      case BATCH_GET -> request.getBatchGet().getVersion();
      case SCAN -> request.getScan().getSince() == 0 ? request.getScan().getVersion() : 0;
      default -> 0;
    };
  }

  // Lookups

  private CompletionStage<ClusterFence> inTime(CompletionStage<ClusterFence> lookup) {
    var result = new CompletableFuture<ClusterFence>();
    var limit = environment.timer().schedule(MAX_WAIT,
        () -> result.completeExceptionally(unknown("its first region or the timestamp service does not answer")));
    lookup.whenComplete((found, error) -> {
      limit.cancel();
      if (error == null) result.complete(found);
      else result.completeExceptionally(unknown(Stages.cause(error).getMessage()));
    });
    return result;
  }

  private static RegionException unknown(@Nullable String reason) {
    return RegionErrors.unavailable("the store does not know yet whether the cluster is a standby or is being "
        + "restored: " + reason);
  }

  /** Returns a lookup that has not begun yet. One runs at a time. */
  private synchronized CompletableFuture<ClusterFence> lookUp() {
    if (lastLookupHasBegun) {
      lastLookupHasBegun = false;
      lastLookup = lastLookup.handleAsync((_, _) -> {
        synchronized (this) {
          lastLookupHasBegun = true;
        }
        return learn(read());
      }, environment.io());
    }
    return lastLookup;
  }

  /** The store's own replica may lag, so it proves only the final state. With it, a start needs no other region. */
  private ClusterFence read() {
    try {
      ClusterFence own = ClusterFence.decode(ClusterFence.keys().stream()
          .<byte @Nullable []>map(key -> engine.get(ColumnFamily.STANDBY.id(), key, Timestamp.MAX)).toList());
      if (own.state() == State.OPEN) return own;
    } catch (NoKVException _) {
      // The leader may have a better disk, and reports any other failure too.
    }
    return ClusterFence.read(cluster());
  }

  /** Opens the cluster unless a fence comes first, or {@link #awaitsStandby}. Completes with the new state. */
  private synchronized CompletableFuture<ClusterFence> open() {
    if (opening.isDone()) opening = CompletableFuture.supplyAsync(() -> learn(commitOpenEntry()), environment.io());
    return opening;
  }

  private ClusterFence commitOpenEntry() {
    return cluster().compute(transaction -> {
      if (ClusterFence.read(transaction).state() == State.UNUSED && !awaitsStandby(transaction)) {
        WriteBatch.Put entry = ClusterFence.openEntry(0);
        transaction.put(entry.family(), entry.key(), entry.value());
        // On full disks, the first write after an upgrade is a delete, which must not fail because of this entry.
        transaction.unwrap(Footprint.class).ifPresent(Footprint::markAsRemoval);
      }
      return ClusterFence.read(transaction);
    });
  }

  /** The first gateway of a standby sets its fence, and may start long after the stores. A promoted one has a record. */
  private boolean awaitsStandby(Transaction transaction) {
    return !standbySource.isEmpty()
        && !FormatLevel.hasStandbyRecord(transaction.get(ColumnFamily.STANDBY, StandbyRecord.key()));
  }

  private KvStore cluster() {
    if (client instanceof OwnClient own) return own.store;
    throw new UnavailableException("it is starting");
  }

  private synchronized ClusterFence learn(ClusterFence found) {
    if (known.state() == State.OPEN) return known;
    known = found;
    return found;
  }
}

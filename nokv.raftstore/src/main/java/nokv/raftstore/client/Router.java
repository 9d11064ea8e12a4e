package nokv.raftstore.client;

import com.codahale.metrics.Counter;
import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.OutcomeUnknownException;
import nokv.api.ReadOnlyException;
import nokv.api.TooOldException;
import nokv.api.UnavailableException;
import nokv.raftstore.net.Admission;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.DescribeWaitResult;
import nokv.raftstore.proto.Epoch;
import nokv.raftstore.proto.FencePass;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.ReadIndex;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.StoreStatus;
import nokv.raftstore.proto.StoreStatusRequest;
import nokv.runtime.fence.ClusterFence;
import nokv.runtime.version.PreviousRelease;
import nokv.spi.Environment;
import nokv.spi.Topology;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/*
 * How a request reaches its region's leader
 *
 * The cache maps the key to a region and its leader, starting from the topology file. The router evaluates each
 * response:
 *
 *   success                 the store that responded leads the region
 *   NotLeader with a hint   try the hinted store at once, unless it was already tried since the last wait
 *   EpochNotMatch           add the returned regions to the cache; if none is new, the store lags: wait
 *   anything else           wait, then try the next peer; RegionNotFound and every tenth wait also look the key up
 *
 * A key that is not in the cache is looked up too: the stores return its region and some after it.
 *
 * A leader that this process does not reach, but that another store still follows, is asked through that store.
 * If it has timed out, it may only be slow, so a read gets twice the time. A write goes on at the leader meanwhile.
 *
 * Waits grow from 4 ms to 100 ms with jitter, so that a new leader is found within a tenth of a second of its election.
 * {@code RetryState} explains which attempts count against max_retries. The leader is stored in the route, which all
 * requests share: the first request that finds a new leader redirects all others.
 *
 * sendEach groups its items by region before every attempt. If a region has split, its items form two groups in the
 * next attempt, and each group is retried independently from then on.
 */
/**
 * Sends requests to the leader of a key's region. The router handles region errors: it follows hints, refreshes its
 * region cache, and retries with increasing waits until {@code max_retries} or the deadline is reached. All commands
 * are idempotent, so requests with an undetermined outcome are repeated too. Thread-safe; never blocks the caller.
 *
 * <p>Stages fail with {@link UnavailableException}, {@link DiskFullException} or {@link ReadOnlyException} if the
 * request certainly had no effect, with {@link ClosedException} if the process closes its store meanwhile, with
 * {@link InvalidArgumentException} if a store rejects it as invalid, and with {@link OutcomeUnknownException} if a
 * write may have taken effect. After mere overload, the cause of an {@link UnavailableException} is a
 * {@link BusyException}. Stages complete on a thread of the network or the timer.
 */
public final class Router implements ClusterFence.PassHolder {
  private static final long FIRST_WAIT_MICROS = 4_000;
  private static final long LONGEST_WAIT_MICROS = 100_000;
  /** So many waits for a switch of leaders do not grow: that could double the pause. */
  private static final int MAX_BRIEF_WAITS = 25;
  private static final int WAITS_PER_REFRESH = 10;
  /** Large answers on their way to this process take at most its heap divided by this, and one more answer. */
  private static final int LARGE_ANSWERS_DIVISOR = 32;

  private final Environment environment;
  private final Network network;
  private final Settings settings;
  private final ClusterDirectory directory;
  private final RegionCache cache;
  private final WaitReports waits;
  private final Admission largeAnswers;
  private final SplittableRandom random;
  private final Counter retries;
  /** When a call of this client has last failed for lack of an answer. */
  private final AtomicLong lastFailureNanos;
  private final AtomicReference<FencePass> pass;
  /** The time by which all requests of this router end; null = each request has its own deadline. */
  private final @Nullable Long commonDeadlineNanos;
  /** Shared with other operations; null = this router has none. */
  private final @Nullable RequestDeadline requestDeadline;
  private final Runnable whenBlocked;

  /**
   * Limits for the retries of a request.
   *
   * @param maxRetries how often one request may be redirected; {@code RetryState} lists the attempts that do not count
   * @param deadline time limit of a request with all its attempts
   * @param attemptTimeout time limit of one attempt
   */
  public record Settings(int maxRetries, Duration deadline, Duration attemptTimeout) {
    /** Returns the settings of a topology, with default timeouts. */
    public static Settings of(Topology topology) {
      return new Settings(topology.maxRetries(), Duration.ofSeconds(10), Duration.ofSeconds(3));
    }
  }

  /** The response of one region, and the items that it covers. */
  public record Answer<T>(List<T> items, Region region, Response response) {}

  /** Result of one attempt. */
  private sealed interface AttemptResult {
    record Answered(Route route, Response response) implements AttemptResult {}

    /**
     * @param refreshRegions true to look up the region of the key first
     */
    record Retry(long waitMicros, boolean refreshRegions) implements AttemptResult {}
  }

  /** Creates the router of a client that knows the stores and regions of a topology at first. */
  public Router(Environment environment, Network network, Topology topology, Settings settings) {
    this(environment, network, topology, new KnownStores(topology), settings);
  }

  /**
   * @param topology the regions as of the first start of the cluster
   * @param stores updated from the answers of the stores
   */
  public Router(Environment environment, Network network, Topology topology, KnownStores stores, Settings settings) {
    this(environment, network, topology, stores, settings, () -> false);
  }

  /** @param allLeadersAnswer returns true if each region is known to have a leader with a majority at present */
  public Router(Environment environment, Network network, Topology topology, KnownStores stores, Settings settings,
      BooleanSupplier allLeadersAnswer) {
    this.environment = environment;
    this.network = network;
    this.settings = settings;
    this.random = new SplittableRandom(environment.random().getAsLong());
    this.retries = environment.metrics().counter("client.retries");
    directory = new ClusterDirectory(network, stores);
    cache = directory.regions;
    waits = new WaitReports(environment, network, settings.attemptTimeout, allLeadersAnswer);
    largeAnswers = new Admission(environment.io(), Runtime.getRuntime().maxMemory() / LARGE_ANSWERS_DIVISOR);
    lastFailureNanos = new AtomicLong(environment.clock().nanos());
    pass = new AtomicReference<>(FencePass.PASS_NONE);
    commonDeadlineNanos = null;
    requestDeadline = null;
    whenBlocked = () -> {};
    for (var region : topology.regions()) {
      var seed = Region.newBuilder().setId(region.id())
          .setEpoch(Epoch.newBuilder().setVersion(region.version()).setConfVersion(region.confVersion()));
      if (region.range().start() != null) seed.setStartKey(ByteString.copyFrom(region.range().start()));
      if (region.range().end() != null) seed.setEndKey(ByteString.copyFrom(region.range().end()));
      Peer leader = null;
      for (var each : region.peers()) {
        var peer = Peer.newBuilder().setStoreId(each.storeId()).setPeerId(each.peerId()).build();
        if (each.storeId() == region.leaderStoreId()) leader = peer;
        seed.addPeers(peer);
      }
      cache.update(seed.build(), leader);
    }
  }

  private Router(Router other, long deadlineNanos, @Nullable RequestDeadline request, Runnable whenBlocked) {
    environment = other.environment;
    network = other.network;
    settings = other.settings;
    directory = other.directory;
    cache = other.cache;
    waits = other.waits;
    largeAnswers = other.largeAnswers;
    random = other.random;
    retries = other.retries;
    lastFailureNanos = other.lastFailureNanos;
    pass = other.pass;
    commonDeadlineNanos = deadlineNanos;
    requestDeadline = request;
    this.whenBlocked = whenBlocked;
  }

  /**
   * Returns a router for one operation, whose requests share a deadline: that of a request that begins now. After it,
   * requests fail without being sent.
   *
   * @param request what the operation belongs to; null = nothing
   */
  public Router forOperation(@Nullable RequestDeadline request) {
    return new Router(this, beginCall(request), request, whenBlocked);
  }

  /** Returns a router like this one whose time limit begins now. */
  public Router renewed() {
    return new Router(this, beginCall(null), requestDeadline, whenBlocked);
  }

  /**
   * Returns a router like this one whose deadline is later.
   *
   * @param whenBlocked runs at each {@link #onBlocked} of that router and of those derived from it
   */
  public Router endingLater(long nanos, Runnable whenBlocked) {
    return new Router(this, deadlineNanos() + nanos, requestDeadline, whenBlocked);
  }

  /** Returns a router like this one whose deadline is earlier, by a part of the remaining time. */
  public Router endingEarlier(double part) {
    long remaining = Math.max(0, remainingNanos());
    return new Router(this, deadlineNanos() - (long) (remaining * part), requestDeadline, whenBlocked);
  }

  /** Applies to all routers of this client. */
  @Override
  public void setPass(ClusterFence.Pass granted) {
    pass.set(switch (granted) {
      case STANDBY -> FencePass.PASS_STANDBY;
      case RESTORE -> FencePass.PASS_RESTORE;
    });
  }

  public FencePass pass() {
    return Objects.requireNonNull(pass.get());
  }

  public boolean endsBefore(Router other) {
    return deadlineNanos() - other.deadlineNanos() < 0;
  }

  /** Notes that a call has waited in vain. That time counts against its request, and against those queued behind it. */
  public void onFailure() {
    lastFailureNanos.set(environment.clock().nanos());
    if (requestDeadline != null) requestDeadline.onCallFailed();
  }

  /** Logs that a call has given up a wait, unless such a line was logged in the last seconds. */
  public void logWait(String cause) {
    waits.log(cause);
  }

  /** Returns true if each region is known to have a leader with a majority, so that a timeout means overload. */
  public boolean allLeadersAnswer() {
    return waits.allLeadersAnswer();
  }

  /** Notes that a call waits for a leader or a lock. A leader that is only slow or busy does not count. */
  public void onBlocked() {
    whenBlocked.run();
  }

  /** Returns the time that a request sent now has; 0 or less if the deadline has passed. */
  public long remainingNanos() {
    return deadlineNanos() - environment.clock().nanos();
  }

  /** Asks the stores in the background. If their release is too old, requests fail from then on. */
  public void checkRelease() {
    var _ = directory.refreshStores();
  }

  /** Sends a request to the region of {@code key}, and fills in its context. The response has no region error. */
  public CompletionStage<Response> send(byte[] key, Request.Builder request) {
    return send(key, request, null);
  }

  /**
   * As {@link #send(byte[], Request.Builder)}.
   *
   * @param followers allows any replica to answer a read at its version; on any failure the leader is asked next
   */
  public CompletionStage<Response> send(byte[] key, Request.Builder request, @Nullable FollowerReads followers) {
    return send(new RetryState(deadlineNanos(), followers, randomIndex()), key, request);
  }

  private CompletableFuture<Response> send(RetryState trial, byte[] key, Request.Builder request) {
    return attempt(trial, cache.find(key), request).thenCompose(verdict -> switch (verdict) {
      case AttemptResult.Answered answered -> CompletableFuture.completedFuture(answered.response);
      case AttemptResult.Retry retry -> awaitRetry(trial, retry, key).thenCompose(ignored -> send(trial, key, request));
    });
  }

  /**
   * Groups items by region and sends one request per region, all in parallel. If a region has changed meanwhile, its
   * items are grouped again. Waits for all regions before failing.
   *
   * @param request creates the request for one region's items, in their order
   * @return the items and response of each request
   */
  public <T> CompletionStage<List<Answer<T>>> sendEach(
      List<T> items, Function<T, byte[]> key, BiFunction<Region, List<T>, Request.Builder> request) {
    return sendEach(items, key, request, null);
  }

  /**
   * As {@link #sendEach(List, Function, BiFunction)}.
   *
   * @param followers as for {@link #send(byte[], Request.Builder, FollowerReads)}
   */
  public <T> CompletionStage<List<Answer<T>>> sendEach(
      List<T> items, Function<T, byte[]> key, BiFunction<Region, List<T>, Request.Builder> request,
      @Nullable FollowerReads followers) {
    return sendEach(new RetryState(deadlineNanos(), followers, randomIndex()), items, key, request);
  }

  private <T> CompletableFuture<List<Answer<T>>> sendEach(
      RetryState trial, List<T> items, Function<T, byte[]> key, BiFunction<Region, List<T>, Request.Builder> request) {
    var groups = new LinkedHashMap<Route, List<T>>();
    for (T item : items) {
      var route = cache.find(key.apply(item));
      if (route == null)
        return retryUnknownRegion(trial).thenCompose(retry -> pause(trial, retry))
            .thenCompose(ignored -> directory.lookUpMissing(items, key))
            .thenCompose(ignored -> sendEach(trial, items, key, request));
      groups.computeIfAbsent(route, each -> new ArrayList<>()).add(item);
    }
    var parts = new ArrayList<CompletableFuture<List<Answer<T>>>>(groups.size());
    groups.forEach(
        (route, group) -> parts.add(sendGroup(groups.size() == 1 ? trial : trial.fork(), route, group, key, request)));
    return parts.size() == 1 ? parts.getFirst() : joined(parts);
  }

  private <T> CompletableFuture<List<Answer<T>>> sendGroup(
      RetryState trial, Route route, List<T> group, Function<T, byte[]> key,
      BiFunction<Region, List<T>, Request.Builder> request) {
    return attempt(trial, route, request.apply(route.region, group)).thenCompose(verdict -> switch (verdict) {
      case AttemptResult.Answered answered -> CompletableFuture.completedFuture(
          List.of(new Answer<>(group, answered.route.region, answered.response)));
      case AttemptResult.Retry retry ->
        awaitRetry(trial, retry, key.apply(group.getFirst()))
            .thenCompose(ignored -> sendEach(trial, group, key, request));
    });
  }

  private static <T> CompletableFuture<List<Answer<T>>> joined(List<CompletableFuture<List<Answer<T>>>> parts) {
    return CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new)).exceptionally(any -> null)
        .thenApply(ignored -> {
          var answers = new ArrayList<Answer<T>>(parts.size());
          RuntimeException worst = null;
          for (var part : parts) {
            try {
              answers.addAll(part.join());
            } catch (CompletionException e) {
              if (worst == null || e.getCause() instanceof OutcomeUnknownException) worst = e;
            }
          }
          if (worst != null) throw worst;
          return answers;
        });
  }

  /** Returns the ID of a key's region from the cache; 0 = it is not known. */
  public long cachedRegionId(byte[] key) {
    var route = cache.find(key);
    return route == null ? 0 : route.region.getId();
  }

  /** Returns the region of a key from the cache, or asks the stores if it is unknown. */
  public CompletionStage<Region> region(byte[] key) {
    return region(new RetryState(deadlineNanos(), null, randomIndex()), key);
  }

  private CompletableFuture<Region> region(RetryState trial, byte[] key) {
    var route = cache.find(key);
    if (route != null) return CompletableFuture.completedFuture(route.region);
    return retryUnknownRegion(trial).thenCompose(retry -> awaitRetry(trial, retry, key))
        .thenCompose(ignored -> region(trial, key));
  }

  /** Returns the last region with keys of a range that is not empty. Asks the stores if it is unknown. */
  public CompletionStage<Region> lastRegion(KeyRange range) {
    byte[] end = range.end();
    var below = cache.lastBelow(end);
    if (below != null && (below.end.length == 0 || end != null && Arrays.compareUnsigned(end, below.end) <= 0)) {
      return CompletableFuture.completedFuture(below.region);
    }
    byte[] unknown = below != null && below.isBelowEnd(range.start()) ? below.end : range.start();
    return region(unknown).thenCompose(found -> lastRegion(range));
  }

  /** Adds a region that the caller knows from another source to the cache, unless that has a newer one. */
  public void learn(RegionStatus status) {
    cache.update(status.getRegion(), status.hasLeader() ? status.getLeader() : null);
  }

  private CompletableFuture<AttemptResult> attempt(RetryState trial, @Nullable Route route, Request.Builder request) {
    if (directory.isOutdated()) {
      return CompletableFuture.failedFuture(new TooOldException(PreviousRelease.refusal("the cluster")));
    }
    if (route == null) return retryUnknownRegion(trial).thenApply(retry -> retry);
    FollowerReads followers = trial.followers;
    if (followers == null) return attempt(trial, route, request, 0);
    return followers.index(route.region).handle((index, failure) -> {
      if (index == null) trial.followers = null;
      return attempt(trial, route, request, index == null ? 0 : index);
    }).thenCompose(verdict -> verdict).toCompletableFuture();
  }

  /**
   * A request whose answer is large first waits until this process has memory for that answer.
   *
   * @param applied log index that a replica must have applied to answer; 0 = send to the leader
   */
  private CompletableFuture<AttemptResult> attempt(RetryState trial, Route route, Request.Builder request,
      long applied) {
    long bytes = trial.largeAnswerBytes;
    if (bytes == 0 || applied == 0 && !trial.leaderConfirmed) return ask(trial, route, request, applied);
    trial.recordFailure(RetryState.Failure.BUSY, "an answer of " + bytes + " bytes has waited behind other large ones");
    return largeAnswers.enter(bytes).thenCompose(_ -> ask(trial, route, request, applied))
        .whenComplete((result, failure) -> largeAnswers.leave(bytes)).toCompletableFuture();
  }

  private CompletableFuture<AttemptResult> ask(RetryState trial, Route route, Request.Builder request, long applied) {
    boolean follower = applied != 0;
    var peer = follower ? trial.nextReplica(route) : trial.nextPeer(route);
    if (peer == null) {
      cache.remove(route);
      return retryUnknownRegion(trial).thenApply(retry -> retry);
    }
    long began = environment.clock().nanos();
    long remaining = trial.deadlineNanos - began;
    if (remaining <= 0) return CompletableFuture.failedFuture(failure(trial));
    var context = Context.newBuilder().setRegionId(route.region.getId()).setEpoch(route.region.getEpoch()).setPeer(peer)
        .setApplied(applied).setAgain(trial.outcomeUnknown).setPass(pass());
    var message = request.setContext(context.setShared(trial.largeAnswerBytes == 0)).build();
    boolean alone = trial.largeAnswerBytes > 0 || message.getSerializedSize() > Network.LARGE_BYTES;
    // A large request is sent only to a store that has just confirmed with a small one that it leads the region.
    boolean check = alone && !trial.leaderConfirmed && !follower;
    if (check) message = Request.newBuilder().setContext(context).setReadIndex(ReadIndex.getDefaultInstance()).build();
    else if (alone) message = request.setContext(context.setShared(false)).build();
    boolean write = !check && !isRead(request);
    long relay = follower ? 0 : route.relayTo(peer, began);
    long store = relay == 0 ? peer.getStoreId() : relay;
    long usual = settings.attemptTimeout.toNanos();
    long limit = alone && !check ? remaining : Math.min(write ? usual : trial.readNanos(usual, peer), remaining);
    var answer = alone && !check
        ? network.callAlone(store, message, Duration.ofNanos(limit))
        : network.call(store, message, Duration.ofNanos(limit));
    if (alone && !check) waits.askBeforeTimeout(route, store, context.build(), limit, answer);
    return answer.handle((response, failure) -> {
      if (failure == null && !response.hasRegionError()) {
        if (!follower) route.setLeader(peer);
        if (!check) return new AttemptResult.Answered(route, response);
        trial.leaderConfirmed = true;
        trial.newRound();
        return new AttemptResult.Retry(0, false);
      }
      if (failure == null && response.getRegionError().hasAnswerTooLarge()) {
        int bytes = response.getRegionError().getAnswerTooLarge().getBytes();
        trial.largeAnswerBytes = bytes;
        trial.outcomeUnknown |= write;
        trial.newRound();
        return new AttemptResult.Retry(0, false);
      }
      trial.leaderConfirmed = false;
      if (follower) {
        // The leader is asked next, and its response determines the error.
        trial.followers = null;
        return new AttemptResult.Retry(0, false);
      }
      route.clearLeader(peer.getStoreId());
      // Repeating a large request at once would leave no room for others.
      long pauseMicros = alone && !check ? (environment.clock().nanos() - began) / 1_000 : 0;
      if (failure != null) {
        boolean late = environment.clock().nanos() - began >= limit;
        if (late) {
          trial.lateRoute = route;
          waits.ask(route, store, context.build());
        }
        return evaluateFailure(trial, peer, failure, late, write, pauseMicros);
      }
      var error = response.getRegionError();
      if (relay == 0 && trial.unreachableStores.contains(error.getNotLeader().getLeader().getStoreId())) {
        route.relay(error.getNotLeader().getLeader(), peer.getStoreId(), environment.clock().nanos());
        trial.onStillLeads(error.getNotLeader().getLeader());
        trial.newRound();
        return new AttemptResult.Retry(0, false);
      }
      return evaluateFailure(trial, route, peer, error, request, write, pauseMicros);
    }).toCompletableFuture();
  }

  private AttemptResult evaluateFailure(RetryState trial, Peer peer, Throwable failure, boolean late, boolean write,
      long pauseMicros) {
    var cause = failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
    switch (cause) {
      case UnavailableException e -> trial.recordFailure(RetryState.Failure.UNAVAILABLE, e.getMessage());
      case OutcomeUnknownException e -> {
        trial.recordFailure(late ? RetryState.Failure.LATE : RetryState.Failure.UNAVAILABLE, e.getMessage());
        trial.outcomeUnknown |= write;
      }
      case ClosedException e -> throw closed(trial, e);
      case RuntimeException e -> throw e;
      default -> throw new IllegalStateException("asking store " + peer.getStoreId(), cause);
    }
    trial.recordUnreachable(peer.getStoreId());
    return backOff(trial, pauseMicros, directory.stores.address(peer.getStoreId()) == null);
  }

  private AttemptResult evaluateFailure(RetryState trial, Route route, Peer peer, RegionError error,
      Request.Builder request, boolean write, long pauseMicros) {
    String saw = "store " + peer.getStoreId() + " on " + route
        + (error.getKindCase() == RegionError.KindCase.KIND_NOT_SET ? "" : ": " + error.getKindCase())
        + (error.getMessage().isEmpty() ? "" : ": " + error.getMessage());
    trial.recordFailure(switch (error.getKindCase()) {
      case DISK_FULL -> RetryState.Failure.DISK_FULL;
      case READ_ONLY -> RetryState.Failure.READ_ONLY;
      case SERVER_IS_BUSY -> lacksRoom(request, error) ? RetryState.Failure.BUSY : RetryState.Failure.UNAVAILABLE;
      default -> RetryState.Failure.UNAVAILABLE;
    }, saw);
    return switch (error.getKindCase()) {
      case NOT_LEADER -> notLeader(trial, route, error.getNotLeader());
      case EPOCH_NOT_MATCH -> epochNotMatch(trial, route, error.getEpochNotMatch());
      case KEY_NOT_IN_REGION -> {
        cache.remove(route);
        yield redirect(trial);
      }
      case REGION_NOT_FOUND, STORE_NOT_MATCH -> backOff(trial, 0, true);
      case SERVER_IS_BUSY -> {
        if (request.hasSeries() && error.getMessage().startsWith(PreviousRelease.REFUSES_SERIES)) {
          throw trial.outcomeUnknown
              ? failure(trial)
              : new TooOldException("store " + peer.getStoreId() + " cannot add to a key; upgrade all stores first");
        }
        long asked = error.getServerIsBusy().getBackoffMillis() * 1000;
        if (asked > 0) route.setLeader(peer);
        long micros = Math.max(pauseMicros, asked);
        yield asked > 0 && micros < FIRST_WAIT_MICROS ? waitBriefly(trial) : nextWait(trial, micros, false);
      }
      case DISK_FULL -> throw failure(trial);
      case FENCED -> {
        if (trial.outcomeUnknown) throw failure(trial);
        if (error.getFenced().getReadOnly()) throw new ReadOnlyException(error.getMessage());
        throw new UnavailableException(error.getMessage());
      }
      case INVALID_REQUEST -> throw new InvalidArgumentException(error.getMessage());
      case UNDETERMINED -> {
        trial.outcomeUnknown |= write;
        yield backOff(trial, pauseMicros, false);
      }
      case READ_ONLY, ANSWER_TOO_LARGE, KIND_NOT_SET -> backOff(trial, pauseMicros, false);
    };
  }

  private AttemptResult notLeader(RetryState trial, Route route, RegionError.NotLeader error) {
    if (!error.hasLeader() || trial.hasTried(error.getLeader().getStoreId())) return backOff(trial, 0, false);
    if (!route.hasPeerOn(error.getLeader().getStoreId())) {
      // A config file may list only some of a region's peers.
      cache.remove(route);
      return backOff(trial, 0, true);
    }
    route.setLeader(error.getLeader());
    return trial.hasEverTried(error.getLeader().getStoreId()) ? new AttemptResult.Retry(0, false) : redirect(trial);
  }

  private AttemptResult epochNotMatch(RetryState trial, Route route, RegionError.EpochNotMatch error) {
    boolean news = false;
    for (var region : error.getCurrentList()) news |= cache.update(region, null);
    if (error.getCurrentCount() == 0) cache.remove(route);
    if (!news) return backOff(trial, 0, false);
    trial.newRound();
    return redirect(trial);
  }

  private AttemptResult redirect(RetryState trial) {
    retries.inc();
    if (++trial.redirects > settings.maxRetries) throw failure(trial);
    return new AttemptResult.Retry(0, false);
  }

  private AttemptResult waitBriefly(RetryState trial) {
    if (++trial.briefWaits > MAX_BRIEF_WAITS) return backOff(trial, 0, false);
    retries.inc();
    trial.newRound();
    return new AttemptResult.Retry(FIRST_WAIT_MICROS, false);
  }

  private AttemptResult.Retry backOff(RetryState trial, long atLeastMicros, boolean renew) {
    onBlocked();
    return nextWait(trial, atLeastMicros, renew);
  }

  private AttemptResult.Retry nextWait(RetryState trial, long atLeastMicros, boolean renew) {
    retries.inc();
    trial.waits++;
    trial.newRound();
    long longest = Math.min(LONGEST_WAIT_MICROS, FIRST_WAIT_MICROS << Math.min(10, trial.waits - 1));
    long micros = Math.max(atLeastMicros, longest / 2) + jitter(longest / 2);
    if (environment.clock().nanos() + micros * 1000 >= trial.deadlineNanos) throw failure(trial);
    return new AttemptResult.Retry(micros, renew || trial.waits % WAITS_PER_REFRESH == 0);
  }

  private CompletableFuture<AttemptResult.Retry> retryUnknownRegion(RetryState trial) {
    try {
      return CompletableFuture.completedFuture(backOff(trial, 0, true));
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private RuntimeException failure(RetryState trial) {
    onFailure();
    int attempts = trial.waits + trial.redirects;
    String cause = trial.lastError;
    boolean late = trial.failure == RetryState.Failure.LATE;
    boolean overloaded = false;
    if (trial.lateRoute instanceof Route route && waits.find(route) instanceof DescribeWaitResult report) {
      cause = late ? report.getText() : cause + "; before that, " + report.getText();
      overloaded = late && report.getOverloaded();
    } else if ((late || trial.failure == RetryState.Failure.BUSY) && waits.allLeadersAnswer()) {
      cause += "; every region has a leader, so the cluster is overloaded";
      overloaded = true;
      waits.log(cause);
    }
    String tried = (attempts == 0
        ? ": "
        : attempts == 1 ? " after 1 attempt: " : " after " + attempts + " attempts; last: ") + cause;
    if (trial.outcomeUnknown) return new OutcomeUnknownException("the write was not confirmed" + tried);
    return switch (trial.failure) {
      case UNAVAILABLE, LATE, BUSY -> overloaded
          ? new UnavailableException("no answer from the leader" + tried, new BusyException(cause))
          : new UnavailableException("no answer from the leader" + tried);
      case DISK_FULL -> new DiskFullException("nothing was written" + tried);
      case READ_ONLY -> new ReadOnlyException("nothing was written" + tried);
    };
  }

  private CompletableFuture<@Nullable Void> awaitRetry(RetryState trial, AttemptResult.Retry retry, byte[] key) {
    CompletableFuture<@Nullable Void> ready = pause(trial, retry);
    return retry.refreshRegions ? ready.thenCompose(ignored -> directory.lookUp(key)) : ready;
  }

  private CompletableFuture<@Nullable Void> pause(RetryState trial, AttemptResult.Retry retry) {
    return retry.waitMicros == 0
        ? CompletableFuture.completedFuture(null)
        : environment.timer().completeAfter(Duration.ofNanos(retry.waitMicros * 1000)).exceptionally(closed -> {
          throw closed(trial, closed);
        }).toCompletableFuture();
  }

  /** Returns the failure of a request that cannot be continued, because this process closes its store. */
  private RuntimeException closed(RetryState trial, Throwable closed) {
    trial.recordFailure(RetryState.Failure.UNAVAILABLE, closed.getMessage());
    return trial.outcomeUnknown && failure(trial) instanceof OutcomeUnknownException unknown
        ? unknown
        : new ClosedException("the store was closed", closed);
  }

  /**
   * Asks all stores for their regions. A store that does not respond in time is missing from the result. Never fails.
   */
  public CompletionStage<Map<Long, StoreStatus>> status(StoreStatusRequest asked, Duration timeout) {
    return directory.status(asked, timeout);
  }

  /** Creates a client for the requests about changes that go to stores instead of regions. */
  public StoreChanges storeChanges() {
    return new StoreChanges(environment.timer(), network, cache);
  }

  /** See {@link Network#runOnNetwork}. */
  public void runOnNetwork(Runnable work) {
    network.runOnNetwork(work);
  }

  /** Returns the stores that this process knows. */
  public KnownStores stores() {
    return directory.stores;
  }

  /** Asks the stores for the newest list of stores. Concurrent callers share one refresh. Never fails. */
  public CompletionStage<?> refreshStores() {
    return directory.refreshStores();
  }

  /** Returns a random number that identifies a request; never 0. */
  public long randomRequestId() {
    synchronized (random) {
      return random.nextLong() | 1;
    }
  }

  private long deadlineNanos() {
    return commonDeadlineNanos != null ? commonDeadlineNanos : beginCall(RequestDeadline.current());
  }

  private long beginCall(@Nullable RequestDeadline request) {
    long limit = settings.deadline.toNanos();
    return request != null ? request.beginCall(limit, lastFailureNanos.get()) : environment.clock().nanos() + limit;
  }

  private long jitter(long bound) {
    synchronized (random) {
      return random.nextLong(Math.max(1, bound));
    }
  }

  private int randomIndex() {
    return (int) jitter(Integer.MAX_VALUE);
  }

  /** A store also answers as busy while its leaders switch, and while it is not ready for an administrative request. */
  private static boolean lacksRoom(Request.Builder request, RegionError busy) {
    return busy.getServerIsBusy().getBackoffMillis() * 1000 >= FIRST_WAIT_MICROS
        && (request.hasGet() || request.hasBatchGet() || request.hasScan() || request.hasPrewrite()
            || request.hasSeries() || request.hasCommit());
  }

  private static boolean isRead(Request.Builder request) {
    return switch (request.getCommandCase()) {
      // Changing a store twice has the same effect as once.
      case GET, BATCH_GET, SCAN, SCAN_LOCKS, RANGE_SIZE, READ_INDEX, DESCRIBE_REGION, STORE_STATUS, CLIENT_REPORT,
          STORE_REPORT, PLACEMENT_STATUS, CHANGE_STORE ->
        true;
      case REGISTER -> !request.getRegister().getSet();
      default -> false;
    };
  }
}

package nokv.tso;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Histogram;
import io.grpc.CallCredentials;
import io.grpc.ChannelCredentials;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.net.grpc.GrpcCredentials;
import nokv.net.grpc.GrpcFailure;
import nokv.net.grpc.HostResolver;
import nokv.spi.Environment;
import nokv.spi.Oracle;
import nokv.spi.OwnMetrics;
import nokv.spi.Timer;
import nokv.spi.Timer.Cancellable;
import nokv.spi.txn.LoopScope;
import nokv.spi.txn.OracleClock;
import nokv.spi.txn.Stages;
import nokv.tso.proto.TimestampRequest;
import nokv.tso.proto.TimestampResponse;
import nokv.tso.proto.TimestampsGrpc;
import nokv.tso.proto.TimestampsGrpc.TimestampsStub;
import org.jspecify.annotations.Nullable;

/*
 * How the client works
 *
 * At most one request is in flight. Callers that arrive meanwhile wait, and all waiting callers share the next request.
 * A timestamp must be greater than all timestamps returned before its caller asked, so a response is valid only for
 * callers that were waiting before its request was sent. For the same reason, no timestamps are fetched in advance.
 *
 * The client tries the servers in turn, starting with the last one that answered. After `not serving`, a broken stream
 * or a timeout, it continues with the next server, for the same callers and those that have arrived since. After a
 * round without success it pauses, longer as the outage goes on: the rounds of all clients would take the processor
 * from a cluster that starts. Callers that have waited longer than the timeout receive an error.
 *
 * If a server does not respond, it may be alive while the connection is dead, because a switch or a NAT has dropped it.
 * TCP detects that only after a quarter of an hour. The client therefore closes such a connection, and the next attempt
 * opens a new one. Pings detect dead connections while there are no requests.
 *
 * A connection can also lead to the wrong server, if a name was out of date and another store had its former address.
 * During a long outage, the client therefore replaces old connections, which looks their names up again.
 *
 * The active server may be unreachable only from here. If an outage lasts longer than a takeover, requests name the
 * servers that gave no answer in the last round, and the others ask them for this client (`RelayedRequest`).
 *
 * Each response also contains the store's time. Between responses the client extrapolates it from the monotonic
 * clock; after a long time without one, it requests another. If no server responds, it continues to extrapolate, so
 * that reads that need no timestamp still work.
 *
 * Each attempt has a number, and responses to earlier attempts are ignored. A single timer supervises all attempts: a
 * timer for each would wake its thread for every timestamp.
 *
 * Callers are notified on the connection's event loop, which avoids a thread switch between a timestamp and its use.
 * Their callbacks must not block.
 */

/** Fetches timestamps from the cluster's timestamp servers. Thread-safe; never blocks the caller. */
final class TsoClient implements Oracle {
  private static final long MIN_PAUSE_NANOS = 5_000_000;
  private static final long MAX_PAUSE_NANOS = 250_000_000;
  /** Between its limits, a pause is the time that the first caller has waited, divided by this. */
  private static final int PAUSE_DIVISOR = 16;
  /** Limit for concurrently waiting callers; each takes a few dozen bytes. */
  private static final int MAX_WAITING = 4 * TimestampServer.MAX_COUNT;
  /** How long the time is extrapolated from a timestamp. The error is at most half a percent of this. */
  private static final long KNOWN_NANOS = 10_000_000_000L;
  /** Attempt timeouts of an outage after which requests are relayed, and until the direct way is tried again. */
  private static final int RELAY_AFTER_TIMEOUTS = 3;
  private static final int RELAY_TIMEOUTS = 20;
  /** Attempt timeouts after which a stream counts as old, and a connection that is not made yet as failed. */
  private static final int OLD_STREAM_TIMEOUTS = 10;
  /** So many addresses fit a request. */
  private static final int MAX_UNREACHABLE = 3;
  private static final int PING_SECONDS = 10;
  private static final int PING_TIMEOUT_SECONDS = 3;

  /** Why an attempt has failed. The connection to a silent server may be dead. */
  private enum Failure {
    NOT_SERVING, BROKEN, SILENT
  }

  private record WaitingCaller(CompletableFuture<Long> result, long sinceNanos) {}

  private final Environment environment;
  private final OracleClock time;
  private final Supplier<List<String>> currentAddresses;
  private final Duration attemptTimeout;
  private final long timeoutNanos;
  private final @Nullable CallCredentials callCredentials;
  private final ChannelCredentials credentials;
  /** Also serves the server of this process, which has the same certificates. */
  private final Timer.Cancellable renewal;
  private final Timer.Cancellable stopListener;

  // Guarded by this monitor.
  private final Map<String, ManagedChannel> channels = new LinkedHashMap<>();
  /** The servers of the present round. */
  private List<String> addresses;
  private List<WaitingCaller> waiting = new ArrayList<>();
  private List<WaitingCaller> inFlight = List.of();
  private @Nullable TimestampStream stream;
  /** By address: the streams to servers that have answered that they do not serve. */
  private final Map<String, TimestampStream> idleStreams = new HashMap<>();
  /** By address: when the first attempt began that has timed out while its connection was being made. */
  private final Map<String, Long> connectingNanos = new HashMap<>();
  /** Timer that checks the current attempt for a timeout; null = not scheduled. */
  private @Nullable Cancellable timeoutCheck;
  /** The servers that gave no answer in the present round. */
  private final List<String> missedInRound = new ArrayList<>();
  /** Those that requests name until {@code relayUntilNanos}; empty after a success without that. */
  private List<String> unreachable = List.of();
  private long relayUntilNanos;
  private long requestedNanos;
  private long attempt;
  private int serverIndex;
  private int failedInRow;
  private boolean pausing;
  private boolean closed;
  /** True once the store's time is known. */
  private volatile boolean timeKnown;
  /** Until then the extrapolated time is used without requesting a new timestamp. */
  private volatile long knownUntilNanos;
  private final OwnMetrics gauges;
  private final Histogram batches;
  private final Counter moves;
  private long given;

  /**
   * @param time the store's time as known to this process
   * @param addresses returns the addresses of the servers, not empty; called again after a round without success
   * @param attemptTimeout time after which the next server is tried
   * @param timeout time after which a caller receives an error
   */
  TsoClient(Environment environment, OracleClock time, Supplier<List<String>> addresses, GrpcCredentials protection,
      Duration attemptTimeout,
      Duration timeout) {
    this.environment = environment;
    this.time = time;
    currentAddresses = addresses;
    this.addresses = List.copyOf(addresses.get());
    this.attemptTimeout = attemptTimeout;
    this.timeoutNanos = timeout.toNanos();
    this.callCredentials = protection.callCredentials();
    batches = environment.metrics().histogram("tso.client_batch_size");
    moves = environment.metrics().counter("tso.client_moves");
    gauges = new OwnMetrics(environment.metrics());
    gauges.gauge("oracle.clock_difference_millis", time::wallClockOffsetMillis);
    credentials = protection.channelCredentials();
    renewal = protection.files().watch(environment);
    stopListener = environment.failStop().listen(this::failWaiting);
  }

  /** Creates a channel without proxy support, regardless of {@code https.proxyHost}. */
  private ManagedChannel channel(String address) {
    return HostResolver.channel(address, credentials, environment.syncs())
        .keepAliveTime(PING_SECONDS, TimeUnit.SECONDS).keepAliveTimeout(PING_TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .disableRetry().directExecutor().offloadExecutor(environment.syncs()).build();
  }

  /** Always returns 0: only the server can guarantee that a timestamp is great enough. */
  @Override
  public long tryNext() {
    return 0;
  }

  @Override
  public CompletionStage<Long> next() {
    var caller = new WaitingCaller(new CompletableFuture<>(), environment.clock().nanos());
    synchronized (this) {
      if (closed) return CompletableFuture.failedFuture(closedException());
      if (waiting.size() >= MAX_WAITING)
        return CompletableFuture.failedFuture(
            new BusyException(MAX_WAITING + " calls are waiting for a timestamp already; retry later"));
      waiting.add(caller);
    }
    LoopScope.defer(this::sendIfIdle);
    return caller.result;
  }

  private synchronized void sendIfIdle() {
    if (!closed && !pausing && inFlight.isEmpty() && !waiting.isEmpty()) sendRequest();
  }

  @Override
  public long tryNow() {
    return timeKnown && knownUntilNanos - environment.clock().nanos() > 0 ? time.millis() : 0;
  }

  @Override
  public CompletionStage<Long> now() {
    long known = tryNow();
    if (known != 0) return CompletableFuture.completedFuture(known);
    var result = new CompletableFuture<Long>();
    Duration most = attemptTimeout.multipliedBy(2);
    Cancellable limit = timeKnown ? environment.timer().schedule(most, () -> completeWithKnownTime(result)) : () -> {};
    next().whenComplete((timestamp, error) -> {
      limit.cancel();
      if (error == null) result.complete(Math.max(Timestamp.physicalMillis(timestamp), time.millis()));
      else if (timeKnown) completeWithKnownTime(result);
      else result.completeExceptionally(Stages.cause(error));
    });
    return result;
  }

  /**
   * Completes with the extrapolated time after a failed request. For a while, further callers then get it without
   * waiting.
   */
  private void completeWithKnownTime(CompletableFuture<Long> result) {
    if (result.isDone()) return;
    knownUntilNanos = environment.clock().nanos() + KNOWN_NANOS;
    result.complete(time.millis());
  }

  /** Sends a request for all waiting callers. */
  private void sendRequest() {
    environment.failStop().run("the timestamp client", this::sendWaiting);
  }

  private void sendWaiting() {
    int count = Math.min(waiting.size(), TimestampServer.MAX_COUNT);
    inFlight = List.copyOf(waiting.subList(0, count));
    waiting = new ArrayList<>(waiting.subList(count, waiting.size()));
    batches.update(count);
    long number = ++attempt;
    requestedNanos = environment.clock().nanos();
    if (timeoutCheck == null) timeoutCheck = environment.timer().schedule(attemptTimeout, this::checkTimeout);
    var asked = stream == null ? streamTo(addresses.get(serverIndex)) : stream;
    stream = asked;
    var request = TimestampRequest.newBuilder().setCount(count).setMayLag(true);
    if (isRelayed()) request.addAllUnreachable(unreachable);
    asked.send(request.build(), number);
    // Without a connection, the stream may have failed before this attempt was registered.
    String over = asked.endReason;
    if (over != null) environment.timer().schedule(Duration.ZERO, () -> onFailure(number, over, Failure.BROKEN));
  }

  private boolean isRelayed() {
    return !unreachable.isEmpty() && relayUntilNanos - requestedNanos > 0;
  }

  /** Passes another client's request on; see {@link RelayedRequest#send}. Ignores addresses outside the cluster. */
  CompletionStage<TimestampResponse> relay(TimestampRequest request) {
    List<String> known = currentAddresses.get();
    List<TimestampsStub> servers;
    synchronized (this) {
      if (closed) return CompletableFuture.completedFuture(TimestampResponse.getDefaultInstance());
      servers = known.stream().filter(request.getUnreachableList()::contains)
          .map(address -> stub(connect(address)).withDeadlineAfter(attemptTimeout.toNanos() / 2, TimeUnit.NANOSECONDS))
          .toList();
    }
    return RelayedRequest.send(servers, request);
  }

  private ManagedChannel connect(String address) {
    ManagedChannel channel = channels.computeIfAbsent(address, this::channel);
    // Otherwise a server that was unavailable would not be tried again for up to two minutes.
    channel.resetConnectBackoff();
    return channel;
  }

  private TimestampsStub stub(ManagedChannel channel) {
    return TimestampsGrpc.newStub(channel).withCallCredentials(callCredentials);
  }

  private TimestampStream streamTo(String address) {
    TimestampStream idle = idleStreams.remove(address);
    return idle != null && idle.endReason == null ? idle : new TimestampStream(address);
  }

  private void checkTimeout() {
    long number;
    synchronized (this) {
      timeoutCheck = null;
      if (closed || inFlight.isEmpty()) return;
      long remainingNanos = attemptTimeout.toNanos() - (environment.clock().nanos() - requestedNanos);
      if (remainingNanos > 0) {
        timeoutCheck = environment.timer().schedule(Duration.ofNanos(remainingNanos), this::checkTimeout);
        return;
      }
      number = attempt;
    }
    onFailure(number, "no answer within " + attemptTimeout.toMillis() + " ms", Failure.SILENT);
  }

  private void onTimestamps(long number, TimestampResponse response) {
    long first = response.getFirst();
    if (first == 0) {
      onFailure(number, "it does not serve timestamps now", Failure.NOT_SERVING);
      return;
    }
    List<WaitingCaller> served;
    synchronized (this) {
      if (number != attempt || inFlight.isEmpty()) return;
      time.observe(Math.max(first, Timestamp.of(response.getTimeMillis(), 0)), requestedNanos);
      knownUntilNanos = environment.clock().nanos() + KNOWN_NANOS;
      timeKnown = true;
      failedInRow = 0;
      missedInRound.clear();
      if (!isRelayed()) unreachable = List.of();
      served = inFlight;
      given += served.size();
      inFlight = List.of();
      if (!waiting.isEmpty()) sendRequest();
    }
    for (int i = 0; i < served.size(); i++) served.get(i).result.complete(first + i);
  }

  /** Handles a failed attempt: continues with the next server. */
  private void onFailure(long number, String why, Failure failure) {
    var expired = new ArrayList<WaitingCaller>();
    String where;
    List<String> asked;
    TimestampStream abandoned;
    boolean reconnects;
    synchronized (this) {
      if (number != attempt || inFlight.isEmpty()) return;
      asked = addresses;
      where = asked.get(serverIndex);
      if (failure != Failure.NOT_SERVING && missedInRound.size() < MAX_UNREACHABLE) missedInRound.add(where);
      reconnects = failure == Failure.SILENT && !mayStillConnect(where)
          || failure == Failure.NOT_SERVING && mayBeWrongServer();
      abandoned = failure == Failure.NOT_SERVING && !reconnects && stream != null
          ? idleStreams.put(where, stream)
          : stream;
      stream = null;
      serverIndex = (serverIndex + 1) % addresses.size();
      moves.inc();
      long now = environment.clock().nanos();
      var remaining = new ArrayList<WaitingCaller>(inFlight.size() + waiting.size());
      for (var callers : List.of(inFlight, waiting))
        for (WaitingCaller caller : callers) (now - caller.sinceNanos > timeoutNanos ? expired : remaining).add(caller);
      inFlight = List.of();
      waiting = remaining;
      if (++failedInRow >= addresses.size()) pauseBeforeNextRound(now);
      else if (!waiting.isEmpty()) sendRequest();
    }
    if (abandoned != null) abandoned.end();
    if (reconnects && abandoned != null) abandoned.channel.enterIdle();
    for (WaitingCaller caller : expired) {
      caller.result.completeExceptionally(
          new UnavailableException(
              "no timestamp received within " + Duration.ofNanos(timeoutNanos)
                  .toMillis() + " ms from " + String.join(", ", asked)
                  + " (" + where + ": " + why + "); is the timestamp service or a majority of the stores running?"));
    }
  }

  /** Over a long distance, connecting takes longer than an attempt. The next round then finds the connection. */
  private boolean mayStillConnect(String address) {
    boolean connects = connect(address).getState(false) == ConnectivityState.CONNECTING && requestedNanos
        - connectingNanos.computeIfAbsent(address, _ -> requestedNanos) < OLD_STREAM_TIMEOUTS
            * attemptTimeout.toNanos();
    if (!connects) connectingNanos.remove(address);
    return connects;
  }

  private boolean mayBeWrongServer() {
    return stream != null && requestedNanos - stream.openedNanos >= OLD_STREAM_TIMEOUTS * attemptTimeout.toNanos()
        && requestedNanos - inFlight.getFirst().sinceNanos >= RELAY_AFTER_TIMEOUTS * attemptTimeout.toNanos();
  }

  private void pauseBeforeNextRound(long now) {
    pausing = true;
    failedInRow = 0;
    String next = addresses.get(serverIndex);
    addresses = List.copyOf(currentAddresses.get());
    serverIndex = Math.max(0, addresses.indexOf(next));
    long waited = waiting.isEmpty() ? 0 : now - waiting.getFirst().sinceNanos;
    if (!unreachable.isEmpty() || waited >= RELAY_AFTER_TIMEOUTS * attemptTimeout.toNanos()) {
      unreachable = List.copyOf(missedInRound);
      relayUntilNanos = now + RELAY_TIMEOUTS * attemptTimeout.toNanos();
    }
    missedInRound.clear();
    var pause = Duration.ofNanos(Math.clamp(waited / PAUSE_DIVISOR, MIN_PAUSE_NANOS, MAX_PAUSE_NANOS));
    environment.timer().schedule(pause, () -> {
      synchronized (this) {
        pausing = false;
        sendIfIdle();
      }
    });
  }

  /** The requests to one server: one stream, with one request at a time. */
  private final class TimestampStream implements ClientResponseObserver<TimestampRequest, TimestampResponse> {
    private final ManagedChannel channel;
    private final ClientCallStreamObserver<TimestampRequest> requests;
    private final long openedNanos = environment.clock().nanos();
    private volatile long number;
    /** The reason why the stream has ended; null = it is open. */
    private volatile @Nullable String endReason;

    TimestampStream(String address) {
      channel = connect(address);
      requests = (ClientCallStreamObserver<TimestampRequest>) stub(channel).give(this);
    }

    void send(TimestampRequest request, long attemptNumber) {
      number = attemptNumber;
      requests.onNext(request);
    }

    /** Cancels the stream on the server. A response in flight is ignored. */
    void end() {
      requests.cancel("another server is tried", null);
    }

    @Override
    public void beforeStart(ClientCallStreamObserver<TimestampRequest> begun) {}

    @Override
    public void onNext(TimestampResponse response) {
      onTimestamps(number, response);
    }

    @Override
    public void onError(Throwable error) {
      endReason = GrpcFailure.describe(error);
      onStreamClosed(this, endReason);
    }

    @Override
    public void onCompleted() {
      endReason = "the server closed the stream";
      onStreamClosed(this, endReason);
    }
  }

  private void onStreamClosed(TimestampStream which, String why) {
    synchronized (this) {
      if (stream != which) return;
      if (inFlight.isEmpty()) {
        stream = null;
        return;
      }
    }
    onFailure(which.number, why, Failure.BROKEN);
  }

  @Override
  public synchronized Map<String, Object> stats() {
    var stats = new LinkedHashMap<String, Object>();
    stats.put("server", addresses.get(serverIndex));
    stats.put("requests", batches.getCount());
    stats.put("timestamps", given);
    stats.put("moves", moves.getCount());
    stats.put("waiting", waiting.size() + inFlight.size());
    return stats;
  }

  @Override
  public void close() {
    synchronized (this) {
      if (closed) return;
      closed = true;
      renewal.cancel();
      if (timeoutCheck != null) timeoutCheck.cancel();
    }
    stopListener.cancel();
    gauges.close();
    failWaiting(closedException());
    for (ManagedChannel channel : channels.values()) channel.shutdownNow();
  }

  /** Also ends the stream: a later request on it would get the response to the one in flight. */
  private void failWaiting(RuntimeException reason) {
    var unanswered = new ArrayList<WaitingCaller>();
    TimestampStream abandoned;
    synchronized (this) {
      abandoned = stream;
      stream = null;
      unanswered.addAll(inFlight);
      unanswered.addAll(waiting);
      inFlight = List.of();
      waiting = new ArrayList<>();
    }
    if (abandoned != null) abandoned.end();
    for (WaitingCaller caller : unanswered) caller.result.completeExceptionally(reason);
  }

  private static ClosedException closedException() {
    return new ClosedException("the oracle was closed");
  }
}

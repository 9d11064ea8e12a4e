package nokv.raftstore.net;

import com.codahale.metrics.Counter;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.netty.channel.EventLoop;
import io.netty.util.collection.LongObjectHashMap;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.net.grpc.GrpcFailure;
import nokv.raftstore.proto.KvGrpc;
import nokv.raftstore.proto.RaftFrame;
import nokv.raftstore.proto.RaftGrpc;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.RequestFrame;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.ResponseFrame;
import nokv.spi.Clock;
import nokv.spi.EventLog;
import nokv.spi.FailStop;
import nokv.spi.LatencyHistogram;
import org.jspecify.annotations.Nullable;

/*
 * How the connection to a store is maintained
 *
 * One connection carries both streams: requests, and (from a store) raft messages. It belongs to one event loop. Fields
 * that are not volatile are accessed only on that loop.
 *
 *   IDLE --request--> CONNECTING --stream ready--> READY --broken, or silent for 2 s--> DOWN --backoff--> CONNECTING
 *                         `------refused, or not ready within 3 s------------------------^
 *
 * Each attempt uses a new gRPC channel. This avoids gRPC's own backoff (a second and more), and a failed stream means a
 * failed attempt. While a store is known to be down (`down` is set, from the failure until a stream is ready again),
 * calls fail and messages are dropped at once. The router can then try another store, and no queue builds up. Only the
 * first attempt after an idle period makes callers wait. A client stops reconnecting when it has had no requests for a
 * while. A store always reconnects, because it has to notice when a peer returns, unless that was removed.
 *
 * Large messages have a connection of their own ({@code LargeMessageConnection}), which is closed with this one.
 *
 * Silence: gRPC's keepalive takes at least 10 s. Therefore an empty frame is sent if nothing was received for most of a
 * second, and the other side's loop responds with an empty frame. A stopped process is detected after two seconds, a
 * killed one at once by the connection reset. A request that waits for a write is silent on purpose, so it alone causes
 * no such frames.
 *
 * Errors: a call that was not yet written to the stream was certainly not received ({@code UnavailableException}). A
 * call that was written may have been received ({@code OutcomeUnknownException}).
 */
/** The connection to one store. */
final class StoreConnection {
  static final long SILENCE_MILLIS = 2_000;
  private static final long PING_MILLIS = 800;
  private static final long TICK_MILLIS = 200;
  private static final long LATE_TICK_MILLIS = 1_000;
  private static final long READY_MILLIS = 3_000;
  private static final long FIRST_BACKOFF_MILLIS = 20;
  private static final long LONGEST_BACKOFF_MILLIS = 500;
  /** Each attempt builds a channel, which would be most of the work of an idle cluster without one store. */
  private static final long LONG_OUTAGE_MILLIS = 60_000;
  private static final long OUTAGE_BACKOFF_MILLIS = 2_000;
  private static final long IDLE_MILLIS = 10_000;
  private static final long DROP_REPORT_MILLIS = 20;
  private static final long CALL_BYTES = 32L << 20;
  /** Overhead counted for each call in addition to its request. */
  private static final int CALL_OVERHEAD_BYTES = 256;
  private static final long MESSAGE_BYTES = 64L << 20;
  private static final int FRAME_OVERHEAD_BYTES = 64;
  /**
   * A store is reported as unreachable after this time: both processes may be stopping together. One that was never
   * reached may still be starting.
   */
  private static final long REPORT_MILLIS = 1_000;
  private static final long FIRST_REPORT_MILLIS = 30_000;

  private enum State { IDLE, CONNECTING, READY, DOWN, CLOSED }

  private final GrpcTransport transport;
  private final long ownStoreId;
  private final long storeId;
  private final LongFunction<@Nullable String> addresses;
  private final LongConsumer unreachable;
  private final EventLoop loop;
  private final Clock clock;
  private final FailStop failStop;
  private final SplittableRandom random;
  private final StreamWriteQueue<Call> calls;
  private final StreamWriteQueue<RaftMessage> messages;
  private final LargeMessageConnection largeMessages;
  private final LongObjectHashMap<Call> pending = new LongObjectHashMap<>();
  /** How many of them wait for a write. */
  private int pendingWaits;
  /** The exception with which calls fail immediately; null = the store is not known to be down. */
  private volatile @Nullable NoKVException down;
  /** True from {@link #suspect} until the store answers. */
  private volatile boolean suspected;
  private volatile long lastUsedNanos;

  private State state = State.IDLE;
  /** The address of the last connection. Written on the event loop. */
  private volatile String address;
  private @Nullable ManagedChannel channel;
  private @Nullable ClientCallStreamObserver<RequestFrame> requests;
  private @Nullable ClientCallStreamObserver<RaftFrame> raft;
  /** Counts connections, so that late events of an earlier connection are ignored. */
  private int connectionNumber;
  private long lastId;
  private long connectStartNanos;
  private long lastReceivedNanos;
  private long lastPingNanos;
  /** Time at which the pending tick was scheduled. */
  private long tickScheduledNanos;
  private long backoffMillis = FIRST_BACKOFF_MILLIS;
  private boolean ticking;
  private boolean reporting;
  private long downSinceNanos;
  private boolean wasReached;
  private final Counter bytesSent;
  private final LatencyHistogram latencies;

  /** A request in progress. */
  private static final class Call {
    final Request request;
    final int bytes;
    final long startNanos;
    final long deadlineNanos;
    final CompletableFuture<Response> answer = new CompletableFuture<>();

    Call(Request request, long startNanos, long deadlineNanos) {
      this.request = request;
      this.bytes = request.getSerializedSize() + CALL_OVERHEAD_BYTES;
      this.startNanos = startNanos;
      this.deadlineNanos = deadlineNanos;
    }
  }

  /**
   * @param ownStoreId id of this process's store; 0 = a client, which sends no raft messages
   * @param unreachable receives the store's id when raft messages to it are lost
   */
  StoreConnection(GrpcTransport transport, long ownStoreId, long storeId, LongFunction<@Nullable String> addresses,
      LongConsumer unreachable) {
    this.transport = transport;
    this.ownStoreId = ownStoreId;
    this.storeId = storeId;
    this.addresses = addresses;
    address = String.valueOf(addresses.apply(storeId));
    this.unreachable = unreachable;
    loop = transport.loops.next();
    clock = transport.environment.clock();
    failStop = transport.environment.failStop();
    String id = Long.toString(storeId);
    bytesSent = transport.storeMetrics.counter("transport.store_bytes", "store", id);
    latencies = transport.storeMetrics.latencies("transport.store_latency", "store", id);
    random = new SplittableRandom(transport.environment.random().getAsLong());
    largeMessages = new LargeMessageConnection(transport, this, ownStoreId, this::onMessageDropped);
    calls = new StreamWriteQueue<>(failStop, loop, CALL_BYTES, call -> call.bytes, new StreamWriteQueue.Stream<>() {
      @Override
      public boolean isReady() {
        return ensureConnected() && requests != null && requests.isReady();
      }

      @Override
      public void write(List<Call> frame, long bytes) {
        writeCalls(frame, bytes);
      }

      @Override
      public void onLoopEnded(Call call) {
        call.answer.completeExceptionally(new ClosedException("the network is closed"));
      }
    });
    messages = new StreamWriteQueue<>(failStop, loop, MESSAGE_BYTES, RaftMessage::getSerializedSize,
        new StreamWriteQueue.Stream<>() {
          @Override
          public boolean isReady() {
            return ensureConnected() && raft != null && raft.isReady();
          }

          @Override
          public void write(List<RaftMessage> frame, long bytes) {
            writeMessages(frame, bytes);
          }
        });
  }

  // Called from any thread

  CompletionStage<Response> call(Request request, Duration timeout) {
    var failure = down;
    if (failure != null) {
      lastUsedNanos = clock.nanos();
      return CompletableFuture.failedFuture(failure);
    }
    if (suspected) return CompletableFuture.failedFuture(new UnavailableException(this + " is silent"));
    long now = clock.nanos();
    var call = new Call(request, now, now + timeout.toNanos());
    if (call.bytes > GrpcTransport.REQUEST_BYTES) return CompletableFuture.failedFuture(tooLarge(request));
    if (!calls.offer(call))
      call.answer.completeExceptionally(
          new UnavailableException(
              "the request queue of " + this + " is full: " + calls.heldBytes() + " bytes are waiting"));
    return call.answer;
  }

  /** Sends a request over the connection for large messages. */
  CompletionStage<Response> callAlone(Request request, Duration timeout) {
    lastUsedNanos = clock.nanos();
    var failure = down;
    if (failure == null && request.getSerializedSize() > GrpcTransport.REQUEST_BYTES - CALL_OVERHEAD_BYTES)
      failure = tooLarge(request);
    if (failure == null) failure = largeMessages.reserve(request, timeout);
    if (failure != null) return CompletableFuture.failedFuture(failure);
    var answer = new CompletableFuture<Response>();
    try {
      loop.execute(guarded(() -> {
        try {
          sendAlone(request, timeout, answer);
        } catch (RuntimeException | Error e) {
          answer.completeExceptionally(e);
          throw e;
        }
      }));
    } catch (RejectedExecutionException e) {
      answer.completeExceptionally(new ClosedException("the network is closed", e));
    }
    return answer;
  }

  private void sendAlone(Request request, Duration timeout, CompletableFuture<Response> answer) {
    ensureConnected();
    // This connection was not watched while there were no requests.
    if (!expectsResponse() && !largeMessages.hasCalls()) lastReceivedNanos = clock.nanos();
    largeMessages.call(request, timeout, answer);
    var lost = down;
    if (lost != null) largeMessages.disconnect(lost);
    tickLater();
  }

  private static InvalidArgumentException tooLarge(Request request) {
    return new InvalidArgumentException(
        "request has " + request.getSerializedSize() + " bytes; the limit is " + GrpcTransport.REQUEST_BYTES);
  }

  void send(RaftMessage message) {
    if (ownStoreId == 0) throw new IllegalStateException("a client cannot send raft messages");
    boolean tooLarge = message.getSerializedSize() > GrpcTransport.MESSAGE_BYTES - FRAME_OVERHEAD_BYTES;
    boolean accepted = !tooLarge && down == null
        && (largeMessages.accepts(message) ? largeMessages.send(message) : messages.offer(message));
    if (!accepted) onMessageDropped();
  }

  // Called on the event loop

  private boolean ensureConnected() {
    lastUsedNanos = clock.nanos();
    if (state == State.IDLE) connect();
    else if (state == State.DOWN || state == State.CLOSED) emptyQueues(Objects.requireNonNull(down));
    return state == State.READY;
  }

  private void connect() {
    if (state == State.CLOSED) return;
    state = State.CONNECTING;
    String current = addresses.apply(storeId);
    if (current != null) address = current;
    int attempt = ++connectionNumber;
    connectStartNanos = clock.nanos();
    lastReceivedNanos = connectStartNanos;
    try {
      var opened = transport.connectionTo(address, loop);
      channel = opened;
      KvGrpc.newStub(opened).withCallCredentials(transport.credentials)
          .batch(new Observer<RequestFrame, ResponseFrame>(attempt) {
            @Override
            void started(ClientCallStreamObserver<RequestFrame> stream) {
              requests = stream;
            }

            @Override
            void ready() {
              calls.drain();
            }

            @Override
            void received(ResponseFrame frame) {
              onResponses(frame);
            }
          });
      if (ownStoreId != 0) openRaft(opened, attempt);
    } catch (RuntimeException e) {
      onConnectionLost(attempt, e);
    }
    tickLater();
  }

  private void openRaft(ManagedChannel opened, int attempt) {
    RaftGrpc.newStub(opened).withCallCredentials(transport.credentials)
        .messages(new Observer<RaftFrame, RaftFrame>(attempt) {
          @Override
          void started(ClientCallStreamObserver<RaftFrame> stream) {
            raft = stream;
          }

          @Override
          void ready() {
            messages.drain();
          }

          @Override
          void received(RaftFrame frame) {}
        });
  }

  /** Receives the events of one stream of one connection. */
  private abstract class Observer<Q, A> implements ClientResponseObserver<Q, A> {
    private final int ownConnection;

    Observer(int mine) {
      this.ownConnection = mine;
    }

    abstract void started(ClientCallStreamObserver<Q> stream);

    abstract void ready();

    abstract void received(A answer);

    @Override
    public void beforeStart(ClientCallStreamObserver<Q> stream) {
      started(stream);
      stream.setOnReadyHandler(guarded(() -> {
        if (ownConnection != connectionNumber) return;
        onStreamReady();
        ready();
      }));
    }

    @Override
    public void onNext(A answer) {
      if (ownConnection != connectionNumber) return;
      lastReceivedNanos = clock.nanos();
      suspected = false;
      received(answer);
    }

    @Override
    public void onError(Throwable failure) {
      guarded(() -> onConnectionLost(ownConnection, failure)).run();
    }

    @Override
    public void onCompleted() {
      onError(Status.UNAVAILABLE.withDescription("the store has closed the stream").asRuntimeException());
    }
  }

  private void onStreamReady() {
    if (state != State.CONNECTING) return;
    state = State.READY;
    lastReceivedNanos = clock.nanos();
    wasReached = true;
    transport.environment.events().solved(part(), "store-reachable", this + " can be reached again");
    transport.metrics.streams().inc(ownStoreId == 0 ? 1 : 2);
    if (down != null) {
      down = null;
      transport.metrics.blockedPeers().dec();
    }
  }

  private void writeCalls(List<Call> frame, long bytes) {
    // The calls become pending before anything can throw, so that the end of the connection finds them.
    boolean watched = expectsResponse();
    var out = RequestFrame.newBuilder();
    for (var call : frame) {
      if (call.answer.isDone()) {
        calls.release(call.bytes);
        continue;
      }
      pending.put(++lastId, call);
      if (call.request.hasAwaitWrite()) pendingWaits++;
      out.addRequests(RequestFrame.One.newBuilder().setId(lastId).setRequest(call.request));
    }
    if (!watched) lastReceivedNanos = clock.nanos();
    recordFrame(out.getRequestsCount(), bytes);
    if (requests != null && out.getRequestsCount() > 0) requests.onNext(out.build());
    tickLater();
  }

  private void writeMessages(List<RaftMessage> frame, long bytes) {
    recordFrame(frame.size(), bytes);
    messages.release(bytes);
    if (raft != null) raft.onNext(RaftFrame.newBuilder().setFromStore(ownStoreId).addAllMessages(frame).build());
  }

  /** Counts messages that were sent to the store. */
  void recordFrame(int count, long bytes) {
    transport.metrics.recordFrame(count, bytes);
    bytesSent.inc(bytes);
  }

  private void onResponses(ResponseFrame frame) {
    for (var one : frame.getResponsesList()) {
      var call = pending.remove(one.getId());
      if (call == null) continue;
      calls.release(call.bytes);
      if (call.request.hasAwaitWrite()) pendingWaits--;
      else latencies.record(lastReceivedNanos - call.startNanos);
      call.answer.complete(one.getResponse());
    }
    // The name was out of date, and its former address is another store's now. A new connection looks it up again.
    if (frame.getStoreId() != 0 && frame.getStoreId() != storeId) {
      onConnectionLost(connectionNumber,
          Status.UNAVAILABLE.withDescription("store " + frame.getStoreId() + " answers there").asRuntimeException());
    }
  }

  private void tickLater() {
    if (ticking || state == State.CLOSED) return;
    ticking = true;
    tickScheduledNanos = clock.nanos();
    var _ = loop.schedule(guarded(this::tick), TICK_MILLIS, TimeUnit.MILLISECONDS);
  }

  /** The loop and gRPC swallow exceptions. After one, a call might never time out, or the store never be connected. */
  private Runnable guarded(Runnable step) {
    return () -> failStop.run("the connection to a store", step);
  }

  private void tick() {
    ticking = false;
    long now = clock.nanos();
    // A late tick means that this process was stopped or out of CPU time, not the peer. Responses may have arrived but
    // are still unread, so restart the timeouts for silence and for connecting.
    if ((now - tickScheduledNanos) / 1_000_000 > LATE_TICK_MILLIS) {
      lastReceivedNanos = now;
      if (state == State.CONNECTING) connectStartNanos = now;
    }
    expire(now);
    long silentMillis = (now - lastReceivedNanos) / 1_000_000;
    if (state == State.CONNECTING && (now - connectStartNanos) / 1_000_000 > READY_MILLIS) {
      onConnectionLost(connectionNumber,
          Status.UNAVAILABLE.withDescription("not connected after " + READY_MILLIS + " ms")
              .asRuntimeException());
    } else if (state == State.READY && isWatched()) {
      if (silentMillis > SILENCE_MILLIS)
        onConnectionLost(connectionNumber, Status.UNAVAILABLE.withDescription("silent for " + silentMillis + " ms")
            .asRuntimeException());
      else
        if (silentMillis >= PING_MILLIS && (now - lastPingNanos) / 1_000_000 >= PING_MILLIS && requests != null
            && requests.isReady()) {
              lastPingNanos = now;
              requests.onNext(RequestFrame.getDefaultInstance());
            }
    }
    if (state == State.CONNECTING || (state == State.READY && isWatched())) tickLater();
  }

  /** Returns true if it matters whether the store is alive. */
  private boolean isWatched() {
    return ownStoreId != 0 || expectsResponse() || largeMessages.hasCalls();
  }

  private boolean expectsResponse() {
    return pending.size() > pendingWaits;
  }

  /** See {@link Network#suspect}. The connection stays, because the store may only be slow. */
  void suspect() {
    if (state != State.READY || requests == null) return;
    suspected = true;
    requests.onNext(RequestFrame.getDefaultInstance());
    abandon(call -> true);
  }

  private void expire(long now) {
    calls.forEach(call -> {
      if (call.deadlineNanos - now <= 0)
        call.answer.completeExceptionally(new UnavailableException(this + " did not accept the request in time"));
    });
    if (!pending.isEmpty()) abandon(call -> call.deadlineNanos - now <= 0);
  }

  private void abandon(Predicate<Call> isLate) {
    var late = new ArrayList<Call>();
    pending.values().removeIf(call -> isLate.test(call) && late.add(call));
    for (var call : late) {
      if (call.request.hasAwaitWrite()) pendingWaits--;
      calls.release(call.bytes);
      call.answer.completeExceptionally(new OutcomeUnknownException("no answer from " + this + " in time"));
    }
  }

  private void onConnectionLost(int which, Throwable cause) {
    if (which != connectionNumber || state == State.CLOSED || state == State.DOWN || state == State.IDLE) return;
    boolean wasReady = state == State.READY;
    var failure = unavailable(cause);
    state = State.DOWN;
    // A store that rejects the credentials does so before it reads any request, so the requests had no effect.
    disconnect(failure, wasReady, failure instanceof ConfigException
        ? failure
        : new OutcomeUnknownException("the connection to " + this + " broke before the answer: "
            + GrpcFailure.describe(cause),
            cause));
    if (wasReady && (clock.nanos() - connectStartNanos) / 1_000_000 > READY_MILLIS)
      backoffMillis = FIRST_BACKOFF_MILLIS;
    long downMillis = (clock.nanos() - downSinceNanos) / 1_000_000;
    long backoff = downMillis > LONG_OUTAGE_MILLIS ? OUTAGE_BACKOFF_MILLIS : backoffMillis;
    long wait = backoff / 2 + random.nextLong(backoff / 2 + 1);
    backoffMillis = Math.min(LONGEST_BACKOFF_MILLIS, backoffMillis * 2);
    var _ = loop.schedule(guarded(this::reconnect), wait, TimeUnit.MILLISECONDS);
    if (ownStoreId != 0) unreachable.accept(storeId);
    if (downMillis > (wasReached ? REPORT_MILLIS : FIRST_REPORT_MILLIS)) {
      transport.environment.events().problem(part(), EventLog.Level.WARNING, "store-unreachable",
          failure.getMessage() + ". This process keeps trying");
    }
  }

  private void reconnect() {
    if (state != State.DOWN) return;
    boolean isIdle = ownStoreId == 0 && (clock.nanos() - lastUsedNanos) / 1_000_000 > IDLE_MILLIS;
    if (isIdle || addresses.apply(storeId) == null) {
      state = State.IDLE;
      clearDown();
      return;
    }
    transport.metrics.retries().inc();
    connect();
  }

  private void clearDown() {
    if (down == null) return;
    down = null;
    transport.metrics.blockedPeers().dec();
  }

  private void disconnect(NoKVException failure, boolean wasReady, NoKVException forSent) {
    if (down == null) {
      transport.metrics.blockedPeers().inc();
      downSinceNanos = clock.nanos();
    }
    down = failure;
    suspected = false;
    connectionNumber++;
    if (wasReady) transport.metrics.streams().dec(ownStoreId == 0 ? 1 : 2);
    if (channel != null) channel.shutdownNow();
    channel = null;
    requests = null;
    raft = null;
    var sent = new ArrayList<>(pending.values());
    pending.clear();
    pendingWaits = 0;
    for (var call : sent) {
      calls.release(call.bytes);
      call.answer.completeExceptionally(forSent);
    }
    emptyQueues(failure);
    largeMessages.disconnect(failure);
  }

  private void emptyQueues(NoKVException failure) {
    calls.removeAll(call -> {
      calls.release(call.bytes);
      call.answer.completeExceptionally(failure);
    });
    messages.removeAll(message -> {
      messages.release(message.getSerializedSize());
      onMessageDropped();
    });
  }

  private void onMessageDropped() {
    transport.metrics.drops().inc();
    try {
      loop.execute(this::reportDropsLater);
    } catch (RejectedExecutionException e) {
      // The transport is closed, and so is the receiver of these reports.
    }
  }

  /** Reports dropped messages in batches, because a dead store can cause hundreds of them. */
  private void reportDropsLater() {
    if (reporting || state == State.CLOSED) return;
    reporting = true;
    var _ = loop.schedule(() -> {
      reporting = false;
      if (state != State.CLOSED) unreachable.accept(storeId);
    }, DROP_REPORT_MILLIS, TimeUnit.MILLISECONDS);
  }

  private NoKVException unavailable(Throwable cause) {
    if (cause instanceof ConfigException config) return config;
    var status = Status.fromThrowable(cause);
    if (status.getCode() == Status.Code.UNAUTHENTICATED)
      return new ConfigException(
          this + " refuses this client: " + status.getDescription() + "; see security.token_file", cause);
    String distrust = CertificateVerifier.certificateError(cause);
    if (distrust != null)
      return new ConfigException(
          this + " and this process do not trust each other (" + distrust + "); see security.tls_ca", cause);
    return new UnavailableException(this + " cannot be reached: " + GrpcFailure.describe(cause), cause);
  }

  void close() {
    if (state == State.CLOSED) return;
    boolean wasReady = state == State.READY;
    state = State.CLOSED;
    disconnect(new ClosedException("the network is closed"), wasReady,
        new OutcomeUnknownException("the network was closed before " + this + " responded"));
    transport.metrics.blockedPeers().dec();
  }

  private String part() {
    return "store " + storeId;
  }

  /** Returns false if the store is known to be down. Thread-safe. */
  boolean isReachable() {
    return down == null;
  }

  EventLoop loop() {
    return loop;
  }

  String address() {
    return address;
  }

  @Override
  public String toString() {
    return "store " + storeId + " at " + address;
  }
}

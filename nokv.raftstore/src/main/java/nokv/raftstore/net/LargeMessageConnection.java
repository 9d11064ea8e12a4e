package nokv.raftstore.net;

import com.google.protobuf.ByteString;
import io.grpc.ManagedChannel;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.netty.channel.EventLoop;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.KvGrpc;
import nokv.raftstore.proto.RaftFrame;
import nokv.raftstore.proto.RaftGrpc;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.RequestFrame;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.ResponseFrame;
import org.jspecify.annotations.Nullable;

/*
 * How large messages are sent
 *
 * Everything behind a large message has to wait for it: at 8 MB/s, 40 MB would hold up heartbeats for five seconds.
 * Therefore large messages have a connection of their own to the same store. gRPC opens it when it is needed and closes
 * it after some idle seconds. {@code StoreConnection} detects with small messages whether the store is alive. If
 * only this connection falls silent, gRPC's keepalive replaces it.
 *
 * A request has its own stream, which is cancelled at the deadline; the rest of the request is not sent then. If it was
 * not written completely, the store certainly has not received it.
 *
 * Raft messages share one stream. A follower rejects an append that overtakes an earlier one. So while a region has
 * appends in the stream, its next ones are sent there too, whatever their size. After each frame follows an empty one,
 * whose answer shows that the store has received everything before it. Before a large frame, another one announces its
 * size; the store reads the large one when it has memory for it ({@code ReceiveMemory}). A leader that waits for a
 * follower repeats its last append with every heartbeat; a repetition is dropped while the first copy is on its way.
 */
/** Sends large requests and raft messages to one store. Used on the event loop, except for the methods that say so. */
final class LargeMessageConnection {
  /** Further requests are refused while more than this is in progress. A single one may be larger. */
  private static final long CALL_BYTES = 32L << 20;
  private static final long MESSAGE_BYTES = 64L << 20;
  private static final double TOLERANCE = 0.9;

  private final GrpcTransport transport;
  private final StoreConnection store;
  private final long ownStoreId;
  private final EventLoop loop;
  private final Runnable onMessageLost;
  private @Nullable ManagedChannel channel;

  private final Set<Call> calls = new HashSet<>();
  private final AtomicLong callBytes = new AtomicLong();
  private volatile @Nullable TooSlow tooSlow;

  /**
   * The last request that could not be sent in time.
   *
   * @param bytesPerSecond the speed that it would have needed
   * @param untilNanos requests that need the same speed are refused until then, so that others have the connection for
   *     as long as this one took
   */
  private record TooSlow(double bytesPerSecond, long untilNanos) {}

  private final StreamWriteQueue<RaftMessage> messages;
  /** By region: its last message in the stream. */
  private final Map<Long, Sent> regions = new ConcurrentHashMap<>();
  /** Number of messages queued so far; guarded by this monitor. */
  private long queued;
  private long written;
  /** Numbers of the last messages before the empty frames that are not answered yet. */
  private final ArrayDeque<Long> unconfirmed = new ArrayDeque<>();
  private @Nullable MessageStream stream;

  /**
   * @param number position in the stream, from 1
   * @param position see {@link MessageCodec#position}
   */
  private record Sent(long number, ByteString position) {}

  /**
   * @param store the connection for small messages to the same store
   * @param ownStoreId id of this process's store; 0 = a client, which sends no raft messages
   * @param onMessageLost called when raft messages are lost
   */
  LargeMessageConnection(GrpcTransport transport, StoreConnection store, long ownStoreId, Runnable onMessageLost) {
    this.transport = transport;
    this.store = store;
    this.ownStoreId = ownStoreId;
    loop = store.loop();
    this.onMessageLost = onMessageLost;
    messages = new StreamWriteQueue<>(transport.environment.failStop(), loop, MESSAGE_BYTES,
        RaftMessage::getSerializedSize,
        new StreamWriteQueue.Stream<>() {
          @Override
          public boolean isReady() {
            var open = stream;
            if (open == null) {
              stream = open = new MessageStream();
              RaftGrpc.newStub(channel()).withCallCredentials(transport.credentials).messages(open);
            }
            return open.requests != null && open.requests.isReady();
          }

          @Override
          public void write(List<RaftMessage> frame, long bytes) {
            writeMessages(frame, bytes);
          }
        });
  }

  private ManagedChannel channel() {
    var open = channel;
    if (open == null) channel = open = transport.largeConnectionTo(store.address(), loop);
    return open;
  }

  // Requests

  /**
   * Reserves memory for a request, until its call has ended. Thread-safe.
   *
   * @return the reason why the request must not be sent now, or null
   */
  @Nullable
  NoKVException reserve(Request request, Duration timeout) {
    long bytes = request.getSerializedSize();
    double seconds = timeout.toNanos() / 1e9;
    var slow = tooSlow;
    if (slow != null && slow.untilNanos - transport.environment.clock().nanos() > 0
        && bytes >= TOLERANCE * slow.bytesPerSecond * seconds)
      return new InvalidArgumentException(
          "a request of " + bytes + " bytes cannot be sent to " + store + " in time: the limit is "
              + (long) (TOLERANCE * slow.bytesPerSecond * seconds) + " bytes now, because a large one has just failed. "
              + "Write smaller values, raise raft.request_deadline, or retry later");
    if (callBytes.getAndAdd(bytes) < CALL_BYTES) return null;
    callBytes.addAndGet(-bytes);
    return new UnavailableException("large requests of more than " + CALL_BYTES + " bytes are being sent to " + store);
  }

  /** Returns true if a request has not been answered. */
  boolean hasCalls() {
    return !calls.isEmpty();
  }

  /** Sends a request for which memory was reserved. */
  void call(Request request, Duration timeout, CompletableFuture<Response> answer) {
    var call = new Call(request, timeout, answer);
    calls.add(call);
    var limit = loop.schedule(call::expire, timeout.toNanos(), TimeUnit.NANOSECONDS);
    var _ = answer.whenComplete((response, error) -> limit.cancel(false));
    RequestSize.announce(KvGrpc.newStub(channel()).withCallCredentials(transport.credentials),
        request.getSerializedSize()).batch(call);
  }

  private final class Call implements ClientResponseObserver<RequestFrame, ResponseFrame> {
    private final Request request;
    private final Duration timeout;
    private final CompletableFuture<Response> answer;
    private @Nullable ClientCallStreamObserver<RequestFrame> requests;
    private boolean started;
    /** True once the connection has accepted all of the request, so that the store may have received it. */
    private boolean complete;

    Call(Request request, Duration timeout, CompletableFuture<Response> answer) {
      this.request = request;
      this.timeout = timeout;
      this.answer = answer;
    }

    @Override
    public void beforeStart(ClientCallStreamObserver<RequestFrame> opened) {
      requests = opened;
      opened.setOnReadyHandler(() -> {
        if (!started) {
          started = true;
          store.recordFrame(1, request.getSerializedSize());
          opened.onNext(RequestFrame.newBuilder()
              .addRequests(RequestFrame.One.newBuilder().setId(1).setRequest(request)).build());
        }
        complete |= opened.isReady();
      });
    }

    @Override
    public void onNext(ResponseFrame frame) {
      if (frame.getResponsesCount() > 0 && end()) answer.complete(frame.getResponses(0).getResponse());
    }

    @Override
    public void onError(Throwable failure) {
      fail(new UnavailableException("the connection to " + store + " broke: " + failure.getMessage(), failure));
    }

    @Override
    public void onCompleted() {
      fail(new UnavailableException(store + " has closed the connection"));
    }

    private void expire() {
      if (!started) {
        fail(new UnavailableException(store + " did not accept the request in time"));
        return;
      }
      long bytes = request.getSerializedSize();
      if (!complete)
        tooSlow = new TooSlow(bytes * 1e9 / timeout.toNanos(),
            transport.environment.clock().nanos() + timeout.toNanos());
      fail(new UnavailableException("a request of " + bytes + " bytes could not be sent to " + store + " within "
          + timeout.toMillis() + " ms; write smaller values, or raise raft.request_deadline"));
    }

    /** @param unsent the exception if the store has not received the request */
    void fail(NoKVException unsent) {
      if (!end()) return;
      answer.completeExceptionally(complete
          ? new OutcomeUnknownException("no answer from " + store + " to a large request", unsent)
          : unsent);
    }

    /** Ends the stream. Returns false if it had ended before. */
    private boolean end() {
      if (!calls.remove(this)) return false;
      callBytes.addAndGet(-request.getSerializedSize());
      if (requests != null) requests.cancel("the call has ended", null);
      return true;
    }
  }

  // Raft messages

  /** Returns true if a message must be sent here: it is large, or an append that must not overtake one. Thread-safe. */
  boolean accepts(RaftMessage message) {
    return message.getSerializedSize() > Network.LARGE_BYTES
        || (!regions.isEmpty() && regions.containsKey(message.getRegionId())
            && MessageCodec.isAppend(message.getMessage()));
  }

  /**
   * Queues a message. Thread-safe.
   *
   * @return false if it was dropped because too much is waiting
   */
  synchronized boolean send(RaftMessage message) {
    Sent last = regions.get(message.getRegionId());
    boolean isLarge = message.getSerializedSize() > Network.LARGE_BYTES;
    ByteString position = MessageCodec.position(message.getMessage());
    if (isLarge && last != null && last.position.equals(position) && MessageCodec.isAppend(message.getMessage()))
      return true;
    // Before the message is queued, because the event loop may write it at once.
    var sent = new Sent(queued + 1, position);
    regions.put(message.getRegionId(), sent);
    if (messages.offer(message)) {
      queued++;
      return true;
    }
    if (last == null) regions.remove(message.getRegionId(), sent);
    else regions.put(message.getRegionId(), last);
    return false;
  }

  private void writeMessages(List<RaftMessage> frame, long bytes) {
    messages.release(bytes);
    boolean announced = bytes > Network.LARGE_BYTES;
    if (announced) unconfirmed.add(written);
    written += frame.size();
    unconfirmed.add(written);
    store.recordFrame(frame.size(), bytes);
    var open = stream == null ? null : stream.requests;
    if (open == null) return;
    if (announced) open.onNext(RaftFrame.newBuilder().setNextBytes(bytes).build());
    open.onNext(RaftFrame.newBuilder().setFromStore(ownStoreId).addAllMessages(frame).build());
    open.onNext(RaftFrame.getDefaultInstance());
  }

  private void onMessagesReceived() {
    Long last = unconfirmed.poll();
    if (last != null) regions.values().removeIf(sent -> sent.number <= last);
    var open = stream;
    if (!regions.isEmpty() || !unconfirmed.isEmpty() || open == null || open.requests == null) return;
    // Without a stream, the idle connection is closed. The next message opens another.
    stream = null;
    open.requests.onCompleted();
  }

  private final class MessageStream implements ClientResponseObserver<RaftFrame, RaftFrame> {
    private @Nullable ClientCallStreamObserver<RaftFrame> requests;

    @Override
    public void beforeStart(ClientCallStreamObserver<RaftFrame> opened) {
      requests = opened;
      opened.setOnReadyHandler(messages::drain);
    }

    @Override
    public void onNext(RaftFrame empty) {
      if (isCurrent()) onMessagesReceived();
    }

    @Override
    public void onError(Throwable failure) {
      if (isCurrent()) dropMessages();
    }

    @Override
    public void onCompleted() {
      if (isCurrent()) dropMessages();
    }

    @SuppressWarnings("ReferenceEquality")
    private boolean isCurrent() {
      return stream == this;
    }
  }

  private synchronized void dropMessages() {
    stream = null;
    boolean lost = !regions.isEmpty();
    messages.removeAll(message -> messages.release(message.getSerializedSize()));
    written = queued;
    unconfirmed.clear();
    regions.clear();
    if (lost) onMessageLost.run();
  }

  /**
   * Closes the connection, because the store cannot be reached or this process ends. A later message opens it again.
   *
   * @param unsent the exception for requests that the store has not received
   */
  void disconnect(NoKVException unsent) {
    for (Call call : List.copyOf(calls)) call.fail(unsent);
    dropMessages();
    if (channel != null) channel.shutdownNow();
    channel = null;
  }
}

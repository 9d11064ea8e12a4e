package nokv.raftstore.net;

import io.grpc.BindableService;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.Consumer;
import nokv.raftstore.proto.KvGrpc;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.RequestFrame;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.ResponseFrame;

/** The gRPC service for client requests; passes them to the {@link StoreEndpoint}. */
final class KvService implements BindableService {
  private static final long BUSY_BACKOFF_MILLIS = 100;

  private final GrpcTransport transport;
  private final StoreEndpoint receiver;
  private final ReceiveMemory memory;

  KvService(GrpcTransport transport, StoreEndpoint receiver, ReceiveMemory memory) {
    this.transport = transport;
    this.receiver = receiver;
    this.memory = memory;
  }

  @Override
  public ServerServiceDefinition bindService() {
    var service = ServerServiceDefinition.builder(KvGrpc.getServiceDescriptor());
    service.addMethod(KvGrpc.getBatchMethod(), ServerCalls.asyncBidiStreamingCall(
        answers -> new RequestStream((ServerCallStreamObserver<ResponseFrame>) answers)));
    return service.build();
  }

  /**
   * One client's stream. It starts no further request while the requests in progress, or the queued responses, exceed a
   * limit. A client that sends faster than the store works, or does not read its responses, is thus slowed down by its
   * own flow-control window. The limit for requests is twice that of a client's connection, so that a single client
   * cannot reach it, which would leave its pings unanswered.
   */
  private final class RequestStream implements StreamObserver<RequestFrame> {
    private static final long MAX_BYTES_IN_PROGRESS = 64L << 20;
    /** Overhead counted for each request in addition to its own size. */
    private static final int OVERHEAD_BYTES = 256;
    /** Answers up to this size need no reservation, so a full store still answers reads of small values. */
    private static final int UNRESERVED_ANSWER_BYTES = 4096;

    private final ServerCallStreamObserver<ResponseFrame> stream;
    private final StreamWriteQueue<Answer> answers;
    /** The rest of the last frame. */
    private final ArrayDeque<RequestFrame.One> waiting = new ArrayDeque<>();
    private long requestBytes;
    private boolean paused;
    private boolean closed;
    /** Memory reserved for a large request that has not arrived yet. */
    private long reserved;
    /** Memory reserved for the answers that the connection has taken, but not sent yet. */
    private long unsentBytes;

    private record Answer(ResponseFrame.One one, int requestBytes, int reservedBytes) {}

    RequestStream(ServerCallStreamObserver<ResponseFrame> stream) {
      this.stream = stream;
      answers = new StreamWriteQueue<>(transport.environment.failStop(), transport.currentLoop(), Long.MAX_VALUE,
          answer -> answer.one.getSerializedSize(),
          new StreamWriteQueue.Stream<>() {
            @Override
            public boolean isReady() {
              return closed || stream.isReady();
            }

            @Override
            public void write(List<Answer> frame, long bytes) {
              writeAnswers(frame, bytes);
            }
          });
      stream.disableAutoRequest();
      stream.setOnReadyHandler(() -> {
        onSent();
        answers.drain();
      });
      stream.setOnCancelHandler(this::end);
      transport.metrics.streams().inc();
      // A small request has a stream of its own if its answer may be large.
      long announced = RequestSize.current() > Network.LARGE_BYTES ? RequestSize.current() : 0;
      if (announced > 0 && !memory.tryReserveRequest(announced)) {
        // The request is never read. The client closes the stream when it has the response.
        stream.onNext(ResponseFrame.newBuilder()
            .addResponses(ResponseFrame.One.newBuilder().setId(1).setResponse(noMemory(announced))).build());
        return;
      }
      reserved = announced;
      stream.request(1);
    }

    @Override
    public void onNext(RequestFrame frame) {
      if (frame.getRequestsCount() == 0) stream.onNext(ResponseFrame.getDefaultInstance());
      waiting.addAll(frame.getRequestsList());
      paused = true;
      proceed();
    }

    /** Starts the waiting requests while the stream has room, and then asks for the next frame. */
    private void proceed() {
      while (paused && requestBytes <= MAX_BYTES_IN_PROGRESS && answers.heldBytes() <= memory.limitBytes()) {
        if (waiting.poll() instanceof RequestFrame.One one) {
          start(one);
        } else {
          paused = false;
          stream.request(1);
        }
      }
    }

    private void start(RequestFrame.One one) {
      int bytes = one.getSerializedSize() + OVERHEAD_BYTES;
      long id = one.getId();
      long release = reserved;
      reserved = 0;
      requestBytes += bytes;
      handle(one.getRequest(), response -> {
        if (release > 0) memory.releaseRequest(release);
        answers.offer(answer(id, response, bytes));
      });
    }

    /** Replaces the result of a read by an error if there is no memory to hold it. Called on any thread. */
    private Answer answer(long id, Response response, int requestBytes) {
      boolean isRead = response.hasGet() || response.hasBatchGet() || response.hasScan();
      int bytes = isRead && response.getSerializedSize() > UNRESERVED_ANSWER_BYTES ? response.getSerializedSize() : 0;
      if (bytes > 0 && !memory.tryReserveAnswer(bytes, answers.heldBytes())) {
        return answer(id, busy("there is no memory for an answer of " + bytes + " bytes while others are being sent; "
            + "give the store more heap (-Xmx in NOKV_OPTS), or read less at a time"), requestBytes);
      }
      return new Answer(ResponseFrame.One.newBuilder().setId(id).setResponse(response).build(), requestBytes, bytes);
    }

    private void onSent() {
      memory.releaseAnswers(unsentBytes);
      unsentBytes = 0;
    }

    private void writeAnswers(List<Answer> frame, long bytes) {
      answers.release(bytes);
      var out = ResponseFrame.newBuilder().setStoreId(receiver.storeId());
      for (var answer : frame) {
        requestBytes -= answer.requestBytes;
        unsentBytes += answer.reservedBytes;
        out.addResponses(answer.one);
      }
      if (closed) {
        onSent();
        return;
      }
      transport.metrics.recordFrame(frame.size(), bytes);
      stream.onNext(out.build());
      if (stream.isReady()) onSent();
      proceed();
    }

    @Override
    public void onError(Throwable broken) {
      end();
    }

    @Override
    public void onCompleted() {
      end();
      stream.onCompleted();
    }

    private void end() {
      if (closed) return;
      closed = true;
      if (reserved > 0) memory.releaseRequest(reserved);
      reserved = 0;
      onSent();
      answers.drain();
      transport.metrics.streams().dec();
    }
  }

  /** Returns the response to a request for which there is no memory now, or never. */
  private Response noMemory(long bytes) {
    String limit = "the store holds large requests of at most " + memory.limitBytes()
        + " bytes in its heap; give it more (-Xmx in NOKV_OPTS), or write smaller values";
    if (bytes <= memory.limitBytes()) {
      return busy("there is no memory for a request of " + bytes + " bytes while others are in progress: " + limit);
    }
    return Response.newBuilder().setRegionError(RegionError.newBuilder()
        .setMessage("a request of " + bytes + " bytes is too large: " + limit)
        .setInvalidRequest(RegionError.InvalidRequest.getDefaultInstance())).build();
  }

  private static Response busy(String message) {
    return Response.newBuilder().setRegionError(RegionError.newBuilder().setMessage(message)
        .setServerIsBusy(RegionError.ServerIsBusy.newBuilder().setBackoffMillis(BUSY_BACKOFF_MILLIS))).build();
  }

  private void handle(Request request, Consumer<Response> to) {
    boolean shared = request.getContext().getShared();
    try {
      receiver.handle(request).whenComplete(
          (response, failure) -> to.accept(failure == null ? limitSize(response, shared) : internalError(failure)));
    } catch (RuntimeException e) {
      to.accept(internalError(e));
    }
  }

  /**
   * Returns a response, or an error if it is too large.
   *
   * @param shared true if it would delay other responses on its connection
   */
  private static Response limitSize(Response response, boolean shared) {
    if (shared && response.getSerializedSize() > GrpcTransport.SHARED_ANSWER_BYTES)
      return Response.newBuilder().setRegionError(RegionError.newBuilder()
          .setAnswerTooLarge(RegionError.AnswerTooLarge.newBuilder().setBytes(response.getSerializedSize()))).build();
    if (response.getSerializedSize() <= GrpcTransport.REQUEST_BYTES) return response;
    String why = "the response has " + response.getSerializedSize() + " bytes; the limit is "
        + GrpcTransport.REQUEST_BYTES + ": request less data";
    return Response.newBuilder().setRegionError(RegionError.newBuilder().setMessage(why)).build();
  }

  /** Returns the response for an unexpected exception of the receiver. Its outcome is undetermined. */
  private static Response internalError(Throwable failure) {
    return Response.newBuilder().setRegionError(
        RegionError.newBuilder().setMessage("internal error of the store: " + failure)
            .setUndetermined(RegionError.Undetermined.getDefaultInstance()))
        .build();
  }
}

package nokv.raftstore.net;

import io.grpc.BindableService;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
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
    // The other methods differ only in their names: the request contains the command.
    for (var method : List.of(KvGrpc.getKvGetMethod(), KvGrpc.getKvBatchGetMethod(), KvGrpc.getKvScanMethod(),
        KvGrpc.getKvPrewriteMethod(), KvGrpc.getKvCommitMethod(), KvGrpc.getKvBatchRollbackMethod(),
        KvGrpc.getKvResolveLockMethod(), KvGrpc.getKvCheckTxnStatusMethod(), KvGrpc.getKvTxnHeartBeatMethod(),
        KvGrpc.getAdminMethod())) {
      service.addMethod(method, ServerCalls.asyncUnaryCall(this::unary));
    }
    return service.build();
  }

  /**
   * One client's stream. It stops reading frames while the requests in progress and their responses exceed a limit. A
   * client that sends faster than the store works, or does not read its responses, is thus slowed down by its own
   * flow-control window. The limit is twice the limit of a client's connection, so that a single client cannot reach
   * it, which would leave its pings unanswered.
   */
  private final class RequestStream implements StreamObserver<RequestFrame> {
    private static final long MAX_BYTES_IN_PROGRESS = 64L << 20;
    /** Overhead counted for each request in addition to its own size. */
    private static final int OVERHEAD_BYTES = 256;

    private final ServerCallStreamObserver<ResponseFrame> stream;
    private final StreamWriteQueue<Answer> answers;
    private long requestBytes;
    private boolean paused;
    private boolean closed;
    /** Memory reserved for a large request that has not arrived yet. */
    private long reserved;

    private record Answer(ResponseFrame.One one, int requestBytes) {}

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
      stream.setOnReadyHandler(answers::drain);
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
      for (var one : frame.getRequestsList()) {
        int bytes = one.getSerializedSize() + OVERHEAD_BYTES;
        long id = one.getId();
        long release = reserved;
        reserved = 0;
        requestBytes += bytes;
        handle(one.getRequest(), response -> {
          if (release > 0) memory.releaseRequest(release);
          answers.offer(new Answer(ResponseFrame.One.newBuilder().setId(id).setResponse(response).build(), bytes));
        });
      }
      paused = requestBytes + answers.heldBytes() > MAX_BYTES_IN_PROGRESS;
      if (!paused) stream.request(1);
    }

    private void writeAnswers(List<Answer> frame, long bytes) {
      answers.release(bytes);
      var out = ResponseFrame.newBuilder().setStoreId(receiver.storeId());
      for (var answer : frame) {
        requestBytes -= answer.requestBytes;
        out.addResponses(answer.one);
      }
      if (closed) return;
      transport.metrics.recordFrame(frame.size(), bytes);
      stream.onNext(out.build());
      if (paused && requestBytes + answers.heldBytes() <= MAX_BYTES_IN_PROGRESS) {
        paused = false;
        stream.request(1);
      }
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
      transport.metrics.streams().dec();
    }
  }

  /** Returns the response to a request for which there is no memory now, or never. */
  private Response noMemory(long bytes) {
    String limit = "the store holds large requests of at most " + memory.limitBytes()
        + " bytes in its heap; give it more (-Xmx in NOKV_OPTS), or write smaller values";
    var error = RegionError.newBuilder();
    if (bytes > memory.limitBytes())
      error.setMessage("a request of " + bytes + " bytes is too large: " + limit)
          .setInvalidRequest(RegionError.InvalidRequest.getDefaultInstance());
    else
      error.setMessage("there is no memory for a request of " + bytes + " bytes while others are in progress: " + limit)
          .setServerIsBusy(RegionError.ServerIsBusy.newBuilder().setBackoffMillis(BUSY_BACKOFF_MILLIS));
    return Response.newBuilder().setRegionError(error).build();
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
      return Response.newBuilder().setRegionError(
          RegionError.newBuilder().setAnswerTooLarge(RegionError.AnswerTooLarge.getDefaultInstance())).build();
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

  private void unary(Request request, StreamObserver<Response> to) {
    var loop = transport.currentLoop();
    handle(request, response -> loop.execute(() -> {
      if (((ServerCallStreamObserver<Response>) to).isCancelled()) return;
      to.onNext(response);
      to.onCompleted();
    }));
  }
}

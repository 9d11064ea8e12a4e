package nokv.raftstore.net;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoop;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.raftstore.proto.RaftFrame;
import nokv.raftstore.proto.RaftGrpc;
import nokv.raftstore.proto.SnapshotAccepted;
import nokv.raftstore.proto.SnapshotChunk;
import nokv.spi.EventLog;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** The gRPC service for raft messages and snapshots of other stores; passes them to the {@link StoreEndpoint}. */
final class RaftService extends RaftGrpc.RaftImplBase {
  /** Limit for concurrent incoming snapshots. Others are refused, and their senders retry later. */
  static final int MAX_INCOMING_SNAPSHOTS = 8;

  private final GrpcTransport transport;
  private final StoreEndpoint receiver;
  private static final long MEMORY_CHECK_MILLIS = 20;
  private static final long REFUSAL_DELAY_MILLIS = 1_000;

  private final ReceiveMemory memory;
  private final AtomicInteger incomingSnapshots = new AtomicInteger();

  RaftService(GrpcTransport transport, StoreEndpoint receiver, ReceiveMemory memory) {
    this.transport = transport;
    this.receiver = receiver;
    this.memory = memory;
  }

  @Override
  public StreamObserver<RaftFrame> messages(StreamObserver<RaftFrame> answers) {
    return new MessageStream((ServerCallStreamObserver<RaftFrame>) answers);
  }

  /** The raft messages of another store. Waits for memory before it reads a large frame. Used only on its loop. */
  private final class MessageStream implements StreamObserver<RaftFrame> {
    private final ServerCallStreamObserver<RaftFrame> stream;
    private final EventLoop loop = transport.currentLoop();
    /** Memory reserved for the next frame. */
    private long reserved;
    private boolean closed;

    MessageStream(ServerCallStreamObserver<RaftFrame> stream) {
      this.stream = stream;
      transport.metrics.streams().inc();
      stream.disableAutoRequest();
      stream.request(1);
    }

    @Override
    public void onNext(RaftFrame frame) {
      if (frame.getMessagesCount() == 0) stream.onNext(RaftFrame.getDefaultInstance());
      for (var message : frame.getMessagesList()) receiver.handleRaftMessage(message);
      long arrived = reserved;
      reserved = 0;
      // From then on, the store counts the entries.
      if (arrived > 0)
        receiver.pendingEntryBytes().whenComplete((pending, failure) -> memory.releaseArrival(arrived));
      if (frame.getNextBytes() > 0) awaitMemory(frame.getNextBytes());
      else stream.request(1);
    }

    private void awaitMemory(long bytes) {
      if (bytes > memory.maxMessageBytes()) {
        String why = "a raft message of " + bytes + " bytes does not fit into the heap of this store, which takes "
            + memory.maxMessageBytes() + " bytes: give it as much as the other stores have (-Xmx in NOKV_OPTS)";
        transport.environment.events().problem("memory", EventLog.Level.WARNING, "message-too-large", why);
        // The sender drops the message, goes on with other regions, and tries again with the next heartbeat. The delay
        // limits how often it does so.
        var _ = loop.schedule(() -> refuse(why), REFUSAL_DELAY_MILLIS, TimeUnit.MILLISECONDS);
        return;
      }
      receiver.pendingEntryBytes().thenAccept(pending -> loop.execute(() -> {
        if (closed) return;
        if (memory.tryReserveArrival(bytes, pending)) {
          reserved = bytes;
          stream.request(1);
        } else {
          var _ = loop.schedule(() -> awaitMemory(bytes), MEMORY_CHECK_MILLIS, TimeUnit.MILLISECONDS);
        }
      }));
    }

    private void refuse(String why) {
      if (closed) return;
      end();
      stream.onError(Status.RESOURCE_EXHAUSTED.withDescription(why).asRuntimeException());
    }

    private void end() {
      if (closed) return;
      closed = true;
      if (reserved > 0) memory.releaseArrival(reserved);
      reserved = 0;
      transport.metrics.streams().dec();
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
  }

  @Override
  public StreamObserver<SnapshotChunk> snapshot(StreamObserver<SnapshotAccepted> answer) {
    var stream = (ServerCallStreamObserver<SnapshotAccepted>) answer;
    stream.disableAutoRequest();
    if (incomingSnapshots.incrementAndGet() > MAX_INCOMING_SNAPSHOTS) {
      incomingSnapshots.decrementAndGet();
      stream.onError(
          Status.RESOURCE_EXHAUSTED.withDescription(
              MAX_INCOMING_SNAPSHOTS + " snapshots are being received already; retry later").asRuntimeException());
      return new IncomingSnapshot(stream, null);
    }
    var arrival = new IncomingSnapshot(stream, receiver.receiveSnapshot());
    stream.setOnCancelHandler(arrival::abort);
    stream.request(1);
    return arrival;
  }

  /**
   * One incoming snapshot. Requests the next chunk when the sink has processed the last one. Used only on its event
   * loop.
   */
  private final class IncomingSnapshot implements StreamObserver<SnapshotChunk> {
    private final ServerCallStreamObserver<SnapshotAccepted> stream;
    private final EventLoop loop = transport.currentLoop();
    private StoreEndpoint.@Nullable SnapshotSink sink;
    private boolean working;
    private boolean complete;
    private boolean closed;

    IncomingSnapshot(ServerCallStreamObserver<SnapshotAccepted> stream, StoreEndpoint.@Nullable SnapshotSink sink) {
      this.stream = stream;
      this.sink = sink;
    }

    @Override
    public void onNext(SnapshotChunk chunk) {
      if (sink == null) return;
      working = true;
      complete = chunk.hasEnd();
      sink.chunk(chunk).whenComplete((nothing, failure) -> loop.execute(() -> onChunkProcessed(failure)));
    }

    private void onChunkProcessed(@Nullable Throwable failure) {
      working = false;
      if (sink == null) return;
      if (failure != null) {
        release();
        stream.onError(
            Status.FAILED_PRECONDITION.withDescription(Stages.cause(failure).getMessage()).withCause(failure)
                .asRuntimeException());
      } else if (!closed) {
        stream.request(1);
      } else {
        accept();
      }
    }

    @Override
    public void onCompleted() {
      closed = true;
      if (sink != null && !working) accept();
    }

    private void accept() {
      if (!complete) {
        abort();
        stream.onError(Status.INVALID_ARGUMENT.withDescription("the snapshot has no end chunk").asRuntimeException());
        return;
      }
      release();
      transport.metrics.snapshots().inc();
      stream.onNext(SnapshotAccepted.getDefaultInstance());
      stream.onCompleted();
    }

    @Override
    public void onError(Throwable broken) {
      abort();
    }

    private void abort() {
      var forgotten = sink;
      release();
      if (forgotten != null) forgotten.aborted();
    }

    private void release() {
      if (sink != null) incomingSnapshots.decrementAndGet();
      sink = null;
    }
  }
}

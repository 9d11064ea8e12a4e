package nokv.raftstore.net;

import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.RaftGrpc;
import nokv.raftstore.proto.SnapshotAccepted;
import nokv.raftstore.proto.SnapshotChunk;
import org.jspecify.annotations.Nullable;

/**
 * Sends snapshots, a few at a time; the others wait. Each transfer has its own connection, so that a slow receiver does
 * not delay other messages. A chunk is read only when the stream is ready for it, so memory use is limited to a few
 * flow-control windows. Thread-safe.
 */
final class SnapshotSender implements AutoCloseable {
  private static final int MAX_CONCURRENT_TRANSFERS = 2;

  private final GrpcTransport transport;
  private final Queue<Transfer> waiting = new ArrayDeque<>();
  private final Set<Transfer> running = new HashSet<>();
  private boolean closed;

  SnapshotSender(GrpcTransport transport) {
    this.transport = transport;
  }

  CompletionStage<Void> send(String store, String address, Network.Chunks chunks) {
    var transfer = new Transfer(store, address, chunks);
    synchronized (this) {
      if (closed) transfer.failure = new UnavailableException("the network is closed");
      else waiting.add(transfer);
    }
    if (transfer.failure != null) transfer.pump();
    else startNext();
    return transfer.done;
  }

  private void startNext() {
    while (true) {
      Transfer transfer;
      synchronized (this) {
        if (closed || running.size() >= MAX_CONCURRENT_TRANSFERS) return;
        transfer = waiting.poll();
        if (transfer == null) return;
        running.add(transfer);
      }
      transfer.start();
    }
  }

  private void transferFinished(Transfer transfer) {
    synchronized (this) {
      running.remove(transfer);
    }
    startNext();
  }

  @Override
  public void close() {
    var all = new HashSet<Transfer>();
    synchronized (this) {
      closed = true;
      all.addAll(running);
      all.addAll(waiting);
      waiting.clear();
    }
    for (var transfer : all)
      transfer.fail(
          new UnavailableException("the network was closed during the transfer of a snapshot to " + transfer.store));
  }

  /**
   * The transfer of one snapshot. Chunks are read and closed only by {@link #work}, in at most one task at a time.
   * That runs on a platform thread, because it would occupy a carrier that the store loop needs.
   */
  private final class Transfer implements ClientResponseObserver<SnapshotChunk, SnapshotAccepted> {
    final String store;
    final String address;
    final Network.Chunks chunks;
    final CompletableFuture<Void> done = new CompletableFuture<>();
    final AtomicInteger pendingRuns = new AtomicInteger();
    volatile @Nullable ManagedChannel channel;
    volatile @Nullable ClientCallStreamObserver<SnapshotChunk> stream;
    volatile @Nullable RuntimeException failure;
    volatile boolean accepted;
    boolean allSent;
    boolean finished;

    Transfer(String store, String address, Network.Chunks chunks) {
      this.store = store;
      this.address = address;
      this.chunks = chunks;
    }

    void start() {
      try {
        var opened = transport.bulkConnectionTo(address);
        channel = opened;
        RaftGrpc.newStub(opened).withCallCredentials(transport.credentials).snapshot(this);
      } catch (RuntimeException e) {
        fail(e);
      }
    }

    @Override
    public void beforeStart(ClientCallStreamObserver<SnapshotChunk> started) {
      stream = started;
      started.setOnReadyHandler(this::pump);
    }

    @Override
    public void onNext(SnapshotAccepted answer) {
      accepted = true;
    }

    @Override
    public void onError(Throwable cause) {
      Status status = Status.fromThrowable(cause);
      fail(new UnavailableException("the transfer of a snapshot to " + store + " failed: "
          + Objects.requireNonNullElse(status.getDescription(), status.getCode().name()), cause));
    }

    @Override
    public void onCompleted() {
      if (accepted) pump();
      else fail(new UnavailableException(store + " ended a snapshot without accepting it"));
    }

    void fail(RuntimeException cause) {
      if (failure == null) failure = cause;
      pump();
    }

    void pump() {
      if (pendingRuns.getAndIncrement() == 0) transport.environment.syncs().execute(this::work);
    }

    private void work() {
      // The counter shows whether pump() was called during a step; in that case run another one.
      int seen = 1;
      do {
        try {
          if (!finished) step();
        } catch (RuntimeException e) {
          failure = e;
          finish();
        }
        seen = pendingRuns.addAndGet(-seen);
      } while (seen != 0);
    }

    private void step() {
      var to = stream;
      while (failure == null && !accepted && !allSent && to != null && to.isReady()) {
        var chunk = chunks.next();
        if (chunk != null) {
          to.onNext(chunk);
          transport.metrics.bytes().inc(chunk.getSerializedSize());
        } else {
          allSent = true;
          to.onCompleted();
        }
      }
      if (failure != null || accepted) finish();
    }

    private void finish() {
      finished = true;
      var opened = channel;
      if (opened != null) opened.shutdownNow();
      chunks.close();
      var cause = failure;
      transferFinished(this);
      if (cause != null) {
        done.completeExceptionally(cause);
      } else {
        transport.metrics.snapshots().inc();
        done.complete(null);
      }
    }
  }
}

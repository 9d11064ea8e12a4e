package nokv.raftstore.net;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;
import nokv.api.ClosedException;
import nokv.api.OutcomeUnknownException;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.spi.Environment;
import nokv.spi.Timer;

/** The network of a store's own clients: their requests to that store are calls of its endpoint. */
public final class LocalNetwork implements Network {
  private final Network others;
  private final long storeId;
  private final StoreEndpoint endpoint;
  private final Timer timer;
  private final long maxRequestBytes;
  private volatile boolean closed;

  /**
   * @param others reaches the other stores; closing this network leaves it open
   * @param environment its caches must be open
   */
  public LocalNetwork(Network others, long storeId, StoreEndpoint endpoint, Environment environment) {
    this.others = others;
    this.storeId = storeId;
    this.endpoint = endpoint;
    timer = environment.timer();
    maxRequestBytes = Math.min(GrpcTransport.REQUEST_BYTES, ReceiveMemory.of(environment.memory()).limitBytes());
  }

  @Override
  public CompletionStage<Response> call(long to, Request request, Duration timeout) {
    return to == storeId ? callHere(request, timeout) : others.call(to, request, timeout);
  }

  /** A request that is too large for this store takes the connection, which refuses it as it does for any client. */
  @Override
  public CompletionStage<Response> callAlone(long to, Request request, Duration timeout) {
    if (to != storeId || request.getSerializedSize() > maxRequestBytes) return others.callAlone(to, request, timeout);
    ReceiveMemory.requireHeap(request.getSerializedSize());
    return callHere(request, timeout);
  }

  private CompletionStage<Response> callHere(Request request, Duration timeout) {
    if (closed) return CompletableFuture.failedFuture(new ClosedException("the network is closed"));
    try {
      CompletableFuture<Response> response = endpoint.handle(request).toCompletableFuture();
      if (response.isDone()) return response;
      CompletableFuture<Response> answer = response.copy();
      Timer.Cancellable limit = timer.schedule(timeout,
          () -> answer.completeExceptionally(new OutcomeUnknownException("no answer from this store in time")));
      var _ = response.whenComplete((done, failure) -> limit.cancel());
      return answer;
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(new OutcomeUnknownException("the request failed on this store: " + e, e));
    }
  }

  @Override
  public void send(long to, RaftMessage message) {
    others.send(to, message);
  }

  @Override
  public void onUnreachable(LongConsumer listener) {
    others.onUnreachable(listener);
  }

  @Override
  public CompletionStage<Void> sendSnapshot(long to, Chunks chunks) {
    return others.sendSnapshot(to, chunks);
  }

  @Override
  public void runOnNetwork(Runnable work) {
    others.runOnNetwork(work);
  }

  @Override
  public void close() {
    closed = true;
  }
}

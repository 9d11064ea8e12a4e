package nokv.raftstore.store;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.OutcomeUnknownException;
import nokv.raftstore.net.Network;
import nokv.raftstore.net.StoreEndpoint;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionException;
import nokv.spi.txn.Stages;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Network endpoint of a store: passes raft messages and snapshots to the store loop, administrative requests to
 * {@link AdminHandler}, and all other requests to the command handler. Thread-safe.
 */
record RequestDispatcher(long storeId, StoreLoop loop, Network network, StoreGreeter greeter, MessageReceiver messages,
    SnapshotReceiver snapshots, RequestHandler admin, RequestHandler commands) implements StoreEndpoint {
  private static final Logger LOG = LoggerFactory.getLogger(RequestDispatcher.class);

  /** Clients wait no longer than their own deadline. */
  private static final Duration FORWARD_TIMEOUT = Duration.ofSeconds(10);

  @Override
  public void handleRaftMessage(RaftMessage message) {
    if (!loop.isClosed()) messages.receive(message);
  }

  @Override
  public CompletionStage<Long> pendingEntryBytes() {
    return messages.pendingEntryBytes();
  }

  @Override
  public SnapshotSink receiveSnapshot() {
    return snapshots.receive();
  }

  @Override
  public CompletionStage<Response> handle(Request request) {
    if (loop.isClosed()) {
      return CompletableFuture.completedFuture(failure(RegionErrors.busy("store " + storeId + " is stopping")));
    }
    if (request.hasPreload()) return messages.preload(request.getPreload());
    if (request.hasStoreGreeting()) return greeter.answer(request.getStoreGreeting().getIdentity());
    Context context = request.getContext();
    if (context.hasPeer() && context.getPeer().getStoreId() != storeId && !context.getForwarded())
      return forward(request);
    CompletionStage<Response> response;
    try {
      response = (AdminHandler.isAdmin(request) ? admin : commands).handle(request);
    } catch (RegionException e) {
      response = CompletableFuture.failedFuture(e);
    }
    return response.exceptionally(error -> {
      Throwable cause = Stages.cause(error);
      if (cause instanceof RegionException e) return failure(e);
      // A store that stops closes the files that a request may still be reading.
      if (!loop.isClosed()) LOG.error("request {} failed", request.getCommandCase(), cause);
      return failure(RegionErrors.busy("the request failed on the store: " + cause));
    });
  }

  /** Passes a request on to the store it is meant for, which its client does not reach. */
  private CompletionStage<Response> forward(Request request) {
    Context context = request.getContext();
    long to = context.getPeer().getStoreId();
    Request passed = request.toBuilder().setContext(context.toBuilder().setForwarded(true)).build();
    var answer = context.getShared()
        ? network.call(to, passed, FORWARD_TIMEOUT)
        : network.callAlone(to, passed, FORWARD_TIMEOUT);
    return answer.exceptionally(error -> Stages.cause(error) instanceof OutcomeUnknownException
        ? failure(RegionErrors.undetermined(context.getRegionId()))
        : Response.newBuilder().setRegionError(RegionError.newBuilder().setMessage(
            "store " + storeId + " cannot pass the request on: " + Stages.cause(error).getMessage())).build());
  }

  private static Response failure(RegionException error) {
    return Response.newBuilder().setRegionError(error.error()).build();
  }

  @Override
  public long storeId() {
    return storeId;
  }
}

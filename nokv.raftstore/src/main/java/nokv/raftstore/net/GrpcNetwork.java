package nokv.raftstore.net;

import com.codahale.metrics.Gauge;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import nokv.api.ClosedException;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Network} over gRPC, with one connection to each store in use (see {@link StoreConnection}) and a separate
 * one for each snapshot.
 */
public final class GrpcNetwork implements Network {
  private final GrpcTransport transport;
  private final long ownStoreId;
  private final LongFunction<@Nullable String> addresses;
  private final Map<Long, StoreConnection> connections = new ConcurrentHashMap<>();
  private final SnapshotSender snapshotSender;
  private volatile LongConsumer unreachable = store -> {};
  private volatile boolean closed;
  private final Timer.Cancellable stopListener;

  /**
   * @param ownStoreId id of this process's store; 0 = it is a client
   * @param addresses returns the current {@code host:port} of a store, or null if there is no such store
   */
  public GrpcNetwork(GrpcTransport transport, long ownStoreId, LongFunction<@Nullable String> addresses) {
    this.transport = transport;
    this.ownStoreId = ownStoreId;
    this.addresses = addresses;
    this.snapshotSender = new SnapshotSender(transport);
    transport.storeMetrics.family("transport.store_reachable", "store", this::reachability);
    stopListener = transport.environment.failStop().listen(_ -> disconnect());
  }

  /** Fails all calls. A store that has stopped also falls silent, so that others take over its regions. */
  private void disconnect() {
    closed = true;
    for (var connection : connections.values()) connection.loop().execute(connection::close);
  }

  /** Returns a gauge for each store in use. A store that was removed from the cluster has no address and no gauge. */
  private Map<Long, Gauge<Boolean>> reachability() {
    var gauges = new TreeMap<Long, Gauge<Boolean>>();
    connections.forEach((store, connection) -> {
      if (addresses.apply(store) != null) gauges.put(store, connection::isReachable);
    });
    return gauges;
  }

  @Override
  public void onUnreachable(LongConsumer listener) {
    unreachable = listener;
  }

  @Override
  public CompletionStage<Response> call(long storeId, Request request, Duration timeout) {
    if (closed || addresses.apply(storeId) == null) return CompletableFuture.failedFuture(unknown(storeId));
    return connectionTo(storeId).call(request, timeout);
  }

  @Override
  public CompletionStage<Response> callAlone(long storeId, Request request, Duration timeout) {
    if (closed || addresses.apply(storeId) == null) return CompletableFuture.failedFuture(unknown(storeId));
    return connectionTo(storeId).callAlone(request, timeout);
  }

  @Override
  public void send(long storeId, RaftMessage message) {
    if (closed) return;
    if (addresses.apply(storeId) != null) connectionTo(storeId).send(message);
    else unreachable.accept(storeId);
  }

  @Override
  public CompletionStage<Void> sendSnapshot(long storeId, Chunks chunks) {
    var address = addresses.apply(storeId);
    if (!closed && address != null) return snapshotSender.send("store " + storeId + " at " + address, address, chunks);
    chunks.close();
    return CompletableFuture.failedFuture(unknown(storeId));
  }

  @Override
  public void suspect(long storeId) {
    if (!closed && connections.get(storeId) instanceof StoreConnection connection) {
      connection.loop().execute(connection::suspect);
    }
  }

  @Override
  public void runOnNetwork(Runnable work) {
    transport.executeOnLoop(work);
  }

  private NoKVException unknown(long storeId) {
    return closed
        ? new ClosedException("the network is closed")
        : new UnavailableException("store " + storeId + " is not known to this process; see nokv-launcher store list");
  }

  private StoreConnection connectionTo(long storeId) {
    var connection = connections.computeIfAbsent(
        storeId, id -> new StoreConnection(transport, ownStoreId, id, addresses, lost -> unreachable.accept(lost)));
    // close() may not have seen it. After the transport, too, was closed, it refuses all calls.
    if (closed && !connection.loop().isShuttingDown()) connection.loop().execute(connection::close);
    return connection;
  }

  @Override
  public void close() {
    closed = true;
    stopListener.cancel();
    for (var connection : connections.values()) {
      var ended = connection.loop().submit(connection::close);
      if (!connection.loop().inEventLoop()) ended.awaitUninterruptibly();
    }
    snapshotSender.close();
  }
}

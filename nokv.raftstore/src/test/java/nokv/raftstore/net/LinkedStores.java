package nokv.raftstore.net;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import nokv.runtime.access.Security;
import nokv.spi.Environment;
import nokv.testkit.FaultyProxy;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/**
 * Base class of tests with a store, and a client and a peer that reach it over real sockets, through a proxy that can
 * interrupt them. The store has the number 1, the peer 2.
 *
 * @param <S> the store
 */
abstract class LinkedStores<S extends StoreEndpoint> {
  final S store;
  final Environment.Owned environment = Environment.system(2, 1 << 20, new MetricRegistry());
  /** The stores that the peer has reported as unreachable. */
  final BlockingQueue<Long> unreachable = new LinkedBlockingQueue<>();
  GrpcTransport transport;
  GrpcServer server;
  FaultyProxy wire;
  GrpcNetwork client;
  GrpcNetwork peer;

  LinkedStores(S store) {
    this.store = store;
  }

  /** Returns the environment of all three. */
  Environment environment() {
    return environment.environment();
  }

  GrpcServer serve() {
    return new GrpcServer(transport, "127.0.0.1:0", store);
  }

  @BeforeEach
  final void connect() throws Exception {
    transport = new GrpcTransport(environment(), Security.NONE, 2);
    server = serve();
    wire = new FaultyProxy(server.port());
    client = new GrpcNetwork(transport, 0, Map.of(1L, wire.address())::get);
    peer = new GrpcNetwork(transport, 2, Map.of(1L, wire.address())::get);
    peer.onUnreachable(unreachable::add);
  }

  @AfterEach
  final void disconnect() throws Exception {
    client.close();
    peer.close();
    server.close();
    wire.close();
    transport.close();
    environment.close();
    assertEquals(0L, transport.stats().get("streams"), "streams left open");
  }

  static <T> T get(CompletionStage<T> stage) throws Exception {
    return stage.toCompletableFuture().get(60, TimeUnit.SECONDS);
  }

  static Throwable failure(CompletionStage<?> stage) {
    return assertThrows(ExecutionException.class, () -> get(stage)).getCause();
  }
}

package nokv.simulation.world;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A gRPC channel over the {@link SimulatedNetwork}, without flow control: for streams of one request at a time. */
public final class SimulatedChannel extends ManagedChannel {
  /** For every call with a deadline. The deadline itself runs on the real clock. */
  private static final Duration DEADLINE = Duration.ofMillis(250);

  /** What a server registers with the network. */
  public record Service(ServerServiceDefinition methods, Executor loop) {}

  private final SimulatedProcess process = SimulatedProcess.current();
  private final SimulatedNetwork network = process.world.network;
  private final Executor loop = process.pool(Fiber.Kind.EVENT_LOOP, 1);
  private final String address;
  private final int host;
  private boolean closed;

  private SimulatedChannel(String address) {
    this.address = address;
    host = SimulatedNetwork.hostOf(address);
  }

  /** Takes the place of the product's method that opens a channel. */
  public static ManagedChannel open(String address) {
    return new SimulatedChannel(address);
  }

  @Override
  public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
    return new Call<>(method, options.getDeadline() != null);
  }

  @Override
  public ConnectivityState getState(boolean connects) {
    return ConnectivityState.READY;
  }

  private final class Call<Q, A> extends ClientCall<Q, A> {
    private final MethodDescriptor<Q, A> method;
    private final boolean hasDeadline;
    private Listener<A> client;
    private SimulatedNetwork.@Nullable Listener server;
    private ServerCall.Listener<Q> handler;
    private final SimulatedNetwork.Stream requests = network.new Stream(process.host, host);
    private final SimulatedNetwork.Stream responses = network.new Stream(host, process.host);
    private boolean ended;

    Call(MethodDescriptor<Q, A> method, boolean hasDeadline) {
      this.method = method;
      this.hasDeadline = hasDeadline;
    }

    @Override
    public void start(Listener<A> listener, Metadata headers) {
      client = listener;
      if (hasDeadline) process.schedule(DEADLINE, () -> loop.execute(() -> end(Status.DEADLINE_EXCEEDED)));
    }

    @Override
    public void sendMessage(Q request) {
      toServer(listener -> listener.onMessage(request));
    }

    @Override
    public void halfClose() {
      toServer(ServerCall.Listener::onHalfClose);
    }

    @Override
    public void cancel(@Nullable String message, @Nullable Throwable cause) {
      loop.execute(() -> end(Status.CANCELLED));
    }

    @Override
    public void request(int messages) {}

    private void end(Status status) {
      if (ended) return;
      ended = true;
      client.onClose(status, new Metadata());
    }

    private void toServer(Consumer<ServerCall.Listener<Q>> event) {
      requests.send(() -> {
        SimulatedNetwork.Listener found = network.listener(address);
        if (found == null || (server != null && !server.equals(found))) {
          toClient(() -> end(Status.UNAVAILABLE));
          return;
        }
        server = found;
        var service = (Service) found.service();
        service.loop.execute(() -> event.accept(handler(service)));
      });
    }

    @SuppressWarnings("unchecked") // both ends use one descriptor
    private ServerCall.Listener<Q> handler(Service service) {
      if (handler == null) {
        var calls = service.methods.getMethod(method.getFullMethodName()).getServerCallHandler();
        handler = ((ServerCallHandler<Q, A>) calls).startCall(new ServerEnd(), new Metadata());
      }
      return handler;
    }

    private void toClient(Runnable event) {
      responses.send(() -> loop.execute(() -> {
        if (!ended) event.run();
      }));
    }

    private final class ServerEnd extends ServerCall<Q, A> {
      @Override
      public void sendMessage(A response) {
        toClient(() -> client.onMessage(response));
      }

      @Override
      public void close(Status status, Metadata trailers) {
        toClient(() -> end(status));
      }

      @Override
      public void request(int messages) {}

      @Override
      public void sendHeaders(Metadata headers) {}

      @Override
      public boolean isCancelled() {
        return false;
      }

      @Override
      public MethodDescriptor<Q, A> getMethodDescriptor() {
        return method;
      }
    }
  }

  @Override
  public String authority() {
    return address;
  }

  @Override
  public ManagedChannel shutdown() {
    closed = true;
    return this;
  }

  @Override
  public ManagedChannel shutdownNow() {
    return shutdown();
  }

  @Override
  public boolean isShutdown() {
    return closed;
  }

  @Override
  public boolean isTerminated() {
    return closed;
  }

  @Override
  public boolean awaitTermination(long timeout, TimeUnit unit) {
    return closed;
  }
}

package nokv.net.grpc;

import io.grpc.ChannelCredentials;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.Status;
import io.grpc.StatusOr;
import io.grpc.netty.NettyChannelBuilder;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Looks up the host of a channel. The resolver of gRPC takes only hosts that {@link URI} takes, and so none with an
 * underscore, as Compose and Swarm name them.
 */
public final class HostResolver extends NameResolver {
  /** As in gRPC. */
  private static final int DEFAULT_PORT = 443;

  private final String address;
  private final Executor io;
  private final AtomicBoolean resolving = new AtomicBoolean();
  private volatile @Nullable Listener2 listener;

  private HostResolver(String address, Executor io) {
    this.address = address;
    this.io = io;
  }

  /**
   * Returns the builder of a direct channel to {@code host:port}, whatever {@code https.proxyHost} says.
   *
   * @param io runs the lookups; on a virtual thread, a silent name server would hold the carrier for seconds
   */
  @SuppressWarnings("deprecation") // The other way is a registry for the whole JVM.
  public static NettyChannelBuilder channel(String address, ChannelCredentials credentials, Executor io) {
    return NettyChannelBuilder.forTarget("host:///peer", credentials).nameResolverFactory(new Factory() {
      @Override
      public NameResolver newNameResolver(URI target, Args args) {
        return new HostResolver(address, io);
      }

      @Override
      public String getDefaultScheme() {
        return "host";
      }
    });
  }

  @Override
  public String getServiceAuthority() {
    return address;
  }

  @Override
  public void start(Listener2 started) {
    listener = started;
    refresh();
  }

  @Override
  public void refresh() {
    if (!resolving.compareAndSet(false, true)) return;
    try {
      io.execute(this::resolve);
    } catch (RejectedExecutionException e) {
      resolving.set(false); // the process is closing
    }
  }

  private void resolve() {
    var result = ResolutionResult.newBuilder();
    int colon = address.lastIndexOf(':');
    try {
      int port = colon < 0 ? DEFAULT_PORT : Integer.parseInt(address.substring(colon + 1));
      result.setAddressesOrError(StatusOr.fromValue(
          Arrays.stream(InetAddress.getAllByName(colon < 0 ? address : address.substring(0, colon)))
              .map(host -> new EquivalentAddressGroup(new InetSocketAddress(host, port))).toList()));
    } catch (UnknownHostException | IllegalArgumentException e) {
      // Without the cause: gRPC logs the status, with its stack trace.
      result.setAddressesOrError(StatusOr.fromStatus(Status.UNAVAILABLE.withDescription("cannot resolve " + address)));
    }
    resolving.set(false);
    if (listener instanceof Listener2 waiting) waiting.onResult(result.build());
  }

  @Override
  public void shutdown() {
    listener = null;
  }
}

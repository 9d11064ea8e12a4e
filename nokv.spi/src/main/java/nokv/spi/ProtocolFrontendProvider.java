package nokv.spi;

import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import nokv.api.KvStore;
import org.jspecify.annotations.Nullable;

/** Starts a {@link ProtocolFrontend}. */
public interface ProtocolFrontendProvider extends Provider {
  /**
   * Starts the frontend.
   *
   * @param environment clock, threads and other resources
   * @param options the provider's validated options
   * @param config the node's configuration
   * @param store the store to serve; the node closes it
   * @param nodeStats returns the statistics of the whole node, for protocols that expose them
   * @return the running frontend
   * @throws nokv.api.ConfigException if the address cannot be bound; the message names the address and the reason
   */
  ProtocolFrontend open(Environment environment, Options options, NodeConfig config, KvStore store,
      Supplier<Map<String, Object>> nodeStats);

  /**
   * Starts a frontend that writes clients' data to files of its own, which must be encrypted if those of the node are.
   * A node calls this method; by default it calls the one without {@code files}. Preview.
   *
   * @param environment clock, threads and other resources
   * @param options the provider's validated options
   * @param config the node's configuration
   * @param store the store to serve; the node closes it
   * @param nodeStats returns the statistics of the whole node
   * @param files returns the node's file system; may block, because a gateway opens it at the first call
   * @return the running frontend
   */
  default ProtocolFrontend open(Environment environment, Options options, NodeConfig config, KvStore store,
      Supplier<Map<String, Object>> nodeStats, Supplier<Vfs> files) {
    return open(environment, options, config, store, nodeStats);
  }

  /**
   * Returns true if the stores of a cluster open this frontend even where they would not open {@code resp}. Each of
   * them is then also a gateway: it opens the frontend, and the services of a gateway, when the cluster answers.
   * Preview.
   *
   * @param options the provider's validated options
   * @return by default false
   */
  default boolean runsInStores(Options options) {
    return false;
  }

  /** By default, the port authenticates its clients if the options give it {@link #operatorPasswords}. */
  @Override
  default List<Port> ports(Options options) {
    boolean hasLogin = operatorPasswords(options, null, Clock.SYSTEM) != null;
    return Provider.super.ports(options).stream()
        .map(port -> new Port(port.option(), port.address(), hasLogin, port.remedy())).toList();
  }

  /**
   * Returns a test for the passwords of the users who may do everything through this frontend. An admin endpoint
   * without a password of its own requires one of them, so that it is no way around the frontend's login. It asks for
   * each request, also in processes that do not open the frontend. May block. Preview.
   *
   * @param options the provider's validated options
   * @param store may have further users; null = only those of the options count
   * @param clock the node's clock
   * @return null if clients may do everything without a login
   * @throws nokv.api.NoKVException if the users cannot be read
   */
  default @Nullable Predicate<byte[]> operatorPasswords(Options options, @Nullable KvStore store, Clock clock) {
    return null;
  }
}

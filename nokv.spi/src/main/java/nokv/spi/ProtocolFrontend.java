package nokv.spi;

import java.net.SocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.InvalidArgumentException;
import org.jspecify.annotations.Nullable;

/**
 * Server for one client protocol. It accesses the data through {@link nokv.api.KvStore}. Its event loop must never
 * block on the store.
 */
public interface ProtocolFrontend extends AutoCloseable {
  /**
   * Returns the listen address.
   *
   * @return the address with the actual port
   */
  SocketAddress address();

  /**
   * Completes when the frontend executes requests; it may accept connections before. The default is for frontends that
   * are ready as soon as they are open.
   */
  default CompletionStage<Void> ready() {
    return CompletableFuture.completedStage(null);
  }

  /**
   * Returns the frontend's statistics.
   *
   * @return a JSON tree whose only key is the frontend's name, see {@link Command}
   */
  Map<String, Object> stats();

  /**
   * Runs a command that only reads, with full access, for an operator of the node. Blocks until it has read.
   *
   * @param database number of the database, for protocols that have several
   * @param command the command's name and arguments
   * @return the reply as a JSON tree, see {@link Command}. Bytes are plain text where {@code Keys.parse} restores them
   *     from it, otherwise {@code hex:…}
   * @throws InvalidArgumentException if the command fails, or is not one that only reads
   */
  default @Nullable Object query(int database, List<byte[]> command) {
    throw new InvalidArgumentException("this frontend has no commands for operators");
  }

  /**
   * Returns operator commands that work on this running frontend. They replace those of its provider with the same
   * names, which need a stopped node.
   *
   * @return the commands; the node and environment of their context are those of the running node
   */
  default List<Command> operatorCommands() {
    return List.of();
  }

  /**
   * Stops accepting connections, answers the received requests and closes all connections. Does not close the store.
   */
  @Override
  void close();
}

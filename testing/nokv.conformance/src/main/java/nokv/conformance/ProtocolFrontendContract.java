package nokv.conformance;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.util.Map;
import java.util.Set;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.ProtocolFrontend;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Contract of {@link ProtocolFrontend}, as far as it does not depend on the protocol. The frontend serves an embedded
 * store in memory, so {@code nokv.engine.lsm}, {@code nokv.vlog} and {@code nokv.vfs} must be on the class path. It
 * listens on a free port of the loopback address: the contract sets all its options of type {@code ADDRESS}.
 */
public abstract class ProtocolFrontendContract extends ProviderContract<ProtocolFrontendProvider> {
  private static final int TIMEOUT_MILLIS = 10_000;

  private KvStore store;
  private ProtocolFrontend frontend;
  private boolean closed;

  @BeforeEach
  final void openFrontend() {
    store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
    frontend = open(0);
    Stages.await(frontend.ready());
  }

  @AfterEach
  final void closeAll() {
    closeFrontend();
    store.close();
  }

  private void closeFrontend() {
    if (!closed) frontend.close();
    closed = true;
  }

  private ProtocolFrontend open(int port) {
    NodeConfig config = withOptions(NodeConfig.embedded("unused"));
    for (Option option : provider().options()) {
      if (option.type() == Option.Type.ADDRESS)
        config = config.with(provider().block(), option.name(), "127.0.0.1:" + port);
    }
    return provider().open(environment(), config.options(provider()), config, store, Map::of);
  }

  private InetSocketAddress address() {
    return assertInstanceOf(InetSocketAddress.class, frontend.address());
  }

  private Socket connect() throws IOException {
    var socket = new Socket();
    socket.connect(address(), TIMEOUT_MILLIS);
    socket.setSoTimeout(TIMEOUT_MILLIS);
    return socket;
  }

  @Test
  void clientsCanConnectToItsAddress() throws IOException {
    assertNotEquals(0, address().getPort(), "address() has the actual port");
    connect().close();
  }

  @Test
  void anAddressInUseIsAConfigErrorThatNamesIt() {
    int port = address().getPort();
    var e = assertThrows(ConfigException.class, () -> open(port).close());
    assertTrue(e.toString().contains(":" + port), () -> "the message does not name the address: " + e.getMessage());
  }

  @Test
  void itsNameIsTheOnlyKeyOfItsStatistics() {
    assertEquals(Set.of(provider().name()), frontend.stats().keySet());
  }

  @Test
  void closeEndsConnectionsAndLeavesTheStoreOpen() throws IOException {
    try (Socket idle = connect()) {
      closeFrontend();
      assertEquals(-1, read(idle), "the connection is still open");
    }
    assertThrows(IOException.class, () -> connect().close(), "it still accepts connections");
    store.put(new byte[] {1}, new byte[] {2});
    assertArrayEquals(new byte[] {2}, store.get(new byte[] {1}));
  }

  /** Returns -1 at the end of the connection, orderly or not. */
  private static int read(Socket socket) throws IOException {
    try {
      return socket.getInputStream().read();
    } catch (SocketException e) {
      return -1;
    }
  }
}

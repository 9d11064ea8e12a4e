package nokv.protocol.resp;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The clock stands still, so no link is closed for being silent. */
@Tag("extended")
final class GatewayStopTest {
  private static final List<Path> SOCKET_TABLES = Stream.of("/proc/self/net/tcp", "/proc/self/net/tcp6").map(Path::of)
      .filter(Files::exists).toList();

  @Test
  void bothLinksWithAGatewayEndWhenItStops() throws IOException {
    assumeTrue(!SOCKET_TABLES.isEmpty(), "needs Linux");
    try (var time = new ManualTime(); var staying = time.serveGateway()) {
      for (int round = 0; round < 100; round++) {
        int port;
        try (var stopping = time.serveGateway()) {
          stopping.frontend().ready().toCompletableFuture().join();
          port = port(stopping);
          Await.until("both links are open", () -> hasConnection(port) && hasConnection(port(staying)));
        }
        Await.until("the link to the gateway is closed", () -> !hasConnection(port));
        Await.until("the link from the gateway is closed", () -> !hasConnection(port(staying)));
      }
    }
  }

  private static int port(TestServer server) {
    return ((InetSocketAddress) server.frontend().address()).getPort();
  }

  /** Returns true if a socket with this local port is in the state ESTABLISHED (01) or CLOSE_WAIT (08). */
  private static boolean hasConnection(int port) throws IOException {
    var row = Pattern.compile(":%04X \\w+:\\w+ 0[18] ".formatted(port));
    for (Path table : SOCKET_TABLES) if (row.matcher(Files.readString(table)).find()) return true;
    return false;
  }
}

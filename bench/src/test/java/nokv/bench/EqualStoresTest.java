package nokv.bench;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

/** Goal: a benchmark goes on whichever store it has killed. Method: a port that refuses, and one that answers. */
final class EqualStoresTest {
  @Test
  void thePrimaryIsFoundWhileTheFirstStoreIsDown() throws Exception {
    InetAddress loopback = InetAddress.getLoopbackAddress();
    try (var thread = Executors.newSingleThreadExecutor();
        var down = new Socket();
        var up = new ServerSocket(0, 1, loopback)) {
      down.bind(new InetSocketAddress(loopback, 0));
      var _ = thread.submit(() -> {
        try (Socket client = up.accept()) {
          client.getOutputStream().write("*2\r\n$9\r\n127.0.0.1\r\n$4\r\n6382\r\n".getBytes(US_ASCII));
          return client.getInputStream().readAllBytes();
        }
      });
      assertEquals(6382, EqualStores.primaryPort(List.of(down.getLocalPort(), up.getLocalPort())));
    }
  }
}

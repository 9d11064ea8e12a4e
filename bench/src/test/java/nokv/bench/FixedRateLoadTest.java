package nokv.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Goal: no stall or failure is left out of the figures. Method: a server that is silent until the load has ended. */
@Timeout(60)
final class FixedRateLoadTest {
  private int received;

  private Map<String, Double> measure(String reply) throws Exception {
    try (var thread = Executors.newSingleThreadExecutor();
        var listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      var server = thread.submit(() -> {
        try (var socket = listener.accept()) {
          var lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
          received = (int) lines.lines().takeWhile(line -> !line.equals("PING")).filter("SET"::equals).count();
          socket.getOutputStream().write(reply.repeat(received + 1).getBytes(StandardCharsets.UTF_8));
        }
        return null;
      });
      var load = new FixedRateLoad(1000, List.of(new FixedRateLoad.Requests("set", () -> new Object[] {"SET"})));
      Map<String, Double> metrics = load.during(listener.getLocalPort(), FixedRateLoad.waiting(0.2));
      server.get();
      assertTrue(received >= 200, received + " requests");
      return metrics;
    }
  }

  @Test
  void aStallCountsForEveryRequestThatWasDueInIt() throws Exception {
    Map<String, Double> metrics = measure("+OK\r\n");
    assertTrue(metrics.get("set.p50Micros") >= 95_000, metrics.toString());
    assertTrue(metrics.get(FixedRateLoad.LONGEST) >= 200_000, metrics.toString());
    assertEquals(0, metrics.get(FixedRateLoad.ERRORS));
  }

  @Test
  void errorRepliesAndMissingRepliesAreErrors() throws Exception {
    for (String reply : List.of("-CLUSTERDOWN\r\n", "")) {
      double errors = measure(reply).get(FixedRateLoad.ERRORS);
      assertEquals(received, errors, reply);
    }
  }
}

package nokv.launcher.it;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: no admin requests end a server. Method: requests at once that together need several times its heap. */
@Tag("extended")
final class AdminMemoryIT {
  private static final int CLIENTS = 12;

  @TempDir
  Path directory;
  private String address = "";

  private int status(String page, String body) throws IOException {
    var connection = (HttpURLConnection) URI.create("http://" + address + page).toURL().openConnection();
    if (!body.isEmpty()) {
      connection.setRequestProperty("Content-Type", "application/json");
      connection.setDoOutput(true);
      connection.getOutputStream().write(body.replace('\'', '"').getBytes(UTF_8));
    }
    int status = connection.getResponseCode();
    try (var answer = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
      answer.readAllBytes();
    }
    return status;
  }

  /** Sends a request from many clients. Some succeed, the others are refused, and probes are answered meanwhile. */
  private void sendAtOnce(String page, String body) throws Exception {
    var answers = new ArrayList<Future<Integer>>();
    try (var clients = Executors.newCachedThreadPool()) {
      for (int i = 0; i < CLIENTS; i++) answers.add(clients.submit(() -> status(page, body)));
      assertEquals(200, status("/livez", ""));
    }
    var statuses = new ArrayList<Integer>();
    for (Future<Integer> answer : answers) statuses.add(answer.get());
    // Writes of the same keys may conflict.
    assertTrue(statuses.contains(200) && List.of(200, 409, 503).containsAll(statuses), page + ": " + statuses);
  }

  private static String puts(int count, String value) {
    return IntStream.range(0, count).mapToObj(i -> "{'put': 'k" + i + "', 'value': '" + value + "'}")
        .collect(Collectors.joining(",", "{'operations': [", "]}"));
  }

  @Test
  void largeRequestsAndResponsesAtOnceLeaveTheServerRunning() throws Exception {
    try (var server = ServerProcess.start(ServerProcess.DISTRIBUTION, Map.of("NOKV_OPTS", "-Xmx96m"), directory);
        var redis = new RawClient(new InetSocketAddress(server.port("resp")))) {
      address = "127.0.0.1:" + server.port("admin");
      assertEquals(413, status("/data", "{'operations': [" + "[[[{}]]],".repeat(900_000) + "0]}"));
      sendAtOnce("/data", puts(35_000, "v"));
      sendAtOnce("/data", puts(3, "hex:" + "00".repeat(500_000)));
      sendAtOnce("/data?limit=10000", "");
      redis.call("SETRANGE large 1000000 x");
      sendAtOnce("/query/resp", "{'commands': [" + "['GET', 'large'],".repeat(999) + "['PING']]}");
      assertEquals(200, status("/health", ""));
    }
  }
}

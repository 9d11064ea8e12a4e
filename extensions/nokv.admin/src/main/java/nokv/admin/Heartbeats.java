package nokv.admin;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import nokv.admin.client.AdminClient;
import nokv.service.AdminResponse;

/**
 * Lets a client tell a slow request from a silent connection. If the request has {@link AdminClient#HEARTBEAT} and its
 * response is late, the endpoint begins one with status 200 and sends an empty line in each interval. The real status
 * and the body follow, see {@code docs/reference/http.md}. Thread-safe.
 */
final class Heartbeats {
  private static final long MIN_MILLIS = 50;

  private final HttpExchange exchange;
  private final CountDownLatch answered = new CountDownLatch(1);
  private boolean sent;

  Heartbeats(HttpExchange exchange) {
    this.exchange = exchange;
  }

  /** Begins to send, if the client has asked for it. No other thread may use the exchange until {@link #stop}. */
  void start(Executor threads) {
    String millis = exchange.getRequestHeaders().getFirst(AdminClient.HEARTBEAT);
    if (millis == null || !millis.matches("\\d{1,9}") || exchange.getRequestMethod().equals("HEAD")) return;
    threads.execute(() -> {
      try {
        while (!answered.await(Math.max(MIN_MILLIS, Long.parseLong(millis)), TimeUnit.MILLISECONDS)) send();
      } catch (IOException | InterruptedException e) {
        // The client has disconnected, or the endpoint is closing.
      }
    });
  }

  private synchronized void send() throws IOException {
    if (answered.getCount() == 0) return;
    if (!sent) {
      sent = true;
      exchange.getResponseHeaders().set("Content-Type", AdminClient.LATE_RESPONSE);
      exchange.sendResponseHeaders(HttpURLConnection.HTTP_OK, 0);
    }
    exchange.getResponseBody().write('\n');
    exchange.getResponseBody().flush();
  }

  /** Sends no further heartbeat. If one was sent, sends the response behind it, and returns true. */
  synchronized boolean stop(AdminResponse response) throws IOException {
    cancel();
    if (!sent) return false;
    OutputStream out = exchange.getResponseBody();
    out.write((response.status() + " " + response.contentType() + "\n").getBytes(StandardCharsets.UTF_8));
    AdminEndpoint.writeBody(exchange, response);
    return true;
  }

  /** Sends no further heartbeat. */
  void cancel() {
    answered.countDown();
  }
}

package nokv.admin.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import nokv.admin.TestNode;
import nokv.api.ChangeBatch;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.UnavailableException;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute;
import nokv.service.Service;
import nokv.testkit.FaultyProxy;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Goal: a client gives up a silent connection, but not a slow request. Method: a proxy, and quick heartbeats. */
@Timeout(60)
@Tag("extended")
final class SilentConnectionTest {
  private static final int HEARTBEAT_MILLIS = 200;
  private static final int SLOW_MILLIS = 7 * HEARTBEAT_MILLIS;
  private static final byte[] KEY = {1};

  private final TestNode node = TestNode.with(new Service() {
    @Override
    public List<AdminRoute> routes() {
      return List.of(new AdminRoute("POST", "/slow", AdminRoute.Access.OPERATOR,
          request -> new CompletableFuture<AdminResponse>()
              .completeOnTimeout(AdminResponse.text(409, "\nlate\n"), SLOW_MILLIS, TimeUnit.MILLISECONDS).join()));
    }

    @Override
    public void close() {}
  });
  private FaultyProxy link;
  private AdminClient client;

  @BeforeEach
  void connect() throws IOException {
    link = new FaultyProxy(Integer.parseInt(node.address().replaceFirst(".*:", "")));
    client = new AdminClient(AdminLink.plain(link.address()), "", "", (int) Duration.ofMinutes(5).toMillis(),
        HEARTBEAT_MILLIS);
    client.stats();
  }

  @AfterEach
  void close() throws IOException {
    link.close();
    node.close();
  }

  @Test
  void aSlowRequestGetsItsOwnStatusAndBody() throws IOException {
    AdminResponse response = client.post("/slow", "{}");
    assertEquals("409 \nlate\n", response.status() + " " + new String(response.body(), StandardCharsets.UTF_8));
  }

  @Test
  void theRequestOfAStandbyFailsAndTheNextOneHasANewConnection() throws IOException {
    link.silence();
    assertThrows(SocketTimeoutException.class, () -> client.post("/checkpoint/delete", "{}"));
    assertEquals(400, client.post("/checkpoint/delete", "{}").status());
  }

  @Test
  void aNodeThatGoesAwayIsNotReportedAsAWrongAddress() throws IOException {
    link.close();
    String message = assertThrows(UnavailableException.class, client::stats).getMessage();
    assertTrue(message.startsWith("the node on " + client.address() + " no longer responds"), message);
  }

  @Test
  void aFeedContinuesWithoutAFailure() {
    try (Feed feed = new AdminStore(client).feed("f", ColumnFamily.DEFAULT, KeyRange.ALL)) {
      node.host.store().put(KEY, KEY);
      link.silence();
      ChangeBatch batch = feed.next();
      while (batch.changes().isEmpty()) batch = feed.next();
      assertArrayEquals(KEY, batch.changes().getFirst().key());
      link.silence();
      feed.acknowledge(batch);
    }
  }
}

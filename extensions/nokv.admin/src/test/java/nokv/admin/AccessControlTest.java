package nokv.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.Headers;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute.Access;
import org.junit.jupiter.api.Test;

final class AccessControlTest {
  private static final String JSON = "application/json";

  private final AtomicLong nanos = new AtomicLong();
  private final AccessControl open = new AccessControl("nokv.example", "", "", (access, changes) -> List.of(),
      nanos::get);
  private final AccessControl closed = new AccessControl("0.0.0.0", "secret", "secret", (access, changes) -> List.of(),
      nanos::get);
  private final InetAddress here = address("127.0.0.1");
  private final InetAddress elsewhere = address("10.0.0.7");

  private static InetAddress address(String text) {
    try {
      return InetAddress.getByName(text);
    } catch (UnknownHostException e) {
      throw new AssertionError(e);
    }
  }

  private static Headers headers(String... namesAndValues) {
    var headers = new Headers();
    headers.set("Host", "127.0.0.1:9100");
    for (int i = 0; i < namesAndValues.length; i += 2) headers.set(namesAndValues[i], namesAndValues[i + 1]);
    return headers;
  }

  /** Returns the status of a refusal, or 200. */
  private static int status(AccessControl control, InetAddress from, String method, Access access, String... headers) {
    AdminResponse refusal = control.refusal(from, method, "/x", headers(headers), access);
    return refusal == null ? 200 : refusal.status();
  }

  @Test
  void withoutAPasswordOthersUseOnlyThePublicRoutes() {
    assertEquals(200, status(open, elsewhere, "GET", Access.PUBLIC));
    assertEquals(200, status(open, elsewhere, "POST", Access.PUBLIC));
    assertEquals(200, status(open, here, "GET", Access.OPERATOR));
    assertEquals(200, status(open, here, "POST", Access.OPERATOR, "Content-Type", "application/json; charset=utf-8"));
    var refusal = open.refusal(elsewhere, "GET", "/data", headers(), Access.OPERATOR);
    assertEquals(403, refusal.status());
    assertTrue(new String(refusal.body(), StandardCharsets.UTF_8).contains("metrics.password"));
  }

  @Test
  void dataBehindARedisPasswordNeedItHereToo() {
    var redis = new AccessControl("127.0.0.1", "", "redis", (access, changes) -> List.of(), nanos::get);
    assertEquals(200, status(redis, elsewhere, "GET", Access.PUBLIC));
    assertEquals(401, status(redis, here, "GET", Access.OPERATOR));
    assertEquals(200, status(redis, here, "GET", Access.OPERATOR, "Authorization", "Bearer redis"));
    assertEquals(403, status(redis, elsewhere, "GET", Access.OPERATOR, "Authorization", "Bearer redis"));
  }

  @Test
  void aNameThatAnotherSitePointsHereIsRefused() {
    for (String host : new String[] {"evil.example", "evil.example:9100", "127.0.0.1.evil.example", "localhost.evil",
        ""}) {
      assertEquals(403, status(open, here, "GET", Access.OPERATOR, "Host", host), host);
      assertEquals(200, status(open, here, "GET", Access.PUBLIC, "Host", host), host);
    }
    for (String host : new String[] {"localhost", "LOCALHOST:9100", "[::1]:9100", "192.168.1.5:80",
        "nokv.example:9100"}) {
      assertEquals(200, status(open, here, "GET", Access.OPERATOR, "Host", host), host);
    }
  }

  @Test
  void aPasswordAdmitsEveryHostName() {
    String host = "nokv-0.nokv:9100";
    assertEquals(200,
        status(closed, elsewhere, "GET", Access.OPERATOR, "Host", host, "Authorization", "Bearer secret"));
    assertEquals(401, status(closed, elsewhere, "GET", Access.OPERATOR, "Host", host));
  }

  @Test
  void aPageOfAnotherSiteChangesNothing() {
    assertEquals(415, status(open, here, "POST", Access.OPERATOR));
    assertEquals(415, status(open, here, "POST", Access.OPERATOR, "Content-Type", "text/plain"));
    for (String origin : new String[] {"http://evil.example", "null", "http://127.0.0.1:8080"}) {
      assertEquals(403, status(open, here, "POST", Access.OPERATOR, "Content-Type", JSON, "Origin", origin), origin);
      assertEquals(403, status(open, here, "POST", Access.PUBLIC, "Origin", origin), origin);
    }
    assertEquals(200,
        status(open, here, "POST", Access.OPERATOR, "Content-Type", JSON, "Origin", "http://127.0.0.1:9100"));
  }

  @Test
  void thePasswordProtectsEverythingButHealth() {
    assertEquals(401, status(closed, here, "GET", Access.PUBLIC));
    assertEquals(401, status(closed, here, "GET", Access.OPERATOR));
    assertEquals(null, closed.refusal(elsewhere, "GET", "/health", headers(), Access.PUBLIC));
    assertEquals(200, status(closed, elsewhere, "GET", Access.OPERATOR, "Authorization", "Bearer secret"));
    assertEquals(200, status(closed, elsewhere, "GET", Access.OPERATOR, "Authorization", basic("me:secret")));
    for (String wrong : new String[] {"Bearer secre", "Bearer", basic("secret:"), "Basic %", "Digest secret"}) {
      assertEquals(401, status(closed, elsewhere, "GET", Access.PUBLIC, "Authorization", wrong), wrong);
    }
  }

  @Test
  void aPasswordBeyondAsciiArrivesInEveryForm() {
    var control = new AccessControl("", "Grüße", "", (access, changes) -> List.of(), nanos::get);
    String asCurlSendsIt = new String("Grüße".getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    for (String header : List.of("Bearer Grüße", "Bearer " + asCurlSendsIt, basic(":Grüße"))) {
      assertEquals(200, status(control, here, "GET", Access.PUBLIC, "Authorization", header));
    }
    assertEquals(401, status(control, here, "GET", Access.PUBLIC, "Authorization", "Bearer Gr??e"));
  }

  private static String basic(String userAndPassword) {
    return "Basic " + Base64.getEncoder().encodeToString(userAndPassword.getBytes(StandardCharsets.UTF_8));
  }

  /** A guesser learns nothing from a refused attempt, and gets one attempt a second. Others are not affected. */
  @Test
  void guessingIsSlowedDownForTheGuesserOnly() {
    for (int i = 0; i < 10; i++) {
      assertEquals(401, status(closed, elsewhere, "GET", Access.PUBLIC, "Authorization", "Bearer " + i));
    }
    assertEquals(429, status(closed, elsewhere, "GET", Access.PUBLIC, "Authorization", "Bearer secret"));
    assertEquals(200, status(closed, here, "GET", Access.PUBLIC, "Authorization", "Bearer secret"));
    nanos.addAndGet(1_000_000_000);
    assertEquals(401, status(closed, elsewhere, "GET", Access.PUBLIC, "Authorization", "Bearer x"));
    assertEquals(429, status(closed, elsewhere, "GET", Access.PUBLIC, "Authorization", "Bearer secret"));
    nanos.addAndGet(1_000_000_000);
    assertEquals(200, status(closed, elsewhere, "GET", Access.PUBLIC, "Authorization", "Bearer secret"));
  }
}

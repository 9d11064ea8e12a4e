package nokv.admin;

import com.codahale.metrics.MetricRegistry;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.admin.client.AdminClient;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.metrics.MetricsOptions;
import nokv.service.AdminRequest;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute.Access;
import nokv.service.AdminRoute;
import nokv.service.ServiceContext;
import nokv.spi.Clock;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP server for the routes of {@code docs/reference/http.md}. {@link AccessControl} says who may use them. The
 * endpoint listens before the node is open; {@code /health} then returns 503 and {@code starting}.
 */
final class AdminEndpoint implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger("nokv.admin");
  private static final int WRITE_BYTES = 16 << 10;
  private static final Pattern NOT_ASCII = Pattern.compile("\\P{ASCII}");
  private static final int MAX_BODY_BYTES = AdminClient.MAX_BODY_BYTES;
  /** Only operators may fill memory with a body. Other clients may send an empty JSON object. */
  private static final int MAX_PUBLIC_BODY_BYTES = 1 << 10;
  /**
   * Limits of the JDK's server, which it reads from system properties once. Each request has a thread of its own, so
   * that a client that sends half a request, or TLS, or reads slowly, delays no other; these limits end it. A response
   * may take as long as a checkpoint.
   */
  private static final Map<String, String> LIMITS = Map.of(
      "sun.net.httpserver.maxReqTime", "10",
      "sun.net.httpserver.maxRspTime", "600",
      "jdk.httpserver.maxConnections", "256",
      // Otherwise the last piece of a response could wait for a delayed ACK.
      "sun.net.httpserver.nodelay", "true");
  /** The page loads nothing from elsewhere, runs no inline script, and cannot be framed. */
  private static final Map<String, String> HEADERS = Map.of(
      "Cache-Control", "no-store",
      "Content-Security-Policy",
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
          + "form-action 'none'; frame-ancestors 'none'",
      "Cross-Origin-Resource-Policy", "same-origin",
      "Referrer-Policy", "no-referrer",
      "X-Content-Type-Options", "nosniff",
      "X-Frame-Options", "DENY");

  private final AdminListener listener;
  private final ExecutorService threads;
  private final AccessControl control;
  private final OperatorLogins logins;
  private final ServiceContext.Host host;
  private final NodeRoutes node;
  /** By method and path, such as {@code GET /stats}. */
  private final Map<String, AdminRoute> routes = new ConcurrentHashMap<>();
  /** Of the {@link #routes}, with the same keys. */
  private final Map<String, RouteNeeds> needs = new ConcurrentHashMap<>();
  /** The wait for a body counts towards the time limit of a request in {@link #LIMITS}. */
  private final RequestMemory bodies = new RequestMemory(Math.max(2L * MAX_BODY_BYTES, RequestMemory.HEAP_BYTES / 16),
      Duration.ofSeconds(5));
  private final RequestMemory memory = new RequestMemory(RequestMemory.HEAP_BYTES / 3, Duration.ofSeconds(10));
  private volatile Supplier<List<AdminRoute>> changing = List::of;

  private AdminEndpoint(AdminListener listener, ServiceContext.Host host, NodeRoutes node, AccessControl control,
      OperatorLogins logins) {
    this.listener = listener;
    this.host = host;
    this.node = node;
    MetricRegistry registry = host.node().environment().metrics();
    this.control = control;
    this.logins = logins;
    // Not virtual threads: they would share their carriers with the reads of the store.
    threads = Executors.newCachedThreadPool(Thread.ofPlatform().name("nokv-admin-", 0).daemon().factory());
    addRoute("GET", "/health", Access.PUBLIC, RouteNeeds.PROBE, node::health);
    addRoute("GET", "/livez", Access.PUBLIC, RouteNeeds.PROBE, node::liveness);
    addRoute("GET", "/readyz", Access.PUBLIC, RouteNeeds.PROBE, node::readiness);
    addRoute("GET", "/stats", Access.PUBLIC, node::stats);
    addRoute("GET", "/tso", Access.PUBLIC, RouteNeeds.parameters("batch").withHeap(1 << 20), node::timestamps);
    addRoute("POST", "/checkpoint", Access.OPERATOR, RouteNeeds.parameters("name"), node::checkpoint);
    addRoute("GET", "/metrics", Access.PUBLIC,
        request -> AdminResponse.of(200, PrometheusText.CONTENT_TYPE, PrometheusText.write(registry)));
    // The page asks only for what this process has.
    addRoute("GET", "/routes", Access.OPERATOR,
        request -> AdminResponse.json(200, Map.of("routes", List.copyOf(allRoutes().keySet()))));
    PageFiles.addTo(this);
  }

  /**
   * Starts listening on {@code metrics.listen_addr}.
   *
   * @throws ConfigException if that fails, with the reason
   */
  static AdminEndpoint open(ServiceContext.Host host, NodeRoutes node) {
    NodeConfig config = host.node().config();
    Clock clock = host.node().environment().clock();
    Options options = MetricsOptions.of(config);
    String address = options.text("listen_addr");
    int colon = address.lastIndexOf(':');
    LIMITS.forEach((name, value) -> {
      if (System.getProperty(name) == null) System.setProperty(name, value);
    });
    var listener = AdminListener.bind(config, host.node().environment());
    HttpServer server = listener.server();
    var logins = new OperatorLogins(config, host.node().plugins(), clock);
    var endpoint = new AdminEndpoint(listener, host, node,
        new AccessControl(address.substring(0, colon), MetricsOptions.password(config),
            MetricsOptions.operatorPassword(config), logins::required, clock::nanos),
        logins);
    server.createContext("/", endpoint::handle);
    server.setExecutor(endpoint.threads);
    // The server's thread is a daemon only if its creator is. It must not keep an application alive.
    CompletableFuture.runAsync(server::start, endpoint.threads).join();
    return endpoint;
  }

  /** Adds a route that takes no parameters and no fields. */
  void addRoute(String method, String path, Access access, Function<AdminRequest, AdminResponse> handler) {
    addRoute(method, path, access, RouteNeeds.NOTHING, handler);
  }

  /** Adds a route, or replaces the one of this method and path. */
  void addRoute(String method, String path, Access access, RouteNeeds needed,
      Function<AdminRequest, AdminResponse> handler) {
    needs.put(method + " " + path, needed);
    routes.put(method + " " + path, new AdminRoute(method, path, access, handler));
  }

  /** Returns the memory of requests, for a handler that learns its need while it runs. */
  RequestMemory memory() {
    return memory;
  }

  /** Sets the routes that may change with each request. Those with the path of a fixed route are left out. */
  void addRoutes(Supplier<List<AdminRoute>> current) {
    changing = current;
  }

  /** Returns all routes by method and path. */
  private SortedMap<String, AdminRoute> allRoutes() {
    var all = new TreeMap<>(routes);
    for (AdminRoute route : changing.get()) {
      boolean fixed = routes.containsKey("GET " + route.path()) || routes.containsKey("POST " + route.path());
      if (!fixed) all.putIfAbsent(route.method() + " " + route.path(), route);
    }
    return all;
  }

  /** Makes the users in a store count, too. Call it before adding the routes that use the store. */
  void readUsersFrom(KvStore store) {
    logins.readFrom(store);
  }

  /** Returns the listen address as {@code host:port}, with the actual port. */
  String address() {
    return formatAddress(listener.server().getAddress());
  }

  /** Returns the URL of the admin page. */
  String url() {
    return listener.scheme() + "://" + address();
  }

  /** Formats a socket address as {@code host:port}, IPv6 in brackets. */
  static String formatAddress(SocketAddress address) {
    if (!(address instanceof InetSocketAddress inet)) return address.toString();
    String host = inet.getAddress() == null ? inet.getHostString() : inet.getAddress().getHostAddress();
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + inet.getPort();
  }

  private void handle(HttpExchange exchange) {
    var heartbeats = new Heartbeats(exchange);
    try (exchange; RequestMemory.Reservation held = memory.reservation()) {
      HEADERS.forEach(exchange.getResponseHeaders()::set);
      exchange.getResponseHeaders().set(AdminClient.HEARTBEAT, "supported");
      AdminResponse response = respond(exchange, heartbeats, held);
      held.keep(response.body().length);
      if (heartbeats.stop(response)) return;
      boolean head = exchange.getRequestMethod().equals("HEAD");
      exchange.getResponseHeaders().set("Content-Type", response.contentType());
      if (response.status() == HttpURLConnection.HTTP_UNAUTHORIZED) {
        exchange.getResponseHeaders().set("WWW-Authenticate", "Basic realm=\"NoKV\", charset=\"UTF-8\"");
      }
      exchange.sendResponseHeaders(response.status(), head ? -1 : response.body().length);
      if (!head) writeBody(exchange, response);
    } catch (IOException e) {
      LOG.debug("a client of the admin endpoint disconnected", e);
    } finally {
      heartbeats.cancel();
    }
  }

  /** Writes in pieces, because the JDK keeps a buffer of twice the largest write for as long as the connection. */
  static void writeBody(HttpExchange exchange, AdminResponse response) throws IOException {
    byte[] body = response.body();
    for (int at = 0; at < body.length; at += WRITE_BYTES) {
      exchange.getResponseBody().write(body, at, Math.min(WRITE_BYTES, body.length - at));
    }
  }

  private AdminResponse respond(HttpExchange exchange, Heartbeats heartbeats, RequestMemory.Reservation held)
      throws IOException {
    try {
      return dispatch(exchange, heartbeats, held);
    } catch (InvalidArgumentException | ConfigException e) {
      return AdminResponse.text(400, e.getMessage() + "\n");
    } catch (NoKVException e) {
      return AdminResponse.text(503, e.getMessage() + "\n");
    } catch (RuntimeException e) {
      LOG.warn("{} failed", exchange.getRequestURI().getPath(), e);
      return AdminResponse.text(500, e.getMessage() + "\n");
    }
  }

  private AdminResponse dispatch(HttpExchange exchange, Heartbeats heartbeats, RequestMemory.Reservation held)
      throws IOException {
    String method = exchange.getRequestMethod().equals("HEAD") ? "GET" : exchange.getRequestMethod();
    String path = exchange.getRequestURI().getPath();
    if (!AccessControl.isProbe(path)) awaitStart();
    AdminRoute entry = routes.get(method + " " + path) instanceof AdminRoute fixed
        ? fixed
        : allRoutes().get(method + " " + path);
    InetAddress from = exchange.getRemoteAddress().getAddress();
    AdminResponse refusal = control.refusal(from, method, path, exchange.getRequestHeaders(),
        entry == null ? Access.PUBLIC : entry.access());
    if (refusal != null || entry == null) {
      discardBody(exchange);
      return refusal != null ? refusal : unknown(exchange, method, path);
    }
    RouteNeeds needed = needs.get(method + " " + path);
    AdminRequest request;
    try (RequestMemory.Reservation unparsed = bodies.reservation()) {
      int limit = entry.access() == Access.PUBLIC ? MAX_PUBLIC_BODY_BYTES : MAX_BODY_BYTES;
      byte[] body = readBody(exchange, limit, unparsed);
      if (body.length > limit) return AdminResponse.text(413, "the request has more than " + limit + " bytes\n");
      if (entry.access() == Access.DATA && !host.isReady()) return notReady();
      long parsedBytes = RequestMemory.parsedBytes(body);
      if (parsedBytes > memory.largestBytes()) return tooLargeForHeap(parsedBytes);
      request = new AdminRequest(method, path, query(exchange), body);
      heartbeats.start(threads);
      held.acquire(parsedBytes + (needed == null ? RouteNeeds.heapBytes(entry) : needed.heapBytes()));
    }
    if (needed != null) request.requireKnown(needed.parameters(), needed.fields());
    boolean hidesKeys = path.equals("/stats") && control.hidesKeys(from, exchange.getRequestHeaders());
    return hidesKeys ? node.statsWithoutKeys(request) : entry.handler().apply(request);
  }

  /** Returns the body, or more than {@code limit} bytes of it. */
  private static byte[] readBody(HttpExchange exchange, int limit, RequestMemory.Reservation reservation)
      throws IOException {
    String declared = exchange.getRequestHeaders().getFirst("Content-Length");
    boolean chunked = exchange.getRequestHeaders().containsKey("Transfer-Encoding");
    int length = chunked ? limit + 1 : Math.clamp(declared == null ? 0 : Long.parseLong(declared), 0, limit + 1);
    try {
      reservation.acquire(length);
      return exchange.getRequestBody().readNBytes(length);
    } finally {
      discardBody(exchange);
    }
  }

  /** The time limit for requests applies until the body is read. */
  private static void discardBody(HttpExchange exchange) throws IOException {
    exchange.getRequestBody().transferTo(OutputStream.nullOutputStream());
  }

  /** The JDK's server reads each byte as a character, so UTF-8 that is not percent-encoded would be another text. */
  private static @Nullable String query(HttpExchange exchange) {
    String raw = exchange.getRequestURI().getRawQuery();
    if (raw == null) return null;
    return NOT_ASCII.matcher(raw).replaceAll(each -> "%" + Integer.toHexString(each.group().charAt(0)));
  }

  private AdminResponse tooLargeForHeap(long bytes) {
    return AdminResponse.text(413, "send less at once, or give the node more heap (-Xmx): the request needs about "
        + Math.ceilDiv(bytes, 1 << 20) + " MiB of it, more than " + (memory.largestBytes() >> 20) + " MiB\n");
  }

  /** A single node answers its clients a moment before it is ready. Its health check waits for that moment to pass. */
  private void awaitStart() {
    if (!host.isReady() && host.node().config().topology().embedded()) host.health();
  }

  private static AdminResponse notReady() {
    return AdminResponse.text(503, "the node is starting or stopping; try again when /health answers ok\n");
  }

  private AdminResponse unknown(HttpExchange exchange, String method, String path) {
    Set<String> known = allRoutes().keySet();
    String allowed = Stream.of("GET", "POST").filter(other -> known.contains(other + " " + path))
        .collect(Collectors.joining(", "));
    if (allowed.isEmpty()) {
      // Many routes are added while the node opens.
      if (!host.isReady()) return notReady();
      return AdminResponse.text(404, "unknown path; available are " + String.join(", ", known) + "\n");
    }
    exchange.getResponseHeaders().set("Allow", allowed);
    return AdminResponse.text(405, path + " does not support " + method + ", only " + allowed + "\n");
  }

  @Override
  public void close() {
    listener.close();
    threads.shutdownNow();
  }
}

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
import nokv.service.AdminRoute;
import nokv.service.AdminRoute.Access;
import nokv.service.ServiceContext;
import nokv.spi.Clock;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP server for the routes of {@code docs/reference/http.md}. {@link AccessControl} says who may use them. The
 * endpoint listens before the node is open; {@code /health} then returns 503 and {@code starting}.
 */
final class AdminEndpoint implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger("nokv.admin");
  private static final int MAX_BODY_BYTES = AdminClient.MAX_BODY_BYTES;
  /**
   * Limits of the JDK's server, which it reads from system properties once. Each request has a thread of its own, so
   * that a client that sends half a request, or TLS, or reads slowly, delays no other; these limits end it. A response
   * may take as long as a checkpoint.
   */
  private static final Map<String, String> LIMITS = Map.of(
      "sun.net.httpserver.maxReqTime", "10",
      "sun.net.httpserver.maxRspTime", "600",
      "jdk.httpserver.maxConnections", "256");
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
    addRoute("GET", "/health", Access.PUBLIC, node::health);
    addRoute("GET", "/livez", Access.PUBLIC, node::liveness);
    addRoute("GET", "/readyz", Access.PUBLIC, node::readiness);
    addRoute("GET", "/stats", Access.PUBLIC, node::stats);
    addRoute("GET", "/tso", Access.PUBLIC, node::timestamps);
    addRoute("POST", "/checkpoint", Access.OPERATOR, node::checkpoint);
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

  /** Adds a route, or replaces the one of this method and path. */
  void addRoute(String method, String path, Access access, Function<AdminRequest, AdminResponse> handler) {
    routes.put(method + " " + path, new AdminRoute(method, path, access, handler));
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
    try (exchange) {
      HEADERS.forEach(exchange.getResponseHeaders()::set);
      exchange.getResponseHeaders().set(AdminClient.HEARTBEAT, "supported");
      AdminResponse response = respond(exchange, heartbeats);
      if (heartbeats.stop(response)) return;
      boolean head = exchange.getRequestMethod().equals("HEAD");
      exchange.getResponseHeaders().set("Content-Type", response.contentType());
      if (response.status() == HttpURLConnection.HTTP_UNAUTHORIZED) {
        exchange.getResponseHeaders().set("WWW-Authenticate", "Basic realm=\"NoKV\", charset=\"UTF-8\"");
      }
      exchange.sendResponseHeaders(response.status(), head ? -1 : response.body().length);
      if (!head) exchange.getResponseBody().write(response.body());
    } catch (IOException e) {
      LOG.debug("a client of the admin endpoint disconnected", e);
    } finally {
      heartbeats.cancel();
    }
  }

  private AdminResponse respond(HttpExchange exchange, Heartbeats heartbeats) throws IOException {
    try {
      return dispatch(exchange, heartbeats);
    } catch (InvalidArgumentException | ConfigException e) {
      return AdminResponse.text(400, e.getMessage() + "\n");
    } catch (NoKVException e) {
      return AdminResponse.text(503, e.getMessage() + "\n");
    } catch (RuntimeException e) {
      LOG.warn("{} failed", exchange.getRequestURI().getPath(), e);
      return AdminResponse.text(500, e.getMessage() + "\n");
    }
  }

  private AdminResponse dispatch(HttpExchange exchange, Heartbeats heartbeats) throws IOException {
    String method = exchange.getRequestMethod().equals("HEAD") ? "GET" : exchange.getRequestMethod();
    String path = exchange.getRequestURI().getPath();
    if (!AccessControl.isProbe(path)) awaitStart();
    AdminRoute entry = routes.get(method + " " + path) instanceof AdminRoute fixed
        ? fixed
        : allRoutes().get(method + " " + path);
    InetAddress from = exchange.getRemoteAddress().getAddress();
    AdminResponse refusal = control.refusal(from, method, path, exchange.getRequestHeaders(),
        entry == null ? Access.PUBLIC : entry.access());
    // Only operators may fill memory with a body.
    boolean reads = refusal == null && entry != null && entry.access() != Access.PUBLIC;
    byte[] body = exchange.getRequestBody().readNBytes(reads ? MAX_BODY_BYTES + 1 : 0);
    // the limit for requests applies until the body is read
    exchange.getRequestBody().transferTo(OutputStream.nullOutputStream());
    if (refusal != null) return refusal;
    if (entry == null) return unknown(exchange, method, path);
    if (body.length > MAX_BODY_BYTES) {
      return AdminResponse.text(413, "the request has more than " + MAX_BODY_BYTES + " bytes\n");
    }
    if (entry.access() == Access.DATA && !host.isReady()) return notReady();
    var request = new AdminRequest(method, path, exchange.getRequestURI().getRawQuery(), body);
    boolean hidesKeys = path.equals("/stats") && control.hidesKeys(from, exchange.getRequestHeaders());
    heartbeats.start(threads);
    return hidesKeys ? node.statsWithoutKeys(request) : entry.handler().apply(request);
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

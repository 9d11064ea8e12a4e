package nokv.admin.client;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.BiFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.admin.text.JsonFields;
import nokv.api.ConflictException;
import nokv.api.FeedEndedException;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.SnapshotTooOldException;
import nokv.api.TransactionTooLargeException;
import nokv.api.UnavailableException;
import nokv.metrics.MetricsOptions;
import nokv.service.AdminResponse;
import nokv.service.JsonTrees;
import nokv.spi.NodeConfig;
import org.jspecify.annotations.Nullable;

/*
 * How a silent connection is noticed
 *
 * A request may take minutes, so a time limit alone would either end slow requests or wait long on a connection whose
 * packets are dropped. The endpoint therefore sends heartbeats while it works. A request that can be repeated gives its
 * connection up after five missed heartbeats, and takes a new one. Other requests keep waiting: the link may come back,
 * and their outcome with it.
 */
/**
 * Client of the admin endpoint of a node that runs in another process. Thread-safe.
 *
 * <p>Preview.
 */
public final class AdminClient {
  /** The limit for the body of a request. */
  public static final int MAX_BODY_BYTES = 8 << 20;
  /** Header of a request: the milliseconds between heartbeats. */
  public static final String HEARTBEAT = "NoKV-Heartbeat";
  /** Content type of a response with heartbeats, then a line with its real status and content type, then its body. */
  public static final String LATE_RESPONSE = "application/x-nokv-late";
  private static final int HEARTBEAT_MILLIS = 2_000;
  private static final int MISSED_HEARTBEATS = 5;
  private static final Pattern LATE_HEAD = Pattern.compile("\n*+(\\d{3}) (.*)\n");
  private static final String ANSWER = "its answer";
  private static final int CONNECT_TIMEOUT_MILLIS = 10_000;
  /** Long enough for a checkpoint, which waits for a flush. */
  private static final int READ_TIMEOUT_MILLIS = 300_000;

  private final AdminLink link;
  private final String address;
  private final String password;
  private final String reason;
  private final int readTimeoutMillis;
  private final int heartbeatMillis;
  private volatile boolean hasResponded;

  /** How long a request waits for the next byte of its response. */
  private enum ReadTimeout {
    /** Gives up a silent connection soon, because the request can be repeated. */
    REPEATABLE,
    /** Up to the read timeout. */
    ONCE
  }

  /** Creates a client of the node that listens on {@code metrics.listen_addr}. */
  public AdminClient(NodeConfig config) {
    this(config, "");
  }

  /**
   * Creates a client of the node that listens on {@code metrics.listen_addr}.
   *
   * @param reason begins the message if no node responds: why one is needed, such as {@code "D is in use, but "}
   */
  public AdminClient(NodeConfig config, String reason) {
    this(AdminLink.of(config), password(config), reason, READ_TIMEOUT_MILLIS, HEARTBEAT_MILLIS);
  }

  AdminClient(AdminLink link, String password, String reason, int readTimeoutMillis, int heartbeatMillis) {
    this.link = link;
    this.address = link.address();
    this.password = password;
    this.reason = reason;
    this.readTimeoutMillis = readTimeoutMillis;
    this.heartbeatMillis = heartbeatMillis;
  }

  /**
   * Returns a client of another node than that of the options.
   *
   * @param password empty = none
   */
  public static AdminClient of(String address, String password, Duration readTimeout) {
    return of(AdminLink.plain(address), password, readTimeout);
  }

  /**
   * Returns a client of the endpoint at the end of a link.
   *
   * @param password empty = none
   */
  public static AdminClient of(AdminLink link, String password, Duration readTimeout) {
    return new AdminClient(link, password, "", Math.toIntExact(readTimeout.toMillis()), HEARTBEAT_MILLIS);
  }

  /**
   * Returns the password that a node's configuration has for its endpoint; empty = none. Without another one, it is
   * that of the first Redis user who appears to have every permission. The node decides whether that is so.
   */
  public static String password(NodeConfig config) {
    String password = MetricsOptions.operatorPassword(config);
    if (!password.isEmpty()
        || !(config.blocks().getOrDefault("resp", Map.of()).get("users") instanceof List<?> users)) {
      return password;
    }
    for (Object user : users) {
      List<String> rules = List.of(user.toString().trim().split(" +"));
      boolean initiallyAll = rules.getFirst().equals("default");
      boolean all = initiallyAll || (rules.contains("+@all") || rules.contains("allcommands"))
          && (rules.contains("~*") || rules.contains("allkeys"));
      int lastGrant = Math.max(rules.lastIndexOf("+@all"), rules.lastIndexOf("allcommands"));
      if (!all || rules.contains("off") || rules.stream().skip(lastGrant + 1L).anyMatch(rule -> rule.startsWith("-"))) {
        continue;
      }
      for (String rule : rules) if (rule.startsWith(">")) return rule.substring(1);
    }
    return "";
  }

  /** Returns the address of the endpoint as {@code host:port}. */
  public String address() {
    return address;
  }

  /** Returns false if no process listens on the address. */
  public boolean isListening() {
    int colon = address.lastIndexOf(':');
    try (var socket = new Socket()) {
      socket.connect(new InetSocketAddress(address.substring(0, colon), Integer.parseInt(address.substring(colon + 1))),
          CONNECT_TIMEOUT_MILLIS);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns the data directory of the node; empty if it has none, like a gateway; null if the request fails. */
  public @Nullable String directory() {
    try {
      return request("GET", "/node", null).optionalText("directory");
    } catch (NoKVException e) {
      // the request that follows fails too, or needs no password
      return null;
    }
  }

  public Map<String, Object> stats() {
    return tree("GET", "/stats", null, ReadTimeout.REPEATABLE);
  }

  /** Makes the node create a checkpoint, and returns its directory. */
  public String checkpoint(String name) {
    return request("POST", "/checkpoint?name=" + name, null).text("directory");
  }

  /**
   * Makes the node run an operator command, however long it takes.
   *
   * @return its result, or null if the node does not have the command
   */
  public @Nullable Map<String, Object> runCommand(String name, Map<String, Object> arguments) {
    JsonFields command = describeCommand(name);
    if (command == null) return null;
    String path = command.text("path");
    if (!Boolean.parseBoolean(command.text("read_only"))) {
      return tree("POST", path, JsonTrees.write(arguments), ReadTimeout.ONCE);
    }
    var query = new StringJoiner("&", "?", "");
    arguments.forEach((option, value) -> query.add(option + "=" + AdminReader.encode(value.toString())));
    return tree("GET", path + query, null, ReadTimeout.ONCE);
  }

  private @Nullable JsonFields describeCommand(String name) {
    String path = "/commands/" + name.replace(' ', '/');
    return request("GET", "/commands", null).objects("commands").stream()
        .filter(each -> each.text("path").equals(path)).findFirst().orElse(null);
  }

  /** Makes the node delete a checkpoint that it created. */
  public void deleteCheckpoint(String name) {
    request("POST", "/checkpoint/delete?name=" + name, null);
  }

  /** Reports the time of a complete backup, for the node's metric. If that fails, the backup only seems older. */
  public void reportBackup(long millis) {
    try {
      find("POST", "/backup/taken?millis=" + millis, null);
    } catch (NoKVException e) {
      // The node has stopped, or needs a password.
    }
  }

  /**
   * Sends a request and returns the JSON object of the response. A failure has the type that it had on the node.
   *
   * @param page path and query
   * @param body JSON; null = none
   */
  JsonFields request(String method, String page, @Nullable String body) {
    return required(page, find(method, page, body));
  }

  /** Like {@link #request}, for a POST that may take effect twice. */
  JsonFields postRepeatably(String page, @Nullable String body) {
    return required(page, send("POST", page, body, ReadTimeout.REPEATABLE, JsonFields::parse));
  }

  /** Like {@link #request}, for a response that is passed on as it is. */
  private Map<String, Object> tree(String method, String page, @Nullable String body, ReadTimeout timeout) {
    return required(page, send(method, page, body, timeout, JsonTrees::readObject));
  }

  private <T> T required(String page, @Nullable T answer) {
    if (answer == null) throw new UnavailableException("the running node (" + address + ") does not know " + page);
    return answer;
  }

  /** Like {@link #request}, but returns null if the node does not have what was asked for. */
  @Nullable
  JsonFields find(String method, String page, @Nullable String body) {
    return send(method, page, body, method.equals("GET") ? ReadTimeout.REPEATABLE : ReadTimeout.ONCE,
        JsonFields::parse);
  }

  /** @param parser gets a name for the response, and its text */
  private <T> @Nullable T send(String method, String page, @Nullable String body, ReadTimeout timeout,
      BiFunction<String, String, T> parser) {
    boolean sent = false;
    try {
      AdminResponse answer = null;
      for (int silences = 0; answer == null; silences++) {
        try {
          HttpURLConnection connection = connect(method, page, body != null, timeout);
          sent = body != null;
          answer = exchange(connection, body);
        } catch (SocketTimeoutException e) {
          boolean hasTime = (silences + 1L) * MISSED_HEARTBEATS * heartbeatMillis < readTimeoutMillis;
          if (timeout != ReadTimeout.REPEATABLE || !hasTime) throw e;
        }
      }
      String text = new String(answer.body(), StandardCharsets.UTF_8);
      if (answer.status() < HttpURLConnection.HTTP_BAD_REQUEST) {
        T result = parse(text, parser);
        hasResponded = true;
        return result;
      }
      if (answer.status() == HttpURLConnection.HTTP_NOT_FOUND && !text.startsWith("unknown path")) return null;
      throw failure(answer.status(), page, text.strip());
    } catch (IOException | IllegalArgumentException e) {
      if (sent) {
        throw new OutcomeUnknownException("the connection to the running node (" + address
            + ") failed during the write, which may have taken effect, or may still; repeat it only if that is "
            + "harmless", e);
      }
      if (hasResponded) {
        throw new UnavailableException("the node on " + address + " no longer responds (" + e.getMessage()
            + "); see its log, and start it again if it has stopped");
      }
      throw new UnavailableException(reason + "no node responds on " + address + " (" + e.getMessage()
          + "); give the address of a running node with -Dmetrics.listen_addr=HOST:PORT, or the directory of a stopped "
          + "one with --workdir DIR");
    }
  }

  private static <T> T parse(String text, BiFunction<String, String, T> parser) throws IOException {
    try {
      return parser.apply(ANSWER, text);
    } catch (InvalidArgumentException e) {
      throw new IOException(e.getMessage(), e); // another program listens there, or the answer was cut
    }
  }

  /** Sends JSON, and returns the response as it is. Fails soon on a silent connection: the caller repeats. */
  public AdminResponse post(String page, String body) throws IOException {
    return exchange(connect("POST", page, true, ReadTimeout.REPEATABLE), body);
  }

  private HttpURLConnection connect(String method, String page, boolean hasBody, ReadTimeout timeout)
      throws IOException {
    HttpURLConnection connection = link.open(page);
    connection.setRequestMethod(method);
    connection.setConnectTimeout(CONNECT_TIMEOUT_MILLIS);
    connection.setReadTimeout(timeout == ReadTimeout.REPEATABLE
        ? Math.min(MISSED_HEARTBEATS * heartbeatMillis, readTimeoutMillis)
        : readTimeoutMillis);
    connection.setRequestProperty(HEARTBEAT, String.valueOf(heartbeatMillis));
    if (!password.isEmpty()) { // Basic, because a header does not keep every character
      connection.setRequestProperty("Authorization",
          "Basic " + Base64.getEncoder().encodeToString(("nokv:" + password).getBytes(StandardCharsets.UTF_8)));
    }
    if (method.equals("POST")) connection.setRequestProperty("Content-Type", "application/json");
    connection.setDoOutput(hasBody);
    connection.connect();
    return connection;
  }

  private AdminResponse exchange(HttpURLConnection connection, @Nullable String body) throws IOException {
    if (body != null) connection.getOutputStream().write(body.getBytes(StandardCharsets.UTF_8));
    int status = connection.getResponseCode();
    boolean good = status < HttpURLConnection.HTTP_BAD_REQUEST;
    try (InputStream answer = good ? connection.getInputStream() : connection.getErrorStream()) {
      byte[] bytes = answer == null ? new byte[0] : answer.readAllBytes();
      String type = String.valueOf(connection.getContentType());
      return type.equals(LATE_RESPONSE) ? afterHeartbeats(bytes) : new AdminResponse(status, type, bytes);
    }
  }

  private static AdminResponse afterHeartbeats(byte[] bytes) throws IOException {
    Matcher head = LATE_HEAD.matcher(new String(bytes, StandardCharsets.ISO_8859_1));
    if (!head.lookingAt()) throw new IOException("the response has ended after its heartbeats");
    return new AdminResponse(Integer.parseInt(head.group(1)), head.group(2),
        Arrays.copyOfRange(bytes, head.end(), bytes.length));
  }

  private NoKVException failure(int status, String page, String text) {
    return switch (status) {
      case 400 -> new InvalidArgumentException(text);
      case 409 -> new ConflictException(text);
      case 410 -> text.startsWith("{") ? feedEnded(JsonFields.parse(ANSWER, text)) : new SnapshotTooOldException(text);
      case 413 -> new TransactionTooLargeException(text + ", the limit for writes to a running node; stop it first");
      default -> new UnavailableException("the running node (" + address + ") rejected " + page + ": " + text);
    };
  }

  private static NoKVException feedEnded(JsonFields failure) {
    return new FeedEndedException(failure.text("ended"), failure.number("oldest"));
  }
}

package nokv.admin;

import com.sun.net.httpserver.Headers;
import java.net.InetAddress;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import nokv.api.NoKVException;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute.Access;
import org.jspecify.annotations.Nullable;

/*
 * Who may do what
 *
 * With metrics.password, all but the probes need it. Without it, routes for operators answer only requests from
 * this machine, and need an operator's password if a frontend requires a login (`OperatorLogins`). That is not enough,
 * because a web page from anywhere can make a browser on this machine send requests:
 *
 * - A name that the page's owner points at 127.0.0.1 (DNS rebinding) would let the page read the answers. Its requests
 *   carry that name in Host, so unless the configuration has a password, which the page lacks, operators must use an
 *   IP address, localhost, or the configured name.
 * - Any page can send a request whose answer it cannot read, but which changes something. It carries the page's Origin;
 *   and a browser asks first before it sends JSON to another origin, which this endpoint never allows.
 */
/** Decides whether a request to the admin endpoint is allowed. Thread-safe. */
final class AccessControl {
  private static final Pattern LOCAL_HOST = Pattern.compile("localhost|\\d{1,3}(\\.\\d{1,3}){3}|\\[[0-9a-f:.%]+]");

  private final String configuredHost;
  private final @Nullable Predicate<byte[]> password;
  private final @Nullable Predicate<byte[]> operatorPassword;
  private final BiFunction<Access, Boolean, List<Predicate<byte[]>>> logins;
  private final PasswordCheck check;

  /**
   * @param configuredHost host in {@code metrics.listen_addr}
   * @param password password for all routes but /health, /livez and /readyz; empty = none
   * @param operatorPassword a password for the routes of operators that needs no store; empty = none
   * @param logins see {@link OperatorLogins#required}
   * @param nanos monotonic clock
   */
  AccessControl(String configuredHost, String password, String operatorPassword,
      BiFunction<Access, Boolean, List<Predicate<byte[]>>> logins, LongSupplier nanos) {
    this.configuredHost = configuredHost.toLowerCase(Locale.ROOT);
    this.password = password.isEmpty() ? null : PasswordCheck.equalTo(password);
    this.operatorPassword = operatorPassword.isEmpty() ? null : PasswordCheck.equalTo(operatorPassword);
    this.logins = logins;
    this.check = new PasswordCheck(nanos);
  }

  /**
   * Returns the response to a request that is not allowed, or null if it is.
   *
   * @param from address of the client
   */
  @Nullable
  AdminResponse refusal(InetAddress from, String method, String path, Headers headers, Access access) {
    if (isProbe(path)) return null;
    boolean changes = method.equals("POST");
    String host = Objects.requireNonNullElse(headers.getFirst("Host"), "");
    if (changes && isForeign(headers.getFirst("Origin"), host)) {
      return AdminResponse.text(403, "requests from pages of other sites are refused\n");
    }
    if (access != Access.PUBLIC) {
      if (password == null && operatorPassword == null && !isKnownHost(host)) {
        return AdminResponse.text(403, "the host \"" + host + "\" is refused, because any site can point a name here; "
            + "use an IP address, localhost or the host of metrics.listen_addr, or set metrics.password\n");
      }
      String type = Objects.requireNonNullElse(headers.getFirst("Content-Type"), "");
      if (changes && !type.split(";", 2)[0].strip().equalsIgnoreCase("application/json")) {
        return AdminResponse.text(415, path + " requires Content-Type: application/json\n");
      }
    }
    if (password != null) return check.refusal(from, headers.getFirst("Authorization"), password);
    if (access == Access.PUBLIC) return null;
    if (!from.isLoopbackAddress()) {
      return AdminResponse.text(403,
          path + " answers requests from this machine only; set the option metrics.password to use it from others\n");
    }
    return loginRefusal(from, headers, access, changes);
  }

  /** Returns true if an allowed request for a public route must not get the names of keys. */
  boolean hidesKeys(InetAddress from, Headers headers) {
    return password == null && loginRefusal(from, headers, Access.OPERATOR, false) != null;
  }

  private @Nullable AdminResponse loginRefusal(InetAddress from, Headers headers, Access access, boolean changes) {
    String authorization = headers.getFirst("Authorization");
    if (operatorPassword != null && (authorization == null || PasswordCheck.accepts(authorization, operatorPassword))) {
      return check.refusal(from, authorization, operatorPassword);
    }
    List<Predicate<byte[]>> tests;
    try {
      tests = logins.apply(access, changes);
    } catch (NoKVException e) {
      // A guess must count in any case.
      if (operatorPassword != null) return check.refusal(from, authorization, operatorPassword);
      return AdminResponse.text(503, e.getMessage() + "\n");
    }
    if (tests.isEmpty() && operatorPassword == null) return null;
    return check.refusal(from, authorization, given -> tests.stream().anyMatch(test -> test.test(given)));
  }

  private static boolean isForeign(@Nullable String origin, String host) {
    return origin != null && !origin.equalsIgnoreCase("http://" + host) && !origin.equalsIgnoreCase("https://" + host);
  }

  private boolean isKnownHost(String hostAndPort) {
    String host = hostAndPort.replaceFirst(":\\d+$", "").toLowerCase(Locale.ROOT);
    return LOCAL_HOST.matcher(host).matches() || !host.isEmpty() && host.equals(configuredHost);
  }

  static boolean isProbe(String path) {
    return path.equals("/health") || path.equals("/livez") || path.equals("/readyz");
  }
}

package nokv.protocol.resp.replication.replica;

import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.api.InvalidArgumentException;

/**
 * Where a Redis listens, and how to log in.
 *
 * @param user empty = the default user
 * @param password empty = no login
 * @param tls true to encrypt the connection
 */
public record PrimaryAddress(String host, int port, String user, String password, boolean tls) {
  private static final int DEFAULT_PORT = 6379;
  private static final int MAX_PORT = 65_535;
  /** {@link java.net.URI} takes no host with an underscore, as Compose and Swarm name them. */
  private static final Pattern URL = Pattern.compile("rediss?://(?:(?<login>[^/?#]*)@)?"
      + "(?<host>\\[[\\w:.%-]++]|[\\w.-]++)(?::(?<port>\\d{0,5}+))?(?<path>/[^?#]*+)?(?:[?#].*+)?");

  /** Parses {@code redis://[user:password@]host[:port]} or {@code rediss://…} for TLS. */
  public static PrimaryAddress parse(String text) {
    Matcher url = match(text);
    String login = Objects.requireNonNullElse(url.group("login"), "");
    int colon = login.indexOf(':');
    String port = Objects.requireNonNullElse(url.group("port"), "");
    int number = port.isEmpty() ? DEFAULT_PORT : Integer.parseInt(port);
    if (number > MAX_PORT) throw invalid();
    return new PrimaryAddress(url.group("host").replaceAll("[\\[\\]]", ""), number,
        colon < 0 ? "" : decode(login.substring(0, colon)), decode(login.substring(colon + 1)),
        text.startsWith("rediss:"));
  }

  private static Matcher match(String text) {
    Matcher url = URL.matcher(text);
    if (!url.matches()) throw invalid();
    return url;
  }

  /** The text may have a password, so the message does not repeat it. */
  private static InvalidArgumentException invalid() {
    return new InvalidArgumentException(
        "--from is not an address such as redis://host:6379 or redis://user:password@host:6379/0; write special "
            + "characters of the password as in a URL, such as %40 for @. For a file, use --rdb");
  }

  /** Returns the database that an address selects, or -1. */
  public static int database(String text) {
    String path = match(text).group("path");
    if (path == null || path.length() <= 1) return -1;
    if (!path.substring(1).matches("\\d{1,9}")) throw invalid();
    return Integer.parseInt(path.substring(1));
  }

  private static String decode(String text) {
    try {
      return URLDecoder.decode(text.replace("+", "%2B"), StandardCharsets.UTF_8);
    } catch (IllegalArgumentException e) {
      throw invalid();
    }
  }

  /** Returns host and port, without the login. */
  @Override
  public String toString() {
    return host + ":" + port;
  }
}

package nokv.admin;

import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import nokv.service.AdminResponse;
import org.jspecify.annotations.Nullable;

/**
 * Checks the password of a request. After ten wrong ones, an address may try one a second; further attempts are refused
 * unchecked, so that a guess does not learn whether it is right. Other addresses are not affected. Thread-safe.
 */
final class PasswordCheck {
  private static final String WHICH = "metrics.password or, if the node has none, the password of a Redis user who may "
      + "run every command on every key. If only certificates or a token protect the data, set metrics.password. "
      + "Send it as HTTP Basic with any user name, or as Authorization: Bearer; "
      + "give it to commands of the launcher in the variable NOKV_METRICS_PASSWORD\n";
  private static final int FREE_ATTEMPTS = 10;
  private static final long NANOS_PER_ATTEMPT = 1_000_000_000;
  private static final int MAX_ADDRESSES = 4096;
  /** An IPv6 client has a whole network of this length. */
  private static final int IPV6_NETWORK_BYTES = 8;

  private final LongSupplier nanos;
  /** By address: the time at which all its wrong attempts are forgotten. The oldest entry is dropped first. */
  private final Map<ByteBuffer, Long> forgottenAt = new LinkedHashMap<>();

  PasswordCheck(LongSupplier nanos) {
    this.nanos = nanos;
  }

  /**
   * Returns a test whose time does not depend on the position of the first difference, nor on the length. It also
   * accepts the password without the blanks around it: HTTP drops those of a bearer token.
   */
  static Predicate<byte[]> equalTo(String password) {
    byte[] expected = hash(password.getBytes(StandardCharsets.UTF_8));
    byte[] trimmed = hash(password.trim().getBytes(StandardCharsets.UTF_8));
    return given -> MessageDigest.isEqual(expected, hash(given)) || MessageDigest.isEqual(trimmed, hash(given));
  }

  /** Returns true if the header has a right password. Counts no attempt. */
  static boolean accepts(String authorization, Predicate<byte[]> right) {
    return passwords(authorization).stream().anyMatch(right);
  }

  /**
   * Returns the response to a request without a right password, or null.
   *
   * @param authorization the header, or null
   */
  @Nullable
  AdminResponse refusal(InetAddress from, @Nullable String authorization, Predicate<byte[]> right) {
    if (authorization == null || passwords(authorization).isEmpty()) {
      return AdminResponse.text(401, "this endpoint requires a password: " + WHICH);
    }
    byte[] address = from.getAddress();
    var client = ByteBuffer.wrap(address.length == 4 ? address : Arrays.copyOf(address, IPV6_NETWORK_BYTES));
    synchronized (this) {
      long now = nanos.getAsLong();
      Long until = forgottenAt.get(client);
      long debt = until == null ? 0 : Math.max(0, until - now);
      if (debt > (FREE_ATTEMPTS - 1) * NANOS_PER_ATTEMPT) {
        return AdminResponse.text(429, "too many wrong passwords from this address; try again in a few seconds\n");
      }
      if (accepts(authorization, right)) return null;
      forgottenAt.remove(client);
      forgottenAt.put(client, now + debt + NANOS_PER_ATTEMPT);
      if (forgottenAt.size() > MAX_ADDRESSES) forgottenAt.remove(forgottenAt.keySet().iterator().next());
    }
    return AdminResponse.text(401, "wrong password; it is " + WHICH);
  }

  /** Returns the bytes that the header can mean; none if it has no password. */
  private static List<byte[]> passwords(String authorization) {
    int blank = authorization.indexOf(' ');
    String scheme = blank < 0 ? authorization : authorization.substring(0, blank);
    String credentials = authorization.substring(blank + 1).strip();
    if (scheme.equalsIgnoreCase("Bearer")) {
      // The server has read each byte as a character. curl sends UTF-8; browsers and Python send Latin-1.
      return List.of(credentials.getBytes(StandardCharsets.ISO_8859_1), credentials.getBytes(StandardCharsets.UTF_8));
    }
    if (!scheme.equalsIgnoreCase("Basic")) return List.of();
    try {
      String userAndPassword = new String(Base64.getDecoder().decode(credentials), StandardCharsets.ISO_8859_1);
      return List.of(userAndPassword.substring(userAndPassword.indexOf(':') + 1).getBytes(StandardCharsets.ISO_8859_1));
    } catch (IllegalArgumentException e) {
      return List.of();
    }
  }

  private static byte[] hash(byte[] password) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(password);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java runtime has SHA-256", e);
    }
  }
}

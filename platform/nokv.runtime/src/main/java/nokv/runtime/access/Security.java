package nokv.runtime.access;

import static nokv.spi.internal.SecurityOptions.BLOCK;
import static nokv.spi.internal.SecurityOptions.OPTIONS;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.runtime.text.HomeDirectory;
import nokv.runtime.text.TextInput;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;

/**
 * Transport security of connections between the processes of a cluster and to them. It corresponds to the block
 * {@code security} of the config file, which all plugins with connections of their own share. Certificates and keys are
 * PEM files.
 *
 * @param cert this process's certificate; null = none (a client without a certificate, or no TLS)
 * @param key private key of {@code cert}
 * @param ca trusted certificate authorities; null = no TLS for client connections
 * @param clientCertificates true = servers require a client certificate issued by {@code ca}
 * @param token token that clients send and servers require; null = none
 */
public record Security(@Nullable Path cert, @Nullable Path key, @Nullable Path ca, boolean clientCertificates,
    @Nullable String token) {
  private static final int MAX_TOKEN_FILE_BYTES = 1 << 20;

  /** Neither TLS nor a token. */
  public static final Security NONE = new Security(null, null, null, false, null);

  /**
   * Validates the combination of settings.
   *
   * @throws ConfigException if a required setting is missing
   */
  public Security {
    if ((cert == null) != (key == null))
      throw new ConfigException("security.tls_cert and security.tls_key must be set together; set both or neither");
    if (clientCertificates && (ca == null || cert == null))
      throw new ConfigException("security.client_auth = require needs security.tls_cert, tls_key and tls_ca");
  }

  /**
   * Reads the block {@code security} of a configuration.
   *
   * @param config the node's configuration
   * @return the settings
   * @throws ConfigException if the settings are invalid or the token file cannot be read
   */
  public static Security of(NodeConfig config) {
    String where = config.source() + ": " + BLOCK;
    var options = Options.parse(where, OPTIONS, config.blocks().getOrDefault(BLOCK, Map.of()));
    String token = token(where, options);
    if (token != null && !options.has("tls_ca") && !isOnLoopback(config.topology())) {
      throw new ConfigException("security.token_file needs TLS beyond loopback, because the token would be readable in "
          + "transit; set security.tls_ca, tls_cert and tls_key");
    }
    boolean clientCertificates = options.has("client_auth")
        ? options.text("client_auth").equals("require")
        : options.has("tls_cert") && options.has("tls_ca") && token == null;
    return new Security(path(options, "tls_cert"), path(options, "tls_key"), path(options, "tls_ca"),
        clientCertificates, token);
  }

  private static boolean isOnLoopback(Topology topology) {
    var addresses = new ArrayList<String>();
    for (Topology.Store store : topology.stores()) addresses.addAll(List.of(store.listenAddr(), store.addr()));
    if (topology.tso() instanceof Topology.Tso tso) addresses.add(tso.listenAddr());
    return addresses.stream().allMatch(PortRule::isLoopback);
  }

  private static @Nullable Path path(Options options, String name) {
    return options.has(name) ? Path.of(HomeDirectory.expand(options.text(name))) : null;
  }

  private static @Nullable String token(String where, Options options) {
    Path file = path(options, "token_file");
    if (file == null) return null;
    try (var in = Files.newInputStream(file)) {
      String token = TextInput.decode(in.readNBytes(MAX_TOKEN_FILE_BYTES)).lines().findFirst().orElse("").strip();
      if (!token.matches("[!-~]+"))
        throw new ConfigException(
            where + ".token_file = " + file
                + " contains no token; expected one line of printable characters without spaces");
      return token;
    } catch (IOException e) {
      throw new ConfigException(where + ".token_file = " + file + " cannot be read: " + e, e);
    }
  }

  /**
   * Returns true if connections are encrypted.
   *
   * @return true if a certificate or trusted authorities are set
   */
  public boolean tls() {
    return ca != null || cert != null;
  }

  /**
   * Returns true if servers admit only clients with credentials.
   *
   * @return true if they require a certificate or the token
   */
  public boolean authenticates() {
    return clientCertificates || token != null;
  }

  /** Returns the settings without the token. */
  @Override
  public String toString() {
    return "Security[cert=" + cert + ", key=" + key + ", ca=" + ca + ", clientCertificates=" + clientCertificates
        + ", token=" + (token == null ? null : Option.HIDDEN) + "]";
  }
}

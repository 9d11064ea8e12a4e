package nokv.protocol.resp.settings;

import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import nokv.api.ConfigException;
import nokv.net.tls.TlsFiles;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.Environment;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;

/** TLS 1.2 and 1.3 for the connections of the Redis server, with the JDK's implementation. Thread-safe. */
public final class TlsOptions {
  static final List<Option> OPTIONS = List.of(
      Option.of("tls_cert", Option.Type.TEXT, "",
          "PEM file with the server certificate and its intermediate certificates. Requires `tls_key`; `listen_addr` "
              + "then accepts TLS connections only. Unset = no TLS."),
      Option.of("tls_key", Option.Type.TEXT, "", "PEM file with the private key of `tls_cert`, not encrypted."),
      Option.of("tls_ca", Option.Type.TEXT, "",
          "PEM file with the certificate authorities for client certificates, and for the certificate of a Redis that "
              + "this server follows or copies."),
      Option.oneOf(
          "client_auth", "",
          "Client certificates: `optional` checks a certificate if the client sends one, `require` refuses clients "
              + "without one. Unset = `require` with `tls_cert` and `tls_ca`, as in Redis. A certificate does not log "
              + "the client in; AUTH does.",
          "none", "optional", "require"),
      Option.of("tls_replication", Option.Type.BOOLEAN, "false",
          "Follow a Redis (REPLICAOF) over TLS. Its certificate must be of an authority in `tls_ca`; if that is unset, "
              + "of a public one and for this host. `tls_cert` is shown to it. CONFIG SET tls-replication changes it "
              + "until the server stops."));

  private record ServerContext(SslContext context, long renewals) {}

  private final TlsFiles files;
  private final ClientAuth clientAuth;
  private final @Nullable KeyManager keys;
  private final @Nullable TrustManager authorities;
  private final @Nullable SslContext links;
  private final OutgoingTls primary;
  private volatile @Nullable ServerContext server;

  /**
   * Reads the files.
   *
   * @throws ConfigException if one is missing, unreadable, or does not match the others
   */
  TlsOptions(Options options) {
    boolean cert = options.has("tls_cert");
    clientAuth = clientAuth(options);
    if (cert != options.has("tls_key")) {
      throw new ConfigException("resp.tls_cert and resp.tls_key belong together; set both or neither");
    }
    if (clientAuth != ClientAuth.NONE && (!cert || !options.has("tls_ca"))) {
      throw new ConfigException("resp.client_auth = " + options.text("client_auth")
          + " needs resp.tls_cert, tls_key and tls_ca");
    }
    files = new TlsFiles("resp", path(options, "tls_cert"), path(options, "tls_key"), path(options, "tls_ca"));
    keys = files.keyManager();
    authorities = files.trustManager((refused, address) -> {});
    links = keys == null
        ? null
        : build(SslContextBuilder.forClient().keyManager(keys).trustManager(InsecureTrustManagerFactory.INSTANCE)
            .endpointIdentificationAlgorithm(null));
    primary = outgoing(keys, authorities);
  }

  private static ClientAuth clientAuth(Options options) {
    if (options.has("client_auth")) return ClientAuth.valueOf(options.text("client_auth").toUpperCase(Locale.ROOT));
    return options.has("tls_cert") && options.has("tls_ca") ? ClientAuth.REQUIRE : ClientAuth.NONE;
  }

  /** Returns true if only clients with a certificate can connect. Reads no file. */
  public static boolean requiresCertificates(Options options) {
    return clientAuth(options) == ClientAuth.REQUIRE;
  }

  private static @Nullable Path path(Options options, String name) {
    return options.has(name) ? Path.of(HomeDirectory.expand(options.text(name))) : null;
  }

  private static OutgoingTls outgoing(@Nullable KeyManager keys, @Nullable TrustManager authorities) {
    if (keys == null && authorities == null) return new OutgoingTls(null, true);
    var builder = SslContextBuilder.forClient();
    if (keys != null) builder.keyManager(keys);
    if (authorities != null) builder.trustManager(authorities);
    return new OutgoingTls(((JdkSslContext) build(builder)).context(), authorities == null);
  }

  /** Takes renewed files until it is cancelled. */
  public Timer.Cancellable watch(Environment environment) {
    return files.watch(environment);
  }

  /** Returns the context for a client that connects now, or null if TLS is not configured. */
  @Nullable
  SslContext forClients() {
    if (keys == null) return null;
    ServerContext current = server;
    long renewals = files.renewals();
    // A new context resumes no session, so the clients of an authority that was removed are refused.
    if (current == null || current.renewals != renewals) {
      var builder = SslContextBuilder.forServer(keys).clientAuth(clientAuth);
      current = new ServerContext(build(authorities == null ? builder : builder.trustManager(authorities)), renewals);
      server = current;
    }
    return current.context;
  }

  /**
   * Returns the context for links to other gateways, or null if TLS is not configured. It accepts any certificate,
   * because the ends of a link prove their identity and that of the certificate to each other by a secret, and shows
   * its own one in case clients need one.
   */
  @Nullable
  SslContext forLinks() {
    return links;
  }

  /** Returns the context for connections to another Redis, which are encrypted on request. */
  OutgoingTls forPrimary() {
    return primary;
  }

  private static SslContext build(SslContextBuilder builder) {
    try {
      return builder.sslProvider(SslProvider.JDK).protocols("TLSv1.3", "TLSv1.2").build();
    } catch (SSLException e) {
      throw new ConfigException("resp: this Java runtime cannot use tls_cert, tls_key or tls_ca: " + e.getMessage(), e);
    }
  }
}

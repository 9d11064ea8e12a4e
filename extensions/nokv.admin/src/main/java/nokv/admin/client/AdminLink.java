package nokv.admin.client;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Path;
import java.security.cert.Certificate;
import javax.net.ssl.HostnameVerifier;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocketFactory;
import nokv.api.ConfigException;
import nokv.metrics.MetricsOptions;
import nokv.net.tls.TlsFiles;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import org.jspecify.annotations.Nullable;

/** How a client reaches an admin endpoint: its address, and with TLS the certificates to trust. Preview. Immutable. */
public final class AdminLink {
  /** Connections are reused only if both parts are the same objects. */
  private record Tls(SSLSocketFactory sockets, HostnameVerifier otherNames) {}

  private final String address;
  private final @Nullable Tls tls;

  private AdminLink(String address, @Nullable Tls tls) {
    this.address = address;
    this.tls = tls;
  }

  /** Returns a link without TLS to {@code host:port}. */
  public static AdminLink plain(String address) {
    return new AdminLink(address, null);
  }

  /**
   * Returns a link with TLS to {@code host:port}.
   *
   * @param option names {@code trusted} in messages
   * @param trusted the authorities, or the endpoint's own certificate, which then need not name the host; null = the
   *     public authorities
   * @throws ConfigException if the file has no certificate
   */
  public static AdminLink encrypted(String address, String option, @Nullable Path trusted) {
    Certificate own = trusted == null ? null : TlsFiles.certificates(option, trusted).getFirst();
    return new AdminLink(address, new Tls(new TlsFiles(option, null, null, trusted).context().getSocketFactory(),
        (host, session) -> presents(session, own)));
  }

  /** Returns the link to the endpoint that a node's configuration describes. */
  public static AdminLink of(NodeConfig config) {
    Options options = MetricsOptions.of(config);
    String address = options.text("listen_addr");
    return MetricsOptions.tlsFile(options, "tls_cert") instanceof Path own
        ? encrypted(address, "metrics.tls_cert", own)
        : plain(address);
  }

  private static boolean presents(SSLSession session, @Nullable Certificate expected) {
    try {
      return session.getPeerCertificates()[0].equals(expected);
    } catch (SSLPeerUnverifiedException e) {
      return false;
    }
  }

  /** Returns the address as {@code host:port}. */
  public String address() {
    return address;
  }

  /** Returns true if the link uses TLS. */
  public boolean isEncrypted() {
    return tls != null;
  }

  /** Prepares a request for a path with its query, without connecting. */
  HttpURLConnection open(String page) throws IOException {
    var connection = URI.create((tls == null ? "http://" : "https://") + address + page).toURL().openConnection();
    if (tls != null && connection instanceof HttpsURLConnection secure) {
      secure.setSSLSocketFactory(tls.sockets);
      secure.setHostnameVerifier(tls.otherNames);
    }
    return (HttpURLConnection) connection;
  }
}

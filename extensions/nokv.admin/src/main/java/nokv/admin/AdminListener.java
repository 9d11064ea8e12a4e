package nokv.admin;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import nokv.api.ConfigException;
import nokv.metrics.MetricsOptions;
import nokv.net.tls.TlsFiles;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.Timer;

/**
 * The socket of the admin endpoint, with TLS if {@code metrics.tls_cert} is set.
 *
 * @param server bound, but not started
 * @param renewal takes renewed certificates
 */
record AdminListener(HttpServer server, Timer.Cancellable renewal) implements AutoCloseable {
  private static final int BACKLOG = 64;

  /**
   * Binds {@code metrics.listen_addr}.
   *
   * @throws ConfigException if that fails, or the certificate cannot be used
   */
  static AdminListener bind(NodeConfig config, Environment environment) {
    Options options = MetricsOptions.of(config);
    TlsFiles files = certificate(options);
    String address = options.text("listen_addr");
    int colon = address.lastIndexOf(':');
    try {
      var local = new InetSocketAddress(InetAddress.getByName(address.substring(0, colon)),
          Integer.parseInt(address.substring(colon + 1)));
      if (files.certificate() == null) return new AdminListener(HttpServer.create(local, BACKLOG), () -> {});
      var server = HttpsServer.create(local, BACKLOG);
      server.setHttpsConfigurator(new HttpsConfigurator(files.context()));
      return new AdminListener(server, files.watch(environment));
    } catch (IOException e) {
      throw new ConfigException(config.source() + ": metrics.listen_addr " + address + " is not available ("
          + e.getMessage() + "); choose another address, or stop the process that uses it, such as another node");
    }
  }

  /**
   * Reads the certificate and its key, if they are set.
   *
   * @throws ConfigException if they cannot be used
   */
  static TlsFiles certificate(Options options) {
    if (options.has("tls_cert") != options.has("tls_key")) {
      throw new ConfigException("metrics.tls_cert and metrics.tls_key belong together; set both or neither");
    }
    return new TlsFiles(MetricsOptions.BLOCK, MetricsOptions.tlsFile(options, "tls_cert"),
        MetricsOptions.tlsFile(options, "tls_key"), null);
  }

  String scheme() {
    return server instanceof HttpsServer ? "https" : "http";
  }

  @Override
  public void close() {
    renewal.cancel();
    server.stop(0);
  }
}

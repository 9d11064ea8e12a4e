package nokv.raftstore.net;

import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import javax.net.ssl.SSLException;
import nokv.net.grpc.GrpcCredentials;
import nokv.net.tls.TlsFiles;
import nokv.runtime.access.Security;
import nokv.spi.Environment;
import nokv.spi.EventLog.Level;
import nokv.spi.Timer.Cancellable;
import org.jspecify.annotations.Nullable;

/**
 * Verifies the certificates of the stores and clients at the other end of connections, and reports those that are
 * outside their period of validity. Thread-safe.
 */
final class CertificateVerifier implements AutoCloseable {
  final GrpcCredentials credentials;
  private final Environment environment;
  private final @Nullable Path file;
  private final TlsFiles files;
  private final Cancellable renewal;

  /** @throws nokv.api.ConfigException if a file cannot be used */
  CertificateVerifier(Environment environment, Security security) {
    this.environment = environment;
    file = security.cert();
    files = TlsFiles.of(security);
    credentials = new GrpcCredentials(security, files, this::report);
    renewal = files.watch(environment);
  }

  /** Returns the reason why other processes refuse this one, or null if its certificate is valid. */
  @Nullable
  String ownProblem() {
    X509Certificate certificate = files.certificate();
    String problem = certificate == null ? null : problem(certificate);
    if (certificate == null || problem == null) return null;
    return "the certificate of this process, " + file + " (" + name(certificate) + "), " + problem
        + ", so other processes refuse it; replace the file";
  }

  private @Nullable String problem(X509Certificate certificate) {
    Instant now = Instant.ofEpochMilli(environment.clock().millis());
    Instant from = certificate.getNotBefore().toInstant();
    Instant to = certificate.getNotAfter().toInstant();
    return now.isAfter(to) ? "has expired on " + to : now.isBefore(from) ? "is not valid before " + from : null;
  }

  private static String name(X509Certificate certificate) {
    return certificate.getSubjectX500Principal().getName() + ", serial number "
        + certificate.getSerialNumber().toString(16);
  }

  /** @param server its address; null = the certificate is that of a client */
  private void report(X509Certificate refused, @Nullable String server) {
    String problem = problem(refused);
    if (problem == null) return;
    String peer = server == null ? "a process that has connected to this one" : "the store at " + server;
    environment.events().problem(peer + " with " + name(refused), Level.WARNING, "certificate-refused",
        "refused " + peer + ": its certificate (" + name(refused) + ") " + problem + "; replace it there");
  }

  /**
   * Returns the certificate error that caused a connection to fail, or null. A connection that merely broke during the
   * handshake is not a certificate error.
   */
  static @Nullable String certificateError(Throwable failure) {
    for (Throwable each = failure; each != null; each = each.getCause()) {
      String message = each.getMessage();
      if (each instanceof GeneralSecurityException) return message;
      if (each instanceof SSLException && message != null
          && (message.contains("certificate") || message.contains("not an SSL/TLS record")))
        return message;
    }
    return null;
  }

  @Override
  public void close() {
    renewal.cancel();
  }
}

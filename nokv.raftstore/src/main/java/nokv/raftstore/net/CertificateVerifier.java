package nokv.raftstore.net;

import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Instant;
import javax.net.ssl.KeyManager;
import javax.net.ssl.TrustManager;
import nokv.net.tls.TlsFiles;
import nokv.spi.Environment;
import nokv.spi.EventLog.Level;
import nokv.spi.Security;
import nokv.spi.Timer.Cancellable;
import org.jspecify.annotations.Nullable;

/**
 * Verifies the certificates of the stores and clients at the other end of connections, and reports those that are
 * outside their period of validity. Thread-safe.
 */
final class CertificateVerifier implements AutoCloseable {
  private final Environment environment;
  private final @Nullable Path file;
  private final TlsFiles files;
  private final Cancellable renewal;

  /** @throws nokv.api.ConfigException if a file cannot be used */
  CertificateVerifier(Environment environment, Security security) {
    this.environment = environment;
    file = security.cert();
    files = TlsFiles.of(security);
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

  /** Returns null if this process has no certificate. */
  @Nullable
  KeyManager keyManager() {
    return files.keyManager();
  }

  /** Returns null if no authorities are set. */
  @Nullable
  TrustManager trustManager() {
    return files.trustManager(this::report);
  }

  @Override
  public void close() {
    renewal.cancel();
  }
}

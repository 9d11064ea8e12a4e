package nokv.net.tls;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import nokv.api.ConfigException;
import nokv.runtime.access.Security;
import nokv.spi.Environment;
import nokv.spi.EventLog.Level;
import nokv.spi.PeriodicTask;
import nokv.spi.Timer.Cancellable;
import nokv.spi.internal.SecurityOptions;
import org.jspecify.annotations.Nullable;

/*
 * How certificates are renewed
 *
 * The managers that a TLS context gets from here answer from memory, so a handshake never waits for a disk. `watch`
 * reads the files every INTERVAL and compares their contents, since tools replace them in many ways: in place, by
 * renaming, or by switching a symbolic link. New contents count when two reads in a row have found them, so a file that
 * is being written, or a certificate whose key follows at once, causes no warning. What cannot be used is reported, and
 * what was read before stays in use. The authorities are renewed independently of the certificate and its key.
 */
/** The files {@code tls_cert}, {@code tls_key} and {@code tls_ca} of a block of options. Preview. Thread-safe. */
public final class TlsFiles {
  private static final Duration INTERVAL = Duration.ofSeconds(2);

  private final List<Source> sources = new ArrayList<>();
  private final AtomicLong renewals = new AtomicLong();
  private final @Nullable RenewedKeyManager keys;
  private volatile @Nullable X509ExtendedTrustManager authorities;

  /**
   * Reads and checks the files.
   *
   * @param block names the options in messages
   * @param cert the certificate and its intermediate certificates; null = none
   * @param key its private key; null = none
   * @param ca the trusted authorities; null = none
   * @throws ConfigException if a file cannot be used, or the key does not fit the certificate
   */
  public TlsFiles(String block, @Nullable Path cert, @Nullable Path key, @Nullable Path ca) {
    if (cert != null && key != null) {
      Supplier<List<PemFile>> pair = () -> List.of(PemFile.read(block + ".tls_cert", cert),
          PemFile.read(block + ".tls_key", key));
      List<PemFile> first = pair.get();
      var manager = new RenewedKeyManager(identity(first));
      keys = manager;
      sources.add(new Source(pair, first, (files, now) -> renew(manager, files, now)));
    } else {
      keys = null;
    }
    if (ca != null) {
      Supplier<List<PemFile>> trusted = () -> List.of(PemFile.read(block + ".tls_ca", ca));
      List<PemFile> first = trusted.get();
      authorities = trust(first.getFirst());
      sources.add(new Source(trusted, first, (files, now) -> {
        var renewed = trust(files.getFirst());
        authorities = renewed;
        return "authorities: " + renewed.getAcceptedIssuers().length;
      }));
    }
  }

  /**
   * Reads and checks the files of the block {@value SecurityOptions#BLOCK}.
   *
   * @param security names them
   * @return the files
   */
  public static TlsFiles of(Security security) {
    return new TlsFiles(SecurityOptions.BLOCK, security.cert(), security.key(), security.ca());
  }

  /**
   * Reads the certificates of one file.
   *
   * @param option names it in messages
   * @param file the file
   * @return at least one certificate
   * @throws ConfigException if there is none
   */
  public static List<X509Certificate> certificates(String option, Path file) {
    return PemFile.read(option, file).certificates();
  }

  private static Identity identity(List<PemFile> files) {
    return Identity.of(files.getFirst(), files.getLast());
  }

  private static String renew(RenewedKeyManager manager, List<PemFile> files, long nowMillis) {
    Identity renewed = identity(files);
    X509Certificate certificate = renewed.chain().getFirst();
    if (!isValid(certificate, nowMillis) && isValid(manager.newest().chain().getFirst(), nowMillis)) {
      throw files.getFirst().error("is valid only from " + certificate.getNotBefore().toInstant() + " to "
          + certificate.getNotAfter().toInstant());
    }
    manager.renew(renewed);
    return renewed.toString();
  }

  private static boolean isValid(X509Certificate certificate, long nowMillis) {
    return certificate.getNotBefore().toInstant().toEpochMilli() <= nowMillis
        && nowMillis <= certificate.getNotAfter().toInstant().toEpochMilli();
  }

  private static X509ExtendedTrustManager trust(PemFile file) {
    try {
      var store = KeyStore.getInstance(KeyStore.getDefaultType());
      store.load(null, null);
      for (X509Certificate each : file.certificates()) store.setCertificateEntry("ca" + store.size(), each);
      var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      factory.init(store);
      return (X509ExtendedTrustManager) factory.getTrustManagers()[0];
    } catch (GeneralSecurityException | IOException e) {
      throw file.error("cannot be used: " + e.getMessage());
    }
  }

  /**
   * Returns the manager that presents the newest certificate.
   *
   * @return null if there is no certificate
   */
  public @Nullable KeyManager keyManager() {
    return keys;
  }

  /**
   * Returns a context of the JDK with both managers.
   *
   * @return a context that trusts the public authorities if there are no others
   */
  public SSLContext context() {
    try {
      var context = SSLContext.getInstance("TLS");
      context.init(keys == null ? null : new KeyManager[] {keys},
          trustManager((refused, server) -> {}) instanceof TrustManager trust ? new TrustManager[] {trust} : null,
          null);
      return context;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("every Java runtime has TLS", e);
    }
  }

  /**
   * Returns the certificate in use.
   *
   * @return null if there is none
   */
  public @Nullable X509Certificate certificate() {
    return keys == null ? null : keys.newest().chain().getFirst();
  }

  /**
   * Returns a manager that trusts the newest authorities.
   *
   * @param onRefused receives a refused certificate, with the address of its server, or null for that of a client
   * @return null if there are no authorities
   */
  public @Nullable TrustManager trustManager(BiConsumer<X509Certificate, @Nullable String> onRefused) {
    return authorities == null ? null : new RenewedTrustManager(() -> Objects.requireNonNull(authorities), onRefused);
  }

  /**
   * Returns a number that grows with each renewal. A resumed session skips the managers, so a server that must not
   * resume those of earlier certificates needs a new context then.
   *
   * @return the number of renewals
   */
  public long renewals() {
    return renewals.get();
  }

  /**
   * Takes renewed files from now on, and reports that as events.
   *
   * @param environment its timer reads the files
   * @return ends it
   */
  public Cancellable watch(Environment environment) {
    if (sources.isEmpty()) return () -> {};
    return PeriodicTask.start(environment, "certificates", INTERVAL, () -> {
      for (Source source : sources) source.check(environment);
    })::close;
  }

  /** Files that are renewed together. */
  private final class Source {
    private final Supplier<List<PemFile>> reader;
    /** Puts files to use at a time, and describes their content. */
    private final BiFunction<List<PemFile>, Long, String> take;
    private List<PemFile> taken;
    /** What the last read has found; empty = it failed. */
    private List<PemFile> seen;
    private String reportedProblem = "";

    Source(Supplier<List<PemFile>> reader, List<PemFile> taken, BiFunction<List<PemFile>, Long, String> take) {
      this.reader = reader;
      this.take = take;
      this.taken = taken;
      this.seen = taken;
    }

    synchronized void check(Environment environment) {
      List<PemFile> before = seen;
      seen = List.of();
      try {
        seen = reader.get();
        if (!seen.equals(before)) return;
        if (!seen.equals(taken)) {
          String content = take.apply(seen, environment.clock().millis());
          taken = seen;
          renewals.incrementAndGet();
          environment.events().report(Level.INFO, "certificate-renewed",
              "new connections use the renewed " + taken.getFirst() + " (" + content + ")");
        }
        reportedProblem = "";
      } catch (ConfigException e) {
        String problem = String.valueOf(e.getMessage());
        if (!seen.equals(before) || problem.equals(reportedProblem)) return;
        reportedProblem = problem;
        environment.events().report(Level.WARNING, "certificate-not-renewed",
            problem + ". What was read before stays in use, but only until this process ends");
      }
    }
  }
}

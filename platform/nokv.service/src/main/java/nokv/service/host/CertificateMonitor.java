package nokv.service.host;

import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import nokv.api.ConfigException;
import nokv.net.tls.TlsFiles;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.Environment;
import nokv.spi.EventLog.Level;
import nokv.spi.NodeConfig;
import nokv.spi.OwnMetrics;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;

/**
 * Publishes for how many days the certificates of the configuration are valid, and reports those that expire soon or
 * have expired. A renewed one counts within a minute, if its key fits.
 *
 * <p>Of several certificates in a {@code tls_cert} the first to expire counts, because all of them are needed; of those
 * in a {@code tls_ca} the last, because one is enough.
 */
final class CertificateMonitor implements AutoCloseable {
  /** A certificate expires soon if it is valid for no more than this time and a third of its lifetime. */
  private static final Duration SOON = Duration.ofDays(14);
  private static final Duration INTERVAL = Duration.ofMinutes(1);

  private static final class Watched {
    /** Such as {@code security.tls_cert}. */
    final String option;
    final Path file;
    /** Null = none is needed. */
    final @Nullable Path key;
    volatile X509Certificate certificate;

    Watched(String option, Path file, @Nullable Path key, X509Certificate certificate) {
      this.option = option;
      this.file = file;
      this.key = key;
      this.certificate = certificate;
    }

    /** Returns true if the file has another certificate, which servers can use. */
    boolean renew() {
      X509Certificate found = read(option, file);
      if (found == null || found.equals(certificate)) return false;
      try {
        var _ = new TlsFiles(option, file, key, null);
      } catch (ConfigException e) {
        return false; // the part that uses it reports that
      }
      certificate = found;
      return true;
    }

    Instant end() {
      return certificate.getNotAfter().toInstant();
    }

    Instant soon() {
      Duration third = Duration.between(certificate.getNotBefore().toInstant(), end()).dividedBy(3);
      return end().minus(third.compareTo(SOON) < 0 ? third : SOON);
    }
  }

  private final Environment environment;
  private final OwnMetrics metrics;
  private final List<Watched> watched = new ArrayList<>();
  private final PeriodicTask checks;
  private boolean closed;

  CertificateMonitor(NodeConfig config, Environment environment) {
    this.environment = environment;
    metrics = new OwnMetrics(environment.metrics());
    config.blocks().forEach((block, options) -> {
      for (String name : List.of("tls_cert", "tls_ca")) {
        Path key = name.equals("tls_cert") ? path(options.get("tls_key")) : null;
        if (path(options.get(name)) instanceof Path file) watch(block + "." + name, file, key);
      }
    });
    checks = PeriodicTask.paced(environment, "certificates", watched.isEmpty() ? INTERVAL : check(), this::check);
    if (!watched.isEmpty()) checks.wake();
  }

  private static @Nullable Path path(@Nullable Object value) {
    return value instanceof String file && !file.isEmpty() ? Path.of(HomeDirectory.expand(file)) : null;
  }

  private void watch(String option, Path file, @Nullable Path key) {
    X509Certificate certificate = read(option, file);
    if (certificate == null) return;
    var found = new Watched(option, file, key, certificate);
    watched.add(found);
    metrics.gauge("tls.certificate_days_left",
        () -> Math.floor(Duration.between(now(), found.end()).toMinutes() / 144.0) / 10, "option", option);
  }

  /** Returns null if the file is unreadable: the part that uses it reports that. */
  private static @Nullable X509Certificate read(String option, Path file) {
    try {
      var byEnd = Comparator.comparing(X509Certificate::getNotAfter);
      return Collections.min(TlsFiles.certificates(option, file), option.endsWith("_ca") ? byEnd.reversed() : byEnd);
    } catch (ConfigException e) {
      return null;
    }
  }

  private Instant now() {
    return Instant.ofEpochMilli(environment.clock().millis());
  }

  /** Returns the time until the next check. */
  private synchronized Duration check() {
    if (closed) return INTERVAL;
    Instant now = now();
    Duration wait = INTERVAL;
    for (Watched each : watched) {
      String which = "the certificate of " + each.option + " (" + each.file + ")";
      if (each.renew() && now.isBefore(each.soon())) {
        environment.events().solved(each.option, "certificate-renewed", which + " is now valid until " + each.end());
      }
      if (!now.isBefore(each.end())) {
        environment.events().problem(each.option, Level.ERROR, "certificate-expired", which + " has expired on "
            + each.end() + "; connections that need it fail. Replace the file");
        continue;
      }
      if (!now.isBefore(each.soon())) {
        environment.events().problem(each.option, Level.WARNING, "certificate-expiring", which + " expires on "
            + each.end() + ". Renew it");
      }
      Duration left = Duration.between(now, each.end());
      if (left.compareTo(wait) < 0) wait = left;
    }
    return wait.plusMillis(1);
  }

  @Override
  public synchronized void close() {
    closed = true;
    checks.close();
    metrics.close();
  }
}

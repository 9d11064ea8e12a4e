package nokv.metrics;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import nokv.api.ConfigException;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Option.Type;
import nokv.spi.Options;
import nokv.spi.Port;
import org.jspecify.annotations.Nullable;

/**
 * Options of the {@code metrics} block, which the services {@code metrics} and {@code admin} share.
 *
 * <p>Preview.
 */
public final class MetricsOptions {
  public static final String BLOCK = "metrics";
  public static final List<Option> ALL = List.of(
      Option.of("listen_addr", Type.ADDRESS, "127.0.0.1:9100",
          "Listen address of the admin endpoint: the [admin page](../guide/admin-page.md), /health, /metrics "
              + "(Prometheus text, see metrics.md), /stats (JSON). Port 0 selects a free port. Beyond loopback, it needs "
              + "`password`."),
      Option.of("password", Type.TEXT, "",
          "Password of the admin endpoint, for everything but the probes: HTTP Basic with any user name, or "
              + "`Authorization: Bearer`. Unset = none; the admin page and everything that "
              + "shows or changes data then answer requests from this machine only, and need the password of a "
              + "Redis user with every permission if Redis clients need a login: see "
              + "[security.md](../guide/security.md).")
          .asSecret(),
      Option.of("tls_cert", Type.TEXT, "",
          "PEM file with the certificate of the admin endpoint, and its intermediate certificates. The endpoint then "
              + "speaks only HTTPS, and the launcher's commands accept only this certificate. Unset = no TLS."),
      Option.of("tls_key", Type.TEXT, "", "PEM file with the private key of `tls_cert`, not encrypted."),
      Option.of("jmx", Type.BOOLEAN, "false", "Publishes every metric as a JMX bean in the domain nokv; a second "
          + "store of the process takes nokv-2, and so on."),
      Option.of("csv_dir", Type.TEXT, "",
          "Directory for CSV files, one per metric; unset = none. It is created if missing."),
      Option.of("csv_interval", Type.DURATION, "10s",
          "Interval at which a line is appended to each CSV file, at least 1ms if `csv_dir` is set."),
      Option.of("log_interval", Type.DURATION, "0s",
          "Interval at which all metrics are written to the log; 0s = never."),
      Option.of("reporters", Type.LIST, "[]",
          "Further [reporters](metrics.md#reporters): `graphite`, that of a plugin, or the class of any Dropwizard "
              + "reporter."),
      Option.of("report_interval", Type.DURATION, "10s", "Interval at which the `reporters` report.")
          .within("1ms", "1d"));

  private MetricsOptions() {}

  /** Returns the validated options. */
  public static Options of(NodeConfig config) {
    String where = config.source() + ": " + BLOCK;
    Options options = Options.parse(where, ALL, config.blocks().getOrDefault(BLOCK, Map.of()));
    if (writesCsv(options) && options.duration("csv_interval").toMillis() < 1) {
      throw new ConfigException(where + ".csv_interval is below 1ms; raise it, or remove csv_dir to write no files");
    }
    return options;
  }

  /** Returns the port of the admin endpoint. */
  public static Port port(Options options) {
    return new Port(BLOCK + ".listen_addr", options.text("listen_addr"),
        options.has("password") && !options.text("password").isEmpty(),
        "set metrics.password or the variable NOKV_METRICS_PASSWORD");
  }

  /** Returns the file that {@code tls_cert} or {@code tls_key} names; null = unset. */
  public static @Nullable Path tlsFile(Options options, String name) {
    return options.has(name) ? Path.of(HomeDirectory.expand(options.text(name))) : null;
  }

  /** Returns the password of the admin endpoint; empty = none. */
  public static String password(NodeConfig config) {
    Options options = of(config);
    return options.has("password") ? options.text("password") : "";
  }

  /**
   * Returns the password for reading and changing data through the admin endpoint; empty = none. Without one of its
   * own, it is that of a frontend: who needs a password there must not read the same data here without.
   */
  public static String operatorPassword(NodeConfig config) {
    String own = password(config);
    return !own.isEmpty()
        ? own
        : config.plugins().frontends().stream()
            .map(name -> config.blocks().getOrDefault(name, Map.of()).get("requirepass"))
            .filter(Objects::nonNull).map(MetricsOptions::asPassword).findFirst().orElse("");
  }

  /** Reads a value as the frontend does. */
  private static String asPassword(Object value) {
    Options options = Options.parse(BLOCK, ALL, Map.of("password", value));
    return options.has("password") ? options.text("password") : "";
  }

  static boolean writesCsv(Options options) {
    return options.has("csv_dir") && !options.text("csv_dir").isEmpty();
  }
}

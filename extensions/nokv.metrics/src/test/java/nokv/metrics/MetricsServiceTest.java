package nokv.metrics;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricFilter;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.ScheduledReporter;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.conformance.ServiceContract;
import nokv.service.ServiceProvider;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.testkit.Await;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class MetricsServiceTest extends ServiceContract {
  @Override
  protected ServiceProvider provider() {
    return new MetricsProvider();
  }

  private static NoKV.OpenOptions reportingTo(Object reporter) {
    return NoKV.options().vfs("mem").services("metrics").set("metrics.reporters", List.of(reporter))
        .set("metrics.report_interval", "20ms");
  }

  @Test
  void graphiteGetsTheMetricsOfAnApplication() throws IOException {
    try (var graphite = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
        KvStore _ = reportingTo("graphite").set("graphite.address", "127.0.0.1:" + graphite.getLocalPort())
            .set("graphite.prefix", "shop").open()) {
      Await.until("the store's metrics arrive", () -> {
        try (Socket report = graphite.accept()) {
          String lines = new String(report.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
          return lines.contains("\nshop.lsm.tables 0 ") && lines.contains("\nshop.node.ready 1 ");
        }
      });
    }
  }

  @Test
  void aReporterIsNamedByItsClassAndSetUpByItsBuilder(@TempDir Path parent) throws IOException {
    Path directory = parent.resolve("not/yet");
    try (KvStore _ = reportingTo(Map.of("class", "com.codahale.metrics.CsvReporter", "withSeparator", ";",
        "convertRatesTo", "minutes", "build", directory.toString())).open()) {
      Await.until("the file is there", () -> Files.exists(directory.resolve("jvm.threads.csv")));
    }
    assertTrue(Files.readString(directory.resolve("jvm.threads.csv")).startsWith("t;value"));
  }

  @Test
  void aWrongReporterIsAConfigErrorThatNamesIt() {
    String csv = "com.codahale.metrics.CsvReporter";
    for (Object wrong : List.of("graphit", "java.lang.String", csv, Map.of("class", csv, "separator", ";"), Map.of())) {
      var refusal = assertThrows(ConfigException.class, () -> reportingTo(wrong).open(), wrong.toString());
      assertTrue(refusal.getMessage().startsWith("options: metrics.reporters names "), refusal.getMessage());
    }
  }

  @Test
  @SuppressWarnings("NullAway") // The mistake of a plugin.
  void aProviderThatReturnsNoReporterIsNamed() {
    var provider = new ReporterProvider() {
      @Override
      public String name() {
        return "nothing";
      }

      @Override
      public ScheduledReporter create(MetricRegistry registry, MetricFilter filter, Options options, String process) {
        return null;
      }
    };
    NodeConfig config = NodeConfig.embedded("unused").with("metrics", "reporters", List.of("nothing"));
    NamedReporter reporter = NamedReporter.all(config, List.of(provider)).getFirst();
    var refusal = assertThrows(ConfigException.class, () -> reporter.create(new MetricRegistry(), ""));
    assertTrue(refusal.getMessage().startsWith("plugin nothing: "), refusal.getMessage());
  }

  @Test
  void csvFilesMayBeInTheDirectoryOfANewStore(@TempDir Path parent) throws IOException {
    var named = reportingTo(Map.of("class", "com.codahale.metrics.CsvReporter", "build", parent + "/named/csv"));
    var option = NoKV.options().services("metrics").set("metrics.csv_dir", parent + "/option/csv")
        .set("metrics.csv_interval", "20ms");
    for (var each : Map.of("named", named, "option", option).entrySet()) {
      Path directory = parent.resolve(each.getKey());
      try (KvStore _ = each.getValue().vfs("os").directory(directory).open()) {
        Await.until("the file is there", () -> Files.exists(directory.resolve("csv/jvm.threads.csv")));
      }
    }
  }

  @Test
  void csvFilesContinueAfterTheirDirectoryWasMovedAway(@TempDir Path parent) throws IOException {
    try (KvStore _ = reportingTo(Map.of("class", "com.codahale.metrics.CsvReporter", "build", parent + "/named"))
        .set("metrics.csv_dir", parent + "/option").set("metrics.csv_interval", "20ms").open()) {
      for (String name : List.of("named", "option")) {
        Files.move(parent.resolve(name), parent.resolve(name + ".old"));

        Await.until("the file is there again", () -> Files.exists(parent.resolve(name + "/jvm.threads.csv")));
      }
    }
  }
}

package nokv.metrics;

import com.codahale.metrics.CsvReporter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.ScheduledReporter;
import com.codahale.metrics.Slf4jReporter;
import com.codahale.metrics.jmx.JmxReporter;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import javax.management.MBeanServer;
import javax.management.MalformedObjectNameException;
import javax.management.ObjectName;
import nokv.api.ConfigException;
import nokv.runtime.Node;
import nokv.runtime.output.OutputPath;
import nokv.runtime.text.HomeDirectory;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.spi.CumulativeGauge;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.OwnMetrics;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** Starts the reporters that the {@code metrics} block configures, and adds the metrics of the JVM to the registry. */
final class MetricsService implements Service {
  private final MetricRegistry registry;
  private final OwnMetrics gauges;
  /** Each closes a reporter. */
  private final Deque<Runnable> reporters = new ArrayDeque<>();
  /** Null = the reporters were started before the store. */
  private final @Nullable Runnable lateStart;
  private boolean closed;

  /** @throws ConfigException if a reporter cannot be created */
  MetricsService(ServiceContext context, List<NamedReporter> named) {
    ServiceContext.Host host = context.host();
    NodeConfig config = host.node().config();
    Options options = context.options();
    registry = context.environment().metrics();
    gauges = new OwnMetrics(registry);
    addJvm();
    gauges.gauge("build.info", () -> 1, "version", host.version());
    gauges.gauge("node.ready", new ReadinessGauge(() -> host.health().isReady(), context.environment().io()));
    // No store is created in a directory that has other files.
    lateStart = writesInto(config.directory(), options) ? () -> startReporters(context, named) : null;
    if (lateStart == null) startReporters(context, named);
  }

  @Override
  public synchronized void started() {
    if (lateStart != null && !closed) lateStart.run();
  }

  private static boolean writesInto(String directory, Options options) {
    var paths = new ArrayList<Object>();
    if (MetricsOptions.writesCsv(options)) paths.add(options.text("csv_dir"));
    for (Object each : options.list("reporters")) {
      if (each instanceof Map<?, ?> block && block.get("build") instanceof Object path) paths.add(path);
    }
    return paths.stream().anyMatch(path -> absolute(path).startsWith(absolute(directory)));
  }

  private static Path absolute(Object path) {
    return Path.of(path.toString()).toAbsolutePath().normalize();
  }

  private void startReporters(ServiceContext context, List<NamedReporter> named) {
    ServiceContext.Host host = context.host();
    Options options = context.options();
    try {
      if (options.bool("jmx")) startJmx();
      if (MetricsOptions.writesCsv(options)) startCsv(host.node(), options);
      if (options.duration("log_interval").isPositive()) startLog(options.duration("log_interval"));
      for (NamedReporter each : named) start(each.create(registry, process(host)), options.duration("report_interval"));
    } catch (RuntimeException e) {
      close();
      throw e;
    }
  }

  private static String process(ServiceContext.Host host) {
    NodeConfig config = host.node().config();
    if (host.role() instanceof String role) return role;
    return config.topology().embedded() ? "" : config.storeId() == null ? "gateway" : "store-" + config.storeId();
  }

  private void start(ScheduledReporter reporter, Duration interval) {
    reporters.push(reporter::close);
    reporter.start(Math.max(1, interval.toMillis()), TimeUnit.MILLISECONDS);
  }

  /** Takes the first domain that no other store has. The server is the lock, because class loaders share it. */
  private void startJmx() {
    MBeanServer server = ManagementFactory.getPlatformMBeanServer();
    synchronized (server) {
      String domain = "nokv";
      for (int number = 2; hasStore(server, domain); number++) domain = "nokv-" + number;
      var reporter = JmxReporter.forRegistry(registry).registerWith(server).inDomain(domain).build();
      reporters.push(() -> {
        synchronized (server) {
          reporter.close();
        }
      });
      reporter.start();
    }
  }

  private static boolean hasStore(MBeanServer server, String domain) {
    try {
      return !server.queryNames(new ObjectName(domain + ":name=build.info,*"), null).isEmpty();
    } catch (MalformedObjectNameException e) {
      throw new AssertionError(e);
    }
  }

  private void startCsv(Node node, Options options) {
    String source = node.config().source();
    Path directory = Path.of(HomeDirectory.expand(options.text("csv_dir")));
    OutputPath.requireOutsideStores(node.vfs(), directory.toString());
    try {
      Files.createDirectories(directory);
    } catch (IOException e) {
      throw new ConfigException(source + ": metrics.csv_dir " + directory + " cannot be created: " + e);
    }
    var reporter = CsvReporter.forRegistry(registry).filter(NamedReporter.SINGLE).convertRatesTo(TimeUnit.SECONDS)
        .convertDurationsTo(TimeUnit.MICROSECONDS).withCsvFileProvider(new CsvFiles()).build(directory.toFile());
    start(reporter, options.duration("csv_interval"));
  }

  private void startLog(Duration interval) {
    var reporter = Slf4jReporter.forRegistry(registry).filter(NamedReporter.SINGLE)
        .outputTo(LoggerFactory.getLogger("nokv.metrics"))
        .convertDurationsTo(TimeUnit.MICROSECONDS).build();
    start(reporter, interval);
  }

  private void addJvm() {
    Runtime runtime = Runtime.getRuntime();
    Gauge<Long> used = () -> runtime.totalMemory() - runtime.freeMemory();
    Gauge<Long> max = runtime::maxMemory;
    Gauge<Integer> threads = () -> ManagementFactory.getThreadMXBean().getThreadCount();
    CumulativeGauge<Double> collection = () -> ManagementFactory.getGarbageCollectorMXBeans().stream()
        .mapToLong(bean -> bean.getCollectionTime()).sum() / 1000.0;
    CumulativeGauge<Double> uptime = () -> ManagementFactory.getRuntimeMXBean().getUptime() / 1000.0;
    gauges.gauge("jvm.heap_used_bytes", used);
    gauges.gauge("jvm.heap_max_bytes", max);
    gauges.gauge("jvm.threads", threads);
    gauges.gauge("jvm.gc_seconds", collection);
    gauges.gauge("jvm.uptime_seconds", uptime);
  }

  @Override
  public synchronized void close() {
    closed = true;
    for (Runnable reporter; (reporter = reporters.poll()) != null;) reporter.run();
    gauges.close();
  }
}

package nokv.micrometer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.Gauge;
import com.codahale.metrics.MetricRegistry;
import io.micrometer.core.instrument.MockClock;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.HistogramTimer;
import nokv.spi.OwnMetrics;
import nokv.spi.UpDownCounter;
import org.junit.jupiter.api.Test;

/** Goal: Prometheus gets the documented series through Micrometer. Method: scrapes Micrometer's registry. */
final class NoKVMetricsTest {
  private static final Path TOP = Path.of("../..");
  private static final Pattern ROW = Pattern
      .compile("`(\\w+\\.\\w+)`(?=(?:, `[\\w.]+`)* \\| (gauge|counter|timer|histogram)(?:,| \\|))");

  private final MockClock clock = new MockClock();
  private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT,
      new PrometheusRegistry(), clock);
  private final MetricRegistry source = new MetricRegistry();

  private static KvStore open(MetricRegistry metrics) {
    return NoKV.options().vfs("mem").set("engine.memory_budget", "16MiB").metrics(metrics).open();
  }

  /** Returns the values by name and labels. */
  private Map<String, Double> scrape() {
    clock.addSeconds(15);
    var samples = new TreeMap<String, Double>();
    registry.scrape().lines().filter(line -> !line.startsWith("#")).forEach(line -> {
      int space = line.lastIndexOf(' ');
      samples.put(line.substring(0, space), Double.valueOf(line.substring(space + 1)));
    });
    return samples;
  }

  private Set<String> scrapeNames() {
    var names = new TreeSet<String>();
    scrape().keySet().forEach(sample -> names.add(sample.replaceFirst("\\{.*", "")));
    return names;
  }

  private static List<String> documentedSeries(MatchResult row) {
    String name = "nokv_" + row.group(1).replace('.', '_');
    String histogram = name + "_distribution_seconds";
    return switch (row.group(2)) {
      case "gauge" -> List.of(name);
      case "counter" -> List.of(name.endsWith("_total") ? name : name + "_total");
      case "timer" -> List.of(histogram + "_bucket", histogram + "_sum", histogram + "_count", histogram + "_max");
      default -> List.of(name, name + "_count");
    };
  }

  @Test
  void aStoreHasExactlyTheDocumentedSeriesOfItsMetrics() throws IOException {
    try (var metrics = new NoKVMetrics(source); KvStore store = open(source)) {
      metrics.bindTo(registry);
      store.put(new byte[1], new byte[1]);
      var expected = new TreeSet<>(Set.of("nokv_build_info"));
      ROW.matcher(Files.readString(TOP.resolve("docs/reference/metrics.md"))).results()
          .filter(row -> source.getNames().contains(row.group(1)))
          .forEach(row -> expected.addAll(documentedSeries(row)));
      assertEquals(expected, scrapeNames());
      assertEquals(List.of(), scrape().entrySet().stream().filter(sample -> sample.getValue().isNaN()).toList());
    }
  }

  @Test
  void theDashboardAndTheAlertsFindAllSeriesButThoseOfServers() throws IOException {
    String queries = Files.readString(TOP.resolve("examples/monitoring/nokv-dashboard.json"))
        + Files.readString(TOP.resolve("examples/monitoring/nokv-alerts.yml"));
    var missing = new TreeSet<String>();
    Pattern.compile("nokv_(?!resp|cluster|region|transport|tso|client|placement|node|standby|backup|tls|jvm)\\w+")
        .matcher(queries).results()
        .forEach(series -> missing.add(series.group()));
    assertTrue(missing.contains("nokv_wal_sync_latency_distribution_seconds_bucket"));
    try (var metrics = new NoKVMetrics(source)) {
      metrics.bindTo(registry);
      try (KvStore _ = open(source)) {
        missing.removeAll(scrapeNames());
      }
    }
    assertEquals(Set.of(), missing);
  }

  @Test
  void metricsAndLabelsThatAreRegisteredLaterAppearAtOnce() {
    try (var metrics = new NoKVMetrics(source); var own = new OwnMetrics(source)) {
      metrics.bindTo(registry);
      source.meter("shop.visits").mark(4);
      source.register("shop.open_carts", new UpDownCounter()).dec();
      source.timer("shop.payment").update(2, TimeUnit.SECONDS);
      own.counter("shop.orders", "route", "/cart").inc(2);
      own.counter("shop.orders", "route", "a\"b\\n,c=\"\n").inc(3);
      own.gauge("shop.queue", () -> true, "kind", "mail", "zone", "");
      own.gauge("shop.broken", () -> {
        throw new IllegalStateException();
      });
      assertEquals(3, registry.get("nokv.shop.orders").tag("route", "a\"b\\n,c=\"\n").functionCounter().count());
      Map<String, Double> samples = scrape();
      assertEquals(4, samples.get("nokv_shop_visits_total"));
      assertEquals(-1, samples.get("nokv_shop_open_carts"));
      assertEquals(2, samples.get("nokv_shop_payment_seconds{quantile=\"0.5\"}"));
      assertEquals(1, samples.get("nokv_shop_payment_seconds_count"));
      assertEquals(2, samples.get("nokv_shop_orders_total{route=\"/cart\"}"));
      assertEquals(1, samples.get("nokv_shop_queue{kind=\"mail\",zone=\"\"}"));
      assertEquals(Double.NaN, samples.get("nokv_shop_broken"));
    }
  }

  @Test
  void computedMembersOfAFamilyComeChangeAndGo() {
    var regions = new ConcurrentHashMap<Integer, Gauge<Integer>>();
    try (var metrics = new NoKVMetrics(source); var own = new OwnMetrics(source)) {
      metrics.bindTo(registry);
      own.counter("wal.bytes");
      own.family("region.leader", "region", () -> Map.copyOf(regions));
      regions.put(1, () -> 1);
      scrape();
      assertEquals(1, scrape().get("nokv_region_leader{region=\"1\"}"));
      regions.put(1, () -> 0);
      assertEquals(0, scrape().get("nokv_region_leader{region=\"1\"}"));
      regions.clear();
      scrape();
      assertFalse(scrapeNames().contains("nokv_region_leader"));
    }
  }

  @Test
  void aTimerHasTheBucketsAndTheExactSum() {
    try (var metrics = new NoKVMetrics(source); var own = new OwnMetrics(source)) {
      metrics.bindTo(registry);
      HistogramTimer.in(source, "wal.sync_latency").update(3, TimeUnit.MILLISECONDS);
      HistogramTimer.in(source, "wal.sync_latency").update(100, TimeUnit.SECONDS);
      own.latencies("shop.checkout", "route", "/cart").record(5_000);
      Map<String, Double> samples = scrape();
      String name = "nokv_wal_sync_latency_distribution_seconds";
      assertEquals(0, samples.get(name + "_bucket{le=\"0.002048\"}"));
      assertEquals(1, samples.get(name + "_bucket{le=\"0.004096\"}"));
      assertEquals(1, samples.get(name + "_bucket{le=\"67.108864\"}"));
      assertEquals(2, samples.get(name + "_bucket{le=\"+Inf\"}"));
      assertEquals(100.003, samples.get(name + "_sum"), 1e-9);
      assertEquals(1, samples.get("nokv_shop_checkout_distribution_seconds_count{route=\"/cart\"}"));
    }
  }

  @Test
  void storesInOneRegistryAreCountedAndClosedSeparately() {
    var other = new MetricRegistry();
    try (var users = new NoKVMetrics(source, Tags.of("name", "users")); KvStore store = open(source)) {
      users.bindTo(registry);
      users.bindTo(registry);
      try (var orders = new NoKVMetrics(other, Tags.of("name", "orders")); KvStore _ = open(other)) {
        orders.bindTo(registry);
        store.transact(transaction -> transaction.put("key".getBytes(UTF_8), new byte[1]));
        assertEquals(1, scrape().get("nokv_txn_begun_total{name=\"users\"}"));
        assertEquals(0, scrape().get("nokv_txn_begun_total{name=\"orders\"}"));
      }
      try (var twin = new NoKVMetrics(other, Tags.of("name", "users"))) {
        assertThrows(IllegalStateException.class, () -> twin.bindTo(registry));
      }
      assertEquals(1, scrape().get("nokv_txn_begun_total{name=\"users\"}"));
      assertNull(scrape().get("nokv_txn_begun_total{name=\"orders\"}"));
    }
  }

  @Test
  void theGaugesOfAStoreGoWithItAndReturnWithTheNext() {
    try (var metrics = new NoKVMetrics(source)) {
      metrics.bindTo(registry);
      open(source).close();
      assertFalse(scrapeNames().contains("nokv_lsm_tables"));
      try (KvStore _ = open(source)) {
        System.gc();
        assertEquals(0, scrape().get("nokv_lsm_tables"));
      }
    }
  }

  @Test
  void nothingIsLeftAfterClose() {
    var metrics = new NoKVMetrics(source);
    try (KvStore store = open(source); var own = new OwnMetrics(source)) {
      metrics.bindTo(registry);
      own.counter("shop.orders", "route", "/cart");
      Timer syncs = registry.get("nokv.wal.sync_latency.distribution").timer();
      metrics.close();
      long count = syncs.count();
      store.put(new byte[1], new byte[1]);
      own.counter("shop.orders", "route", "/later");
      source.counter("shop.later");
      assertEquals(List.of(), registry.getMeters());
      assertEquals("", registry.scrape());
      assertEquals(count, syncs.count());
      assertThrows(IllegalStateException.class, () -> metrics.bindTo(registry));
    }
  }
}

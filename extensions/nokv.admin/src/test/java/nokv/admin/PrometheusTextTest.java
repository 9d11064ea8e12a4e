package nokv.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.Gauge;
import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Collectors;
import nokv.spi.CumulativeGauge;
import nokv.spi.HistogramTimer;
import nokv.spi.OwnMetrics;
import nokv.spi.UpDownCounter;
import org.junit.jupiter.api.Test;

final class PrometheusTextTest {
  private final MetricRegistry registry = new MetricRegistry();

  @Test
  void everyKindOfMetricHasItsTypeAndUnit() {
    registry.counter("resp.connections").inc(3);
    registry.meter("wal.syncs").mark(5);
    registry.timer("write.commit").update(Duration.ofMillis(500));
    registry.histogram("write.batch_bytes").update(100);
    assertEquals("""
        # HELP nokv_resp_connections_total resp.connections
        # TYPE nokv_resp_connections_total counter
        nokv_resp_connections_total 3
        # HELP nokv_wal_syncs_total wal.syncs
        # TYPE nokv_wal_syncs_total counter
        nokv_wal_syncs_total 5
        # HELP nokv_write_batch_bytes write.batch_bytes
        # TYPE nokv_write_batch_bytes summary
        nokv_write_batch_bytes{quantile="0.5"} 100
        nokv_write_batch_bytes{quantile="0.75"} 100
        nokv_write_batch_bytes{quantile="0.95"} 100
        nokv_write_batch_bytes{quantile="0.99"} 100
        nokv_write_batch_bytes{quantile="0.999"} 100
        nokv_write_batch_bytes_count 1
        # HELP nokv_write_commit_seconds write.commit
        # TYPE nokv_write_commit_seconds summary
        nokv_write_commit_seconds{quantile="0.5"} 0.5
        nokv_write_commit_seconds{quantile="0.75"} 0.5
        nokv_write_commit_seconds{quantile="0.95"} 0.5
        nokv_write_commit_seconds{quantile="0.99"} 0.5
        nokv_write_commit_seconds{quantile="0.999"} 0.5
        nokv_write_commit_seconds_count 1
        """, PrometheusText.write(registry));
  }

  @Test
  void valuesThatOnlyIncreaseAreExportedOnlyAsCounters() {
    registry.counter("resp.connections", UpDownCounter::new).inc(3);
    registry.counter("resp.connections_total").inc(4);
    registry.register("cache.hits", (CumulativeGauge<Long>) () -> 5L);
    registry.counter("jobs");
    assertEquals("""
        nokv_cache_hits_total counter
        nokv_jobs_total counter
        nokv_resp_connections gauge
        nokv_resp_connections_total counter
        """, lines("# TYPE "));
  }

  @Test
  void timersHaveBucketsThatCanBeAdded() {
    var timer = registry.timer("wal.sync_latency", HistogramTimer::new);
    timer.update(Duration.ofNanos(900));
    timer.update(Duration.ofMillis(1));
    timer.update(Duration.ofHours(1));
    String name = "nokv_wal_sync_latency_distribution_seconds";
    String[] series = lines(name).split("\n");
    assertEquals("_bucket{le=\"0.000008\"} 1", series[0]);
    assertEquals("_bucket{le=\"0.000512\"} 1", series[6]);
    assertEquals("_bucket{le=\"0.001024\"} 2", series[7]);
    assertEquals("_bucket{le=\"67.108864\"} 2", series[23]);
    assertEquals("_bucket{le=\"+Inf\"} 3", series[24]);
    assertEquals("_sum 3600.0010009", series[25]);
    assertEquals("_count 3", series[26]);
    assertEquals(name + " histogram\n", lines("# TYPE "));
  }

  @Test
  void metricsWithLabelsAreOneFamily() {
    var metrics = new OwnMetrics(registry);
    metrics.gauge("lsm.level_bytes", () -> 1, "level", "0");
    metrics.gauge("lsm.level_bytes", () -> 2, "level", "1");
    metrics.counter("shop.orders", "route", "/a", "status", "200").inc(3);
    metrics.latencies("shop.latency", "route", "/a").record(5_000_000);
    metrics.family("region.leader", "region", () -> Map.of(7L, (Gauge<Boolean>) () -> true));
    assertEquals("""
        # HELP nokv_lsm_level_bytes lsm.level_bytes
        # TYPE nokv_lsm_level_bytes gauge
        nokv_lsm_level_bytes{level="0"} 1
        nokv_lsm_level_bytes{level="1"} 2
        # HELP nokv_region_leader region.leader
        # TYPE nokv_region_leader gauge
        nokv_region_leader{region="7"} 1
        """, PrometheusText.write(registry).replaceAll("(?m)^.*shop.*\n", ""));
    assertEquals("{route=\"/a\",status=\"200\"} 3\n", lines("nokv_shop_orders_total"));
    assertTrue(lines("nokv_shop_latency_distribution_seconds").contains("_bucket{route=\"/a\",le=\"0.008192\"} 1\n"));
  }

  /** Returns the rest of the lines that begin like this. */
  private String lines(String begin) {
    return PrometheusText.write(registry).lines().filter(line -> line.startsWith(begin))
        .map(line -> line.substring(begin.length()) + "\n").collect(Collectors.joining());
  }

  @Test
  void onlyNumericGaugesAreWritten() {
    registry.register("a.text", (Gauge<String>) () -> "x");
    registry.register("b.truth", (Gauge<Boolean>) () -> true);
    registry.register("c.nan", (Gauge<Double>) () -> Double.NaN);
    registry.register("d.broken", (Gauge<Integer>) () -> {
      throw new IllegalStateException();
    });
    assertEquals("""
        # HELP nokv_b_truth b.truth
        # TYPE nokv_b_truth gauge
        nokv_b_truth 1
        # HELP nokv_c_nan c.nan
        # TYPE nokv_c_nan gauge
        nokv_c_nan NaN
        """, PrometheusText.write(registry));
  }

  @Test
  void namesAreMadeValidAndNeverTwiceTheSame() {
    registry.counter("level-0.files").inc();
    registry.counter("level_0.files").inc();
    registry.counter("odd \"name\"\n\\").inc();
    String text = PrometheusText.write(registry);
    assertEquals(1, text.lines().filter(line -> line.startsWith("nokv_level_0_files_total ")).count());
    assertTrue(text.contains("# HELP nokv_odd__name____total odd \"name\"\\n\\\\\n"), text);
    assertTrue(text.lines()
        .allMatch(line -> line.startsWith("# ") || line.matches("[a-zA-Z_:][a-zA-Z0-9_:]*(\\{[^}]*})? \\S+")), text);
  }
}

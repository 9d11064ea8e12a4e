package nokv.spi;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class OwnMetricsTest {
  @Test
  void aLaterOwnerReplacesMetricsAndClosingTheEarlierOneKeepsThem() {
    var registry = new MetricRegistry();
    var first = new OwnMetrics(registry);
    first.gauge("lsm.tables", () -> 1);
    first.gauge("wal.segments", () -> 1);
    var second = new OwnMetrics(registry);
    second.gauge("lsm.tables", () -> 2);
    assertEquals(Map.of("tables", 1), first.stats("lsm"), "each scope returns its own metrics");
    first.close();
    assertEquals(Set.of("lsm.tables"), registry.getNames());
    assertEquals(2, registry.getGauges().get("lsm.tables").getValue());
    second.close();
    assertEquals(Set.of(), registry.getNames());
  }

  @Test
  void metricsWithLabelsShareOneEntryAndAreLimitedInNumber() {
    var registry = new MetricRegistry();
    try (var metrics = new OwnMetrics(registry)) {
      metrics.counter("shop.orders", "route", "a\"b", "status", "200").inc(2);
      metrics.counter("shop.orders", "route", "a\"b", "status", "200").inc();
      assertEquals(Map.of("route=\"a\\\"b\",status=\"200\"", 3L), registry.getGauges().get("shop.orders").getValue());
      for (int i = 0; i < 2 * LabelledMetrics.MAX_METRICS; i++) metrics.counter("shop.clients", "name", "" + i).inc();
      var values = (Map<?, ?>) registry.getGauges().get("shop.clients").getValue();
      assertEquals(LabelledMetrics.MAX_METRICS, values.size());
      assertEquals(LabelledMetrics.MAX_METRICS + 1L, values.get("name=\"other\""));
      assertThrows(IllegalArgumentException.class, () -> metrics.counter("shop.orders", "Route-1", "x"));
      assertEquals(Map.of(), metrics.stats("shop"));
    }
    assertEquals(Set.of(), registry.getNames());
  }
}

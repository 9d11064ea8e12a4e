package nokv.spring;

import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.runtime.metrics.Series;
import org.jspecify.annotations.Nullable;

/** Checks a store, for the health indicators of both versions of Spring Boot. Writes nothing. Thread-safe. */
final class StoreHealth {
  /** Boot's own annotation for this condition is in another package in each version. */
  static final String ENABLED = "${management.health.nokv.enabled:${management.health.defaults.enabled:true}}";

  private static final Duration MAX_WAIT = Duration.ofSeconds(10);
  /** The other metrics must arrive in time, also while a cluster does not answer. */
  private static final Duration MAX_WAIT_OF_GAUGE = Duration.ofSeconds(1);

  private final KvStore store;
  private final MetricRegistry metrics;

  record Report(String status, Map<String, Object> details) {}

  StoreHealth(KvStore store, MetricRegistry metrics) {
    this.store = store;
    this.metrics = metrics;
  }

  Report report() {
    var details = new LinkedHashMap<String, Object>();
    String problem = problem(MAX_WAIT);
    if (problem != null) details.put("error", problem);
    if (gauge("disk.free_bytes") instanceof Double free) details.put("freeBytes", free.longValue());
    return new Report(problem == null ? "UP" : "DOWN", details);
  }

  boolean isReady() {
    return problem(MAX_WAIT_OF_GAUGE) == null;
  }

  private @Nullable String problem(Duration maxWait) {
    if (gauge("lsm.read_only") instanceof Double readOnly && readOnly == 1) {
      return "the store accepts no writes after a failure of its disk or an internal error; the log has the cause. "
          + "Restart the application";
    }
    try {
      store.getAsync(ColumnFamily.CACHE, new byte[0]).toCompletableFuture().get(maxWait.toMillis(),
          TimeUnit.MILLISECONDS);
      return null;
    } catch (TimeoutException e) {
      return "the store did not answer a read within " + maxWait.toSeconds() + " s";
    } catch (ExecutionException | NoKVException e) {
      return "a read failed: " + e.getMessage();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return "the check was interrupted";
    }
  }

  private @Nullable Double gauge(String name) {
    Metric metric = metrics.getMetrics().get(name);
    return metric == null ? null : Series.value(metric);
  }
}

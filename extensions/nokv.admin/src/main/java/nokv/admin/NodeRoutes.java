package nokv.admin;

import com.codahale.metrics.Gauge;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import nokv.service.AdminRequest;
import nokv.service.AdminResponse;
import nokv.service.Health;
import nokv.service.ServiceContext;
import nokv.spi.Oracle;
import org.jspecify.annotations.Nullable;

/** The routes about the node itself: its health, {@code /stats}, {@code /tso} and {@code /checkpoint}. */
final class NodeRoutes {
  private static final int MAX_BATCH = 10_000;

  private final ServiceContext.Host host;
  /** Creates a checkpoint of the given name and returns its directory; null = the process cannot, or not yet. */
  volatile @Nullable UnaryOperator<String> checkpointMaker;

  NodeRoutes(ServiceContext.Host host) {
    this.host = host;
  }

  AdminResponse stats(AdminRequest request) {
    return host.isReady() ? AdminResponse.json(200, host.stats()) : AdminResponse.text(503, "starting\n");
  }

  /** Like {@link #stats}, without the names of hot keys, which are data. */
  AdminResponse statsWithoutKeys(AdminRequest request) {
    if (!host.isReady()) return AdminResponse.text(503, "starting\n");
    var stats = new LinkedHashMap<>(host.stats());
    if (stats.get("hot_keys") instanceof Map<?, ?> hot) {
      var figures = new LinkedHashMap<Object, Object>(hot);
      figures.replaceAll((name, value) -> value instanceof List ? List.of() : value);
      stats.put("hot_keys", figures);
    }
    return AdminResponse.json(200, stats);
  }

  /** Answers {@code /tso?batch=N} with N timestamps in ascending order. */
  AdminResponse timestamps(AdminRequest request) {
    Oracle source = host.oracle();
    if (source == null) {
      return AdminResponse.text(503, "this process has no timestamp oracle, or it is not open yet\n");
    }
    String batch = request.parameters().getOrDefault("batch", "1");
    int count = batch.matches("\\d{1,6}") ? Integer.parseInt(batch) : 0;
    if (count < 1 || count > MAX_BATCH) {
      return AdminResponse.text(400,
          "invalid query " + request.query() + ", expected batch=N with N from 1 to " + MAX_BATCH + "\n");
    }
    var requests = new ArrayList<CompletableFuture<Long>>(count);
    for (int i = 0; i < count; i++) requests.add(source.next().toCompletableFuture());
    try {
      var timestamps = requests.stream().map(CompletableFuture::join).sorted().toList();
      return AdminResponse.json(200, Map.of("timestamps", timestamps));
    } catch (CompletionException e) {
      return AdminResponse.text(503, (e.getCause() == null ? e : e.getCause()).getMessage() + "\n");
    }
  }

  /** Answers {@code /checkpoint?name=N}. */
  AdminResponse checkpoint(AdminRequest request) {
    UnaryOperator<String> make = checkpointMaker;
    if (make == null) return AdminResponse.text(503, "this process has no store, or it is not open yet\n");
    String name = request.parameters().get("name");
    if (name == null) return AdminResponse.text(400, "name is missing, expected name=N\n");
    return AdminResponse.json(200, Map.of("directory", make.apply(name)));
  }

  AdminResponse health(AdminRequest request) {
    return answer(host.health());
  }

  /** Answers {@code /livez}, which fails only if a restart would help. It needs no other process. */
  AdminResponse liveness(AdminRequest request) {
    return answer(host.isReady() && reports("read_only", "stopped")
        ? Health.failed("the store has stopped after a failure; see the log, then restart the node")
        : Health.OK);
  }

  /** Answers {@code /readyz}. A store of a cluster that cannot write still serves, through the others. */
  AdminResponse readiness(AdminRequest request) {
    Health health = host.health();
    if (!health.isReady() && !health.status().equals("unwritable")) return answer(health);
    return answer(reports("catching_up") ? Health.waiting("this store does not vote yet, or lags") : Health.OK);
  }

  private boolean reports(String... flags) {
    return host.stats().values().stream().anyMatch(group -> group instanceof Map<?, ?> figures
        && Stream.of(flags).map(figures::get).anyMatch(Boolean.TRUE::equals));
  }

  private AdminResponse answer(Health health) {
    var tree = new LinkedHashMap<String, Object>(Map.of("status", health.status()));
    if (host.node().environment().metrics().getMetrics().get("cluster.stores_may_fail") instanceof Gauge<?> gauge
        && gauge.getValue() instanceof Integer stores && stores >= 0) {
      tree.put("stores_may_fail", stores);
    }
    if (health.reason() != null) tree.put(health.isReady() ? "warning" : "cause", health.reason());
    return AdminResponse.json(health.isReady() ? 200 : 503, tree);
  }
}

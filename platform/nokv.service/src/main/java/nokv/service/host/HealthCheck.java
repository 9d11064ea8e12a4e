package nokv.service.host;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.runtime.Node;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.history.UnfinishedImports;
import nokv.runtime.standby.StandbyStore;
import nokv.service.Health;
import nokv.service.Service;
import nokv.spi.NodeConfig;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/** Derives the health of a process from its parts. */
final class HealthCheck {
  /** Without a majority of the stores, {@code /health} must answer before the tool that asks gives up. */
  private static final Duration PROBE_LIMIT = Duration.ofSeconds(2);

  private HealthCheck() {}

  /**
   * Returns the first reason why the process is not ready, or else all warnings.
   *
   * @param stats by part; a part reports {@code waits_for}, {@code read_only}, {@code unwritable} or {@code warning}
   * @param probe throws if the store does not work; returns a warning about its data, or null
   */
  static Health of(Map<String, Object> stats, Map<String, Service> services, Supplier<@Nullable String> probe) {
    if (reported(stats, "waits_for").findFirst().orElse(null) instanceof String what) return Health.waiting(what);
    var warnings = new ArrayList<>(reported(stats, "warning").filter(String.class::isInstance).toList());
    try {
      for (Service service : services.values()) {
        Health health = service.health();
        if (!health.isReady()) return health;
        if (health.reason() != null) warnings.add(health.reason());
      }
      if (probe.get() instanceof String warning) warnings.add(warning);
    } catch (RuntimeException e) {
      boolean overloaded = e instanceof BusyException || e.getCause() instanceof BusyException;
      String cause = String.valueOf(e.getMessage());
      return overloaded ? new Health("overloaded", cause) : Health.failed(cause);
    }
    if (reported(stats, "read_only").anyMatch(Boolean.TRUE::equals)) {
      return new Health("read-only", "an earlier disk failure; see the log, then restart the node");
    }
    if (reported(stats, "unwritable").findFirst().orElse(null) instanceof String why) {
      return new Health("unwritable", why);
    }
    return warnings.isEmpty()
        ? Health.OK
        : Health.warning(warnings.stream().map(Object::toString).collect(Collectors.joining("; ")));
  }

  /** Returns the state of a process that waits. What a part waits for explains more than the failed request. */
  static Health waiting(Map<String, Object> stats, String reason) {
    return Health.waiting(reported(stats, "waits_for").findFirst().orElse(null) instanceof String what ? what : reason);
  }

  private static Stream<Object> reported(Map<String, Object> stats, String name) {
    return stats.values().stream().mapMulti((group, found) -> {
      if (group instanceof Map<?, ?> figures && figures.get(name) instanceof Object value) found.accept(value);
    });
  }

  /**
   * Fails if the store does not answer, or if a cluster has only a part of a restore. Returns the warning about
   * unfinished imports, or null.
   */
  static @Nullable String probe(Node node) {
    KvStore data = node.store().unwrap(StandbyStore.class).map(StandbyStore::unguarded).orElse(node.store());
    NodeConfig config = node.config();
    var warning = new AtomicReference<@Nullable String>();
    RequestDeadline.run(node.environment().clock(), PROBE_LIMIT, () -> {
      boolean servesClients = config.storeId() == null || node.isStoreAndGateway();
      // A store that only keeps data is healthy also while its cluster refuses ordinary clients.
      data.get(servesClients ? ColumnFamily.DEFAULT : ColumnFamily.STANDBY, new byte[0]);
      if (!servesClients) return;
      boolean isClient = !config.topology().embedded();
      if (isClient && UnfinishedMark.ofCluster(data) instanceof String reason) throw new NoKVException(reason);
      warning.set(UnfinishedImports.warning(data.get(ColumnFamily.STANDBY, UnfinishedImports.key())));
    });
    return warning.get();
  }
}

package nokv.admin;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.runtime.access.Security;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.standby.StandbyStore;
import nokv.service.AdminRoute.Access;
import nokv.spi.Clock;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.txn.RequestDeadline;
import org.jspecify.annotations.Nullable;

/**
 * The passwords of the frontends' operators, which protect the admin endpoint if it has none of its own. Users can be
 * stored, and changed through another process, so each request reads them. Thread-safe.
 *
 * <p>Operators need the endpoint most when the store fails. Routes without data then go by the users that were read
 * last. If there are none, they go by the configuration, and must not change anything.
 */
final class OperatorLogins {
  private static final Duration READ_LIMIT = Duration.ofSeconds(2);
  private static final long PAUSE_AFTER_FAILURE_NANOS = 10_000_000_000L;

  private record Failure(NoKVException cause, long nanos) {}

  private final NodeConfig config;
  private final Clock clock;
  private final List<ProtocolFrontendProvider> frontends;
  private final boolean storesAuthenticate;
  private volatile @Nullable KvStore store;
  private volatile @Nullable List<Predicate<byte[]>> lastRead;
  private volatile @Nullable Failure failure;

  OperatorLogins(NodeConfig config, PluginRegistry plugins, Clock clock) {
    this.config = config;
    this.clock = clock;
    frontends = plugins.all().stream().filter(ProtocolFrontendProvider.class::isInstance)
        .map(ProtocolFrontendProvider.class::cast).filter(each -> config.plugins().frontends().contains(each.name()))
        .toList();
    storesAuthenticate = !config.topology().embedded() && Security.of(config).authenticates();
  }

  void readFrom(KvStore opened) {
    store = opened;
  }

  /**
   * Returns a test of passwords for each frontend that requires a login.
   *
   * @param changes true if the request may change something
   * @throws NoKVException if the request has to wait until the users can be read
   */
  List<Predicate<byte[]>> required(Access access, boolean changes) {
    KvStore from = store;
    if (from == null) return read(null);
    if (access == Access.DATA) {
      // A restore into a running cluster may write data before the users that protect them.
      boolean restorable = !config.topology().embedded() && from.unwrap(StandbyStore.class).isEmpty();
      if (restorable && UnfinishedMark.ofCluster(from) instanceof String reason) throw new UnavailableException(reason);
      return read(from);
    }
    Failure recent = failure;
    if (recent == null || clock.nanos() - recent.nanos > PAUSE_AFTER_FAILURE_NANOS || changes
        || config.topology().embedded()) {
      try {
        var found = new ArrayList<Predicate<byte[]>>();
        RequestDeadline.run(clock, READ_LIMIT, () -> found.addAll(read(from)));
        return found;
      } catch (NoKVException e) {
        recent = new Failure(e, clock.nanos());
        failure = recent;
      }
    }
    List<Predicate<byte[]>> known = lastRead;
    if (known != null) return known;
    // During its copy, a standby refuses every use of its data by itself.
    boolean copies = from.unwrap(StandbyStore.class).filter(each -> each.record().phase() == Phase.COPYING).isPresent();
    if (!changes || copies) return read(null);
    throw new UnavailableException("the users cannot be read, so only metrics.password could allow this request: "
        + recent.cause.getMessage());
  }

  private List<Predicate<byte[]>> read(@Nullable KvStore from) {
    var found = new ArrayList<Predicate<byte[]>>();
    for (ProtocolFrontendProvider frontend : frontends) {
      if (frontend.operatorPasswords(config.options(frontend), from, clock) instanceof Predicate<byte[]> test) {
        found.add(test);
      }
    }
    // No password stands in for the token or the client certificate that the stores require.
    if (found.isEmpty() && storesAuthenticate) found.add(_ -> false);
    if (from != null) {
      lastRead = found;
      failure = null;
    }
    return found;
  }
}

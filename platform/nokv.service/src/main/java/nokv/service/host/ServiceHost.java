package nokv.service.host;

import com.codahale.metrics.Counting;
import com.codahale.metrics.Gauge;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.stream.Stream;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.runtime.Node;
import nokv.runtime.access.PortRule;
import nokv.runtime.assembly.ServiceStarter;
import nokv.runtime.plugins.OpenedPlugin;
import nokv.runtime.plugins.UnusedOptions;
import nokv.runtime.standby.StandbyStore;
import nokv.runtime.version.BuildVersion;
import nokv.service.Failures;
import nokv.service.Health;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.service.ServiceProvider.Stage;
import nokv.spi.LabelledMetrics;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.PluginRegistry;
import nokv.spi.Port;
import nokv.spi.ProtocolFrontend;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.Role;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * The order of a process
 *
 *   services of the stage PROCESS     so that the admin endpoint can report the recovery of the store
 *   the store, or a role              a store that is also a gateway then takes part, and waits for its cluster
 *   services of the stage STORE       each gets the store within the wrappers of those before it
 *   services of the stage CLIENT
 *   frontends
 *
 * The parts close from the bottom up. One thread opens them; the getters may be called from any thread meanwhile.
 * So may `close`, once the store is open: the opening thread then fails at its next part.
 */
/** Opens the services of a process with its store and frontends, and closes them all. Thread-safe. */
public final class ServiceHost implements ServiceContext.Host, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger("nokv.service");
  private static final Duration CLUSTER_PAUSE = Duration.ofMillis(100);
  private static final Duration START_WAIT = Duration.ofSeconds(2);

  private enum State { STARTING, READY, STOPPING }

  private final Node node;
  private final List<ServiceProvider> providers = new ArrayList<>();
  private final List<UnusedOptions> unused;
  private final Deque<AutoCloseable> parts = new ArrayDeque<>();
  /** Held while frontends may answer clients although the host is not ready. */
  private final ReentrantLock finishingStart = new ReentrantLock();
  private volatile Map<String, Service> services = Map.of();
  private volatile Map<String, ProtocolFrontend> frontends = Map.of();
  private volatile State state = State.STARTING;
  /** Within the wrappers of the services that are open. */
  private volatile @Nullable KvStore store;
  private volatile @Nullable String role;
  private volatile @Nullable Oracle oracle;
  /** Why a store that is also a gateway does not open its frontends yet. */
  private volatile @Nullable String waitsFor;

  /**
   * Opens nothing yet. The host closes the node.
   *
   * @param names the services; those that do not run in such a process are left out
   */
  public ServiceHost(Node node, List<String> names) {
    this.node = node;
    parts.push(node);
    NodeConfig asGateway = node.isStoreAndGateway() ? node.config().withStoreId(null) : node.config();
    for (String name : new LinkedHashSet<>(names)) {
      ServiceProvider provider = provider(node.config(), node.plugins(), name);
      if (provider.runsIn(node.config()) || provider.runsIn(asGateway)) providers.add(provider);
    }
    providers.sort(Comparator.comparingInt(ServiceProvider::priority).reversed());
    // The servers of a cluster share their file with its clients.
    unused = UnusedOptions.of(node.config(), node.plugins(),
        isCluster() ? servicesOfServer(node.config(), node.plugins()) : names);
  }

  /** Returns the services of a server: those with a priority above 0, then those that the configuration names. */
  public static List<String> servicesOfServer(NodeConfig config, PluginRegistry plugins) {
    var unnamed = plugins.all(ServiceProvider.class).stream().filter(each -> each.priority() > 0);
    return Stream.concat(unnamed.map(ServiceProvider::name), config.services().stream()).distinct().toList();
  }

  /** Returns a provider, or throws a {@link ConfigException} that says how to get it. */
  public static ServiceProvider provider(NodeConfig config, PluginRegistry plugins, String name) {
    List<String> installed = plugins.names(ServiceProvider.class);
    if (installed.contains(name)) return plugins.get(ServiceProvider.class, name);
    throw ServiceStarter.notInstalled(config, name, installed);
  }

  /**
   * Opens the services of the stage {@link Stage#PROCESS} and the store, without waiting for a cluster.
   *
   * @param frontendNames the frontends that will follow
   * @throws ConfigException if a port of the process breaks the {@link PortRule}; nothing was opened
   */
  public void openStore(List<String> frontendNames) {
    if (store != null) return;
    var running = new ArrayList<Provider>(providers);
    for (String name : frontendNames) running.add(node.plugins().get(ProtocolFrontendProvider.class, name));
    PortRule.check(node.config(), node.plugins(), running, false);
    open(Stage.PROCESS);
    add(node);
    store = node.store();
    oracle = node.oracle();
  }

  /**
   * Opens the store, the services and the frontends, and returns when they are ready. After a failure, close the host.
   *
   * @param awaitStore waits until the node's store can be used; may be called several times
   */
  public void openNode(List<String> frontendNames, Consumer<KvStore> awaitStore) {
    openStore(frontendNames);
    if (node.isStoreAndGateway()) awaitCluster();
    // The cluster has the record of a standby.
    if (isCluster() && node.store().unwrap(StandbyStore.class).isPresent()) awaitStore.accept(node.store());
    List<Service> early = List.copyOf(services.values());
    open(Stage.STORE);
    for (Service service : early) store = service.wrap(store());
    if (providers.stream().anyMatch(each -> each.stage() == Stage.CLIENT && !each.exclusive())) {
      awaitStore.accept(node.store());
    }
    open(Stage.CLIENT);
    finishingStart.lock();
    try {
      finishStart(frontendNames, awaitStore);
    } finally {
      finishingStart.unlock();
    }
  }

  private void finishStart(List<String> frontendNames, Consumer<KvStore> awaitStore) {
    for (String name : frontendNames) openFrontend(name);
    announceStart();
    awaitStore.accept(node.store());
    for (ProtocolFrontend frontend : frontends.values()) Stages.await(frontend.ready());
    synchronized (this) {
      requireNotStopping();
      state = State.READY;
    }
  }

  /**
   * Waits until the cluster may be served, or this host closes. No failure ends the wait, because the cluster needs
   * this store: to answer at all, and to finish a restore.
   */
  private void awaitCluster() {
    while (true) {
      requireNotStopping();
      try {
        node.guardAsGateway();
        // The cluster also answers a store that takes no part in it.
        if (node.stats().get("identity") instanceof Map<?, ?> own && own.get("waits_for") instanceof String obstacle) {
          throw new UnavailableException(obstacle);
        }
        store = node.store();
        waitsFor = null;
        return;
      } catch (NoKVException e) {
        String reason = Failures.describe(e);
        boolean isNews = waitsFor == null || !e.retryable() && !reason.equals(waitsFor);
        if (isNews && state == State.STARTING) LOG.info("the frontends wait for the cluster: {}", reason);
        waitsFor = reason;
      }
      LockSupport.parkNanos(CLUSTER_PAUSE.toNanos());
    }
  }

  private void requireNotStopping() {
    if (state == State.STOPPING) throw new ClosedException("the process was stopped during its start");
  }

  /** Adds a part, or closes it if the others are closed. */
  private synchronized void add(AutoCloseable part) {
    parts.push(part);
    if (state == State.STOPPING) close();
    requireNotStopping();
  }

  /** Starts a role in place of the store, with the services of the stage {@link Stage#PROCESS}. */
  public void openRole(Role started) {
    role = started.name();
    PortRule.check(node.config(), node.plugins(),
        providers.stream().filter(each -> each.stage() == Stage.PROCESS).toList(), started.name().equals("tso"));
    open(Stage.PROCESS);
    parts.push(started.start().start(node.config(), node.environment(), node.plugins()));
    if (parts.peek() instanceof Oracle timestamps) oracle = timestamps;
    announceStart();
    state = State.READY;
  }

  private boolean isCluster() {
    return !node.config().topology().embedded();
  }

  private void open(Stage stage) {
    for (ServiceProvider provider : providers) {
      if ((provider.exclusive() ? Stage.CLIENT : provider.stage()) != stage) continue;
      var context = new HostedContext(this, provider, store);
      Service service = provider.exclusive() && isCluster()
          ? new ExclusiveService(provider.name(), node.register("service " + provider.name()), node.environment(),
              () -> OpenedPlugin.require(provider, provider.open(context)))
          : OpenedPlugin.require(provider, provider.open(context));
      add(service);
      services = with(services, provider.name(), service);
      if (store != null && !provider.exclusive()) store = service.wrap(store());
    }
    if (stage == Stage.PROCESS) add(new CertificateMonitor(node.config(), node.environment()));
  }

  private void openFrontend(String name) {
    var provider = node.plugins().get(ProtocolFrontendProvider.class, name);
    Options options = node.config().options(provider);
    ProtocolFrontend frontend = provider.open(node.environment(), options, node.config(), store(), this::nodeStats,
        node::vfs);
    add(OpenedPlugin.require(provider, frontend));
    // A frontend that declares no port shows its address only now.
    if (provider.ports(options).isEmpty() && frontend.address() instanceof InetSocketAddress bound) {
      PortRule.checkFrontend(node.config(), node.plugins(), new Port(name,
          bound.getHostString() + ":" + bound.getPort(), false, "the plugin declares no port that requires a login"));
    }
    frontends = with(frontends, name, frontend);
  }

  private void announceStart() {
    for (UnusedOptions each : unused) each.report(node.config(), node.environment().events());
    for (Service service : services.values()) {
      service.started();
      add(service::stopping);
    }
  }

  private static <T> Map<String, T> with(Map<String, T> map, String name, T value) {
    var more = new LinkedHashMap<>(map);
    more.put(name, value);
    return Collections.unmodifiableMap(more);
  }

  /** Returns the store within the wrappers of the services. */
  public KvStore store() {
    if (store instanceof KvStore open) return open;
    throw new IllegalStateException(role == null ? "the store is not open yet" : role + " has no store");
  }

  @Override
  public Node node() {
    return node;
  }

  @Override
  public String version() {
    return BuildVersion.VERSION;
  }

  @Override
  public boolean isReady() {
    return state == State.READY;
  }

  @Override
  public @Nullable String role() {
    return role;
  }

  @Override
  public @Nullable Oracle oracle() {
    return oracle;
  }

  @Override
  public Map<String, ProtocolFrontend> frontends() {
    return frontends;
  }

  @Override
  public Map<String, Service> services() {
    return services;
  }

  @Override
  public Map<String, Object> stats() {
    var stats = new LinkedHashMap<String, Object>();
    services.forEach((name, service) -> {
      try {
        Map<String, Object> own = service.stats();
        if (!own.isEmpty()) stats.put(name, own);
      } catch (RuntimeException e) {
        stats.put(name, Map.of("warning", "the service " + name + " has no statistics: " + e));
      }
    });
    stats.putAll(role == null ? nodeStats() : roleStats());
    if (!unused.isEmpty()) stats.put("config", configStats());
    return stats;
  }

  private Map<String, Object> configStats() {
    var stats = new LinkedHashMap<String, Object>();
    stats.put("unused_options", unused.stream().map(UnusedOptions::message).toList());
    List<String> risks = unused.stream().filter(UnusedOptions::protectsData).map(UnusedOptions::message).toList();
    if (!risks.isEmpty()) stats.put("warning", String.join("; ", risks));
    return stats;
  }

  private Map<String, Object> nodeStats() {
    var stats = new LinkedHashMap<>(node.stats());
    for (ProtocolFrontend frontend : frontends.values()) stats.putAll(frontend.stats());
    return stats;
  }

  /** Returns every gauge, counter and count by name, without those that have labels. */
  private Map<String, Object> roleStats() {
    var stats = new LinkedHashMap<String, Object>();
    new TreeMap<>(node.environment().metrics().getMetrics()).forEach((name, metric) -> {
      if (metric instanceof LabelledMetrics) return;
      if (metric instanceof Gauge<?> gauge) stats.put(name, String.valueOf(gauge.getValue()));
      else if (metric instanceof Counting counting) stats.put(name, counting.getCount());
    });
    if (oracle instanceof Oracle timestamps) stats.put("oracle", timestamps.stats());
    return stats;
  }

  @Override
  public Health health() {
    try {
      node.environment().failStop().check();
    } catch (NoKVException stopped) {
      return Health.failed(String.valueOf(stopped.getMessage()));
    }
    if (state == State.STARTING && !isCluster()) awaitStart();
    return switch (state) {
      case STARTING -> waitsFor instanceof String reason
          ? HealthCheck.waiting(stats(), reason)
          : new Health("starting", null);
      case STOPPING -> new Health("stopping", null);
      case READY -> HealthCheck.of(stats(), services, () -> role == null ? HealthCheck.probe(node) : null);
    };
  }

  /** A client that has had a reply expects a healthy node. In a cluster, the rest of the start can take any time. */
  private void awaitStart() {
    try {
      if (finishingStart.tryLock(START_WAIT.toMillis(), TimeUnit.MILLISECONDS)) finishingStart.unlock();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Closes all parts. Continues after a failure, then throws the first one. */
  @Override
  public synchronized void close() {
    state = State.STOPPING;
    NoKVException failure = null;
    for (AutoCloseable part; (part = parts.poll()) != null;) {
      try {
        part.close();
      } catch (Exception | LinkageError e) {
        var known = e instanceof NoKVException own ? own : new NoKVException("cannot stop a part: " + e, e);
        if (failure == null) failure = known;
        else failure.addSuppressed(known);
      }
    }
    if (failure != null) throw failure;
  }
}

package nokv.conformance;

import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import nokv.api.KvStore;
import nokv.runtime.Node;
import nokv.service.Health;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.ProtocolFrontend;
import nokv.spi.Timer.Cancellable;
import nokv.spi.Vfs;
import org.jspecify.annotations.Nullable;

/** The process around a service under test. Its timer counts the service's tasks. */
final class SingleServer implements ServiceContext, ServiceContext.Host {
  private final Node node;
  private final ServiceProvider provider;
  private final Environment environment;
  /** A token for each task that has neither run nor been cancelled. */
  private final Set<Object> scheduled = ConcurrentHashMap.newKeySet();

  SingleServer(Node node, ServiceProvider provider) {
    this.node = node;
    this.provider = provider;
    Environment real = node.environment();
    environment = new Environment(real.clock(), real.io(), real.background(), this::schedule, real.random(),
        real.memory(), real.metrics(), real.syncs(), real.events());
  }

  private Cancellable schedule(Duration delay, Runnable task) {
    var token = new Object();
    scheduled.add(token);
    Cancellable waiting = node.environment().timer().schedule(delay, () -> {
      scheduled.remove(token);
      task.run();
    });
    return () -> {
      scheduled.remove(token);
      waiting.cancel();
    };
  }

  int scheduledTasks() {
    return scheduled.size();
  }

  @Override
  public Options options() {
    return node.config().options(provider);
  }

  @Override
  public Environment environment() {
    return environment;
  }

  @Override
  public KvStore store() {
    return node.store();
  }

  @Override
  public Vfs vfs() {
    return node.vfs();
  }

  @Override
  public String directory() {
    node.store();
    String directory = node.config().directory() + "/services/" + provider.name();
    vfs().createDirectories(directory);
    return directory;
  }

  @Override
  public Host host() {
    return this;
  }

  @Override
  public Node node() {
    return node;
  }

  @Override
  public String version() {
    return "(test)";
  }

  @Override
  public boolean isReady() {
    return true;
  }

  @Override
  public @Nullable String role() {
    return null;
  }

  @Override
  public Oracle oracle() {
    return node.oracle();
  }

  @Override
  public Map<String, ProtocolFrontend> frontends() {
    return Map.of();
  }

  @Override
  public Map<String, Service> services() {
    return Map.of();
  }

  @Override
  public Map<String, Object> stats() {
    return node.stats();
  }

  @Override
  public Health health() {
    return Health.OK;
  }
}

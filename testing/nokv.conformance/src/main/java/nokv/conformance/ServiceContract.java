package nokv.conformance;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import nokv.api.KvStore;
import nokv.runtime.Node;
import nokv.service.AdminRoute;
import nokv.service.Health;
import nokv.service.Panel;
import nokv.service.Service;
import nokv.service.ServiceProvider;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Contract of {@link Service}. The service runs on an embedded store in memory, so {@code nokv.engine.lsm},
 * {@code nokv.vlog} and {@code nokv.vfs} must be on the class path. An option {@code listen_addr} gets a free port.
 *
 * <p>Preview.
 */
public abstract class ServiceContract extends ProviderContract<ServiceProvider> {
  private static final byte[] KEY = {'k'};

  private SingleServer server;
  private ServiceProvider provider;
  private Service service;
  private KvStore store;
  private boolean isOpen;

  @BeforeEach
  final void openService() {
    NodeConfig config = withOptions(NodeConfig.embedded("data")).with("engine", "sync", "none")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of()));
    if (provider().options().stream().anyMatch(option -> option.name().equals("listen_addr"))) {
      config = config.with(provider().block(), "listen_addr", "127.0.0.1:0");
    }
    PluginRegistry plugins = PluginRegistry.installed().with(ServiceProvider.class, provider());
    provider = plugins.get(ServiceProvider.class, provider().name());
    assertTrue(provider.runsIn(config), "runsIn is false for a single server; override options() so that it runs");
    server = new SingleServer(Node.assemble(config, environment(), plugins), provider);
    open();
  }

  private void open() {
    service = provider.open(server);
    isOpen = true;
    store = service.wrap(server.store());
    service.started();
  }

  private void close() {
    if (!isOpen) return;
    isOpen = false;
    try (Service closing = service) {
      closing.stopping();
    }
  }

  @AfterEach
  final void closeAll() {
    if (server == null) return;
    try (Node _ = server.node()) {
      close();
    }
  }

  /**
   * Returns the running service, for further tests.
   *
   * @return the service; it is closed after the test
   */
  protected final Service service() {
    return service;
  }

  /**
   * Returns the store as an application has it, for further tests.
   *
   * @return the store within the service's wrapper
   */
  protected final KvStore store() {
    return store;
  }

  @Test
  void theStoreWithinItsWrapperReturnsWhatWasWritten() {
    store().put(KEY, new byte[] {1});
    store().transact(transaction -> {
      assertArrayEquals(new byte[] {1}, transaction.get(KEY));
      transaction.put(KEY, new byte[] {2});
    });
    assertArrayEquals(new byte[] {2}, store().get(KEY));
    assertTrue(store().unwrap(server.store().getClass()).isPresent(),
        "the wrapper hides the store from unwrap; extend ForwardingKvStore");
  }

  @Test
  void anExclusiveServiceOpensLastAndHasNoWrapper() {
    if (!provider().exclusive()) return;
    assertEquals(ServiceProvider.Stage.CLIENT, provider().stage());
    assertSame(store(), service().wrap(store()), "the other processes would lack its wrapper");
  }

  @Test
  void itBecomesReadyOnAnEmptyStore() {
    Await.result("the service is ready", service::health, Health::isReady);
  }

  @Test
  void itsStatisticsAndItsPanelAreJsonTrees() {
    assertTree("stats()", service().stats());
    if (service().panel() instanceof Panel panel) assertTree("the panel", panel.content());
  }

  private static void assertTree(String where, Object value) {
    switch (value) {
      case Map<?, ?> map -> map.forEach((name, member) -> assertTree(where + ": " + name, member));
      case List<?> list -> list.forEach(element -> assertTree(where, element));
      case null, default -> assertTrue(
          value == null || value instanceof String || value instanceof Number || value instanceof Boolean,
          () -> where + " is a " + value.getClass().getName() + ", expected a map, list, text, number or boolean");
    }
  }

  @Test
  void itsRoutesAreUniqueAndBeginWithItsName() {
    var seen = new HashSet<String>();
    for (AdminRoute route : service().routes()) {
      assertTrue((route.path() + "/").startsWith("/" + provider().name() + "/"), route.path());
      assertTrue(seen.add(route.method() + " " + route.path()), () -> route.path() + " is there twice");
      assertFalse(route.method().equals("POST") && route.access() == AdminRoute.Access.PUBLIC,
          () -> "every client could POST to " + route.path());
    }
  }

  @Test
  void closeCanBeRepeatedAndLeavesTheStoreOpenAndNoTaskOnTheTimer() {
    close();
    service.close();
    assertEquals(0, server.scheduledTasks(), "tasks that are still on the timer; close each PeriodicTask");
    server.store().put(KEY, KEY);
  }

  /** As when a lease comes back. */
  @Test
  void itOpensAgainInTheSameProcess() {
    close();
    open();
    itBecomesReadyOnAnEmptyStore();
  }
}

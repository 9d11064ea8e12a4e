package nokv.protocol.resp;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.KvStore;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import nokv.testkit.ManualClock;

/**
 * An in-memory store whose clock stands still until the test lets time pass. Thread-safe.
 */
public final class ManualTime implements AutoCloseable {
  private final ManualClock clock = new ManualClock(Duration.ofNanos(100));
  private final AtomicInteger tasks = new AtomicInteger();
  private volatile long stepMillis;
  private final Environment.Owned threads = Environment.system(2, 64 << 20, new MetricRegistry());
  private final Environment environment;
  private final NodeConfig config;
  private final Node node;

  public ManualTime() {
    environment = newEnvironment();
    config = NodeConfig.embedded("db").with("resp", "listen_addr", "127.0.0.1:0").with("engine", "sync", "none")
        .with("txn", "keep_versions", "1m")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of()));
    node = Node.assemble(config, environment, PluginRegistry.installed());
  }

  /** Returns an environment with this clock and metrics of its own. */
  private Environment newEnvironment() {
    var own = threads.environment();
    return new Environment(clock, this::execute, own.background(), own.timer(), own.random(), own.memory(),
        new MetricRegistry());
  }

  private void execute(Runnable task) {
    tasks.incrementAndGet();
    threads.environment().io().execute(() -> {
      try {
        task.run();
      } finally {
        tasks.decrementAndGet();
      }
    });
  }

  /** Returns when no short task is running, such as one that a command has started. */
  void awaitTasks() {
    Await.until("no task is running", () -> tasks.get() == 0);
  }

  public KvStore store() {
    return node.store();
  }

  /**
   * Starts a server that reads this clock too. It is closed with the store.
   *
   * @param options names and values, such as {@code "max_connections", "2"}
   */
  public TestServer serve(String... options) {
    return serve(node.store(), options);
  }

  /** Like the other method, on {@link #store} or a wrapper of it. */
  public TestServer serve(KvStore store, String... options) {
    return serve(store, environment, config, options);
  }

  /** Like {@link #serve}, but the server behaves as if other gateways write to the store. */
  TestServer serveGateway(String... options) {
    return serveGateway(node.store(), options);
  }

  /** Like the other method, on {@link #store} or a wrapper of it. */
  public TestServer serveGateway(KvStore store, String... options) {
    return serve(store, newEnvironment(), config.withTopology(TestServer.SINGLE_STORE_CONFIG), options);
  }

  private TestServer serve(KvStore store, Environment own, NodeConfig base, String... options) {
    var provider = new RespFrontendProvider();
    NodeConfig set = base;
    for (int i = 0; i < options.length; i += 2) set = set.with("resp", options[i], options[i + 1]);
    var frontend = provider.open(own, set.options(provider), set, store, Map::of);
    return new TestServer(store, new Environment.Owned(own, () -> {}), frontend, false);
  }

  long millis() {
    return clock.millis();
  }

  long nanos() {
    return clock.nanos();
  }

  public void pass(Duration time) {
    clock.advance(time);
  }

  /** Sets the wall clock to this difference from the time that has passed. */
  void stepTo(long millis) {
    clock.stepWallClock(Duration.ofMillis(millis - stepMillis));
    stepMillis = millis;
  }

  long stepMillis() {
    return stepMillis;
  }

  @Override
  public void close() {
    node.close();
    threads.close();
  }
}

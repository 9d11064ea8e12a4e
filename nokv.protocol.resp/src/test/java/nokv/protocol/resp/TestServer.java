package nokv.protocol.resp;

import com.codahale.metrics.MetricRegistry;
import java.net.SocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.server.RespFrontend;
import nokv.protocol.resp.server.admin.AllCommands;
import nokv.protocol.resp.settings.RespOptions;
import nokv.redis.RedisModule;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontend;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Timer;
import nokv.spi.Topology;
import nokv.testkit.RawClient;

/** A frontend on a free port with its own store; {@link #startAnother} starts a second one on the same store. */
public record TestServer(KvStore store, Environment.Owned threads, ProtocolFrontend frontend, boolean ownsStore)
    implements
      AutoCloseable {
  static final Topology SINGLE_STORE_CONFIG = new Topology(8, null,
      List.of(new Topology.Store(1, "127.0.0.1:1", "127.0.0.1:1", "127.0.0.1:1", "127.0.0.1:1")), List.of());

  /**
   * Starts a server with an in-memory store.
   *
   * @param options names and values, such as {@code "max_connections", "2"}
   */
  public static TestServer inMemory(String... options) {
    return on(NoKV.options().vfs("mem").set("engine.sync", "none").open(), options);
  }

  /**
   * Starts a server with an in-memory store.
   *
   * @param shared true to behave as if other gateways write to the store
   */
  public static TestServer inMemory(boolean shared, String... options) {
    return open(NoKV.options().vfs("mem").set("engine.sync", "none").open(), shared, true, options);
  }

  /**
   * Starts a server with an in-memory store.
   *
   * @param users users as in the node's file
   */
  public static TestServer inMemory(List<String> users) {
    return open(NoKV.options().vfs("mem").set("engine.sync", "none").open(), false, true,
        NodeConfig.embedded("unused").with("resp", "users", users));
  }

  /** Gives the present values the {@link OldLayouts}, as after an upgrade. */
  public void ageValues() {
    // A pass of the collector would take the new elements for garbage, until their metadata record is written.
    synchronized (((RespFrontend) frontend).collector()) {
      OldLayouts.rewriteAll(store);
    }
  }

  /** Starts a server that behaves as if other gateways write to the store. */
  public static TestServer gateway(KvStore store, String... options) {
    return open(store, true, true, options);
  }

  /** Like {@link #gateway}, but closing the server leaves the store open. */
  public static TestServer gatewayOn(KvStore store) {
    return open(store, true, false);
  }

  /** Starts a server with a module. Closing it leaves the store open. */
  static TestServer withModule(KvStore store, boolean shared, RedisModule module) {
    return open(PluginRegistry.installed().with(RedisModule.class, module).get(ProtocolFrontendProvider.class, "resp"),
        store, shared, false, NodeConfig.embedded("unused"), Environment.system(2, 64 << 20, new MetricRegistry()));
  }

  public TestServer startAnother(String... options) {
    return open(store, true, false, options);
  }

  /** Starts another gateway on a wrapper of the same store. */
  public TestServer startAnother(UnaryOperator<KvStore> wrap) {
    return open(wrap.apply(store), true, false);
  }

  public static TestServer on(KvStore store, String... options) {
    return open(store, false, true, options);
  }

  /**
   * Starts a server on a store.
   *
   * @param ownsStore true to close the store with the server
   */
  public static TestServer on(KvStore store, boolean ownsStore) {
    return open(store, false, ownsStore);
  }

  /** Starts a server that has a directory for its files, besides the store. */
  public static TestServer on(KvStore store, Path directory) {
    return open(store, false, false, NodeConfig.embedded(directory.toString()));
  }

  private static TestServer open(KvStore store, boolean shared, boolean ownsStore, String... options) {
    var config = NodeConfig.embedded("unused");
    for (int i = 0; i < options.length; i += 2) config = config.with("resp", options[i], options[i + 1]);
    return open(store, shared, ownsStore, config);
  }

  /** Starts a server whose clock and timer the test advances separately. */
  static TestServer withTime(Clock clock, Timer timer) {
    return withTime(NoKV.options().vfs("mem").set("engine.sync", "none").open(), clock, timer);
  }

  public static TestServer withTime(KvStore store, Clock clock, Timer timer) {
    var threads = Environment.system(2, 64 << 20, new MetricRegistry());
    Environment real = threads.environment();
    var manual = new Environment(clock, real.io(), real.background(), timer, real.random(), real.memory(),
        real.metrics());
    return open(store, false, true,
        NodeConfig.embedded("unused"), new Environment.Owned(manual, threads));
  }

  /** Starts a server in an environment, which it closes with the store. */
  static TestServer in(Environment.Owned threads, KvStore store, boolean shared) {
    return open(store, shared, true, NodeConfig.embedded("unused").with("resp", "close_timeout", "10ms"), threads);
  }

  /** Starts a server whose caches use nearly the whole heap, so that the memory for clients is at its minimum. */
  public static TestServer withLittleMemory() {
    var threads = Environment.system(2, Long.MAX_VALUE, new MetricRegistry());
    long heap = Runtime.getRuntime().maxMemory();
    threads.environment().memory().claimFlexible("caches", true, heap, heap, _ -> {});
    return open(NoKV.options().vfs("mem").set("engine.sync", "none").open(), false, true,
        NodeConfig.embedded("unused"), threads);
  }

  private static TestServer open(KvStore store, boolean shared, boolean ownsStore, NodeConfig options) {
    return open(store, shared, ownsStore, options, Environment.system(2, 64 << 20, new MetricRegistry()));
  }

  /** Starts a server on the same store that accepts no clients, as an import does. */
  public TestServer startImport() {
    var own = Environment.system(2, 64 << 20, new MetricRegistry());
    var config = NodeConfig.embedded("unused").withTopology(SINGLE_STORE_CONFIG);
    return new TestServer(store, own, new RespFrontend(own.environment(),
        RespOptions.of(config.options(new RespFrontendProvider())), config, store, Modules.NONE, AllCommands::table,
        Map::of, false), false);
  }

  private static TestServer open(KvStore store, boolean shared, boolean ownsStore, NodeConfig options,
      Environment.Owned threads) {
    return open(new RespFrontendProvider(), store, shared, ownsStore, options, threads);
  }

  private static TestServer open(ProtocolFrontendProvider provider, KvStore store, boolean shared, boolean ownsStore,
      NodeConfig options, Environment.Owned threads) {
    boolean hasAddress = options.blocks().getOrDefault("resp", Map.of()).containsKey("listen_addr");
    var config = hasAddress ? options : options.with("resp", "listen_addr", "127.0.0.1:0");
    // No store listens, so none could bypass a password.
    if (shared) config = config.withTopology(SINGLE_STORE_CONFIG).with("security", "trusted_network", true);
    return new TestServer(store, threads,
        provider.open(threads.environment(), config.options(provider), config, store, Map::of), ownsStore);
  }

  public CommandTable commands() {
    return ((RespFrontend) frontend).commands();
  }

  /** Returns a figure of the statistics, such as {@code connections_cut}. */
  long figure(String name) {
    return ((Number) ((Map<?, ?>) frontend.stats().get("resp")).get(name)).longValue();
  }

  public SocketAddress address() {
    return frontend.address();
  }

  public RawClient client() throws java.io.IOException {
    return new RawClient(address());
  }

  @Override
  public void close() {
    frontend.close();
    if (ownsStore) store.close();
    threads.close();
  }
}

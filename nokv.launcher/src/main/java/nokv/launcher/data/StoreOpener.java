package nokv.launcher.data;

import java.util.function.LongConsumer;
import nokv.admin.client.AdminStore;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.changes.ClusterHistory;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.launcher.cli.StoreAccess;
import nokv.launcher.cli.StoreSource;
import nokv.spi.Node;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.txn.Stages;

/**
 * The open store that a command works on: that of a cluster if the config lists stores, otherwise that of a directory
 * or a running node.
 */
record StoreOpener(KvStore store, StoreSource source, LongConsumer requireIssued,
    Runnable resources) implements AutoCloseable {
  private record Opened(KvStore store, LongConsumer requireIssued, Runnable resources) {}

  static StoreOpener open(NodeOptions options, PluginRegistry plugins, SessionSource.Use use) {
    var access = new StoreAccess(options, plugins);
    if (access.config().storeId() != null) {
      throw new ConfigException(
          "--store-id does not apply to this command, which reads the data of the whole cluster; remove it");
    }
    var used = access.config().topology().embedded()
        ? access.run(use != SessionSource.Use.READ,
            config -> open(config.withReadOnly(use == SessionSource.Use.READ), plugins, use),
            node -> new Opened(new AdminStore(node), version -> {}, () -> {}))
        : access.runOnCluster(config -> open(config, plugins, SessionSource.Use.CREATE));
    return new StoreOpener(used.answer().store, used.source(), used.answer().requireIssued, used.answer().resources);
  }

  private static Opened open(NodeConfig config, PluginRegistry plugins, SessionSource.Use use) {
    var threads = ProcessEnvironment.ofCommand(config, plugins);
    var node = Node.assemble(config, threads.environment(), plugins);
    Runnable resources = () -> {
      try (threads; node) {
        // closes the node first, then its threads
      }
    };
    try {
      if (use != SessionSource.Use.CREATE) NodeOptions.requireDirectory(node);
      return new Opened(node.store(), version -> requireIssued(node, version), resources);
    } catch (Throwable e) {
      resources.run();
      throw e;
    }
  }

  /** An embedded store cannot tell: while it is stopped, read-only openings issue versions of their own. */
  private static void requireIssued(Node node, long version) {
    if (node.config().topology().embedded()) return;
    var history = new ClusterHistory(node::register, node.environment().clock());
    Stages.await(node.oracle().next().thenCompose(now -> history.check(version, true)));
  }

  DataSession session() {
    var session = new DataSession(store, source);
    session.requireIssued = requireIssued;
    return session;
  }

  @Override
  public void close() {
    resources.run();
  }
}

package nokv.protocol.resp.replication;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ConfigException;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.replication.replica.ImportJob;
import nokv.protocol.resp.replication.replica.PrimaryAddress;
import nokv.protocol.resp.replication.replica.PrimaryFollower;
import nokv.protocol.resp.server.RespFrontend;
import nokv.protocol.resp.server.admin.AllCommands;
import nokv.protocol.resp.settings.RespOptions;
import nokv.redis.RedisModule;
import nokv.runtime.Node;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.Command;
import nokv.spi.NodeConfig;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Stages;

/**
 * The operator command {@code import} for a stopped node or a cluster: opens the store with a server that has no
 * clients. A running node offers the command itself, see {@link RespFrontend#operatorCommands}.
 */
final class ImportCommand {
  static final Command COMMAND = ImportJob.command(ImportCommand::run);

  private ImportCommand() {}

  private static Map<String, Object> run(Command.Context context) {
    boolean follows = context.arguments().bool("follow") && context.arguments().has("from");
    NodeConfig config = follows ? withLogin(context) : context.node();
    if (config.storeId() != null) {
      throw new ConfigException("--store-id does not apply to import, which writes to the whole cluster; remove it");
    }
    RespOptions options = RespOptions.of(config.options(context.plugins().get(ProtocolFrontendProvider.class, "resp")));
    try (Node node = Node.assemble(config, context.environment(), context.plugins())) {
      // Opening the store would create it.
      if (ImportJob.onlyAccepts(context.arguments()) && config.topology().embedded()
          && !node.vfs().exists(config.directory())) {
        throw new ConfigException("directory " + config.directory() + " does not exist; set it with --workdir DIR, "
            + "or name a running node with -Dmetrics.listen_addr=HOST:PORT");
      }
      UnfinishedMark mark = config.topology().embedded() ? node.openFor(UnfinishedMark.Operation.IMPORT) : null;
      try (var server = new RespFrontend(context.environment(), options, config, node.store(),
          new Modules(context.plugins().all(RedisModule.class)), AllCommands::table, node::stats, false,
          new RedisReplicationProvider().withFiles(node::vfs))) {
        var replication = RedisReplication.of(server);
        Map<String, Object> result = mark == null
            ? replication.importJob().run(context.arguments(), context.progress())
            : runMarked(replication.importJob(), context, mark, node.engine());
        if (follows) showProgress(context, replication.follower());
        return result;
      }
    }
  }

  private static Map<String, Object> runMarked(ImportJob job, Command.Context context, UnfinishedMark mark,
      StorageEngine engine) {
    var written = new AtomicBoolean();
    mark.set();
    Map<String, Object> result;
    try {
      result = job.run(context.arguments(), context.progress(), () -> written.set(true));
    } catch (RuntimeException e) {
      if (!written.get()) mark.cancel(e);
      throw e;
    }
    Stages.await(engine.flush());
    if (mark.isInherited() && job.unfinished() instanceof String earlier) throw new NoKVException(earlier);
    mark.clear();
    return result;
  }

  /** Shows how far the server has followed until the process is stopped. */
  private static void showProgress(Command.Context context, PrimaryFollower follower) {
    while (true) {
      Stages.await(context.environment().timer().completeAfter(Duration.ofSeconds(1)));
      context.progress().report(follower.progressBytes(), 0);
    }
  }

  private static NodeConfig withLogin(Command.Context context) {
    PrimaryAddress primary = PrimaryAddress.parse(context.arguments().text("from"));
    if (primary.password().isEmpty()) return context.node();
    return context.node().with("resp", "masteruser", primary.user()).with("resp", "masterauth", primary.password());
  }
}

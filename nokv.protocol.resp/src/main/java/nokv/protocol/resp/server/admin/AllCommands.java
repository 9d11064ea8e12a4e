package nokv.protocol.resp.server.admin;

import nokv.protocol.resp.commands.KeyCommands;
import nokv.protocol.resp.commands.ObjectCommands;
import nokv.protocol.resp.commands.acl.AclCommands;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.script.ScriptCommands;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.type.RedisType;
import nokv.protocol.resp.commands.type.geo.GeoCommands;
import nokv.protocol.resp.commands.type.hyperloglog.HyperLogLogCommands;
import nokv.protocol.resp.server.ServerComponents;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.events.TrackingCommands;
import nokv.protocol.resp.server.execution.ClientPause;
import nokv.spi.NodeConfig;

/**
 * Binds all commands to their handlers. COMMAND, the checks on arriving commands, their execution and
 * {@code docs/reference/redis-commands.md} are all based on the table.
 */
public final class AllCommands {
  private AllCommands() {}

  /** Builds the command table of a server. */
  public static CommandTable table(ServerComponents server, NodeConfig config) {
    var commands = new CommandTableBuilder();
    addConnection(commands, server);
    server.pubSub().bind(commands);
    addServer(commands, server);
    server.commandLog().slow.bind(commands);
    server.commandLog().bind(commands);
    server.hotKeys().bind(commands);
    server.latencyEvents().bind(commands);
    addCluster(commands, server);
    addSentinel(commands, new SentinelCommands(server));
    server.replication().addCommands(commands);
    AclCommands.addTo(commands);
    KeyCommands.bind(commands);
    for (Metadata.Type type : Metadata.Type.values()) RedisType.of(type).handlers.accept(commands);
    HyperLogLogCommands.bind(commands);
    GeoCommands.bind(commands);
    new ScriptCommands(server.scripts(), server.links().isActive() ? server.links().caches().scripts : null)
        .bind(commands);
    ModuleCommands.addTo(commands, server.modules(), config, server.context().environment());
    CommandTable table = commands.build();
    ModuleCommands.checkSyntax(table);
    return table;
  }

  private static void addConnection(CommandTableBuilder commands, ServerComponents server) {
    ClientPause pause = server.pause();
    new ConnectionCommands(server.tracking(), server.monitors(), server.watches(), call -> Roles.of(server, call))
        .bind(commands);
    new TransactionCommands(server.watches(), server.runner()).bind(commands);
    new ClientCommands(server.connections(), server.monitors()).bind(commands);
    commands.add("client|pause", pause::pause);
    commands.add("client|unpause", pause::unpause);
    new TrackingCommands(server.tracking(), server.connections()).bind(commands);
  }

  private static void addServer(CommandTableBuilder commands, ServerComponents server) {
    var debug = new DebugCommands(server.scripts(), server.expiries(), server.replication());
    new ServerCommands(server).bind(commands);
    commands.add("replicaof slaveof", server.replication()::replicaof);
    commands.add("debug", debug::debug, debug::access);
    commands.add("memory|purge", DebugCommands::acceptWithoutEffect);
    commands.add("memory|usage", ObjectCommands::memoryUsage);
    commands.add("swapdb", KeyCommands::swapdb);
  }

  private static void addCluster(CommandTableBuilder commands, ServerComponents server) {
    var cluster = new ClusterCommands(server.gateways(), server.links(), server.context().settings().clusterMode());
    commands.add("gateway", call -> Session.of(call).connection.replaceBy(server.links().accept(call.args())));
    commands.add("asking readonly readwrite", cluster::accept);
    commands.add("cluster|info", cluster::info);
    commands.add("cluster|keyslot", cluster::keyslot);
    commands.add("cluster|links", cluster::links);
    commands.add("cluster|myid cluster|myshardid", cluster::myid);
    commands.add("cluster|nodes", cluster::nodes);
    commands.add("cluster|shards", cluster::shards);
    commands.add("cluster|slots", cluster::slots);
    commands.add("cluster|countkeysinslot", cluster::countkeysinslot);
    commands.add("cluster|getkeysinslot", cluster::getkeysinslot);
    commands.add("cluster|slot-stats", cluster::slotStats);
    commands.add("cluster|replicas cluster|slaves", cluster::replicas);
    commands.add("cluster|count-failure-reports", cluster::countFailureReports);
    commands.add("clusterscan", cluster::scan);
    commands.add("cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|delslots cluster|delslotsrange "
        + "cluster|failover cluster|flushslots cluster|forget cluster|meet cluster|replicate cluster|reset "
        + "cluster|saveconfig cluster|set-config-epoch cluster|setslot", cluster::requireEnabled);
  }

  private static void addSentinel(CommandTableBuilder commands, SentinelCommands sentinel) {
    commands.add("sentinel|ckquorum", sentinel::ckquorum);
    commands.add("failover", sentinel::failover);
    commands.add("sentinel|failover", sentinel::sentinelFailover);
    commands.add("sentinel|get-master-addr-by-name", sentinel::getMasterAddrByName);
    commands.add("sentinel|help", SentinelCommands::help);
    commands.add("sentinel|is-master-down-by-addr", sentinel::isMasterDownByAddr);
    commands.add("sentinel|master", sentinel::master);
    commands.add("sentinel|masters", sentinel::masters);
    commands.add("sentinel|myid", sentinel::myid);
    commands.add("sentinel|replicas sentinel|slaves", sentinel::replicas);
    commands.add("sentinel|sentinels", sentinel::sentinels);
  }
}

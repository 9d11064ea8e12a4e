package nokv.protocol.resp.settings;

import org.jspecify.annotations.Nullable;

/**
 * The changes that CONFIG SET refuses, because the server would not do what they promise. A parameter that has neither
 * a row here nor an effect only tunes Redis's internals, or promises what the server does anyway.
 */
final class UnsupportedValues {
  private UnsupportedValues() {}

  /** Returns why a parameter cannot change to a valid value, or null if it can. */
  static @Nullable String reason(String name, String value, ServerSettings server) {
    return switch (name) {
      case "port" -> "Unable to listen on this port: it is set by resp.listen_addr in the node's config file";
      case "bind" ->
        "Failed to bind to specified addresses: they are set by resp.listen_addr in the node's config file";
      case "protected-mode" -> "protected mode is not supported: set a password, or use a loopback address for "
          + "resp.listen_addr in the node's config file";
      // As in Redis: a client could otherwise replace any file of the server's account.
      case "dir", "dbfilename" -> "can't set protected config";
      case "save" -> SavePoint.parseAll(value).isEmpty() || server.supportsSavePoints()
          ? null
          : "only a single node with plugins.vfs = os saves an RDB file on a schedule. For regular copies, set "
              + "backup_series.directory in the node's config file";
      case "appendonly" -> value.equals("yes") ? "this node keeps its files in memory, see plugins.vfs" : null;
      case "appendfsync" -> server.durability.keeps(value)
          ? null
          : "the store syncs less often; set engine.sync in the node's config file";
      case "aof-timestamp-enabled" -> "there is no append-only file; a backup series restores to a point in time";
      case "maxclients" -> Long.parseLong(value) <= server.possibleClients
          ? null
          : "The operating system is not able to handle the specified number of clients, try with "
              + server.possibleClients;
      case "tcp-keepalive" -> "the operating system sets this time, see net.ipv4.tcp_keepalive_time";
      case "loglevel" -> "the log level is fixed";
      case "shutdown-timeout" -> "it is set by resp.close_timeout in the node's config file";
      case "repl-diskless-load" -> value.equals("swapdb") ? "a full resync does not keep the old keys" : null;
      case "replica-serve-stale-data" -> "a replica answers reads also while its link is down";
      case "replica-ignore-maxmemory" -> "a replica never evicts keys";
      case "replica-announce-ip", "replica-announce-port" -> "a replica always announces its own address";
      case "replica-priority", "replica-announced" -> server.sharedStore && !server.isReplica()
          ? "a cluster elects its own primary; this parameter applies only after REPLICAOF"
          : null;
      default -> null;
    };
  }
}

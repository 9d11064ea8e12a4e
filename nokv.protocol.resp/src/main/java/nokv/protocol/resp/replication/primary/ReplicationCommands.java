package nokv.protocol.resp.replication.primary;

import java.util.Arrays;
import java.util.function.LongPredicate;
import java.util.function.ObjLongConsumer;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.server.connection.ReplicaOptions;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;

/** The commands with which replicas follow this server, and those that wait for replicas. */
record ReplicationCommands(ReplicationServer server, StoreAcknowledgements stores) {
  private static final RedisError NOT_SYNCED = new RedisError(
      "ERR WAITAOF cannot be used when numlocal is set but engine.sync is not always");

  private static final RedisError KEYDB = new RedisError("ERR KeyDB cannot follow this server, because it cannot read "
      + "RDB version " + RdbWriter.VERSION + "; use a Redis or Valkey from version 7 on");

  static void addTo(CommandTableBuilder table, ReplicationServer server, StoreAcknowledgements stores) {
    var commands = new ReplicationCommands(server, stores);
    table.add("psync", commands::psync);
    table.add("sync", commands::sync);
    table.add("replconf", ReplicationCommands::replconf);
    // After the commits of the commands before it
    table.add("wait", commands::waitForReplicas, args -> server.sharedStore() ? stores.access(args[1]) : Access.ALONE);
    table.add("waitaof", commands::waitForSync, args -> server.sharedStore() ? stores.access(args[2]) : Access.ALONE);
  }

  // ---- replicas

  private static ReplicaOptions options(Call call) {
    Session session = Session.of(call);
    ReplicaOptions options = session.replicaOptions;
    if (options == null) options = new ReplicaOptions();
    session.replicaOptions = options;
    return options;
  }

  static void replconf(Call call) {
    if (call.count() % 2 == 0) throw RedisError.SYNTAX;
    ReplicaOptions options = options(call);
    for (int i = 1; i < call.count(); i += 2) {
      switch (call.upper(i)) {
        case "LISTENING-PORT" -> options.port = (int) call.integer(i + 1);
        case "IP-ADDRESS" -> options.address = call.text(i + 1);
        case "CAPA" -> {
          options.findsEnd |= call.is(i + 1, "EOF");
          options.knowsIds |= call.is(i + 1, "PSYNC2");
          options.isKeyDb |= call.is(i + 1, "ACTIVEEXPIRE");
          options.isRedis8 |= call.is(i + 1, "RDB-CHANNEL-REPL");
        }
        case "RDB-ONLY" -> options.fileOnly = call.integer(i + 1) != 0;
        case "RDB-FILTER-ONLY" -> options.functionsOnly = call.is(i + 1, "FUNCTIONS");
        case "VERSION" -> options.valkeyVersion = call.text(i + 1);
        case "ACK", "GETACK" -> {
          return; // without a reply, as in Redis: this connection is no replica
        }
        default -> throw new RedisError("ERR Unrecognized REPLCONF option: " + call.text(i));
      }
    }
    call.reply().ok();
  }

  void sync(Call call) {
    attach(call, false, "?", -1);
  }

  void psync(Call call) {
    attach(call, true, call.text(1), call.integer(2));
  }

  private void attach(Call call, boolean knowsOffsets, String id, long offset) {
    ReplicaOptions options = options(call);
    if (options.isKeyDb) throw KEYDB; // it would delete its data and crash
    if (call.context.settings().isStandby() && !options.fileOnly) {
      throw new RedisError("ERR a standby sends no changes to replicas; follow its source");
    }
    options.knowsOffsets = knowsOffsets;
    options.id = id;
    options.offset = offset;
    Session session = Session.of(call);
    session.connection.handOver(new Replica(server, session.address, options));
  }

  // ---- WAIT

  private static long timeout(Call call, int i) {
    return call.reader(i).nextInteger(0, "ERR timeout is not an integer or out of range", "ERR timeout is negative");
  }

  void waitForReplicas(Call call) {
    long replicas = call.integer(1);
    long timeoutMillis = timeout(call, 2);
    if (server.sharedStore()) {
      stores.await(call, replicas, timeoutMillis, ReplyWriter::integer);
      return;
    }
    await(call, 3, timeoutMillis, offset -> server.countAcknowledged(offset) >= replicas,
        (reply, offset) -> reply.integer(server.countAcknowledged(offset)));
  }

  void waitForSync(Call call) {
    long local = call.integer(1);
    if (local < 0 || local > 1) throw new RedisError("ERR value is out of range, value must between 0 and 1");
    long replicas = call.integer(2);
    if (replicas < 0) throw new RedisError("ERR value is out of range, must be positive");
    long timeoutMillis = timeout(call, 3);
    if (local > 0 && !server.syncsWrites()) throw NOT_SYNCED;
    if (server.sharedStore()) {
      stores.await(call, replicas, timeoutMillis, this::replySynced);
      return;
    }
    await(call, 4, timeoutMillis, offset -> server.countSynced(offset) >= replicas,
        (reply, offset) -> replySynced(reply, server.countSynced(offset)));
  }

  private void replySynced(ReplyWriter reply, int replicas) {
    reply.array(2);
    reply.integer(server.syncsWrites() ? 1 : 0);
    reply.integer(replicas);
  }

  /**
   * Replies when a condition holds for the offset after the last write, or after the timeout.
   *
   * @param arguments number of the command's arguments; a blocked command has the offset as another one
   */
  private void await(Call call, int arguments, long timeoutMillis, LongPredicate condition,
      ObjLongConsumer<ReplyWriter> reply) {
    long offset = call.count() > arguments ? call.integer(arguments) : server.lastWriteOffset();
    if (!condition.test(offset)) {
      byte[][] blocked = Arrays.copyOf(call.args(), arguments + 1);
      blocked[arguments] = RedisNumbers.format(offset);
      if (call.block(ReplicationServer.ACKNOWLEDGEMENTS, timeoutMillis, blocked,
          writer -> reply.accept(writer, offset))) {
        server.requestAcknowledgements();
        return;
      }
    }
    reply.accept(call.reply(), offset);
  }
}

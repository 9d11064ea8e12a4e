package nokv.protocol.resp.server.execution;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import nokv.protocol.resp.commands.acl.Acl;
import nokv.protocol.resp.commands.acl.AclDenial;
import nokv.protocol.resp.commands.acl.AclLog;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.module.ServerCall;
import nokv.protocol.resp.commands.script.ScriptExecutor;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.RequestFactory;
import nokv.protocol.resp.server.connection.SentinelPort;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.connection.TrackingOptions;
import nokv.protocol.resp.server.events.AbsentKeyWatches;
import nokv.protocol.resp.server.events.Monitors;
import nokv.protocol.resp.server.gateways.KeyTurns;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares commands as they arrive: looks them up, checks arity and access rights, and queues them between MULTI and
 * EXEC. Commands that change the connection's state are executed here, in order of arrival, so the resulting
 * {@link Request} no longer depends on the connection. Called on the connection's event loop.
 */
public final class CommandPreprocessor implements RequestFactory {
  private static final Logger LOG = LoggerFactory.getLogger(CommandPreprocessor.class);
  private static final long BETWEEN_HTTP_WARNINGS_NANOS = 60_000_000_000L;
  private static final byte[] NO_REPLY = {};
  private static final byte[] QUEUED_REPLY = "+QUEUED\r\n".getBytes(StandardCharsets.ISO_8859_1);

  private final CommandTable commands;
  private final Acl acl;
  private final ScriptExecutor scripts;
  private final CommandContext context;
  private final Keyspace sessionKeyspace;
  private final CommandRunner runner;
  private final Monitors monitors;
  private final AbsentKeyWatches watches;
  private final KeyTurns turns;
  private final StoreLocation location;
  private final CutOffGuard cutOff;
  private final long clientsBytes;
  private final long outputLimitBytes;
  /** When a client was last reported for sending HTTP; 0 = never. */
  private final AtomicLong httpWarnedNanos = new AtomicLong();

  /**
   * @param direct for commands that do not access the store
   * @param clientsBytes memory limit of all clients together
   */
  public CommandPreprocessor(CommandTable commands, Acl acl, ScriptExecutor scripts, CommandContext context,
      Keyspace direct, CommandRunner runner, Monitors monitors, AbsentKeyWatches watches, KeyTurns turns,
      StoreLocation location, CutOffGuard cutOff, long clientsBytes, long outputLimitBytes) {
    this.commands = commands;
    this.acl = acl;
    this.scripts = scripts;
    this.context = context;
    this.sessionKeyspace = direct;
    this.runner = runner;
    this.monitors = monitors;
    this.watches = watches;
    this.turns = turns;
    this.location = location;
    this.cutOff = cutOff;
    this.clientsBytes = clientsBytes;
    this.outputLimitBytes = outputLimitBytes;
  }

  /** The RESP2 reply to PING on a connection with subscriptions. */
  private static byte[] subscribedPong(byte[][] args) {
    if (args.length > 2) {
      return "-ERR wrong number of arguments for 'ping' command\r\n".getBytes(StandardCharsets.ISO_8859_1);
    }
    return ReplyWriter.encode(Integer.MAX_VALUE, reply -> {
      reply.array(2);
      reply.bulk("pong");
      reply.bulk(args.length == 2 ? args[1] : new byte[0]);
    });
  }

  @Override
  public Request createRequest(Connection connection, byte[][] args) {
    Session session = connection.session();
    Request request = prepare(connection, args);
    TrackingOptions tracking = session.tracking;
    // CLIENT CACHING applied to this command only
    if (tracking != null && !session.inMulti && !ByteString.isWord(args[0], "CLIENT")) tracking.cachingOverride = false;
    return request;
  }

  private Request prepare(Connection connection, byte[][] args) {
    Session session = connection.session();
    RedisCommand command = commands.lookUp(args);
    if (command == null && isHttp(args[0])) return refuseHttp(connection);
    if (connection.atSentinelPort && cutOff.closesSentinelPort()) {
      connection.endUnanswered();
      return Request.prepared(NO_REPLY);
    }
    try {
      command = commands.requireValid(command, args);
      if (connection.atSentinelPort) SentinelPort.check(command);
      acl.checkCommand(session, command, args);
      RedisError busy = scripts.busyError();
      if (busy != null && !connection.atSentinelPort && !command.has(Flag.ALLOW_BUSY)) throw busy;
      if (session.inMulti && command.has(Flag.WATCHES))
        return countAndRefuse("ERR WATCH inside MULTI is not allowed");
      if (command.has(Flag.DENYOOM)
          || session.inMulti && command.has(Flag.EXECUTES_QUEUE) && session.transaction().addsData()) {
        checkMemory();
      }
      if (command.has(Flag.BLOCKING) && (long) args.length * Request.AWAITED_KEY_BYTES > clientsBytes) {
        throw new RedisError("OOM waiting for so many keys exceeds the memory for clients. Name fewer keys, or raise "
            + "the heap (-Xmx)");
      }
      if (command.has(Flag.WRITE)) context.settings().requireRedundancy();
      checkReplica(session, command);
      cutOff.check(command, args);
      if (session.inMulti && command.has(Flag.NO_MULTI)) {
        throw new RedisError("ERR Command not allowed inside a transaction");
      }
      if (!session.resp3 && session.isSubscribed() && !command.has(Flag.WHILE_SUBSCRIBED)) {
        throw new RedisError("ERR Can't execute '" + command.name()
            + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
      }
    } catch (RedisError e) {
      String text = failTransaction(session, args, e.text());
      runner.countRejected(command, text);
      return errorReply(text);
    }
    session.lastCommand = command.name();
    // the connection's own RESET is not shown to it
    if (command.has(Flag.RESETS)) monitors.remove(session.connection);
    runner.countCall(session.db, session.address, command, args);
    if (!session.resp3 && command.has(Flag.PONGS) && session.isSubscribed())
      return Request.prepared(subscribedPong(args));
    if (session.inMulti && !command.has(Flag.IMMEDIATE)) {
      session.transaction().add(request(session, command, args, access(session, command, args), null));
      return Request.prepared(QUEUED_REPLY);
    }
    Access access = access(session, command, args);
    if (access == Access.SESSION) return executeNow(connection, command, args);
    if (session.cameBySentinel && access != Access.NONE && connection.holdForFailover()) {
      return Request.prepared(NO_REPLY);
    }
    if (command.has(Flag.WATCHES)) return watch(session, command, args);
    if (command.has(Flag.EXECUTES_QUEUE)) return exec(connection, command, args);
    return request(session, command, args, access, null);
  }

  /**
   * A read-only script runs in a batch if no replica is here, because that fetches its keys and caches elements. It
   * also does for a tracking client, whose keys must not change between its snapshot and its first read.
   */
  private Access access(Session session, RedisCommand command, byte[][] args) {
    Access access = command.access().apply(args);
    if (access != Access.READ || !command.runsScript()) return access;
    return location.isHere() && session.tracking == null ? access : Access.SCRIPT;
  }

  @Override
  public Request refuseTooLarge(Connection connection, byte[][] args, long bytes) {
    String text = "OOM command not allowed: its " + bytes + " bytes exceed what is left of the "
        + clientsBytes + " bytes for all clients. Send less at a time, or raise the heap (-Xmx)";
    String reply = failTransaction(connection.session(), args, text);
    runner.countRejected(commands.lookUp(args), reply);
    return errorReply(reply);
  }

  private static boolean isHttp(byte[] word) {
    return ByteString.isWord(word, "POST") || ByteString.isWord(word, "HOST:");
  }

  /**
   * Closes the connection of an HTTP client, as Redis does. Any web page can make a browser send an HTTP request to a
   * local port, with commands in its body. A POST is recognized by its first word, other methods by the Host header.
   */
  private Request refuseHttp(Connection connection) {
    connection.endUnanswered();
    long now = context.clock().nanos() | 1; // not 0
    long warned = httpWarnedNanos.get();
    if ((warned == 0 || now - warned > BETWEEN_HTTP_WARNINGS_NANOS) && httpWarnedNanos.compareAndSet(warned, now)) {
      LOG.warn("client {} closed: it sent POST or Host:, which are HTTP. A web page may have tried to send commands"
          + " through the browser that shows it; nothing after this word was executed. Further warnings of this kind"
          + " are suppressed for 60 s", connection.session().address);
    }
    return Request.prepared(NO_REPLY);
  }

  /** Refuses commands that a server which follows another one does not execute. */
  private void checkReplica(Session session, RedisCommand command) {
    if (context.settings().refusesWrites() && (command.has(Flag.WRITE)
        || session.inMulti && command.has(Flag.EXECUTES_QUEUE) && session.transaction().writes())) {
      throw context.settings().readOnlyError();
    }
    boolean escapes = command.has(Flag.ENDS_LOADING);
    if (context.settings().isLoading() && !command.has(Flag.LOADING) && !escapes) throw RedisError.LOADING;
  }

  private void checkMemory() {
    if (context.settings().isShortOfMemory()) {
      throw new RedisError("OOM command not allowed when used memory > 'maxmemory'.");
    }
  }

  private static Request request(Session session, RedisCommand command, byte[][] args, Access access,
      @Nullable MultiState transaction) {
    TrackingOptions tracking = session.tracking;
    return new Request(command, args, access, session.db, session.resp3, null, transaction, tracking != null
        && tracking.remembersKeys(), false);
  }

  /**
   * Marks the transaction as failed if a command between MULTI and EXEC is refused. A refused EXEC discards the
   * transaction and the watches at once, and replies that, even without MULTI.
   *
   * @return the text of the reply
   */
  private String failTransaction(Session session, byte[][] args, String text) {
    if (session.inMulti) session.transaction().failed = true;
    if (!ByteString.isWord(args[0], "EXEC")) return text;
    if (session.transaction instanceof MultiState queued) watches.remove(queued);
    session.discardTransaction();
    return "EXECABORT Transaction discarded because of: "
        + (text.startsWith("ERR ") ? text.substring("ERR ".length()) : text);
  }

  /**
   * WATCH is a read, unless gateways take turns on its keys. It then waits for its turn like a write. Otherwise the
   * clients of a slower gateway would always watch a version that is about to be replaced.
   */
  private Request watch(Session session, RedisCommand command, byte[][] args) {
    session.transaction().announceWatches(args.length - 1);
    boolean quiet = turns.isQuiet(Arrays.stream(args, 1, args.length).map(ByteString::new).toList());
    return request(session, command, args, quiet ? Access.READ : Access.SERIAL, session.transaction());
  }

  /**
   * Binds the queued commands to the connection's state only now, so that a SELECT among them applies to those after
   * it.
   */
  private Request exec(Connection connection, RedisCommand command, byte[][] args) {
    Session session = connection.session();
    if (!session.inMulti) return countAndRefuse("ERR EXEC without MULTI");
    MultiState queued = session.transaction();
    session.discardTransaction();
    if (queued.isWatching()) connection.endWatchesWithPipeline(queued);
    if (queued.failed) return countAndRefuse("EXECABORT Transaction discarded because of previous errors.");
    List<Request> planned = List.copyOf(queued.requests);
    queued.requests.clear();
    for (Request request : planned) {
      var each = java.util.Objects.requireNonNull(request.command());
      AclDenial denial = acl.check(session, each, request.args(), AclLog.Context.MULTI);
      if (denial != null) queued.requests.add(countAndRefuse(denial.toTransactionError().text()));
      else
        queued.requests.add(request.access() == Access.SESSION
            ? executeNow(connection, each, request.args())
            : request(
                session, each, request.args(), request.access(), null));
    }
    return request(session, command, args, queued.access(), queued);
  }

  /** Executes a command that concerns only the connection. */
  private Request executeNow(Connection connection, RedisCommand command, byte[][] args) {
    ByteBuf encoded = Unpooled.buffer(64);
    var reply = new ReplyWriter(encoded, outputLimitBytes);
    var request = request(connection.session(), command, args, Access.SESSION, null);
    Call call = new ServerCall(context, sessionKeyspace).setClient(connection.session()).begin(request, reply);
    try {
      runner.run(call);
    } catch (RedisError e) {
      return countAndRefuse(e.text());
    }
    var bytes = new byte[encoded.readableBytes()];
    encoded.readBytes(bytes);
    if (!command.has(Flag.SUBSCRIPTION)) return Request.prepared(bytes);
    return new Request(command, args, Access.SESSION, request.db(), request.resp3(), bytes, null);
  }

  private Request countAndRefuse(String text) {
    runner.countError(text);
    return errorReply(text);
  }

  private static Request errorReply(String text) {
    return Request.prepared(("-" + text.replace('\r', ' ').replace('\n', ' ') + "\r\n").getBytes(
        StandardCharsets.UTF_8));
  }
}

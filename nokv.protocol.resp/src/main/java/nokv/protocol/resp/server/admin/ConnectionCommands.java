package nokv.protocol.resp.server.admin;

import java.util.Locale;
import java.util.function.Function;
import nokv.protocol.resp.commands.KeyCommands;
import nokv.protocol.resp.commands.acl.Acl;
import nokv.protocol.resp.commands.acl.AclSelector;
import nokv.protocol.resp.commands.acl.AclUser;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.events.AbsentKeyWatches;
import nokv.protocol.resp.server.events.Monitors;
import nokv.protocol.resp.server.events.TrackingTable;
import nokv.protocol.resp.settings.ClusterMode;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;

/**
 * Commands on the connection itself. Commands with {@code Access.SESSION} run on the connection's
 * event loop as they arrive.
 */
record ConnectionCommands(TrackingTable tracking, Monitors monitors, AbsentKeyWatches watches,
    Function<Call, Roles> roles) {
  void bind(CommandTableBuilder commands) {
    commands.add("ping", ConnectionCommands::ping);
    commands.add("echo", call -> call.reply().bulk(call.arg(1)));
    commands.add("quit", ConnectionCommands::quit);
    commands.add("reset", this::reset);
    commands.add("select", ConnectionCommands::select);
    commands.add("auth", ConnectionCommands::auth);
    commands.add("hello", this::hello);
    commands.add("client|getname", ConnectionCommands::clientGetname);
    commands.add("client|id", call -> call.reply().integer(Session.of(call).id));
    commands.add("client|info", ConnectionCommands::clientInfo);
    commands.add("client|no-evict", ConnectionCommands::clientNoEvict);
    commands.add("client|no-touch", ConnectionCommands::clientNoTouch);
    commands.add("client|capa", ConnectionCommands::clientCapa);
    commands.add("client|setinfo", ConnectionCommands::clientSetinfo);
    commands.add("client|setname", ConnectionCommands::clientSetname);
  }

  private static void ping(Call call) {
    if (call.count() > 2) throw RedisError.arity("ping");
    if (call.count() == 2) call.reply().bulk(call.arg(1));
    else call.reply().simple("PONG");
  }

  private static void quit(Call call) {
    call.reply().ok();
    Session.of(call).connection.closeAfterReplies();
  }

  private void reset(Call call) {
    monitors.remove(Session.of(call).connection);
    tracking.stop(Session.of(call).connection);
    if (Session.of(call).transaction instanceof MultiState queued) watches.remove(queued);
    Session.of(call).reset();
    Session.of(call).acl().initialize(Session.of(call));
    call.reply().setResp3(false);
    call.reply().simple("RESET");
  }

  private static void select(Call call) {
    Session.of(call).db = KeyCommands.database(call.integer(1));
    call.reply().ok();
  }

  private static void auth(Call call) {
    if (call.count() > 3) throw RedisError.SYNTAX;
    Acl acl = Session.of(call).acl();
    boolean nameGiven = call.count() == 3;
    if (!nameGiven && acl.defaultUser().rights().needsNoPassword()) {
      throw new RedisError(
          "ERR AUTH <password> called without any password configured for the default user. Are you sure your "
              + "configuration is correct?");
    }
    acl.authenticate(Session.of(call), call.arg(0), nameGiven ? call.arg(1) : AclSelector.bytes(AclUser.DEFAULT),
        call.arg(
            nameGiven ? 2 : 1));
    call.reply().ok();
  }

  private void hello(Call call) {
    Session session = Session.of(call);
    boolean resp3 = session.resp3;
    if (call.count() > 1) {
      long version = RedisNumbers.parseInteger(call.arg(1), new RedisError(
          "ERR Protocol version is not an integer or out of range"));
      if (version < 2 || version > 3) throw new RedisError("NOPROTO unsupported protocol version");
      resp3 = version == 3;
    }
    String name = null;
    int user = 0;
    for (int i = 2; i < call.count(); i++) {
      int more = call.count() - i - 1;
      if (call.is(i, "AUTH") && more >= 2) {
        user = i + 1;
        i += 2;
      } else if (call.is(i, "SETNAME") && more >= 1) {
        name = checkName("Client names", call.text(++i));
      } else {
        throw new RedisError("ERR Syntax error in HELLO option '" + call.text(i) + "'");
      }
    }
    if (user > 0) Session.of(call).acl().authenticate(session, call.arg(0), call.arg(user), call.arg(user + 1));
    if (!Session.of(call).acl().isAuthenticated(session)) {
      throw new RedisError(
          "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> "
              + "option can be used to authenticate the client and select the RESP protocol version at the same time");
    }
    if (name != null) session.name = name;
    session.resp3 = resp3;
    ReplyWriter reply = call.reply();
    reply.setResp3(resp3);
    boolean sentinel = session.connection.atSentinelPort;
    reply.map(sentinel ? 6 : 7);
    reply.field("server").bulk("redis");
    reply.field("version").bulk(CommandTable.REDIS_VERSION);
    reply.field("proto").integer(resp3 ? 3 : 2);
    reply.field("id").integer(session.id);
    reply.field("mode").bulk(sentinel ? "sentinel" : call.context.settings().clusterMode().redisName());
    if (!sentinel) reply.field("role").bulk(isReplica(call) ? "replica" : "master");
    reply.bulk("modules");
    ModuleCommands.list(call);
  }

  /** Outside cluster mode, a follower stays a master here, because it takes the writes of clients that check this. */
  private boolean isReplica(Call call) {
    return call.context.settings().isReplica()
        || (call.context.settings().clusterMode() == ClusterMode.YES && roles.apply(call).isFollower());
  }

  private static String checkName(String what, String name) {
    if (name.chars().allMatch(each -> each >= '!' && each <= '~')) return name;
    throw new RedisError("ERR " + what + " cannot contain spaces, newlines or special characters.");
  }

  private static void clientSetname(Call call) {
    Session.of(call).name = checkName("Client names", call.text(2));
    call.reply().ok();
  }

  private static void clientGetname(Call call) {
    String name = Session.of(call).name;
    if (name.isEmpty()) call.reply().nil();
    else call.reply().bulk(name);
  }

  private static void clientInfo(Call call) {
    call.reply().verbatim(Session.of(call).describe(call.context.clock().millis()) + "\n");
  }

  private static void clientSetinfo(Call call) {
    String value = checkName(call.text(2).toLowerCase(Locale.ROOT), call.text(3));
    switch (call.upper(2)) {
      case "LIB-NAME" -> Session.of(call).libraryName = value;
      case "LIB-VER" -> Session.of(call).libraryVersion = value;
      default -> throw new RedisError("ERR Unrecognized option '" + call.text(2) + "'");
    }
    call.reply().ok();
  }

  private static void clientNoEvict(Call call) {
    Session.of(call).noEvict = call.either(2, "ON", "OFF");
    call.reply().ok();
  }

  private static void clientNoTouch(Call call) {
    Session.of(call).noTouch = call.either(2, "ON", "OFF");
    call.reply().ok();
  }

  /** Remembers what the client claims to support. Without redirections there is no use for it. */
  private static void clientCapa(Call call) {
    for (int i = 2; i < call.count(); i++) if (call.is(i, "REDIRECT")) Session.of(call).followsRedirects = true;
    call.reply().ok();
  }
}

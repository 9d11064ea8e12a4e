package nokv.protocol.resp.server.admin;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.UnavailableException;
import nokv.protocol.resp.commands.KeyCommands;
import nokv.protocol.resp.commands.acl.AclSelector;
import nokv.protocol.resp.commands.acl.AclUser;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.server.ServerComponents;
import nokv.protocol.resp.server.connection.SentinelPort;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.settings.KeyspaceEventFlags;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.Glob;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Commands on the server: INFO, CONFIG, COMMAND, MEMORY, SHUTDOWN. */
record ServerCommands(ServerComponents server) {
  private static final Logger LOG = LoggerFactory.getLogger(ServerCommands.class);

  void bind(CommandTableBuilder commands) {
    commands.add("time", this::time);
    commands.add("info", call -> call.reply().verbatim(InfoReply.generate(server, call)),
        args -> InfoReply.mayRead(server) ? Access.READ : Access.NONE);
    commands.add("dbsize", this::dbsize);
    commands.add("flushall", call -> flush(call, -1));
    commands.add("flushdb", call -> flush(call, call.keys.database()));
    commands.add("config|get", this::configGet);
    commands.add("config|resetstat", this::configResetstat);
    commands.add("config|set", this::configSet, ServerCommands::configSetAccess);
    commands.add("shutdown", this::shutdown,
        args -> saves(args) && server.scripts().busyError() == null ? Access.ALONE : Access.SESSION);
    commands.add("memory|doctor memory|malloc-stats", ServerCommands::memoryDoctor);
    commands.add("memory|stats", this::memoryStats);
    commands.add("bgrewriteaof", ServerCommands::bgrewriteaof);
    commands.add("role", this::role);
    commands.add("lolwut", call -> call.reply().verbatim("Redis ver. " + CommandTable.REDIS_VERSION + "\n"));
    commands.add("command|count", call -> call.reply().integer(table().all().size()));
    commands.add("command|docs", this::commandDocs);
    commands.add("command|getkeys", this::commandGetkeys);
    commands.add("command|getkeysandflags", this::commandGetkeysandflags);
    commands.add("command command|info", this::commandInfo);
    commands.add("command|list", this::commandList);
  }

  private void time(Call call) {
    long millis;
    try {
      millis = MemoryOnly.call(() -> call.now() - call.view.clockOffsetMillis());
    } catch (RerunException | UnavailableException e) { // the event loop must not wait for a timestamp
      millis = call.context.clock().millis();
    }
    call.reply().array(2);
    call.reply().bulk(Long.toString(millis / 1000));
    call.reply().bulk(Long.toString(millis % 1000 * 1000));
  }

  private void configGet(Call call) {
    var patterns = new String[call.count() - 2];
    for (int i = 2; i < call.count(); i++) patterns[i - 2] = call.text(i).toLowerCase(Locale.ROOT);
    var found = call.context.settings().matching(patterns);
    call.reply().map(found.size());
    found.forEach((name, value) -> call.reply().field(name).bulk(value));
  }

  /** Setting requirepass changes the default user, who is stored in the store. */
  private static Access configSetAccess(byte[][] args) {
    for (int i = 2; i < args.length; i += 2) if (ByteString.isWord(args[i], "REQUIREPASS")) return Access.ALONE;
    return Access.NONE;
  }

  private void configSet(Call call) {
    if (call.count() % 2 != 0) throw RedisError.SYNTAX;
    var changes = new java.util.LinkedHashMap<String, String>();
    for (int i = 2; i < call.count(); i += 2) {
      if (changes.put(call.text(i).toLowerCase(Locale.ROOT), call.text(i + 1)) != null) {
        throw ServerSettings.duplicate(call.text(i));
      }
    }
    String password = null;
    for (int i = 2; i < call.count(); i += 2)
      if (call.is(i, "REQUIREPASS")) password = AclSelector.text(call.arg(i + 1));
    if (password != null) Session.of(call).acl().checkNotConfigured(AclUser.DEFAULT);
    ServerSettings settings = call.context.settings();
    int events = settings.keyspaceEvents();
    settings.set(changes);
    server.links().announceEvents(settings::ownKeyspaceEvents);
    CompletionStage<?> shared = server.sharedSettings().onChanged(changes.keySet());
    if ((settings.keyspaceEvents() & ~events & KeyspaceEventFlags.OF_EXPIRIES) != 0) server.expiries().scanStore();
    server.tracking().enforceLimits();
    if (password != null) {
      Session.of(call).acl().setUser(call, AclUser.DEFAULT, password.isEmpty()
          ? List.of("nopass")
          : List.of(
              "resetpass", ">" + password));
    }
    if (shared == null) call.reply().ok();
    else call.okAfter(() -> shared);
  }

  private static void memoryDoctor(Call call) {
    call.reply().verbatim("The heap holds " + ServerSettings.usedMemoryBytes() + " bytes of " + Runtime.getRuntime()
        .maxMemory() + " at most, including garbage not collected yet.");
  }

  private void memoryStats(Call call) {
    ReplyWriter reply = call.reply();
    reply.map(4);
    reply.field("peak.allocated").integer(server.load().peakBytes(ServerSettings.usedMemoryBytes()));
    reply.field("total.allocated").integer(ServerSettings.usedMemoryBytes());
    reply.field("lua.caches").integer(server.scripts().cachedScriptCount());
    reply.field("keys.count").integer(call.context.counter().size(call.keys));
  }

  void flush(Call call, int database) {
    KeyCommands.flush(call, database);
    call.changes.afterCommit(server.keyCounts()::forget);
  }

  private void dbsize(Call call) {
    boolean exact = call.count() == 2 && call.is(1, "EXACT");
    if (call.count() > 1 && !exact) throw RedisError.arity("dbsize");
    call.reply().integer(call.context.counter().size(call.keys));
  }

  /** Ends the process like SIGTERM: running requests are answered, then the store is closed. */
  private void shutdown(Call call) {
    boolean saves = saves(call.args());
    for (int i = 1; i < call.count(); i++) {
      if (saves && call.is(i, "NOSAVE")) throw RedisError.SYNTAX;
      if (call.is(i, "ABORT")) throw new RedisError("ERR No shutdown in progress.");
      if (!call.is(i, "SAVE") && !call.is(i, "NOSAVE") && !call.is(i, "NOW") && !call.is(i, "FORCE")) {
        throw RedisError.SYNTAX;
      }
    }
    Session session = Session.of(call);
    if (saves) {
      if (call.request().access() != Access.ALONE) throw new RedisError("BUSY a script is running; omit SAVE");
      boolean forces = call.args(1).stream().anyMatch(word -> ByteString.isWord(word, "FORCE"));
      call.okAfter(() -> saveAndExit(session, forces));
    } else {
      session.connection.closeAfterReplies();
      exit(session);
    }
  }

  private static boolean saves(byte[][] args) {
    return Arrays.stream(args).anyMatch(word -> ByteString.isWord(word, "SAVE"));
  }

  /** A node holds further writes, so that the file has all that were acknowledged. A cluster goes on without it. */
  private CompletionStage<?> saveAndExit(Session session, boolean forces) {
    Supplier<CompletionStage<?>> save = () -> server.replication().save().handle((saved, failure) -> {
      if (failure != null && !forces) throw new CompletionException(failure);
      session.connection.closeNow(); // Redis sends no reply
      exit(session);
      return true;
    });
    return server.context().settings().sharedStore ? save.get() : server.pause().holdWritesUnlessFailing(save);
  }

  private static void exit(Session session) {
    LOG.info("stopping: SHUTDOWN by client {}", session.address);
    Thread.ofPlatform().name("nokv-shutdown").start(() -> Runtime.getRuntime().exit(0));
  }

  private void configResetstat(Call call) {
    server.commandStats().reset();
    server.metrics().reset();
    call.reply().ok();
  }

  /** The store's log takes the place of the append-only file, and the store shortens it all the time. */
  private static void bgrewriteaof(Call call) {
    if (!call.context.settings().durability.appendOnly()) {
      throw new RedisError("ERR this node keeps its log in memory; set plugins.vfs = os to keep it on disk");
    }
    call.reply().simple("Background append only file rewriting started");
  }

  private void role(Call call) {
    if (SentinelPort.serves(call)) {
      call.reply().array(2);
      call.reply().bulk("sentinel");
      call.reply().array(1);
      call.reply().bulk(server.gateways().masterName());
      return;
    }
    if (!call.context.settings().isStandby()) {
      Roles.of(server, call).role(call.reply());
      return;
    }
    // The address of the source's Redis front is not known here.
    call.reply().array(5);
    call.reply().bulk("slave");
    call.reply().bulk("?");
    call.reply().integer(0);
    boolean following = call.context.settings().isFollowingSource();
    call.reply().bulk(!following ? "connect" : call.context.settings().isLoading() ? "sync" : "connected");
    call.reply().integer(-1);
  }

  private void commandInfo(Call call) {
    var asked = new ArrayList<RedisCommand>();
    if (call.count() <= 2) asked.addAll(table().all());
    for (int i = 2; i < call.count(); i++) asked.add(table().findByFullName(call.text(i)));
    call.reply().array(asked.size());
    for (RedisCommand command : asked) {
      if (command == null) call.reply().nil();
      else CommandReplies.info(call.reply(), command);
    }
  }

  private void commandDocs(Call call) {
    var asked = new ArrayList<RedisCommand>();
    if (call.count() == 2) asked.addAll(table().all());
    for (int i = 2; i < call.count(); i++) {
      if (table().findByFullName(call.text(i)) instanceof RedisCommand command) asked.add(command);
    }
    CommandReplies.docs(call.reply(), asked);
  }

  private void commandList(Call call) {
    java.util.function.Predicate<RedisCommand> asked = command -> true;
    if (call.count() == 5 && call.is(2, "FILTERBY")) {
      String value = call.text(4).toLowerCase(Locale.ROOT);
      var glob = new Glob(value.getBytes(java.nio.charset.StandardCharsets.UTF_8));
      asked = switch (call.upper(3)) {
        case "MODULE" -> command -> value.equalsIgnoreCase(command.module());
        case "ACLCAT" -> command -> command.categories().contains(value);
        case "PATTERN" -> command -> glob.matches(command.name().getBytes(java.nio.charset.StandardCharsets.UTF_8));
        default -> throw RedisError.SYNTAX;
      };
    } else if (call.count() != 2) {
      throw RedisError.SYNTAX;
    }
    call.reply().texts(table().allWithSubcommands().stream().filter(asked).map(RedisCommand::name).toList());
  }

  private void commandGetkeys(Call call) {
    var args = Arrays.copyOfRange(call.args(), 2, call.count());
    int[] keys = keyPositions(args);
    call.reply().array(keys.length);
    for (int key : keys) call.reply().bulk(args[key]);
  }

  private void commandGetkeysandflags(Call call) {
    var args = Arrays.copyOfRange(call.args(), 2, call.count());
    keyPositions(args);
    var uses = table().require(args).keyUses(args);
    call.reply().array(uses.size());
    for (RedisCommand.KeyUse use : uses) {
      call.reply().array(2);
      call.reply().bulk(args[use.position()]);
      CommandReplies.writeWords(call.reply(), use.flags());
    }
  }

  private CommandTable table() {
    return server.table().get();
  }

  private int[] keyPositions(byte[][] args) {
    RedisCommand command = table().lookUp(args);
    if (command == null || args.length == 1 && !command.subcommands().isEmpty()) {
      throw new RedisError("ERR Invalid command specified");
    }
    if (command.keySpecs().isEmpty()) throw new RedisError("ERR The command has no key arguments");
    if (!command.accepts(args.length)) throw new RedisError("ERR Invalid number of arguments specified for command");
    int[] keys = command.keys(args);
    if (keys.length == 0 && !command.has(Flag.NO_MANDATORY_KEYS)) {
      throw new RedisError("ERR Invalid arguments specified for command");
    }
    return keys;
  }
}

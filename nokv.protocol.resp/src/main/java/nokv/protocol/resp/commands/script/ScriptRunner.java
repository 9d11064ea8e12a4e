package nokv.protocol.resp.commands.script;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import nokv.api.ClosedException;
import nokv.protocol.resp.commands.KeyCommands;
import nokv.protocol.resp.commands.acl.AclDenial;
import nokv.protocol.resp.commands.acl.AclLog;
import nokv.protocol.resp.commands.acl.Principal;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.limit.TimeSlice;
import nokv.protocol.resp.commands.script.ScriptExecutor.CachedScript;
import nokv.protocol.resp.commands.script.ScriptExecutor.ScriptHost;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.Clock;
import nokv.spi.internal.RerunException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one script or function at a time, and the commands that it calls. The running script can be queried and killed
 * from any thread; the other methods belong to the thread that runs it.
 *
 * <p>A script runs inside the transaction of its command, so all its writes are atomic. As in Redis, writes before an
 * error are kept. Once a script has run longer than {@code busy-reply-threshold}, other commands fail with BUSY. After
 * 30 s it is overdue: a {@link ScriptWatchdog} acts, and SCRIPT KILL ends it even after a write, without an effect.
 */
final class ScriptRunner {
  private static final Logger LOG = LoggerFactory.getLogger(ScriptRunner.class);
  /** Time limit for loading a library, which only registers functions. */
  private static final long LOAD_MILLIS = 500;
  private static final int MAX_RETAINED_BUFFER_BYTES = 1 << 20;
  /** Time limit for a script on an event loop. */
  private static final long MAX_LOOP_NANOS = 1_000_000;

  /** As long as a Sentinel waits by default until it takes a busy Redis for down. */
  private static final long OVERDUE_MILLIS = 30_000;
  private static final RedisError BUSY_SCRIPT = new RedisError(
      "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.");
  private static final RedisError BUSY_FUNCTION = new RedisError(
      "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.");

  /** State of the running script. Non-volatile fields are used by its thread only. */
  private static final class RunningScript {
    final Call call;
    final @Nullable Request request;
    final String name;
    final boolean function;
    final boolean readOnly;
    final long startMillis;
    final long startNanos;
    int db;
    boolean resp3;
    boolean hasRead;
    boolean endedByStop;
    boolean missed;
    /** True if memory was short at the start and the script has no flags: it may not begin to write then. */
    boolean rejectsDenyOom;
    volatile boolean hasWritten;
    volatile boolean busy;
    volatile @Nullable String stopReason;

    RunningScript(Call call, @Nullable Request request, String name, boolean function, boolean readOnly, Clock clock) {
      this.call = call;
      this.request = request;
      this.name = name;
      this.function = function;
      this.readOnly = readOnly;
      this.startMillis = clock.millis();
      this.startNanos = clock.nanos();
      this.db = call.keys.database();
    }
  }

  private final ScriptExecutor scripts;
  private final ScriptHost server;
  private final CommandContext context;
  private final long outputLimitBytes;
  private ByteBuf replies = Unpooled.buffer(256);
  private volatile @Nullable RunningScript running;
  /** The errors of killed requests whose batch runs again, by the identity of their arguments. */
  private final Map<Object, RedisError> killed = new WeakHashMap<>();

  ScriptRunner(ScriptExecutor scripts, ScriptHost server, CommandContext context, long outputLimitBytes) {
    this.scripts = scripts;
    this.server = server;
    this.context = context;
    this.outputLimitBytes = outputLimitBytes;
  }

  /** Creates a Lua state whose scripts this object runs. */
  LuaSandbox newSandbox() {
    return new LuaSandbox(this, context.random());
  }

  /**
   * Runs a script.
   *
   * @param number its reference in the Lua state
   * @throws RedisError if it fails
   */
  void run(Call call, CachedScript script, LuaSandbox on, int number, int firstArgument) {
    boolean readOnly = readOnly(script.flags(), call.command().has(Flag.READONLY));
    boolean refusesData = script.flags() == null && context.settings().isShortOfMemory();
    execute(call, on, number, script.runs(), script.sha(), false, readOnly, refusesData, firstArgument);
  }

  /** Runs a function of a library. */
  void run(Call call, FunctionLibraries.LibraryFunction function, LuaSandbox on, int firstArgument) {
    boolean readOnly = readOnly(function.flags(), call.command().has(Flag.READONLY));
    execute(call, on, function.callback(), function.runs(), function.name(), true, readOnly, false, firstArgument);
  }

  /**
   * Returns true if the script may not write.
   *
   * @throws RedisError if its flags do not permit it to run now
   */
  private boolean readOnly(@Nullable Set<String> flags, boolean readOnlyCommand) {
    boolean noWrites = flags != null && flags.contains(Shebang.NO_WRITES);
    if (flags != null && !noWrites && readOnlyCommand) {
      throw new RedisError("ERR Can not execute a script with write flag using *_ro command.");
    }
    if (flags != null && !noWrites) context.settings().requireRedundancy();
    if (flags != null && !noWrites && !flags.contains(Shebang.ALLOW_OOM) && context.settings().isShortOfMemory()) {
      throw new RedisError(
          "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'");
    }
    return readOnlyCommand || noWrites;
  }

  private void execute(Call call, LuaSandbox on, int number, ShortRuns runs, String name, boolean function,
      boolean readOnly, boolean refusesData, int firstArgument) {
    Request request = call.request();
    if (!killed.isEmpty() && killed.get(request.args()) instanceof RedisError error) throw error;
    ReplyWriter reply = call.reply();
    var run = new RunningScript(call, request, name, function, readOnly, context.clock());
    run.rejectsDenyOom = refusesData;
    running = run;
    try {
      on.run(number, function, name, request.args(), 3, firstArgument, reply, () -> {
        reply.setResp3(request.resp3());
        return run.resp3;
      });
    } catch (RedisError e) {
      // As a failure of the store, this undoes what the script has written, so that clients can repeat it.
      if (run.endedByStop) throw new ClosedException("the script was ended");
      if (run.stopReason == null) throw e;
      killed.put(request.args(), e);
      throw run.hasWritten ? new RerunException(RerunException.Reason.KILLED) : e;
    } catch (RerunException e) {
      run.missed = e.isMiss();
      throw e;
    } finally {
      running = null;
      boolean givenUp = call.keys.limit.isExceeded();
      if (!run.missed) runs.add(context.clock().nanos() - run.startNanos, givenUp);
      if (!givenUp) call.begin(request, reply);
    }
  }

  /** Returns the time for {@code os.clock}, in seconds since an arbitrary moment. */
  double seconds() {
    return context.clock().nanos() / 1e9;
  }

  /** Makes the write executor run the script again on another thread if it takes too long for an event loop. */
  private void checkLoopTime(RunningScript run) {
    if (run.call.keys.limit.isOnLoop() && context.clock().nanos() - run.startNanos > MAX_LOOP_NANOS)
      run.call.keys.limit.exceed();
  }

  /** Runs a library's code, which registers its functions. */
  List<LuaSandbox.RegisteredFunction> load(Call call, LuaSandbox on, byte[] code, int from) {
    RunningScript outer = running;
    running = new RunningScript(call, null, "", true, true, context.clock());
    try {
      return on.loadLibrary(code, from);
    } finally {
      running = outer;
    }
  }

  // ---- called from Lua

  /**
   * Executes a command and returns its encoded reply.
   *
   * @throws RedisError if scripts may not call the command
   */
  byte[] call(byte[][] args) {
    RunningScript run = Objects.requireNonNull(running);
    RedisCommand command = null;
    try {
      if (run.request == null) {
        throw new RedisError("ERR redis.call/pcall can only be called inside a script invocation");
      }
      command = server.commands().lookUp(args);
      if (command == null) throw new RedisError("ERR Unknown Redis command called from script");
      check(run, command, args);
    } catch (RedisError e) {
      server.onRejected(command, e.text());
      throw e;
    }
    boolean writes = mayWrite(command);
    if (writes) run.hasWritten = true;
    if (run.request.isTracked() && command.has(Flag.READONLY) && !run.hasRead)
      server.onTrackedRead(run.call, run.request);
    run.hasRead |= command.has(Flag.READONLY);
    server.onCommand(run.call, run.db, command, args);
    if (command.has(Flag.SELECTS)) return select(run, command, args[1]);
    var request = new Request(command, args, Access.ALONE, run.db, run.resp3, null, null);
    if (run.call.keys.limit.isOnLoop() && !request.isPrompt()) run.call.keys.limit.exceed();
    checkLoopTime(run);
    var reply = new ReplyWriter(replies.clear(), outputLimitBytes);
    Call call = run.call.begin(request, reply);
    try {
      TimeSlice.runPinned(() -> server.executeCall(call));
    } catch (ReplyWriter.OutputLimitException e) {
      // This reply is not for the client, whose connection must stay open.
      throw new HeapGuard.ExhaustedException("the reply of " + command.name() + " to a script exceeds "
          + outputLimitBytes + " bytes; nothing was written. Read less at a time, or raise the heap (-Xmx) and "
          + "resp.output_limit");
    }
    var encoded = new byte[replies.readableBytes()];
    replies.readBytes(encoded);
    if (replies.capacity() > MAX_RETAINED_BUFFER_BYTES) replies = Unpooled.buffer(256);
    return encoded;
  }

  private byte[] select(RunningScript run, RedisCommand command, byte[] index) {
    try {
      run.db = KeyCommands.database(RedisNumbers.parseInteger(index));
    } catch (RedisError e) {
      server.onSelect(command, e.text());
      throw e;
    }
    server.onSelect(command, null);
    return "+OK\r\n".getBytes(StandardCharsets.ISO_8859_1);
  }

  private static boolean mayWrite(RedisCommand command) {
    return command.has(Flag.WRITE) || command.has(Flag.MAY_REPLICATE) && !command.has(Flag.ONLY_CACHES);
  }

  /** @throws RedisError if the script may not call this command, or not now */
  private void check(RunningScript run, RedisCommand command, byte[][] args) {
    if (!command.accepts(args.length)) {
      throw new RedisError("ERR Wrong number of args calling Redis command from script");
    }
    boolean concernsConnection = command.access().apply(args) == Access.SESSION && !command.has(Flag.SELECTS);
    if (command.has(Flag.NOSCRIPT) && !scripts.allowsNoScriptCommands() || concernsConnection) {
      throw new RedisError("ERR This Redis command is not allowed from script");
    }
    if (run.call.client() instanceof Principal user) {
      AclDenial denial = user.check(command, args, AclLog.Context.LUA);
      if (denial != null) throw denial.toScriptError();
      if (command.has(Flag.WRITE) && context.settings().refusesWrites()) throw context.settings().readOnlyError();
    }
    if (usesBlockOption(command, args)) {
      throw new RedisError("ERR " + command.name() + " command is not allowed with BLOCK option from scripts");
    }
    if (mayWrite(command) && run.readOnly) {
      throw new RedisError("ERR Write commands are not allowed from read-only scripts.");
    }
    if (command.has(Flag.WRITE)) context.settings().requireRedundancy();
    if (run.rejectsDenyOom && !run.hasWritten && command.has(Flag.DENYOOM)) {
      throw new RedisError("OOM command not allowed when used memory > 'maxmemory'.");
    }
  }

  private static boolean usesBlockOption(RedisCommand command, byte[][] args) {
    if (!command.has(Flag.STREAM) || !command.has(Flag.BLOCKING)) return false;
    for (int i = 1; i < args.length && !ByteString.isWord(args[i], "STREAMS"); i++) {
      if (ByteString.isWord(args[i], "BLOCK")) return true;
    }
    return false;
  }

  /** Returns true if the user may run this command; null = unknown command. */
  @Nullable
  Boolean isAllowed(byte[][] args) {
    RedisCommand command = server.commands().lookUp(args);
    if (command == null) return null;
    RunningScript run = running;
    return run == null || !(run.call.client() instanceof Principal user)
        || user.user().rights().check(command, args) == null;
  }

  /** Sets the protocol version of the replies that the script receives. */
  void selectProtocol(int version) {
    Objects.requireNonNull(running).resp3 = version == 3;
  }

  /** Returns the reason why the script must end, or null. */
  @Nullable
  String stopReason() {
    RunningScript run = running;
    if (run == null) return null;
    run.endedByStop = scripts.isStopping();
    if (run.endedByStop) return "The server is stopping.";
    checkLoopTime(run);
    long millis = context.clock().millis() - run.startMillis;
    if (run.request == null) return millis > LOAD_MILLIS ? "FUNCTION LOAD timeout" : null;
    long threshold = context.settings().busyReplyThresholdMillis();
    if (threshold > 0 && millis >= threshold) run.busy = true;
    return run.stopReason;
  }

  void log(int level, String text) {
    if (level <= 1) LOG.debug("script: {}", text);
    else if (level == 2) LOG.info("script: {}", text);
    else LOG.warn("script: {}", text);
  }

  // ---- thread-safe

  boolean isRunning() {
    return running != null;
  }

  /** Returns the error for other commands while a script exceeds the time limit, or null. */
  @Nullable
  RedisError busyError() {
    RunningScript run = running;
    return run == null || !run.busy ? null : run.function ? BUSY_FUNCTION : BUSY_SCRIPT;
  }

  /** Returns true if a script has run for so long that it may never end. */
  boolean isOverdue() {
    return running instanceof RunningScript run && isOverdue(run);
  }

  private boolean isOverdue(RunningScript run) {
    return (context.clock().nanos() - run.startNanos) / 1_000_000 >= overdueMillis();
  }

  private long overdueMillis() {
    return Math.max(OVERDUE_MILLIS, context.settings().busyReplyThresholdMillis());
  }

  /**
   * Ends the running script.
   *
   * @param function true for FUNCTION KILL, which only ends functions
   */
  void kill(boolean function) {
    RunningScript run = running;
    if (run == null || run.request == null) throw new RedisError("NOTBUSY No scripts in execution right now.");
    if (run.hasWritten && !isOverdue(run)) {
      throw new RedisError(
          "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the "
              + "script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command. Once the "
              + "script has run for " + overdueMillis() / 1000 + " s, this command ends it and undoes its writes.");
    }
    if (run.function != function) throw run.function ? BUSY_FUNCTION : BUSY_SCRIPT;
    run.stopReason = function ? "Script killed by user with FUNCTION KILL." : "Script killed by user with SCRIPT KILL.";
  }

  /**
   * Writes the running function as FUNCTION STATS shows it.
   *
   * @throws RedisError if a script is running
   */
  void showRunning(ReplyWriter reply) {
    RunningScript run = running;
    if (run != null && !run.function) throw BUSY_SCRIPT;
    if (run == null || run.request == null) {
      reply.nil();
      return;
    }
    reply.map(3);
    reply.field("name").bulk(run.name);
    reply.field("command").array(run.request.args().length);
    for (byte[] arg : run.request.args()) reply.bulk(arg);
    reply.field("duration_ms").integer(context.clock().millis() - run.startMillis);
  }
}

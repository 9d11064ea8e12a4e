package nokv.protocol.resp.server.execution;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.script.ScriptExecutor;
import nokv.protocol.resp.commands.script.Shebang;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.gateways.Pause;
import nokv.protocol.resp.server.gateways.SharedPause;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.spi.Environment;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;

/**
 * Implements CLIENT PAUSE: holds pipelines with a paused command until the pause ends, in order of arrival. A pipeline
 * is all that a client has sent at once, so the requests of a client stay in order. Commands that concern only the
 * connection, including CLIENT UNPAUSE, are never paused. Pipelines that have begun to write go on, and CLIENT PAUSE
 * replies after them. Thread-safe.
 */
public final class ClientPause {
  private static final long MAX_MILLIS = Integer.MAX_VALUE * 1000L;

  private final ScriptExecutor scripts;
  private final WriteExecutor writes;
  /** Closed during a pause. Opened and closed under the lock of this object. */
  private final WriteGate gate;
  private final @Nullable SharedPause gateways;
  private final Environment environment;
  private final Consumer<Pipeline> resume;
  private final Set<Pipeline> heldPipelines = new LinkedHashSet<>();
  private volatile boolean closed;
  private CompletableFuture<Boolean> drained = CompletableFuture.completedFuture(true);
  private boolean writesOnly;
  private long untilMillis;
  private Timer.@Nullable Cancellable timer;

  /**
   * @param gateways null = this server is no gateway
   * @param resume executes a pipeline that was held
   */
  public ClientPause(ScriptExecutor scripts, WriteExecutor writes, @Nullable SharedPause gateways,
      Environment environment, Consumer<Pipeline> resume) {
    this.scripts = scripts;
    this.writes = writes;
    this.gate = writes.gate;
    this.gateways = gateways;
    this.environment = environment;
    this.resume = resume;
  }

  /** Holds the pipeline and returns true if one of its commands is paused. Otherwise it must be executed. */
  boolean hold(Pipeline pipeline) {
    if (passes(pipeline) || pipeline.connection.atSentinelPort) return false;
    synchronized (this) {
      if (passes(pipeline) || pipeline.requests.stream().skip(pipeline.next).noneMatch(this::isPaused)) return false;
      heldPipelines.add(pipeline);
      if (closed) drop(pipeline);
      else pipeline.connection.whenClientLeaves(() -> drop(pipeline));
    }
    return true;
  }

  /**
   * A client that disconnects during the pause must not pop an element afterwards, and must free its connection slot.
   */
  private synchronized void drop(Pipeline pipeline) {
    if (!heldPipelines.remove(pipeline)) return;
    pipeline.connection.whenClientLeaves(null);
    pipeline.connection.eventLoop().execute(pipeline::abandon);
  }

  private boolean passes(Pipeline pipeline) {
    return pipeline.access().compareTo(Access.READ) > 0 ? gate.enter(pipeline) : !gate.isClosed();
  }

  private boolean isPaused(Request request) {
    RedisCommand command = request.command();
    if (command == null || request.prepared() != null) return false;
    if (!writesOnly || mayWrite(command, request.args())) return true;
    for (Request each : request.queued()) if (isPaused(each)) return true;
    return false;
  }

  /** Returns true if a command may write. Scripts may, unless their first line or the command excludes it. */
  private boolean mayWrite(RedisCommand command, byte[][] args) {
    if (command.has(Flag.MAY_REPLICATE) || command.has(Flag.WRITE)) return true;
    if (!command.has(Flag.SCRIPTING) || command.keySpecs().isEmpty() || command.has(Flag.READONLY)) return false;
    if (command.has(Flag.BY_NAME)) return scripts.functionMayWrite(new String(args[1], StandardCharsets.UTF_8));
    String script = new String(args[1], StandardCharsets.ISO_8859_1);
    if (command.has(Flag.BY_DIGEST)) return scripts.scriptMayWrite(script.toLowerCase(java.util.Locale.ROOT));
    return !(script.startsWith("#!") && script.lines().findFirst().orElse("").contains(Shebang.NO_WRITES));
  }

  public synchronized int heldCount() {
    return heldPipelines.size();
  }

  /**
   * Starts a pause at this server, or extends the current one; never shortens or narrows it.
   *
   * @return completes when no earlier write can commit any more, or the pause has ended
   */
  public synchronized CompletionStage<?> begin(Pause pause) {
    boolean active = gate.isClosed();
    long now = environment.clock().millis();
    long until = Math.max(active ? untilMillis : now, now + pause.millis());
    writesOnly = pause.writesOnly() && (writesOnly || !active);
    endAt(until);
    if (!active) {
      var done = new CompletableFuture<Boolean>();
      drained = done;
      // Blocked commands that are being served have not passed the gate.
      gate.close(() -> writes.runAlone(() -> done.complete(true)));
    }
    return drained;
  }

  /**
   * Pauses the writes of this server for good, and then starts the last work of the server. If that fails, only the
   * rest of an earlier pause remains.
   */
  public synchronized CompletionStage<?> holdWritesUnlessFailing(Supplier<CompletionStage<?>> work) {
    long earlierUntil = gate.isClosed() ? untilMillis : 0;
    return begin(new Pause(MAX_MILLIS, true)).thenCompose(drained -> work.get()).whenComplete((done, failure) -> {
      if (failure != null) endAt(earlierUntil);
    });
  }

  private synchronized void endAt(long until) {
    untilMillis = until;
    if (timer != null) timer.cancel();
    Duration rest = Duration.ofMillis(Math.max(0, until - environment.clock().millis()));
    if (!closed) timer = environment.timer().schedule(rest, () -> endIfDue(until));
  }

  /** Returns the rest of the current pause; null = none. */
  public synchronized @Nullable Pause remaining() {
    return gate.isClosed() ? new Pause(Math.max(0, untilMillis - environment.clock().millis()), writesOnly) : null;
  }

  /** Ends the pause at this server and resumes the held pipelines. */
  public void end() {
    endIfDue(Long.MAX_VALUE);
  }

  /** Disconnects the held clients. Their writes must not commit, because the pause goes on for the data. */
  public void close() {
    closed = true;
    end();
  }

  private void endIfDue(long millis) {
    List<Pipeline> released;
    CompletableFuture<Boolean> awaited;
    boolean resumes = !closed;
    synchronized (this) {
      if (untilMillis > millis) return; // extended while its timer fired
      if (resumes) gate.open();
      if (timer != null) timer.cancel();
      timer = null;
      awaited = drained;
      released = List.copyOf(heldPipelines);
      heldPipelines.clear();
      for (Pipeline each : released) each.connection.whenClientLeaves(null);
    }
    if (resumes) awaited.complete(false);
    released.forEach(resumes ? resume : Pipeline::abandon);
  }

  public void pause(Call call) {
    var wrong = new RedisError("ERR timeout is not an integer or out of range");
    long millis = RedisNumbers.parseInteger(call.arg(2), wrong);
    if (millis < 0) throw new RedisError("ERR timeout is negative");
    if (millis > MAX_MILLIS) throw wrong;
    if (call.count() > 4 || call.count() == 4 && !call.is(3, "WRITE") && !call.is(3, "ALL")) {
      throw new RedisError("ERR CLIENT PAUSE mode must be WRITE or ALL");
    }
    var pause = new Pause(millis, call.count() == 4 && call.is(3, "WRITE"));
    // after the commit, so that a transaction does not pause itself
    call.okAfter(() -> gateways == null ? begin(pause) : gateways.begin(pause));
  }

  public void unpause(Call call) {
    if (gateways == null) {
      end();
    } else {
      Session.of(call).connection.delayPendingReplies(gateways.end());
      gateways.requireLinks();
    }
    call.reply().ok();
  }
}

package nokv.protocol.resp.server.execution;

import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.AccessSketch;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.storage.record.ChangesName;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.events.ClientSubscriptions;
import nokv.protocol.resp.server.events.KeyNotifier;
import nokv.protocol.resp.server.events.Monitors;
import nokv.protocol.resp.server.statistics.CommandLog;
import nokv.protocol.resp.server.statistics.CommandStats;
import nokv.protocol.resp.server.statistics.HotKeys;
import nokv.protocol.resp.server.statistics.LatencyMonitor;
import nokv.protocol.resp.server.statistics.ServerMetrics;
import nokv.protocol.resp.server.statistics.SlowLog;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.protocol.resp.wire.RequestParser;
import nokv.runtime.fetch.FetchWaits;
import nokv.spi.Clock;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs single commands for all executors: calls the handler, replies errors, records statistics and reports changed
 * keys. Thread-safe.
 */
public record CommandRunner(CommandContext context, ServerMetrics metrics, CommandStats commandStats,
    CommandLog commandLog, HotKeys hotKeys, LatencyMonitor latencyEvents, KeyNotifier notifier,
    ClientSubscriptions subscriptions, Monitors monitors) {
  private static final Logger LOG = LoggerFactory.getLogger(CommandRunner.class);

  /** A script that has run for so long costs other clients less by waiting for a read than by running again. */
  private static final long MAX_REPEATED_NANOS = 100_000_000;
  private static final int MAX_SCRIPT_MISSES = 64;
  private static final long MAX_SCRIPT_WAIT_NANOS = 10_000_000_000L;
  private static final String NO_MEMORY = "OOM the reply exceeds the memory left for clients. Request less at a "
      + "time, or raise the heap (-Xmx)";

  /**
   * Executes one request and writes its reply, unless the reply has to wait for memory: see
   * {@link Pipeline#missingReplyBytes}.
   *
   * @throws NoKVException if the store fails; the caller must rewind the partial reply
   */
  public void execute(Call call, Pipeline pipeline, int index) {
    long mark = pipeline.reply.mark();
    Request request = pipeline.requests.get(index);
    Session session = pipeline.connection.session();
    session.executing = pipeline;
    pipeline.beginCommand(request);
    try {
      call.setClient(session);
      execute(call.beginBlockable(request, pipeline.reply, null));
      if (request.isMuted()) pipeline.reply.rewind(mark);
    } catch (ReplyWriter.OutputLimitException e) {
      if (request.command() == null || !request.command().has(Flag.READONLY)) {
        // The command may have written, so an error reply would be wrong: the connection is closed instead.
        pipeline.outputOverflowed = true;
        return;
      }
      long missing = pipeline.reply.mark() - mark + e.missingBytes();
      pipeline.reply.rewind(mark);
      if (pipeline.awaitMemory(missing)) return;
      metrics.memoryRefusals.inc();
      countError(NO_MEMORY);
      pipeline.reply.error(NO_MEMORY);
    } finally {
      pipeline.endCommand();
      session.executing = null;
    }
  }

  /**
   * Executes a blocked request again after one of its keys was written. Returns false if it remains blocked; the caller
   * must then rewind the partial reply, and take what the call waits for.
   *
   * @param written the key, encoded
   */
  boolean retryBlocked(Call call, Request request, Pipeline pipeline, ByteString written) {
    Session session = pipeline.connection.session();
    long mark = pipeline.reply.mark();
    session.executing = pipeline;
    pipeline.beginCommand(request);
    try {
      call.setClient(session);
      run(call.beginBlockable(request, pipeline.reply, written));
    } catch (RedisError e) {
      if (e == RedisError.WRONG_TYPE) return false;
      countError(e.text());
      pipeline.reply.rewind(mark);
      pipeline.reply.error(e.text());
    } catch (ReplyWriter.OutputLimitException e) {
      pipeline.outputOverflowed = true;
    } finally {
      call.view.unpinSnapshot();
      pipeline.endCommand();
      session.executing = null;
    }
    if (request.isMuted()) pipeline.reply.rewind(mark);
    return !call.isBlocked();
  }

  /** Executes one call and replies the error it may throw. */
  public void execute(Call call) {
    long mark = call.reply().mark();
    try {
      byte[] prepared = call.request().prepared();
      if (prepared == null) {
        run(call);
      } else {
        if (call.request().command() != null) subscriptions.apply(call);
        call.reply().encoded(prepared);
      }
    } catch (RedisError e) {
      if (!e.isCounted()) countError(e.text());
      call.reply().rewind(mark);
      call.reply().error(e == RedisError.WRONG_TYPE ? wrongType(call) : e.text());
    } finally {
      call.view.unpinSnapshot();
    }
  }

  /**
   * Returns the reply to a command that has met a key of another type. It names the type if its module is missing.
   */
  private static String wrongType(Call call) {
    for (int position : call.command().keys(call.args())) {
      byte[] key = call.arg(position);
      byte[] record = RedisKey.metadata(key, 0).length > KvStore.MAX_KEY_BYTES ? null : call.keys.record(key);
      if (record == null || Metadata.type(record) != Metadata.Type.MODULE) continue;
      String type = Metadata.typeName(record);
      if (call.keys.modules.type(type) == null) {
        return "WRONGTYPE the key has the type " + type + ", whose module is not loaded; install its plugin, or "
            + "delete the key";
      }
    }
    return RedisError.WRONG_TYPE.text();
  }

  /** Refuses to overwrite, move or expire a stream of changes, whose consumer groups would lose their positions. */
  private static void protectChangeGroups(RedisCommand command, byte[][] args) {
    for (byte[] argument : args) {
      // Finding the keys allocates, and hardly any argument has such a name.
      if (!ChangesName.isOne(argument)) continue;
      if (command.has(Flag.STREAM) || command.has(Flag.DELETES)) return;
      for (int key : command.keys(args)) if (ChangesName.isOne(args[key])) throw ChangesName.NOT_APPLICABLE;
      return;
    }
  }

  /**
   * Runs a command's handler and records its duration, unless the command blocks.
   *
   * @throws RedisError the error reply
   */
  void run(Call call) {
    RedisCommand command = call.command();
    // checked on arrival, too, but this server may have become a replica since
    if (context.settings().refusesWrites() && command.has(Flag.WRITE) && call.client() instanceof Session) {
      throw context.settings().readOnlyError();
    }
    if (command.has(Flag.WRITE)) protectChangeGroups(command, call.args());
    long start = context.clock().nanos();
    long mark = call.reply().mark();
    long writtenBytes = call.keys.writtenBytes();
    boolean failed = true;
    boolean repeated = false;
    int events = notifier.beforeCommand(call, command);
    if (call.request().isTracked() && command.has(Flag.READONLY) && !command.has(Flag.SCRIPTING)) {
      subscriptions.rememberKeys(call, call.request());
    }
    if (context.sketch().isOpen()) noteAccesses(call, command);
    try {
      try {
        if (!call.changes.isOpen() && call.request().combinesReads()) runCombinedReads(call, command);
        else if (mustWait(call, command, start)) runWaiting(call, command);
        else command.handler().run(call);
      } catch (RedisError e) {
        notifier.afterCommand(call, events); // the error does not undo what was written before it
        throw e;
      }
      notifier.afterCommand(call, events);
      failed = false;
    } catch (RerunException e) {
      repeated = true;
      throw e;
    } finally {
      long written = call.keys.writtenBytes() - writtenBytes;
      if (command.has(Flag.MOVES)) call.changes.removals.countMove(written);
      else if (command.has(Flag.WRITE)) call.changes.removals.count(command.has(Flag.REMOVES), written);
      if (!call.isBlocked() && !repeated) {
        record(call, command, context.clock().nanos() - start, call.reply().mark() - mark, failed);
      }
    }
  }

  /** Runs a script or an EXEC that only reads, outside a batch. */
  private void runCombinedReads(Call call, RedisCommand command) {
    Request request = call.request();
    ReplyWriter reply = call.reply();
    long mark = reply.mark();
    // A write between the snapshot and the first read of a key must reach a tracking client.
    if (request.isTracked()) subscriptions.rememberQueuedKeys(call);
    Runnable reads = () -> call.keys.readAtomically(() -> command.handler().run(call));
    // A script holds the Lua state, so it waits for its data outside, as long as running it again is cheap.
    Clock clock = context.clock();
    boolean waits = request.runsScript() && !call.keys.limit.isOnLoop();
    if (waits) call.view.pinSnapshot();
    long startNanos = clock.nanos();
    long waitedNanos = 0;
    for (int misses = 0; waits && misses < MAX_SCRIPT_MISSES && waitedNanos < MAX_SCRIPT_WAIT_NANOS
        && clock.nanos() - startNanos - waitedNanos < MAX_REPEATED_NANOS;) {
      try {
        MemoryOnly.run(reads);
        return;
      } catch (RerunException e) {
        if (!e.isMiss()) throw e;
        // The wait for a commit is short, and is repeated until that has ended.
        if (e.reason() != RerunException.Reason.PENDING_COMMIT) misses++;
        reply.rewind(mark);
        call.begin(request, reply);
        waitedNanos -= clock.nanos();
        FetchWaits.await(e.fetch().handle((data, failure) -> true));
        waitedNanos += clock.nanos();
      }
    }
    reads.run();
  }

  /** Returns true if the command waits for its reads even in a shared batch, because it should not run twice. */
  private static boolean mustWait(Call call, RedisCommand command, long nowNanos) {
    boolean mayRerun = command.mayStepAside() || command.has(Flag.COUNTS);
    return !call.keys.limit.isOnLoop() && (!mayRerun || call.keys.limit.sharedNanos(nowNanos) > MAX_REPEATED_NANOS);
  }

  private static void runWaiting(Call call, RedisCommand command) {
    MemoryOnly.callOutside(() -> {
      command.handler().run(call);
      return true;
    });
  }

  /** Notes the keys of a command for the eviction. Commands that only describe a key do not count. */
  private void noteAccesses(Call call, RedisCommand command) {
    boolean touch = command.has(Flag.TOUCHES);
    // Replayed commands have no session.
    if (!touch && (command.has(Flag.DESCRIBES) || call.client() instanceof Session client && client.noTouch)) return;
    long now = context.clock().millis();
    AccessSketch accesses = context.sketch();
    for (int position : command.keys(call.args())) accesses.touch(call.keys.database(), call.arg(position), now);
  }

  private void record(Call call, RedisCommand command, long nanos, long replyBytes, boolean failed) {
    ServerSettings settings = context.settings();
    Clock clock = context.clock();
    commandStats.countExecuted(command, nanos, failed);
    long requestBytes = RequestParser.length(call.args());
    if (!command.has(Flag.SKIP_SLOWLOG)) {
      log(commandLog.slow, call, nanos / 1000, settings.slowLogMicros(), "slowlog-max-len");
      log(commandLog.largeRequests, call, requestBytes, settings.largeRequestBytes(),
          "commandlog-large-request-max-len");
      log(commandLog.largeReplies, call, replyBytes, settings.largeReplyBytes(), "commandlog-large-reply-max-len");
    }
    // The commands of a script count one by one.
    if (hotKeys.isActive() && !command.has(Flag.SCRIPTING)) {
      hotKeys.count(command, call.args(), nanos / 1000, requestBytes + replyBytes, clock.millis());
    }
    long spike = settings.latencyThresholdMillis();
    if (spike > 0 && nanos / 1_000_000 >= spike) {
      latencyEvents.add(command.has(Flag.FAST) ? "fast-command" : "command", clock.millis() / 1000, nanos / 1_000_000);
    }
  }

  /**
   * Adds a command to a log if it takes too much.
   *
   * @param threshold negative = the log is switched off
   * @param maxLength the parameter that limits the log
   */
  private void log(SlowLog log, Call call, long amount, long threshold, String maxLength) {
    if (threshold < 0 || amount < threshold) return;
    Session client = call.client() instanceof Session session ? session : null;
    log.add(context.clock().millis() / 1000, amount, call.args(), client == null ? "" : client.address,
        client == null ? "" : client.name, context.settings().number(maxLength));
  }

  /**
   * Counts a command that was refused before its execution.
   *
   * @param command null = unknown command
   */
  void countRejected(@org.jspecify.annotations.Nullable RedisCommand command, String error) {
    metrics.errors.inc();
    commandStats.countRejected(command, error);
  }

  /** Counts an error reply. */
  void countError(String error) {
    metrics.errors.inc();
    commandStats.countError(error);
  }

  /** Replies the error of a request that failed in the store, unless CLIENT REPLY suppresses its reply. */
  void replyFailure(Request request, ReplyWriter reply, NoKVException failure) {
    String text = StoreErrorReplies.toErrorReply(failure);
    countError(text);
    if (!request.isMuted()) reply.error(text);
  }

  /** Returns a failure of the store as it is, and logs any other as a defect. */
  NoKVException toFailure(Throwable e) {
    if (e instanceof NoKVException known) return known;
    LOG.error("command failed by an internal error", e);
    return new NoKVException("internal error: " + e, e);
  }

  /**
   * Counts a command and sends it to monitoring clients.
   *
   * @param origin the client's address
   */
  void countCall(int db, String origin, RedisCommand command, byte[][] args) {
    metrics.commands.inc();
    monitors.publish(db, origin, command, args);
  }
}

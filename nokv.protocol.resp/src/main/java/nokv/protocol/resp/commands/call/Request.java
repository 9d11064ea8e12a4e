package nokv.protocol.resp.commands.call;

import java.util.List;
import java.util.function.ObjIntConsumer;
import nokv.protocol.resp.wire.RequestParser;
import org.jspecify.annotations.Nullable;

/**
 * A command as received, with all state of the connection that its execution depends on, so that it can be executed
 * again after a conflict.
 *
 * @param command null if the reply is already known and nothing is left to do
 * @param prepared the encoded reply of a request that needs no execution: an error, a SELECT, a QUEUED. With a command:
 *     its subscriptions take effect when the request's turn comes
 * @param transaction executed by EXEC, or extended by WATCH
 * @param isTracked true if the client is notified of changes to the keys that the request reads
 * @param isMuted true if CLIENT REPLY suppresses the reply
 */
public record Request(@Nullable RedisCommand command, byte[][] args, Access access, int db, boolean resp3,
    byte @Nullable [] prepared, @Nullable MultiState transaction, boolean isTracked, boolean isMuted) {
  private static final byte[][] NO_ARGUMENTS = {};
  /** Approximate memory usage of a key that a blocked request waits for, besides its bytes. */
  public static final int AWAITED_KEY_BYTES = 300;
  private static final int PROMPT_ARGUMENTS = 256;
  /** Approximate memory usage besides the arguments. */
  private static final int OWN_BYTES = 72;

  public Request(@Nullable RedisCommand command, byte[][] args, Access access, int db, boolean resp3,
      byte @Nullable [] prepared, @Nullable MultiState transaction) {
    this(command, args, access, db, resp3, prepared, transaction, false, false);
  }

  /** Returns true if the request is short enough for an event loop to execute it. */
  public boolean isPrompt() {
    return command == null || prepared != null
        || (command.has(Flag.PROMPT) || isShort()) && args.length <= PROMPT_ARGUMENTS;
  }

  /**
   * Returns true if the request is short as long as it reads few elements, see {@link Flag#SHORT}. This depends on the
   * queued commands for EXEC, and on earlier runs for a script that may write.
   */
  public boolean isShort() {
    return command != null && command.has(Flag.SHORT) && access != Access.SCRIPT
        && !(access == Access.READ && command.has(Flag.SCRIPTING))
        && (transaction == null || transaction.isPrompt());
  }

  /** Approximate memory usage until the execution, including the requests that EXEC executes. */
  public long bytes() {
    long bytes = OWN_BYTES + (transaction == null ? 0 : transaction.requestBytes());
    if (prepared != null) bytes += prepared.length;
    else if (command != null && command.has(Flag.BLOCKING)) bytes += (long) AWAITED_KEY_BYTES * args.length;
    for (byte[] argument : args) bytes += RequestParser.ARGUMENT_BYTES + argument.length;
    return bytes;
  }

  /** Passes each key that the request declares to an action, with its database; for EXEC, those that it uses. */
  public void forEachKey(ObjIntConsumer<byte[]> action) {
    if (command == null) return;
    for (int position : command.keys(args)) action.accept(args[position], db);
    if (transaction == null || !command.has(Flag.EXECUTES_QUEUE)) return;
    for (MultiState.Watch each : transaction.watched.values()) action.accept(each.key(), each.database());
    for (Request each : transaction.requests) each.forEachKey(action);
  }

  /** Returns the requests of EXEC. WATCH has none: the event loop may still be adding to its transaction. */
  public List<Request> queued() {
    return transaction != null && command != null && command.has(Flag.EXECUTES_QUEUE)
        ? transaction.requests
        : List.of();
  }

  /** Returns true if the request changes nothing but the keys that it declares, so that it can run beside others. */
  public boolean isConfined() {
    if (command == null || prepared != null) return true;
    if (command.has(Flag.EXECUTES_QUEUE)) return queued().stream().allMatch(Request::isConfined);
    return !command.has(Flag.SCRIPTING) && (command.mayStepAside() || access == Access.READ);
  }

  /** Returns true if the request has no effect besides its reply. */
  boolean onlyReads() {
    return command == null || access == Access.READ && command.has(Flag.READONLY) && !command.has(Flag.MAY_REPLICATE);
  }

  /** Returns true for a script or an EXEC that only reads. */
  public boolean combinesReads() {
    return access == Access.READ && command != null && (command.has(Flag.EXECUTES_QUEUE) || runsScript());
  }

  /** Returns true for a read that declares no keys and may take long, such as KEYS. */
  public boolean readsAnyKeys() {
    return access == Access.READ && command != null && !command.mayStepAside();
  }

  /** Returns false if the request needs a transaction of its own. */
  public boolean sharesCommit() {
    return access.compareTo(Access.ALONE) < 0;
  }

  /** Returns true if the request writes whole databases. */
  public boolean sweeps() {
    return access == Access.SWEEP || transaction != null && queued().stream().anyMatch(Request::sweeps);
  }

  /** Returns true if the request executes a script or a function, also within a transaction. */
  public boolean runsScript() {
    if (transaction != null && queued().stream().anyMatch(Request::runsScript)) return true;
    return command != null && command.runsScript();
  }

  public Request asMuted() {
    return new Request(command, args, access, db, resp3, prepared, transaction, isTracked, true);
  }

  /** Returns a copy that runs in a batch of writes. */
  public Request asWrite() {
    return new Request(command, args, Access.UPDATE, db, resp3, prepared, transaction, isTracked, isMuted);
  }

  /** Returns a copy with other arguments. */
  public Request withArguments(byte[][] changed) {
    return new Request(command, changed, access, db, resp3, prepared, transaction, isTracked, isMuted);
  }

  public static Request prepared(byte[] reply) {
    return new Request(null, NO_ARGUMENTS, Access.NONE, 0, false, reply, null);
  }
}

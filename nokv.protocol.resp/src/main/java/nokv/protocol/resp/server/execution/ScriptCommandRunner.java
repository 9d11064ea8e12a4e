package nokv.protocol.resp.server.execution;

import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.script.ScriptExecutor;
import nokv.protocol.resp.server.events.ClientSubscriptions;
import nokv.protocol.resp.server.events.Monitors;
import nokv.protocol.resp.server.statistics.CommandStats;
import nokv.protocol.resp.wire.RequestParser;
import org.jspecify.annotations.Nullable;

/** Executes and counts the commands that scripts call. */
public record ScriptCommandRunner(Supplier<CommandTable> table, CommandRunner runner, ClientSubscriptions subscriptions,
    CommandStats commandStats)
    implements
      ScriptExecutor.ScriptHost {
  @Override
  public CommandTable commands() {
    return table.get();
  }

  @Override
  public void onRejected(@Nullable RedisCommand command, String error) {
    runner.countRejected(command, error);
  }

  @Override
  public void onCommand(Call call, int db, RedisCommand command, byte[][] args) {
    runner.metrics().commands.inc();
    // Only the attempt that is committed is shown.
    Monitors monitors = runner.monitors();
    if (monitors.isActive()) call.changes.afterCommit(() -> monitors.publish(db, "lua", command, args));
  }

  @Override
  public void onTrackedRead(Call call, Request request) {
    subscriptions.rememberKeys(call, request);
  }

  @Override
  public void executeCall(Call call) {
    // Messages and events keep the arguments until the commit.
    call.keys.heap.count(RequestParser.length(call.args()));
    runner.execute(call);
  }

  @Override
  public void onSelect(RedisCommand command, @Nullable String error) {
    if (error != null) runner.countError(error);
    commandStats.countExecuted(command, 0, error != null);
  }
}

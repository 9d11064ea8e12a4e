package nokv.protocol.resp.server.execution;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.List;
import java.util.function.Supplier;
import nokv.api.InvalidArgumentException;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Client;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.module.ServerCall;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.server.connection.ClientMemoryLimiter;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyTree;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/**
 * Runs commands that only read for an operator of the node. They need no connection and no login, and are not part of
 * the statistics of clients. Thread-safe; blocks the calling thread.
 */
public record OperatorQueries(Supplier<CommandTable> commands, CommandContext context, Supplier<Keyspace> keyspaces,
    ClientMemoryLimiter memory) {
  /** As a JSON response, a reply takes up to 16 times its size. */
  private static final long MAX_REPLY_BYTES = Math.min(16 << 20, Runtime.getRuntime().maxMemory() / 64);

  private static final Client OPERATOR = new Client() {
    @Override
    public boolean mayReadAnyKey(RedisCommand command, byte[][] args) {
      return true;
    }
  };

  /** See {@link nokv.spi.ProtocolFrontend#query}. */
  public @Nullable Object run(int database, List<byte[]> words) {
    if (words.isEmpty()) throw new InvalidArgumentException("the command is empty");
    byte[][] args = words.toArray(byte[][]::new);
    ByteBuf encoded = Unpooled.buffer(512);
    ClientMemoryLimiter.ReadReservation values = memory.threadReservation();
    values.begin();
    try {
      RedisCommand command = commands.get().require(args);
      if (!onlyReads(command, args)) {
        throw new InvalidArgumentException(command.name() + " is not a command that only reads; use a Redis client");
      }
      var request = new Request(command, args, Access.READ, database, false, null, null);
      Call call = new ServerCall(context, keyspaces.get()).setClient(OPERATOR);
      try {
        command.handler().run(call.begin(request, new ReplyWriter(encoded, MAX_REPLY_BYTES)));
      } finally {
        call.view.unpinSnapshot();
      }
      return ReplyTree.read(encoded);
    } catch (RedisError e) {
      throw new InvalidArgumentException(e.text());
    } catch (ReplyWriter.OutputLimitException e) {
      throw new InvalidArgumentException(
          "the reply is longer than " + MAX_REPLY_BYTES + " bytes; request less at a time");
    } finally {
      values.end();
    }
  }

  private static boolean onlyReads(RedisCommand command, byte[][] args) {
    return command.has(Flag.SERVER_STATE) || command.has(Flag.READONLY) && !command.has(Flag.BLOCKING)
        && !command.has(Flag.SCRIPTING) && command.access().apply(args).compareTo(Access.READ) <= 0;
  }
}

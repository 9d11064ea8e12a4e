package nokv.protocol.resp.server.connection;

import java.util.Set;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.wire.RedisError;

/** The rules for connections to {@code resp.sentinel_addr}, where the server acts only as a Redis Sentinel. */
public final class SentinelPort {
  private static final Set<String> COMMANDS = Set.of("auth", "client", "command", "hello", "info", "ping", "psubscribe",
      "punsubscribe", "quit", "reset", "role", "sentinel", "subscribe", "unsubscribe");

  private SentinelPort() {}

  /** Returns true if a call has arrived at this port. */
  public static boolean serves(Call call) {
    return call.client() instanceof Session session && session.connection.atSentinelPort;
  }

  /** Throws a {@link RedisError} if a sentinel does not have the command. */
  public static void check(RedisCommand command) {
    String name = command.name().split("\\|", 2)[0];
    if (COMMANDS.contains(name)) return;
    throw new RedisError("ERR unknown command '" + name + "' at the Sentinel port; send it to resp.listen_addr");
  }
}

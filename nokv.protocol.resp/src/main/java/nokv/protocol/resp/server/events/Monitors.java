package nokv.protocol.resp.server.events;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.server.connection.Connection;
import nokv.spi.Clock;

/** The connections that receive every command (MONITOR). Thread-safe. */
public final class Monitors {
  private final Clock clock;
  private final Set<Connection> connections = ConcurrentHashMap.newKeySet();

  public Monitors(Clock clock) {
    this.clock = clock;
  }

  public void add(Connection connection) {
    connections.add(connection);
  }

  public boolean isActive() {
    return !connections.isEmpty();
  }

  public void remove(Connection connection) {
    connections.remove(connection);
  }

  /**
   * Sends a command to all monitoring connections, except administrative ones.
   *
   * @param origin the client's address, or {@code lua}
   */
  public void publish(int db, String origin, RedisCommand command, byte[][] args) {
    if (connections.isEmpty() || command.has(Flag.ADMIN)) return;
    String line = MonitorFormat.format(clock.millis() * 1000, db, origin, args);
    for (Connection each : connections) each.push(reply -> reply.simple(line));
  }
}

package nokv.protocol.resp.server.connection;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;

/**
 * Closes clients that exceed the {@code timeout} parameter, and clients that hold memory others wait for. Checks all
 * connections once a second, so requests have no extra cost and a timeout is up to a second late.
 */
public final class IdleClientReaper {
  private static final Duration TICK = Duration.ofSeconds(1).dividedBy(ClientMemoryLimiter.TICKS_PER_SECOND);

  private IdleClientReaper() {}

  /** Starts the checks. */
  public static PeriodicTask start(Connections connections, ClientMemoryLimiter memory, FileDescriptorLimit descriptors,
      ServerSettings settings, Environment environment) {
    return PeriodicTask.start(environment, "idle clients", TICK, () -> {
      if (!memory.tick()) return;
      long timeoutSeconds = settings.number("timeout");
      long since = environment.clock().nanos() - TimeUnit.SECONDS.toNanos(timeoutSeconds);
      if (timeoutSeconds > 0) for (Connection each : connections.all()) each.closeIfIdle(since);
      memory.enforceTimeouts();
      descriptors.update(connections.size());
    });
  }
}

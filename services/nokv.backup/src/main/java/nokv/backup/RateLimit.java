package nokv.backup;

import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;
import nokv.api.ConfigException;
import nokv.spi.Option;
import nokv.spi.Options;

/** Limits the average rate of an operation by delaying its calls of a progress listener. Preview. */
public final class RateLimit implements LongConsumer {
  private static final Option RATE = Option.of("rate", Option.Type.SIZE, "", "Bytes per second.").within("1KiB", "");

  private final LongConsumer listener;
  private final long bytesPerSecond;
  private final long startNanos = System.nanoTime();

  private RateLimit(LongConsumer listener, long bytesPerSecond) {
    this.listener = listener;
    this.bytesPerSecond = bytesPerSecond;
  }

  /**
   * Returns a listener that delays its caller.
   *
   * @param rate bytes per second, such as 20MiB
   * @throws ConfigException if {@code rate} is no size
   */
  public static RateLimit of(LongConsumer listener, String rate) {
    try {
      return new RateLimit(listener, Options.parse("", List.of(RATE), Map.of("rate", rate)).size("rate"));
    } catch (ConfigException e) {
      throw new ConfigException("--rate is \"" + rate + "\", expected a size of 1KiB or more, such as 20MiB", e);
    }
  }

  @Override
  public void accept(long bytes) {
    listener.accept(bytes);
    long dueNanos = (long) (bytes * 1e9 / bytesPerSecond);
    for (long wait; (wait = startNanos + dueNanos - System.nanoTime()) > 0;) {
      if (Thread.currentThread().isInterrupted()) return;
      LockSupport.parkNanos(wait);
    }
  }
}

package nokv.runtime.commit;

import java.time.Duration;

/**
 * Slows heavy writers while an engine's flushes or compactions lag. Batches, raft logs and the engine's queue keep
 * their order, so a write that waits there delays all behind it. A server therefore asks where a request arrives, and
 * lets light writes pass without asking. An engine may implement this; {@link nokv.api.Reader#unwrap} finds that of
 * the process. Thread-safe.
 */
@FunctionalInterface
public interface WriteThrottle {
  /** The size from which the writes that one client has sent together count as heavy. */
  long HEAVY_BYTES = 16 << 10;
  /** Delays nothing. */
  WriteThrottle NONE = bytes -> Duration.ZERO;

  /** Reserves the turn of a heavy write, and returns the time until then: at most 250 ms. Does not block. */
  Duration reserve(long bytes);
}

package nokv.tso;

import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;
import nokv.spi.Clock;

/**
 * The addresses at which a client looks for a timestamp server. While {@code standby_port_offset} is being changed,
 * they include those with the offset of the active server. Thread-safe; never blocks the caller.
 */
final class ServerAddresses implements Supplier<List<String>> {
  private static final long LOOKUP_INTERVAL_NANOS = 500_000_000;

  private final Clock clock;
  private final ServerRegistry registry;
  private final IntFunction<List<String>> withOffset;
  private final int ownOffset;
  private final AtomicLong lastLookupNanos;
  private volatile int activeOffset;

  ServerAddresses(Clock clock, ServerRegistry registry, IntFunction<List<String>> withOffset, int ownOffset) {
    this.clock = clock;
    this.registry = registry;
    this.withOffset = withOffset;
    this.ownOffset = ownOffset;
    lastLookupNanos = new AtomicLong(clock.nanos());
  }

  /** Called again when no server has answered. Looks the active offset up for a later call. */
  @Override
  public List<String> get() {
    long last = lastLookupNanos.get();
    long now = clock.nanos();
    if (now - last >= LOOKUP_INTERVAL_NANOS && lastLookupNanos.compareAndSet(last, now)) {
      registry.activePortOffset().thenAccept(offset -> activeOffset = offset.intValue());
    }
    return Stream.of(ownOffset, activeOffset).flatMap(offset -> withOffset.apply(offset).stream()).distinct().toList();
  }
}

package nokv.runtime.assembly;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.Timestamp;
import nokv.spi.Clock;
import nokv.spi.Oracle;
import org.jspecify.annotations.Nullable;

/**
 * Lets an embedded store use an oracle that needs a request for its timestamps. The store assigns versions in its queue
 * of commits, where it cannot wait. So for a second after each answer, this class continues the oracle's timestamps by
 * the monotonic clock. That is safe, because the store is the only user of its timestamps, and an oracle starts above
 * the store's newest version. Thread-safe.
 */
public final class InterpolatingOracle implements Oracle {
  private static final long MAX_AGE_NANOS = Duration.ofSeconds(1).toNanos();

  private record Answer(long timestamp, long nanos) {}

  private final Oracle inner;
  private final Clock clock;
  private final AtomicLong last = new AtomicLong();
  private volatile @Nullable Answer answer;

  /** @param inner is not closed with this one */
  public InterpolatingOracle(Oracle inner, Clock clock) {
    this.inner = inner;
    this.clock = clock;
  }

  @Override
  public long tryNext() {
    long timestamp = inner.tryNext();
    if (timestamp == 0) timestamp = interpolate();
    return timestamp == 0 ? 0 : issue(timestamp);
  }

  private long interpolate() {
    Answer known = answer;
    if (known == null) return 0;
    long age = clock.nanos() - known.nanos;
    return age < MAX_AGE_NANOS ? known.timestamp + Timestamp.of(age / 1_000_000, 0) : 0;
  }

  private long issue(long timestamp) {
    return last.accumulateAndGet(timestamp, (before, given) -> Math.max(before + 1, given));
  }

  @Override
  public CompletionStage<Long> next() {
    return inner.next().thenApply(timestamp -> {
      answer = new Answer(timestamp, clock.nanos());
      return issue(timestamp);
    });
  }

  @Override
  public long tryNow() {
    long known = inner.tryNow();
    return known != 0 ? known : Timestamp.physicalMillis(tryNext());
  }

  @Override
  public CompletionStage<?> advancePast(long timestamp) {
    return inner.advancePast(timestamp);
  }

  @Override
  public Map<String, Object> stats() {
    return inner.stats();
  }

  @Override
  public void close() {}
}

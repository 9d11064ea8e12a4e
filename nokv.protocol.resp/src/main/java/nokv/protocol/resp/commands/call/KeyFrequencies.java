package nokv.protocol.resp.commands.call;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.protocol.resp.wire.ByteString;
import nokv.runtime.text.Keys;
import nokv.spi.Clock;
import org.jspecify.annotations.Nullable;

/**
 * The access frequencies of the hottest keys, for OBJECT FREQ, from the statistics of the storage engine. The engine
 * samples accesses and knows only hot keys. A gateway has no engine, so it knows none. Thread-safe.
 */
public final class KeyFrequencies {
  private static final long KEPT_NANOS = 1_000_000_000;
  private static final int MAX_COUNTER = 255;
  /** Counter of a new key in Redis. */
  private static final int NEW_COUNTER = 5;
  private static final int SECONDS = 60;

  private final Supplier<Map<String, Object>> nodeStats;
  private final Clock clock;
  private final ReentrantLock reading = new ReentrantLock();
  private volatile Map<ByteString, Long> perSecond = Map.of();
  private volatile long readNanos;

  /** Creates the frequencies from the statistics of a node. */
  public KeyFrequencies(Supplier<Map<String, Object>> nodeStats, Clock clock) {
    this.nodeStats = nodeStats;
    this.clock = clock;
    this.readNanos = clock.nanos() - KEPT_NANOS;
  }

  /**
   * Returns the logarithmic counter that a new key has in Redis after a minute of accesses at the present rate.
   *
   * @param metadataKey the encoded key
   * @param factor the parameter lfu-log-factor
   * @return 0 to 255; 0 = the key is not hot
   */
  public int counter(byte[] metadataKey, long factor) {
    long accesses = SECONDS * perSecond().getOrDefault(new ByteString(metadataKey), 0L);
    if (accesses == 0) return 0;
    // the counter c grows with probability 1 / ((c - 5) * factor + 1), so it takes about factor * (c - 5)^2 / 2 + c - 5
    double above = factor == 0 ? accesses : (Math.sqrt(1 + 2.0 * factor * accesses) - 1) / factor;
    return (int) Math.min(MAX_COUNTER, NEW_COUNTER + above);
  }

  /** Reads the statistics at most once a second, because they cover the whole node. */
  private Map<ByteString, Long> perSecond() {
    if (clock.nanos() - readNanos < KEPT_NANOS || !reading.tryLock()) return perSecond;
    try {
      var rates = new HashMap<ByteString, Long>();
      if (nodeStats.get().get("hot_keys") instanceof Map<?, ?> hot) {
        add(rates, hot.get("reads"));
        add(rates, hot.get("writes"));
      }
      perSecond = rates;
      readNanos = clock.nanos();
      return rates;
    } finally {
      reading.unlock();
    }
  }

  private static void add(Map<ByteString, Long> rates, @Nullable Object rows) {
    if (!(rows instanceof List<?> list)) return;
    for (Object each : list) {
      if (each instanceof Map<?, ?> row && row.get("family") instanceof Integer family
          && family == ColumnFamily.REDIS.id() && row.get("key") instanceof String key
          && row.get("per_second") instanceof Long rate) {
        rates.merge(new ByteString(Keys.parse(key)), rate, Long::sum);
      }
    }
  }
}

package nokv.engine.lsm.hotkeys;

import com.codahale.metrics.Counter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.engine.lsm.read.SuperVersion;
import nokv.runtime.text.Keys;
import nokv.spi.Clock;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.Kind;
import nokv.spi.OwnMetrics;
import nokv.spi.ValueStore.Temperature;

/**
 * Finds the most frequently read and written keys, for statistics and for the per-key write limit. Also predicts which
 * large values will soon be overwritten, so that the value store can keep them together. Thread-safe, except {@link
 * #recordWrites}.
 *
 * <p>Only a sample of the accesses is counted, and the others must cost next to nothing: each reading thread draws a
 * random number, and the writer counts down to the next sampled write.
 */
public final class HotKeyTracker implements AutoCloseable {
  private static final int INTERVAL_BITS = 7;
  private static final long SECOND_NANOS = 1_000_000_000L;
  private static final int WINDOW_SECONDS = 10;
  /** Counted in values written, not in time. */
  private static final long VALUE_WINDOW = 4096;
  /** Accesses per second that one sampled access represents. */
  private static final double SAMPLE_PER_SECOND = (double) (1 << INTERVAL_BITS) / WINDOW_SECONDS;
  private static final int REPORTED_KEYS = 32;
  private static final int LONGS_PER_CACHE_LINE = 16;
  /** Knuth's multiplier for 64-bit linear congruential generators. */
  private static final long MULTIPLIER = 6364136223846793005L;

  private final Clock clock;
  private final long writeLimit;
  private final OwnMetrics metrics;
  private final Counter refusedWrites;
  private final HotKeySketch reads = new HotKeySketch(WINDOW_SECONDS * SECOND_NANOS);
  private final HotKeySketch writes;
  /** All values written to the value store. Their running number serves as the time. */
  private final HotKeySketch values = new HotKeySketch(VALUE_WINDOW);
  private final AtomicLong valuesWritten = new AtomicLong();
  /** Random state per stripe, see {@link SuperVersion#stripe}. Two threads of one stripe may draw the same number. */
  private final long[] readRandomStates = new long[SuperVersion.STRIPES * LONGS_PER_CACHE_LINE];
  /** Entries before the next sampled write, and the random state; used only by the writing thread. */
  private int writesUntilSample;
  private long writeRandomState = 1;

  /** @param writeLimit writes per second allowed for one key; 0 = no limit */
  public HotKeyTracker(Environment environment, long writeLimit) {
    this.clock = environment.clock();
    this.writeLimit = writeLimit;
    // With a limit every write is counted. The window is short, so that a blocked key is soon writable again.
    this.writes = new HotKeySketch(writeLimit == 0 ? WINDOW_SECONDS * SECOND_NANOS : SECOND_NANOS);
    this.refusedWrites = environment.metrics().counter("hot_keys.refused_writes");
    this.metrics = new OwnMetrics(environment.metrics());
    metrics.gauge("hot_keys.hottest_read_per_second", () -> hottest(reads, SAMPLE_PER_SECOND));
    metrics.gauge("hot_keys.hottest_write_per_second", () -> hottest(writes, writesPerSecond()));
    for (int stripe = 0; stripe < SuperVersion.STRIPES; stripe++)
      readRandomStates[stripe * LONGS_PER_CACHE_LINE] = stripe + 1L;
  }

  private long hottest(HotKeySketch keys, double perSecond) {
    return keys.hottest(1, clock.nanos()).stream().mapToLong(hot -> Math.round(hot.count() * perSecond)).sum();
  }

  private double writesPerSecond() {
    return writeLimit == 0 ? SAMPLE_PER_SECOND : 1;
  }

  public void recordRead(int stripe, int family, byte[] key) {
    long draw = readRandomStates[stripe * LONGS_PER_CACHE_LINE] * MULTIPLIER + 1;
    readRandomStates[stripe * LONGS_PER_CACHE_LINE] = draw;
    if (draw >>> Long.SIZE - INTERVAL_BITS == 0) reads.recordAccess(family, key, clock.nanos());
  }

  /** Samples the writes of a batch that is in the memtable. One thread at a time. */
  public void recordWrites(List<EngineBatch.Entry> entries) {
    int size = entries.size();
    int at = writesUntilSample;
    for (; at < size; at += nextSampleDistance()) {
      EngineBatch.Entry entry = entries.get(at);
      if (entry.kind() != Kind.DELETE_RANGE) writes.recordAccess(entry.family(), entry.key(), clock.nanos());
    }
    writesUntilSample = at - size;
  }

  /**
   * Entries until the next sampled write: {@code 1 << INTERVAL_BITS} on average. Random, so that a periodic load does
   * not always sample the same key.
   */
  private int nextSampleDistance() {
    if (writeLimit != 0) return 1;
    writeRandomState = writeRandomState * MULTIPLIER + 1;
    return (int) (writeRandomState >>> Long.SIZE - INTERVAL_BITS - 1) + 1;
  }

  /**
   * Checks a batch against the write limit before it is written.
   *
   * @throws BusyException a key of the batch exceeds the limit; nothing was written
   */
  public void admit(EngineBatch batch) {
    if (writeLimit == 0) return;
    long now = clock.nanos();
    for (EngineBatch.Entry entry : batch.entries()) {
      if (entry.kind() == Kind.DELETE_RANGE || entry.family() == ColumnFamily.LOCAL.id()
          || writes.estimate(entry.family(), entry.key(), now) < writeLimit) {
        continue;
      }
      refusedWrites.inc();
      throw new BusyException("a key of this write has reached engine.key_write_limit of " + writeLimit + " writes per "
          + "second; retry later, or spread the writes over several keys");
    }
  }

  /** Predicts the temperature of a value that is about to enter the value store. */
  public Temperature temperature(int family, byte[] key) {
    return values.recordAccess(family, key, valuesWritten.getAndIncrement()) > 1 ? Temperature.HOT : Temperature.WARM;
  }

  public Map<String, Object> stats() {
    Map<String, Object> stats = metrics.stats("hot_keys");
    stats.put("reads", describe(reads, SAMPLE_PER_SECOND));
    stats.put("writes", describe(writes, writesPerSecond()));
    return stats;
  }

  private List<Map<String, Object>> describe(HotKeySketch keys, double perSecond) {
    var rows = new ArrayList<Map<String, Object>>();
    for (HotKeySketch.HotKey hot : keys.hottest(REPORTED_KEYS, clock.nanos())) {
      var row = new LinkedHashMap<String, Object>();
      row.put("family", hot.key().family());
      row.put("key", Keys.format(hot.key().key()));
      row.put("per_second", Math.round(hot.count() * perSecond));
      rows.add(row);
    }
    return rows;
  }

  @Override
  public void close() {
    metrics.close();
  }
}

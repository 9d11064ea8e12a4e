package nokv.protocol.resp.server.statistics;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import nokv.api.ClosedException;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.spi.Environment;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.KeyGroups.Sample;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How keys are counted for INFO
 *
 * Monitors send INFO all the time, so its cost has a bound at any size, unlike that of `KeyCounter`. A count begins as
 * a scan. After a few keys it has the store estimate the databases from samples, and goes on with the small ones only.
 * A database is estimated only once a key of it is known, so it is never taken for empty.
 *
 * - A count is valid until something is written. The store's newest version tells that. Other gateways write without
 *   notice, so a count of a shared store is never known to be valid.
 * - Keys that expire need no new count: a count remembers up to MAX_EXPIRIES expiry times and subtracts the keys that
 *   have expired since. If there are more, it is valid until the first key expires that is not remembered.
 * - INFO shows the last count until ten times its duration has passed. So clients that poll INFO cause at most a tenth
 *   of one processor of work.
 * - Other engines, and stored tables without key runs, give no samples. Beyond EXACT_KEYS, only the first
 *   caller then waits for the scan. Later ones get the last count, and a background task renews it. After FLUSHALL and
 *   FLUSHDB, the next caller is a first one again.
 */

/** The number of keys in each database, for INFO and SCAN. Thread-safe; concurrent callers share one count. */
public final class KeyCountCache {
  private static final Logger LOG = LoggerFactory.getLogger(KeyCountCache.class);
  static final int EXACT_KEYS = 100_000;
  /** Estimated keys that are scanned: {@link #EXACT_KEYS}, and a margin for the error of the estimate. */
  private static final int SCANNED_KEYS = 150_000;
  /** So many keys are scanned in less time than an estimate takes. */
  private static final int UNSAMPLED_KEYS = 2000;
  /** Ends the scan of small databases whose keys are scattered among those of a large one. */
  private static final int MAX_PASSED_RECORDS = 1_000_000;
  /** A scan is followed by a pause of so many times its duration. */
  private static final int PAUSE = 9;
  private static final int DATABASES = KeyGroups.COUNT;
  /** Maximum number of expiry times that a count remembers. */
  private static final int MAX_EXPIRIES = 1 << 16;
  /** Keys after which a scan lets other tasks of its thread run. */
  private static final int YIELD_KEYS = 1024;

  /**
   * The counts of one database.
   *
   * @param ttlMillis sum of the remaining lifetimes of its expiring keys
   * @param estimated true if the numbers come from samples
   */
  public record DatabaseKeyCount(int database, long keys, long expiring, long ttlMillis, boolean estimated) {}

  private final Supplier<Keyspace> keyspaces;
  private final LongSupplier version;
  private final Environment environment;
  private final ReentrantLock counting = new ReentrantLock();
  private final AtomicBoolean renewing = new AtomicBoolean();
  private volatile @Nullable Scan last;
  private volatile long pausedUntilNanos;
  /** Number of calls of {@link #forget}. */
  private final AtomicInteger forgotten = new AtomicInteger();

  /**
   * Creates the counts of a store.
   *
   * @param keyspaces create views of the newest state
   * @param version a number that grows with every write; if writes cannot be noticed, with every call
   */
  public KeyCountCache(Supplier<Keyspace> keyspaces, LongSupplier version, Environment environment) {
    this.keyspaces = keyspaces;
    this.version = version;
    this.environment = environment;
    this.pausedUntilNanos = environment.clock().nanos();
  }

  /** Returns the counts of all non-empty databases, in order. They may be slightly old. */
  public List<DatabaseKeyCount> recent() {
    Scan known = last;
    if (known == null) return first().counts(now());
    return renewed(known).counts(now());
  }

  /** Returns the last counts, however old, without reading the store. */
  public List<DatabaseKeyCount> lastKnown() {
    return last instanceof Scan known ? known.counts(known.startMillis) : List.of();
  }

  /**
   * Returns the number of keys in a database from a count that began at a time of the store, or later. If there is no
   * such count, returns -1 and has a background task count, with the same pauses as for INFO.
   */
  public long sizeSince(int database, long millis) {
    if (last instanceof Scan known && known.startMillis >= millis) return known.keys[database];
    if (environment.clock().nanos() - pausedUntilNanos >= 0) renewInBackground();
    return -1;
  }

  /** Drops the last count, because a large part of the keys is gone: the next caller waits for a new one. */
  public void forget() {
    forgotten.incrementAndGet();
    last = null;
  }

  private long now() {
    return keyspaces.get().view.now();
  }

  /** Waits for the scan of a concurrent caller, or scans. */
  private Scan first() {
    counting.lock();
    try {
      return last instanceof Scan known ? known : scan();
    } finally {
      counting.unlock();
    }
  }

  /** Returns the last result, or a new one if that is due and takes little time. */
  private Scan renewed(Scan known) {
    if (environment.clock().nanos() - pausedUntilNanos < 0 || known.isValid(version.getAsLong(), now())) return known;
    if (known.isSlow) {
      renewInBackground();
      return known;
    }
    if (!counting.tryLock()) return known;
    try {
      return scan();
    } finally {
      counting.unlock();
    }
  }

  private void renewInBackground() {
    if (renewing.compareAndSet(false, true)) environment.io().execute(this::renew);
  }

  private void renew() {
    counting.lock();
    try {
      scan();
    } catch (ClosedException e) {
      LOG.debug("server stopped while keys were counted");
    } catch (NoKVException e) {
      LOG.warn("cannot count the keys; INFO shows the last count: {}", e.getMessage());
    } finally {
      counting.unlock();
      renewing.set(false);
    }
  }

  private Scan scan() {
    long start = environment.clock().nanos();
    int before = forgotten.get();
    try {
      var scan = new Scan(version.getAsLong(), keyspaces.get());
      last = scan;
      if (forgotten.get() != before) last = null;
      return scan;
    } finally {
      long end = environment.clock().nanos();
      pausedUntilNanos = end + PAUSE * (end - start);
    }
  }

  /** The result of one scan. Not changed after its construction. */
  private static final class Scan {
    private final long version;
    private final long startMillis;
    private final long[] keys = new long[DATABASES];
    private final long[] expiring = new long[DATABASES];
    private final long[] ttlMillis = new long[DATABASES];
    /** Sorted expiry times, in milliseconds since the start, each shifted left by 8 bits, with the database below. */
    private long[] expiries = new long[64];
    private int expiryCount;
    /** When the first key expires whose expiry is not remembered. */
    private long validUntilMillis = Long.MAX_VALUE;
    /** A bit for each database that was not scanned to its end. */
    final int estimated;
    /** True if many keys were scanned, mostly because the store gave no samples. */
    final boolean isSlow;

    Scan(long version, Keyspace state) {
      this.version = version;
      this.startMillis = state.view.now();
      List<Sample> samples = null;
      int large = 0;
      long total = 0;
      boolean slow = false;
      try (var walk = state.allKeys(KeyRange.ALL)) {
        for (; large != KeyGroups.ALL && walk.next(); total++) {
          if (total % YIELD_KEYS == YIELD_KEYS - 1) Thread.yield();
          add(walk.database(), walk.expiryMillis());
          if (total == UNSAMPLED_KEYS && (samples = state.view.sampleKeys()) != null) {
            large = tooLarge(samples);
            walk.only(KeyGroups.ALL & ~large);
          } else if (samples != null && walk.passed() > MAX_PASSED_RECORDS && keys[walk.database()] > 0) {
            large |= 1 << walk.database();
            walk.only(KeyGroups.ALL & ~large);
          }
          slow = samples == null ? total >= EXACT_KEYS : walk.passed() > 2 * MAX_PASSED_RECORDS;
        }
      }
      estimated = large;
      isSlow = slow;
      if (samples != null) estimate(samples);
      Arrays.sort(expiries, 0, expiryCount);
    }

    private void add(int database, long expiryMillis) {
      long ttl = expiryMillis - startMillis;
      if (expiryMillis != 0 && ttl <= 0) return; // a replica keeps it until its primary deletes it
      keys[database]++;
      if (expiryMillis == 0) return;
      expiring[database]++;
      ttlMillis[database] += ttl;
      if (expiryCount == MAX_EXPIRIES || ttl >= Long.MAX_VALUE >> 8) {
        validUntilMillis = Math.min(validUntilMillis, expiryMillis);
        return;
      }
      if (expiryCount == expiries.length) expiries = Arrays.copyOf(expiries, 2 * expiryCount);
      expiries[expiryCount++] = ttl << 8 | database;
    }

    /** Returns the databases that remain when the smallest ones have used up {@link #SCANNED_KEYS}. */
    private static int tooLarge(List<Sample> samples) {
      var sizes = new double[DATABASES];
      for (Sample sample : samples) sizes[database(sample)] += sample.weight();
      int large = 0;
      double sum = 0;
      for (int each : IntStream.range(0, DATABASES).boxed()
          .sorted(Comparator.comparingDouble(each -> sizes[each])).toList()) {
        sum += sizes[each];
        if (sum > SCANNED_KEYS) large |= 1 << each;
      }
      return large;
    }

    private static int database(Sample sample) {
      return RedisKey.db(sample.key());
    }

    /** Replaces the counts of the {@link #estimated} databases. */
    private void estimate(List<Sample> samples) {
      var all = new double[DATABASES];
      var withExpiry = new double[DATABASES];
      var ttls = new double[DATABASES];
      for (Sample sample : samples) {
        int database = database(sample);
        if ((estimated & 1 << database) == 0) continue;
        all[database] += sample.weight();
        if (sample.expiryMillis() == 0) continue;
        long expiry = PrimaryExpiry.of(sample.expiryMillis());
        withExpiry[database] += sample.weight();
        ttls[database] += sample.weight() * Math.max(1, expiry - startMillis);
        if (expiry > startMillis) validUntilMillis = Math.min(validUntilMillis, expiry);
      }
      for (int i = 0; i < DATABASES; i++) {
        if ((estimated & 1 << i) == 0) continue;
        keys[i] = Math.max(Math.max(1, keys[i]), Math.round(all[i]));
        expiring[i] = Math.round(withExpiry[i]);
        ttlMillis[i] = (long) ttls[i];
      }
    }

    /** Returns true if a new scan would have the same result, up to keys that have expired since. */
    boolean isValid(long newest, long nowMillis) {
      return version >= newest && nowMillis < validUntilMillis;
    }

    List<DatabaseKeyCount> counts(long nowMillis) {
      long elapsed = Math.max(0, nowMillis - startMillis);
      long[] expired = new long[DATABASES];
      long[] expiredMillis = new long[DATABASES];
      for (int i = 0; i < expiryCount && expiries[i] >> 8 <= elapsed; i++) {
        int database = (int) expiries[i] & 0xff;
        if ((estimated & 1 << database) != 0) continue;
        expired[database]++;
        expiredMillis[database] += expiries[i] >> 8;
      }
      var counts = new ArrayList<DatabaseKeyCount>();
      for (int i = 0; i < DATABASES; i++) {
        if (keys[i] == expired[i]) continue;
        long left = expiring[i] - expired[i];
        counts.add(new DatabaseKeyCount(i, keys[i] - expired[i], left,
            Math.max(0, ttlMillis[i] - expiredMillis[i] - left * elapsed), (estimated & 1 << i) != 0));
      }
      return counts;
    }
  }
}

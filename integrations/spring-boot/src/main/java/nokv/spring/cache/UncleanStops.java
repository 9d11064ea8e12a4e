package nokv.spring.cache;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LongSummaryStatistics;
import java.util.UUID;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How a crash leaves no stale entry
 *
 * Problem: a process that dies loses the evictions that it has queued, and those that it was about to make. No other
 * process knows their keys or their caches, and the entries outlive the process.
 *
 * Idea: each process has a marker in the store from its start until all its writes are acknowledged. A process that
 * finds an abandoned marker clears all caches, and only then deletes the marker. In an embedded store, every marker
 * that is there at the start is abandoned. In a cluster, a marker is a lease: each process renews its own and looks at
 * the others in every round, so the survivors clear the caches also if the dead process never returns.
 *
 * A starting process cannot tell the marker of its crashed predecessor from that of a running process. So its reads
 * wait until each marker that it found at its start has been renewed, deleted or abandoned.
 *
 * A process that only seemed dead has cost misses, and writes its marker again in its next round.
 */

/** Clears the caches of a store after a process that used them has stopped uncleanly. Thread-safe. */
final class UncleanStops {
  static final Duration ROUND = Duration.ofSeconds(1);
  /** Outlasts a failover of the cluster, and a long garbage collection. */
  static final Duration LEASE = Duration.ofSeconds(10);
  private static final Duration READ_PAUSE = Duration.ofMillis(200);
  /** Only reached if the store's time stands still. */
  private static final Duration MAX_READ_WAIT = LEASE.multipliedBy(2);
  private static final Logger LOG = LoggerFactory.getLogger(UncleanStops.class);
  private static final String PREFIX = "0";
  static final KeyRange MARKERS = KeyRange.prefix(PREFIX.getBytes(UTF_8));

  private final KvStore store;
  private final boolean embedded;
  private final LongSupplier storeMillis;
  private final Executor executor;
  private final Executor nextRound;
  private final byte[] marker = (PREFIX + UUID.randomUUID()).getBytes(UTF_8);
  /** The greatest version of the other markers at the first look; -1 before it. */
  private final AtomicLong newestAtStart = new AtomicLong(-1);
  /** True from the start until no other marker can be that of an earlier crash. */
  private volatile boolean unchecked;
  private volatile boolean marked;
  private volatile boolean closed;
  /** Guarded by this. */
  private boolean failing;

  /**
   * @param storeMillis the store's time
   * @param nextRound runs a task after {@link #ROUND}
   */
  UncleanStops(KvStore store, boolean embedded, LongSupplier storeMillis, Executor executor, Executor nextRound) {
    this.store = store;
    this.embedded = embedded;
    this.storeMillis = storeMillis;
    this.executor = executor;
    this.nextRound = nextRound;
  }

  /** Does not wait for a cluster, which may start after the application. */
  void start() {
    unchecked = true;
    if (embedded) round();
    else executor.execute(this::round);
  }

  /** Blocks after the start until the entries can be trusted, for up to a lease. Throws the store's failure. */
  void beforeRead() {
    for (int pauses = 0; unchecked && !check(); pauses++) {
      if (pauses > MAX_READ_WAIT.dividedBy(READ_PAUSE)) {
        throw new UnavailableException("the caches cannot tell yet if another application has crashed, because the "
            + "store's time does not advance; check the cluster, and try again");
      }
      try {
        Thread.sleep(READ_PAUSE);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new NoKVException("interrupted while the caches look for a crashed application", e);
      }
    }
  }

  private void round() {
    synchronized (this) {
      if (closed) return;
      try {
        store.put(ColumnFamily.CACHE, marker, new byte[0]);
        marked = true;
        check();
        failing = false;
        if (embedded) return;
      } catch (NoKVException e) {
        if (!failing) LOG.warn("the caches cannot write their marker to the store, and try again: {}", e.toString());
        failing = true;
      }
    }
    nextRound.execute(this::round);
  }

  /** Clears the caches if a marker is abandoned. Returns false while one from before the start is in doubt. */
  private boolean check() {
    long oldest = embedded ? Long.MAX_VALUE : storeMillis.getAsLong() - LEASE.toMillis();
    var abandoned = new ArrayList<byte[]>();
    var leased = new LongSummaryStatistics();
    for (Entry entry : store.entries(ColumnFamily.CACHE, MARKERS)) {
      if (Arrays.equals(entry.key(), marker)) continue;
      if (Timestamp.physicalMillis(entry.version()) < oldest) abandoned.add(entry.key());
      else leased.accept(entry.version());
    }
    if (!abandoned.isEmpty()) {
      store.deleteRange(ColumnFamily.CACHE, CacheKeys.ALL);
      abandoned.forEach(key -> store.delete(ColumnFamily.CACHE, key));
      LOG.warn("all caches were cleared, because an application has stopped uncleanly and may have lost evictions");
    }
    newestAtStart.compareAndSet(-1, Math.max(0, leased.getMax()));
    if (leased.getMin() > newestAtStart.get()) unchecked = false;
    return !unchecked;
  }

  /** @param clean true = the store has all writes of this process */
  void close(boolean clean) {
    closed = true;
    // Otherwise the stop would wait for a round that tries to reach a cluster which has never answered.
    if (!marked || !clean) return;
    synchronized (this) {
      try {
        store.delete(ColumnFamily.CACHE, marker);
      } catch (NoKVException e) {
        LOG.warn("the caches will be cleared, because their marker cannot be deleted: {}", e.toString());
      }
    }
  }
}

package nokv.protocol.resp.server.gateways;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.spi.Environment;
import nokv.spi.txn.Primary;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The record that names the gateway in the {@link Primary} store, also to gateways without a store. That gateway writes
 * it with each renewal, and again whenever it finds another name there. Clients get the old name until there is a new
 * one, or until the record has expired although the cluster takes writes. It is only advice to clients. Thread-safe.
 */
final class PrimaryRecord {
  private static final Logger LOG = LoggerFactory.getLogger(PrimaryRecord.class);
  /** Begins like that of the gateways' secret: standbys and restores of all releases leave such keys out. */
  private static final byte[] KEY = {5, 0};
  /** After a change, the new primary needs a commit to name itself. The pauses between the reads double. */
  private static final Duration FIRST_PAUSE = Duration.ofMillis(10);
  private static final Duration LAST_PAUSE = Duration.ofMillis(640);
  /** A gateway reads the record every second. After so long without an answer, it counts as cut off. */
  private static final Duration STALE_AFTER = Duration.ofMillis(2_500);

  /** Renewals of this gateway after which a primary would have written the missing record too. */
  private static final int RENEWALS_WITHOUT_RECORD = 3;

  private final KvStore store;
  private final Environment environment;
  /** Null = this process is no store. */
  final @Nullable Primary local;
  private final AtomicLong changes = new AtomicLong();
  /** The newest one that was read. Guarded by this object, like the next field. */
  private @Nullable Entry entry;
  private int renewalsSinceFound;
  private volatile @Nullable Gateway named;
  private volatile long readNanos;

  PrimaryRecord(KvStore store, Environment environment) {
    this.store = store;
    this.environment = environment;
    this.readNanos = environment.clock().nanos();
    this.local = store.unwrap(Primary.class).orElse(null);
  }

  boolean isHere() {
    return local != null && local.isHere();
  }

  /** Returns the addresses of the primary, without its instance; null = there is none. */
  @Nullable
  Gateway named() {
    return named;
  }

  /** Returns true if this gateway is the primary, but the record names none or another. */
  boolean isDue(Gateway self) {
    return isHere() && self.isListening() && !self.hasAddressOf(named);
  }

  /** Returns true if the cluster has not answered lately, so that the name may be out of date. */
  boolean isStale() {
    return quietMillis() >= STALE_AFTER.toMillis();
  }

  /** Returns the time since the cluster has last answered. */
  long quietMillis() {
    return (environment.clock().nanos() - readNanos) / 1_000_000;
  }

  /**
   * Writes the record if this gateway is the primary. In a transaction, so that a write that a switch has delayed
   * conflicts with that of the successor. Blocks.
   */
  void renew(Gateway self, long expiryMillis) {
    if (!isHere() || !self.isListening()) return;
    store.transact(transaction -> {
      transaction.getEntry(ColumnFamily.REDIS_SYSTEM, KEY);
      if (isHere()) transaction.put(ColumnFamily.REDIS_SYSTEM, KEY, self.toRecord(""), expiryMillis);
    });
  }

  /** Called when this gateway has renewed its own record. */
  synchronized void onRenewed() {
    renewalsSinceFound++;
  }

  /** Reads the record. Reads may overlap, so an older answer never replaces a newer one. Blocks. */
  void read() {
    Entry found = store.getEntry(ColumnFamily.REDIS_SYSTEM, KEY);
    synchronized (this) {
      readNanos = environment.clock().nanos();
      if (found != null) renewalsSinceFound = 0;
      if (found == null && renewalsSinceFound < RENEWALS_WITHOUT_RECORD) return;
      if (found != null && entry != null && found.version() <= entry.version()) return;
      entry = found;
      named = null;
      try {
        if (found != null) named = Gateway.fromRecord(new byte[Long.BYTES], found.value());
      } catch (NoKVException e) {
        LOG.warn("the record of the primary is ignored: {}", e.getMessage());
      }
    }
  }

  /**
   * Runs a step after each change of the primary, and a few more times while the record has its old name.
   *
   * @param step writes or reads the record; may block
   * @param onStale runs if the record cannot be read after a change
   */
  void follow(Runnable step, Runnable onStale) {
    if (local == null) return;
    local.listen(() -> {
      attempt(step, changes.incrementAndGet(), named, FIRST_PAUSE);
      long untilStale = Math.max(0, readNanos + STALE_AFTER.toNanos() - environment.clock().nanos());
      environment.timer().schedule(Duration.ofNanos(untilStale), () -> {
        if (isStale()) onStale.run();
      });
    });
  }

  private void attempt(Runnable step, long change, @Nullable Gateway before, Duration pause) {
    environment.io().execute(() -> {
      if (changes.get() != change) return;
      step.run();
      boolean changed = named instanceof Gateway now && !now.hasAddressOf(before);
      if (changed || pause.compareTo(LAST_PAUSE) > 0) return;
      environment.timer().schedule(pause, () -> attempt(step, change, before, pause.multipliedBy(2)));
    });
  }
}

package nokv.standby;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionTooLargeException;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.runtime.fence.ClusterFence;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyStore;
import nokv.spi.Environment;
import nokv.spi.Oracle;
import nokv.spi.txn.Stages;

/*
 * How the gateways of a cluster take turns
 *
 * Every commit is a transaction that checks the version of the standby's record, and writes the record again. So of all
 * commits that build on one version, at most one takes effect: not that of a displaced gateway, and not a delayed one
 * whose outcome was unknown. No clock is needed for this.
 *
 * The gateway that follows commits about once a second, also without changes. When the record is older, every gateway
 * asks the source, and the first one that commits a page goes on. So a gateway that does not reach the source holds up
 * no other, and while the source is down, each of them knows why.
 */

/** A cluster, to which any of its gateways may apply the changes. */
final class ClusterDestination implements Destination {
  private static final long MIN_TIMEOUT_MILLIS = 3_000;
  private static final long MAX_TIMEOUT_MILLIS = 200_000;
  private static final Duration SEIZE_LIMIT = Duration.ofSeconds(10);
  /** Longer than the change of a timestamp server takes. */
  private static final Duration ADVANCE_LIMIT = Duration.ofSeconds(20);
  private static final Duration ADVANCE_POLL = Duration.ofMillis(50);

  private static final byte[] TRIAL = {4};
  /** Room for the bookkeeping of a commit, and for values that are a little larger. */
  private static final int TRIAL_MARGIN_BYTES = 256 << 10;

  private final StandbyStore standby;
  private final KvStore store;
  private final Oracle oracle;
  private final Environment environment;
  /** The version of the record on which the next commit builds; 0 = none. */
  private long base;
  /** True if this process has written that version. */
  private boolean isOwn;
  /** True if a commit may have taken effect that no listener was told of. */
  private boolean missed;
  /** Age of the record from which this process competes. Grows, so that gateways do not take turns at a slow page. */
  private long timeoutMillis = MIN_TIMEOUT_MILLIS;
  /** The source's version at the last claim. */
  private long claimedPosition;
  /** Size of a key and its value that is known to be accepted. */
  private long fittingBytes = 1 << 20;

  ClusterDestination(StandbyStore standby, Oracle oracle, Environment environment) {
    this.standby = standby;
    this.store = standby.unguarded();
    this.oracle = oracle;
    this.environment = environment;
  }

  /** A larger transaction might not end within the deadline of a request. */
  @Override
  public int maxPagesOfCommit() {
    return 1;
  }

  @Override
  public boolean claim() {
    long version = standby.refresh();
    long position = standby.record().position().version();
    if (position != claimedPosition) timeoutMillis = MIN_TIMEOUT_MILLIS;
    claimedPosition = position;
    if (version == base) return true;
    if (position != 0 && store.now() - Timestamp.physicalMillis(version) < timeoutMillis) return false;
    base = version;
    isOwn = false;
    missed = true;
    return true;
  }

  @Override
  public void seize() {
    long end = environment.clock().nanos() + SEIZE_LIMIT.toNanos();
    while (true) {
      base = standby.refresh();
      isOwn = false;
      missed = true;
      try {
        write(List.of());
        return;
      } catch (ConflictException e) {
        if (environment.clock().nanos() - end > 0) {
          throw new UnavailableException("a gateway applies changes without a pause; run the command again", e);
        }
      }
    }
  }

  @Override
  public void release() {
    base = 0;
    isOwn = false;
  }

  /** Tries it out, because the limit also depends on the heaps of the stores. */
  @Override
  public void checkSize(WriteBatch.Put put) {
    long bytes = put.key().length + (long) put.value().length;
    if (bytes <= fittingBytes) return;
    try {
      write(List.of(new WriteBatch.Put(ColumnFamily.STANDBY, TRIAL, new byte[(int) bytes + TRIAL_MARGIN_BYTES], 0)));
    } catch (TransactionTooLargeException | InvalidArgumentException e) {
      throw new NoKVException("it has written a value of " + put.value().length + " bytes, which this cluster does "
          + "not take; above 64 MiB, only a single node can follow it: " + e.getMessage(), e);
    }
    write(List.of(new WriteBatch.Delete(ColumnFamily.STANDBY, TRIAL)));
    fittingBytes = bytes + TRIAL_MARGIN_BYTES / 2;
  }

  @Override
  public long write(List<WriteBatch.Write> writes) {
    try (Transaction transaction = store.begin()) {
      Entry before = transaction.getEntry(ColumnFamily.STANDBY, StandbyRecord.key());
      if (before == null || before.version() != base) throw new ConflictException("another process follows the source");
      transaction.put(ColumnFamily.STANDBY, StandbyRecord.key(), before.value());
      for (WriteBatch.Write write : writes) add(write, transaction);
      StandbyRecord earlier = StandbyRecord.decode(before.value());
      var next = StandbyRecord
          .decode(Objects.requireNonNull(transaction.get(ColumnFamily.STANDBY, StandbyRecord.key())));
      if (next.phase() != earlier.phase()) {
        transaction.put(ColumnFamily.STANDBY, StandbyRecord.phaseKey(), next.phase().encode());
      }
      base = transaction.commit();
      isOwn = true;
    } catch (ConflictException e) {
      if (isOwn) timeoutMillis = Math.min(2 * timeoutMillis, MAX_TIMEOUT_MILLIS);
      isOwn = false;
      throw e;
    } catch (OutcomeUnknownException e) {
      missed = true;
      throw e;
    }
    if (missed) standby.missed();
    missed = false;
    return base;
  }

  private static void add(WriteBatch.Write write, Transaction transaction) {
    switch (write) {
      case WriteBatch.Put put -> transaction.put(put.family(), put.key(), put.value(), put.expiryMillis());
      case WriteBatch.Delete delete -> transaction.delete(delete.family(), delete.key());
      // Only staged pages, which have few keys.
      case WriteBatch.DeleteRange delete -> {
        try (Cursor cursor = transaction.scan(delete.family(), delete.range(), Direction.FORWARD)) {
          while (cursor.next()) transaction.delete(delete.family(), cursor.key());
        }
      }
    }
  }

  @Override
  public void promote(StandbyRecord promoted) {
    long last = promoted.position().version();
    long end = environment.clock().nanos() + ADVANCE_LIMIT.toNanos();
    while (Stages.await(oracle.next()) <= last) {
      if (environment.clock().nanos() - end > 0) {
        throw new UnavailableException("not promoted: the time of this cluster is still behind that of its source, "
            + "and its oracle does not advance it; run the command again later");
      }
      Stages.await(oracle.advancePast(last));
      Stages.await(environment.timer().completeAfter(ADVANCE_POLL));
    }
    // A crash may have left a trial.
    var trial = new WriteBatch.Delete(ColumnFamily.STANDBY, TRIAL);
    // The data have been complete since the phase last changed.
    Entry phase = store.getEntry(ColumnFamily.STANDBY, StandbyRecord.phaseKey());
    var open = ClusterFence.openEntry(phase == null ? base : phase.version());
    standby.committed(List.of(), promoted, write(List.of(trial, open, RoundApplier.put(promoted))));
  }
}

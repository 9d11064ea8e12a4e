package nokv.raftstore.store.liveness;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import nokv.api.CorruptException;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.spi.StorageEngine;

/*
 * How leases stay safe while the options of the stores differ
 *
 * A follower that answers a heartbeat promises to grant no vote for its own election timeout. Each response says how
 * long a lease that allows, and the leader takes no more.
 *
 * The promise must outlast a restart with a shorter timeout. So the manifest records the longest lease that this store
 * may have granted. A store grants more only after it has raised the record. After a start it grants no vote for the
 * recorded time, and only then lowers the record.
 */
/** The leases that this store grants to leaders, and takes from followers. Used by the store loop only. */
public final class LeasePromise {
  private static final String NAME = "raft.lease_nanos";
  /** The meaning of a missing record. The default options grant as much. */
  private static final long UNRECORDED_NANOS = 500_000_000;
  /** Shorter than any tick. 0.6.0 would take 0 for a lease of any length. */
  private static final long NO_LEASE_NANOS = 1;

  private final StoreLoop loop;
  private final StorageEngine engine;
  private final boolean leaseReads;
  private final long tickNanos;
  private final long wantedNanos;
  /** The tick by which a longer promise from before the start has ended; 0 = there is none. */
  private final long earlierEndTick;
  private long recordedNanos;

  public LeasePromise(StoreLoop loop, StoreOptions options, StorageEngine engine) {
    this.loop = loop;
    this.engine = engine;
    leaseReads = options.leaseReads();
    tickNanos = options.tick().toNanos();
    // A lease includes the tick of its heartbeat.
    wantedNanos = (options.raft(1).leaseTicks() + 1) * tickNanos;
    recordedNanos = load(engine);
    earlierEndTick = recordedNanos > wantedNanos ? ticksOf(recordedNanos) : 0;
  }

  private static long load(StorageEngine engine) {
    byte[] stored = engine.metadata(NAME);
    if (stored == null) return UNRECORDED_NANOS;
    if (stored.length != Long.BYTES) {
      throw new CorruptException("metadata " + NAME + " has " + stored.length + " bytes, expected 8");
    }
    return ByteBuffer.wrap(stored).order(ByteOrder.LITTLE_ENDIAN).getLong();
  }

  /** Adapts the record to the options, as soon as that is safe. */
  public void start() {
    if (recordedNanos != wantedNanos) loop.postLater(Duration.ofNanos(earlierEndTick * tickNanos), this::record);
  }

  /** After a failure, this store grants the shorter of the two leases until its next start. */
  private void record() {
    if (loop.isClosed()) return;
    byte[] value = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(wantedNanos).array();
    engine.putMetadata(NAME, value).thenRun(() -> loop.post(() -> recordedNanos = wantedNanos));
  }

  /**
   * Returns the lease that a heartbeat response of this store grants.
   *
   * @param stored false if the peer has no stored state: after a crash it would look like a new one, and vote at once
   */
  public long grantedNanos(boolean stored) {
    return stored ? Math.min(wantedNanos, recordedNanos) : NO_LEASE_NANOS;
  }

  /** Returns the ticks of this store in which a promise ends. */
  public int ticksOf(long nanos) {
    // The margin covers partial ticks, and clocks that differ by an eighth.
    return Math.clamp(nanos / 7 * 8 / tickNanos + 2, 0, Integer.MAX_VALUE / 2);
  }

  /** Returns the ticks for which this store must still keep a longer promise from before its start. */
  public int earlierTicksLeft() {
    return Math.clamp(earlierEndTick - loop.ticks(), 0, Integer.MAX_VALUE);
  }

  /**
   * Returns the ticks after that of a heartbeat for which a leader on this store relies on a response; negative = none.
   */
  public int takenTicks(long grantedNanos) {
    if (!leaseReads) return -1;
    return (int) (Math.min(grantedNanos, wantedNanos) / tickNanos) - 1;
  }
}

package nokv.runtime.fence;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.WriteBatch;
import nokv.runtime.standby.StandbyRecord;
import nokv.spi.NodeConfig;
import org.jspecify.annotations.Nullable;

/*
 * How a cluster is kept for the one that fills it
 *
 *   UNUSED ── the first write of data ───────────────────────────────────► OPEN
 *      ├───── a restore stores its mark ───► RESTORE ── it ends ─────────► OPEN
 *      └───── a standby stores its record ─► STANDBY ── it is promoted ──► OPEN
 *
 * The state is that of three entries: the mark, the record, and the open entry. Every transaction that leaves UNUSED
 * writes the key of the open entry, so only one of them commits.
 *
 * OPEN is final. So a store that has seen it never asks again, and an ordinary cluster pays nothing for the fence. No
 * clock or lease is involved, and a restore that is killed leaves its fence in place.
 */
/**
 * Which clients may use the data of a cluster. The stores enforce it. See {@code docs/reference/formats/standby.md}.
 *
 * @param source that of a standby; otherwise empty
 * @param completeSince in an open cluster, reads below this version may see only a part of a restore or copy
 */
public record ClusterFence(State state, String source, long completeSince) {
  public static final ClusterFence UNUSED = new ClusterFence(State.UNUSED, "", 0);
  public static final String RESTORE_UNFINISHED = "the cluster is incomplete: `restore` has not finished. Unless it is "
      + "still running, start the stores with empty directories and restore again";

  /** See the diagram. */
  public enum State {
    UNUSED, OPEN, STANDBY, RESTORE,
    /** A restore by a release up to 0.6.0, whose requests have no {@link Pass}. */
    RESTORE_WITHOUT_PASS
  }

  /** The fence that the requests of a client may pass. */
  public enum Pass {
    /** The client uses the cluster through a {@code StandbyStore}, or applies the source's changes. */
    STANDBY,
    RESTORE;

    /** Gives all later requests of a client this pass. Has no effect on an embedded store. */
    public void grant(KvStore client) {
      client.unwrap(PassHolder.class).ifPresent(holder -> holder.setPass(this));
    }
  }

  /** What the client of a cluster offers through {@link KvStore#unwrap}. */
  public interface PassHolder {
    void setPass(Pass pass);
  }

  /** Returns the key of the open entry in {@link ColumnFamily#STANDBY}. */
  public static byte[] openKey() {
    return new byte[] {7};
  }

  /** Returns the keys in {@link ColumnFamily#STANDBY} whose values {@link #decode} takes. */
  public static List<byte[]> keys() {
    return List.of(UnfinishedMark.clusterKey(), StandbyRecord.key(), openKey());
  }

  /** Reads the fence at one timestamp. Blocks. */
  public static ClusterFence read(Reader cluster) {
    List<byte @Nullable []> values = cluster.multiGet(ColumnFamily.STANDBY, keys());
    assert values.getLast() == null || decode(values).state != State.RESTORE : "a restore fills an open cluster";
    return decode(values);
  }

  public static ClusterFence decode(List<byte @Nullable []> values) {
    if (values.getFirst() instanceof byte[] mark) {
      return new ClusterFence(mark.length == 0 ? State.RESTORE_WITHOUT_PASS : State.RESTORE, "", 0);
    }
    if (StandbyRecord.unpromoted(values.get(1)) instanceof StandbyRecord standby) {
      return new ClusterFence(State.STANDBY, standby.source(), 0);
    }
    if (!(values.getLast() instanceof byte[] open)) return UNUSED;
    if (open.length != Long.BYTES) {
      throw new CorruptException("key 07 of column family " + ColumnFamily.STANDBY.id() + " has " + open.length
          + " bytes instead of 8; another program wrote it");
    }
    return new ClusterFence(State.OPEN, "", ByteBuffer.wrap(open).order(ByteOrder.LITTLE_ENDIAN).getLong());
  }

  /**
   * Makes a transaction that stores a mark or a record conflict with the first write of data.
   *
   * @return false if the cluster is not unused
   */
  public static boolean reserve(Transaction transaction) {
    if (read(transaction).state != State.UNUSED) return false;
    transaction.delete(ColumnFamily.STANDBY, openKey());
    return true;
  }

  /** Returns the write that marks a restore. */
  public static WriteBatch.Put restoreMark() {
    return new WriteBatch.Put(ColumnFamily.STANDBY, UnfinishedMark.clusterKey(), new byte[] {1}, 0);
  }

  /** Returns the write that opens a cluster for good. It belongs in the commit that ends a restore or a standby. */
  public static WriteBatch.Put openEntry(long completeSince) {
    return new WriteBatch.Put(ColumnFamily.STANDBY, openKey(),
        ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(completeSince).array(), 0);
  }

  /** Returns the option {@code standby.source}, which counts also where that service is missing; empty = not set. */
  public static String configuredSource(NodeConfig config) {
    return config.blocks().getOrDefault("standby", Map.of()).getOrDefault("source", "").toString();
  }

  /** Returns true if the fence applies to reads. A gateway needs the users of the Redis front to answer at all. */
  public static boolean guardsReads(int family) {
    return !isOwn(family) && family != ColumnFamily.REDIS_SYSTEM.id();
  }

  /** Returns false for the records that a store or its servers keep about themselves. Any client may write those. */
  public static boolean isData(int family, byte[] key) {
    if (family != ColumnFamily.REDIS_SYSTEM.id() || key.length == 0) return !isOwn(family);
    // Gateways, their secret, and what their replicas are sent; see docs/reference/formats/redis.md
    return key[0] != 4 && key[0] != 5 && key[0] != 8 && key[0] != 9;
  }

  private static boolean isOwn(int family) {
    return family == ColumnFamily.STANDBY.id() || family == ColumnFamily.FEED.id();
  }
}

package nokv.raftstore.store.region;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.api.TooNewException;
import nokv.raftstore.key.LockKey;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.raft.Configuration;
import nokv.raftstore.raft.IdSet;
import nokv.spi.EngineBatch;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/**
 * The state that a store keeps of a region besides its data and log. It is a version in the family {@code LOCAL},
 * written in the same batch as the data of the entries that it counts as applied.
 * <pre>
 *  0     1        2               10             18     26
 *  +-----+--------+---------------+--------------+------+----------------+
 *  | ver | status | applied index | applied term | peer | message Region |
 *  +-----+--------+---------------+--------------+------+----------------+
 * </pre>
 * Little-endian. The blocks and log records that contain it are checksummed. See {@code
 * docs/reference/formats/raft.md}.
 *
 * @param peerId the id of this store's peer
 */
public record RegionState(Region region, long peerId, Status status, long appliedIndex, long appliedTerm) {
  /** The ordinal is stored: never change the order. */
  public enum Status { NORMAL, APPLYING, TOMBSTONE, ERASING }

  static final byte FORMAT_VERSION = 1;
  static final int STATUS_OFFSET = 1;
  static final int APPLIED_INDEX_OFFSET = 2;
  static final int APPLIED_TERM_OFFSET = 10;
  static final int PEER_OFFSET = 18;
  static final int REGION_OFFSET = 26;

  private static final byte[] PREFIX = "region".getBytes(StandardCharsets.US_ASCII);
  /** All records have the same version; the newest sequence number wins. */
  private static final long ENGINE_VERSION = 1;

  /** Returns the states of all regions in an engine. */
  public static List<RegionState> loadAll(StorageEngine engine) {
    var states = new ArrayList<RegionState>();
    try (var cursor = engine.scan(ColumnFamily.LOCAL.id(), KeyRange.prefix(PREFIX), Direction.FORWARD, Timestamp.MAX,
        null)) {
      while (cursor.next()) states.add(decode(cursor.value()));
    }
    return states;
  }

  /** Returns the state of a region in a pinned view, or null if the engine does not have the region. */
  public static @Nullable RegionState load(StorageEngine engine, long region, StorageEngine.Pin pin) {
    try (var cursor = engine.scan(ColumnFamily.LOCAL.id(), KeyRange.prefix(key(region)), Direction.FORWARD,
        Timestamp.MAX, pin)) {
      return cursor.next() ? decode(cursor.value()) : null;
    }
  }

  /** Returns the state of a new region without data. */
  public static RegionState initial(Region region, long peerId) {
    return new RegionState(region, peerId, Status.NORMAL, RegionTransitions.FIRST_INDEX, RegionTransitions.FIRST_TERM);
  }

  static byte[] key(long region) {
    return ByteBuffer.allocate(PREFIX.length + Long.BYTES).put(PREFIX).putLong(region).array();
  }

  /** Adds the state to a batch. */
  public void addTo(EngineBatch batch) {
    addTo(batch, region.toByteArray());
  }

  /** Adds this state to a batch, given the serialized region. */
  public void addTo(EngineBatch batch, byte[] descriptor) {
    batch.put(ColumnFamily.LOCAL.id(), key(region.getId()), ENGINE_VERSION, 0, 0, encode(descriptor));
    if (status == Status.TOMBSTONE) TermStarts.removeFrom(batch, region.getId());
  }

  public byte[] encode() {
    return encode(region.toByteArray());
  }

  private byte[] encode(byte[] descriptor) {
    return ByteBuffer.allocate(REGION_OFFSET + descriptor.length).order(ByteOrder.LITTLE_ENDIAN).put(FORMAT_VERSION)
        .put((byte) status.ordinal()).putLong(appliedIndex)
        .putLong(appliedTerm).putLong(peerId).put(descriptor).array();
  }

  public static RegionState decode(byte[] value) {
    try {
      var in = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
      byte version = in.get();
      if (version > FORMAT_VERSION) {
        throw new TooNewException("a region's state has version " + version + ", this build knows up to "
            + FORMAT_VERSION + "; use the NoKV that wrote it");
      }
      Status status = Status.values()[in.get()];
      long index = in.getLong();
      long term = in.getLong();
      long peer = in.getLong();
      return new RegionState(Region.parseFrom(in), peer, status, index, term);
    } catch (BufferUnderflowException | IndexOutOfBoundsException | InvalidProtocolBufferException e) {
      throw new CorruptException("the region state " + Arrays.toString(value) + " does not match its header", e);
    }
  }

  public RegionState withApplied(long index, long term) {
    return new RegionState(region, peerId, status, index, term);
  }

  public RegionState with(Region changed) {
    return new RegionState(changed, peerId, status, appliedIndex, appliedTerm);
  }

  public RegionState with(Status changed) {
    return new RegionState(region, peerId, changed, appliedIndex, appliedTerm);
  }

  public static Configuration configuration(Region region) {
    return Configuration.of(members(region, false), members(region, true));
  }

  private static IdSet members(Region region, boolean learners) {
    long[] ids = new long[region.getPeersCount()];
    int count = 0;
    for (Peer peer : region.getPeersList()) if (peer.getLearner() == learners) ids[count++] = peer.getPeerId();
    return IdSet.of(Arrays.copyOf(ids, count));
  }

  public static KeyRange range(Region region) {
    return RegionRange.of(region);
  }

  /**
   * Returns the keys of a family that belong to a range of user keys. Only lock keys have another form than user keys.
   */
  public static KeyRange rangeInFamily(KeyRange range, int family) {
    return family == ColumnFamily.LOCK.id() ? LockKey.range(range.start(), range.end()) : range;
  }

  public static boolean overlap(Region a, Region b) {
    return startsBeforeEnd(a, b) && startsBeforeEnd(b, a);
  }

  private static boolean startsBeforeEnd(Region a, Region b) {
    ByteString end = b.getEndKey();
    return end.isEmpty() || ByteString.unsignedLexicographicalComparator().compare(a.getStartKey(), end) < 0;
  }
}

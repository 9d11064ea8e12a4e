package nokv.raftstore.store.snapshot;

import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.raftstore.net.MessageCodec;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.raftstore.proto.SnapshotPosition;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.SnapshotMetadata;
import nokv.raftstore.store.region.RegionErrors;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.TermStarts;
import nokv.spi.EngineCursor;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/**
 * A region in a pinned view of the engine: the contents of a snapshot.
 *
 * @param familyBytes estimated disk space by ID of the column family, for those that have versions
 */
public record PinnedRegion(StorageEngine engine, StorageEngine.Pin pin, SnapshotHeader header,
    NavigableMap<Integer, Long> familyBytes) {
  private static final int LAST_FAMILY = 255;
  private static final double RELIABLE_SHARE = 0.125;

  /**
   * Reads the region's state. Blocks.
   *
   * @param header is completed from that state
   * @param request the node's message. The one that is sent describes the pinned state, which may be slightly newer
   */
  static PinnedRegion load(StorageEngine engine, StorageEngine.Pin pin, SnapshotHeader.Builder header,
      Message.InstallSnapshot request) {
    long id = header.getMessage().getRegionId();
    RegionState state = RegionState.load(engine, id, pin);
    if (state == null || state.status() != RegionState.Status.NORMAL) throw RegionErrors.notFound(id);
    KeyRange range = RegionState.range(state.region());
    var familyBytes = new TreeMap<Integer, Long>();
    for (int family = 0; family <= LAST_FAMILY; family++) {
      if (family == ColumnFamily.LOCAL.id()) continue;
      KeyRange keys = RegionState.rangeInFamily(range, family);
      try (EngineCursor cursor = engine.versions(family, keys, pin)) {
        if (cursor.next()) familyBytes.put(family, engine.approximateBytes(family, keys));
      }
    }
    var metadata = new SnapshotMetadata(state.appliedIndex(), state.appliedTerm(),
        RegionState.configuration(state.region()), new byte[0]);
    header.getMessageBuilder().setMessage(
        MessageCodec.encode(new Message.InstallSnapshot(request.from(), request.to(), request.term(), metadata)));
    header.setRegion(state.region()).setIndex(state.appliedIndex()).setTerm(state.appliedTerm())
        .setBytes(engine.approximateBytes(range)).addAllTermStarts(TermStarts.load(engine, id, pin));
    return new PinnedRegion(engine, pin, header.build(), familyBytes);
  }

  /** Opens a cursor over the versions of a family from a key on; null = from the first. */
  EngineCursor versions(int family, byte @Nullable [] from) {
    KeyRange keys = keys(family);
    return engine.versions(family, from == null ? keys : new KeyRange(from, keys.end()), pin);
  }

  private KeyRange keys(int family) {
    return RegionState.rangeInFamily(RegionState.range(header.getRegion()), family);
  }

  /** Estimates the size of all entries from the share of the disk space that lies before a position. Blocks. */
  long estimateBytes(SnapshotPosition at) {
    KeyRange keys = keys(at.getFamily());
    long whole = engine.approximateBytes(at.getFamily(), keys);
    long rest = engine.approximateBytes(at.getFamily(), new KeyRange(at.getKey().toByteArray(), keys.end()));
    long before = sum(familyBytes.headMap(at.getFamily())) + whole - rest;
    long after = sum(familyBytes.tailMap(at.getFamily(), false)) + rest;
    return before <= 0 || rest == whole ? 0 : extrapolate(at.getBytes(), before, after);
  }

  /** Returns the size of all entries, given those of the disk space {@code before}. */
  static long extrapolate(long sentBytes, long before, long after) {
    // Tables know their sizes only roughly, so a small share says little about how far the data expand.
    double confidence = Math.min(1, before / (RELIABLE_SHARE * (before + after)));
    double expansion = 1 + confidence * ((double) sentBytes / before - 1);
    return sentBytes + (long) (after * expansion);
  }

  private static long sum(Map<Integer, Long> bytes) {
    return bytes.values().stream().mapToLong(Long::longValue).sum();
  }
}

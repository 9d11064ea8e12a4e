package nokv.raftstore.txn.server;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.FindChanges;
import nokv.raftstore.proto.FindChangesResult;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.SampleKeys;
import nokv.raftstore.proto.SampleKeysResult;
import nokv.raftstore.store.history.RecentWrites;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.spi.EngineCursor;
import nokv.spi.txn.KeyGroups;

/*
 * How a store confirms that regions have no changes, without waking them
 *
 * The steps are those of any read at a version, in the same order (MvccReader): raise the greatest read timestamp, look
 * for pending writes, check leadership, look at the locks, and last at the data. But a region that would have to wait
 * for anything counts as changed, and the client reads it as usual.
 *
 * Only leadership is checked differently. A read index would wake the region, so the client confirms it: every store
 * reports the terms of its peers. If a majority has no later term than the leader, no other leader was elected before
 * the client got its timestamp. A leader that is elected afterwards commits only above it (MaxReadTimestamp). And this
 * one has applied its whole log, which ends with an entry of its own term, so it has every earlier commit.
 *
 * A request without `since` asks for regions that have no version at all, or with the family of the locks, no lock.
 *
 * No clock is involved, and nothing is promised beyond the timestamp of one request.
 */

/** Answers {@link FindChanges} and {@link SampleKeys} for all regions of a store. Thread-safe; never blocks. */
final class ChangeFinder {
  /** A leader without locks, and the part of the range in its region. */
  private record Unlocked(RegionAccess.PeerState peer, KeyRange part, FindChangesResult.PeerState.Builder answer) {}

  private final Executor io;
  private final RegionAccess regions;
  private final MvccReader reader;
  /** By region: an applied index at which it had no locks, so that an idle one is searched only once. */
  private volatile Map<Long, Long> withoutLocks = Map.of();

  ChangeFinder(Executor io, RegionAccess regions, MvccReader reader) {
    this.io = io;
    this.regions = regions;
    this.reader = reader;
  }

  CompletionStage<FindChangesResult> find(FindChanges request) {
    var range = new KeyRange(request.getStartKey().toByteArray(), RegionRange.end(request.getEndKey()));
    reader.maxReadTimestamp().raise(request.getVersion());
    if (request.getSince() != 0) reader.recentWrites().want();
    // A pending write of any family may be a lock.
    int pendingFamily = request.getFamily() == ColumnFamily.LOCK.id() ? RecentWrites.EVERY_FAMILY : request.getFamily();
    // By region without pending writes: its epoch version.
    var calm = new HashMap<Long, Long>();
    for (Region region : regions.ledRegions()) {
      KeyRange part = RegionRange.clip(range, region);
      var keys = new FamilyRange(pendingFamily, part.start(), part.end());
      if (reader.memoryLocks().findBlocking(keys, request.getVersion()) == null) {
        calm.put(region.getId(), region.getEpoch().getVersion());
      }
    }
    return regions.peerStates().thenApplyAsync(peers -> describe(request, range, calm, peers), io);
  }

  CompletionStage<SampleKeysResult> sample(SampleKeys request) {
    return regions.peerStates().thenApplyAsync(peers -> {
      var result = SampleKeysResult.newBuilder();
      List<KeyGroups.Sample> samples = reader.records().engine.sampleKeys(request.getVersion());
      if (samples == null) return result.build();
      for (RegionAccess.PeerState peer : peers) {
        result.addReplicasBuilder().setStartKey(peer.region().getStartKey()).setEndKey(peer.region().getEndKey())
            .setEpochVersion(peer.region().getEpoch().getVersion()).setApplied(peer.applied());
      }
      for (KeyGroups.Sample sample : samples) {
        result.addSamplesBuilder().setKey(ByteString.copyFrom(sample.key())).setExpiryMillis(sample.expiryMillis())
            .setWeight(sample.weight());
      }
      return result.build();
    }, io);
  }

  private FindChangesResult describe(FindChanges request, KeyRange range, Map<Long, Long> calm,
      List<RegionAccess.PeerState> peers) {
    var result = FindChangesResult.newBuilder();
    Map<Long, Long> known = withoutLocks;
    var unlocked = new HashMap<Long, Long>();
    var candidates = new ArrayList<Unlocked>();
    for (RegionAccess.PeerState peer : peers) {
      Region region = peer.region();
      long id = region.getId();
      if (known.getOrDefault(id, 0L) == peer.applied()) unlocked.put(id, peer.applied());
      KeyRange part = RegionRange.clip(range, region);
      if (part.isEmpty()) continue;
      var state = result.addPeersBuilder().setRegionId(id).setPeerId(peer.peerId()).setTerm(peer.term());
      if (peer.leads()) state.setLed(region);
      boolean settled = peer.leads() && peer.applied() == peer.last() && !region.hasMerge()
          && calm.getOrDefault(id, -1L) == region.getEpoch().getVersion();
      if (settled && (unlocked.containsKey(id) || !hasLocks(region))) {
        unlocked.put(id, peer.applied());
        candidates.add(new Unlocked(peer, part, state));
      }
    }
    withoutLocks = unlocked;
    for (Unlocked each : request.getSince() == 0 ? empty(request, range, candidates) : unchanged(request, candidates)) {
      // After a split or a move, locks and writes could have been elsewhere.
      each.answer.setUnchanged(regions.stillLeads(each.peer.region(), each.peer.term()));
    }
    return result.build();
  }

  private boolean hasLocks(Region region) {
    KeyRange keys = RegionRange.of(region);
    var found = new boolean[1];
    reader.records().scanLocks(keys.start(), keys.end(), (key, lock) -> {
      found[0] = true;
      return false;
    });
    return found[0];
  }

  private List<Unlocked> unchanged(FindChanges request, List<Unlocked> candidates) {
    return candidates.stream().filter(each -> {
      Iterator<RecentWrites.Span> written = reader.recentWrites().between(each.peer.region().getId(),
          request.getFamily(), each.part, request.getSince(), request.getVersion(), keys -> true);
      return written != null && !written.hasNext() && request.getSince() - 1 >= reader.safePoint().get();
    }).toList();
  }

  /** One cursor serves all regions, and moves only for those that have versions. */
  private List<Unlocked> empty(FindChanges request, KeyRange range, List<Unlocked> candidates) {
    if (request.getFamily() == ColumnFamily.LOCK.id() || candidates.isEmpty()) return candidates;
    if (request.getFamily() == RecentWrites.EVERY_FAMILY) return List.of();
    candidates.sort(Comparator.comparing(each -> each.part.start(), Arrays::compareUnsigned));
    var empty = new ArrayList<Unlocked>();
    try (EngineCursor all = reader.records().engine.versions(request.getFamily(), range, null)) {
      EngineCursor cursor = request.getGroups() == 0 ? all : all.narrow(request.getGroups());
      byte[] next = cursor.next() ? cursor.key() : null;
      for (Unlocked each : candidates) {
        if (next != null && Arrays.compareUnsigned(next, each.part.start()) < 0) {
          cursor.seek(each.part.start());
          next = cursor.next() ? cursor.key() : null;
        }
        if (next == null || !each.part.contains(next)) empty.add(each);
      }
    }
    return request.getVersion() < reader.safePoint().get() ? List.of() : empty;
  }
}

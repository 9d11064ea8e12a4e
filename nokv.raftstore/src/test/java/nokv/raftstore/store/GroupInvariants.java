package nokv.raftstore.store;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.store.region.RegionState;

/**
 * Invariants of all raft groups, checked at every step:
 * - at most one leader per term
 * - entries with the same index and term are equal on all peers, and so are all entries before them
 * - committed entries never change
 * - only committed entries are applied
 * - replicas with the same applied index have the same data
 */
final class GroupInvariants {
  private record RegionTerm(long region, long term) {}

  private record LogPosition(long region, long index) {}

  private record EntryId(long region, long index, long term) {}

  private record EntryContent(int hash, long previousTerm) {}

  private record AppliedState(long region, long epoch, long index) {}

  /** State of a peer's log at the last check. */
  private static final class PeerHistory {
    final Map<Long, Long> terms = new HashMap<>();
    long last;
    long lastTerm;
    long committed;
    long applied;
  }

  private final Map<RegionTerm, Long> leaders = new HashMap<>();
  private final Map<EntryId, EntryContent> logged = new HashMap<>();
  private final Map<LogPosition, Long> applied = new HashMap<>();
  private final Map<Long, Long> greatestCommitted = new HashMap<>();
  private final Map<AppliedState, String> states = new HashMap<>();
  private final Map<RegionPeer, PeerHistory> seen = new HashMap<>();

  /** Checks everything that may have changed in a store. */
  void checkStore(SimulatedStore store) {
    for (RegionPeer peer : store.store.peers.activePeers()) {
      var before = seen.computeIfAbsent(peer, each -> new PeerHistory());
      if (peer.leads()) leads(store, peer);
      long last = peer.log.lastIndex();
      long lastTerm = peer.log.term(last);
      if (last != before.last || lastTerm != before.lastTerm) log(store, peer, before);
      if (peer.node.committed() != before.committed) committed(store, peer, before);
      if (peer.appliedIndex() != before.applied) applied(store, peer, before);
    }
  }

  private void leads(SimulatedStore store, RegionPeer peer) {
    Long other = leaders.putIfAbsent(new RegionTerm(peer.region().getId(), peer.node.term()), store.id);
    check(other == null || other == store.id, store, peer,
        () -> "leads in term " + peer.node.term() + ", and so did store " + other);
  }

  /** Compares a log backwards from its end until it matches the last check. */
  private void log(SimulatedStore store, RegionPeer peer, PeerHistory before) {
    long region = peer.region().getId();
    before.last = peer.log.lastIndex();
    before.lastTerm = peer.log.term(before.last);
    for (long at = before.last; at > peer.log.truncatedIndex(); at--) {
      long index = at;
      long term = peer.log.term(index);
      Long known = before.terms.put(index, term);
      if (known != null && known == term) return;
      LogEntry entry;
      try {
        entry = peer.log.entries(index, index + 1, Long.MAX_VALUE).getFirst();
      } catch (NoKVException e) {
        // The entry was read back from a faulty disk.
        return;
      }
      long previous = peer.log.term(index - 1);
      var content = new EntryContent(Objects.hash(entry.kind(), Arrays.hashCode(entry.data())), previous);
      var other = logged.putIfAbsent(new EntryId(region, index, term), content);
      // The term of a truncated entry may be unknown.
      check(other == null || other.equals(content)
          || (other.hash == content.hash && Math.min(other.previousTerm, previous) <= 0), store, peer,
          () -> "has another entry " + index + " of term " + term + " than before, or a different predecessor");
    }
  }

  private void committed(SimulatedStore store, RegionPeer peer, PeerHistory before) {
    check(peer.node.committed() > before.committed, store, peer,
        () -> "had committed " + before.committed + " entries and now " + peer.node.committed());
    before.committed = peer.node.committed();
    greatestCommitted.merge(peer.region().getId(), before.committed, Math::max);
  }

  /** Applied entries must be stored. Otherwise, an entry of a lost term could still be at their index. */
  private void applied(SimulatedStore store, RegionPeer peer, PeerHistory before) {
    long region = peer.region().getId();
    long index = peer.appliedIndex();
    check(index > before.applied, store, peer, () -> "had applied " + before.applied + " entries and now " + index);
    check(index <= greatestCommitted.getOrDefault(region, 0L), store, peer,
        () -> "has applied " + index + " entries, which are not committed");
    if (awaitsLog(store, peer, index)) return;
    for (long at = Math.max(before.applied, peer.log.truncatedIndex())
        + 1; at <= Math.min(index, peer.log.lastIndex()); at++) {
      long next = at;
      long term = peer.log.term(next);
      Long other = applied.putIfAbsent(new LogPosition(region, next), term);
      check(other == null || other == term, store, peer,
          () -> "applies entry " + next + " of term " + term + ", where one of term " + other + " was applied");
    }
    before.applied = index;
  }

  /** Returns true if the peer has applied a snapshot, but its log still contains the replaced entries. */
  private boolean awaitsLog(SimulatedStore store, RegionPeer peer, long index) {
    if (peer.log.lastIndex() < index) return true;
    Long term = applied.get(new LogPosition(peer.region().getId(), index));
    if (term == null || term == peer.log.term(index)) return false;
    try (var pin = store.engine.pin()) {
      var state = RegionState.load(store.engine, peer.region().getId(), pin);
      return state != null && peer.log.term(state.appliedIndex()) != state.appliedTerm();
    } catch (NoKVException e) {
      // The disk is faulty.
      return true;
    }
  }

  /** Compares the data of a store's replicas with those of others at the same applied index. */
  void compare(SimulatedStore store) {
    for (RegionPeer peer : store.store.peers.activePeers()) {
      try (var pin = store.engine.pin()) {
        var state = RegionState.load(store.engine, peer.region().getId(), pin);
        if (state == null || state.status() != RegionState.Status.NORMAL || state.appliedIndex() == 0) continue;
        var range = RegionState.range(state.region());
        var text = new StringBuilder();
        for (var family : List.of(ColumnFamily.DEFAULT, ColumnFamily.LOCK)) {
          try (var cursor = store.engine.scan(family.id(), RegionState.rangeInFamily(range, family.id()),
              Direction.FORWARD,
              Timestamp.MAX, pin)) {
            while (cursor.next()) {
              text.append('\n').append(new String(cursor.key(), java.nio.charset.StandardCharsets.ISO_8859_1))
                  .append('@').append(cursor.version()).append('=').append(Arrays.hashCode(cursor.value()));
            }
          }
        }
        String now = text.toString();
        String other = states
            .putIfAbsent(new AppliedState(state.region().getId(), state.region().getEpoch().getVersion(),
                state.appliedIndex()), now);
        check(other == null || other.equals(now), store, peer,
            () -> "has applied " + state.appliedIndex() + " entries and holds" + now
                + "\nbut another replica at the same index has" + other);
      } catch (NoKVException e) {
        // The disk is faulty.
      }
    }
  }

  private static void check(boolean holds, SimulatedStore store, RegionPeer peer, Supplier<String> broken) {
    if (!holds) {
      throw new AssertionError("region " + peer.region().getId() + " on store " + store.id + " " + broken.get());
    }
  }
}

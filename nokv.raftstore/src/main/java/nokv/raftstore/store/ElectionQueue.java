package nokv.raftstore.store;

import java.nio.charset.StandardCharsets;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import nokv.api.KeyRange;
import nokv.raftstore.key.PlacementKey;

/*
 * Why peers wake in turns
 *
 * A start, or a store that leaves or returns, concerns thousands of sleeping peers. If they all woke at once, their
 * messages would delay each other until every election timed out. So they wait here, in lanes of decreasing urgency.
 * Each lane has a limit of its own for the peers in their turn, so a slow lane delays no other.
 *
 * A turn ends when the peer sleeps again, which it also does after a failure (PeerTicker). So slow disks or processors
 * slow the queue down, and the number of peers that are awake without a request stays bounded.
 *
 * A lane that has to yield begins one turn a tick. Long lanes yield while the process starts, so that the cluster
 * serves first. Peers that are not candidates yield to those that are: meanwhile the candidates on the other stores
 * wake most of them.
 */

/** Wakes the peers of a store that need an election or contact with their group. Used by the store loop only. */
final class ElectionQueue {
  /** Peers of one lane that have their turn at the same time. */
  static final int MAX_TURNS = 256;
  /** Turns that begin in one tick, apart from urgent ones. */
  private static final int TURNS_PER_TICK = 32;
  /**
   * Turns of one lane that still lack a leader, apart from urgent ones. More would only queue their messages before
   * those of requests on a store that is cold or busy.
   */
  private static final int MAX_ELECTIONS = 32;
  /** Election timeouts after which a turn ends although the peer is awake: it has requests by then. */
  private static final int TURN_ELECTIONS = PeerTicker.ATTEMPT_ELECTIONS + 2;
  /** Election timeouts after the start in which long lanes yield. */
  private static final int START_ELECTIONS = 12;
  /** The register of the timestamp service, which every transaction needs. */
  private static final byte[] TIMESTAMP_KEY = "tso.ceiling".getBytes(StandardCharsets.UTF_8);
  private static final byte[] PLACEMENT_KEY = PlacementKey.bytes();

  private enum Urgency {
    /** The regions of timestamps and placement. */
    SYSTEM,
    /** A request waits for a leader. */
    REQUESTED,
    /** The peer is the one of its group that should campaign. */
    CANDIDATE,
    OTHER;

    boolean isUrgent() {
      return this == SYSTEM || this == REQUESTED;
    }
  }

  private static final class Lane {
    final SequencedSet<RegionPeer> waiting = new LinkedHashSet<>();
    /** By peer: the tick in which its turn has begun. */
    final Map<RegionPeer, Long> turns = new LinkedHashMap<>();

    int elections() {
      return (int) turns.keySet().stream().filter(peer -> peer.leader() == null).count();
    }
  }

  private final StoreLoop loop;
  private final long turnTicks;
  private final long startTicks;
  private final Map<Urgency, Lane> lanes = new EnumMap<>(Urgency.class);

  ElectionQueue(StoreLoop loop, StoreOptions options) {
    this.loop = loop;
    turnTicks = (long) TURN_ELECTIONS * options.electionTicks();
    startTicks = (long) START_ELECTIONS * options.electionTicks();
    for (Urgency urgency : Urgency.values()) lanes.put(urgency, new Lane());
  }

  /** Adds a sleeping peer. One that waits already keeps its place. */
  void add(RegionPeer peer, boolean candidate) {
    lane(peer, candidate ? Urgency.CANDIDATE : Urgency.OTHER).waiting.add(peer);
  }

  /** Adds a sleeping peer for which a request waits. Its turn begins at once if possible. */
  void addRequested(RegionPeer peer) {
    Lane lane = lane(peer, Urgency.REQUESTED);
    lane.waiting.add(peer);
    beginTurns(lane, MAX_TURNS);
  }

  private Lane lane(RegionPeer peer, Urgency urgency) {
    KeyRange keys = RegionState.range(peer.region());
    boolean system = keys.contains(TIMESTAMP_KEY) || keys.contains(PLACEMENT_KEY);
    return Objects.requireNonNull(lanes.get(system ? Urgency.SYSTEM : urgency));
  }

  /** Removes a peer that needs no turn any more. */
  void remove(RegionPeer peer) {
    for (Lane lane : lanes.values()) lane.waiting.remove(peer);
  }

  /** Ends the turn of a peer that falls asleep, if it has one. */
  void endTurn(RegionPeer peer) {
    for (Lane lane : lanes.values()) lane.turns.remove(peer);
  }

  /** Called once per tick. */
  void tick() {
    long now = loop.ticksRun();
    int left = TURNS_PER_TICK;
    for (var each : lanes.entrySet()) {
      boolean urgent = each.getKey().isUrgent();
      Lane lane = each.getValue();
      // A requested region stays awake after its election.
      lane.turns.entrySet()
          .removeIf(turn -> now - turn.getValue() > turnTicks || (urgent && turn.getKey().leader() != null));
      if (urgent) {
        beginTurns(lane, MAX_TURNS);
        continue;
      }
      if (now < startTicks && lane.waiting.size() > MAX_TURNS) left = 1;
      left -= beginTurns(lane, Math.min(left, MAX_ELECTIONS - lane.elections()));
      if (!lane.waiting.isEmpty()) left = 1;
    }
  }

  /** Returns the number of turns that have begun. */
  private int beginTurns(Lane lane, int most) {
    int begun = 0;
    for (; begun < most && lane.turns.size() < MAX_TURNS && !lane.waiting.isEmpty(); begun++) {
      RegionPeer peer = lane.waiting.removeFirst();
      lane.turns.put(peer, loop.ticksRun());
      peer.handle(peer.ticker::rouse);
    }
    return begun;
  }
}

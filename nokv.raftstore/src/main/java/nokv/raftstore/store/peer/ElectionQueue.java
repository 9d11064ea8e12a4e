package nokv.raftstore.store.peer;

import java.nio.charset.StandardCharsets;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import nokv.api.KeyRange;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.region.RegionState;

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
 * Peers that are not candidates yield to those that are, and begin one turn a tick: meanwhile the candidates on the
 * other stores wake most of them. A store that starts with many regions holds both lanes for a while. Their elections
 * would take the processor from the start of the timestamp service and the gateways, and no request waits for them.
 */

/** Wakes the peers of a store that need an election or contact with their group. Used by the store loop only. */
public final class ElectionQueue {
  /** Peers of one lane that have their turn at the same time. */
  public static final int MAX_TURNS = 256;
  /** Turns that begin in one tick, apart from urgent ones. */
  private static final int TURNS_PER_TICK = 32;
  /**
   * Turns of one lane that still lack a leader, apart from urgent ones. More would only queue their messages before
   * those of requests on a store that is cold or busy.
   */
  private static final int MAX_ELECTIONS = 32;
  /** Election timeouts after which a turn ends although the peer is awake: it has requests by then. */
  private static final int TURN_ELECTIONS = PeerTicker.ATTEMPT_ELECTIONS + 2;
  /** Fewer regions have their leaders within a second. */
  private static final int MANY_REGIONS = 512;
  /** Election timeouts for which a store that starts with many regions gives only urgent turns. */
  public static final int HOLD_ELECTIONS = 16;
  /** The registers of the timestamp service, which every transaction needs, and of placement. */
  static final List<byte[]> SYSTEM_KEYS = List.of("tso.ceiling".getBytes(StandardCharsets.UTF_8), PlacementKey.bytes());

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
  private final long holdTicks;
  private final Map<Urgency, Lane> lanes = new EnumMap<>(Urgency.class);
  private long heldUntil;

  ElectionQueue(StoreLoop loop, StoreOptions options) {
    this.loop = loop;
    turnTicks = (long) TURN_ELECTIONS * options.electionTicks();
    holdTicks = (long) HOLD_ELECTIONS * options.electionTicks();
    for (Urgency urgency : Urgency.values()) lanes.put(urgency, new Lane());
  }

  /** Called when the store starts, with the number of its regions. */
  void onStart(int regions) {
    if (regions > MANY_REGIONS) heldUntil = loop.ticksRun() + holdTicks;
  }

  /** Returns true while only urgent turns begin. */
  public boolean isHeld() {
    return loop.ticksRun() < heldUntil;
  }

  /** Returns true if no peer waits for a turn. */
  boolean isEmpty() {
    for (Lane lane : lanes.values()) if (!lane.waiting.isEmpty()) return false;
    return true;
  }

  /** Adds a sleeping peer. One that waits already keeps its place. */
  void add(RegionPeer peer, boolean candidate) {
    lane(peer, candidate ? Urgency.CANDIDATE : Urgency.OTHER).waiting.add(peer);
    loop.resumeTicks();
  }

  /** Adds a sleeping peer for which a request waits. Its turn begins at once if possible. */
  void addRequested(RegionPeer peer) {
    Lane lane = lane(peer, Urgency.REQUESTED);
    lane.waiting.add(peer);
    beginTurns(lane, MAX_TURNS);
  }

  private Lane lane(RegionPeer peer, Urgency urgency) {
    KeyRange keys = RegionState.range(peer.region());
    boolean system = false;
    for (byte[] key : SYSTEM_KEYS) system |= keys.contains(key);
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
      if (lane.waiting.isEmpty() && lane.turns.isEmpty()) continue;
      // A requested region stays awake after its election.
      lane.turns.entrySet()
          .removeIf(turn -> now - turn.getValue() > turnTicks || (urgent && turn.getKey().leader() != null));
      if (urgent) {
        beginTurns(lane, MAX_TURNS);
        continue;
      }
      if (isHeld()) return;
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

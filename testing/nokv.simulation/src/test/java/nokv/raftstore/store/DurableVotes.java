package nokv.raftstore.store;

import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;
import nokv.raftstore.log.RegionLog;
import nokv.raftstore.raft.HardState;

/**
 * The term and vote in the last stored record of each running peer. A crash shows a vote that came before its record
 * only if it falls between the two; this class shows every one.
 */
public final class DurableVotes {
  private record State(int store, HardState stored) {}

  private final Map<RegionLog, State> states = new IdentityHashMap<>();
  /** By store, the records of its one append in progress. */
  private final Map<Integer, Map<RegionLog, HardState>> appending = new HashMap<>();

  /** Called when a peer is first seen. What it has by then counts as stored. */
  void onStarted(int store, RegionLog log) {
    states.put(log, new State(store, log.hardState()));
  }

  /** Called when a {@link RegionLog} adds a record of a {@link HardState} to the next append. */
  public void onRecorded(int store, Object log, Object state) {
    appending.computeIfAbsent(store, _ -> new IdentityHashMap<>()).put((RegionLog) log, (HardState) state);
  }

  /** Called when the append of a store is complete. */
  public void onStored(int store) {
    if (!(appending.remove(store) instanceof Map<RegionLog, HardState> records)) return;
    records.forEach((log, state) -> states.put(log, new State(store, state)));
  }

  void onExit(int store) {
    appending.remove(store);
    states.values().removeIf(state -> state.store == store);
  }

  boolean knows(RegionLog log) {
    return states.containsKey(log);
  }

  /** Returns true if a known log has stored this vote, or a later term. */
  boolean includes(RegionLog log, long term, long candidate) {
    HardState stored = states.get(log).stored;
    return stored.term() > term || (stored.term() == term && stored.vote() == candidate);
  }
}

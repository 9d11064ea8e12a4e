package nokv.raftstore.store.report;

import java.util.HashMap;
import java.util.Map;
import nokv.raftstore.proto.StoreList;
import nokv.raftstore.proto.StoreMember;
import nokv.spi.EventLog;

/** Reports the changes of the list of stores as events. Thread-safe. */
public final class MembershipEvents {
  private final EventLog events;
  private StoreList last;

  public MembershipEvents(EventLog events, StoreList known) {
    this.events = events;
    last = known;
  }

  public synchronized void onList(StoreList list) {
    StoreList before = last;
    if (list.getVersion() <= before.getVersion()) return;
    last = list;
    // The first list that a store receives is the past of its cluster.
    if (before.getVersion() == 0) return;
    Map<Long, StoreMember.State> states = new HashMap<>();
    for (StoreMember each : before.getStoresList()) states.put(each.getStoreId(), each.getState());
    for (StoreMember each : list.getStoresList()) {
      StoreMember.State state = states.getOrDefault(each.getStoreId(), StoreMember.State.ACTIVE);
      if (!states.containsKey(each.getStoreId())) report("store-joined", each, "has joined the cluster");
      if (state == each.getState()) continue;
      switch (each.getState()) {
        case ACTIVE -> report("drain-cancelled", each, "is no longer drained, and may receive replicas again");
        case DRAINING -> report("store-draining", each, "is being drained: its replicas move to other stores");
        case REMOVED -> report("store-removed", each, "was removed from the cluster");
        case UNRECOGNIZED -> {}
      }
    }
  }

  private void report(String kind, StoreMember store, String what) {
    events.report(EventLog.Level.INFO, kind, "store " + store.getStoreId() + " at " + store.getAddr() + " " + what);
  }
}

package nokv.raftstore.store.liveness;

import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/**
 * Compares the options that all stores must share, which their heartbeats carry. A difference is only a warning,
 * because a change passes through it, store by store, and leases do not rely on equal values ({@link LeasePromise}).
 * Thread-safe.
 */
public final class OptionAgreement {
  final String own;
  private final KnownStores stores;
  private final EventLog events;
  /** By store id: its options, if they differ. */
  private final Map<Long, String> differences = new ConcurrentSkipListMap<>();

  public OptionAgreement(StoreOptions options, KnownStores stores, EventLog events) {
    this.own = "leaders = " + (options.together() ? "together" : "spread") + ", tick = " + options.tick().toMillis()
        + "ms, election_ticks = " + options.electionTicks() + (options.leaseReads() ? "" : ", reads = majority");
    this.stores = stores;
    this.events = events;
  }

  void compare(long store, String theirs) {
    // The cluster's setting overrides the first option.
    int ownStart = stores.list().getLeaders() == Leaders.LEADERS_NOT_SET ? 0 : own.indexOf(',');
    int theirStart = ownStart == 0 ? 0 : Math.max(0, theirs.indexOf(','));
    if (theirs.substring(theirStart).equals(own.substring(ownStart))) {
      if (differences.remove(store) == null) return;
      events.solved("options of " + store, "options-agree", "store " + store + " has the raft options of this one");
      return;
    }
    differences.put(store, theirs);
    events.problem("options of " + store, EventLog.Level.WARNING, "options-differ", describe(store, theirs));
  }

  private String describe(long store, String theirs) {
    return "store " + store + " has raft { " + theirs + " }, this one has { " + own
        + " }; restart the stores with the same values";
  }

  /** Returns true if another store was last seen with the other value of {@code raft.leaders}. */
  boolean hasOtherLeaders() {
    differences.keySet().removeIf(stores::isRemoved);
    String leaders = own.substring(0, own.indexOf(','));
    return differences.values().stream().anyMatch(theirs -> !theirs.startsWith(leaders));
  }

  /** Returns a difference as a sentence for the operator; null = there is none. */
  public @Nullable String problem() {
    differences.keySet().removeIf(stores::isRemoved);
    return differences.entrySet().stream().findFirst().map(each -> describe(each.getKey(), each.getValue()))
        .orElse(null);
  }
}

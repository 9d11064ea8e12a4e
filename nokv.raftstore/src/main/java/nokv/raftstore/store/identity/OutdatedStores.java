package nokv.raftstore.store.identity;

import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import nokv.api.NoKVException;
import nokv.api.TooOldException;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.StoreRank;
import nokv.runtime.version.PreviousRelease;
import nokv.spi.EventLog;

/**
 * Refuses the stores that are older than {@link PreviousRelease}: their heartbeats have no rank. They are ignored, as
 * if they were down. If they leave no majority, this store is the one that does not fit, and stops. Thread-safe.
 */
public final class OutdatedStores {
  private final KnownStores stores;
  private final EventLog events;
  private final Consumer<NoKVException> stop;
  private final Set<Long> outdated = ConcurrentHashMap.newKeySet();

  /** @param stop stops this store with a reason */
  public OutdatedStores(KnownStores stores, EventLog events, Consumer<NoKVException> stop) {
    this.stores = stores;
    this.events = events;
    this.stop = stop;
  }

  /** Returns true if a message must be ignored. */
  public boolean refuses(RaftMessage message) {
    long store = message.getFrom().getStoreId();
    boolean isHeartbeat = message.getRegionId() == 0;
    if (message.getFromDirectory() == 0 || isHeartbeat && message.getRank() == StoreRank.RANK_NOT_SET)
      onOutdated(store);
    else
      if (isHeartbeat) onCurrent(store);
    return !outdated.isEmpty() && outdated.contains(store);
  }

  private void onOutdated(long store) {
    if (!stores.ids().contains(store) || !outdated.add(store)) return;
    events.problem(part(store), EventLog.Level.WARNING, "store-outdated", PreviousRelease.refusal("store " + store));
    if (2 * outdated.size() >= stores.ids().size()) {
      stop.accept(new TooOldException(PreviousRelease.refusal("each of the stores " + new TreeSet<>(outdated))));
    }
  }

  private void onCurrent(long store) {
    if (outdated.remove(store)) events.solved(part(store), "store-identified", "store " + store + " takes part again");
  }

  private static String part(long store) {
    return "release of store " + store;
  }
}

package nokv.raftstore.net;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import nokv.raftstore.proto.StoreList;
import nokv.raftstore.proto.StoreMember;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;

/**
 * The stores that this process knows: those of its config file, and those of the newest {@link StoreList} that it has
 * received. Thread-safe.
 */
public final class KnownStores {
  private record Snapshot(StoreList list, Map<Long, StoreMember> members) {}

  private final Topology config;
  private final int replicas;
  private final int mostPeersInConfig;
  private volatile Snapshot snapshot;
  private volatile Consumer<StoreList> listener = list -> {};

  public KnownStores(Topology config) {
    this(config, 0);
  }

  /**
   * @param replicas number of peers that each region should have; 0 for the greatest number that any config file had
   */
  public KnownStores(Topology config, int replicas) {
    this.config = config;
    this.replicas = replicas;
    mostPeersInConfig = config.regions().stream().mapToInt(region -> region.peers().size()).max().orElse(1);
    snapshot = merge(StoreList.getDefaultInstance());
  }

  /**
   * Returns the config file's stores, changed by the list. The file's address of a store takes precedence, because
   * processes may reach it in different ways, such as from within a container network.
   */
  private Snapshot merge(StoreList list) {
    var members = new TreeMap<Long, StoreMember>();
    for (Topology.Store store : config.stores()) {
      members.put(store.storeId(), StoreMember.newBuilder().setStoreId(store.storeId()).setAddr(store.addr())
          .setZone(store.zone()).build());
    }
    for (StoreMember member : list.getStoresList()) {
      StoreMember own = members.get(member.getStoreId());
      members.put(member.getStoreId(),
          own == null ? member : member.toBuilder().setAddr(own.getAddr()).build());
    }
    return new Snapshot(list, members);
  }

  /** Replaces the list if the given one is newer. */
  public void update(StoreList list) {
    synchronized (this) {
      if (list.getVersion() <= snapshot.list.getVersion()) return;
      snapshot = merge(list);
    }
    listener.accept(list);
  }

  /** Sets the listener that receives every newer list, on the thread that has received it. */
  public void listen(Consumer<StoreList> given) {
    listener = given;
  }

  /** Returns the newest list received; its version is 0 if there was none. */
  public StoreList list() {
    return snapshot.list;
  }

  /** Returns the stores of the cluster in the order of their ids, without removed ones. */
  public List<StoreMember> members() {
    return snapshot.members.values().stream().filter(member -> member.getState() != StoreMember.State.REMOVED).toList();
  }

  /** Returns the ids of {@link #members}. */
  public List<Long> ids() {
    return members().stream().map(StoreMember::getStoreId).toList();
  }

  /** Returns a store, which may have been removed, or null if it is unknown. */
  public @Nullable StoreMember find(long store) {
    return snapshot.members.get(store);
  }

  /** Returns the number of peers that each region should have. */
  public int replicas() {
    return replicas == 0 ? configuredReplicas() : replicas;
  }

  /**
   * Returns the greatest number of peers that any region had in the config files so far. So deleting a store's peers
   * from the files does not lower it.
   */
  public int configuredReplicas() {
    return Math.max(mostPeersInConfig, snapshot.list.getReplicas());
  }

  public boolean isRemoved(long store) {
    StoreMember member = find(store);
    return member != null && member.getState() == StoreMember.State.REMOVED;
  }

  /** Returns the {@code host:port} of a store, or null if the store is unknown or was removed. */
  public @Nullable String address(long store) {
    StoreMember member = find(store);
    return member == null || member.getState() == StoreMember.State.REMOVED ? null : member.getAddr();
  }
}

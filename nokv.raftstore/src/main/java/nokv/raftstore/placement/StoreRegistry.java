package nokv.raftstore.placement;

import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.Timestamp;
import nokv.raftstore.key.PlacementKey;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.proto.StoreList;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.proto.StoreRank;
import nokv.raftstore.proto.StoreReport;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.identity.StoreListRecord;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;
import nokv.spi.Version;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How the cluster knows its stores
 *
 * The list of stores is a replicated record in the region that placement runs on. It is created from the config file of
 * the first leader. Each report contains the store's own description. A store that is missing in the list is thereby
 * added to it, and the answer contains the newest list. So a new store joins by being started, and every other store
 * knows it one report later.
 *
 * The list also names the directory of each store. It gets another one only if the process at the store's address
 * confirms the report. A second process that was started with the id of a running store therefore cannot displace it.
 *
 * Only the leader of that region changes the list, one change at a time and always from the replicated state. A change
 * of a former leader is refused, because proposals are valid in one term only.
 */
/** Reads and changes the cluster's list of stores, on the store that placement runs on. Thread-safe. */
final class StoreRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(StoreRegistry.class);

  private final Executor io;
  private final StorageEngine engine;
  private final RegionAccess regions;
  private final StoreIdentities identities;
  private final KnownStores stores;
  private final LongFunction<CompletionStage<StoreIdentity>> identify;
  /** The stores whose entries are being verified or written. */
  private final Set<Long> updating = ConcurrentHashMap.newKeySet();
  private CompletionStage<?> lastChange = CompletableFuture.completedFuture(null);

  /** @param identify asks the process at the address of a store for its identity */
  StoreRegistry(Executor io, StorageEngine engine, RegionAccess regions, StoreIdentities identities,
      KnownStores stores, LongFunction<CompletionStage<StoreIdentity>> identify) {
    this.io = io;
    this.engine = engine;
    this.regions = regions;
    this.identities = identities;
    this.stores = stores;
    this.identify = identify;
  }

  /** Like {@link #read}, but waits for the disk only in a task. */
  CompletionStage<StoreList> refresh() {
    try {
      return CompletableFuture.completedFuture(MemoryOnly.call(this::read));
    } catch (RerunException miss) {
      return Stages.on(io, this::read);
    }
  }

  /** Returns the current list. Call it only after leadership was confirmed. */
  private StoreList read() {
    Version newest = engine.find(ColumnFamily.REGISTER.id(), PlacementKey.storeList(), Timestamp.MAX);
    StoreList list = newest == null ? StoreList.getDefaultInstance() : StoreListRecord.decode(newest.value());
    stores.update(list);
    return list;
  }

  /** Returns true if a report comes from a store of this cluster that was not removed, and from its directory. */
  boolean accepts(StoreReport report) {
    return isOfMember(report)
        && !identities.isOtherDirectory(report.getStoreId(), report.getIdentity().getDirectoryId());
  }

  private boolean isOfMember(StoreReport report) {
    // The store is one of the OutdatedStores, and must not receive peers.
    if (report.hasDisk() && report.getDisk().getRank() == StoreRank.RANK_NOT_SET) return false;
    long cluster = report.getIdentity().getClusterId();
    long own = identities.own().getClusterId();
    return (cluster == 0 || own == 0 || cluster == own) && !stores.isRemoved(report.getStoreId());
  }

  /** Adds the reporting store to the list, or updates its entry. If that fails, the next report repeats it. */
  void onReport(RegionAccess.Leadership lead, StoreReport report) {
    long store = report.getStoreId();
    if (announcement(report) == null || !updating.add(store)) return;
    isGenuine(report.getIdentity())
        .thenCompose(genuine -> change(lead, () -> genuine ? announcement(report) : null))
        .whenComplete((_, error) -> {
          updating.remove(store);
          if (error != null) LOG.debug("the entry of store {} in the list of stores was not changed", store, error);
        });
  }

  /** A store that joins has no address yet. */
  private CompletionStage<Boolean> isGenuine(StoreIdentity reported) {
    long store = reported.getStoreId();
    if (stores.address(store) == null || identities.isPresentDirectory(store, reported.getDirectoryId())) {
      return CompletableFuture.completedFuture(true);
    }
    if (store == identities.own().getStoreId()) return CompletableFuture.completedFuture(false);
    return identify.apply(store).thenApply(reported::equals);
  }

  /** Returns the new list entry of the reporting store, or null if the present one is correct. */
  private @Nullable StoreMember announcement(StoreReport report) {
    StoreIdentity identity = report.getIdentity();
    // A store that has not reached the cluster yet reports again.
    boolean isSettled = identity.getClusterId() != 0 && identity.getOrigin() != StoreIdentity.Origin.UNDECIDED;
    if (!report.hasMember() || !isSettled || !isOfMember(report)) return null;
    StoreMember given = report.getMember();
    StoreMember listed = stores.list().getStoresList().stream()
        .filter(each -> each.getStoreId() == report.getStoreId()).findFirst().orElse(null);
    StoreMember changed = (listed == null ? given : listed).toBuilder().setAddr(given.getAddr())
        .setZone(given.getZone()).setIdentity(identity).build();
    return Objects.equals(changed, listed) ? null : changed;
  }

  /**
   * Replaces one entry of the list.
   *
   * @param decision evaluated on the current list; returns the new entry, or null to change nothing
   */
  CompletionStage<@Nullable Void> change(RegionAccess.Leadership lead, Supplier<@Nullable StoreMember> decision) {
    return edit(lead, list -> {
      StoreMember changed = decision.get();
      if (changed == null) return false;
      int at = list.getStoresList().stream().map(StoreMember::getStoreId).toList().indexOf(changed.getStoreId());
      if (at < 0) list.addStores(changed);
      else list.setStores(at, changed);
      return true;
    });
  }

  /** Stores the setting that overrides {@code raft.leaders}. */
  CompletionStage<@Nullable Void> setLeaders(RegionAccess.Leadership lead, Leaders leaders) {
    return edit(lead, list -> {
      boolean differs = list.getLeaders() != leaders;
      list.setLeaders(leaders);
      return differs;
    });
  }

  /** @param change edits the current list; returns false if there is nothing to write */
  private synchronized CompletionStage<@Nullable Void> edit(RegionAccess.Leadership lead,
      Predicate<StoreList.Builder> change) {
    CompletionStage<StoreList> current = lastChange.handle((result, error) -> null).thenCompose(before -> refresh());
    CompletionStage<@Nullable Void> done = current.thenCompose(list -> {
      var next = list.toBuilder().setVersion(list.getVersion() + 1).setReplicas(stores.configuredReplicas());
      if (list.getVersion() == 0) next.addAllStores(stores.members());
      return change.test(next) ? write(lead, next.build()) : CompletableFuture.completedFuture(null);
    });
    lastChange = done;
    return done;
  }

  private CompletionStage<@Nullable Void> write(RegionAccess.Leadership lead, StoreList next) {
    return regions.propose(lead, List.of(new EngineBatch.Entry(ColumnFamily.REGISTER.id(), PlacementKey.storeList(),
        next.getVersion(), Kind.PUT, 0, 0, StoreListRecord.encode(next)))).thenRun(() -> stores.update(next));
  }
}

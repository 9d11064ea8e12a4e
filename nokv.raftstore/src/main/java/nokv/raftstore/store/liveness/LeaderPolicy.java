package nokv.raftstore.store.liveness;

import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.Leaders;
import nokv.raftstore.store.loop.StoreOptions;

/*
 * How the stores agree on where the leaders are
 *
 * A setting in the list of stores decides, if an operator has stored one. Otherwise the options do, which differ while
 * they are changed store by store. Stores that followed their own would undo each other's transfers. So placement
 * decides for all, and answers each report with its decision. It keeps what the cluster does for as long as any store
 * has that option, so one store with another option changes nothing. Only performance depends on the agreement.
 */
/** Says whether the leaders stay together or are spread. Thread-safe. */
public final class LeaderPolicy {
  private final Leaders option;
  private final KnownStores stores;
  private final OptionAgreement agreement;
  private volatile Leaders followed;

  public LeaderPolicy(StoreOptions options, KnownStores stores, OptionAgreement agreement) {
    this.option = options.together() ? Leaders.LEADERS_TOGETHER : Leaders.LEADERS_SPREAD;
    this.stores = stores;
    this.agreement = agreement;
    followed = option;
  }

  /** Returns what this store follows at present. */
  public Leaders current() {
    return isStored() ? stores.list().getLeaders() : followed;
  }

  public boolean together() {
    return current() == Leaders.LEADERS_TOGETHER;
  }

  /** Returns true if the cluster's setting overrides the options. */
  public boolean isStored() {
    return stores.list().getLeaders() != Leaders.LEADERS_NOT_SET;
  }

  /** Returns what all stores are to follow. Called at the store that runs placement. */
  public Leaders decide() {
    if (!agreement.hasOtherLeaders()) followed = option;
    return current();
  }

  /** Receives the decision of placement. */
  public void follow(Leaders decided) {
    followed = decided;
  }
}

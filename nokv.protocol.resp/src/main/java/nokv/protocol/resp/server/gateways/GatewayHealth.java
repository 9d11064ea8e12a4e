package nokv.protocol.resp.server.gateways;

import java.util.Comparator;
import java.util.List;
import nokv.runtime.health.ClusterHealth;
import nokv.runtime.health.StoreHealth;
import org.jspecify.annotations.Nullable;

/**
 * One measurement of the cluster, applied to its gateways. A gateway within a store shares that store's state. Any
 * other counts as up while it is registered and linked.
 *
 * @param stale true if this gateway has had no answer from its cluster for some seconds
 * @param quietMillis time since the last such answer
 */
public record GatewayHealth(ClusterHealth cluster, boolean stale, long quietMillis) {
  /** Returns true if requests can expect an answer, perhaps after an election. */
  public boolean isAvailable() {
    return cluster.state() == ClusterHealth.State.AVAILABLE && !stale;
  }

  /** Returns the store in the process of a gateway; null = it has none, or that is not known. */
  public @Nullable StoreHealth storeOf(Gateway gateway) {
    String address = gateway.address();
    // Behind a load balancer, the best of several stores stands for their address.
    return cluster.stores().stream().filter(store -> store.address().equals(address))
        .min(Comparator.comparing(StoreHealth::state)).orElse(null);
  }

  /** Returns true if a gateway's store answers neither this process nor the leaders. */
  public boolean isDown(Gateway gateway) {
    return storeOf(gateway) instanceof StoreHealth store && store.state() == StoreHealth.State.DOWN && !store.answers();
  }

  /** Returns the gateways of the stores that are down, which are soon no longer registered. */
  public List<Gateway> lost() {
    return cluster.stores().stream().map(StoreHealth::address).filter(address -> !address.isEmpty()).distinct()
        .map(address -> Gateway.of(0, address, address)).filter(this::isDown).toList();
  }

  /** Returns true if a master cannot serve, as far as this gateway knows. */
  public boolean isMasterDown(Gateway master) {
    return isDown(master) || stale && cluster.state() == ClusterHealth.State.CUT_OFF;
  }

  /** Returns true if the writes of a master reach a gateway. */
  public boolean isLinked(Gateway gateway, Gateway master) {
    return isAvailable() && !isDown(master)
        && !(storeOf(gateway) instanceof StoreHealth store && store.state() == StoreHealth.State.DOWN);
  }

  /** Returns the time since a gateway's store, or else the cluster, has answered. */
  public long quietMillis(Gateway gateway) {
    return storeOf(gateway) instanceof StoreHealth store ? store.quietMillis() : quietMillis;
  }

  /** Returns the number of log entries that a gateway's store has acknowledged. */
  public long offset(Gateway gateway) {
    return offset(gateway, cluster.committedEntries());
  }

  /** Returns the offset of a master, less the entries that a gateway's store lacks. */
  public long offset(Gateway gateway, long masterOffset) {
    return Math.max(0, masterOffset - (storeOf(gateway) instanceof StoreHealth store ? store.lagEntries() : 0));
  }
}

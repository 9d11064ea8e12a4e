package nokv.raftstore.admin;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.client.Router;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.txn.client.RaftRegister;
import nokv.spi.Environment;

/**
 * The id of a cluster: the first random number that one of its stores has written to a register. All stores of a
 * cluster therefore have the same id.
 */
public final class ClusterId {
  /** Name of the register. */
  public static final String REGISTER = "cluster.id";
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  private ClusterId() {}

  /** Sets the cluster id of a store that has none. Retries until the register can be read. */
  public static void initialize(Environment environment, Router router, StoreIdentities identities) {
    if (!identities.needsClusterId()) return;
    var register = new RaftRegister(router, REGISTER);
    register.read().thenCompose(id -> {
      if (id != 0) return CompletableFuture.completedFuture(id);
      return register.compareAndSet(0, environment.random().getAsLong() | 1).thenCompose(done -> register.read());
    }).whenComplete((id, error) -> {
      if (error == null && id != 0) identities.setClusterId(id);
      else environment.timer().schedule(RETRY_DELAY, () -> initialize(environment, router, identities));
    });
  }
}

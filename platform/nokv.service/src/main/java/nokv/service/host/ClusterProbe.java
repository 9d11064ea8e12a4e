package nokv.service.host;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyStore;
import nokv.spi.Environment;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;

/**
 * Finds out if a cluster is a standby, although a gateway was opened as if it were none. The stores refuse the data to
 * such a gateway, so it ends; its next start makes it a gateway of the standby.
 */
public final class ClusterProbe {
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  private ClusterProbe() {}

  /** Throws if the cluster does not answer, or if the client does not know that it is a standby. */
  public static void check(KvStore client) {
    StandbyStore standby = client.unwrap(StandbyStore.class).orElse(null);
    if (standby != null) standby.refresh();
    else if (unnoticed(client) instanceof NoKVException reason) throw reason;
  }

  private static @Nullable NoKVException unnoticed(KvStore client) {
    byte[] stored = client.get(ColumnFamily.STANDBY, StandbyRecord.key());
    if (!(StandbyRecord.unpromoted(stored) instanceof StandbyRecord record)) return null;
    return new NoKVException("this cluster is a standby of " + record.source() + ", which this process did not know "
        + "at its start; start it again, and set standby.source in its config file");
  }

  /** Checks once a second, until the client is closed. The stage completes with the reason why it must end. */
  public static CompletionStage<NoKVException> watch(KvStore client, Environment environment) {
    var reason = new CompletableFuture<NoKVException>();
    if (client.unwrap(StandbyStore.class).isPresent()) return reason;
    PeriodicTask.onDemand(environment, "standby probe", INTERVAL, () -> {
      try {
        if (unnoticed(client) instanceof NoKVException found) reason.complete(found);
        return !reason.isDone();
      } catch (NoKVException e) {
        return !(e instanceof ClosedException);
      }
    }).wake();
    return reason;
  }
}

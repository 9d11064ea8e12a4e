package nokv.standby;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import nokv.api.NoKVException;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.standby.StandbyStore;
import nokv.spi.Environment;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the record of a cluster again and again, because other processes change it, until the promotion. */
final class RecordWatch implements AutoCloseable {
  static final Duration INTERVAL = Duration.ofMillis(100);
  private static final Logger LOG = LoggerFactory.getLogger("nokv.standby");

  private final CompletableFuture<@Nullable Void> stopped = new CompletableFuture<>();
  private final CompletableFuture<Void> ended;

  /** @param promoted runs once, when the frontends know of the promotion */
  RecordWatch(StandbyStore standby, Environment environment, Runnable promoted) {
    ended = CompletableFuture.runAsync(() -> {
      while (!StandbyFollower.await(stopped, INTERVAL)) {
        if (isPromoted(standby)) {
          promoted.run();
          return;
        }
      }
    }, environment.io());
  }

  private static boolean isPromoted(StandbyStore standby) {
    try {
      standby.refresh();
      return standby.record().phase() == Phase.PROMOTED;
    } catch (NoKVException e) {
      LOG.debug("cannot read the record of this standby, will retry: {}", e.getMessage());
      return false;
    }
  }

  @Override
  public void close() {
    stopped.complete(null);
    ended.join();
  }
}

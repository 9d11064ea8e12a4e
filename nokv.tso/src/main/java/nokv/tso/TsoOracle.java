package nokv.tso;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.spi.Oracle;
import nokv.spi.Replicator;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * The oracle {@code tso}: uses the timestamp server of this process if it serves, otherwise the one that does.
 *
 * @param registry the registers of all timestamp servers
 * @param replicator closed together with the oracle; null = owned by another component
 */
record TsoOracle(TsoClient client, @Nullable TimestampServer server, @Nullable TimestampService listener,
    ServerRegistry registry, @Nullable Replicator replicator) implements Oracle {
  /** An attempt fails if the active server renews its lease meanwhile. */
  private static final int MAX_RAISES = 20;

  @Override
  public long tryNext() {
    return server == null ? 0 : server.take(1);
  }

  @Override
  public CompletionStage<Long> next() {
    long timestamp = tryNext();
    return timestamp == 0 ? client.next() : CompletableFuture.completedFuture(timestamp);
  }

  @Override
  public long tryNow() {
    long known = server == null ? 0 : server.tryNow();
    return known == 0 ? client.tryNow() : known;
  }

  @Override
  public CompletionStage<Long> now() {
    long known = tryNow();
    return known == 0 ? client.now() : CompletableFuture.completedFuture(known);
  }

  /**
   * Raises the ceiling as a server would that then ends. So the active server fails to renew its lease, and the next
   * one starts above the ceiling.
   */
  @Override
  public CompletionStage<?> advancePast(long timestamp) {
    return raiseCeiling(Timestamp.of(Timestamp.physicalMillis(timestamp) + 1, 0), MAX_RAISES);
  }

  private CompletionStage<Boolean> raiseCeiling(long target, int attempts) {
    if (attempts == 0) {
      return CompletableFuture.failedFuture(new UnavailableException("the ceiling of timestamps changes all the time"));
    }
    return registry.ceiling().read()
        .thenCompose(found -> found >= target
            ? CompletableFuture.completedFuture(true)
            : registry.replaceCeiling(found, target))
        .thenCompose(done -> done ? CompletableFuture.completedFuture(true) : raiseCeiling(target, attempts - 1));
  }

  @Override
  public Map<String, Object> stats() {
    var stats = new LinkedHashMap<>(client.stats());
    if (server != null) stats.put("here", server.stats());
    return stats;
  }

  @Override
  public void close() {
    if (server != null) Stages.await(server.release());
    client.close();
    if (server != null) server.close();
    if (listener != null) listener.close();
    if (replicator != null) replicator.close();
  }
}

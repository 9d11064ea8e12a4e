package nokv.maps;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.Timestamp;
import nokv.spi.txn.Stages;

/**
 * The changes of a named map. Removes the prefix from the keys, and ends if the map is gone. Its stages are derived
 * from those of the stream, which thus learns when a caller gives one up.
 */
sealed class MapChanges implements ChangeStream permits MapFeed {
  private final OpenMap<?, ?> map;
  private final ChangeStream stream;

  MapChanges(OpenMap<?, ?> map, ChangeStream stream) {
    this.map = map;
    this.stream = stream;
  }

  @Override
  public ChangeBatch next() {
    ChangeBatch batch = stream.next();
    if (batch.changes().isEmpty()) map.checkExists();
    return withoutPrefix(batch);
  }

  @Override
  public CompletionStage<ChangeBatch> nextAsync() {
    return checked(stream.nextAsync());
  }

  @Override
  public CompletionStage<ChangeBatch> nextAsync(Duration wait) {
    return checked(stream.nextAsync(wait));
  }

  /** The result fails with the original exception, like the stages of a store. */
  private CompletionStage<ChangeBatch> checked(CompletionStage<ChangeBatch> read) {
    CompletableFuture<ChangeBatch> result = read.toCompletableFuture().newIncompleteFuture();
    read.thenCompose(this::checkedBatch).whenComplete((batch, failure) -> {
      if (failure == null) result.complete(batch);
      else result.completeExceptionally(Stages.cause(failure));
    });
    return result;
  }

  private CompletionStage<ChangeBatch> checkedBatch(ChangeBatch batch) {
    if (!batch.changes().isEmpty()) return CompletableFuture.completedFuture(withoutPrefix(batch));
    return map.checkReadAsync(Timestamp.MAX, false).thenApply(_ -> batch);
  }

  private ChangeBatch withoutPrefix(ChangeBatch batch) {
    return new ChangeBatch(batch.changes().stream().map(this::withoutPrefix).toList(), batch.resolved(),
        batch.position());
  }

  private Change withoutPrefix(Change change) {
    return new Change(change.family(), map.withoutPrefix(change.key()), change.value(), change.expiryMillis(),
        change.previous(), change.version(), change.transaction());
  }

  @Override
  public void close() {
    stream.close();
  }
}

package nokv.maps;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.Timestamp;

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
    return stream.nextAsync().thenCompose(this::checked);
  }

  @Override
  public CompletionStage<ChangeBatch> nextAsync(Duration wait) {
    return stream.nextAsync(wait).thenCompose(this::checked);
  }

  private CompletionStage<ChangeBatch> checked(ChangeBatch batch) {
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

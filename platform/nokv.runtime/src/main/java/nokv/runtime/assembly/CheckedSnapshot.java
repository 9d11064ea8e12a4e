package nokv.runtime.assembly;

import java.util.Objects;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;

/** The snapshot of an application. */
final class CheckedSnapshot extends CheckedReader<Snapshot> implements Snapshot {
  CheckedSnapshot(Snapshot snapshot) {
    super(snapshot);
  }

  @Override
  public long timestamp() {
    return inner.timestamp();
  }

  @Override
  @SuppressWarnings("ReferenceEquality")
  public Reader fromReplicas() {
    Reader replicas = inner.fromReplicas();
    if (replicas == inner) return this;
    return replicas instanceof Snapshot snapshot ? new CheckedSnapshot(snapshot) : new CheckedReader<>(replicas);
  }

  @Override
  public Iterable<WriteBatch.Write> changesSince(Snapshot earlier, ColumnFamily family, KeyRange range) {
    Objects.requireNonNull(earlier, "earlier");
    return inner.changesSince(earlier instanceof CheckedSnapshot own ? own.inner : earlier, checked(family),
        withinLimits(range));
  }

  @Override
  public CompletionStage<Void> awaitWriteAsync(ColumnFamily family, KeyRange range) {
    return start(() -> inner.awaitWriteAsync(checked(family), withinLimits(range)));
  }

  @Override
  public void close() {
    inner.close();
  }
}

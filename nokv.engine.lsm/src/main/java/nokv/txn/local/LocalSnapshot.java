package nokv.txn.local;

import java.util.Optional;
import java.util.concurrent.CompletionStage;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.WriteBatch;
import nokv.runtime.feed.ChangeSource.Detail;
import nokv.runtime.feed.ChangeSource.Page;
import nokv.runtime.feed.LastStates;
import nokv.spi.txn.Limits;
import org.jspecify.annotations.Nullable;

/** A snapshot of the store at a read point. Thread-safe. */
final class LocalSnapshot extends AbstractLocalReader implements Snapshot {
  private final LocalStore store;
  private final SnapshotList.ReadPoint point;
  private volatile boolean closed;
  /** True for the copy of {@link #forLater}, which does not own the read point. */
  private final boolean borrowed;

  LocalSnapshot(LocalStore store, SnapshotList.ReadPoint point) {
    this(store, point, false);
  }

  private LocalSnapshot(LocalStore store, SnapshotList.ReadPoint point, boolean borrowed) {
    super(store.engine, store.io);
    this.borrowed = borrowed;
    this.store = store;
    this.point = point;
  }

  @Override
  public <T> Optional<T> unwrap(Class<T> type) {
    return type.isInstance(this) ? Optional.of(type.cast(this)) : store.unwrap(type);
  }

  @Override
  public long timestamp() {
    return point.timestamp;
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    check();
    Limits.checkKey(key);
    byte[] value = engine.get(family.id(), key, point.timestamp);
    check();
    return value;
  }

  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    check();
    Limits.checkKey(key);
    Entry entry = engine.getEntry(family.id(), key, point.timestamp);
    check();
    return entry;
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return scanAt(family, range, direction, point.timestamp);
  }

  @Override
  public Iterable<WriteBatch.Write> changesSince(Snapshot earlier, ColumnFamily family, KeyRange range) {
    check();
    Limits.checkRange(range);
    if (!(earlier instanceof LocalSnapshot before) || before.store != store || before.timestamp() > timestamp()) {
      throw new InvalidArgumentException("changes are listed since an earlier snapshot of the same store");
    }
    var source = new LocalChangeSource(store);
    return () -> new LastStates(range, timestamp(), rest -> {
      Page page = source.changes(family, rest, before.timestamp(), timestamp(), Detail.LAST_VERSION);
      before.check();
      check();
      return page;
    });
  }

  @Override
  public CompletionStage<Void> awaitWriteAsync(ColumnFamily family, KeyRange range) {
    check();
    return store.awaitWrite(timestamp());
  }

  /** Also called after a read, whose result is valid only if the read point was still open. */
  @Override
  void check() {
    store.check();
    if (closed) throw new ClosedException("the snapshot was closed");
    if (borrowed) store.snapshots.checkRetained(point.timestamp);
    else if (point.ended()) throw tooOldException(point);
  }

  /** The snapshot may be closed before the read runs. Its state is whole as long as its versions are kept. */
  @Override
  Reader forLater() {
    return closed || point.ended() ? this : new LocalSnapshot(store, point, true);
  }

  static SnapshotTooOldException tooOldException(SnapshotList.ReadPoint point) {
    return new SnapshotTooOldException("the snapshot at " + point.timestamp + " has exceeded txn.max_snapshot_age"
        + (point.isLimited() ? " or txn.feed_history_size" : "") + " and was closed; take a new one");
  }

  @Override
  public void close() {
    if (closed) return;
    closed = true;
    store.snapshots.close(point);
  }
}

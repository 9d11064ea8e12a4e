package nokv.raftstore.txn.client;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongFunction;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;
import nokv.raftstore.txn.server.LocalReader;
import nokv.runtime.feed.LastStates;
import nokv.runtime.feed.WrittenFamilies;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** A consistent view of the cluster at one timestamp. Thread-safe. */
final class RaftSnapshot extends AbstractAsyncReader implements Snapshot, WrittenFamilies {
  private final RaftStore store;
  private final long timestamp;
  private final ActiveReadTimestamps.Pin pin;
  private final AtomicBoolean closed;
  private final PrefetchedReads prefetchedReads;

  RaftSnapshot(RaftStore store, long timestamp, ActiveReadTimestamps.Pin pin, ClusterReader reads) {
    this(store, timestamp, pin, reads, new AtomicBoolean());
  }

  private RaftSnapshot(RaftStore store, long timestamp, ActiveReadTimestamps.Pin pin, ClusterReader reads,
      AtomicBoolean closed) {
    super(reads);
    this.store = store;
    this.timestamp = timestamp;
    this.pin = pin;
    this.closed = closed;
    this.prefetchedReads = new PrefetchedReads(reads, timestamp, 0);
  }

  @Override
  public Reader fromReplicas() {
    return new RaftSnapshot(store, timestamp, pin, clusterReader.fromReplicas(timestamp), closed);
  }

  @Override
  public <T> Optional<T> unwrap(Class<T> type) {
    return type.isInstance(this) ? Optional.of(type.cast(this)) : store.unwrap(type);
  }

  @Override
  public long timestamp() {
    return timestamp;
  }

  @Override
  public void prefetch(ColumnFamily family, List<byte[]> keys) {
    prefetchedReads.prefetch(family.id(), keys);
  }

  @Override
  @Nullable
  Entry getHere(LocalReader local, ColumnFamily family, byte[] key) {
    return local.get(family.id(), key, timestamp);
  }

  @Override
  CompletionStage<@Nullable Entry> readEntry(ColumnFamily family, byte[] key) {
    return prefetchedReads.get(family.id(), key);
  }

  @Override
  public List<byte @Nullable []> multiGet(ColumnFamily family, List<byte[]> keys) {
    List<byte @Nullable []> here = multiGetHere(family, keys);
    if (here != null) return here;
    if (!prefetchedReads.wereAnnounced(family.id(), keys)) return super.multiGet(family, keys);
    var values = new ArrayList<byte @Nullable []>(keys.size());
    for (byte[] key : keys) values.add(get(family, key));
    return values;
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return scanAt(family.id(), range, direction, timestamp);
  }

  @Override
  public Iterable<WriteBatch.Write> changesSince(Snapshot earlier, ColumnFamily family, KeyRange range) {
    check();
    Limits.checkRange(range);
    if (!(earlier instanceof RaftSnapshot before) || before.store != store || before.timestamp > timestamp) {
      throw new InvalidArgumentException("changes are listed since an earlier snapshot of the same store");
    }
    var source = new ClusterChangeSource(store);
    return () -> new LastStates(range, timestamp, (rest, detail) -> {
      before.check();
      check();
      return Stages.await(source.read(family, rest, before.timestamp, this, detail));
    });
  }

  @Override
  public CompletionStage<BitSet> familiesWrittenAfter(long version) {
    return checked(() -> new ClusterChangeSource(store).families(version, timestamp));
  }

  @Override
  public CompletionStage<Void> awaitWriteAsync(ColumnFamily family, KeyRange range) {
    return checked(() -> {
      Limits.checkRange(range);
      return store.storeChanges.awaitWrite(family.id(), range, timestamp);
    });
  }

  @Override
  <T> CompletionStage<T> atVersion(LongFunction<CompletionStage<T>> work) {
    return work.apply(timestamp);
  }

  @Override
  void check() {
    store.check();
    if (closed.get()) throw new ClosedException("the snapshot was closed");
  }

  @Override
  public void close() {
    if (closed.compareAndSet(false, true)) pin.release();
  }
}

package nokv.protocol.resp.commands.storage.collection;

import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import org.jspecify.annotations.Nullable;

/**
 * Iterator over the elements of a collection that tracks their ranks. {@link #skipTo} uses the {@link RankTree} to
 * skip elements without reading them. The caller closes it.
 */
public final class RankIterator implements AutoCloseable {
  private final RedisCollection collection;
  private final byte kind;
  private final @Nullable RankTree index;
  /** Opened by the first move, where that leads. */
  private @Nullable ElementIterator elements;
  /** Rank of the element that {@link #next} returns next. */
  private long rank;

  RankIterator(RedisCollection collection, byte kind, @Nullable RankTree index) {
    this.collection = collection;
    this.kind = kind;
    this.index = index;
  }

  public boolean next() {
    rank++;
    return current().next();
  }

  /** Returns the current element. */
  public ElementIterator current() {
    if (elements == null) {
      elements = collection.isInline()
          ? collection.iterator(kind)
          : collection.iterator(kind, KeyRange.ALL, Direction.FORWARD);
    }
    return elements;
  }

  /** Moves to just before the element of this rank, which must not have been passed yet. */
  public void skipTo(long target) {
    RankTree.Partition partition = index != null && target - rank > index.searchCost()
        ? index.partitionAt(target)
        : null;
    if (partition != null && partition.rank() > rank) {
      if (elements instanceof StoredElementIterator stored) stored.seek(partition.start());
      else elements = collection.iterator(kind, KeyRange.from(partition.start()), Direction.FORWARD);
      rank = partition.rank();
    }
    collection.expectElements(target - rank);
    while (rank < target && next()) {}
  }

  @Override
  public void close() {
    if (elements != null) elements.close();
  }
}

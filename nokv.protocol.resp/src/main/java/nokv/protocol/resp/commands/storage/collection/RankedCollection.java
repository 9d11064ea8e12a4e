package nokv.protocol.resp.commands.storage.collection;

import static nokv.protocol.resp.commands.storage.record.ElementKind.RANK_PARTITION;
import static nokv.protocol.resp.commands.storage.record.ElementKind.TREE_NODE;
import static nokv.protocol.resp.commands.storage.record.ElementKind.ZSET_MEMBER;
import static nokv.protocol.resp.commands.storage.record.ElementKind.ZSET_SCORE;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.collection.TreeNode.Span;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementBounds;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.staging.StagingTransaction;
import nokv.runtime.commit.BatchWriter;
import org.jspecify.annotations.Nullable;

/**
 * A set, a sorted set or a hash: its elements have ranks, see {@link RankTree}, and {@link ElementBounds}. The
 * metadata record continues after the size with the kind of its rank index (8 bytes) and the bounds, if it has
 * either. A stored collection may have <em>marks</em> instead of a tree: one record with the start and the count of each
 * of about √n partitions. A command reads them into a tree, and the first change stores that.
 */
public abstract class RankedCollection extends RedisCollection {
  /** Maximum number of elements, and of bytes, that {@link #rewrite} rewrites. */
  private static final int MAX_REWRITTEN_ELEMENTS = 4095;
  private static final int MAX_REWRITTEN_BYTES = 1 << 20;
  /** Deleted elements that an iterator may have to skip before a rewrite pays off. */
  private static final int MIN_SKIPPED = 128;
  private static final int SKIPPED_PER_ELEMENT = 4;

  private static final long NO_INDEX = 0;
  private static final long TREE = -1;

  /** {@link #NO_INDEX}, {@link #TREE}, or any other number for marks. */
  protected long indexForm;
  private @Nullable RankTree rankIndex;
  /** The size in the metadata record when it was read. */
  private long storedSize;

  protected RankedCollection(Keyspace keys, byte[] key, Type type) {
    super(keys, key, type);
  }

  protected RankedCollection(Keyspace keys, byte[] key, Type type, Entry entry) {
    super(keys, key, type, entry);
    byte[] record = entry.value();
    storedSize = size;
    if (Metadata.isInline(record) || record.length == Metadata.COLLECTION_BYTES) return;
    indexForm = ByteBuffer.wrap(record).getLong(Metadata.COLLECTION_BYTES);
    bounds = ElementBounds.of(record,
        Metadata.FIELD_EXPIRIES_OFFSET + (Metadata.hasExpiringFields(record) ? Metadata.FIELD_EXPIRIES_BYTES : 0));
  }

  @Override
  protected byte[] recordKinds() {
    byte[] kinds = type == Type.ZSET ? new byte[] {ZSET_MEMBER, ZSET_SCORE} : new byte[] {boundedKind()};
    return hasRankIndex() ? append(kinds, indexKind()) : kinds;
  }

  private byte indexKind() {
    return indexForm == TREE ? TREE_NODE : RANK_PARTITION;
  }

  protected static byte[] append(byte[] kinds, byte kind) {
    byte[] more = Arrays.copyOf(kinds, kinds.length + 1);
    more[kinds.length] = kind;
    return more;
  }

  @Override
  protected byte[] record() {
    if (!hasRankIndex() && bounds.byteSize() == 0) return beginRecord(Metadata.FORMAT_VERSION, size, 0).array();
    ByteBuffer record = beginRecord(Metadata.FORMAT_VERSION, size, Long.BYTES + bounds.byteSize());
    bounds.writeTo(record.putLong(indexForm));
    return record.array();
  }

  @Override
  public void save() {
    save(true);
  }

  /** Saves; {@code counted} is false if records of expired elements are left, which marks cannot count. */
  protected final void save(boolean counted) {
    if (!counted && indexForm != TREE || size == 0) deleteRankIndex();
    // many deleted records between few elements: rewriting is cheaper than skipping them with every iteration
    boolean scattered = counted && size > 0 && size <= MAX_REWRITTEN_ELEMENTS
        && bounds.deleted() >= MIN_SKIPPED + SKIPPED_PER_ELEMENT * size;
    if (scattered) rewrite();
    if (counted && !isInline() && indexForm != TREE && (hasRankIndex() || size >= RankTree.minElements(type))) {
      rankIndex = hasRankIndex() ? rankIndex() : new RankTree(this, List.of(new Span(size, 0)));
      deleteIndexRecords();
      indexForm = TREE;
    }
    if (rankIndex != null) rankIndex.update();
    super.save();
  }

  /**
   * Rewrites the elements under a new element version, so that iterators no longer have to skip the deleted records
   * between them. The cost is small compared to that of the deletes before it. Does nothing if the collection is
   * too large, or was created in this transaction.
   */
  private void rewrite() {
    var records = new ArrayList<ElementRecord>();
    long bytes = 0;
    if (version == keys.view.elementVersion()) return;
    for (byte kind : recordKinds()) {
      if (kind == indexKind()) continue;
      try (ElementIterator iterator = iterator(kind)) {
        while (iterator.next() && bytes <= MAX_REWRITTEN_BYTES) {
          records.add(ElementRecord.of(kind, iterator));
          bytes += iterator.element().length + iterator.valueLength();
        }
      }
    }
    // also if the collection is too large, so that the next save does not read it all again
    bounds.resetDeleted();
    if (bytes > MAX_REWRITTEN_BYTES) return;
    deleteRecords();
    dropRankIndex();
    version = keys.view.elementVersion();
    expectRemoval();
    bounds = new ElementBounds();
    for (ElementRecord record : records) record.writeTo(this);
  }

  /**
   * Returns true if writing the other elements anew costs less than removing so many. A removal that exceeds a commit
   * ends in such a copy too, but replicas get only its deletes. In a cluster, a large commit locks each record first,
   * so that a delete costs several times as much as a staged put.
   *
   * @param typical an element of the usual length
   */
  public final boolean isCheaperToRewrite(long removed, byte[] typical) {
    if (version == keys.view.elementVersion()) return false;
    long kept = size - removed;
    if (kept <= removed) return true;
    if (kept > 2 * removed || !(keys.view.transaction instanceof StagingTransaction staging)) return false;
    long deletes = recordCount() / size * removed;
    return keys.view.sharedStore && deletes > BatchWriter.ONE_PHASE_KEYS
        || !staging.fitsCommit(deletes, elementKey(boundedKind(), typical).length);
  }

  /**
   * Empties a large collection, so that the caller can add the elements that stay. The records of its old state are
   * deleted after the commit, and can be read until then.
   */
  public final void beginRewrite() {
    clear();
    version = keys.view.elementVersion();
    expectRemoval();
  }

  @Override
  public void clear() {
    super.clear();
    dropRankIndex();
  }

  @Override
  public void add(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    super.add(kind, element, value, elementExpiryMillis);
    countChange(element, 1);
  }

  @Override
  public void remove(byte kind, byte[] element) {
    super.remove(kind, element);
    countChange(element, -1);
  }

  /** Changes the count of an element's partition in the rank index. */
  public final void countChange(byte[] element, int by) {
    if (hasRankIndex()) rankIndex().addChange(stored(boundedKind(), element), by);
  }

  /** Returns true if the rank index still counts elements that have expired. */
  protected boolean countsExpiredFields() {
    return false;
  }

  public final boolean hasRankIndex() {
    return indexForm != NO_INDEX;
  }

  @Override
  final @Nullable RankTree exactRanks() {
    return hasRankIndex() && !countsExpiredFields() ? rankIndex() : null;
  }

  private RankTree rankIndex() {
    if (rankIndex == null) rankIndex = indexForm == TREE ? new RankTree(this, storedSize) : new RankTree(this, marks());
    return rankIndex;
  }

  private List<Span> marks() {
    var spans = new ArrayList<Span>();
    try (ElementIterator marks = iterator(RANK_PARTITION)) {
      while (marks.next()) spans.add(new Span(marks.element(), ByteBuffer.wrap(marks.value()).getLong(), 0));
    }
    if (spans.isEmpty() || spans.getFirst().start().length > 0) throw missing(RANK_PARTITION);
    return spans;
  }

  @Override
  final void deleteRankIndex() {
    deleteIndexRecords();
    dropRankIndex();
  }

  private void deleteIndexRecords() {
    if (hasRankIndex()) for (byte[] element : elementsOf(indexKind())) deleteRecord(indexKind(), element);
  }

  private void dropRankIndex() {
    indexForm = NO_INDEX;
    rankIndex = null;
  }

  /** Returns the number of elements that sort before this one, which need not exist. */
  public final long rank(byte[] element) {
    return hasRankIndex()
        ? rankIndex().rank(stored(boundedKind(), element))
        : count(new KeyRange(new byte[0], element), Long.MAX_VALUE);
  }

  /** Returns true if a search by rank is faster than passing so many elements. */
  public final boolean isWorthSearching(long elements) {
    return hasRankIndex() && elements > 0 && elements > 2L * rankIndex().searchCost();
  }

  /** Returns the number of elements in a range of the order of ranks. */
  public final long count(KeyRange range) {
    if (!hasRankIndex()) return count(range, Long.MAX_VALUE);
    return Math.max(0, (range.end() instanceof byte[] end ? rank(end) : size) - rank(range.start()));
  }

  /** Counts by iteration, up to a limit. */
  protected final long count(KeyRange range, long limit) {
    long count = 0;
    try (ElementIterator elements = iterator(boundedKind(), range, Direction.FORWARD)) {
      while (count < limit && elements.next()) count++;
    }
    return count;
  }
}

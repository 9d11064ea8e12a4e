package nokv.protocol.resp.commands.storage.collection;

import static nokv.protocol.resp.commands.storage.record.ElementKind.TREE_NODE;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.collection.CountTree.Place;
import nokv.protocol.resp.commands.storage.collection.TreeNode.Span;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import org.jspecify.annotations.Nullable;

/**
 * Ranks in a {@link CountTree}, whose spans are small partitions. Its root is the node 0. The first partition has no
 * lower bound and the last no upper one, so every possible element belongs to one. An instance lives for one command call.
 */
final class RankTree {
  /** A partition, with the rank of its first element. */
  record Partition(byte[] start, long rank) {}

  /** A search reads a quarter of a partition on average. One with more than twice as many elements is split. */
  private static final int PARTITION_ELEMENTS = 48;
  /** Only HRANDFIELD needs the ranks of a hash, and every new field pays for them. */
  private static final int HASH_PARTITION_ELEMENTS = 1024;
  private static final int MIN_PARTITIONS = 4;
  private static final int MAX_UNCOUNTED = 4096;
  private static final byte[] ROOT = CountTree.element(0);
  private static final byte[] NOTHING = {};

  private final RankedCollection collection;
  private final CountTree tree;
  private final int target;
  private byte @Nullable [] storedRoot;
  private final List<CountTree.Change> uncounted = new ArrayList<>();
  /** An element of each partition that may be too large or too small. */
  private final NavigableSet<byte[]> unbalanced = new TreeSet<>(Arrays::compareUnsigned);

  /**
   * Opens the stored tree. A copy of a collection that 0.3.0 has stored may lack it.
   * All elements are one partition then, until the next change splits it.
   *
   * @param storedSize the size before the changes of this command
   */
  RankTree(RankedCollection collection, long storedSize) {
    this.collection = collection;
    this.target = target(collection.type);
    byte[] root = collection.keys.view.reader.get(Keyspace.REDIS, collection.elementKey(TREE_NODE, ROOT));
    this.storedRoot = root;
    if (root == null) {
      this.tree = new CountTree(collection, List.of(new Span(storedSize, 0)));
      unbalanced.add(NOTHING);
    } else {
      collection.keys.heap.count(root.length);
      this.tree = new CountTree(collection, ByteBuffer.wrap(root));
    }
  }

  /** Creates a tree of partitions of any size. The first is split by {@link #update}, the others when they change. */
  RankTree(RankedCollection collection, List<Span> partitions) {
    this.collection = collection;
    this.target = target(collection.type);
    this.tree = new CountTree(collection, partitions);
    unbalanced.add(NOTHING);
  }

  private static int target(Type type) {
    return type == Type.HASH ? HASH_PARTITION_ELEMENTS : PARTITION_ELEMENTS;
  }

  /** Returns the number of elements from which a collection has a tree. */
  static int minElements(Type type) {
    return MIN_PARTITIONS * target(type);
  }

  /** Returns the number of elements that sort before this one, which need not exist. */
  long rank(byte[] element) {
    countChanges();
    Place place = tree.of(element);
    byte[] start = place.start();
    byte[] end = place.end();
    if (isNearerToStart(element, start, end)) {
      return place.before() + collection.count(new KeyRange(start, element), Long.MAX_VALUE);
    }
    return place.before() + place.count() - collection.count(new KeyRange(element, end), Long.MAX_VALUE);
  }

  /** Guesses it as if the elements were spread evenly. The outermost partitions get the searches for infinity. */
  private static boolean isNearerToStart(byte[] element, byte[] start, byte @Nullable [] end) {
    if (end == null || start.length == 0) return end != null;
    int from = Arrays.mismatch(start, end);
    return 2 * digits(element, from) < digits(start, from) + digits(end, from);
  }

  private static int digits(byte[] bytes, int from) {
    int value = 0;
    for (int i = from; i < from + 3; i++) value = value << 8 | (i < bytes.length ? bytes[i] & 0xff : 0);
    return value;
  }

  /** Returns the partition with the element of a rank. */
  Partition partitionAt(long rank) {
    countChanges();
    Place place = tree.at(rank);
    return new Partition(place.start(), place.before());
  }

  /** Returns the number of elements whose iteration costs about as much as a search. */
  int searchCost() {
    return target / 2;
  }

  /** Counts an element that was added (1) or removed (-1). */
  void addChange(byte[] element, int by) {
    uncounted.add(new CountTree.Change(element.clone(), by)); // a module may reuse its array
    if (uncounted.size() == MAX_UNCOUNTED) countChanges();
  }

  private void countChanges() {
    if (uncounted.isEmpty()) return;
    uncounted.sort((a, b) -> Arrays.compareUnsigned(a.element(), b.element()));
    tree.addAll(uncounted, (element, count) -> {
      if (count < 0) throw collection.missing(TREE_NODE);
      if (count > 2L * target || count < target / 4) unbalanced.add(element);
    });
    uncounted.clear();
  }

  /** Writes the changes. */
  void update() {
    countChanges();
    // A split would not see the fields that have expired and are still counted.
    if (!collection.countsExpiredFields()) for (byte[] element : unbalanced) balance(element);
    unbalanced.clear();
    tree.save();
    if (!tree.hasChangedRoot()) return;
    byte[] root = tree.encodeRoot();
    if (!Arrays.equals(root, storedRoot)) collection.putRecord(TREE_NODE, ROOT, root, 0);
    storedRoot = root;
  }

  private void balance(byte[] element) {
    Place place = tree.of(element);
    byte[] later = place.span().start().length > 0 ? place.span().start() : place.end();
    if (place.span().count() < target / 4 && later != null) {
      Place merged = tree.of(later);
      long count = merged.span().count();
      tree.replace(merged, List.of());
      place = tree.of(later);
      tree.add(place, count);
    }
    if (place.span().count() > 2L * target) split(place);
  }

  /** Reads the partition only up to the start of its last part. */
  private void split(Place place) {
    var parts = new ArrayList<Span>();
    byte[] start = place.span().start();
    long left = place.span().count();
    byte kind = collection.boundedKind();
    try (ElementIterator elements = collection.iterator(kind, new KeyRange(start, place.end()), Direction.FORWARD)) {
      byte[] last = NOTHING;
      for (int count = 1; left >= 2L * target && elements.next(); count++) {
        if (count == target) last = collection.stored(kind, elements.element());
        if (count <= target) continue;
        parts.add(new Span(start, target, 0));
        byte[] first = collection.stored(kind, elements.element());
        start = Arrays.copyOf(first, Arrays.mismatch(last, first) + 1);
        left -= target;
        count = 1;
      }
    }
    parts.add(new Span(start, left, 0));
    tree.replace(place, parts);
  }
}

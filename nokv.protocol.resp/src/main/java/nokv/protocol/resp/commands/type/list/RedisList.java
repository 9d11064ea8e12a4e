package nokv.protocol.resp.commands.type.list;

import static nokv.protocol.resp.commands.storage.record.ElementKind.LIST_ITEM;
import static nokv.protocol.resp.commands.storage.record.ElementKind.LIST_LEAF;
import static nokv.protocol.resp.commands.storage.record.ElementKind.TREE_NODE;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.PackedItems;
import nokv.protocol.resp.commands.storage.record.Varints;
import org.jspecify.annotations.Nullable;

/**
 * A list. Its metadata record holds the items at both ends, so that most pushes and pops write nothing else; the others
 * are in its {@link ListMiddle}. A small list has no middle. A stored list of format version 1 is only a middle of
 * one run. See {@code docs/reference/formats/redis.md}.
 */
public final class RedisList extends RedisCollection {
  /** Two ends and the root of the index stay below 2 KiB, from which a record would go to the value log. */
  private static final int END_BYTES = 840;
  private static final int SMALL_BYTES = 2 * END_BYTES;
  /** Beside a middle, a longer item gets a record of its own at once. */
  private static final int MAX_SHORT_ITEM_BYTES = ListMiddle.LEAF_BYTES / ListMiddle.MIN_LEAF_ITEMS;
  /** The first change of a list of format version 1 packs up to so many items, see {@link #keepRecords}. */
  private static final int MAX_CONVERTED_ITEMS = 1024;
  /** If {@link #keep} removes so many items for each that stays, it may rewrite these instead. */
  private static final int ABANDONED_PER_KEPT = 4;
  private static final int MAX_REWRITTEN_BYTES = 4 << 20;

  /** Numbers the items, so that {@link ListEncoder} can tell which have stayed: this is the number of the first. */
  long head;
  /** All items of a list without a middle. */
  PackedItems front = PackedItems.EMPTY;
  PackedItems back = PackedItems.EMPTY;
  @Nullable
  ListMiddle middle;
  private boolean converts;

  private RedisList(Keyspace keys, byte[] key) {
    super(keys, key, Type.LIST);
  }

  /** Decodes the metadata record of a list. */
  public RedisList(Keyspace keys, byte[] key, Entry entry) {
    super(keys, key, Type.LIST, entry);
    byte format = entry.value()[Metadata.VERSION_OFFSET];
    boolean small = format == Metadata.PACKED_VERSION;
    ByteBuffer record = ByteBuffer.wrap(entry.value())
        .position(small ? Metadata.PACKED_OFFSET : Metadata.COLLECTION_BYTES);
    if (format == Metadata.FORMAT_VERSION) {
      head = record.getLong();
      middle = new ListMiddle(this, head, size);
      converts = true;
      return;
    }
    head = Varints.signed(Varints.get(record));
    front = PackedItems.read(record);
    if (small) {
      size = front.size();
    } else {
      back = PackedItems.read(record);
      middle = new ListMiddle(this, record, size - front.size() - back.size());
    }
  }

  /**
   * Returns the list at the key, or null.
   *
   * @throws RedisError if the key has another type
   */
  public static @Nullable RedisList find(Keyspace keys, byte[] key) {
    Entry entry = entry(keys, key, Type.LIST);
    return entry == null ? null : new RedisList(keys, key, entry);
  }

  /** Returns the list at the key, or a new, empty one, which is stored by {@link #save}. */
  public static RedisList findOrCreate(Keyspace keys, byte[] key) {
    RedisList list = find(keys, key) instanceof RedisList found ? found : new RedisList(keys, key);
    // LMOVE must not fail between its pop and its push.
    list.checkLength(LIST_ITEM, ListMiddle.element(0));
    return list;
  }

  /** Returns a new, empty list that replaces the current value of the key. */
  public static RedisList create(Keyspace keys, byte[] key) {
    keys.remove(key);
    return new RedisList(keys, key);
  }

  // ---- reads

  /** Returns the index of the first item of {@link #back}. */
  long backIndex() {
    return size - back.size();
  }

  byte[] get(long index) {
    if (index < front.size()) return front.get((int) index);
    return index < backIndex() ? middle().get(index - front.size()) : back.get((int) (index - backIndex()));
  }

  /** Returns an iterator over all items. */
  public ListCursor items(Direction direction) {
    return new ListCursor(this, 0, size, direction);
  }

  /** Returns so many items from an index on. */
  List<byte[]> items(long from, long count) {
    expectElements(count);
    var found = new ArrayList<byte[]>();
    try (var items = new ListCursor(this, from, count, Direction.FORWARD)) {
      while (items.next()) found.add(items.value());
    }
    return found;
  }

  @Override
  public void expectElements(long items) {
    super.expectElements(recordCount(LIST_ITEM) == size ? items : items / PACKED_PER_ELEMENT);
  }

  // ---- changes

  private ListMiddle middle() {
    if (middle == null) {
      version = keys.view.elementVersion();
      middle = new ListMiddle(this, 0, 0);
    }
    return middle;
  }

  void push(boolean left, byte[] item) {
    boolean stays = middle == null && front.byteSize() + PackedItems.byteSize(item) <= SMALL_BYTES;
    if (stays || item.length <= MAX_SHORT_ITEM_BYTES) {
      if (left) front = front.with(0, 0, item);
      else if (middle == null) front = front.with(front.size(), front.size(), item);
      else back = back.with(back.size(), back.size(), item);
    } else {
      if (left || middle == null) front = middle().takeFrom(front, true, 0);
      else back = middle().takeFrom(back, false, 0);
      middle().push(left, item);
    }
    if (left) head--;
    size++;
    limitEnds();
  }

  private void limitEnds() {
    if (middle == null) {
      if (front.byteSize() <= SMALL_BYTES) return;
      int half = front.fitting(true, END_BYTES);
      back = front.slice(half, front.size());
      front = front.slice(0, half);
    }
    front = middle().takeFrom(front, true, END_BYTES);
    back = middle().takeFrom(back, false, END_BYTES);
  }

  byte[] pop(boolean left) {
    if (middle != null && (left ? front : back).size() == 0 && middle.endsWithLeaf(left)) {
      if (left) front = middle.popLeaf(true);
      else back = middle.popLeaf(false);
    }
    long index = left ? 0 : size - 1;
    byte[] item = get(index);
    remove(index, 1, false);
    if (left) head++;
    return item;
  }

  void set(long index, byte[] item) {
    long inBack = index - backIndex();
    if (index < front.size()) front = front.with((int) index, (int) index + 1, item);
    else if (inBack >= 0) back = back.with((int) inBack, (int) inBack + 1, item);
    else middle().set(index - front.size(), item);
    limitEnds();
  }

  /** Inserts an item, which then has this index. */
  void insert(long index, byte[] item) {
    boolean left = index <= (size + 1) / 2;
    long inBack = index - backIndex();
    if (index <= front.size()) front = front.with((int) index, (int) index, item);
    else if (inBack >= 0) back = back.with((int) inBack, (int) inBack, item);
    else middle().insert(index - front.size(), item);
    if (left) head--;
    size++;
    limitEnds();
  }

  /** Removes items by their ascending indexes, of which there must be one. */
  void removeAll(long[] indexes) {
    long end = indexes[indexes.length - 1] + 1;
    boolean left = end <= size - indexes[0];
    expectRemoval();
    for (int to = indexes.length, from; to > 0; to = from) {
      for (from = to - 1; from > 0 && indexes[from - 1] == indexes[from] - 1;) from--;
      remove(indexes[from], to - from, false);
    }
    if (left) head += indexes.length;
  }

  /** Leaves the items of format version 1 in their records. A removal or move must fit on a full disk. */
  void keepRecords() {
    converts = false;
  }

  private void remove(long from, long count, boolean abandons) {
    keepRecords();
    long to = from + count;
    long first = Math.max(from, front.size());
    long inMiddle = Math.min(to, backIndex()) - first;
    if (inMiddle > 0) middle().remove(first - front.size(), inMiddle, abandons);
    back = without(back, from - backIndex(), to - backIndex());
    front = without(front, from, to);
    size -= count;
  }

  private static PackedItems without(PackedItems items, long from, long to) {
    return items.without(Math.clamp(from, 0, items.size()), Math.clamp(to, 0, items.size()));
  }

  /** Removes all items but some in a row, by their indexes. */
  void keep(long from, long count) {
    long removed = size - count;
    expectElements(removed);
    boolean abandons = mayAbandon(Math.min(removed, recordCount(LIST_ITEM)));
    // A rewrite needs one range delete instead of the collector's steps.
    boolean rewrites = removed >= Math.max(MIN_ABANDONED, ABANDONED_PER_KEPT * count)
        && (count <= MIN_ABANDONED || !abandons);
    head += from;
    if (rewrites && rewrite(from, count, Math.min(MAX_REWRITTEN_BYTES, deletionBytes(removed)))) return;
    remove(from + count, removed - from, abandons);
    remove(0, from, abandons);
  }

  /** Estimates the keys of the records of so many items: a rewrite must not write more than their deletion. */
  private long deletionBytes(long items) {
    return (long) ((double) items / size * recordCount()) * elementKey(LIST_ITEM, ListMiddle.element(0)).length;
  }

  /** Writes some items under a new element version, which deletes all others at once. Returns false if it cannot. */
  private boolean rewrite(long from, long count, long maxBytes) {
    if (middle == null || version == keys.view.elementVersion()) return false;
    var kept = new ArrayList<byte[]>();
    long bytes = 0;
    try (var items = new ListCursor(this, from, count, Direction.FORWARD)) {
      while (items.next()) {
        kept.add(items.value());
        bytes += kept.getLast().length;
        if (bytes > maxBytes) return false;
      }
    }
    clear();
    for (byte[] item : kept) push(false, item);
    return true;
  }

  // ---- the records

  @Override
  public void clear() {
    super.clear();
    front = PackedItems.EMPTY;
    back = PackedItems.EMPTY;
    middle = null;
  }

  @Override
  public void save() {
    if (converts && size <= MAX_CONVERTED_ITEMS) rewrite(0, size, size * MAX_SHORT_ITEM_BYTES);
    converts = false;
    if (middle != null && middle.size == 0) {
      middle = null;
      front = front.concat(back);
      back = PackedItems.EMPTY;
    }
    if (middle != null) middle.tree.save();
    super.save();
  }

  @Override
  protected byte[] record() {
    ByteBuffer index = middle == null ? null : middle.encode();
    int bytes = Varints.size(Varints.zigzag(head)) + front.encodedSize();
    ByteBuffer record = index == null
        ? ByteBuffer.allocate(Metadata.PACKED_OFFSET + bytes).put(Metadata.PACKED_VERSION).put(Type.LIST.code)
        : beginRecord(Metadata.INDEXED_LIST_VERSION, size, bytes + back.encodedSize() + index.remaining());
    Varints.put(record, Varints.zigzag(head));
    front.writeTo(record);
    if (index == null) return record.array();
    back.writeTo(record);
    return record.put(index).array();
  }

  @Override
  public boolean isInline() {
    return middle == null;
  }

  @Override
  protected byte[] recordKinds() {
    if (middle == null) return new byte[0];
    if (middle.tree.hasNodes()) return new byte[] {LIST_ITEM, LIST_LEAF, TREE_NODE};
    return middle.leaves > 0 ? new byte[] {LIST_ITEM, LIST_LEAF} : new byte[] {LIST_ITEM};
  }

  @Override
  protected long recordCount(byte kind) {
    return middle == null || kind == TREE_NODE ? 0 : kind == LIST_ITEM ? middle.runItems : middle.leaves;
  }

  @Override
  protected KeyRange untrimmed(byte kind) {
    return middle != null && kind == LIST_ITEM ? ListMiddle.positions(middle.low, middle.high) : KeyRange.ALL;
  }

  @Override
  protected RedisCollection copyFields(byte[] target) {
    var copy = new RedisList(keys, target, new Entry(target, record(), 0, 0));
    copy.version = keys.view.elementVersion();
    return copy;
  }
}

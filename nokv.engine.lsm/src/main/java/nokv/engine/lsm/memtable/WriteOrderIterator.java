package nokv.engine.lsm.memtable;

import java.lang.foreign.MemorySegment;
import nokv.engine.lsm.table.InternalKey;
import nokv.engine.lsm.table.IteratorEntry;

/**
 * Iterates over the entries of an {@link AdaptiveRadixTree} in the order in which they were written, which is that of
 * their versions. The arena of the entries is such a list already: each entry ends where the next one begins. Sees the
 * entries that were inserted before its creation.
 */
public final class WriteOrderIterator {
  private final AdaptiveRadixTree tree;
  private final long after;
  private final int last;
  private final IteratorEntry view = new IteratorEntry();
  private int next;
  private boolean ended;

  /**
   * @param after the iterator begins with the first entry above this version
   * @param last the last entry inserted; {@link MemtableArena#NULL} = there is none
   */
  WriteOrderIterator(AdaptiveRadixTree tree, long after, int last) {
    this.tree = tree;
    this.after = after;
    this.last = last;
    ended = last == MemtableArena.NULL;
    if (!ended) next = firstOfChunk();
  }

  /** Returns the first entry of the last chunk that begins at or below the version. */
  private int firstOfChunk() {
    int low = 0;
    int high = MemtableArena.chunk(last & ~AdaptiveRadixTree.ENTRY_FLAG);
    while (low < high) {
      int middle = (low + high + 1) / 2;
      if (version(tree.firstOf(middle)) <= after) low = middle;
      else high = middle - 1;
    }
    return tree.firstOf(low);
  }

  private long version(int entry) {
    return InternalKey.version(tree.segment(entry), tree.keyOffset(entry), tree.keyLength(entry));
  }

  /** Moves to the next entry. Returns false if there is none. */
  public boolean next() {
    while (!ended) {
      int entry = next;
      if (entry == last) ended = true;
      else next = tree.following(entry);
      if (version(entry) <= after) continue;
      MemorySegment segment = tree.segment(entry);
      view.set(segment, tree.keyOffset(entry), tree.keyLength(entry), tree.valueLength(entry));
      return true;
    }
    return false;
  }

  /** The current entry, until the next move. */
  public IteratorEntry entry() {
    return view;
  }
}

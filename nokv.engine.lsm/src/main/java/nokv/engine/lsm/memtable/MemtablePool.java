package nokv.engine.lsm.memtable;

import java.lang.ref.Cleaner;
import java.util.HashSet;
import java.util.Set;
import nokv.engine.lsm.memtable.Memtable.Structure;
import org.jspecify.annotations.Nullable;

/**
 * Creates the memtables of a store and recycles their memory. Touching a new page takes 5 to 10 µs on a virtual machine
 * with nested paging, and the next mebibyte 2 ms, which would delay every writer. At most the memory of one memtable is
 * kept, so the total never exceeds the earlier peak. Thread-safe.
 */
public final class MemtablePool implements AutoCloseable {
  /** The arenas of a memtable. Nodes and entries have separate ones. */
  enum ArenaKind { NODES, ENTRIES }

  private final Structure structure;
  private final @Nullable MemtableArena[] pooled = new MemtableArena[ArenaKind.values().length];
  /** All arenas that are not freed yet, pooled or in use. */
  private final Set<MemtableArena> arenas = new HashSet<>();
  private long seed;
  private boolean closed;

  /** @param seed seed for the node heights of skiplists */
  public MemtablePool(Structure structure, long seed) {
    this.structure = structure;
    this.seed = seed;
  }

  /** Returns an empty memtable, which the caller closes. */
  public synchronized Memtable newMemtable() {
    seed++;
    return new Memtable(switch (structure) {
      case ART -> new AdaptiveRadixTree(this);
      case SKIPLIST -> new PrefixAwareSkipList(this, seed);
    });
  }

  /** Returns an empty arena, from the pool if it has one. */
  synchronized MemtableArena acquireArena(ArenaKind part) {
    MemtableArena chunks = pooled[part.ordinal()];
    if (chunks == null) {
      chunks = new MemtableArena();
      arenas.add(chunks);
      return chunks;
    }
    pooled[part.ordinal()] = null;
    chunks.reset();
    return chunks;
  }

  /** Returns an arena to the pool. No reader may use it any more. */
  void releaseArena(ArenaKind part, MemtableArena chunks) {
    synchronized (this) {
      if (!closed && pooled[part.ordinal()] == null && chunks.isReusable()) {
        pooled[part.ordinal()] = chunks;
        return;
      }
      arenas.remove(chunks);
    }
    chunks.close();
  }

  /** Memory of all memtables and of the pool, in bytes. */
  public synchronized long bytes() {
    long bytes = 0;
    for (MemtableArena arena : arenas) bytes += arena.reservedBytes();
    return bytes;
  }

  /**
   * Frees the pooled memory. A memtable that is still read is freed by its last reader, because HotSpot may let a
   * running reader touch an arena once more after its close (JDK-8364167). If that is a forgotten cursor, the garbage
   * collector stands in for it.
   */
  @Override
  public synchronized void close() {
    closed = true;
    trim();
    if (arenas.isEmpty()) return;
    Cleaner cleaner = Cleaner.create();
    for (MemtableArena left : arenas) left.closeWhenUnreachable(cleaner);
    arenas.clear();
  }

  /** Frees the pooled memory until a memtable is released again. */
  public synchronized void trim() {
    for (int i = 0; i < pooled.length; i++) {
      MemtableArena chunks = pooled[i];
      if (chunks == null) continue;
      pooled[i] = null;
      arenas.remove(chunks);
      chunks.close();
    }
  }
}

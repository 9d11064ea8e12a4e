package nokv.engine.lsm.memtable;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * An inner node of the {@link AdaptiveRadixTree}, in one of four sizes.
 * <pre>
 *  0                 4       8     12
 *  +-----------------+-------+-----+-----------------------------------+--------+
 *  | kind and prefix | count | end | children, in the form of the kind | prefix |
 *  +-----------------+-------+-----+-----------------------------------+--------+
 *
 *  kind       children                                                    prefix
 *  4 bytes    at 12: bytes;                 at 16:  4 references          at 32
 *  16 bytes   at 16: bytes;                 at 32:  16 references         at 96
 *  48 bytes   at 16: slots of 256 bytes;    at 272: 48 references         at 464
 *  256 bytes                                at 16:  256 references        at 1040
 * </pre>
 * The first word holds the kind in its low 2 bits and the length of the prefix above them. The prefix is the part of
 * the path that all keys below share at this point. {@code end} is the child for keys that end here. In the two small
 * kinds the i-th byte belongs to the i-th child, in insertion order. In the third, the slot of a byte is the index of
 * its child plus one; 0 = no child. Everything but the first word and the prefix may change while others read: a child
 * is written before the count, the slot, or the reference itself makes it visible. Native byte order.
 *
 * <p>A child is selected by a symbol: a byte from 0 to 255, or {@link #END}, which sorts before all bytes.
 */
final class RadixNode {
  static final int NODE4 = 0;
  static final int NODE16 = 1;
  static final int NODE48 = 2;
  static final int NODE256 = 3;

  static final int END = -1;
  /** A symbol before {@link #END}; {@link #previous} returns it if there is no earlier child. */
  static final int BEFORE_ALL = -2;
  /** A symbol after all bytes; {@link #next} returns it if there is no later child. */
  static final int AFTER_ALL = 256;
  /** The result of {@link #cell} if there is no such child. */
  static final long NO_CELL = -1;

  private static final int KIND_BITS = 2;
  private static final int KIND_MASK = (1 << KIND_BITS) - 1;
  private static final int COUNT_OFFSET = 4;
  private static final int END_OFFSET = 8;
  private static final int[] BYTES_OFFSET = {12, 16, 16, 16};
  private static final int[] CHILDREN_OFFSET = {16, 32, 272, 16};
  private static final int[] FIXED_BYTES = {32, 96, 464, 1040};
  private static final int[] CAPACITY = {4, 16, 48, 256};

  private static final ValueLayout.OfByte BYTE = ValueLayout.JAVA_BYTE;
  private static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT;
  /** Little-endian, so that the i-th byte in memory is the i-th lowest byte of the number. */
  private static final ValueLayout.OfLong EIGHT_BYTES = ValueLayout.JAVA_LONG.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfInt FOUR_BYTES = INT.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle CELL = INT.varHandle();
  private static final VarHandle PLACE = BYTE.varHandle();
  /** More than any distance between symbols; as a mask, it turns negative distances into great ones. */
  private static final int FAR = 0xffff;
  private static final long LOW_BITS = 0x0101010101010101L;
  private static final long HIGH_BITS = 0x8080808080808080L;

  private RadixNode() {}

  /** Size of a node in bytes. */
  static long bytes(int kind, int prefixLength) {
    return (long) FIXED_BYTES[kind] + prefixLength;
  }

  /** Initializes a node in zeroed memory. */
  static void create(MemorySegment node, long at, int kind, int prefixLength) {
    node.set(INT, at, prefixLength << KIND_BITS | kind);
  }

  static int kind(MemorySegment node, long at) {
    return node.get(INT, at) & KIND_MASK;
  }

  static int prefixLength(MemorySegment node, long at) {
    return node.get(INT, at) >>> KIND_BITS;
  }

  static long prefixAt(MemorySegment node, long at) {
    return at + FIXED_BYTES[kind(node, at)];
  }

  /** Returns how many bytes of the node's prefix match the key from {@code from} on, at most up to {@code limit}. */
  static int matchingPrefixLength(MemorySegment node, long at, byte[] key, int from, int limit) {
    int word = node.get(INT, at);
    int length = word >>> KIND_BITS;
    if (length == 0) return 0;
    long prefix = at + FIXED_BYTES[word & KIND_MASK];
    int end = Math.min(length, limit - from);
    int i = 0;
    while (i < end && node.get(BYTE, prefix + i) == key[from + i]) i++;
    return i;
  }

  static boolean isFull(MemorySegment node, long at) {
    return node.get(INT, at + COUNT_OFFSET) == CAPACITY[kind(node, at)];
  }

  static long endCell(long at) {
    return at + END_OFFSET;
  }

  /** Returns the child in a cell, or {@link MemtableArena#NULL}. */
  static int get(MemorySegment node, long cell) {
    return (int) CELL.getAcquire(node, cell);
  }

  /** Stores a child in a cell, which makes it visible to readers. */
  static void set(MemorySegment node, long cell, int child) {
    CELL.setRelease(node, cell, child);
  }

  /** Returns the child for a symbol, or {@link MemtableArena#NULL}. */
  static int child(MemorySegment node, long at, int symbol) {
    long cell = symbol == END ? endCell(at) : cell(node, at, symbol);
    return cell == NO_CELL ? MemtableArena.NULL : get(node, cell);
  }

  /** Returns the cell of the child for a byte, or {@link #NO_CELL}. */
  static long cell(MemorySegment node, long at, int symbol) {
    switch (kind(node, at)) {
      case NODE4 -> {
        int count = (int) CELL.getAcquire(node, at + COUNT_OFFSET);
        long matches = matches(node.get(FOUR_BYTES, at + 12) & 0xffffffffL, symbol);
        int place = Long.numberOfTrailingZeros(matches) >>> 3;
        return place < count ? at + 16 + 4L * place : NO_CELL;
      }
      case NODE16 -> {
        int count = (int) CELL.getAcquire(node, at + COUNT_OFFSET);
        long matches = matches(node.get(EIGHT_BYTES, at + 16), symbol);
        int place = matches != 0
            ? Long.numberOfTrailingZeros(matches) >>> 3
            : 8
                + (Long.numberOfTrailingZeros(matches(node.get(EIGHT_BYTES, at + 24), symbol)) >>> 3);
        return place < count ? at + 32 + 4L * place : NO_CELL;
      }
      case NODE48 -> {
        int place = (byte) PLACE.getAcquire(node, at + 16 + symbol);
        return place != 0 ? at + 272 + 4L * (place - 1) : NO_CELL;
      }
      default -> {
        long cell = at + 16 + 4L * symbol;
        return get(node, cell) != MemtableArena.NULL ? cell : NO_CELL;
      }
    }
  }

  /**
   * Sets the high bit of each byte that equals the symbol. Only the lowest match is exact, which suffices: unused bytes
   * are zero and come after the used ones.
   */
  private static long matches(long bytes, int symbol) {
    long differences = bytes ^ symbol * LOW_BITS;
    return differences - LOW_BITS & ~differences & HIGH_BITS;
  }

  /** Adds a child for a symbol that has none. The node must not be full. */
  static void add(MemorySegment node, long at, int symbol, int child) {
    if (symbol == END) {
      set(node, endCell(at), child);
      return;
    }
    int kind = kind(node, at);
    int count = node.get(INT, at + COUNT_OFFSET);
    long cell = at + CHILDREN_OFFSET[kind] + 4L * (kind == NODE256 ? symbol : count);
    set(node, cell, child);
    // The reference is complete; now its slot, or the count below, makes it visible.
    if (kind == NODE48) PLACE.setRelease(node, at + 16 + symbol, (byte) (count + 1));
    else if (kind != NODE256) node.set(BYTE, at + BYTES_OFFSET[kind] + count, (byte) symbol);
    CELL.setRelease(node, at + COUNT_OFFSET, count + 1);
  }

  /** Returns the next symbol after the given one that has a child, or {@link #AFTER_ALL}. */
  static int next(MemorySegment node, long at, int symbol) {
    if (symbol < END && get(node, endCell(at)) != MemtableArena.NULL) return END;
    int kind = kind(node, at);
    for (int b = Math.max(symbol, END) + 1; b < AFTER_ALL; b = skipEmpty(node, at, kind, b + 1)) {
      if (cell(node, at, b) != NO_CELL) return b;
      // In a small node, only the immediate successor is worth a try.
      if (kind <= NODE16) return Math.min(b + 1 + distance(node, at, kind, b, 1), AFTER_ALL);
    }
    return AFTER_ALL;
  }

  /**
   * Returns the first byte from the given one on that may have a child in a large node. The versions of a key fill a
   * node from its end, so a seek that lands on a busy key would probe hundreds of empty cells.
   */
  private static int skipEmpty(MemorySegment node, long at, int kind, int from) {
    int shift = kind == NODE48 ? 0 : 2;
    int offset = from << shift;
    if (offset % Long.BYTES != 0) return from;
    long cells = at + BYTES_OFFSET[kind];
    while (offset < AFTER_ALL << shift && node.get(EIGHT_BYTES, cells + offset) == 0) offset += Long.BYTES;
    return offset >> shift;
  }

  /** Returns the last symbol before the given one that has a child, or {@link #BEFORE_ALL}. */
  static int previous(MemorySegment node, long at, int symbol) {
    int kind = kind(node, at);
    int greatest = END;
    if (kind <= NODE16) {
      greatest = Math.max(symbol - 1 - distance(node, at, kind, symbol, -1), END);
    } else {
      for (int b = symbol - 1; b >= 0 && greatest == END; b--) if (cell(node, at, b) != NO_CELL) greatest = b;
    }
    if (greatest != END) return greatest;
    return symbol > END && get(node, endCell(at)) != MemtableArena.NULL ? END : BEFORE_ALL;
  }

  /**
   * Returns how many symbols without a child are between a symbol and the next child of a small node, upward (1) or
   * downward (-1); a number above {@link #AFTER_ALL} if there is no child. Has no branches, which would be
   * unpredictable.
   */
  private static int distance(MemorySegment node, long at, int kind, int symbol, int direction) {
    int count = (int) CELL.getAcquire(node, at + COUNT_OFFSET);
    long bytes = at + BYTES_OFFSET[kind];
    int least = FAR;
    for (int i = 0; i < count; i++)
      least = Math.min(least, direction * ((node.get(BYTE, bytes + i) & 0xff) - symbol) - 1 & FAR);
    return least;
  }

  /** Copies the children of a node to a new one, whose first word is set and which has enough room. */
  static void copyChildren(MemorySegment from, long fromAt, MemorySegment to, long toAt) {
    for (int symbol = next(from, fromAt, BEFORE_ALL); symbol != AFTER_ALL; symbol = next(from, fromAt, symbol))
      add(to, toAt, symbol, child(from, fromAt, symbol));
  }
}

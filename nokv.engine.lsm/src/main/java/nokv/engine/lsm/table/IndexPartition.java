package nokv.engine.lsm.table;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * One partition of a table's index. It covers {@value #BLOCKS_PER_PARTITION} adjacent data blocks and holds those of
 * them that are cached. In the file it shares a block with the filter of their keys:
 * <pre>
 *  +---------------------+--------------+---------------+
 *  | index (see Block)   | filter lines | lines n (u32) |
 *  +---------------------+--------------+---------------+
 * </pre>
 * Both are read together, but cached apart: the filter is several times as large, and saves reads only where keys are
 * missing. An open table permanently needs memory only for an index of its partitions. Thread-safe.
 */
final class IndexPartition extends BlockCache.CacheEntry {
  /** Number of blocks per partition, except for the last one. With small values, it is as large as three blocks. */
  static final int BLOCKS_PER_PARTITION = 128;

  /** Memory of the objects of a cached partition. */
  private static final int OVERHEAD_BYTES = 250;

  /** A partition and its filter, as read from the file. */
  record WithFilter(IndexPartition partition, BloomFilter filter) {}

  final TableIndex index;
  final BlockCache.Slots<Block> blocks;
  /** True if a lookup has searched a block in vain since the filter was last read. The race is harmless. */
  boolean needsFilter;

  IndexPartition(TableIndex index) {
    this.index = index;
    this.blocks = new BlockCache.Slots<>(index.blocks());
  }

  /**
   * Returns the partition with this content, or null if the content cannot be one.
   *
   * @throws IndexOutOfBoundsException or IllegalArgumentException if its index is malformed
   */
  static @Nullable WithFilter of(byte[] content) {
    int countAt = content.length - Integer.BYTES;
    if (countAt < 0) return null;
    int lines = Block.getInt(content, countAt);
    long filterAt = countAt - (long) lines * BloomFilter.LINE_BYTES;
    Block index = lines < 0 || filterAt < 0 ? null : Block.of(content, (int) filterAt);
    return index == null || index.entries == 0
        ? null
        : new WithFilter(new IndexPartition(new TableIndex(index)),
            new BloomFilter(Arrays.copyOfRange(content, (int) filterAt, countAt)));
  }

  static byte[] encode(byte[] index, byte[] lines) {
    byte[] content = Arrays.copyOf(index, index.length + lines.length + Integer.BYTES);
    System.arraycopy(lines, 0, content, index.length, lines.length);
    Block.putInt(content, index.length + lines.length, lines.length / BloomFilter.LINE_BYTES);
    return content;
  }

  @Override
  int weight() {
    return Math.toIntExact(index.bytes()) + index.blocks() * Integer.BYTES + OVERHEAD_BYTES;
  }
}

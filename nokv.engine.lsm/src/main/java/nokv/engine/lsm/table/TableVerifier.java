package nokv.engine.lsm.table;

import java.util.Arrays;
import nokv.engine.lsm.table.TableFormat.Footer;
import nokv.engine.lsm.table.TableFormat.Handle;

/** Verifies a table: reads its file block by block and checks that all parts are consistent. */
final class TableVerifier {
  /** Takes about 50 microseconds. */
  private static final int BLOCKS_BETWEEN_YIELDS = 8;

  private final TableReader table;
  private final TableIndex index;
  private final Footer footer;
  private final TableIterator.BlockSource source;
  private final TablePropertiesCollector statistics = new TablePropertiesCollector();
  private final ValueHeader header = new ValueHeader();
  private byte[] key = new byte[64];
  private byte[] last = new byte[64];
  private int lastLength;

  TableVerifier(TableReader table, Footer footer, TableIterator.BlockSource source) {
    this.source = source;
    this.table = table;
    this.index = table.index();
    this.footer = footer;
  }

  void run() {
    long at = TableFormat.HEADER_BYTES;
    long partAt = footer.dataEnd();
    for (int i = 0; i < index.blocks(); i++) {
      Handle handle = index.handle(i);
      if (handle.offset() != partAt)
        throw fault(partAt, "the index says that partition " + i + " is at " + handle.offset());
      partAt = handle.end();
      at = verifyPartition(i, table.readUncached(i), at);
    }
    if (at != footer.dataEnd()) throw fault(at, "data blocks end here, but the footer says " + footer.dataEnd());
    Handle ranges = footer.handles()[TableFormat.RANGES];
    if (partAt != ranges.offset())
      throw fault(partAt, "partitions end here, but the range tombstones start at " + ranges.offset());
    TableProperties expected = table.properties();
    for (RangeTombstone range : table.rangeTombstones()) statistics.updateBounds(range.version(), range.sequence());
    byte[] largest = lastLength == 0 ? null : Arrays.copyOf(last, lastLength - InternalKey.TRAILER_BYTES);
    TableProperties found = statistics.properties(table.rangeTombstones().size(), largest, expected.outOfOrder(),
        expected.halfExpired(), expected.rewriteAt(),
        expected.storedBytes().marks().isEmpty() ? expected.storedBytes() : statistics.storedBytes(),
        expected.keyRuns());
    if (!Arrays.equals(expected.encode(), found.encode()))
      throw fault(footer.handles()[TableFormat.PROPERTIES].offset(), "the properties are " + expected
          + ", but the content has " + found);
  }

  /** Verifies a partition whose blocks start at {@code at}. Returns the offset at which they end. */
  private long verifyPartition(int number, IndexPartition.WithFilter read, long at) {
    IndexPartition part = read.partition();
    for (int i = 0; i < part.index.blocks(); i++) {
      Handle handle = part.index.handle(i);
      if (handle.offset() != at)
        throw fault(at, "the index says that block " + i + " of partition " + number + " is at " + handle.offset());
      try {
        verifyDataBlock(number, part, read.filter(), i);
      } catch (IndexOutOfBoundsException | IllegalArgumentException | NegativeArraySizeException e) {
        throw fault(at, "block " + i + " of partition " + number
            + " is malformed, though its checksum is valid: it was written that way");
      }
      at = handle.end();
      if (i % BLOCKS_BETWEEN_YIELDS == 0) Thread.yield();
    }
    return at;
  }

  /**
   * Keys are in ascending order. So if the indexes lead to the first and last key of a block, they lead to all of its
   * keys.
   */
  private void verifyDataBlock(int number, IndexPartition part, BloomFilter filter, int block) {
    long offset = part.index.offset(block);
    byte[] before = Arrays.copyOf(last, lastLength);
    var cursor = new BlockIterator();
    cursor.reset(source.block(part, block));
    boolean first = true;
    int component = 0;
    for (boolean valid = cursor.first(); valid; valid = cursor.next()) {
      IteratorEntry at = cursor.entry();
      int length = at.keyLength();
      if (key.length < length) key = new byte[2 * length];
      System.arraycopy(at.key(), 0, key, 0, length);
      if (lastLength > 0 && InternalKey.compare(key, length, last, 0, lastLength) <= 0)
        throw fault(offset, shown(key, length) + " comes after " + shown(last, lastLength) + ", which is not smaller");
      if (first) verifyIndexes(number, part, block, key, length, before);
      int userLength = length - InternalKey.TRAILER_BYTES;
      boolean sameUserKey = InternalKey.sameUserKey(key, length, last, lastLength);
      // The records of a collection share their first component.
      boolean sameComponent = component > 0 && userLength >= component
          && Arrays.equals(key, 0, component, last, 0, component);
      if (!sameComponent) component = InternalKey.componentLength(key, length);
      if ((first || !sameUserKey) && !filter.mayContain(BloomFilter.hash(key, userLength))
          || !sameComponent && component > 0 && !filter.mayContain(BloomFilter.hash(key, component))) {
        throw fault(index.offset(number), "the filter lacks " + shown(key, length));
      }
      statistics.add(key, length, !sameUserKey, at.header(header), at.valueLength());
      byte[] previous = last;
      last = key;
      lastLength = length;
      key = previous;
      first = false;
    }
    if (lastLength > 0) verifyIndexes(number, part, block, last, lastLength, before);
  }

  /** @param before the last key of the previous block; a search for a version of it may begin in an earlier block */
  private void verifyIndexes(int number, IndexPartition part, int block, byte[] to, int length, byte[] before) {
    int order = Integer.compare(index.find(to, length), number);
    if (order == 0) order = Integer.compare(part.index.find(to, length), block);
    if (order > 0 || order < 0 && !InternalKey.sameUserKey(to, length, before, before.length))
      throw fault(part.index.offset(block), "the index does not lead to " + shown(to, length));
  }

  private static String shown(byte[] key, int length) {
    return InternalKey.toString(Arrays.copyOf(key, length));
  }

  private RuntimeException fault(long offset, String problem) {
    return TableFormat.corrupt(table.path(), offset, problem);
  }
}

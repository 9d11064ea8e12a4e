package nokv.engine.lsm.table;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import nokv.api.CorruptException;
import nokv.engine.lsm.table.TableFormat.Footer;
import nokv.engine.lsm.table.TableFormat.Handle;
import nokv.spi.VfsFile;
import org.jspecify.annotations.Nullable;

/*
 * How a damaged table is read
 *
 * Data blocks are adjacent, starting after the header, and the checksum of each also covers its position. So even
 * without any other metadata a block can be found at the end of the previous one: its length is the one for which the
 * checksum is valid. The index is needed only after a damaged block, to find the start of the next one. If the index is
 * damaged too, everything up to the next known block is lost.
 *
 * Range tombstones are stored in one block. If it is damaged, the versions they deleted may reappear.
 */

/** Iterates over the intact blocks of a damaged table. For one pass. Not thread-safe. */
public final class TableSalvage implements ForwardOnlyIterator {
  /** Longer blocks are found through the index only. */
  private static final int MAX_SEARCHED_BYTES = 4 << 20;
  private static final int FIRST_SEARCHED_BYTES = 16 << 10;

  private final VfsFile file;
  private final TableReader reader;
  private final long dataEnd;
  private final boolean hasHandles;
  private final @Nullable List<RangeTombstone> rangeTombstones;
  private final @Nullable TableProperties properties;
  /** Data blocks listed in the readable indexes, by offset. */
  private final TreeMap<Long, Handle> indexedBlocks = new TreeMap<>();
  private final BlockIterator cursor = new BlockIterator();
  /** Internal key of the last entry that was read. */
  private byte[] last = {};
  private long at = TableFormat.HEADER_BYTES;
  private boolean gap;

  /**
   * @param file the instance takes ownership
   * @throws nokv.api.TooNewException a later release wrote the table
   */
  public TableSalvage(VfsFile file) {
    this.file = file;
    try {
      Footer footer = TableFormat.salvageFooter(file);
      hasHandles = footer.handles().length > 0;
      reader = TableReader.ofBlocks(file, footer);
      dataEnd = hasHandles ? footer.dataEnd() : file.size();
      Block rangeBlock = hasHandles ? tryBlock(footer.handles()[TableFormat.RANGES]) : null;
      rangeTombstones = rangeBlock == null ? null : TableReader.rangeTombstones(rangeBlock);
      properties = hasHandles ? tryProperties(footer.handles()[TableFormat.PROPERTIES]) : null;
      if (hasHandles) findBlocks(footer);
    } catch (Throwable e) {
      file.close();
      throw e;
    }
  }

  private @Nullable TableProperties tryProperties(Handle handle) {
    try {
      return TableProperties.decode(reader.read(handle));
    } catch (CorruptException e) {
      return null;
    }
  }

  private void findBlocks(Footer footer) {
    Block block = tryBlock(footer.handles()[TableFormat.INDEX]);
    if (block == null) return;
    var index = new TableIndex(block);
    for (int i = 0; i < index.blocks(); i++) {
      try {
        IndexPartition.WithFilter read = IndexPartition.of(reader.read(index.handle(i)));
        if (read != null) addBlocks(read.partition().index);
      } catch (CorruptException e) {
        // The blocks of this partition are found by their checksums.
      }
    }
  }

  private void addBlocks(TableIndex index) {
    for (int i = 0; i < index.blocks(); i++) indexedBlocks.put(index.offset(i), index.handle(i));
  }

  /** The range tombstones, sorted by start; null if there may be some that cannot be read. */
  public @Nullable List<RangeTombstone> rangeTombstones() {
    return rangeTombstones;
  }

  /** The properties of the undamaged table; null if they cannot be read. */
  public @Nullable TableProperties properties() {
    return properties;
  }

  /** Returns true if entries are missing between the current entry, or the end, and the previous entry. */
  public boolean isAfterGap() {
    return gap;
  }

  @Override
  public boolean seekToFirst() {
    return next();
  }

  @Override
  public boolean next() {
    gap = false;
    if (cursor.valid()) {
      keepLast();
      if (cursor.next()) return true;
    }
    while (at < dataEnd) {
      Handle handle = indexedBlocks.get(at);
      if (handle == null) handle = search();
      Block block = handle == null ? null : tryBlock(handle);
      cursor.reset(block);
      if (handle != null && block != null && isInOrder()) {
        at = handle.end();
        if (cursor.first()) return true;
        continue;
      }
      gap = true;
      Long next = indexedBlocks.higherKey(at);
      at = next == null ? dataEnd : next;
    }
    // Without a footer, the file may have been cut after a block, or to nothing.
    gap |= !hasHandles;
    cursor.reset(null);
    return false;
  }

  private void keepLast() {
    last = Arrays.copyOf(cursor.entry().key(), cursor.entry().keyLength());
  }

  /**
   * Returns true if the whole block can be decoded and continues the key order. An index has the form of a data block
   * as well, but its keys start again from the lowest.
   */
  private boolean isInOrder() {
    byte[] before = last;
    try {
      var header = new ValueHeader();
      for (boolean valid = cursor.first(); valid; valid = cursor.next()) {
        IteratorEntry entry = cursor.entry();
        if (last.length > 0 && entry.compareTo(last, last.length) <= 0) return false;
        entry.header(header);
        keepLast();
      }
      return true;
    } catch (IndexOutOfBoundsException | IllegalArgumentException | NegativeArraySizeException | CorruptException e) {
      return false;
    } finally {
      last = before;
    }
  }

  private @Nullable Block tryBlock(Handle handle) {
    if (handle.offset() < TableFormat.HEADER_BYTES || handle.length() < 0 || handle.end() > file.size()) return null;
    try {
      return reader.block(handle);
    } catch (CorruptException e) {
      return null;
    }
  }

  /** Finds the block that starts at {@link #at} by its checksum. Returns null if there is none. */
  private @Nullable Handle search() {
    int maxBytes = (int) Math.min(MAX_SEARCHED_BYTES, dataEnd - at);
    for (int piece = Math.min(maxBytes, FIRST_SEARCHED_BYTES);; piece = (int) Math.min(maxBytes, piece * 16L)) {
      byte[] bytes = new byte[piece];
      int length = BlockLengthFinder.blockLength(bytes, file.read(at, MemorySegment.ofArray(bytes)), at);
      if (length >= 0) return new Handle(at, length);
      if (piece == maxBytes) return null;
    }
  }

  @Override
  public boolean valid() {
    return cursor.valid();
  }

  @Override
  public IteratorEntry entry() {
    return cursor.entry();
  }

  @Override
  public void close() {
    file.close();
  }
}

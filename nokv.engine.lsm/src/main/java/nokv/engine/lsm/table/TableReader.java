package nokv.engine.lsm.table;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.api.TooNewException;
import nokv.engine.lsm.table.TableFormat.Footer;
import nokv.engine.lsm.table.TableFormat.Handle;
import nokv.spi.VfsFile;
import nokv.spi.internal.MemoryOnly;
import org.jspecify.annotations.Nullable;

/**
 * An open table. Only an index of its partitions stays in memory ({@link #pinnedBytes}); partitions and data blocks are
 * read through the cache. Thread-safe. The caller closes it when no reader uses it any more.
 *
 * <p>Every method that reads blocks throws {@link nokv.api.CorruptException}, with file and offset, if a checksum is
 * wrong, and {@link nokv.spi.VfsException} if the file cannot be read. Reads through the cache throw
 * {@link nokv.spi.internal.RerunException} as {@link Fetcher#fetch} does.
 */
public final class TableReader implements AutoCloseable {
  /** Ends the message about a damaged table of a store. */
  public static final String REMEDY = "Run `nokv-launcher check`, then restore the table from a backup or a replica.";

  /** Read-ahead is smaller for scans than for compactions, because there may be many scans at once. */
  private static final int SCAN_AHEAD_BYTES = 64 << 10;
  private static final int MERGE_AHEAD_BYTES = 256 << 10;
  private static final int MAX_BLOCKS_AHEAD = SCAN_AHEAD_BYTES / TableWriter.BLOCK_BYTES;

  /** How a filter is cached when its partition is read. */
  private enum FilterUse { NONE, SPARE, NEEDED }

  private final VfsFile file;
  private final BlockCache cache;
  private final Fetcher fetcher;
  private final long size;
  private final Footer footer;
  private final TableProperties properties;
  private final List<RangeTombstone> rangeTombstones;
  /** The index of the partitions. */
  private final TableIndex index;
  private final BlockCache.Slots<IndexPartition> partitions;
  private final BlockCache.Slots<BloomFilter> filters;

  private TableReader(VfsFile file, BlockCache cache, Fetcher fetcher) {
    this.file = file;
    this.cache = cache;
    this.fetcher = fetcher;
    this.size = file.size();
    if (size < TableFormat.HEADER_BYTES + TableFormat.FOOTER_BYTES)
      throw TableFormat.corrupt(file.path(), size, "it is too short for a table");
    TableFormat.checkHeader(readBytes(0, TableFormat.HEADER_BYTES), file.path());
    long footerAt = size - TableFormat.FOOTER_BYTES;
    footer = TableFormat.readFooter(readBytes(footerAt, TableFormat.FOOTER_BYTES), file.path(), footerAt);
    properties = decode(TableFormat.PROPERTIES, handle -> TableProperties.decode(read(handle)));
    rangeTombstones = decode(TableFormat.RANGES, handle -> rangeTombstones(block(handle)));
    index = decode(TableFormat.INDEX, handle -> new TableIndex(block(handle)));
    partitions = new BlockCache.Slots<>(index.blocks());
    filters = new BlockCache.Slots<>(index.blocks());
  }

  /** Creates a reader for single blocks only. */
  private TableReader(VfsFile file, Footer footer) {
    this.file = file;
    this.cache = new BlockCache(0);
    this.fetcher = Fetcher.direct();
    this.size = file.size();
    this.footer = footer;
    properties = TableProperties.decode(new byte[0]);
    rangeTombstones = List.of();
    byte[] nothing = new BlockBuilder(TableWriter.BLOCK_BYTES).finish();
    index = new TableIndex(Objects.requireNonNull(Block.of(nothing, nothing.length)));
    partitions = new BlockCache.Slots<>(0);
    filters = new BlockCache.Slots<>(0);
  }

  /** For {@link TableSalvage}, which finds the blocks of a damaged table itself. */
  static TableReader ofBlocks(VfsFile file, Footer footer) {
    return new TableReader(file, footer);
  }

  /**
   * Opens a table and checks everything except its partitions and data blocks.
   *
   * @param file the reader takes ownership: it is closed with the reader, or at once if this method throws
   * @throws nokv.api.CorruptException the file is damaged or is not a table
   * @throws nokv.api.TooNewException a later release wrote it
   * @throws nokv.api.TooOldException this release no longer reads it
   */
  public static TableReader open(VfsFile file, BlockCache cache) {
    return open(file, cache, Fetcher.direct());
  }

  /** Like the other {@link #open}, for a table of a running engine. */
  public static TableReader open(VfsFile file, BlockCache cache, Fetcher fetcher) {
    try {
      return new TableReader(file, cache, fetcher);
    } catch (Throwable e) {
      file.close();
      throw e;
    }
  }

  private <T> T decode(int which, Function<Handle, @Nullable T> decoder) {
    return decode(footer.handles()[which], decoder);
  }

  private <T> T decode(Handle handle, Function<Handle, @Nullable T> decoder) {
    try {
      T decoded = decoder.apply(handle);
      if (decoded != null) return decoded;
    } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException
        | NegativeArraySizeException e) {
      // The details do not matter: the block is malformed.
    }
    throw malformed(handle.offset());
  }

  private RuntimeException malformed(long offset) {
    return TableFormat.corrupt(file.path(),
        offset, "a block is malformed, though its checksum is valid: it was written that way");
  }

  static List<RangeTombstone> rangeTombstones(Block block) {
    var found = new ArrayList<RangeTombstone>();
    var cursor = new BlockIterator();
    cursor.reset(block);
    for (boolean valid = cursor.first(); valid; valid = cursor.next()) {
      IteratorEntry at = cursor.entry();
      byte[] end = at.value().asSlice(at.valueOffset(), at.valueLength()).toArray(ValueLayout.JAVA_BYTE);
      found.add(new RangeTombstone(at.family(), at.userKey(), end, at.version(), at.sequence()));
    }
    return List.copyOf(found);
  }

  public String path() {
    return file.path();
  }

  /** Size of the file. */
  public long size() {
    return size;
  }

  public TableProperties properties() {
    return properties;
  }

  /** The range tombstones, sorted by start. */
  public List<RangeTombstone> rangeTombstones() {
    return rangeTombstones;
  }

  /** Bytes of memory the open table needs, independent of the cache. */
  public long pinnedBytes() {
    return index.bytes() + 2L * index.blocks() * Integer.BYTES + properties.storedBytes().bytes()
        + (properties.keyRuns() instanceof KeyRuns runs ? runs.encoded.length : 0);
  }

  /** Size of the partitions and their filters in the file, which is about their size in the cache. */
  public long indexBytes() {
    return footer.handles()[TableFormat.PARTITIONS].length();
  }

  /** Size of all data blocks. */
  public long dataBytes() {
    return footer.dataEnd();
  }

  /** Returns the size of the data blocks that are entirely before an internal key. Reads only indexes. */
  public long bytesBefore(byte[] internalKey) {
    int number = index.find(internalKey, internalKey.length);
    if (number == index.blocks()) return dataBytes();
    TableIndex blocks = partition(number).index;
    int block = blocks.find(internalKey, internalKey.length);
    return number == 0 && block == 0 ? 0 : block == blocks.blocks() ? dataBytes() : blocks.offset(block);
  }

  /**
   * Returns the size of the values in the value store that belong to keys before an internal key. Tables of earlier
   * builds do not know; there it is the same part of all values as of the data blocks.
   */
  public long storedBytesBefore(byte[] internalKey) {
    StoredBytes stored = properties.storedBytes();
    if (stored.total() == 0) return 0;
    return stored.marks().isEmpty()
        ? (long) ((double) bytesBefore(internalKey) / Math.max(1, dataBytes()) * stored.total())
        : stored.before(internalKey, internalKey.length - InternalKey.TRAILER_BYTES, this::bytesBeforeUserKey,
            dataBytes());
  }

  /** @param key family byte and user key */
  private long bytesBeforeUserKey(byte[] key) {
    return bytesBefore(
        InternalKey.of(key[0] & 0xff, Arrays.copyOfRange(key, 1, key.length), Long.MAX_VALUE, Long.MAX_VALUE));
  }

  /**
   * Searches for an entry that {@code lookup} accepts. Returns true if there is one; the lookup then holds it. Ignores
   * range tombstones.
   */
  public boolean get(PointLookup lookup) {
    for (int number = index.find(lookup.target(), lookup.length()); number < index.blocks(); number++) {
      if (excludes(number, lookup.hash())) return false;
      IndexPartition part = cache.get(partitions, number);
      if (part == null) {
        cache.countLookupRead();
        part = missingPartition(number, FilterUse.SPARE).partition();
      }
      for (int i = part.index.find(lookup.target(), lookup.length()); i < part.index.blocks(); i++) {
        switch (dataBlock(part, i).find(lookup)) {
          case FOUND -> {
            return true;
          }
          case ABSENT -> {
            if (!part.needsFilter) part.needsFilter = true;
            return false;
          }
          case CHECK_NEXT_BLOCK -> { /* the next block may start with older versions of the key */ }
        }
      }
    }
    return false;
  }

  /**
   * Returns true if the filter of a partition lacks a hash. A filter stays in the cache only while it excludes keys.
   * After that, lookups go straight to their block, until one of them finds nothing there. So a level that has most of
   * the keys sought takes no memory for filters.
   */
  private boolean excludes(int number, long hash) {
    BloomFilter filter = filters.peek(number);
    if (filter == null) {
      IndexPartition part = partitions.peek(number);
      if (part != null && !part.needsFilter) return false;
      cache.countLookupRead();
      filter = missingPartition(number, part == null ? FilterUse.SPARE : FilterUse.NEEDED).filter();
    }
    if (filter.mayContain(hash)) return false;
    filter.markUsed();
    return true;
  }

  /**
   * Returns false if there is certainly no entry from one internal key (included) to another (excluded). The filter can
   * exclude a range only if all its keys share their first component, see {@link InternalKey#componentLength}.
   */
  public boolean mayContain(byte[] from, byte @Nullable [] to) {
    int component = to == null ? 0 : InternalKey.componentLength(from, from.length);
    if (to == null || component == 0 || !InternalKey.isWithinComponent(from, component, to)) return true;
    int number = index.find(from, from.length);
    if (number == index.blocks()) return false;
    if (index.find(to, to.length) != number) return true;
    BloomFilter filter = cache.get(filters, number);
    return (filter != null ? filter : missingPartition(number, FilterUse.NEEDED).filter())
        .mayContain(BloomFilter.hash(from, component));
  }

  /** Returns an iterator over all entries, which adds the blocks it reads to the cache. */
  public InternalIterator iterator() {
    return iterator(new IteratorEntry());
  }

  /**
   * Like the other {@link #iterator}, with a given entry object.
   *
   * @param entry the object that the iterator's {@link InternalIterator#entry} returns
   */
  public InternalIterator iterator(IteratorEntry entry) {
    return new TableIterator(index, new CachedSource(), entry);
  }

  /** Returns an iterator for one forward pass over all entries. It reads far ahead and bypasses the cache. */
  public InternalIterator uncachedIterator() {
    return uncachedIterator(new IteratorEntry());
  }

  /**
   * Like the other {@link #uncachedIterator}, with a given entry object.
   *
   * @param entry the object that the iterator's {@link InternalIterator#entry} returns
   */
  public InternalIterator uncachedIterator(IteratorEntry entry) {
    return new TableIterator(index, new UncachedSource(), entry);
  }

  private final class CachedSource implements TableIterator.BlockSource {
    private final ReadAheadBuffer ahead = new ReadAheadBuffer(file, fetcher, footer.dataEnd(), SCAN_AHEAD_BYTES);
    /** End of the last block that was not in the cache. */
    private long missed;
    /** Number of the last block, and how many steps to the next block have led there. */
    private int last = -1;
    private int steps;

    @Override
    public IndexPartition partition(int number) {
      return TableReader.this.partition(number);
    }

    @Override
    public Block block(IndexPartition part, int number) {
      steps = last >= 0 && number == (last + 1) % IndexPartition.BLOCKS_PER_PARTITION ? steps + 1 : 0;
      last = number;
      Block block = cache.get(part.blocks, number);
      if (block != null) return block;
      Handle handle = part.index.handle(number);
      // Adjacent misses indicate a scan of uncached data, which takes up to twice as long with one read per block.
      boolean adjacent = handle.offset() == missed;
      missed = handle.end();
      if (adjacent && !(MemoryOnly.isActive() && ahead.needsDisk(handle))) {
        block = blockIn(ahead.block(handle), handle);
        cache.put(part.blocks, number, block);
        return block;
      }
      if (steps > 1 && MemoryOnly.isActive() && needsFetch(handle)) fetchAhead(part, number);
      return missingBlock(part, number);
    }

    /** A miss ends the cursor and its buffer. With the next blocks in the cache, each attempt gets twice as far. */
    private void fetchAhead(IndexPartition part, int number) {
      int end = Math.min(number + 1 + Math.min(steps, MAX_BLOCKS_AHEAD), part.index.blocks());
      for (int next = number + 1; next < end; next++) {
        if (part.blocks.peek(next) == null) fetcher.start(new BlockCache.Slot(part.blocks, next), loader(part, next));
      }
    }
  }

  private final class UncachedSource implements TableIterator.BlockSource {
    private final ReadAheadBuffer ahead = new ReadAheadBuffer(file, fetcher, footer.dataEnd(), MERGE_AHEAD_BYTES);

    @Override
    public IndexPartition partition(int number) {
      return readUncached(number).partition();
    }

    @Override
    public Block block(IndexPartition part, int number) {
      Handle handle = part.index.handle(number);
      return blockIn(ahead.block(handle), handle);
    }
  }

  TableIndex index() {
    return index;
  }

  private IndexPartition partition(int number) {
    IndexPartition part = cache.get(partitions, number);
    return part != null ? part : missingPartition(number, FilterUse.NONE).partition();
  }

  private IndexPartition.WithFilter missingPartition(int number, FilterUse use) {
    boolean slow = needsFetch(index.handle(number));
    var slot = new BlockCache.Slot(use == FilterUse.NEEDED ? filters : partitions, number);
    return slow ? fetcher.fetch(slot, () -> loadPartition(number, use)) : loadPartition(number, use);
  }

  private boolean needsFetch(Handle handle) {
    return fetcher.isNeeded() && !file.isCached(handle.offset(), handle.end() - handle.offset());
  }

  private IndexPartition.WithFilter loadPartition(int number, FilterUse use) {
    IndexPartition.WithFilter read = readPartition(number);
    cache.countIndexMiss();
    IndexPartition part = cache.put(partitions, number, read.partition());
    if (use == FilterUse.NONE) return new IndexPartition.WithFilter(part, read.filter());
    part.needsFilter = false;
    return new IndexPartition.WithFilter(part, cache.put(filters, number, read.filter(), use == FilterUse.SPARE));
  }

  /** Reads a partition, bypassing the cache. */
  IndexPartition.WithFilter readUncached(int number) {
    return needsFetch(index.handle(number)) ? fetcher.await(() -> readPartition(number)) : readPartition(number);
  }

  private IndexPartition.WithFilter readPartition(int number) {
    return decode(index.handle(number), handle -> IndexPartition.of(read(handle)));
  }

  private Block dataBlock(IndexPartition part, int number) {
    Block block = cache.get(part.blocks, number);
    if (block != null) return block;
    cache.countLookupRead();
    return missingBlock(part, number);
  }

  private Block missingBlock(IndexPartition part, int number) {
    return needsFetch(part.index.handle(number))
        ? fetcher.fetch(new BlockCache.Slot(part.blocks, number), loader(part, number))
        : loadBlock(part, number, false);
  }

  private Supplier<Block> loader(IndexPartition part, int number) {
    boolean awaited = MemoryOnly.isActive();
    return () -> loadBlock(part, number, awaited);
  }

  private Block loadBlock(IndexPartition part, int number, boolean awaited) {
    // Another fetch may have ended since the reader has looked.
    Block block = part.blocks.peek(number);
    if (block == null) {
      block = block(part.index.handle(number));
      block.awaited = awaited;
      cache.put(part.blocks, number, block);
    }
    return block;
  }

  /** Reads a block. Its trailer stays in the array, which saves a copy. */
  Block block(Handle handle) {
    byte[] bytes = new byte[handle.length() + TableFormat.BLOCK_TRAILER_BYTES];
    checked(readInto(bytes, handle.offset()), handle);
    return blockOf(bytes, bytes[handle.length()], handle);
  }

  private Block blockIn(MemorySegment bytes, Handle handle) {
    return blockOf(copyOfContent(bytes, handle), bytes.get(ValueLayout.JAVA_BYTE, handle.length()), handle);
  }

  private Block blockOf(byte[] bytes, byte code, Handle handle) {
    Block block = code == Compression.NONE.code ? Block.of(bytes, handle.length()) : decompressed(bytes, code, handle);
    if (block == null) throw malformed(handle.offset());
    return block;
  }

  private @Nullable Block decompressed(byte[] bytes, byte code, Handle handle) {
    Compression compression = Compression.of(code);
    if (compression == null) {
      throw new TooNewException(file.path() + " has a block with compression " + code + " at offset "
          + handle.offset() + ", which this release cannot read. Use a newer release.");
    }
    int length = handle.length() < TableFormat.PLAIN_LENGTH_BYTES
        ? -1
        : MemorySegment.ofArray(bytes).get(TableFormat.INT, 0);
    if (length < 0 || length / handle.length() >= TableFormat.MAX_COMPRESSION_RATIO) return null;
    byte[] plain = new byte[length];
    try {
      compression.decompress(bytes, TableFormat.PLAIN_LENGTH_BYTES, handle.length() - TableFormat.PLAIN_LENGTH_BYTES,
          plain);
    } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
      return null;
    }
    return Block.of(plain, length);
  }

  /** Reads the content of a block and verifies its checksum. */
  byte[] read(Handle handle) {
    return copyOfContent(readBytes(handle.offset(), handle.length() + TableFormat.BLOCK_TRAILER_BYTES), handle);
  }

  private byte[] copyOfContent(MemorySegment bytes, Handle handle) {
    byte[] content = new byte[handle.length()];
    MemorySegment.copy(checked(bytes, handle), ValueLayout.JAVA_BYTE, 0, content, 0, content.length);
    return content;
  }

  /** Verifies the checksum of a block and returns its content. */
  private MemorySegment checked(MemorySegment bytes, Handle handle) {
    if (bytes.byteSize() < handle.end() - handle.offset())
      throw TableFormat.corrupt(file.path(), handle.offset(), "it ends after " + bytes.byteSize() + " bytes");
    MemorySegment content = bytes.asSlice(0, handle.length());
    byte compression = bytes.get(ValueLayout.JAVA_BYTE, handle.length());
    int stored = bytes.get(TableFormat.INT, handle.length() + 1L);
    int actual = TableFormat.blockCrc(content, compression, handle.offset());
    if (stored != actual) {
      throw TableFormat.corrupt(file.path(), handle.offset(), "the checksum of " + handle.length() + " bytes is 0x"
          + Integer.toHexString(actual) + ", expected 0x"
          + Integer.toHexString(stored));
    }
    return content;
  }

  private MemorySegment readBytes(long offset, int length) {
    return readInto(new byte[length], offset);
  }

  private MemorySegment readInto(byte[] target, long offset) {
    MemorySegment bytes = MemorySegment.ofArray(target);
    int read = file.read(offset, bytes);
    if (read != target.length)
      throw TableFormat.corrupt(file.path(), offset, "it ends after " + read + " of " + target.length + " bytes");
    return bytes;
  }

  /**
   * Reads the whole file, bypassing the cache. Verifies every checksum, the order of the keys, and the indexes, filters
   * and properties.
   *
   * @throws nokv.api.CorruptException at the first fault
   */
  public void verify() {
    new TableVerifier(this, footer, new UncachedSource()).run();
  }

  /** Removes the table from the cache. It must not be read again. */
  public void evict() {
    cache.evictTable(partitions);
    cache.evictTable(filters);
  }

  @Override
  public void close() {
    file.close();
  }
}

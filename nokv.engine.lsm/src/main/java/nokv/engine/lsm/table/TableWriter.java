package nokv.engine.lsm.table;

import io.airlift.compress.v3.Compressor;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import nokv.engine.lsm.table.TableFormat.Handle;
import nokv.spi.VfsFile;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * Writes one table sequentially through a buffer of {@value #BUFFER_BYTES} bytes. In addition it holds one block, and
 * all partitions until the table is finished. Not thread-safe.
 *
 * <p>After a {@link nokv.spi.VfsException} the table is unusable: close the writer and delete the file.
 */
public final class TableWriter implements AutoCloseable {
  /** Target size of a data block. The entry that reaches this size is its last one. */
  public static final int BLOCK_BYTES = 4 << 10;
  /** A block also ends when its pointers stand for so much: the size of a range is known only to a block. */
  static final int BLOCK_STORED_BYTES = 256 << 10;
  static final int BUFFER_BYTES = 256 << 10;

  private final VfsFile file;
  private final Arena arena = Arena.ofShared();
  private final MemorySegment buffer = arena.allocate(BUFFER_BYTES, 64);
  private final Compression compression;
  private final @Nullable Compressor compressor;
  private byte[] compressed = {};
  private int buffered;
  private long written;

  private final BlockBuilder data = new BlockBuilder(2 * BLOCK_BYTES);
  private long storedBeforeBlock;
  private @Nullable Handle unindexedBlock;
  /** Index of the current partition. */
  private final BlockBuilder index = new BlockBuilder(BLOCK_BYTES);
  private long[] hashes = new long[1024];
  private int keys;
  private final List<FinishedPartition> finishedPartitions = new ArrayList<>();
  private long finishedPartitionBytes;
  private byte[] previous = new byte[64];
  private int previousLength;

  private final TablePropertiesCollector statistics = new TablePropertiesCollector();
  private final KeyRunsCollector keyRuns = new KeyRunsCollector();
  private final ValueHeader header = new ValueHeader();
  private final List<RangeTombstone> rangeTombstones = new ArrayList<>();
  private boolean outOfOrder;
  private boolean finished;

  /** @param last a key at or after all keys of the partition and before the next partition */
  private record FinishedPartition(byte[] last, byte[] content) {}

  /** @param file an empty file; closed with the writer */
  public TableWriter(VfsFile file) {
    this(file, Compression.NONE);
  }

  /** @param compression applied to data blocks that become smaller by at least an eighth */
  public TableWriter(VfsFile file, Compression compression) {
    this.file = file;
    this.compression = compression;
    this.compressor = compression.compressor();
    TableFormat.writeHeader(buffer);
    buffered = TableFormat.HEADER_BYTES;
  }

  /**
   * Adds an entry.
   *
   * @throws IllegalArgumentException the key is not after the previous one
   */
  public void add(IteratorEntry at) {
    add(at.key(), at.keyLength(), at.value(), at.valueOffset(), at.valueLength());
  }

  /**
   * Adds an entry: an internal key at the start of an array, and a value with its {@link ValueHeader}.
   *
   * @throws IllegalArgumentException the key is not after the previous one
   */
  public void add(byte[] key, int keyLength, MemorySegment value, long valueAt, int valueLength) {
    if (previousLength > 0 && InternalKey.compare(key, keyLength, previous, 0, previousLength) <= 0) {
      throw new IllegalArgumentException(file.path() + ": key " + InternalKey.toString(Arrays.copyOf(key, keyLength))
          + " is not after "
          + InternalKey.toString(Arrays.copyOf(previous, previousLength)));
    }
    if (unindexedBlock != null) index(unindexedBlock, Separator.between(previous, previousLength, key, keyLength));
    int userLength = keyLength - InternalKey.TRAILER_BYTES;
    boolean newUserKey = keyLength != previousLength
        || Arrays.mismatch(key, 0, userLength, previous, 0, userLength) >= 0;
    if (newUserKey || keys == 0) addToFilter(key, keyLength);
    data.add(key, keyLength, value, valueAt, valueLength);
    long version = InternalKey.version(key, keyLength);
    data.readLastHeader(header, valueLength, version);
    statistics.add(key, keyLength, newUserKey, header, valueLength);
    if (key[InternalKey.FAMILY_OFFSET] == KeyGroups.FAMILY) keyRuns.add(key, keyLength, version, header);
    if (previous.length < keyLength) previous = new byte[2 * keyLength];
    System.arraycopy(key, 0, previous, 0, keyLength);
    previousLength = keyLength;
    if (data.byteSize() >= BLOCK_BYTES || statistics.storedTotal() - storedBeforeBlock >= BLOCK_STORED_BYTES) {
      finishDataBlock();
    }
  }

  /** Adds the user part, and also its first component unless the previous key has the same one. */
  private void addToFilter(byte[] key, int length) {
    int component = InternalKey.componentLength(key, length);
    if (component > 0
        && (keys == 0 || previousLength - InternalKey.TRAILER_BYTES < component
            || Arrays.mismatch(key, 0, component, previous, 0, component) >= 0)) {
      addHash(BloomFilter.hash(key, component));
    }
    addHash(BloomFilter.hash(key, length - InternalKey.TRAILER_BYTES));
  }

  private void addHash(long hash) {
    if (keys == hashes.length) hashes = Arrays.copyOf(hashes, 2 * keys);
    hashes[keys++] = hash;
  }

  /** Adds a range tombstone. May be called in any order, at any time before {@link #finish}. */
  public void addRangeTombstone(RangeTombstone tombstone) {
    rangeTombstones.add(tombstone);
    statistics.updateBounds(tombstone.version(), tombstone.sequence());
  }

  /** Records that older sources may hold newer versions of this table's keys. */
  public void setOutOfOrder() {
    outOfOrder = true;
  }

  public long entries() {
    return statistics.entries();
  }

  /**
   * Current size of the file, including the unfinished block and partitions, to decide when to start another table.
   * Exact after {@link #finish}.
   */
  public long bytes() {
    return finished
        ? written
        : written + buffered + data.byteSize() + finishedPartitionBytes + index.byteSize() + (long) keys
            * BloomFilter.BITS_PER_KEY / Byte.SIZE;
  }

  /** Writes the rest and syncs the file. The caller must sync the file's directory. */
  public TableProperties finish() {
    finishDataBlock();
    byte[] last = Arrays.copyOf(previous, previousLength);
    if (unindexedBlock != null) index(unindexedBlock, last);
    if (!index.isEmpty()) finishPartition(last);
    var handles = new Handle[TableFormat.HANDLES];
    var indexOfParts = new BlockBuilder(BLOCK_BYTES);
    long partsAt = written + buffered;
    for (FinishedPartition part : finishedPartitions) TableIndex.add(indexOfParts, part.last, writeBlock(part.content));
    handles[TableFormat.PARTITIONS] = new Handle(partsAt, Math.toIntExact(written + buffered - partsAt));
    handles[TableFormat.RANGES] = writeBlock(rangesBlock());
    handles[TableFormat.INDEX] = writeBlock(indexOfParts.finish());
    byte[] largest = previousLength == 0 ? null : Arrays.copyOf(previous, previousLength - InternalKey.TRAILER_BYTES);
    TableProperties properties = statistics.properties(rangeTombstones.size(), largest, outOfOrder,
        statistics.halfExpired(), statistics.rewriteAt(), statistics.storedBytes(),
        statistics.spansGroups(largest) ? keyRuns.build() : null);
    handles[TableFormat.PROPERTIES] = writeBlock(properties.encode());
    MemorySegment footer = arena.allocate(TableFormat.FOOTER_BYTES);
    TableFormat.writeFooter(footer, handles);
    write(footer);
    drain();
    file.sync();
    finished = true;
    return properties;
  }

  private byte[] rangesBlock() {
    var builder = new BlockBuilder(BLOCK_BYTES);
    record Keyed(byte[] key, byte[] end) {}
    rangeTombstones.stream()
        .map(r -> new Keyed(InternalKey.of(r.family(), r.start(), r.version(), r.sequence()), r.end()))
        .sorted(Comparator.comparing(Keyed::key, InternalKey::compare))
        .forEach(r -> builder.add(r.key, r.key.length, MemorySegment.ofArray(r.end), 0, r.end.length));
    return builder.finish();
  }

  private void finishDataBlock() {
    if (data.isEmpty()) return;
    unindexedBlock = compressor == null ? writeBlock(data.finish()) : writeCompressed(compressor, data.finish());
    data.reset();
    storedBeforeBlock = statistics.storedTotal();
  }

  private Handle writeCompressed(Compressor blockCompressor, byte[] plain) {
    int length = plain.length;
    int maxLength = TableFormat.PLAIN_LENGTH_BYTES + blockCompressor.maxCompressedLength(length);
    if (compressed.length < maxLength) compressed = new byte[maxLength];
    int size = TableFormat.PLAIN_LENGTH_BYTES
        + blockCompressor.compress(plain, 0, length, compressed, TableFormat.PLAIN_LENGTH_BYTES, maxLength
            - TableFormat.PLAIN_LENGTH_BYTES);
    if (size > length - length / 8 || length / size >= TableFormat.MAX_COMPRESSION_RATIO) return writeBlock(plain);
    MemorySegment content = MemorySegment.ofArray(compressed).asSlice(0, size);
    content.set(TableFormat.INT, 0, length);
    return writeBlock(content, compression);
  }

  private void index(Handle block, byte[] separator) {
    TableIndex.add(index, separator, block);
    unindexedBlock = null;
    if (index.entries() == IndexPartition.BLOCKS_PER_PARTITION) finishPartition(separator);
  }

  private void finishPartition(byte[] last) {
    byte[] content = IndexPartition.encode(index.finish(), BloomFilter.build(hashes, keys));
    finishedPartitions.add(new FinishedPartition(last, content));
    finishedPartitionBytes += content.length;
    index.reset();
    keys = 0;
  }

  private Handle writeBlock(byte[] content) {
    return writeBlock(MemorySegment.ofArray(content), Compression.NONE);
  }

  private Handle writeBlock(MemorySegment content, Compression blockCompression) {
    var handle = new Handle(written + buffered, Math.toIntExact(content.byteSize()));
    var trailer = MemorySegment.ofArray(new byte[TableFormat.BLOCK_TRAILER_BYTES]);
    trailer.set(ValueLayout.JAVA_BYTE, 0, blockCompression.code);
    trailer.set(TableFormat.INT, 1, TableFormat.blockCrc(content, blockCompression.code, handle.offset()));
    write(content);
    write(trailer);
    return handle;
  }

  private void write(MemorySegment bytes) {
    if (bytes.byteSize() > BUFFER_BYTES - buffered) drain();
    if (bytes.byteSize() > BUFFER_BYTES) {
      file.write(written, bytes);
      written += bytes.byteSize();
    } else {
      MemorySegment.copy(bytes, 0, buffer, buffered, bytes.byteSize());
      buffered += (int) bytes.byteSize();
    }
  }

  private void drain() {
    file.write(written, buffer.asSlice(0, buffered));
    written += buffered;
    buffered = 0;
  }

  /** Closes the file, whether finished or not. */
  @Override
  public void close() {
    if (arena.scope().isAlive()) arena.close();
    file.close();
  }
}

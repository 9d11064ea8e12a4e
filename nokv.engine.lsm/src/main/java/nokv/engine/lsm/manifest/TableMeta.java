package nokv.engine.lsm.manifest;

import java.util.List;
import nokv.spi.VfsFiles;

/**
 * Metadata of a table, available without opening its file.
 *
 * @param number number of the file
 * @param bytes size of the file
 * @param span all keys of its entries and range tombstones
 * @param entries number of entries, range tombstones excluded
 * @param deletes number of tombstones among the entries; with {@code rangeDeletes} a reason to compact the table
 * @param rangeTombstones number of range tombstones
 * @param minSequence the lowest sequence in the table
 * @param maxSequence the highest sequence in the table
 * @param maxVersion the highest version in the table
 * @param order age at level 0: a higher number is newer. A table that replaces another keeps its order
 * @param outOfOrder true if an older source may hold newer versions of its keys, so that a read that found a version
 *     here must continue
 * @param valueReferences references to the value store
 */
public record TableMeta(long number, long bytes, Span span, long entries, long deletes, long rangeTombstones,
    long minSequence, long maxSequence,
    long maxVersion, long order, boolean outOfOrder, List<ValueSegmentReference> valueReferences) {
  /** Records of the value store below this size hold medium values: 2 KiB, and room for a key. */
  private static final int MEDIUM_RECORD_BYTES = 2304;
  private static final long DISK_BLOCK_BYTES = 4096;

  /** Estimates the size that the table would have with its medium values, from the last record in each segment. */
  public long weight() {
    long weight = bytes;
    for (ValueSegmentReference values : valueReferences) {
      if (values.lastLength() < MEDIUM_RECORD_BYTES) weight += values.bytes();
    }
    return weight;
  }

  /** Returns the space that the file takes at most, in whole blocks of the disk. */
  public long diskBytes() {
    return bytes + DISK_BLOCK_BYTES;
  }

  public String fileName() {
    return fileName(number);
  }

  public static String fileName(long number) {
    return VfsFiles.padded(number, 6) + ".sst";
  }
}

package nokv.vlog;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.zip.CRC32C;
import nokv.api.CorruptException;
import nokv.api.ReadOnlyException;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;
import org.jspecify.annotations.Nullable;

/**
 * One segment file of a {@link ValueLogBucket}. Reads are thread-safe. The bucket serializes changes, except
 * {@link #trim}.
 */
final class ValueLogSegment {
  private static final int CHUNK_BYTES = 64 << 10;

  final int bucket;
  final int number;
  final VfsFile file;
  /** True if the header is valid; otherwise nothing in the file can be read. */
  final boolean hasHeader;
  /** For the checksums that are written: {@link SegmentHeader#salt}, or 0 in the first format version. */
  final int salt;
  final AtomicLong discarded = new AtomicLong();
  /** The offset after the last record. */
  private volatile long end;
  private volatile boolean sealed;
  private volatile boolean dropped;
  private volatile boolean recyclable;
  private long createdNanos;
  /** The end of the records that an earlier segment has left in the file; 0 = there are none. */
  private long staleEnd;
  private @Nullable VfsException syncFailure;

  private ValueLogSegment(int bucket, int number, VfsFile file, boolean whole, boolean salted, long end,
      boolean sealed) {
    this.bucket = bucket;
    this.number = number;
    this.file = file;
    this.hasHeader = whole;
    this.salt = salted ? SegmentHeader.salt(number) : 0;
    this.end = end;
    this.sealed = sealed;
  }

  static String path(String directory, int number) {
    return directory + "/" + VfsFiles.padded(number, 6) + ".vlog";
  }

  /**
   * Opens an existing segment. Without a footer, the end of the file counts as its end until recovery determines the
   * real one. Data that a killed process left in the page cache is synced, because the log that refers to it will be
   * synced too.
   */
  static ValueLogSegment open(Vfs vfs, String directory, int bucket, int number, boolean readOnly) {
    VfsFile file = vfs.open(path(directory, number), readOnly ? Vfs.Mode.READ : Vfs.Mode.READ_WRITE);
    try (Arena arena = Arena.ofConfined()) {
      long size = file.size();
      MemorySegment header = arena.allocate(SegmentHeader.BYTES);
      boolean whole = file.read(0, header) == SegmentHeader.BYTES
          && SegmentHeader.valid(header, bucket, number, file.path());
      MemorySegment footer = arena.allocate(SegmentFooter.BYTES);
      long end = size - SegmentFooter.BYTES;
      boolean sealed = whole && end >= SegmentHeader.BYTES && file.read(end, footer) == SegmentFooter.BYTES
          && SegmentFooter.valid(footer, end, number);
      boolean salted = header.get(SegmentHeader.INT, SegmentHeader.VERSION_OFFSET) > SegmentHeader.UNSALTED_VERSION;
      if (!readOnly && !sealed) {
        file.sync();
        vfs.syncDirectory(directory);
      }
      return new ValueLogSegment(bucket, number, file, whole, salted, sealed ? end : size, sealed);
    } catch (RuntimeException e) {
      file.close();
      throw e;
    }
  }

  /**
   * Creates a segment with a header only, not synced. Takes over the file.
   *
   * @param staleEnd the end of the records in a recycled file; 0 = it is new
   */
  static ValueLogSegment create(VfsFile file, int bucket, int number, long staleEnd, long nowNanos) {
    var segment = new ValueLogSegment(bucket, number, file, true, true, SegmentHeader.BYTES, false);
    segment.staleEnd = staleEnd;
    segment.createdNanos = nowNanos;
    segment.recyclable = true;
    try {
      segment.writeHeader();
    } catch (RuntimeException e) {
      file.close();
      throw e;
    }
    return segment;
  }

  /** Removes all records from the file, durably. If the disk has no space for a header, the segment is dropped. */
  ValueLogSegment reset() {
    file.truncate(0);
    var empty = new ValueLogSegment(bucket, number, file, true, true, SegmentHeader.BYTES, false);
    try {
      empty.writeHeader();
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.NO_SPACE) throw e;
      cut(0);
      markDropped();
      return this;
    }
    sync();
    return empty;
  }

  private void writeHeader() {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment header = arena.allocate(SegmentHeader.BYTES);
      SegmentHeader.write(header, bucket, number);
      file.write(0, header);
    }
  }

  long end() {
    return end;
  }

  boolean sealed() {
    return sealed;
  }

  /** Returns true if this process has created the file, and no copy of the store uses it. */
  boolean isRecyclable() {
    return recyclable;
  }

  /** Call before the file is linked or copied. */
  void markShared() {
    recyclable = false;
  }

  /** Only for a segment that {@link #isRecyclable}. */
  long createdNanos() {
    return createdNanos;
  }

  synchronized long staleEnd() {
    return staleEnd;
  }

  /** Removes what an earlier segment has left after the records. Not durable. */
  synchronized void trim() {
    if (staleEnd > 0) file.truncate(end);
    staleEnd = 0;
  }

  /** Appends records. */
  synchronized void append(MemorySegment records) {
    file.write(end, records);
    end += records.byteSize();
  }

  /** @throws ReadOnlyException the sync failed; final, independent of the cause */
  synchronized void sync() {
    // A commit may wait here while the sync of the sealer fails. A second sync could succeed without the lost pages.
    if (syncFailure != null) throw failed(syncFailure);
    try {
      file.sync();
    } catch (VfsException e) {
      syncFailure = e;
      throw failed(e);
    }
  }

  private ReadOnlyException failed(VfsException cause) {
    return new ReadOnlyException("sync of " + file.path()
        + " failed; the store is read-only until it is opened again. " + cause.getMessage(), cause);
  }

  /**
   * Truncates the segment durably at {@code to}. This also removes a footer, so that the segment accepts appends again.
   */
  synchronized void cut(long to) {
    file.truncate(to);
    end = to;
    sealed = false;
    sync();
  }

  /**
   * Syncs the records and then writes the footer, so that a footer never covers lost records. The footer itself is not
   * synced. Returns false if the disk had no space for it; the records are synced in any case.
   */
  boolean seal() {
    trim();
    sync();
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment footer = arena.allocate(SegmentFooter.BYTES);
      SegmentFooter.write(footer, end, salt);
      file.write(end, footer);
      sealed = true;
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.NO_SPACE) throw e;
    }
    return sealed;
  }

  /** Marks the segment as unreferenced. The file is deleted once a later segment exists. */
  void markDropped() {
    dropped = true;
  }

  boolean dropped() {
    return dropped;
  }

  /** Returns true if the segment is ready for its first record. */
  boolean empty() {
    return hasHeader && !sealed && end == SegmentHeader.BYTES;
  }

  ValueStore.Segment describe() {
    return new ValueStore.Segment(bucket, number, end, discarded.get(), sealed);
  }

  /** Size of all records. */
  long dataBytes() {
    return Math.max(0, end - SegmentHeader.BYTES);
  }

  /** Counts bytes as garbage, up to the size of the data. */
  void discard(long bytes) {
    discarded.accumulateAndGet(bytes, (have, more) -> Math.min(have + more, dataBytes()));
  }

  void requireWithin(ValuePointer pointer) {
    long offset = pointer.offset();
    if (!hasHeader) throw damaged(0, "no header of this segment");
    if (offset < SegmentHeader.BYTES || pointer.length() < ValueRecord.HEADER_BYTES || pointer.length() > end
        - offset) {
      throw damaged(offset, "a pointer refers to " + pointer.length() + " bytes there, but the records end at " + end);
    }
  }

  /** Returns the value of a pointer that has passed {@link #requireWithin}. */
  byte[] read(ValuePointer pointer) {
    if (pointer.length() > CHUNK_BYTES) return readLarge(pointer);
    return valueOf(readFrom(pointer, pointer.length()), pointer.offset());
  }

  /** Returns a record and what follows it: {@code length} bytes, or fewer at the end of the records. */
  byte[] readFrom(ValuePointer pointer, int length) {
    byte[] bytes = new byte[Math.clamp(end - pointer.offset(), pointer.length(), length)];
    int read = file.read(pointer.offset(), MemorySegment.ofArray(bytes));
    if (read < pointer.length()) throw damaged(pointer.offset(), "the file ends before the record");
    return read == bytes.length ? bytes : Arrays.copyOf(bytes, read);
  }

  /** Verifies a whole record, and returns its value. */
  byte[] valueOf(byte[] bytes, long offset) {
    MemorySegment record = MemorySegment.ofArray(bytes);
    var crc = new CRC32C();
    crc.update(bytes, ValueRecord.KEY_LENGTH_OFFSET, bytes.length - ValueRecord.KEY_LENGTH_OFFSET);
    requireChecksum(record, crc, offset);
    if (!ValueRecord.plausible(record, bytes.length)
        || ValueRecord.bytes(ValueRecord.keyLength(record), ValueRecord.valueLength(record)) != bytes.length) {
      throw damaged(offset, "the record there is not the " + bytes.length + " bytes of the pointer");
    }
    return Arrays.copyOfRange(bytes, ValueRecord.HEADER_BYTES + ValueRecord.keyLength(record), bytes.length);
  }

  /** Reads the value separately from the bytes before it, so that it is in memory only once. */
  private byte[] readLarge(ValuePointer pointer) {
    long offset = pointer.offset();
    byte[] head = new byte[ValueRecord.HEADER_BYTES];
    MemorySegment header = MemorySegment.ofArray(head);
    if (file.read(offset, header) != head.length) throw damaged(offset, "the file ends before the record");
    if (!ValueRecord.plausible(header, pointer.length())
        || ValueRecord.bytes(ValueRecord.keyLength(header), ValueRecord.valueLength(header)) != pointer.length()) {
      throw damaged(offset, "the record there is not the " + pointer.length() + " bytes of the pointer");
    }
    byte[] key = new byte[ValueRecord.keyLength(header)];
    byte[] value = new byte[ValueRecord.valueLength(header)];
    long valueOffset = offset + head.length + key.length;
    if (file.read(offset + head.length, MemorySegment.ofArray(key)) != key.length
        || file.read(valueOffset, MemorySegment.ofArray(value)) != value.length) {
      throw damaged(offset, "the file ends before the record");
    }
    var crc = new CRC32C();
    crc.update(head, ValueRecord.KEY_LENGTH_OFFSET, head.length - ValueRecord.KEY_LENGTH_OFFSET);
    crc.update(key);
    crc.update(value);
    requireChecksum(header, crc, offset);
    return value;
  }

  boolean verify(ValuePointer pointer) {
    return hasHeader && pointer.offset() >= SegmentHeader.BYTES
        && validRecordLength(pointer.offset()) == pointer.length();
  }

  /**
   * Returns the length of the record at {@code offset}, or -1 if there is no valid one. Reads in chunks, because the
   * length cannot be trusted before the checksum is verified.
   */
  long validRecordLength(long offset) {
    long limit = end - offset;
    if (limit < ValueRecord.HEADER_BYTES) return -1;
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment header = arena.allocate(ValueRecord.HEADER_BYTES);
      if (file.read(offset, header) != ValueRecord.HEADER_BYTES || !ValueRecord.plausible(header, limit)) return -1;
      long length = ValueRecord.bytes(ValueRecord.keyLength(header), ValueRecord.valueLength(header));
      MemorySegment chunk = arena.allocate(Math.min(length, CHUNK_BYTES));
      var crc = new CRC32C();
      long at = ValueRecord.KEY_LENGTH_OFFSET;
      while (at < length) {
        MemorySegment part = chunk.asSlice(0, Math.min(chunk.byteSize(), length - at));
        if (file.read(offset + at, part) != part.byteSize()) return -1;
        crc.update(part.asByteBuffer());
        at += part.byteSize();
      }
      return SegmentHeader.matches(ValueRecord.storedChecksum(header), (int) crc.getValue(), number) ? length : -1;
    }
  }

  /**
   * Passes every valid record to the visitor. After a damaged record it continues if the lengths in that record lead to
   * another valid one.
   */
  void visit(ValueStore.RecordVisitor visitor) {
    for (long at = SegmentHeader.BYTES; hasHeader && at < end;) {
      long length = validRecordLength(at);
      if (length > 0) {
        visit(at, (int) length, visitor);
      } else {
        length = lengthAt(at);
        if (length < 0 || validRecordLength(at + length) < 0) return;
      }
      at += length;
    }
  }

  private void visit(long at, int length, ValueStore.RecordVisitor visitor) {
    var header = MemorySegment.ofArray(new byte[ValueRecord.HEADER_BYTES]);
    file.read(at, header);
    byte[] key = new byte[ValueRecord.keyLength(header)];
    file.read(at + ValueRecord.HEADER_BYTES, MemorySegment.ofArray(key));
    visitor.record(header.get(ValueLayout.JAVA_BYTE, ValueRecord.FAMILY_OFFSET) & 0xff, key,
        new ValuePointer(bucket, number, at, length));
  }

  /** Returns the length of the record at an offset according to its header, or -1 if that is implausible. */
  private long lengthAt(long at) {
    var header = MemorySegment.ofArray(new byte[ValueRecord.HEADER_BYTES]);
    if (file.read(at, header) != ValueRecord.HEADER_BYTES || !ValueRecord.plausible(header, end - at)) return -1;
    return ValueRecord.bytes(ValueRecord.keyLength(header), ValueRecord.valueLength(header));
  }

  /** Returns the end of the contiguous valid records that start at {@code from}. */
  long validEnd(long from) {
    long at = from;
    for (long length = validRecordLength(at); length > 0; length = validRecordLength(at)) at += length;
    return at;
  }

  private void requireChecksum(MemorySegment record, CRC32C crc, long offset) {
    int stored = ValueRecord.storedChecksum(record);
    int computed = (int) crc.getValue();
    if (SegmentHeader.matches(stored, computed, number)) return;
    throw damaged(offset,
        String.format(Locale.ROOT, "record checksum 0x%08x, expected 0x%08x", computed ^ salt, stored));
  }

  CorruptException damaged(long offset, String what) {
    return new CorruptException(damageMessage(offset, what)
        + ". Nothing was changed. Run `nokv-launcher check --workdir D`, then restore from a backup or `repair`.");
  }

  String damageMessage(long offset, String what) {
    return file.path() + " is damaged at offset " + offset + " (" + what + ")";
  }
}

package nokv.protocol.resp.commands.type.string;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Objects;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.StringBody;
import nokv.protocol.resp.wire.RedisError;
import org.jspecify.annotations.Nullable;

/*
 * How a large string is changed in place
 *
 * A string is stored whole in one record, the metadata record or a `StringBody`. A change of one byte then
 * rewrites the whole string. So when a command changes a part of a string larger than MAX_WHOLE_BYTES, the string is
 * split into pieces: element records of PIECE_BYTES each, by number, and a metadata record with the length. From then
 * on, a change writes the affected pieces and the metadata record, and a partial read reads only its pieces. SET stores
 * the string whole again, whatever its size.
 *
 * A piece is stored without its trailing zeros, and a piece of zeros is not stored. So a bitmap with a single bit at
 * 2^32 - 1 has two records.
 */

/**
 * The string at a key, for commands that read or change a part of it; see {@code docs/reference/formats/redis.md}.
 * Changes are buffered until {@link #save}. An instance lives for one command call.
 */
public final class StringValue {
  /** Size of a piece. Larger: each change writes more. Smaller: a GET of the whole string takes longer. */
  static final int PIECE_BYTES = 1 << 10;
  static final int MAX_WHOLE_BYTES = 4 << 10;
  private static final byte[] NOTHING = {};

  private final Keyspace keys;
  private final byte[] key;
  /** The stored metadata record, or the body to which it refers; null = the key does not exist. */
  private final @Nullable Entry entry;
  /** Null = no body is stored. */
  private @Nullable LargeString replacedBody;
  private long expiryMillis;
  /** The metadata record, with the value at {@link Metadata#STRING_OFFSET}; null = the string is in pieces. */
  private byte @Nullable [] wholeRecord;
  private @Nullable StringPieces pieces;
  private long length;
  /** Number of the buffered piece, which was read or written last; -1 = none. */
  private int bufferedNumber = -1;
  private byte[] bufferedPiece = NOTHING;
  private boolean pieceStored;
  private boolean pieceChanged;
  /** No piece that begins at or after this offset is stored, so none is read. */
  private long storedEnd;

  /** Receives the content of a string in order. */
  public interface ByteConsumer {
    /**
     * Processes the next bytes.
     *
     * @param offset offset of the bytes in the string; any gap before it contains zeros
     * @param bytes must not be changed or kept
     * @return true to continue
     */
    boolean read(long offset, byte[] bytes, int from, int count);
  }

  /**
   * @param stored the metadata record, null = the key does not exist. If other threads can write, all reads must use
   *     one snapshot
   */
  private StringValue(Keyspace keys, byte[] key, @Nullable Entry stored) {
    this.keys = keys;
    this.key = key;
    this.entry = stored == null ? null : LargeString.resolve(keys, key, stored);
    if (stored != null && StringBody.isReference(stored.value())) replacedBody = new LargeString(keys, key, stored);
    this.expiryMillis = entry == null ? 0 : entry.expiryMillis();
    byte[] record = entry == null ? Metadata.string(0) : entry.value();
    if (entry != null && Metadata.hasElements(record)) {
      pieces = new StringPieces(keys, key, entry);
      length = pieces.size;
      storedEnd = length;
    } else {
      keys.heap.count(record.length);
      wholeRecord = record;
      length = Metadata.stringLength(record);
    }
  }

  /**
   * Returns the string at the key, or null. Metadata record and pieces are read from one snapshot.
   *
   * @throws RedisError if the key has another type
   */
  public static @Nullable StringValue find(Keyspace keys, byte[] key) {
    Entry entry = keys.entry(key);
    if (entry != null && Metadata.hasElements(entry.value()) && !keys.view.hasSnapshot()) {
      keys.view.pinSnapshot();
      entry = keys.entry(key);
    }
    if (entry == null) return null;
    Metadata.check(entry.value(), Type.STRING);
    return new StringValue(keys, key, entry);
  }

  /** Returns the string at the key, or an empty string, which is stored by {@link #save}. */
  public static StringValue findOrCreate(Keyspace keys, byte[] key) {
    StringValue found = find(keys, key);
    return found != null ? found : new StringValue(keys, key, null);
  }

  /** Returns the string that a metadata record describes, which was read from the snapshot of the keyspace. */
  public static byte[] bytesOf(Keyspace keys, byte[] key, Entry entry) {
    Metadata.check(entry.value(), Type.STRING);
    if (Metadata.hasElements(entry.value())) return new StringValue(keys, key, entry).bytes();
    return Arrays.copyOfRange(entry.value(), Metadata.STRING_OFFSET, entry.value().length);
  }

  /** Returns the offset in the string at which the piece of an element record begins. */
  public static long pieceOffset(byte[] element) {
    return (long) ByteBuffer.wrap(element).getInt() * PIECE_BYTES;
  }

  public long length() {
    return length;
  }

  public byte[] bytes() {
    return bytes(0, length);
  }

  /** Returns the bytes from one offset, inclusive, to another, exclusive. */
  public byte[] bytes(long from, long to) {
    byte[] bytes = keys.heap.newBytes((int) (to - from));
    read(from, to, (offset, source, start, count) -> {
      System.arraycopy(source, start, bytes, (int) (offset - from), count);
      return true;
    });
    return bytes;
  }

  /**
   * Reads the bytes from one offset, inclusive, to another, exclusive, up to the end of the string. Runs of zeros may
   * be skipped.
   */
  public void read(long from, long to, ByteConsumer reader) {
    long end = Math.min(to, length);
    if (from >= end) return;
    if (wholeRecord != null) {
      reader.read(from, wholeRecord, (int) (Metadata.STRING_OFFSET + from), (int) (end - from));
      return;
    }
    if (end - from <= PIECE_BYTES) {
      for (long start = from / PIECE_BYTES * PIECE_BYTES; start < end; start += PIECE_BYTES) {
        find((int) (start / PIECE_BYTES));
        if ((pieceStored || pieceChanged) && !passOverlap(start, bufferedPiece, from, end, reader)) return;
      }
      return;
    }
    writePiece();
    var range = new KeyRange(pieceKey((int) (from / PIECE_BYTES)), pieceKey((int) ((end - 1) / PIECE_BYTES) + 1));
    try (var iterator = Objects.requireNonNull(pieces).iterator(ElementKind.STRING_PIECE, range,
        Direction.FORWARD)) {
      while (iterator.next()) {
        if (!passOverlap(pieceOffset(iterator.element()), iterator.value(), from, end, reader)) return;
      }
    }
  }

  /** Passes the part of a piece that lies within the range; the piece starts at offset {@code start}. */
  private static boolean passOverlap(long start, byte[] stored, long from, long end, ByteConsumer reader) {
    int first = (int) Math.max(0, from - start);
    int limit = (int) Math.min(stored.length, end - start);
    return first >= limit || reader.read(start + first, stored, first, limit - first);
  }

  static byte[] pieceKey(int number) {
    return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
  }

  /** Returns the byte at an offset, or zero after the end. */
  public byte byteAt(long offset) {
    if (offset >= length) return 0;
    if (wholeRecord != null) return wholeRecord[(int) (Metadata.STRING_OFFSET + offset)];
    find((int) (offset / PIECE_BYTES));
    return bufferedPiece[(int) (offset % PIECE_BYTES)];
  }

  /** Extends the string with zeros to at least this length. */
  public void extend(long to) {
    if (to <= length) return;
    if (to > MAX_WHOLE_BYTES) splitIntoPieces(to);
    if (wholeRecord != null) wholeRecord = Arrays.copyOf(wholeRecord, (int) (Metadata.STRING_OFFSET + to));
    length = to;
  }

  /** Overwrites the bytes at an offset. Extends the string if necessary. */
  public void write(long offset, byte[] bytes) {
    extend(offset + bytes.length);
    if (length > MAX_WHOLE_BYTES) splitIntoPieces(length);
    if (wholeRecord != null) {
      System.arraycopy(bytes, 0, wholeRecord, (int) (Metadata.STRING_OFFSET + offset), bytes.length);
      return;
    }
    for (int done = 0; done < bytes.length;) {
      long at = offset + done;
      find((int) (at / PIECE_BYTES));
      int inside = (int) (at % PIECE_BYTES);
      int count = Math.min(bytes.length - done, PIECE_BYTES - inside);
      System.arraycopy(bytes, done, bufferedPiece, inside, count);
      pieceChanged = true;
      done += count;
    }
  }

  public void write(long offset, byte octet) {
    write(offset, new byte[] {octet});
  }

  /**
   * Replaces the content; only {@link #save} may follow. A string in pieces that keeps its length stays in pieces, and
   * only those that differ are written. Otherwise partial and whole changes in turn would convert it each time.
   */
  public void replace(byte[] bytes) {
    if (wholeRecord == null && bytes.length == length) {
      byte[] old = bytes();
      for (int from = 0; from < bytes.length; from += PIECE_BYTES) {
        int to = Math.min(from + PIECE_BYTES, bytes.length);
        if (!Arrays.equals(old, from, to, bytes, from, to)) write(from, Arrays.copyOfRange(bytes, from, to));
      }
      return;
    }
    // Pieces that this transaction has created are deleted with their metadata record, so it must exist.
    if (wholeRecord == null && (entry == null || !Metadata.hasElements(entry.value()))) save();
    wholeRecord = Metadata.string(bytes);
    length = bytes.length;
  }

  /** @param to the length after the current change */
  private void splitIntoPieces(long to) {
    byte[] record = wholeRecord;
    if (record == null) return;
    if (entry != null) StringSplitter.splitIfLarge(keys, key, entry);
    wholeRecord = null;
    pieces = new StringPieces(keys, key, to);
    for (int at = Metadata.STRING_OFFSET, next = 0; at < record.length; at += PIECE_BYTES, next++) {
      putPiece(next, record, at, Math.min(at + PIECE_BYTES, record.length));
    }
  }

  /**
   * Writes a piece without its trailing zeros.
   *
   * @return false if the piece contains only zeros and was not written
   */
  private boolean putPiece(int which, byte[] bytes, int from, int to) {
    int end = endWithoutZeros(bytes, from, to);
    if (end > from) {
      storedEnd = Math.max(storedEnd, (long) which * PIECE_BYTES + 1);
      Objects.requireNonNull(pieces).put(ElementKind.STRING_PIECE, pieceKey(which),
          Arrays.copyOfRange(bytes, from, end));
    }
    return end > from;
  }

  /** Returns the end of the part between two offsets without its trailing zeros. */
  static int endWithoutZeros(byte[] bytes, int from, int to) {
    int end = to;
    while (end > from && bytes[end - 1] == 0) end--;
    return end;
  }

  /** Loads a piece into the buffer. */
  private void find(int which) {
    if (which == bufferedNumber) return;
    writePiece();
    byte[] stored = (long) which * PIECE_BYTES >= storedEnd
        ? null
        : Objects.requireNonNull(pieces).get(ElementKind.STRING_PIECE, pieceKey(which));
    pieceStored = stored != null;
    bufferedPiece = stored == null ? new byte[PIECE_BYTES] : Arrays.copyOf(stored, PIECE_BYTES);
    bufferedNumber = which;
  }

  private void writePiece() {
    if (!pieceChanged) return;
    pieceChanged = false;
    boolean stored = putPiece(bufferedNumber, bufferedPiece, 0, PIECE_BYTES);
    // only zeros are left: delete the old piece
    if (!stored && pieceStored)
      Objects.requireNonNull(pieces).delete(ElementKind.STRING_PIECE, pieceKey(bufferedNumber));
    pieceStored = stored;
  }

  /** Writes the changes and the metadata record. The expiry stays as it is. */
  public void save() {
    if (replacedBody != null) replacedBody.clear();
    replacedBody = null;
    if (wholeRecord == null) {
      writePiece();
      Objects.requireNonNull(pieces).size = length;
    }
    keys.put(key, wholeRecord != null ? wholeRecord : Objects.requireNonNull(pieces).record(), expiryMillis);
  }

  /** Like {@link #save}, but removes the expiry, for a string that replaces the old one. */
  public void saveWithoutExpiry() {
    expiryMillis = 0;
    save();
  }
}

package nokv.runtime.standby;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.runtime.version.FormatLevel;
import org.jspecify.annotations.Nullable;

/**
 * The stored state of a standby, see {@code docs/reference/formats/standby.md}.
 * <pre>
 *  0        1       2    10          18        26          34       35
 *  +--------+-------+----+-----------+---------+-----------+--------+-------------+
 *  | level  | phase | id | source id | version | confirmed | family | key, source |
 *  +--------+-------+----+-----------+---------+-----------+--------+-------------+
 * </pre>
 * Little-endian. Key and source each have their length in front (4 bytes).
 *
 * @param phase what the data are
 * @param id random; identifies this standby at its source
 * @param source the address or file by which the source was last reached
 * @param position how far the source was read
 */
public record StandbyRecord(Phase phase, long id, String source, Position position) {
  private static final int FIXED_BYTES = 3 + 4 * Long.BYTES + 2 * Integer.BYTES;

  /** What the data of a standby are. */
  public enum Phase {
    /** A part of the first copy. */
    COPYING('c'),
    /** The state of the source at the position. */
    FOLLOWING('f'),
    /** A mixture of two states. The rest of the changes up to the position is stored here, but not applied yet. */
    APPLYING('a'),
    /** The store's own: it is no longer a standby. */
    PROMOTED('p');

    private final char code;

    Phase(char code) {
      this.code = code;
    }

    /**
     * Returns the stored form.
     *
     * @return the value at {@link StandbyRecord#phaseKey}
     */
    public byte[] encode() {
      return new byte[] {(byte) code};
    }

    private Phase restored() {
      return this == FOLLOWING ? PROMOTED : this;
    }

    static Phase decode(byte... value) {
      for (Phase phase : values()) if (value.length == 1 && phase.code == value[0]) return phase;
      throw foreignException();
    }
  }

  /**
   * How far the source was read.
   *
   * @param sourceId random; identifies the source
   * @param version a version of the source; 0 = it has no feed for this standby yet
   * @param confirmed version of a write of the feed's record that followed every change received. A source that lacks
   *     this write may have lost such changes. 0 = no data have been sent yet, and the version may still change
   * @param family during the first copy, the column family in which it continues
   * @param key during the first copy, the key at which it continues
   */
  public record Position(long sourceId, long version, long confirmed, int family, byte[] key) {
    /** Before the first answer of the source. */
    public static final Position NONE = new Position(0, 0, 0, 0, new byte[0]);
  }

  /**
   * Returns the key of the record in {@link ColumnFamily#STANDBY}.
   *
   * @return a new array
   */
  public static byte[] key() {
    return FormatLevel.key();
  }

  /**
   * Returns the key at which a cluster repeats the phase. It is written only when the phase changes, so its readers do
   * not meet the locks of each round.
   *
   * @return a new array
   */
  public static byte[] phaseKey() {
    return new byte[] {3};
  }

  /**
   * Returns the name of this standby's feed at the source.
   *
   * @return the name
   */
  public String feed() {
    return "standby-" + HexFormat.of().toHexDigits(id);
  }

  /**
   * Returns a copy in another phase.
   *
   * @param next the phase
   * @return the copy
   */
  public StandbyRecord in(Phase next) {
    return new StandbyRecord(next, id, source, position);
  }

  /**
   * Converts an entry of {@link ColumnFamily#STANDBY} for a restored backup, which must not use the feed of the standby
   * that was backed up. It is a promoted store or, if its data are incomplete, another standby.
   *
   * @param key the entry's key
   * @param value its value in the backup
   * @return its value in the restored store
   */
  public static byte[] restoredValue(byte[] key, byte[] value) {
    if (Arrays.equals(key, phaseKey())) return Phase.decode(value).restored().encode();
    if (!Arrays.equals(key, key()) || !FormatLevel.hasStandbyRecord(value)) return value;
    StandbyRecord record = decode(value);
    return new StandbyRecord(record.phase.restored(), record.id + 1, record.source, record.position).encode();
  }

  /**
   * Returns the stored form.
   *
   * @return the value of the record's entry
   */
  public byte[] encode() {
    byte[] name = source.getBytes(StandardCharsets.UTF_8);
    return ByteBuffer.allocate(FIXED_BYTES + position.key.length + name.length).order(ByteOrder.LITTLE_ENDIAN)
        .put((byte) FormatLevel.CURRENT).put((byte) phase.code).putLong(id).putLong(position.sourceId)
        .putLong(position.version).putLong(position.confirmed).put((byte) position.family)
        .putInt(position.key.length).put(position.key).putInt(name.length).put(name).array();
  }

  /**
   * Returns the record of a store that is a standby. Preview.
   *
   * @param stored the value of {@link #key}; null = there is none
   * @return null if the store never was a standby, or was promoted
   */
  public static @Nullable StandbyRecord unpromoted(byte @Nullable [] stored) {
    StandbyRecord record = stored == null || !FormatLevel.hasStandbyRecord(stored) ? null : decode(stored);
    return record == null || record.phase == Phase.PROMOTED ? null : record;
  }

  /**
   * Reads a stored record.
   *
   * @param value what {@link #encode} returned
   * @return the record
   * @throws TooNewException if a later release wrote it
   * @throws CorruptException if it is something else
   */
  public static StandbyRecord decode(byte[] value) {
    var buffer = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
    try {
      var _ = FormatLevel.decode(new byte[] {buffer.get()}); // refuses a later level
      Phase phase = Phase.decode(buffer.get());
      long id = buffer.getLong();
      var position = new Position(buffer.getLong(), buffer.getLong(), buffer.getLong(), buffer.get() & 0xff,
          bytes(buffer));
      return new StandbyRecord(phase, id, new String(bytes(buffer), StandardCharsets.UTF_8), position);
    } catch (BufferUnderflowException e) {
      throw foreignException();
    }
  }

  private static CorruptException foreignException() {
    return new CorruptException("a record in column family " + ColumnFamily.STANDBY.id() + " is not that of a "
        + "standby; another program wrote it");
  }

  private static byte[] bytes(ByteBuffer buffer) {
    int length = buffer.getInt();
    if (length < 0 || length > buffer.remaining()) throw new BufferUnderflowException();
    byte[] bytes = new byte[length];
    buffer.get(bytes);
    return bytes;
  }
}

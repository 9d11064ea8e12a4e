package nokv.protocol.resp.replication.primary;

import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.rdb.RdbDialect;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.commands.rdb.RecordCode;
import nokv.protocol.resp.commands.storage.data.KeyIterator;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.SystemRecords;
import nokv.protocol.resp.commands.storage.record.ChangesName;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.type.StoredValue;
import nokv.protocol.resp.wire.Glob;
import org.jspecify.annotations.Nullable;

/**
 * Writes a whole RDB file: function libraries and keys of a store at one point in time. Keys are written in the order
 * of the store, in which those of several databases alternate; the format allows that.
 */
public final class RdbFileWriter {
  /**
   * The keys to write.
   *
   * @param database -1 = all databases
   */
  public record Selection(int database, Glob pattern) {
    public static final Selection ALL = new Selection(-1, new Glob(new byte[] {'*'}));
    public static final Selection NONE = new Selection(-2, ALL.pattern);
  }

  /** Receives each written key. */
  @FunctionalInterface
  public interface KeyListener {
    /**
     * Called after a key was written.
     *
     * @param expiryMillis in the store's time; 0 = never
     * @param fieldExpiryMillis when the next field of a hash expires; 0 = none does
     */
    void onKey(int database, byte[] key, long expiryMillis, long fieldExpiryMillis);
  }

  private final RdbWriter out;
  private final Keyspace keys;
  /** Null = the version is known from the start. */
  private final @Nullable Consumer<byte[]> newHeader;
  /** The lowest version that has the encoding of everything written so far. */
  private int version;
  /** The database of the last key; -1 = none was written. */
  private int database = -1;
  private long written;

  /**
   * Creates a writer of one file.
   *
   * @param keys reads from one snapshot
   * @param newHeader replaces the first bytes of the file at the end, when it is known which version of the format the
   *     keys need
   */
  public RdbFileWriter(RdbWriter out, Keyspace keys, Consumer<byte[]> newHeader) {
    this(out, keys, RdbWriter.VERSION, newHeader);
  }

  /**
   * Creates a writer of a file whose first bytes cannot be replaced.
   *
   * @param version from {@link #findVersion}
   */
  RdbFileWriter(RdbWriter out, Keyspace keys, int version) {
    this(out, keys, version, null);
  }

  private RdbFileWriter(RdbWriter out, Keyspace keys, int version, @Nullable Consumer<byte[]> newHeader) {
    this.out = out;
    this.keys = keys;
    this.version = version;
    this.newHeader = newHeader;
  }

  /**
   * Returns the lowest version that has the encoding of the selected keys. Reads all of them, but few of their values.
   *
   * @param progress runs after each key
   */
  static int findVersion(Keyspace keys, Selection selection, RdbDialect dialect, Runnable progress) {
    var version = new int[] {RdbWriter.VERSION};
    forEachValue(keys, selection, value -> {
      version[0] = Math.max(version[0], value.type().rdbVersion(value, dialect));
      progress.run();
    });
    return version[0];
  }

  /** Passes each selected value, while its database is that of {@code keys}. */
  private static void forEachValue(Keyspace keys, Selection selection, Consumer<StoredValue> action) {
    if (selection.database < -1) return;
    var range = KeyRange.prefix(RedisKey.prefix(selection.pattern.literalPrefix()));
    try (var iterator = new KeyIterator(keys.scan(range, Direction.FORWARD), selection.database)) {
      while (iterator.next()) {
        byte[] key = iterator.key();
        if (!selection.pattern.matches(key) || ChangesName.isOne(key)) continue;
        keys.database(iterator.database());
        var entry = new Entry(iterator.encodedKey(), iterator.record(), 0, iterator.expiryMillis());
        action.accept(new StoredValue(keys, key, entry));
      }
    }
  }

  /**
   * Writes the file and passes all of it on.
   *
   * @param about fields that describe the file, such as {@code redis-ver}
   * @return number of keys
   */
  public long write(Map<String, String> about, Selection selection, KeyListener listener) {
    byte[] first = RdbWriter.header(version);
    out.writeBytes(first, 0, first.length);
    about.forEach((name, value) -> {
      out.writeType(RecordCode.INFORMATION);
      out.writeString(name.getBytes(StandardCharsets.UTF_8));
      out.writeString(value.getBytes(StandardCharsets.UTF_8));
    });
    SystemRecords.forEach(keys, SystemRecords.FUNCTION_LIBRARY, (name, library) -> {
      out.writeType(RecordCode.FUNCTION);
      out.writeString(library, 1, library.length - 1);
    });
    long aheadMillis = keys.view.clockOffsetMillis();
    forEachValue(keys, selection, value -> writeKey(value, aheadMillis, listener));
    out.writeType(RecordCode.END);
    byte[] last = RdbWriter.header(version);
    out.finishFile(first, last);
    if (newHeader != null) newHeader.accept(last);
    return written;
  }

  private void writeKey(StoredValue value, long aheadMillis, KeyListener listener) {
    if (keys.database() != database) {
      database = keys.database();
      out.writeType(RecordCode.DATABASE);
      out.writeLength(database);
    }
    Entry entry = value.entry();
    long expiryMillis = Metadata.expiryMillis(entry);
    if (expiryMillis != 0) {
      out.writeType(RecordCode.EXPIRY_MILLIS);
      out.writeLittleEndian(expiryMillis - aheadMillis, Long.BYTES);
    }
    if (newHeader != null) version = Math.max(version, value.type().rdbVersion(value, out.dialect()));
    out.writeType(value.type().rdbForm(value, out.dialect()).code());
    out.writeString(value.key());
    value.type().dump(value, out);
    written++;
    listener.onKey(database, value.key(), entry.expiryMillis(), Metadata.nextFieldExpiryMillis(entry.value()));
  }
}

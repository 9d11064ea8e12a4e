package nokv.protocol.resp.commands.rdb;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.rdb.RdbReader.RdbFormatException;
import nokv.protocol.resp.commands.storage.collection.ValuePart;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.runtime.text.Keys;
import org.jspecify.annotations.Nullable;

/**
 * Reads whole RDB files of Redis and Valkey, of every version. A file begins with a magic word and its version. Then
 * follow records, each with a one-byte code: keys with their values, and the codes of this class for everything else.
 * The last one is {@link RecordCode#END}, with a checksum of all bytes before it.
 */
public final class RdbFileReader {
  /** The newest Valkey whose files this build reads. A primary chooses the format of a snapshot by it. */
  public static final String NEWEST_VALKEY = "9.2.0";

  /** Longer strings are handed on in parts. */
  private static final long MAX_WHOLE_STRING_BYTES = HeapGuard.share(16, 32 << 20);

  private static final byte[] REDIS = "REDIS".getBytes(StandardCharsets.ISO_8859_1);
  private static final byte[] VALKEY = "VALKEY".getBytes(StandardCharsets.ISO_8859_1);

  private static final byte[] REDIS_VERSION = "redis-ver".getBytes(StandardCharsets.ISO_8859_1);
  private static final byte[] KEYDB_ELEMENT = "keydb-subexpire-key".getBytes(StandardCharsets.ISO_8859_1);
  private static final byte[] KEYDB_ELEMENT_EXPIRY = "keydb-subexpire-when".getBytes(StandardCharsets.ISO_8859_1);

  /** Receives the content of a file. For each key: {@link #beginKey}, its value in parts, {@link #endKey}. */
  public interface Contents extends ElementDecoder.Elements, StreamDecoder.Contents {
    /**
     * Begins a key.
     *
     * @param type null = the value cannot be read
     * @param expiryMillis since 1970; 0 = none
     */
    void beginKey(int database, byte[] key, @Nullable Type type, long expiryMillis);

    /** Receives the value of a string. */
    void string(byte[] value);

    /** Receives a long string instead of {@link #string}, see {@link RdbReader.Parts}. */
    void stringPart(long offset, byte[] bytes);

    /** Receives a part of a module's value. */
    void part(ValuePart part);

    /** Returns the modules whose formats are read. */
    Modules modules();

    void endKey();

    /** Receives the version of the Redis that has written the file, if the file has it. */
    default void writtenBy(String redisVersion) {}

    /** Receives the code of a function library. */
    void library(byte[] code);

    /** Called for data that have no counterpart here. */
    void leaveOut(String what);
  }

  private final RdbReader in;
  private final String source;
  private final Contents contents;
  private int database;
  private byte @Nullable [] key;

  private RdbFileReader(RdbReader in, String source, Contents contents) {
    this.in = in;
    this.source = source;
    this.contents = contents;
  }

  /** Returns true if a file that begins with these bytes is an RDB file, or has one at its start. */
  public static boolean isRdb(byte[] start) {
    return startsWith(start, REDIS) || startsWith(start, VALKEY);
  }

  private static boolean startsWith(byte[] bytes, byte[] start) {
    return bytes.length >= start.length && Arrays.equals(bytes, 0, start.length, start, 0, start.length);
  }

  /**
   * Reads a file up to its end.
   *
   * @param source its name, for errors
   * @throws CorruptException if it is damaged, naming the offset and the key; what was read before has been handed on
   * @throws TooNewException if a later version has written it
   */
  public static void read(RdbReader in, String source, Contents contents) {
    var file = new RdbFileReader(in, source, contents);
    try {
      int version = file.version();
      in.setVersion(version);
      file.records();
      if (version >= RdbVersion.FIRST_WITH_CHECKSUM) file.verifyChecksum();
    } catch (RdbFormatException e) {
      throw file.damaged(String.valueOf(e.getMessage()));
    }
  }

  private CorruptException damaged(String reason) {
    byte[] current = key;
    return new CorruptException(source + " is damaged at offset " + in.position()
        + (current == null ? "" : ", in key \"" + Keys.format(current) + "\" of database " + database) + ": " + reason);
  }

  private int version() {
    byte[] start = in.readBytes(REDIS.length);
    byte[] digits;
    if (Arrays.equals(start, REDIS)) {
      digits = in.readBytes(4);
    } else if (startsWith(VALKEY, start) && in.readByte() == 'Y') {
      digits = in.readBytes(3);
    } else {
      throw new RdbFormatException("it does not begin with REDIS or VALKEY, as RDB files do");
    }
    for (byte digit : digits) {
      if (digit < '0' || digit > '9') throw new RdbFormatException("its version is not a number");
    }
    int version = Integer.parseInt(new String(digits, StandardCharsets.ISO_8859_1));
    if (!RdbVersion.isKnown(version)) {
      throw new TooNewException(source + " has RDB version " + version + "; this build reads up to "
          + RdbVersion.NEWEST_REDIS + " of Redis and " + RdbVersion.NEWEST_VALKEY
          + " of Valkey. Use a newer build, or an AOF without RDB preamble");
    }
    return version;
  }

  private void verifyChecksum() {
    long computed = in.checksum();
    long stored = in.readLittleEndian(Long.BYTES);
    if (stored != 0 && stored != computed) {
      throw new RdbFormatException("the checksum of the file is wrong, so any of its keys can be damaged");
    }
  }

  private void records() {
    long expiry = 0;
    while (true) {
      int code = in.readByte();
      switch (code) {
        case RecordCode.END -> {
          return;
        }
        case RecordCode.DATABASE -> database = (int) Math.min(in.readCount(), Integer.MAX_VALUE);
        case RecordCode.EXPIRY_MILLIS -> expiry = in.readLittleEndian(Long.BYTES);
        case RecordCode.EXPIRY_SECONDS -> expiry = in.readLittleEndian(Integer.BYTES) * 1000;
        case RecordCode.DATABASE_SIZES -> skipLengths(2);
        case RecordCode.SLOT_SIZES -> skipLengths(3);
        case RecordCode.INFORMATION -> {
          byte[] field = in.readString();
          byte[] value = in.readString();
          if (Arrays.equals(field, REDIS_VERSION)) contents.writtenBy(new String(value, StandardCharsets.ISO_8859_1));
        }
        case RecordCode.FIELD_NAMES -> {
          if (in.isOfValkey()) throw new RdbFormatException("a command within the file, which cannot be imported");
          in.readFieldNames();
        }
        case RecordCode.KEEP_KEY -> {
          // concerns eviction only
        }
        case RecordCode.IDLE_TIME -> in.readLength();
        case RecordCode.FREQUENCY -> in.readByte();
        case RecordCode.FUNCTION -> contents.library(in.readString());
        case RecordCode.MODULE_DATA -> {
          contents.leaveOut("data of module " + ModuleDump.formatName(in.readLength()));
          ModuleDump.skip(in);
        }
        case RecordCode.KEY_METADATA -> {
          if (in.isOfValkey()) throw new RdbFormatException("the state of a slot migration, which cannot be imported");
          skipKeyMetadata();
        }
        case RecordCode.FUNCTION_OF_RELEASE_CANDIDATE ->
          throw new RdbFormatException("a function in the format of a release candidate of Redis 7.0");
        default -> {
          value(code, expiry);
          expiry = 0;
        }
      }
    }
  }

  private void skipLengths(int count) {
    for (int i = 0; i < count; i++) in.readLength();
  }

  private void value(int code, long expiry) {
    byte[] name = in.readString();
    key = name;
    if (code == ValueCode.STRING) {
      contents.beginKey(database, name, Type.STRING, expiry);
      byte[] whole = in.readString(MAX_WHOLE_STRING_BYTES, contents::stringPart);
      if (whole != null) contents.string(whole);
    } else if (StreamDecoder.isStream(code)) {
      contents.beginKey(database, name, Type.STREAM, expiry);
      StreamDecoder.decode(in, code, contents);
    } else if (code == ValueCode.BITMAP) {
      contents.beginKey(database, name, Type.STRING, expiry);
      long length = in.readLength();
      contents.string(RoaringDecoder.decode(in.readString(), length));
    } else if (code == ValueCode.ARRAY) {
      contents.beginKey(database, name, null, expiry);
      contents.leaveOut("arrays");
      skipArray();
    } else if (code == ValueCode.RATE_LIMIT) {
      contents.beginKey(database, name, null, expiry);
      contents.leaveOut("rate limits");
      in.readLength();
    } else if (code == ValueCode.PATH_HASH_VALKEY && in.isOfValkey()) {
      contents.beginKey(database, name, null, expiry);
      contents.leaveOut("path hashes");
      skipPathHash();
    } else if (code == ValueCode.MODULE) {
      moduleValue(name, expiry);
    } else if (code == ValueCode.KEYDB_CRON) {
      contents.beginKey(database, name, null, expiry);
      contents.leaveOut("scripts that KeyDB runs by itself");
      skipKeyDbCron();
    } else {
      if (code == ValueCode.MODULE_UNMARKED) {
        throw new RdbFormatException("the value of a module in the format of a release candidate of Redis 4.0");
      }
      contents.beginKey(database, name, ElementDecoder.type(code), expiry);
      ElementDecoder.decode(in, code, contents);
    }
    readElementExpiries();
    contents.endKey();
    key = null;
  }

  /** KeyDB stores the expiry of an element after its key, in two fields like those that describe the file. */
  private void readElementExpiries() {
    byte[] element = {};
    while (in.isNext(RecordCode.INFORMATION)) {
      in.readByte();
      byte[] field = in.readString();
      byte[] value = in.readString();
      if (Arrays.equals(field, KEYDB_ELEMENT)) {
        element = value;
      } else if (Arrays.equals(field, KEYDB_ELEMENT_EXPIRY)) {
        if (!RedisNumbers.isLong(value)) throw new RdbFormatException("the expiry of an element is not a number");
        contents.expireField(element, RedisNumbers.parseLong(value, 0, value.length));
      }
    }
  }

  /** Skips a script, its start and interval, and the lists of its keys and arguments. */
  private void skipKeyDbCron() {
    in.readString();
    in.readBytes(2 * Long.BYTES);
    for (int list = 0; list < 2; list++) {
      for (long left = in.readLength(); left > 0; left--) in.readString();
    }
  }

  /** Skips the values with their positions, after the position for the next insertion, if there is one. */
  private void skipArray() {
    long count = in.readCount();
    if (in.readLength() != 0) in.readLength();
    for (; count > 0; count--) {
      in.readLength();
      long kind = in.readLength();
      if (kind == 0 || kind == 3) in.readString();
      else if (kind == 1 || kind == 2) in.readBytes(Long.BYTES);
      else throw new RdbFormatException("an array has a value of the unknown kind " + kind);
    }
  }

  /** Skips a hash of hashes. */
  private void skipPathHash() {
    for (long paths = in.readCount(); paths > 0; paths--) {
      in.readString();
      for (long fields = in.readCount(); fields > 0; fields--) {
        in.readString();
        in.readString();
      }
    }
  }

  private void moduleValue(byte[] name, long expiry) {
    long id = in.readLength();
    String unreadable = ModuleDump.unreadable(id, contents.modules());
    contents.beginKey(database, name, unreadable == null ? Type.MODULE : null, expiry);
    if (unreadable == null) {
      ModuleDump.decode(in, id, contents.modules(), contents::part);
    } else {
      contents.leaveOut(unreadable);
      ModuleDump.skip(in);
    }
  }

  private void skipKeyMetadata() {
    contents.leaveOut("metadata of modules");
    for (long classes = in.readLength(); classes > 0; classes--) {
      in.readLittleEndian(Integer.BYTES);
      ModuleDump.skip(in);
    }
  }
}

package nokv.protocol.resp.commands.rdb;

import java.util.Objects;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.protocol.resp.commands.data.ElementIterator;
import nokv.protocol.resp.commands.data.Keyspace;
import nokv.protocol.resp.commands.data.Metadata;
import nokv.protocol.resp.commands.data.ModuleCollection;
import nokv.protocol.resp.commands.data.RedisCollection;
import nokv.protocol.resp.commands.data.RedisHash;
import nokv.protocol.resp.commands.data.RedisStream;
import nokv.protocol.resp.commands.data.SortedSet;
import nokv.protocol.resp.commands.data.StringValue;
import nokv.redis.SortedSetValue.ScoredMember;

/**
 * Writes the value of a key in the plain encoding of its type, which the most versions of Redis read. Elements are
 * written while they are read, so memory does not depend on their number.
 */
public final class ValueWriter {
  private ValueWriter() {}

  /**
   * Returns the {@link ValueCode} of a value.
   *
   * @param record the key's metadata record
   */
  public static int code(byte[] record) {
    return switch (Metadata.type(record)) {
      case STRING -> ValueCode.STRING;
      case LIST -> ValueCode.LIST;
      case SET -> ValueCode.SET;
      case ZSET -> ValueCode.ZSET;
      case HASH -> Metadata.hasExpiringFields(record) ? ValueCode.HASH_EXPIRING : ValueCode.HASH;
      case STREAM -> ValueCode.STREAM_2;
      case MODULE -> ValueCode.MODULE;
    };
  }

  /**
   * Returns the lowest RDB version that has the encoding of a value.
   *
   * @param record the key's metadata record
   */
  public static int version(byte[] record) {
    return switch (Metadata.type(record)) {
      case STRING, LIST, SET -> RdbWriter.FIRST_VERSION;
      case HASH -> Metadata.hasExpiringFields(record) ? RdbWriter.EXPIRING_FIELDS_VERSION : RdbWriter.FIRST_VERSION;
      case ZSET, MODULE -> RdbWriter.BINARY_SCORES_VERSION;
      case STREAM -> RdbWriter.VERSION;
    };
  }

  /** Returns a value as DUMP replies it; the parameters are those of {@link #write}. */
  public static byte[] payload(Keyspace keys, byte[] key, Entry entry) {
    var out = new RdbWriter();
    out.writeType(code(entry.value()));
    write(out, keys, key, entry);
    return out.finish(version(entry.value()));
  }

  /**
   * Writes a value without its code.
   *
   * @param keys reads from one snapshot
   * @param entry the key's metadata record
   */
  public static void write(RdbWriter out, Keyspace keys, byte[] key, Entry entry) {
    switch (Metadata.type(entry.value())) {
      case STRING -> string(out, keys, key, entry);
      case LIST -> elements(out, RedisCollection.of(keys, key, entry), RedisCollection.LIST_ITEM, false, true);
      case SET -> elements(out, RedisCollection.of(keys, key, entry), RedisCollection.SET_MEMBER, true, false);
      case HASH -> {
        var hash = RedisHash.of(keys, key, entry);
        if (Metadata.hasExpiringFields(entry.value())) expiringHash(out, hash, keys);
        else writeFields(out, hash);
      }
      case ZSET -> sortedSet(out, Objects.requireNonNull(SortedSet.find(keys, key)));
      case STREAM -> StreamDump.write(out, Objects.requireNonNull(RedisStream.find(keys, key)));
      case MODULE -> ModuleDump.write(out, new ModuleCollection(keys, key, entry));
    }
  }

  /** Writes a hash without the expiry of its fields, with the code {@link ValueCode#HASH}. */
  static void writeFields(RdbWriter out, RedisCollection hash) {
    elements(out, hash, RedisCollection.HASH_FIELD, true, true);
  }

  private static void string(RdbWriter out, Keyspace keys, byte[] key, Entry entry) {
    if (!Metadata.hasElements(entry.value())) {
      out.writeString(entry.value(), Metadata.STRING_OFFSET, Metadata.stringLength(entry.value()));
      return;
    }
    StringValue string = Objects.requireNonNull(StringValue.find(keys, key));
    out.writeLength(string.length());
    var written = new long[1];
    string.read(0, string.length(), (offset, bytes, from, count) -> {
      out.writeZeros(offset - written[0]);
      out.writeBytes(bytes, from, count);
      written[0] = offset + count;
      return true;
    });
    out.writeZeros(string.length() - written[0]);
    checkCount(string.length(), Math.max(string.length(), written[0]));
  }

  private static void elements(RdbWriter out, RedisCollection collection, byte kind, boolean elements,
      boolean values) {
    out.writeLength(collection.size);
    long written = 0;
    try (ElementIterator iterator = collection.iterator(kind)) {
      for (; iterator.next(); written++) {
        if (elements) out.writeString(iterator.element());
        if (values) out.writeString(iterator.value());
      }
    }
    checkCount(collection.size, written);
  }

  /**
   * Writes a hash whose fields may have an expiry. Redis reads it from 7.4 on. Expiries are relative to the first one,
   * plus 1, because 0 means none.
   */
  private static void expiringHash(RdbWriter out, RedisHash hash, Keyspace keys) {
    long aheadMillis = keys.view.clockOffsetMillis();
    long first = hash.nextFieldExpiryMillis();
    out.writeLittleEndian(first == 0 ? 0 : first - aheadMillis, Long.BYTES);
    out.writeLength(hash.size);
    long written = 0;
    try (ElementIterator iterator = hash.iterator(RedisCollection.HASH_FIELD)) {
      for (; iterator.next(); written++) {
        out.writeLength(iterator.expiryMillis() == 0 ? 0 : iterator.expiryMillis() - first + 1);
        out.writeString(iterator.element());
        out.writeString(iterator.value());
      }
    }
    checkCount(hash.size, written);
  }

  /** Writes the members from the highest score on, as Redis does, because it builds its skip list from the end. */
  private static void sortedSet(RdbWriter out, SortedSet set) {
    out.writeLength(set.size());
    long written = 0;
    try (ElementIterator iterator = set.iterator(Direction.REVERSE)) {
      for (; iterator.next(); written++) {
        ScoredMember member = SortedSet.memberAt(iterator);
        out.writeString(member.member());
        out.writeLittleEndian(Double.doubleToLongBits(member.score()), Long.BYTES);
      }
    }
    checkCount(set.size(), written);
  }

  /** Stops at a wrong size: readers of the output would take what follows for elements. */
  static void checkCount(long expected, long found) {
    if (expected == found) return;
    throw new CorruptException("a Redis value has " + found + " elements or bytes, but its size is " + expected
        + "; run check");
  }
}

package nokv.admin.text;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.MapInfo;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.maps.MapCatalog;
import nokv.maps.RecordSchema;
import org.jspecify.annotations.Nullable;

/**
 * The column family or named map that a command or request works on, with the text forms of its keys and values. Keys
 * are the stored ones, so those of a map have its prefix, which their text lacks.
 *
 * @param map null = the whole family
 */
public record KeySpace(ColumnFamily family, @Nullable MapInfo map) {
  /** Returns a whole column family, see {@link KeyValueText#parseFamily}. */
  public static KeySpace ofFamily(String family) {
    return new KeySpace(KeyValueText.parseFamily(family), null);
  }

  /** Returns a map as a reader sees it, or fails if there is none. */
  public static KeySpace ofMap(Reader reader, String name) {
    MapInfo map = MapCatalog.find(reader, name);
    if (map != null) return new KeySpace(ColumnFamily.MAPS, map);
    throw new InvalidArgumentException("there is no map \"" + name + "\"; nokv-launcher map list shows the maps, and a "
        + "program creates one with KvStore.map");
  }

  /** Returns what a request names; an empty text names nothing. */
  public static KeySpace of(Reader reader, String family, String map) {
    if (map.isEmpty()) return ofFamily(family);
    if (family.isEmpty()) return ofMap(reader, map);
    throw new InvalidArgumentException("both a family and a map are given; remove one");
  }

  /** Describes a map as JSON. */
  public static Map<String, Object> describe(MapInfo map) {
    var row = new LinkedHashMap<String, Object>();
    row.put("name", map.name());
    row.put("keys", map.keys());
    row.put("values", map.values());
    return row;
  }

  public byte[] parseKey(String text) {
    if (map == null) return KeyValueText.parseKey(text);
    CodecText keys = CodecText.of(map.keys());
    boolean record = keys == CodecText.RECORD && !text.startsWith("hex:") && !text.startsWith("base64:");
    return withPrefix(map, record ? RecordSchema.encodeKey(map, text) : keys.parse(text));
  }

  /** The bound of a range may also be the beginning of a record. */
  private byte[] parseBound(String text) {
    try {
      return parseKey(text);
    } catch (InvalidArgumentException e) {
      if (map == null) throw e;
      return withPrefix(map, CodecText.of(map.keys()).parse(text));
    }
  }

  private static byte[] withPrefix(MapInfo map, byte[] key) {
    byte[] prefix = map.range().start();
    byte[] stored = Arrays.copyOf(prefix, prefix.length + key.length);
    System.arraycopy(key, 0, stored, prefix.length, key.length);
    return stored;
  }

  public String formatKey(byte[] stored) {
    if (map == null) return KeyValueText.formatKey(stored);
    byte[] key = withoutPrefix(map, stored);
    // In a range, an empty text is no condition.
    return key.length == 0 || isMalformedRecord(map, key)
        ? KeyValueText.hex(key)
        : CodecText.of(map.keys()).format(key);
  }

  /** See {@link KeyValueText#formatKeyForHttp}. */
  public String formatKeyForHttp(byte[] stored) {
    return map == null ? KeyValueText.formatKeyForHttp(stored) : formatKey(stored);
  }

  /** Returns true if the keys are records, and the program writes none with these bytes. */
  private static boolean isMalformedRecord(MapInfo map, byte[] key) {
    try {
      return CodecText.of(map.keys()) == CodecText.RECORD
          && !Arrays.equals(key, RecordSchema.encodeKey(map, Codec.TEXT.decode(key)));
    } catch (InvalidArgumentException _) {
      return true;
    }
  }

  private static byte[] withoutPrefix(MapInfo map, byte[] stored) {
    return Arrays.copyOfRange(stored, map.range().start().length, stored.length);
  }

  public byte[] parseValue(String text) {
    return values().parse(text);
  }

  public String formatValue(byte[] value) {
    return values().format(value);
  }

  private CodecText values() {
    return map == null ? CodecText.BYTES : CodecText.of(map.values());
  }

  /** Like {@link KeyValueText#parseRange}. */
  public KeyRange parseRange(String start, String end, String prefix) {
    return KeyValueText.parseRange(map == null ? KeyRange.ALL : map.range(), this::parseBound, start, end, prefix);
  }

  /** Fails if an operator must not write here, with the reason. */
  public void requireWritable() {
    if (map == null) KeyValueText.requireWritable(family);
  }

  /** Fails if the built-in codecs of a map could not read an entry. */
  public void checkEntry(byte[] key, byte[] value) {
    if (map == null) return;
    CodecText.of(map.keys()).check(withoutPrefix(map, key));
    if (isMalformedRecord(map, withoutPrefix(map, key))) {
      throw new InvalidArgumentException("a program could not find this key; give it as JSON of a " + map.keys());
    }
    values().check(value);
    if (hasRecords()) RecordSchema.checkValue(map, Codec.TEXT.decode(value));
  }

  /** Returns true if a put must read the entry that it replaces, see {@link #completeValue}. */
  public boolean hasRecords() {
    return values() == CodecText.RECORD;
  }

  /** Returns the value to write. A record keeps the stored fields that it omits, as that of an older program does. */
  public byte[] completeValue(Transaction transaction, byte[] key, byte[] value) {
    return map != null && hasRecords() && transaction.get(family, key) instanceof byte[] stored
        ? RecordSchema.withOmittedFields(map, value, stored)
        : value;
  }
}

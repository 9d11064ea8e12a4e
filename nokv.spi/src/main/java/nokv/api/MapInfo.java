package nokv.api;

import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What a store knows of a {@link NamedMap}. Tools use it to read a map without having its codecs. Preview: this class
 * may change in any release.
 *
 * @param name the map's name
 * @param keys the name of the codec of its keys, such as {@code text}
 * @param values the name of the codec of its values
 * @param range its entries in {@link ColumnFamily#MAPS}. Each key there is the start of this range, followed by the
 *     encoded key
 */
public record MapInfo(String name, String keys, String values, KeyRange range) {
  /**
   * Looks a map up.
   *
   * @param reader a store, snapshot or transaction
   * @param name the map's name
   * @return the description; null if there is no such map
   */
  public static @Nullable MapInfo find(Reader reader, String name) {
    return MapCatalog.find(reader, name);
  }

  /**
   * Lists maps in the order of their names. Reads like {@link Reader#entries}.
   *
   * @param reader a store, snapshot or transaction
   * @param prefix what the names begin with; empty = all maps
   * @return a sequential stream, which need not be closed
   */
  public static Stream<MapInfo> stream(Reader reader, String prefix) {
    return MapCatalog.stream(reader, prefix);
  }

  /**
   * Encodes a key of a map whose keys are {@linkplain Codec#record records}.
   *
   * @param json an object with all fields, in any order
   * @return the bytes that the program's codec writes for this key
   * @throws InvalidArgumentException if the fields or their types are not those of the record
   */
  public byte[] encodeRecordKey(String json) {
    return RecordSchema.encode(keys, json, true);
  }

  /**
   * Checks a value for a map whose values are {@linkplain Codec#record records}. The name of the codec lacks the
   * constants of enums, the sizes of whole numbers, and which fields take null, so these are not checked.
   *
   * @param json an object, which may lack fields
   * @throws InvalidArgumentException if the record lacks one of the fields, or has another type for it
   */
  public void checkRecordValue(String json) {
    RecordSchema.encode(values, json, false);
  }
}
